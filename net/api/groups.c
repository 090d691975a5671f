// See groups.h.
#include "net/api/groups.h"

#include "net/cluster/cluster.h"
#include "proto/gen/keys.h"

#include <stdio.h>
#include <string.h>

static const struct meta_topic *offsets_topic(const struct req *r)
{
    return api_topic(r, KP_STR_LIT(COORD_GROUP_TOPIC));
}

static const struct meta_topic *txns_topic(const struct req *r)
{
    return api_topic(r, KP_STR_LIT(COORD_TXN_TOPIC));
}

int32_t groups_partitions(const struct req *r)
{
    const struct meta_topic *t = offsets_topic(r);
    return t ? (int32_t)t->partitions_n : 0;
}

int32_t txns_partitions(const struct req *r)
{
    const struct meta_topic *t = txns_topic(r);
    return t ? (int32_t)t->partitions_n : 0;
}

static void topic_created(struct call *call)
{
    const struct coordinator_topic *c = SL_CONTAINER_OF(call, struct coordinator_topic, call);
    if (c->topic.error && c->topic.error != KERR_TOPIC_ALREADY_EXISTS)
        SL_LOG_EVERY(10000, SL_WARN, "net", "%s cannot be created: %s %s", c->topic.name,
                     kerr_name(c->topic.error), c->topic.message);
    c->done(call->req);
}

void groups_create_topic(struct req *r, struct coordinator_topic *c, const char *name,
                         void (*done)(struct req *r))
{
    c->topic = (struct meta_create_topic){
        .name = name, .name_len = (int32_t)strlen(name), .partitions = -1, .replication_factor = -1};
    c->create = (struct meta_create){.topics = &c->topic, .n = 1, .auto_create = true};
    c->done = done;
    net_create_topics(&c->call, r->net, r, &c->create, topic_created);
}

static void answers_free(struct req *r)
{
    struct group_asks *a = r->state;
    for (uint32_t i = 0; i < a->n; i++)
        arena_free(&a->v[i].q.arena);
}

bool groups_init(struct req *r, uint32_t n)
{
    struct group_asks *a = r->state;
    if (n > GROUP_ASKS_MAX) {
        req_close(r, "too many groups or transactional ids in a request");
        return false;
    }
    SL_ASSERT(a && !a->v);
    a->r = r;
    a->n = n;
    a->v = req_alloc_array(r, n, sizeof(*a->v));
    for (uint32_t i = 0; i < n; i++) {
        arena_init(&a->v[i].q.arena, 0);
        a->v[i].q.arena.budget = r->arena.budget;
    }
    r->on_free = answers_free;
    return true;
}

static struct coord_req *prepare(struct req *r, uint32_t i, const void *in)
{
    struct group_asks *a = r->state;
    struct coord_req *q = &a->v[i].q;
    SL_ASSERT(i < a->n);
    q->api = r->key;
    q->version = r->version;
    q->in = in;
    q->client_id = r->client_id;
    q->group = KP_STR_LIT("");
    q->who = auth_enabled(r->net) ? auth_who(r) : (struct acl_who){0};
    q->fresh_pid = -1;
    a->v[i].ready = true;
    return q;
}

static void ask_partition(struct req *r, uint32_t i, const struct meta_topic *t, int32_t partition,
                          const void *in)
{
    struct group_asks *a = r->state;
    struct coord_req *q = prepare(r, i, in);
    q->error = t ? KERR_NONE : KERR_NOT_COORDINATOR;
    if (q->error)
        return;
    q->topic_id = t->id;
    q->partition = partition;
    uint32_t shard = net_shard_of(r->net, &t->id, partition);
    a->v[i].to = net_shard_reactor(r->net, shard);
}

void groups_ask_partition(struct req *r, uint32_t i, int32_t partition, const void *in)
{
    ask_partition(r, i, offsets_topic(r), partition, in);
}

void txns_ask_partition(struct req *r, uint32_t i, int32_t partition, int16_t api, const void *in)
{
    ask_partition(r, i, txns_topic(r), partition, in);
    groups_answer(r, i)->api = api;
}

void txns_ask(struct req *r, uint32_t i, struct kp_str id, int16_t api, const void *in)
{
    int32_t n = txns_partitions(r);
    txns_ask_partition(r, i, n && id.n >= 0 ? coord_partition_of(id.p, (size_t)id.n, n) : 0, api, in);
    groups_answer(r, i)->group = id;
    int16_t denied = auth_txn(r, id);
    if (denied || id.n <= 0)
        groups_answer(r, i)->error = denied ? denied : KERR_INVALID_REQUEST;
}

void groups_ask(struct req *r, uint32_t i, struct kp_str id, const void *in)
{
    int32_t n = groups_partitions(r);
    groups_ask_partition(r, i, n && id.n >= 0 ? coord_partition_of(id.p, (size_t)id.n, n) : 0, in);
    struct coord_req *q = groups_answer(r, i);
    q->group = id;
    int16_t denied = auth_group(r, id);
    if (denied || id.n < 0)
        q->error = denied ? denied : KERR_INVALID_GROUP_ID;
}

static void take_replicating(struct req *r, struct coord_req *q)
{
    if (q->replicating_ns > r->waits.replicating_ns &&
        r->key != KEY_PRODUCE) { // that has its own partition and follower
        r->waits.replicating_ns = q->replicating_ns;
        r->moved.awaited = true;
        r->moved.main_topic = q->topic_id;
        r->moved.main_partition = q->partition;
        r->moved.follower = q->follower;
    }
    q->replicating_ns = 0;
}

