// What a Fetch request asks for, from the request or its session, and its response. See 01_fetch.c.
#include "net/fetch/fetch.h"
#include "net/fetch/session_ends.h"

#include "engine/base/canary.h"
#include "net/memory/detach.h"

#include <string.h>

typedef struct kp_fetch_request_fetch_topic in_topic;
typedef struct kp_fetch_request_fetch_partition in_part;
typedef struct kp_fetch_response_fetchable_topic_response out_topic;
typedef struct kp_fetch_response_partition_data out_part;

enum { IDS_SINCE = 13, LEADERS_SINCE = 16 };
// A fetch of all partitions renews the time at which the follower was last caught up in the parked ones.
enum { REFRESH_MAX_MS = 3000, REFRESHES_PER_LAG_TIME = 10 };

enum {
    NAME_KEY_MAX = 250
}; // no topic's name is so long; one of 32 KiB must not be copied for each of its partitions

// What a partition needs from the plan to the response; a shard's watch has a copy of its request.
enum {
    PART_BYTES = sizeof(struct fetch_part) + 2 * sizeof(struct shard_fetch_part) + sizeof(struct fetch_news) +
                 sizeof(out_topic) + sizeof(out_part) + 64
};

static bool by_id(const struct fetch_state *st)
{
    return st->r->version >= IDS_SINCE;
}

// ---- the request --------------------------------------------------------------------------------------------------------
static uint32_t count_wants(const struct kp_fetch_request *m)
{
    uint32_t n = 0;
    for (int32_t t = 0; t < m->topics_n; t++)
        n += (uint32_t)SL_MAX(m->topics[t].partitions_n, 0);
    return n;
}

// As req_alloc_array, for elements that are written before they are read.
static void *alloc_unzeroed(struct req *r, size_t n, size_t size)
{
    void *p = arena_array(&r->arena, n, size);
    return p ? p : req_alloc_array(r, n, size);
}

// A partition that is named twice counts once, in the first place and with the last words, as upstream's map has it.
static const void *want_key(struct req *r, const struct fetch_state *st, const struct fetch_want *w,
                            size_t *n)
{
    if (by_id(st)) {
        struct api_part_key *k = req_alloc(r, sizeof(*k));
        *k = (struct api_part_key){.id = w->id, .partition = w->partition};
        *n = sizeof(*k);
        return k;
    }
    size_t len = w->name.n > NAME_KEY_MAX ? NAME_KEY_MAX : (size_t)SL_MAX(w->name.n, 0);
    uint8_t *k = req_alloc(r, len + 4);
    if (len)
        memcpy(k, w->name.p, len);
    memcpy(k + len, &w->partition, 4);
    *n = len + 4;
    return k;
}

static struct fetch_want *wants_make(struct fetch_state *st, const struct kp_fetch_request *m,
                                     uint32_t session_size, uint32_t *count)
{
    struct req *r = st->r;
    uint32_t max = count_wants(m), n = 0;
    struct fetch_want *wants = alloc_unzeroed(r, max, sizeof(*wants)), w;
    struct api_set seen;
    // A session merges repeated partitions by itself. One that the request might empty does not count: the request would then stand alone.
    bool merge = max > 1 && (m->forgotten_topics_data_n > 0 || max > session_size);
    if (merge)
        api_set_init(r, &seen, max);
    for (int32_t t = 0; t < m->topics_n; t++) {
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++) {
            size_t len;
            uint32_t at = n;
            w = fetch_want_of(&m->topics[t], &m->topics[t].partitions[i]);
            if (merge) {
                const void *key = want_key(r, st, &w, &len);
                at = api_set_put(&seen, key, len, n);
            }
            wants[at] = w;
            n += at == n;
        }
    }
    *count = n;
    return wants;
}

