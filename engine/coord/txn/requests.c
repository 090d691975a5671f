// This file handles InitProducerId, adding and verifying partitions, and EndTxn, and holds the requests that
// must wait.
#include "engine/coord/txn/txns.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/point.h"
#include "engine/coord/groups/group.h"

#include "proto/gen/add_partitions_to_txn_request.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"

enum { HOLD_MS = 1000, HOLD_END_MS = 10000 };

enum { KEY_INIT = 22, KEY_ADD = 24, KEY_END = 26, KEY_DESCRIBE = 65, KEY_LIST = 66 };

typedef struct kp_add_partitions_to_txn_request_add_partitions_to_txn_transaction add_request;

// ---- held requests ------------------------------------------------------------------------------------------------------
static int64_t patience_ns(const struct coord_req *q)
{
    return (q->api == KEY_END ? HOLD_END_MS : HOLD_MS) * 1000000ll;
}

static void held_answer(struct txns *ts, struct coord_req *q, int16_t error)
{
    list_remove(&q->node);
    coord_answer_error(ts->x, q, error);
}

void txns_let_go_held(struct txn_entry *e, int16_t error)
{
    while (e->work && !list_empty(&e->work->held))
        held_answer(e->of, list_entry(list_first(&e->work->held), struct coord_req, node), error);
}

static void wake_at_next(struct txn_entry *e)
{
    uint64_t now = e->of->x->now_ns, next = UINT64_MAX;
    list_foreach(n, &e->work->held)
    {
        next = SL_MIN(next, list_entry(n, struct coord_req, node)->wait);
    }
    if (next != UINT64_MAX)
        coord_timer_set(e->of->x, &e->work->wake, next > now ? (int64_t)((next - now) / 1000000) + 1 : 0);
}

// Of several instances that begin, the newest is the one to be served.
static void supersede(struct txn_entry *e)
{
    list_foreach_safe(n, &e->work->held)
    {
        struct coord_req *q = list_entry(n, struct coord_req, node);
        if (q->api == KEY_INIT)
            held_answer(e->of, q, KERR_CONCURRENT_TRANSACTIONS);
    }
}

static void hold(struct txn_entry *e, struct coord_req *q)
{
    struct txns *ts = e->of;
    if (!q->may_wait || ts->x->letting_go) {
        coord_answer_error(ts->x, q, KERR_CONCURRENT_TRANSACTIONS);
        return;
    }
    if (q->api == KEY_INIT)
        supersede(e);
    q->wait = ts->x->now_ns + (uint64_t)patience_ns(q);
    list_push_back(&e->work->held, &q->node);
    wake_at_next(e);
}

// Whoever it claims to be: the entry may be about to change to the id and epoch that its producer was told already.
static void hold_claimed(struct txn_entry *e, struct coord_req *q, const struct txn_claim *c)
{
    if (SL_CANARY(TXN_EPOCH_FIRST) && (c->pid != e->m.pid || c->epoch != e->m.epoch))
        coord_answer_error(e->of->x, q, KERR_PRODUCER_FENCED);
    else
        hold(e, q);
}

// While the entry is undecided: answers those whose time is over. Then: runs the first one, from its first check on.
void txns_wake(struct coord_timer *t, void *co)
{
    struct txn_entry *e = SL_CONTAINER_OF(t, struct txn_work, wake)->e;
    struct txns *ts = co;
    list_foreach_safe(n, &e->work->held)
    {
        struct coord_req *q = list_entry(n, struct coord_req, node);
        bool left = __atomic_load_n(&q->left, __ATOMIC_RELAXED) && !SL_CANARY(TXN_HELD_OUTLIVES);
        if (left || (txn_undecided(&e->m) && q->wait <= ts->x->now_ns)) {
            held_answer(ts, q, KERR_CONCURRENT_TRANSACTIONS);
        } else if (!txn_undecided(&e->m)) {
            list_remove(n);
            txns_request(ts, q);
            break;
        }
    }
    wake_at_next(e);
    if (!list_empty(&e->work->held) && !txn_undecided(&e->m))
        coord_timer_set(ts->x, &e->work->wake, 0);
    txns_settle(e);
}

