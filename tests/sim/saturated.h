// One shard on a disk with a throughput limit, with producers that always have a window of batches in flight to many partitions.
// Time is simulated, so speed is an oracle here: the producers get their share of the disk, and none of them stalls.
#ifndef SLUICE_TESTS_SIM_SATURATED_H
#define SLUICE_TESTS_SIM_SATURATED_H

#include "tests/sim/run.h"

// Makes its own world.
void story_saturated(struct run *r);

#endif
