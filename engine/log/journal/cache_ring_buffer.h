// The bytes of one write to a cache ring (cache_ring.h). They consist of copies and, between them, *loans*: pieces of large batches that
// are written straight from their logs' memory. The shard's reactor only.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_BUFFER_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_BUFFER_H

#include "engine/log/journal/cache_ring.h"

// All zeros is an empty buffer.
struct ring_buffer {
    struct sbuf copies;        // headers, padding, and the batches that are not borrowed
    struct ring_splice *loans; // in the order of the file
    uint32_t loans_n, loans_cap;
    size_t bytes; // of the copies and the loans together
};

// Appends an entry; `life` is the id of the broker's run. If `n` is not 0, the loans make up the entry's batch, and the buffer takes over
// their references. It panics without memory.
void ring_buffer_add(struct ring_buffer *b, const struct ring_entry *e, const struct sl_uuid *life,
                     const struct ring_loan *loans, uint32_t n);
// Describes the buffer from byte `from` on in at most `max` iovecs, and returns their number. They are valid until the buffer changes.
uint32_t ring_buffer_iov(const struct ring_buffer *b, size_t from, struct iovec *out, uint32_t max);
// Empties the buffer, and returns the loans through owner->release. The buffer keeps its own memory for reuse.
void ring_buffer_clear(struct ring_buffer *b, const struct cache_ring_owner *owner);
// Frees the memory of a buffer, which must be empty.
void ring_buffer_free(struct ring_buffer *b);

#endif
