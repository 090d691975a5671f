/* Allocations that have no way back: their sizes are bounded elsewhere, and the process stops when memory runs out. */
#ifndef SLUICE_BASE_MUST_H
#define SLUICE_BASE_MUST_H

#include "engine/base/arena.h"
#include "engine/base/err.h"

#include <stdlib.h>

/* What an allocator returned, unless that is NULL. */
static inline void *must_have(void *p)
{
    if (!p)
        sl_panic("out of memory");
    return p;
}

/* n zeroed elements, from the heap or from an arena; never NULL, also for n = 0. */
static inline void *must_calloc(size_t n, size_t size)
{
    return must_have(calloc(n ? n : 1, size));
}

static inline void *must_array(struct arena *a, size_t n, size_t size)
{
    SL_ASSERT(n <= SIZE_MAX / size);
    return must_have(arena_zalloc(a, (n ? n : 1) * size));
}

/* The heap array v, which has n elements and room for *cap, with room for one more. */
static inline void *must_grow(void *v, uint32_t n, uint32_t *cap, size_t size)
{
    if (n < *cap)
        return v;
    *cap = *cap ? *cap * 2 : 8;
    return must_have(realloc(v, *cap * size));
}

#endif
