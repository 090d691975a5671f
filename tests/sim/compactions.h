// When the faults and the traffic have ended, every compaction that is due must finish, and none may count as failed.
#ifndef SLUICE_TESTS_SIM_COMPACTIONS_H
#define SLUICE_TESTS_SIM_COMPACTIONS_H

#include "engine/base/metrics.h"
#include "tests/sim/run.h"

// Whether the cleaners of a broker found nothing to do when they last looked. `metrics` has one entry for each reactor.
bool compactions_are_finished(const struct metrics *metrics, uint32_t reactors);
// Runs the world until that holds, or fails the run. The broker serves, and was started with run.compacts_in_calm.
void compactions_await(struct run *r, const struct metrics *metrics, uint32_t reactors);

#endif