static struct fetch_want *forgotten_make(struct fetch_state *st, const struct kp_fetch_request *m,
                                         uint32_t *count)
{
    uint32_t n = 0, k = 0;
    for (int32_t t = 0; t < m->forgotten_topics_data_n; t++)
        n += (uint32_t)SL_MAX(m->forgotten_topics_data[t].partitions_n, 0);
    struct fetch_want *wants = req_alloc_array(st->r, n, sizeof(*wants));
    for (int32_t t = 0; t < m->forgotten_topics_data_n; t++)
        for (int32_t i = 0; i < m->forgotten_topics_data[t].partitions_n; i++)
            wants[k++] = (struct fetch_want){.name = m->forgotten_topics_data[t].topic,
                                             .id = m->forgotten_topics_data[t].topic_id,
                                             .partition = m->forgotten_topics_data[t].partitions[i]};
    *count = n;
    return wants;
}

static inline bool same_topic(const struct fetch_state *st, const struct fetch_part *a,
                              const struct fetch_part *b)
{
    return by_id(st) ? sl_uuid_eq(&a->want.id, &b->want.id) : kp_str_eq(a->want.name, b->want.name);
}

static int16_t part_error(const struct fetch_state *st, const struct meta_image *img,
                          const struct meta_topic *t, int32_t partition)
{
    if (!t && by_id(st))
        return KERR_UNKNOWN_TOPIC_ID;
    bool leads =
        t && (uint32_t)partition < t->partitions_n && t->partitions[partition].leader == img->node_id;
    return sl_likely(leads) ? (int16_t)KERR_NONE : api_check_replica(st->r, t, partition);
}

// Looks the parts' topics up in this turn's image; runs of one topic are looked up once.
static void parts_resolve(struct fetch_state *st)
{
    const struct meta_image *img = net_image(st->r->net);
    const struct meta_topic *t = NULL;
    const bool ids = by_id(st), unwanted = st->who.follower && img && !img->clustered;
    for (struct fetch_part *p = st->parts, *end = p + st->parts_n; p < end; p++) {
        if (p == st->parts || !same_topic(st, p - 1, p))
            t = ids ? api_topic_by_id(st->r, &p->want.id) : api_topic(st->r, p->want.name);
        p->error = part_error(st, img, t, p->want.partition);
        if (p->error != KERR_NONE && p->error != KERR_NOT_LEADER_OR_FOLLOWER)
            continue;
        if (!ids)
            p->want.id = t->id;
        if (unwanted)
            p->error = KERR_NOT_LEADER_OR_FOLLOWER;
    }
}

static uint64_t now_ms(const struct fetch_state *st)
{
    return reactor_now(st->r->net->r) / 1000000;
}

static uint64_t refresh_ms(const struct fetch_state *st)
{
    if (st->partial)
        return UINT64_MAX;
    if (!st->who.follower || st->begin.session->by_consumer)
        return 0;
    int64_t lag_ms = SL_MAX(cfg_int(st->r->net->cfg.cfg, CFG_REPLICA_LAG_TIME_MAX_MS), 0);
    return SL_MIN((uint64_t)lag_ms / REFRESHES_PER_LAG_TIME, (uint64_t)REFRESH_MAX_MS);
}

static void parts_from_session(struct fetch_state *st)
{
    struct fetch_session *s = st->begin.session;
    uint32_t n = fetch_session_select(s, now_ms(st), refresh_ms(st));
    s->by_consumer = !st->who.follower;
    st->parts = req_alloc_array(st->r, n, sizeof(*st->parts));
    st->parts_cap = n;
    st->parts_n = 0;
    list_foreach(node, &s->parts)
    {
        struct fetch_session_part *known = list_entry(node, struct fetch_session_part, node);
        struct fetch_part *p = &st->parts[st->parts_n++];
        p->want = known->want;
        p->known = known;
    }
}

static uint32_t random_id(void *arg)
{
    struct net *n = arg;
    uint32_t v;
    struct io *io = reactor_io(n->r);
    io->vt->random(io, &v, sizeof(v));
    return v;
}

