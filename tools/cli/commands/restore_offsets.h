// `sluice topic restore` keeps the records' offsets by creating the topic as a mirror (docs/internals/mirror.md), and promoting it at
// the end. The mirror is named after the deleted topic's id, and the ends of its logs are the only state. So an interrupted command is
// recognized and continued, and no producer gets in between. The command's fiber. A function that returns false has reported why.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_RESTORE_OFFSETS_H
#define SLUICE_TOOLS_CLI_COMMANDS_RESTORE_OFFSETS_H

#include "engine/client/admin.h"
#include "tools/cli/deleted_log.h"

struct restore_mirror {
    struct cli *c;
    const char *topic;
    const char *name; // the value of sluice.mirror
    int codec;        // of --compress; -1: the source's
    bool resumes;     // the topic is that of an interrupted attempt
};

// In the command's arena. `logs`: by partition, zeroed for those without a directory.
const char *restore_mirror_name(struct cli *c, const struct sl_uuid *deleted, const struct deleted_log *logs,
                                int32_t partitions);
// Why the cluster would not create and fill `planned`, which has the setting; NULL: it would. Changes nothing.
const char *restore_mirror_obstacle(const struct restore_mirror *m, new_topic planned);
// For a topic that exists: sets `resumes`.
bool restore_mirror_recognize(struct restore_mirror *m);
// Appends what the partition lacks, and gives it the start and end of the deleted log. `counts` has only the records of this attempt
// as committed.
bool restore_mirror_fill(const struct restore_mirror *m, const struct deleted_log *l,
                         struct deleted_counts *counts);
// Returns once the leaders of all partitions accept producers.
bool restore_mirror_promote(const struct restore_mirror *m, int32_t partitions);

#endif
