// AllocateProducerIds (key 67), version 0, gives a broker a block of 1,000 ids
// (engine/meta/control/brokers.c).
//
// Deviations from Kafka 4.4: none known.
#include "net/cluster/cluster.h"

const struct api_handler api_allocate_producer_ids = {.key = 67, .min = 0, .max = 0, .start = duty_start};
