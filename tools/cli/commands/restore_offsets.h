// `sluice topic restore` keeps the records' offsets by creating the topic as a mirror (docs/internals/mirror.md), and promoting it at
// the end. So no producer gets in between, and an unfinished restore is recognized. It is never continued: it may have left gaps where a
// later run would have records. The command's fiber. A function that returns false has reported why.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_RESTORE_OFFSETS_H
#define SLUICE_TOOLS_CLI_COMMANDS_RESTORE_OFFSETS_H

#include "engine/client/admin.h"
#include "tools/cli/deleted_log.h"

struct restore_mirror {
    struct cli *c;
    const char *topic;
    const char *name; // the value of sluice.mirror
    int codec;        // of --compress; -1: the source's
};

// In the command's arena. Each run has its own, so it writes only to the topic that it has created.
const char *restore_mirror_name(struct cli *c);
// Why the cluster would not create and fill `planned`, which has the setting; NULL: it would. Changes nothing.
const char *restore_mirror_obstacle(const struct restore_mirror *m, new_topic planned);
// For a topic that exists. False also if it is an unfinished restore.
bool restore_mirror_check_existing(const struct restore_mirror *m);
// Reports that the topic is an unfinished restore, and how to begin anew.
void restore_mirror_say_unfinished(const struct restore_mirror *m);
// Appends the records to the empty partition, and gives it the start and end of the deleted log.
bool restore_mirror_fill(const struct restore_mirror *m, const struct deleted_log *l,
                         struct deleted_counts *counts);
// Returns once the leaders of all partitions accept producers.
bool restore_mirror_promote(const struct restore_mirror *m, int32_t partitions);

#endif
