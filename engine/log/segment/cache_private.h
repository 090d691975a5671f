// The functions that the two halves of a shard's read cache (cache.h) call in each other: cache.c has the entries, and cache_memory.c their
// memory. The shard's reactor only.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_CACHE_PRIVATE_H
#define SLUICE_ENGINE_LOG_SEGMENT_CACHE_PRIVATE_H

#include "engine/log/segment/cache.h"

// Evicts the oldest entry of the first eviction class that has one, up to class `last`. Returns false if there is none.
bool cache_evict(struct cache *c, enum cache_class last);

void cache_memory_init(struct cache *c);
// Returns a buffer of `bytes`, which is a size class of the pool. If need be it evicts entries up to class `last`. Returns NULL if that
// does not free enough.
uint8_t *cache_memory_take(struct cache *c, uint32_t bytes, enum cache_class last);
// Call when memory was freed or has become evictable, so that waiting readers are served.
void cache_memory_released(struct cache *c);

#endif
