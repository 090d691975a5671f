// ControllerRegistration (key 70), version 0, records a controller's listeners and features
// (engine/meta/control/register.c).
//
// Deviations from Kafka 4.4: none known.
#include "net/cluster/cluster.h"

const struct api_handler api_controller_registration = {.key = 70, .min = 0, .max = 0, .start = duty_start};
