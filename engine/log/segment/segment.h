// One segment of a log: Kafka's files `%020lld.log`, `.index`, `.timeindex`, the extents that hold its recent bytes, and
// how far it was written and synced.
//
//   0 ........ mem_start ......... flushed ......... size ......... allocated
//   |- on disk ----------------------|                |- zeros, allocated ahead of the writer; or a reused file's old bytes
//              |- in extents ------------------------|
//
// mem_start <= flushed: only clean bytes leave memory, from the front. The file grows by fallocate, never by a write. Beyond
// `flushed` there may be ranges of blocks that direct writes (direct.h) brought there, or are bringing: `cov`.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_SEGMENT_H
#define SLUICE_ENGINE_LOG_SEGMENT_SEGMENT_H

#include "engine/base/canary.h"
#include "engine/io/fiber.h"
#include "engine/batch/batch.h"
#include "engine/log/segment/env.h"
#include "engine/log/segment/extent.h"
#include "engine/log/segment/indexes.h"
#include "engine/batch/legacy.h"

struct trash;

enum { DIRECT_COV_MAX = 8 }; // ranges beyond `flushed` (direct.h); with more, batches go inline

enum segment_file { SEG_LOG, SEG_INDEX, SEG_TIMEINDEX, SEG_SNAPSHOT };

// What its file is called (ahead.c).
enum segment_name {
    SEG_NAMED,   // as it should be, durably
    SEG_SPARE,   // as the spare or the deleted segment was that it began in
    SEG_RENAMED, // as it should be, until a crash
};

// Whole blocks.
struct segment_cov {
    uint32_t from, to;
};

// v[first] to v[n - 1], by position (retained.h). All zeros if there are none.
struct retained {
    struct extent **v;
    uint32_t first, n, cap;
};

// The bytes [position, end) of a segment, which held the offsets [from, upto).
struct damaged_range {
    uint32_t position, end;
    int64_t from, upto;
};

// What is wrong with a segment. It is in memory only, and goes with the segment that a repair replaces (clean/repair.h).
struct segment_damage {
    const char *cause;            // NULL: no check has found damage
    struct damaged_range *ranges; // in order
    uint32_t ranges_n;
    uint32_t unchecked; // below this position its extents have bytes that were read from the file
    uint64_t lacking;   // bits, by broker id: followers that have asked for the missing end
    bool suspect;       // it awaits a check
    bool no_copy;       // the last repair found no valid copy
    bool epochs_only;   // its batches are valid unless the log's leader epochs are right
    bool lacks_end;     // the offsets between its last batch and the next segment are missing, not compacted
    bool partly_held;   // a follower has some of those
    bool gap_accepted;  // no replica has them, and readers skip them
    bool unindexed;     // its indexes and max_timestamp end at a damaged batch
    bool untrimmed;     // its last block cannot be read, so the file must not be cut there (S5)
};

struct segment {
    struct log_home *log;
    int64_t base_offset;
    uint64_t file_id;
    io_file file; // negative: closed
    uint32_t size;
    uint32_t flushed;   // written back up to here
    uint32_t synced;    // and synced up to here
    uint32_t allocated; // bytes of the file
    struct {
        uint32_t limit, bytes; // preallocation_limit as of the last allocation, and what that added
        uint64_t at;           // monotonic ns
    } step;
    // write-back wrote, or writes, up to this block boundary; after a start `flushed` says so
    uint32_t wb_end;
    struct segment_cov cov[DIRECT_COV_MAX];
    uint32_t cov_n;
    uint32_t mem_start; // == size when nothing is in memory
    struct list_node extents;
    struct retained retained;
    struct list_node cached;     // struct cache_entry: what the cold cache has of it
    struct list_node idle;       // on log_env.idle
    struct list_node files_node; // while its file is open
    struct segment_index index;
    struct segment_damage damage;
    struct segment_reuse reuse;
    int64_t first_timestamp; // of its first batch: age for segment.ms; -1: empty
    int64_t max_timestamp, max_timestamp_offset;
    // wall clock when this was made, here: age for segment.ms of records without a timestamp
    int64_t created_ms;
    // journal group with the head of its last block, to be durable before the file is cut
    uint64_t tail_sequence;
    // once it is sealed, the last journal generation that may have its records; 0: it was sealed before this run
    uint64_t last_generation;
    struct fiber_mutex sync_lock;
    bool sync_failed;
    bool unsynced; // segment_note_unsynced
    enum segment_name name;
    int64_t spare_base; // the base in its name while it is SEG_SPARE
    bool sealed;        // no append goes there any more
    bool finished;      // sealed, written, cut to its length, synced, and so are its indexes (S9)
    bool writing;       // a write-back reads its extents
    bool evicted;       // its file was closed for another (files.h), and `allocated` still holds
    bool
        knows_newest; // max_timestamp does not rest on the time index of an active segment, which may lack its end
    bool reusable;       // retention is about to remove it, and its file can be overwritten in place
    bool lacks_end;      // recovery found offsets missing between its last batch and the next segment
    bool unverified;     // recovery could not follow its batches to the log's end
    bool touched;        // recovery laid bytes into it
    bool stretched;      // it grows beyond its log's settings, because the broker has too many (log_limits.h)
    bool retired;        // not of the log any more: its last user frees it
    struct trash *trash; // its files wait to be removed; NULL: they do not, or did
    uint64_t trash_no;   // in their names then; 0: none yet
    uint32_t users;      // fibers that read its file
    int64_t jitter_ms;   // taken off segment.ms
};

