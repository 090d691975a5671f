// TxnOffsetCommit (key 28), versions 0-6, stores offsets that count if the transaction commits. First its
// coordinator confirms that the group's partition of __consumer_offsets is part of it, or from version 5 on
// (transaction.version 2) adds it; then the group's coordinator checks the member, and writes. Version 6 names topics by id.
//
// Deviations from Kafka 4.4: the response has topics and partitions in request order.
#include "net/api/groups.h"

#include "engine/coord/runtime/ctx.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/txn_offset_commit_request.h"
#include "proto/gen/txn_offset_commit_response.h"

enum { LOADING_SINCE = 2, ABORTABLE_SINCE = 4, ADDS_SINCE = 5, TOPIC_IDS_SINCE = 6 };
enum { ASK_TXN, ASK_GROUP, ASKS };

typedef struct kp_txn_offset_commit_response_txn_offset_commit_response_topic out_topic;

struct state {
    struct group_asks asks;
    struct kp_txn_offset_commit_request m;
    struct kp_offset_commit_request ask;
    struct kp_txn_offset_commit_response out;
    uint32_t *asked; // of each topic of `ask`: its index in m
    struct txn_group_part part;
    struct coord_txn txn;
};

static void check_topic(struct req *r, struct state *st, int32_t i, int16_t denied)
{
    const struct kp_txn_offset_commit_request_txn_offset_commit_request_topic *in = &st->m.topics[i];
    struct kp_offset_commit_request_offset_commit_request_topic *ask = &st->ask.topics[st->ask.topics_n];
    bool by_id = r->version >= TOPIC_IDS_SINCE;
    const struct meta_topic *t = by_id ? api_topic_by_id(r, &in->topic_id) : api_topic(r, in->name);
    denied = denied ? denied : api_check_topic(r, ACL_READ, t, by_id, in->name);
    int16_t unknown = by_id && !t ? KERR_UNKNOWN_TOPIC_ID : KERR_UNKNOWN_TOPIC_OR_PARTITION;
    out_topic *o = &st->out.topics[i];
    o->name = in->name;
    o->topic_id = in->topic_id;
    o->partitions_n = SL_MAX(in->partitions_n, 0);
    o->partitions = req_alloc_array(r, (size_t)o->partitions_n, sizeof(*o->partitions));
    ask->name = t ? api_copy(r, t->name) : in->name;
    ask->topic_id = t ? t->id : (struct sl_uuid){0};
    ask->partitions = req_alloc_array(r, (size_t)o->partitions_n, sizeof(*ask->partitions));
    for (int32_t k = 0; k < o->partitions_n; k++) {
        int32_t p = in->partitions[k].partition_index;
        bool there = t && !denied && p >= 0 && (uint32_t)p < t->partitions_n;
        o->partitions[k].partition_index = p;
        o->partitions[k].error_code = there ? KERR_NONE : denied ? denied : unknown;
        if (there)
            ask->partitions[ask->partitions_n++] =
                (struct kp_offset_commit_request_offset_commit_request_partition){
                    .partition_index = p,
                    .committed_offset = in->partitions[k].committed_offset,
                    .committed_leader_epoch = in->partitions[k].committed_leader_epoch,
                    .committed_metadata = in->partitions[k].committed_metadata};
    }
    if (ask->partitions_n)
        st->asked[st->ask.topics_n++] = (uint32_t)i;
}

// Clients before version 2 break on COORDINATOR_LOAD_IN_PROGRESS.
static int16_t error_for(const struct req *r, int16_t e)
{
    return r->version < LOADING_SINCE && e == KERR_COORDINATOR_LOAD_IN_PROGRESS
               ? KERR_COORDINATOR_NOT_AVAILABLE
               : e;
}

