#include "bench/load/at/timeline.h"

#include <stdatomic.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"

enum { SECOND_US = 1000000, FINE_SLOT = SECOND_US / 10, FINE_RUN_MAX = 1000 * SECOND_US };
// Latency is slow above twice the baseline plus this. The sums keep the jitter of a fast cluster from counting.
static const struct timeline_level SLACK = {.p50 = 1000, .p99 = 5000, .max = 100000};
enum {
    WARM_BASELINE_S = 5, // of the warm-up's end, if the first command comes too early for a baseline
    CALM_S = 2,          // separates two episodes of slow latency
    NOISE_EVERY_S = 10,  // short episodes that come more often are no noise
};

// The latencies of the records that were due in one slot: the range of a histogram's buckets that is in use.
struct slot {
    uint32_t *buckets;
    uint32_t first, n;
    uint64_t count, max;
    bool abandoned;
};

struct window {
    struct hist *latency[TIMELINE_KINDS]; // NULL: no samples
    uint64_t longest_pause, repeated;
    bool abandoned[TIMELINE_KINDS], pause_goes_on;
};

struct timeline {
    struct timeline_config config;
    uint64_t width, missed_from;
    uint32_t slots_n, warm_slots, per_second; // the measured time begins with a slot
    struct slot *slots[TIMELINE_KINDS];
    struct window windows[TIMELINE_COMMANDS_MAX + 1];
};

void timeline_start(struct timeline_starts *s, uint64_t now)
{
    uint32_t n = atomic_load_explicit(&s->n, memory_order_relaxed);
    SL_ASSERT(n < TIMELINE_COMMANDS_MAX && (!n || s->at[n - 1] <= now));
    s->at[n] = now;
    atomic_store_explicit(&s->n, n + 1, memory_order_release);
}

uint32_t timeline_window(const struct timeline_starts *s, uint64_t time)
{
    uint32_t n = atomic_load_explicit(&s->n, memory_order_acquire);
    while (n && s->at[n - 1] > time)
        n--;
    return n;
}

struct timeline *timeline_new(const struct timeline_config *config)
{
    struct timeline *t = must_calloc(1, sizeof(*t));
    SL_ASSERT(config->begin <= config->measure && config->measure <= config->end);
    t->config = *config;
    t->missed_from = UINT64_MAX;
    t->width = config->end - config->begin > FINE_RUN_MAX ? SECOND_US : FINE_SLOT;
    t->per_second = (uint32_t)(SECOND_US / t->width);
    t->warm_slots = (uint32_t)((config->measure - config->begin + t->width - 1) / t->width);
    t->slots_n = t->warm_slots + (uint32_t)((config->end - config->measure) / t->width) + 1;
    for (int kind = 0; kind < TIMELINE_KINDS; kind++)
        t->slots[kind] = must_calloc(t->slots_n, sizeof(struct slot));
    return t;
}

void timeline_free(struct timeline *t)
{
    for (int kind = 0; t && kind < TIMELINE_KINDS; kind++) {
        for (uint32_t i = 0; i < t->slots_n; i++)
            free(t->slots[kind][i].buckets);
        free(t->slots[kind]);
        for (size_t i = 0; i < SL_ARRAY_LEN(t->windows); i++)
            free(t->windows[i].latency[kind]);
    }
    free(t);
}

// ---- recording ------------------------------------------------------------------------------------------------------
// Times outside the run give 0 or the number of slots.
static uint32_t slot_at(const struct timeline *t, uint64_t time)
{
    uint64_t shifted = time + t->warm_slots * t->width;
    if (shifted < t->config.measure)
        return 0;
    return (uint32_t)SL_MIN((shifted - t->config.measure) / t->width, (uint64_t)t->slots_n);
}

