// The leader handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (KIP-853). It checks the request and appends the new voter set.
// An addition or removal normally gets its response when that set is committed, and an update of the endpoints at once.
//
// One voter changes at a time, and only when the previous change and a record of this epoch are committed. Then every old majority
// shares a voter with every new one. A node is added only when it has caught up, and removed only if a majority of the rest is running.
//
// An addition or removal that is not possible yet stays pending, and its handler runs again in each step of the quorum's fiber. It ends
// with REQUEST_TIMED_OUT, or with NOT_LEADER_OR_FOLLOWER if the leadership is lost. The change may still be committed after either.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority, and a commit needs every voter (arbiter.h).
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "proto/gen/add_raft_voter_request.h"
#include "proto/gen/add_raft_voter_response.h"
#include "proto/gen/remove_raft_voter_request.h"
#include "proto/gen/remove_raft_voter_response.h"
#include "proto/gen/update_raft_voter_request.h"
#include "proto/gen/update_raft_voter_response.h"

enum { WAIT_MAX_MS = 60000 };

struct outcome {
    int16_t error;    // REQUEST_TIMED_OUT means "not yet", and is sent only when the request's time is over
    const char *text; // the response's error message; may be NULL
};

// Returns Kafka's message for a wrong cluster id, as a standalone broker does.
static const char *other_cluster(const struct raft *q, struct raft_inbound *in, struct kp_str cluster_id)
{
    char text[256];
    snprintf(text, sizeof(text), "The given id \"%.*s\" doesn't match the cluster id \"%s\"",
             SL_MIN(cluster_id.n, 128), cluster_id.p, q->cluster_id);
    const char *copy = arena_strndup(&in->arena, text, strlen(text));
    return copy ? copy : "The given id doesn't match the cluster id";
}

// The checks that all three requests share. `invalid` is the message for a key without a node id or a directory id.
static struct outcome may_change(const struct raft *q, struct kp_str cluster_id, const struct raft_key *key,
                                 const char *invalid)
{
    if (raft_refusal(q, cluster_id, true))
        return (struct outcome){.error = KERR_INCONSISTENT_CLUSTER_ID};
    if (q->role != ROLE_LEADER || q->leaving)
        return (struct outcome){KERR_NOT_LEADER_OR_FOLLOWER, "This node does not lead the quorum."};
    if (key->id < 0 || sl_uuid_is_zero(&key->dir))
        return (struct outcome){KERR_INVALID_REQUEST, invalid};
    if (!q->sets_n)
        return (struct outcome){KERR_UNSUPPORTED_VERSION,
                                "The voters of this quorum are fixed: its kraft.version is 0."};
    if (!raft_established(q) || !voters_committed(q) || q->ruling.writing)
        return (struct outcome){KERR_REQUEST_TIMED_OUT,
                                "The last change of the quorum is not committed yet."};
    return (struct outcome){0};
}

static struct outcome await_commit(const struct raft *q, const struct raft_inbound *in)
{
    if (q->epoch == in->commit_epoch && q->log.committed >= in->commit_end)
        return (struct outcome){0};
    if (q->epoch != in->commit_epoch || q->role != ROLE_LEADER)
        return (struct outcome){KERR_NOT_LEADER_OR_FOLLOWER,
                                "The leader changed before the change was committed."};
    return (struct outcome){KERR_REQUEST_TIMED_OUT, "The change is not committed yet."};
}

static struct outcome propose(struct raft *q, struct raft_inbound *in, const struct voter_set *s)
{
    raft_append_voters(q, s);
    in->commit_epoch = q->epoch;
    in->commit_end = q->log.end;
    return await_commit(q, in);
}

// Whether the request stays pending: its outcome is "not yet", and it arrived less than `ns` ago.
static bool waits(struct raft *q, const struct raft_inbound *in, struct outcome o, uint64_t ns)
{
    return o.error == KERR_REQUEST_TIMED_OUT && !raft_due(q, in->since + ns);
}

static bool is_reachable(const struct raft *q, const struct voter *v)
{
    return v->address.port && !strcmp(v->listener, q->self.listener);
}

static struct outcome add(struct raft *q, struct raft_inbound *in, const struct kp_add_raft_voter_request *m)
{
    struct voter_set s = *voters_now(q);
    struct voter v = {.key = {m->voter_id, m->voter_directory_id}};
    struct outcome o = may_change(q, m->cluster_id, &v.key, "Add voter request didn't include a valid voter");
    if (o.error == KERR_INCONSISTENT_CLUSTER_ID)
        o.text = other_cluster(q, in, m->cluster_id);
    if (o.error)
        return o;
    VOTER_TAKE_ENDPOINTS(&v, q->self.listener, m->listeners, m->listeners_n);
    if (!is_reachable(q, &v))
        return (struct outcome){
            KERR_INVALID_REQUEST,
            "The voter has no address under the name of the leader's controller listener."};
    if (voters_by_id(&s, v.key.id))
        return (struct outcome){KERR_DUPLICATE_VOTER, "A voter has this node id already."};
    if (s.n == RAFT_VOTERS_MAX)
        return (struct outcome){KERR_INVALID_REQUEST, "A quorum has at most 16 voters."};
    const struct raft_replica *r = raft_replica_find(q, &v.key);
    if (!r || !r->caught_up_at || raft_now(q) > r->caught_up_at + q->fetch_ns / 2)
        return (struct outcome){KERR_REQUEST_TIMED_OUT,
                                "No node with this id and directory id has caught up with the leader."};
    s.v[s.n++] = v;
    o = propose(q, in, &s);
    return m->ack_when_committed ? o : (struct outcome){0};
}

