// Tracked fetches: a consumer that keeps fetching the same partitions pays only for those that change.
//
// Its partitions keep their places in the connection's requests to the shards, whose watches track the changes (shard_fetch.track_key).
// A session parks every partition that had neither records nor an error, until the client names it or its shard visits it. Without a
// session, each partition of the request is compared with its place, and its response is made from there.
//
// - New metadata (ACLs, leaders, topics): the next request resolves and authorizes all partitions.
// - Other partitions, another kind of reader, or a full response: tracking stops. Shards read tracked partitions in the order of their
//   places, but only the order of the request gives each its turn when they compete.
// - Every FULL_PASS_NS a request visits all partitions. That shows what no watch signals, such as a new preferred replica, and logs an
//   error for a change that should have been signalled.
#include "net/fetch/fetch.h"

#include <stdlib.h>

#include "engine/base/canary.h"

enum {
    TRACKED_PARTS_MIN = 16, // fewer are as cheap to visit
    TRACKED_REPEATS =
        3, // starting costs a pass, which clients that keep changing their partitions should not pay
    PREFETCH_AHEAD = 12, // places: a pass over thousands waits mostly for memory
    TRACKED_SINCE = 4,   // the conversion for older versions repeats a part of its request
};
static const uint64_t FULL_PASS_NS = UINT64_C(3000000000);

static bool is_trackable(const struct fetch_state *st)
{
    return !st->as_node && st->r->version >= TRACKED_SINCE && !st->hides_fillers;
}

static bool has_same_reader(const struct fetch_state *st, const struct shard_fetch *f)
{
    return f->read_committed == st->read_committed && f->who.any_replica == st->who.any_replica &&
           f->who.rack == st->who.rack;
}

static inline bool is_same_partition(const struct shard_fetch_part *in, const struct fetch_want *w)
{
    return in->partition == w->partition && sl_uuid_eq(&in->topic_id, &w->id);
}

// Whether the tracked partitions need not be resolved and authorized again.
static bool is_plan_valid(const struct fetch_state *st, const struct fetch_keep *keep)
{
    if (!keep->tracked || !keep->repeats || st->began >= keep->full_pass_at || !is_trackable(st) ||
        keep->image_version != net_image(keep->net)->version)
        return false;
    for (uint32_t i = 0; i < net_shards(keep->net); i++)
        if (keep->shards[i].f.track_key && !has_same_reader(st, &keep->shards[i].f))
            return false;
    return true;
}

// Finds the partitions of a request without a session, whose order may have been rotated, as librdkafka does. *next begins as 0.
static inline struct shard_fetch_part *find_next_place(const struct shard_fetch *f,
                                                       const struct fetch_want *w, uint32_t *next)
{
    uint32_t at = *next == f->n ? 0 : *next;
    for (; at < f->n; at++) {
        if (is_same_partition(&f->parts[at], w)) {
            *next = at + 1;
            return &f->parts[at];
        }
        if (*next)
            break;
    }
    return NULL;
}

// ---- requests that leave out parked partitions -----------------------------------------------------------------------------------
static void check_parked(const struct fetch_kept *k, const struct fetch_session *s)
{
    for (uint32_t i = 0; i < k->f.n; i++) {
        const struct fetch_session_part *p = k->owners[i];
        const struct shard_fetch_part *in = &k->f.parts[i];
        if (p->parked_in == s->generation &&
            (in->fetch_offset != p->want.offset || in->high_watermark != p->high_watermark))
            SL_LOG_EVERY(10000, SL_ERROR, "net",
                         "a fetch missed a change, and its consumer was delayed; please report this "
                         "partition=%d offset=%lld session=%d",
                         in->partition, (long long)p->want.offset, s->id);
    }
}

bool fetch_track_continues(struct fetch_state *st)
{
    const struct fetch_keep *keep = st->r->conn->fetches;
    struct fetch_session *s = st->begin.session;
    if (!keep || !s->stamp || s->stamp != keep->stamp) {
        s->stamp = 0;
        return false;
    }
    SL_ASSERT(keep->tracked);
    if (is_plan_valid(st, keep))
        return true;
    for (uint32_t i = 0; i < net_shards(keep->net); i++)
        if (keep->shards[i].f.track_key)
            check_parked(&keep->shards[i], s);
    s->stamp = 0;
    return false;
}

bool fetch_track_find_places(struct fetch_state *st)
{
    struct fetch_keep *keep = st->r->conn->fetches;
    for (struct fetch_part *p = st->parts; p < st->parts + st->parts_n; p++) {
        if (p->error)
            continue;
        p->shard = net_shard_of(keep->net, &p->want.id, p->want.partition);
        const struct fetch_kept *k = &keep->shards[p->shard];
        if (!k->f.track_key || p->known->slot >= k->f.n || k->owners[p->known->slot] != p->known)
            return false;
        p->in = &k->f.parts[p->known->slot];
    }
    return true;
}

