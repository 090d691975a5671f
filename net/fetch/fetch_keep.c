// Makes a Fetch's requests to the shards. The connection keeps them for the next one, which tracking (fetch_track.c) builds on.
//
// All watches of a connection have one key, so a new request replaces the last one's. What is left when the connection ends is
// taken back. A request that repeats the last one, behind its records, resumes those that are current instead. For that the order of the
// partitions does not count: sessions and librdkafka change it with every response, and it matters only when one is too small for all.
//
// Bounded in bytes a net service, of which the shards' watches take about 1.4 times as much again. A request above that keeps nothing,
// and takes its watches back when it ends.
#include "net/fetch/fetch.h"

#include <stdlib.h>
#include <string.h>

enum {
    KEEP_LARGE_PARTS = 4096,   // larger requests leave a quarter of the memory to others
    SHARD_SHARE_MIN = 1 << 20, // what each shard may return at least, within max_bytes
};
static const uint64_t KEEP_BYTES_MAX = 32ull << 20;

// On a small machine, as much again as fetch sessions may have.
static uint64_t kept_max(const struct net *n)
{
    const struct net_budget *b = n->cfg.budget;
    return b ? SL_MIN(KEEP_BYTES_MAX, b->sessions.limit / n->cfg.placement->nets) : KEEP_BYTES_MAX;
}

static size_t keep_size(const struct net *n)
{
    return sizeof(struct fetch_keep) + net_shards(n) * sizeof(struct fetch_kept);
}

static void keep_init(struct fetch_keep *k, struct net *n, fetch_fired_fn fired, bool once)
{
    k->net = n;
    k->once = once;
    k->watch.fired = fired;
    net_watch_add(n, &k->watch);
}

static uint64_t keep_growth(const struct fetch_keep *k, const struct net *n, const uint32_t *counts)
{
    uint64_t bytes = k ? 0 : keep_size(n);
    for (uint32_t s = 0; s < net_shards(n); s++)
        if (counts[s] > (k ? k->shards[s].cap : 0))
            bytes += (counts[s] - (k ? k->shards[s].cap : 0)) * sizeof(struct shard_fetch_part);
    return bytes;
}

static bool is_oversized(const struct fetch_keep *k, uint32_t total)
{
    uint64_t cap = 0;
    for (uint32_t s = 0; s < net_shards(k->net); s++)
        cap += k->shards[s].cap;
    return cap > KEEP_LARGE_PARTS && cap / 4 > total;
}

// The connection's, or one of this request's alone.
static struct fetch_keep *keep_get(struct fetch_state *st, const uint32_t *counts, uint32_t total,
                                   fetch_fired_fn fired)
{
    struct conn *c = st->r->conn;
    struct net *n = st->r->net;
    if (c->fetches && is_oversized(c->fetches, total))
        fetch_keep_free(c, true);
    struct fetch_keep *k = c->fetches;
    uint64_t growth = keep_growth(k, n, counts);
    if (growth && n->kept_bytes + growth > (total > KEEP_LARGE_PARTS ? kept_max(n) / 4 * 3 : kept_max(n))) {
        if (k)
            fetch_track_stop(k, true);
        k = req_alloc(st->r, keep_size(n));
        keep_init(k, n, fired, true);
        return k;
    }
    n->kept_bytes += growth;
    if (!k) {
        k = c->fetches = calloc(1, keep_size(n));
        if (!k)
            sl_panic("out of memory for a fetch");
        keep_init(k, n, fired, false);
    }
    return k;
}

static void parts_room(struct fetch_state *st, struct fetch_kept *k, uint32_t n)
{
    if (k->cap >= n)
        return;
    size_t size = sizeof(k->f.parts[0]);
    struct shard_fetch_part *parts =
        st->keep->once ? req_alloc_array(st->r, n, size) : reallocarray(k->f.parts, n, size);
    if (!parts)
        sl_panic("out of memory for a fetch");
    memset(parts, 0, n * size);
    k->f.parts = parts;
    k->f.n = 0;
    k->cap = n;
}

