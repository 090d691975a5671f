// Tiered storage uploads a shard's logs, applies local and total retention, and reads from the remote store.
// The design and its rules, T1 to T24, are in docs/internals/tiered.md.
//
// All of it belongs to the shard's reactor. Functions of a log may be called for any log of an environment with `tier`, and do not
// suspend unless they say so.
#ifndef SLUICE_ENGINE_LOG_TIER_TIER_H
#define SLUICE_ENGINE_LOG_TIER_TIER_H

#include "engine/log/cut/cut.h"
#include "engine/log/tier_host.h"

// The shard.
struct tier_owner {
    // Its start has moved, segments were removed, or a download has ended: fetches that wait should read again.
    void (*changed)(struct log *l);
    // Fiber. The empty log is to lead, and the store has records of it (T11): as log_begin_after, and it leads on from there.
    int (*begin_after)(struct log *l, struct log_history *h);
    // Fiber. Appends the marker of a transaction whose own is lost. 0, or -errno and it is asked again.
    int (*end_transaction)(struct log *l, int64_t producer_id, bool commit);
    // Fiber. Appends a filler of so many offsets. 0, or -errno and it is asked again.
    int (*leave_gap)(struct log *l, int32_t offsets);
    // A local batch at `offset` or behind it is damaged (T19): it is reported, and repaired from another replica.
    void (*damaged)(struct log *l, int64_t offset);
    // A segment ends at `upto`, but its batches at `from`. True: other replicas are asked for them, and the upload waits.
    bool (*lacks)(struct log *l, int64_t from, int64_t upto);
};

// ---- a shard ----------------------------------------------------------------------------------------------------------------
// Sets env->tier. `owner` is static. 0 or -ENOMEM.
int tier_env_create(struct log_env *env, struct tier_host *host, const struct tier_owner *owner);
void tier_env_start(struct log_env *env); // on its reactor, once the journal is open
bool tier_env_flush(struct log_env *env); // once a turn; true: it did something
// Work ends within a second; tier_env_is_busy until then.
void tier_env_stop(struct log_env *env);
void tier_env_fail(struct log_env *env); // once env->failed is set
bool tier_env_is_busy(const struct log_env *env);
void tier_env_destroy(struct log_env *env); // after its logs, and after all pieces were returned

// ---- a log ------------------------------------------------------------------------------------------------------------------
// The shard has taken the log, or its settings have changed: work on it begins if it is or was tiered. `known_local`: it was not tiered
// until now, so that an empty one has no records in the store.
void tier_open(struct log *l, bool known_local);
void tier_close(struct log *l); // before log_destroy
// It is or was tiered: its log start moves only by the functions here.
bool tier_is_on(const struct log *l);
// Whether it leads, in its present epoch.
void tier_lead(struct log *l, bool leads);
// False: a leader must serve nobody until the store has said what came before (T11).
bool tier_is_ready(const struct log *l);
// Tiering has stopped with an alert, because the store may have another history (T13, T21, T22).
bool tier_needs_operator(const struct log *l);
// False: its epochs below the local start are lost, and not back from the store yet (T5).
bool tier_has_epochs(const struct log *l);
// Whether followers get its remote records too, instead of beginning at its local start: once uploads are disabled, the operator
// may be about to give up the store (T18).
bool tier_serves_followers(const struct log *l);
// It was restored from the store without --take-over.
bool tier_refuses_producers(const struct log *l);

struct tier_extent {
    int64_t end;    // the tiered end; -1: it has no remote records, or they are not listed
    uint64_t bytes; // of the records up to there, as of the last look
    bool listed;
};
struct tier_extent tier_get_extent(const struct log *l);

// Fiber. DeleteRecords: moves the log start to `offset`, at most the high watermark. Results as of log_start_fenced.
int tier_move_start(struct log *l, int64_t offset, uint64_t until);

// ---- a follower -------------------------------------------------------------------------------------------------------------
// In place of log_follow_start.
void tier_follow_start(struct log *l, int64_t offset);
// Its leader has the same log so far.
void tier_confirm(struct log *l);
// Fiber. What the log is to know when it begins at `end`, its leader's tiered end, whose last record has `epoch`. The log may be closed
// meanwhile. 0, and the caller frees `out`; -ENOENT: the store has no such object; -ECANCELED; another -errno. The cause is logged.
int tier_load_history(struct log *l, int64_t log_start, int64_t end, int32_t epoch, struct log_history *out);
void tier_history_free(struct log_history *h);

// ---- reading ----------------------------------------------------------------------------------------------------------------
enum tier_read {
    TIER_READ_DONE,    // `rd` has the result; -EIO: the store failed, or lacks the records
    TIER_READ_PENDING, // nothing now; tier_owner.changed follows
    TIER_READ_LOCAL,   // compaction left no remote record from there on: rd->offset is now the local start
};
// Of an offset in [log start, local start). `aborted`, unless NULL, gets what a read_committed reader must know, on malloc.
enum tier_read tier_read(struct log *l, struct log_read *rd, struct aborted_txn **aborted,
                         uint32_t *aborted_n);
// Copies up to *n bytes that tier_read has returned, from the same object, and sets *n. It changes span->near. 0; -EAGAIN: they are
// being downloaded, or the store fails; -ESTALE: the log no longer has them in that object.
int tier_reread(struct log *l, struct log_span *span, uint8_t *to, uint32_t *n);
// How often a download of the log has ended.
uint32_t tier_arrivals(const struct log *l);
// A time that the record at a remote offset is not newer than, as log_time_of. 0, or -ENOENT: it is not listed.
int tier_time_of(struct log *l, int64_t offset, int64_t *timestamp);

// A search by time among the remote records.
struct tier_lookup;
enum { TIER_NEWEST = -1 };
struct tier_found {
    int64_t offset, timestamp;
    int64_t searched; // the records below this offset
};
// For the first record at or after `timestamp`, or the first of the newest. NULL: too many are under way.
struct tier_lookup *tier_lookup_begin(struct log *l, int64_t timestamp);
// Fiber. Waits for it until `until` (monotonic ns), and frees it; the log may be gone. 0; -ENOENT, with out->searched; -ETIMEDOUT;
// -ECANCELED; another -errno.
int tier_lookup_end(struct tier_lookup *x, uint64_t until, struct tier_found *out);

#endif
