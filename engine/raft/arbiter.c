// This file runs the quorum with an *arbiter*: a register in ZooKeeper that changes only by compare-and-set (arbiter.h). It holds the
// *ruling*: the leader, its epoch, and the *members*, which are the voters that have everything committed. There are no majorities. A
// commit and an election need every voter, and the ruling decides who may go on without some of them.
//
// Normally the leader keeps the ruling up to date. The members are always among the voters, so no leader commits without them:
//   - A node enters the voter set first, and the ruling when that change is committed.
//   - A silent node leaves the ruling first, and the voter set only when the arbiter has acknowledged that write.
//
// If the leader is gone, a member takes over by writing a ruling with a higher epoch. From then on it no longer fetches from the old
// leader, which can neither commit without it nor remove it from the ruling.
//
// A write that fails, or whose response is lost, decides nothing: the leader tries again, and a candidate gives up. A register that was
// wiped may have held a newer ruling. So only a leader fills it, and only after every voter has acknowledged a record that was appended
// after the register was seen empty.
#include "engine/raft/raft_private.h"

static bool is_member(const struct raft_ruling *r, const struct raft_key *node)
{
    for (uint32_t i = 0; i < r->members_n; i++)
        if (raft_key_fits(&r->members[i], node))
            return true;
    return false;
}

static void write_ruling(struct raft *q, struct raft_ruling *r, int64_t version)
{
    if (SL_CANARY(ZK_EPOCH_RESTARTS))
        r->epoch = 0;
    q->ruling.writing = true;
    q->ruling.role_generation = q->role_generation;
    q->o.arbiter->result = -EINPROGRESS;
    q->o.arbiter->write(q->o.arbiter, r, version);
}

// The new ruling keeps those members that have responded to the pre-vote.
bool raft_arbiter_take_over(struct raft *q)
{
    if (!q->o.arbiter || q->ruling.writing)
        return false;
    const struct voter_set *s = voters_now(q);
    struct raft_view view = q->o.arbiter->view;
    if (SL_CANARY(ZK_EMPTY_WINS) && !view.exists)
        view = (struct raft_view){
            view.known, true, view.version, {.members = {q->self.key}, .members_n = 1}, -1};
    if (!view.known || !view.exists || !is_member(&view.ruling, &q->self.key) ||
        view.ruling.epoch == INT32_MAX)
        return false;
    struct raft_ruling r = {.epoch = SL_MAX(q->epoch, view.ruling.epoch) + 1, .leader = q->self.key.id};
    uint32_t agreed = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        agreed += q->ballots[i] == BALLOT_YES;
        if (q->ballots[i] >= BALLOT_NO && is_member(&view.ruling, &s->v[i].key)) {
            q->ruling.next.v[r.members_n] = s->v[i];
            r.members[r.members_n++] = s->v[i].key;
        }
    }
    q->ruling.next.n = r.members_n;
    // A take-over is always safe, but a node that is merely cut off must not unseat a leader that serves the others. So it needs
    // evidence that the leader is gone, or the agreement of a majority.
    bool vacant =
        view.seated < 0 || view.seated == q->self.key.id || (q->leader_gone && view.ruling.epoch <= q->epoch);
    if (!vacant && agreed <= s->n / 2)
        return false;
    raft_become(q, ROLE_CANDIDATE, r.epoch, -1);
    q->ruling.taking = true;
    if (!q->status.failed)
        write_ruling(q, &r, view.version);
    return true;
}

// Handles the result of a write to the arbiter. `done` is true if the write was acknowledged.
static void on_written(struct raft *q, bool done)
{
    q->ruling.writing = false;
    q->ruling.retry_at = raft_now(q) + q->backoff_ns * (done ? 1 : 5);
    if (q->ruling.role_generation != q->role_generation)
        return;
    if (q->ruling.taking && done)
        raft_lead(q, &q->ruling.next);
    else if (q->ruling.taking)
        raft_become(q, ROLE_UNATTACHED, q->epoch, -1);
    else if (done && q->ruling.next.n < voters_now(q)->n)
        raft_append_voters(q, &q->ruling.next);
}

// A deliberate bug for the simulator (canary zk-loss-is-no): takes a lost response for a refusal, and goes on with the members last seen.
static void take_back(struct raft *q, const struct raft_view *view)
{
    const struct voter_set *s = voters_now(q);
    struct voter_set *next = &q->ruling.next;
    next->n = 0;
    for (const struct voter *v = s->v; v < s->v + s->n; v++)
        if (!view->exists || v->key.id == q->self.key.id || is_member(&view->ruling, &v->key))
            next->v[next->n++] = *v;
    on_written(q, !q->ruling.taking);
}