static void slot_add(struct slot *s, uint64_t value, uint32_t count)
{
    enum { GROWTH = 32 };
    uint32_t bucket = hist_bucket(value), block = bucket - bucket % GROWTH;
    if (bucket < s->first || bucket >= s->first + s->n) {
        uint32_t first = s->n ? SL_MIN(s->first, block) : block,
                 end = SL_MAX(s->first + s->n, block + GROWTH);
        uint32_t *buckets = must_calloc(end - first, sizeof(*buckets));
        if (s->n)
            memcpy(buckets + (s->first - first), s->buckets, s->n * sizeof(*buckets));
        free(s->buckets);
        *s = (struct slot){buckets, first, end - first, s->count, s->max, s->abandoned};
    }
    s->buckets[bucket - s->first] += count;
    s->count += count;
    s->max = SL_MAX(s->max, value);
}

// The value that stands for those in a slot's i-th bucket.
static uint64_t slot_value(const struct slot *s, uint32_t i)
{
    return SL_MIN(hist_bucket_high(s->first + i), s->max);
}

static struct hist *window_hist(struct window *w, int kind)
{
    if (!w->latency[kind]) {
        w->latency[kind] = must_calloc(1, sizeof(struct hist));
        hist_init(w->latency[kind]);
    }
    return w->latency[kind];
}

void timeline_record(struct timeline *t, enum timeline_kind kind, uint64_t due, uint64_t now)
{
    if (due < t->config.begin || due > t->config.end)
        return;
    uint64_t latency = now - SL_MIN(now, due);
    slot_add(&t->slots[kind][slot_at(t, due)], latency, 1);
    hist_record(window_hist(&t->windows[timeline_window(t->config.starts, due)], kind), latency);
}

void timeline_wait(struct timeline *t, uint64_t from, uint64_t now, bool goes_on)
{
    if (from >= now)
        return;
    const struct timeline_starts *starts = t->config.starts;
    uint32_t cause = timeline_window(starts, from + SL_MIN(t->config.margin, (now - from) / 2));
    for (uint32_t k = cause, last = timeline_window(starts, now); k <= last; k++) {
        uint64_t pause = now - (k == cause ? from : starts->at[k - 1]);
        t->windows[k].longest_pause = SL_MAX(t->windows[k].longest_pause, pause);
        t->windows[k].pause_goes_on |= goes_on;
    }
}

void timeline_repeat(struct timeline *t, uint64_t now, uint64_t records)
{
    t->windows[timeline_window(t->config.starts, now)].repeated += records;
}

void timeline_abandon(struct timeline *t, enum timeline_kind kind, uint64_t due, uint64_t now,
                      uint64_t records)
{
    if (due < t->config.begin || due > t->config.end)
        return;
    struct slot *s = &t->slots[kind][slot_at(t, due)];
    struct window *w = &t->windows[timeline_window(t->config.starts, due)];
    uint64_t wait = now - SL_MIN(now, due);
    slot_add(s, wait, (uint32_t)records);
    hist_record_n(window_hist(w, kind), wait, records);
    s->abandoned = w->abandoned[kind] = true;
    if (kind == TIMELINE_ACK)
        t->missed_from = SL_MIN(t->missed_from, due);
}

void timeline_merge(struct timeline *t, const struct timeline *other)
{
    SL_ASSERT(t->slots_n == other->slots_n);
    t->missed_from = SL_MIN(t->missed_from, other->missed_from);
    for (int kind = 0; kind < TIMELINE_KINDS; kind++) {
        for (uint32_t k = 0; k < t->slots_n; k++) {
            const struct slot *s = &other->slots[kind][k];
            t->slots[kind][k].abandoned |= s->abandoned;
            for (uint32_t i = 0; i < s->n; i++)
                if (s->buckets[i])
                    slot_add(&t->slots[kind][k], slot_value(s, i), s->buckets[i]);
        }
    }
    for (size_t k = 0; k < SL_ARRAY_LEN(t->windows); k++) {
        const struct window *w = &other->windows[k];
        t->windows[k].longest_pause = SL_MAX(t->windows[k].longest_pause, w->longest_pause);
        t->windows[k].repeated += w->repeated;
        t->windows[k].pause_goes_on |= w->pause_goes_on;
        for (int kind = 0; kind < TIMELINE_KINDS; kind++) {
            t->windows[k].abandoned[kind] |= w->abandoned[kind];
            if (w->latency[kind])
                hist_merge(window_hist(&t->windows[k], kind), w->latency[kind]);
        }
    }
}

