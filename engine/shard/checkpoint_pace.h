// Spreads the journal's last room over the time that a checkpoint takes.
//
// A checkpoint syncs every log that was written, and frees nothing before its end. With thousands of logs that takes longer than
// a fast producer needs to fill the journal, and all producers would stop. So each log that the checkpoint has yet to visit withholds
// a share of the last file from appends. A batch is appended once that much has been released, so small batches pass large ones.
// Nothing is withheld while a further file is free.
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_SHARD_CHECKPOINT_PACE_H
#define SLUICE_ENGINE_SHARD_CHECKPOINT_PACE_H

#include <stdbool.h>
#include <stdint.h>

struct shard;

struct checkpoint_pace {
    uint32_t logs;      // that the checkpoint has yet to visit
    uint32_t share;     // bytes that each of them withholds
    bool advanced;      // since appends were last resumed
    bool holds_appends; // some partitions have HOLD_JOURNAL for its sake
};

// Around one attempt at a checkpoint, and after each of its logs. The last two do nothing without the first.
void checkpoint_pace_begin(struct shard *s);
void checkpoint_pace_advance(struct shard *s);
void checkpoint_pace_end(struct shard *s);
// Whether a batch of `bytes` must wait, with HOLD_JOURNAL. append_on_room follows when the checkpoint has advanced.
bool checkpoint_pace_holds(struct shard *s, uint32_t bytes);
// At each tick. Resumes the held appends if the checkpoint has advanced, which also restarts their time limit.
void checkpoint_pace_resume(struct shard *s);

#endif
