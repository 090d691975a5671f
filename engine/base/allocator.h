// Settings of the memory allocator that must hold whatever its version or MALLOC_CONF says.
#ifndef SLUICE_BASE_ALLOCATOR_H
#define SLUICE_BASE_ALLOCATOR_H

// Keeps jemalloc from using MADV_FREE (pool.h has the reason). Call it before a thread is started. Does nothing with another allocator.
void allocator_configure(void);

#endif
