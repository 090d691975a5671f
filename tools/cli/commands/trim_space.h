// A trim frees disk space only by whole segments. This finds out which ones, from each replica: their segments differ, and in a
// cluster a full disk usually has only followers. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_TRIM_SPACE_H
#define SLUICE_TOOLS_CLI_COMMANDS_TRIM_SPACE_H

#include "tools/cli/commands/topic.h"

// Says what the deletion of the records below each partition's `offset` frees. False: it would free nothing on the disks that are
// full, which is reported with an offset that does. A replica that does not tell its segments or its free space never causes that.
bool trim_space_check(struct cli *c, const struct kp_metadata_response *m, const struct client_part *goals,
                      uint32_t n);

#endif
