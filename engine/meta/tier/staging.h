// Staging writes a closed segment and its indexes under names that no broker reads: BASE.log.recall-TAG and
// so on. Fiber.
#ifndef SLUICE_ENGINE_META_TIER_STAGING_H
#define SLUICE_ENGINE_META_TIER_STAGING_H

#include "engine/batch/batch.h"
#include "engine/io/fiber.h"
#include "engine/log/format/index.h"
#include "engine/log/format/timeindex.h"
#include "engine/log/format/txnindex.h"

#define STAGED_INFIX ".recall-"

// The records [base, end) of a partition's directory. `epoch` tells one history of them from another. `end` is INT64_MAX for the
// tail of a local segment, which is staged anew by each run.
struct staged {
    const char *dir;
    int64_t base, end;
    int32_t epoch;
};

struct staging {
    struct staged id;
    int (*set_time)(const char *path, int64_t ms);
    io_file file;
    uint32_t size;
    struct offset_index index;
    struct time_index times;
    int64_t newest_ms, newest_at;
};

// All return 0 or -errno.
bool staged_exists(const struct staged *s); // whole, from this run or an earlier one
// Reads it back. -EBADMSG unless its batches are whole, match their CRCs, rise within [base, end), and the first begins at `base`
// if that is below `expected`, the offset at which its source claims to begin.
int staged_verify(const struct staged *s, int64_t expected);
// Calls `fn` with each batch of any segment file, until that returns non-zero: positive to end well. -EBADMSG: a batch is not whole.
int staged_each_batch(const char *path,
                      int (*fn)(void *arg, const uint8_t *batch, const struct batch_info *b), void *arg);
// `set_time`: as in recall.h.
int staging_begin(struct staging *w, const struct staged *s, int (*set_time)(const char *path, int64_t ms));
// Of the whole batches at `p`, appends those in [base, end). -EBADMSG: they are not whole, or a CRC does not match.
int staging_add(struct staging *w, const uint8_t *p, size_t n);
// The producer snapshot at its end.
int staging_snapshot(const struct staging *w, const uint8_t *p, size_t n);
// Follows staging_begin in any case, and returns `rc` if that is not 0. Of `aborted` it takes those whose marker is in the segment.
// `modified_ms` becomes the file's time, by which records without timestamps expire.
int staging_end(struct staging *w, int rc, const struct aborted_txn *aborted, uint32_t n,
                int64_t modified_ms);
// Gives the files their real names. The caller syncs the directory.
int staged_commit(const struct staged *s);

#endif
