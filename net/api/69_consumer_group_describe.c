// ConsumerGroupDescribe (key 69), versions 0-1 (KIP-848).
#include "net/api/groups.h"
#include "net/api/long_list.h"

#include "proto/gen/consumer_group_describe_request.h"
#include "proto/gen/consumer_group_describe_response.h"

typedef struct kp_consumer_group_describe_response_described_group described;

struct state {
    struct group_asks asks;
    struct kp_consumer_group_describe_request m;
};

static bool may_see_assignment(struct req *r, const struct kp_consumer_group_describe_response_assignment *a)
{
    for (int32_t i = 0; i < a->topic_partitions_n; i++)
        if (!auth_may(r, ACL_DESCRIBE, ACL_TOPIC, a->topic_partitions[i].topic_name))
            return false;
    return true;
}

static bool may_see(struct req *r, const described *g)
{
    for (int32_t i = 0; i < g->members_n; i++)
        if (!may_see_assignment(r, &g->members[i].assignment) ||
            !may_see_assignment(r, &g->members[i].target_assignment))
            return false;
    return true;
}

static void fill(struct req *r, uint32_t i, described *o)
{
    const struct state *st = r->state;
    const struct coord_req *q = groups_answer(r, i);
    if (q->out && may_see(r, q->out)) {
        *o = *(const described *)q->out;
    } else {
        kp_consumer_group_describe_response_described_group_init(o);
        o->group_id = st->m.group_ids[i];
        o->group_state = o->assignor_name = KP_STR_LIT("");
        o->error_code = q->out ? KERR_TOPIC_AUTHORIZATION_FAILED : q->error;
        if (q->out)
            o->error_message = KP_STR_LIT(GROUP_TOPICS_DENIED);
    }
    if (st->m.include_authorized_operations && !o->error_code)
        o->authorized_operations = auth_operations(r, ACL_GROUP, q->group);
}

static void add_group(struct req *r, struct long_list *l, uint32_t i)
{
    described group;
    const struct kp_consumer_group_describe_response one = {.groups = &group, .groups_n = 1};
    fill(r, i, &group);
    LONG_LIST_ADD(l, &one, consumer_group_describe_response);
}

static void answered(struct req *r)
{
    const struct state *st = r->state;
    long_list_respond(r, st->asks.n, true, add_group);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, consumer_group_describe_request))
        return;
    uint32_t n = (uint32_t)SL_MAX(st->m.group_ids_n, 0);
    bool served = groups_protocol(r, "consumer", "group.version");
    if (!groups_init(r, n))
        return;
    for (uint32_t i = 0; i < n; i++) {
        groups_ask(r, i, st->m.group_ids[i].n > 0 ? st->m.group_ids[i] : KP_STR_NULL, NULL);
        if (!served)
            groups_answer(r, i)->error = KERR_UNSUPPORTED_VERSION;
    }
    groups_send(r, answered);
}

const struct api_handler api_consumer_group_describe = {.key = 69, .min = 0, .max = 1, .start = start};
