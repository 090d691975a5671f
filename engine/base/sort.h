// This sort accepts an empty array without an address, which qsort does not.
#ifndef SLUICE_BASE_SORT_H
#define SLUICE_BASE_SORT_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

// As qsort; `v` may be NULL if `n` is 0.
static inline void sl_sort(void *v, size_t n, size_t size, int (*compare)(const void *, const void *))
{
    if (n > 1)
        qsort(v, n, size, compare);
}

// Orders int64_t values, or structures that begin with one.
static inline int sl_compare_i64(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

// The same for int32_t.
static inline int sl_compare_i32(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a, y = *(const int32_t *)b;
    return (x > y) - (x < y);
}

// The same for uint32_t.
static inline int sl_compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

// Orders pointers to strings.
static inline int sl_compare_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

#endif
