// AlterReplicaLogDirs moves partitions between the log directories of a broker. This header has the request,
// and what a move needs from the metadata. A partition stays on its reactor, and goes from one shard of the
// row to another. See docs/internals/dirs.md.
#ifndef SLUICE_ENGINE_SHARD_BACKGROUND_MOVE_H
#define SLUICE_ENGINE_SHARD_BACKGROUND_MOVE_H

#include "engine/shard/shard.h"

// u[0]: struct shard_move *. The response comes when a start would go on with the moves, not when they are over: see shard_future.
enum { SHARD_MOVE = MSG_OP(SVC_SHARD, 43) };
struct shard_move_part {
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t dir;  // shard_config.dir_no; a move to any other directory is cancelled
    bool cordoned; // that directory takes no partition that is not there already
    int16_t error; // out
};
struct shard_move {
    struct shard_move_part *parts;
    uint32_t n;
    struct asker from;
};

enum move_assignment_state { MOVE_WAITS, MOVE_TAKEN, MOVE_WITHDRAWN };
struct move_assignment {
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t from, to; // shard_config.dir_no
    bool back;         // it undoes an assignment that may still be committed
    // The one field that the shard may write while it is lent: the controller's queue may be waiting for this very partition.
    _Atomic int state;
    // Out. 0: it is durable in the metadata; -EINPROGRESS: a cluster's controller is being asked; -EIO: it may be durable or not;
    // -EAGAIN: it is not.
    int rc;
    void *owner; // the host's
};

// One for a broker. Its functions are called on the shard's reactor.
struct move_host {
    uint64_t paid_until; // of the throttle (throttle.h)
    // Bytes a second, for all moves together: INT64_MAX without a limit; 0 pauses them, as does a broker that does not serve yet.
    uint64_t (*rate)(struct reactor *r);
    // Whether the metadata has the partition in that directory.
    bool (*is_assigned)(struct reactor *r, const struct sl_uuid *topic_id, int32_t partition, uint32_t dir);
    // Fiber. Has the metadata say so. Nothing happens unless it can change `state` from MOVE_WAITS to MOVE_TAKEN.
    void (*assign)(struct reactor *r, struct move_assignment *a);
};
// Before the shard's reactor runs; `host` outlives it. Without one its partitions do not move.
void shard_set_move_host(struct shard *s, struct move_host *host);
// At a start, of a log that a shard has: it had the mark of a move (engine/log/move.h). If another copy is the one that counts, this
// one is deleted, and not kept as a stray.
void shard_note_marked(struct log *l);

#endif
