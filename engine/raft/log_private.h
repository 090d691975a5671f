// The metadata log consists of segments and snapshots in Kafka's format, and sluice.tail (tail.c). What a
// call has changed is durable when it returns. All functions that touch files run in a fiber, one at a time,
// and return 0 or -errno; after a failed change the log may only be closed.
#ifndef SLUICE_ENGINE_RAFT_LOG_PRIVATE_H
#define SLUICE_ENGINE_RAFT_LOG_PRIVATE_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sbuf.h"
#include "engine/batch/record.h"
#include "engine/io/fiber.h"
#include "engine/log/format/epoch.h"
#include "engine/raft/scrub.h"

#define RAFT_TOPIC "__cluster_metadata"

enum { RLOG_BATCH_MAX = 64 << 20, RLOG_SNAPSHOT_MAX = 1 << 30 };

// A place in the log, and the name of a snapshot: the offset behind a record, and that record's epoch.
struct rlog_point {
    int64_t end;
    int32_t epoch;
};

struct rlog_mark {
    int64_t offset;
    uint64_t pos;
};

struct rlog_segment {
    int64_t base;
    uint64_t size;
    int64_t first_ms;        // timestamp of its first batch
    struct rlog_mark *marks; // every batch begins less than a block behind one
    uint32_t marks_n, marks_cap;
};

// What a slot of sluice.tail says.
struct rlog_tail {
    uint64_t sequence;
    int64_t base;  // of the last segment
    uint64_t size; // of it
    int64_t committed;
    uint8_t block[IO_BLOCK]; // its last size % IO_BLOCK bytes
};

enum { RLOG_UNREAD_MAX = 16 << 20 };

// The log's last batches, from `head` on.
struct rlog_unread {
    struct sbuf bytes;
    size_t head;
};

struct rlog_reserve {
    char path[SL_PATH_BYTES];
    uint64_t wanted, has; // bytes; wanted 0: there is none
    uint64_t refill_at;
};

struct rlog {
    char dir[SL_DIR_BYTES];
    uint64_t segment_bytes;
    int64_t segment_ms;
    // Called for each control batch that is found behind the newest snapshot, or appended. 0 or -errno.
    int (*on_control)(struct rlog *l, const uint8_t *batch);
    struct rlog_reserve reserve; // path and wanted are set

    struct rlog_segment *segments; // at least one
    uint32_t segments_n, segments_cap;
    struct rlog_point *snapshots; // oldest first; without the one that formatting leaves at offset 0
    uint32_t snapshots_n, snapshots_cap;
    struct epoch_cache epochs;
    struct rlog_unread unread;
    bool damaged; // a file is not what the fields here say
    int64_t end;
    int64_t committed; // the owner raises it; it is stored with the next change
    io_file file, tail_file;
    struct rlog_tail tail;
    struct sbuf scratch;
};

