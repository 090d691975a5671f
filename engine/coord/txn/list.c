// This file handles DescribeTransactions and ListTransactions.
#include "engine/base/sort.h"
#include "engine/coord/txn/txns.h"

#include "engine/coord/groups/group.h"
#include "proto/gen/describe_transactions_response.h"
#include "proto/gen/list_transactions_request.h"
#include "proto/gen/list_transactions_response.h"

#include <stdlib.h>

void txns_describe(struct txns *ts, struct coord_req *q)
{
    struct kp_describe_transactions_response_transaction_state *out = req_zalloc(q, sizeof(*out));
    const struct txn_entry *e = txns_find(ts, q->group);
    kp_describe_transactions_response_transaction_state_init(out);
    out->transactional_id = q->group;
    q->out = out;
    if (!e) {
        out->error_code = KERR_TRANSACTIONAL_ID_NOT_FOUND;
        coord_answer(ts->x, q);
        return;
    }
    const struct txn_meta *m = &e->m;
    out->transaction_state = kp_str_of(txn_state_name(m->state));
    out->transaction_timeout_ms = m->timeout_ms;
    out->transaction_start_time_ms = m->start_ms;
    out->producer_id = m->pid;
    out->producer_epoch = m->epoch;
    out->topics = req_zalloc(q, (size_t)m->topics_n * sizeof(*out->topics));
    for (int32_t i = 0; i < m->topics_n; i++) {
        const struct txn_topic *t = &m->topics[i];
        struct kp_str name = {t->name, t->name_len};
        if (t->n == 1 && txn_is_refusal(name, t->parts[0]))
            continue;
        struct kp_bytes parts =
            req_bytes(q, (struct kp_bytes){(const uint8_t *)t->parts, t->n * (int32_t)sizeof(*t->parts)});
        int32_t k = out->topics_n++;
        out->topics[k].topic = req_str(q, name);
        out->topics[k].partitions = (int32_t *)(uintptr_t)parts.p;
        out->topics[k].partitions_n = t->n;
    }
    coord_answer(ts->x, q);
}

// A bit for each state.
static unsigned wanted_states(const struct kp_list_transactions_request *in)
{
    unsigned states = in->state_filters_n <= 0 ? ~0u : 0;
    for (int32_t i = 0; i < in->state_filters_n; i++)
        for (enum txn_state s = 0; s < TXN_STATES; s++)
            states |= (unsigned)kp_str_eq(in->state_filters[i], kp_str_of(txn_state_name(s))) << s;
    return states;
}

static bool wanted(const struct txns *ts, const struct kp_list_transactions_request *in, unsigned states,
                   const struct txn_meta *m)
{
    return (states >> m->state & 1) &&
           (in->duration_filter < 0 || txns_now(ts) - m->start_ms > in->duration_filter) &&
           (in->producer_id_filters_n <= 0 ||
            bsearch(&m->pid, in->producer_id_filters, (size_t)in->producer_id_filters_n, sizeof(m->pid),
                    sl_compare_i64));
}

void txns_list(struct txns *ts, struct coord_req *q)
{
    struct kp_list_transactions_response *out = req_zalloc(q, sizeof(*out));
    unsigned states = wanted_states(q->in);
    int32_t n = 0;
    kp_list_transactions_response_init(out);
    coord_see_gone(ts->x);
    for (const struct txn_entry *e = ts->table; e; e = e->hh.next) {
        coord_see(ts->x, e->mark);
        n += wanted(ts, q->in, states, &e->m);
    }
    out->transaction_states = req_zalloc(q, (size_t)n * sizeof(*out->transaction_states));
    for (const struct txn_entry *e = ts->table; e && out->transaction_states_n < n; e = e->hh.next)
        if (wanted(ts, q->in, states, &e->m))
            out->transaction_states[out->transaction_states_n++] =
                (struct kp_list_transactions_response_transaction_state){
                    .transactional_id = req_str(q, txn_id(e)),
                    .producer_id = e->m.pid,
                    .transaction_state = kp_str_of(txn_state_name(e->m.state))};
    q->out = out;
    coord_answer(ts->x, q);
}
