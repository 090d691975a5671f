// Upstream's offset checkpoint files of a log directory (recovery-point-, replication-, log-start-, cleaner-offset-checkpoint),
// read whole at a start and asked partition by partition. They count where no journal speaks of the logs: after a clean
// stop, or where upstream was.
#ifndef SLUICE_ENGINE_LOG_RECOVER_POINTS_H
#define SLUICE_ENGINE_LOG_RECOVER_POINTS_H

#include "engine/base/table.h"
#include "engine/log/log.h"
#include "engine/log/journal/store.h"
#include "engine/log/format/textfiles.h"

#define RECOVERY_POINTS_FILE "recovery-point-offset-checkpoint"
#define HIGH_WATERMARKS_FILE "replication-offset-checkpoint"
#define LOG_STARTS_FILE      "log-start-offset-checkpoint"
#define FIRST_DIRTY_FILE     "cleaner-offset-checkpoint"

struct point_row {
    UT_hash_handle hh;
    int64_t offset;
    int32_t partition; // the key begins here
    char topic[];
};
// Zeroed is a valid empty set.
struct points {
    struct point_row *rows; // in the order in which they were added
    uint32_t n;
};

// Fiber. Reads <dir>/<name>. 0, also when the file is not there (then empty); -EBADMSG: damaged, and then empty; -errno.
int points_load(struct points *p, const char *dir, const char *name);
// The offset of a partition; -1: not named.
int64_t points_find(const struct points *p, const char *topic, int32_t partition);
void points_free(struct points *p);
void points_set(struct points *p, const char *topic, int32_t partition, int64_t offset); // fiber
// Returns whether the partition has a row, and its offset was higher.
bool points_lower(struct points *p, const char *topic, int32_t partition, int64_t offset);
// Fiber. Replaces the file durably by the rows whose offset is not negative, and frees `p`. 0 or -errno.
int points_write(struct points *p, const char *dir, const char *name);

// Fiber, once the new journals have the first dirty offsets. They may fall from now on, so FIRST_DIRTY_FILE only goes on saying which logs
// were compacted (S18). 0 or -errno.
int points_lower_first_dirty(const char *dir);

// Those that a start needs. Zeroed is a valid empty set.
struct start_points {
    struct points recovery;   // where an unclean stop of upstream makes checking begin
    struct points starts;     // log start offsets
    struct points cleaned;    // first offsets that compaction has not seen
    struct points replicated; // high watermarks
    int starts_error;         // -errno: reading `starts` failed
    bool loaded;
    // Optional, and set by the caller: sluice.sizes and sluice.tier.starts, which it owns, and this directory's id.
    const struct points *sizes, *inferred;
    bool inferred_unreadable; // so it may have listed any log
    struct sl_uuid dir;
};

// Fiber. Reads those of `dir` that count for a directory found as `kind`: none where our journals are there, which know
// better. One that cannot be read is left out, with a warning that says what follows from it; but see start_points_check.
void start_points_load(struct start_points *p, const char *dir, enum store_kind kind);
// 0, or -errno with a text: reading the log start offsets failed, so no log of the directory may be served.
int start_points_check(const struct start_points *p, const char *dir, char *err, size_t cap);
// Fiber. Gives a log that was just recovered its start, first dirty offset and high watermark. 0, or -errno.
int start_points_apply(const struct start_points *p, struct log *l);
void start_points_free(struct start_points *p);

#endif
