/* Files of a log directory, read whole for `sluice log dump`, `sluice log check` and `sluice topic restore`. One thread;
 * nothing here writes. */
#ifndef SLUICE_TOOLS_CLI_LOGFILE_H
#define SLUICE_TOOLS_CLI_LOGFILE_H

#include <stddef.h>
#include <stdint.h>

#include "engine/base/err.h"
#include "engine/base/path_sizes.h"

/* What a file is, by its name and, where names are shared, by its first bytes. */
enum logfile_kind {
    LOGFILE_UNKNOWN,
    LOGFILE_SEGMENT,   /* NNN.log, and KRaft's snapshots NNN-EEE.checkpoint: record batches */
    LOGFILE_INDEX,     /* NNN.index */
    LOGFILE_TIMEINDEX, /* NNN.timeindex */
    LOGFILE_TXNINDEX,  /* NNN.txnindex */
    LOGFILE_PRODUCERS, /* NNN.snapshot */
    LOGFILE_JOURNAL,   /* <life>-sN-fN.journal */
    LOGFILE_SHARD,     /* <life>-sN.checkpoint: a shard's checkpoint */
    LOGFILE_TIER,      /* sluice.tier */
    LOGFILE_CHANGES,   /* <run>-sN.N.producers: a shard's changed producers */
    LOGFILE_RING,      /* <run>-sN-rN.ring: a shard's cache ring */
    LOGFILE_TEXT,      /* checkpoint and properties files */
};

struct logfile {
    const uint8_t *data; /* `len` bytes, mapped; NULL when empty */
    size_t len;
    size_t old_bytes;    /* of a reused segment file: mapped too, behind `len`, but no part of the segment */
    int64_t base_offset; /* of a segment's files: the number in the name; else -1 */
    enum logfile_kind kind;
    char path[SL_PATH_BYTES];
};

/* Maps the file at `path`. 0 or -errno. logfile_close gives the mapping back; it may be called twice. */
int logfile_open(struct logfile *f, const char *path);
void logfile_close(struct logfile *f);

/* Where the segment's own batches end in the open file `fd`, which has `bytes` and is at `path`. That is less than `bytes` only
 * if the file is a reused one (engine/log/format/reuse_marker.h). Negative: -errno. */
int64_t logfile_segment_end(int fd, const char *path, int64_t base, size_t bytes);

/* The number of a name like 00000000000000001234.log (20 digits and the suffix given), or -1. */
int64_t logfile_number(const char *name, const char *suffix);

/* The records of a batch of format 2 in one piece of new memory, which the caller frees in any case. 0 or a negative error. */
struct batch_info;
int log_inflate(const uint8_t *p, const struct batch_info *b, uint8_t **out, size_t *n);

#endif
