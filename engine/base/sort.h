// Sorting and binary search. Both accept an empty array without an address, which qsort and bsearch do not.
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

// The first index in [0, n) for which `before` is false, or n. `before` is an expression in the index `i`, which the macro declares
// with `type`. It must be true for a prefix of the range, and false for the rest.
#define SL_LOWER_BOUND(type, i, n, before)                                                                   \
    __extension__({                                                                                          \
        type low_ = 0, high_ = (n);                                                                          \
        while (low_ < high_) {                                                                               \
            type i = low_ + (high_ - low_) / 2;                                                              \
            if (before)                                                                                      \
                low_ = (i) + 1;                                                                              \
            else                                                                                             \
                high_ = (i);                                                                                 \
        }                                                                                                    \
        low_;                                                                                                \
    })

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
