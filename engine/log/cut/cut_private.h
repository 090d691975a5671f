// The plan of one truncation ("cut") of a log. cut_plan.c fills it, and cut.c writes it to the journal and applies it. See cut.h for the
// steps.
#ifndef SLUICE_ENGINE_LOG_CUT_CUT_PRIVATE_H
#define SLUICE_ENGINE_LOG_CUT_CUT_PRIVATE_H

#include "engine/log/cut/cut.h"
#include "engine/log/recover/recover.h"

// What the log will be after the truncation.
struct cut {
    struct log *l;
    struct recover_dir dir;          // the listing of the log's directory before the truncation
    int64_t start, end;              // the offsets [start, end) of the local records
    int64_t log_start;               // the log start offset; below `start` if there are remote records
    struct epoch_cache *epochs;      // borrowed: the log's leader epochs, or those that replace them
    uint32_t keep;                   // how many segments stay, from the first on
    struct segment *last;            // a new struct that replaces the last of those; NULL: none stays
    struct producer_state producers; // the state at `end`
};

// Fiber. Fills `c` for a truncation at `offset`; c->l and c->dir must be set. It does not change the log. 0 or -errno.
int cut_plan(struct cut *c, int64_t offset);

#endif
