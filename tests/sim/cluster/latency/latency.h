// --latency: a cluster with default timeouts under a steady load. One drawn fault begins and ends, and the clients' latency in
// simulated time must stay within that fault's bounds. tests/sim/README.md lists them.
#ifndef SLUICE_TESTS_SIM_CLUSTER_LATENCY_LATENCY_H
#define SLUICE_TESTS_SIM_CLUSTER_LATENCY_LATENCY_H

#include "tests/sim/run.h"

// Seeds take the faults in turn. Ends the process if a bound is exceeded.
void story_latency(struct run *r);

#endif
