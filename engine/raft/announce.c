// BeginQuorumEpoch and EndQuorumEpoch, both as receiver and as sender.
//
// A leader sends BeginQuorumEpoch to each voter that has not fetched for half the fetch timeout, and repeats it until the voter does.
// The receiver becomes its follower. A leader that has resigned sends EndQuorumEpoch once to each voter, with the successors that it
// prefers. The receivers stand for election in that order, without waiting for the fetch timeout.
//
// A lost EndQuorumEpoch is not repeated; that voter finds out by its fetches. A request of an older epoch gets FENCED_LEADER_EPOCH, and
// a response to BeginQuorumEpoch that names a later epoch ends this node's leadership.
#include "engine/raft/raft_private.h"

#include "proto/gen/begin_quorum_epoch_request.h"
#include "proto/gen/begin_quorum_epoch_response.h"
#include "proto/gen/end_quorum_epoch_request.h"
#include "proto/gen/end_quorum_epoch_response.h"

// ---- receiving ------------------------------------------------------------------------------------------------------------
// Follows the announced leader. Returns the Kafka error for the partition, or 0.
static int16_t handle_begin(struct raft *q, const struct kp_begin_quorum_epoch_request *m)
{
    const struct kp_begin_quorum_epoch_request_partition_data *p = m->topics->partitions;
    struct voter leader = {.others_n = 0};
    VOTER_TAKE_ENDPOINTS(&leader, q->self.listener, m->leader_endpoints, m->leader_endpoints_n);
    if (p->leader_id >= 0)
        (void)raft_observe(q, p->leader_epoch, p->leader_id, &leader.address);
    // The voter set may have the leader's address only for another listener, so the request's is taken while the leader is not heard.
    if (p->leader_epoch == q->epoch && p->leader_id == q->leader_id && p->leader_id != q->self.key.id &&
        !q->heard && leader.address.port && !strcmp(leader.listener, q->self.listener))
        q->leader_address = voters_address(q, p->leader_id, &leader.address);
    return raft_voter_refusal(q, p->leader_id, p->leader_epoch,
                              (struct raft_key){m->voter_id, p->voter_directory_id});
}

void raft_on_begin_epoch(struct raft *q, struct raft_inbound *in)
{
    const struct kp_begin_quorum_epoch_request *m = in->request;
    int16_t refusal = raft_refusal(q, m->cluster_id, RAFT_OURS(m)),
            error = (int16_t)(refusal ? 0 : handle_begin(q, m));
    struct kp_begin_quorum_epoch_response_partition_data part = {
        .error_code = error, .leader_id = raft_leader(q), .leader_epoch = q->epoch};
    struct kp_begin_quorum_epoch_response_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_begin_quorum_epoch_response_node_endpoint leader = {RAFT_LEADER_ENDPOINT(q, in)};
    struct kp_begin_quorum_epoch_response out = {.error_code = refusal,
                                                 .topics = &topic,
                                                 .topics_n = !refusal,
                                                 .node_endpoints = &leader,
                                                 .node_endpoints_n = !refusal && in->call->version >= 1 &&
                                                                     part.leader_id >= 0};
    raft_reply(q, in, &out);
}

// Schedules this node's election: each place down the list of successors adds a tenth of the election timeout. Returns a Kafka error,
// or 0.
static int16_t handle_end(struct raft *q, const struct kp_end_quorum_epoch_request_partition_data *p)
{
    int16_t error = raft_voter_refusal(q, p->leader_id, p->leader_epoch, (struct raft_key){.id = -1});
    if (error)
        return error;
    (void)raft_observe(q, p->leader_epoch, p->leader_id, NULL);
    int32_t rank = 0;
    while (rank < p->preferred_successors_n && p->preferred_successors[rank] != q->self.key.id)
        rank++;
    while (rank < p->preferred_candidates_n && p->preferred_candidates[rank].candidate_id != q->self.key.id)
        rank++;
    if (q->role == ROLE_FOLLOWER && q->leader_id == p->leader_id) {
        raft_leader_gone(q, 0);
        q->deadline = raft_now(q) + (uint64_t)SL_MIN(rank, 10) * q->election_ns / 10;
    }
    return 0;
}

void raft_on_end_epoch(struct raft *q, struct raft_inbound *in)
{
    const struct kp_end_quorum_epoch_request *m = in->request;
    int16_t refusal = raft_refusal(q, m->cluster_id, RAFT_OURS(m)),
            error = (int16_t)(refusal ? 0 : handle_end(q, m->topics->partitions));
    struct kp_end_quorum_epoch_response_partition_data part = {
        .error_code = error, .leader_id = raft_leader(q), .leader_epoch = q->epoch};
    struct kp_end_quorum_epoch_response_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_end_quorum_epoch_response_node_endpoint leader = {RAFT_LEADER_ENDPOINT(q, in)};
    struct kp_end_quorum_epoch_response out = {.error_code = refusal,
                                               .topics = &topic,
                                               .topics_n = !refusal,
                                               .node_endpoints = &leader,
                                               .node_endpoints_n =
                                                   !refusal && in->call->version >= 1 && part.leader_id >= 0};
    raft_reply(q, in, &out);
}

