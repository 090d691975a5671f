// These functions check suspected segments (segment_suspect), and replace their damaged batches with another replica's copies.
//
// A repair never truncates. It writes the segment anew from its own valid batches and, for the offsets between those, from other
// replicas', and puts the new file in place as compaction does (compact_swap.c). Damaged bytes without a valid copy are carried over
// as they are, unless they were given up or have diverged from the leader's log. A crash before the swap changes nothing.
//
// The log's reactor only. Fibers return -ECANCELED when the log closes or is truncated, or the shard stops.
#ifndef SLUICE_ENGINE_LOG_CLEAN_REPAIR_H
#define SLUICE_ENGINE_LOG_CLEAN_REPAIR_H

#include "engine/log/clean/compact.h"
#include "engine/log/segment/segment.h"

struct log_damage {
    int64_t segment; // any offset in it
    bool gap;        // its batches end before the next segment begins
};

// A segment is valid until the caller suspends. NULL: there is none.
// The one with `offset`.
struct segment *log_segment_at(const struct log *l, int64_t offset);
// The first that is suspected or damaged, and whose base offset is above `after`.
struct segment *log_doubted_segment(const struct log *l, int64_t after);
// The log that log_env.suspected names.
struct log *log_of_home(struct log_home *home);
// From now on reads do not compare the batches' leader epochs with the log's.
void log_distrust_epochs(struct log *l);

// Fiber. Reads the whole file and updates s->damage. 1: it is damaged, and `s` is still valid; 0: it is sound, or gone; -errno.
int log_check_segment(struct segment *s);
// Whether a repair needs no source: what is damaged is still in memory or below the log start, or, with `gives_up`, some was given up.
bool log_can_repair_alone(const struct segment *s, bool gives_up);
// Whether sluice.damage.give.up names any of its damaged offsets.
bool log_may_give_up(const struct segment *s);

// What a replica has from an offset on.
struct repair_copy {
    const uint8_t *p; // batches, the last maybe incomplete, lent until the next fetch
    uint32_t n;
    int64_t lacks_until; // without batches: the first offset that it may have
    bool damaged;        // it lacks the offset, and wants a repair too
};
struct repair_replica {
    int32_t broker;
    bool leads, in_sync;
    // The repair's own:
    int64_t lacks_until;
    bool damaged;
    uint32_t failures; // in a row
};
struct repair_source {
    // Fiber. The leader's batches from the one with `offset` on, as in repair_copy. last_epoch: of the record
    // before `offset`, or -1. 0; -ENODATA: it lacks them; -ESTALE: it diverges earlier; another -errno: no response. NULL: no leader.
    int (*fetch)(struct repair_source *from, int64_t offset, int32_t last_epoch, const uint8_t **p,
                 uint32_t *n);
    // Fiber. Asks one of `replicas`. 0; -EAGAIN: it cannot say yet; another -errno: no response.
    int (*fetch_copy)(struct repair_source *from, int32_t broker, int64_t offset, struct repair_copy *out);
    struct repair_replica *replicas; // all others, the leader too
    uint32_t replicas_n;
    int64_t log_start;  // `fetch` may raise it: earlier records were deleted, and need no copy
    bool cancelled;     // its owner sets it to end the repair
    bool needs_outcome; // a result: the operator has to state how transactions ended
};
enum { REPAIRED = 1, REPAIRED_PARTLY };
// Fiber. Repairs the segment that begins at `base`; `c` only paces the writes. Missing records that do not fit in it are left to a new
// segment, which is damaged in turn. REPAIRED or REPAIRED_PARTLY; 0: sound, or gone; -ENODATA: no valid copy;
// -ESTALE: all damage has diverged; -errno.
int log_repair(struct log *l, int64_t base, struct compactor *c, struct repair_source *from);
// A transaction index is lost: it went with missing segments, or damage prevents its rebuild. read_committed waits for log_restore_aborts.
bool log_lacks_aborts(const struct log *l);
// Fiber. Reads the aborted transactions from all batches. 0, or -errno, which is logged.
int log_restore_aborts(struct log *l);

#endif
