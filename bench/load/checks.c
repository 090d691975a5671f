#include "bench/load/checks.h"

#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "bench/load/partial.h"
#include "engine/base/json_write.h"
#include "engine/base/text.h"
#include "engine/base/time_units.h"

// At this share of its time, the fastest cluster could show only a third more.
// On a crowded machine even a thread with little work waits for a core much of the time, so it must also have run.
static const double SATURATED_BUSY = 0.75, SATURATED_RUNNING = 0.2, SATURATED_CPU_S = 0.1;
static const double CROWDED_WAIT = 0.25; // a thread that waits so much for a core shows that none is free
static const double LATE_BUSY = 0.9;     // for a paced load that is late, but keeps its rate
// Lateness below this is the noise of a shared machine, and only gets the warning of late.ms.
static const double STALL_MS = 100;
enum { STALL_SAMPLES = 100 };
static const double BYTES_PER_LETTER = 0.75; // a random one has six bits

static const struct {
    const char *name, *reason;
} KINDS[CHECKS] = {
    [CHECK_CPU] = {"cpu", "the generator was the limit"},
    [CHECK_SCHEDULE] = {"schedule", "the generator stalled"},
    [CHECK_GROUP] = {"group", "a group was not ready"},
    [CHECK_RECORDS] = {"records", "records were not measured"},
    [CHECK_COMPRESSION] = {"compression", "the values repeat"},
    [CHECK_FETCH] = {"fetch", "a broker did not respond"},
};

// ---- threads --------------------------------------------------------------------------------------------------------
struct thread_use checks_thread_use(uint64_t now)
{
    struct timespec cpu;
    char line[96];
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    struct thread_use use = {.at = now, .cpu = (uint64_t)cpu.tv_sec * SECOND + (uint64_t)cpu.tv_nsec};
    FILE *f = fopen("/proc/thread-self/schedstat", "re");
    if (!f)
        return use;
    const char *second = fgets(line, sizeof(line), f) ? strchr(line, ' ') : NULL;
    use.queued = second ? strtoull(second, NULL, 10) : 0;
    (void)fclose(f);
    return use;
}

struct busiest checks_busiest(const struct thread_use *from, const struct thread_use *to, uint32_t n,
                              uint32_t cores, uint64_t until)
{
    struct busiest most = {0}, all = {.together = true};
    for (uint32_t i = 0; i < n; i++) {
        uint64_t end = SL_MIN(to[i].at, until);
        if (end <= from[i].at)
            continue;
        double span = (double)(end - from[i].at), cpu = (double)(to[i].cpu - from[i].cpu);
        // Either sample lacks it if the process had no free descriptor.
        double queued = from[i].queued && to[i].queued ? (double)(to[i].queued - from[i].queued) : 0;
        struct busiest one = {cpu / 1e9, fmin(cpu / span, 1), fmin((cpu + queued) / span, 1)};
        if (checks_is_saturated(one) == checks_is_saturated(most) ? one.busy > most.busy
                                                                  : checks_is_saturated(one))
            most = one;
        all.cpu_s += one.cpu_s;
        all.running = fmin(all.running + one.running / cores, 1);
        all.busy += one.busy * one.cpu_s;
    }
    // Threads that outnumber the cores each run too little to count. Their mean is weighted, so that idle ones do not lower it.
    all.busy = all.cpu_s > 0 ? fmax(all.busy / all.cpu_s, all.running) : 0;
    most.core_is_free = n < cores && most.busy - most.running < CROWDED_WAIT;
    return !checks_is_saturated(most) && checks_is_saturated(all) ? all : most;
}

bool checks_is_saturated(struct busiest thread)
{
    return thread.busy >= SATURATED_BUSY && thread.running >= SATURATED_RUNNING &&
           thread.cpu_s >= SATURATED_CPU_S;
}

// ---- the checks -----------------------------------------------------------------------------------------------------
__attribute__((format(printf, 3, 4))) static void fail(struct conduct *c, enum check check, const char *fmt,
                                                       ...)
{
    va_list ap;
    if (c->failed[check][0])
        return;
    va_start(ap, fmt);
    (void)vsnprintf(c->failed[check], sizeof(c->failed[check]), fmt, ap);
    va_end(ap);
}

static double late_ms(const struct conduct *c, double percent)
{
    return (double)hist_percentile(&c->total.late, percent) / 1e3;
}

// A paced thread fills its time with smaller batches, so it is only the limit once it falls behind.
static void check_cpu(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    const struct busiest *b = &c->busiest;
    bool paced = (p->recorded || (plan_writes(p) && p->rate > 0)) && !p->catchup && !plan_is_ramp(p);
    bool behind = c->unsent || c->unread || (late_ms(c, 50) > p->late_ms && b->busy >= LATE_BUSY);
    if (!checks_is_saturated(*b) || (paced && !behind))
        return;
    fail(c, CHECK_CPU,
         "The generator was the limit, not the cluster: %s busy for %.0f %% of the time, and got %.0f %% of "
         "%s. %s",
         b->together ? "its threads were" : "a thread was", 100 * b->busy, 100 * b->running,
         b->together ? "the cores" : "a core",
         b->core_is_free && p->threads < RUN_THREADS_MAX
             ? "Raise threads, with a producer or consumer for each, or give it more machines."
             : "Give it more cores or machines.");
}

