// One log directory across lives: locks, identity, journals of the last life, and the switch to a new one.
//
// Start (all in one fiber on reactor 0, before any shard serves; rules S1, S3, S4, S9, S11):
//   1. store_open          locks taken (upstream's .lock and our own flock on <dir>/sluice.lock), meta.properties read,
//                          directory classified
//   2. store_read_journals every journal of the last life read and verified, for whatever number of shards it had:
//                          fences first, then entries per log in journal order, beside the shards' checkpoints; behind
//                          them what the cache rings have of each log (S20)
//   3. log_recover         (log.h) per log, the metadata log first: checkpoint + entries -> log end, producer state,
//                          epochs, index tail; bytes laid over the segment blocks; every file accepted or written is synced
//   4. store_begin_life    .kafka_cleanshutdown removed durably before the first write; new random life id; for each shard a
//                          first checkpoint of its logs and its first journal file; `current` renamed over, directory
//                          synced; the old life's files removed last
// Clean stop: store_end_clean.
//
// The life in force is the one that <dir>/sluice.journal.d/current names; without that file there is none, whatever else
// lies in the journal directory. `current` (little-endian):
//   0  u64 magic "SLUICECU"; 8 u16 version (1); 10 u16 data format (10; the earlier ones are read too); 12 u32 crc32c of all after byte
//   16; 16 16B life id; 32 u32 shard count; 36 u32 zero; then per shard: u32 number of its first journal file (0).
// A crash between any two steps leaves either the old life in force, with all its files, or the new one, whose
// checkpoints say what recovery from the old one found; nothing of a new life is acknowledged before the rename is durable.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_STORE_H
#define SLUICE_ENGINE_LOG_JOURNAL_STORE_H

#include "engine/log/journal/checkpoint.h"
#include "engine/log/journal/journal.h"

struct store;

enum store_kind {
    STORE_EMPTY, // nothing there: to be formatted by the caller (meta)
    STORE_CLEAN, // .kafka_cleanshutdown: ours or upstream's, cleanly stopped
    STORE_OURS,  // our journal directory is there: unclean stop of ours
    STORE_UPSTREAM, // formatted, no clean-shutdown file, no journal: upstream left it uncleanly; recovery points hold
};

// Fiber. Creates the directory (0700) if missing, takes both locks (waiting up to wait_ms each), registers the flock in this
// reactor's ring, and only then reads meta.properties and `current`, and classifies. A non-empty directory that is neither
// ours nor upstream's: -ENOTEMPTY and an `err` naming it; it is never touched, but for the lock files. -EAGAIN: another
// process holds a lock. -EUCLEAN: `current` is damaged, or there are both .kafka_cleanshutdown and a life in force, so that
// another broker may have written since. -EPROTONOSUPPORT: a newer version wrote it. NULL with err text on failure.
struct store *store_open(struct reactor *r, const char *dir, uint32_t wait_ms, char *err, size_t cap,
                         int *rc);
enum store_kind store_kind(const struct store *s);
const char *store_dir(const struct store *s);
// The lock to register in every further reactor's ring that writes here (io_lock_register).
int store_lock(const struct store *s);

struct store_identity {
    int32_t node_id;
    char cluster_id[64];
    struct sl_uuid directory_id;
};
// The identity read from meta.properties; false when the directory is empty.
bool store_get_identity(const struct store *s, struct store_identity *out);
// Fiber. Writes meta.properties durably (format of an empty directory).
int store_write_identity(struct store *s, const struct store_identity *id);

// Whether the directory has data format 5: a log there may have records that are only in the remote store. Any thread.
bool store_is_tiered(const struct store *s);
// Fiber, on any reactor. Gives it that format, durably. 0 or -errno.
int store_mark_tiered(struct store *s);

// Before step 2: the operator's word for one start (docs/RECOVERY.md, "Going on after damage") that what the disk cannot read is
// a write that was torn, never acknowledged. Without it such bytes refuse the start: they may read well another time.
void store_take_unreadable(struct store *s);
bool store_takes_unreadable(const struct store *s);

