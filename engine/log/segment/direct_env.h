// A shard keeps this state of direct writes in its log_env; direct.h describes them.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_DIRECT_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_DIRECT_ENV_H

#include "engine/base/list.h"
#include "engine/base/pool.h"
#include "engine/io/whole_write.h"

struct log;
struct log_env;

struct direct_config {
    uint32_t min; // bytes of a log that wait for the disk, from which its batches go direct; 0: none ever do
    uint32_t flying; // ranges in flight at most; half as many if they are large
    bool
        adaptive; // only while that is the faster path on this disk (write_path.h), and then also with less than `min`
    bool random; // simulation: any batch goes either way by chance
};

struct direct_env {
    struct direct_config cfg;
    struct obj_pool pool;
    struct list_node waiting;     // ranges not yet started, oldest first
    struct list_node all;         // and those in flight
    struct list_node unconfirmed; // logs whose ranges have ended since the journal was last told of them
    uint32_t waiting_n, flying;
    uint64_t flying_bytes;
    uint64_t backlog; // that its logs had at recent appends: a moving average, weighted by bytes
    uint64_t opened;  // number of the newest
    struct space_wait space;
    struct log_env *env;
    // The log's durable end may move on.
    void (*settled)(void *ctx, struct log *l);
    void (*failed)(void *ctx, int err); // a write failed: the directory is offline
    void *ctx;
};

#endif
