// The state and the functions that the files of this folder share: a struct tier_env for each shard, and a struct tier for each log that
// is or was tiered. tier.h is the public interface, and work.c schedules the work.
//
//   object       the records [BASE, END) of a segment in the remote store, with a footer: a block index, epochs and producers
//   fits         an object fits a log that has the object's leader epoch at END-1 (chain.h)
//   mark         an empty object: the records below its offset, of epochs up to its own, have expired
//   local start  the first offset on the local disk, log.log_start. Clients see log_start_offset(), which may be lower
//   tiered end   the offset that fitting objects reach from the local start without a gap
//   halted       stopped for the operator, because the store has names with a higher leader epoch than this log has had (T13)
//   round        a shard's check of all its tiered logs, once in remote.log.manager.task.interval.ms
//   cuts         a log's count of truncations. What was learned under an earlier count is void
//
// A request to the store may take any time, so a fiber holds no lock of the log across a request (T15). It holds a reference to the
// struct tier, and afterwards checks with tier_alive or tier_same that the log is still there and has not been truncated. All of this
// belongs to the shard's reactor. Times in fields named *_at are in ns on that reactor's clock.
#ifndef SLUICE_ENGINE_LOG_TIER_TIER_PRIVATE_H
#define SLUICE_ENGINE_LOG_TIER_TIER_PRIVATE_H

#include "engine/base/must.h"
#include "engine/bucket/bucket.h"
#include "engine/log/format/tier_footer.h"
#include "engine/log/log_private.h"
#include "engine/log/tier/chain.h"
#include "engine/log/tier/tier.h"
#include "engine/log/tier_holds.h"

// The kinds of background work. Each has its own workers, so that none waits behind a store that hangs, or behind uploads.
enum tier_work {
    TIER_LOCAL,  // updates of the file sluice.tier and of the log start (start.c)
    TIER_URGENT, // work without which the log cannot be served (join.c)
    TIER_REMOTE, // listings, uploads, and removing local segments
    TIER_SWEEP,  // marks and deletions, which a store may refuse while it takes uploads
    TIER_WORKS,
};
// One kind of work for one log.
struct tier_job {
    struct list_node node; // in its queue, while it waits for a worker
    struct tier *t;
    bool running, again; // `again`: it was queued while running, and is to run once more
    struct timer retry;  // the backoff after a failure
    uint32_t failures;   // in a row
};
struct tier_queue {
    struct tier_env *env;
    struct list_node jobs;
    uint32_t workers; // the number of fibers that work on this queue
};

struct tier_env {
    struct log_env *logs;
    struct reactor *r;
    struct tier_host *host;
    const struct tier_owner *owner; // the shard's callbacks
    struct bucket_port *port;       // NULL without a store
    struct list_node tiers;         // a struct tier for each log
    struct tier_queue queues[TIER_WORKS];
    struct timer round; // starts the next round
    uint32_t fibers;    // how many fibers are running; a shutdown waits for them
    bool started, stopping, in_round;
    // download.c
    // `chunks` are all downloads and `indexes` all cached block indexes, the least recently used first. `starved` are the chunks that
    // wait for memory, in the order of their arrival.
    struct list_node chunks, starved, indexes;
    uint64_t chunk_bytes, index_bytes; // the memory that each of the two caches uses
    struct ready admission;            // deferred work that gives free memory to `starved`
    uint32_t reads, lookups;           // the numbers of downloads and of searches by time under way
    uint32_t readers;                  // the number of logs that have chunks
    struct timer aging;                // drops unused chunks and indexes
};

// The failures of one kind of request. A fiber that has waited for a mutex behind a failed request takes that request's error, and does
// not wait for the store once more.
struct shared_failure {
    uint32_t count; // failures so far
    int rc;         // the error of the last failure
};

struct listed_mark {
    struct tier_mark is;
    uint64_t seen_at; // when a listing first showed the mark
    bool swept;       // the objects that it covers were deleted
};

