// The storage service of one reactor: its partitions, their group commit, waiting fetches, producer checks, ends.
//
// Others speak to it by message only. A request message carries a pointer to a request struct that the sender owns
// and lends until the reply; the shard answers with the same op and the same pointer (reactor_request,
// reactor_reply). Every reply waits on an offset (S6): acks=1 on
// durable_end, acks=all on the high watermark, a duplicate on its original's last offset; with write caching or
// acks=0 on nothing.
//
// A partition belongs to the shard that shard_of names, while the process runs; shard i runs on
// the reactor that placement.h names.
//
// With several log directories there is a whole shard, journal and checkpoints and all, for each directory and each place:
// shard i is then a row of them on one reactor, one a directory (shard_join). The first one is the row's front. The row is the
// service that others speak to, and it finds the partition in whichever directory it lies. Nobody else needs to know where
// that is. A directory that fails takes its own shard of each row with it, and the memory that was that shard's; the others
// of the row go on.
#ifndef SLUICE_ENGINE_SHARD_SHARD_H
#define SLUICE_ENGINE_SHARD_SHARD_H

#include "engine/base/bitmap.h"
#include "engine/base/kerr.h"
#include "engine/base/hash.h"
#include "engine/log/clean/compact.h"
#include "engine/log/log.h"

struct growth_budget;
struct shard;
struct tier_host;

enum shard_op {
    SHARD_APPEND = MSG_OP(SVC_SHARD, 1),       // u[0]: struct shard_append *
    SHARD_FETCH = MSG_OP(SVC_SHARD, 2),        // u[0]: struct shard_fetch *
    SHARD_SETTLE = MSG_OP(SVC_SHARD, 4),       // a notice: shard_settle
    SHARD_LIST_OFFSETS = MSG_OP(SVC_SHARD, 5), // u[0]: struct shard_offsets *
    SHARD_EPOCH_END = MSG_OP(SVC_SHARD, 6),    // u[0]: struct shard_epochs *
    SHARD_OPEN = MSG_OP(SVC_SHARD, 7),         // u[0]: struct shard_open *
    SHARD_DELETE = MSG_OP(SVC_SHARD, 8),       // u[0]: struct shard_delete *
    SHARD_CONFIG = MSG_OP(SVC_SHARD, 9),       // u[0]: struct shard_open * (config of existing partitions)
    SHARD_DESCRIBE = MSG_OP(SVC_SHARD, 10),    // u[0]: struct shard_describe * (sizes, ends: log dirs, tests)
    SHARD_DELETE_RECORDS = MSG_OP(SVC_SHARD, 16), // u[0]: struct shard_trim *
    SHARD_TIMES = MSG_OP(SVC_SHARD, 42),          // u[0]: struct shard_times *
    // from the shard to a net service:
    SHARD_FIRED =
        MSG_OP(SVC_NET, 200), // u[0]: struct shard_fired *; the receiver answers with SHARD_FIRED_ACK
    SHARD_FIRED_ACK = MSG_OP(SVC_SHARD, 11), // u[0]: the same pointer
};

