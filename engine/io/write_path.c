#include "engine/io/write_path.h"

#include "engine/base/canary.h"
#include "engine/base/err.h"

static const uint64_t SECOND = 1000ULL * 1000 * 1000;
static const uint64_t RETRY_WAIT_MAX_NS = 16 * SECOND;
// A check delays the records of a few tenths of a second, so the wait grows quickly once one has confirmed the overload.
static const uint64_t CHECK_WAIT_MIN_NS = SECOND / 2, CHECK_WAIT_MAX_NS = 512 * SECOND;
static const double MEAN_S = 0.3;    // means cover about so long
static const double SETTLED = 0.5;   // the weight from which they count
static const double JUDGED = 0.4;    // the same for direct writes: two long samples, as slow ones cost much
static const double QUEUE_S = 0.02;  // of the disk's time: the excess demand that ends the journal's path
static const double MARGIN = 1. / 8; // of the capacity: a smaller reserve or saving does not count
// Over so long, the ups and downs of queues change a mean by a percent or two. Such a demand needs a smaller reserve.
static const double LASTING_S = 2, FIT_MARGIN = 1. / 64;

struct sample {
    double rate[FLOWS];
    double took;    // seconds
    double seconds; // that it counts for: a stall must not outweigh all other samples
    bool saturated;
};

static double transferred(const double *rate)
{
    return rate[FLOW_WRITTEN] + rate[FLOW_OTHER] + rate[FLOW_ZEROS];
}

static double demand(const struct write_path *p, const double *rate)
{
    return (2 + p->overhead) * rate[FLOW_RECORDS] + (SL_CANARY(READS_NOT_COUNTED) ? 0 : rate[FLOW_OTHER]);
}

// Whether direct writes have carried more than the journal for a while.
static bool is_proven(const struct write_path *p, uint64_t now)
{
    return write_path_is_direct(p) && now >= p->since + SECOND && p->weight >= SETTLED;
}

static struct sample sample_end(struct write_path *p, uint64_t now)
{
    uint64_t ns = now - p->sample_at;
    double seconds = (double)ns / (double)SECOND;
    bool reader_waited = atomic_exchange_explicit(&p->reader_waited, false, memory_order_relaxed);
    struct sample s = {.took = seconds, .saturated = reader_waited || p->queued_ns >= ns / 2};
    bool busy = atomic_exchange_explicit(&p->longest_ns, 0, memory_order_relaxed) >= ns / 4 || s.saturated;
    s.seconds = SL_MIN(seconds, busy ? MEAN_S / 4 : 1.0);
    // A disk that is slow for a moment would be slower still with the journal, which has to catch up afterwards.
    if (busy && is_proven(p, now))
        s.seconds /= 4;
    double weight = SL_MIN(s.seconds / MEAN_S, 1.0);
    double lasting_weight = SL_MIN(seconds / LASTING_S, 1.0);
    p->weight += (1 - p->weight) * weight;
    p->lasting_weight += (1 - p->lasting_weight) * lasting_weight;
    for (int f = 0; f < FLOWS; f++) {
        s.rate[f] = (double)atomic_exchange_explicit(&p->bytes[f], 0, memory_order_relaxed) / seconds;
        p->mean[f] += (s.rate[f] - p->mean[f]) * weight / p->weight;
        p->lasting[f] += (s.rate[f] - p->lasting[f]) * lasting_weight / p->lasting_weight;
    }
    p->sample_at = now;
    p->queued_ns = 0;
    return s;
}

static void change(struct write_path *p, uint64_t now, bool direct)
{
    atomic_store_explicit(&p->direct, direct, memory_order_relaxed);
    p->since = p->limited_at = now;
    p->overload = (struct path_overload){0};
}

