// A *stray* is a partition's directory that was renamed to TOPIC-N.ID-stray, because it is not known to be the replica. A cluster node
// counts its strays, and creates no empty log while one of them may be the partition's only copy. See docs/internals/dirs.md.
#ifndef SLUICE_ENGINE_META_NODE_STRAYS_H
#define SLUICE_ENGINE_META_NODE_STRAYS_H

#include "engine/meta/meta.h"

// Fiber, at boot, after recovery. Notes the strays in log directory number `dir`. Returns 0, or -errno if it cannot be listed.
int strays_find(struct meta *m, uint32_t dir);

#endif
