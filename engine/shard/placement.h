// Which service runs on which reactor. Set once at start, read by everyone.
#ifndef SLUICE_ENGINE_SHARD_PLACEMENT_H
#define SLUICE_ENGINE_SHARD_PLACEMENT_H

#include "engine/io/reactor.h"

struct placement {
    uint32_t reactors;
    uint32_t shards;
    uint32_t shard_reactor[REACTOR_MAX]; // shard -> reactor
    uint32_t nets;
    uint32_t net_reactor[REACTOR_MAX]; // net service -> reactor
};

// Net services take the first reactors and shards the last ones. engine/config/roles.h has their numbers.
static inline void placement_make(struct placement *p, uint32_t reactors, uint32_t shards, uint32_t nets)
{
    SL_ASSERT(shards >= 1 && shards <= reactors && nets >= 1 && nets <= reactors);
    *p = (struct placement){.reactors = reactors, .shards = shards, .nets = nets};
    for (uint32_t i = 0; i < shards; i++)
        p->shard_reactor[i] = reactors - shards + i;
    for (uint32_t i = 0; i < nets; i++)
        p->net_reactor[i] = i;
}

#endif