void raft_on_add_voter(struct raft *q, struct raft_inbound *in)
{
    const struct kp_add_raft_voter_request *m = in->request;
    struct outcome o = in->commit_end ? await_commit(q, in) : add(q, in, m);
    if (!waits(q, in, o, (uint64_t)SL_MIN(SL_MAX(m->timeout_ms, 0), WAIT_MAX_MS) * MS))
        raft_reply(
            q, in,
            &(struct kp_add_raft_voter_response){.error_code = o.error, .error_message = kp_str_of(o.text)});
}

// Whether a voter is running and has caught up. One that never has may be unable to vote (rejoin.c), so the quorum must not come to
// depend on it.
static bool can_vote(const struct raft *q, const struct raft_key *voter)
{
    const struct raft_replica *r = raft_replica_find(q, voter);
    return voter->id == q->self.key.id ||
           (r && r->end > 0 && r->caught_up_at && raft_now(q) < r->fetched_at + q->fetch_ns);
}

static struct outcome remove_voter(struct raft *q, struct raft_inbound *in,
                                   const struct kp_remove_raft_voter_request *m)
{
    struct voter_set s = *voters_now(q);
    struct raft_key key = {m->voter_id, m->voter_directory_id};
    struct outcome o =
        may_change(q, m->cluster_id, &key, "Remove voter request didn't include a valid voter");
    uint32_t fetching = 0;
    if (o.error == KERR_INCONSISTENT_CLUSTER_ID)
        o.text = other_cluster(q, in, m->cluster_id);
    if (o.error)
        return o;
    if (q->o.arbiter)
        return (struct outcome){KERR_INVALID_REQUEST,
                                "With ZooKeeper a broker leaves the quorum by stopping."};
    if (!voters_have(&s, &key) || s.n == 1)
        return (struct outcome){KERR_VOTER_NOT_FOUND,
                                "No voter has this id and directory id, or it is the last one."};
    voters_remove(&s, key.id);
    for (uint32_t i = 0; i < s.n; i++)
        fetching += can_vote(q, &s.v[i].key);
    if (fetching <= s.n / 2)
        return (struct outcome){KERR_REQUEST_TIMED_OUT,
                                "Without this voter, the running voters would not be a majority."};
    return propose(q, in, &s);
}

void raft_on_remove_voter(struct raft *q, struct raft_inbound *in)
{
    struct outcome o = in->commit_end ? await_commit(q, in) : remove_voter(q, in, in->request);
    if (!waits(q, in, o, q->request_ns))
        raft_reply(q, in,
                   &(struct kp_remove_raft_voter_response){.error_code = o.error,
                                                           .error_message = kp_str_of(o.text)});
}

// In a static quorum (kraft.version 0), UpdateRaftVoter only reports the voter's directory id, endpoints and versions for upgrade.c.
static int16_t take_report(struct raft *q, const struct kp_update_raft_voter_request *m,
                           const struct voter *v)
{
    int16_t max = m->kraft_version_feature.max_supported_version;
    if (m->kraft_version_feature.min_supported_version != 0 || max < 0)
        return KERR_INVALID_REQUEST;
    return raft_take_report(q, v, max >= 1);
}

static int16_t update(struct raft *q, const struct kp_update_raft_voter_request *m)
{
    struct voter_set s = *voters_now(q);
    struct voter reported = {.key = {m->voter_id, m->voter_directory_id}};
    int16_t error = may_change(q, m->cluster_id, &reported.key, NULL).error;
    if (error != KERR_INCONSISTENT_CLUSTER_ID && m->current_leader_epoch != q->epoch)
        return m->current_leader_epoch < q->epoch ? KERR_FENCED_LEADER_EPOCH : KERR_UNKNOWN_LEADER_EPOCH;
    if (error && error != KERR_UNSUPPORTED_VERSION)
        return error;
    VOTER_TAKE_ENDPOINTS(&reported, q->self.listener, m->listeners, m->listeners_n);
    if (!is_reachable(q, &reported))
        return KERR_INVALID_REQUEST;
    if (!q->sets_n)
        return take_report(q, m, &reported);
    if (!voters_have(&s, &reported.key))
        return KERR_VOTER_NOT_FOUND;
    struct voter *v = &s.v[voters_by_id(&s, reported.key.id) - s.v];
    if (!voter_endpoints_eq(v, &reported)) {
        reported.key = v->key;
        *v = reported;
        raft_append_voters(q, &s);
    }
    return 0;
}

void raft_on_update_voter(struct raft *q, struct raft_inbound *in)
{
    struct kp_update_raft_voter_response out;
    kp_update_raft_voter_response_init(&out);
    out.error_code = update(q, in->request);
    out.current_leader.leader_id = raft_leader(q);
    out.current_leader.leader_epoch = q->epoch;
    if (raft_leader(q) >= 0) {
        out.current_leader.host = kp_str_of(raft_leader_address_for(q, in)->host);
        out.current_leader.port = raft_leader_address_for(q, in)->port;
    }
    raft_reply(q, in, &out);
}
