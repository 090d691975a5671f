// A shard's state of deferred writes, which is a part of its log_env. With write.caching a batch is *deferred*: it waits in memory, and a
// later *flush* writes it to the journal or the segment. The deferred batches of one log are its *run*. engine/log/defer.h has the rules.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_DEFER_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_DEFER_ENV_H

#include "engine/base/list.h"
#include "engine/io/reactor.h"

struct log;

// The shard's callbacks.
struct defer_owner {
    void *ctx;
    // The log's batches below `end_offset` were added to the journal, and become durable with the commit group `sequence`.
    void (*flushed)(void *ctx, struct log *l, int64_t end_offset, uint64_t sequence);
    // Appends that defer_holds_back has refused may be tried again.
    void (*resume)(void *ctx);
};

struct defer_env {
    struct defer_owner owner;
    struct list_node runs; // logs that have a run, the oldest run first
    // the logs among those whose run is to be flushed as soon as the limit on writes in flight allows
    struct list_node due;
    uint32_t runs_n;
    uint64_t bytes;    // of all runs
    uint64_t writing;  // bytes of runs that were flushed, and that are not durable yet
    uint64_t most;     // the limit on `bytes` and `writing` together, from the memory plan
    uint64_t target;   // from so many `bytes` on, the oldest runs are flushed early
    bool holds;        // appends were refused, and wait for owner.resume
    struct ready work; // runs the pending work of defer.c from the event loop
};

#endif
