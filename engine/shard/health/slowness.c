// The arithmetic that decides whether a replica is an *outlier*, far slower than the others. slowness.h has the states and the interface.
// A *sample* is the duration of one write, and the *reference* is what it should take, judging by the other replicas.
//
// A sample is compared with three bounds, each a least duration and a multiple of the others' time. It must also exceed five times the
// replica's usual duration.
// - SLOW: the time of such samples adds up, and fades again at half speed. 1.5 s of it make an outlier.
// - STALLED: one sample that goes 150 ms beyond this bound suffices.
// - SILENT: a follower that has not fetched for 2 s is an outlier at once, even without a history.
//
// An outlier stays on *probation* until its slow time has faded, for 2 to 30 s. Samples that are not slow teach the usual duration. If
// there are too few replicas to compare with, nothing is slow, and an overload that slows all replicas makes no outlier.
#include "engine/shard/health/slowness.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

// A sample exceeds a bound if it takes longer than `least` ns, and `times_others` times as long as those of the other replicas.
struct bound {
    uint64_t least, times_others;
};
static const struct bound STALLED = {100 * MS, 10}, SLOW = {20 * MS, 5}, SILENT = {2 * SECOND, 2};
// A slow sample takes TIMES_USUAL times the usual duration, which is known after HISTORY_SAMPLES samples.
enum { TIMES_USUAL = 5, HISTORY_SAMPLES = 8, STRAIN_WEIGHT = 8 };

// An outlier has been SLOW for the first duration, or STALLED for the second beyond that bound. A third of its earlier slow time counts
// towards the second.
static const uint64_t OUTLIER_SLOW_NS = 1500 * MS, OUTLIER_STALLED_NS = 150 * MS;
// Up to SLOW_REST_NS of the idle time between two SLOW samples counts as slow too, so that a light load finds an outlier as soon as a
// heavy one. A pause that is longer than REST_MAX_NS does not count at all.
static const uint64_t SLOW_REST_NS = 300 * MS, REST_MAX_NS = 3 * SECOND;

// A large write is slow on every disk, so the bytes beyond SMALL_BYTES get the time for 10 MB/s.
enum { SMALL_BYTES = 256 << 10, NS_PER_BYTE = 100 };

// The time in which strain fades (see time_as_other), and the writing time over which the usual duration is averaged.
static const uint64_t STRAIN_NS = 5 * SECOND, USUAL_NS = 300 * SECOND;
static const uint64_t PROBATION_MIN_NS = 2 * SECOND, PROBATION_MAX_NS = 30 * SECOND;
// Slow time takes this many times as long to fade.
enum { PROBATION_TIMES = 2 };

// ---- bounds -----------------------------------------------------------------------------------------------------------------
static bool has_history(const struct slowness *a)
{
    return a->samples >= HISTORY_SAMPLES;
}

uint64_t slowness_time(const struct slowness *a, uint64_t now)
{
    return SL_MAX(a->last, a->since ? now - a->since : 0);
}

// Returns the value that lies the fraction `weight` of the way from `from` to `to`.
static uint64_t toward(uint64_t from, uint64_t to, double weight)
{
    return (uint64_t)((double)from + ((double)to - (double)from) * SL_MIN(weight, 1.0));
}

static uint64_t strain_of(const struct slowness *a, uint64_t now)
{
    return toward(a->strain, 0, (double)(now - a->strained_at) / (double)STRAIN_NS);
}

// Returns the duration with which a replica counts when another is compared with it. Overloaded disks fall behind in turn, and while
// producers wait for one of them the others are fast for a moment, which proves nothing. So a replica's *strain*, its recent unusually
// long samples, raises this duration.
static uint64_t time_as_other(const struct slowness *a, uint64_t now)
{
    return SL_MAX(slowness_time(a, now), STRAIN_WEIGHT * strain_of(a, now));
}

// Of the `remaining` fastest other replicas, returns the slowest, so that two slow replicas of five do not hide each other. Returns NULL
// if there are too few.
static const struct slowness *slowest_remaining(const struct slowness *a, uint64_t now)
{
    const struct slowness *found = NULL;
    SL_ASSERT(a->others.n <= SLOWNESS_OTHERS);
    for (uint32_t i = 0; i < a->others.n; i++) {
        uint64_t time = time_as_other(a->others.v[i], now);
        uint32_t as_fast = 0;
        for (uint32_t k = 0; k < a->others.n; k++)
            as_fast += time_as_other(a->others.v[k], now) <= time;
        if (as_fast >= a->others.remaining && (!found || time < time_as_other(found, now)))
            found = a->others.v[i];
    }
    return found;
}

