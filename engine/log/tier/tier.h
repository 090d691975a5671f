// The interface between a shard and tiered storage, which uploads closed segments to the remote store as *objects*, applies local and
// total retention, and reads remote records. The design and its rules, T1 to T24, are in docs/internals/tiered.md.
//
// Three offsets describe a tiered log. The *log start* is the first offset that clients see. The *local start* is the first offset on the
// local disk; the records between the two exist only in the store. The *tiered end* is the offset up to which the log is uploaded.
// Background work that fails is logged and retried. Appends and local reads go on while the store is down, except as tier_is_ready says.
//
// Everything here belongs to the shard's reactor. A function that takes a log needs tier_env_create to have been called for the log's
// environment. It does not suspend unless its comment says "Fiber".
#ifndef SLUICE_ENGINE_LOG_TIER_TIER_H
#define SLUICE_ENGINE_LOG_TIER_TIER_H

#include "engine/log/cut/cut.h"
#include "engine/log/tier_host.h"

// The callbacks into the shard that owns the logs.
struct tier_owner {
    // The log start has moved, segments were removed, or a download has ended: fetches that wait should read again.
    void (*changed)(struct log *l);
    // Fiber. The log is empty and leads, but the store has records of it. Makes the log begin after those records, as log_begin_after
    // does, and lead on from there (T11). Returns 0 or -errno.
    int (*begin_after)(struct log *l, struct log_history *h);
    // Fiber. Appends a commit or abort marker in place of a lost one. Returns 0, or -errno and is called again later.
    int (*end_transaction)(struct log *l, int64_t producer_id, bool commit);
    // Fiber. Appends a filler, a batch that only uses up `offsets` offsets. Returns 0, or -errno and is called again later.
    int (*leave_gap)(struct log *l, int32_t offsets);
    // A local batch at or after `offset` is corrupt. The shard reports that, and repairs the batch from another replica (T19).
    void (*damaged)(struct log *l, int64_t offset);
    // A segment ends at offset `upto`, but its batches end at `from`. Returns true if other replicas are asked for the missing records;
    // the upload then waits.
    bool (*lacks)(struct log *l, int64_t from, int64_t upto);
};

// ---- a shard ----------------------------------------------------------------------------------------------------------------
// Sets env->tier. `host` and `owner` must outlive the environment. Returns 0 or -ENOMEM.
int tier_env_create(struct log_env *env, struct tier_host *host, const struct tier_owner *owner);
void tier_env_start(struct log_env *env); // begins the background work, once the journal is open
// Call once in each turn of the reactor. Wakes the fibers whose requests to the store have ended, and returns true if there were any.
bool tier_env_flush(struct log_env *env);
// Cancels all work. It ends within a second, and tier_env_is_busy is true until then.
void tier_env_stop(struct log_env *env);
void tier_env_fail(struct log_env *env); // call once env->failed is set: the directory is offline
bool tier_env_is_busy(const struct log_env *env);
// Call after the logs are closed, and after fetches have released all pieces that tier_read returned.
void tier_env_destroy(struct log_env *env);

// ---- a log ------------------------------------------------------------------------------------------------------------------
// Call when the shard takes the log, and when the log's settings change. Work on the log begins if it is or was tiered. `known_local`
// says that the log was not tiered until now, so that an empty log has no records in the store.
void tier_open(struct log *l, bool known_local);
void tier_close(struct log *l); // before log_destroy
// Whether the log is or was tiered. Its log start then moves only by the functions here.
bool tier_is_on(const struct log *l);
// Tells tiering whether this replica is the leader, in the log's present leader epoch.
void tier_lead(struct log *l, bool leads);
// Returns false while a leader must serve nobody, because it has yet to continue from the records in the store (T11). That happens to an
// empty log, as after the loss of its disk, and to a log that has lost the marker of an uploaded transaction.
bool tier_is_ready(const struct log *l);
// Whether tiering of the log has stopped with an alert, because the store may hold another history of the partition (T13, T21, T22).
bool tier_needs_operator(const struct log *l);
// Returns false if the leader epochs below the local start are lost, and have not been restored from the store yet (T5).
bool tier_has_epochs(const struct log *l);
// Whether followers get the remote records too, instead of beginning at the leader's local start. They do once uploads are disabled,
// because the operator may be about to abandon the store (T18).
bool tier_serves_followers(const struct log *l);
// Whether produces must be refused, because the broker was restored from the store without --take-over.
bool tier_refuses_producers(const struct log *l);

