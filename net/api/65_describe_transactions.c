// DescribeTransactions (key 65), version 0: each transactional id, from its coordinator.
//
// Deviations from upstream 4.3: none known.
#include "net/api/groups.h"

#include "proto/gen/describe_transactions_request.h"
#include "proto/gen/describe_transactions_response.h"

typedef struct kp_describe_transactions_response_transaction_state described;

struct state {
    struct group_asks asks;
    struct kp_describe_transactions_request m;
};

static void hide_topics(struct req *r, described *o)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < o->topics_n; i++)
        if (auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, o->topics[i].topic))
            o->topics[kept++] = o->topics[i];
    o->topics_n = kept;
}

static void answered(struct req *r)
{
    const struct state *st = r->state;
    struct kp_describe_transactions_response out;
    kp_describe_transactions_response_init(&out);
    out.transaction_states_n = SL_MAX(st->m.transactional_ids_n, 0);
    out.transaction_states =
        req_alloc_array(r, (size_t)out.transaction_states_n, sizeof(*out.transaction_states));
    for (int32_t i = 0; i < out.transaction_states_n; i++) {
        const struct coord_req *q = groups_answer(r, (uint32_t)i);
        described *o = &out.transaction_states[i];
        kp_describe_transactions_response_transaction_state_init(o);
        if (q->out)
            *o = *(const described *)q->out;
        else
            o->error_code = q->error;
        hide_topics(r, o);
        o->transactional_id = st->m.transactional_ids[i];
    }
    REQ_RESPOND(r, &out, describe_transactions_response);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, describe_transactions_request))
        return;
    uint32_t n = (uint32_t)SL_MAX(st->m.transactional_ids_n, 0);
    if (!groups_init(r, n))
        return;
    for (uint32_t i = 0; i < n; i++)
        txns_ask(r, i, st->m.transactional_ids[i], r->key, NULL);
    groups_send(r, answered);
}

const struct api_handler api_describe_transactions = {.key = 65, .min = 0, .max = 0, .start = start};
