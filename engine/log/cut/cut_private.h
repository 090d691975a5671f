#ifndef SLUICE_ENGINE_LOG_CUT_CUT_PRIVATE_H
#define SLUICE_ENGINE_LOG_CUT_CUT_PRIVATE_H

#include "engine/log/cut/cut.h"
#include "engine/log/recover/recover.h"

// What a log will be.
struct cut {
    struct log *l;
    struct recover_dir dir;     // its files before
    int64_t start, end;         // of its local records
    int64_t log_start;          // below `start` if it has remote ones
    struct epoch_cache *epochs; // the log's, or those that take their place
    uint32_t keep;              // segments
    struct segment *last;       // takes the place of the last of them; NULL: none is kept
    struct producer_state producers;
};

// Fiber (cut_plan.c). Fills `c`, of which the log and its files are set, for a cut at `offset`; changes nothing. 0 or -errno.
int cut_plan(struct cut *c, int64_t offset);

#endif
