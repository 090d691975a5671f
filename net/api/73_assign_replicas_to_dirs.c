// AssignReplicasToDirs (key 73), version 0, records the directories of a broker's replicas
// (engine/meta/control/replicas.c).
//
// Deviations from Kafka 4.4: none known.
#include "net/cluster/cluster.h"

const struct api_handler api_assign_replicas_to_dirs = {.key = 73, .min = 0, .max = 0, .start = duty_start};
