// What the broker needs of the memory allocator, whatever its version or MALLOC_CONF says.
#ifndef SLUICE_BASE_ALLOCATOR_H
#define SLUICE_BASE_ALLOCATOR_H

// Keeps jemalloc from using MADV_FREE (pool.h has the reason). Call it before a thread is started. Does nothing with another allocator.
void allocator_configure(void);
// Gives back to the system what the calling thread's arena has freed. jemalloc would keep that for up to ten seconds, in each arena.
void allocator_purge(void);

#endif
