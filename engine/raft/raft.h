// The public interface of the quorum, which replicates a cluster's metadata log by KRaft as Kafka 4.4 implements it (KIP-595, 630, 853,
// 996). docs/internals/quorum.md explains how it works.
//
// A node calls raft_open in the fiber that boots, and then raft_start. From then on everything runs on the reactor given to raft_start.
// One fiber of the caller, the *reader*, takes the committed records in order (raft_read), and now and then writes its state as a
// snapshot (raft_snapshot). On the leader, raft_append adds records and raft_wait awaits their commit. "Fiber." marks a function that
// may wait, and so must be called in a fiber.
//
// The quorum owns <dir>/__cluster_metadata-0 and uses no shard and no journal. It interprets the control records; data records are
// opaque. A corrupt file is repaired from memory while the node runs. Any failure that cannot be repaired sets raft_status.failed.
#ifndef SLUICE_ENGINE_RAFT_RAFT_H
#define SLUICE_ENGINE_RAFT_RAFT_H

#include "engine/config/config.h"
#include "engine/base/sbuf.h"
#include "engine/base/uuid.h"
#include "engine/io/reactor.h"

struct link;
struct raft;
struct raft_arbiter;

enum { RAFT_VOTERS_MAX = 16, RAFT_BATCH_MAX = 8 << 20 };

struct raft_address {
    char host[256];
    uint16_t port; // 0: the address is not known
};

struct raft_options {
    const struct config *cfg; // roles, voters, listeners, timers, retention; must outlive the quorum
    const char *dir;          // the log directory; copied
    const char *cluster_id;   // copied
    int32_t node_id;
    struct sl_uuid directory_id;
    uint64_t reserve_bytes;       // disk space kept for the log in <dir>/sluice.reserve; 0: none
    struct raft_arbiter *arbiter; // ZooKeeper decides in place of a majority (arbiter.h); NULL: no arbiter
    bool accept_loss;             // for raft_recover: open a corrupt log even if this node is the only voter
    // Checks each fetched data record before it is stored. Returning -errno, with a message in `err`, fails the quorum. May be NULL.
    int (*check)(const uint8_t *p, size_t n, char *err, size_t cap);
    // Called when raft_status has changed, or raft_read has more records. It must not wait or call the quorum; it should wake a fiber.
    void (*changed)(void *arg);
    // Called while this leader's appends have been far slower than a majority's for `lasted_ns`. `compared` is true if the times were
    // compared on the same batch, and the next append is slow too. Returning true makes the leader resign, even in the middle of a
    // write. It must not wait or call the quorum. May be NULL.
    bool (*slow)(void *arg, uint64_t lasted_ns, bool compared);
    void *arg;
};

// Fiber. Opens the log, or creates an empty one. From here on raft_read delivers what is known to be committed, which after a crash may
// be less than the last run has read. survey.h describes what happens to corrupt files. Returns 0, or -errno with a message in `err`.
int raft_open(const struct raft_options *o, struct raft **out, char *err, size_t cap);
// Call before the reactors run. Adds the service SVC_RAFT to `r`, which then fetches, votes and leads. When the reactors stop, it
// resigns and closes its files, after all other services.
void raft_start(struct raft *q, struct reactor *r);
// Frees the quorum after the reactors have stopped, or if it was never started. `q` may be NULL.
void raft_destroy(struct raft *q);

struct raft_status {
    int32_t epoch;
    int32_t leader_id;          // -1: none is known
    struct raft_address leader; // the leader's controller listener
    // This node leads in `epoch`, the epoch's first record is committed, and raft_read has delivered everything before that record.
    bool leading;
    // raft_read has reached a high watermark that a leader has reported since this process started. Stays true.
    bool caught_up;
    bool voter;             // this node is a voter, and its membership is committed
    bool joining;           // this node is asking to become a voter, or is rejoining after it lost metadata
    int64_t read_end;       // the offset after the last record that raft_read has delivered
    int64_t high_watermark; // the offset after the last committed record
    int64_t end;            // the offset of the next record that is appended
    int16_t kraft_version;
    // A disk operation on the log has been outstanding for 1.5 fetch timeouts. Nothing new is read meanwhile, and this node does
    // not lead unless it is the only voter. epoch, leader_id and leader go on following the other nodes.
    bool stalled;
    bool damaged; // a file is corrupt or missing, and awaits its repair by raft_snapshot
    // When a slow disk operation began, in ns on the reactor's clock; 0: none. It changes without a call of `changed`.
    uint64_t disk_wait_since;
    int failed;      // 0, or -errno of a permanent failure (broken disk, wrong cluster); the node has to stop
    const char *why; // the message for `failed`
};
// Returns the status inside the quorum itself, not a copy, so it is always up to date.
const struct raft_status *raft_status(const struct raft *q);

