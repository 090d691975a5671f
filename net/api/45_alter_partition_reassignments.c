// AlterPartitionReassignments (key 45), versions 0-1: moves replicas, or cancels that (engine/meta/control/reassign.c).
//
// Deviations from upstream 4.3: a lone broker on a directory that a larger cluster left moves no replicas.
#include "net/cluster/cluster.h"

const struct api_handler api_alter_partition_reassignments = {
    .key = 45, .min = 0, .max = 1, .start = duty_start};
