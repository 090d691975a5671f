// This file divides the process's file descriptors among their users. Connections cannot take those of
// storage.
#include "tools/broker/broker_private.h"

#include "engine/io/descriptors.h"

// For listeners, rings, journals (which add files under load), locks and connections to other nodes.
enum { OWN = 64, OWN_PER_REACTOR = 28 };
enum { STORAGE_MIN = 16, SHARD_MIN = 8 };

static int64_t own_share(const struct broker *b)
{
    return OWN + OWN_PER_REACTOR * (int64_t)b->reactors;
}

// The broker's own come out of storage's share: storage can close files, while a client that has no connection is not served.
static int64_t storage_share(const struct broker *b)
{
    int64_t set = cfg_int(b->cfg, CFG_SLUICE_OPEN_SEGMENTS_MAX), limit = descriptors_limit();
    int64_t n = set ? SL_MIN(set, limit - limit / 4) : SL_MAX(limit / 8 * 3 - own_share(b), limit / 8);
    return SL_MAX(n, (int64_t)STORAGE_MIN);
}

// A quarter is for the indexes, snapshots and directories that work on segments opens in passing.
uint32_t broker_segment_files(const struct broker *b, uint32_t shards)
{
    int64_t n = storage_share(b);
    return (uint32_t)SL_MAX((n - n / 4) / shards, (int64_t)SHARD_MIN);
}

uint32_t broker_sockets(const struct broker *b)
{
    int64_t limit = descriptors_limit();
    return (uint32_t)SL_MAX(limit - storage_share(b) - own_share(b), limit / 8);
}
