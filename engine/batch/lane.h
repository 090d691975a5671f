// Batches that take several turns to validate or recompress queue in lanes by size, so that none waits for a much larger one.
//
// A lane works on one batch at a time, in order of arrival, and has its own codec contexts. Each busy lane does a slice in each turn,
// so none starves. Only the last lane's memory depends on how large a batch may be. Pure; any thread.
#ifndef SLUICE_ENGINE_BATCH_LANE_H
#define SLUICE_ENGINE_BATCH_LANE_H

#include <stdint.h>

enum batch_lane { LANE_SMALL, LANE_MEDIUM, LANE_LARGE, LANE_COUNT };

// Bytes. The medium lane takes every uncompressed batch that the default max.message.bytes admits.
enum { LANE_SMALL_MAX = 64 << 10, LANE_MEDIUM_MAX = 1 << 20 };

static inline enum batch_lane lane_of(uint64_t bytes)
{
    if (bytes <= LANE_SMALL_MAX)
        return LANE_SMALL;
    return bytes <= LANE_MEDIUM_MAX ? LANE_MEDIUM : LANE_LARGE;
}

#endif
