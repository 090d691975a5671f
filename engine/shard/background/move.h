// AlterReplicaLogDirs moves partitions between the log directories of a broker. This header has the request to the shards, and the
// callbacks by which a move uses the metadata. A partition stays on its reactor, and goes to that reactor's shard for the target
// directory. move.c has the steps and the failures; see also docs/internals/dirs.md.
#ifndef SLUICE_ENGINE_SHARD_BACKGROUND_MOVE_H
#define SLUICE_ENGINE_SHARD_BACKGROUND_MOVE_H

#include "engine/shard/shard.h"

// u[0]: struct shard_move *. The reply comes once the moves have begun durably, so that a restart would resume them. It does not wait
// for their end; struct shard_future shows their progress.
enum { SHARD_MOVE = MSG_OP(SVC_SHARD, 43) };
struct shard_move_part {
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t dir;  // the target, as shard_config.dir_no; a move to any other directory is cancelled
    bool cordoned; // the target accepts no partition that is not there already
    int16_t error; // out: a Kafka error code
};
struct shard_move {
    struct shard_move_part *parts;
    uint32_t n;
    struct asker from; // set by the shard: who gets the reply
};

// An assignment is queued (MOVE_WAITS) until the metadata takes it, or the shard withdraws it.
enum move_assignment_state { MOVE_WAITS, MOVE_TAKEN, MOVE_WITHDRAWN };
// The shard's request that the metadata assign a partition to another directory.
struct move_assignment {
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t from, to; // shard_config.dir_no
    bool back;         // this undoes an assignment that may still be committed
    // enum move_assignment_state. It is the only field that the shard may write while the struct is lent. The shard must be able to
    // withdraw, because the controller's queue may be waiting for this very partition.
    _Atomic int state;
    // Out. 0: the assignment is durable in the metadata. -EINPROGRESS: a cluster's controller is being asked. -EIO: it may or may not
    // be durable. -EAGAIN: it was not made.
    int rc;
    void *owner; // for the use of move_host.assign
};

// The metadata's callbacks (engine/meta/dir_moves.h). A broker has one of these. The functions are called on the shard's reactor.
struct move_host {
    uint64_t paid_until; // of the throttle (throttle.h)
    // Bytes a second, for all moves together: INT64_MAX without a limit; 0 pauses them, as does a broker that does not serve yet.
    uint64_t (*rate)(struct reactor *r);
    // Whether the metadata has the partition in that directory.
    bool (*is_assigned)(struct reactor *r, const struct sl_uuid *topic_id, int32_t partition, uint32_t dir);
    // Fiber. Records the assignment in the metadata, and sets a->rc. It acts only if it can change `state` from MOVE_WAITS to
    // MOVE_TAKEN.
    void (*assign)(struct reactor *r, struct move_assignment *a);
};
// Call this before the shard's reactor runs; `host` must outlive the shard. Without a host its partitions do not move.
void shard_set_move_host(struct shard *s, struct move_host *host);
// At startup, for a log that a shard has: its directory had the *mark*, the file that a move puts into both copies (engine/log/move.h).
// If the other copy turns out to be the valid one, this one is deleted instead of being kept as a stray.
void shard_note_marked(struct log *l);

#endif