struct raft_node {
    int32_t id;
    struct raft_address address;
};
// Fills `out` with the present voters, and returns their number.
uint32_t raft_voters(const struct raft *q, struct raft_node out[RAFT_VOTERS_MAX]);
// Returns when `node` last fetched from this leader in this epoch, in ns on the reactor's clock. 0: never, or this node does not lead.
uint64_t raft_fetched_at(const struct raft *q, int32_t node);

// ---- reading --------------------------------------------------------------------------------------------------------------
// The value of a data record.
struct raft_record {
    const uint8_t *p;
    uint32_t n;
};

// A callback that returns nonzero ends raft_read with that result. Callbacks may wait. A record is valid only during the call.
struct raft_reader {
    // The reader must discard its state. The next records are a snapshot of the log before `end`, and each has the offset end - 1.
    int (*reset)(void *arg, int64_t end);
    int (*record)(void *arg, int64_t offset, const uint8_t *p, size_t n);
    void *arg;
};
// Fiber, one at a time. Delivers the committed records that it has not delivered yet, in whole batches and whole snapshots. Returns 1
// if read_end has moved, 0 if not, or -errno.
int raft_read(struct raft *q, const struct raft_reader *reader);

// ---- writing --------------------------------------------------------------------------------------------------------------
// Fiber. Appends n > 0 records as one batch, which is committed whole or not at all. Returns the offset after them, once they are on
// this node's disk. After their commit raft_read delivers them. `at` is the offset that the first must get (status.end), or -1 for any.
//   -EPERM   this node does not lead in `epoch`, or the quorum has failed
//   -EAGAIN  a change of the voters took the offset `at`; the caller has to build its records again
//   -EFBIG   the batch would have more than RAFT_BATCH_MAX bytes
int64_t raft_append(struct raft *q, int32_t epoch, int64_t at, const struct raft_record *v, uint32_t n);
// Fiber. Waits until everything before `end` is committed, and returns 0. Returns -EPERM if this node stops leading in `epoch` first;
// the records may then still be committed by a later leader, or be lost.
int raft_wait(struct raft *q, int32_t epoch, int64_t end);
// Fiber. Raises kraft.version from 0 to 1 (KIP-853), and returns 0 when that is committed, or was before. `validate_only` changes nothing.
//   -EPERM            as for raft_wait
//   -EPROTONOSUPPORT  the voter *unable has not reported to this leader that it supports version 1
int raft_upgrade(struct raft *q, int32_t epoch, bool validate_only, int32_t *unable);
// Makes this node resign if it is the leader. With `for_good` the node is about to stop and never stands for election again; the only
// voter then remains the leader.
void raft_resign(struct raft *q, bool for_good);
// Limits how long a shutdown waits for the voters to hear of this node's resignation. `at` is in ns on the reactor's clock.
void raft_end_by(struct raft *q, uint64_t at);

// Fiber. For a caller whose own write of `bytes` to the log directory has failed with `rc`. Returns true if the disk is full and a
// piece of sluice.reserve was freed, so that the write is worth another try.
bool raft_free_space(struct raft *q, int rc, size_t bytes);

// Whether the reader should call raft_snapshot: the configured bytes or time since the last snapshot are reached, or a file is corrupt
// and a snapshot will replace it. In the second case `changed` is called.
bool raft_snapshot_due(const struct raft *q);
// For the reader's fiber, between two calls of raft_read. Writes the records as the snapshot of the log before read_end, and removes
// the snapshots and segments that retention allows. Returns 0, or -errno, which was logged. A snapshot that cannot be written does no
// harm; a failure to remove or repair files also sets raft_status.failed.
int raft_snapshot(struct raft *q, const struct raft_record *v, uint32_t n);

// ---- requests of other nodes ----------------------------------------------------------------------------------------------
// The message that passes a Kafka request to the quorum's reactor: Fetch of the metadata partition, Vote, Begin- and EndQuorumEpoch,
// DescribeQuorum, FetchSnapshot, or Add-, Remove- and UpdateRaftVoter. u[0] is a struct raft_call *, which the quorum owns until its reply.
enum { RAFT_CALL = MSG_OP(SVC_RAFT, 1) };

struct raft_call {
    int16_t api, version;
    const char *listener; // on which the request arrived; NULL: the first of controller.listener.names
    const uint8_t *body;  // the `n` bytes after the request's header
    size_t n;
    int rc; // out: 0; with -EBADMSG or -ESHUTDOWN there is no response, and the connection must be closed
    struct sbuf answer; // out: the response's body; the caller frees it
};

#endif
