// DescribeGroups (key 15), versions 0-6. A group that is not there is "Dead"; from version 6 it is an error as well.
#include "net/api/groups.h"
#include "net/api/long_list.h"

#include "proto/gen/describe_groups_request.h"
#include "proto/gen/describe_groups_response.h"

enum { THROTTLE_SINCE = 1, OPERATIONS_SINCE = 3 };

struct state {
    struct group_asks asks;
    struct kp_describe_groups_request m;
};

static void fill(struct req *r, uint32_t i, struct kp_describe_groups_response_described_group *o)
{
    const struct state *st = r->state;
    const struct coord_req *q = groups_answer(r, i);
    if (q->out) {
        *o = *(const struct kp_describe_groups_response_described_group *)q->out;
    } else {
        kp_describe_groups_response_described_group_init(o);
        o->group_id = q->group;
        o->error_code = q->error;
        o->group_state = o->protocol_type = o->protocol_data = KP_STR_LIT("");
    }
    if (st->m.include_authorized_operations && r->version >= OPERATIONS_SINCE && !o->error_code)
        o->authorized_operations = auth_operations(r, ACL_GROUP, q->group);
}

static void add_group(struct req *r, struct long_list *l, uint32_t i)
{
    struct kp_describe_groups_response_described_group group;
    const struct kp_describe_groups_response one = {.groups = &group, .groups_n = 1};
    fill(r, i, &group);
    LONG_LIST_ADD(l, &one, describe_groups_response);
}

static void answered(struct req *r)
{
    const struct state *st = r->state;
    long_list_respond(r, st->asks.n, r->version >= THROTTLE_SINCE, add_group);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, describe_groups_request))
        return;
    uint32_t n = (uint32_t)SL_MAX(st->m.groups_n, 0);
    if (!groups_init(r, n))
        return;
    for (uint32_t i = 0; i < n; i++)
        groups_ask(r, i, st->m.groups[i], NULL);
    groups_send(r, answered);
}

const struct api_handler api_describe_groups = {.key = 15, .min = 0, .max = 6, .start = start};
