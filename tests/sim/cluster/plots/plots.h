// Histories of a cluster that chance hardly makes, played step by step on whole nodes. Each breaks the cluster if one rule is
// missing, and is judged by what a user would see: a record that is gone, a partition or a group that does not serve.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_PLOTS_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_PLOTS_H

#include "engine/base/canary_table.h"
#include "tests/sim/run.h"

// Seeds take the plots in turn, each time with other timings.
void story_plot(struct run *r);
// The first seed of the plot that is about this canary's rule; 0: none is.
uint64_t plot_seed_of(enum sl_canary c);
bool plot_has_canary(uint64_t seed);
uint64_t plot_count(void); // a seed that is so much higher plays the same plot

#endif
