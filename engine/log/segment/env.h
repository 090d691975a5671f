// The settings of a log (log_config), the state that all logs of a shard share (log_env), and the part of a log that its segments can see
// (log_home). Code in the layers below engine/log/log.h knows no more of a log than this. A log_env and its logs belong to one reactor.
//
// An *extent* is a buffer with a piece of a segment. The *tail* is the extents that appends have filled. They are *dirty* until write-back
// has written them to the segment file, and *clean* afterwards. *Cold* records are those that are read from disk.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_ENV_H

#include "engine/base/lender.h"
#include "engine/base/offset_range.h"
#include "engine/io/fiber.h"
#include "engine/io/iosched.h"
#include "engine/log/segment/defer_env.h"
#include "engine/log/segment/direct_env.h"
#include "engine/log/segment/files.h"
#include "engine/log/segment/gate.h"
#include "engine/log/segment/index_table.h"
#include "engine/log/segment/later.h"
#include "engine/log/segment/reuse_env.h"

struct journal;
struct log_home;
struct log_limits;
struct producer_budget;
struct store;
struct tier_env;

// The settings of one log. The owner resolves them from the topic's and the broker's configuration, and the log keeps a copy. A field
// without a comment is the configuration key of about the same name.
struct log_config {
    uint32_t segment_bytes;
    int64_t segment_ms, segment_jitter_ms;
    int64_t retention_ms, retention_bytes; // -1: without limit
    int64_t file_delete_delay_ms;
    int64_t topic_delete_delay_ms; // for how long a deleted topic's files stay; see log_keeping_ms
    struct offset_range give_up;   // sluice.damage.give.up: corrupt offsets that the operator discards
    // Compaction (compact.h).
    double min_cleanable_dirty_ratio;
    int64_t min_compaction_lag_ms, max_compaction_lag_ms, delete_retention_ms;
    uint32_t index_interval_bytes;
    uint32_t segment_index_bytes;
    uint32_t max_message_bytes;
    uint32_t max_record_bytes; // of a record in a compressed batch, without its length field; 0: no limit
    int64_t timestamp_before_max_ms, timestamp_after_max_ms;
    int64_t producer_expiration_ms;
    uint32_t min_insync_replicas;
    // With write_caching, batches wait in memory for at most flush_ns, or until they have flush_messages records (defer.h).
    uint64_t flush_ns, flush_messages;
    bool flush_may_wait; // flush.ms is not set, so a disk that is behind may have them wait longer
    // `converts`: compression.type is not `producer`, so batches are stored in `codec` (enum batch_codec) at `codec_level` (compress.h).
    bool converts;
    uint8_t codec;
    int32_t codec_level;
    bool log_append_time; // message.timestamp.type=LogAppendTime
    bool deletes;         // cleanup.policy contains delete: retention applies
    bool compacted;       // cleanup.policy contains compact
    bool write_caching;
    bool validate_records; // record.validation=full
    bool mirror;           // sluice.mirror is set
    bool registry;         // sluice.registry is set
    bool provisional;      // the topic's settings are not known yet
    // Tiered storage (tier/tier.h).
    bool tiered, copy_disabled; // remote.storage.enable; remote.log.copy.disable
    bool was_tiered;            // tiering may have been switched off, and have left objects to delete
    int64_t local_retention_ms, local_retention_bytes; // -1: without limit
    // An upload waits until one of these two lags is reached. -1: that lag is never reached.
    int64_t copy_lag_ms, copy_lag_bytes;
};

