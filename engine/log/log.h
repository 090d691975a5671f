// One partition's log: Kafka's segments on disk, tail extents in memory, indexes, producer state, epochs.
//
// A log belongs to one shard (one reactor); nothing here is called from another thread. It holds no protocol.
//
// Three ends (S6): appended_end >= durable_end, and the high watermark, which its owner moves (== durable_end with one
// replica). Reads are bounded by an offset the caller chooses, never past the high watermark for consumers.
//
// Append: validated batch -> bytes copied into the tail extent with CRC in the same pass -> published -> journal entry
// (inline). The segment file is written later from the extents (write-back), in whole 4 KiB blocks, never past
// durable_end's block, and never beyond allocated space (fallocate runs ahead; an append that finds no room is held
// back by the shard until log_make_room's fiber is done).
#ifndef SLUICE_ENGINE_LOG_LOG_H
#define SLUICE_ENGINE_LOG_LOG_H

#include "engine/base/pool.h"
#include "engine/batch/batch.h"
#include "engine/log/cached.h"
#include "engine/log/defer.h"
#include "engine/log/direct.h"
#include "engine/log/dirty.h"
#include "engine/log/exclusive.h"
#include "engine/log/recent.h"
#include "engine/log/reuse.h"
#include "engine/log/segment/env.h"
#include "engine/log/format/epoch.h"
#include "engine/log/segment/extent.h"
#include "engine/log/journal/journal.h"
#include "engine/log/format/producer_state.h"
#include "engine/log/journal/store.h"
#include "engine/log/format/txnindex.h"

// Once, before a log is made in it.
void log_env_init(struct log_env *env, struct reactor *r, struct store *store);
void log_env_destroy(struct log_env *env); // frees memory only
// Fiber. Waits for the next broadcast of env->changed, but not past `until` or for more than 10 ms. For a condition that also
// depends on what is not broadcast, such as another thread's state. False, at once, if `until` (monotonic ns) has come.
bool log_env_wait(struct log_env *env, uint64_t until);

struct log;

struct log_ends {
    int64_t log_start, appended_end, durable_end, high_watermark, last_stable;
    int64_t local_start; // records from log_start up to here are only in the remote store
    int32_t leader_epoch;
};

// ---- life cycle (fibers) -------------------------------------------------------------------------------------------
// Creates directory <dir>/<topic>-<partition> with partition.metadata, durably (the caller syncs the parent once for a
// whole topic with fio_sync_dir), and returns an empty log. `leader_epoch` is recorded before the first append. `bulk`:
// nothing of it is durable before the caller's bulk_end (bulk.h).
struct log *log_create(struct log_env *env, const char *dir, const char *topic,
                       const struct sl_uuid *topic_id, int32_t partition, int32_t leader_epoch,
                       const struct log_config *cfg, bool bulk, int *err);
// How the last life left a log.
struct log_left {
    enum store_kind kind; // its directory
    struct store_log *sl; // what the journal has of it; NULL: nothing
    int64_t recovery_point;
    // What a clean shutdown noted (recover/judge.h), if the repair can replace a damaged last segment. Otherwise NULL.
    const struct log_expected *repairable;
    bool clustered; // it has other replicas, maybe: its high watermark is the one that was kept, not its end
    bool bulk; // what is laid is durable with the caller's bulk_end (bulk.h), before anyone is served (S4)
    // its directory is a symbolic link: on another file system, maybe, which no bulk covers; `bulk` is not set
    bool linked;
    bool refuses_holes; // damage fails a recovery from the files, instead of ending the log
    bool keeps_mark;    // of a move (move.h): the caller removes it
};
// Recovers one log from its directory and what the last life's journal says: rule text in store.h. Every byte accepted is
// verified, and synced unless a bulk does that. 0 and *out; -EUCLEAN with err text naming file and position for corruption of
// confirmed data; -ENOENT if there is no directory; -ESTALE if partition.metadata names another topic id (nothing is touched).
int log_recover(struct log_env *env, const char *dir, const char *topic, const struct sl_uuid *topic_id,
                int32_t partition, const struct log_left *left, const struct log_config *cfg,
                struct log **out, char *err, size_t cap);
// The same in steps, for many logs: where the journal does not fit in memory, log_recover reads it once more for each log, and these
// once for all. Begin each log; call log_recover_stream once if any is streamed; end each, or abandon it, as all streamed ones must be
// after an error of log_recover_stream. Ending and abandoning free the recovery. Errors are those of log_recover.
struct log_recovery;
int log_recover_begin(struct log_env *env, const char *dir, const char *topic, const struct sl_uuid *topic_id,
                      int32_t partition, const struct log_left *left, const struct log_config *cfg,
                      struct log_recovery **out, char *err, size_t cap);
