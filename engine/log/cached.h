// Write caching of one log: which batches enter the shard's cache ring, and how far the log outlives the process (S20).
//
// A batch in the ring counts once the kernel has it. One that does not enter it, and all behind that one, count only when it is durable:
// a replay of the ring ends at the first batch that it lacks. The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_LOG_CACHED_H
#define SLUICE_ENGINE_LOG_CACHED_H

#include "engine/log/journal/cache_ring.h"

struct log;
struct log_append;
struct log_mark;

// What a log has of it.
struct cached {
    struct ring_stream stream;
    int64_t uncached_end; // behind its last batch that is not in the ring
    uint64_t headed;      // the journal generation in which an entry had the head of its block (S5)
};

// Up to this offset no kill loses a record. It is at least the durable end, and it falls back to that when a batch is not cached.
int64_t log_safe_end(const struct log *l);
// True: the log's next batch, of so many bytes, has to wait for cache_ring_owner.changed.
bool log_awaits_ring(struct log *l, uint32_t bytes);
// The log of a stream that the ring reports.
struct log *log_of_stream(struct ring_stream *s);
// For cache_ring_owner.lost: what the log has appended counts when it is durable, and is flushed.
void log_on_ring_lost(struct log *l);
// For cache_ring_owner.release. The extent may have outlived its log.
void log_on_ring_release(void *holder);

// For log_append, before it publishes the batch. Whether that will enter the ring.
bool cached_admits(struct log *l, const struct log_append *a);
// For log_append, after a batch that began at `at`, and whose `cached` says so. `joins`: it continues the deferred run.
void cached_append(struct log *l, const struct log_mark *at, const struct log_append *a, bool joins);
// Before the log is freed, is truncated or changes its shard.
void cached_forget(struct log *l);

#endif
