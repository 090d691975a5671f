// The storage service's own structures; see shard.h.
#ifndef SLUICE_ENGINE_SHARD_SHARD_PRIVATE_H
#define SLUICE_ENGINE_SHARD_SHARD_PRIVATE_H

#include "engine/base/log.h"
#include "engine/shard/replication/replica_private.h"
#include "engine/base/table.h"
#include "engine/batch/convert.h"
#include "engine/batch/lane.h"
#include "engine/io/reserve.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/segment/growth.h"
#include "engine/log/segment/trash.h"
#include "engine/log/tier/tier.h"
#include "engine/shard/replication/catch_up.h"
#include "engine/shard/background/checkpoint_pace.h"
#include "engine/shard/health/health.h"
#include "engine/shard/background/move.h"
#include "engine/shard/producers.h"
#include "engine/shard/refusals.h"
#include "engine/shard/shard.h"

#define METADATA_TOPIC "__cluster_metadata" // a standalone broker's shard has its log

struct part_key {
    struct sl_uuid topic_id;
    int32_t partition;
};

// Why the appends of a partition are held.
enum hold {
    HOLD_NONE,
    HOLD_ROOM,    // log_make_room is under way
    HOLD_JOURNAL, // the disk is behind; part.backpressure says with what
    HOLD_SLICE,   // the first one is validated or converted in slices, or waits for its turn at that
    HOLD_UNDO,    // a move was undone, and a start would not know that yet
    HOLDS
};

enum backpressure {
    BACKPRESSURE_NONE,
    BACKPRESSURE_JOURNAL,   // it has no room
    BACKPRESSURE_WRITEBACK, // it is behind the journal
    BACKPRESSURE_RING,      // the cache ring has no room
    BACKPRESSURE_DEFERRED,  // write caching has too many bytes that are not durable
    BACKPRESSURE_GROWTH,    // the batch is large, and other pools have the memory for that
};

// cleaner.c. Times are monotonic ns.
struct part_cleaning {
    uint64_t due_since,
        due_bytes; // when it was first found in need of a round, and its dirty bytes then; 0: it is not
    uint64_t dirty_bytes;     // when it was last looked at
    uint64_t tried_at;        // when a round last ended early; 0: the last one did not
    uint32_t oversized_limit; // that round met a record above this max_record_bytes
    uint32_t cancelled;       // rounds that gave way since the last progress
    bool failed;              // an error ended it, or too many gave way
    bool running;
};

// A partition of this shard. Freed at the end of a turn when closed and nothing refers to it.
struct part {
    struct part_key key;
    UT_hash_handle hh;
    struct shard *s;
    struct log *log;
    struct replica *replica;   // NULL on a standalone broker
    uint32_t readers;          // reads and moves of the log start that are suspended: a cut waits for them
    int64_t journal_end;       // the journal is durable up to this offset, if anything was appended
    int64_t replicated;        // the lowest end of the other replicas in sync; INT64_MAX: there are none
    uint64_t hidden;           // at least the bytes that the high watermark has yet to pass
    uint64_t hidden_older;     // those of them that lie below
    int64_t hidden_mark;       // this offset
    struct unstable *unstable; // unstable.h
    uint64_t marker_skipped;   // when it last acknowledged a marker without writing it, as a mirror; 0: never
    uint32_t refs;             // in-flight appends, reads, fibers
    bool closing;              // being deleted: new requests find nothing
    bool crowded;              // it has refused a new producer (producer_limit.h)
    bool uses_growth;          // its next batch was admitted to shard.growth
    bool retaining;            // a sweep of retention is at it
    bool uncleanable;          // compaction gave it up
    struct part_cleaning cleaning;
    struct move *move; // to another log directory; NULL: it stays
    bool settled; // it is frozen, and its files are whole and synced, so a checkpoint only has to describe it
    bool marked;  // shard_note_marked
    struct shard_use use;
    struct part_refusal refusal;
    struct refusals *refusals;      // producers that have to come again
    struct sequence_gap *gaps;      // sequence_gaps.h
    int64_t caching_until;          // the log's end when write.caching was last known to be on
    int64_t txn_gaps_until;         // the leader epoch after the last one that refused a transaction
    uint64_t first_batches_until;   // append_expect_first_batches
    struct damage *damage;          // NULL: none was suspected
    enum hold hold;                 // only part_hold and part_resume write it
    enum backpressure backpressure; // the cause of HOLD_JOURNAL
    struct list_node hold_node;    // on shard->holds[hold]; with HOLD_SLICE in a lane's queue, until its turn
    uint64_t room_since;           // with HOLD_ROOM: when the oldest append that is held came to wait
    struct list_node held;         // struct shard_append_part, in arrival order
    struct list_node waiting;      // struct shard_append_part appended and not yet durable, in order
    struct list_node replicating;  // those that are durable, and wait for the high watermark (acks.c)
    struct list_node lagging_node; // on shard->lagging while there are any
    struct list_node watches;      // struct watch_node
};