bool log_recover_is_streamed(const struct log_recovery *x);
int log_recover_stream(struct store *store, char *err, size_t cap);
int log_recover_end(struct log_recovery *x, struct log **out, char *err, size_t cap);
void log_recover_abandon(struct log_recovery *x);
// Moves a recovered log to the shard that will own it (before the threads run).
void log_adopt(struct log *l, struct log_env *env);
// The leader epoch of appends from now on (raised at each start, durably in the metadata before); noted in the epoch cache.
// Never lower than the current one. An epoch under which nothing was appended may be forgotten in a crash.
int log_set_leader_epoch(struct log *l, int32_t epoch);
// Clean close: writes back, cuts to length, syncs segment, indexes, writes .snapshot at the end offset and
// leader-epoch-checkpoint. The log must be drained (appended_end == durable_end). `bulk`: what it writes is durable with the
// caller's bulk_end (bulk.h); until then the journal has what a crash takes.
int log_close_clean(struct log *l, bool bulk);
// As soon as LOG_OP_DELETE is acquired, of a replica that may be made here again: from now on a start finds it empty.
void log_void(struct log *l);
// Topic deletion: durable fence, then the directory is renamed to <name>.<uuid>-delete, as upstream does, and added to the trash
// (trash.h). The caller holds LOG_OP_DELETE, and no request uses the log. `stray`: it is named <name>.<uuid>-stray instead, and kept.
int log_delete(struct log *l, bool stray);
void log_destroy(struct log *l); // frees memory only

// ---- what it is ------------------------------------------------------------------------------------------------------
const struct sl_uuid *log_topic_id(const struct log *l);
const char *log_topic(const struct log *l);
int32_t log_partition(const struct log *l);
void log_get_ends(const struct log *l, struct log_ends *out);
const struct log_config *log_get_config(const struct log *l);
void log_set_config(struct log *l, const struct log_config *cfg);
struct producer_state *log_producers(struct log *l);
struct epoch_cache *log_epochs(struct log *l);
uint64_t log_size_bytes(const struct log *l);
// The largest timestamp (ms) in its last segment with batches; -1: there is none, or its index has not been read.
int64_t log_newest_time(const struct log *l);
uint64_t log_at_risk_bytes(const struct log *l); // below the high watermark, and not durable
// Its segments: how many, how many of them are finished (S9); the active one, and whether its name is durable; whether the file
// of the next one is there, which is made from so many bytes of the active one on (ahead.h).
struct log_segments {
    uint32_t n, finished;
    int64_t base;
    uint32_t size, allocated;
    bool named, spare;
    uint32_t spare_at;
};
void log_get_segments(const struct log *l, struct log_segments *out);
// How many segments it has, and how many of its bytes are in memory.
uint32_t log_segment_count(const struct log *l);
uint64_t log_memory_bytes(const struct log *l);
void *log_user(const struct log *l); // the shard's pointer
void log_set_user(struct log *l, void *user);

// ---- the front: log start, retention (retention.c) -----------------------------------------------------------------------
// Asks for a log start at `offset` (no suspension): a fence entry goes to the journal, and *sequence is its group. 0; -ERANGE
// if it lies above the high watermark or below 0; 1 if the log starts there or behind it already, or is to, with the sequence
// of the fence that says so (0: a durable one).
int log_fence_start(struct log *l, int64_t offset, uint64_t *sequence);
// Fiber. Waits until that fence is durable; then the log starts there: its epochs and transactions before are forgotten. The
// segments below go with the next log_retain. 0; -errno once the directory is offline; -ECANCELED when the log is closed first;
// -ETIMEDOUT at `until` (monotonic ns): on a full disk the journal may have no place for the fence. It stands all the same:
// once it is durable the log starts there after a crash, and from the next log_retain on.
int log_start_fenced(struct log *l, int64_t offset, uint64_t sequence, uint64_t until);
// Fiber. Removes the segments that lie below the log start, that are too many (retention_bytes), or too old (retention_ms),
// as upstream's deleteOldSegments; an active one whose time is over is rolled. Returns how many went, or -errno.
int log_retain(struct log *l);
// The same for a replica that does not lead. Only what lies below the log start, which follows the leader's, can be too old.
int log_retain_following(struct log *l);
// Fiber, at the start only, before its shard owns it: the log starts at `offset` at least, as the checkpoint file of a clean
// stop says. 0 or -errno.
int log_start_at(struct log *l, int64_t offset);
// Fiber, at startup, once the new journals are durable. Removes the files of a segment that recovery found torn below the log
// start: a recovery from the old journals needs them to come to the same result. 0 or -errno.
int log_drop_torn(struct log *l);

