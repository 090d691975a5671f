// A range of offsets in one partition of a topic.
#ifndef SLUICE_ENGINE_BASE_OFFSET_RANGE_H
#define SLUICE_ENGINE_BASE_OFFSET_RANGE_H

#include <stdint.h>

enum stated_outcome { OUTCOME_UNSTATED, OUTCOME_COMMIT, OUTCOME_ABORT };

// [from, upto). Zeroed is empty.
struct offset_range {
    int64_t partition, from, upto;
    int64_t outcome; // enum stated_outcome, of the transactions whose markers were there
};

#endif