// One append on its way to the disk: the log's end once group `sequence` is durable.
struct inflight {
    uint64_t sequence;
    struct part *part;
    int64_t end_offset;
    uint64_t since; // when it was appended
};

// A lane (lane.h): one record walk, or conversion, that goes on over several turns. Only the large lane walks.
struct slice {
    struct shard *s;
    struct ready work;
    struct list_node queue; // parts with HOLD_SLICE that wait for this lane
    struct part *part;      // NULL: free
    bool walking;           // the validator was begun
    bool converting;        // the converter was; a short conversion uses the small lane's between two turns
    struct validator v;
    struct validate_rules rules;
    struct validate_result out;
    struct decompress_ctx ctx;
    struct converter converter;
    struct convert_ctx convert;
};

struct watch;
struct watch_node {
    struct list_node node; // on the part, if it is there
    struct part *part;     // that one, while `node` is linked
    struct watch *w;
    int64_t offset; // of the fetch
    int64_t room;   // bytes that may still come before the partition's limit leaves some out
    bool news;      // something happened to it since it was last read
};
struct watch_key {
    uint64_t key;
    uint64_t from;
};
enum watch_state {
    WATCH_IDLE,    // it only tracks changes, and does not count as a waiting fetch
    WATCH_WAITS,   // for enough bytes
    WATCH_FIRED,   // on the fired list
    WATCH_READING, // on no list
    WATCH_READ,    // on the fired list, with its results
    WATCH_DROPPED, // nobody wants it any more, and it is still being read
};
struct watch {
    struct watch_key id;
    UT_hash_handle hh;
    enum watch_state state;
    int64_t need;          // bytes still to come
    struct shard_fetch *f; // push: the request, then its results; NULL without
    bool follower;         // it waits for the appended end, not for the high watermark
    bool read_committed;   // it waits for the last stable offset
    bool all;              // every part is to be read, not only those with news
    bool bare;             // it only sends a notice, since it waits behind a response and was not resumed
    bool delays;           // its reader is being delayed
    uint32_t *changes;     // its counter in the row
    uint32_t n;
    struct watch_track *track; // watch_track.c; NULL: it ends with its last notice. Else `f` is never NULL
    struct list_node fired_node;
    struct watch_node nodes[]; // one for each part of the fetch
};
// What one reactor is owed: fired watches; two messages in flight, so that the first one's acknowledgement need not wake us.
struct fired_box {
    struct shard_fired out[2];
    bool in_flight[2];
    struct list_node fired; // struct watch
    struct shard_changes changed;
};

// A shard's part in finding out how its directory is.
struct disk_watch {
    struct health *health; // NULL: nobody asks
    struct timer tick;
    uint64_t ticked_at, progress_at; // the last tick, and what dir_health said then
    bool busy;                       // writes were outstanding then
    uint64_t stuck_ns;               // and for so long none has completed
    uint64_t no_space_at;            // as in dir_health, for this shard alone
};

