// See coord.h. The service: requests and their chains, answers that come later, which partitions live here.
#include "engine/coord/runtime/coord.h"

#include "engine/base/utf8.h"
#include "engine/coord/groups/group.h"
#include "engine/coord/groups/saving.h"
#include "engine/coord/runtime/limits.h"
#include "engine/coord/runtime/runtime.h"
#include "engine/coord/share/state.h"
#include "engine/coord/txn/txns.h"
#include "proto/gen/keys.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

// What one net service is owed: requests that were parked and are done. One message in flight.
struct done_box {
    struct list_node done; // struct coord_req.node
    bool in_flight;
};

struct coord {
    struct service svc;
    struct reactor *r;
    const struct config *cfg;
    const struct placement *pl;
    const struct coord_topics *topics;
    struct groups_env groups;
    struct saving saving;
    struct txns_env txns;
    struct crt rt;
    struct coord_limits limits;
    struct list_node paused; // struct coord_req.node: where long chains go on in a later turn
    uint64_t image;          // the version that the parts were made of
    struct done_box done[REACTOR_MAX];
    bool stopping, stopped;
};

// ---- Java's hash -----------------------------------------------------------------------------------------------------------
// Bytes that are not UTF-8 count as they are: Java would have replaced them when it decoded the request.
int32_t coord_partition_of(const char *id, size_t n, int32_t partitions)
{
    const uint8_t *p = (const uint8_t *)id;
    uint32_t h = 0;
    SL_ASSERT(partitions > 0);
    for (size_t i = 0; i < n;) {
        uint32_t c;
        i += sl_utf8_next(p + i, n - i, &c);
        if (c > 0xffff) { // a pair of UTF-16 units
            h = 31 * h + (0xd800 + ((c - 0x10000) >> 10));
            c = 0xdc00 + ((c - 0x10000) & 0x3ff);
        }
        h = 31 * h + c;
    }
    int32_t v = (int32_t)h;
    return (v == INT32_MIN ? 0 : v < 0 ? -v : v) % partitions;
}

// ---- answers ---------------------------------------------------------------------------------------------------------------
static void send_done(struct coord *c, uint32_t to)
{
    struct done_box *box = &c->done[to];
    struct coord_req *first = NULL, **tail = &first;
    struct list_node *n;
    if (box->in_flight || list_empty(&box->done))
        return;
    while ((n = list_pop_front(&box->done))) {
        *tail = list_entry(n, struct coord_req, node);
        (*tail)->next = NULL;
        tail = &(*tail)->next;
    }
    box->in_flight = true;
    reactor_request(c->r, to, COORD_DONE, SVC_COORD)->u[0] = (uint64_t)(uintptr_t)first;
}

static void chain_reply(struct coord *c, struct coord_req *head)
{
    reactor_reply(c->r, head->from.reactor, COORD_REQUEST, (enum service_kind)head->from.kind)->u[0] =
        (uint64_t)(uintptr_t)head;
}

// A request's answer may be seen.
static void reply(struct crt *rt, struct coord_req *q)
{
    struct coord *c = SL_CONTAINER_OF(rt, struct coord, rt);
    struct coord_req *head = q->head;
    SL_ASSERT(q->answered && head->pending > 0);
    if (q->parked) {
        list_push_back(&c->done[q->from.reactor].done, &q->node);
        return;
    }
    if (--head->pending == 0)
        chain_reply(c, head);
}

// ---- requests --------------------------------------------------------------------------------------------------------------
static bool may_park(const struct coord_req *q)
{
    return q->api == 11 || q->api == 14 || q->api == 22 || q->api == 24 || q->api == 26;
}

// Refused before it changes anything, so that those who only read need not wait for it.
static bool cannot_write(const struct crt_part *p, const struct coord_req *q)
{
    return p->too_few &&
           (q->api == KEY_OFFSET_COMMIT || q->api == KEY_WRITE_TXN_MARKERS ||
            q->api == KEY_INIT_PRODUCER_ID || q->api == KEY_DELETE_GROUPS || q->api == KEY_OFFSET_DELETE);
}