// ---- append ----------------------------------------------------------------------------------------------------------
enum { SHARD_ERROR_TEXT = 160, SHARD_BAD_RECORDS = 32 };
// What makes an append conditional (AppendAt). Its error is OFFSET_OUT_OF_RANGE if the log ends elsewhere.
struct shard_condition {
    // in
    int64_t expected_end; // the shard moves it along with its own appends
    int64_t skip_to;      // with `skips`: the log's end afterwards
    bool skips;           // there is no batch
    bool mirror;   // the topic must be a mirror, and the batch has its own offsets; else it must not be one
    bool registry; // the topic must be the schema registry's; else it must not be
    // An earlier part of this request and partition; if it is refused, so is this one. NULL: none.
    const struct shard_append_part *after;
    // out, without an error or with OFFSET_OUT_OF_RANGE: the log's end then
    int64_t end;
    int32_t leader_epoch;
};
struct shard_append_part {
    // in
    struct sl_uuid topic_id;
    int32_t partition;
    uint8_t *records; // as received: exactly one v2 batch; may be modified in place
    int32_t bytes;
    // Of a transaction's batches and markers: the coordinator's number of the transaction, which grows with each one of a
    // producer; 0: not known. Once a marker was appended, batches with its number or an older one are refused: they were
    // under way when their transaction ended, and nobody would end another one that they begin.
    uint64_t txn_ticket;
    // transaction.version of its producer, by whose rules the epoch of a marker is checked, and the first sequence of a batch.
    int8_t txn_version;
    // Not 0: the sender refuses the batch with this error, and its producer will send it again. The log notes that, so that it
    // takes none that the producer has sent behind it.
    int16_t withheld;
    struct shard_condition *at; // NULL: it is appended wherever the log ends
    // What the sender has validated (prevalidated.h), or NULL. The shard clears it if it cannot use it.
    const struct prevalidated *prevalidated;
    // out
    int32_t fenced_by; // TRANSACTION_COORDINATOR_FENCED: the coordinator epoch that the log has seen
    int16_t error;     // KERR_*
    // with an error: nothing was appended, nor will be; without it the batch's fate is not known
    bool refused;
    bool crowds; // its producer is new to the partition, and the producer entries are near their limit
    int64_t base_offset;
    int64_t log_append_time; // -1 for CreateTime
    int64_t log_start;
    int32_t leader_epoch;              // current leader epoch (KIP-951), filled on NOT_LEADER/FENCED errors
    char error_text[SHARD_ERROR_TEXT]; // empty: none; of the first record at fault, if there are any
    uint32_t bad_n;                    // records at fault that are told; there may be more
    int32_t bad_index[SHARD_BAD_RECORDS]; // of the first bad_n: their indexes in the batch
    uint8_t bad_fault[SHARD_BAD_RECORDS]; // and enum validate_fault
    bool
        stored; // false when sent; set atomically, before the reply, once the shard will not touch `records` again
    // the shard's while in progress
    struct shard_append *req;
    uint8_t *converted; // the batch in the topic's compression.type
    uint32_t converted_bytes;
    struct validate_result *checked; // of its walk, if it had to wait afterwards
    int64_t wait_offset;
    struct list_node node;
};
struct shard_append {
    struct shard_append_part *parts;
    uint32_t n;
    int16_t acks;        // 0, 1, -1
    int16_t api_version; // of Produce: zstd from 7
    bool internal;       // coordinators and metadata: control batches allowed, producer sequences not checked
    bool patient;        // its sender does not wait for the response before it sends more
    // When a part is not appended those behind it are not either, unless it was refused for what its producer is or did.
    bool in_order;
    bool fenced; // in a cluster: NOT_LEADER_OR_FOLLOWER unless the partition leads in just this epoch
    int32_t leader_epoch;
    int16_t broken; // the shard's: that error
    int32_t timeout_ms;
    // Stage stamps, monotonic ns: of the frame; when the shard took it, its last part was in memory, the write of its
    // last commit group began, and was done. 0: not passed (an error, write caching, no acks).
    uint64_t t_received, t_taken, t_appended, t_written, t_durable;
    // When its last part stopped waiting for followers; 0: none waited. Then that part, and its slowest follower or -1.
    uint64_t t_replicated;
    const struct shard_append_part *awaited;
    int32_t follower;
    void *owner;       // the sender's
    uint32_t pending;  // the shard's
    struct asker from; // the shard's: whom to answer
};
// For the sender, before the reply: whether only followers are awaited, so that the records' memory may be freed.
static inline bool shard_appends_stored(const struct shard_append *all, uint32_t n)
{
    for (const struct shard_append *a = all; a < all + n; a++)
        for (uint32_t i = 0; i < a->n; i++)
            if (!__atomic_load_n(&a->parts[i].stored, __ATOMIC_ACQUIRE))
                return false;
    return true;
}

