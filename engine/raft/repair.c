// Repairs corrupt or missing metadata files on a running node. The node keeps its role and needs no other node, because it has the
// whole log in memory: the state of the *reader*, which applies the committed records, and the batches after that (unread.c).
//
// When a read or the scrubber has marked the log as damaged, this file notifies the reader once a second. The reader calls
// raft_snapshot, which writes a snapshot between raft_repair_begin and raft_repair_finish. The latter replaces the segments (rewrite.c)
// and the small files.
//
// If the snapshot cannot be written, or the batches are no longer all in memory, the repair is tried again a second later. A failure in
// raft_repair_finish fails the quorum. A leader resigns if it has other voters and fetches keep meeting the corruption for a fetch
// timeout, or if the reader cannot get to the repair because it has waited six fetch timeouts for a commit.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"

enum {
    RETRY_MS = 1000,          // between two attempts at a repair
    REST_MS = RETRY_MS + 500, // fetches read no files for this long, so a busy reader gets a second chance
    FAILED_READ_MS = 3500,    // allowance for one read of a bad sector
};

bool raft_repair_due(const struct raft *q)
{
    return q->log.damaged && raft_now(q) >= q->repair.retry_at && !SL_CANARY(QUORUM_DAMAGE_STAYS);
}

// Whether the reader has waited too long in raft_wait, where it cannot write a snapshot. In a cluster with ZooKeeper, a
// leader would wait there without limit while ZooKeeper is down.
static bool is_blocked(struct raft *q)
{
    if (!q->log.damaged || list_empty(&q->waiters) || q->repair.committed != q->log.committed)
        q->repair.blocked_since = raft_now(q);
    q->repair.committed = q->log.committed;
    return raft_now(q) > q->repair.blocked_since + 6 * q->fetch_ns;
}

void raft_repair_step(struct raft *q)
{
    // The notification is repeated, because the reader declines while it is inside a metadata transaction.
    if (q->log.damaged && raft_due(q, SL_MAX(q->repair.retry_at, q->repair.remind_at))) {
        q->repair.remind_at = raft_now(q) + RETRY_MS * MS;
        raft_publish(q);
        raft_notify(q);
    }
    if (is_blocked(q) && q->role == ROLE_LEADER && !SL_CANARY(QUORUM_DAMAGED_LEADS))
        raft_step_down(q, "it cannot commit, and has to repair its metadata log");
    if (q->role == ROLE_LEADER && q->repair.unable_since >= q->role_since && !voters_only_self(q) &&
        q->repair.unable_at > q->repair.unable_since + q->fetch_ns && !SL_CANARY(QUORUM_DAMAGED_LEADS))
        raft_step_down(q, "it cannot read its metadata log");
}

void raft_cannot_serve(struct raft *q)
{
    uint64_t now = raft_now(q);
    // A follower that is refused stops fetching from its leader for a while, so a series of failures may have long pauses.
    if (q->repair.unable_since < q->role_since ||
        now > q->repair.unable_at + q->fetch_ns + 2 * q->election_ns + (REST_MS + FAILED_READ_MS) * MS)
        q->repair.unable_since = now;
    q->repair.unable_at = now;
}

// Reading a bad sector holds the lock for seconds, in which more fetches queue up. Without a pause the repair would never get the lock.
bool raft_avoids_disk(const struct raft *q)
{
    return q->log.damaged && raft_now(q) < q->repair.unable_at + REST_MS * MS;
}

// Writes partition.metadata and quorum-state again.
static int write_small_files(struct raft *q)
{
    int rc = rlog_write_partition_metadata(&q->log, &q->bytes);
    if (rc || SL_CANARY(QUORUM_REWRITE_NO_STATE))
        return rc;
    sbuf_reset(&q->stored);
    raft_state_store(q);
    return q->status.failed;
}

bool raft_repair_begin(struct raft *q, int64_t end)
{
    if (!raft_repair_due(q))
        return false;
    q->repair.retry_at = raft_now(q) + RETRY_MS * MS;
    (void)rlog_restore_dir(&q->log, -ENOENT);
    return rlog_can_rewrite(&q->log, end);
}

int raft_repair_finish(struct raft *q)
{
    int rc = rlog_rewrite(&q->log);
    if (raft_check_disk(q, rc ? rc : write_small_files(q)))
        return q->status.failed;
    q->log.damaged = q->status.damaged = false;
    q->repair.count++;
    sl_log(SL_WARN, "quorum",
           "the damaged metadata log was written again from memory dir=%s start=%lld end=%lld", q->log.dir,
           (long long)q->log.segments[0].base, (long long)q->log.end);
    return 0;
}
