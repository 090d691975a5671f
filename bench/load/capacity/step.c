#include "bench/load/capacity/step.h"

#include <math.h>

#include "bench/load/run.h"

static const double KEPT_UP = 0.97; // of what was due in the measured time
static const double IN_FLIGHT_S =
    0.1; // so much more may be under way at its end than at its beginning, if the bound allows
static const double FULLY_BUSY =
    0.9; // a paced thread fills its time with smaller batches, so less shows nothing
static const double LATE_SHARE =
    0.1; // of the bound; less lateness only moves a limit that the cluster has set

enum capacity_unit step_unit(const struct plan *p)
{
    return p->recorded      ? CAPACITY_SCALE
           : p->committers  ? CAPACITY_OFFSETS
           : p->transactors ? CAPACITY_TRANSACTIONS
                            : CAPACITY_RECORDS;
}

bool step_is_end_to_end(const struct plan *p)
{
    return p->consumers && (p->recorded || (p->stamp && p->producers));
}

static double acknowledged(const struct plan *p, const struct stats *s)
{
    return (double)(p->transactors ? s->requests : s->acked);
}

// Of the acknowledged records, by the mean subscription.
static double share_read(const struct plan *p, const struct stats *s)
{
    bool known = p->consumers && !p->committers && !p->recorded && s->acked;
    return known ? (double)s->read / (double)p->subscriptions / (double)s->acked : 1;
}

enum capacity_failure step_backlog(const struct plan *p, double rate, const struct stats *s, double seconds)
{
    double due = p->pause_s > 0 ? (double)s->made : rate * seconds, acked = acknowledged(p, s);
    double each = p->committers ? (double)p->commit_offsets : 1;
    double slack = rate * (fmin(p->ramp_p99_ms / 1e3, IN_FLIGHT_S) + p->linger_ms / 1e3) + each;
    double chance = p->arrival ? 3 * sqrt(due * each) : 0; // of Poisson arrivals
    // Clients that all send at the same moment can each miss the measured time by one.
    double clients = fmin((double)(p->producers + p->committers + p->transactors) * each, due / 4);
    if (acked < KEPT_UP * due - slack - chance - clients)
        return CAPACITY_UNACKNOWLEDGED;
    return acked * share_read(p, s) < KEPT_UP * acked - slack ? CAPACITY_UNREAD : CAPACITY_SUSTAINED;
}

static double ms_at(const struct hist *h, double percent)
{
    return (double)hist_percentile(h, percent) / 1e3;
}

static enum capacity_failure failure_of(const struct conduct *c, double p99_ms)
{
    const struct plan *p = c->run->plan;
    bool held_back = c->total.skipped + c->drained.skipped && report_replayed(c) < REPLAYED_ENOUGH;
    enum capacity_failure behind =
        p->recorded ? CAPACITY_SUSTAINED : step_backlog(p, p->rate, &c->total, c->seconds);
    if (c->unacknowledged || c->unsent || held_back)
        return CAPACITY_UNACKNOWLEDGED;
    if (behind != CAPACITY_SUSTAINED)
        return behind;
    return c->unread ? CAPACITY_UNREAD : p99_ms > p->ramp_p99_ms ? CAPACITY_SLOW : CAPACITY_SUSTAINED;
}

static bool is_generators_fault(const struct conduct *c, const struct capacity_step *step)
{
    double bound_ms = c->run->plan->ramp_p99_ms;
    if (step->failure == CAPACITY_SUSTAINED || step->throttled)
        return false;
    if (checks_is_saturated(c->busiest) && (step->failure != CAPACITY_SLOW || c->busiest.busy >= FULLY_BUSY))
        return true;
    // A late generator also reads responses late, so latency can include its lateness twice.
    return step->late_ms >= LATE_SHARE * bound_ms && report_was_late(c) &&
           step->p99_ms - 2 * step->late_ms <= bound_ms && step->p99_ms > bound_ms;
}

struct capacity_step step_of(const struct conduct *c)
{
    const struct plan *p = c->run->plan;
    const struct stats *s = &c->total;
    const struct hist *times = step_is_end_to_end(p) && s->e2e.count ? &s->e2e : &s->ack;
    double seconds = fmax(c->seconds, 1e-9), batches = (double)SL_MAX(s->batches, UINT64_C(1));
    struct capacity_step step = {
        .offered = p->recorded ? p->scale : p->rate,
        .achieved = acknowledged(p, s) / seconds,
        .records_per_s = (double)s->acked / seconds,
        .mb_per_s = (double)s->acked_bytes / 1e6 / seconds,
        .wire_mb_per_s = (double)s->acked_wire / 1e6 / seconds,
        .p50_ms = ms_at(times, 50),
        // A consumer can have a record before its producer has the acknowledgement, and a replay's groups may read only some topics.
        .p99_ms = fmax(ms_at(times, 99), ms_at(&s->ack, 99)),
        .p999_ms = fmax(ms_at(times, 99.9), ms_at(&s->ack, 99.9)),
        .max_ms = (double)SL_MAX(times->max, s->ack.max) / 1e3,
        .ack_p99_ms = ms_at(&s->ack, 99),
        .late_ms = ms_at(&s->late, 99),
        .batch_bytes = (double)s->acked_wire / batches,
        .batch_records = s->batches ? (double)s->acked / batches : 0,
        .throttled = report_throttled(c) > 0,
        .pooled = s->pooled > 0,
        .cost = c->cost};
    if (p->recorded)
        step.achieved = p->scale * report_replayed(c) * (double)c->acked_all /
                        fmax((double)(c->acked_all + report_unacknowledged(c)), 1);
    step.consumed = step.achieved * share_read(p, s);
    step.failure = failure_of(c, step.p99_ms);
    step.generator = is_generators_fault(c, &step);
    return step;
}

const char *step_verdict(const struct capacity_step *step)
{
    static const char *const VERDICTS[] = {[CAPACITY_SUSTAINED] = "sustained",
                                           [CAPACITY_UNACKNOWLEDGED] = "acknowledgements fell behind",
                                           [CAPACITY_UNREAD] = "consumers fell behind",
                                           [CAPACITY_SLOW] = "p99 above the bound"};
    return VERDICTS[step->failure];
}
