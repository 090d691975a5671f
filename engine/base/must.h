/* These allocations cannot fail: their sizes are bounded elsewhere, and the process stops when memory runs
 * out. */
#ifndef SLUICE_BASE_MUST_H
#define SLUICE_BASE_MUST_H

#include "engine/base/arena.h"
#include "engine/base/err.h"
#include "engine/base/vec.h"

#include <stdlib.h>
#include <string.h>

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

/* VEC_ROOM: makes room for the element v[n] of a heap array. */
#define MUST_ROOM(v, n, cap) ((void)must_have(VEC_ROOM(v, n, cap) ? (v) : NULL))

/* The same for an array in the arena `a`. A full array is copied, and the old one stays in the arena. */
#define MUST_ARENA_ROOM(a, v, n, cap)                                                                        \
    do {                                                                                                     \
        if ((n) == (cap)) {                                                                                  \
            (cap) = 2 * (cap) + 2;                                                                           \
            void *must_grown_ = must_array(a, cap, sizeof(*(v)));                                            \
            (v) = (n) ? memcpy(must_grown_, v, (n) * sizeof(*(v))) : must_grown_;                            \
        }                                                                                                    \
    } while (0)

#endif
