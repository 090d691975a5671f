// When a topic is deleted, the committed offsets of its consumer groups are saved in a directory beside the partitions' directories. This
// header has that directory's names. It is called TOPIC-0.groupsNODE-ID-delete, and while it is being filled
// __unfinished-0.savingID-delete, which no pattern for the topic or its groups matches. No I/O; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_GROUPS_DIR_H
#define SLUICE_ENGINE_LOG_FORMAT_GROUPS_DIR_H

#include <stdbool.h>
#include <string.h>

#define GROUPS_DIR_MARK       ".groups"
#define GROUPS_DIR_UNFINISHED "__unfinished-0.saving"

// Whether the path has one of the two names, and so is not that of a partition.
static inline bool groups_dir_is(const char *path)
{
    const char *dot = strrchr(path, '.');
    const char *unfinished = strstr(path, GROUPS_DIR_UNFINISHED);
    return dot && strstr(dot, "-delete") &&
           (!strncmp(dot, GROUPS_DIR_MARK, strlen(GROUPS_DIR_MARK)) ||
            (unfinished && strchr(unfinished, '.') == dot));
}

#endif