static void chain_done(struct group_asks *a)
{
    struct req *r = a->r;
    bool no_room = false;
    SL_ASSERT(a->pending > 0);
    if (--a->pending)
        return;
    r->lent_bytes = 0;
    for (uint32_t i = 0; i < a->n; i++) {
        struct coord_req *q = &a->v[i].q;
        if (sl_unlikely(q->replicating_ns))
            take_replicating(r, q);
        r->lent_bytes += SL_MAX(q->arena.charged, q->arena.refused);
        no_room |= q->no_room;
    }
    if (no_room)
        req_no_room(r, true);
    else if (coord_api_reads(r->key)) // it can be asked again
        req_attempt(r, a->done, true);
    else
        a->done(r);
}

// The reply: everything of the chain is answered, or its only request waits for others and is told of later.
static void replied(struct call *c)
{
    struct coord_req *q = c->ptr;
    if (q->parked)
        c->net->calls_n++; // under way still: the net service does not stop before it is home
    else
        chain_done(q->owner);
}

void net_coord_done(struct net *n, struct coord_req *q)
{
    struct req *r = ((struct group_asks *)q->owner)->r;
    SL_ASSERT(q->parked && n->calls_n > 0);
    if (r->key == KEY_JOIN_GROUP || r->key == KEY_SYNC_GROUP) // for the other members
        req_waited_as_asked(r, r->t_started);
    n->calls_n--;
    chain_done(q->owner);
}

static void enlisted(struct coord_req *q)
{
    chain_done(q->owner);
}

void groups_send(struct req *r, void (*done)(struct req *r))
{
    struct group_asks *a = r->state;
    struct group_ask *last[REACTOR_MAX] = {0}, *first[REACTOR_MAX] = {0};
    a->done = done;
    a->pending = 1;
    req_commit(r);
    for (uint32_t i = 0; i < a->n; i++) {
        struct group_ask *g = &a->v[i];
        if (!g->ready)
            continue;
        g->ready = false;
        g->q.owner = a;
        g->q.next = NULL;
        if (g->q.error)
            continue;
        a->pending++;
        if (enlist_elsewhere(r, &g->q, enlisted))
            continue;
        a->pending--;
        if (last[g->to])
            last[g->to]->q.next = &g->q;
        else
            first[g->to] = g;
        last[g->to] = g;
    }
    for (uint32_t k = 0; k < REACTOR_MAX; k++)
        if (first[k]) {
            a->pending++;
            call_send(&first[k]->call, r, k, COORD_REQUEST, &first[k]->q, replied);
        }
    chain_done(a);
}

// ---- transactional ids ---------------------------------------------------------------------------------------------------
static void client_left(struct conn *c)
{
    struct group_asks *a = c->close_arg;
    for (uint32_t i = 0; i < a->n; i++)
        __atomic_store_n(&a->v[i].q.left, true, __ATOMIC_RELAXED);
}

static void came(struct req *r)
{
    struct group_asks *a = r->state;
    r->conn->on_close = NULL;
    r->conn->close_arg = NULL;
    a->then(r);
}

void txns_send(struct req *r, void (*done)(struct req *r))
{
    struct group_asks *a = r->state;
    req_commit(r);
    a->then = done;
    r->conn->on_close = client_left;
    r->conn->close_arg = a;
    if (r->conn->eof)
        client_left(r->conn);
    groups_send(r, came);
}

void txns_group_part(struct req *r, struct txn_group_part *p, struct kp_str id, int64_t pid, int16_t epoch,
                     struct kp_str group)
{
    p->partition = coord_partition_of(group.p, (size_t)group.n, groups_partitions(r));
    p->topic.name = KP_STR_LIT(COORD_GROUP_TOPIC);
    p->topic.partitions = &p->partition;
    p->topic.partitions_n = 1;
    p->txn.transactional_id = id;
    p->txn.producer_id = pid;
    p->txn.producer_epoch = epoch;
    p->txn.topics = &p->topic;
    p->txn.topics_n = 1;
}

// Some older clients do not come again after CONCURRENT_TRANSACTIONS, and none after a coordinator's own errors.
int16_t txns_record_error(int16_t error, int16_t version, int16_t since)
{
    switch (error) {
    case KERR_PRODUCER_FENCED:
        return KERR_INVALID_PRODUCER_EPOCH;
    case KERR_TRANSACTION_ABORTABLE:
    case KERR_INVALID_TXN_STATE:
        return version >= since ? KERR_TRANSACTION_ABORTABLE : KERR_INVALID_TXN_STATE;
    case KERR_CONCURRENT_TRANSACTIONS:
        return version > since ? error : KERR_NOT_ENOUGH_REPLICAS;
    case KERR_COORDINATOR_LOAD_IN_PROGRESS:
    case KERR_COORDINATOR_NOT_AVAILABLE:
    case KERR_NOT_COORDINATOR:
        return KERR_NOT_ENOUGH_REPLICAS;
    default:
        return error;
    }
}

bool groups_decode_kept(struct req *r, void *m, kp_decode_fn decode)
{
    req_keep_body(r);
    return req_decode(r, m, decode);
}

struct kp_str groups_client_host(struct req *r)
{
    return api_text(r, "/%s", r->conn->peer);
}

int16_t groups_refuse_zookeeper(const struct req *r)
{
    req_note_unsupported(r,
                         "version 0 keeps offsets in ZooKeeper; configure the client to store them in Kafka");
    return KERR_UNSUPPORTED_VERSION;
}
