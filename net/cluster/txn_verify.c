// If another broker coordinates a transaction, AddPartitionsToTxn (KIP-890) verifies there that the produced
// partitions are part of it or, with transaction.version 2, adds them.
//
// A marker may overtake the records meanwhile. Markers from other brokers get the time of their arrival as their ticket
// (engine/coord/txn/txns.h), and records that were only checked the time at which the question left: so the log refuses
// them. With transaction.version 2 the marker's higher epoch does that, and the question may well leave before the marker of
// the transaction before has come. An epoch then names one transaction, so a partition that was added is remembered.
#include "net/cluster/cluster.h"

#include "engine/base/hash.h"
#include "engine/base/time_units.h"
#include "engine/coord/txn/entry.h"
#include "engine/shard/health/health.h"
#include "net/api/groups.h"
#include "proto/gen/add_partitions_to_txn_response.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

enum { ASK_MS = 5000, BUSY_PAUSE_MS = 5, BUSY_MS = 200, REMEMBERED = 2048, REMEMBERED_MS = 10000 };

typedef struct kp_add_partitions_to_txn_request_add_partitions_to_txn_transaction transaction;

struct enlisted_key {
    struct sl_uuid topic;
    int64_t producer;
    uint64_t id_hash;
    int32_t partition, epoch;
};
SL_STATIC_ASSERT(sizeof(struct enlisted_key) == 40, "hashed as bytes");
struct enlisted {
    struct enlisted_key key;
    uint64_t until;
};

struct enlist {
    struct req *r;
    struct coord_req *q;
    void (*done)(struct coord_req *q);
    struct enlisted_key *keys; // of the partitions, in order
    uint32_t n;
    int64_t epochs;
    bool by_epoch; // the producer's epoch names its transaction
    uint64_t since;
    struct kp_add_partitions_to_txn_request request;
    struct kp_add_partitions_to_txn_response response;
    struct peer_call call;
    struct timer again;
};

// Not the turn's: tickets of different reactors are compared.
static uint64_t now_of(const struct enlist *e)
{
    return io_now_ns(reactor_io(e->r->net->r));
}

// ---- the partitions -----------------------------------------------------------------------------------------------------
static void make_keys(struct enlist *e, const transaction *txn)
{
    struct enlisted_key key = {.producer = txn->producer_id,
                               .epoch = txn->producer_epoch,
                               .id_hash =
                                   sl_hash64(txn->transactional_id.p, (size_t)txn->transactional_id.n, 0)};
    size_t n = 0;
    for (int32_t i = 0; i < txn->topics_n; i++)
        n += (size_t)txn->topics[i].partitions_n;
    e->keys = req_alloc_array(e->r, n, sizeof(*e->keys));
    for (int32_t i = 0; i < txn->topics_n; i++) {
        key.topic = api_topic(e->r, txn->topics[i].name)->id; // the handler found it in this turn
        for (int32_t k = 0; k < txn->topics[i].partitions_n; k++) {
            key.partition = txn->topics[i].partitions[k];
            e->keys[e->n++] = key;
        }
    }
}

// Changes when one of them had another leader, whose markers carry no ticket of ours.
static int64_t sum_of_epochs(const struct enlist *e)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < e->n; i++) {
        const struct meta_topic *t = api_topic_by_id(e->r, &e->keys[i].topic);
        if (t && e->keys[i].partition != TXN_REFUSAL_PARTITION)
            sum += t->partitions[e->keys[i].partition].leader_epoch;
    }
    return sum;
}

static struct enlisted *slot_of(struct net *n, const struct enlisted_key *key)
{
    if (!n->enlisted)
        n->enlisted = calloc(REMEMBERED, sizeof(*n->enlisted));
    if (!n->enlisted)
        sl_panic("out of memory for the partitions of transactions");
    return &n->enlisted[sl_hash64(key, sizeof(*key), 0) % REMEMBERED];
}

static bool all_remembered(const struct enlist *e)
{
    for (uint32_t i = 0; i < e->n; i++) {
        const struct enlisted *s = slot_of(e->r->net, &e->keys[i]);
        if (s->until <= e->since || memcmp(&s->key, &e->keys[i], sizeof(s->key)) != 0)
            return false;
    }
    return true;
}

