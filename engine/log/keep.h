// When a topic is deleted, the directories of its partitions are kept for a delay, so that `sluice topic restore` can read them.
//
// The shard first calls log_write_for_keeping. That syncs all records, and writes the *note*: the file sluice.removed, with the log's
// offsets and settings (format/removed_file.h). log_delete_keeping then renames the directory to a name that ends in -delete. After a
// crash between the two, startup calls log_finish_keeping. The functions are defined in log_life.c, and run in fibers: the first two on
// the log's shard.
#ifndef SLUICE_ENGINE_LOG_KEEP_H
#define SLUICE_ENGINE_LOG_KEEP_H

#include "engine/base/uuid.h"
#include "engine/log/format/removed_file.h"

struct log;

// The caller sets the first four members, and zeroes the rest.
struct log_keeping {
    uint32_t partitions; // the topic's number of partitions; 0: unknown
    uint32_t replicas;   // the partition's number of replicas; 0: unknown
    bool leader;         // this replica led, or the broker is standalone, so no replica has committed more
    bool sole;           // there was no other replica, so all that is durable is committed
    bool is_noted;       // `note` has been written to the directory
    struct removed_file note;
};

// Returns the delay: the longer of file.delete.delay.ms and sluice.topic.delete.delay.ms. With 0 the files are not kept.
int64_t log_keeping_ms(const struct log *l);
// Writes and syncs all records, because the journal no longer restores them once it has the deletion's entry (S3). Then writes the note,
// from which startup learns that this was done. The caller has claimed LOG_OP_DELETE (exclusive.h), and appends nothing more. It acquires
// the log only afterwards, because checkpoints leave an acquired log out. Returns 0 or -EIO; no other failure stops the deletion.
int log_write_for_keeping(struct log *l, struct log_keeping *k);
// As log_delete, but the directory stays for the delay if it can.
int log_delete_keeping(struct log *l, struct log_keeping *k);
// At startup, for the directory `path` of a deleted topic's log. If the directory has the note, this durably gives it the name that
// log_delete_keeping would have, and returns 1. Otherwise it returns 0, or -errno.
int log_finish_keeping(const char *path, const char *topic, const struct sl_uuid *topic_id,
                       int32_t partition);

#endif