// Sums up the demand that a saturated disk does not meet. So a large excess is noticed within a sample or two, before producers feel
// it, and write-back that catches up under a load that fits is never taken for one. Where write-back comes in waves, it slows the
// producers down in the very samples that count here, so their mean counts too.
static bool is_overloaded(struct write_path *p, const struct sample *s)
{
    struct path_overload *o = &p->overload;
    double mean = SL_CANARY(WAVES_DELAY_TRIAL) ? 0 : demand(p, p->mean);
    o->seconds += s->seconds;
    o->transferred += s->seconds * transferred(s->rate);
    o->demanded += s->seconds * SL_MAX(demand(p, s->rate), mean);
    double capacity = SL_MAX(p->capacity, o->transferred / o->seconds);
    double excess = o->demanded - (1 - MARGIN) * capacity * o->seconds;
    if (excess <= 0)
        *o = (struct path_overload){0};
    if (excess <= capacity * QUEUE_S)
        return false;
    p->capacity = capacity;
    return true;
}

// On the journal's path a load just below the capacity looks like one that is held back to it. Direct writes tell them apart: only
// the second grows. So this is for a lasting demand that includes some.
static bool find_fit(struct write_path *p)
{
    double load = demand(p, p->lasting);
    if (p->lasting_weight < JUDGED || load >= (1 - FIT_MARGIN) * p->capacity ||
        demand(p, p->mean) >= (1 + MARGIN / 2) * p->capacity || SL_CANARY(FITTING_LOAD_DIRECT))
        return false;
    double growth = SL_MIN((p->capacity - load) / 2, 2 * FIT_MARGIN * p->capacity);
    if (load >= (1 - MARGIN) * p->capacity) // a lighter one is never taken for an overload
        p->fit = (struct path_fit){.demand = load, .most = load + growth};
    p->check_wait = 0;
    return true;
}

// Whether the load is still the one that was found to fit.
static bool still_fits(const struct write_path *p)
{
    double load = demand(p, p->lasting);
    return load < p->fit.most && load >= (1 - MARGIN) * p->fit.demand;
}

// What completes on a saturated disk hides that the load has grown, or that the disk has slowed down. What arrives shows it at once.
static bool outgrows_fit(struct write_path *p, const struct sample *s)
{
    double arriving =
        demand(p, s->rate) + (2 + p->overhead) * (s->rate[FLOW_ARRIVED] - s->rate[FLOW_RECORDS]);
    double possible = s->saturated ? transferred(s->rate) : p->capacity;
    p->fit.excess = SL_MAX(p->fit.excess + (arriving - possible) * s->took, 0.0);
    return s->saturated && p->fit.excess > p->capacity * QUEUE_S;
}

static void try_direct(struct write_path *p, uint64_t now)
{
    p->journal_rate = SL_MIN(p->mean[FLOW_RECORDS], (p->capacity - p->mean[FLOW_OTHER]) / (2 + p->overhead));
    p->limit = SL_MIN(p->capacity, demand(p, p->mean));
    if (!p->check_wait && !p->fit.demand) // else the load is known, and needs no long trial
        p->lasting_weight = 0;
    p->check_wait = SL_MIN(SL_MAX(64 * p->check_wait, CHECK_WAIT_MIN_NS), CHECK_WAIT_MAX_NS);
    p->weight = 0; // direct writes are judged by their own rates
    change(p, now, true);
}