// What the store holds of a log.
struct tier_extent {
    int64_t end;    // the tiered end; -1: there are no remote records, or they are not listed yet
    uint64_t bytes; // the size of the unexpired objects, when that was last measured
    bool listed;    // a listing of the partition's objects has succeeded
};
struct tier_extent tier_get_extent(const struct log *l);

// Fiber. For DeleteRecords: moves the log start to `offset`. `until` is a deadline in monotonic ns. Returns -ERANGE if `offset` is above
// the high watermark, and otherwise as log_start_fenced.
int tier_move_start(struct log *l, int64_t offset, uint64_t until);

// ---- a follower -------------------------------------------------------------------------------------------------------------
// Replaces log_follow_start for a tiered log: the log start follows the leader's, `offset`, in the background.
void tier_follow_start(struct log *l, int64_t offset);
// Notes that the log is known to be complete, as when a follower matches its leader. If such a log is empty and becomes the leader, it
// does not ask the store for earlier records.
void tier_confirm(struct log *l);
// Fiber. Loads the epochs and producers with which a follower begins at `end`, its leader's tiered end. `epoch` is that of the last
// record before `end`, and `log_start` is the leader's. The log may be closed meanwhile.
// Returns 0, and the caller frees `out` with tier_history_free; -ENOENT if the store has no such object; -ECANCELED; or another -errno.
// The cause of a failure is logged.
int tier_load_history(struct log *l, int64_t log_start, int64_t end, int32_t epoch, struct log_history *out);
void tier_history_free(struct log_history *h);

// ---- reading ----------------------------------------------------------------------------------------------------------------
enum tier_read {
    TIER_READ_DONE,    // `rd` has the result; rd->err is -EIO if the store failed, or lacks the records
    TIER_READ_PENDING, // the records are not in memory yet; read again after tier_owner.changed
    TIER_READ_LOCAL,   // compaction left no remote record from there on: rd->offset is now the local start
};
// Reads from rd->offset, which lies in [log start, local start), and starts a download if the records are not in memory. Unless `aborted`
// is NULL, it gets the aborted transactions for a read_committed consumer, in an array that the caller frees.
enum tier_read tier_read(struct log *l, struct log_read *rd, struct aborted_txn **aborted,
                         uint32_t *aborted_n);
// Copies bytes that tier_read has returned earlier, for a response that has released its memory. Copies at most *n bytes, from the same
// object, and sets *n. It changes span->near. Returns 0; -EAGAIN if the bytes are being downloaded, or the store fails; -ESTALE if the
// log no longer has them in that object.
int tier_reread(struct log *l, struct log_span *span, uint8_t *to, uint32_t *n);
// Returns how many downloads of the log have ended. A waiting fetch reads again when this number has changed.
uint32_t tier_arrivals(const struct log *l);
// Sets *timestamp, in ms, to an upper bound for the time of the remote record at `offset`, like log_time_of. Returns 0, or -ENOENT if no
// listed object holds the record.
int tier_time_of(struct log *l, int64_t offset, int64_t *timestamp);

// A search by time among the remote records.
struct tier_lookup;
enum { TIER_NEWEST = -1 };
struct tier_found {
    int64_t offset, timestamp; // those of the record that was found
    int64_t searched;          // the search has covered the records below this offset
};
// Begins a search for the first record at or after `timestamp`, or with TIER_NEWEST for the first record that has the newest timestamp.
// Returns NULL if too many searches are under way, the log is closed, or the shard stops.
struct tier_lookup *tier_lookup_begin(struct log *l, int64_t timestamp);
// Fiber. Waits for the search until `until` (monotonic ns), and frees it; the log may be gone by then. Returns 0; -ENOENT if no remote
// record matches, with out->searched set; -ETIMEDOUT; -ECANCELED; or another -errno.
int tier_lookup_end(struct tier_lookup *x, uint64_t until, struct tier_found *out);

#endif