// ---- append (data path; no suspension) ---------------------------------------------------------------------------------
// True if a batch of `bytes` can be appended now: room in the active segment (else it must roll), allocated space,
// extent memory, the tail block loaded. False: call log_make_room (once) and hold the log's appends back, in order,
// until `done` runs; done never runs inside log_make_room. (Journal room is the caller's to check: journal_room.)
bool log_has_room(struct log *l, uint32_t bytes, int64_t max_timestamp);
// Frees the memory that log_has_room has reserved beyond the last extent with records.
void log_unreserve(struct log *l);
typedef void (*log_room_fn)(void *arg, int err); // 0, -ENOSPC, -ENOMEM, -EIO
void log_make_room(struct log *l, uint32_t bytes, int64_t max_timestamp, log_room_fn done, void *arg);
// Whether the active segment's index can express `offset`, the last one of a leader's batch. After compaction there may be a gap of
// any width before that batch. False: call log_roll_at with an offset from which it can.
bool log_can_index(const struct log *l, int64_t offset);
// Fiber; holds LOG_OP_TRUNCATE. Begins a segment at `base`, which is not below the log's end and becomes
// that end. 0 or -errno.
int log_roll_at(struct log *l, int64_t base);
// Whether that result of a roll, or of log_make_room, takes the log directory offline, as in Kafka. The log will not take
// appends again, so it needs another leader. Any thread.
bool log_roll_fails_directory(int err);

// Who waits for a log's appends.
enum log_priority {
    LOG_AWAITED,           // a client; so at first
    LOG_BACKGROUND_INLINE, // nobody. They are never deferred, and are no load for the choice of the write path
    LOG_BACKGROUND_DIRECT, // the same, and they go to the segment as the I/O scheduler allows (direct.h), if they can
};
// With LOG_AWAITED the rest of the writes that are under way is not held back either.
void log_set_priority(struct log *l, enum log_priority priority);
// Whether the next batch takes that last way. Requires log_has_room.
bool log_writes_in_background(const struct log *l);

struct log_append {
    // in
    uint8_t *batch; // one batch, header validated; base offset and leader epoch are rewritten on the copy
    uint32_t bytes;
    struct batch_info info; // as parsed
    bool check_crc;         // compute CRC during the copy and compare with info.crc
    bool as_is;             // keep base offset and epoch (followers)
    bool late;              // it was sent at some earlier time (a follower that catches up)
    bool own_offsets;       // keep the base offset only (mirrors)
    bool patient;           // its commit may wait a moment for further batches (jentry.patient)
    bool must_sync;         // it counts only when it is durable, also with write caching
    // out
    bool cached; // it has entered the cache ring (cached.h)
    int64_t base_offset, last_offset;
    // The journal group that carries it: durable when owner->durable(sequence) ran. 0: it is deferred (defer_owner.flushed).
    uint64_t sequence;
};
// Copies, publishes, indexes, journals. Sequence checks (producer state) are the caller's before, its update is done
// here. 0, or -EBADMSG when the CRC does not match (nothing was published).
int log_append(struct log *l, struct log_append *a);
// The shard tells the log that the journal is durable up to its offset `end_offset`. The durable end moves there, or to the
// first direct write under way; the log's owner tells it again when one has ended (direct_env.settled). Returns the number
// of bytes that became durable.
uint64_t log_durable_to(struct log *l, int64_t end_offset);
// Where consumers see the log end: a batch's end, at most the appended one. It never goes back.
void log_set_high_watermark(struct log *l, int64_t hw);

// ---- one replica of several (log_replica.c; no suspension) ---------------------------------------------------------------
// It leads in `epoch`, which begins at its appended end. 0 or -ENOMEM.
int log_lead(struct log *l, int32_t epoch);
// Another one leads in `epoch`. The log knows only epochs that it has batches of.
void log_follow(struct log *l, int32_t epoch);
// The leader's log starts at `offset`. This one's start follows as far as its high watermark, with a later call, when that is durable.
void log_follow_start(struct log *l, int64_t offset);
// Tells the journal of the high watermark, if that has moved. False: it has no room now.
bool log_note_high_watermark(struct log *l);
// At a start, of a log recovered with log_left.clustered: the high watermark that was kept.
void log_restore_high_watermark(struct log *l, int64_t offset);

