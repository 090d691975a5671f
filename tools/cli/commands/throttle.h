// These functions set replication throttles (KIP-73) for the duration of a reassignment, and put the operator's own back afterwards,
// also those that an interrupted command has replaced. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_THROTTLE_H
#define SLUICE_TOOLS_CLI_COMMANDS_THROTTLE_H

#include "tools/cli/commands/layout.h"

// What a throttle has replaced.
struct saved_throttle {
    int8_t type;             // RESOURCE_TOPIC or RESOURCE_BROKER
    const char *name;        // of the resource
    const char *value;       // of both keys while the throttle is in force
    const char *previous[2]; // of the leader's and the follower's key; NULL: it was not set
};
// Splits the key of a dynamic config in place. False: it is not a saved throttle. Pure.
bool throttle_parse_saved(char *key, struct saved_throttle *out);

// Limits the brokers that are up to `rate` bytes per second, for the topics with a partition that is chosen or moving. With a rate of 0
// it does nothing. False: reported.
bool throttle_apply(struct layout *l, int64_t rate);
// Does nothing while partitions are moving. A value that the operator has changed meanwhile stays. False: reported.
bool throttle_restore(struct layout *l);

#endif
