// Recovery of one log, in parts; see log_recover in log.h for the rules. Fibers on the boot reactor.
#ifndef SLUICE_ENGINE_LOG_RECOVER_RECOVER_H
#define SLUICE_ENGINE_LOG_RECOVER_RECOVER_H

#include "engine/log/log_private.h"
#include "engine/log/recover/judge.h"

struct offsets {
    int64_t *v;
    uint32_t n, cap;
};

// What a partition's directory holds, by the offsets in the names, ascending but for the spares.
struct recover_dir {
    struct offsets logs; // .log files
    uint64_t *sizes;     // and how large they are
    struct offsets snapshots;
    struct offsets txnindexes, indexes, timeindexes;
    struct offsets markers; // of reused files (reused.h)
    struct offsets spares;  // files made ahead (ahead.h)
    bool transactions;      // there is, or was, a .txnindex file
    bool tiered;            // there is a TIER_FILE_NAME
    bool aborted_sums;      // there is an ABORTED_SUMS_FILE
    bool aborted_copy;      // and an ABORTED_COPY_FILE
    bool has_old_end;       // there is a file of old_end.h
    bool leftovers;         // there are names for recover_leftovers
};
int recover_list(const char *dir, struct recover_dir *d);
void recover_dir_free(struct recover_dir *d);
// Whether an index is there and its segment is not, and the first such base offset.
bool recover_find_lone_index(const struct recover_dir *d, int64_t *base);
int recover_read_epochs(const char *dir, struct epoch_cache *out); // Fiber. 0, -EBADMSG or another -errno
int64_t recover_epochs_crc(const struct log *l, int64_t end);      // without one that begins at `end`
// Fiber. The offset after the last whole batch of a segment's file; -1: not known.
int64_t recover_end_of(const char *dir, int64_t base, uint64_t size);
// Fiber. The same, or a lower offset if it ends with fillers: a repair writes those up to the next segment.
int64_t recover_end_of_records(const char *dir, int64_t base, uint64_t size);
// Whether the segment has a marker.
bool recover_is_marked(const struct recover_dir *d, int64_t base);
// Whether the segment has both its index files.
bool recover_has_indexes(const struct recover_dir *d, int64_t base);
// The offset of the newest producer snapshot; 0: there is none. Sluice writes one only when all closed segments below it are synced,
// so a gap or an empty segment there is the work of compaction.
// Kafka writes it earlier, but its own recovery keeps the segments after an empty one too.
int64_t recover_last_snapshot(const struct recover_dir *d);

// Adds a segment as sealed and clean, `size` bytes long.
struct segment *recover_add_segment(struct log *l, int64_t base, uint32_t size, int *err);
int recover_add_empty(struct log *l, int64_t base); // Fiber. The same with a new file, durably
// Removes one file, if it is there; all files of a segment.
int recover_unlink(struct log *l, int64_t base, const char *suffix);
int recover_unlink_segment(struct log *l, int64_t base);
int recover_unlink_snapshots(struct log *l, const struct recover_dir *d, int64_t from, int64_t upto);
// Forgets the segments that lie below the log start. Their files are stale then.
void recover_drop_below_start(struct log *l);
// Fiber. What segments that left the log, or were to take others' place, have left in its directory when a crash came
// (names of retention.c and compact_swap.c): removed, or brought to their end.
bool recover_is_leftover(const char *name);
int recover_leftovers(struct log *l, bool keeps_mark);
// recover_swap.c. Whether a name is one that Kafka's compaction gives while it works, <base>.<kind>.cleaned or .swap.
bool recover_is_upstream_swap(const char *name);
// Fiber. Brings the compaction that upstream had begun to its end, or undoes it; `names` are those in the log's directory, each
// with its NUL. 0 or -errno.
int recover_upstream_swaps(struct log *l, const struct sbuf *names);
// The log ends at the end of its last segment, at `end`; those before it are finished.
void recover_set_end(struct log *l, int64_t end);

// Lays journal bytes over segment blocks as they are (S5): contiguous runs are gathered and written in whole blocks.
struct layer {
    struct segment *seg;
    uint8_t *buf;
    uint32_t start, end; // of the run; start is block aligned
    uint32_t size;       // of buf, in whole blocks; layer_flush reads into one more
    bool paused;         // buf is only as large as the run
    uint64_t *spare;     // what a paused run counts against
    char *err;           // where to say what cannot be read
    size_t cap;
};
// Says which segment cannot be read, and where; returns rc.
int recover_unreadable(const struct segment *s, uint32_t pos, int rc, char *err, size_t cap);
int layer_put(struct layer *y, struct segment *s, uint32_t pos, const uint8_t *p, uint32_t n);
// The block of `pos` is known to be whole and synced in the file: what was just put into it needs no I/O.
void layer_skip_block(struct layer *y, const struct segment *s, uint32_t pos);
int layer_flush(struct layer *y);
// Between windows: writes the run's whole blocks and frees the buffer. The rest of the run is kept while `spare` allows it, which
// saves a write and two reads. layer_resume is due before anything else but layer_free.
int layer_pause(struct layer *y);
int layer_resume(struct layer *y);
void layer_free(struct layer *y);

// recover_direct.c. The part of a segment's file that was read last; zero at first.
struct direct_window {
    const struct segment *seg;
    uint8_t *mem;
    uint32_t from, bytes;
    bool exact; // reading ahead has failed
};
void direct_window_free(struct direct_window *w);
// Fiber. Checks the direct batch that an entry describes: its header alone, or all of it with its CRC. 0; -EBADMSG: the file does not
// hold it; -errno.
int direct_check(struct direct_window *w, struct segment *s, const struct store_entry *se, bool whole);

// recover_journal.c: from checkpoint and journal.
struct journal_recovery {
    struct log *l;
    struct recover_dir *dir;
    struct layer layer;
    struct direct_window window;
    int64_t end;          // of the log
    int64_t ckpt_end;     // entries below only lay bytes
    int64_t ckpt_segment; // segments below are finished: nothing is laid there
    int64_t settled;      // nor below this one, by the fences
    int64_t confirmed;    // direct bytes of batches below are synced
    uint32_t sample_in;   // bytes of confirmed headless batches until the next one is checked
    bool cut;             // the log ended before the entries did
    bool changed;         // entries were laid, or files removed
    bool paused;          // its segments were closed between windows
    bool sync;            // not in a bulk
    char *err;
    size_t cap;
};
// Each returns 0 or -errno, and may leave a text in r->err; r->l and r->dir are set. After begin: the entries, all at once or window by
// window with a pause behind each; then the end, and layer_free whatever happened.
int recover_journal_begin(struct journal_recovery *r, const struct log_left *left);
int recover_journal_entries(struct journal_recovery *r, const struct store_log *sl);
int recover_journal_pause(struct journal_recovery *r);
int recover_journal_end(struct journal_recovery *r);

// recover_files.c: from the files alone.
// Whether the journal was removed, and a segment that was never written looks like one that compaction has emptied.
bool recover_keeps_holes(const struct log *l);
int recover_from_files(struct log *l, struct recover_dir *d, const struct log_left *left, char *err,
                       size_t cap);

#endif
