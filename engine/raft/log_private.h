// The files of the quorum's metadata log: segments and snapshots in Kafka's format, and sluice.tail (the *tail*), which records where
// the log ends and holds a copy of its last block (tail.c). Indexes and leader epochs are kept only in memory.
//
// What a call has changed is durable when it returns. All functions that touch files run in a fiber, one at a time, and return 0 or
// -errno; -EUCLEAN means corruption. After a failed change the log may only be closed. A read that finds a corrupt or missing file sets
// `damaged`, and the quorum later writes the files again from memory (rewrite.c). On a full disk, writes take space from
// a reserve file (reserve.c).
#ifndef SLUICE_ENGINE_RAFT_LOG_PRIVATE_H
#define SLUICE_ENGINE_RAFT_LOG_PRIVATE_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sbuf.h"
#include "engine/batch/record.h"
#include "engine/io/fiber.h"
#include "engine/io/reserve.h"
#include "engine/log/format/epoch.h"
#include "engine/raft/scrub.h"

#define RAFT_TOPIC "__cluster_metadata"

enum { RLOG_BATCH_MAX = 64 << 20, RLOG_SNAPSHOT_MAX = 1 << 30 };

// A place in the log, and the name of a snapshot: the offset after a record, and that record's epoch.
struct rlog_point {
    int64_t end;
    int32_t epoch;
};

// An entry of a segment's sparse index: a batch's base offset, and its byte position in the file.
struct rlog_mark {
    int64_t offset;
    uint64_t pos;
};

struct rlog_segment {
    int64_t base;            // its first offset
    uint64_t size;           // bytes
    int64_t first_ms;        // timestamp of its first batch
    struct rlog_mark *marks; // every batch begins less than IO_BLOCK bytes after one of these
    uint32_t marks_n, marks_cap;
};

// What a slot of sluice.tail says.
struct rlog_tail {
    uint64_t sequence;       // rises with each write, and selects the slot
    int64_t base;            // the base offset of the last segment
    uint64_t size;           // that segment's bytes
    int64_t committed;       // the high watermark, as it was read from the file
    uint8_t block[IO_BLOCK]; // the segment's last size % IO_BLOCK bytes
};

enum { RLOG_UNREAD_MAX = 16 << 20 };

// The log's last batches, which the reader may not have applied yet (unread.c). They begin at byte `head` of `bytes`.
struct rlog_unread {
    struct sbuf bytes;
    size_t head;
};

// The file sluice.reserve, which holds disk space for the log.
struct rlog_reserve {
    struct reserve file;
    uint64_t wanted;    // its full size in bytes; 0: there is no reserve
    uint64_t refill_at; // the earliest time to grow it again, in ns on the reactor's clock
};

struct rlog {
    char dir[SL_DIR_BYTES];
    uint64_t segment_bytes; // a segment rolls at this size,
    int64_t segment_ms;     // or when its batches' timestamps span more than this
    // Called for each control batch that is appended, or found after the newest snapshot. Returns 0 or -errno.
    int (*on_control)(struct rlog *l, const uint8_t *batch);
    struct rlog_reserve reserve; // the owner sets file and wanted

    struct rlog_segment *segments; // at least one
    uint32_t segments_n, segments_cap;
    struct rlog_point *snapshots; // oldest first; without the one that formatting leaves at offset 0
    uint32_t snapshots_n, snapshots_cap;
    struct epoch_cache epochs;
    struct rlog_unread unread;
    bool damaged;            // a file is corrupt or missing, and awaits its repair
    int64_t end;             // the offset of the next record
    int64_t committed;       // the high watermark; the owner raises it, and the next change stores it
    io_file file, tail_file; // the last segment, and sluice.tail; negative: not open
    struct rlog_tail tail;
    struct sbuf scratch;
};

// ---- log_open.c
// The caller has set the first five fields and zeroed the others. After an error, `err` names the file.
int rlog_open(struct rlog *l, char *err, size_t cap);
// Adds a segment or snapshot to its list, unsorted. Returns true for an index file, which shows that Kafka or a standalone broker had
// the log last.
bool rlog_note_file(struct rlog *l, const char *name);
// Whether rlog_reset was interrupted: the tail says that the log begins anew at `snapshot`, but the segment for that is not there yet.
bool rlog_reset_began(const struct rlog *l, struct rlog_point snapshot);
// Writes partition.metadata, and overwrites the buffer `text` for that.
int rlog_write_partition_metadata(struct rlog *l, struct sbuf *text);
int rlog_close(struct rlog *l);
void rlog_destroy(struct rlog *l);

