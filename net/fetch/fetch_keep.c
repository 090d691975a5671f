// What a connection's fetches leave at the shards, from one to the next.
//
// Consumers ask again for what they asked before, but for the partitions that brought records. So a fetch leaves the watches
// that did not fire, and the next one does not ask a shard whose question is the same while its watch is alive: nothing
// happened there since. All watches of a connection have one key, so a new question replaces the old one's; what is left when
// the connection ends is taken back.
//
// The order of the partitions does not count as a change. Sessions and librdkafka change it with every response, so that all
// partitions get their turn, but it matters only once a response is too small for them. Then the watch ends.
//
// A watch that brought an answer may wait on behind it (shard.h), and bring the next one while its reader is still busy with
// the first. That one is held for a moment, in bounds, and answers the next fetch if it asks for it.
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
static const uint64_t HELD_BYTES_MAX = 16ull << 20; // of a net service
static const uint64_t PROMPT_NS = 1000ull * 1000;
static const uint64_t HELD_NS = 200ull * 1000 * 1000;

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

static void held_drop(struct fetch_keep *keep, struct fetch_kept *k, uint32_t to)
{
    if (k->known < FETCH_HELD)
        return;
    keep->net->held_bytes -= k->f.total;
    net_settle(keep->net, to, k->pins, 0, 0);
    k->pins = NULL;
    k->known = FETCH_OLD;
}

static void hold_over(struct timer *t)
{
    struct fetch_keep *keep = SL_CONTAINER_OF(t, struct fetch_keep, hold);
    keep->hold_until = UINT64_MAX;
    for (uint32_t s = 0; s < net_shards(keep->net); s++) {
        struct fetch_kept *k = &keep->shards[s];
        if (k->held_until <= reactor_now(keep->net->r))
            held_drop(keep, k, net_shard_reactor(keep->net, s));
        else if (k->known >= FETCH_HELD)
            keep->hold_until = SL_MIN(keep->hold_until, k->held_until);
    }
    if (keep->hold_until != UINT64_MAX)
        timer_set(keep->net->r, t, keep->hold_until);
}