// ---- fetch -----------------------------------------------------------------------------------------------------------
// A fetch gets its reply at once (after cold reads): there is no waiting request inside the shard. If `watch_key` is not 0 and
// fewer than `watch_bytes` came of all parts, the shard keeps a one-shot watch on the parts under that key: when enough
// arrived, or a part has a backlog, or its state changed (deleted, epoch, error), the key is named in a SHARD_FIRED message and the sender
// fetches again. With `push` it need not: the shard reads the parts when the watch fires, and the message brings what a fetch
// would have returned. If what arrived cannot be shown yet (an open transaction's), the watch goes on instead.
// A new fetch with the same key replaces the watch, one without a key lets it be; SHARD_SETTLE drops it. Keys are chosen by
// the net service and unique per reactor. A notice follows the reply to the fetch that left the watch.
//
// With `track_key` the watch outlives its notices, and tracks which parts change. The sender repeats the same parts in the same
// places, for the same reader, until it drops the watch. Only those that have changed on either side are visited; the others keep
// their last results, which have no bytes. The sender may discard any pushed response, if it then fetches again.
struct shard_fetch_part {
    // in
    struct sl_uuid topic_id;
    int32_t partition;
    int64_t fetch_offset;
    int32_t max_bytes;
    int32_t current_leader_epoch; // -1: not checked
    int32_t last_fetched_epoch;   // -1: none
    // Of a follower: where its log starts; and what was last reported to it, so that a change is worth a response
    // (INT64_MAX: not known).
    int64_t follower_start, told_start;
    bool may_park; // the follower's session would leave it out of later fetches
    // out
    bool parked; // it may: the next change is reported in shard_fired.changed
    int16_t error;
    int64_t high_watermark, last_stable, log_start;
    int64_t log_end;    // the durable one; for a follower and with `to_end` the appended one
    bool under_min_isr; // the high watermark stands still
    bool on_disk;       // SHARD_READ_MEMORY has left its records for SHARD_READ_DISK
    bool skipped;       // it has records, but the limits or the memory allowed none
    bool limited;       // the limit of the whole fetch has probably cut its records short
    bool downloading; // its records are on their way from the remote store, and their arrival fires the watch
    uint32_t arrivals; // the shard's: how many there had been
    bool urgent;       // worth a response without records
    int32_t preferred; // the follower to read from instead (KIP-392); -1: none
    int32_t leader_epoch;
    bool diverging;
    int32_t diverging_epoch;
    int64_t diverging_end;
    const struct log_piece *pieces; // valid until released
    uint32_t pieces_n;
    uint32_t bytes;
    uint32_t *
        sent; // with bytes, until released: the sender notes here how many of them its response has, for the metrics
    const struct aborted_txn *aborted; // read_committed: those among the bytes; valid until released
    uint32_t aborted_n;
    // Behind the bytes of a push, else `fetch_offset`. With an error: behind the damage, if that is known to be the cause.
    int64_t next_offset;
};
// Whether its response should leave without waiting for records.
static inline bool shard_fetch_urgent(const struct shard_fetch_part *p)
{
    return p->error || p->diverging || p->urgent || p->on_disk;
}
// Fills `sent`, once.
static inline void shard_fetch_note_sent(struct shard_fetch_part *p, uint32_t bytes)
{
    if (p->sent && bytes)
        *p->sent = bytes;
    p->sent = NULL;
}
// Who asks. Zeros: a consumer, whom only the leader serves.
struct shard_reader {
    bool any_replica; // a follower may serve it
    bool follower;    // it is one: it gets all that is durable, and its offsets tell the leader what it has
    int32_t broker;   // of a follower,
    int64_t broker_epoch; // and -1 if it does not say
    uint64_t rack;        // of a consumer: shard_rack
    uint64_t connection; // the same in each fetch; the shard notes where the last one stopped; 0: it does not
};
// The replica id of a repair's fetch, which is Kafka's for a future replica. Any replica serves it, up to its durable end. The response's
// last stable offset says where damage ends.
enum { SHARD_REPAIR_READER = -3 };
// A rack by its name; 0: none.
static inline uint64_t shard_rack(const char *name, size_t n)
{
    return n ? sl_hash64(name, n, 0) | 1 : 0;
}
// A fetch of several shards learns first what each has, and then says how much each may read from disk. The last two passes
// continue the previous reply: its parts, total and pins are sent along, and are added to.
enum shard_read_pass {
    SHARD_READ_ALL,     // from memory and disk; with no records it waits for the read cache's memory
    SHARD_READ_MEMORY,  // recent records only
    SHARD_READ_DISK,    // the parts that are `on_disk`
    SHARD_READ_SKIPPED, // the parts that were `skipped`, when no shard had records; waits like SHARD_READ_ALL
};
struct shard_fetch {
    struct shard_fetch_part *parts;
    uint32_t n;
    uint32_t max_bytes; // of all parts of this request, in order
    bool read_committed;
    bool to_end; // reads beyond the high watermark, all that is durable: a coordinator that loads
    struct shard_reader who;
    int32_t session; // id of the fetch session, for parts with may_park
    // nothing was returned before this request's parts: KIP-74 holds for its first non-empty part
    bool min_one;
    bool has_pins; // its sender pins other records, so it must not wait for memory
    bool divided;  // max_bytes is this shard's share of a larger limit
    enum shard_read_pass pass;
    // In place of max_bytes and min_one when a reply is continued. SHARD_READ_MEMORY sets the first to the most that it would read.
    uint32_t disk_bytes;
    bool disk_min_one;
    uint64_t watch_key; // 0: none
    uint64_t track_key; // 0: none; else `watch_key` is the same, or 0 if no notice is wanted
    // With `track_key`, else NULL: a bitmap of the parts. In: those that the sender has changed. Out: those that were visited.
    uint64_t *visited;
    bool full_pass; // with `track_key`: all parts are visited, and a change that was not tracked is logged
    uint32_t watch_bytes;
    uint32_t min_bytes; // with fewer its sender might wait, and so needs to know `backlog`
    bool push;
    bool watched; // out: it has left a watch that waits
    // out: if not NULL, nothing follows the results, and a watch waits for what will. See shard_fetch_is_current
    const uint32_t *changes;
    uint32_t changes_seen;
    // out: with small responses at a high rate, when this reader should come back (monotonic ns), unless a notice ends that; else 0
    uint64_t not_before;
    uint64_t advance;        // out, with `not_before`: by how much the records move the sum of the offsets
    struct shard_pins *pins; // out: NULL if nothing is pinned; else to be sent back with SHARD_SETTLE
    uint32_t total;          // out: bytes of all parts
    bool backlog;            // out: more is readable than was returned; certain only below min_bytes
    bool scarce;             // out: responses pin so much here that these pins are wanted back soon (pins.h)
    void *owner;
    struct asker from;
};
// Whether the last results are those that the shard would give now, from each part's next_offset on, so that its watch can be resumed
// in place of a fetch. The shard counts a change before anyone else can learn of it. The sender's thread.
static inline bool shard_fetch_is_current(const struct shard_fetch *f)
{
    return f->changes && __atomic_load_n(f->changes, __ATOMIC_ACQUIRE) == f->changes_seen;
}
// The first visited part from `i` on; f->n if there is none.
static inline uint32_t shard_fetch_next(const struct shard_fetch *f, uint32_t i)
{
    return f->visited ? bitmap_next(f->visited, f->n, i) : i;
}
static inline uint32_t shard_fetch_visits(const struct shard_fetch *f)
{
    return f->visited ? bitmap_count(f->visited, f->n) : f->n;
}
// Moves the offsets behind the records of a push.
static inline void shard_fetch_advance(struct shard_fetch *f)
{
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++)
        f->parts[i].fetch_offset = f->parts[i].next_offset;
}
// Takes the records out of the results.
static inline void shard_fetch_forget_records(struct shard_fetch *f)
{
    for (uint32_t i = 0; f->total && (i = shard_fetch_next(f, i)) < f->n; i++)
        f->parts[i].bytes = f->parts[i].pieces_n = f->parts[i].aborted_n = 0;
    f->total = 0;
}
// Whether the response should leave whatever its minimum, when it has `total` bytes of all shards. A fetch with a backlog does not
// wait: what arrives meanwhile lies behind the records that it left out, and cannot add to it.
static inline bool shard_fetch_is_due(const struct shard_fetch *f, uint32_t total)
{
    bool due = total && f->backlog;
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++)
        due |= shard_fetch_urgent(&f->parts[i]);
    return due;
}
struct shard_pins; // what a fetch reply holds on to
// Fills a SHARD_SETTLE, which gives `pins` back, and drops the watch `unwatch`. Each may be NULL or 0.
static inline void shard_settle(struct spsc_msg *m, struct shard_pins *pins, uint64_t unwatch)
{
    m->u[0] = (uint64_t)(uintptr_t)pins;
    m->u[1] = unwatch;
    m->u[3] = 0;
}
// Fills a SHARD_SETTLE which says that a request waits for the watch `key` again. Until then, one that has pushed only sends a notice.
static inline void shard_resume(struct spsc_msg *m, uint64_t key)
{
    shard_settle(m, NULL, 0);
    m->u[3] = key;
}
// The shard's, lent until SHARD_FIRED_ACK. Of a push the receiver copies what it needs; it takes the pins by setting them to
// NULL there, and then owes their SHARD_SETTLE. Pins that are left go home with the acknowledgement.
struct shard_fired_key {
    uint64_t key;
    struct shard_fetch *push; // parts in the order of the fetch; NULL: fetch again
    const uint32_t
        *places;     // with `track_key` it has only the visited parts, and these are their indexes; else NULL
    bool ends_delay; // what has arrived is not to wait for a `not_before`
};
// Parked partitions that their sessions have to fetch again. The report may overtake the reply that says `parked`.
struct shard_changes {
    uint32_t n, cap;
    struct shard_change {
        struct sl_uuid topic_id;
        int32_t partition, session;
    } * at;
};
struct shard_fired {
    struct shard_changes changed;
    uint32_t n, cap;
    bool urgent; // another one was in flight: the acknowledgement is to wake the shard
    struct shard_fired_key *keys;
};