// What a replica of a cluster has verified about the objects and marks in the store (trust.c).
struct trust {
    // `matched` is the END of the last object that is known to have this log's records. `compared` is the offset up to which every object
    // was compared with the log. Both are valid only while the log's count of truncations is `cuts`.
    int64_t matched, compared;
    uint32_t cuts;
    int64_t inherited; // objects that end after this offset were not in the store at the first listing
    struct tier_object foreign; // an object that fits, but has other records than the log; zeroed: none
    // For a halted log: `ignored` is the last listed object that fits and is excluded only for its high epoch. `tried` is the last such
    // object that was compared with the log.
    struct tier_object ignored, tried;
    bool has_all_marks; // the last listing's epochs were checked, so only a halt can hide a mark
    bool marks_checked; // a listing had no mark of another history, so later marks are this cluster's
    bool mark_reported; // the error about a doubted mark was logged
};

// What the log has reported to the broker's *holds*, which stop all deletions from the store (hold.c).
struct hold_state {
    bool looked_up; // it was checked whether the partition had a hold when the log was opened
    bool held;      // the partition has a hold
    int32_t epoch;  // the epoch in the hold that was last reported; INT32_MIN: none yet
    bool unseen;    // the log was opened at startup, and has yet to check the store
    bool awaited;   // the broker's deletions wait for that check
    // When the deletions stop waiting for a check that fails although the store responds; 0: not set.
    uint64_t give_up_at;
};

enum tier_gauge { TIER_LAG, TIER_DELAYED, TIER_BYTES, TIER_HALTED, TIER_GAUGES };

struct tier {
    struct tier_env *env;
    struct log *log;       // NULL once it is closed
    struct list_node node; // in env->tiers
    uint32_t refs;         // one for the open log, and one for each fiber that uses this struct
    struct tier_job jobs[TIER_WORKS];
    // True in a cluster. Other brokers may then write this partition's objects, so sluice.tier cannot list all their epochs (T13, T21).
    bool shares_log;
    bool leads;
    int32_t led_epoch;     // the log's leader epoch at the last change of role; -1: none yet
    int64_t leader_start;  // on a follower, the offset to which the log start is to move
    uint32_t start_cuts;   // the count of truncations for which `leader_start` is valid
    bool confirmed;        // if the log is empty, it is known to have no records in the store
    uint32_t confirm_cuts; // the count of truncations for which `confirmed` is valid
    bool joining;          // the empty log is being moved to the end of the store's records right now
    int64_t gap_end;       // the offset after the filler that join.c has appended as a gap; 0: none
    bool trim_due;         // local retention lets a segment go, so tier_trim is to run
    int64_t lag_reached;   // the segments below this offset have waited long enough for their upload
    int64_t expire_to;     // the new log start that the leader has chosen in this round; 0: none
    uint32_t decided_at;   // the value of `changes` at that choice
    uint32_t changes;      // counts the changes of settings and of role
    // expire.c: the base offset of the active segment that was last seen with records (-1: none), and since when it has had records, in
    // wall-clock ms.
    int64_t filling_base, filling_since_ms;
    // The offset at which the segments end that local retention lets go, and the number of rounds since that offset changed.
    int64_t unwanted_end;
    uint32_t unwanted_rounds;
    uint64_t remind_at; // the next warning that tiering is off while some records are only remote
    // sweep.c
    bool deletions_fail; // the store refused the last deletion
    uint64_t marked_at;  // when the last mark was written
    // epochs.c
    bool epochs_checked; // the log's leader epochs were checked against its local batches
    // The epochs are checked again when the log reaches this epoch, which a batch had; INT32_MAX: never.
    int32_t recheck_epoch;
    // list.c
    struct fiber_mutex listing; // allows one listing at a time
    struct shared_failure list_failure;
    // Sorted by END; objects with a higher epoch than this log has had are left out (T13).
    struct tier_object *objects;
    struct listed_mark *marks; // sorted by offset, and filtered in the same way
    uint32_t objects_n, marks_n;
    uint64_t listings, last_listing; // how many listings have begun; the number of the last that succeeded
    int64_t last_from;               // the offset from which that listing began
    bool listed;                     // all objects were listed since the last change of role or epoch
    bool surveyed;                   // all objects were listed by a TIER_REMOTE job, in any role
    bool recovered;                  // the last tier_recover has succeeded
    bool two_histories;              // the log has lost its epochs, and two objects offer different ones
    bool halted;                     // see the top of this file
    bool store_in_use;               // the store was seen to have some name of this cluster
    uint64_t relist_at, relist_ns;   // when a leader next lists all objects, and the present interval
    struct trust trust;
    struct hold_state hold;
    // download.c
    struct list_node chunks, indexes; // this log's part of the lists in struct tier_env
    struct fiber_mutex indexing;      // allows one download of an index at a time
    struct shared_failure index_failure;
    uint32_t chunks_n, arrivals;    // `arrivals` counts the downloads that have ended
    uint64_t next_hole_report;      // the earliest time for the next error about a missing or corrupt object
    uint64_t remote_bytes;          // the size of the fitting objects from the log start on
    uint64_t reported[TIER_GAUGES]; // what this log has added to each gauge
    char name[];                    // TOPIC-N, a NUL, and the prefix of its keys
};