// ---- InitProducerId -------------------------------------------------------------------------------------------------------
static void answer_init(struct txns *ts, struct coord_req *q, const struct txn_meta *m)
{
    struct kp_init_producer_id_response *out = req_zalloc(q, sizeof(*out));
    kp_init_producer_id_response_init(out);
    out->producer_id = m->pid;
    out->producer_epoch = m->epoch;
    q->out = out;
    coord_answer(ts->x, q);
}

static void request_init(struct txns *ts, struct coord_req *q)
{
    const struct kp_init_producer_id_request *in = q->in;
    struct txn_claim c = {in->producer_id, in->producer_epoch};
    struct txn_entry *e = txns_find(ts, q->group);
    bool made = !e;
    if (made && !txns_make_room(ts, q->group)) {
        coord_answer_error(ts->x, q, KERR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    if (made)
        e = txns_make(ts, q->group, q->fresh_pid);
    if (txn_undecided(&e->m)) {
        hold(e, q);
        return;
    }
    struct txn_step s = txn_init(&e->m, &c, in->transaction_timeout_ms, q->fresh_pid, txns_now(ts));
    if (s.error == KERR_CONCURRENT_TRANSACTIONS) { // open: aborted first
        txn_fence(&e->m, txns_version(ts), txns_now(ts));
        if (c.pid >= 0) // of its own producer, which goes on with the epoch that this one becomes
            e->m.last_epoch = c.epoch;
        txns_changed(e);
        hold(e, q);
        return;
    }
    if (s.write)
        txns_changed(e);
    if (s.error) {
        coord_answer_error(ts->x, q, s.error);
        return;
    }
    sl_log(SL_INFO, "coord", "transactional.id=%s producer=%lld epoch=%d", e->id, (long long)e->m.pid,
           e->m.epoch);
    answer_init(ts, q, &e->m);
}

// ---- partitions -------------------------------------------------------------------------------------------------------------
static int16_t verify_all(const struct txn_entry *e, struct coord_req *q, const add_request *in,
                          const struct txn_claim *c)
{
    int32_t n = 0, at = 0;
    for (int32_t i = 0; i < in->topics_n; i++)
        n += SL_MAX(in->topics[i].partitions_n, 0);
    int16_t *errors = req_zalloc(q, (size_t)n * sizeof(*errors));
    for (int32_t i = 0; i < in->topics_n; i++)
        for (int32_t k = 0; k < in->topics[i].partitions_n; k++) {
            int16_t error = txn_verify(&e->m, c, in->topics[i].name, in->topics[i].partitions[k]);
            if (error && error != KERR_TRANSACTION_ABORTABLE)
                return error;
            errors[at++] = error;
        }
    q->out = errors;
    q->ticket = e->work ? e->work->ticket : 0;
    return KERR_NONE;
}

// Bytes that the partitions take in a record, about.
static size_t record_bytes_of(const struct txn_entry *e, const add_request *in)
{
    size_t n = 256 + (size_t)txn_id(e).n;
    for (int32_t i = 0; i < e->m.topics_n; i++)
        n += (size_t)e->m.topics[i].name_len + 8 + 4 * (size_t)e->m.topics[i].n;
    for (int32_t i = 0; i < in->topics_n; i++)
        n += (size_t)SL_MAX(in->topics[i].name.n, 0) + 8 + 4 * (size_t)SL_MAX(in->topics[i].partitions_n, 0);
    return n;
}

static int16_t add_all(struct txn_entry *e, struct coord_req *q, const add_request *in,
                       const struct txn_claim *c)
{
    struct txns *ts = e->of;
    bool news = false;
    int16_t error = txn_may_add(&e->m, c);
    if (!error && !coord_bytes_fit(ts->x, record_bytes_of(e, in), "transactional.id", txn_id(e)))
        error = KERR_UNKNOWN_SERVER_ERROR;
    if (error)
        return error;
    for (int32_t i = 0; i < in->topics_n; i++)
        for (int32_t k = 0; k < in->topics[i].partitions_n; k++)
            news |=
                txn_add(&e->m, in->topics[i].name, in->topics[i].partitions[k], q->txn_version, txns_now(ts));
    SL_POINT_IF(news, "transaction-growing");
    if (news)
        txns_changed(e);
    q->ticket = e->work ? e->work->ticket : 0;
    return KERR_NONE;
}

static bool reports_refusal(const add_request *in)
{
    return in->verify_only && in->topics_n == 1 && in->topics->partitions_n == 1 &&
           txn_is_refusal(in->topics->name, in->topics->partitions[0]);
}

static void request_add(struct txns *ts, struct coord_req *q)
{
    const add_request *in = q->in;
    struct txn_claim c = {in->producer_id, in->producer_epoch};
    struct txn_entry *e = txns_find(ts, q->group);
    if (!e) {
        coord_answer_error(ts->x, q, KERR_INVALID_PRODUCER_ID_MAPPING);
    } else if (reports_refusal(in)) {
        if (txn_note_refusal(&e->m, &c, txns_now(ts)))
            txns_changed(e);
        coord_answer(ts->x, q);
    } else if (in->verify_only) {
        // Never held: by then it could belong to the next transaction, whose epoch may be the same.
        coord_answer_error(ts->x, q, verify_all(e, q, in, &c));
    } else if (txn_undecided(&e->m)) {
        hold_claimed(e, q, &c);
    } else {
        coord_answer_error(ts->x, q, add_all(e, q, in, &c));
    }
}

// ---- the end ------------------------------------------------------------------------------------------------------------------
static void request_end(struct txns *ts, struct coord_req *q)
{
    const struct kp_end_txn_request *in = q->in;
    struct txn_claim c = {in->producer_id, in->producer_epoch};
    struct txn_entry *e = txns_find(ts, q->group);
    if (!e) {
        coord_answer_error(ts->x, q, KERR_INVALID_PRODUCER_ID_MAPPING);
        return;
    }
    if (txn_undecided(&e->m)) {
        hold_claimed(e, q, &c);
        return;
    }
    int8_t version = q->txn_version;
    struct txn_step s = txn_end(&e->m, &c, in->committed, version, q->fresh_pid, txns_now(ts));
    struct kp_end_txn_response *out = req_zalloc(q, sizeof(*out));
    kp_end_txn_response_init(out);
    if (version >= 2 && !s.error) { // of the next transaction
        out->producer_id = e->m.next_pid >= 0 ? e->m.next_pid : e->m.pid;
        out->producer_epoch = e->m.next_pid >= 0 ? 0 : e->m.epoch;
    }
    if (s.write && s.error)
        SL_LOG_EVERY(10000, SL_WARN, "coord",
                     "a commit became an abort, since a batch was refused transactional.id=%s producer=%lld",
                     e->id, (long long)e->m.pid);
    if (s.write)
        txns_changed(e);
    q->error = s.error;
    q->out = s.error ? NULL : out;
    coord_answer(ts->x, q);
}

void txns_request(void *co, struct coord_req *q)
{
    struct txns *ts = co;
    if (q->api != KEY_LIST && (q->group.n <= 0 || !group_text_ok(q->group)))
        coord_answer_error(ts->x, q, KERR_INVALID_REQUEST);
    else if (q->api == KEY_INIT)
        request_init(ts, q);
    else if (q->api == KEY_ADD)
        request_add(ts, q);
    else if (q->api == KEY_END)
        request_end(ts, q);
    else if (q->api == KEY_DESCRIBE)
        txns_describe(ts, q);
    else if (q->api == KEY_LIST)
        txns_list(ts, q);
    else
        coord_answer_error(ts->x, q, KERR_UNSUPPORTED_VERSION);
}
