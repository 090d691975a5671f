// How much space a segment may allocate ahead of its records. Large steps are cheap and keep files in one piece, but those of many
// partitions would fill a small disk. Pure; any thread.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_PREALLOCATION_H
#define SLUICE_ENGINE_LOG_SEGMENT_PREALLOCATION_H

#include <stdint.h>

enum { PREALLOCATION_MIN = 64 << 10, PREALLOCATION_MAX = 8 << 20 }; // bytes of a step

struct preallocation {
    uint64_t free_bytes; // of the disk
    uint64_t logs;       // number of logs on that disk; at least 1
    uint32_t last_bytes; // size of the segment's previous step; 0: there was none
    uint64_t last_ns;    // how long the segment took to use that step up
};

// Returns the most bytes for the next step: whole blocks, from PREALLOCATION_MIN to PREALLOCATION_MAX.
uint32_t preallocation_limit(const struct preallocation *p);

#endif
