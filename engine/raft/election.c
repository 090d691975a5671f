// Elections of the metadata quorum: responding to Vote requests, and standing for election.
//
//   1. A voter whose deadline passes without word from a leader becomes *prospective*, and asks for pre-votes (KIP-996). They leave the
//      epoch as it is, and nodes that still hear the leader refuse them.
//   2. With a majority of pre-votes it becomes a *candidate*: it raises the epoch, votes for itself, and asks for real votes.
//   3. With a majority of those it becomes the leader (lead.c).
//
// A node votes once in an epoch, only for a log that is at least as new as its own, and stores the vote before it responds. It refuses
// while it has lost metadata (rejoin.c). A round that is lost or times out returns the node to its old leader, or to searching for one,
// and it stands again after a random backoff. If ZooKeeper is the *arbiter*, which decides who leads in place of a majority, a round needs
// all voters, and arbiter.c may take over after a pre-vote that fails.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "proto/gen/vote_request.h"
#include "proto/gen/vote_response.h"

// ---- voting ---------------------------------------------------------------------------------------------------------------
int16_t raft_voter_refusal(const struct raft *q, int32_t sender, int32_t epoch, struct raft_key voter)
{
    if (epoch < q->epoch)
        return KERR_FENCED_LEADER_EPOCH;
    if (sender < 0)
        return KERR_INVALID_REQUEST;
    return voter.id < 0 || raft_key_fits(&voter, &q->self.key) ? 0 : KERR_INVALID_VOTER_KEY;
}

// Decides on a vote or pre-vote, and stores a granted vote. Returns the reason for a refusal, or NULL if it is granted.
static const char *vote(struct raft *q, const struct kp_vote_request_partition_data *p)
{
    struct raft_key candidate = {p->replica_id, p->replica_directory_id};
    struct rlog_point ours = rlog_end(&q->log);
    (void)raft_observe(q, p->replica_epoch, -1, NULL);
    if (!q->controller)
        return "this node is not a controller";
    if (q->rejoin.lost && !SL_CANARY(QUORUM_LOSS_VOTES))
        return "this node has lost metadata, and has not rejoined yet";
    // A request without a directory id may be meant for the disk that this node had before.
    if (sl_uuid_is_zero(&p->voter_directory_id) && !q->is_static)
        return "the request names no directory id";
    if (raft_may_be_emptied(q, (struct rlog_point){p->last_offset, p->last_offset_epoch}))
        return "this node has no metadata, and has not rejoined yet";
    if (p->last_offset_epoch != ours.epoch ? p->last_offset_epoch < ours.epoch : p->last_offset < ours.end)
        return "the candidate's log is behind";
    if (p->pre_vote)
        return q->role == ROLE_LEADER || q->heard ? "the leader is alive" : NULL;
    if (raft_key_fits(&q->voted, &candidate))
        return NULL;
    if (q->voted.id >= 0 || q->leader_id >= 0)
        return q->leader_id >= 0 ? "the epoch has a leader" : "already voted for another candidate";
    raft_vote_for(q, candidate);
    return NULL;
}

static void log_refusal(const struct raft *q, const struct kp_vote_request_partition_data *p, const char *why)
{
#define REFUSAL                                                                                              \
    "%s refused candidate=%d candidate.epoch=%d candidate.log.end=%lld epoch=%d log.end=%lld reason=\"%s\""
    if (p->pre_vote) // pre-votes repeat for as long as the candidate is cut off from the leader
        SL_LOG_EVERY(5000, SL_INFO, "quorum", REFUSAL, "pre-vote", p->replica_id, p->replica_epoch,
                     (long long)p->last_offset, q->epoch, (long long)q->log.end, why);
    else
        sl_log(SL_INFO, "quorum", REFUSAL, "vote", p->replica_id, p->replica_epoch, (long long)p->last_offset,
               q->epoch, (long long)q->log.end, why);
#undef REFUSAL
}

void raft_on_vote(struct raft *q, struct raft_inbound *in)
{
    const struct kp_vote_request *m = in->request;
    struct kp_vote_response_partition_data part = {0};
    struct kp_vote_response_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_vote_response out = {.error_code = raft_refusal(q, m->cluster_id, RAFT_OURS(m)),
                                   .topics = &topic};
    if (out.error_code) {
        raft_reply(q, in, &out);
        return;
    }
    const struct kp_vote_request_partition_data *p = m->topics->partitions;
    if (!p->pre_vote && raft_slow_defers_vote(q, in->since))
        return;
    if (p->last_offset < 0 || p->last_offset_epoch < 0 ||
        p->last_offset_epoch > (int64_t)p->replica_epoch - !p->pre_vote)
        part.error_code = KERR_INVALID_REQUEST;
    else
        part.error_code = raft_voter_refusal(q, p->replica_id, p->replica_epoch,
                                             (struct raft_key){m->voter_id, p->voter_directory_id});
    const char *refused = part.error_code ? kerr_name(part.error_code) : vote(q, p);
    if (refused)
        log_refusal(q, p, refused);
    part.vote_granted = !refused;
    part.leader_id = raft_leader(q);
    part.leader_epoch = q->epoch;
    struct kp_vote_response_node_endpoint leader = {RAFT_LEADER_ENDPOINT(q, in)};
    out.topics_n = 1;
    out.node_endpoints = &leader;
    out.node_endpoints_n = in->call->version >= 1 && part.leader_id >= 0;
    raft_reply(q, in, &out);
}

