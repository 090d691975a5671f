// Raises kraft.version from 0 to 1 (KIP-853), which turns a *static* quorum, whose voters come from the configuration, into one whose
// voters are in the log.
//
// Each static voter reports its directory id and address to each new leader with UpdateRaftVoter, and the leader keeps them in memory.
// When the operator asks for the upgrade, the leader appends KRaftVersion and KRaftVoters in one batch, and waits for its commit. It
// refuses if it lacks a usable report from any voter.
//
// The new set has the nodes of the configuration, so majorities of both overlap. The batch may still be truncated, and candidates
// without it name no directory ids. So a node remains a static voter too, until it knows that the batch is committed.
#include "engine/raft/raft_private.h"

#include "proto/gen/update_raft_voter_response.h"

// ---- every node -----------------------------------------------------------------------------------------------------------
// A quorum that began with a voter set has it in its first batch, or before. So a first set at a later offset that is not committed yet
// comes from an upgrade.
bool raft_log_may_be_static(const struct raft *q)
{
    if (!q->sets_n)
        return true;
    return q->sets[0].offset > 0 && q->sets[0].offset >= q->log.committed &&
           !SL_CANARY(QUORUM_UPGRADE_IS_FINAL);
}

// A leader that cannot take the report is not asked again: Kafka 3.9 and 4.0 respond with UNSUPPORTED_VERSION, and earlier releases
// lack the request. After any other error the report is repeated.
static void on_reported(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_update_raft_voter_response *m = response;
    if (m ? !m->error_code || m->error_code == KERR_UNSUPPORTED_VERSION : p->rc == -EPROTONOSUPPORT)
        q->upgrade.reported_in = q->role_generation;
    else
        q->upgrade.report_at = raft_now(q) + q->election_ns;
}

static bool report_is_due(struct raft *q)
{
    return q->controller && q->is_static && !q->sets_n && voters_by_id(&q->named, q->self.key.id) &&
           q->heard && q->leader_committed > 0 && !q->leaving &&
           q->upgrade.reported_in != q->role_generation && raft_due(q, q->upgrade.report_at);
}

void raft_upgrade_step(struct raft *q)
{
    if (q->static_dir && !raft_log_may_be_static(q)) {
        q->static_dir = q->is_static = false;
        q->unlogged.n = 0;
        raft_state_store(q);
    }
    if (report_is_due(q) && raft_peer_ready(q, &q->joiner, q->leader_id, &q->leader_address, on_reported))
        raft_send_update(q, on_reported);
}

// ---- the leader -----------------------------------------------------------------------------------------------------------
int16_t raft_take_report(struct raft *q, const struct voter *v, bool supports_upgrade)
{
    struct voter_set *able = &q->upgrade.able;
    if (!voters_by_id(voters_now(q), v->key.id))
        return KERR_VOTER_NOT_FOUND;
    voters_remove(able, v->key.id);
    if (supports_upgrade)
        able->v[able->n++] = *v;
    return 0;
}

// Returns the entry for voter `id` in the new set. Returns NULL if the voter has not reported, if other nodes could not reach its
// address, or if it has since fetched with another directory id.
static const struct voter *report_of(const struct raft *q, int32_t id)
{
    if (id == q->self.key.id && voters_list_hides_self(q))
        return NULL;
    const struct voter *v = id == q->self.key.id ? &q->self : voters_by_id(&q->upgrade.able, id);
    const struct raft_replica *last = raft_replica_find(q, &(struct raft_key){.id = id});
    return v && !voters_cannot_reach(q, &v->address) && (!last || raft_key_fits(&last->key, &v->key)) ? v
                                                                                                      : NULL;
}

static int append_upgrade(struct raft *q, bool validate_only, int32_t *unable)
{
    struct voter_set s = *voters_now(q);
    for (uint32_t i = 0; i < s.n; i++) {
        const struct voter *v = report_of(q, s.v[i].key.id);
        if (v) {
            s.v[i] = *v;
        } else if (!SL_CANARY(QUORUM_UPGRADE_UNREPORTED)) {
            *unable = s.v[i].key.id;
            return -EPROTONOSUPPORT;
        }
    }
    if (validate_only)
        return 0;
    sl_log(SL_INFO, "quorum", "raising kraft.version from 0 to 1 offset=%lld", (long long)q->log.end);
    raft_append_voters(q, &s);
    return q->status.failed ? -EPERM : 0;
}

int raft_upgrade(struct raft *q, int32_t epoch, bool validate_only, int32_t *unable)
{
    raft_lock(q);
    int rc = raft_leader(q) == q->self.key.id && q->epoch == epoch ? 0 : -EPERM;
    if (!rc && !q->sets_n)
        rc = append_upgrade(q, validate_only, unable);
    int64_t end = q->log.end;
    raft_unlock(q);
    return rc || validate_only || SL_CANARY(QUORUM_UPGRADE_UNCOMMITTED) ? rc : raft_wait(q, epoch, end);
}