static struct fetch_sessions *sessions(struct net *n)
{
    if (!n->sessions) {
        uint32_t slots = (uint32_t)cfg_int(n->cfg.cfg, CFG_MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS);
        uint32_t nets = SL_MAX(n->cfg.placement->nets, 1u);
        struct fetch_sessions_config cfg = {.slots = (slots + nets - 1) / nets,
                                            .home = reactor_id(n->r) % nets,
                                            .homes = nets,
                                            .budget = n->cfg.budget ? &n->cfg.budget->sessions : NULL,
                                            .random = random_id,
                                            .arg = n};
        n->sessions = fetch_sessions_create(&cfg);
    }
    return n->sessions;
}

void fetch_sessions_destroy(struct net *n)
{
    if (n->sessions)
        fetch_sessions_free(n->sessions);
    n->sessions = NULL;
}

void fetch_sessions_on_msg(struct net *n, const struct spsc_msg *m)
{
    if (n->sessions)
        fetch_session_end(n->sessions, (int32_t)m->u[0], m->u[1]);
}

// A follower begins a new session with every connection.
void fetch_sessions_on_close(const struct conn *c)
{
    if (c->seen.follower && c->net->sessions)
        fetch_sessions_disconnect(c->net->sessions, c->id + 1);
}

void fetch_sessions_tick(struct net *n)
{
    if (n->sessions)
        fetch_sessions_expire(n->sessions, reactor_now(n->r) / 1000000);
}

static void end_elsewhere(struct net *n, const struct fetch_begin *b)
{
    if (b->session_id <= FETCH_SESSION_NONE || n->cfg.placement->nets < 2)
        return;
    uint32_t to = n->cfg.placement->net_reactor[fetch_session_home(n->sessions, b->session_id)];
    if (to == reactor_id(n->r) || !reactor_service(reactor_group_get(reactor_get_group(n->r), to), SVC_NET))
        return;
    struct spsc_msg *m = reactor_send(n->r, to, NET_END_SESSION);
    m->u[0] = (uint64_t)b->session_id;
    m->u[1] = fetch_session_user_hash(b->user);
}

static void parts_check(struct fetch_state *st)
{
    parts_resolve(st);
    if (auth_enabled(st->r->net))
        fetch_authorize(st);
    for (uint32_t i = 0; i < st->parts_n; i++)
        st->misled |=
            st->parts[i].error == KERR_NOT_LEADER_OR_FOLLOWER || (st->parts[i].error && st->who.follower);
}

void fetch_replan(struct fetch_state *st)
{
    parts_from_session(st);
    parts_check(st);
}

int16_t fetch_plan(struct fetch_state *st, const struct kp_fetch_request *m)
{
    struct fetch_begin *b = &st->begin;
    b->session_id = m->session_id;
    b->epoch = m->session_epoch;
    b->by_id = by_id(st);
    b->user = st->r->conn->user;
    b->now_ms = now_ms(st);
    uint32_t session_size = fetch_session_size(sessions(st->r->net), b);
    if (b->epoch != FETCH_EPOCH_FINAL || !fetch_track_repeats(st, m, count_wants(m)))
        b->wants = wants_make(st, m, session_size, &b->wants_n);
    b->forgotten = forgotten_make(st, m, &b->forgotten_n);
    req_expect(st->r, ((size_t)b->wants_n + st->places_n + session_size) * PART_BYTES);
    req_commit(st->r);
    int16_t error = fetch_session_begin(sessions(st->r->net), b);
    // A client whose session is not found forgets its id.
    if (error ? error == KERR_FETCH_SESSION_ID_NOT_FOUND : b->kind != FETCH_INCREMENTAL)
        end_elsewhere(st->r->net, b);
    if (error)
        return error;
    if (b->kind == FETCH_INCREMENTAL) {
        b->session->waiter = st;
        st->partial = fetch_track_continues(st);
        parts_from_session(st);
    } else {
        st->parts_n = b->wants_n;
        st->parts = req_alloc_array(st->r, b->wants_n, sizeof(*st->parts));
        for (uint32_t i = 0; i < b->wants_n; i++)
            st->parts[i].want = b->wants[i];
    }
    parts_check(st);
    if (st->partial && !fetch_track_find_places(st)) {
        st->partial = false;
        b->session->stamp = 0;
        fetch_replan(st);
    }
    return KERR_NONE;
}

