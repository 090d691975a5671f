// AddOffsetsToTxn (key 25), versions 0-4, announces that a transaction is going to commit offsets of a group.
// The group's partition of __consumer_offsets becomes part of it, as by AddPartitionsToTxn.
//
// Deviations from upstream 4.3: as AddPartitionsToTxn's. A missing __consumer_offsets is created first, where Kafka assumes the
// configured number of partitions: producers look for the group's coordinator only afterwards.
#include "net/api/groups.h"

#include "proto/gen/add_offsets_to_txn_request.h"
#include "proto/gen/add_offsets_to_txn_response.h"

enum { FENCED_SINCE = 2 };

struct state {
    struct group_asks asks;
    struct kp_add_offsets_to_txn_request m;
    struct txn_group_part add;
    struct coordinator_topic missing;
};

static void respond(struct req *r, int16_t error)
{
    struct kp_add_offsets_to_txn_response out;
    kp_add_offsets_to_txn_response_init(&out);
    out.error_code =
        r->version < FENCED_SINCE && error == KERR_PRODUCER_FENCED ? KERR_INVALID_PRODUCER_EPOCH : error;
    REQ_RESPOND(r, &out, add_offsets_to_txn_response);
}

static void answered(struct req *r)
{
    respond(r, groups_answer(r, 0)->error);
}

static void add(struct req *r)
{
    struct state *st = r->state;
    if (!groups_partitions(r)) {
        respond(r, KERR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    groups_init(r, 1);
    txns_group_part(r, &st->add, st->m.transactional_id, st->m.producer_id, st->m.producer_epoch,
                    st->m.group_id);
    txns_ask(r, 0, st->m.transactional_id, TXNS_ADD, &st->add.txn);
    txns_send(r, answered);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, add_offsets_to_txn_request))
        return;
    int16_t denied = auth_txn(r, st->m.transactional_id);
    denied = denied ? denied : auth_group(r, st->m.group_id);
    if (denied || st->m.group_id.n < 0)
        respond(r, denied ? denied : KERR_INVALID_GROUP_ID);
    else if (!groups_partitions(r) && txns_partitions(r))
        groups_create_topic(r, &st->missing, COORD_GROUP_TOPIC, add);
    else
        add(r);
}

const struct api_handler api_add_offsets_to_txn = {.key = 25, .min = 0, .max = 4, .start = start};
