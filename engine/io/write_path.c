#include "engine/io/write_path.h"

#include "engine/base/canary.h"
#include "engine/base/err.h"
#include "engine/base/time_units.h"
#include "engine/io/policy.h"

static const uint64_t STALE_NS = 16 * SECOND; // what direct writes have shown is believed for so long at most
// A check delays the records of a few tenths of a second, so the wait grows quickly once one has confirmed the overload.
static const uint64_t CHECK_WAIT_MIN_NS = SECOND / 2, CHECK_WAIT_MAX_NS = 512 * SECOND;
// For so long at most, a check waits until what the journal took before is written back. It would lengthen that queue.
static const uint64_t LEFT_OVER_NS = 4 * SECOND;
static const double MEAN_S = 0.3;    // means cover about so long
static const double JUDGED = 0.4;    // the weight from which they count: two long samples
static const double QUEUE_S = 0.02;  // of the disk's time: the excess demand that ends the journal's path
static const double MARGIN = 1. / 8; // of the capacity: a smaller reserve or saving does not count
// Over so long, the ups and downs of queues change a mean by a percent or two. Such a demand needs a smaller reserve.
static const double LASTING_S = 2, FIT_MARGIN = 1. / 64;

struct sample {
    double rate[FLOWS];
    double seconds; // that it counts for: a stall must not outweigh all other samples
    bool saturated, writeback_waited;
};

// ---- measuring ----------------------------------------------------------------------------------------------------------
static double transferred(const double *rate)
{
    return rate[FLOW_WRITTEN] + rate[FLOW_CHASING] + rate[FLOW_SPARE];
}

static double chasing_demand(const double *rate)
{
    if (SL_CANARY(READS_NOT_COUNTED))
        return 0;
    return SL_CANARY(READER_FORCES_DIRECT) ? rate[FLOW_CHASING]
                                           : SL_MIN(rate[FLOW_CHASING], CHASE_FACTOR * rate[FLOW_RECORDS]);
}

static double demand(const struct write_path *p, const double *rate)
{
    return (2 + p->overhead) * rate[FLOW_RECORDS] + chasing_demand(rate);
}

