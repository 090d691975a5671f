// This file converts a struct share_ask to a request for another broker, and the response back; see
// state_call.h.
#include "net/share/state_call.h"
#include "net/share/state_messages.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

// Declares `m`, the call's request, with one topic and its one partition `p`.
#define REQUEST(c, name)                                                                                     \
    struct kp_##name##_request *m = must_array((c)->arena, 1, sizeof(*m));                                   \
    m->topics = must_array((c)->arena, 1, sizeof(*m->topics));                                               \
    __auto_type p = m->topics->partitions = must_array((c)->arena, 1, sizeof(*m->topics->partitions));       \
    m->topics_n = m->topics->partitions_n = 1;                                                               \
    (c)->req = m;                                                                                            \
    (c)->resp = must_array((c)->arena, 1, sizeof(struct kp_##name##_response))

#define STATE_REQUEST(c, a, name)                                                                            \
    REQUEST(c, name);                                                                                        \
    m->group_id = (a)->group;                                                                                \
    m->topics->topic_id = (a)->in.topic;                                                                     \
    p->partition = (a)->in.partition

void share_wire_request(const struct share_ask *a, const char *topic, struct peer_call *c)
{
    if (a->api == KEY_INITIALIZE_SHARE_GROUP_STATE) {
        STATE_REQUEST(c, a, initialize_share_group_state);
        p->state_epoch = a->in.state_epoch;
        p->start_offset = a->in.start;
    } else if (a->api == KEY_READ_SHARE_GROUP_STATE) {
        STATE_REQUEST(c, a, read_share_group_state);
        p->previous_epoch = a->in.previous.given ? a->in.previous.epoch : -1;
        p->previous_end = a->in.previous.given ? a->in.previous.end : -1;
        p->leader_epoch = a->in.leader_epoch;
    } else if (a->api == KEY_WRITE_SHARE_GROUP_STATE) {
        STATE_REQUEST(c, a, write_share_group_state);
        p->state_epoch = a->in.state_epoch;
        p->leader_epoch = a->in.leader_epoch;
        p->start_offset = a->in.start;
        p->delivery_complete_count = a->in.complete;
        p->state_batches_n = (int32_t)a->in.batches_n;
        SHARE_BATCHES_COPY(c->arena, p->state_batches, a->in.batches, a->in.batches_n);
    } else if (a->api == KEY_DELETE_SHARE_GROUP_STATE) {
        STATE_REQUEST(c, a, delete_share_group_state);
    } else if (a->api == KEY_READ_SHARE_GROUP_STATE_SUMMARY) {
        STATE_REQUEST(c, a, read_share_group_state_summary);
    } else {
        REQUEST(c, list_offsets);
        m->replica_id = -1;
        m->topics->name = kp_str_of(must_have(arena_strndup(c->arena, topic, strlen(topic))));
        p->partition_index = a->in.partition;
        p->current_leader_epoch = -1;
        p->timestamp = -1;
    }
}

// Declares `p`, the response's one partition, and takes its error; returns if there is none.
#define RESPONSE(c, a, name, list)                                                                           \
    const struct kp_##name##_response *m = (c)->resp;                                                        \
    if (m->list##_n != 1 || m->list->partitions_n != 1)                                                      \
        return;                                                                                              \
    __auto_type p = m->list->partitions;                                                                     \
    (a)->error = p->error_code

void share_wire_response(struct share_ask *a, const struct peer_call *c)
{
    a->error = KERR_UNKNOWN_SERVER_ERROR;
    if (a->api == KEY_INITIALIZE_SHARE_GROUP_STATE) {
        RESPONSE(c, a, initialize_share_group_state, results);
    } else if (a->api == KEY_READ_SHARE_GROUP_STATE) {
        RESPONSE(c, a, read_share_group_state, results);
        a->out.state_epoch = p->state_epoch;
        a->out.start = p->start_offset;
        a->out.batches_n = p->error_code ? 0 : (uint32_t)p->state_batches_n;
        SHARE_BATCHES_COPY(c->arena, a->out.batches, p->state_batches, a->out.batches_n);
    } else if (a->api == KEY_WRITE_SHARE_GROUP_STATE) {
        RESPONSE(c, a, write_share_group_state, results);
    } else if (a->api == KEY_DELETE_SHARE_GROUP_STATE) {
        RESPONSE(c, a, delete_share_group_state, results);
    } else if (a->api == KEY_READ_SHARE_GROUP_STATE_SUMMARY) {
        RESPONSE(c, a, read_share_group_state_summary, results);
        a->out.leader_epoch = p->leader_epoch;
        a->out.start = p->start_offset;
        a->out.complete = p->delivery_complete_count;
    } else {
        RESPONSE(c, a, list_offsets, topics);
        a->out.start = p->offset;
    }
}
