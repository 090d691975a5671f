// This module decides how many reactors do storage, and how many serve connections.
//
// Each shard has a journal of its own, so a request to many partitions costs one synced write for each shard. That is why the disk
// limits the shards, and further cores go to connections. The functions are pure, and any thread may call them.
#ifndef SLUICE_ENGINE_CONFIG_ROLES_H
#define SLUICE_ENGINE_CONFIG_ROLES_H

#include "engine/config/config.h"

enum { ROLES_IOPS_PER_SHARD = 4000 };

SL_EXTERN_C_BEGIN

// Whether the configuration leaves the number of shards to the disks.
bool roles_follow_disk(const struct config *cfg);
// Returns the shards of each log directory, 1 to `reactors`, if the slowest directory has `iops` for itself.
uint32_t roles_shards(const struct config *cfg, uint32_t reactors, uint64_t iops);
// Returns the most shards that any disk can lead to.
uint32_t roles_shards_max(const struct config *cfg, uint32_t reactors);
// Returns how many reactors serve connections beside so many shards: either all of them, or those without a shard.
uint32_t roles_nets(const struct config *cfg, uint32_t reactors, uint32_t shards);

SL_EXTERN_C_END

#endif
