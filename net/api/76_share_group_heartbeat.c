// ShareGroupHeartbeat (key 76), version 1, maintains membership in a share group (KIP-932).
//
// Deviation from Kafka 4.4: a heartbeat that brings new partitions waits until their state is initialized, and has them in
// its assignment. Kafka assigns them with a later heartbeat.
#include "net/api/groups.h"
#include "net/share/share.h"
#include "net/share/state_call.h"

#include "proto/gen/share_group_heartbeat_response.h"

struct state {
    struct group_asks asks;
    struct share_beat beat;
};

static void ask(struct req *r);

static void refuse(struct req *r, int16_t error, const char *message)
{
    struct kp_share_group_heartbeat_response out;
    kp_share_group_heartbeat_response_init(&out);
    out.error_code = error;
    out.error_message = kp_str_of(message);
    REQ_RESPOND(r, &out, share_group_heartbeat_response);
}

static void answered(struct req *r)
{
    struct state *st = r->state;
    const struct coord_req *q = groups_answer(r, st->beat.again);
    struct kp_share_group_heartbeat_response *out = q->out;
    if (q->error) {
        refuse(r, q->error, q->message ? q->message : kerr_text(q->error));
    } else if (out) {
        REQ_RESPOND(r, out, share_group_heartbeat_response);
    } else {
        st->beat.again = true;
        share_work_do(r, ask);
    }
}

static void ask(struct req *r)
{
    struct state *st = r->state;
    groups_ask(r, st->beat.again, st->beat.m.group_id, &st->beat);
    groups_answer(r, st->beat.again)->client_host = groups_client_host(r);
    groups_send(r, answered);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    struct kp_share_group_heartbeat_request *m = &st->beat.m;
    r->state = st;
    if (!groups_decode_kept(r, m, (kp_decode_fn)kp_share_group_heartbeat_request_decode))
        return;
    if (!share_served(r->net))
        refuse(r, KERR_UNSUPPORTED_VERSION, NULL);
    else if (auth_group(r, m->group_id))
        refuse(r, KERR_GROUP_AUTHORIZATION_FAILED, NULL);
    else if (!share_member_id_ok(m->member_id))
        refuse(r, KERR_INVALID_REQUEST, NULL);
    else if (!auth_may_describe_all(r, m->subscribed_topic_names, m->subscribed_topic_names_n))
        refuse(r, KERR_TOPIC_AUTHORIZATION_FAILED, NULL);
    else if (groups_init(r, 2))
        ask(r);
}

const struct api_handler api_share_group_heartbeat = {.key = 76, .min = 1, .max = 1, .start = start};
