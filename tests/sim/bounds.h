// The limits of a simulated broker's bounded resources. A script chooses them (progress/progress.h), and a story draws them.
#ifndef SLUICE_TESTS_SIM_BOUNDS_H
#define SLUICE_TESTS_SIM_BOUNDS_H

#include "engine/config/memory_plan.h"
#include "tests/sim/run.h"

// Zero leaves a limit as it is.
struct bounds {
    uint32_t reactors;
    uint32_t ring_slots;                              // for messages from one reactor to another
    uint64_t requests, read_cache, recent, responses; // bytes for the whole broker, as in the memory plan
};

// Changes a plan that is not adopted yet. sluice.pool.bytes must not be set.
void bounds_plan(const struct bounds *b, struct memory_plan *plan);

#endif
