// Sets of the numbers below `n`, as arrays of bitmap_bytes(n) that the caller owns. Bits from `n` on are always 0. Not thread-safe.
#ifndef SLUICE_ENGINE_BASE_BITMAP_H
#define SLUICE_ENGINE_BASE_BITMAP_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

static inline size_t bitmap_words(uint32_t n)
{
    return ((size_t)n + 63) / 64;
}

static inline size_t bitmap_bytes(uint32_t n)
{
    return bitmap_words(n) * sizeof(uint64_t);
}

static inline void bitmap_set(uint64_t *set, uint32_t i)
{
    set[i / 64] |= UINT64_C(1) << i % 64;
}

static inline bool bitmap_has(const uint64_t *set, uint32_t i)
{
    return set[i / 64] >> i % 64 & 1;
}

static inline void bitmap_clear(uint64_t *set, uint32_t n)
{
    memset(set, 0, bitmap_bytes(n));
}

static inline void bitmap_fill(uint64_t *set, uint32_t n)
{
    memset(set, 0xff, bitmap_bytes(n));
    if (n % 64)
        set[n / 64] >>= 64 - n % 64;
}

static inline void bitmap_add(uint64_t *set, const uint64_t *other, uint32_t n)
{
    for (size_t w = 0; w < bitmap_words(n); w++)
        set[w] |= other[w];
}

// The smallest member from `i` on; `n` if there is none.
static inline uint32_t bitmap_next(const uint64_t *set, uint32_t n, uint32_t i)
{
    if (i >= n)
        return n;
    size_t w = i / 64, words = bitmap_words(n);
    uint64_t bits = set[w] & UINT64_MAX << i % 64;
    while (!bits && ++w < words)
        bits = set[w];
    return bits ? (uint32_t)w * 64 + (uint32_t)__builtin_ctzll(bits) : n;
}

static inline uint32_t bitmap_count(const uint64_t *set, uint32_t n)
{
    uint32_t count = 0;
    for (size_t w = 0; w < bitmap_words(n); w++)
        count += set[w] ? (uint32_t)__builtin_popcountll(set[w]) : 0;
    return count;
}

#endif
