// Prefetches into the CPU cache the memory that a group of appends will touch. This only affects speed.
//
// An append follows a dozen pointers from its log, and with many partitions each is a cache miss. A caller with several batches passes
// them all at once, so that the misses of different logs overlap. Only the shard's reactor calls it.
#ifndef SLUICE_ENGINE_LOG_PREFETCH_H
#define SLUICE_ENGINE_LOG_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

struct log;

// The most bytes that are prefetched where a batch will be copied to. The copy of a longer batch prefetches for itself.
enum { LOG_PREFETCH_BYTES = 2048 };

// One append that is about to happen.
struct log_prefetch {
    const struct log *log;
    int64_t producer_id; // negative: none
    uint32_t bytes;      // the size of the batch
};

// Brings what these appends will touch into the CPU's cache. It changes nothing, and does not suspend.
void log_prefetch(const struct log_prefetch *appends, uint32_t n);

#endif
