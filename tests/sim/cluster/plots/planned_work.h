// Plots about planned changes of leader; see stage.h and docs/internals/hand-over.md.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_PLANNED_WORK_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_PLANNED_WORK_H

#include "tests/sim/cluster/plots/stage.h"

void plot_election_under_load(struct stage *s);
void plot_day_of_planned_work(struct stage *s);
void plot_election_is_postponed(struct stage *s);
void plot_election_expires(struct stage *s);
void plot_move_is_cancelled(struct stage *s);
void plot_failover_during_hand_over(struct stage *s);
void plot_hand_over_outlasts_controller(struct stage *s);
void plot_election_below_min_isr(struct stage *s);
void plot_full_leader_drains(struct stage *s);

#endif
