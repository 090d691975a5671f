// The directory of a deleted topic's partition is kept for a delay, during which the topic can be restored (trash.h). Meanwhile its file
// sluice.removed describes the partition as it was. The file has one line KEY=NUMBER for `version`, which is 0, and then for each member
// below, in their order. Sluice 0.5.0 ends with `leader`, 0.6.0 with `cleanup`, and 0.9.0 with `tombstone_ms`; they ignore what follows. A
// member that the file lacks is 0. No I/O; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_REMOVED_FILE_H
#define SLUICE_ENGINE_LOG_FORMAT_REMOVED_FILE_H

#include "engine/base/err.h"
#include "engine/base/file_names.h"

enum { REMOVED_FILE_MAX = 512 }; // bytes
// Bits of `cleanup`: the policy is known; it contains delete; it contains compact.
enum { REMOVED_KNOWN = 1, REMOVED_DELETES = 2, REMOVED_COMPACTS = 4 };

// No member is negative, and log_start <= local_start <= high_watermark <= log_end.
struct removed_file {
    int64_t delay_ms;    // for how long the directory is kept
    int64_t partitions;  // of the topic; 0: unknown
    int64_t log_start;   // the log start offset
    int64_t local_start; // the records below this offset were only in the remote store
    int64_t high_watermark;
    int64_t log_end; // the log end offset
    int64_t bytes;   // of the segments
    int64_t gaps;    // 1: offsets were known to be lost, so a gap need not be from compaction; else 0
    // 1: this replica led, or the broker was standalone, so no replica had committed more; else 0
    int64_t leader;
    int64_t cleanup;    // the topic's cleanup.policy, as REMOVED_ bits; 0: unknown
    int64_t deleted_ms; // wall clock at the deletion; 0: unknown
    // The topic's min.compaction.lag.ms, max.compaction.lag.ms and delete.retention.ms. They are known if `max_lag_ms` is not 0.
    int64_t min_lag_ms, max_lag_ms, tombstone_ms;
    int64_t replicas;   // of the partition, if this replica led it; 0: unknown
    int64_t min_insync; // min.insync.replicas; 0: unknown
};

// Returns the length of the text.
size_t removed_file_print(const struct removed_file *f, char out[REMOVED_FILE_MAX]);
// 0 or -EBADMSG. The text needs no NUL.
int removed_file_parse(const char *text, size_t n, struct removed_file *out);

#endif
