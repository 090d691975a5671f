// What dir_mistakes.c (disks and procedures) and dir_damage.c (files) share.
#ifndef SLUICE_TESTS_SIM_DIR_MISTAKES_PRIVATE_H
#define SLUICE_TESTS_SIM_DIR_MISTAKES_PRIVATE_H

#include "tests/sim/dir_mistakes.h"

enum { MISTAKE_PATH = 256, DAMAGE_BYTES = 8 };

// One at a time. A disk is known by the number of its root directory, since its mount point changes.
struct damage {
    int64_t disk; // 0: nothing is damaged
    char name[MISTAKE_PATH], removed_to[MISTAKE_PATH];
    bool vital;       // a startup may refuse it
    bool in_records;  // of a partition, whose consumers get them as they are
    bool in_metadata; // a removal is undone only if a startup refuses it
    int64_t file;
    uint64_t position;
    uint8_t sound[DAMAGE_BYTES], wrong[DAMAGE_BYTES];
};

// Some mistakes do harm only after several steps. In five seeds of seven he makes mostly one of these.
enum habit {
    HABIT_COPIES,
    HABIT_MOVES,
    HABIT_IDENTITIES,
    HABIT_METADATA,
    HABIT_JOURNAL,
    HABIT_NONE,
    HABITS = 7
};

struct dir_mistakes {
    struct run *r;
    enum habit habit;
    int64_t twins[2]; // the disks of the last move or copy, until a run has seen both; or 0
    int64_t metadata_disk;
    bool has_served, was_idle;
    uint32_t removals;
    struct damage damage;
    bool damage_accepted;
    char moved[MISTAKE_PATH]; // a partition that was moved by hand, until a run has served it; or empty
    int64_t moved_from, moved_to;
    bool moved_unclean;
    bool may_wait; // for `sluice log give-up`, because nothing shows that a moved copy is the current one
    bool copied;   // some partition, at some time
    char unnamed_copy[MISTAKE_PATH]; // the partition whose copy last ended before partition.metadata
};

// dir_mistakes.c
const char *disk_path(const struct dir_mistakes *m, int64_t disk);
bool disk_has(const struct dir_mistakes *m, const char *dir, const char *name);
// Renames a file or directory to a path outside of the log directories, which it writes to `to`.
void disk_remove(struct dir_mistakes *m, const char *path, char to[MISTAKE_PATH]);

// dir_damage.c
void damage_do(struct dir_mistakes *m, const char *dir);
// `accepted`: a run has served with the damage, and has made a removed file anew if it needs one.
void damage_undo(struct dir_mistakes *m, bool accepted);

#endif