// writeback.c
struct writeback_account {
    int64_t credit;   // bytes
    uint64_t writing; // bytes that were paid for and are under way
};
struct writeback {
    struct writeback_account oldest, ripe;
    uint64_t journal_bytes; // for which credit was given
    uint64_t direct_bytes;  // the same, when records last went direct; 0: never
    uint64_t aged_at;       // when a log was last taken
    uint64_t retry_at;      // after a shortage
    uint32_t workers;
    uint32_t left;      // logs that may be taken before the next look
    bool starting;      // a worker has not run yet
    bool holds_appends; // some partitions have HOLD_JOURNAL for its sake
};

// The shards of one reactor, one for each log directory. The row is the service: it receives all messages, and has all state that
// is not one directory's. Its first shard, the front, owns it, and counts the fibers of requests that span directories.
struct shard_row {
    struct service svc;
    struct shard *shards[SHARD_DIRS_MAX];
    uint32_t n;
    uint32_t stopping;         // shards that have yet to stop
    struct fiber_mutex manage; // one creation, deletion, or start of a move at a time
    bool deleting;             // partitions are being deleted
    uint64_t refusals_due;     // the next refused_writes_review; 0: no partition refuses
    uint64_t unopened_until;   // and until when `unopened` counts
    struct refused_writes unopened;
    // In a cluster
    struct replica_owner *owner;
    struct list_node proposals; // struct replica
    struct slow_watch *slow;    // slow_replicas.c; NULL until a leader needs it
    uint64_t joins;             // how often a follower began to join its leader's remote log
    // move.c
    struct list_node moves;       // struct move
    bool moving;                  // their fiber runs
    uint32_t movers;              // all fibers of that file
    struct fetch_cursor *cursors; // hash (fetch_cursor.h)
    // watch.c
    struct watch *watches; // hash
    uint32_t watches_n;
    struct fired_box fired[REACTOR_MAX];
    uint32_t changes[4096]; // by a hash of a watch's key; net services read them (shard_fetch_is_current)
    // fetch.c
    uint64_t paced_until;   // when the small responses so far would have left at the highest rate
    uint64_t delayed_until; // when the consumers that are being delayed come back
};