// ---- sending --------------------------------------------------------------------------------------------------------------
static void on_begun(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_begin_quorum_epoch_response *m = response;
    q->announce_at[p - q->peers] = raft_now(q) + q->fetch_ns / 4;
    if (!m || m->error_code || !RAFT_OURS(m))
        return;
    const struct kp_begin_quorum_epoch_response_partition_data *part = m->topics->partitions;
    struct raft_address hint = RAFT_HINT(m, part->leader_id);
    (void)raft_observe(q, part->leader_epoch, part->leader_id, &hint);
}

static void send_begin(struct raft *q, struct raft_peer *p, const struct raft_key *voter)
{
    struct kp_begin_quorum_epoch_request_partition_data part = {
        .voter_directory_id = voter->dir, .leader_id = q->leader_id, .leader_epoch = q->epoch};
    struct kp_begin_quorum_epoch_request_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_begin_quorum_epoch_request_leader_endpoint own[VOTER_ENDPOINTS_MAX];
    struct kp_begin_quorum_epoch_request m = {.cluster_id = kp_str_of(q->cluster_id),
                                              .voter_id = voter->id,
                                              .topics = &topic,
                                              .topics_n = 1,
                                              .leader_endpoints = own,
                                              .leader_endpoints_n = VOTER_PUT_ENDPOINTS(&q->self, own)};
    raft_peer_send(p, KEY_BEGIN_QUORUM_EPOCH, &m, on_begun);
}

// A resigned leader holds no election, so `ballots` records which voters it has tried to notify.
static void on_ended(struct raft *q, struct raft_peer *p, const void *response)
{
    q->ballots[p - q->peers] = response ? BALLOT_YES : BALLOT_SILENT;
}

// Names the voters with the longest logs first.
static void send_end(struct raft *q, struct raft_peer *p)
{
    const struct voter_set *s = voters_now(q);
    struct kp_end_quorum_epoch_request_replica_info best[RAFT_VOTERS_MAX];
    struct raft_key order[RAFT_VOTERS_MAX];
    int32_t ids[RAFT_VOTERS_MAX], n = 0;
    for (const struct voter *v = s->v; v < s->v + s->n; v++) {
        if (v->key.id == q->self.key.id)
            continue;
        int32_t at = n++;
        for (; at && raft_voter_end(q, order[at - 1]) < raft_voter_end(q, v->key); at--)
            order[at] = order[at - 1];
        order[at] = v->key;
    }
    for (int32_t i = 0; i < n; i++) {
        ids[i] = order[i].id;
        best[i] = (struct kp_end_quorum_epoch_request_replica_info){order[i].id, order[i].dir};
    }
    struct kp_end_quorum_epoch_request_partition_data part = {.leader_id = q->leader_id,
                                                              .leader_epoch = q->epoch,
                                                              .preferred_successors = ids,
                                                              .preferred_successors_n = n,
                                                              .preferred_candidates = best,
                                                              .preferred_candidates_n = n};
    struct kp_end_quorum_epoch_request_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_end_quorum_epoch_request_leader_endpoint own[VOTER_ENDPOINTS_MAX];
    struct kp_end_quorum_epoch_request m = {.cluster_id = kp_str_of(q->cluster_id),
                                            .topics = &topic,
                                            .topics_n = 1,
                                            .leader_endpoints = own,
                                            .leader_endpoints_n = VOTER_PUT_ENDPOINTS(&q->self, own)};
    raft_peer_send(p, KEY_END_QUORUM_EPOCH, &m, on_ended);
}

bool raft_announced(const struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    for (uint32_t i = 0; i < s->n; i++)
        if (s->v[i].key.id != q->self.key.id && q->ballots[i] == BALLOT_OPEN)
            return false;
    return true;
}

void raft_announce_step(struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    for (uint32_t i = 0; i < s->n && (q->role == ROLE_LEADER || q->role == ROLE_RESIGNED); i++) {
        const struct raft_key *voter = &s->v[i].key;
        if (voter->id == q->self.key.id)
            continue;
        const struct raft_replica *r = raft_replica_find(q, voter);
        struct raft_address to = voters_route(q, i);
        if (q->role == ROLE_RESIGNED) {
            if (q->ballots[i] == BALLOT_OPEN && raft_peer_ready(q, &q->peers[i], voter->id, &to, on_ended))
                send_end(q, &q->peers[i]);
        } else if (raft_due(q, SL_MAX(q->announce_at[i], r ? r->fetched_at + q->fetch_ns / 2 : 0)) &&
                   raft_peer_ready(q, &q->peers[i], voter->id, &to, on_begun)) {
            send_begin(q, &q->peers[i], voter);
        }
    }
}
