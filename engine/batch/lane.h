// Batches that take several turns to validate or recompress queue in lanes by size, so that none waits for a much larger one.
//
// A lane works on one batch at a time, in order of arrival, and has its own codec contexts. Each busy lane does a slice in each turn,
// so none starves. Only the last lane's memory depends on how large a batch may be. Pure; any thread.
#ifndef SLUICE_ENGINE_BATCH_LANE_H
#define SLUICE_ENGINE_BATCH_LANE_H

#include "engine/batch/batch.h"

#include <stdint.h>

enum batch_lane { LANE_SMALL, LANE_MEDIUM, LANE_LARGE, LANE_COUNT };

// Bytes. The medium lane takes every uncompressed batch that the default max.message.bytes admits.
enum { LANE_SMALL_MAX = 64 << 10, LANE_MEDIUM_MAX = 1 << 20 };

// Above this level, zstd's context for a medium batch takes up to 20 MiB. So a thread has only the large lane's.
enum { LANE_MEDIUM_ZSTD_LEVEL = 3 };

// For recompressing so many bytes of decompressed records, into this codec at this level (compress.h).
static inline enum batch_lane lane_of(uint64_t bytes, int codec, int level)
{
    bool large_context = codec == BATCH_CODEC_ZSTD && level > LANE_MEDIUM_ZSTD_LEVEL;
    if (bytes <= LANE_SMALL_MAX)
        return LANE_SMALL;
    return bytes <= LANE_MEDIUM_MAX && !large_context ? LANE_MEDIUM : LANE_LARGE;
}

#endif
