// This file makes a controller a voter of the metadata quorum, by forming a new cluster or by joining one.
//
// Forming. An empty directory may be new, or may replace one that has voted and acknowledged records. So an empty node only fetches
// from the nodes of controller.quorum.voters, and each such fetch shows its directory id and that it is empty. When the voter with the
// lowest id is empty and has seen that all the others are too, nothing can be lost. It then stands for election, with their directory
// ids as the voter set.
//
// Joining. A node that finds a leader follows it. When it has caught up, it sends AddRaftVoter for itself, if the configuration lists it
// as a voter or enables auto-join, or if ZooKeeper is the arbiter and there are fewer than five voters. If a voter has its node id on
// another disk, it first checks with DescribeQuorum that this predecessor no longer fetches, and has it removed. A node that is a voter
// already sends UpdateRaftVoter if its endpoints have changed.
//
// A request that fails is repeated after a quarter of the election timeout, until the voter set in the log shows the change.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority (arbiter.h).
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "proto/gen/add_raft_voter_request.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"
#include "proto/gen/add_raft_voter_response.h"
#include "proto/gen/remove_raft_voter_request.h"
#include "proto/gen/remove_raft_voter_response.h"
#include "proto/gen/update_raft_voter_request.h"
#include "proto/gen/update_raft_voter_response.h"

// With an arbiter every voter takes part in every commit; further brokers observe.
enum { ARBITER_VOTERS = 5 };

bool raft_unformed(const struct raft *q)
{
    return q->controller && !q->log.end && !q->rejoin.lost && !q->sets_n && !q->is_static &&
           voters_by_id(&q->named, q->self.key.id);
}

void raft_form_step(struct raft *q)
{
    if (q->is_static || q->role == ROLE_PROSPECTIVE || q->role == ROLE_CANDIDATE)
        return;
    q->unlogged.n = 0;
    if (!raft_unformed(q) || q->role != ROLE_UNATTACHED || q->leaving || q->epoch == INT32_MAX ||
        !raft_due(q, q->join_at))
        return;
    struct voter_set s = q->named;
    uint32_t empty = 0;
    for (uint32_t i = 0; i < s.n; i++) {
        struct raft_key *key = &s.v[i].key;
        const struct raft_replica *r = raft_replica_find(q, key);
        if (key->id < q->self.key.id)
            return;
        empty += key->id == q->self.key.id ||
                 (r && !r->end && !sl_uuid_is_zero(&r->key.dir) && raft_now(q) < r->fetched_at + q->fetch_ns);
        key->dir = r ? r->key.dir : q->self.key.dir;
    }
    if (empty < (SL_CANARY(FORM_BY_MAJORITY) ? s.n / 2 + 1 : s.n))
        return;
    voters_log("forming a new cluster", &s);
    q->unlogged = s;
    q->join_at = raft_now(q) + q->election_ns / 4;
    raft_become(q, ROLE_PROSPECTIVE, q->epoch, q->leader_id);
}

// Only delays the next request and logs a refusal. Whether a request has worked is read from the voter set in the log.
static void on_asked(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_add_raft_voter_response *m = p->call.api == KEY_ADD_RAFT_VOTER ? response : NULL;
    q->join_at = raft_now(q) + q->election_ns / 4;
    if (m && m->error_code && m->error_code != KERR_REQUEST_TIMED_OUT &&
        m->error_code != KERR_NOT_LEADER_OR_FOLLOWER)
        SL_LOG_EVERY(10000, SL_WARN, "quorum", "node %d does not make this node a voter: %s %.*s",
                     q->leader_id, kerr_name(m->error_code), SL_MAX(m->error_message.n, 0),
                     m->error_message.n > 0 ? m->error_message.p : "");
}

// Finds out whether the voter with this node's id still fetches. A second process that was given a voter's id by mistake must not have
// that voter removed. The newest timestamp in the response stands for the leader's clock.
static void on_described(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_describe_quorum_response *m = response;
    int64_t now = 0, fetched = 0;
    on_asked(q, p, NULL);
    if (!m || m->error_code || !RAFT_OURS(m) || m->topics->partitions->error_code)
        return;
    for (int32_t i = 0; i < m->topics->partitions->current_voters_n; i++) {
        const struct kp_describe_quorum_response_replica_state *v = &m->topics->partitions->current_voters[i];
        now = SL_MAX(now, v->last_fetch_timestamp);
        if (v->replica_id == q->self.key.id)
            fetched = SL_MAX(v->last_fetch_timestamp, 0);
    }
    q->predecessor_silent = now - fetched > (int64_t)(q->fetch_ns / MS);
    if (!q->predecessor_silent && raft_now(q) > q->role_since + 2 * q->fetch_ns)
        SL_LOG_EVERY(10000, SL_WARN, "quorum", "another running controller has node.id=%d", q->self.key.id);
}

// After a removal the quorum is one voter short, so the addition follows without a pause.
static void on_removed(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_remove_raft_voter_response *m = response;
    if (!m || m->error_code)
        on_asked(q, p, NULL);
}

