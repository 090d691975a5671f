// Hints that bring memory into the CPU's cache. They never fault, and change nothing. Any thread.
#ifndef SLUICE_ENGINE_BASE_PREFETCH_H
#define SLUICE_ENGINE_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

enum { PREFETCH_LINE = 64 }; // bytes

// The cache lines of the bytes from `from` up to `to`.
static inline __attribute__((always_inline)) void prefetch_between(const void *from, const void *to)
{
    for (uintptr_t at = (uintptr_t)from & ~(uintptr_t)(PREFETCH_LINE - 1); at < (uintptr_t)to;
         at += PREFETCH_LINE) {
        __builtin_prefetch(
            (const void *)at); // NOLINT(performance-no-int-to-ptr): it may lie before the object
        __asm__ volatile("");  // Else gcc finds that the loop has no effect, and removes it.
    }
}

static inline __attribute__((always_inline)) void prefetch_range(const void *p, size_t n)
{
    if (n)
        prefetch_between(p, (const uint8_t *)p + n);
}

#endif
