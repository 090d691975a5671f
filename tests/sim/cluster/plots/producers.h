// Plots about the limit of producer entries; see stage.h and engine/log/format/producer_budget.h.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_PRODUCERS_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_PRODUCERS_H

#include "tests/sim/cluster/plots/stage.h"

void plot_backfill_is_retried(struct stage *s);
void plot_backfill_is_retried_at_follower(struct stage *s);

#endif
