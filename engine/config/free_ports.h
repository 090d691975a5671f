// A listener with port 0 gets a free port at startup, and advertises that port, as in Kafka.
#ifndef SLUICE_ENGINE_CONFIG_FREE_PORTS_H
#define SLUICE_ENGINE_CONFIG_FREE_PORTS_H

#include "engine/config/config.h"

// Gives each listener with port 0 the port that `reserve` chooses, and likewise its advertised address if that has port 0. The keys keep
// their text. Call it after config_finish, before another thread reads `c`. Returns 0, or the first -errno of `reserve`.
int config_choose_free_ports(struct config *c, int (*reserve)(uint16_t *port));

#endif