static inline struct tier *tier_of(const struct log *l)
{
    return l->tier ? l->tier->work : NULL;
}
static inline const char *tier_prefix(const struct tier *t)
{
    return t->name + strlen(t->name) + 1;
}
// Whether work on the log may go on: the log is open, its shard is not stopping, and its directory is online.
static inline bool tier_alive(const struct tier *t)
{
    return t->log && !gate_is_closed(&t->log->gate) && !t->env->stopping && !t->log->env->failed;
}
// As tier_alive, and no truncation or move is under way, and the log was not truncated since tier_cuts returned `cuts`.
static inline bool tier_same(const struct tier *t, uint32_t cuts)
{
    return tier_alive(t) && !gate_is_taken(&t->log->gate) && t->log->tier->cuts == cuts;
}
static inline uint32_t tier_cuts(const struct tier *t)
{
    return t->log->tier->cuts;
}
// The result is valid until the next suspension.
static inline struct chain tier_chain(const struct tier *t)
{
    return (struct chain){t->objects, t->objects_n, &t->log->epochs, t->log->appended.offset};
}
// Returns the tiered end, or the local start if no fitting object holds that offset.
static inline int64_t tier_end(const struct tier *t)
{
    struct chain c = tier_chain(t);
    return chain_end(&c, log_local_start(t->log), INT64_MAX);
}

// Functions that take a struct tier run in fibers and may suspend, unless their comment says "no suspension". They return 0; -ECANCELED
// if the log was closed or truncated, or the shard stops; or another -errno, whose cause has usually been logged.

// epochs.c
// Replaces the log's leader epochs from the local start on by those in its batches, unless the batches are corrupt. This is done once for
// each open log. If a batch is ahead of the log's leader epoch, it is repeated when the log has reached that epoch.
int tier_check_epochs(struct tier *t);
bool tier_batches_checked(const struct tier *t); // no suspension; true if tier_check_epochs has nothing to do
// No suspension. Replaces the log's epochs below the local start by those of a footer.
int tier_replace_epochs(struct tier *t, const struct epoch_cache *footer);
bool tier_doubts_epochs(const struct tier *t); // no suspension; tier_has_misfits below the local start
// No suspension. Whether fitting objects leave a gap in [from, upto) where an object of committed records exists, but does not fit.
bool tier_has_misfits(const struct tier *t, int64_t from, int64_t upto);

// work.c; no suspension
void tier_ref(struct tier *t);
void tier_unref(struct tier *t);
// `fn` must call tier_fiber_ends when it is done.
void tier_spawn(struct tier_env *env, fiber_fn fn, void *arg);
void tier_fiber_ends(struct tier_env *env);
void tier_queue(struct tier *t, enum tier_work work); // does nothing if the job is queued already
void tier_changed(struct tier *t);                    // makes waiting fetches read again
// Call after a failed PUT, which may still take effect. The partition is then listed soon, and at doubling intervals.
void tier_expect_late(struct tier *t);
// Logs that `what` failed, unless `rc` is 0 or -ECANCELED, and returns `rc`. If `why` is NULL, the reason is the text of `rc`.
int tier_failed(const struct tier *t, int rc, const char *what, const char *why);

