// The conductor: begins the run, takes the workers' counters once a second, and ends it.
#include "bench/load/run.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "bench/load/capacity/step.h"
#include "bench/load/cost/meter.h"
#include "bench/load/load.h"
#include "bench/load/partial.h"
#include "engine/base/machine.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"

enum { TICK_NS = SECOND };
#define LEAVE_NS (5 * SECOND)

// One round of messages to all workers; the fiber waits for the replies.
static struct round {
    struct fiber *f;
    uint32_t left;
    uint64_t all, any; // of u[1]
    bool done;
} the_round;

void conduct_reply(struct service *s, const struct spsc_msg *m)
{
    (void)s;
    SL_ASSERT(the_round.left > 0);
    the_round.all &= m->u[1];
    the_round.any |= m->u[1];
    if (--the_round.left)
        return;
    the_round.done = true;
    fiber_wake(the_round.f);
}

// args: one word for each worker, or NULL. Returns the state that all (WORKER_DEAD: any) report.
static uint64_t ask_all(struct conduct *c, uint16_t op, const uint64_t *args)
{
    struct reactor *r = reactor_current();
    uint32_t n = (uint32_t)c->run->plan->threads;
    the_round = (struct round){.f = fiber_current(), .left = n, .all = UINT64_MAX};
    for (uint32_t i = 0; i < n; i++) {
        struct spsc_msg *m = reactor_request(r, i, op, SVC_LOAD);
        m->u[0] = args ? args[i] : 0;
    }
    fiber_park_until(&the_round.done);
    return (the_round.all & ~(uint64_t)WORKER_DEAD) | (the_round.any & WORKER_DEAD);
}

