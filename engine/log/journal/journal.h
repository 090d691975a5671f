// The journal: one per shard and log directory. A commit group is one aligned RWF_DSYNC write.
//
// Files live in <log.dir>/sluice.journal.d/:
//   current                       names the life in force (see store.h); switched by rename
//   <life8>-s<shard>-f<n>.journal fixed-size files, a few per shard and more on demand, recycled in turn
//   <life8>-s<shard>.checkpoint   the shard's last checkpoint (checkpoint.h)
//   <life8>-s<shard>-r<n>.ring    with write caching, the shard's cache ring (cache_ring.h)
//   <life8>-s<shard>.caching      in a cluster, the logs that use write caching (store_caching.c)
// where <life8> is the first 8 hex digits of the life id.
//
// A journal file is a sequence of groups, each starting at a multiple of 4096. A group is one stream:
//   header (128 bytes), then `count` times: entry (128 bytes) followed by its `bytes` payload bytes padded with zeros to
//   a multiple of 8; the end is padded with zeros to a multiple of 4096. All integers little-endian.
//
// Group header
//   0  u64  magic "SLUICEJG"
//   8  u16  format version (1)
//   10 u16  header length (128)
//   12 u32  crc32c, seeded with the life id: over the header with this field zero, then over each entry's 128 bytes.
//           Payload bytes are covered through each entry's own crc, so they are not read twice.
//   16 16B  life id
//   32 u64  file generation: grows by one each time a file is put in use; a recycled file's older groups differ in it
//   40 u64  own position in the file
//   48 u64  sequence: +1 per group of this shard and life, from 1
//   56 u32  previous group's crc (0 for sequence 1)
//   60 u32  shard
//   64 u64  durable-through: every group up to this sequence was durable when this one was written
//   72 u32  length of the group in bytes, padding included (a multiple of 4096)
//   76 u32  count of entries
//   80 u32  flags (1: closing header, written by an idle shard so that the last acknowledged group has a successor)
//   84 44B  zero
//
// Entry
//   0  u8   type (enum jentry_type)
//   1  u8   flags (1: inline, the payload follows; 0: the bytes are in the segment ("direct"); 2: direct, and what the batch
//           has of its first and its last 4 KiB block, where it does not fill them, follows as the payload: see direct.h;
//           with 4 the first of these is left out, with 8 the last. Before data format 6 such a batch has a whole block)
//   2  u16  batch attributes
//   4  u32  crc: BATCH: the batch's own CRC32C (its bytes 21..end; bytes 0..20 are verified field by field against this
//           entry); other types: CRC32C of the payload bytes (0 when there are none)
//   8  16B  topic id
//   24 i32  partition
//   28 u32  incarnation of the log
//   32 i64  segment base offset
//   40 u32  position in the segment
//   44 u32  bytes: length of the batch, or of the payload
//   48 i64  base offset          (FENCE: floor: the log starts here; INT64_MAX: the log is deleted. Its segment base: the
//           segments below it are settled, see replay.h)
//   56 i64  last offset          (FENCE: end; CONFIRMED: offset confirmed up to, exclusive)
//   64 i64  producer id          (FENCE before data format 9: new incarnation)
//   72 i32  base sequence
//   76 i16  producer epoch
//   78 u16  reserved, zero
//   80 i64  max timestamp
//   88 i32  leader epoch
//   92 i32  record count (last offset delta + 1 of the batch as stored)
//   96 u32  crc32c of the payload of flag 2, else 0
//   100 u32 of a *reset*, which is a CUT or a FENCE that deletes: its number among those of this shard and run, from 1; else 0
//           (data format 10). It voids the log's earlier entries in the cache ring
//   104 24B zero
// A FENCE with attributes 1 (data format 9) has a log_summary: the first dirty offset in the producer id, the end in the position (low
// half) and the record count (high half), the bytes in the max timestamp, and the growth in the base sequence.
//
// Rule S5 is kept by one invariant: *every journal file begins each log that it touches at a block boundary or with a
// PREFIX entry*: at a log's first batch in a file generation, a PREFIX entry logs the bytes from the start of its 4 KiB
// block to the append position. So the files still held always hold every acknowledged block that can be rewritten,
// from its first byte.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_H
#define SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_H

