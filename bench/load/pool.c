#include "bench/load/pool.h"

#include "engine/base/crc32c.h"
#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/batch/compress.h"

enum {
    SERIES_MIN = 2,
    SERIES_OVERHEAD = 1024,    // bytes, roughly
    SKEW_BATCH_MAX = 128 << 10 // with larger batches, the pool is too small a sample of skewed sizes
};
static const double SKEW_MAX = 0.02;

// The series of the partitions that have the same keys.
struct share {
    struct pool_series **series;
    uint32_t n, cap, next;
    uint32_t batch_bytes; // of the last batch: the size of one that is still filling is not known
    uint64_t sent;        // bytes since the first series had its turn
};

struct pool_series {
    struct share *share;
    struct prep *prep;
    struct prep_feed feed;
    struct pool_body **bodies; // by the number of records
    uint32_t bodies_n;
};

struct pool {
    struct pool_config config;
    struct prep_spec spec;
    struct prep_feed feed; // owns the scratch memory of all feeds
    struct compress_ctx compress;
    struct share *shares;
    uint32_t shares_n;
    size_t records_bytes, bodies_bytes;
};

// ---- whether a run has one ------------------------------------------------------------------------------------------
// The record that no longer fits a series is not sent, and tends to be large. That lowers the mean size by this share.
static double skew(const struct prep_spec *spec)
{
    const struct prep_sizes *v = &spec->values;
    double sum = 0, squares = 0, n = spec->payloads ? spec->payloads->n : 1;
    for (uint32_t i = 0; spec->payloads && i < spec->payloads->n; i++) {
        double len = spec->payloads->v[i].len;
        sum += len;
        squares += len * len;
    }
    for (uint32_t i = 0; !spec->payloads && i < v->n; i++) {
        double share = v->upto[i] - (i ? v->upto[i - 1] : 0), lo = v->lo[i], hi = v->hi[i];
        sum += share * (lo + hi) / 2;
        squares += share * (lo * lo + lo * hi + hi * hi) / 3;
    }
    return sum > 0 ? (squares / sum - sum / n) / SL_MIN(spec->batch_bytes, (uint32_t)SKEW_BATCH_MAX) : 0;
}

// Why the records themselves have to carry their stamps.
static const char *stamps_needed(const struct plan *plan, struct pool_facts facts)
{
    if (facts.commands)
        return "--at needs a stamp in each record";
    if (plan->verify == PLAN_VERIFY_RECORDS)
        return "verify=records checks the stamp in each record";
    if (!plan->consumers || plan->generators > 1)
        return "another process reads the stamps";
    if (facts.append_time)
        return "with LogAppendTime, only a stamp in each record keeps its time";
    return NULL;
}

const char *pool_obstacle(const struct plan *plan, const struct prep_spec *spec, struct pool_facts facts)
{
    bool keyed = spec->keys.largest > 0;
    if (plan->pool == PLAN_POOL_OFF)
        return "pool=0 was given";
    if (!plan->compression || !plan->producers)
        return "the load has no producers with compression";
    if (plan->stamp && stamps_needed(plan, facts))
        return stamps_needed(plan, facts);
    if (plan->stamp && !plan->idempotence && facts.shared)
        return "without idempotence, only stamps tell its records from others in an existing topic";
    if (keyed && facts.uneven)
        return "the topics differ in their partitions, and so in their keys";
    if (plan->pool == PLAN_POOL_ON)
        return NULL;
    if (plan->stamp && plan_given(plan, "stamp"))
        return "stamp=1 was given";
    if (keyed && (plan_given(plan, "keys") || facts.compacted))
        return "a pool has only a sample of the keys";
    return spec->growing && skew(spec) > SKEW_MAX ? "the sizes of the records vary too much" : NULL;
}

// ---- series ---------------------------------------------------------------------------------------------------------
const struct prep *pool_records(const struct pool_series *s)
{
    return s->prep;
}

static bool is_complete(const struct pool_series *s)
{
    return s->prep->max_n == (uint32_t)s->prep->builder.count;
}

bool pool_fill(struct pool *p, struct pool_series *s, uint64_t n)
{
    size_t before = s->prep->builder.len;
    bool has = prep_fill(s->prep, &s->feed, n);
    p->records_bytes += s->prep->builder.len - before;
    return has;
}

static void series_add(struct pool *p, struct share *share)
{
    uint32_t partition = (uint32_t)(share - p->shares);
    struct pool_series *s = must_calloc(1, sizeof(*s));
    s->share = share;
    s->prep = prep_reset(NULL, partition, p->config.partitions);
    if (p->config.full_rate && share->n) {
        struct pool_series *previous = share->series[share->n - 1];
        (void)pool_fill(p, previous, UINT64_MAX);
        s->feed = previous->feed;
    } else {
        s->feed = prep_feed_branch(&p->feed, (uint64_t)share->n * p->shares_n + partition);
    }
    MUST_ROOM(share->series, share->n, share->cap);
    share->series[share->n++] = s;
    p->records_bytes += SERIES_OVERHEAD;
}