// ---- standing -------------------------------------------------------------------------------------------------------------
// Records a voter's response. If the voter was not found at that address, the next request tries another (voters_reroute).
static void on_ballot(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_vote_response *m = response;
    uint32_t voter = (uint32_t)(p - q->peers);
    enum ballot *ballot = &q->ballots[voter];
    if (!m || m->error_code || (RAFT_OURS(m) && m->topics->partitions->error_code == KERR_INVALID_VOTER_KEY))
        voters_reroute(q, voter, m || p->rc == -EREMCHG);
    if (!m) { // a voter too old for pre-votes counts as agreeing, so that it is asked for its real vote
        *ballot = p->rc == -EPROTONOSUPPORT && q->role == ROLE_PROSPECTIVE && p->versions[KEY_VOTE] >= 0
                      ? BALLOT_YES
                      : BALLOT_SILENT;
        return;
    }
    *ballot = BALLOT_NO;
    p->failures = 0;
    if (m->error_code || !RAFT_OURS(m)) {
        SL_LOG_EVERY(10000, SL_WARN, "quorum", "%s:%u refuses to vote: %s", p->address.host, p->address.port,
                     kerr_name(m->error_code));
        return;
    }
    const struct kp_vote_response_partition_data *part = m->topics->partitions;
    struct raft_address hint = RAFT_HINT(m, part->leader_id);
    if (!raft_observe(q, part->leader_epoch, part->leader_id, &hint) && !part->error_code &&
        part->vote_granted)
        *ballot = BALLOT_YES;
}

static void ask(struct raft *q, struct raft_peer *p, const struct raft_key *voter)
{
    struct raft_address to = voters_route(q, (uint32_t)(p - q->peers));
    if (!raft_peer_ready(q, p, voter->id, &to, on_ballot))
        return;
    struct kp_vote_request_partition_data part = {.replica_epoch = q->epoch,
                                                  .replica_id = q->self.key.id,
                                                  .replica_directory_id = q->self.key.dir,
                                                  .voter_directory_id = voter->dir,
                                                  .last_offset_epoch = rlog_end(&q->log).epoch,
                                                  .last_offset = q->log.end,
                                                  .pre_vote = q->role == ROLE_PROSPECTIVE};
    struct kp_vote_request_topic_data topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_vote_request m = {
        .cluster_id = kp_str_of(q->cluster_id), .voter_id = voter->id, .topics = &topic, .topics_n = 1};
    raft_peer_send(p, KEY_VOTE, &m, on_ballot);
}

// Ends a round that was not won, and sets a random time for the next.
static void give_up(struct raft *q)
{
    if (q->role == ROLE_PROSPECTIVE && raft_arbiter_take_over(q))
        return;
    bool follow = q->leader_id >= 0 && q->leader_id != q->self.key.id && q->leader_address.port;
    uint64_t most = (uint64_t)cfg_int(q->o.cfg, CFG_CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS) * MS;
    raft_become(q, follow ? ROLE_FOLLOWER : ROLE_UNATTACHED, q->epoch, q->leader_id);
    q->deadline = raft_now(q) + q->election_ns / 10 + raft_random(q, SL_MIN(most, q->election_ns / 2));
}

// Counts the ballots. Goes on to the next role if the round is won, gives up if it is over, and otherwise asks those
// who have not responded.
static void run_round(struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    uint32_t count[BALLOT_YES + 1] = {0};
    for (uint32_t i = 0; i < s->n; i++) {
        if (s->v[i].key.id == q->self.key.id)
            q->ballots[i] = raft_key_fits(&s->v[i].key, &q->self.key) ? BALLOT_YES : BALLOT_NO;
        count[q->ballots[i]]++;
    }
    // A voter that has forgotten its vote relies on no candidacy outlasting this limit (rejoin.c), even if this process was paused.
    bool won =
        count[BALLOT_YES] >= voters_needed(q) && raft_now(q) <= q->role_since + raft_candidacy_limit(q);
    if (won && q->role == ROLE_PROSPECTIVE) {
        raft_become(q, ROLE_CANDIDATE, q->epoch + 1, -1);
    } else if (won) {
        raft_lead(q, NULL);
    } else if (!count[BALLOT_OPEN] || raft_due(q, q->deadline)) {
        if (q->role == ROLE_CANDIDATE)
            q->unanswered = count[BALLOT_NO] ? 0 : q->unanswered + 1;
        give_up(q);
    } else {
        for (uint32_t i = 0; i < s->n; i++)
            if (q->ballots[i] <= BALLOT_SILENT)
                ask(q, &q->peers[i], &s->v[i].key);
    }
}

void raft_election_step(struct raft *q)
{
    if (q->role == ROLE_LEADER || q->ruling.taking)
        return;
    if (q->role == ROLE_PROSPECTIVE || q->role == ROLE_CANDIDATE) {
        if (q->leaving || (q->rejoin.lost && !SL_CANARY(QUORUM_LOSS_STANDS)))
            raft_become(q, ROLE_UNATTACHED, q->epoch, q->leader_id);
        else
            run_round(q);
        return;
    }
    bool stands = raft_may_stand(q);
    if (!(stands && voters_only_self(q) && q->role != ROLE_FOLLOWER) && !raft_due(q, q->deadline))
        return;
    if (stands || q->role != ROLE_UNATTACHED)
        raft_become(q, stands ? ROLE_PROSPECTIVE : ROLE_UNATTACHED, q->epoch, q->leader_id);
}
