// One shard on a disk with rate limits, with producers that always have a window of batches in flight. Time is simulated, so speed is
// an oracle here. Each story makes its own worlds.
#ifndef SLUICE_TESTS_SIM_SATURATED_H
#define SLUICE_TESTS_SIM_SATURATED_H

#include "tests/sim/run.h"

// Many partitions through the journal: the producers get their share of the disk, and none of them stalls.
void story_saturated(struct run *r);
// A drawn shape of load on a drawn disk: the default write path is nearly as fast as the better of the two fixed ones.
// With the choice `paced`, records arrive at a fixed rate, and latency and the rate of a consumer that catches up are compared.
// With `beside`, a paced load shares the disk with other work, or the disk becomes slower.
void story_shapes(struct run *r);

#endif
