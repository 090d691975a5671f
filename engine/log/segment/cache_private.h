// Between the read cache's entries (cache.c) and its memory (cache_memory.c).
#ifndef SLUICE_ENGINE_LOG_SEGMENT_CACHE_PRIVATE_H
#define SLUICE_ENGINE_LOG_SEGMENT_CACHE_PRIVATE_H

#include "engine/log/segment/cache.h"

// Evicts the oldest entry of the first class that has one, up to class `last`. False: there is none.
bool cache_evict(struct cache *c, enum cache_class last);

void cache_memory_init(struct cache *c);
// A buffer of `bytes`, a size of the pool, for which entries up to class `last` are evicted. NULL: that is not enough.
uint8_t *cache_memory_take(struct cache *c, uint32_t bytes, enum cache_class last);
// Memory was freed, or can be evicted now.
void cache_memory_released(struct cache *c);

#endif
