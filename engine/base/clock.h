// This function reads the kernel's clock, for helper threads and tools. Code on a reactor asks its `struct io` instead,
// so that the simulator controls its time.
#ifndef SLUICE_BASE_CLOCK_H
#define SLUICE_BASE_CLOCK_H

#include <stdint.h>
#include <time.h>

// Milliseconds of CLOCK_MONOTONIC. Any thread.
static inline int64_t sl_monotonic_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

#endif