// Returns how long the replica's writes should take, judging by the others. A replica that has always been slower keeps that ratio under
// load.
static uint64_t reference_of(const struct slowness *a, uint64_t now)
{
    const struct slowness *other = slowest_remaining(a, now);
    if (!other || (!has_history(a) && !a->admits_slow))
        return USUAL_NS; // longer than any sample, so none is slow
    bool slower =
        has_history(a) && other->usual && a->usual > other->usual && !SL_CANARY(SLOW_WITHOUT_HISTORY);
    double time = SL_CANARY(SLOW_WITHOUT_COMPARISON) ? 0 : (double)time_as_other(other, now);
    return (uint64_t)SL_MIN(slower ? time * (double)a->usual / (double)other->usual : time, (double)USUAL_NS);
}

// Returns by how many ns the running sample exceeds the bound, or 0. On probation a follower's writes are large because it is slow, so
// their size is no excuse.
static uint64_t excess_over(const struct slowness *a, const struct bound *b, uint64_t reference, uint64_t now)
{
    uint64_t time = now - a->since, usual = has_history(a) && !SL_CANARY(SLOW_WITHOUT_HISTORY) ? a->usual : 0;
    if (a->bytes > SMALL_BYTES && (a->heard_at == UINT64_MAX || !slowness_on_probation(a, now)))
        time -= SL_MIN(time, (a->bytes - SMALL_BYTES) * NS_PER_BYTE);
    return time - SL_MIN(time, SL_MAX(SL_MAX(b->least, b->times_others * reference), TIMES_USUAL * usual));
}

// ---- states -----------------------------------------------------------------------------------------------------------------
enum slowness_state slowness_state(const struct slowness *a, uint64_t now)
{
    if (a->entered != SLOWNESS_OUTLIER || now - a->slow_at < PROBATION_MIN_NS)
        return a->entered;
    return now < a->probation_until ? SLOWNESS_PROBATION : SLOWNESS_NORMAL;
}

// Only time leads to a probation, and only slowness_return ends an absence.
static void enter(struct slowness *a, enum slowness_state state)
{
    SL_ASSERT(state != SLOWNESS_PROBATION);
    SL_ASSERT(a->entered != SLOWNESS_ABSENT || state == SLOWNESS_NORMAL);
    a->entered = state;
    if (state != SLOWNESS_OUTLIER)
        a->since = a->slow_since = a->slow_at = a->suspect_until = a->clear_at = a->probation_until = 0;
}

bool slowness_is_outlier(const struct slowness *a, uint64_t now)
{
    return slowness_state(a, now) == SLOWNESS_OUTLIER;
}

bool slowness_on_probation(const struct slowness *a, uint64_t now)
{
    return slowness_is_outlier(a, now) || slowness_state(a, now) == SLOWNESS_PROBATION;
}

bool slowness_is_fast(const struct slowness *a, uint64_t now)
{
    return a->counted_at < a->sampled_at || !slowness_is_outlier(a, now);
}

uint64_t slowness_lasted(uint64_t clear_at, uint64_t now)
{
    return (SL_MAX(clear_at, now) - now) / PROBATION_TIMES;
}

void slowness_declare(struct slowness *a, uint64_t now)
{
    a->slow_since = slowness_on_probation(a, now) ? a->slow_since : now;
    enter(a, SLOWNESS_OUTLIER);
    a->slow_at = now;
    a->probation_until = SL_MAX(a->clear_at, now + PROBATION_MIN_NS);
}

void slowness_forget(struct slowness *a, bool usual)
{
    if (a->entered != SLOWNESS_ABSENT)
        enter(a, SLOWNESS_NORMAL);
    a->samples = usual ? 0 : a->samples;
}

void slowness_leave(struct slowness *a)
{
    enter(a, SLOWNESS_ABSENT);
}

void slowness_return(struct slowness *a)
{
    SL_ASSERT(a->entered == SLOWNESS_ABSENT);
    enter(a, SLOWNESS_NORMAL);
}