// A ramp ends in overload, and a replay's comparison has a stricter rule.
static void check_schedule(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    if (plan_is_ramp(p) || p->recorded || c->failed[CHECK_CPU][0] || c->total.late.count < STALL_SAMPLES ||
        late_ms(c, 99) <= fmax(p->late_ms, STALL_MS))
        return;
    fail(c, CHECK_SCHEDULE,
         "The generator did not keep rate=%.12g: it made 1 %% of the records at least %.0f ms late, and "
         "latencies include that. "
         "Give it a machine of its own.",
         p->rate, late_ms(c, 99));
}

static void check_group(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    // A start cuts the wait short, and consumers alone have no warm-up.
    const char *remedy = !p->start_ms     ? "Raise timeout.ms"
                         : plan_writes(p) ? "Raise warmup.s"
                                          : "Choose a later start";
    if (c->unassigned)
        fail(c, CHECK_GROUP,
             "A group did not have its partitions when measuring began, so the consumers' figures include "
             "its rebalance. %s, or use a group without other members.",
             remedy);
}

// What an outage or an error has held up is reported as that. Only the sum of several generators knows the count.
static void check_records(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    if (!p->records || !(p->producers + p->transactors) || plan_is_ramp(p) ||
        (p->generators > 1 && !c->generators && !c->stuck) || c->interrupted || report_fault(c) ||
        !report_recovered(c))
        return;
    bool is_short = c->made_all < (uint64_t)p->records; // with a duration, the count is only a cap
    if (c->stuck)
        fail(c, CHECK_RECORDS,
             "The run ended before records=%lld were acknowledged, because no acknowledgement came for %.0f "
             "s. "
             "With duration.s=0 it waits without a limit.",
             (long long)p->records, conduct_patience_s(p));
    else if (is_short && p->duration_s == 0)
        fail(c, CHECK_RECORDS, "Only %llu of records=%lld were sent, because a generator ended early.",
             (unsigned long long)c->made_all, (long long)p->records);
    else if (!is_short && !c->total.acked && !c->drained.acked)
        fail(c, CHECK_RECORDS,
             "All of records=%lld were sent within warmup.s=%g. Raise the first, or lower the second.",
             (long long)p->records, p->warmup_s);
}

// No codec can shrink the random part of generated values below its entropy, unless they repeat. A stamp replaces some of that part.
// A user's payloads may compress as they like.
static void check_compression(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    const struct stats *s = &c->total;
    struct prep_sizes values;
    if (!p->compression || !p->record_repeat || c->run->payloads.n || p->record_format == PLAN_JSON ||
        p->recorded || !s->acked_wire || prep_parse_sizes(p->record_bytes, &values))
        return;
    double ratio = (double)s->acked_bytes / (double)s->acked_wire;
    double letters = values.mean * (double)(100 - p->compressible) / 100 - (p->stamp ? PREP_STAMP_SIZE : 0);
    if ((double)s->acked_wire < (double)s->acked * letters * BYTES_PER_LETTER)
        fail(c, CHECK_COMPRESSION,
             "The values repeat, and compress %.1f to 1 despite compressible=%lld. Set record.repeat=0.",
             ratio, (long long)p->compressible);
}

// Consumers alone have no latency or backlog that would show it.
static void check_fetch(struct conduct *c)
{
    double seconds = report_silence_s(c, c->total.fetch_gap);
    if (seconds > (c->stuck ? 0 : c->seconds / 2))
        fail(c, CHECK_FETCH,
             "A broker served no fetch for %.1f of the %.1f s, so the figures are those of an outage. "
             "Check the cluster with `sluice status`.",
             seconds, c->seconds);
}

void checks_run(struct conduct *c)
{
    check_cpu(c);
    check_schedule(c);
    check_group(c);
    check_records(c);
    check_compression(c);
    check_fetch(c);
}

void checks_merge(struct conduct *c, const struct json *result, int64_t generator)
{
    const struct json *list = partial_member(result, "failed_checks");
    for (uint32_t i = 0; list->type == JSON_ARRAY && i < list->items_n; i++) {
        const char *name = partial_text(partial_member(&list->items[i], "check"));
        const char *message = partial_text(partial_member(&list->items[i], "message"));
        struct sbuf shown = {0};
        if (!name || !message)
            continue;
        text_show(&shown, message, strlen(message), NULL);
        for (enum check k = 0; k < CHECKS; k++)
            if (strcmp(name, KINDS[k].name) == 0)
                fail(c, k, "generator=%lld: %s", (long long)generator, sbuf_cstr(&shown));
        sbuf_free(&shown);
    }
}

// ---- reporting ------------------------------------------------------------------------------------------------------
enum check checks_first_failed(const struct conduct *c)
{
    enum check k = 0;
    while (k < CHECKS && !c->failed[k][0])
        k++;
    return k;
}

bool checks_spoil(const struct conduct *c)
{
    for (enum check k = 0; k < CHECKS; k++)
        if (k != CHECK_CPU && c->failed[k][0])
            return true;
    return false;
}

const char *checks_reason(enum check check)
{
    return KINDS[check].reason;
}

void checks_text(const struct conduct *c, struct sbuf *out)
{
    for (enum check k = 0; k < CHECKS; k++)
        if (c->failed[k][0])
            sbuf_printf(out, "NOT VALID: %s\n", c->failed[k]);
}

void checks_json(const struct conduct *c, struct sbuf *out)
{
    json_put_bool(out, "valid", checks_first_failed(c) == CHECKS);
    json_open(out, "failed_checks", '[');
    for (enum check k = 0; k < CHECKS; k++) {
        if (!c->failed[k][0])
            continue;
        json_open(out, NULL, '{');
        json_put_text(out, "check", KINDS[k].name);
        json_put_text(out, "message", c->failed[k]);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
}
