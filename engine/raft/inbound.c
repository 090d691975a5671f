// Passes other nodes' requests from the net service to the quorum's handlers, and the responses back.
//
// raft_on_call decodes a request, queues it and wakes the quorum's fiber. In each of the fiber's steps, raft_serve calls the handler of
// every queued request. A request stays queued until its handler calls raft_reply, which is how a long poll waits.
//
// There is no response if the request cannot be decoded, or the quorum has failed or stopped. The reply then has an error that makes
// the net service close the connection.
#include "engine/raft/raft_private.h"

#include <stdlib.h>

enum { DECODED_MAX = 256 << 10 };

static raft_handler *const handlers[RAFT_APIS] = {
    [KEY_FETCH] = raft_on_fetch,
    [KEY_VOTE] = raft_on_vote,
    [KEY_BEGIN_QUORUM_EPOCH] = raft_on_begin_epoch,
    [KEY_END_QUORUM_EPOCH] = raft_on_end_epoch,
    [KEY_DESCRIBE_QUORUM] = raft_on_describe,
    [KEY_FETCH_SNAPSHOT] = raft_on_fetch_snapshot,
    [KEY_ADD_RAFT_VOTER] = raft_on_add_voter,
    [KEY_REMOVE_RAFT_VOTER] = raft_on_remove_voter,
    [KEY_UPDATE_RAFT_VOTER] = raft_on_update_voter,
};

void raft_inbound_free(struct raft_inbound *in)
{
    list_remove(&in->node);
    arena_free(&in->arena);
    free(in);
}

static int encode(struct raft_call *c, const void *response)
{
    const struct kp_message *k = kp_message_find(KP_KIND_RESPONSE, c->api);
    int64_t n = k->size(response, c->version);
    if (n < 0 || sbuf_reserve(&c->answer, (size_t)n))
        return -EBADMSG;
    struct kp_writer w = {.buf = (uint8_t *)c->answer.data, .cap = (size_t)n};
    c->answer.len = (size_t)n;
    return k->encode(response, c->version, &w) ? -EBADMSG : 0;
}

void raft_reply(struct raft *q, struct raft_inbound *in, const void *response)
{
    // After a failure of the quorum, a response might depend on state that did not reach the disk.
    in->call->rc = q->closed || q->status.failed || (q->status.stalled && !response) ? -ESHUTDOWN
                   : response ? encode(in->call, response)
                              : -EBADMSG;
    reactor_reply(q->r, in->from, RAFT_CALL, in->asker)->u[0] = (uint64_t)(uintptr_t)in->call;
    raft_inbound_free(in);
}

void raft_on_call(struct service *s, uint32_t from, const struct spsc_msg *m)
{
    struct raft *q = SL_CONTAINER_OF(s, struct raft, svc);
    struct raft_call *c = (struct raft_call *)(uintptr_t)m->u[0];
    struct raft_inbound *in = malloc(sizeof(*in));
    if (!in)
        sl_panic("out of memory for a request to the quorum");
    SL_ASSERT(c->api >= 0 && c->api < RAFT_APIS && handlers[c->api]);
    *in = (struct raft_inbound){
        .call = c, .from = from, .asker = (enum service_kind)(m->flags & MSG_ASKER), .since = raft_now(q)};
    sbuf_init(&c->answer);
    arena_init(&in->arena, DECODED_MAX);
    list_init(&in->node);
    const struct kp_message *k = kp_message_find(KP_KIND_REQUEST, c->api);
    in->request = arena_alloc(&in->arena, k->struct_size);
    if (q->closed || !in->request || k->decode(in->request, c->body, c->n, c->version, &in->arena) < 0) {
        raft_reply(q, in, NULL);
        return;
    }
    if (c->api == KEY_FETCH)
        raft_on_fetch_arrival(q, in);
    list_push_back(&q->inbound, &in->node);
    raft_wake(q);
}

void raft_serve(struct raft *q)
{
    // Requests that arrive while a handler waits for the disk are left for the next step.
    list_splice_back(&q->unserved, &q->inbound);
    for (struct list_node *n; (n = list_pop_front(&q->unserved)); q->in_hand = NULL) {
        struct raft_inbound *in = q->in_hand = list_entry(n, struct raft_inbound, node);
        list_push_back(&q->inbound, n);
        if (q->closed || q->status.failed)
            raft_reply(q, in, NULL);
        else
            handlers[in->call->api](q, in);
    }
}

int16_t raft_refusal(const struct raft *q, struct kp_str cluster_id, bool sound)
{
    if (cluster_id.n >= 0 && !kp_str_eq(cluster_id, kp_str_of(q->cluster_id)))
        return KERR_INCONSISTENT_CLUSTER_ID;
    return sound ? 0 : KERR_INVALID_REQUEST;
}