// access.c
// Enters the log's gate, so that a truncation or a deletion waits for this fiber. Then takes life_lock, the mutex for changes of the log's
// start and its segments. Returns false, without either, unless tier_same(t, cuts).
bool tier_lock(struct tier *t, uint32_t cuts);
void tier_unlock(struct log *l);
// The caller holds life_lock. As tier_state_write and log_ensure_snapshot, but on a full disk they borrow space from the directory's
// ballast file. These writes must precede the removal of local segments, which is what frees the disk.
int tier_write_state(struct log *l, struct tier_file next);
int tier_ensure_snapshot(struct log *l, int64_t offset);
// No suspension. As tier_failed, for work on local segments. If `rc` is -EBADMSG, the shard also checks and repairs the log's batches
// from `offset` on.
int tier_local_failed(struct tier *t, int rc, int64_t offset, const char *what);
void tier_object_key(const struct tier *t, const struct tier_object *o, char out[BUCKET_KEY_MAX]);
// Waits until the broker's rate limit allows `bytes` more in that direction.
void tier_pace(struct tier *t, enum tier_direction d, uint64_t bytes);
// Read a range of an object, and its footer. They return -ENOENT, without logging, if the object is missing, and -EBADMSG if it is
// corrupt.
int tier_get(struct tier *t, const struct tier_object *o, uint32_t pos, void *dst, uint32_t n);
int tier_get_footer(struct tier *t, const struct tier_object *o, struct tier_footer *out);
// No suspension. Counts a missing or corrupt object, and returns true if the caller should log it: once a minute for each partition, so
// that every affected partition is named.
bool tier_count_hole(struct tier *t);
// No suspension. Counts and logs a corrupt object, and returns -EBADMSG.
int tier_damaged(struct tier *t, const struct tier_object *o, const char *how);

// list.c
// Lists the objects that end at or after `from`, and all marks, and moves the log start as the marks say. A listing that another fiber
// begins after this call serves as well, if it covers `from`.
int tier_list(struct tier *t, int64_t from);
// Call before each write to the store. A standalone broker first notes its leader epoch in sluice.tier (T13). Returns -EPERM if the log
// may not write, and -EAGAIN if the broker has yet to verify or claim the store.
int tier_begin_write(struct tier *t);
int tier_follow_marks(struct tier *t); // moves the log start as far as listed marks reach
int tier_resume(struct tier *t);       // ends a halt, and lists again

// compare.c
// Compares the log with the object's last block, or if `whole` with all blocks that have local records. Returns 1 if the records differ.
int tier_compare(struct tier *t, const struct tier_object *o, bool whole);

// trust.c; only the first three suspend
// Call only if tier_match_is_due. Compares the last fitting object with a leader's log, or tries to end a halt.
int tier_match(struct tier *t);
// Compares the next object with the log, and raises tier_compared_end. Returns -EPERM if an object has other records.
int tier_compare_next(struct tier *t);
// Part of the TIER_LOCAL job. Reports a doubted mark, or notes in sluice.tier that the marks are checked.
int tier_check_marks(struct tier *t);
bool tier_match_is_due(const struct tier *t);
void tier_note_matched(struct tier *t, int64_t end); // an object that ends at `end` has this log's records
// Until they are compared, fitting objects may hold other records (T21). They count as uploaded up to tier_matched_end, and may replace
// local segments up to tier_compared_end. Both are INT64_MAX on a standalone broker.
int64_t tier_matched_end(const struct tier *t);
int64_t tier_compared_end(const struct tier *t);
// Returns the offset below which the mark may expire this log's records. A mark that may be of another history reaches less far (T22).
int64_t tier_mark_reach(const struct tier *t, const struct tier_mark *m);
// Whether the log has records of an epoch above the one in sluice.tier. After a restart, a mark could not expire them unchecked.
bool tier_has_unchecked_epochs(const struct tier *t);
// Whether the log leads, has listed the store, and has found no other history there.
bool tier_may_write(const struct tier *t);
bool tier_is_stopped(const struct tier *t); // tiering has stopped until an operator acts
// Whether the store is known to hold another history of the partition. If so, that history's names have epochs above *epoch.
bool tier_shows_other_history(const struct tier *t, int32_t *epoch);
bool tier_shows_own_history(const struct tier *t); // the store was listed, and nothing in it is in doubt

// hold.c; no suspension
void tier_update_hold(struct tier *t); // call after anything that may change what the log knows of the store
void tier_leave_hold(struct tier *t);  // call before the log is closed
// hold.c; in a fiber, after remote work has failed. Limits how long the broker's deletions wait for this log to check the store.
void tier_limit_wait(struct tier *t);

