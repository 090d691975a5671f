// EndTxn (key 26), versions 0-5, commits or aborts a transaction. It returns when the decision is durable; the
// markers follow. From version 5 on (transaction.version 2) the response has the producer id and epoch of the
// next transaction.
//
// Deviations from Kafka 4.4: while an earlier transaction ends, the response is held for up to ten seconds; Kafka returns
// CONCURRENT_TRANSACTIONS at once. Version 5: the commit of a transaction that a timeout has aborted fails with
// TRANSACTION_ABORTABLE, after which a producer can go on, and not with INVALID_TXN_STATE, after which it cannot.
// The commit of a transaction with a refused batch aborts it, and fails in the same way (engine/coord/txn/entry.h).
#include "net/api/groups.h"

#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"

enum { FENCED_SINCE = 2, ABORTABLE_SINCE = 4, EPOCHS_RISE_SINCE = 5, LAST_EPOCH = INT16_MAX - 1 };

struct state {
    struct group_asks asks;
    struct kp_end_txn_request m;
    struct pid_wait pid;
};

static void answered(struct req *r)
{
    const struct coord_req *q = groups_answer(r, 0);
    struct kp_end_txn_response out;
    kp_end_txn_response_init(&out);
    if (q->out)
        out = *(const struct kp_end_txn_response *)q->out;
    out.error_code = r->version < FENCED_SINCE && q->error == KERR_PRODUCER_FENCED
                         ? KERR_INVALID_PRODUCER_EPOCH
                         : q->error;
    if (r->version < ABORTABLE_SINCE && q->error == KERR_TRANSACTION_ABORTABLE)
        out.error_code = KERR_INVALID_TXN_STATE;
    REQ_RESPOND(r, &out, end_txn_response);
}

static void ask(struct req *r, int16_t error, int64_t fresh)
{
    struct state *st = r->state;
    groups_init(r, 1);
    txns_ask(r, 0, st->m.transactional_id, r->key, &st->m);
    struct coord_req *q = groups_answer(r, 0);
    q->txn_version = r->version >= EPOCHS_RISE_SINCE ? 2 : 0;
    q->fresh_pid = fresh;
    q->error = error ? error : q->error;
    txns_send(r, answered);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, end_txn_request))
        return;
    if (r->version >= EPOCHS_RISE_SINCE && !auth_txn(r, st->m.transactional_id) &&
        st->m.producer_epoch >= LAST_EPOCH) // it may need another producer id
        pids_take(r, &st->pid, ask);
    else
        ask(r, KERR_NONE, -1);
}

const struct api_handler api_end_txn = {.key = 26, .min = 0, .max = 5, .start = start};
