// With BrokerRegistration (key 62), versions 0-4, a broker joins the cluster
// (engine/meta/control/register.c).
//
// Deviations from Kafka 4.4: the successor of a broker that has shut down need not wait for the end of its session.
#include "net/cluster/cluster.h"

const struct api_handler api_broker_registration = {.key = 62, .min = 0, .max = 4, .start = duty_start};