// start.c
// Moves the log start to `offset`, and removes the local segments below it. `until` is a deadline in monotonic ns.
int tier_advance(struct tier *t, uint32_t cuts, int64_t offset, uint64_t until);
// The caller holds life_lock. Moves the local start to `offset`, and removes the segments below it.
int tier_remove_local(struct log *l, int64_t offset, uint64_t until);
int tier_settle(struct tier *t);  // the TIER_LOCAL job
int tier_recover(struct tier *t); // after a full listing, restores a lost log start or lost epochs
// No suspension. Whether the log lacks epochs that footers may still supply. Until they do, any object of epoch 0 would seem to fit.
bool tier_awaits_epochs(const struct tier *t);

// expire.c
int tier_decide(struct tier *t);   // sets expire_to, trim_due and lag_reached, and rolls an idle segment
void tier_measure(struct tier *t); // no suspension; updates remote_bytes and the gauges
int tier_trim(struct tier *t);     // removes the local segments that are uploaded and past local retention

// delay.c
void tier_check_delay(struct tier *t); // the caller holds life_lock; sets lag_reached
// No suspension. Returns the offset from which segments are not yet due for upload.
int64_t tier_delayed_from(const struct tier *t);

// upload.c. tier_upload returns 1 if it has uploaded an object, or is to be tried again at once.
int tier_upload(struct tier *t);
bool tier_upload_is_due(const struct tier *t); // no suspension

// sweep.c
bool tier_sweep_is_due(const struct tier *t); // no suspension
// No suspension. Makes a sweep due again for each mark that still covers a listed object or another mark.
void tier_sweep_again(struct tier *t);
int tier_sweep(struct tier *t); // writes the log start as a mark, and deletes what marks cover

// join.c
bool tier_join_is_due(const struct tier *t); // no suspension
int tier_join(struct tier *t);               // the TIER_URGENT job
// Part of the TIER_LOCAL job. Clears gap_due in sluice.tier on a follower that has got records from its leader.
int tier_forget_gap(struct tier *t);

// download.c; no suspension
enum chunk_state { CHUNK_PLANNED, CHUNK_LOADING, CHUNK_READY, CHUNK_FAILED };
// A download: consecutive whole blocks of one object, which one GET fetches.
struct chunk {
    struct extent ext; // the bytes. The log has one reference; the fiber and responses have others
    struct tier_env *env;
    struct tier *t;     // NULL once the chunk is dropped from the cache
    struct tier *owner; // the same, but never NULL; valid while the fiber holds its reference
    struct list_node of_log, by_use, starving; // in t->chunks, env->chunks and env->starved
    struct fiber *fiber;                       // NULL once the chunk is ready, or has failed
    enum chunk_state state;
    uint32_t cuts;              // the log's count of truncations when the chunk was made
    int64_t first, end;         // its offsets; while it is planned or failed, only the one that was asked for
    uint32_t want;              // the size to aim at, in bytes; a chunk has at least one block
    uint64_t run;               // bytes that its reader has read in sequence before this chunk
    uint64_t ahead;             // bytes to read ahead, counted from the beginning of this chunk
    struct tier_footer index;   // its blocks, from position 0, and the aborted transactions among them
    uint64_t ready_at, used_at; // when its download ended, and when it was last wanted
    bool served;                // it was read to its end, or its failure was reported
    bool admitted;              // its memory is granted
};
void download_init(struct tier_env *env);
void download_drop_all(struct tier *t);
void download_destroy(struct tier_env *env);
// Returns the chunk with `offset`, and begins its download if there is none. Returns NULL if there are too many downloads.
struct chunk *download_chunk(struct tier *t, int64_t offset);
void download_used(struct chunk *c, bool to_end); // notes a use; with `to_end` the chunk counts as served
struct chunk *download_find(struct tier *t, int64_t offset); // as download_chunk, but begins no download
// Call when a consumer reads the chunk. What follows is read ahead: the further, the longer the consumer has read in sequence.
void download_reader_at(struct chunk *c);

// index.c
// Finds the fitting object with `offset`, after a new listing if none is known or `relist` is set. Returns -ENOENT if the store lacks the
// object, which is never skipped (T9), and -ERANGE if the offset is not remote any more.
int tier_locate(struct tier *t, int64_t offset, bool relist, struct tier_object *out);
// Gets the blocks and aborted transactions of an object. *out is valid until the next suspension.
int tier_get_index(struct tier *t, const struct tier_object *o, const struct tier_footer **out);
// No suspension. index_age drops the indexes that were last used before `unused_since`, and more while the cache is above its limit.
void index_drop_all(struct tier *t);
void index_age(struct tier_env *env, uint64_t unused_since);

#endif
