// A shard keeps this state of deferred writes in its log_env. engine/log/defer.h describes them.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_DEFER_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_DEFER_ENV_H

#include "engine/base/list.h"
#include "engine/io/reactor.h"

struct log;

struct defer_owner {
    void *ctx;
    // The log's batches below `end_offset` were added to the journal, and are durable with the group `sequence`.
    void (*flushed)(void *ctx, struct log *l, int64_t end_offset, uint64_t sequence);
    // Appends that defer_holds_back has refused may be tried again.
    void (*resume)(void *ctx);
};

struct defer_env {
    struct defer_owner owner;
    struct list_node runs; // logs that have a run, the oldest run first
    struct list_node due;  // those among them whose run is to be flushed as soon as the window has room
    uint32_t runs_n;
    uint64_t bytes;   // of all runs
    uint64_t writing; // bytes of runs that were flushed, and that are not durable yet
    uint64_t most;    // of `bytes` and `writing` together, from the memory plan
    uint64_t target;  // `bytes` from which the oldest runs are flushed before their time
    bool holds;       // appends wait for `resume`
    struct ready work;
};

#endif