#include "engine/base/uuid.h"
#include "engine/io/fiber.h"
#include "engine/io/iosched.h"

enum {
    JOURNAL_BLOCK = 4096,
    JOURNAL_HEADER = 128,
    JOURNAL_ENTRY = 128,
    JOURNAL_VERSION = 1,
    JOURNAL_DATA_FORMAT = 10, // in the file `current` (store.h); each format can read those before it
    JOURNAL_SLOTS_MAX =
        4, // groups in flight at most: a group's sequence is at most this much beyond its durable-through
    JOURNAL_FILES_MAX = 64,
    JOURNAL_ADDED_MAX = 12, // files beyond journal_config.files
    JOURNAL_IDLE_MS = 50,   // an idle shard writes its closing header this long after its last group
    JOURNAL_ERASE_MS = 3 * 60 * 1000,
};
enum { JGROUP_CLOSING = 1u << 0 };
enum jentry_type {
    JE_BATCH = 1, // one record batch
    JE_PREFIX =
        2, // bytes of a block from its first byte up to the append position (position is block aligned)
    JE_FENCE = 3,     // the log changes: new incarnation, floor, end (rule S3)
    JE_CONFIRMED = 4, // direct bytes up to an offset are synced
    JE_EPOCH = 5,     // a leader epoch starts at base offset (leader epoch field), before its first append
    // Data format 2:
    JE_CUT =
        6, // the log is what the payload says, its part of a checkpoint; nothing earlier counts (rule S14)
    JE_WATERMARK = 7, // the high watermark has reached the last offset field
};
enum {
    JE_INLINE = 1u << 0,
    JE_EDGES = 1u << 1,
    JE_HEADLESS = 1u << 2, // data format 3; only with JE_EDGES
    JE_TAILLESS = 1u << 3, // data format 4; only with JE_EDGES
};

struct jentry {
    uint8_t type;
    uint8_t flags;
    uint16_t attributes;
    uint32_t crc;
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t incarnation;
    int64_t segment_base;
    uint32_t position;
    uint32_t bytes;
    int64_t base_offset;
    int64_t last_offset;
    int64_t producer_id;
    int32_t base_sequence;
    int16_t producer_epoch;
    bool
        patient; // not stored. Of a batch: its group may wait for the commit interval, since more is likely to come
    bool background; // not stored. Of a batch: it is no load for the choice of the write path
    int64_t max_timestamp;
    int32_t leader_epoch;
    int32_t record_count;
    uint32_t edges_crc, reset; // set by journal_add
    // Not stored. The batch waits for a direct write anyway: its group need not start sooner than this after the previous one.
    uint32_t slack_ns;
};

struct journal;

enum { JOURNAL_INTERVAL_US = 600 }; // the default of journal_config.interval_us

struct journal_config {
    char dir[1024]; // the journal directory: <log.dir>/sluice.journal.d
    uint32_t shard;
    struct sl_uuid life;
    uint64_t file_bytes; // size of a file, a multiple of 4096; the first file of a life may be smaller
    uint64_t first_file_bytes;
    uint32_t files;      // at least 3
    uint64_t bytes_most; // of all files, up to which more are added (journal_want)
    uint32_t
        slots; // groups in flight at most (1..4); 0: as many as the disk takes well (disk_commit_overlap)
    // between the starts of small groups that have only patient batches
    uint32_t interval_us;
    // bytes after which an open group takes no more entries (a single larger batch still fits)
    uint32_t max_group;
    // a further small group starts beside one in flight that is older than this; 0: a round trip divided by the slots
    uint32_t late_us;
    uint32_t large_group; // bytes from which a second group may start at once
    uint32_t erase_ms;    // how long journal_erase leaves its work to the appends; 0: JOURNAL_ERASE_MS
    bool clustered;       // of a cluster's node: it may have the entries of data format 2
};

