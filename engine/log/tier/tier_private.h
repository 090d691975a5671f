// These are the structures of tiered storage; see tier.h.
//
// A request to the store may take any time, so a fiber holds nothing of the log across one (T15). It holds a reference to the log's
// struct tier, and looks afterwards whether the log is still there and has not been truncated: tier_alive and tier_same.
#ifndef SLUICE_ENGINE_LOG_TIER_TIER_PRIVATE_H
#define SLUICE_ENGINE_LOG_TIER_TIER_PRIVATE_H

#include "engine/base/must.h"
#include "engine/bucket/bucket.h"
#include "engine/log/format/tier_footer.h"
#include "engine/log/log_private.h"
#include "engine/log/tier/chain.h"
#include "engine/log/tier/tier.h"
#include "engine/log/tier_holds.h"

// Each kind has its own workers, so that none waits behind a store that hangs, or behind uploads.
enum tier_work {
    TIER_LOCAL,  // sluice.tier and the log start
    TIER_URGENT, // what the log cannot be served without
    TIER_REMOTE, // listings, uploads, and removing local segments
    TIER_SWEEP,  // marks and deletions, which a store may refuse while it takes uploads
    TIER_WORKS,
};
struct tier_job {
    struct list_node node;
    struct tier *t;
    bool running, again;
    struct timer retry;
    uint32_t failures; // in a row
};
struct tier_queue {
    struct tier_env *env;
    struct list_node jobs;
    uint32_t workers;
};

struct tier_env {
    struct log_env *logs;
    struct reactor *r;
    struct tier_host *host;
    const struct tier_owner *owner;
    struct bucket_port *port; // NULL without a store
    struct list_node tiers;
    struct tier_queue queues[TIER_WORKS];
    struct timer round;
    uint32_t fibers;
    bool started, stopping, in_round;
    // download.c
    struct list_node chunks, starved,
        indexes; // the least recently used first; in order of arrival; as the chunks
    uint64_t chunk_bytes, index_bytes;
    struct ready admission;
    uint32_t reads, lookups; // fibers
    uint32_t readers;        // logs that have chunks
    struct timer aging;
};

// The last of so many requests that failed. Who has waited behind one takes its result, and does not wait for the store once more.
struct shared_failure {
    uint32_t count;
    int rc;
};

struct listed_mark {
    struct tier_mark is;
    uint64_t seen_at;
    bool swept;
};

// trust.c
struct trust {
    // As of `cuts` truncations: the END of the last object that had the log's records, and the one up to which all had.
    int64_t matched, compared;
    uint32_t cuts;
    int64_t inherited;          // the objects that end after this were not in the store at the first listing
    struct tier_object foreign; // it fits, and has other records
    // While it is halted: the last listed object that only its epoch excludes, and the last such one that was compared.
    struct tier_object ignored, tried;
    bool has_all_marks; // the last listing left none out
    bool marks_checked; // the store had none of another history, so later ones are this cluster's
    bool mark_reported;
};

// hold.c
struct hold_state {
    bool looked_up; // whether it had a hold when it was opened
    bool held;
    int32_t epoch;       // that it has reported; INT32_MIN: none yet
    bool unseen;         // it is from the broker's start, and has yet to look at the store
    bool awaited;        // it is counted for that
    uint64_t give_up_at; // ns. It cannot look although the store responds; 0: that is not so
};

enum tier_gauge { TIER_LAG, TIER_DELAYED, TIER_BYTES, TIER_HALTED, TIER_GAUGES };