// ---- offsets and epochs ------------------------------------------------------------------------------------------------
struct shard_offset_part {
    struct sl_uuid topic_id;
    int32_t partition;
    // -1 latest, -2 earliest, -3 max timestamp, -4 earliest local, -5, -6 tiered; >= 0 a time
    int64_t timestamp;
    int32_t current_leader_epoch;
    int16_t error;
    int64_t offset, found_timestamp; // -1, -1: none
    int32_t leader_epoch;
    // ListOffsets 0. If not NULL, it gets up to `bounds_max` offsets in place of `offset`: see log_segment_bounds.
    int64_t *bounds;
    uint32_t bounds_max, bounds_n;
};
struct shard_offsets {
    struct shard_offset_part *parts;
    uint32_t n;
    struct shard_reader who;
    bool read_committed;
    uint64_t remote_until; // monotonic ns: lookups in the remote store end then, with REQUEST_TIMED_OUT
    void *owner;
    struct asker from;
};
// When records came: for how long a reader is behind.
struct shard_time_part {
    struct sl_uuid topic_id;
    int32_t partition;
    int64_t offset;
    // out: of the batch with the first record from there on, its first record's; -1: there is none
    int64_t timestamp;
};
struct shard_times {
    struct shard_time_part *parts;
    uint32_t n;
    void *owner;
    struct asker from;
};
struct shard_epoch_part {
    struct sl_uuid topic_id;
    int32_t partition;
    int32_t current_leader_epoch, leader_epoch;
    int16_t error;
    int32_t end_epoch; // -1, -1: undefined
    int64_t end_offset;
};
struct shard_epochs {
    struct shard_epoch_part *parts;
    uint32_t n;
    void *owner;
    struct asker from;
};