// Whether the leader may fill the empty register with that version. The first call appends a record, and the result is true once every
// voter has it. That proves that no voter follows a later leader.
static bool absence_proven(struct raft *q, int64_t version)
{
    if (q->ruling.proof_generation != q->role_generation || q->ruling.absence != version) {
        q->ruling.proof_generation = q->role_generation;
        q->ruling.absence = version;
        raft_append_voters(q, voters_now(q));
        q->ruling.proof_end = q->log.end;
    }
    return raft_established(q) && q->log.committed >= q->ruling.proof_end;
}

// Whether the voter with that index has a session at the arbiter, and its port is not known to be closed.
static bool is_running(const struct raft *q, uint32_t voter)
{
    const struct raft_arbiter *a = q->o.arbiter;
    const struct raft_peer *p = &q->peers[voter];
    for (uint32_t i = 0; i < a->nodes_n; i++)
        if (a->nodes[i].id == voters_now(q)->v[voter].key.id)
            return p->busy || p->rc != -ECONNREFUSED; // a killed process's session outlasts it
    return false;
}

// Returns how long a voter may be silent before it is dropped, in ns. If a majority is silent but still runs, this node is more likely
// the one that is cut off. The others then get the time for two rounds of pre-votes, to take over. Voters fall silent up to one long
// poll apart, so they count as silent after half the fetch timeout.
static uint64_t patience(const struct raft *q, const struct raft_view *view)
{
    const struct voter_set *s = voters_now(q);
    uint32_t silent = 0;
    for (uint32_t i = 0; i < s->n; i++)
        silent += raft_now(q) >= raft_heard_at(q, &s->v[i].key) + q->fetch_ns / 2 && is_running(q, i) &&
                  view->exists && is_member(&view->ruling, &s->v[i].key);
    return silent > s->n / 2 && !SL_CANARY(ZK_DROPS_MAJORITY) ? 2 * q->fetch_ns + 6 * q->election_ns
                                                              : q->fetch_ns;
}

// The leader writes a new ruling if the present one is out of date: it drops silent voters, and adds new ones once they are committed.
static void keep_ruling(struct raft *q, const struct raft_view *view)
{
    const struct voter_set *s = voters_now(q);
    struct voter_set *next = &q->ruling.next;
    struct raft_ruling r = {.epoch = q->epoch, .leader = q->self.key.id};
    bool all_whole = raft_established(q) && voters_committed(q);
    bool same = view->exists && view->ruling.epoch == r.epoch && view->seated == r.leader;
    uint64_t allowed = patience(q, view);
    next->n = 0;
    for (const struct voter *v = s->v; v < s->v + s->n; v++) {
        bool member = view->exists && is_member(&view->ruling, &v->key);
        if (raft_due(q, raft_heard_at(q, &v->key) + allowed))
            continue;
        next->v[next->n++] = *v;
        if (member || all_whole || v->key.id == r.leader) {
            r.members[r.members_n++] = v->key;
            same &= member;
        }
    }
    if (!same || r.members_n != view->ruling.members_n || next->n < s->n)
        write_ruling(q, &r, view->version);
}

bool raft_arbiter_explain(const struct raft *q)
{
    const struct raft_view *view = q->o.arbiter ? &q->o.arbiter->view : NULL;
    char ids[RAFT_VOTERS_MAX * 12 + 1] = "";
    if (!view || !view->known || !view->exists || is_member(&view->ruling, &q->self.key))
        return false;
    for (uint32_t i = 0, n = 0; i < view->ruling.members_n; i++)
        n += (uint32_t)snprintf(ids + n, sizeof(ids) - n, "%s%d", i ? "," : "", view->ruling.members[i].id);
    sl_log(SL_WARN, "quorum",
           "the metadata log has no leader; only brokers [%s] ran last and have all metadata: start one of "
           "them. If their disks are lost, see \"With ZooKeeper\" in docs/CLUSTER.md",
           ids);
    return true;
}

void raft_arbiter_step(struct raft *q)
{
    const struct raft_arbiter *a = q->o.arbiter;
    if (!a)
        return;
    if (SL_CANARY(ZK_LOSS_IS_NO) && q->ruling.writing && a->result == -ECONNRESET)
        take_back(q, &a->view);
    if (q->ruling.writing && a->result != -EINPROGRESS)
        on_written(q, !a->result || (SL_CANARY(ZK_LOSS_DECIDES) && a->result == -ECONNRESET));
    // A copy, because the view may change while this fiber waits for the disk.
    struct raft_view view = a->view;
    if (q->ruling.writing || !view.known)
        return;
    if (view.exists && view.ruling.epoch > q->epoch)
        (void)raft_observe(q, view.ruling.epoch, view.ruling.leader, NULL);
    if (raft_leader(q) == q->self.key.id && !q->leaving && raft_due(q, q->ruling.retry_at) &&
        (view.exists || absence_proven(q, view.version)))
        keep_ruling(q, &view);
}
