// The oracle for every Fetch of every story: a response's high watermarks and last stable offsets are at least those that the replicas
// had when the broker began the request.
#ifndef SLUICE_TESTS_SIM_FETCH_ENDS_H
#define SLUICE_TESTS_SIM_FETCH_ENDS_H

#include "tests/sim/run.h"

// Before the story begins. `r` lasts as long as the process.
void fetch_ends_watch(struct run *r);

#endif
