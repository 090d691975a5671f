// `sluice recover-quorum`: recovers a metadata quorum that has lost its majority. It appends one control batch to a stopped
// controller's log, which names that survivor as the only voter, and marks the whole log committed. A crash leaves all of that or nothing.
//
// Other nodes may hold records that the survivor lacks, and may come back. So the batch's epoch leaps far ahead of any that they can
// reach. The leap shows them what has happened, even after the batch itself has gone into a snapshot. A node whose log ends before the
// leap does not stand for election, and follows only if its log is a prefix of the leader's. Otherwise it stops (follow.c).
//
// None of this is for a quorum with an *arbiter*: ZooKeeper, which then decides who leads in place of a majority (arbiter.h).
#include "engine/raft/recover.h"

#include "engine/raft/raft_private.h"

bool raft_leapt_since(const struct raft *q, int32_t epoch)
{
    return q->log.end && q->epoch - epoch >= RAFT_RECOVERY_LEAP / 2;
}

int32_t raft_last_epoch(const struct raft *q)
{
    return rlog_end(&q->log).epoch;
}

bool raft_is_only_voter(const struct raft *q)
{
    return voters_only_self(q) && !q->rejoin.lost && !raft_leapt_since(q, raft_last_epoch(q));
}

int raft_recover(struct raft *q)
{
    SL_ASSERT(!q->fiber && q->controller && q->log.end && !q->o.arbiter);
    if (q->epoch > INT32_MAX - 2 * RAFT_RECOVERY_LEAP)
        return -ERANGE;
    struct voter_set alone = {.n = 1, .v = {q->self}};
    struct record_voter self = {.id = q->self.key.id};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *batch = NULL;
    size_t n = 0;
    int64_t now = reactor_wall_ms(q->r);
    o.base_offset = q->log.end;
    o.leader_epoch = q->epoch + RAFT_RECOVERY_LEAP;
    o.control = true;
    int rc = batch_builder_leader_change(&q->builder, now, self.id, &self, 1, &self, 1);
    rc = rc ? rc : voters_put(&q->builder, now, &alone, !q->sets_n);
    rc = rc ? rc : batch_builder_finish(&q->builder, &o, NULL, &batch, &n);
    if (rc)
        return rc;
    // One write of sluice.tail stores both the new end and the high watermark. The next start finds the epoch in the log, so
    // quorum-state needs no change.
    q->log.committed = q->log.end + q->builder.count;
    rc = rlog_append(&q->log, batch, n);
    return rc ? rc : raft_rejoin_end(q, RAFT_LOST_VOTES | RAFT_LOST_RECORDS);
}

void raft_close(struct raft *q)
{
    (void)rlog_close(&q->log);
    raft_destroy(q);
}
