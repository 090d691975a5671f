// The halves of kafka-consumer-groups: names_groups.c, and names_reset.c for --reset-offsets.
#ifndef SLUICE_TOOLS_CLI_COMPAT_KAFKA_GROUPS_H
#define SLUICE_TOOLS_CLI_COMPAT_KAFKA_GROUPS_H

#include "tools/cli/commands/group.h"
#include "tools/cli/compat/compat.h"

// "Error: Executing consumer group command failed due to ...". Returns the exit status, which upstream leaves at 0.
int names_group_failed(struct cli *c, int16_t error, struct kp_str message);
// The groups of --group, or of --all-groups. False: told.
bool names_group_chosen(struct cli *c, const char ***out, uint32_t *n);
// The partitions of --topic, sorted by topic. NULL: told.
struct client_part *names_group_topics(struct cli *c, uint32_t *n);
int names_group_reset(struct cli *c);

#endif