// Called on the reactor when every group up to `sequence` is durable; in sequence order.
typedef void (*journal_durable_fn)(void *ctx, uint64_t sequence);
// Called when the file of `generation` is full and its entries must be checkpointed: the owner flushes and syncs every
// log touched in generations <= `generation`, writes the checkpoint file durably, then calls journal_recycle.
typedef void (*journal_full_fn)(void *ctx, uint64_t generation);
// Called when adding may succeed again after journal_room said no.
typedef void (*journal_room_fn)(void *ctx);
// Called once when a write or sync failed: the directory is offline (EIO is never retried, rule S8).
typedef void (*journal_failed_fn)(void *ctx, int err);

struct journal_owner {
    void *ctx;
    journal_durable_fn durable;
    journal_full_fn full;
    journal_room_fn room;
    journal_failed_fn failed;
    struct iosched *sched; // of the journal's disk; outlives the journal. NULL: it has one of its own
    // The journal cannot keep booked space any longer (journal_book): the owner adds all those entries before it returns. Unlike
    // the others this is called from inside the journal's functions. NULL if nothing is ever booked.
    void (*use_booked)(void *ctx);
};

// Fiber, any reactor. Creates one zero-filled journal file durably (contents and size synced; not its directory).
int journal_file_create(const char *path, uint64_t bytes);
// Path of file `n` (0 is the first) of a shard in a life.
void journal_file_path(const struct journal_config *cfg, uint32_t n, char *out, size_t cap);

// A group that was durable, and the generation of its file. Zeros: none is known.
struct journal_mark {
    uint64_t generation, sequence;
};
// Fiber. That of a shard, beside the journal directory `dir` (journal_mark.c). One that is missing or cannot be read says nothing.
struct journal_mark journal_mark_read(const char *dir, const struct sl_uuid *life, uint32_t shard);

// Fiber on reactor `r`, which owns the journal from here on. Opens the life's first file (made by store_begin_life, which
// also switched `current`) and returns the journal; the other files are prepared by a background fiber.
// NULL with *err = -errno.
struct journal *journal_open(struct reactor *r, const struct journal_config *cfg,
                             const struct journal_owner *owner, int *err);

// True if an entry with `bytes` of payload (plus a PREFIX of up to one block, and a CONFIRMED) can be added now. False: the caller holds
// the append back (its order kept) until owner->room. May move on to the next file. More than journal_max_bytes never
// fits: the caller checks its largest batch against it when it is configured.
bool journal_room(struct journal *j, uint32_t bytes);
// Keeps `bytes` of the current file free for entries that are added later, and of the next file when the journal goes on to it.
// False: there is not so much now; nothing has changed.
bool journal_book(struct journal *j, uint64_t bytes);
// Gives booked bytes back. Entries of that size together may be added at once, without journal_room.
void journal_unbook(struct journal *j, uint64_t bytes);
// Whether no file is free to go on to, or about to be: appends will soon wait for a checkpoint, or do.
bool journal_is_short(const struct journal *j);
// Bytes that its files have together, with those that are being made or grown.
uint64_t journal_files_bytes(const struct journal *j);
// Bytes that its files may come to have together.
uint64_t journal_capacity(const struct journal *j);
// Bytes of the files that are full and await a checkpoint.
uint64_t journal_used_bytes(const struct journal *j);
// Files are added, as they are needed and as far as the volume has space to spare, until they have `bytes` together.
void journal_want(struct journal *j, uint64_t bytes);
// The largest payload that journal_room can ever accept with this configuration. Pure.
uint64_t journal_max_bytes(const struct journal_config *cfg);
// The most that files of any size take.
uint64_t journal_most_bytes(void);
// Payloads of up to `bytes`, at most journal_most_bytes, come from now on: files are made, and grow, so that they fit.
void journal_allow(struct journal *j, uint32_t bytes);