// ---- log_open.c
// The first five fields are set, the others zero. err names the file.
int rlog_open(struct rlog *l, char *err, size_t cap);
// Adds a segment or snapshot to its list, unsorted. True: the name shows that another program had the log last.
bool rlog_note_file(struct rlog *l, const char *name);
// Whether the tail says that the log begins anew at that snapshot, but the segment for it is not there yet.
bool rlog_reset_began(const struct rlog *l, struct rlog_point snapshot);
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
// Bytes of the whole, sound batches at `p` that go on from `after` without a gap, in epochs up to `epoch`.
size_t rlog_sound(const uint8_t *p, size_t n, struct rlog_point after, int32_t epoch);
// The same for batches that were read from this log at `offset`. No CRC covers their epochs, which are compared with the memory.
size_t rlog_verify(const struct rlog *l, const uint8_t *p, size_t n, int64_t offset);
bool rlog_has_snapshot(const struct rlog *l, struct rlog_point id);
uint32_t rlog_mark_before(const struct rlog_segment *s, int64_t offset); // or at it; 0 if there is none
void rlog_index_batch(struct rlog_segment *s, const uint8_t *batch);     // the next one of its file
int rlog_open_last(struct rlog *l, uint32_t flags);                      // as l->file
// Takes note of sound batches that lie at the end of the segment's file.
int rlog_note(struct rlog *l, struct rlog_segment *s, const uint8_t *p, size_t n);
int rlog_append(struct rlog *l, const uint8_t *p, size_t n);
// Replaces `out` by whole batches from the one that holds `offset` on: one, and more up to `most` bytes. It notes damage.
int rlog_read(struct rlog *l, int64_t offset, size_t most, struct sbuf *out);
// Replaces `out` by up to n bytes of a file.
int rlog_read_file(const char *path, uint64_t pos, size_t n, struct sbuf *out);
// Removes the batch that holds `offset`, and all behind it.
int rlog_truncate(struct rlog *l, int64_t offset);
// Removes the last segment.
int rlog_drop_last(struct rlog *l);
// Removes all but the newest snapshot; the log begins anew behind it.
int rlog_reset(struct rlog *l);
// `needed`: the log cannot go on without it, so it may take of the reserve. It may replace the newest one.
int rlog_add_snapshot(struct rlog *l, struct rlog_point id, const void *p, size_t n, bool needed);
int rlog_drop_snapshot(struct rlog *l); // the oldest
// Removes old snapshots, never the newest, while all files have more than `bytes` (-1: no limit) or they were written before
// `before_ms`; and the segments that lie before the oldest that stays.
int rlog_trim(struct rlog *l, int64_t bytes, int64_t before_ms);

// ---- unread.c: no I/O
void rlog_unread_add(struct rlog *l, const uint8_t *batch); // at l->end; beyond RLOG_UNREAD_MAX the oldest go
void rlog_unread_release(struct rlog *l, int64_t end);      // the batches before `end`
void rlog_unread_truncate(struct rlog *l);                  // to l->end
// The *n bytes from the batch that holds `offset` to the log's end. NULL: that batch is not in memory.
const uint8_t *rlog_unread_from(const struct rlog *l, int64_t offset, size_t *n);
int rlog_unread_copy(const struct rlog *l, int64_t offset, size_t most,
                     struct sbuf *out); // as rlog_read, or -ERANGE

// ---- rewrite.c
// If the result `rc` of reading that file means damage, it reports that, sets l->damaged and returns true.
bool rlog_note_damage(struct rlog *l, int rc, const char *path);
// True: `rc` came from the removal of the log's directory, which is there again for another try.
bool rlog_restore_dir(struct rlog *l, int rc);
bool rlog_can_rewrite(const struct rlog *l, int64_t base); // once there is a snapshot at `base`
int rlog_rewrite(struct rlog *l);
int rlog_finish_rewrite(struct rlog *l); // at a start, before all else

// ---- reserve.c
// True: `rc` says that the disk is full, and about `bytes` have been freed for another try.
bool rlog_reserve_spend(struct rlog *l, int rc, size_t bytes);
void rlog_reserve_refill(struct rlog *l, uint64_t now); // does nothing most of the time
// As fio_write_file and fio_write, taking of the reserve if need be.
int rlog_write_file(struct rlog *l, const char *path, const void *p, size_t n);
int rlog_write(struct rlog *l, io_file f, const void *p, size_t n, uint64_t pos, uint32_t flags);

// ---- tail.c
enum { RLOG_SLOT = 2 * IO_BLOCK };
// 0, -EBADMSG, or -EPROTONOSUPPORT for a later version.
int rlog_tail_parse(const uint8_t slot[RLOG_SLOT], struct rlog_tail *out);
int rlog_tail_load(struct rlog *l); // -ENOENT: there is none
// Only reads. Returns the number of valid slots, or -EUCLEAN for none.
int rlog_tail_read(struct rlog *l);
int rlog_tail_create(struct rlog *l);
int rlog_tail_write(struct rlog *l);
int rlog_tail_remove(struct rlog *l);
// Makes l->tail say that the log ends at byte `size` of that segment.
int rlog_tail_move(struct rlog *l, int64_t base, uint64_t size);

#endif