static void run_request(struct coord *c, struct coord_req *q)
{
    struct crt_part *p = crt_part_find(&c->rt, &q->topic_id, q->partition);
    if (!p || c->stopping || cannot_write(p, q)) {
        q->error = !p || c->stopping ? KERR_NOT_COORDINATOR : KERR_COORDINATOR_NOT_AVAILABLE;
        q->answered = true;
        reply(&c->rt, q);
        return;
    }
    crt_request(p, q);
}

// Other requests change transactions, and must not be overtaken.
static bool may_pause(const struct coord_req *q)
{
    return coord_api_reads(q->api) || q->api == KEY_DELETE_GROUPS;
}

// Runs a chain from `q` on, for a slice. That has its own time, or a busy reactor would serve one request in each turn.
static void run_chain(struct coord *c, struct coord_req *q)
{
    enum { SLICE_REQUESTS = 256, SLICE_NS = 500 * 1000 };
    struct io *io = reactor_io(c->r);
    uint64_t began = q->next ? io_now_ns(io) : 0;
    for (uint32_t n = 0; q; n++) {
        struct coord_req *next = q->next;
        if (n && may_pause(q) && (n >= SLICE_REQUESTS || io_now_ns(io) - began >= SLICE_NS)) {
            list_push_back(&c->paused, &q->node);
            return;
        }
        run_request(c, q);
        q = next;
    }
}

static bool resume_chain(struct coord *c)
{
    struct list_node *n = list_pop_front(&c->paused);
    if (n)
        run_chain(c, list_entry(n, struct coord_req, node));
    return n;
}

static void take_chain(struct coord *c, uint32_t from, const struct spsc_msg *m)
{
    struct coord_req *head = (struct coord_req *)(uintptr_t)m->u[0];
    struct asker who = asker_of(from, m);
    bool alone = !head->next;
    head->pending = 0;
    for (struct coord_req *q = head; q; q = q->next) {
        q->head = head;
        q->from = who;
        q->answered = q->parked = false;
        q->may_wait = alone && may_park(q);
        q->error = KERR_NONE;
        q->message = NULL;
        q->out = NULL;
        list_init(&q->node);
        head->pending++;
    }
    head->pending++; // ours, until all were run
    if (!alone && may_pause(head) && reactor_turn_spent(c->r))
        list_push_back(&c->paused, &head->node);
    else
        run_chain(c, head);
    if (--head->pending == 0) {
        chain_reply(c, head);
    } else if (head->may_wait && !head->answered) {
        head->parked = true;
        chain_reply(c, head);
    }
}

static void let_go(struct coord *c, uint32_t from, const struct spsc_msg *m)
{
    struct crt_part *p, *tmp;
    HASH_ITER(hh, c->rt.parts, p, tmp)
    crt_let_go(p, KERR_NOT_COORDINATOR);
    reactor_reply(c->r, from, COORD_LET_GO, (enum service_kind)(m->flags & MSG_ASKER))->u[0] = m->u[0];
}

static void on_msg(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct coord *c = SL_CONTAINER_OF(svc, struct coord, svc);
    switch (m->op) {
    case COORD_REQUEST:
        if (m->flags & MSG_REPLY)
            finish_answered((struct coord_req *)(uintptr_t)m->u[0]);
        else
            take_chain(c, from, m);
        break;
    case SHARD_APPEND:
        if (((struct shard_append *)(uintptr_t)m->u[0])->owner)
            crt_on_reply(&c->rt, m);
        else
            finish_appended((struct shard_append *)(uintptr_t)m->u[0]);
        break;
    case COORD_DONE:
        c->done[from].in_flight = false;
        break;
    case COORD_LET_GO:
        let_go(c, from, m);
        break;
    default:
        crt_on_reply(&c->rt, m);
    }
}