// ---- partitions --------------------------------------------------------------------------------------------------------
// Opens (creates) partitions of one topic in this shard; answered when their directory entries are durable.
struct shard_open {
    uint32_t dir; // where partitions are made that are not there yet: shard_config.dir_no
    const char *topic;
    struct sl_uuid topic_id;
    const int32_t *partitions;
    uint32_t n;
    int32_t leader_epoch;
    struct log_config config;
    bool is_late;  // clients have known the partitions for a while, and their batches were refused
    int16_t error; // out
    void *owner;
    struct asker from;
};
struct shard_delete {
    struct sl_uuid topic_id;
    const int32_t *partitions;
    uint32_t n;
    uint32_t spared; // bits: log directories in which they stay
    bool stray;      // their files are kept, under another name
    // The topic itself is deleted, not only these replicas, so their files stay for file.delete.delay.ms.
    bool topic_deleted;
    uint32_t topic_partitions; // how many it had; 0: unknown
    bool sole;                 // these partitions had no other replica
    int16_t error;
    void *owner;
    struct asker from;
};
// DeleteRecords: answered when the new log starts are durable.
struct shard_trim_part {
    struct sl_uuid topic_id;
    int32_t partition;
    int64_t offset; // the new log start; -1: the high watermark
    // out
    int16_t error;
    int64_t low_watermark; // the log start now; -1 with an error
    // the shard's
    struct part *part;
    uint64_t sequence;
};
struct shard_trim {
    struct shard_trim_part *parts;
    uint32_t n;
    bool remove; // segments below the new start go before the answer, not with the next look of retention
    int32_t timeout_ms; // how long the followers are waited for; then REQUEST_TIMED_OUT
    void *owner;
    struct asker from;
};
// What was asked of a partition since the broker started. Failed: as upstream counts it, so without what a client has to
// expect (a batch that is too large, a wrong CRC, a disk that is offline).
struct shard_use {
    uint64_t appends, appends_failed, bytes_rejected, bytes_in, records_in;
    uint64_t fetches, fetches_failed, bytes_out;
};
struct shard_describe_part {
    struct sl_uuid topic_id;
    int32_t partition;
    int16_t error;
    uint32_t dir; // out: shard_config.dir_no of the directory where it is
    struct log_ends ends;
    struct shard_future { // its copy in the directory that it moves to (move.h)
        bool exists;
        uint32_t dir;
        uint64_t size;
        int64_t lag; // records, estimated from the bytes
    } future;
    uint64_t size, at_risk; // bytes
    uint64_t remote_size;   // bytes in the remote store, as far as this replica has listed them
    struct shard_use use;
    int64_t lag;           // of a follower: records that it lacks below its leader's high watermark
    int64_t oldest_txn_ms; // when the producer of the oldest open transaction last wrote; -1: none is open
};
struct shard_describe {
    struct shard_describe_part *parts;
    uint32_t n;
    void *owner;
    struct asker from;
};