static void make_room(struct fetch_state *st, uint32_t more)
{
    if (st->parts_n + more <= st->parts_cap)
        return;
    st->parts_cap = SL_MAX(st->parts_n + more, 2 * st->parts_cap);
    struct fetch_part *parts = req_alloc_array(st->r, st->parts_cap, sizeof(*parts));
    st->parts = memcpy(parts, st->parts, st->parts_n * sizeof(*parts));
}

void fetch_track_collect(struct fetch_state *st, const struct fetch_group *g)
{
    struct fetch_session *s = st->begin.session;
    const struct shard_fetch *f = &g->kept->f;
    // A request on another connection may have freed partitions. This one then ends with an error.
    if (!st->partial || !s || s->epoch != st->begin.expect_epoch || SL_CANARY(FETCH_STAYS_PARKED))
        return;
    SL_ASSERT(f->track_key && s->stamp == st->keep->stamp);
    make_room(st, shard_fetch_visits(f));
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        struct fetch_session_part *known = g->kept->owners[i];
        if (!fetch_session_unpark(s, known))
            continue;
        struct fetch_part *p = &st->parts[st->parts_n++];
        *p = (struct fetch_part){.want = known->want, .shard = g->shard, .in = &f->parts[i], .known = known};
        p->want.id = p->in->topic_id; // a session by name has none
    }
}

// ---- requests without a session ------------------------------------------------------------------------------------------------
struct comparison {
    struct fetch_keep *keep;
    struct shard_fetch_part **place;
    uint32_t next[REACTOR_MAX],
        left[REACTOR_MAX]; // by shard: for find_next_place, and how many it has yet to find
};

static bool compare_topic(struct comparison *c, uint32_t shards, const struct kp_fetch_request_fetch_topic *t,
                          const struct sl_uuid *id)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct fetch_want w = fetch_want_of(t, &t->partitions[i]);
        w.id = *id;
        uint32_t shard = shards == 1 || w.partition < 0 ? 0 : net_shard_of(c->keep->net, id, w.partition);
        struct fetch_kept *k = &c->keep->shards[shard];
        struct shard_fetch_part *in = c->left[shard]-- ? find_next_place(&k->f, &w, &c->next[shard]) : NULL;
        if (!in)
            return false;
        __builtin_prefetch(&k->f.parts[SL_MIN(c->next[shard] + PREFETCH_AHEAD, k->f.n)]);
        if (sl_unlikely(!fetch_part_equals(in, &w)))
            fetch_part_change(k, in, w);
        *c->place++ = in;
    }
    return t->partitions_n > 0;
}

// What it changes before it fails does no harm, since the request then compares all partitions again.
bool fetch_track_repeats(struct fetch_state *st, const struct kp_fetch_request *m, uint32_t count)
{
    struct fetch_keep *keep = st->r->conn->fetches;
    if (!keep || keep->stamp || !is_plan_valid(st, keep))
        return false;
    struct comparison c = {.keep = keep};
    uint32_t shards = net_shards(keep->net), total = 0;
    for (uint32_t i = 0; i < shards; i++) {
        c.left[i] = keep->shards[i].f.track_key ? keep->shards[i].f.n : 0;
        total += c.left[i];
    }
    if (total != count)
        return false;
    struct shard_fetch_part **places = c.place =
        req_alloc_array(st->r, count, sizeof(struct shard_fetch_part *));
    for (int32_t i = 0; i < m->topics_n; i++) {
        const struct kp_fetch_request_fetch_topic *t = &m->topics[i];
        const struct meta_topic *named = st->begin.by_id ? NULL : api_topic(st->r, t->topic);
        const struct sl_uuid *id =
            named ? &named->id : &t->topic_id; // of an unknown name: zero, which no topic has
        // The response repeats the request's topics, so there must be none to join.
        if ((i && sl_uuid_eq(id, &c.place[-1]->topic_id)) || !compare_topic(&c, shards, t, id))
            return false;
    }
    st->topics = m->topics;
    st->topics_n = (uint32_t)m->topics_n;
    st->places = places;
    st->places_n = count;
    st->partial = true;
    return true;
}

void fetch_track_list_visited(struct fetch_state *st)
{
    st->parts_n = 0;
    for (const struct fetch_group *g = st->groups; g < st->groups + st->groups_n; g++) {
        const struct shard_fetch *f = &g->kept->f;
        SL_ASSERT(f->track_key);
        make_room(st, shard_fetch_visits(f));
        for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++)
            st->parts[st->parts_n++] = (struct fetch_part){.shard = g->shard, .in = &f->parts[i]};
    }
}