struct tier {
    struct tier_env *env;
    struct log *log; // NULL once it is closed
    struct list_node node;
    uint32_t refs;
    struct tier_job jobs[TIER_WORKS];
    bool
        shares_log; // other brokers may write its objects, so sluice.tier cannot have all their epochs (T13, T21)
    bool leads;
    int32_t led_epoch;
    int64_t leader_start;  // of a follower: what its log start is to be
    uint32_t start_cuts;   // as of so many truncations
    bool confirmed;        // an empty log is known to have no records in the store,
    uint32_t confirm_cuts; // as of so many
    bool joining;          // it begins after the store's records just now
    int64_t gap_end;       // behind the filler that it has appended for that; 0: none
    bool trim_due;         // local retention lets a segment go
    int64_t lag_reached;   // the segments below this offset have waited long enough for their upload
    int64_t expire_to;     // what the leader has decided in this round; 0: nothing
    uint32_t decided_at;   // `changes` then
    uint32_t changes;      // of settings and role
    // expire.c: the active segment that was last seen with records, and since when it has had some (wall clock)
    int64_t filling_base, filling_since_ms;
    // where the segments end that local retention lets go, and the rounds since that changed
    int64_t unwanted_end;
    uint32_t unwanted_rounds;
    uint64_t remind_at; // of remote records that switching off has kept
    // sweep.c
    bool deletions_fail; // the store refused the last one
    uint64_t marked_at;
    // epochs.c
    bool epochs_checked;   // against the local batches
    int32_t recheck_epoch; // that counts until the log reaches this leader epoch, which a batch had
    // list.c
    struct fiber_mutex listing;
    struct shared_failure list_failure;
    struct tier_object *objects; // by END; those of another history (T13) are left out
    struct listed_mark *marks;
    uint32_t objects_n, marks_n;
    uint64_t listings, last_listing; // begun; the number of the last one that succeeded
    int64_t last_from;               // where that began
    bool listed;                     // from the beginning, since it leads
    bool surveyed;                   // from the beginning, in any role
    bool recovered;                  // the last tier_recover has succeeded
    bool two_histories;              // either could supply its lost epochs
    bool halted;
    bool store_in_use; // it was seen to have names of this cluster
    uint64_t relist_at, relist_ns;
    struct trust trust;
    struct hold_state hold;
    // download.c
    struct list_node chunks, indexes;
    struct fiber_mutex indexing;
    struct shared_failure index_failure;
    uint32_t chunks_n, arrivals;
    uint64_t next_hole_report;
    uint64_t remote_bytes;
    uint64_t reported[TIER_GAUGES];
    char name[]; // TOPIC-N, a NUL, and the prefix of its keys
};

static inline struct tier *tier_of(const struct log *l)
{
    return l->tier ? l->tier->work : NULL;
}
static inline const char *tier_prefix(const struct tier *t)
{
    return t->name + strlen(t->name) + 1;
}
static inline bool tier_alive(const struct tier *t)
{
    return t->log && !gate_is_closed(&t->log->gate) && !t->env->stopping && !t->log->env->failed;
}
// `cuts`: tier_cuts from before.
static inline bool tier_same(const struct tier *t, uint32_t cuts)
{
    return tier_alive(t) && !gate_is_taken(&t->log->gate) && t->log->tier->cuts == cuts;
}
static inline uint32_t tier_cuts(const struct tier *t)
{
    return t->log->tier->cuts;
}
// Valid until the next suspension.
static inline struct chain tier_chain(const struct tier *t)
{
    return (struct chain){t->objects, t->objects_n, &t->log->epochs, t->log->appended.offset};
}
static inline int64_t tier_end(const struct tier *t)
{
    struct chain c = tier_chain(t);
    return chain_end(&c, log_local_start(t->log), INT64_MAX);
}

// Functions with a struct tier are fibers unless they say otherwise. They return 0; -ECANCELED when the log was closed or truncated, or
// the shard stops; or another -errno, whose cause they have logged.

// epochs.c
// Once for each open log: makes its epochs from the local start on those of its batches, unless these are damaged. Batches that are ahead
// of its leader epoch are read again when it has reached theirs.
int tier_check_epochs(struct tier *t);
bool tier_batches_checked(const struct tier *t); // no suspension; tier_check_epochs has nothing to do
// No suspension. Makes its epochs below the local start those of a footer.
int tier_replace_epochs(struct tier *t, const struct epoch_cache *footer);
bool tier_doubts_epochs(const struct tier *t); // no suspension; tier_has_misfits below the local start
// No suspension. Whether objects of committed records in [from, upto) do not fit, and leave a gap there.
bool tier_has_misfits(const struct tier *t, int64_t from, int64_t upto);