// ---- set-up (composition root, before the reactors run) -------------------------------------------------------------------
enum { SHARD_DIRS_MAX = 32 }; // log directories of a broker, that of the metadata log among them
struct shard_config {
    uint32_t shard, shards; // of its directory
    // its partitions are replicas, and do what they are told (replica.h); so is `journal` then
    bool clustered;
    // On its reactor, before it looks for logs to compact: puts what is in force now into cleaner_backoff_ms and compactor.
    // NULL: these do not change.
    void (*cleaner_now)(void *arg, struct reactor *r, struct shard_config *cfg);
    // On its reactor: the present sluice.scrub.interval.ms (scrub.h). NULL: the shard has no scrubber.
    int64_t (*scrub_interval_ms)(void *arg, struct reactor *r);
    uint32_t dir_no; // which directory, below SHARD_DIRS_MAX
    void (*offline)(void *arg,
                    struct shard *s); // its directory failed: on its reactor, at most once; NULL: nobody asks
    uint64_t tail_pool_bytes, read_pool_bytes;
    struct lender *tail_lender;        // lends to the tail pool, and outlives the shard; NULL: nobody does
    struct lender *read_lender;        // lends to the read pool, and outlives the shard; NULL: nobody does
    struct cache_budget *cache_budget; // of both pools, and outlives the shard; NULL: memory is never short
    uint64_t recent_bytes; // of the tail pool, for records that stay when memory is short (recent.h); 0: all
    uint64_t retain_bytes; // and at most for older ones; 0: none are kept
    struct disk *disk;     // shared by the shards on its volume, and outlives them; NULL: it has one alone
    // The largest batch that may come. What the journal's files or the pools have too little for makes them grow when it
    // comes. The files stay so. 0: what they have is the limit.
    uint32_t largest_batch;
    struct growth_budget *growth;  // of both pools, and outlives the shard; NULL: there is no limit
    uint64_t growth_bytes;         // address space that each pool may reserve for that; 0: any
    struct prefault *prefault;     // gets memory of the pools ready; outlives the shard; NULL: nobody does
    uint32_t read_ahead;           // bytes that a sequential reader is read ahead at most; 0: never
    uint64_t cache_bytes;          // of the cold cache; 0: all of the read pool
    uint32_t cache_extent;         // bytes of an extent of the cold cache; 0: CACHE_EXTENT
    uint32_t cold_reads;           // reads of it in flight; 0: CACHE_READS
    struct cache_ring_config ring; // without one, topics with write caching sync
    uint64_t dirty_bytes;          // write-back starts above it; as many again may be deferred (defer.h)
    uint32_t writeback_age_ms;     // and for bytes older than this,
    uint32_t writeback_gap_ms;     // but beside commits only when no log was written back for so long
    int64_t producer_check_ms;     // how often producers are looked for that were idle for too long; 0: never
    int64_t retention_check_ms;    // how often segments are looked for that may go; 0: never
    int64_t cleaner_backoff_ms;    // pause between two looks for logs to compact; 0: never
    struct compactor_config compactor;
    // Runs compaction's jobs, and outlives the shard. NULL, as in the simulator: the reactor does, after drawn delays.
    struct offload *cleaner_threads;
    uint64_t index_bytes;              // of the index cache (index_table.h); 0: without limit
    struct producer_budget *producers; // shared by all shards, and outlives them; NULL: there is no limit
    uint32_t max_watches;
    uint32_t coalesce_ns;  // sluice.coalesce.us; 0: nothing is delayed
    uint32_t fetch_window; // bytes that one fetch request pins at most; its first batch may exceed it
    uint32_t bulk_logs; // so many logs made or closed together are made durable together (bulk.h); 0: never
    uint32_t files_max; // open segment files, about (files.h); 0: without limit
    struct tier_host *tier;    // outlives the shard; NULL: no log is tiered, or ever was
    struct log_limits *limits; // shared by all shards, and outlives them; NULL: there are none
    struct journal_config journal;
    struct direct_config direct;
    struct reuse_config reuse;
    char dir[1024]; // the log directory
};
// Makes the service; logs are handed over with shard_adopt. shard_start opens its journal.
struct shard *shard_create(struct reactor *r, struct store *store, const struct shard_config *cfg,
                           void (*ready)(void *arg, int err), void *arg);
