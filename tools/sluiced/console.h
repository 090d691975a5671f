// Inside the daemon the console has a thread with its own reactor, which yields to the broker's. For the main
// thread, before reactors are pinned and after they have ended. Without sluice.console.listener nothing here
// does anything.
#ifndef SLUICE_TOOLS_SLUICED_CONSOLE_H
#define SLUICE_TOOLS_SLUICED_CONSOLE_H

#include "tools/broker/broker.h"

// Takes the port, before the broker touches its directories. False: told.
bool daemon_console_open(const struct config *cfg, const struct metrics *metrics, uint32_t reactors);
// Begins to serve, once the log directories are this broker's.
void daemon_console_start(void);
void daemon_console_close(void);

#endif
