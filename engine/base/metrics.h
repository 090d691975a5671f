/* Metrics: one table of rows (metrics_table.h), one set of values per reactor.
 *
 * `struct metrics` is one reactor's values: words that only its owner thread writes, with relaxed atomic
 * stores, so that any thread may read them at any time and no increment costs a locked instruction.
 * metrics_create makes an array of them, one per reactor; metrics_snapshot sums the array.
 *
 * Counters only grow. Gauges are set or added to (also by a negative amount, modulo 2^64) and summed over
 * reactors; a PEAK is a gauge of which the greatest value among the reactors counts.
 * An OPTIONAL gauge may be unknown, as it is at first. Only one reactor sets it, and its word is the value plus 1.
 * Histograms are log-linear: values below 8 have a bucket each, above it every power of two is cut
 * into four, so that a percentile is at most a quarter too high; the last bucket holds everything from
 * 2^38 * 7/4 on (480 s in ns).
 */
#ifndef SLUICE_BASE_METRICS_H
#define SLUICE_BASE_METRICS_H

#include "engine/base/err.h"
#include "engine/base/metrics_table.h"
#include "engine/base/sbuf.h"
#include "engine/base/slow.h"

enum metric_kind { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM, METRIC_PEAK, METRIC_OPTIONAL };

enum metric_id {
#define METRIC_ROW_(id, name, labels, kind, unit, prose) METRIC_##id,
    METRICS_TABLE(METRIC_ROW_)
#undef METRIC_ROW_
        METRIC_COUNT
};

/* Buckets of a histogram. */
#define METRIC_BUCKETS 152
/* Words of a histogram: buckets, then the sum of all values. */
#define METRIC_HIST_WORDS (METRIC_BUCKETS + 1)

/* Where each row's words lie: METRIC_AT_x is the first. */
enum metric_layout {
#define METRIC_WORDS_(kind) ((kind) == METRIC_HISTOGRAM ? METRIC_HIST_WORDS : 1)
#define METRIC_ROW_(id, name, labels, kind, unit, prose)                                                     \
    METRIC_AT_##id, METRIC_END_##id = METRIC_AT_##id + METRIC_WORDS_(METRIC_##kind) - 1,
    METRICS_TABLE(METRIC_ROW_)
#undef METRIC_ROW_
        METRIC_WORDS
};

/* Kafka's API keys are below this. */
enum { METRIC_API_KEYS = 128 };

/* How long the requests of one API took. There are many APIs, so it has only one bucket for each doubling, from 16 us to 34 s,
 * and one for the rest. */
#define METRIC_DURATION_NAME  "sluice_request_duration_ns"
#define METRIC_DURATION_PROSE "Request latency by API, without waits that the client asked for"
enum { DURATION_FIRST_BITS = 14, DURATION_BUCKETS = 23, DURATION_WORDS = DURATION_BUCKETS + 1 };
struct durations {
    uint64_t words[DURATION_WORDS]; /* the buckets, then the sum */
};
/* An API's slot is its key. Sluice's own APIs, whose keys are far higher, take the last ones. */
enum { DURATION_OWN_KEY = 19000, DURATION_OWN_SLOT = 120, DURATION_SLOTS = 128 };

/* One reactor's values. */
struct metrics {
    uint64_t words[METRIC_WORDS] __attribute__((aligned(SL_CACHE_LINE)));
    uint64_t requests[METRIC_API_KEYS];         /* handled, by API key; written and summed like the words */
    struct durations durations[DURATION_SLOTS]; /* likewise */
    struct slow slow;                           /* whole requests; not summed */
};

/* A row of the table. */
struct metric_info {
    const char *name;   /* Prometheus style: sluice_..._total */
    const char *labels; /* phase="reap", or "" */
    const char *unit;
    const char *prose;
    enum metric_kind kind;
    uint16_t at; /* first word */
};

SL_EXTERN_C_BEGIN

/* Row of id, for printing docs. */
const struct metric_info *metric_describe(enum metric_id id);

/* Values of n reactors (n >= 1), all zero; NULL when memory is short. The owner passes &m[i], or
 * metrics_at(m, i), to reactor i. */
struct metrics *metrics_create(uint32_t n);
void metrics_destroy(struct metrics *m);

/* Any thread: *out becomes the sum over the n sets at m. Each word is read once; the words of one row may be
 * an update apart. */
void metrics_snapshot(const struct metrics *m, uint32_t n, struct metrics *out);

/* The value of a counter or gauge; of a histogram the number of values. */
uint64_t metrics_value(const struct metrics *m, enum metric_id id);

/* The same for people, also of an OPTIONAL gauge: -1 if it is unknown. The printed page has no sample then. */
int64_t metrics_reading(const struct metrics *m, enum metric_id id);

/* A histogram's sum of values, and an upper bound of its percentile (0..100), at most a quarter above it; 0
 * when empty. */
uint64_t metrics_hist_sum(const struct metrics *m, enum metric_id id);
uint64_t metrics_hist_percentile(const struct metrics *m, enum metric_id id, double percent);