// ---- the response ----------------------------------------------------------------------------------------------------------
void fetch_respond_error(struct fetch_state *st, int16_t error)
{
    struct kp_fetch_response out;
    kp_fetch_response_init(&out);
    out.error_code = error;
    st->r->untimed = st->who.follower && auth_is_node(st->r); // fetch_authorize has not run
    REQ_RESPOND(st->r, &out, fetch_response);
}

void fetch_refuse(struct fetch_state *st, const struct kp_fetch_request *m, int16_t error)
{
    struct req *r = st->r;
    struct kp_fetch_response out;
    kp_fetch_response_init(&out);
    out.error_code = error;
    out.responses_n = by_id(st) ? 0 : m->topics_n;
    out.responses = req_alloc_array(r, (size_t)SL_MAX(out.responses_n, 0), sizeof(*out.responses));
    for (int32_t t = 0; t < out.responses_n; t++) {
        const in_topic *in = &m->topics[t];
        out_topic *o = &out.responses[t];
        kp_fetch_response_fetchable_topic_response_init(o);
        o->topic = in->topic;
        o->partitions_n = in->partitions_n;
        o->partitions = req_alloc_array(r, (size_t)SL_MAX(in->partitions_n, 0), sizeof(*o->partitions));
        for (int32_t i = 0; i < in->partitions_n; i++) {
            kp_fetch_response_partition_data_init(&o->partitions[i]);
            o->partitions[i].partition_index = in->partitions[i].partition;
            o->partitions[i].error_code = error;
            o->partitions[i].high_watermark = -1;
            o->partitions[i].records = (struct kp_records){.p = (const uint8_t *)"", .n = 0};
        }
    }
    REQ_RESPOND(r, &out, fetch_response);
}

// Shards count their bytes apart and each lets its first batch pass whole. Over all, only the first partition with records
// may exceed limits (KIP-74): what another has too much waits for the next request.
static void parts_trim(struct fetch_state *st)
{
    uint32_t left = st->max_bytes;
    bool first = true, full = false;
    for (uint32_t i = 0; i < st->parts_n; i++) {
        struct shard_fetch_part *in = st->parts[i].in;
        full |= in && (in->skipped || in->on_disk);
        if (!in || !in->bytes)
            continue;
        if (!first && in->bytes > SL_MIN(left, (uint32_t)SL_MAX(in->max_bytes, 0)))
            in->bytes = 0;
        left -= SL_MIN(left, in->bytes);
        first = first && !in->bytes;
        full |= !in->bytes || in->limited;
    }
    if (!full || !st->keep)
        return;
    st->keep->repeats = 0; // the partitions take turns from now on
    if (st->begin.session)
        st->begin.session->stamp = 0;
}

static void part_news(const struct fetch_part *p, struct fetch_news *n)
{
    *n = (struct fetch_news){.error = p->error, .high_watermark = -1, .log_start = -1};
    if (!p->in)
        return;
    n->error = p->in->error;
    if (n->error == KERR_OFFSET_MOVED_TO_TIERED_STORAGE) { // as Kafka
        n->high_watermark = p->in->high_watermark;
        n->log_start = p->in->log_start;
    }
    if (n->error)
        return;
    n->diverging = p->in->diverging;
    n->redirected = p->in->urgent && p->in->preferred >= 0;
    n->parked = p->in->parked;
    n->bytes = p->in->bytes;
    n->high_watermark = p->in->high_watermark;
    n->log_start = p->in->log_start;
}

