// A deleted topic's files stay for a delay, so that `sluice topic restore` can read them. Fibers of the log's shard.
#ifndef SLUICE_ENGINE_LOG_KEEP_H
#define SLUICE_ENGINE_LOG_KEEP_H

#include "engine/base/uuid.h"
#include "engine/log/format/removed_file.h"

struct log;

// The caller sets the first four members, and zeroes the rest.
struct log_keeping {
    uint32_t partitions; // of the topic; 0: unknown
    uint32_t replicas;   // of the partition; 0: unknown
    bool leader;         // as in removed_file.h
    bool sole;           // there was no other replica, so all that is durable is committed
    bool is_noted;       // the directory has `note`
    struct removed_file note;
};

// The delay: the longer of file.delete.delay.ms and sluice.topic.delete.delay.ms. 0: the files are not kept.
int64_t log_keeping_ms(const struct log *l);
// Writes and syncs all records, which the journal no longer restores after the fence of the deletion (S3), and then the note, which
// tells a start so. The caller has claimed LOG_OP_DELETE, and appends nothing more. It acquires the log only afterwards, because
// checkpoints leave it out from then on. 0 or -EIO; no other failure stops the deletion.
int log_write_for_keeping(struct log *l, struct log_keeping *k);
// As log_delete, but the directory stays for the delay if it can.
int log_delete_keeping(struct log *l, struct log_keeping *k);
// At a start, for the directory `path` of a deleted topic's log. If it has the note, it durably gets the name that log_delete_keeping
// would have given it, and the result is 1. Otherwise 0, or -errno.
int log_finish_keeping(const char *path, const char *topic, const struct sl_uuid *topic_id,
                       int32_t partition);

#endif