// Its file holds it up to `size`, durably, and memory nothing of it.
static inline void segment_set_on_disk(struct segment *s, uint32_t size)
{
    s->size = s->flushed = s->synced = s->mem_start = size;
}

// Whether `bytes` more lie in whole blocks of its file, which may end inside one when the log was cut.
static inline bool segment_has_space(const struct segment *s, uint32_t bytes)
{
    return (uint64_t)s->size + bytes <= SL_ALIGN_DOWN(s->allocated, (uint32_t)IO_BLOCK);
}
// Whether a batch with this timestamp (ms) could be distinguished from the old ones of a reused file (S19).
static inline bool segment_admits(const struct segment *s, int64_t max_timestamp)
{
    return !s->reuse.marked || max_timestamp > s->reuse.old_ms || SL_CANARY(REUSE_ADMITS_ALL);
}
// Memory only. NULL on lack of memory.
struct segment *segment_new(struct log_home *log, int64_t base_offset);
void segment_free(struct segment *s);          // drops its extents; the file must be closed
void segment_forget_memory(struct segment *s); // its extents, and what the cold cache has of it
void segment_path(const struct segment *s, enum segment_file which, char *out, size_t cap);

// Fibers. Opens the file (creating it when `create`), which has its name. 0 or -errno; if it should be there and is not,
// as segment_read_result for -EIO.
int segment_open(struct segment *s, bool create);
// The same of a file that may have gone: -ENOENT.
int segment_try_open(struct segment *s);
int segment_close(struct segment *s);
// A fiber that reads the file, across suspensions. A finished segment's file that nobody reads stays open for a while, and is
// closed when others came after it, so that a broker with many segments has few of them open.
void segment_hold(struct segment *s);
void segment_release(struct segment *s);
// Takes its file off the list of those that nobody reads.
void segment_not_idle(struct segment *s);
// The same outside of fibers. False: it was the last user of a retired segment, and a fiber has to segment_release it.
bool segment_release_now(struct segment *s);
// Fiber. It left its log: freed now, or by its last user. Its file must be open if it has users.
void segment_retire(struct segment *s);
// Fiber. Puts the files of a segment that has left the log out of its sight, into the trash (trash.h); who reads it has its file
// open. The snapshot of its base stays with another segment of that base.
int segment_put_away(struct segment *s, bool with_snapshot);
// Makes [0, want) allocated, in steps ahead of it, not past `limit` rounded up.
int segment_allocate(struct segment *s, uint32_t want, uint32_t limit);
// Loads the block that holds the end into memory when the end is inside a block.
int segment_load_tail(struct segment *s, struct buf_pool *pool);
bool segment_tail_in_memory(const struct segment *s);
// Frees the extents that were reserved, and have no bytes.
void segment_unreserve(struct segment *s);
// Writes [flushed, upto) back, in whole blocks; the caller made sure that upto is durable in the journal. Bytes behind upto
// are not handed over: a last block that is part-filled is written from a copy, padded with zeros, so that what is written
// never changes under the write, and nothing that is not durable gets into the file.
int segment_write(struct segment *s, uint32_t upto);
int segment_sync(struct segment *s);
// Tells the directory whether the file has bytes that were written, or are about to be, and are not synced (bulk.h).
void segment_note_unsynced(struct segment *s, bool unsynced);
// Syncs the open file. The kernel reports a lost write to one sync only, so they take turns, and all fail after the first (S8).
int segment_sync_file(struct segment *s, bool datasync);
// Cuts the file to its size and syncs it (S9), the latter unless a bulk does (bulk.h). A reused file is always synced, and
// then loses its marker (S19).
int segment_cut(struct segment *s, bool sync);
// Fibers. Durably remove the marker of a file that is truncated and synced, or has lost its name. 0 or -errno.
int segment_unmark(struct segment *s);
int segment_remove_marker(const char *dir, int64_t base);
// Fiber. The timestamp of its first batch; -1: it is empty, or that has none. 0 or -errno.
int segment_first_ms(struct segment *s, int64_t *ms);
// Fiber. When its newest record was written, by the record's timestamp; of records without one (-1), by the file's: 0 or -errno.
int segment_newest_ms(struct segment *s, int64_t *ms);
// Fiber. When its file was last written; now, if some of it is still to be.
int segment_modified_ms(struct segment *s, int64_t *ms);