static void part_leader(const struct fetch_state *st, const struct fetch_part *p, const struct fetch_news *n,
                        out_part *o)
{
    if (st->r->version < LEADERS_SINCE)
        return;
    if (n->error != KERR_NOT_LEADER_OR_FOLLOWER && n->error != KERR_FENCED_LEADER_EPOCH)
        return;
    const struct meta_topic *t =
        api_topic_by_id(st->r, &p->want.id); // the fetch may have waited through an election
    if (!t || (uint32_t)p->want.partition >= t->partitions_n)
        return;
    // An epoch without a leader helps no client, and librdkafka takes it for a leader that it then leaves uninitialized.
    if (t->partitions[p->want.partition].leader < 0)
        return;
    o->current_leader.leader_id = t->partitions[p->want.partition].leader;
    o->current_leader.leader_epoch = t->partitions[p->want.partition].leader_epoch;
}

// In the order of their markers, as upstream lists them.
static struct kp_fetch_response_aborted_transaction *aborted(struct req *r, const struct shard_fetch_part *in)
{
    struct kp_fetch_response_aborted_transaction *out;
    if (!in->aborted_n)
        return NULL;
    out = req_alloc_array(r, in->aborted_n, sizeof(*out));
    for (uint32_t i = 0; i < in->aborted_n; i++) {
        kp_fetch_response_aborted_transaction_init(&out[i]);
        out[i].producer_id = in->aborted[i].producer_id;
        out[i].first_offset = in->aborted[i].first_offset;
    }
    return out;
}

static void part_fill(struct fetch_state *st, const struct fetch_part *p, const struct fetch_news *n,
                      out_part *o, struct splice_bytes *b)
{
    kp_fetch_response_partition_data_init(o);
    o->partition_index = p->want.partition;
    o->error_code = n->error;
    o->high_watermark = n->high_watermark;
    o->log_start_offset = n->log_start;
    o->last_stable_offset = p->in && !n->error ? p->in->last_stable : -1;
    if (n->error && p->in && st->who.broker == SHARD_REPAIR_READER && p->in->next_offset > p->want.offset)
        o->last_stable_offset = p->in->next_offset;
    o->aborted_transactions = n->bytes ? aborted(st->r, p->in) : NULL;
    o->aborted_transactions_n =
        st->read_committed || (!p->in && !st->who.follower) ? 0 : -1; // null: not asked for
    if (o->aborted_transactions)
        o->aborted_transactions_n = (int32_t)p->in->aborted_n;
    o->records = (struct kp_records){.p = (const uint8_t *)"", .n = 0};
    part_leader(st, p, n, o);
    if (n->redirected)
        o->preferred_read_replica = p->in->preferred;
    if (n->diverging) {
        o->diverging_epoch.epoch = p->in->diverging_epoch;
        o->diverging_epoch.end_offset = p->in->diverging_end;
    }
    if (n->bytes) {
        *b = (struct splice_bytes){.pieces = p->in->pieces,
                                   .n = p->in->pieces_n,
                                   .topic_id = p->want.id,
                                   .partition = p->want.partition};
        o->records = (struct kp_records){.n = (int32_t)n->bytes, .ext = b};
        census_records(st->r, &p->want.id, p->want.partition, 0, n->bytes);
        shard_fetch_note_sent(p->in, n->bytes);
        reactor_count(st->r->net->r, st->who.follower ? METRIC_REPLICATION_OUT_BYTES : METRIC_FETCH_BYTES,
                      n->bytes);
    }
}

// Parts that are told; those that no shard was asked for come last, as upstream has it. How many they are.
static uint32_t told_order(const struct fetch_state *st, const bool *told, uint32_t *order)
{
    uint32_t n = 0, last = 0;
    for (uint32_t i = 0; i < st->parts_n; i++) {
        if (told[i] && st->parts[i].in)
            order[n++] = i;
        last += told[i] && !st->parts[i].in;
    }
    for (uint32_t i = 0; last; i++)
        if (told[i] && !st->parts[i].in) {
            order[n++] = i;
            last--;
        }
    return n;
}

