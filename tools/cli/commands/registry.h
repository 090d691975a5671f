// These functions implement `sluice registry` serve, status, take-over and release. They work on the registry's topic, not through its
// REST API.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_REGISTRY_H
#define SLUICE_TOOLS_CLI_COMMANDS_REGISTRY_H

#include "tools/access/retention.h"
#include "tools/cli/cli.h"

#define REGISTRY_TOPIC_OPTION                                                                                \
    {                                                                                                        \
        "topic", 0, "NAME", "The registry's topic (default: " REGISTRY_DEFAULT_TOPIC ")", CLI_TOPIC          \
    }

extern const struct cli_option registry_serve_options[], registry_status_options[],
    registry_take_over_options[], registry_release_options[];
int registry_serve_command(struct cli *c);
int registry_status_command(struct cli *c);
int registry_take_over_command(struct cli *c);
int registry_release_command(struct cli *c);
// Adds rows to the output of `sluice doctor`, by what that broker says.
void registry_doctor(struct cli *c, int32_t node);

// What the variables of Confluent's image say. NULL: not set.
struct registry_env {
    const char *listen, *topic, *replicas, *compatibility;
    bool https;
    bool authenticates; // they ask for authentication, which must not get lost
};
// Whether this container is meant to run a registry, and no broker.
bool registry_env_is_alone(void);
// Also sets the command's brokers and client settings. False: the reason is reported. The texts last until the command ends.
bool registry_env_read(struct cli *c, struct registry_env *out);
// Whether the registry of these variables is ready, for a container's health check. False: `err` says why not.
bool registry_env_is_ready(struct cli *c, char *err, size_t cap);

#endif
