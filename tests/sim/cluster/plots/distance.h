// Plots about a replica that is far from its leader; see stage.h.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_DISTANCE_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_DISTANCE_H

#include "tests/sim/cluster/plots/stage.h"

void plot_distant_replica_rejoins(struct stage *s);
void plot_distant_racks(struct stage *s);
void plot_consumer_at_follower(struct stage *s);

#endif
