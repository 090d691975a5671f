// AddPartitionsToTxn (key 24), versions 0-5, names the partitions that a transaction is going to write to. Up
// to version 3 from clients, a transaction each; from version 4 from other brokers, several, which may ask
// only whether the partitions are part of it.
//
// Deviations from Kafka 4.4: while an earlier transaction ends, the response to a client is held for up to a second; Kafka
// returns CONCURRENT_TRANSACTIONS at once. A partition that is named twice gets two results. Brokers also report refused batches
// with this request (engine/coord/txn/entry.h).
#include "net/api/groups.h"

#include "engine/coord/txn/entry.h"
#include "net/auth/rules.h"
#include "proto/gen/add_partitions_to_txn_request.h"
#include "proto/gen/add_partitions_to_txn_response.h"

enum { FENCED_SINCE = 2, BATCHES_SINCE = 4 };

typedef struct kp_add_partitions_to_txn_request_add_partitions_to_txn_transaction in_txn;
typedef struct kp_add_partitions_to_txn_response_add_partitions_to_txn_result out_txn;
typedef struct kp_add_partitions_to_txn_response_add_partitions_to_txn_topic_result out_topic;

struct state {
    struct group_asks asks;
    struct kp_add_partitions_to_txn_request m;
    in_txn one; // of a client
    in_txn *txns;
    uint32_t n;
    out_txn *out;
};

// Answers of one transaction, without errors yet.
static void out_make(struct req *r, const in_txn *in, out_txn *o)
{
    o->transactional_id = in->transactional_id;
    o->topic_results_n = SL_MAX(in->topics_n, 0);
    o->topic_results = req_alloc_array(r, (size_t)o->topic_results_n, sizeof(*o->topic_results));
    for (int32_t i = 0; i < o->topic_results_n; i++) {
        out_topic *t = &o->topic_results[i];
        t->name = in->topics[i].name;
        t->results_by_partition_n = SL_MAX(in->topics[i].partitions_n, 0);
        t->results_by_partition =
            req_alloc_array(r, (size_t)t->results_by_partition_n, sizeof(*t->results_by_partition));
        for (int32_t k = 0; k < t->results_by_partition_n; k++)
            t->results_by_partition[k].partition_index = in->topics[i].partitions[k];
    }
}

// A broker has checked its client. A client needs the topic, and may not add an internal one.
static int16_t check_rights(struct req *r, struct kp_str topic)
{
    if (r->version >= BATCHES_SINCE || !auth_enabled(r->net))
        return KERR_NONE;
    return api_is_internal(topic) ? KERR_TOPIC_AUTHORIZATION_FAILED
                                  : auth_check(r, ACL_WRITE, ACL_TOPIC, topic);
}

// If one partition is not allowed or does not exist none is added, and the others say so. True if all can be.
static bool check_parts(struct req *r, bool verify_only, out_txn *o)
{
    bool ok = true;
    int16_t of_id = auth_txn(r, o->transactional_id);
    for (int32_t i = 0; i < o->topic_results_n; i++) {
        int16_t denied = of_id ? of_id : check_rights(r, o->topic_results[i].name);
        const struct meta_topic *t = denied ? NULL : api_topic(r, o->topic_results[i].name);
        for (int32_t k = 0; k < o->topic_results[i].results_by_partition_n; k++) {
            int32_t p = o->topic_results[i].results_by_partition[k].partition_index;
            bool there = t && ((uint32_t)p < t->partitions_n ||
                               (verify_only && txn_is_refusal(o->topic_results[i].name, p)));
            o->topic_results[i].results_by_partition[k].partition_error_code =
                there    ? KERR_OPERATION_NOT_ATTEMPTED
                : denied ? denied
                         : KERR_UNKNOWN_TOPIC_OR_PARTITION;
            ok &= there;
        }
    }
    return ok;
}

static void fill(const struct req *r, const struct coord_req *q, out_txn *o)
{
    const int16_t *errors = q->out; // of a question
    int16_t e = r->version < FENCED_SINCE && q->error == KERR_PRODUCER_FENCED ? KERR_INVALID_PRODUCER_EPOCH
                                                                              : q->error;
    for (int32_t i = 0, at = 0; i < o->topic_results_n; i++)
        for (int32_t k = 0; k < o->topic_results[i].results_by_partition_n; k++, at++)
            o->topic_results[i].results_by_partition[k].partition_error_code = !e && errors ? errors[at] : e;
}

static void answered(struct req *r)
{
    struct state *st = r->state;
    struct kp_add_partitions_to_txn_response out;
    kp_add_partitions_to_txn_response_init(&out);
    for (uint32_t i = 0; i < st->n; i++)
        if (groups_answer(r, i)->owner) // it was asked
            fill(r, groups_answer(r, i), &st->out[i]);
    if (r->version >= BATCHES_SINCE) {
        out.results_by_transaction = st->out;
        out.results_by_transaction_n = (int32_t)st->n;
    } else {
        out.results_by_topic_v3_and_below = st->out->topic_results;
        out.results_by_topic_v3_and_below_n = st->out->topic_results_n;
    }
    REQ_RESPOND(r, &out, add_partitions_to_txn_response);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (r->version >= BATCHES_SINCE && !auth_is_node(r)) {
        auth_refuse(r, AUTH_NODES_ONLY);
        return;
    }
    if (!REQ_DECODE(r, &st->m, add_partitions_to_txn_request))
        return;
    bool several = r->version >= BATCHES_SINCE;
    st->one = (in_txn){.transactional_id = st->m.v3_and_below_transactional_id,
                       .producer_id = st->m.v3_and_below_producer_id,
                       .producer_epoch = st->m.v3_and_below_producer_epoch,
                       .topics = st->m.v3_and_below_topics,
                       .topics_n = st->m.v3_and_below_topics_n};
    st->txns = several ? st->m.transactions : &st->one;
    st->n = several ? (uint32_t)SL_MAX(st->m.transactions_n, 0) : 1;
    st->out = req_alloc_array(r, st->n + 1, sizeof(*st->out));
    if (!groups_init(r, st->n))
        return;
    for (uint32_t i = 0; i < st->n; i++) {
        out_make(r, &st->txns[i], &st->out[i]);
        if (!check_parts(r, st->txns[i].verify_only, &st->out[i]))
            continue;
        txns_ask(r, i, st->txns[i].transactional_id, r->key, &st->txns[i]);
        groups_answer(r, i)->txn_version = several ? 2 : 0;
    }
    txns_send(r, answered);
}

const struct api_handler api_add_partitions_to_txn = {.key = 24, .min = 0, .max = 5, .start = start};
