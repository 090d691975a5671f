// An extent: aligned memory that holds the bytes [pos, pos + len) of one segment file (S13).
//
// Bytes below `len` are published and never change; an append writes beyond them and publishes afterwards. The memory
// is a multiple of 4 KiB, aligned to 4 KiB, and starts at a block of the file, so that whole blocks are written back as they
// are. Reference counted: one reference is the segment's while the extent is on its list, one
// for each piece handed to a reader. The cache key is (file id, pos); file ids are never reused.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_EXTENT_H
#define SLUICE_ENGINE_LOG_SEGMENT_EXTENT_H

#include "engine/base/list.h"
#include "engine/base/pool.h"

struct cache;
struct extent {
    struct list_node node;             // on its segment's list, by position
    struct list_node lru;              // on log_env.lru or log_env.retained when clean
    uint64_t cleaned_at;               // log_env.cleaned when it became clean
    struct segment *seg;               // NULL once it left the segment, and for extents of the cold cache
    struct cache *cache;               // of the cold cache (cache.h): NULL for the tail's
    void (*release)(struct extent *e); // not NULL: it is of no pool, and this frees it
    struct buf_pool *pool;
    uint8_t *mem;
    uint64_t file_id;
    uint32_t pos;
    uint32_t cap, len;
    uint32_t refs;
    uint32_t pins;    // pieces of fetch responses among `refs` (engine/shard/fetch/pins.h)
    uint64_t *pinned; // while there are any: the sum in which `cap` counts
    int64_t
        first_offset; // only of remote records, for which file_id and pos name their object and their place in it
};

// Bytes to send: a chain of pieces in extents, each holding one reference.
struct log_piece {
    struct extent *ext;
    const uint8_t *p;
    uint32_t len;
};

// Where the bytes of a piece lie in their log, so that they can be read again without holding the extent.
struct log_span {
    uint64_t file_id;
    int64_t near; // with `remote`: an offset in the same object, from which the search starts
    uint32_t pos;
    bool remote;
};
// Any thread, while the piece holds its reference.
static inline struct log_span log_span_of(const struct log_piece *p)
{
    const struct extent *e = p->ext;
    struct log_span s = {e->file_id, e->first_offset, e->pos + (uint32_t)(p->p - e->mem), e->release != NULL};
    return s;
}

// A new extent with one reference, or NULL when the pool is at its limit. Content undefined.
struct extent *extent_new(struct buf_pool *pool, uint64_t file_id, uint32_t pos, uint32_t cap);
static inline struct extent *extent_ref(struct extent *e)
{
    e->refs++;
    return e;
}
// Drops a reference; the last one frees, or leaves it to the cache.
void extent_unref(struct extent *e);

#endif
