// A shard's state of direct writes, which is a part of its log_env. A *direct* batch is written straight to its segment, and the journal
// only refers to it. A *range* is the consecutive blocks of one such write. engine/log/direct.h has the rules.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_DIRECT_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_DIRECT_ENV_H

#include "engine/base/list.h"
#include "engine/base/pool.h"
#include "engine/io/whole_write.h"

struct log;
struct log_env;

struct direct_config {
    uint32_t min; // A log's batches go direct once so many of its bytes wait for the disk. 0: none ever do.
    uint32_t flying; // the most ranges in flight; half as many if they are large
    // Batches go direct only while that is the faster path on this disk (write_path.h), and then also below `min`.
    bool adaptive;
    bool random; // simulation: any batch goes either way by chance
};

struct direct_env {
    struct direct_config cfg;
    struct obj_pool pool;         // memory for the ranges
    struct list_node waiting;     // ranges not yet started, oldest first
    struct list_node all;         // the waiting ranges and those in flight
    struct list_node unconfirmed; // logs with completed ranges that no journal entry declares synced yet
    uint32_t waiting_n, flying;   // numbers of ranges that wait, and that are in flight
    uint64_t flying_bytes;        // bytes of the ranges in flight
    // Bytes that were not durable yet in a log when it was appended to: a moving average over recent appends, weighted by their bytes.
    uint64_t backlog;
    uint64_t opened;         // the serial number of the newest range
    struct space_wait space; // writes that found the disk full, and are repeated
    struct log_env *env;
    // Called when the log's durable end may advance.
    void (*settled)(void *ctx, struct log *l);
    void (*failed)(void *ctx, int err); // a write failed: the directory is offline
    void *ctx;                          // passed to both callbacks
};

#endif