// Adds an entry to the open group; `payload` is copied (JE_INLINE, JE_EDGES) from up to `n` pieces before it returns. For
// JE_BATCH the pieces together are e->bytes long, or what jentry_held_edges says, and e->crc is the batch's; for the other types
// the crc is computed here.
// Returns the sequence of the group that will carry it. Requires journal_room, except that fences,
// confirmations and epochs have reserved room and are always accepted: when even that is used up they wait in memory for
// the next free file. After a failure nothing is kept; the sequence returned never becomes durable.
uint64_t journal_add(struct journal *j, const struct jentry *e, const struct iovec *payload, uint32_t n);

// What a log keeps for journal_add_batch; zero at first. It needs no cleaning up.
struct journal_run {
    struct jheld *first, *last;
    uint64_t round;
};
// What a batch does to the log's range that has not started yet (direct.h).
enum journal_run_step {
    RUN_ENDS,  // nothing: it is inline for good, or opens another range
    RUN_WAITS, // it lies inside the block behind that range: it is inline, unless a later batch of its group completes the block
    RUN_GROWS, // it lengthens the range
};
// Leaves out the batch's bytes in the block in which it ends, because its range includes that block. An inline batch must lie inside it.
void jentry_omit_tail(struct jentry *e);
// As journal_add, for all batches of a log. With RUN_GROWS the journal leaves out what the batches before this one in the open
// group have of its first block.
uint64_t journal_add_batch(struct journal *j, struct journal_run *run, enum journal_run_step step,
                           const struct jentry *e, const struct iovec *payload, uint32_t n);

// The generation that the open group will be written to: compare with the log's last touched generation to know
// whether a PREFIX entry is due *before* the batch. Stable between journal_room(true) and the following journal_adds of
// one append (a PREFIX and its batch never part).
uint64_t journal_open_generation(const struct journal *j);

// How many resets were added so far.
uint32_t journal_resets(const struct journal *j);

// Once per turn: closes the open group if work waits and a slot is free (self-clocking), unless the group is small and waits for
// the commit interval. True if a write was started.
bool journal_flush(struct journal *j);
// For how many ns no small group can start, unless a write completes.
uint64_t journal_busy_for(const struct journal *j);

// Asks for a closing header when idle (durable-through of the last acknowledged group); the journal does it by itself
// `idle_ms` after the last group. Sequences: last handed out, last durable.
uint64_t journal_open_sequence(const struct journal *j);
uint64_t journal_durable_sequence(const struct journal *j);
// When the write of the last durable group began: monotonic ns.
uint64_t journal_started_ns(const struct journal *j);
// The flags for a synced write now: with IO_WRITE_BUSY if that one took so long that the disk must have a queue.
uint32_t journal_write_flags(const struct journal *j);

// Since when (monotonic ns) written blocks cannot be written again for want of space, as on file systems that copy on write; 0: they
// can. What was added stays, and becomes durable when there is space. From when the program is asked to stop, or journal_expect_end, that
// takes ten seconds at most: then the journal fails, and the next start recovers.
uint64_t journal_short_since(const struct journal *j);
// What it is short of, as -errno: that may be memory, too. 0: no group waits.
int journal_short_error(const struct journal *j);
void journal_expect_end(struct journal *j);
// Fiber, after journal_expect_end. Frees space for a clean stop: removes the free files but one, and prepares none any more.
void journal_remove_free_files(struct journal *j);
// Everything touched in generations <= `generation` is checkpointed durably: its files may be recycled (zeroing is not
// needed: older groups differ in generation and sequence).
void journal_recycle(struct journal *j, uint64_t generation);
// Records were removed that generations <= `generation` may have. What appends do not overwrite of those generations within
// `erase_ms` is overwritten with zeros, after a checkpoint (journal_erase.c).
void journal_erase(struct journal *j, uint64_t generation);
// The generation whose checkpoint that waits for; 0: none. owner->full is called while there is one.
uint64_t journal_erase_awaits(const struct journal *j);
// Generations in use: [oldest, current].
uint64_t journal_oldest_generation(const struct journal *j);
// The newest generation that owner->full was called for and whose groups are all at or below `sequence`; 0: none in use is.
uint64_t journal_generation_through(const struct journal *j, uint64_t sequence);
// The oldest such generation whose checkpoint would free `bytes` of files; else the one after the newest.
uint64_t journal_generation_freeing(const struct journal *j, uint64_t bytes);
// The last group of such a generation.
uint64_t journal_last_sequence(const struct journal *j, uint64_t generation);

