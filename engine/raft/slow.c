// Detects that the quorum leader's disk is far slower than the other voters'. A leader writes each batch before its followers can fetch
// it, so every decision waits for that disk. docs/internals/slow-nodes.md has the rules.
//
// This node times its own appends, which count as slow from 20 ms on. As leader it also times each follower's *rounds*, from a response
// with records to the fetch that reports them durable. If a majority without the leader is ten times faster, the callback
// raft_options.slow decides whether the leader resigns. It never does if ZooKeeper is the *arbiter*, which decides who leads in place of
// a majority (arbiter.h), since every commit then needs every voter.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"

enum { SLOW_MS = 20, TIMES_OTHERS = 10 };

// Returns the ns that the append under way has taken so far, or 0 if there is none or it is not slow yet.
static uint64_t slow_time(const struct raft *q)
{
    uint64_t ns = q->slow.began ? raft_now(q) - q->slow.began : 0;
    return ns >= SLOW_MS * MS ? ns : 0;
}

int raft_timed_append(struct raft *q, const uint8_t *batches, size_t n)
{
    q->slow.began = raft_now(q);
    int rc = rlog_append(&q->log, batches, n);
    uint64_t ns = slow_time(q);
    q->slow = (struct raft_slow){.last_ns = ns, .total_ns = ns ? q->slow.total_ns + ns : 0};
    return rc;
}

// A follower's fetch has arrived. It completes a round if its offset has advanced.
void raft_slow_fetched(struct raft *q, struct raft_rounds *r, int64_t offset)
{
    if (r->sent_at && offset > r->offset) {
        // A long round fades only gradually: on overloaded disks some rounds are fast by chance.
        r->before_ns = SL_MAX(r->last_ns, r->before_ns / 4 * 3);
        r->last_ns = raft_now(q) - r->sent_at;
        r->count += r->count < 2;
    }
    r->sent_at = 0;
    r->offset = offset;
}

// Whether a follower has the whole log, is fetching, and took at most a tenth of `own_ns` in its rounds. Two rounds count, one on each
// side of this node's last append, because all disks may have become slow, or have recovered, in between.
static bool is_faster(const struct raft *q, const struct raft_replica *r, uint64_t own_ns)
{
    if (!r || r->rounds.count < 2 || r->rounds.offset != q->log.end ||
        raft_now(q) > r->fetched_at + q->fetch_ns / 2)
        return false;
    if (SL_CANARY(QUORUM_SLOW_UNCOMPARED))
        return true;
    return TIMES_OTHERS * SL_MAX(r->rounds.last_ns, r->rounds.before_ns) <= own_ns;
}

static bool majority_is_faster(const struct raft *q, uint64_t own_ns)
{
    const struct voter_set *s = voters_now(q);
    uint32_t faster = 0;
    for (uint32_t i = 0; own_ns && i < s->n; i++)
        faster += is_faster(q, raft_replica_find(q, &s->v[i].key), own_ns);
    if (SL_CANARY(QUORUM_SLOW_WITHOUT_MAJORITY))
        return faster > 0;
    return faster >= voters_needed(q);
}

bool raft_slow_hands_over(struct raft *q)
{
    uint64_t running = slow_time(q), own = SL_MAX(running, q->slow.last_ns);
    if (raft_leader(q) != q->self.key.id || !q->o.slow || q->o.arbiter || !majority_is_faster(q, own))
        return false;
    // The followers were timed only on appends that are complete here. Unless the next append is slow too, all disks may have recovered.
    if (!q->o.slow(q->o.arg, q->slow.total_ns + running, running && majority_is_faster(q, q->slow.last_ns)))
        return false;
    reactor_count(q->r, METRIC_SLOW_CONTROLLER_HAND_OVERS, 1);
    sl_log(SL_WARN, "quorum",
           "metadata log disk is slow, handing over to another controller dir=%s append.ms=%llu", q->log.dir,
           (unsigned long long)(own / MS));
    return true;
}

bool raft_slow_defers_vote(struct raft *q, uint64_t asked_at)
{
    return q->slow.total_ns && !raft_due(q, asked_at + SL_MIN(q->slow.last_ns, q->election_ns / 10));
}
