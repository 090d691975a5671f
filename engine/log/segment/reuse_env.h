// The state that a shard and a segment keep for the *reuse* of segment files: a new segment overwrites a file that retention has deleted,
// because synced writes to blocks that were written before are faster than those to newly allocated ones. The deleted records must still be
// gone by a *deadline*. engine/log/reuse.h has the rules.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_REUSE_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_REUSE_ENV_H

#include "engine/base/list.h"

struct log_env;

struct reuse_config {
    uint64_t bytes; // the most bytes of deleted files that wait for reuse on one disk; 0: no file is reused
    uint64_t ns;    // from a segment's deletion to the deadline, when the removal of its bytes begins
};

struct reuse_env {
    struct reuse_config cfg;
    struct list_node waiting; // deleted files of all logs that wait for reuse, by their deadlines
    uint64_t due; // monotonic ns; no reused segment has an earlier deadline. UINT64_MAX: none has any
    // Monotonic ns at which disk space became short, from when on all deadlines count as passed. UINT64_MAX: space is not short.
    uint64_t short_since;
    // The log directory may have new stray partitions, whose reused files have to be cleaned (recover/reused.h).
    bool has_strays;
    bool warned; // the warning was logged that a file system does not overwrite in place
    // A copy of a file can share its blocks (reflinks), so that overwriting needs space. Then no file is reused without a *ballast*: a file
    // that reserves that space for the next start (S8).
    bool may_share;
    uint64_t ballast; // bytes of that ballast; 0: there is none
    // Fiber. Makes the ballast, if there is space for it.
    void (*make_ballast)(struct log_env *env);
};

struct segment_reuse {
    // The file may hold old bytes, and a marker file beside it says so. Otherwise all fields are 0.
    bool marked;
    // Each new batch must have a later timestamp than this, to differ from the old ones. INT64_MAX: the segment takes no more batches.
    int64_t old_ms;
    uint32_t written;  // the file's blocks below this position were written before
    uint64_t deadline; // monotonic ns at which the old bytes have to go
    uint64_t number;   // the trash number in the file's name, while that is still the deleted segment's
};

#endif
