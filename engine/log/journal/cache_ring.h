// A cache ring keeps a shard's batches of write caching in the kernel's page cache until they are durable, so that they outlive the
// process (S20). docs/internals/write-caching.md has the design, and cache_ring_format.h the bytes.
//
// A *position* counts all bytes that the ring has taken, over laps and files. A *stream* is one log. It *holds* the ring from a position
// on until it releases the offsets that lie there. The shard's reactor only; only cache_ring_close suspends.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_H

#include "engine/log/journal/cache_ring_format.h"
#include "engine/log/journal/store.h"

struct cache_ring;

// The kernel writes a dirty file back after 30 s (vm.dirty_expire_centisecs), and looks every 5 s. One that is removed sooner costs no I/O.
enum { CACHE_RING_FILE_MS = 10000 };

struct cache_ring_config {
    uint64_t bytes;        // of a file, and of all that is held; 0: there is no ring
    uint32_t file_ms;      // after which a file is replaced; 0: CACHE_RING_FILE_MS
    uint64_t pinned_bytes; // the most memory that its loans keep allocated
};

struct ring_stream {
    struct list_node holds; // the oldest first
    int64_t written;        // end offset of its last batch that the kernel has
    uint64_t write;         // number of the write that has its newest batch,
    uint32_t mark;          // and its place among the streams of that write
};

// A piece of a batch that the ring writes from where its log has it. The bytes must not change until cache_ring_owner.release.
struct ring_loan {
    const uint8_t *p;
    uint32_t len;
    uint32_t holder_bytes; // the memory that stays allocated meanwhile
    void *holder;          // has a reference for this piece
};

// None is called from inside a call of the owner.
struct cache_ring_owner {
    void *ctx;
    // The stream's `written` has grown, by so many bytes of batches.
    void (*written)(void *ctx, struct ring_stream *s, uint64_t bytes);
    // Its batches beyond `written` will not be written.
    void (*lost)(void *ctx, struct ring_stream *s);
    // They have waited long, and may still be written.
    void (*stalled)(void *ctx, struct ring_stream *s);
    // cache_ring_has_room or cache_ring_keeps may have another result.
    void (*changed)(void *ctx);
    // Drops the reference of a loan. Memory only.
    void (*release)(void *holder);
    // A file operation has failed, and not for a shortage (S8).
    void (*failed)(void *ctx, int err);
};

// `journal` names the directory, the run and the shard; it and `store` outlive the ring. No file is made before the first batch.
struct cache_ring *cache_ring_create(struct reactor *r, const struct cache_ring_config *cfg,
                                     const struct journal_config *journal, struct store *store,
                                     const struct cache_ring_owner *owner);
// Fiber. Takes no batch any more, and closes the files. It removes those that nothing holds, unless the directory has failed.
void cache_ring_close(struct cache_ring *ring);
// Memory only, after all streams are forgotten. May be NULL.
void cache_ring_destroy(struct cache_ring *ring);

void ring_stream_init(struct ring_stream *s);

// Whether a batch of so many bytes can enter it now, or after a wait for room.
bool cache_ring_takes(const struct cache_ring *ring, uint32_t bytes);
// For such a batch. False: owner.changed follows. Until then smaller batches get no room either, so that they cannot starve it.
bool cache_ring_has_room(struct cache_ring *ring, uint32_t bytes);
// Whether it takes further loans, whose holders have so many bytes together.
bool cache_ring_borrows(const struct cache_ring *ring, uint64_t holder_bytes);
// Requires cache_ring_takes and cache_ring_has_room. Adds the entry, and holds it until `end_offset` is released. `joins`: it shares the
// stream's newest hold. The batch is copied, unless there are loans: those must have the same bytes.
void cache_ring_add(struct cache_ring *ring, struct ring_stream *s, const struct ring_entry *e,
                    const struct ring_loan *loans, uint32_t loans_n, int64_t end_offset, bool joins);
// The stream's batches below `offset` are durable.
void cache_ring_release(struct cache_ring *ring, struct ring_stream *s, int64_t offset);
// The stream is as after ring_stream_init, and the owner hears no more of its earlier batches.
void cache_ring_forget(struct cache_ring *ring, struct ring_stream *s);
// Whether the stream's newest hold may last. False: it is in the older half of the ring, or in a file that was replaced.
bool cache_ring_keeps(const struct cache_ring *ring, const struct ring_stream *s);

// Once per turn: starts a write of all that was added, unless one is in flight. True if it did.
bool cache_ring_flush(struct cache_ring *ring);

#endif
