// A stray is a partition's directory that was renamed to TOPIC-N.ID-stray. A cluster node counts them, and creates no empty log while
// one may be its partition's only copy: docs/internals/dirs.md.
#ifndef SLUICE_ENGINE_META_NODE_STRAYS_H
#define SLUICE_ENGINE_META_NODE_STRAYS_H

#include "engine/meta/meta.h"

// Fiber, at boot, after recovery. Notes the strays of that log directory. 0 or -errno.
int strays_find(struct meta *m, uint32_t dir);

#endif