// ---- which partitions live here ----------------------------------------------------------------------------------------------
static bool lives_here(const struct coord *c, const struct sl_uuid *id, int32_t partition)
{
    uint32_t shard = shard_of(id, partition, c->pl->shards);
    return c->pl->shard_reactor[shard] == reactor_id(c->r) && c->topics->leads(c->r, id, partition);
}

// In another epoch the log may hold what another broker wrote meanwhile.
static int32_t epoch_of(const struct coord *c, const struct sl_uuid *id, int32_t partition)
{
    return cfg_clustered(c->cfg) ? c->topics->leader_epoch(c->r, id, partition) : -1;
}

// Bytes of records. A batch may be as large as its topic says, if the shard can take that: no larger one than a request.
static size_t batch_limit(const struct coord *c, const struct coord_topic *t)
{
    int64_t request = SL_MIN(cfg_int(c->cfg, CFG_SOCKET_REQUEST_MAX_BYTES), (int64_t)COORD_BATCH_MAX);
    int64_t most =
        SL_MIN((int64_t)t->max_message_bytes, SL_MAX(request, cfg_int(c->cfg, CFG_MESSAGE_MAX_BYTES)));
    return (size_t)SL_MAX(most - BATCH_HEADER_SIZE, (int64_t)4096);
}

// A number that is no codec has had its warning at startup.
static enum batch_codec codec_of(const struct coord *c, const struct crt_ops *ops)
{
    int64_t n = ops == &groups_ops ? cfg_int(c->cfg, CFG_OFFSETS_TOPIC_COMPRESSION_CODEC)
                : ops == &share_states_ops
                    ? cfg_int(c->cfg, CFG_SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC)
                    : 0;
    return n > 0 && n < BATCH_CODEC_COUNT ? (enum batch_codec)n : BATCH_CODEC_NONE;
}

// The kinds of coordinators, each with the topic that it lives in.
struct kind {
    const char *topic;
    const struct crt_ops *ops;
    size_t env; // where its argument is in struct coord
};
static const struct kind KINDS[] = {
    {COORD_GROUP_TOPIC, &groups_ops, offsetof(struct coord, groups)},
    {COORD_TXN_TOPIC, &txns_ops, offsetof(struct coord, txns)},
    {COORD_SHARE_TOPIC, &share_states_ops, offsetof(struct coord, groups)},
};

static void place_kind(struct coord *c, const struct kind *k)
{
    struct coord_topic t;
    struct crt_part *p, *tmp;
    bool there = c->topics->by_name(c->r, k->topic, strlen(k->topic), &t);
    HASH_ITER(hh, c->rt.parts, p, tmp)
    {
        if (p->ops == k->ops && (!there || memcmp(&p->key.topic_id, &t.id, sizeof(t.id)) ||
                                 !lives_here(c, &t.id, p->key.partition) ||
                                 p->leader_epoch != epoch_of(c, &t.id, p->key.partition)))
            crt_part_drop(p);
    }
    size_t limit = there ? batch_limit(c, &t) : 0;
    if (k->ops == &groups_ops)
        c->limits.group_batch_limit = limit;
    for (int32_t i = 0; there && i < t.partitions; i++) {
        if (!lives_here(c, &t.id, i))
            continue;
        p = crt_part_find(&c->rt, &t.id, i);
        if (!p)
            p = crt_part_add(&c->rt, &t.id, i, epoch_of(c, &t.id, i), k->ops, (char *)c + k->env, limit);
        p->ctx.batch_limit = limit;
        p->ctx.topic = k->topic;
        p->ctx.codec = codec_of(c, k->ops);
    }
}

