// Handles DescribeQuorum (KIP-836). The leader reports its epoch and high watermark, and the log end and last fetch of each voter and
// observer, all from memory. Any other node responds with NOT_LEADER_OR_FOLLOWER.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"

typedef struct kp_describe_quorum_response_replica_state replica_out;

// Converts a time on the reactor's clock to wall-clock ms. 0, which means never, becomes -1.
static int64_t wall_of(const struct raft *q, uint64_t at)
{
    return at ? reactor_wall_ms(q->r) - (int64_t)((raft_now(q) - at) / MS) : -1;
}

// `r` is NULL for the leader itself, and for a voter that has not fetched from it.
static replica_out describe_replica(const struct raft *q, const struct raft_key *key,
                                    const struct raft_replica *r, int16_t version)
{
    struct raft_replica own = {.end = q->log.end, .fetched_at = raft_now(q), .caught_up_at = raft_now(q)},
                        unknown = {.end = -1};
    r = r ? r : key->id == q->self.key.id ? &own : &unknown;
    return (replica_out){.replica_id = key->id,
                         .replica_directory_id = version >= 2 ? key->dir : sl_uuid_make(0, 0),
                         .log_end_offset = r->end,
                         .last_fetch_timestamp = wall_of(q, r->fetched_at),
                         .last_caught_up_timestamp = wall_of(q, r->caught_up_at)};
}

void raft_on_describe(struct raft *q, struct raft_inbound *in)
{
    const struct kp_describe_quorum_request *m = in->request;
    const struct voter_set *s = voters_now(q);
    int16_t version = in->call->version;
    replica_out voters[RAFT_VOTERS_MAX];
    struct kp_describe_quorum_response_listener listeners[RAFT_VOTERS_MAX][VOTER_ENDPOINTS_MAX];
    struct kp_describe_quorum_response_node nodes[RAFT_VOTERS_MAX];
    struct kp_describe_quorum_response_partition_data part = {.error_message = KP_STR_LIT(""),
                                                              .current_voters = voters};
    struct kp_describe_quorum_response_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_describe_quorum_response out = {
        .error_message = KP_STR_LIT(""), .topics = &topic, .topics_n = 1, .nodes = nodes};
    if (!RAFT_OURS(m) || q->role != ROLE_LEADER) {
        part.error_code = RAFT_OURS(m) ? KERR_NOT_LEADER_OR_FOLLOWER : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        part.error_message = KP_STR_LIT("This node does not lead that partition.");
        raft_reply(q, in, &out);
        return;
    }
    part.leader_id = q->leader_id;
    part.leader_epoch = q->epoch;
    part.high_watermark = raft_established(q) ? q->log.committed : -1;
    part.current_voters_n = (int32_t)s->n;
    out.nodes_n = version >= 2 ? (int32_t)s->n : 0;
    for (uint32_t i = 0; i < s->n; i++) {
        const struct voter *v = &s->v[i];
        voters[i] = describe_replica(q, &v->key, raft_replica_find(q, &v->key), version);
        nodes[i] =
            (struct kp_describe_quorum_response_node){.node_id = v->key.id,
                                                      .listeners = listeners[i],
                                                      .listeners_n = VOTER_PUT_ENDPOINTS(v, listeners[i])};
    }
    part.observers = arena_array(&in->arena, q->replicas_n, sizeof(replica_out));
    for (uint32_t i = 0; part.observers && i < q->replicas_n; i++)
        if (!voters_have(s, &q->replicas[i].key))
            part.observers[part.observers_n++] =
                describe_replica(q, &q->replicas[i].key, &q->replicas[i], version);
    raft_reply(q, in, &out);
}
