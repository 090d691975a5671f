// The bytes of one write of a cache ring: copies, and between them large batches that stay where their logs have them.
// The shard's reactor only.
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

// Appends an entry of the run `life`. With `n` loans, those are its batch, and the buffer takes over their references.
// It panics without memory.
void ring_buffer_add(struct ring_buffer *b, const struct ring_entry *e, const struct sl_uuid *life,
                     const struct ring_loan *loans, uint32_t n);
// Describes the bytes from `from` on in at most `max` pieces, and returns their number. They are valid until the buffer changes.
uint32_t ring_buffer_iov(const struct ring_buffer *b, size_t from, struct iovec *out, uint32_t max);
// Empties it, and returns the loans to `owner`. It keeps its own memory.
void ring_buffer_clear(struct ring_buffer *b, const struct cache_ring_owner *owner);
// It must be empty.
void ring_buffer_free(struct ring_buffer *b);

#endif
