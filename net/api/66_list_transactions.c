// ListTransactions (key 66), versions 0-2 (KIP-664, KIP-1152): every partition of __transaction_state is asked.
//
// Deviations from upstream 4.3: none known.
#include "engine/base/sort.h"
#include "net/api/groups.h"

#include "engine/coord/modern/regex.h"
#include "proto/gen/list_transactions_request.h"
#include "proto/gen/list_transactions_response.h"

#include <stdlib.h>

static bool is_state(struct kp_str s)
{
    static const char *const states[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                         "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                         "Dead",         "PrepareEpochFence"};
    for (size_t i = 0; i < SL_ARRAY_LEN(states); i++)
        if (kp_str_eq(s, kp_str_of(states[i])))
            return true;
    return false;
}

struct state {
    struct group_asks asks;
    struct kp_list_transactions_request m;
    struct kp_list_transactions_response out;
};

// NULL: all match. False: it is no regular expression, or too large a one. It is compiled for each use and freed before the next
// allocation, since its memory is outside of the budget.
static bool pattern_take(const struct req *r, const struct state *st, struct cg_regex **pattern)
{
    struct kp_str text = st->m.transactional_id_pattern;
    const char *why;
    *pattern = NULL;
    if (r->version < 2 || text.n <= 0)
        return true;
    *pattern = cg_regex_compile(text.p, (size_t)text.n, &why);
    return *pattern != NULL;
}

static bool listed(struct req *r, const struct cg_regex *pattern, struct kp_str id)
{
    return auth_sees(r, ACL_DESCRIBE, ACL_TXN_ID, id) &&
           (!pattern || cg_regex_matches(pattern, id.p, (size_t)id.n));
}

static void respond(struct req *r)
{
    struct state *st = r->state;
    if (st->out.error_code)
        st->out.transaction_states_n = 0;
    REQ_RESPOND(r, &st->out, list_transactions_response);
}

static void answered(struct req *r)
{
    struct state *st = r->state;
    size_t total = 0;
    for (uint32_t i = 0; i < st->asks.n; i++) {
        const struct coord_req *q = groups_answer(r, i);
        const struct kp_list_transactions_response *got = q->out;
        if (q->error && q->error != KERR_NOT_COORDINATOR) // one that is led elsewhere is listed there
            st->out.error_code = q->error;
        total += got ? (size_t)got->transaction_states_n : 0;
    }
    st->out.transaction_states = req_alloc_array(r, total, sizeof(*st->out.transaction_states));
    struct cg_regex *pattern = NULL;
    if (total && !pattern_take(r, st, &pattern))
        st->out.error_code = KERR_INVALID_REGULAR_EXPRESSION;
    for (uint32_t i = 0; i < st->asks.n && !st->out.error_code; i++) {
        const struct kp_list_transactions_response *got = groups_answer(r, i)->out;
        for (int32_t k = 0; got && k < got->transaction_states_n; k++)
            if (listed(r, pattern, got->transaction_states[k].transactional_id))
                st->out.transaction_states[st->out.transaction_states_n++] = got->transaction_states[k];
    }
    cg_regex_free(pattern);
    respond(r);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    struct kp_list_transactions_request *m = &st->m;
    r->state = st;
    if (!REQ_DECODE(r, m, list_transactions_request))
        return;
    kp_list_transactions_response_init(&st->out);
    if (r->version < 1)
        m->duration_filter = -1;
    struct cg_regex *pattern;
    bool valid = pattern_take(r, st, &pattern);
    cg_regex_free(pattern);
    if (!valid) {
        st->out.error_code = KERR_INVALID_REGULAR_EXPRESSION;
        respond(r);
        return;
    }
    st->out.unknown_state_filters =
        req_alloc_array(r, (size_t)SL_MAX(m->state_filters_n, 0), sizeof(*st->out.unknown_state_filters));
    for (int32_t i = 0; i < m->state_filters_n; i++)
        if (!is_state(m->state_filters[i]))
            st->out.unknown_state_filters[st->out.unknown_state_filters_n++] = m->state_filters[i];
    if (m->producer_id_filters_n > 1)
        qsort(m->producer_id_filters, (size_t)m->producer_id_filters_n, sizeof(*m->producer_id_filters),
              sl_compare_i64);
    uint32_t n = (uint32_t)txns_partitions(r);
    groups_init(r, n);
    for (uint32_t i = 0; i < n; i++)
        txns_ask_partition(r, i, (int32_t)i, r->key, m);
    groups_send(r, answered);
}

const struct api_handler api_list_transactions = {.key = 66, .min = 0, .max = 2, .start = start};