// The partitions of one log directory on one reactor.
struct shard {
    struct reactor *r;
    struct shard_row *row;
    uint64_t naps_from; // until then every append wakes the reactor
    struct shard_config cfg;
    struct store *store;
    struct log_env env;
    uint64_t max_batch;   // bytes of a batch that can be appended at all
    uint64_t big_batch;   // and without making the journal grow
    struct growth growth; // of the tail pool
    struct journal *journal;
    uint64_t written_ns, durable_ns; // of the last durable group: when its write began, and ended
    void (*ready)(void *arg, int err);
    void *ready_arg;
    struct part *parts;        // hash
    struct inflight *inflight; // ring
    uint32_t inflight_head, inflight_n, inflight_cap;
    struct list_node lagging; // parts with appends that wait for other replicas
    struct timer overdue;     // when the next of these has waited for too long: overdue_at, 0: not set
    uint64_t overdue_at;
    struct list_node holds[HOLDS]; // parts by their hold, in order
    uint64_t journal_waits_since;
    bool journal_stays_full;  // appends have waited for it in vain, and none has found room since
    struct list_node trims;   // DeleteRecords requests that wait for a fiber (upkeep.c)
    uint32_t trimmers;        // fibers that serve them
    struct list_node resends; // batches whose originals are to be searched for (resends.c)
    uint32_t searchers;       // fibers that do so
    uint64_t pinned_tail, pinned_cold, pinned_remote; // bytes of extents that responses hold (pins.h)
    uint64_t converted_bytes;                         // in memory
    uint64_t converted_large;                         // the part of those in large batches
    struct slice lanes[LANE_COUNT];
    struct decompress_ctx ctx;
    struct timer background, expiry, retention, trash, decay, memory_check;
    struct disk_watch disk;
    struct timer space;         // upkeep_watch_space
    bool follower_is_full;      // one has asked for a log start since retention last began
    struct damage_watch damage; // of the front one, for its row
    struct {                    // caching.c
        bool stale, writing;
        uint32_t written; // how many the file has; UINT32_MAX: unknown
    } flags;
    struct {                 // kept_files.c
        uint64_t reported;   // bytes, in the metric
        uint64_t counted_at; // ns
        uint32_t settling;   // ticks until the free space shows the last removal
        bool recount;
    } kept;
    struct {                 // reused_files.c
        uint64_t old_bytes;  // its part of disk.reused_bytes
        uint64_t could_free; // bytes, on the whole disk, when space became short
        // reuse_ballast.c
        struct reserve ballast; // its file
        uint64_t grow_at;       // it is neither made nor grown earlier, monotonic ns
        bool grows;             // by a fiber of the tick
    } reused;
    struct { // producer_limit.c
        struct timer tick;
        uint64_t not_before; // monotonic ns
        uint64_t demand;     // the budget's, when this shard last made room or had enough
        uint32_t ticks;
        bool running;
        bool by_timestamps; // the last eviction let them decide
    } eviction;
    struct refused_ids *refused_ids; // producer_limit.c
    struct scrubber *scrubber;       // NULL: it has none
    struct cleaner *cleaner;
    uint32_t retaining;                 // sweeps of retention under way
    bool emptying;                      // the fiber of the trash runs
    bool expires_reused, cleans_strays; // and those of reused_files.c
    struct writeback writeback;
    struct catch_up catch_up;
    struct checkpoint_pace pace;
    bool checkpointing, stopping;
    bool closing_in_bulk;
    struct move_host *move_host;
    // From this generation on the journal has the entry of a log that a checkpoint would lack; 0: none.
    uint64_t move_holds;
    struct producer_file *producer_file; // NULL: its checkpoints hold the producers themselves
    uint64_t checkpoint_through;         // the last group that the checkpoint under way frees
    uint32_t fibers;                     // background fibers alive
    int stop_error;
};

static inline struct shard *shard_front(const struct shard *s)
{
    return s->row->shards[0];
}

static inline struct replica_owner *part_owner(const struct part *p)
{
    return p->s->row->owner;
}

// It is about to change its shard: appends are held, reads get nothing, and fibers wait.
static inline bool part_is_frozen(const struct part *p)
{
    return log_is_claimed(p->log, LOG_OP_MOVE);
}

// A fiber truncates its log or is about to, whatever the role has become. A replica serves nothing and cannot lead meanwhile.
static inline bool part_truncates(const struct part *p)
{
    return log_is_claimed(p->log, LOG_OP_TRUNCATE);
}

// Fibers wait on this for any state of the partition; see log_env.changed.
static inline struct fiber_cond *part_changed(const struct part *p)
{
    return &p->s->env.changed;
}

// In any shard of the row.
struct part *shard_find(struct shard *s, const struct sl_uuid *topic_id, int32_t partition);
// Fiber. The same, when it is not frozen.
struct part *shard_find_thawed(struct shard *s, const struct sl_uuid *topic_id, int32_t partition);
// The shard of the row for that log directory; NULL: it could not be opened.
struct shard *shard_of_dir(const struct shard_row *row, uint32_t dir);
struct part *shard_add_part(struct shard *s, struct log *l);
void shard_part_unref(struct part *p);
void part_read_ends(struct part *p); // gives up one of `readers` and one of `refs`
void shard_reply(struct shard *s, struct asker who, uint16_t op, void *req);
// 0, or the error for a request that names `current` as the leader epoch it knows (-1: not checked).
// Only a leader serves, or with `any_replica` a follower too. `p` may be NULL.
int16_t shard_check_serves(const struct shard *s, const struct part *p, int32_t current, bool any_replica);
// The same for DeleteRecords. A tiered log need not be ready: that is the way past an object that it waits for in vain. A suspended
// broker refuses it also for a partition that it lets clients read.
int16_t shard_check_role(const struct shard *s, const struct part *p, int32_t current, bool any_replica);

