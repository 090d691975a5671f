// InitProducerId (key 22), versions 0-5: a producer id for an idempotent producer, or the id and the next epoch of a
// transactional one, whose earlier instances are fenced by it, and whose open transaction is aborted.
//
// Without a transactional id the current id and epoch of KIP-360 (from version 3) are only checked for being both there or
// both absent, and a fresh id with epoch 0 is given, as upstream does.
//
// Deviations from upstream 4.3: while a transaction ends, the answer is held for up to a second; upstream answers
// CONCURRENT_TRANSACTIONS at once. A producer that goes on after an error with an open transaction keeps its id, where upstream
// fences it. One whose epoch is out of date does not abort its successor's transaction.
#include "net/api/groups.h"

#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"

enum { FENCED_SINCE = 4 };

struct state {
    struct group_asks asks;
    struct kp_init_producer_id_request m;
    struct pid_wait pid;
};

static void answer(struct req *r, int16_t error, int64_t id, int16_t epoch)
{
    struct kp_init_producer_id_response out;
    kp_init_producer_id_response_init(&out);
    out.error_code =
        r->version < FENCED_SINCE && error == KERR_PRODUCER_FENCED ? KERR_INVALID_PRODUCER_EPOCH : error;
    out.producer_id = error ? -1 : id;
    out.producer_epoch = error ? -1 : epoch;
    REQ_RESPOND(r, &out, init_producer_id_response);
}

static void answered(struct req *r)
{
    const struct coord_req *q = groups_answer(r, 0);
    const struct kp_init_producer_id_response *got = q->out;
    answer(r, q->error, got ? got->producer_id : -1, got ? got->producer_epoch : -1);
}

static void got_pid(struct req *r, int16_t error, int64_t pid)
{
    struct state *st = r->state;
    if (error || st->m.transactional_id.n < 0) {
        answer(r, error, pid, 0);
        return;
    }
    if (r->conn->eof) { // its client has gone while it waited for the id: it must not fence its successor
        answer(r, KERR_CONCURRENT_TRANSACTIONS, -1, -1);
        return;
    }
    groups_init(r, 1);
    txns_ask(r, 0, st->m.transactional_id, r->key, &st->m);
    groups_answer(r, 0)->fresh_pid = pid;
    txns_send(r, answered);
}

static int16_t check(struct req *r, const struct kp_init_producer_id_request *m)
{
    if (m->transactional_id.n >= 0 && auth_txn(r, m->transactional_id))
        return KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (m->transactional_id.n < 0 && !auth_may_write_idempotently(r))
        return KERR_CLUSTER_AUTHORIZATION_FAILED;
    if ((m->producer_id == -1) != (m->producer_epoch == -1))
        return KERR_INVALID_REQUEST;
    if (m->transactional_id.n < 0)
        return KERR_NONE;
    if (m->transactional_id.n == 0)
        return KERR_INVALID_REQUEST;
    int64_t max = cfg_int(r->net->cfg.cfg, CFG_TRANSACTION_MAX_TIMEOUT_MS);
    return m->transaction_timeout_ms <= 0 || m->transaction_timeout_ms > max
               ? KERR_INVALID_TRANSACTION_TIMEOUT
               : KERR_NONE;
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, init_producer_id_request))
        return;
    int16_t error = check(r, &st->m);
    if (error)
        answer(r, error, -1, -1);
    else
        pids_take(r, &st->pid, got_pid);
}

const struct api_handler api_init_producer_id = {.key = 22, .min = 0, .max = 5, .start = start};