// Fiber: waits until everything added is durable, but for fences and the like that wait for a file to be recycled (the
// checkpoint that recycles it may be the caller). 0 or -errno.
int journal_drain(struct journal *j);
// Fiber: drains and closes the files (they stay on disk; the caller removes the directory on a clean stop). -ENOSPC:
// entries were left that wait for a file.
int journal_close(struct journal *j);
// Frees memory without I/O (after journal_close, or in a torn-down simulation).
void journal_destroy(struct journal *j);

struct journal_stats {
    uint64_t groups, bytes, entries, inline_bytes, direct_bytes, stalls, rotations;
};
const struct journal_stats *journal_get_stats(const struct journal *j);

// ---- format helpers, pure (journal_format.c), used by replay, tests, fuzzers and tools ------------------------------
struct jgroup {
    struct sl_uuid life;
    uint64_t generation, position, sequence, durable_through;
    uint32_t crc, prev_crc, shard, length, count, flags;
};
struct batch_info;
// The JE_BATCH entry of `b`, with all that its header says. The caller adds the flags, and where the batch lies.
struct jentry jentry_of_batch(const struct batch_info *b);
void jentry_encode(const struct jentry *e, uint8_t out[JOURNAL_ENTRY]);
// Of a batch at [position, position + bytes): how many of its bytes lie before the first block boundary at or behind `position`,
// and how many of the others behind the last one. False: it ends beyond 2^32.
bool jentry_edges(uint32_t position, uint32_t bytes, uint32_t *head, uint32_t *tail);
// Of a direct batch: how many bytes of its start and of its end are the entry's payload. False: the entry is of another kind.
bool jentry_held_edges(const struct jentry *e, uint32_t *head, uint32_t *tail);
// Whether the `bytes` at p are the batch that the entry tells of.
bool jentry_batch_ok(const struct jentry *e, const uint8_t *p);
// As far as its header goes, of which there are BATCH_HEADER_SIZE bytes at p.
bool jentry_header_ok(const struct jentry *e, const uint8_t *p);
struct log_summary;
void jentry_set_summary(struct jentry *fence, const struct log_summary *s);
struct log_summary jentry_summary(const struct jentry *fence); // zeroed if it has none
void jentry_decode(struct jentry *e, const uint8_t in[JOURNAL_ENTRY]);
void jgroup_encode(const struct jgroup *g, uint8_t out[JOURNAL_HEADER]); // crc as given
// Checks magic, version, life (unless NULL), position, lengths against `avail`; not the crc. 0 or -EBADMSG.
int jgroup_decode(struct jgroup *g, const uint8_t *in, size_t avail, const struct sl_uuid *life,
                  uint64_t position);
// Verifies the whole group at `in`: header, entries, payload crcs. Calls fn per entry (payload points into `in`).
// 0, -EBADMSG, or fn's non-zero.
typedef int (*jentry_fn)(void *arg, const struct jgroup *g, const struct jentry *e, const uint8_t *payload);
int jgroup_walk(const struct jgroup *g, const uint8_t *in, jentry_fn fn, void *arg);
// The second half alone: hands out the entries of a group that jgroup_walk found good.
int jgroup_each(const struct jgroup *g, const uint8_t *in, jentry_fn fn, void *arg);

#endif
