// A range of offsets in one partition of a topic.
#ifndef SLUICE_ENGINE_BASE_OFFSET_RANGE_H
#define SLUICE_ENGINE_BASE_OFFSET_RANGE_H

#include <stdint.h>

// [from, upto). Zeroed is empty.
struct offset_range {
    int64_t partition, from, upto;
};

#endif
