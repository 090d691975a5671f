// This header has what the logs of a shard share, and what segments know of their log. The folders below
// log.h see no more of a log than this.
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

// The settings of one log, resolved from topic and broker configuration by the owner; copied.
struct log_config {
    uint32_t segment_bytes;
    int64_t segment_ms, segment_jitter_ms;
    int64_t retention_ms, retention_bytes; // -1: without limit
    int64_t file_delete_delay_ms;
    int64_t topic_delete_delay_ms; // see log_keeping_ms
    struct offset_range give_up;   // sluice.damage.give.up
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
    // With write_caching batches wait in memory for up to so long, and until they have so many records (defer.h).
    uint64_t flush_ns, flush_messages;
    bool flush_may_wait; // flush.ms is not set, so a disk that is behind may have them wait longer
    // compression.type: batches are stored in `codec` (enum batch_codec), at `codec_level` (compress.h), if it is not `producer`.
    bool converts;
    uint8_t codec;
    int32_t codec_level;
    bool log_append_time; // message.timestamp.type
    bool deletes;         // cleanup.policy contains delete: retention applies
    bool compacted;       // cleanup.policy contains compact
    bool write_caching;
    bool validate_records; // record.validation=full
    bool mirror;           // sluice.mirror is set
    bool registry;         // sluice.registry is set
    bool provisional;      // the topic's settings are not known yet
    // Tiered storage (tier/tier.h).
    bool tiered, copy_disabled;
    bool was_tiered; // tiering may have been switched off, and have left objects to delete
    int64_t local_retention_ms, local_retention_bytes; // -1: without limit
    int64_t copy_lag_ms, copy_lag_bytes; // an upload waits until one is reached; -1: that one never is
};

// What all logs of a shard share. Owned by the shard.
struct log_env {
    struct reactor *r;
    struct buf_pool *tail_pool; // append extents
    struct buf_pool *read_pool; // cold reads; apart from the tail (S13)
    struct journal *journal;    // NULL during recovery
    struct cache_ring *ring;    // likewise
    struct store *store;
    struct log_limits *limits; // of the broker (log_limits.h); NULL: there are none
    uint64_t next_file_id;     // extent cache keys are never reused
    uint64_t dirty_bytes;      // appended, not yet written back, over all logs
    uint32_t logs_n, dirty_logs;
    struct list_node dirty, ripe;   // logs with dirty bytes, oldest first (dirty.h)
    uint32_t short_of_memory;       // fibers that wait for memory which write-back frees
    struct list_node lru, retained; // extents that are clean and may be dropped, oldest first (recent.h)
    uint64_t cleaned;               // bytes of all extents that were put on `lru`
    uint64_t recent_bytes; // of the tail pool that stay when memory is short, beside dirty ones; 0: all
    uint64_t retained_bytes, retained_reported; // of memory; and as the gauge has them
    uint64_t retained_most;                     // bytes
    uint64_t retained_at;                       // monotonic ns: when the last extent was retained
    struct lender_claim claim;                  // to loans for the tail pool
    bool evicted;        // appends have displaced retained extents since log_env_balance
    struct cache *cache; // cold reads; its memory is read_pool
    // sequential readers of all logs (stream.h), the one that was here last at the end
    struct list_node streams;
    uint32_t streams_n;
    uint32_t streams_ahead; // of these, how many get read-ahead
    uint32_t read_ahead;    // bytes that one of them is read ahead at most; 0: never
    struct list_node idle;  // open files of finished segments that nobody reads
    uint32_t idle_n;
    struct list_node trash; // files of removed segments and deleted topics (trash.h)
    uint64_t trash_no;      // the last number given
    uint32_t trash_step;    // bytes that are freed at once
    struct list_node kept;  // directories of deleted topics that wait for their delay, oldest first
    uint32_t kept_n;
    uint32_t giving_way; // directories that trash_give_way has released, and that are not removed yet
    uint64_t kept_bytes; // of the segments in `kept`
    bool short_of_space; // on this disk or a follower's: retention frees all that it can (retention.c)
    bool stopping;       // a clean stop is under way: fibers that wait for a fence give up
    int failed;          // -errno once the directory is offline
    // Fibers wait here for all state of this shard and its logs. It is broadcast when a commit group is durable, the journal has room, a
    // fiber leaves a gate or ends, a partition is released, and when the shard fails or stops (docs/internals/storage.md).
    struct fiber_cond changed;
    struct tier_env *tier;             // NULL: its logs cannot be tiered
    struct producer_budget *producers; // of the whole broker; NULL: there is no limit
    // A segment of the log needs a check (segment_suspect). It does not suspend. NULL during recovery.
    void (*suspected)(struct log_home *log);
    // The log start has moved in a log with open transactions, and perhaps its last stable offset. It does not suspend. May be NULL.
    void (*stable_moved)(struct log_home *log);
    struct direct_env direct;
    struct defer_env defer;
    struct reuse_env reuse;
    struct iosched sched;
    struct files files;
    struct index_cache indexes;
    struct later index_writes;                // log_index.c
    struct later spares, names, seals, grows; // what is done for logs a few at a time: ahead.h, log_room.c
};

// The fields are those of struct log, by the same names (log_private.h).
#define LOG_HOME                                                                                             \
    struct log_env *env;                                                                                     \
    char *dir; /* of the partition */                                                                        \
    struct log_config cfg;                                                                                   \
    struct gate gate; /* fibers at work on it, and who has it exclusively */
struct log_home {
    LOG_HOME
};

// Ends gate_join or gate_enter.
static inline void gate_leave(struct gate *g)
{
    SL_ASSERT(g->inside > 0);
    g->inside--;
    fiber_cond_broadcast(&SL_CONTAINER_OF(g, struct log_home, gate)->env->changed);
}

#endif
