// One commit group: a stream of block-aligned chunks, filled entry by entry and written at once.
#include "engine/log/journal/journal_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "engine/base/crc32c.h"

static const uint8_t zeros[8];

// The kernel pins a write's memory page by page, and hands the disk each page apart. So a journal that has needed BUSY_CHUNKS at a time
// takes its chunks from slabs of one huge page, and keeps them. One with little load stays small.
enum { SLAB = 2 << 20, SLAB_CHUNKS = SLAB / JOURNAL_CHUNK, BUSY_CHUNKS = 8 };

static void chunk_keep(struct journal *j, struct jchunk *c)
{
    c->next = j->free_chunks;
    j->free_chunks = c;
    j->free_chunks_n++;
}

static bool chunk_add(struct journal *j)
{
    bool busy = j->slab_chunks || j->single_chunks >= BUSY_CHUNKS;
    bool slab = busy && j->slab_chunks + SLAB_CHUNKS <= j->keep_chunks;
    uint8_t *data = slab ? aligned_alloc(SLAB, SLAB) : aligned_alloc(JOURNAL_BLOCK, JOURNAL_CHUNK);
    uint32_t n = 0;
    if (data && slab)
        (void)madvise(data, SLAB, MADV_HUGEPAGE); // advice: nothing to do if refused
    for (struct jchunk *c; data && n < (slab ? SLAB_CHUNKS : 1) && (c = malloc(sizeof(*c))); n++) {
        *c = (struct jchunk){.data = data + (size_t)n * JOURNAL_CHUNK, .in_slab = slab, .owns_data = !n};
        chunk_keep(j, c);
    }
    *(slab ? &j->slab_chunks : &j->single_chunks) += n;
    if (!n)
        free(data);
    return n > 0;
}

static struct jchunk *chunk_get(struct journal *j)
{
    if (!j->free_chunks && !chunk_add(j))
        return NULL;
    struct jchunk *c = j->free_chunks;
    j->free_chunks = c->next;
    j->free_chunks_n--;
    c->next = NULL;
    return c;
}

static void chunk_free(struct jchunk *c)
{
    if (c->owns_data)
        free(c->data);
    free(c);
}

// Keeps as many as the open group and those in flight need in the steady state; the rest of a burst goes
// back.
static void chunk_put(struct journal *j, struct jchunk *c)
{
    if (c->in_slab || (!j->slab_chunks && j->free_chunks_n < j->keep_chunks)) {
        chunk_keep(j, c);
        return;
    }
    j->single_chunks--;
    chunk_free(c);
}

void chunk_free_all(struct journal *j)
{
    while (j->free_chunks) {
        struct jchunk *c = j->free_chunks;
        j->free_chunks = c->next;
        chunk_free(c);
    }
    j->free_chunks_n = 0;
}

struct jgrp *group_get(struct journal *j, uint64_t sequence)
{
    struct list_node *n = list_pop_front(&j->spare);
    struct jgrp *g = n ? list_entry(n, struct jgrp, node) : calloc(1, sizeof(*g));
    if (!g)
        return NULL;
    struct iovec *iov = g->iov;
    uint32_t cap = g->iov_cap;
    *g = (struct jgrp){.j = j,
                       .sequence = sequence,
                       .len = JOURNAL_HEADER,
                       .slack_ns = UINT32_MAX,
                       .iov = iov,
                       .iov_cap = cap};
    list_init(&g->node);
    return g;
}

void group_put(struct journal *j, struct jgrp *g)
{
    while (g->first) {
        struct jchunk *c = g->first;
        g->first = c->next;
        chunk_put(j, c);
    }
    g->last = NULL;
    list_push_back(&j->spare, &g->node);
}

void group_destroy(struct jgrp *g)
{
    while (g->first) {
        struct jchunk *c = g->first;
        g->first = c->next;
        chunk_free(c);
    }
    free(g->iov);
    free(g);
}

bool group_reserve(struct journal *j, const struct jgrp *g, uint64_t bytes)
{
    uint64_t have = g->first ? SL_ALIGN_UP(g->len, (uint64_t)JOURNAL_CHUNK) : 0;
    uint64_t want = SL_ALIGN_UP(g->len + g->held + bytes, (uint64_t)JOURNAL_CHUNK);
    while (j->free_chunks_n < (want - have) / JOURNAL_CHUNK)
        if (!chunk_add(j))
            return false;
    return true;
}

static bool group_grow(struct journal *j, struct jgrp *g)
{
    struct jchunk *c = chunk_get(j);
    if (!c)
        return false;
    if (g->last)
        g->last->next = c;
    else
        g->first = c;
    g->last = c;
    return true;
}