// What all logs of a shard share. Owned by the shard.
struct log_env {
    struct reactor *r;
    struct buf_pool *tail_pool; // memory for the extents that appends fill
    struct buf_pool *read_pool; // memory for cold reads; separate, so that they cannot evict the tail (S13)
    struct journal *journal;    // NULL during recovery
    // keeps write.caching batches in the page cache; NULL during recovery, or if there is no ring
    struct cache_ring *ring;
    struct store *store;         // the log directory
    struct log_limits *limits;   // of the broker (log_limits.h); NULL: there are none
    uint64_t next_file_id;       // for the next segment; ids key cached bytes, and are never reused
    uint64_t dirty_bytes;        // appended, not yet written back, over all logs
    uint32_t logs_n, dirty_logs; // numbers of all logs, and of those with dirty bytes
    // Logs with dirty bytes, oldest first, and those of them whose write would not get cheaper by waiting (dirty.h).
    struct list_node dirty, ripe;
    uint32_t short_of_memory; // number of fibers that wait for memory which write-back frees
    // Clean extents, which may be dropped, oldest first: those still in a tail, and *retained* ones, which stay only for fetches
    // (recent.h).
    struct list_node lru, retained;
    uint64_t cleaned; // running total of the bytes of extents that were put on `lru`
    // Bytes of the tail pool that stay when the machine is short of memory, beside dirty ones. 0: all stay.
    uint64_t recent_bytes;
    uint64_t retained_bytes, retained_reported; // memory of retained extents; as last reported to the gauge
    uint64_t retained_most;                     // the limit on retained_bytes
    uint64_t retained_at;                       // monotonic ns: when the last extent was retained
    struct lender_claim claim;                  // the tail pool's need for memory that the shards share
    bool evicted;        // appends have displaced retained extents since log_env_balance
    struct cache *cache; // the read cache; its memory is read_pool
    // Sequential readers of cold records, of all logs (stream.h). The most recently active one is last.
    struct list_node streams;
    uint32_t streams_n;
    uint32_t streams_ahead; // of these, how many get read-ahead
    uint32_t read_ahead;    // the most bytes that are read ahead for one reader; 0: no read-ahead
    struct list_node idle;  // open files of finished segments that nobody reads
    uint32_t idle_n;
    struct list_node trash; // files of removed segments and deleted topics (trash.h)
    uint64_t trash_no;      // the last number that was given to a name in the trash
    uint32_t trash_step;    // bytes of such files that are freed in one step
    struct list_node kept;  // directories of deleted topics that wait for their delay, oldest first
    uint32_t kept_n;
    // kept directories that trash_give_way has released early, and that are not removed yet
    uint32_t giving_way;
    uint64_t kept_bytes; // of the segments in `kept`
    // this disk or a follower's is short of space, so retention frees all that it can (retention.c)
    bool short_of_space;
    // a clean shutdown is under way: fibers that wait for a fence (S3) to become durable give up
    bool stopping;
    int failed; // 0, or -errno once the directory is offline
    // Fibers wait here for all state of this shard and its logs. It is broadcast when a commit group is durable, the journal has room, a
    // fiber leaves a gate or ends, a partition is released, and when the shard fails or stops (docs/internals/storage.md).
    struct fiber_cond changed;
    struct tier_env *tier;             // NULL: its logs cannot be tiered
    struct producer_budget *producers; // of the whole broker; NULL: there is no limit
    // Called when a segment of the log may be corrupt, and needs a check (segment_suspect). It does not suspend. NULL during recovery.
    void (*suspected)(struct log_home *log);
    // Called when the log start has moved in a log with open transactions, so that its last stable offset may have moved too. It does not
    // suspend. May be NULL.
    void (*stable_moved)(struct log_home *log);
    struct direct_env direct;   // writes that go straight to the segments
    struct defer_env defer;     // write.caching batches that wait in memory
    struct reuse_env reuse;     // files of deleted segments that new ones overwrite
    struct iosched sched;       // the I/O scheduler, which paces background work
    struct files files;         // open segment files, and the limit on their number
    struct index_cache indexes; // cached chunks of offset and time indexes
    struct later index_writes;  // queue of background writes of indexes (log_index.c)
    // Queues of background work that runs a few at a time: creating the next segment's file before the roll, renaming it, sealing full
    // segments, and allocating space (ahead.h, log_room.c).
    struct later spares, names, seals, grows;
};

// The fields that struct log shares with struct log_home, by the same names (log_private.h).
#define LOG_HOME                                                                                             \
    struct log_env *env;                                                                                     \
    char *dir; /* of the partition */                                                                        \
    struct log_config cfg;                                                                                   \
    struct gate gate; /* fibers at work on it, and who has it exclusively */
struct log_home {
    LOG_HOME
};

// Undoes gate_join or gate_enter (gate.h), and wakes the fibers that wait for the gate to empty.
static inline void gate_leave(struct gate *g)
{
    SL_ASSERT(g->inside > 0);
    g->inside--;
    fiber_cond_broadcast(&SL_CONTAINER_OF(g, struct log_home, gate)->env->changed);
}

#endif
