// Envelope (key 58), version 0, carries a client's request that a broker has forwarded
// (net/cluster/envelope.c).
//
// Deviations from Kafka 4.4: principals are of the type User.
#include "net/cluster/cluster.h"

const struct api_handler api_envelope = {.key = 58, .min = 0, .max = 0, .start = envelope_open};