// ---- the answer ---------------------------------------------------------------------------------------------------------
// The errors of the partitions in the order of the question, which upstream's answer does not keep.
static int16_t *take_errors(struct enlist *e)
{
    const struct kp_add_partitions_to_txn_response_add_partitions_to_txn_result *got =
        e->response.results_by_transaction;
    int16_t *errors = req_alloc_array(e->r, e->n, sizeof(*errors));
    struct enlisted_key key = e->keys[0];
    struct api_set asked;
    api_set_init(e->r, &asked, e->n);
    for (uint32_t i = 0; i < e->n; i++) {
        api_set_put(&asked, &e->keys[i], sizeof(key), i);
        errors[i] = KERR_COORDINATOR_NOT_AVAILABLE;
    }
    for (int32_t i = 0; i < got->topic_results_n; i++) {
        const struct meta_topic *t = api_topic(e->r, got->topic_results[i].name);
        for (int32_t k = 0; t && k < got->topic_results[i].results_by_partition_n; k++) {
            int16_t error = got->topic_results[i].results_by_partition[k].partition_error_code;
            key.topic = t->id;
            key.partition = got->topic_results[i].results_by_partition[k].partition_index;
            uint32_t at = api_set_get(&asked, &key, sizeof(key));
            bool lags = (error == KERR_UNKNOWN_TOPIC_OR_PARTITION || error == KERR_OPERATION_NOT_ATTEMPTED) &&
                        key.partition != TXN_REFUSAL_PARTITION;
            if (at != UINT32_MAX && !lags) // a coordinator that has not heard of a new topic is asked again
                errors[at] = error;
        }
    }
    return errors;
}

// Behind a dead link the old coordinator would keep the producer waiting.
static bool coordinator_has_moved(const struct peer_call *c)
{
    const struct enlist *e = SL_CONTAINER_OF(c, struct enlist, call);
    const struct meta_topic *t = api_topic_by_id(e->r, &e->q->topic_id);
    return !t || t->partitions[e->q->partition].leader != c->node;
}

static void ask(struct timer *t)
{
    struct enlist *e = SL_CONTAINER_OF(t, struct enlist, again);
    peers_send(net_peers(e->r->net), &e->call);
}

static void answered(struct peer_call *c)
{
    struct enlist *e = SL_CONTAINER_OF(c, struct enlist, call);
    struct net *n = e->r->net;
    bool adds = !e->request.transactions->verify_only;
    if (e->r->key != KEY_PRODUCE) // that also waits for the requests before it, and notes both
        req_waited_for(e->r, REQ_COORDINATOR, c->node, e->since);
    if ((c->err || e->response.error_code) && !n->stopping)
        SL_LOG_EVERY(10000, SL_WARN, "net",
                     "transaction verification failed coordinator=%d producer=%lld error=\"%s\"", c->node,
                     (long long)e->request.transactions->producer_id,
                     c->err ? link_strerror(c->err) : kerr_name(e->response.error_code));
    if (c->err || e->response.error_code || e->response.results_by_transaction_n != 1 ||
        sum_of_epochs(e) != e->epochs) {
        e->q->error = KERR_COORDINATOR_NOT_AVAILABLE;
        e->done(e->q);
        return;
    }
    int16_t *errors = take_errors(e);
    // Upstream's coordinator does not hold the question while the transaction before ends.
    if (adds && errors[0] == KERR_CONCURRENT_TRANSACTIONS && now_of(e) < e->since + BUSY_MS * MS) {
        timer_set(n->r, &e->again, reactor_now(n->r) + BUSY_PAUSE_MS * MS);
        return;
    }
    for (uint32_t i = 0; i < e->n && e->by_epoch; i++)
        if (!errors[i])
            *slot_of(n, &e->keys[i]) = (struct enlisted){e->keys[i], e->since + REMEMBERED_MS * MS};
    e->q->out = errors;
    e->q->ticket = adds ? now_of(e) : e->since;
    e->done(e->q);
}

bool enlist_elsewhere(struct req *r, struct coord_req *q, void (*done)(struct coord_req *q))
{
    const struct meta_image *img = net_image(r->net);
    if (q->api != TXNS_ADD || !img->clustered || (r->key != KEY_PRODUCE && r->key != KEY_TXN_OFFSET_COMMIT))
        return false;
    int32_t leader = meta_find_topic_id(img, &q->topic_id)->partitions[q->partition].leader;
    if (leader == img->node_id)
        return false;
    if (health_suspended(
            r->net->cfg.health)) { // the write will be refused, so the client need not wait for a timeout
        q->error = KERR_COORDINATOR_NOT_AVAILABLE;
        done(q);
        return true;
    }
    struct enlist *e = req_alloc(r, sizeof(*e));
    *e = (struct enlist){.r = r, .q = q, .done = done};
    kp_add_partitions_to_txn_request_init(&e->request);
    e->request.transactions = (transaction *)q->in;
    e->request.transactions_n = 1;
    e->since = now_of(e);
    make_keys(e, q->in);
    e->by_epoch =
        !e->request.transactions->verify_only && meta_feature_level(img, "transaction.version") >= 2;
    if (e->by_epoch && all_remembered(e)) {
        q->ticket = e->since;
        done(q);
        return true;
    }
    e->epochs = sum_of_epochs(e);
    e->call = (struct peer_call){.node = leader,
                                 .api = TXNS_ADD,
                                 .req = &e->request,
                                 .resp = &e->response,
                                 .arena = &r->arena,
                                 .timeout_ms = ASK_MS,
                                 .done = answered,
                                 .is_obsolete = coordinator_has_moved};
    timer_init(&e->again, ask);
    ask(&e->again);
    return true;
}