// append_prefetch.c
// Before part `i` of the request is appended; `a->from` is set.
void append_prefetch(struct shard *s, const struct shard_append *a, uint32_t i);

// append.c
void append_handle(struct shard *s, struct asker from, struct shard_append *a);
// A partition has one hold at a time. While it is frozen its appends wait as well, with or without one.
void part_hold(struct part *p, enum hold why);
// Ends the hold if `why` is its reason. The caller goes on with append_resume or append_fail_all.
void part_resume(struct part *p, enum hold why);
void append_resume(struct part *p); // tries the held appends again
void append_fail_all(struct part *p, int16_t error);
void append_finish(struct shard *s, struct shard_append_part *ap, int16_t error, const char *why);
// It was appended, and may or may not stay: its sender asks again.
void append_unsure(struct shard *s, struct shard_append_part *ap, int16_t error);
// It is in the log already: the response waits until the original is where its acks want it.
void append_duplicate(struct part *p, struct shard_append_part *ap,
                      const struct producer_duplicate *original);
// Only without a hold. False: the partition is held or frozen, until append_resume or append_fail_all.
bool append_room(struct part *p, uint32_t bytes, int64_t max_timestamp);
// It has refused batches until now. For a moment a producer that the log does not know has to begin at sequence 0: the log would
// take any, and the first batch would come after the second.
void append_expect_first_batches(struct part *p);
void append_on_room(void *ctx);
void append_init(struct shard *s);
void append_destroy(struct shard *s);
void append_change_shard(struct part *p, struct shard *to); // before p->s changes
bool append_is_marker(const struct shard_append_part *ap);
// append_at.c
enum append_step { APPEND_GOES_ON, APPEND_HELD, APPEND_ANSWERED };
// Checks the condition, and what a mirror does not take. False: the append has its response.
bool append_at_admit(struct part *p, struct shard_append_part *ap);
// Covers the offsets between the log's end and `b`, a validated batch for a mirror.
enum append_step append_at_bridge(struct part *p, struct shard_append_part *ap, const struct batch_info *b);
// All of an append without a batch; never APPEND_GOES_ON.
enum append_step append_at_skip(struct part *p, struct shard_append_part *ap);
void append_at_reached(struct part *p, struct shard_append_part *ap); // it has moved the log's end
// resends.c
// Of a batch that is out of sequence. True: it lies behind the batches that the producer state lists, and gets its response there.
bool resends_take(struct part *p, struct shard_append_part *ap, const uint8_t *batch,
                  const struct batch_info *b);