static bool round_is_over(const struct pool *p, const struct share *share)
{
    return share->next >= SERIES_MIN && (share->sent * p->shares_n >= POOL_RECORDS_BYTES ||
                                         (uint64_t)share->next * p->shares_n >= POOL_BATCHES);
}

struct pool_series *pool_take(struct pool *p, uint32_t partition)
{
    struct share *share = &p->shares[p->spec.keys.largest ? partition : 0];
    if (round_is_over(p, share))
        share->sent = share->next = 0;
    if (p->records_bytes >= p->config.memory &&
        (share->next == share->n || !is_complete(share->series[share->next]))) {
        share->sent = share->next = 0;
        return NULL;
    }
    if (share->next == share->n)
        series_add(p, share);
    share->sent += share->batch_bytes;
    return share->series[share->next++];
}

void pool_give_back(struct pool_series *s)
{
    s->share->next--;
    s->share->sent -= s->share->batch_bytes;
}

// ---- bodies ---------------------------------------------------------------------------------------------------------
static struct pool_body *body_make(struct pool *p, const struct prep *prep, uint32_t n)
{
    size_t bound = compress_bound(p->config.codec, prep->ends[n]);
    struct pool_body *body = must_have(malloc(sizeof(*body) + bound));
    ssize_t len = compress_all(&p->compress, p->config.codec, COMPRESS_LEVEL_DEFAULT, prep->records,
                               prep->ends[n], body->bytes, bound);
    SL_ASSERT(len > 0);
    body->len = (uint32_t)len;
    body->crc = crc32c(0, body->bytes, body->len);
    p->bodies_bytes += sizeof(*body) + body->len;
    return must_have(realloc(body, sizeof(*body) + body->len));
}

const struct pool_body *pool_body(struct pool *p, struct pool_series *s, uint32_t n, uint64_t *compressed)
{
    s->share->batch_bytes = s->prep->ends[n];
    if (n < s->bodies_n && s->bodies[n])
        return s->bodies[n];
    if (p->bodies_bytes >= p->config.memory)
        return NULL;
    if (n >= s->bodies_n) {
        size_t added = (n + 1 - s->bodies_n) * sizeof(struct pool_body *);
        s->bodies = must_have(realloc(s->bodies, (n + 1) * sizeof(struct pool_body *)));
        memset(s->bodies + s->bodies_n, 0, added);
        s->bodies_n = n + 1;
        p->bodies_bytes += added;
    }
    *compressed += s->prep->ends[n];
    return s->bodies[n] = body_make(p, s->prep, n);
}

// ---- life -----------------------------------------------------------------------------------------------------------
// So that a short run at full rate does not measure the compression of the pool.
static void compress_ahead(struct pool *p)
{
    uint64_t compressed = 0;
    for (uint32_t i = 0; i < p->shares_n && compressed < 2 * (uint64_t)POOL_RECORDS_BYTES; i++) {
        struct share *share = &p->shares[i];
        struct pool_series *s;
        while (!round_is_over(p, share) && (s = pool_take(p, i))) {
            share->sent -= share->batch_bytes;
            (void)pool_fill(p, s, UINT64_MAX);
            (void)pool_body(p, s, s->prep->max_n, &compressed);
            share->sent += share->batch_bytes;
        }
        share->sent = share->next = 0;
    }
}

struct pool *pool_new(const struct pool_config *config)
{
    struct pool *p = must_calloc(1, sizeof(*p));
    p->config = *config;
    p->spec = *config->spec;
    p->spec.growing = false; // a small sample, so its sizes are spread evenly
    if (!p->spec.repeat)
        p->spec.seed = sl_hash_pair(p->spec.seed, config->number);
    prep_feed_init(&p->feed, &p->spec, 0, 1);
    p->shares_n = p->spec.keys.largest ? prep_partitions_used(&p->spec, config->partitions) : 1;
    p->shares = must_calloc(p->shares_n, sizeof(*p->shares));
    if (config->full_rate)
        compress_ahead(p);
    return p;
}

static void series_free(struct pool_series *s)
{
    for (uint32_t n = 0; n < s->bodies_n; n++)
        free(s->bodies[n]);
    free(s->bodies);
    prep_free(s->prep);
    free(s);
}

void pool_free(struct pool *p)
{
    if (!p)
        return;
    for (uint32_t i = 0; i < p->shares_n; i++) {
        for (uint32_t k = 0; k < p->shares[i].n; k++)
            series_free(p->shares[i].series[k]);
        free(p->shares[i].series);
    }
    free(p->shares);
    compress_ctx_destroy(&p->compress);
    prep_feed_destroy(&p->feed);
    free(p);
}
