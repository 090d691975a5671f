// Where clients reach a controller of a cluster that has several listeners.
#ifndef SLUICE_ENGINE_CONFIG_CONTROLLER_LISTENERS_H
#define SLUICE_ENGINE_CONFIG_CONTROLLER_LISTENERS_H

#include "engine/config/config.h"

enum { CFG_CONTROLLER_LISTENERS_MAX = 32 };

// The host and port to announce for `bound`, one of cfg_listeners: from advertised.listeners, or else its own. If it listens on
// every address, the host is that of cfg_controller. The host is valid as long as c. Any thread, after config_finish.
const char *cfg_controller_address(const struct config *c, const struct cfg_listener *bound, uint16_t *port);

#endif