// Takes the next step in removing `old`, the voter with this node's id on another disk.
static void replace(struct raft *q, const struct raft_key *old)
{
    struct kp_describe_quorum_request_partition_data part = {0};
    struct kp_describe_quorum_request_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_remove_raft_voter_request m = {
        .cluster_id = kp_str_of(q->cluster_id), .voter_id = old->id, .voter_directory_id = old->dir};
    if (q->predecessor_silent)
        raft_peer_send(&q->joiner, KEY_REMOVE_RAFT_VOTER, &m, on_removed);
    else if (raft_due(q, q->role_since + q->fetch_ns / 2)) // a new leader has heard nobody yet
        raft_peer_send(&q->joiner, KEY_DESCRIBE_QUORUM, &(struct kp_describe_quorum_request){&topic, 1},
                       on_described);
    q->predecessor_silent = false;
}

static void ask_to_add(struct raft *q)
{
    struct kp_add_raft_voter_request_listener own[VOTER_ENDPOINTS_MAX];
    struct kp_add_raft_voter_request m = {.cluster_id = kp_str_of(q->cluster_id),
                                          .timeout_ms = (int32_t)(q->request_ns / 2 / MS),
                                          .voter_id = q->self.key.id,
                                          .voter_directory_id = q->self.key.dir,
                                          .listeners = own,
                                          .listeners_n = VOTER_PUT_ENDPOINTS(&q->self, own),
                                          .ack_when_committed = true};
    raft_peer_send(&q->joiner, KEY_ADD_RAFT_VOTER, &m, on_asked);
}

void raft_send_update(struct raft *q, raft_answer_fn *fn)
{
    struct kp_update_raft_voter_request_listener own[VOTER_ENDPOINTS_MAX];
    struct kp_update_raft_voter_request m = {.cluster_id = kp_str_of(q->cluster_id),
                                             .current_leader_epoch = q->epoch,
                                             .voter_id = q->self.key.id,
                                             .voter_directory_id = q->self.key.dir,
                                             .listeners = own,
                                             .listeners_n = VOTER_PUT_ENDPOINTS(&q->self, own),
                                             .kraft_version_feature.max_supported_version = 1};
    raft_peer_send(&q->joiner, KEY_UPDATE_RAFT_VOTER, &m, fn);
}

static void on_updated(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_update_raft_voter_response *m = response;
    on_asked(q, p, NULL);
    if (m && (!m->error_code || m->error_code == KERR_INVALID_REQUEST))
        q->updated_in = q->role_generation;
}

// Whether this node's entry in the voter set is out of date. A difference only in listener names or further listeners is reported to
// each leader only once: a leader of release 0.8 or earlier keeps just the address, and a leader whose own listener this node lacks
// refuses the update.
static bool needs_update(const struct raft *q, const struct voter *logged)
{
    return !raft_address_eq(&logged->address, &q->self.address) ||
           (q->updated_in != q->role_generation && !voter_endpoints_eq(logged, &q->self));
}

// Without an arbiter (ZooKeeper) a process joins only once, so a voter that an operator removes stays out until it restarts.
static bool wants_to_join(const struct raft *q)
{
    if (q->o.arbiter)
        return voters_now(q)->n < ARBITER_VOTERS && !voters_by_id(voters_now(q), q->self.key.id);
    return !q->joined && (voters_by_id(&q->named, q->self.key.id) ||
                          cfg_bool(q->o.cfg, CFG_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE));
}

// An empty log has no voter set yet. A node that has caught up without finding one belongs to a static quorum, which nobody joins.
bool raft_is_joining(const struct raft *q)
{
    bool dynamic = q->sets_n || (!q->is_static && !q->status.caught_up);
    return q->controller && dynamic && !q->o.arbiter && !voters_have(voters_now(q), &q->self.key) &&
           wants_to_join(q);
}

void raft_join_step(struct raft *q)
{
    if (!q->heard || q->leaving || q->leader_committed <= 0 || q->log.end < q->leader_committed)
        return;
    // The whole committed log has no voter set, so the quorum is static (kraft.version 0), and the configuration names its voters.
    if (!q->sets_n && !q->is_static && q->named.n && q->named.v[0].key.id >= 0) {
        q->is_static = q->static_dir = true;
        q->unlogged = q->named;
        raft_state_store(q);
    }
    if (!q->sets_n || !q->controller || !voters_committed(q) || q->rejoin.lost)
        return;
    const struct voter *v = voters_by_id(voters_now(q), q->self.key.id);
    bool is_voter = v && raft_key_fits(&v->key, &q->self.key);
    q->joined |= is_voter;
    if (is_voter ? !needs_update(q, v) : !wants_to_join(q))
        return;
    if (!raft_due(q, q->join_at) ||
        !raft_peer_ready(q, &q->joiner, q->leader_id, &q->leader_address, on_asked))
        return;
    if (is_voter)
        raft_send_update(q, on_updated);
    else if (v)
        replace(q, &v->key);
    else
        ask_to_add(q);
}
