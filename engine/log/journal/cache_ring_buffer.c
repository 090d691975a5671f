// Assembles the bytes of one write to a cache ring (cache_ring.h) without copying large batches. Entry headers, padding and small batches
// are copied into one buffer. For each *loan*, which is a piece of a batch that stays in its log's memory, only the place in that buffer is
// noted. ring_buffer_iov then interleaves both for writev. Lack of memory ends the process.
#include "engine/log/journal/cache_ring_buffer.h"

#include "engine/base/must.h"

#include <string.h>

// A loan, and where it belongs among the copied bytes.
struct ring_splice {
    struct ring_loan loan;
    size_t at; // so many bytes of ring_buffer.copies come before the loan
};

void ring_buffer_add(struct ring_buffer *b, const struct ring_entry *e, const struct sl_uuid *life,
                     const struct ring_loan *loans, uint32_t n)
{
    size_t size = ring_entry_size(e->head_bytes, e->bytes), copied = n ? size - e->bytes : size;
    if (sbuf_reserve(&b->copies, copied))
        sl_panic("out of memory for the cache ring");
    uint8_t *out = (uint8_t *)b->copies.data + b->copies.len;
    if (n) {
        size_t front = ring_entry_encode_front(e, life, out), lent = 0;
        memset(out + front, 0, copied - front);
        for (uint32_t i = 0; i < n; lent += loans[i++].len) {
            MUST_ROOM(b->loans, b->loans_n, b->loans_cap);
            b->loans[b->loans_n++] = (struct ring_splice){loans[i], b->copies.len + front};
        }
        SL_ASSERT(lent == e->bytes);
    } else {
        ring_entry_encode(e, life, out);
    }
    b->copies.len += copied;
    b->bytes += size;
}

// An array of iovecs that is being filled.
struct gathering {
    struct iovec *out;
    uint32_t n, max;
    size_t skip; // bytes still to be skipped before the first iovec
};

static void gather(struct gathering *g, const void *p, size_t len)
{
    size_t skipped = SL_MIN(g->skip, len);
    g->skip -= skipped;
    if (skipped < len && g->n < g->max)
        g->out[g->n++] = (struct iovec){.iov_base = (uint8_t *)p + skipped, .iov_len = len - skipped};
}

uint32_t ring_buffer_iov(const struct ring_buffer *b, size_t from, struct iovec *out, uint32_t max)
{
    struct gathering g = {.out = out, .max = max, .skip = from};
    size_t at = 0;
    for (uint32_t i = 0; i < b->loans_n; at = b->loans[i++].at) {
        gather(&g, b->copies.data + at, b->loans[i].at - at);
        gather(&g, b->loans[i].loan.p, b->loans[i].loan.len);
    }
    gather(&g, b->copies.data + at, b->copies.len - at);
    return g.n;
}

void ring_buffer_clear(struct ring_buffer *b, const struct cache_ring_owner *owner)
{
    for (uint32_t i = 0; i < b->loans_n; i++)
        owner->release(b->loans[i].loan.holder);
    b->loans_n = 0;
    b->copies.len = b->bytes = 0;
}

void ring_buffer_free(struct ring_buffer *b)
{
    SL_ASSERT(!b->bytes);
    sbuf_free(&b->copies);
    free(b->loans);
}
