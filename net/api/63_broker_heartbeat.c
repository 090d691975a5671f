// BrokerHeartbeat (key 63), versions 0-2, maintains a broker's session, fencing and directories
// (engine/meta/control/brokers.c).
//
// Deviations from Kafka 4.4: a broker without an online directory is fenced.
#include "net/cluster/cluster.h"

const struct api_handler api_broker_heartbeat = {.key = 63, .min = 0, .max = 2, .start = duty_start};
