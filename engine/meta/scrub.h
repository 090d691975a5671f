// The scrubber's access to the metadata log, on the controller's reactor. Damage is repaired from memory (docs/DISKS.md).
#ifndef SLUICE_ENGINE_META_SCRUB_H
#define SLUICE_ENGINE_META_SCRUB_H

#include "engine/raft/scrub.h"

struct meta;

// Fiber. One pass over those files of __cluster_metadata-0 that no shard checks.
void meta_scrub(struct meta *m, const struct raft_pace *pace);
// Every few seconds. Begins a repair that is due, also of what a shard has found.
void meta_scrub_tick(struct meta *m);

#endif
