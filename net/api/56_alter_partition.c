// With AlterPartition (key 56), versions 2-3, a leader proposes another ISR (engine/meta/control/replicas.c).
//
// Deviations from Kafka 4.4: a replica in an offline directory is ineligible, too.
#include "net/cluster/cluster.h"

const struct api_handler api_alter_partition = {.key = 56, .min = 2, .max = 3, .start = duty_start};