// work.c; no suspension
void tier_ref(struct tier *t);
void tier_unref(struct tier *t);
void tier_spawn(struct tier_env *env, fiber_fn fn, void *arg); // which ends with tier_fiber_ends
void tier_fiber_ends(struct tier_env *env);
void tier_queue(struct tier *t, enum tier_work work);
void tier_changed(struct tier *t);
// A request that failed may still take effect: the partition is listed soon, and at doubling intervals.
void tier_expect_late(struct tier *t);
// Logs that `what` failed, unless `rc` is 0 or -ECANCELED, and returns rc. `why` NULL: the text of `rc`.
int tier_failed(const struct tier *t, int rc, const char *what, const char *why);

// access.c
// Enters the log's gate and takes its life_lock. False: it is closed, or was truncated since `cuts`.
bool tier_lock(struct tier *t, uint32_t cuts);
void tier_unlock(struct log *l);
// Holds life_lock. As tier_state_write and log_ensure_snapshot, but on a full disk with space from the directory's ballast: they stand
// before the removal of local segments, which is what frees the disk.
int tier_write_state(struct log *l, struct tier_file next);
int tier_ensure_snapshot(struct log *l, int64_t offset);
// No suspension. Has the log's batches from `offset` on checked and repaired if `rc` is -EBADMSG. Logs as tier_failed.
int tier_local_failed(struct tier *t, int rc, int64_t offset, const char *what);
void tier_object_key(const struct tier *t, const struct tier_object *o, char out[BUCKET_KEY_MAX]);
// Waits until the broker's rate allows so many more bytes.
void tier_pace(struct tier *t, enum tier_direction d, uint64_t bytes);
// -ENOENT and -EBADMSG: the object is missing, or damaged.
int tier_get(struct tier *t, const struct tier_object *o, uint32_t pos, void *dst, uint32_t n);
int tier_get_footer(struct tier *t, const struct tier_object *o, struct tier_footer *out);
// Counts a missing or damaged object. True: it is time to log one. Each partition has its own turn, so that every one is named.
bool tier_count_hole(struct tier *t);
int tier_damaged(struct tier *t, const struct tier_object *o, const char *how); // logs; -EBADMSG

// list.c
// Lists the objects that end at `from` or behind it, and the marks; a listing that begins later and covers that will do. Marks move
// the log start.
int tier_list(struct tier *t, int64_t from);
// Whether it may write to the store now, and the epoch is noted (T13). -EPERM: no.
int tier_begin_write(struct tier *t);
int tier_follow_marks(struct tier *t); // moves the log start as far as listed marks reach
int tier_resume(struct tier *t);       // ends a halt, and lists again

// compare.c
// Compares the object's last block, or all that have local records, with the log. 1: they have different records.
int tier_compare(struct tier *t, const struct tier_object *o, bool whole);

// trust.c; only the first three suspend
int tier_match(struct tier *t);        // if tier_match_is_due
int tier_compare_next(struct tier *t); // raises tier_compared_end. -EPERM: an object has other records
int tier_check_marks(struct tier *t);  // TIER_LOCAL
bool tier_match_is_due(const struct tier *t);
void tier_note_matched(struct tier *t, int64_t end);
// Fitting objects count as uploaded up to the first offset, and may replace local segments up to the second (T21).
int64_t tier_matched_end(const struct tier *t);
int64_t tier_compared_end(const struct tier *t);
// The offset below which the mark expires this log's records (T22).
int64_t tier_mark_reach(const struct tier *t, const struct tier_mark *m);
bool tier_has_unchecked_epochs(
    const struct tier *t);                  // it has records that no mark may expire after a restart
bool tier_may_write(const struct tier *t);  // it leads, and knows the store to have its history alone
bool tier_is_stopped(const struct tier *t); // an operator is needed
// Whether the store is seen to have another history, and then the epoch above which its names lie.
bool tier_shows_other_history(const struct tier *t, int32_t *epoch);
bool tier_shows_own_history(const struct tier *t); // it has looked, and doubts nothing