static double own_cpu(void)
{
    struct rusage u;
    getrusage(RUSAGE_SELF, &u);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
           (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static uint32_t own_cores(void)
{
    struct machine m;
    machine_read(&m, "");
    return machine_cores(&m);
}

static uint64_t now_ns(void)
{
    return io_now_ns(reactor_io(reactor_current()));
}

// Lends each worker its element of an array.
static uint64_t lend_all(struct conduct *c, uint16_t op, void *array, size_t size)
{
    uint64_t args[RUN_THREADS_MAX] = {0};
    for (int64_t i = 0; i < c->run->plan->threads; i++)
        args[i] = (uint64_t)(uintptr_t)array + (uint64_t)i * size;
    return ask_all(c, op, args);
}

static struct busiest busiest_since(struct conduct *c, const struct thread_use *from, uint64_t until)
{
    struct thread_use to[RUN_THREADS_MAX];
    lend_all(c, OP_USE, to, sizeof(*to));
    return checks_busiest(from, to, (uint32_t)c->run->plan->threads, c->cores, until);
}

// Lets members join, and sets c->unassigned. Returns whether there is nothing more to wait for.
static bool groups_formed(struct conduct *c)
{
    uint64_t state = ask_all(c, OP_JOIN, NULL);
    c->unassigned = !(state & WORKER_JOINED);
    return state & (WORKER_JOINED | WORKER_DEAD);
}

// The counters since the last time, of all workers.
static uint64_t collect(struct conduct *c, struct stats *out)
{
    uint32_t n = (uint32_t)c->run->plan->threads;
    struct stats *each = malloc(n * sizeof(*each));
    SL_ASSERT(each);
    uint64_t state = lend_all(c, OP_REPORT, each, sizeof(*each));
    stats_init(out);
    for (uint32_t i = 0; i < n; i++)
        stats_merge(out, &each[i]);
    free(each);
    c->made_all = c->made_all + out->made - out->skipped;
    c->acked_all += out->acked;
    c->read_all += out->read;
    return state;
}

// How much of what was acknowledged a group has not read, of all groups; `where` says of which the first one is.
static uint64_t groups_lack(const struct conduct *c, char *where, size_t cap)
{
    const struct cluster *cl = &c->run->cluster;
    uint64_t n = 0;
    for (uint32_t s = 0; s < cl->subscriptions_n; s++) {
        for (uint32_t i = 0; i < cl->parts_n; i++) {
            int64_t upto = cl->subscriptions[s].covers[i].upto, end = cl->acked_end[i];
            if (upto >= end)
                continue;
            if (!n && where)
                snprintf(where, cap, "group %u has read %.100s-%d up to %lld of %lld", s,
                         cl->topics[cl->parts[i].topic].name, cl->parts[i].index, (long long)upto,
                         (long long)end);
            n += (uint64_t)(end - upto);
        }
    }
    return n;
}

// Records that were acknowledged and are not read yet, of all subscriptions.
static uint64_t backlog(const struct conduct *c)
{
    const struct plan *p = c->run->plan;
    if (p->generators > 1) // only the merged result has it
        return 0;
    uint64_t due = p->consumers ? (c->acked_all + (uint64_t)p->backlog) * (uint64_t)p->subscriptions : 0;
    return plan_has_groups(p) ? groups_lack(c, NULL, 0) : due - SL_MIN(due, c->read_all);
}

void conduct_row_times(struct series_row *row, const struct hist *latency, const struct hist *e2e)
{
    row->p50 = hist_percentile(latency, 50);
    row->p99 = hist_percentile(latency, 99);
    row->max = latency->max;
    row->e2e50 = hist_percentile(e2e, 50);
    row->e2e99 = hist_percentile(e2e, 99);
}

static void row_add(struct conduct *c, const struct stats *s, double t, double seconds)
{
    if ((c->rows_n & (c->rows_n - 1)) == 0) {
        c->rows = realloc(c->rows, SL_MAX(c->rows_n * 2, 1u) * sizeof(*c->rows));
        SL_ASSERT(c->rows);
    }
    uint32_t i = c->rows_n++;
    memset(&c->rows[i], 0, sizeof(c->rows[i]));
    c->rows[i].t = t;
    c->rows[i].seconds = seconds;
    c->rows[i].made = (double)s->made;
    c->rows[i].acked = (double)s->acked;
    c->rows[i].acked_bytes = (double)s->acked_bytes;
    c->rows[i].read = (double)s->read;
    c->rows[i].read_bytes = (double)s->read_wire;
    c->rows[i].catchup_bytes = (double)s->catchup_bytes;
    c->rows[i].backlog = (double)backlog(c);
    c->rows[i].late99 = hist_percentile(&s->late, 99);
    conduct_row_times(&c->rows[i], &s->ack, &s->e2e);
    if (c->run->plan->start_ms)
        partial_write_row(&c->rows[i], s, &c->partial_rows);
}

static void progress(const struct conduct *c, const struct stats *s, double t, double seconds, bool warm)
{
    const struct plan *p = c->run->plan;
    if (c->quiet || seconds <= 0)
        return;
    fprintf(stderr, "\r%5.0f s%s", t, warm ? " warm-up" : "");
    if (p->producers)
        fprintf(stderr, "  produce %.1f MB/s %.0f rec/s p50 %.2f p99 %.2f max %.2f ms",
                (double)s->acked_bytes / 1e6 / seconds, (double)s->acked / seconds,
                (double)hist_percentile(&s->ack, 50) / 1e3, (double)hist_percentile(&s->ack, 99) / 1e3,
                (double)s->ack.max / 1e3);
    if (p->committers)
        fprintf(stderr, "  commit %.0f offsets/s p50 %.2f p99 %.2f max %.2f ms", (double)s->acked / seconds,
                (double)hist_percentile(&s->ack, 50) / 1e3, (double)hist_percentile(&s->ack, 99) / 1e3,
                (double)s->ack.max / 1e3);
    if (p->transactors)
        fprintf(stderr, "  %.0f transactions/s p50 %.2f p99 %.2f max %.2f ms", (double)s->requests / seconds,
                (double)hist_percentile(&s->ack, 50) / 1e3, (double)hist_percentile(&s->ack, 99) / 1e3,
                (double)s->ack.max / 1e3);
    if (p->consumers)
        fprintf(stderr, "  consume %.1f MB/s %.0f rec/s", (double)s->read_wire / 1e6 / seconds,
                (double)s->read / seconds);
    if (p->stamp && s->e2e.count)
        fprintf(stderr, " e2e p50 %.2f p99 %.2f", (double)hist_percentile(&s->e2e, 50) / 1e3,
                (double)hist_percentile(&s->e2e, 99) / 1e3);
    if (p->catchup)
        fprintf(stderr, "  catch-up %.1f MB/s", (double)s->catchup_bytes / 1e6 / seconds);
    if (s->late.count)
        fprintf(stderr, "  late p99 %.2f", (double)hist_percentile(&s->late, 99) / 1e3);
    fputs(isatty(2) ? "\033[K" : "\n", stderr);
    fflush(stderr);
}

static void sleep_until(uint64_t t)
{
    for (uint64_t now = now_ns(); now < t && !load_interrupted(); now = now_ns())
        fiber_sleep(SL_MIN(t - now, (uint64_t)TICK_NS / 10));
}

// One tick up to `until`: collects, shows, and keeps it unless it is of the warm-up. Returns the state.
static uint64_t tick(struct conduct *c, uint64_t until, uint64_t *last, struct stats *s)
{
    struct run *run = c->run;
    bool warm = until <= run->t_measure;
    sleep_until(until);
    uint64_t state = collect(c, s);
    double seconds = (double)(s->t - SL_MIN(s->t, *last)) / 1e9; // a signal can come before the beginning
    double t = ((double)s->t - (double)run->t_begin) / 1e9;
    progress(c, s, t, seconds, warm);
    row_add(c, s, t, seconds);
    *last = s->t;
    if (stats_faults(s) || !warm) {
        stats_merge(&c->total, s);
        c->seconds += warm ? 0 : seconds;
    } else {
        stats_merge_events(&c->total, s);
    }
    return state;
}

static bool load_over(const struct conduct *c, uint64_t state, uint64_t now)
{
    const struct run *run = c->run;
    if (state & WORKER_DEAD || c->total.errors > 1000 || load_interrupted())
        return true;
    if (run->t_end && now >= run->t_end)
        return true;
    if (run->t_end && !run->plan->records)
        return false;
    return plan_writes(run->plan) ? (state & WORKER_PRODUCED) != 0 : (state & WORKER_CONSUMED) != 0;
}

double conduct_patience_s(const struct plan *p)
{
    const double DEFAULT_DURATION_S = 10;
    // After the first timeout a client only reconnects.
    return SL_MAX(2 * (double)p->timeout_ms / 1e3, DEFAULT_DURATION_S) + p->linger_ms / 1e3;
}

// A count has lifted the default duration, which also ended the wait for a cluster that hangs. `*since`: the last progress, in ns.
static bool is_stuck(const struct conduct *c, const struct stats *s, uint64_t *since)
{
    const struct plan *p = c->run->plan;
    if (!plan_writes(p))
        *since = s->t - s->fetch_overdue;
    else if (s->acked || c->made_all <= c->acked_all + s->made)
        *since = s->t;
    return !c->run->t_end && !plan_given(p, "duration.s") &&
           (double)(s->t - *since) / 1e9 > conduct_patience_s(p);
}

static void measure(struct conduct *c, struct stats *s)
{
    struct run *run = c->run;
    uint64_t last = run->t_begin, state = 0, until = run->t_begin, fine = 20 * MS, progressed = 0;
    struct thread_use use[RUN_THREADS_MAX];
    double cpu = own_cpu();
    bool measuring = run->t_measure == run->t_begin;
    sleep_until(run->t_begin);
    if (measuring)
        c->marks[0] = meter_mark(c->meter);
    lend_all(c, OP_USE, use, sizeof(*use));
    do {
        // Without an end in time it is looked at more often at first: small runs end soon.
        uint64_t step = run->t_end && !run->plan->records ? TICK_NS : SL_MIN(fine, (uint64_t)TICK_NS);
        fine += fine / 2;
        if (run->plan->backlog && run->t_end) // it can drain within a second
            step = SL_MIN(step, (run->t_end - run->t_measure) / 10 + 1);
        until += step;
        if (!measuring && until >= run->t_measure)
            until = run->t_measure;
        if (run->t_end)
            until = SL_MIN(until, run->t_end);
        state = tick(c, until, &last, s);
        if (!measuring && until >= run->t_measure) {
            measuring = true;
            c->marks[0] = meter_mark(c->meter);
            cpu = own_cpu();
            lend_all(c, OP_USE, use, sizeof(*use));
            if (c->unassigned)
                groups_formed(c);
        }
        c->stuck = is_stuck(c, s, &progressed);
    } while (!load_over(c, state, until) && !c->stuck);
    c->marks[1] = meter_mark(c->meter);
    c->cpu_s = own_cpu() - cpu;
    c->drained.fetch_overdue = s->fetch_overdue;
    // A run that has reached its count was idle for the rest of the last tick.
    bool through = state & (plan_writes(run->plan) ? WORKER_PRODUCED : WORKER_CONSUMED) &&
                   (!run->t_end || until < run->t_end);
    c->busiest =
        busiest_since(c, use, through ? SL_MAX(c->total.t_last_ack, c->total.t_last_read) : UINT64_MAX);
}

// What is under way comes home: answers, and what consumers have not read yet.
static void drain(struct conduct *c, struct stats *s)
{
    const struct plan *p = c->run->plan;
    uint64_t limit = now_ns() + (uint64_t)(p->drain_s * 1e9), state;
    bool others_write = p->generators > 1 && p->consumers; // nobody says when their last record has come
    uint64_t zero[RUN_THREADS_MAX] = {0};
    if (plan_writes(p) && p->rate > 0)
        ask_all(c, OP_RATE, zero);
    if (!plan_writes(p))
        return;
    do {
        fiber_sleep(20 * MS);
        state = collect(c, s);
        stats_merge(&c->drained, s);
        if (load_interrupted())
            return;
    } while (!(state & WORKER_DEAD) && (!(state & WORKER_PRODUCED) || backlog(c) || others_write) &&
             now_ns() < limit);
    // A response counts as read when it arrives, but its records are verified and timed a turn later.
    state = collect(c, s);
    stats_merge(&c->drained, s);
    c->unacknowledged = !(state & WORKER_PRODUCED) || (state & WORKER_DEAD && c->made_all > c->acked_all);
    c->unread = backlog(c);
}

// Members leave their groups, so that nobody waits for them; what a group has not read by now is missing.
static void groups_end(struct conduct *c, struct stats *s)
{
    uint64_t limit = now_ns() + LEAVE_NS, state = 0;
    char where[192];
    if (!plan_has_groups(c->run->plan))
        return;
    uint64_t lack = groups_lack(c, where, sizeof(where));
    if (lack && !c->allow_backlog && !plan_has_own_groups(c->run->plan) && !load_interrupted()) {
        stats_error(&c->drained, "%s within drain.s=%g", where, c->run->plan->drain_s);
        c->drained.lost += lack;
    }
    ask_all(c, OP_LEAVE, NULL);
    while (!(state & (WORKER_LEFT | WORKER_DEAD)) && now_ns() < limit) {
        fiber_sleep(20 * MS);
        state = collect(c, s);
        stats_merge(&c->drained, s);
    }
    if (c->unacknowledged) // what was acknowledged meanwhile has found no reader
        c->unread = backlog(c);
}

// Records of the measured time that were answered after it count too: the slowest are among them.
static void latencies_complete(struct conduct *c)
{
    hist_merge(&c->total.ack, &c->drained.ack);
    hist_merge(&c->total.service, &c->drained.service);
    hist_merge(&c->total.e2e, &c->drained.e2e);
}

// Reads are followed where each record has a stamp, and this generator has all producers and consumers.
static void outstanding_begin(struct run *run)
{
    const struct plan *p = run->plan;
    bool followed = p->stamp && p->producers && p->consumers && !p->recorded && p->generators <= 1;
    for (int64_t i = 0; i < p->threads; i++)
        run->outstanding[i] = outstanding_new(run->t_begin / US, run->t_measure / US,
                                              followed ? (uint32_t)p->subscriptions : 0);
}

// After OP_END. Consumers have read until `drained_at`.
static void outstanding_end(struct conduct *c, uint64_t drained_at)
{
    struct run *run = c->run;
    struct outstanding *all = run->outstanding[0];
    uint64_t load_end = run->t_end ? SL_MIN(run->t_end, drained_at) : drained_at;
    for (int64_t i = 1; i < run->plan->threads; i++) {
        outstanding_merge(all, run->outstanding[i]);
        outstanding_free(run->outstanding[i]);
    }
    c->unsent = all->unsent;
    hist_merge(&c->total.ack, &all->unacknowledged);
    if (report_unacknowledged(c) || backlog(c))
        outstanding_count_unread(all, load_end / US, drained_at / US, &c->total.e2e,
                                 run->effects ? run->effects->timelines[0] : NULL);
    outstanding_free(all);
}

// ---- ramp ---------------------------------------------------------------------------------------------------------
// The lowest rate that was too much decides the result. A late generator also reads responses late, so its lateness can count twice.
static void ramp_blame(struct conduct *c, const struct stats *sum, struct busiest thread)
{
    uint32_t k = c->steps_n - 1;
    for (uint32_t i = 0; i < k; i++)
        if (!c->steps[i].good && c->steps[i].rate < c->steps[k].rate)
            return;
    double own_us = 2 * (double)hist_percentile(&sum->late, 99);
    bool behind = c->steps[k].achieved < 0.97 * c->steps[k].rate ||
                  (double)c->steps[k].p99 - own_us <= c->run->plan->ramp_p99_ms * 1e3;
    c->busiest = behind ? thread : (struct busiest){0};
}

static bool ramp_step(struct conduct *c, double rate, struct stats *s, uint64_t *last)
{
    const struct plan *p = c->run->plan;
    double each = rate / (double)p->producers;
    uint64_t word, args[RUN_THREADS_MAX];
    struct stats sum;
    struct thread_use use[RUN_THREADS_MAX];
    uint64_t fifth = (uint64_t)(p->ramp_step_s * 1e9 / 5), from, state = 0;
    memcpy(&word, &each, sizeof(word));
    for (uint32_t i = 0; i < RUN_THREADS_MAX; i++)
        args[i] = word;
    ask_all(c, OP_RATE, args);
    tick(c, now_ns() + fifth, last, s);
    stats_init(&sum);
    from = *last;
    uint32_t mark = meter_mark(c->meter);
    lend_all(c, OP_USE, use, sizeof(*use));
    for (int i = 0; i < 4 && !(state & WORKER_DEAD); i++) {
        state = tick(c, now_ns() + fifth, last, s);
        stats_merge(&sum, s);
    }
    if (load_interrupted())
        return false;
    uint32_t k = c->steps_n++;
    c->steps[k].marks[0] = mark;
    c->steps[k].marks[1] = meter_mark(c->meter);
    c->steps[k].work =
        (struct cost_work){(double)(*last - from) / 1e9, (double)sum.acked, (double)sum.acked_bytes};
    c->steps[k].rate = rate;
    c->steps[k].achieved = (double)sum.acked / ((double)(*last - from) / 1e9);
    c->steps[k].p50 = hist_percentile(&sum.ack, 50);
    c->steps[k].p99 = hist_percentile(&sum.ack, 99);
    c->steps[k].p999 = hist_percentile(&sum.ack, 99.9);
    c->steps[k].max = sum.ack.max;
    c->steps[k].good = !stats_faults(&sum) && (double)c->steps[k].p99 <= p->ramp_p99_ms * 1e3 &&
                       step_backlog(p, rate, &sum, (double)(*last - from) / 1e9) == CAPACITY_SUSTAINED;
    if (!c->steps[k].good)
        ramp_blame(c, &sum, busiest_since(c, use, UINT64_MAX));
    if (!c->quiet)
        fprintf(stderr, "\nramp: %.0f rec/s: %.0f achieved, p99 %.3f ms: %s\n", rate, c->steps[k].achieved,
                (double)c->steps[k].p99 / 1e3, c->steps[k].good ? "good" : "too much");
    return c->steps[k].good;
}

// The rates do not depend on the outcome, so that runs can be compared step by step.
static void ramp_fixed(struct conduct *c, struct stats *s)
{
    const struct plan *p = c->run->plan;
    double cpu = own_cpu(), rise = (p->ramp_to - p->ramp_from) / (double)SL_MAX(p->ramp_steps - 1, 1);
    uint64_t last = c->run->t_begin;
    sleep_until(last);
    while (c->steps_n < p->ramp_steps && !c->total.errors && !load_interrupted()) {
        double rate = p->ramp_from + rise * c->steps_n;
        if (ramp_step(c, rate, s, &last))
            c->ramp_best = rate;
    }
    c->cpu_s = own_cpu() - cpu;
}

// ---- the whole ----------------------------------------------------------------------------------------------------
static int64_t wall_us(void)
{
    struct timespec ts;
    clock_gettime(CLOCK_REALTIME, &ts);
    return (int64_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000;
}

// How long before the load its clients connect. Consumers alone have nothing to wait for.
static int64_t lead_us(const struct plan *p)
{
    return plan_writes(p) ? 200000 + (p->producers + p->consumers + p->committers + p->transactors) * 1000
                          : 0;
}

static const int64_t JOIN_US = 15000000; // Kafka's default delay of 3 s repeats while members arrive

void conduct_await_start(struct run *run, bool quiet)
{
    const struct plan *p = run->plan;
    int64_t left = p->start_ms * 1000 - wall_us();
    if (left < 0)
        snprintf(run->error, sizeof(run->error),
                 "start=%s had passed by %.1f s when this generator was ready: choose a later time, and "
                 "check its clock",
                 p->start, (double)-left / 1e6);
    else if (!quiet)
        load_say("ready; the load starts in %.1f s", (double)left / 1e6);
    if (p->generators > 1 && p->own_groups && p->consumers && !plan_has_groups(p) && !quiet)
        load_say("the consumers of this load join no groups, and commit no offsets");
    int64_t early = lead_us(p) + (plan_has_groups(p) ? JOIN_US : 0);
    while ((left = p->start_ms * 1000 - early - wall_us()) > 0 && !load_interrupted())
        usleep((useconds_t)SL_MIN(left, INT64_C(100000)));
}

enum { WAIT_SILENT_US = 2000000, WAIT_LINE_US = 5000000 };

// A broker delays a new group's first rebalance, and records that waited for it would count as slow.
static void groups_await(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    int64_t limit =
        p->start_ms ? p->start_ms * 1000 - lead_us(p) : wall_us() + SL_MAX(p->timeout_ms * 1000, JOIN_US);
    int64_t say_at = wall_us() + WAIT_SILENT_US;
    while (plan_has_groups(p) && (!groups_formed(c) || p->start_ms) && !load_interrupted()) {
        int64_t left = limit - wall_us();
        if (left <= 0)
            return;
        if (c->unassigned && !c->quiet && wall_us() >= say_at) {
            load_say("waiting up to %.0f s for a group's members to get their partitions",
                     (double)left / 1e6);
            say_at = wall_us() + WAIT_LINE_US;
        }
        fiber_sleep(SL_MIN((uint64_t)left * US, 20 * MS));
    }
}

// Wall clock minus monotonic. A pause between reading the two would shift end-to-end times between generators, and only lowers this.
static int64_t wall_offset_us(void)
{
    int64_t offset = INT64_MIN;
    for (int i = 0; i < 3; i++) {
        int64_t wall = wall_us();
        offset = SL_MAX(offset, wall - (int64_t)(now_ns() / 1000));
    }
    return offset;
}

static void times_set(struct run *run)
{
    const struct plan *p = run->plan;
    run->wall_offset_us = wall_offset_us();
    run->t_begin = p->start_ms ? (uint64_t)(p->start_ms * 1000 - run->wall_offset_us) * 1000
                               : now_ns() + (uint64_t)lead_us(p) * 1000;
    run->t_measure = run->t_begin + (plan_writes(p) ? (uint64_t)(p->warmup_s * 1e9) : 0);
    run->t_end = p->duration_s > 0 && !plan_is_ramp(p) ? run->t_measure + (uint64_t)(p->duration_s * 1e9) : 0;
}

static void warn_of_quota(struct conduct *c)
{
    if (!report_throttled(c))
        return;
    snprintf(c->quota_warning, sizeof(c->quota_warning),
             "A quota throttled %llu requests, by up to %llu ms, " LOAD_QUOTA_ADVICE ".",
             (unsigned long long)report_throttled(c),
             (unsigned long long)SL_MAX(c->total.throttle_max_ms, c->drained.throttle_max_ms));
    c->warnings[WARN_QUOTA] = c->quota_warning;
}

static void warn_of_replicas(struct conduct *c)
{
    const struct cluster *cl = &c->run->cluster;
    if (cl->default_replicas <= cl->replicas)
        return;
    snprintf(
        c->replicas_warning, sizeof(c->replicas_warning),
        "The load ran with replication=%u, but the cluster's default.replication.factor is %u. Add "
        "replication=%u to measure what applications get. First delete the topic, which a stopped broker "
        "makes unavailable: `sluice topic delete %s%s%s`.",
        cl->replicas, cl->default_replicas, cl->default_replicas, cl->topics_n > 1 ? "'^" : "",
        c->run->plan->topic, cl->topics_n > 1 ? "-[0-9]+$'" : "");
    c->warnings[WARN_REPLICAS] = c->replicas_warning;
}

static void warn_of_silence(struct conduct *c)
{
    double seconds = report_silence_s(c, c->total.fetch_gap);
    if (seconds <= 0)
        return;
    snprintf(c->fetch_warning, sizeof(c->fetch_warning), "A broker served no fetch for %.1f s.", seconds);
    c->warnings[WARN_FETCH] = c->fetch_warning;
}

void conduct_warn(struct conduct *c)
{
    const struct run *run = c->run;
    uint64_t early = c->total.early + c->drained.early;
    warn_of_quota(c);
    warn_of_replicas(c);
    warn_of_silence(c);
    if (run->payloads.n && run->plan->compression && run->payloads.bytes < run->plan->batch_bytes)
        c->warnings[WARN_LOAD] = "The payloads are smaller than one batch, so they repeat within it and "
                                 "compress better than real data.";
    if (!early)
        return;
    snprintf(c->clock_warning, sizeof(c->clock_warning),
             "End-to-end times are wrong: the clocks differ by at least %.3f ms, and %llu records seemed to "
             "arrive before they were sent.",
             (double)SL_MAX(c->total.early_max_us, c->drained.early_max_us) / 1e3, (unsigned long long)early);
    c->warnings[WARN_E2E] = c->clock_warning;
}

static void take_cost(struct conduct *c)
{
    meter_finish(c->meter);
    meter_stages(c->meter, &c->before, &c->after);
    c->cost = meter_cost(c->meter, c->marks[0], c->marks[1], report_work(c));
    if (c->meter && c->steps_n)
        cost_set_unknown(&c->cost, "no rate was within the bound");
    for (uint32_t i = 0; i < c->steps_n; i++)
        if (c->steps[i].good && c->steps[i].rate >= c->ramp_best)
            c->cost = meter_cost(c->meter, c->steps[i].marks[0], c->steps[i].marks[1], c->steps[i].work);
}

void conduct_fiber(void *arg)
{
    struct conduct *c = arg;
    struct run *run = c->run;
    struct stats *s = malloc(sizeof(*s));
    SL_ASSERT(s);
    stats_init(&c->total);
    stats_init(&c->drained);
    c->cores = own_cores();
    groups_await(c);
    times_set(run);
    c->started_ms = ((int64_t)(run->t_begin / 1000) + run->wall_offset_us) / 1000;
    gethostname(c->host, sizeof(c->host) - 1);
    if (c->schedule)
        run->effects = effects_begin(run, c->schedule);
    outstanding_begin(run);
    ask_all(c, OP_BEGIN, NULL);
    if (plan_is_ramp(run->plan))
        ramp_fixed(c, s);
    else
        measure(c, s);
    if (run->effects)
        effects_close(run->effects);
    drain(c, s);
    uint64_t drained_at = now_ns();
    groups_end(c, s);
    latencies_complete(c);
    conduct_warn(c);
    ask_all(c, OP_END, NULL);
    while (run->replay && !(collect(c, s) & WORKER_ENDED)) // its fibers close their connections
        fiber_sleep(MS);
    outstanding_end(c, drained_at);
    if (!c->quiet)
        fputs(isatty(2) ? "\n" : "", stderr);
    if (run->effects)
        effects_finish(c);
    c->interrupted = load_interrupted();
    take_cost(c);
    checks_run(c);
    free(s);
    reactor_group_stop(run->group);
}