static void group_init(struct fetch_state *st, struct fetch_group *g, uint32_t n, uint32_t max_bytes)
{
    struct shard_fetch *f = &g->kept->f;
    shard_fetch_forget_records(f); // the last request's
    if (f->n != n || f->max_bytes != max_bytes || f->read_committed != st->read_committed ||
        st->min_bytes > 1 || st->who.follower || f->who.any_replica != st->who.any_replica ||
        f->who.rack != st->who.rack)
        f->changes = NULL;
    f->who = st->who;
    f->session = st->begin.session_id;
    f->n = n;
    f->max_bytes = max_bytes;
    f->divided = max_bytes < st->max_bytes;
    f->read_committed = st->read_committed;
    f->push = st->push;
    f->min_one = true;
}

void fetch_part_change(struct fetch_kept *k, struct shard_fetch_part *in, struct fetch_want w)
{
    k->f.changes = NULL;
    k->behind -= (uint64_t)w.offset - (uint64_t)in->fetch_offset;
    if (k->changed)
        bitmap_set(k->changed, (uint32_t)(in - k->f.parts));
    *in = (struct shard_fetch_part){.topic_id = w.id,
                                    .partition = w.partition,
                                    .fetch_offset = w.offset,
                                    .max_bytes = w.max_bytes,
                                    .current_leader_epoch = w.current_leader_epoch,
                                    .last_fetched_epoch = w.last_fetched_epoch};
}

static inline void part_ask(struct fetch_kept *k, struct shard_fetch_part *in, const struct fetch_want *w)
{
    if (!fetch_part_equals(in, w))
        fetch_part_change(k, in, *w);
}

static void follower_ask(const struct fetch_state *st, const struct fetch_part *p)
{
    p->in->may_park = p->known && st->begin.by_id && p->known->quiet == FETCH_PARK_AFTER;
    p->in->follower_start = p->want.log_start;
    p->in->told_start = p->known ? p->known->log_start : INT64_MAX;
}

// How many of the parts each shard has; how many they are in all.
static uint32_t parts_count(struct fetch_state *st, uint32_t *counts)
{
    struct net *n = st->r->net;
    uint32_t total = 0, shards = net_shards(n);
    for (uint32_t s = 0; st->partial && s < shards; s++) {
        const struct shard_fetch *f = &st->r->conn->fetches->shards[s].f;
        counts[s] = f->track_key ? f->n : 0;
        total += counts[s];
    }
    for (uint32_t i = 0; !st->partial && i < st->parts_n; i++)
        if (!st->parts[i].error) {
            st->parts[i].shard =
                shards == 1 ? 0 : net_shard_of(n, &st->parts[i].want.id, st->parts[i].want.partition);
            counts[st->parts[i].shard]++;
            total++;
        }
    for (uint32_t s = 0; s < shards; s++)
        st->groups_n += counts[s] > 0;
    return total;
}

// Gives each part its place in its shard's request, in request order.
static void parts_place(struct fetch_state *st)
{
    uint32_t placed[REACTOR_MAX] = {0};
    for (struct fetch_part *p = st->parts; p < st->parts + st->parts_n; p++) {
        if (p->error)
            continue;
        struct fetch_kept *k = &st->keep->shards[p->shard];
        if (p->known)
            p->known->slot = placed[p->shard];
        p->in = &k->f.parts[placed[p->shard]++];
        part_ask(k, p->in, &p->want);
        if (st->who.follower)
            follower_ask(st, p);
    }
}

