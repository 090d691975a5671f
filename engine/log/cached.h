// The part of write caching (write.caching=true) that belongs to one log: which batches enter the shard's cache ring, and up to which
// offset the log survives a crash of the process. The *cache ring* is a set of files in the kernel's page cache, from which the next
// startup replays batches that were not synced yet (journal/cache_ring.h).
//
// A batch may be acknowledged once it lies below the log's *safe end* (S20). A batch in the ring does so when its buffered write has
// completed. A batch that does not enter the ring, and all batches after it, must wait until that batch is durable, because a replay of
// the ring ends at the first batch that it lacks.
//
// Only the shard's reactor calls these functions, and none suspends.
#ifndef SLUICE_ENGINE_LOG_CACHED_H
#define SLUICE_ENGINE_LOG_CACHED_H

#include "engine/log/journal/cache_ring.h"

struct log;
struct log_append;
struct log_mark;

// The write caching state of one log.
struct cached {
    struct ring_stream stream; // the log's state in the ring
    int64_t uncached_end;      // the offset after the log's last batch that is not in the ring
    // The last journal generation (use of a journal file) in which a ring entry also held the earlier bytes of its batch's first 4 KiB
    // block. Recovery needs those bytes to restore a torn block (S5). 0: none.
    uint64_t headed;
};

// Returns the offset up to which no kill loses a record. It is at least the durable end, and falls back to the durable end when a batch
// is not cached.
int64_t log_safe_end(const struct log *l);
// Returns true if the log's next batch, of `bytes`, has to wait for room in the ring. The ring then calls cache_ring_owner.changed.
bool log_awaits_ring(struct log *l, uint32_t bytes);
// Returns the log that owns `s`, for the ring's callbacks.
struct log *log_of_stream(struct ring_stream *s);
// For cache_ring_owner.lost: the ring will not write the log's latest batches. They are flushed, and count only when they are durable.
void log_on_ring_lost(struct log *l);
// For cache_ring_owner.release: drops the ring's reference to an extent, a buffer of records. The extent may have outlived its log.
void log_on_ring_release(void *holder);

// For log_append, before it publishes the batch. Returns whether the batch will enter the ring.
bool cached_admits(struct log *l, const struct log_append *a);
// For log_append, after it has published a batch at `at`. Adds the batch to the ring if a->cached is set, and otherwise notes that the
// ring lacks it. `joins` says that the batch continues the log's run of deferred batches (defer.h).
void cached_append(struct log *l, const struct log_mark *at, const struct log_append *a, bool joins);
// Takes the log out of the ring. Call it before the log is freed, is truncated or changes its shard.
void cached_forget(struct log *l);

#endif