/* Appends all rows as text in Prometheus' exposition format 0.0.4. m: a snapshot. Returns 0 or -ENOMEM. */
int metrics_print(const struct metrics *m, struct sbuf *out);

/* The same, with a series of METRIC_REACTOR_CPU for each of the n reactors' sets at `each`. */
int metrics_print_reactors(const struct metrics *m, const struct metrics *each, uint32_t n, struct sbuf *out);

/* The number of requests; and an upper bound of their percentile (0..100), less than twice as high, or UINT64_MAX. */
uint64_t durations_count(const struct durations *d);
uint64_t durations_percentile(const struct durations *d, double percent);

/* Appends the series of the APIs that have had requests. `name_of` names an API by its key. Returns 0 or -ENOMEM. */
int metrics_print_durations(const struct metrics *m, const char *(*name_of)(int16_t key), struct sbuf *out);

/* Appends the table as Markdown: docs/METRICS.md. Returns 0 or -ENOMEM. */
int metrics_print_docs(struct sbuf *out);

SL_EXTERN_C_END

/* Reactor i's values in an array from metrics_create. */
static inline struct metrics *metrics_at(struct metrics *m, uint32_t i)
{
    return &m[i];
}

/* First word of a row. */
static inline uint32_t metric_at(enum metric_id id)
{
    static const uint16_t at[] = {
#define METRIC_ROW_(id, name, labels, kind, unit, prose) METRIC_AT_##id,
        METRICS_TABLE(METRIC_ROW_)
#undef METRIC_ROW_
    };
    return at[id];
}

/* Owner thread: adds v to a counter or gauge. */
static inline void metric_add(struct metrics *m, enum metric_id id, uint64_t v)
{
    uint64_t *w = &m->words[metric_at(id)];
    /* One writer: a plain load and store do, and readers see whole words. */
    __atomic_store_n(w, __atomic_load_n(w, __ATOMIC_RELAXED) + v, __ATOMIC_RELAXED);
}

/* The bucket of v, and the largest value that a bucket holds (UINT64_MAX: the last one). */
static inline uint32_t metric_bucket(uint64_t v)
{
    if (v < 8)
        return (uint32_t)v;
    uint32_t e = 61u - (uint32_t)__builtin_clzll(v);
    uint32_t i = e * 4 + (uint32_t)(v >> e);
    return i < METRIC_BUCKETS ? i : METRIC_BUCKETS - 1;
}

static inline uint64_t metric_bucket_high(uint32_t i)
{
    if (i >= METRIC_BUCKETS - 1)
        return UINT64_MAX;
    if (i < 8)
        return i;
    uint32_t e = i / 4 - 1;
    return ((uint64_t)(i - e * 4 + 1) << e) - 1;
}

static inline void metric_word_add(uint64_t *w, uint64_t v)
{
    __atomic_store_n(w, __atomic_load_n(w, __ATOMIC_RELAXED) + v, __ATOMIC_RELAXED);
}

/* Owner thread: counts v into a histogram row. */
static inline void metric_observe(struct metrics *m, enum metric_id id, uint64_t v)
{
    uint64_t *w = &m->words[metric_at(id)];
    metric_word_add(&w[metric_bucket(v)], 1);
    metric_word_add(&w[METRIC_BUCKETS], v);
}

/* key: of an API that is served. */
static inline uint32_t duration_slot(int16_t key)
{
    return (uint32_t)(key < DURATION_OWN_KEY ? key : key - DURATION_OWN_KEY + DURATION_OWN_SLOT) %
           DURATION_SLOTS;
}

static inline int16_t duration_key(uint32_t slot)
{
    return (int16_t)(slot < DURATION_OWN_SLOT ? slot : slot - DURATION_OWN_SLOT + DURATION_OWN_KEY);
}

/* Owner thread: counts a request. */
static inline void metric_observe_request(struct metrics *m, int16_t key, uint64_t ns)
{
    uint64_t *w = m->durations[duration_slot(key)].words;
    uint32_t i = 63u - (uint32_t)__builtin_clzll(ns >> (DURATION_FIRST_BITS - 1) | 1);
    metric_word_add(&w[i < DURATION_BUCKETS ? i : DURATION_BUCKETS - 1], 1);
    metric_word_add(&w[DURATION_BUCKETS], ns);
}

/* Owner thread: sets a gauge. */
static inline void metric_set(struct metrics *m, enum metric_id id, uint64_t v)
{
    __atomic_store_n(&m->words[metric_at(id)], v, __ATOMIC_RELAXED);
}

/* Owner thread: sets an OPTIONAL gauge; -1: it is unknown. */
static inline void metric_set_optional(struct metrics *m, enum metric_id id, int64_t v)
{
    metric_set(m, id, (uint64_t)v + 1);
}

/* The owner's, or a snapshot's, value of a counter or gauge. */
static inline uint64_t metric_get(const struct metrics *m, enum metric_id id)
{
    return __atomic_load_n(&m->words[metric_at(id)], __ATOMIC_RELAXED);
}

#endif
