// The quorum replicates the metadata log of a cluster, by KRaft as Kafka 4.4 implements it (KIP-595, 630,
// 853, 996). How it works: docs/internals/quorum.md.
//
// It owns <dir>/__cluster_metadata-0 and uses no shard and no journal. It writes and reads the control records; data records are
// bytes to it. One reader takes what is committed, in order. Everything runs on the reactor given to raft_start, and before that
// in the fiber that boots.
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
    uint16_t port; // 0: not known
};

struct raft_options {
    const struct config *cfg; // roles, voters, listeners, timers, retention; outlives the log
    const char *dir;          // the log directory; copied
    const char *cluster_id;   // copied
    int32_t node_id;
    struct sl_uuid directory_id;
    uint64_t reserve_bytes;       // of disk space that is kept for the log in <dir>/sluice.reserve; 0: none
    struct raft_arbiter *arbiter; // takes the place of the votes (arbiter.h); NULL: there are votes
    bool accept_loss;             // for raft_recover: the only voter opens what is left of a damaged log
    // Sees each fetched data record before it is stored. -errno, with a sentence, makes the log fail. May be NULL.
    int (*check)(const uint8_t *p, size_t n, char *err, size_t cap);
    // raft_status has changed, or raft_read has more. It must not wait or call back: wake a fiber.
    void (*changed)(void *arg);
    // This leader's appends have been far slower than a majority's for that long. `compared`: on the same batch, and the next is slow
    // too. True hands the quorum over, also in the middle of a write. It must not wait or call back. May be NULL.
    bool (*slow)(void *arg, uint64_t lasted_ns, bool compared);
    void *arg;
};

// Fiber. Opens the log, or makes an empty one. From here on raft_read gives what is known to be committed, which after a crash may
// be less than the last run has read. Damage is handled as survey.h decides. 0, or -errno with a sentence in err.
int raft_open(const struct raft_options *o, struct raft **out, char *err, size_t cap);
// Before the reactors run. Puts the service SVC_RAFT on `r`: it fetches, votes and leads from then on, and when the reactors stop
// it hands over and closes its files, after all other services.
void raft_start(struct raft *q, struct reactor *r);
// After the reactors have stopped, or if it was never started. NULL is allowed.
void raft_destroy(struct raft *q);

struct raft_status {
    int32_t epoch;
    int32_t leader_id;          // -1: none is known
    struct raft_address leader; // its controller listener
    // This node leads in `epoch`, the epoch's first record is committed, and raft_read has given everything before that.
    bool leading;
    // raft_read has reached a high watermark that a leader named in this life. Stays true.
    bool caught_up;
    bool voter;             // this node is one, and that is committed
    bool joining;           // it asks to be added to the voters by itself, or is rejoining after a loss
    int64_t read_end;       // the offset behind what raft_read has given
    int64_t high_watermark; // the offset behind what is committed
    int64_t end;            // the offset of the next record that is appended
    int16_t kraft_version;
    // A disk operation on the log has been outstanding for 1.5 fetch timeouts. Nothing new is read meanwhile, and this node does
    // not lead unless it is the only voter. epoch, leader_id and leader go on following the other nodes.
    bool stalled;
    bool damaged; // a file is, and awaits its repair by raft_snapshot
    uint64_t
        disk_wait_since; // reactor_now at which a slow operation began; 0: none. No call of `changed` reports it
    int failed;          // not 0: -errno, for good (a broken disk, another cluster); the node has to stop
    const char *why;     // then: a sentence
};
// The log's own memory, always up to date.
const struct raft_status *raft_status(const struct raft *q);

struct raft_node {
    int32_t id;
    struct raft_address address;
};
// The voters as they are now; returns how many.
uint32_t raft_voters(const struct raft *q, struct raft_node out[RAFT_VOTERS_MAX]);
// The reactor_now at which that node last fetched from this one as the leader of its epoch; 0: it has not.
uint64_t raft_fetched_at(const struct raft *q, int32_t node);