void fetch_groups_make(struct fetch_state *st, fetch_fired_fn fired)
{
    struct req *r = st->r;
    uint32_t shards = net_shards(r->net), k = 0;
    uint32_t *counts = req_alloc_array(r, shards, sizeof(*counts));
    uint32_t total = parts_count(st, counts);
    if (!total) {
        if (r->conn->fetches)
            fetch_track_stop(r->conn->fetches, true);
        return;
    }
    st->push = st->groups_n == 1 || st->min_bytes <= 1;
    st->groups = req_alloc_array(r, st->groups_n, sizeof(*st->groups));
    st->keep = st->partial ? r->conn->fetches : keep_get(st, counts, total, fired);
    st->keep->st = st;
    bool placed = st->partial || fetch_track_update(st, counts, total);
    if (!placed) // it reads something else now
        st->keep->not_before = 0;
    for (uint32_t s = 0; s < shards; s++) {
        if (!counts[s])
            continue;
        struct fetch_group *g = &st->groups[k++];
        uint64_t share = SL_MAX((uint64_t)st->max_bytes * counts[s] / total, (uint64_t)SHARD_SHARE_MIN);
        g->shard = s;
        g->to = net_shard_reactor(r->net, s);
        g->kept = &st->keep->shards[s];
        parts_room(st, g->kept, counts[s]);
        group_init(st, g, counts[s], (uint32_t)SL_MIN(share, (uint64_t)st->max_bytes));
        placed &= st->keep->tracked || shard_fetch_is_current(&g->kept->f);
    }
    if (!placed) {
        parts_place(st);
        return;
    }
    for (struct fetch_part *p = st->parts, *end = p + st->parts_n; p < end; p++)
        if (!p->error)
            part_ask(&st->keep->shards[p->shard], p->in, &p->want);
}

void fetch_take_push(struct fetch_group *g, struct shard_fired_key *f)
{
    struct fetch_kept *k = g->kept;
    struct shard_fetch *push = f->push;
    SL_ASSERT(!g->pins && (f->places ? k->f.track_key : !k->f.track_key && push->n == k->f.n));
    if (f->places) {
        shard_fetch_forget_records(&k->f);
        bitmap_clear(k->f.visited, k->f.n);
        for (uint32_t i = 0; i < push->n; i++) {
            SL_ASSERT(f->places[i] < k->f.n);
            bitmap_set(k->f.visited, f->places[i]);
            k->f.parts[f->places[i]] = push->parts[i];
        }
    } else {
        memcpy(k->f.parts, push->parts, push->n * sizeof(push->parts[0]));
    }
    k->f.total = push->total;
    k->f.backlog = push->backlog;
    k->f.scarce = push->scarce;
    k->f.not_before = push->not_before;
    k->f.advance = push->advance;
    k->f.changes = push->changes;
    k->f.changes_seen = push->changes_seen;
    k->pushed = push->changes != NULL;
    if (k->pushed)
        shard_fetch_advance(&k->f);
    g->pins = push->pins;
    push->pins = NULL;
}

static void unwatch_all(struct fetch_keep *k)
{
    for (uint32_t s = 0; s < net_shards(k->net); s++)
        if (k->shards[s].cap)
            net_settle(k->net, net_shard_reactor(k->net, s), NULL, k->watch.key);
}

uint64_t fetch_not_before(const struct fetch_state *st)
{
    uint64_t not_before = st->keep ? st->keep->not_before : 0;
    for (uint32_t s = 0; not_before && s < net_shards(st->keep->net); s++)
        if (st->keep->shards[s].behind)
            return 0;
    return not_before;
}

void fetch_keep_end(struct fetch_state *st)
{
    struct fetch_keep *k = st->keep;
    if (!k)
        return;
    k->st = NULL;
    uint64_t earliest = UINT64_MAX;
    for (uint32_t s = 0; s < net_shards(k->net); s++)
        k->shards[s].behind = 0;
    for (const struct fetch_group *g = st->groups; g < st->groups + st->groups_n; g++) {
        if (!g->kept->f.total)
            continue;
        earliest = SL_MIN(earliest, g->kept->f.not_before);
        g->kept->behind = g->kept->f.advance;
    }
    k->not_before = earliest == UINT64_MAX ? 0 : earliest;
    if (!k->once)
        return;
    unwatch_all(k);
    net_watch_remove(k->net, &k->watch);
}

void fetch_keep_free(struct conn *c, bool tell)
{
    struct fetch_keep *k = c->fetches;
    if (!k)
        return;
    SL_ASSERT(!k->st || !tell);
    fetch_track_stop(k, tell);
    if (tell) {
        unwatch_all(k);
        net_watch_remove(k->net, &k->watch);
    }
    k->net->kept_bytes -= keep_size(k->net);
    for (uint32_t s = 0; s < net_shards(k->net); s++) {
        k->net->kept_bytes -= k->shards[s].cap * sizeof(struct shard_fetch_part);
        free(k->shards[s].f.parts);
    }
    free(k);
    c->fetches = NULL;
}