// Opens the journal in a fiber on the shard's reactor, then calls `ready` there. After store_begin_life.
int shard_start(struct shard *s);
// Before its reactor runs: `s` joins the row of `front`, a shard of another directory on the same reactor; messages for it
// come through that one's service, and it stops with it. Shards that are not joined are a row of their own. The front is
// destroyed first.
void shard_join(struct shard *front, struct shard *s);
// Before its reactor runs, instead of shard_start: its directory could not be recovered, for an I/O error (-errno). Its
// logs are known and refuse everything.
void shard_give_up(struct shard *s, int err);
uint32_t shard_dir_no(const struct shard *s);
struct reactor *shard_reactor(const struct shard *s);
struct service *shard_service(struct shard *s);
struct log_env *shard_env(struct shard *s);
int shard_adopt(struct shard *s, struct log *l);
// After the clean stop: 0 if every log was closed cleanly.
int shard_stop_error(const struct shard *s);
// Fiber, after a directory's shards have stopped. If all did so cleanly: writes upstream's offset checkpoint files, with all logs but
// those of topic `skip` (the metadata log keeps none; may be NULL), and marks the directory clean (store_end_clean). 0 or -errno.
int shards_end_life(struct store *store, struct shard *const *shards, uint32_t n, const struct sl_uuid *skip,
                    int64_t broker_epoch);
// Calls fn for every log; stops at its first non-zero and returns it. The shard's thread, or after the threads ended.
int shard_each_log(struct shard *s, int (*fn)(void *arg, struct log *l), void *arg);
// Frees memory; no I/O. Watches that are still linked are dropped.
void shard_destroy(struct shard *s);
// Fiber, after recovery and before their first turn: writes the first checkpoint and journal file of each of a directory's shards,
// then switches it to the new life. 0, or -errno with a text.
int shards_begin_life(struct store *store, struct shard *const *shards, uint32_t n,
                      const struct journal_config *jc, char *err, size_t cap);

// Which shard, and which reactor, a partition lives on. A topic's partitions take the shards in turn, and skip one after each block
// of at least 32. Without that, a broker that leads every fourth partition would have them all on one of four shards.
//
// Among powers of two up to 32, the result for fewer shards is the remainder of that for more. So a follower's shard fetches from
// as few shards of a leader as possible. That is only for speed: nodes need not agree on this function.
static inline uint32_t shard_of(const struct sl_uuid *topic_id, int32_t partition, uint32_t shards)
{
    uint32_t p = (uint32_t)partition, skipped = p < 32 ? 0 : p / ((31 + shards) / shards * shards);
    return (uint32_t)((sl_uuid_hash(topic_id) + p + skipped) % shards);
}

#endif