// ---- read ----------------------------------------------------------------------------------------------------------------
struct cache_ticket;
struct log_read {
    // in
    int64_t offset; // first wanted offset: the batch containing it is returned whole from its start
    int64_t limit;  // offsets at or above are not returned (high watermark, last stable offset)
    uint32_t max_bytes;
    bool min_one;     // the first batch is returned whole even above max_bytes (KIP-74)
    uint32_t window;  // bytes to take from the read cache at most, or the first batch if that is more; 0: any
    bool memory_only; // records that are not among the recent ones are not read: -EAGAIN
    struct cache_ticket *ticket;       // the reader's claim to the read cache's memory (cache.h); may be NULL
    void (*done)(struct log_read *rd); // only when log_read_start returned -EINPROGRESS
    void *arg;
    // out
    int err;                  // 0, -ERANGE (offset out of range), -EBADMSG (damage), -ENOMEM
    struct log_piece *pieces; // malloc'd by the log; log_pieces_free
    uint32_t pieces_n;
    uint32_t bytes;
};
// 0: finished at once from memory; -EINPROGRESS: a cold read was started, done will run. Fewer bytes than allowed may
// come back at a segment's or extent window's end; never 0 while there is data below the limit, unless err is set.
int log_read_start(struct log *l, struct log_read *rd);
// Where whole batches in what was read end: the offset behind the last one; rd->offset if there is none. Walks over them.
int64_t log_read_end(const struct log_read *rd);
// Fiber. Before a checkpoint counts that speaks of what was appended by now: the files of aborted transactions have what it
// tells of. 0 or -errno.
int log_aborted_sync(struct log *l);
// The aborted transactions that a read_committed reader of [from, upto), or of what was read, must know of. Returns how many;
// *out is malloc'd, or NULL for none.
uint32_t log_aborted_between(const struct log *l, int64_t from, int64_t upto, struct aborted_txn **out);
uint32_t log_aborted_read(const struct log *l, const struct log_read *rd, struct aborted_txn **out);
void log_pieces_free(struct log_env *env, struct log_piece *pieces, uint32_t n);

// Fiber. When the first record at `offset` or behind it came: the time of its batch's first record. 0, or -ENOENT: there is none.
int log_time_of(struct log *l, int64_t offset, int64_t *timestamp);

// The first offset whose batch has a record with timestamp >= ts, as upstream's fetchOffsetByTimestamp; fiber.
// -ENOENT: none; -E2BIG: a record on the way exceeds max_record_bytes. Sets offset, timestamp, epoch.
// This and the next two end with -ECANCELED if they have index files to read while a truncation, a deletion or a shutdown waits.
int log_offset_for_time(struct log *l, int64_t ts, int64_t limit, int64_t *offset, int64_t *timestamp,
                        int32_t *epoch);
int log_offset_of_max_time(struct log *l, int64_t *offset, int64_t *timestamp,
                           int32_t *epoch); // ListOffsets -3; fiber
// Fiber. Where the last segment starts whose records are all from `ts` (ms) or before. -ENOENT: there is none.
int log_segment_before(struct log *l, int64_t ts, int64_t *offset);
// Writes `from`, and then the offsets below it at which segments start, in descending order down to the log start offset.
// Returns how many, at most `max`.
uint32_t log_segment_bounds(const struct log *l, int64_t from, int64_t *out, uint32_t max);

// ---- background -----------------------------------------------------------------------------------------------------------
// Fiber. Writes durable bytes back; `sync`: then fdatasyncs what was written. Nothing happens once the log is being closed.
int log_write_back(struct log *l, bool sync);
// Whether write-back has written bytes that are not synced.
bool log_has_unsynced(const struct log *l);
// Fiber. Makes all that commit groups up to `through` have of the log durable in its files, finishes sealed segments, and then
// appends this log's part of a checkpoint to `out` (ckpt_add) at its present appended end. Nothing for a log that is being closed:
// its fence comes. Its changed producers are queued in `file`; if that is NULL, the part has them all. 0 or -errno.
struct producer_file;
int log_checkpoint(struct log *l, uint64_t through, struct producer_file *file, struct sbuf *out);
// The part alone, of a log that was just recovered: nothing of it is in memory only.
int log_describe_checkpoint(struct log *l, struct producer_file *file, struct sbuf *out);
// Fiber. Forgets the producers that have expired by `now_ms`, a slice in each turn.
void log_expire_producers(struct log *l, int64_t now_ms);
// Fiber, while appends wait for a roll. The producers' snapshot, malloc'd and encoded a slice in each turn.
// NULL: out of memory, or too many snapshots wait to be written.
uint8_t *log_snapshot_for_roll(const struct log *l, size_t *n);

#endif
