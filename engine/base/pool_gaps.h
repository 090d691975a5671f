// The gaps of a buffer pool (pool.h): free memory in slabs that are partly in use. The pool's thread only.
#ifndef SLUICE_BASE_POOL_GAPS_H
#define SLUICE_BASE_POOL_GAPS_H

#include "engine/base/pool.h"

// Whether a buffer of `n` bytes, from 1 to BUF_POOL_SLAB, would be taken from a gap, and so leave all whole slabs free.
bool buf_pool_has_gap(const struct buf_pool *p, size_t n);

#endif