static void observe_journal(struct write_path *p, uint64_t now, const struct sample *s)
{
    double records = p->mean[FLOW_RECORDS];
    bool fits = still_fits(p);
    if (!fits)
        p->fit = (struct path_fit){0};
    // A load that fits keeps the overhead that it had in a queue, where groups are larger and have less padding.
    if (!fits && p->mean[FLOW_GROUPS] >= records && records >= 1) // else some went direct
        p->overhead = SL_MIN(p->mean[FLOW_GROUPS] / records - 1, 2 * MARGIN);
    if (s->saturated) // over a second, because a stall looks the same
        p->capacity += (transferred(s->rate) - p->capacity) * s->seconds;
    // Direct writes would save too little. What was learned fades, because the next load may be of another shape.
    bool light = records < MARGIN * SL_MAX(p->capacity, transferred(s->rate));
    if (light) {
        p->capacity = SL_MAX(records / MARGIN, transferred(p->mean));
        p->retry_wait = 0;
    }
    if (light || now > p->since + RETRY_WAIT_MAX_NS)
        p->check_wait = 0;
    // Until write-back begins, the journal takes a burst as fast as the disk does.
    bool lasts = p->check_wait || p->overload.seconds > 0 ||
                 s->rate[FLOW_WRITTEN] >= s->rate[FLOW_GROUPS] + s->rate[FLOW_RECORDS] / 2;
    // Another load may have the same demand here, and a higher one with direct writes.
    uint64_t wait = fits ? RETRY_WAIT_MAX_NS : p->retry_wait;
    if (fits && outgrows_fit(p, s) && now >= p->since + p->retry_wait) {
        p->fit = (struct path_fit){0};
        p->capacity = SL_MIN(p->capacity, transferred(s->rate)); // the check corrects a slow moment
        try_direct(p, now);
    } else if (!s->saturated || light || !lasts || now < p->since + wait || (p->check_wait && find_fit(p))) {
        p->overload = (struct path_overload){0};
    } else if (is_overloaded(p, s) && !SL_CANARY(DIRECT_NOT_TRIED)) {
        try_direct(p, now);
    }
}

// At equal rates the journal has the lower latency. Readers must not gain at the producers' expense.
static void observe_direct(struct write_path *p, uint64_t now, bool saturated, bool at_byte_limit)
{
    // Write-back that is left from the journal's path displaces other demand for a while.
    double left = p->mean[FLOW_WRITTEN] - p->mean[FLOW_GROUPS] - p->mean[FLOW_RECORDS];
    double load = demand(p, p->mean) + (saturated ? SL_MAX(left, 0.0) : 0);
    bool slower =
        load < (1 - MARGIN / 2) * p->limit || p->mean[FLOW_RECORDS] < (1 - MARGIN) * p->journal_rate;
    bool fits = find_fit(p);
    if (at_byte_limit && saturated) // the former outlasts the overload by seconds
        p->limited_at = now;
    if (slower && !SL_CANARY(SLOW_DIRECT_KEPT)) {
        bool failed = !is_proven(p, now);
        p->retry_wait = failed ? SL_MIN(SL_MAX(4 * p->retry_wait, SECOND), RETRY_WAIT_MAX_NS) : 0;
        p->check_wait = 0;
        p->weight = 0;
        change(p, now, false);
    } else if (fits || now >= SL_MIN(p->limited_at + p->check_wait, p->since + CHECK_WAIT_MAX_NS)) {
        p->retry_wait = 0;
        change(p, now, false);
    }
}

void write_path_observe(struct write_path *p, uint64_t now, uint64_t queued_ns, bool at_byte_limit)
{
    p->queued_ns += queued_ns;
    // Behind a long queue, what arrives and what completes come in waves. A sample holds at least two.
    if (now <= p->sample_at + 2 * atomic_load_explicit(&p->longest_ns, memory_order_relaxed))
        return;
    const struct sample s = sample_end(p, now);
    if (p->weight >= SETTLED)
        p->capacity = SL_MAX(p->capacity, transferred(p->mean));
    if (!write_path_is_direct(p))
        observe_journal(p, now, &s);
    else if (p->weight >= JUDGED)
        observe_direct(p, now, s.saturated, at_byte_limit);
    if (s.seconds >= MEAN_S) // a pause says nothing of the load that follows it
        p->weight = p->lasting_weight = 0;
}

// Requests are scarce, so they go to the logs with the largest backlogs. Below three blocks a log's edge in the journal and the file
// system's metadata cost as much as a direct write saves. Behind a long queue a backlog that fills whole requests costs neither time
// nor requests, so it needs no measurement.
uint64_t write_path_backlog_needed(const struct write_path *p, uint64_t usual, uint64_t committing)
{
    const uint64_t least = 12 << 10, enough = 64 << 10, request = 256 << 10, long_queue = 4 << 20;
    if (write_path_is_direct(p))
        return SL_MIN(SL_MAX(usual / 4, least), enough);
    return committing >= long_queue ? request : UINT64_MAX;
}
