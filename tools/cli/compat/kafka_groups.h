// The halves of kafka-consumer-groups: kafka_groups.c, and kafka_groups_reset.c for --reset-offsets. kafka-share-groups uses both.
#ifndef SLUICE_TOOLS_CLI_COMPAT_KAFKA_GROUPS_H
#define SLUICE_TOOLS_CLI_COMPAT_KAFKA_GROUPS_H

#include "tools/cli/commands/group.h"
#include "tools/cli/compat/compat.h"

// "Error: Executing consumer group command failed due to ...". Returns the exit status, which upstream leaves at 0.
int kafka_groups_failed(struct cli *c, int16_t error, struct kp_str message);
// The groups of --group, or of --all-groups. False: told.
bool kafka_groups_chosen(struct cli *c, const char ***out, uint32_t *n);
// The partitions of --topic, sorted by topic. NULL: told.
struct client_part *kafka_groups_reset_topics(struct cli *c, uint32_t *n);
// Sets each offset to the place of --to-earliest, --to-latest or --to-datetime. False: reported.
bool kafka_groups_reset_place(struct cli *c, struct client_part *p, uint32_t n);
// The table of new offsets: group i has counts[i] partitions at parts[i].
void kafka_groups_reset_print(struct cli *c, const char *const *groups, struct client_part *const *parts,
                              const uint32_t *counts, uint32_t n);
int kafka_groups_reset(struct cli *c);

// Whether `value` is in "a, b", whatever the case; NULL and "" have all.
bool kafka_groups_is_listed(const char *list, const char *value);
// In the arena; "-" below 0.
const char *kafka_groups_number(struct cli *c, int64_t v);

#endif
