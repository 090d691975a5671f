// Reports how far a shard's journal is from being full, so that appends can be paced during a checkpoint. The journal's reactor only.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_LEFT_H
#define SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_LEFT_H

#include <stdint.h>

struct journal;

// Returns about how many bytes of batches the journal can still take before appends must wait for a checkpoint. Returns UINT64_MAX while
// another journal file is free, or about to be.
uint64_t journal_bytes_left(const struct journal *j);

#endif
