// How old a log's records are for retention and compaction, also while the wall clock is not trusted (docs/OPERATIONS.md).
#include "engine/log/log_private.h"

#include "engine/base/hash.h"
#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"

#include <string.h>

// While expiry follows the wall clock, timestamps alone decide. They still do for those records after a later leap.
void log_note_arrivals(struct log *l)
{
    if (expiry_now_ms(l->env->r) == reactor_wall_ms(l->env->r))
        arrivals_clear(&l->arrivals);
    else
        arrivals_note(&l->arrivals, log_start_offset(l), l->appended.offset);
}

int64_t log_age_ms(const struct log *l, int64_t timestamp, int64_t end)
{
    const struct reactor *r = l->env->r;
    SL_ASSERT(timestamp >= 0);
    if (timestamp >= reactor_wall_ms(r))
        return 0;
    int64_t known = (int64_t)(reactor_now(r) / MS) - arrivals_time(&l->arrivals, end);
    return SL_MAX(expiry_now_ms(r) - timestamp, SL_MIN(reactor_wall_ms(r) - timestamp, known));
}

// Producers' clocks may be ahead, by default by up to an hour. That matters only beside a shorter retention.
// Each check warns of a few partitions only, and these then leave the lines to the others.
void log_warn_of_future(struct log *l, int64_t base, int64_t timestamp)
{
    enum { MINUTE_MS = 60 * 1000, HOUR_MS = 60 * MINUTE_MS, LINES = 16, LINE_MS = 60 * 1000 };
    static struct sl_log_every lines[LINES];
    const struct reactor *r = l->env->r;
    int64_t tolerated_ms = SL_MIN(SL_MAX(l->cfg.retention_ms, (int64_t)MINUTE_MS), (int64_t)HOUR_MS);
    uint64_t suppressed;
    if (timestamp <= reactor_wall_ms(r) + tolerated_ms || reactor_now(r) < l->future_quiet_until ||
        !sl_log_every_due(&lines[sl_hash64(l->topic, strlen(l->topic), (uint64_t)l->partition) % LINES],
                          LINE_MS, &suppressed))
        return;
    l->future_quiet_until = reactor_now(r) + 60 * MINUTE;
    sl_log(SL_WARN, "log",
           "a segment has a future timestamp, so retention.ms deletes neither it nor those behind it: "
           "correct the "
           "producer's or the broker's clock, and delete the segment with `sluice topic trim --partition` or "
           "retention.bytes "
           "partition=%s-%d base_offset=%lld timestamp=%lld ahead_s=%lld suppressed=%llu",
           l->topic, l->partition, (long long)base, (long long)timestamp,
           (long long)((timestamp - reactor_wall_ms(r)) / 1000), (unsigned long long)suppressed);
}