void fetch_track_list_all(struct fetch_state *st)
{
    st->parts_n = 0;
    make_room(st, st->places_n);
    for (const struct kp_fetch_request_fetch_topic *t = st->topics; t < st->topics + st->topics_n; t++)
        for (int32_t i = 0; i < t->partitions_n; i++) {
            struct fetch_part p = {.want = fetch_want_of(t, &t->partitions[i]),
                                   .in = st->places[st->parts_n]};
            p.want.id = p.in->topic_id;
            st->parts[st->parts_n++] = p;
        }
    st->places = NULL;
    st->partial = false;
}

// ---- requests of all partitions ------------------------------------------------------------------------------------------------
static bool has_same_shards(const struct fetch_state *st, const uint32_t *counts)
{
    for (uint32_t i = 0; i < net_shards(st->r->net); i++) {
        const struct shard_fetch *f = &st->keep->shards[i].f;
        if (st->keep->tracked && !counts[i] != !f->track_key)
            return false;
        if (counts[i] && (counts[i] != f->n || !has_same_reader(st, f)))
            return false;
    }
    return true;
}

static bool find_all_places(struct fetch_state *st)
{
    uint32_t next[REACTOR_MAX] = {0};
    for (struct fetch_part *p = st->parts, *end = p + st->parts_n; p < end; p++) {
        if (p->error)
            continue;
        const struct shard_fetch *f = &st->keep->shards[p->shard].f;
        if (p->known && (p->known->slot >= f->n || !is_same_partition(&f->parts[p->known->slot], &p->want)))
            return false;
        p->in = p->known ? &f->parts[p->known->slot] : find_next_place(f, &p->want, &next[p->shard]);
        if (!p->in)
            return false;
    }
    return true;
}

static void start_at_shard(struct fetch_keep *keep, struct fetch_kept *k)
{
    uint32_t n = k->f.n;
    k->changed = calloc(1, 2 * bitmap_bytes(n) + n * sizeof(struct fetch_session_part *));
    if (!k->changed)
        sl_panic("out of memory for a fetch");
    k->f.visited = k->changed + bitmap_words(n);
    k->owners = (struct fetch_session_part **)(k->f.visited + bitmap_words(n));
    k->f.track_key = keep->watch.key;
}

// What a watch has pushed meanwhile is discarded, since it arrives before the reply to the next request.
void fetch_track_stop(struct fetch_keep *keep, bool tell)
{
    for (uint32_t i = 0; keep->tracked && i < net_shards(keep->net); i++) {
        struct fetch_kept *k = &keep->shards[i];
        if (!k->f.track_key)
            continue;
        if (tell)
            net_settle(keep->net, net_shard_reactor(keep->net, i), NULL, k->f.track_key);
        free(k->changed);
        k->changed = k->f.visited = NULL;
        k->owners = NULL;
        k->f.track_key = 0;
        k->f.changes = NULL;
    }
    keep->tracked = false;
    keep->stamp = 0;
}

static void bind_session(struct fetch_state *st)
{
    struct fetch_keep *keep = st->keep;
    keep->stamp = st->begin.session->stamp = ++keep->net->next_watch;
    for (const struct fetch_part *p = st->parts; p < st->parts + st->parts_n; p++)
        if (!p->error)
            keep->shards[p->shard].owners[p->known->slot] = p->known;
}

bool fetch_track_update(struct fetch_state *st, const uint32_t *counts, uint32_t total)
{
    struct fetch_keep *keep = st->keep;
    bool same = is_trackable(st) && has_same_shards(st, counts) && find_all_places(st);
    bool counts_up = same && (total >= TRACKED_PARTS_MIN || SL_CANARY_SMALL_STATE);
    keep->repeats = counts_up ? SL_MIN(keep->repeats + 1, (uint32_t)TRACKED_REPEATS) : 0;
    if (keep->repeats < TRACKED_REPEATS) {
        fetch_track_stop(keep, true);
        return same;
    }
    SL_ASSERT(!keep->once);
    if (!keep->tracked || st->began >= keep->full_pass_at) {
        keep->full_pass_at = st->began + FULL_PASS_NS;
        for (uint32_t i = 0; i < net_shards(keep->net); i++) {
            if (!counts[i])
                continue;
            if (!keep->tracked)
                start_at_shard(keep, &keep->shards[i]);
            keep->shards[i].f.full_pass = true;
            keep->shards[i].f.changes = NULL;
        }
    }
    keep->tracked = true;
    keep->image_version = net_image(keep->net)->version;
    keep->stamp = 0;
    if (st->begin.session)
        bind_session(st);
    return true;
}
