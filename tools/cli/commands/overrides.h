// These functions read and write the dynamic configs in which the commands that move replicas keep their state. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_OVERRIDES_H
#define SLUICE_TOOLS_CLI_COMMANDS_OVERRIDES_H

#include "engine/meta/node_flags.h"
#include "tools/cli/commands/layout.h"

// Describes a topic, a broker, or with the name "" the dynamic configs of all brokers. The result lives until the layout's next reading,
// and is empty if it has an error_code. NULL: reported.
const config_list *overrides_read(struct layout *l, int8_t type, const char *name);
// Returns the value that is set on the topic or broker itself, in the command's arena, or NULL.
const char *overrides_own_value(struct cli *c, const config_list *list, const char *key);
// Returns a broker's name as a resource, in the command's arena.
const char *overrides_broker_name(struct cli *c, int32_t id);

// Adds or removes a key among the dynamic configs of all brokers. False: reported.
bool overrides_put_key(struct layout *l, const char *key, bool present);
// The same for a flag of each node in l->named.
bool overrides_put_flag(struct layout *l, enum node_flag flag, bool present);
// `all` has the dynamic configs of all brokers.
bool overrides_have_flag(const config_list *all, int32_t node, enum node_flag flag);
// Cordons the nodes in l->named as a whole, or ends that. Raises *heartbeat_ms, if given, to their longest heartbeat interval.
// False: reported.
bool overrides_cordon(struct layout *l, bool cordoned, uint64_t *heartbeat_ms);
// Whether the user lacks AlterConfigs on the cluster.
bool overrides_are_denied(struct layout *l);

#endif