// acks.c
// For how long appends need not wake the reactor (reactor_nap): they would only join a group that cannot start yet.
uint64_t acks_nap_ns(const struct shard *s);
void acks_init(struct shard *s);
void acks_stop(struct shard *s);
// The group that carries an append is on its way to the disk.
void acks_push(struct shard *s, struct part *p, const struct log_append *la);
// Answers an append, now or when everything below `offset` is where its acks want it. `cached`: without the disk.
void acks_wait(struct part *p, struct shard_append_part *ap, int64_t offset);
void acks_on_ring_written(void *ctx, struct ring_stream *stream, uint64_t bytes);
void acks_on_durable(void *ctx, uint64_t sequence);
void acks_on_flushed(void *ctx, struct log *l, int64_t end_offset, uint64_t sequence);
void acks_on_direct_done(void *ctx, struct log *l);
void acks_forget(struct shard *s);                 // the journal failed: nothing in flight becomes durable
void acks_fail_all(struct part *p, int16_t error); // that are durable and wait for other replicas
// The other replicas in sync have everything below `end`; INT64_MAX: there are none, as at the start.
void acks_replicated(struct part *p, int64_t end);
void acks_change_shard(struct part *p); // after p->s has changed
// fetch.c
void fetch_handle(struct shard *s, struct asker from, struct shard_fetch *f);
void fetch_release(struct shard *s, struct shard_pins *pins);
void fetch_watched(struct shard *s, struct watch *w); // reads the parts with news; ends with watch_read_done
enum { FETCH_SMALL_BYTES = 32 << 10 };                // a response below this costs more than its bytes do
// watch.c
void watch_replace(struct shard *s, struct shard_fetch *f); // before the reply to a fetch with a key
void watch_read_done(struct shard *s, struct watch *w);
// Whether its reader has all that there is, and wants any byte that comes.
bool watch_may_resume(const struct shard_fetch *f);
void watch_drop(struct shard *s, uint32_t from, uint64_t key);
// The high watermark has passed at most `bytes`, and the last stable offset at most `stable_bytes`.
void watch_arrived(struct part *p, int64_t bytes, int64_t stable_bytes);
// Before a fetch with a track_key is read: adds the changed parts to those that it visits.
void watch_begin_request(struct shard *s, struct shard_fetch *f);
void watch_appended(struct part *p, int64_t bytes); // a leader's appended end moved
// As shard_find, for the part `fp` of the watch's request that `n` stands for.
static inline struct part *watch_part(struct shard *s, const struct watch_node *n,
                                      const struct shard_fetch_part *fp)
{
    return list_linked(&n->node) ? n->part : shard_find(s, &fp->topic_id, fp->partition);
}
void watch_fire_part(struct part *p);              // its state changed
void watch_on_stable_moved(struct log_home *home); // log_env.stable_moved
void watch_report_change(struct part *p, uint32_t reactor, int32_t session);
void watch_ack(struct shard *s, uint32_t from, struct shard_fired *f);
void watch_settle(struct shard *s, struct asker from, const struct spsc_msg *m);
bool watch_flush(struct shard *s);
void watch_destroy_all(struct shard *s);
// query.c
void query_offsets(struct shard *s, struct asker from, struct shard_offsets *q);
void query_times(struct shard *s, struct asker from, struct shard_times *q);
void query_epochs(struct shard *s, struct asker from, struct shard_epochs *q);
void query_describe(struct shard *s, struct asker from, struct shard_describe *q);
void query_producers(struct shard *s, struct asker from, struct shard_producers *q);
// tier.c
extern const struct tier_owner shard_tier_owner;
void part_configure(struct part *p, const struct log_config *cfg);
// False: where this epoch ended cannot be said before the remote store has been read (T5).
bool shard_knows_epoch(const struct part *p, int32_t epoch);
// move.c
void move_broadcast(struct shard_row *row); // in all its shards, after a change that concerns a move
void move_request(struct shard *front, struct asker from, struct shard_move *q);
void move_resume(
    struct shard *s); // Fiber. Goes on with the moves to its directory that the last run has begun
void move_cancel(
    struct part *p); // Fiber; holds the row's `manage`. Afterwards it has no move, and may have moved
