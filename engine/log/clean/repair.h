// Checks segments that a reader suspects of corruption (segment_suspect), and replaces their damaged batches with another replica's
// copies. The shard first calls log_check_segment, which lists the damaged ranges, and then log_repair with a source of copies.
//
// A repair never truncates. It writes the segment anew from its own valid batches and, for the offsets between those, from other
// replicas' batches. It then *swaps* the new file in, as compaction does (compact_swap.c). A crash before the swap changes nothing.
// Damaged bytes without a valid copy are carried over as they are, unless the operator has *given them up* (sluice.damage.give.up), or
// they have diverged from the leader's log.
//
// The functions run on the log's reactor. Fibers return -ECANCELED when the log closes or is truncated, or the shard stops.
#ifndef SLUICE_ENGINE_LOG_CLEAN_REPAIR_H
#define SLUICE_ENGINE_LOG_CLEAN_REPAIR_H

#include "engine/log/clean/compact.h"
#include "engine/log/segment/segment.h"

// Names a segment that needs a check.
struct log_damage {
    int64_t segment; // any offset in the segment
    bool gap;        // its batches end before the next segment begins
};

// The next two return a segment, which is valid until the caller suspends, or NULL. This one returns the segment that holds `offset`.
struct segment *log_segment_at(const struct log *l, int64_t offset);
// Returns the first segment that is suspected or damaged, and whose base offset is above `after`.
struct segment *log_doubted_segment(const struct log *l, int64_t after);
// Returns the log for the argument of the callback log_env.suspected.
struct log *log_of_home(struct log_home *home);
// From now on reads do not compare the batches' leader epochs with the log's.
void log_distrust_epochs(struct log *l);

// Fiber. Reads the whole file, and updates s->damage. Returns 1 if the segment is damaged, and then `s` is still valid; 0 if it is sound,
// or has left the log; or -errno.
int log_check_segment(struct segment *s);
// Returns whether a repair needs no other replica: all that is damaged is still in memory, below the log start, or a gap that no replica
// can fill. With `gives_up` it is also enough that one damaged range was given up.
bool log_can_repair_alone(const struct segment *s, bool gives_up);
// Returns whether sluice.damage.give.up names any of the segment's damaged offsets.
bool log_may_give_up(const struct segment *s);

// What a replica has from an offset on.
struct repair_copy {
    const uint8_t *p; // `n` bytes of batches, the last maybe incomplete; valid until the next fetch
    uint32_t n;
    int64_t lacks_until; // if there are no batches: the first offset that the replica may have
    bool damaged;        // the replica lacks the offset, and wants a repair too
};
// Another replica of the partition. The caller sets the first three fields.
struct repair_replica {
    int32_t broker;
    bool leads, in_sync;
    // The repair sets the rest. `lacks_until` and `damaged` are as in repair_copy, from the last response that supplied nothing.
    int64_t lacks_until;
    bool damaged;
    uint32_t failures; // requests in a row that have failed
};
// Where a repair gets its copies.
struct repair_source {
    // Fiber. Fetches the leader's batches from the one with `offset` on, as in repair_copy. `last_epoch` is the leader epoch of the
    // record before `offset`, or -1. Returns 0; -ENODATA if the leader lacks them; -ESTALE if its log diverges earlier; or another -errno
    // if there is no response. The pointer is NULL if there is no leader to fetch from.
    int (*fetch)(struct repair_source *from, int64_t offset, int32_t last_epoch, const uint8_t **p,
                 uint32_t *n);
    // Fiber. Fetches from one of `replicas`. Returns 0; -EAGAIN if that replica cannot say yet; or another -errno if there is no
    // response.
    int (*fetch_copy)(struct repair_source *from, int32_t broker, int64_t offset, struct repair_copy *out);
    struct repair_replica *replicas; // all other replicas, the leader too
    uint32_t replicas_n;
    int64_t log_start;  // `fetch` may raise it: earlier records were deleted, and need no copy
    bool cancelled;     // the owner sets this to end the repair
    bool needs_outcome; // a result: the operator has to state how transactions ended
};
enum { REPAIRED = 1, REPAIRED_PARTLY };
// Fiber. Repairs the segment that begins at `base`; `c` only paces the writes. Missing records that do not fit in the segment are left to
// a new one, which counts as damaged in turn. Returns REPAIRED; REPAIRED_PARTLY if some damage stays; 0 if the segment is sound or gone;
// -ENODATA if there is no valid copy; -ESTALE if all damaged records have diverged from the leader's log; or another -errno.
int log_repair(struct log *l, int64_t base, struct compactor *c, struct repair_source *from);
// Returns whether a transaction index is lost: it went with missing segments, or damage prevents its rebuild. read_committed consumers
// then wait until log_restore_aborts has succeeded.
bool log_lacks_aborts(const struct log *l);
// Fiber. Reads the aborted transactions from all batches. 0, or -errno, which is logged.
int log_restore_aborts(struct log *l);

#endif
