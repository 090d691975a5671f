// --maintenance: one node of a cluster catches up beside a steady load of up to a third of a disk. It must keep gaining until it is in
// sync, and no replica may be taken for a slow one. tests/sim/README.md lists the bounds on speed.
#ifndef SLUICE_TESTS_SIM_CLUSTER_LATENCY_MAINTENANCE_H
#define SLUICE_TESTS_SIM_CLUSTER_LATENCY_MAINTENANCE_H

#include "tests/sim/run.h"

// Seeds take the kinds of maintenance in turn.
void story_maintenance(struct run *r);

#endif
