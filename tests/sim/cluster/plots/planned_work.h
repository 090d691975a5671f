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
void plot_leader_is_silent(struct stage *s);
void plot_leader_reaches_no_controller(struct stage *s);
void plot_force_beside_laggard(struct stage *s);
void plot_leader_cannot_connect(struct stage *s);
void plot_leader_disk_lags(struct stage *s);
void plot_cached_leader_freezes(struct stage *s);
void plot_move_drops_laggard(struct stage *s);
void plot_follower_is_far_behind(struct stage *s);
void plot_late_drain_and_late_controller(struct stage *s);
void plot_stop_beside_laggard(struct stage *s);
void plot_request_beside_election(struct stage *s);
void plot_replaced_with_stuck_metadata(struct stage *s);
void plot_leadership_returns(struct stage *s);

#endif
