#include "bench/load/stats.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

void stats_init(struct stats *s)
{
    memset(s, 0, sizeof(*s));
    hist_init(&s->ack);
    hist_init(&s->service);
    hist_init(&s->e2e);
    hist_init(&s->late);
}

#define AT(f) #f, offsetof(struct stats, f)
const struct stats_counter stats_counters[] = {
    {AT(made), STATS_SUM, false},
    {AT(acked), STATS_SUM, false},
    {AT(acked_bytes), STATS_SUM, false},
    {AT(acked_wire), STATS_SUM, false},
    {AT(requests), STATS_SUM, false},
    {AT(batches), STATS_SUM, false},
    {AT(errors), STATS_SUM, false},
    {AT(read), STATS_SUM, false},
    {AT(read_bytes), STATS_SUM, false},
    {AT(read_wire), STATS_SUM, false},
    {AT(fetches), STATS_SUM, false},
    {AT(fetches_empty), STATS_SUM, false},
    {AT(catchup), STATS_SUM, false},
    {AT(catchup_bytes), STATS_SUM, false},
    {AT(backlog_bytes), STATS_SUM, false},
    {AT(deleted), STATS_SUM, false},
    {AT(gaps), STATS_SUM, false},
    {AT(lost), STATS_SUM, false},
    {AT(bad_crc), STATS_SUM, false},
    {AT(bad_order), STATS_SUM, false},
    {AT(malformed), STATS_SUM, false},
    {AT(t), STATS_TIME, false},
    {AT(t_last_ack), STATS_TIME, false},
    {AT(t_last_read), STATS_TIME, false},
    {AT(t_last_backlog), STATS_TIME, false},
    {AT(fetch_asked), STATS_SUM, true},
    {AT(sessions_lost), STATS_SUM, true},
    {AT(refused), STATS_SUM, true},
    {AT(retried), STATS_SUM, true},
    {AT(reconnects), STATS_SUM, true},
    {AT(refreshes), STATS_SUM, true},
    {AT(rebalances), STATS_SUM, true},
    {AT(assigned), STATS_SUM, true},
    {AT(revoked), STATS_SUM, true},
    {AT(commits), STATS_SUM, true},
    {AT(commits_refused), STATS_SUM, true},
    {AT(twice), STATS_SUM, true},
    {AT(idle_ns), STATS_SUM, true},
    {AT(transactions), STATS_SUM, true},
    {AT(skipped), STATS_SUM, true},
    {AT(overdue), STATS_SUM, true},
    {AT(early), STATS_SUM, true},
    {AT(ack_gap), STATS_MAX, true},
    {AT(idle_max_ns), STATS_MAX, true},
    {AT(postponed_max_ns), STATS_MAX, true},
    {AT(early_max_us), STATS_MAX, true},
    {AT(commit_max_ns), STATS_MAX, true},
    {AT(throttled), STATS_SUM, true},
    {AT(throttle_max_ms), STATS_MAX, true},
    {AT(fetch_gap), STATS_MAX, true, true},
    {AT(fetch_overdue), STATS_MAX, false, true},
    {AT(pooled), STATS_SUM, false, true},
    {0},
};
SL_STATIC_ASSERT((sizeof(stats_counters) / sizeof(stats_counters[0]) - 1) * sizeof(uint64_t) ==
                     offsetof(struct stats, ack),
                 "every counter is listed");

uint64_t stats_get(const struct stats *s, const struct stats_counter *k)
{
    return *(const uint64_t *)((const char *)s + k->at);
}

void stats_set(struct stats *s, const struct stats_counter *k, uint64_t value)
{
    *(uint64_t *)((char *)s + k->at) = value;
}

static void add(struct stats *dst, const struct stats *src, bool only_events)
{
    for (const struct stats_counter *k = stats_counters; k->name; k++) {
        uint64_t a = stats_get(dst, k), b = stats_get(src, k);
        if (k->event || !only_events)
            stats_set(dst, k, k->kind == STATS_SUM ? a + b : SL_MAX(a, b));
    }
}

void stats_merge_events(struct stats *dst, const struct stats *src)
{
    add(dst, src, true);
}

void stats_merge(struct stats *dst, const struct stats *src)
{
    add(dst, src, false);
    hist_merge(&dst->ack, &src->ack);
    hist_merge(&dst->service, &src->service);
    hist_merge(&dst->e2e, &src->e2e);
    hist_merge(&dst->late, &src->late);
    if (!dst->error[0])
        memcpy(dst->error, src->error, sizeof(dst->error));
}

void stats_error(struct stats *s, const char *fmt, ...)
{
    va_list ap;
    s->errors++;
    if (s->error[0])
        return;
    va_start(ap, fmt);
    vsnprintf(s->error, sizeof(s->error), fmt, ap);
    va_end(ap);
}

void stats_throttle(struct stats *s, int32_t ms)
{
    if (ms <= 0)
        return;
    s->throttled++;
    s->throttle_max_ms = SL_MAX(s->throttle_max_ms, (uint64_t)ms);
}

void stats_idle(struct stats *s, uint64_t ns)
{
    s->idle_ns += ns;
    s->idle_max_ns = SL_MAX(s->idle_max_ns, ns);
}

uint64_t stats_faults(const struct stats *s)
{
    return s->errors + s->gaps + s->lost + s->bad_crc + s->bad_order + s->malformed;
}
