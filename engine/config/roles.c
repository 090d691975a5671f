#include "engine/config/roles.h"

#include <string.h>

enum { REACTORS_PER_SHARD = 4, SEPARATE_FROM_REACTORS = 4 };
enum { POOL_PER_SHARD = 16 << 20, SHARDS_OF_ANY_POOL = 4 };

static bool placement_is(const struct config *cfg, const char *value)
{
    return !strcmp(cfg_str(cfg, CFG_SLUICE_PLACEMENT), value);
}

bool roles_follow_disk(const struct config *cfg)
{
    return cfg_is_broker(cfg) && !cfg_int(cfg, CFG_SLUICE_SHARDS) && placement_is(cfg, "auto");
}

uint32_t roles_shards(const struct config *cfg, uint32_t reactors, uint64_t iops)
{
    uint32_t set = (uint32_t)cfg_int(cfg, CFG_SLUICE_SHARDS), shards = 1;
    if (placement_is(cfg, "split") && reactors > 1)
        return set ? SL_MIN(set, reactors - 1) : reactors - reactors / 2;
    if (set || placement_is(cfg, "fused"))
        return set ? SL_MIN(set, reactors) : reactors;
    // With powers of two, a follower's shard fetches from few shards of a leader that has another number of them.
    while (roles_follow_disk(cfg) && shards <= reactors / REACTORS_PER_SHARD / 2 &&
           shards <= iops / ROLES_IOPS_PER_SHARD / 2)
        shards *= 2;
    return shards;
}

// A pool that the operator has sized does not grow with the shards, so it bounds their number.
static uint64_t probed_iops_max(const struct config *cfg)
{
    if (cfg_value_from(cfg, CFG_SLUICE_POOL_BYTES) == CFG_FROM_DEFAULT)
        return UINT64_MAX;
    uint64_t dirs = SL_MAX(cfg_list(cfg, CFG_LOG_DIRS)->count, (size_t)1);
    uint64_t shards = (uint64_t)cfg_int(cfg, CFG_SLUICE_POOL_BYTES) / dirs / POOL_PER_SHARD;
    return SL_MAX(shards, (uint64_t)SHARDS_OF_ANY_POOL) * ROLES_IOPS_PER_SHARD;
}

uint32_t roles_shards_max(const struct config *cfg, uint32_t reactors)
{
    uint64_t stated = (uint64_t)cfg_int(cfg, CFG_SLUICE_DISK_REQUESTS_PER_SECOND);
    return roles_shards(cfg, reactors, stated ? stated : probed_iops_max(cfg));
}

uint32_t roles_nets(const struct config *cfg, uint32_t reactors, uint32_t shards)
{
    SL_ASSERT(shards >= 1 && shards <= reactors);
    bool separate = placement_is(cfg, "auto") ? reactors >= SEPARATE_FROM_REACTORS && shards <= reactors / 2
                                              : placement_is(cfg, "split") && shards < reactors;
    return separate ? reactors - shards : reactors;
}