// hold.c; no suspension
void tier_update_hold(struct tier *t); // after anything that may change what it knows of the store
void tier_leave_hold(struct tier *t);  // before its log is closed
// hold.c; a fiber, after remote work has failed
void tier_limit_wait(struct tier *t);

// start.c
int tier_advance(struct tier *t, uint32_t cuts, int64_t offset, uint64_t until); // of the log start
// Holds life_lock. The local start moves to `offset`, and the segments below go.
int tier_remove_local(struct log *l, int64_t offset, uint64_t until);
int tier_settle(struct tier *t);  // TIER_LOCAL
int tier_recover(struct tier *t); // after a whole listing: what a lost file or lost epochs had
// No suspension. Whether it lacks epochs that footers may still supply. Meanwhile any object of epoch 0 would seem to fit.
bool tier_awaits_epochs(const struct tier *t);

// expire.c
int tier_decide(struct tier *t);   // sets expire_to, trim_due and lag_reached, and rolls an idle segment
void tier_measure(struct tier *t); // no suspension: remote_bytes and the gauges
int tier_trim(struct tier *t);

// delay.c
void tier_check_delay(struct tier *t); // holds life_lock; sets lag_reached
int64_t
tier_delayed_from(const struct tier *t); // no suspension; segments from this offset on are not due for upload

// upload.c. 1: an object was uploaded, or it is to be tried again at once.
int tier_upload(struct tier *t);
bool tier_upload_is_due(const struct tier *t); // no suspension

// sweep.c
bool tier_sweep_is_due(const struct tier *t); // no suspension
void tier_sweep_again(struct tier *t);        // no suspension; under the marks that cover a listed name
int tier_sweep(struct tier *t);

// join.c
bool tier_join_is_due(const struct tier *t); // no suspension
int tier_join(struct tier *t);
int tier_forget_gap(struct tier *t); // TIER_LOCAL: a follower that has its leader's records leaves none

// download.c; no suspension
enum chunk_state { CHUNK_PLANNED, CHUNK_LOADING, CHUNK_READY, CHUNK_FAILED };
// Whole blocks of one object, of one GET.
struct chunk {
    struct extent ext; // one reference is the log's
    struct tier_env *env;
    struct tier *t;     // NULL once it is dropped
    struct tier *owner; // of which its fiber has a reference
    struct list_node of_log, by_use, starving;
    struct fiber *fiber; // until it is ready, or has failed
    enum chunk_state state;
    uint32_t cuts;
    int64_t first, end;       // its offsets; while it is planned, only the one that was asked for
    uint32_t want;            // bytes that it should have
    uint64_t run;             // bytes that its reader has had in sequence before it
    uint64_t ahead;           // bytes to read ahead from its beginning on
    struct tier_footer index; // its blocks, from position 0, and the aborted transactions among them
    uint64_t ready_at, used_at;
    bool served;   // to its end, or its failure was reported
    bool admitted; // its memory is granted
};
void download_init(struct tier_env *env);
void download_drop_all(struct tier *t);
void download_destroy(struct tier_env *env);
// The chunk with `offset`, which is begun if there is none. NULL: there are too many.
struct chunk *download_chunk(struct tier *t, int64_t offset);
void download_used(struct chunk *c, bool to_end);
struct chunk *download_find(struct tier *t, int64_t offset); // the same, but begins none
// A consumer reads it: what follows is read ahead, the further the longer it has read in sequence.
void download_reader_at(struct chunk *c);

// index.c
// The fitting object with `offset`, after a new listing if need be. -ENOENT: a hole (T9); -ERANGE: the offset is not remote any more.
int tier_locate(struct tier *t, int64_t offset, bool relist, struct tier_object *out);
// The blocks and aborted transactions of an object, valid until the next suspension.
int tier_get_index(struct tier *t, const struct tier_object *o, const struct tier_footer **out);
// No suspension.
void index_drop_all(struct tier *t);
void index_age(struct tier_env *env, uint64_t unused_since);

#endif
