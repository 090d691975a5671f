// A shard that moves a partition to another log directory needs the metadata: for the throttle, and to look up and record the
// partition's directory. This supplies those callbacks, which engine/shard/background/move.h describes.
#ifndef SLUICE_ENGINE_META_DIR_MOVES_H
#define SLUICE_ENGINE_META_DIR_MOVES_H

#include "engine/shard/background/move.h"

// Fills in the callbacks. They work on every reactor that receives metadata images.
void meta_move_host(struct move_host *out);

#endif
