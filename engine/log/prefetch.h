// An append follows a dozen pointers from its log, and with many partitions each leads to memory that no CPU cache has. A caller with
// several batches takes all their logs through one stage after the other, so that those waits overlap. The shard's reactor only.
#ifndef SLUICE_ENGINE_LOG_PREFETCH_H
#define SLUICE_ENGINE_LOG_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

struct log;

enum {
    LOG_PREFETCH_BYTES = 2048
}; // of a batch at most, because the copy of a longer one prefetches for itself

struct log_prefetch {
    const struct log *log;
    int64_t producer_id; // negative: none
    uint32_t bytes;      // of the batch
};

// Brings what these appends will touch into the CPU's cache. It changes nothing, and does not suspend.
void log_prefetch(const struct log_prefetch *appends, uint32_t n);

#endif