// ---- reading --------------------------------------------------------------------------------------------------------------
// The value of a data record.
struct raft_record {
    const uint8_t *p;
    uint32_t n;
};

// What a callback returns but 0 ends raft_read and is its result. Callbacks may wait; records are valid during the call.
struct raft_reader {
    // Forget everything: the records that follow are a snapshot of all before `end`, and each has the offset end - 1.
    int (*reset)(void *arg, int64_t end);
    int (*record)(void *arg, int64_t offset, const uint8_t *p, size_t n);
    void *arg;
};
// Fiber, one at a time. Gives everything committed that it has not given yet, in whole batches and whole snapshots. Returns 1 if
// read_end has moved, 0 if not, or -errno.
int raft_read(struct raft *q, const struct raft_reader *reader);

// ---- writing --------------------------------------------------------------------------------------------------------------
// Fiber. Appends n > 0 records as one batch, which is committed whole or never, and returns the offset behind them when they are on
// this node's disk. They come back through raft_read. `at`: the offset that the first must get (status.end), or -1 for any.
//   -EPERM   this node does not lead in `epoch`
//   -EAGAIN  a change of the voters took the offset `at`: decide again
//   -EFBIG   more than RAFT_BATCH_MAX bytes
int64_t raft_append(struct raft *q, int32_t epoch, int64_t at, const struct raft_record *v, uint32_t n);
// Fiber. Waits until everything before `end` is committed: 0. -EPERM: the lead of `epoch` ended first, and nobody knows yet whether
// it will be.
int raft_wait(struct raft *q, int32_t epoch, int64_t end);
// Fiber. Raises kraft.version from 0 to 1 (KIP-853), and returns 0 when that is committed, or was before. `validate_only` changes nothing.
//   -EPERM            as of raft_wait
//   -EPROTONOSUPPORT  the voter *unable has not reported to this leader that it supports version 1
int raft_upgrade(struct raft *q, int32_t epoch, bool validate_only, int32_t *unable);
// Gives the lead to another voter, if this node has it. `for_good`: it is about to stop, and does not stand again; the only voter
// keeps the lead then.
void raft_resign(struct raft *q, bool for_good);
// Its stop waits no longer than until this reactor time for the voters to hear that it has resigned.
void raft_end_by(struct raft *q, uint64_t at);

// Fiber. For other writes of `bytes` to `dir` that fail with `rc`. True: the disk is full, and some of the reserve was freed to try again.
bool raft_free_space(struct raft *q, int rc, size_t bytes);

// Whether so much has been read since the last snapshot, or for so long, that the configuration asks for the next. Or a file is
// damaged, and the snapshot will replace it; `changed` is called for that.
bool raft_snapshot_due(const struct raft *q);
// The reader's fiber, between two raft_read. Writes the records as the snapshot of all before read_end, and removes the snapshots
// and segments that retention lets go. 0, or -errno, which was logged and does no harm.
int raft_snapshot(struct raft *q, const struct raft_record *v, uint32_t n);

// ---- requests of other nodes ----------------------------------------------------------------------------------------------
// Fetch of the metadata partition, Vote, Begin- and EndQuorumEpoch, DescribeQuorum, FetchSnapshot, Add-, Remove- and UpdateRaftVoter.
// A request to the log's reactor with u[0] = struct raft_call *, which belongs to the log until the reply brings it back.
enum { RAFT_CALL = MSG_OP(SVC_RAFT, 1) };

struct raft_call {
    int16_t api, version;
    const char *listener; // by which the request came; NULL: the first of controller.listener.names
    const uint8_t *body;  // behind the request's header
    size_t n;
    int rc;             // out: 0; -EBADMSG or -ESHUTDOWN: there is no answer, close the connection
    struct sbuf answer; // out: the response's body; the caller frees it
};

#endif