// ---- samples ----------------------------------------------------------------------------------------------------------------
void slowness_begin(struct slowness *a, uint64_t now)
{
    SL_ASSERT(now && !a->since && a->entered != SLOWNESS_ABSENT);
    a->since = now;
    a->bytes = a->reference = 0;
    a->partial = false;
}

// Returns whether a follower has stopped fetching while the others write. This needs no history, and only the others' writes during the
// sample count, so no earlier event can hide a dead follower. If another storage thread has already found the follower slow, a shorter
// sample suffices: a blocked producer reaches the threads in turn, and would wait for each.
static bool is_silent(const struct slowness *a, uint64_t now)
{
    bool is_suspect = a->is_missed && now < a->suspect_until && now - a->since > a->tolerated;
    uint32_t faster = 0;
    for (uint32_t i = 0; i < a->others.n && now - SL_MIN(now, a->heard_at) >= SILENT.least; i++) {
        const struct slowness *o = a->others.v[i];
        uint64_t time = SL_MAX(o->since ? now - o->since : 0, o->sampled_at >= a->since ? o->last : 0);
        faster += excess_over(a, &SILENT, time, now) || (is_suspect && excess_over(a, &STALLED, time, now));
    }
    return faster && faster >= a->others.remaining;
}

void slowness_check(struct slowness *a, uint64_t now)
{
    if (!a->since || now - a->since <= SLOW.least)
        return;
    uint64_t reference = SL_MAX(a->reference == USUAL_NS ? 0 : a->reference, reference_of(a, now));
    a->reference = reference;
    bool silent = is_silent(a, now);
    if (!silent && !excess_over(a, &SLOW, reference, now))
        return;
    a->exceeded_at = now;
    uint64_t beyond = now - a->since - SL_MIN(now - a->since, SL_CANARY(BUDGET_IS_SLOW) ? 0 : a->tolerated);
    if (!silent && !beyond)
        return;
    uint64_t from = SL_MAX(a->since, a->counted_at), rest = from - a->counted_at;
    // `rest` is the idle time since the previous sample, if that was slow and recent. No slow time fades during it.
    rest = a->counted_at == a->sampled_at && rest <= REST_MAX_NS ? rest : 0;
    uint64_t lasted = slowness_lasted(a->clear_at, from - rest) + SL_MIN(rest, SLOW_REST_NS) + now - from;
    a->clear_at = now + SL_MIN(PROBATION_TIMES * lasted, PROBATION_MAX_NS);
    a->counted_at = now;
    uint64_t stalled = SL_MIN(excess_over(a, &STALLED, reference, now), beyond),
             earlier = lasted - SL_MIN(lasted, now - a->since);
    if (silent || now < a->suspect_until || lasted >= OUTLIER_SLOW_NS ||
        (stalled && stalled + earlier / 3 >= OUTLIER_STALLED_NS))
        slowness_declare(a, now);
}

// Adds a sample to the usual duration, weighted by its length. It is capped, so that one long write changes little.
static void learn_usual(struct slowness *a, uint64_t time)
{
    uint64_t capped = has_history(a) ? SL_MIN(time, TIMES_USUAL * SL_MAX(a->usual, MS)) : time;
    a->samples++;
    a->usual = toward(a->usual, capped, SL_MAX(1.0 / (double)a->samples, (double)time / (double)USUAL_NS));
}

void slowness_end(struct slowness *a, uint64_t now)
{
    SL_ASSERT(a->since && a->since <= now);
    uint64_t time = now - a->since;
    slowness_check(a, now);
    a->since = 0;
    if (a->partial)
        return;
    a->last = time;
    a->sampled_at = now;
    // The other replicas were fast meanwhile, so these samples are no sign of an overload.
    if (slowness_on_probation(a, now)) {
        a->strain = 0;
        return;
    }
    if (has_history(a) && time > SL_MAX(SLOW.least, 2 * a->usual)) {
        a->strain = strain_of(a, now) + toward(0, time, (double)time / (double)STRAIN_NS);
        a->strained_at = now;
    }
    if (now <= a->heard_at && a->exceeded_at != now && !a->admits_slow)
        learn_usual(a, time);
}

void slowness_discard(struct slowness *a, uint64_t now)
{
    a->since = a->since ? now : 0;
    a->partial = true;
}