// ---- log.c
void rlog_path(const struct rlog *l, const char *name, char out[SL_PATH_BYTES]);
void rlog_segment_path(const struct rlog *l, int64_t base, char out[SL_PATH_BYTES]);
void rlog_snapshot_path(const struct rlog *l, struct rlog_point id, char out[SL_PATH_BYTES]);
struct rlog_point rlog_end(const struct rlog *l);
struct rlog_point rlog_newest_snapshot(const struct rlog *l); // zeros: none
// The greatest epoch that is not above `epoch`, and where it ends. Zeros: none.
struct rlog_point rlog_epoch_end(const struct rlog *l, int32_t epoch);
// Returns the bytes of the whole, valid batches at `p` that continue from `after` without a gap, in epochs up to `epoch`.
size_t rlog_sound(const uint8_t *p, size_t n, struct rlog_point after, int32_t epoch);
// As rlog_sound, for batches that were read from this log at `offset`. No CRC covers their epochs, so those are compared with l->epochs.
size_t rlog_verify(const struct rlog *l, const uint8_t *p, size_t n, int64_t offset);
bool rlog_has_snapshot(const struct rlog *l, struct rlog_point id);
// Returns the index of the last mark at or before `offset`, or 0 if there is none.
uint32_t rlog_mark_before(const struct rlog_segment *s, int64_t offset);
// Adds the file's next batch to the index.
void rlog_index_batch(struct rlog_segment *s, const uint8_t *batch);
int rlog_open_last(struct rlog *l, uint32_t flags); // as l->file
// Updates the state in memory for valid batches that now lie at the end of the segment's file.
int rlog_note(struct rlog *l, struct rlog_segment *s, const uint8_t *p, size_t n);
int rlog_append(struct rlog *l, const uint8_t *p, size_t n);
// Replaces `out` by whole batches, beginning with the one that holds `offset`: at least one, and more up to `most` bytes. If the file
// is corrupt, it sets l->damaged and takes the batches from memory if they are still there.
int rlog_read(struct rlog *l, int64_t offset, size_t most, struct sbuf *out);
// Replaces `out` by up to n bytes of a file.
int rlog_read_file(const char *path, uint64_t pos, size_t n, struct sbuf *out);
// Removes the batch that holds `offset`, and all after it. Returns -EUCLEAN if that batch is committed.
int rlog_truncate(struct rlog *l, int64_t offset);
// Removes the last segment.
int rlog_drop_last(struct rlog *l);
// Removes all segments, and all snapshots but the newest. The log begins anew at that snapshot's offset.
int rlog_reset(struct rlog *l);
// Writes a snapshot file, which may replace the newest one. `needed`: the log cannot go on without it, so it may use the reserve.
int rlog_add_snapshot(struct rlog *l, struct rlog_point id, const void *p, size_t n, bool needed);
int rlog_drop_snapshot(struct rlog *l); // the oldest
// Applies retention. Removes the oldest snapshot, but never the newest, while all files together have more than `bytes` (-1: no limit)
// or that snapshot was written before `before_ms` (wall clock). The segments before the oldest remaining snapshot go too.
int rlog_trim(struct rlog *l, int64_t bytes, int64_t before_ms);

// ---- unread.c: no I/O
// Keeps the batch that begins at l->end. Beyond RLOG_UNREAD_MAX bytes the oldest batches are dropped.
void rlog_unread_add(struct rlog *l, const uint8_t *batch);
void rlog_unread_release(struct rlog *l, int64_t end); // drops the batches before `end`
void rlog_unread_truncate(struct rlog *l);             // drops the batches from l->end on
// Returns the *n bytes from the batch that holds `offset` to the log's end, or NULL if that batch is not in memory.
const uint8_t *rlog_unread_from(const struct rlog *l, int64_t offset, size_t *n);
// As rlog_read, but from memory. Returns -ERANGE if the batch is not there.
int rlog_unread_copy(const struct rlog *l, int64_t offset, size_t most, struct sbuf *out);

// ---- rewrite.c
// If the result `rc` of reading `path` means that the file is corrupt or missing, reports that, sets l->damaged and returns true.
bool rlog_note_damage(struct rlog *l, int rc, const char *path);
// Returns true if `rc` was caused by the removal of the log's directory, and the directory has been created again for another try.
bool rlog_restore_dir(struct rlog *l, int rc);
// Whether rlog_rewrite is possible once there is a snapshot at `base`: all batches from there on must be in memory.
bool rlog_can_rewrite(const struct rlog *l, int64_t base);
int rlog_rewrite(struct rlog *l);
int rlog_finish_rewrite(struct rlog *l); // at startup, first of all: completes an interrupted rewrite

// ---- reserve.c
// Returns true if `rc` says that the disk is full, and about `bytes` of the reserve have been freed for another try.
bool rlog_reserve_spend(struct rlog *l, int rc, size_t bytes);
void rlog_reserve_refill(struct rlog *l, uint64_t now); // cheap to call: it tries at most every 5 s
// As fio_write_file and fio_write, but on a full disk they use the reserve.
int rlog_write_file(struct rlog *l, const char *path, const void *p, size_t n);
int rlog_write(struct rlog *l, io_file f, const void *p, size_t n, uint64_t pos, uint32_t flags);

// ---- tail.c
enum { RLOG_SLOT = 2 * IO_BLOCK };
// Returns 0, -EBADMSG, or -EPROTONOSUPPORT for a later version.
int rlog_tail_parse(const uint8_t slot[RLOG_SLOT], struct rlog_tail *out);
int rlog_tail_load(struct rlog *l); // opens the file and fills l->tail; -ENOENT: there is none
// Fills l->tail without changing or keeping the file. Returns the number of valid slots, or -errno (-EUCLEAN: none is valid).
int rlog_tail_read(struct rlog *l);
int rlog_tail_create(struct rlog *l);
int rlog_tail_write(struct rlog *l);
int rlog_tail_remove(struct rlog *l);
// Makes l->tail say that the log ends at byte `size` of the segment `base`. It reads that last block, and writes nothing.
int rlog_tail_move(struct rlog *l, int64_t base, uint64_t size);

#endif