static void place(struct coord *c)
{
    struct crt_part *p, *tmp;
    struct coord_topic offsets;
    coord_limits_configure(&c->limits, coord_config(c->topics, c->r, c->cfg), c->pl->reactors);
    for (size_t i = 0; i < SL_ARRAY_LEN(KINDS); i++)
        place_kind(c, &KINDS[i]);
    if (c->topics->by_name(c->r, COORD_GROUP_TOPIC, strlen(COORD_GROUP_TOPIC), &offsets))
        saving_begin(&c->saving, c->topics, offsets.partitions);
    HASH_ITER(hh, c->rt.parts, p, tmp)
    {
        p->too_few = p->leader_epoch >= 0 && !c->topics->writable(c->r, &p->key.topic_id, p->key.partition);
        crt_image(p);
    }
    saving_end(&c->saving);
}

static bool on_flush(struct service *svc)
{
    struct coord *c = SL_CONTAINER_OF(svc, struct coord, svc);
    uint64_t version = c->topics->version(c->r);
    if (version != c->image && !c->stopping) {
        c->image = version;
        place(c);
    }
    bool did = resume_chain(c);
    did |= crt_flush(&c->rt);
    coord_limits_sync(&c->limits);
    for (uint32_t i = 0; i < reactor_group_size(reactor_get_group(c->r)); i++)
        send_done(c, i);
    return did;
}

// ---- set-up and stop ----------------------------------------------------------------------------------------------------------
// The net services have stopped: nobody waits for an answer. What was accepted goes to the disk first.
static void maybe_stopped(struct crt *rt)
{
    struct coord *c = SL_CONTAINER_OF(rt, struct coord, rt);
    struct crt_part *p, *tmp;
    if (!c->stopping || c->stopped)
        return;
    HASH_ITER(hh, rt->parts, p, tmp)
    if (!list_empty(&p->batches))
        return;
    c->stopped = true;
    HASH_ITER(hh, rt->parts, p, tmp)
    crt_part_drop(p);
    reactor_service_stopped(c->r, &c->svc);
}

static void on_stop(struct service *svc)
{
    struct coord *c = SL_CONTAINER_OF(svc, struct coord, svc);
    c->stopping = c->rt.stopping = true;
    txns_env_stop(&c->txns);
    if (!c->rt.in_flight)
        maybe_stopped(&c->rt);
}

struct coord *coord_create(struct reactor *r, const struct config *cfg, const struct placement *pl,
                           const struct coord_topics *topics, struct coord_totals *totals)
{
    struct coord *c = calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    c->r = r;
    c->cfg = cfg;
    c->pl = pl;
    c->topics = topics;
    c->groups = (struct groups_env){.topics = topics, .r = r, .saving = &c->saving};
    group_settings_load(&c->groups.set, cfg);
    crt_init(&c->rt, r);
    saving_init(&c->saving, &c->rt, &totals->saves, pl->shards);
    txns_env_init(&c->txns, &c->rt, pl, topics, cfg);
    c->limits = (struct coord_limits){.totals = totals, .groups = &c->groups, .txns = &c->txns, .rt = &c->rt};
    coord_limits_configure(&c->limits, cfg, pl->reactors);
    list_init(&c->paused);
    c->rt.patience_ns = (uint64_t)cfg_int(cfg, CFG_OFFSETS_COMMIT_TIMEOUT_MS) * 1000000;
    c->rt.reply = reply;
    c->rt.idle = maybe_stopped;
    for (uint32_t i = 0; i < REACTOR_MAX; i++)
        list_init(&c->done[i].done);
    c->svc = (struct service){
        .kind = SVC_COORD, .name = "coord", .on_msg = on_msg, .on_flush = on_flush, .on_stop = on_stop};
    return c;
}

struct service *coord_service(struct coord *c)
{
    return &c->svc;
}

void coord_destroy(struct coord *c)
{
    if (!c)
        return;
    c->rt.stopping = true; // nothing more is saved
    crt_destroy(&c->rt);
    saving_destroy(&c->saving);
    txns_env_destroy(&c->txns);
    free(c);
}
