// Plots about a leader whose own disk is slow; see stage.h and docs/internals/slow-nodes.md.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_HAND_OVERS_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_HAND_OVERS_H

#include "tests/sim/cluster/plots/stage.h"

void plot_slow_leader(struct stage *s);
void plot_slow_cached_leader(struct stage *s);
void plot_caching_switched_in_sample(struct stage *s);
void plot_slow_leader_is_ahead(struct stage *s);
void plot_late_resignation(struct stage *s);
void plot_resignation_response_lost(struct stage *s);
void plot_resignation_overtakes_records(struct stage *s);
void plot_slow_coordinator(struct stage *s);
void plot_slow_leader_under_kafka(struct stage *s);
void plot_slow_leader_of_many(struct stage *s);
void plot_slower_disk_is_accepted(struct stage *s);
void plot_throttled_move(struct stage *s);
void plot_throttled_replicas_join_in_turn(struct stage *s);
void plot_written_partitions_shrink_together(struct stage *s);
void plot_slow_follower_of_two_shards(struct stage *s);
void plot_slow_follower_without_elr(struct stage *s);

#endif
