// Spreads the journal's last free space over the time that a checkpoint takes. (A checkpoint is what makes journal files reusable.)
//
// A checkpoint syncs every log that was written, finishes every full segment, and frees nothing before its end. With thousands of files
// that takes longer than a fast producer needs to fill the journal, and all producers would stop. So each file that the checkpoint has yet
// to visit withholds a share of the journal's last file. A batch is appended once that much has been released, so small ones pass
// large ones. Nothing is withheld while a further file is free.
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_SHARD_BACKGROUND_CHECKPOINT_PACE_H
#define SLUICE_ENGINE_SHARD_BACKGROUND_CHECKPOINT_PACE_H

#include <stdbool.h>
#include <stdint.h>

struct log;
struct shard;

struct checkpoint_pace {
    uint64_t steps;     // progress of all checkpoints so far, for the detection of stuck requests
    uint32_t files;     // segment files that the checkpoint has yet to visit
    uint32_t share;     // journal bytes that each of those files withholds
    bool advanced;      // the checkpoint has made progress since appends were last resumed
    bool holds_appends; // some partitions wait (HOLD_JOURNAL) for withheld space
};

// Call these before and after each attempt at a checkpoint.
void checkpoint_pace_begin(struct shard *s);
void checkpoint_pace_end(struct shard *s);
// The number of the log's segment files that a checkpoint would have to sync now.
uint32_t checkpoint_pace_files(const struct log *l);
// Reports progress, in which the attempt has finished `files` files; that may be 0. Does nothing outside of an attempt.
void checkpoint_pace_advance(struct shard *s, uint32_t files);
// Whether a batch of `bytes` must wait. If so, the caller holds it with HOLD_JOURNAL, and append_on_room runs once the checkpoint has
// advanced.
bool checkpoint_pace_holds(struct shard *s, uint32_t bytes);
// Call this at each tick. Resumes the held appends if the checkpoint has advanced, which also restarts their time limit.
void checkpoint_pace_resume(struct shard *s);

#endif
