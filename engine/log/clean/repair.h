// These functions check suspected segments (segment_suspect), and replace their damaged batches with another replica's copies.
//
// A repair never truncates. It writes the segment anew from its own valid batches and, for the offsets between those, from the
// source's, and puts the new file in place as compaction does (compact_swap.c). Unless all that is damaged has a valid copy, was
// given up or has diverged from the source's log, the segment stays as it is; so does it after a crash before the swap.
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
// Whether a repair needs no source: what is damaged is still in memory, is below the log start, or, with `gives_up`, was given up.
bool log_can_repair_alone(const struct segment *s, bool gives_up);

struct repair_source {
    // Fiber. Batches from the one with `offset` on, the last maybe incomplete, lent until the next call. last_epoch: of the record
    // before `offset`, or -1. 0; -ENODATA: it lacks them; -ESTALE: it diverges earlier; another -errno: no response. NULL: no source.
    int (*fetch)(struct repair_source *from, int64_t offset, int32_t last_epoch, const uint8_t **p,
                 uint32_t *n);
    int64_t log_start; // `fetch` may raise it: earlier records were deleted, and need no copy
    bool cancelled;    // its owner sets it to end the repair
};
// Fiber. Repairs the segment that begins at `base`; `c` only paces the writes. Missing records that do not fit in it are left to a new
// segment, which is damaged in turn. 1: repaired; 0: sound, or gone; -ENODATA: no valid copy; -ESTALE: all damage has diverged; -errno.
int log_repair(struct log *l, int64_t base, struct compactor *c, struct repair_source *from);
// Missing segments took their transaction indexes along. After their repair read_committed must wait for log_restore_aborts.
bool log_lacks_aborts(const struct log *l);
// Fiber. Reads the aborted transactions from all batches. 0, or -errno, which is logged.
int log_restore_aborts(struct log *l);

#endif