// Runs of one topic together.
static void fill_topics(struct fetch_state *st, const struct fetch_news *news, const bool *told,
                        struct kp_fetch_response *out)
{
    struct req *r = st->r;
    const struct fetch_part *prev = NULL;
    uint32_t *order = req_alloc_array(r, st->parts_n, sizeof(*order)), n = told_order(st, told, order);
    out_part *parts = alloc_unzeroed(r, n, sizeof(*parts));
    struct splice_bytes *splices = alloc_unzeroed(r, n, sizeof(*splices));
    out->responses = alloc_unzeroed(r, n, sizeof(*out->responses));
    for (uint32_t k = 0; k < n; k++) {
        const struct fetch_part *p = &st->parts[order[k]];
        if (!prev || !same_topic(st, prev, p)) {
            out_topic *t = &out->responses[out->responses_n++];
            kp_fetch_response_fetchable_topic_response_init(t);
            t->topic = p->want.name;
            t->topic_id = p->want.id;
            t->partitions = parts;
        }
        part_fill(st, p, &news[order[k]], parts++, &splices[k]);
        out->responses[out->responses_n - 1].partitions_n++;
        prev = p;
    }
}

static void fill_place(struct fetch_state *st, struct shard_fetch_part *in, out_part *o)
{
    struct fetch_part p = {.want = {.id = in->topic_id, .partition = in->partition}, .in = in};
    struct fetch_news news;
    part_news(&p, &news);
    part_fill(st, &p, &news, o, news.bytes ? req_alloc(st->r, sizeof(struct splice_bytes)) : NULL);
}

// In place of fill_topics, for a partial request without a session. Returns whether a partition has an error.
static bool fill_from_places(struct fetch_state *st, struct kp_fetch_response *out)
{
    out_part *o = alloc_unzeroed(st->r, st->places_n, sizeof(*o)), unchanged;
    struct shard_fetch_part *const *place = st->places;
    bool errors = false;
    fill_place(st, &(struct shard_fetch_part){0}, &unchanged);
    out->responses = alloc_unzeroed(st->r, st->topics_n, sizeof(*out->responses));
    for (const in_topic *t = st->topics; t < st->topics + st->topics_n; t++) {
        out->responses[out->responses_n++] = (out_topic){
            .topic = t->topic, .topic_id = t->topic_id, .partitions = o, .partitions_n = t->partitions_n};
        for (const out_part *end = o + t->partitions_n; o < end; o++) {
            struct shard_fetch_part *in = *place++;
            if (sl_unlikely(in->bytes || shard_fetch_urgent(in))) {
                fill_place(st, in, o);
                errors |= in->error != KERR_NONE;
                continue;
            }
            *o = unchanged;
            o->partition_index = in->partition;
            o->high_watermark = in->high_watermark;
            o->last_stable_offset = in->last_stable;
            o->log_start_offset = in->log_start;
        }
    }
    return errors;
}

// KIP-951: where the leaders are that the response names.
static void fill_endpoints(struct fetch_state *st, struct kp_fetch_response *out)
{
    struct req *r = st->r;
    for (int32_t t = 0; t < out->responses_n; t++) {
        for (int32_t i = 0; i < out->responses[t].partitions_n; i++) {
            int32_t id = out->responses[t].partitions[i].current_leader.leader_id, k = 0;
            const struct meta_endpoint *ep;
            const struct meta_broker *b = id >= 0 ? api_live_broker(r, id, &ep) : NULL;
            while (k < out->node_endpoints_n && out->node_endpoints[k].node_id != id)
                k++;
            if (!b || k < out->node_endpoints_n)
                continue;
            if (!out->node_endpoints)
                out->node_endpoints =
                    req_alloc_array(r, net_image(r->net)->brokers_n, sizeof(*out->node_endpoints));
            out->node_endpoints[out->node_endpoints_n++] = (struct kp_fetch_response_node_endpoint){
                .node_id = id, .host = kp_str_of(ep->host), .port = ep->port, .rack = kp_str_of(b->rack)};
        }
    }
}

