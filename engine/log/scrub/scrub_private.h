// The state of one scrubbing pass over a log (scrub.h). scrub.c checks the batches, indexes.c the offset and time indexes, and files.c
// the other *auxiliary* files, which can be rebuilt from the segments or from memory.
//
// The functions run in a fiber that is counted in the log's gate (segment/gate.h), so a truncation or a deletion waits for them. Unless
// they say otherwise, they return 0, or the error of an interruption, after which the step is repeated.
#ifndef SLUICE_ENGINE_LOG_SCRUB_SCRUB_PRIVATE_H
#define SLUICE_ENGINE_LOG_SCRUB_SCRUB_PRIVATE_H

#include "engine/io/file_error.h"
#include "engine/log/check.h"
#include "engine/log/log_private.h"
#include "engine/log/scrub/scrub.h"

enum {
    SCRUB_INDEX_BYTES = 3 * IO_BLOCK, // read at once; a multiple of the entry size of both indexes
};

// A piece of an index file.
struct index_piece {
    bool valid;   // the piece has been read
    bool final;   // the segment was sealed and synced at the read, so the file was complete
    uint32_t n;   // how many of `bytes` count
    uint64_t pos; // the byte position of the piece in the file
    uint8_t bytes[SCRUB_INDEX_BYTES];
};

struct log_scrub {
    struct scrub_position at; // the next batch, and how far the indexes have matched
    int64_t end;              // the offset at which the pass ends
    bool segments_done;       // only the partition's own files are left
    bool any_damaged;         // this pass has found a damaged segment
    // The rest describes the present segment.
    uint64_t file_id;  // changes when the segment's file is replaced
    bool entered;      // file_id is set
    bool resumed;      // `at` was saved before this pass began, and is perhaps of another file
    bool restarted;    // the file was replaced once, and its check has begun again
    uint32_t rebuilds; // the segment's count of index rebuilds when its check began
    struct batch_check check;
    struct batch_info batch; // the header of the batch at at.pos, or else of the one before it
    uint32_t fed;            // the bytes of the batch at at.pos that are checked; 0 between batches
    struct index_piece pieces[INDEX_KINDS];
};

// Returns whether the error says nothing about the file: the step has given way, or memory, descriptors or space were short.
static inline bool scrub_is_interrupted(int rc)
{
    return rc == -ECANCELED || io_is_shortage(rc);
}

// Returns whether the segment has left the log. Its file names may be another segment's by now.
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
// Checks the segment's transaction index against the log's list in memory, and replaces a file that differs.
int scrub_txnindex(struct log *l, struct segment *s);
// Checks the producer snapshot of `offset`, if there is one. `rebuild` allows a damaged snapshot to be written again: a segment begins
// there, and the batches before it are valid.
int scrub_snapshot(struct log *l, int64_t offset, bool rebuild);
// Checks the files that belong to no segment, such as partition.metadata and leader-epoch-checkpoint.
int scrub_partition_files(struct log *l);

// indexes.c
// Compares the entries for x->batch, which is valid and lies at x->at.pos.
int scrub_indexes_on_batch(struct log_scrub *x, struct segment *s);
// Call it after the segment's last batch in this pass. Rebuilds the indexes if they are damaged.
int scrub_indexes_end(struct log_scrub *x, struct segment *s);
// Rebuilds both indexes, and reports those whose bit (1 << kind) is set in `damaged`.
int scrub_indexes_replace(struct segment *s, int64_t damaged);

#endif
