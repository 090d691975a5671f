// A cache ring keeps a copy of a shard's write.caching batches in the kernel's page cache until they are durable, so that they outlive a
// kill of the process (S20). The owner, which is the shard, adds each batch, acknowledges it when the ring reports it as written, and
// releases it when it is durable. If the ring fails or stalls, the owner waits for the disk instead. docs/internals/write-caching.md has
// the design, and cache_ring_format.h the bytes.
//
// A *position* counts all bytes that the ring has ever taken, across wrap-arounds and files. A *stream* is one log. A stream *holds* the
// ring from the position of a batch on, so that it is not overwritten, until the stream releases that batch's offsets.
//
// All functions run on the shard's reactor. Only cache_ring_close suspends.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_H

#include "engine/log/journal/cache_ring_format.h"
#include "engine/log/journal/store.h"

struct cache_ring;

// The kernel writes a dirty file back after 30 s (vm.dirty_expire_centisecs), and checks every 5 s. A file that is removed sooner costs no
// I/O.
enum { CACHE_RING_FILE_MS = 10000 };

struct cache_ring_config {
    uint64_t bytes;        // the size of a file, and the most that may be held; 0: there is no ring
    uint32_t file_ms;      // age at which a file is replaced; 0: CACHE_RING_FILE_MS
    uint64_t pinned_bytes; // the most memory that loans (struct ring_loan) may keep allocated
};

// The ring's state for one log.
struct ring_stream {
    struct list_node holds; // the log's holds, the oldest first
    int64_t written;        // the offset after the log's last batch that the kernel has
    uint64_t write;         // number of the write with the log's newest batch; 0: none
    uint32_t mark;          // the log's index among the streams of that write
};

// A piece of a batch that the ring writes straight from the log's memory, without a copy. The bytes must not change until
// cache_ring_owner.release.
struct ring_loan {
    const uint8_t *p;
    uint32_t len;
    uint32_t holder_bytes; // size of `holder`, all of which stays allocated meanwhile
    void *holder;          // the buffer that contains the piece; the loan owns a reference to it
};

// The ring's callbacks. Only cache_ring_flush and cache_ring_destroy may run one before they return.
struct cache_ring_owner {
    void *ctx;
    // s->written has advanced, by `bytes` of batches.
    void (*written)(void *ctx, struct ring_stream *s, uint64_t bytes);
    // The stream's batches beyond s->written will not be written to the ring.
    void (*lost)(void *ctx, struct ring_stream *s);
    // The stream's batches beyond s->written have waited long, but may still be written.
    void (*stalled)(void *ctx, struct ring_stream *s);
    // cache_ring_has_room or cache_ring_keeps may have a different result now.
    void (*changed)(void *ctx);
    // Drops a loan's reference to its holder. It must do nothing but free memory.
    void (*release)(void *holder);
    // A file operation has failed with `err` (-errno), and not for a shortage. The directory has to go offline (S8).
    void (*failed)(void *ctx, int err);
};

// `journal` names the directory, the broker's run and the shard; it and `store` must outlive the ring. No file is created before the first
// batch.
struct cache_ring *cache_ring_create(struct reactor *r, const struct cache_ring_config *cfg,
                                     const struct journal_config *journal, struct store *store,
                                     const struct cache_ring_owner *owner);
// Fiber. Stops taking batches, and closes the files. It removes the files that nothing holds, unless the directory has failed.
void cache_ring_close(struct cache_ring *ring);
// Frees the memory, without I/O. All streams must have been forgotten. `ring` may be NULL.
void cache_ring_destroy(struct cache_ring *ring);

void ring_stream_init(struct ring_stream *s);

// Whether a batch of `bytes` can enter the ring, now or after a wait for room. Returns false if the batch is too large, or the ring is
// stalled, paused after an error, closing or without a file to write to. It also does so while the directory has borrowed from its reserve
// for a full disk.
bool cache_ring_takes(const struct cache_ring *ring, uint32_t bytes);
// Whether such a batch fits now. After false, owner.changed follows. Until then smaller batches get no room either, so that they cannot
// starve a large one.
bool cache_ring_has_room(struct cache_ring *ring, uint32_t bytes);
// Whether the ring accepts further loans whose holders have `holder_bytes` together. If not, the batch has to be copied.
bool cache_ring_borrows(const struct cache_ring *ring, uint64_t holder_bytes);
// Adds the entry, and holds it until `end_offset` is released. Requires cache_ring_takes and cache_ring_has_room. With `joins` the entry
// shares the stream's newest hold. The batch is copied, unless there are loans; those must have the same bytes as e->batch.
void cache_ring_add(struct cache_ring *ring, struct ring_stream *s, const struct ring_entry *e,
                    const struct ring_loan *loans, uint32_t loans_n, int64_t end_offset, bool joins);
// Frees the space of the stream's batches below `offset`, which are durable now.
void cache_ring_release(struct cache_ring *ring, struct ring_stream *s, int64_t offset);
// Resets the stream as ring_stream_init does, and drops its holds. The owner gets no more callbacks for its earlier batches.
void cache_ring_forget(struct cache_ring *ring, struct ring_stream *s);
// Whether the stream's newest hold may stay. Returns false if the hold is in the older half of the ring or in a file that was replaced; the
// owner should then flush those batches.
bool cache_ring_keeps(const struct cache_ring *ring, const struct ring_stream *s);

// Call once in each turn of the reactor. Starts the next queued write unless one is in flight, or drops it if its file is broken. Returns
// true if it did either.
bool cache_ring_flush(struct cache_ring *ring);

#endif