void move_forget(struct part *p); // memory only
bool move_is_copying(const struct part *p);
struct shard_future move_describe(const struct part *p);
// manage.c
void manage_open(struct shard *front, struct asker from, struct shard_open *o);
void manage_config(struct shard *s, struct asker from, struct shard_open *o);
void manage_delete(struct shard *s, struct asker from, struct shard_delete *d);
// A pass over all partitions, several at a time.
struct sweep {
    bool checkpoint; // it does not wait for a settled partition
    struct shard *s;
    struct part_key *keys;
    uint32_t n, next;
    int (*fn)(struct sweep *w, struct part *p);
    struct sbuf *image;
    int rc; // the first error
    struct fiber_wait wait;
};
// Fiber. Runs fn over every partition; stops at the first error and returns it.
int shard_sweep(struct shard *s, int (*fn)(struct sweep *w, struct part *p), struct sbuf *image);
// Fiber. As bulk_enter, after it has synced what the shard's write-back has left unsynced.
bool shard_enter_bulk(struct shard *s, struct bulk *b, enum bulk_probing probing);
// The partition in this very shard, with a reference for shard_part_unref. NULL: it was deleted or has moved.
struct part *shard_take_part(struct shard *s, const struct part_key *key);
// Starts a fiber that counts as the shard's, or ends the process. `fn` calls shard_fiber_ends last.
void shard_spawn(struct shard *s, fiber_fn fn, void *arg);
void shard_fiber_ends(struct shard *s);
// Fiber. Sleeps for `ns`, or until the shard stops or fails.
void shard_pause(struct shard *s, uint64_t ns);
// upkeep.c
void upkeep_init(struct shard *s);
void upkeep_start_timers(struct shard *s);
void upkeep_stop(struct shard *s);        // no new work
void upkeep_trash_later(struct shard *s); // segments were removed: their files are to be unlinked in time
// Something may have become removable. If space is short, it then waits neither for the retention check nor for its delay.
void upkeep_watch_space(struct shard *s);
void upkeep_delete_records(struct shard *s, struct asker from, struct shard_trim *t);
const char *upkeep_why(int rc); // in words, why what failed with `rc` is tried again later
// cleaner.c
void cleaner_init(struct shard *s);
void cleaner_start(struct shard *s);
bool cleaner_flush(struct shard *s); // once a turn; true: a job has returned
void cleaner_stop(struct shard *s);
void cleaner_destroy(struct shard *s);
// disk_watch.c
void disk_watch_start(struct shard *s);          // a write may be outstanding
void disk_watch_error(struct shard *s, int err); // the result of one that allocates; any may be passed
enum disk_space {
    DISK_SPACE_AMPLE,
    DISK_SPACE_LOW,  // less than a tenth of the volume, and less than 4 GiB
    DISK_SPACE_NONE, // writes have just failed, or would soon
};
enum disk_space disk_watch_space(const struct shard *s); // makes a system call
// writeback.c
void writeback_init(struct shard *s);
void writeback_look(struct shard *s);  // a commit has ended, or time has passed
void writeback_start(struct shard *s); // of a further worker, if a log is due
// Bytes of journal after which a log that is not ripe is written, in the steady state.
uint64_t writeback_span(const struct shard *s);
// Whether appends have to wait. Who holds one back for that sets writeback.holds_appends, and gets append_on_room.
bool writeback_is_behind(const struct shard *s);
// background.c
void background_check_checkpoint(struct shard *s); // starts one if it is due
uint64_t
background_short_since(const struct shard *s); // since when appended records find no space; 0: they do
void background_init(struct shard *s);
void background_start(struct shard *s); // arms write-back: something was appended
void background_on_failed(void *ctx, int err);
void background_direct_failed(void *ctx, int err);
void background_on_full(void *ctx, uint64_t generation);
void background_stop(struct service *svc);
void background_fail(struct shard *s, const char *what, int err); // the directory goes offline
// The error that took the directory offline, or 0. Also one that only another shard has seen so far: its sync covers our files too.
int shard_failure(const struct shard *s);
int background_first_image(struct shard *s, const struct sl_uuid *life, struct sbuf *out);

// pools.c. A pool for which there are no addresses stays NULL.
void pools_create(struct shard *s);
// Whether the tail pool is large enough for the partition's next batch. If not, append_on_room runs when it is.
bool pools_admit(struct part *p, uint32_t bytes);

#endif