// How recovery divides its memory. Beyond it there are the checkpoints, and one commit group for each reader.
struct store_memory {
    uint64_t entries; // of the journals, held at a time; 0: any number of bytes
    uint64_t read;    // bytes of a journal that are read at a time; a power of two
    uint32_t write;   // bytes of a segment that are written at a time; whole blocks
    uint32_t readers; // shards whose journals are read at a time
    uint32_t workers; // logs that are written at a time
    uint64_t
        spare; // what is left for the partial blocks that logs keep between windows; its users count it down and up
};
// Pure. `bytes` 0: no limit.
struct store_memory store_memory_divide(uint64_t bytes);
// Before step 2; without it there is no limit. Topic `first` (may be NULL) is recovered before the others, and its entries stay
// in memory if they can.
void store_limit_memory(struct store *s, uint64_t bytes, const struct sl_uuid *first);
struct store_memory *store_memory(struct store *s);
// The most bytes of entries that were held at a time, until store_begin_life.
uint64_t store_memory_peak(const struct store *s);

// Fiber. Step 2. 0; -EUCLEAN with err naming file and position on corruption of acknowledged groups; -EIO with the same for what
// cannot be read; -errno.
int store_read_journals(struct store *s, char *err, size_t cap);

// What the journals and checkpoints of the last life say of one log.
struct store_log {
    struct sl_uuid topic_id;
    int32_t partition;
    bool has_checkpoint;
    struct ckpt_log ckpt;              // checkpoint.h; borrowed from the store
    const struct store_entry *entries; // in journal order, fences applied (void entries already dropped)
    uint32_t entries_n;
    bool
        streamed; // its entries did not fit in memory: `entries` is empty, but for a window during store_stream
    void *consumer; // who wants them from store_stream; NULL: nobody
    // What the entries say together.
    int64_t confirmed;     // direct batches below this offset are synced
    int64_t watermark;     // the highest
    bool has_live_batch;   // one that reaches store_log_start
    int64_t start_segment; // of these batches' segments the last that begins at or below it; INT64_MIN: none
    // What the fences say.
    bool deleted;
    int64_t floor;              // the log starts here at least; 0: nothing is said
    int64_t settled;            // segments below are whole in their files, or gone
    uint32_t incarnation;       // the highest
    struct log_summary summary; // of the last fence, or of the checkpoint if that is later
    bool used;                  // set by whoever recovered it
};
struct store_entry {
    struct jentry e;
    const uint8_t *payload; // inline bytes or edges, valid as long as `entries` is; NULL: none
    bool state_only; // of a settled segment: it counts for the end, producers and epochs, and lays no bytes
};
static inline bool store_log_has_entries(const struct store_log *l)
{
    return l->entries_n || l->streamed;
}
// Where the log starts at least, by fences and checkpoint.
static inline int64_t store_log_start(const struct store_log *l)
{
    return SL_MAX(l->floor, l->has_checkpoint ? l->ckpt.log_start : 0);
}
// Fiber, one at a time. Reads the journals again, and calls `feed` with each window of each streamed log that has a consumer: in
// fibers, several logs at a time, a log's windows in order. 0, or an error as of store_read_journals.
typedef void (*store_feed_fn)(struct store_log *l);
int store_stream(struct store *s, store_feed_fn feed, char *err, size_t cap);
// Fiber. The `e->bytes` of an unconfirmed direct batch, from a cache ring of the last run; the caller frees them. 0; -ENOENT: no ring has
// this batch at this place; another -errno.
int store_read_cached(struct store *s, const struct jentry *e, uint8_t **batch);
// NULL if the last life's journals do not know this log.
struct store_log *store_find_log(struct store *s, const struct sl_uuid *topic_id, int32_t partition);
// The i-th log that the last life knows, in no order; NULL beyond the last. For checks and reports: it walks a list.
struct store_log *store_log_at(struct store *s, uint32_t i);
// How many logs had records in the last life, were not deleted, and have not been recovered. Calls `each` with them, unless it is NULL.
typedef void (*store_log_fn)(void *arg, const struct store_log *l);
uint32_t store_logs_unused(const struct store *s, store_log_fn each, void *arg);

// The caching flags of a cluster node. A flagged log may lack acknowledged records after an unclean stop.
struct store_log_id {
    struct sl_uuid topic_id;
    int32_t partition;
};
typedef void (*store_log_id_fn)(void *arg, const struct store_log_id *id);
// Fiber, after step 4; one call at a time for a shard, on any thread. Durably replaces that shard's flags. 0 or -errno.
int store_write_caching(struct store *s, uint32_t shard, const struct store_log_id *logs, uint32_t n);
// Fiber, before step 4, which removes them. Calls `each` with the last run's flags. 0; -EBADMSG or another -errno: some are unknown.
int store_read_caching(struct store *s, store_log_id_fn each, void *arg);
// Pure. The same for the bytes of one shard's file. 0 or -EBADMSG.
int store_parse_caching(const uint8_t *image, size_t size, store_log_id_fn each, void *arg);

