// This file computes the lag of consumer groups, in records and in time; see overview.h.
//
// The time is that of the first record that a group has not read. Such records are collected by partition, so that no step sorts
// or searches the offsets of all groups at once.
#include "net/monitoring/overview.h"

#include "engine/base/lag.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/io/fiber.h"

enum { ASKED_MAX = 128 }; // records in one request to a shard

struct record_time {
    int64_t offset;
    int64_t timestamp; // -1: not known
};

struct partition_times {
    struct partition_key {
        struct sl_uuid topic_id;
        int32_t partition;
    } key;
    UT_hash_handle hh;
    struct record_time *v; // by offset, each once, after `settle`
    uint32_t n, cap;
};
SL_STATIC_ASSERT(sizeof(struct partition_key) == 20, "hashed as bytes");

struct times_request {
    struct overview_call call;
    struct shard_times q;
    struct shard_time_part parts[ASKED_MAX];
    struct record_time *results[ASKED_MAX];
};

struct lags {
    struct net *net;
    struct overview *o;
    struct overview_times times;
    struct partition_times **of_part; // as o->parts; NULL: nothing is wanted of it
    struct times_request *requests;   // by shard
};

void overview_times_free(struct overview_times *t)
{
    struct partition_times *p = t->table;
    HASH_CLEAR(hh, t->table);
    while (p) {
        struct partition_times *next = p->hh.next;
        free(p->v);
        free(p);
        p = next;
    }
}

static int64_t time_of(const struct partition_times *t, int64_t offset)
{
    const struct record_time *r =
        t && t->n ? bsearch(&offset, t->v, t->n, sizeof(*t->v), sl_compare_i64) : NULL;
    return r ? r->timestamp : -1;
}

// ---- the records that are wanted ----------------------------------------------------------------------------------------
static int want(struct lags *l, const struct overview_offset *f)
{
    const struct overview_part *p = &l->o->parts[f->part];
    struct partition_times *t = l->of_part[f->part];
    if (!t) {
        t = l->of_part[f->part] = calloc(1, sizeof(*t));
        if (!t)
            return -ENOMEM;
        t->key = (struct partition_key){l->o->topics[p->topic].id, p->index};
        HASH_ADD(hh, l->times.table, key, sizeof(t->key), t);
    }
    if (t->n && t->v[t->n - 1].offset == f->offset)
        return 0;
    if (t->n == t->cap) // the arrays of a topic tend to grow at the same group
        overview_breathe(l->net);
    if (!VEC_ROOM(t->v, t->n, t->cap))
        return -ENOMEM;
    t->v[t->n++] = (struct record_time){f->offset, -1};
    return 0;
}

// The offset at *i; or, if offsets are summed, that of its topic with the greatest lag. *i moves past them.
static const struct overview_offset *next_timed(const struct overview *o, const struct overview_group *g,
                                                uint32_t *i)
{
    const struct overview_offset *worst = &g->offsets[(*i)++];
    uint32_t topic = o->parts[worst->part].topic;
    for (; o->offsets_summed && *i < g->n && o->parts[g->offsets[*i].part].topic == topic; ++*i) {
        const struct overview_offset *f = &g->offsets[*i];
        if (overview_has_time(o, f) && (f->lag > worst->lag || !overview_has_time(o, worst)))
            worst = f;
    }
    return worst;
}

static int count_lag(struct lags *l, struct overview_group *g)
{
    int rc = 0;
    for (struct overview_offset *f = g->offsets; f < g->offsets + g->n; f++) {
        const struct overview_part *p = &l->o->parts[f->part];
        f->lag = p->end_known ? consumer_lag(f->offset, p->log_start, p->high_watermark) : 0;
    }
    for (uint32_t i = 0; i < g->n && !rc;) {
        const struct overview_offset *f = next_timed(l->o, g, &i);
        if (f->lag > 0 && overview_has_time(l->o, f))
            rc = want(l, f);
    }
    overview_breathe(l->net);
    return rc;
}

static void settle(struct partition_times *t)
{
    uint32_t kept = 1;
    sl_sort(t->v, t->n, sizeof(*t->v), sl_compare_i64);
    for (uint32_t i = 1; i < t->n; i++)
        if (t->v[i].offset != t->v[kept - 1].offset)
            t->v[kept++] = t->v[i];
    struct record_time *smaller = realloc(t->v, kept * sizeof(*t->v));
    if (smaller)
        t->v = smaller;
    t->n = t->cap = kept;
}

// ---- their times --------------------------------------------------------------------------------------------------------
static void ask_shards(struct lags *l)
{
    struct fiber_wait wait = {0};
    uint32_t shards = net_shards(l->net);
    for (uint32_t s = 0; s < shards; s++) {
        struct times_request *a = &l->requests[s];
        a->q.parts = a->parts;
        if (a->q.n && !l->net->stopping)
            overview_ask(l->net, &a->call, &wait, net_shard_reactor(l->net, s), SHARD_TIMES, &a->q);
    }
    fiber_wait(&wait);
    for (struct times_request *a = l->requests; a < l->requests + shards; a++) {
        for (uint32_t i = 0; i < a->q.n; i++)
            a->results[i]->timestamp = a->parts[i].timestamp;
        a->q.n = 0;
    }
}

// Some of the requests may be left for the next ask_shards.
static void find_times(struct lags *l, struct partition_times *t, const struct overview_times *known)
{
    struct times_request *a = &l->requests[net_shard_of(l->net, &t->key.topic_id, t->key.partition)];
    const struct partition_times *had;
    HASH_FIND(hh, known->table, &t->key, sizeof(t->key), had);
    for (struct record_time *r = t->v; r < t->v + t->n; r++) {
        r->timestamp = time_of(had, r->offset);
        if (r->timestamp >= 0)
            continue;
        a->results[a->q.n] = r;
        a->parts[a->q.n++] = (struct shard_time_part){t->key.topic_id, t->key.partition, r->offset, -1};
        if (a->q.n == ASKED_MAX)
            ask_shards(l);
    }
}

static void fill_times(struct lags *l, const struct overview_times *known)
{
    for (struct partition_times *t = l->times.table; t; t = t->hh.next) {
        settle(t);
        find_times(l, t, known);
        overview_breathe(l->net);
    }
    ask_shards(l);
    for (uint32_t i = 0; i < l->o->groups_n; i++) {
        const struct overview_group *g = &l->o->groups[i];
        for (struct overview_offset *f = g->offsets; f < g->offsets + g->n; f++)
            f->since_ms = f->lag > 0 ? time_of(l->of_part[f->part], f->offset) : -1;
        overview_breathe(l->net);
    }
}

int overview_gather_lag(struct net *n, struct overview_times *known, struct overview *o)
{
    struct lags l = {.net = n,
                     .o = o,
                     .of_part = calloc(o->parts_n + 1, sizeof(struct partition_times *)),
                     .requests = calloc(net_shards(n), sizeof(*l.requests))};
    int rc = l.of_part && l.requests ? 0 : -ENOMEM;
    for (uint32_t i = 0; i < o->groups_n && !rc; i++)
        rc = count_lag(&l, &o->groups[i]);
    if (!rc)
        fill_times(&l, known);
    overview_times_free(rc ? &l.times : known);
    if (!rc)
        *known = l.times;
    free(l.of_part);
    free(l.requests);
    return rc;
}
