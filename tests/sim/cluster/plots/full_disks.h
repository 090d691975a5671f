// Plots in which client commands alone free full disks; see stage.h.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_FULL_DISKS_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_FULL_DISKS_H

#include "tests/sim/cluster/plots/stage.h"

void plot_full_follower_is_behind(struct stage *s);
void plot_retention_for_full_follower(struct stage *s);
void plot_retention_on_full_disk(struct stage *s);
void plot_all_full_with_tails(struct stage *s);

#endif
