// Collects the quorum's figures for monitoring (stats.h). Records and commit times are counted in windows of 30 s, and rates cover the
// current window and the previous one. Everything else is read from the quorum's state when it is asked for. Nothing here takes the
// lock, or influences the quorum.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"

#define WINDOW_NS (30000 * MS)

struct raft_window *raft_window(struct raft *q)
{
    uint64_t number = (raft_now(q) - q->stats.since) / WINDOW_NS;
    if (number != q->stats.window) {
        q->stats.previous = number == q->stats.window + 1 ? q->stats.current : (struct raft_window){0};
        q->stats.current = (struct raft_window){0};
        q->stats.window = number;
    }
    return &q->stats.current;
}

// The time to the commit is measured for one batch at a time; the controller seldom has more in flight.
void raft_count_append(struct raft *q, int64_t from, uint64_t began)
{
    raft_window(q)->appended += (uint64_t)(q->log.end - from);
    if (q->stats.timed_end && from != q->epoch_start)
        return;
    q->stats.timed_end = q->log.end;
    q->stats.timed_since = began;
}

void raft_count_commit(struct raft *q)
{
    if (!q->stats.timed_end || q->log.committed < q->stats.timed_end)
        return;
    struct raft_window *w = raft_window(q);
    w->commits++;
    w->commit_ns += raft_now(q) - q->stats.timed_since;
    q->stats.timed_end = 0;
}

static const char *state_name(const struct raft *q)
{
    return q->role == ROLE_FOLLOWER && !q->status.voter ? "observer" : raft_role_name(q->role);
}

static void take_rates(struct raft *q, struct raft_stats *s)
{
    const struct raft_window *now = raft_window(q), *before = &q->stats.previous;
    uint64_t span = WINDOW_NS + (q->stats.window ? (raft_now(q) - q->stats.since) % WINDOW_NS : 0);
    uint64_t commits = now->commits + before->commits;
    s->append_rate = (double)(now->appended + before->appended) * 1e9 / (double)span;
    s->fetch_rate = (double)(now->fetched + before->fetched) * 1e9 / (double)span;
    s->commit_ms = commits ? (double)(now->commit_ns + before->commit_ns) / 1e6 / (double)commits : 0;
}

static struct raft_voter_lag lag_of(const struct raft *q, const struct raft_key *voter)
{
    const struct raft_replica *r = raft_replica_find(q, voter);
    if (raft_key_fits(voter, &q->self.key))
        return (struct raft_voter_lag){.id = voter->id};
    return (struct raft_voter_lag){.id = voter->id,
                                   .records = q->log.end - (r && r->end > 0 ? r->end : 0),
                                   .ns = raft_now(q) - SL_MAX(r ? r->caught_up_at : 0, q->role_since)};
}

void raft_take_stats(struct raft *q, struct raft_stats *s)
{
    const struct voter_set *voters = voters_now(q);
    *s = (struct raft_stats){.state = state_name(q),
                             .epoch = q->status.epoch,
                             .leader_id = q->role == ROLE_FOLLOWER && !q->heard ? -1 : q->status.leader_id,
                             .voted_id = q->voted.id,
                             .voters = voters->n,
                             .high_watermark = q->status.high_watermark,
                             .end = q->status.end,
                             .read_end = q->status.read_end,
                             .traffic = q->stats.traffic};
    take_rates(q, s);
    for (uint32_t i = 0; s->leader_id == q->self.key.id && i < voters->n; i++)
        s->lags[s->lags_n++] = lag_of(q, &voters->v[i].key);
}