// One shard's part of a new life, filled by the caller: the serialized first checkpoint (checkpoint.h).
struct store_shard_begin {
    const uint8_t *checkpoint;
    size_t checkpoint_len;
};
struct store_life {
    struct sl_uuid life;
    uint32_t shards;
};
// The number of shards of the run that `current` names; 0: there is none.
uint32_t store_shards(const struct store *s);
// Fiber. Frees the ballast and what failed starts have left, and removes .kafka_cleanshutdown durably, if it is there: due before the
// first write to any other file of the directory. store_begin_life does it by itself; who writes earlier calls it earlier.
int store_mark_dirty(struct store *s);
// The id that the next store_begin_life will use: random, its first 8 hex digits unlike the present life's. The same until
// that life has begun.
void store_new_life(struct store *s, struct sl_uuid *life);
// Fiber. Step 4, for `shards` shards; journal file parameters from cfg (dir, shard and life are filled in here). The
// images get life, shard and first generation 1 if they were built without. *out is the life in force from here on;
// journal_open opens each shard's journal. On failure the old life stays in force and may begin again.
int store_begin_life(struct store *s, const struct journal_config *cfg, uint32_t shards,
                     const struct store_shard_begin *begin, struct store_life *out, char *err, size_t cap);
// Fills dir, shard and life of a journal's configuration for the life in force.
void store_journal_config(const struct store *s, uint32_t shard, struct journal_config *cfg);
// Path of a shard's checkpoint file in this life (fio_write_file replaces it durably).
void store_checkpoint_path(const struct store *s, uint32_t shard, char *out, size_t cap);

// Fiber, while a life is in force. Space that a start on a full disk will need (rule S8): a file that store_mark_dirty
// removes, so that recovery and the next life's first files find room. 0, -ENOSPC: there is none now, or -errno.
int store_make_ballast(struct store *s, uint64_t bytes);
// Fiber, before the journals open. On a nearly full disk it takes the space for such a ballast and its spare part now, if `beside` bytes
// stay free. Otherwise the journals' further files would take it. 0, also without that space, or -EIO.
int store_claim_ballast(struct store *s, uint64_t bytes, uint64_t beside);
// Fiber, any thread. That shard's first checkpoint would now take `bytes`. The ballast grows for it, if there is space.
void store_reserve_checkpoint(struct store *s, uint32_t shard, uint64_t bytes);
// Fiber, any thread. Frees `bytes` of it for a small write on a full disk that leads to free space: of its spare part and half of the rest,
// or with `urgent` of all of it. False: there are none. Until store_end_borrowing, segments do not grow: they would take that space.
bool store_borrow_ballast(struct store *s, uint64_t bytes, bool urgent);
void store_end_borrowing(struct store *s);
bool store_is_borrowing(const struct store *s);
// Fiber, any thread. If `rc` is a lack of space, borrows `bytes` and what a file system needs to create a file, so that the caller can
// try again: only from the spare part. It waits up to a second for other borrowers. If true, store_repay follows. `s` may be NULL.
bool store_borrow_after(struct store *s, int rc, uint64_t bytes);
// Fiber. store_end_borrowing, but first the ballast takes back what was not used.
void store_repay(struct store *s);
// Fiber, any thread. Takes back what was borrowed, as far as there is space.
void store_refill_ballast(struct store *s);

// The directory is offline: a write or a sync failed (rule S8), whichever shard saw it. Any thread; the first error stays.
void store_fail(struct store *s, int err);
int store_failed(const struct store *s); // 0, or that error

// Fiber, after step 4. Durably creates the empty file <dir>/sluice.journal.active, which store_end_clean removes before the journal.
// Without it a directory whose journal was removed by hand looks like one whose clean stop was interrupted. 0 or -errno.
int store_flag_journal(struct store *s);
// Before step 4. Whether that file is there without a journal: acknowledged records may be missing.
bool store_lost_journal(const struct store *s);
// Fibers. The operator accepts that loss, for one start: the file is not empty until store_flag_journal. 0 or -errno; whether it is so.
int store_give_up_journal(struct store *s);
bool store_journal_is_given_up(const struct store *s);

// Fiber. The last steps of a clean stop, after every log is closed, cut and synced and upstream's checkpoint files are
// written: removes the journal directory durably, then writes .kafka_cleanshutdown with `broker_epoch` durably. Below 0 that
// file is left out: a directory of the metadata log alone has none with upstream, which would not take it away either.
int store_end_clean(struct store *s, int64_t broker_epoch);
void store_close(struct store *s);

#endif