static void keep_init(struct fetch_keep *k, struct net *n, fetch_fired_fn fired, bool once)
{
    k->net = n;
    k->once = once;
    k->watch.fired = fired;
    timer_init(&k->hold, hold_over);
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

// The question as a whole. Without `push` each round asks every shard, for its part of what is missing.
static void group_ask(struct fetch_state *st, struct fetch_group *g, uint32_t n, uint32_t max_bytes)
{
    struct shard_fetch *f = &g->kept->f;
    uint32_t need = SL_MAX(st->min_bytes, 1u);
    if (f->n != n || f->max_bytes != max_bytes || f->read_committed != st->read_committed ||
        f->push != st->push || f->watch_bytes != need)
        fetch_outdate(g->kept);
    if (st->who.follower || f->who.follower || f->who.any_replica != st->who.any_replica ||
        f->who.rack != st->who.rack)
        fetch_outdate(g->kept);
    f->who = st->who;
    f->session = st->begin.session_id;
    f->n = n;
    f->max_bytes = max_bytes;
    f->divided = max_bytes < st->max_bytes;
    f->read_committed = st->read_committed;
    f->push = st->push;
    f->prompt = st->push && st->keep->ended_at && st->began < st->keep->ended_at + PROMPT_NS;
    f->watch_bytes = need;
    f->min_one = true;
}

void fetch_part_change(struct fetch_kept *k, struct shard_fetch_part *in, struct fetch_want w)
{
    fetch_outdate(k);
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

// Whether its watch will bring, or has brought, all that there is.
static bool is_current(const struct fetch_kept *k)
{
    return k->watched && (k->known == FETCH_EMPTY || (k->known == FETCH_HELD && k->again));
}

// Where `f` has this part, or NULL. Without a session, one rotation of the order is found. `next`: the place behind the
// previous part; 0 for the first one.
static struct shard_fetch_part *part_find(const struct shard_fetch *f, const struct fetch_part *p,
                                          uint32_t *next)
{
    uint32_t at = p->known ? p->known->slot : *next < f->n ? *next : 0;
    while (!p->known && !*next && at < f->n && !fetch_part_equals(&f->parts[at], &p->want))
        at++;
    *next = at + 1;
    return at < f->n && fetch_part_equals(&f->parts[at], &p->want) ? &f->parts[at] : NULL;
}

// Gives each part its place in its shard's request: the same as before if only the order has changed, else in request order.
static void parts_place(struct fetch_state *st)
{
    uint32_t next[REACTOR_MAX] = {0}, placed[REACTOR_MAX] = {0};
    uint64_t changed = 0; // a bit for each shard
    for (struct fetch_part *p = st->parts; p < st->parts + st->parts_n; p++) {
        if (p->error || changed >> p->shard & 1)
            continue;
        const struct fetch_kept *k = &st->keep->shards[p->shard];
        p->in = is_current(k) ? part_find(&k->f, p, &next[p->shard]) : NULL;
        changed |= (uint64_t)!p->in << p->shard;
    }
    for (struct fetch_part *p = st->parts; changed && p < st->parts + st->parts_n; p++) {
        if (p->error || !(changed >> p->shard & 1))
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
    if (!st->partial)
        fetch_track_update(st, counts, total);
    for (uint32_t s = 0; s < shards; s++) {
        if (!counts[s])
            continue;
        struct fetch_group *g = &st->groups[k++];
        uint64_t share = SL_MAX((uint64_t)st->max_bytes * counts[s] / total, (uint64_t)SHARD_SHARE_MIN);
        g->shard = s;
        g->to = net_shard_reactor(r->net, s);
        g->kept = &st->keep->shards[s];
        parts_room(st, g->kept, counts[s]);
        group_ask(st, g, counts[s], (uint32_t)SL_MIN(share, (uint64_t)st->max_bytes));
    }
    if (!st->keep->tracked) {
        parts_place(st);
        return;
    }
    for (struct fetch_part *p = st->parts, *end = p + st->parts_n; p < end; p++)
        if (!p->error)
            part_ask(&st->keep->shards[p->shard], p->in, &p->want);
}

void fetch_forget_records(struct fetch_kept *k)
{
    struct shard_fetch *f = &k->f;
    for (uint32_t i = 0; f->total && (i = shard_fetch_next(f, i)) < f->n; i++)
        f->parts[i].bytes = f->parts[i].pieces_n = f->parts[i].aborted_n = 0;
    f->total = 0;
}

struct fetch_kept *fetch_kept_at(struct fetch_keep *keep, uint32_t reactor)
{
    uint32_t s = 0;
    while (net_shard_reactor(keep->net, s) != reactor)
        s++;
    return &keep->shards[s];
}

bool fetch_answer_keep(struct fetch_kept *k, struct shard_fired_key *f)
{
    const struct shard_fetch *answer = f->answer;
    if (!answer || (k->known != FETCH_ANSWERED && k->known != FETCH_EMPTY))
        return false;
    SL_ASSERT(!k->pins && (f->places ? k->f.track_key : !k->f.track_key && answer->n == k->f.n));
    if (f->places) {
        fetch_forget_records(k);
        bitmap_clear(k->f.visited, k->f.n);
        for (uint32_t i = 0; i < answer->n; i++) {
            SL_ASSERT(f->places[i] < k->f.n);
            bitmap_set(k->f.visited, f->places[i]);
            k->f.parts[f->places[i]] = answer->parts[i];
        }
    } else {
        memcpy(k->f.parts, answer->parts, answer->n * sizeof(answer->parts[0]));
    }
    k->f.total = answer->total;
    k->f.backlog = answer->backlog;
    k->f.scarce = answer->scarce;
    return true;
}

void fetch_hold(struct fetch_keep *keep, struct fetch_kept *k, uint32_t to, bool again)
{
    k->known = FETCH_HELD;
    k->unseen = true;
    k->again = again;
    keep->net->held_bytes += k->f.total;
    uint64_t until = reactor_now(keep->net->r) + (k->f.scarce ? PACE_STALL_NS : HELD_NS);
    k->held_until = until;
    if (keep->net->held_bytes > HELD_BYTES_MAX)
        held_drop(keep, k, to);
    else if (!keep->hold.armed || until < keep->hold_until)
        timer_set(keep->net->r, &keep->hold, keep->hold_until = until);
}

void fetch_go_on(struct fetch_kept *k, bool again)
{
    k->known = again ? FETCH_EMPTY : FETCH_OLD;
    for (uint32_t i = 0; again && (i = shard_fetch_next(&k->f, i)) < k->f.n; i++)
        k->f.parts[i].fetch_offset = k->f.parts[i].next_offset;
}

void fetch_held_use(struct fetch_state *st, struct fetch_group *g, bool use)
{
    struct fetch_kept *k = g->kept;
    if (k->known < FETCH_HELD)
        return;
    if (!use || k->known == FETCH_HELD_OLD) {
        held_drop(st->keep, k, g->to);
        return;
    }
    st->keep->net->held_bytes -= k->f.total;
    g->pins = k->pins;
    g->pusher = st->keep->watch.key;
    k->pins = NULL;
    fetch_go_on(k, k->again);
    fetch_track_collect(st, g);
}

static void unwatch_all(struct fetch_keep *k)
{
    for (uint32_t s = 0; s < net_shards(k->net); s++)
        if (k->shards[s].watched)
            net_settle(k->net, net_shard_reactor(k->net, s), NULL, k->watch.key, 0);
}

void fetch_keep_end(struct fetch_state *st)
{
    struct fetch_keep *k = st->keep;
    if (!k)
        return;
    k->st = NULL;
    k->ended_at = reactor_now(k->net->r);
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
    timer_cancel(k->net->r, &k->hold);
    fetch_track_stop(k, tell);
    if (tell) {
        for (uint32_t s = 0; s < net_shards(k->net); s++)
            held_drop(k, &k->shards[s], net_shard_reactor(k->net, s));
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