// Room for `bytes` more in extents; allocates them. False when the pool is at its limit.
bool segment_reserve(struct segment *s, struct buf_pool *pool, uint32_t bytes);
// Copies into the reserved extents at `pos` (== size or beyond) and returns the CRC continued from `crc`.
uint32_t segment_copy_in(struct segment *s, uint32_t pos, const uint8_t *src, uint32_t n, uint32_t crc,
                         bool with_crc);
// Publishes `n` bytes at the end.
void segment_publish(struct segment *s, uint32_t n);
// The pieces of memory of [pos, pos + n), all of it in extents. Returns how many; at most `max`, asserted.
uint32_t segment_pieces(struct segment *s, uint32_t pos, uint32_t n, struct log_piece *out, uint32_t max);
uint32_t segment_count_pieces(struct segment *s, uint32_t pos, uint32_t n);
// The same as iovecs, as far as `max` of them go.
struct iovec;
uint32_t segment_iov(struct segment *s, uint32_t from, uint32_t to, struct iovec *out, uint32_t max);
// Copies [pos, pos + n) out of memory. False if it is not all there.
bool segment_peek(struct segment *s, uint32_t pos, void *dst, uint32_t n);
// `flushed` has moved on from `from`: the extents below it go on the lru.
void segment_mark_clean(struct segment *s, uint32_t from);
// Moves the first extent of its tail to the retained ones, if that may leave. The next one may go on the lru.
bool segment_retain_first(struct segment *s);
// Reads [pos, pos + n) of the file through aligned memory into dst (n bytes, any alignment). Fiber.
int segment_read_file(struct segment *s, uint32_t pos, void *dst, uint32_t n);

// ---- damage ------------------------------------------------------------------------------------------------------------
// Any sign of damage ends here: the segment is checked in the background, and repaired if need be. Returns -EBADMSG. No suspension.
int segment_suspect(struct segment *s);
// A read at `pos` ended with `rc`; -EBADMSG: the file is too short. Damage is logged, counted and suspected. Returns -EBADMSG for
// it, because -EIO would take the directory offline as after a write (S8). Other results, and all during recovery, stay as they are.
int segment_read_result(struct segment *s, uint32_t pos, int rc);
static inline bool segment_is_doubted(const struct segment *s)
{
    return s->damage.suspect || s->damage.cause;
}

// ---- batches -----------------------------------------------------------------------------------------------------------
// How many bytes of a header there are at `pos`; 0: too few for any.
static inline uint32_t segment_header_bytes(const struct segment *s, uint32_t pos)
{
    uint32_t n = pos < s->size ? s->size - pos : 0;
    return n < LEGACY_HEADER_MAX ? 0 : SL_MIN(n, (uint32_t)BATCH_HEADER_SIZE);
}
// Fiber: copies [pos, pos + n) out, from file and memory.
int segment_read_bytes(struct segment *s, uint32_t pos, uint8_t *dst, uint32_t n);
// Fiber: a header at `pos` of a segment, from memory or file. -EBADMSG when there is no sound batch header.
int segment_header_at(struct segment *s, uint32_t pos, struct batch_info *out);
// `head`: segment_header_bytes of it.
int segment_header_check(const struct segment *s, uint32_t pos, const uint8_t *head, struct batch_info *out);
// A walk over headers in large reads. Free `buf` afterwards.
enum { SEGMENT_SCAN_WINDOW = 256 << 10 };
struct segment_scan {
    struct segment *seg;
    uint8_t *buf;
    uint32_t pos, len;
    // NULL, or what takes the place of segment_read_bytes, with a cache of its own. The reads then begin small, and double.
    int (*read)(struct segment *s, uint32_t pos, uint8_t *dst, uint32_t n);
};
// Brings `need` bytes of the segment, at most a window, into `buf`.
int segment_scan_load(struct segment_scan *sc, uint32_t pos, uint32_t need);
int segment_scan_header(struct segment_scan *sc, uint32_t pos, struct batch_info *out);

#endif
