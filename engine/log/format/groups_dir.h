// The directory with a deleted topic's group offsets is called TOPIC-0.groupsNODE-ID-delete. While it is being filled it is called
// __unfinished-0.savingID-delete, which no pattern for the topic or its groups matches. Pure; any thread.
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
