// Plots about what a deletion keeps, and what it must not keep; see stage.h.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_DELETIONS_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_DELETIONS_H

#include "tests/sim/cluster/plots/stage.h"

void plot_crash_in_deletion(struct stage *s);
void plot_node_crashes_in_deletion(struct stage *s);
void plot_deleted_directory_returns(struct stage *s);
void plot_only_replica_misses_deletion(struct stage *s);
void plot_journal_forgets(struct stage *s);
void plot_full_disk_forgets(struct stage *s);
void plot_crash_in_erasure(struct stage *s);

#endif