static struct sample sample_end(struct write_path *p, uint64_t now)
{
    uint64_t ns = now - p->sample_at;
    double seconds = (double)ns / (double)SECOND;
    bool reader_waited = atomic_exchange_explicit(&p->reader_waited, false, memory_order_relaxed);
    struct sample s = {.saturated = reader_waited || policy_is_saturated(p->queued_ns, ns)};
    s.writeback_waited = atomic_exchange_explicit(&p->writeback_waited, false, memory_order_relaxed);
    bool busy = atomic_exchange_explicit(&p->longest_ns, 0, memory_order_relaxed) >= ns / 4 || s.saturated;
    s.seconds = SL_MIN(seconds, busy ? MEAN_S / 4 : 1.0);
    // A disk that is slow for a moment would be slower still with the journal, which has to catch up afterwards.
    if (busy && p->state == PATH_DIRECT)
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

static bool is_light(const struct write_path *p, const struct sample *s)
{
    return p->mean[FLOW_RECORDS] < MARGIN * SL_MAX(p->capacity, transferred(s->rate));
}

// Only the journal's path shows its overhead, and that the capacity has fallen.
static void learn_from_journal(struct write_path *p, const struct sample *s)
{
    double records = p->mean[FLOW_RECORDS];
    // A load that fits keeps the overhead that it had in a queue, where groups are larger and have less padding.
    bool fits = p->state == PATH_FITS || p->state == PATH_FITTED;
    if (!fits && p->mean[FLOW_GROUPS] >= records && records >= 1) // else some went direct
        p->overhead = SL_MIN(p->mean[FLOW_GROUPS] / records - 1, 2 * MARGIN);
    if (s->saturated) // over a second, because a stall looks the same
        p->capacity += (transferred(s->rate) - p->capacity) * s->seconds;
}

// A load that is known to fit needs no reserve, so the disk's present rate counts for it.
static double overload_capacity(const struct write_path *p)
{
    return SL_MAX(p->state == PATH_FITS ? 0 : p->capacity, p->overload.transferred / p->overload.seconds);
}

static double overload_excess(const struct write_path *p)
{
    double usable = (p->state == PATH_FITS ? 1 : 1 - MARGIN) * overload_capacity(p);
    return p->overload.demanded - usable * p->overload.seconds;
}

// Sums up the demand that a saturated disk does not meet. So a large excess is noticed within a sample or two, before producers feel
// it, and write-back that catches up under a load that fits is never taken for one. What completes hides an excess; what arrives shows it.
// Where write-back comes in waves, it slows the producers down in the very samples that count here, so their mean counts too.
static void sum_overload(struct write_path *p, const struct sample *s)
{
    struct path_overload *o = &p->overload;
    // Until write-back begins, the journal takes a burst as fast as the disk does.
    bool lasts = p->state == PATH_CHECK || o->seconds > 0 || s->writeback_waited ||
                 s->rate[FLOW_WRITTEN] >= s->rate[FLOW_GROUPS] + s->rate[FLOW_RECORDS] / 2;
    double arriving = (2 + p->overhead) * s->rate[FLOW_ARRIVED] + chasing_demand(s->rate);
    o->seconds += s->seconds;
    o->transferred += s->seconds * transferred(s->rate);
    o->demanded += s->seconds * SL_MAX(arriving, SL_CANARY(WAVES_DELAY_TRIAL) ? 0 : demand(p, p->mean));
    if (!s->saturated || !lasts || overload_excess(p) <= 0)
        *o = (struct path_overload){0};
}

// ---- events: none of these changes anything -----------------------------------------------------------------------------
// On the journal's path a load just below the capacity looks like one that is held back to it. Direct writes tell them apart: only
// the second grows. So the table heeds this only for a lasting demand that includes some.
static unsigned fit_event(const struct write_path *p)
{
    double load = demand(p, p->lasting);
    if (p->lasting_weight < JUDGED || load >= (1 - FIT_MARGIN) * p->capacity ||
        demand(p, p->mean) >= (1 + MARGIN / 2) * p->capacity || SL_CANARY(FITTING_LOAD_DIRECT))
        return 0;
    return load >= (1 - MARGIN) * p->capacity ? PATH_TIGHT : PATH_ROOM;
}

static unsigned journal_events(const struct write_path *p, uint64_t now, const struct sample *s)
{
    double load = demand(p, p->lasting);
    unsigned events = fit_event(p);
    if (is_light(p, s))
        events |= PATH_LIGHT;
    if (p->overload.seconds > 0 && overload_excess(p) > overload_capacity(p) * QUEUE_S &&
        !SL_CANARY(DIRECT_NOT_TRIED))
        events |= PATH_OVERLOAD;
    if (load >= p->fit.most || load < (1 - MARGIN) * p->fit.demand)
        events |= PATH_NEW_LOAD;
    if (now >= p->since + (p->state == PATH_BACKOFF ? p->retry_wait : STALE_NS))
        events |= PATH_TIMEOUT;
    return events;
}

// At equal rates the journal has the lower latency. Readers must not gain at the producers' expense.
static unsigned direct_events(const struct write_path *p, uint64_t now, const struct sample *s)
{
    // Write-back that is left from the journal's path displaces other demand for a while.
    double left = p->mean[FLOW_WRITTEN] - p->mean[FLOW_GROUPS] - p->mean[FLOW_RECORDS];
    double load = demand(p, p->mean) + (s->saturated ? SL_MAX(left, 0.0) : 0);
    if (p->weight < JUDGED)
        return 0;
    unsigned events = fit_event(p);
    if ((load < (1 - MARGIN / 2) * p->limit || p->mean[FLOW_RECORDS] < (1 - MARGIN) * p->journal_rate) &&
        !SL_CANARY(SLOW_DIRECT_KEPT))
        events |= PATH_SLOWER;
    if (now >= p->since + SECOND)
        events |= PATH_PROVEN;
    if (now >= SL_MIN(p->limited_at + p->check_wait, p->since + CHECK_WAIT_MAX_NS))
        events |= PATH_TIMEOUT;
    return events;
}

// ---- transitions --------------------------------------------------------------------------------------------------------
// What was learned fades, because the next load may be of another shape.
static void forget(struct write_path *p)
{
    p->capacity = SL_MAX(p->mean[FLOW_RECORDS] / MARGIN, transferred(p->mean));
    p->retry_wait = 0;
}

static void try_again(struct write_path *p)
{
    p->capacity = overload_capacity(p); // the next check corrects a slow moment
    p->journal_rate =
        SL_MIN(p->mean[FLOW_RECORDS], (p->capacity - chasing_demand(p->mean)) / (2 + p->overhead));
    p->limit = SL_MIN(p->capacity, demand(p, p->mean));
    p->check_wait =
        p->state == PATH_CHECK ? SL_MIN(64 * p->check_wait, CHECK_WAIT_MAX_NS) : CHECK_WAIT_MIN_NS;
    p->weight = 0; // direct writes are judged by their own rates
}

// The same for a load whose lasting demand is not known yet.
static void try_first(struct write_path *p)
{
    try_again(p);
    p->lasting_weight = 0;
}

static void end_direct(struct write_path *p)
{
    p->retry_wait = 0;
}

static void note_fit(struct write_path *p)
{
    double load = demand(p, p->lasting);
    double growth = SL_MIN((p->capacity - load) / 2, 2 * FIT_MARGIN * p->capacity);
    p->fit = (struct path_fit){.demand = load, .most = load + growth};
    p->retry_wait = 0;
}

// Means that include slow direct writes say nothing of the journal.
static void give_up(struct write_path *p)
{
    p->retry_wait = 0;
    p->weight = 0;
}

static void back_off(struct write_path *p)
{
    p->retry_wait = SL_MIN(SL_MAX(4 * p->retry_wait, SECOND), STALE_NS);
    p->weight = 0;
}

#define IN(state) (1U << PATH_##state)
enum {
    ANY_DIRECT = IN(TRIAL) | IN(DIRECT),
    ANY_JOURNAL = IN(JOURNAL) | IN(BACKOFF) | IN(CHECK) | IN(FITS) | IN(FITTED),
};

// The first row that matches a sample's events applies. Its action, if it has one, still sees the old state.
// clang-format off
static const struct transition {
    unsigned from;
    enum path_event event;
    enum path_state to;
    void (*action)(struct write_path *p);
} TRANSITIONS[] = {
    {ANY_JOURNAL,            PATH_LIGHT,    PATH_JOURNAL, forget},
    {ANY_DIRECT | IN(CHECK), PATH_TIGHT,    PATH_FITS,    note_fit},
    {IN(TRIAL),              PATH_SLOWER,   PATH_BACKOFF, back_off},
    {IN(DIRECT),             PATH_SLOWER,   PATH_JOURNAL, give_up},
    {ANY_DIRECT | IN(CHECK), PATH_ROOM,     PATH_JOURNAL, end_direct},
    {ANY_DIRECT,             PATH_TIMEOUT,  PATH_CHECK,   end_direct},
    {IN(TRIAL),              PATH_PROVEN,   PATH_DIRECT,  NULL},
    {IN(JOURNAL) | IN(FITS), PATH_OVERLOAD, PATH_TRIAL,   try_first},
    {IN(FITS) | IN(FITTED),  PATH_NEW_LOAD, PATH_JOURNAL, NULL},
    {IN(CHECK) | IN(FITTED), PATH_OVERLOAD, PATH_TRIAL,   try_again},
    {IN(FITS),               PATH_TIMEOUT,  PATH_FITTED,  NULL},
    {IN(CHECK) | IN(BACKOFF), PATH_TIMEOUT, PATH_JOURNAL, NULL},
};
// clang-format on

static const struct transition *find_transition(enum path_state state, unsigned events)
{
    for (const struct transition *t = TRANSITIONS; t < TRANSITIONS + SL_ARRAY_LEN(TRANSITIONS); t++)
        if (t->from & 1U << state && t->event & events)
            return t;
    return NULL;
}

enum path_state write_path_next(enum path_state state, unsigned events)
{
    const struct transition *t = find_transition(state, events);
    return t ? t->to : state;
}

static void take(struct write_path *p, uint64_t now, const struct transition *t)
{
    bool direct = ANY_DIRECT & 1U << t->to;
    if (t->action)
        t->action(p);
    if (direct != write_path_is_direct(p))
        p->since = p->limited_at = now;
    p->state = t->to;
    p->overload = (struct path_overload){0};
    atomic_store_explicit(&p->direct, direct, memory_order_relaxed);
}

void write_path_observe(struct write_path *p, uint64_t now, uint64_t queued_ns, bool at_byte_limit)
{
    p->queued_ns += queued_ns;
    // Behind a long queue, what arrives and what completes come in waves. A sample holds at least two.
    if (now <= p->sample_at + 2 * atomic_load_explicit(&p->longest_ns, memory_order_relaxed))
        return;
    const struct sample s = sample_end(p, now);
    bool direct = write_path_is_direct(p);
    if (p->weight >= JUDGED)
        p->capacity = SL_MAX(p->capacity, transferred(p->mean));
    if (at_byte_limit && s.saturated) // the former outlasts the overload by seconds
        p->limited_at = now;
    if (direct && s.writeback_waited && now < p->since + LEFT_OVER_NS && !SL_CANARY(CHECK_BESIDE_WRITEBACK))
        p->limited_at = now;
    if (!direct) {
        learn_from_journal(p, &s);
        sum_overload(p, &s);
    }
    const struct transition *t =
        find_transition(p->state, direct ? direct_events(p, now, &s) : journal_events(p, now, &s));
    if (t)
        take(p, now, t);
    bool exceeds = policy_exceeds(demand(p, p->mean), p->capacity) && p->state != PATH_BACKOFF;
    atomic_store_explicit(&p->exceeds, exceeds, memory_order_relaxed);
    if (s.seconds >= MEAN_S) // a pause says nothing of the load that follows it
        p->weight = p->lasting_weight = 0;
}
