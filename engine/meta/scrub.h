// The *scrubber* periodically reads stored files to find corruption (docs/DISKS.md). These functions let it check the metadata log too.
// A corrupt file is repaired from the metadata in memory. Both run on the controller's reactor.
#ifndef SLUICE_ENGINE_META_SCRUB_H
#define SLUICE_ENGINE_META_SCRUB_H

#include "engine/raft/scrub.h"

struct meta;

// Fiber. One pass over those files of __cluster_metadata-0 that no shard checks.
void meta_scrub(struct meta *m, const struct raft_pace *pace);
// Call this every few seconds. It begins a repair that is due, also for corruption that a shard has found.
void meta_scrub_tick(struct meta *m);

#endif
