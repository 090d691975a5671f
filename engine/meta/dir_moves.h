// The metadata takes part in moving a partition between this broker's log directories (engine/shard/background/move.h).
#ifndef SLUICE_ENGINE_META_DIR_MOVES_H
#define SLUICE_ENGINE_META_DIR_MOVES_H

#include "engine/shard/background/move.h"

// Fills in a host that works on every reactor with a metadata agent.
void meta_move_host(struct move_host *out);

#endif