static void respond(struct req *r, int16_t error, const struct kp_offset_commit_response *got)
{
    struct state *st = r->state;
    for (int32_t i = 0; i < st->ask.topics_n; i++) {
        out_topic *o = &st->out.topics[st->asked[i]];
        for (int32_t k = 0, at = 0; k < o->partitions_n; k++)
            if (!o->partitions[k].error_code) {
                o->partitions[k].error_code =
                    error_for(r, got ? got->topics[i].partitions[at].error_code : error);
                at++;
            }
    }
    REQ_RESPOND(r, &st->out, txn_offset_commit_response);
}

static void committed(struct req *r)
{
    const struct coord_req *q = groups_answer(r, ASK_GROUP);
    bool of_txn = q->error == KERR_INVALID_TXN_STATE;
    respond(r, of_txn ? txns_record_error(q->error, r->version, ABORTABLE_SINCE) : q->error, q->out);
}

// As upstream maps what its log writer is told.
static int16_t refusal(const struct req *r, int16_t e)
{
    e = txns_record_error(e, r->version, ABORTABLE_SINCE);
    return e == KERR_NOT_ENOUGH_REPLICAS ? KERR_COORDINATOR_NOT_AVAILABLE : e;
}

static void enlisted(struct req *r)
{
    struct state *st = r->state;
    const struct coord_req *q = groups_answer(r, ASK_TXN);
    const int16_t *errors = q->out;
    int16_t e = !q->error && errors ? errors[0] : q->error;
    if (e) {
        respond(r, refusal(r, e), NULL);
        return;
    }
    st->txn = (struct coord_txn){.kind = COORD_TXN_RECORDS,
                                 .producer_id = st->m.producer_id,
                                 .epoch = st->m.producer_epoch,
                                 .ticket = q->ticket};
    groups_ask(r, ASK_GROUP, st->m.group_id, &st->ask);
    struct coord_req *g = groups_answer(r, ASK_GROUP);
    g->api = 8;
    g->txn = &st->txn;
    groups_send(r, committed);
}

static void ask_make(struct req *r, struct state *st)
{
    size_t n = (size_t)SL_MAX(st->m.topics_n, 0);
    kp_txn_offset_commit_response_init(&st->out);
    kp_offset_commit_request_init(&st->ask);
    st->out.topics_n = (int32_t)n;
    st->out.topics = req_alloc_array(r, n, sizeof(*st->out.topics));
    st->asked = req_alloc_array(r, n, sizeof(*st->asked));
    st->ask.topics = req_alloc_array(r, n, sizeof(*st->ask.topics));
    st->ask.group_id = st->m.group_id;
    st->ask.member_id = st->m.member_id;
    st->ask.group_instance_id = st->m.group_instance_id;
    st->ask.generation_id_or_member_epoch = st->m.generation_id_or_member_epoch;
    st->ask.retention_time_ms = -1;
    int16_t denied = auth_txn(r, st->m.transactional_id);
    denied = denied ? denied : auth_group(r, st->m.group_id);
    for (size_t i = 0; i < n; i++)
        check_topic(r, st, (int32_t)i, denied);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, txn_offset_commit_request))
        return;
    ask_make(r, st);
    if (!st->ask.topics_n || st->m.group_id.n < 0 || !groups_partitions(r)) {
        respond(r, st->m.group_id.n < 0 ? KERR_INVALID_GROUP_ID : KERR_COORDINATOR_NOT_AVAILABLE, NULL);
        return;
    }
    groups_init(r, ASKS);
    txns_group_part(r, &st->part, st->m.transactional_id, st->m.producer_id, st->m.producer_epoch,
                    st->m.group_id);
    st->part.txn.verify_only = r->version < ADDS_SINCE;
    txns_ask(r, ASK_TXN, st->m.transactional_id, TXNS_ADD, &st->part.txn);
    groups_answer(r, ASK_TXN)->txn_version = 2;
    txns_send(r, enlisted);
}

const struct api_handler api_txn_offset_commit = {.key = 28, .min = 0, .max = 6, .start = start};
