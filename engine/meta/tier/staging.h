// For `sluice tier recall` (recall.h): writes a closed segment and its indexes under names that no broker reads, such as
// BASE.log.recall-END-EPOCH, and gives them their real names later. Such a segment is *staged*.
//
// The caller calls staging_begin, staging_add for each range of batches, staging_end, staged_verify, and finally staged_commit. All
// functions run in a fiber, and those that return an int return 0 or -errno.
#ifndef SLUICE_ENGINE_META_TIER_STAGING_H
#define SLUICE_ENGINE_META_TIER_STAGING_H

#include "engine/batch/batch.h"
#include "engine/io/fiber.h"
#include "engine/log/format/index.h"
#include "engine/log/format/timeindex.h"
#include "engine/log/format/txnindex.h"

#define STAGED_INFIX ".recall-"

// Names a staged segment: the records [base, end) in the partition directory `dir`. `epoch` tells one history of these offsets from
// another. `end` is INT64_MAX for a *tail*, a copy of the later part of a local segment, which each recall stages anew.
struct staged {
    const char *dir;
    int64_t base, end;
    int32_t epoch;
};

// A segment that is being written.
struct staging {
    struct staged id;
    int (*set_time)(const char *path, int64_t ms); // sets a file's modification time; may be NULL
    io_file file;
    uint32_t size; // bytes written to `file`
    struct offset_index index;
    struct time_index times;
    int64_t newest_ms, newest_at; // the newest timestamp so far, and the last offset of its batch
};

// Whether the segment is completely staged, by this recall or an earlier one.
bool staged_exists(const struct staged *s);
// Reads the staged segment back. Returns -EBADMSG unless its batches are whole, match their CRCs, and have rising offsets within [base,
// end). `expected` is the offset at which the source claims to begin; if `base` is lower, the first batch must begin exactly at `base`.
int staged_verify(const struct staged *s, int64_t expected);
// Calls `fn` with each batch of any segment file. `fn` returns 0 to go on, a positive number to stop without an error, or -errno. Returns
// -EBADMSG if a batch is not whole.
int staged_each_batch(const char *path,
                      int (*fn)(void *arg, const uint8_t *batch, const struct batch_info *b), void *arg);
int staging_begin(struct staging *w, const struct staged *s, int (*set_time)(const char *path, int64_t ms));
// Appends those of the batches at `p` whose last offset is in [base, end). Returns -EBADMSG if one is not whole, or fails its CRC.
int staging_add(struct staging *w, const uint8_t *p, size_t n);
// Stages the producer snapshot for the segment's end offset.
int staging_snapshot(const struct staging *w, const uint8_t *p, size_t n);
// Must follow staging_begin, also after an error, which the caller passes as `rc` and gets back. Otherwise it writes the indexes and
// completes the segment. The transaction index gets those of `aborted` whose marker is in the segment. `modified_ms` becomes the file's
// modification time, by which records without timestamps expire.
int staging_end(struct staging *w, int rc, const struct aborted_txn *aborted, uint32_t n,
                int64_t modified_ms);
// Gives the files their real names. The caller syncs the directory.
int staged_commit(const struct staged *s);

#endif
