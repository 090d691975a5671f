// Compares the logs of a partition's replicas record by record, which a controller cannot. All their nodes must run.
#ifndef SLUICE_TESTS_SIM_CLUSTER_DIVERGENCE_H
#define SLUICE_TESTS_SIM_CLUSTER_DIVERGENCE_H

#include "tests/sim/cluster/cluster.h"

// The leader epoch of a node's record; -1: it has none at that offset.
int32_t divergence_epoch_at(const struct machine *m, const char *topic, int32_t partition, int64_t offset);
// Whether two replicas have different records at some offset.
bool divergence_exists(struct cluster *c, const struct meta_topic *t, int32_t partition);

#endif