// ---- levels ---------------------------------------------------------------------------------------------------------
static struct timeline_level level_of(const struct hist *h, bool at_least)
{
    return (struct timeline_level){hist_percentile(h, 50), hist_percentile(h, 99), h->max, at_least};
}

static struct timeline_level level_of_slots(const struct timeline *t, int kind, uint32_t from, uint32_t to)
{
    struct hist h;
    bool abandoned = false;
    hist_init(&h);
    for (const struct slot *s = t->slots[kind] + from; s < t->slots[kind] + to; s++) {
        abandoned |= s->abandoned;
        for (uint32_t i = 0; i < s->n; i++)
            hist_record_n(&h, slot_value(s, i), s->buckets[i]);
    }
    return level_of(&h, abandoned);
}

struct timeline_level timeline_between(const struct timeline *t, enum timeline_kind kind, uint64_t from,
                                       uint64_t to)
{
    return level_of_slots(t, kind, slot_at(t, from + t->width / 2), slot_at(t, to + t->width / 2));
}

// The slots that are safe from a command's effect end here.
static uint32_t slot_before(const struct timeline *t, uint64_t start)
{
    return slot_at(t, start - SL_MIN(start, t->config.margin));
}

// Of two middle values the lower, so that one noisy second of two does not count.
static uint64_t median(int64_t *values, uint32_t n)
{
    sl_sort(values, n, sizeof(*values), sl_compare_i64);
    return (uint64_t)values[(n - 1) / 2];
}

// The highest level that is still normal, from the median second before the first command. Zeros if there is none.
static struct timeline_level limit_of(const struct timeline *t, int kind)
{
    uint32_t end = slot_before(t, t->config.starts->at[0]), begin = t->warm_slots, n = 0;
    if (end < begin + 2 * t->per_second)
        begin = end - SL_MIN(end, WARM_BASELINE_S * t->per_second);
    uint32_t seconds = SL_MAX((end - begin) / t->per_second, 1u);
    int64_t *p50 = must_calloc(3 * (size_t)seconds, sizeof(*p50)), *p99 = p50 + seconds, *max = p99 + seconds;
    for (uint32_t i = 0, to = end; i < seconds; i++, to -= t->per_second) {
        struct timeline_level second = level_of_slots(t, kind, to - SL_MIN(to - begin, t->per_second), to);
        p50[n] = (int64_t)second.p50;
        p99[n] = (int64_t)second.p99;
        max[n] = (int64_t)second.max;
        n += second.max > 0;
    }
    struct timeline_level limit = {0};
    if (n)
        limit = (struct timeline_level){2 * median(p50, n) + SLACK.p50, 2 * median(p99, n) + SLACK.p99,
                                        2 * median(max, n) + SLACK.max};
    free(p50);
    return limit;
}

bool timeline_has_baseline(const struct timeline *t)
{
    return timeline_window(t->config.starts, UINT64_MAX) && limit_of(t, TIMELINE_ACK).max;
}

// ---- back to normal -------------------------------------------------------------------------------------------------
// Slots with records that were never acknowledged or read are slow too.
static bool is_slow(const struct timeline *t, const struct timeline_level *limits, uint32_t from, uint32_t to)
{
    if (t->missed_from != UINT64_MAX && to > slot_at(t, t->missed_from))
        return true;
    for (uint32_t i = from; i < to; i++)
        if (t->slots[TIMELINE_E2E][i].count < t->slots[TIMELINE_ACK][i].count * t->config.readers)
            return true;
    for (int kind = 0; kind < TIMELINE_KINDS; kind++) {
        const struct timeline_level *limit = &limits[kind], is = level_of_slots(t, kind, from, to);
        if (is.at_least ||
            (limit->max && (is.p50 > limit->p50 || is.p99 > limit->p99 || is.max > limit->max)))
            return true;
    }
    return false;
}

