// This reads the committed records from the directory that a deleted topic's partition has left. It only reads files. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_DELETED_LOG_H
#define SLUICE_TOOLS_CLI_DELETED_LOG_H

#include "engine/batch/record.h"
#include "engine/log/format/removed_file.h"
#include "tools/cli/cli.h"

struct deleted_log {
    const char *dir;
    int32_t partition;
    struct sl_uuid topic_id; // zero: unknown
    bool noted;              // it has a sound sluice.removed; otherwise `note` spans all that the files have
    struct removed_file note;
    bool intact;    // its segments have the noted size, and the replica knew of no gap
    bool end_known; // it, or a replica that ends at its high watermark, was the leader
    int64_t *bases; // of its segments, ascending, in the command's arena
    uint32_t bases_n;
    int64_t unnoted_end; // behind its last sound batch, if it is not `noted`
};

// Lists the directory, whose name must outlive `out`. False: reported.
bool deleted_log_open(struct cli *c, const char *dir, struct deleted_log *out);

// Whether the directory is named after that topic.
bool deleted_log_is_of(const struct deleted_log *l, const char *topic);

// From now on the records above its high watermark count as committed. Names their offsets. `l` may be zeroed.
void deleted_log_take_all(struct cli *c, struct deleted_log *l);

// The offset behind the last one that may have been committed.
static inline int64_t deleted_log_end(const struct deleted_log *l)
{
    return l->noted ? l->note.high_watermark : l->unnoted_end;
}

struct deleted_counts {
    uint64_t committed, aborted, open; // records
};
// False ends the reading. The record is lent; `codec` is the enum batch_codec of its batch.
typedef bool (*deleted_take_fn)(void *arg, unsigned codec, int64_t timestamp, const struct record *r);
// Passes the committed records between the log start and the high watermark to `take`, in order. Records that may have been committed
// and are left out are reported with cli_error, and other omissions with cli_note.
struct deleted_counts deleted_log_read(struct cli *c, const struct deleted_log *l, deleted_take_fn take,
                                       void *arg);
// As deleted_log_read, but it passes the batches that have those records, in format 2. The first may begin below the log start.
typedef bool (*deleted_batch_fn)(void *arg, const uint8_t *batch, const struct batch_info *b);
struct deleted_counts deleted_log_read_batches(struct cli *c, const struct deleted_log *l,
                                               deleted_batch_fn take, void *arg);
// Passes the records of deleted_log_read, and reports nothing.
void deleted_log_preview(const struct deleted_log *l, deleted_take_fn take, void *arg);

#endif
