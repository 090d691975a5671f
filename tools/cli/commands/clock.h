// What other commands need to know of the brokers' clocks.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_CLOCK_H
#define SLUICE_TOOLS_CLI_COMMANDS_CLOCK_H

#include "tools/cli/cli.h"

// Fiber. How many of the brokers that the client knows say that they do not trust their clock. It reports no error, and a silent broker
// costs a few seconds, or --timeout.
uint32_t clock_count_untrusted(struct cli *c);

#endif