// The episodes of slow latency in a window, in slots. One is short if it lasts up to a second, and begins well after the command.
struct episodes {
    uint32_t window_begin, per_second;
    uint32_t from, to; // the latest one; `to` is 0 before the first
    uint32_t long_to;  // the end of the last one that is not short
    uint32_t shorts, shorts_from, shorts_to;
};

static void episode_close(struct episodes *e)
{
    if (!e->to)
        return;
    if (e->to - e->from > e->per_second || e->from < e->window_begin + CALM_S * e->per_second) {
        e->long_to = e->to;
        return;
    }
    if (!e->shorts++)
        e->shorts_from = e->from;
    e->shorts_to = e->to;
}

static void episode_add(struct episodes *e, uint32_t slot)
{
    if (!e->to || slot >= e->to + CALM_S * e->per_second) {
        episode_close(e);
        e->from = slot;
    }
    e->to = slot + 1;
}

// A slot has too few samples to judge by, so seconds decide, and their slots only say when.
static struct episodes episodes_in(const struct timeline *t, uint32_t begin, uint32_t end)
{
    const struct timeline_level limits[] = {limit_of(t, TIMELINE_ACK), limit_of(t, TIMELINE_E2E)};
    struct episodes e = {.window_begin = begin, .per_second = t->per_second};
    for (uint32_t from = begin, to; from < end; from = to) {
        to = SL_MIN(from + t->per_second, end);
        if (!is_slow(t, limits, SL_MAX(begin, to - SL_MIN(to, t->per_second)), to))
            continue;
        for (uint32_t slot = from; slot < to; slot++)
            if (is_slow(t, limits, slot, slot + 1))
                episode_add(&e, slot);
    }
    episode_close(&e);
    return e;
}

static uint64_t normal_after(const struct timeline *t, uint32_t window, uint64_t load_end)
{
    const struct timeline_starts *starts = t->config.starts;
    uint64_t start = starts->at[window - 1];
    uint32_t begin = slot_at(t, start), end = slot_at(t, load_end);
    if (window < timeline_window(starts, UINT64_MAX))
        end = SL_MIN(end, slot_before(t, starts->at[window]));
    if (begin >= end || !timeline_has_baseline(t))
        return TIMELINE_NEVER;
    struct episodes e = episodes_in(t, begin, end);
    uint32_t normal_from = e.long_to, proof = t->per_second; // latency has to stay normal for so long
    if (e.shorts > 1 + (end - begin) / (NOISE_EVERY_S * t->per_second)) {
        normal_from = SL_MAX(normal_from, e.shorts_to);
        proof = 2 * (e.shorts_to - e.shorts_from) / (e.shorts - 1);
    }
    if (!normal_from)
        return 0;
    if (end - normal_from < proof)
        return TIMELINE_NEVER;
    return t->config.measure + normal_from * t->width - t->warm_slots * t->width - start;
}

struct timeline_effect timeline_effect(const struct timeline *t, uint32_t window, uint64_t end)
{
    SL_ASSERT(window >= 1 && window <= timeline_window(t->config.starts, UINT64_MAX));
    const struct window *w = &t->windows[window];
    struct timeline_effect e = {.longest_pause = w->longest_pause,
                                .repeated = w->repeated,
                                .pause_at_least = w->pause_goes_on,
                                .normal_after = normal_after(t, window, end)};
    for (int kind = 0; kind < TIMELINE_KINDS; kind++)
        if (w->latency[kind])
            e.latency[kind] = level_of(w->latency[kind], w->abandoned[kind]);
    return e;
}
