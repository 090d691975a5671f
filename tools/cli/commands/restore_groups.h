// `sluice topic restore` gives the groups the offsets that their coordinators saved at the deletion (engine/coord/groups/saving.h).
// The command's fiber. Everything lives in the command's arena. A function that returns false has reported why.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_RESTORE_GROUPS_H
#define SLUICE_TOOLS_CLI_COMMANDS_RESTORE_GROUPS_H

#include "engine/coord/groups/groups_file.h"
#include "tools/cli/deleted_log.h"

struct restore_groups {
    // Set by the command, with the rest zeroed.
    struct cli *c;
    const char *topic;
    const struct deleted_log *logs; // by partition; `dir` is NULL for one that is not restored
    int32_t partitions;

    struct groups_file *files;
    uint32_t files_n;
    struct mirror_group_offsets *groups; // that are to be set, each with this one topic
    uint32_t groups_n;
};

// Returns the id of the directory's topic. NULL: its file cannot be read, which is only a warning.
const struct sl_uuid *restore_groups_read(struct restore_groups *g, const char *dir);
// Chooses the groups, and changes nothing. It warns of those that cannot be put where they were, and then sets `*ask`.
bool restore_groups_plan(struct restore_groups *g, bool *ask);
// Commits the offsets that the groups lack, in the topic that now exists. One group's failure does not stop the others.
bool restore_groups_commit(struct restore_groups *g);

#endif
