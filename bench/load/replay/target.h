// What a replay asks of a cluster between its runs. These calls block, in a thread without a reactor; plan->brokers names the cluster.
#ifndef SLUICE_BENCH_LOAD_REPLAY_TARGET_H
#define SLUICE_BENCH_LOAD_REPLAY_TARGET_H

#include "bench/load/plan.h"

struct link_security;

struct target {
    uint64_t cluster; // recording_cluster_hash of its id
    uint32_t brokers;
    // On the broker, and in the log directory, that has the fewest. Below 0: DescribeLogDirs does not say.
    double free_bytes, dir_free_bytes;
    uint32_t neighbours; // the most other brokers that seem to have a log directory on the file system of one
};

// Changes nothing. 0, or -errno with `err`.
int target_inspect(const struct plan *plan, struct link_security *security, struct target *out, char *err,
                   size_t cap);

// What the fullest broker is expected to get of `bytes`: one replica of the largest partition, and an even share of the rest.
double target_broker_bytes(const struct target *t, double bytes, double partition_bytes);

// Whether that, and the largest partition in one directory, fill at most 90 % of the free space; true if it is unknown.
bool target_has_room(const struct target *t, double bytes, double partition_bytes);

// Deletes the plan's first `groups` groups, as member_group or committer_group names them. False after a warning that one is left.
typedef void target_group_name(const struct plan *plan, uint32_t index, char *out, size_t cap);
bool target_delete_groups(const struct plan *plan, struct link_security *security, uint32_t groups,
                          target_group_name *name);

#endif