// What of the response is new to the session; a session for a full request that wants one.
static int32_t respond_session(struct fetch_state *st, struct fetch_news *news, bool *told)
{
    struct fetch_begin *b = &st->begin;
    if (b->kind == FETCH_FULL) {
        struct fetch_sessions *fs = sessions(st->r->net);
        int32_t id = fetch_session_add(fs, b->user, b->by_id, st->who.follower, b->wants, news, b->wants_n,
                                       now_ms(st));
        if (st->who.follower)
            fetch_session_bind(fs, id, st->r->conn->id + 1);
        return id;
    }
    if (b->kind == FETCH_SESSIONLESS)
        return FETCH_SESSION_NONE;
    for (uint32_t i = 0; i < st->parts_n; i++) {
        const struct fetch_part *p = &st->parts[i];
        if (b->session->stamp)
            news[i].parked = p->in && p->in->fetch_offset == p->want.offset;
        told[i] = fetch_session_tell(b->session, p->known, &news[i]);
    }
    return b->session->id;
}

// Whether a quota holds the client up. Then it gets nothing but the time: what it would have got was not sent, and its session
// does not move. Bytes are what the parts would bring, all but a few of the response.
static bool throttled(struct fetch_state *st)
{
    struct req *r = st->r;
    uint64_t bytes = 0;
    if (st->who.follower || !quota_any(r->net))
        return false;
    for (uint32_t i = 0; i < st->parts_n; i++)
        bytes += st->parts[i].in ? st->parts[i].in->bytes : 0;
    r->throttle_ms = quota_record(r, META_QUOTA_CONSUME, (double)bytes);
    if (!req_throttle(r))
        return false;
    quota_unrecord(r, META_QUOTA_CONSUME, (double)bytes);
    return true;
}

// For SL_DETACH_AND_FAIL: as if the partitions had moved while the request waited.
static void fail_all(struct fetch_state *st)
{
    if (st->places)
        fetch_track_list_all(st);
    for (struct fetch_part *p = st->parts; p < st->parts + st->parts_n; p++) {
        p->error = KERR_NOT_LEADER_OR_FOLLOWER;
        p->in = NULL;
    }
    if (st->begin.session)
        st->begin.session->stamp = 0;
}

void fetch_respond(struct fetch_state *st)
{
    struct req *r = st->r;
    struct kp_fetch_response out;
    struct fetch_session *s = st->begin.session;
    kp_fetch_response_init(&out);
    if (s && s->epoch != st->begin.expect_epoch) { // another request used the session meanwhile
        out.error_code = KERR_INVALID_FETCH_SESSION_EPOCH;
        out.session_id = s->id;
    } else {
        if (auth_enabled(r->net) && st->acls_version != auth_version(r->net)) {
            if (st->places)
                fetch_track_list_all(st);
            fetch_authorize(st);
        }
        if (SL_CANARY_DETACH && !st->as_node && detach_must_fail(r))
            fail_all(st);
        parts_trim(st);
    }
    reactor_count(r->net->r, METRIC_FETCH_NETWORK_VISITS, st->parts_n);
    r->conn->seen.follower = st->who.follower;
    r->untimed = st->who.follower; // every producer with acks=all would wait for its quota
    if (!out.error_code && throttled(st)) {
        out.session_id = s ? s->id : FETCH_SESSION_NONE;
    } else if (st->places) {
        if (fill_from_places(st, &out) && r->version >= LEADERS_SINCE)
            fill_endpoints(st, &out);
    } else if (!out.error_code) {
        struct fetch_news *news = alloc_unzeroed(r, st->parts_n, sizeof(*news));
        bool *told = req_alloc_array(r, st->parts_n, sizeof(*told));
        for (uint32_t i = 0; i < st->parts_n; i++)
            part_news(&st->parts[i], &news[i]);
        memset(told, true, st->parts_n);
        out.session_id = respond_session(st, news, told);
        fill_topics(st, news, told, &out);
        if (r->version >= LEADERS_SINCE && !st->who.follower) // followers know where brokers are
            fill_endpoints(st, &out);
    }
    if (st->conversion) // the response has copies
        fetch_release_pins(r);
    REQ_RESPOND(r, &out, fetch_response); // encoded: the session's strings are not needed any more
    if (s)
        fetch_session_unref(s);
}