static bool stream_put_pieces(struct journal *j, struct jgrp *g, const void *p, size_t n)
{
    const uint8_t *from = p;
    while (n > 0) {
        size_t at = g->len % JOURNAL_CHUNK;
        if (at == 0 && !group_grow(j, g))
            return false;
        size_t part = SL_MIN(n, JOURNAL_CHUNK - at);
        memcpy(g->last->data + at, from, part);
        g->len += part;
        from += part;
        n -= part;
    }
    return true;
}

// Nearly everything fits into the last chunk.
static inline bool stream_put(struct journal *j, struct jgrp *g, const void *p, size_t n)
{
    size_t at = g->len % JOURNAL_CHUNK;
    if (sl_unlikely(at == 0 || n == 0 || n > JOURNAL_CHUNK - at))
        return stream_put_pieces(j, g, p, n);
    memcpy(g->last->data + at, p, n);
    g->len += n;
    return true;
}

bool group_append(struct journal *j, struct jgrp *g, const struct jentry *e, const struct iovec *payload,
                  uint32_t n)
{
    uint8_t b[JOURNAL_ENTRY];
    jentry_encode(e, b);
    if (!g->first && !group_grow(j, g))
        return false;
    if (!stream_put(j, g, b, sizeof(b)))
        return false;
    g->entries_crc = crc32c(g->entries_crc, b, sizeof(b));
    g->count++;
    uint64_t start = g->len, bytes = jentry_payload_len(e);
    if (bytes > 0)
        for (uint32_t i = 0; i < n; i++)
            if (!stream_put(j, g, payload[i].iov_base, payload[i].iov_len))
                return false;
    SL_ASSERT(g->len - start == bytes);
    return stream_put(j, g, zeros, SL_ALIGN_UP(g->len, 8) - g->len);
}

static void encode_header(struct journal *j, struct jgrp *g)
{
    struct jgroup h = {
        .life = j->cfg.life,
        .generation = g->file->generation,
        .position = g->position,
        .sequence = g->sequence,
        .durable_through = j->durable,
        .prev_crc = j->last_crc,
        .shard = j->cfg.shard,
        .length = g->length,
        .count = g->count,
        .flags = g->flags,
    };
    uint8_t *out = g->first->data;
    jgroup_encode(&h, out);
    uint32_t crc = jgroup_crc_header(out, &h.life);
    crc = crc32c_combine(crc, g->entries_crc, (uint64_t)g->count * JOURNAL_ENTRY);
    jgroup_set_crc(out, crc);
    j->last_crc = crc;
}

static bool iov_reserve(struct jgrp *g)
{
    uint32_t n = (g->length + JOURNAL_CHUNK - 1) / JOURNAL_CHUNK;
    if (n <= g->iov_cap)
        return true;
    struct iovec *iov = realloc(g->iov, n * sizeof(*iov));
    if (!iov)
        return false;
    g->iov = iov;
    g->iov_cap = n;
    return true;
}

bool group_start(struct journal *j, struct jgrp *g)
{
    SL_ASSERT(g->file && g->file->state == JF_USED);
    g->length = (uint32_t)group_padded(g->len);
    if ((!g->first && !group_grow(j, g)) || !iov_reserve(g)) {
        group_put(j, g);
        journal_fail(j, -ENOMEM);
        return false;
    }
    // The last chunk's block is padded with zeros: chunks are recycled and hold older bytes.
    memset(g->last->data + (g->len - 1) % JOURNAL_CHUNK + 1, 0, g->length - g->len);
    encode_header(j, g);
    g->transfer = iosched_begin(j->sched, IO_COMMIT, g->length);
    j->newest_ns = g->started_ns = g->transfer.began;
    list_push_back(&j->in_flight, &g->node);
    j->in_flight_n++;
    j->last_closing = g->count == 0;
    j->stats.groups++;
    j->stats.bytes += g->length;
    group_write(j, g);
    return true;
}

void group_write(struct journal *j, struct jgrp *g)
{
    uint32_t n = 0;
    uint32_t at = 0;
    for (struct jchunk *c = g->first; c; c = c->next) {
        uint32_t len = SL_MIN(g->length - at, (uint32_t)JOURNAL_CHUNK);
        uint32_t skip = g->write.at > at ? SL_MIN(g->write.at - at, len) : 0;
        if (len > skip) {
            SL_ASSERT(n < g->iov_cap);
            g->iov[n++] = (struct iovec){.iov_base = c->data + skip, .iov_len = len - skip};
        }
        at += len;
    }
    SL_ASSERT(at == g->length && n > 0);
    g->op = (struct io_op){.done = journal_write_done};
    io_writev(reactor_io(j->r), &g->op, g->file->f, g->iov, n, g->position + g->write.at,
              journal_write_flags(j));
}
