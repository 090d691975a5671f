// Plots about what clients see of a controlled shutdown; see stage.h and docs/internals/node.md.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_STOPS_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_STOPS_H

#include "tests/sim/cluster/plots/stage.h"

void plot_stop_lingers(struct stage *s);
void plot_stop_lingers_under_kafka(struct stage *s);
void plot_killed_while_lingering(struct stage *s);
void plot_stop_is_replayed(struct stage *s);
void plot_stop_without_clients(struct stage *s);
void plot_whole_cluster_stops(struct stage *s);
void plot_late_stop(struct stage *s);
void plot_stop_under_silence(struct stage *s);
void plot_last_leader_restarts(struct stage *s);
void plot_last_leader_reboots(struct stage *s);
void plot_last_leader_dies_in_its_start(struct stage *s);
void plot_clone_of_stopped_broker(struct stage *s);

#endif
