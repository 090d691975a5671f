// A leader writes each batch before its followers can fetch it, so every decision waits for its disk. This file decides when that disk
// is so much slower than the other voters' that one of them should lead. docs/internals/slow-nodes.md has the rules.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"

enum {
    HISTORY = 4,      // appends before there is a verdict
    USUAL_OVER = 16,  // appends that the usual time is a mean of
    SLOW_MIN_MS = 20, // of a slow append
    TIMES_USUAL = 5,
    TIMES_OTHERS = 10,
    EVIDENCE_MS = 300,  // in consecutive slow appends, without the longest single wait
    CONFIRMED_MS = 100, // the same in all, if the broker has found its disk slow too
    INTERVAL_MS = 60000,
};

static bool is_slow(const struct raft_slow *s, uint64_t ns)
{
    uint64_t usual = SL_CANARY(QUORUM_SLOW_WITHOUT_HISTORY) ? 0 : s->usual_ns;
    return s->samples >= HISTORY && ns >= SL_MAX(SLOW_MIN_MS * MS, TIMES_USUAL * usual);
}

// A tick that comes late shows that the process stood still, which counts as one long wait.
void raft_slow_tick(struct raft *q, uint64_t waiting_since)
{
    struct raft_slow *s = &q->slow;
    if (!s->began)
        return;
    uint64_t since = waiting_since ? SL_MIN(waiting_since, s->ticked_at) : s->ticked_at;
    s->ticked_at = raft_now(q);
    s->longest_ns = SL_MAX(s->longest_ns, s->ticked_at - since);
}

int raft_timed_append(struct raft *q, const uint8_t *batches, size_t n)
{
    struct raft_slow *s = &q->slow;
    s->began = s->ticked_at = raft_now(q);
    int rc = rlog_append(&q->log, batches, n);
    raft_slow_tick(q, 0);
    s->last_ns = raft_now(q) - s->began;
    s->began = 0;
    if (is_slow(s, s->last_ns)) {
        s->total_ns += s->last_ns;
        return rc;
    }
    s->total_ns = s->longest_ns = 0;
    s->samples += s->samples < USUAL_OVER;
    s->usual_ns = (s->usual_ns * (s->samples - 1) + s->last_ns) / s->samples;
    return rc;
}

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

// Two rounds count, one on each side of this node's last append: all disks may have become slow, or have recovered, in between.
static bool majority_is_faster(const struct raft *q, uint64_t own_ns)
{
    const struct voter_set *s = voters_now(q);
    uint32_t faster = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        const struct raft_replica *r = raft_replica_find(q, &s->v[i].key);
        if (!r || r->rounds.count < 2 || r->rounds.offset != q->log.end ||
            raft_now(q) > r->fetched_at + q->fetch_ns / 2)
            continue;
        faster += TIMES_OTHERS * SL_MAX(r->rounds.last_ns, r->rounds.before_ns) <= own_ns ||
                  SL_CANARY(QUORUM_SLOW_UNCOMPARED);
    }
    return faster + SL_CANARY(QUORUM_SLOW_WITHOUT_MAJORITY) >= voters_needed(q);
}

// The time of the append that shows it, or 0. Others can be compared only with a complete one, unless the broker has compared them.
static uint64_t outlier_ns(const struct raft *q)
{
    const struct raft_slow *s = &q->slow;
    uint64_t running = s->began && is_slow(s, raft_now(q) - s->began) ? raft_now(q) - s->began : 0;
    uint64_t longest = SL_CANARY(QUORUM_HICCUP_IS_SLOW) ? 0 : s->longest_ns, own = 0;
    if (s->policy == RAFT_SLOW_CONFIRMED && s->total_ns + running >= CONFIRMED_MS * MS)
        own = SL_MAX(running, s->last_ns);
    else if (running && s->total_ns >= longest + EVIDENCE_MS * MS) // all may have recovered otherwise
        own = s->last_ns;
    return own && majority_is_faster(q, own) ? own : 0;
}

bool raft_slow_hands_over(struct raft *q)
{
    struct raft_slow *s = &q->slow;
    if (raft_leader(q) != q->self.key.id || s->policy == RAFT_SLOW_STAYS || q->o.arbiter ||
        raft_now(q) < s->not_before || SL_CANARY(QUORUM_SLOW_LEADS))
        return false;
    uint64_t own = outlier_ns(q);
    if (!own)
        return false;
    s->not_before = SL_CANARY(QUORUM_SLOW_CIRCLES) ? 0 : raft_now(q) + INTERVAL_MS * MS;
    reactor_count(q->r, METRIC_SLOW_CONTROLLER_HAND_OVERS, 1);
    sl_log(
        SL_WARN, "quorum",
        "metadata log disk is slow, handing over to another controller dir=%s append.ms=%llu usual.ms=%llu",
        q->log.dir, (unsigned long long)(own / MS), (unsigned long long)(s->usual_ns / MS));
    return true;
}

bool raft_slow_defers_vote(struct raft *q, uint64_t asked_at)
{
    return q->slow.total_ns && !raft_due(q, asked_at + SL_MIN(q->slow.last_ns, q->election_ns / 10));
}

void raft_set_slow_policy(struct raft *q, enum raft_slow_policy policy)
{
    q->slow.policy = policy;
}
