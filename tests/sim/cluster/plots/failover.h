// Plots about slow controllers, dead hosts and dead links. Nodes 1 to 3 have both roles, and the default timeouts.
#ifndef SLUICE_TESTS_SIM_CLUSTER_PLOTS_FAILOVER_H
#define SLUICE_TESTS_SIM_CLUSTER_PLOTS_FAILOVER_H

#include "tests/sim/cluster/plots/stage.h"

void plot_slow_controller(struct stage *s);
void plot_slow_node_finds_controller(struct stage *s);
void plot_slow_controller_leads_partition(struct stage *s);
void plot_all_voters_slow(struct stage *s);
void plot_slow_controller_is_needed(struct stage *s);
void plot_slowness_follows_controller(struct stage *s);

void plot_dead_host(struct stage *s);
void plot_second_crash(struct stage *s);
void plot_two_crashes_at_once(struct stage *s);
void plot_dead_controller_host(struct stage *s);
void plot_host_reaches_one_broker(struct stage *s);
void plot_dead_link_to_controller(struct stage *s);
void plot_dead_link_between_brokers(struct stage *s);
void plot_busy_host(struct stage *s);
void plot_host_is_cut_off_briefly(struct stage *s);
void plot_all_links_fail_briefly(struct stage *s);

void plot_controller_leaves_dead_link(struct stage *s);
void plot_dead_link_before_writes(struct stage *s);
void plot_dead_link_needs_fencing(struct stage *s);
void plot_dead_link_follows_controller(struct stage *s);
void plot_coordinators_elected_back(struct stage *s);
void plot_coordinators_miss_same_broker(struct stage *s);

#endif
