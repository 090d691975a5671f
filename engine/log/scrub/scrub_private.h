// See scrub.h. All these functions run in a fiber inside the log's gate, and return 0 or an error of log_scrub_step.
#ifndef SLUICE_ENGINE_LOG_SCRUB_SCRUB_PRIVATE_H
#define SLUICE_ENGINE_LOG_SCRUB_SCRUB_PRIVATE_H

#include "engine/io/file_error.h"
#include "engine/log/check.h"
#include "engine/log/log_private.h"
#include "engine/log/scrub/scrub.h"

enum {
    SCRUB_INDEX_BYTES = 3 * IO_BLOCK, // whole entries of either index
};

// A piece of an index file.
struct index_piece {
    bool valid;
    bool final; // the segment was finished when it was read
    uint32_t n;
    uint64_t pos;
    uint8_t bytes[SCRUB_INDEX_BYTES];
};

struct log_scrub {
    struct scrub_position at;
    int64_t end;
    bool segments_done;
    bool any_damaged; // of the segments
    // Of the present segment.
    uint64_t file_id;
    bool entered;   // file_id is set
    bool resumed;   // `at` is from an earlier run, and perhaps of another file
    bool restarted; // its file was replaced once
    uint32_t rebuilds;
    struct batch_check check;
    struct batch_info batch; // the one at at.pos, or else the one before it
    uint32_t fed;            // bytes of it that were checked
    struct index_piece pieces[INDEX_KINDS];
};

static inline bool scrub_is_interrupted(int rc)
{
    return rc == -ECANCELED || io_is_shortage(rc);
}

// Its names may be another segment's by now.
static inline bool scrub_segment_left(const struct segment *s)
{
    return s->retired || s->trash_no;
}

// files.c
// Reads whole blocks when the I/O scheduler allows it, and closes `f`, which may be the error of its open. Returns the number of
// bytes, or any -errno. The caller frees *out.
int scrub_read(struct log *l, io_file f, uint64_t pos, uint32_t n, uint8_t **out);
// Reports a damaged auxiliary file. `rc`: the result of replacing it.
void scrub_report(struct log *l, const char *path, int rc);
int scrub_txnindex(struct log *l, struct segment *s);
// Checks the producer snapshot of `offset`, if there is one. `rebuild`: a segment begins there, and the batches before it are valid.
int scrub_snapshot(struct log *l, int64_t offset, bool rebuild);
int scrub_partition_files(struct log *l);

// indexes.c
// Compares the entries for x->batch, which is valid and lies at x->at.pos.
int scrub_indexes_on_batch(struct log_scrub *x, struct segment *s);
// After the segment's last batch in this pass. Rebuilds the indexes if they are damaged.
int scrub_indexes_end(struct log_scrub *x, struct segment *s);
// Rebuilds both indexes, and reports those whose bit (1 << kind) is set in `damaged`.
int scrub_indexes_replace(struct segment *s, int64_t damaged);

#endif
