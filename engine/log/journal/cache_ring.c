// The space of a cache ring, and the writes that take its entries to the page cache. See cache_ring.h.
#include "engine/log/journal/cache_ring_private.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/point.h"
#include "engine/base/time_units.h"
#include "engine/log/journal/cache_ring_buffer.h"

#include <string.h>

// Fractions of the ring's bytes: the largest entry, and what may wait for its write before appends do.
enum { ENTRY_SHARE = 4, QUEUE_SHARE = 16 };
// After so long without the end of a write, the journal is the better way. A busy disk alone delays ext4's writes by less.
enum { STALL_MS = 250 };

struct ring_hold {
    struct list_node in_ring, in_stream;
    uint64_t from;      // position
    int64_t end_offset; // of its last batch
};

// What a write has of one stream.
struct ring_mark {
    struct ring_stream *stream; // NULL: it was forgotten
    int64_t end_offset;
    uint64_t bytes;
    const void *holder; // of its last loan
};

// Entries that follow each other in one file.
struct ring_write {
    struct list_node node;
    struct ring_file *file;
    uint64_t number, at; // `at`: bytes into the file
    size_t done;
    struct ring_buffer entries;
    uint64_t pinned; // its part of cache_ring.pinned
    struct ring_mark *marks;
    uint32_t marks_n, marks_cap;
};

static struct ring_hold *newest_hold(const struct ring_stream *s)
{
    return list_empty(&s->holds) ? NULL : list_entry(list_last(&s->holds), struct ring_hold, in_stream);
}

static struct ring_write *write_of(struct list_node *n)
{
    return n ? list_entry(n, struct ring_write, node) : NULL;
}

// ---- space --------------------------------------------------------------------------------------------------------------
uint64_t cache_ring_tail(const struct cache_ring *ring)
{
    const struct list_node *n = list_first(&ring->holds);
    return n ? list_entry(n, struct ring_hold, in_ring)->from : ring->head;
}

static void report_use(struct cache_ring *ring)
{
    uint64_t held = ring->head - cache_ring_tail(ring);
    reactor_count(ring->r, METRIC_CACHE_RING_USED_BYTES, held - ring->reported);
    ring->reported = held;
}

static uint64_t head_in_file(const struct cache_ring *ring)
{
    return ring->current ? (ring->head - ring->current->begin) % ring->cfg.bytes : 0;
}

// What stays unused at the end of the file, since an entry does not wrap.
static uint64_t skipped_before(const struct cache_ring *ring, uint64_t size)
{
    uint64_t rest = ring->cfg.bytes - head_in_file(ring);
    return size > rest ? rest : 0;
}

static bool fits(const struct cache_ring *ring, uint64_t size)
{
    uint64_t held = SL_CANARY(RING_OVERWRITES) ? 0 : ring->head - cache_ring_tail(ring);
    return held + skipped_before(ring, size) + size <= ring->cfg.bytes &&
           ring->queued_bytes <= ring->cfg.bytes / QUEUE_SHARE;
}

bool cache_ring_takes(const struct cache_ring *ring, uint32_t bytes)
{
    // A growing file would take the space that the ballast has lent.
    return ring_entry_size(IO_BLOCK, bytes) <= ring->cfg.bytes / ENTRY_SHARE && !ring->closing &&
           !ring->stalled && reactor_now(ring->r) >= ring->rests_until &&
           (ring->current || ring_file_can_begin(ring)) && !store_is_borrowing(ring->store);
}

bool cache_ring_has_room(struct cache_ring *ring, uint32_t bytes)
{
    uint64_t size = SL_MAX(ring_entry_size(IO_BLOCK, bytes), ring->wanted);
    if (fits(ring, size))
        return true;
    ring->wanted = size;
    return false;
}

bool cache_ring_keeps(const struct cache_ring *ring, const struct ring_stream *s)
{
    const struct ring_hold *h = newest_hold(s);
    if (!h || SL_CANARY(RING_OVERWRITES))
        return true;
    return ring->current && h->from >= ring->current->begin && ring->head - h->from < ring->cfg.bytes / 2;
}

static void on_notify(struct ready *w)
{
    struct cache_ring *ring = SL_CONTAINER_OF(w, struct cache_ring, notify);
    ring->wanted = 0;
    ring->owner.changed(ring->owner.ctx);
}

static void note_freed(struct cache_ring *ring)
{
    fiber_cond_broadcast(&ring->changed);
    if (ring->wanted && fits(ring, ring->wanted))
        ready_push(ring->r, &ring->notify);
}

void cache_ring_release(struct cache_ring *ring, struct ring_stream *s, int64_t offset)
{
    list_foreach_safe(n, &s->holds)
    {
        struct ring_hold *h = list_entry(n, struct ring_hold, in_stream);
        if (h->end_offset > offset)
            break;
        list_remove(&h->in_ring);
        list_remove(&h->in_stream);
        free(h);
    }
    report_use(ring);
    note_freed(ring);
}

void ring_stream_init(struct ring_stream *s)
{
    *s = (struct ring_stream){0};
    list_init(&s->holds);
}

void cache_ring_forget(struct cache_ring *ring, struct ring_stream *s)
{
    list_foreach(n, &ring->writes)
    {
        const struct ring_write *w = write_of(n);
        for (uint32_t i = 0; w->number <= s->write && i < w->marks_n; i++)
            if (w->marks[i].stream == s)
                w->marks[i].stream = NULL;
    }
    cache_ring_release(ring, s, INT64_MAX);
    ring_stream_init(s);
}

// ---- adding -------------------------------------------------------------------------------------------------------------
// The write that the entry at `head` belongs to.
static struct ring_write *open_write(struct cache_ring *ring)
{
    struct ring_write *w = write_of(list_last(&ring->writes));
    bool in_flight = ring->flying && w == write_of(list_first(&ring->writes));
    if (w && !in_flight && w->file == ring->current && w->at + w->entries.bytes == head_in_file(ring))
        return w;
    w = write_of(list_pop_front(&ring->spare_writes));
    if (!w)
        w = must_calloc(1, sizeof(*w));
    if (list_empty(&ring->writes))
        ring->waits_since = reactor_now(ring->r);
    if (!ring->stall.armed)
        timer_set(ring->r, &ring->stall, ring->waits_since + STALL_MS * MS);
    w->file = ring->current;
    w->file->writes++;
    w->number = ++ring->writes_made;
    w->at = head_in_file(ring);
    list_push_back(&ring->writes, &w->node);
    return w;
}

static void hold(struct cache_ring *ring, struct ring_stream *s, int64_t end_offset, bool joins)
{
    struct ring_hold *h = joins ? newest_hold(s) : NULL;
    if (!h) {
        h = must_calloc(1, sizeof(*h));
        h->from = ring->head;
        list_push_back(&ring->holds, &h->in_ring);
        list_push_back(&s->holds, &h->in_stream);
    }
    h->end_offset = end_offset;
}

bool cache_ring_borrows(const struct cache_ring *ring, uint64_t holder_bytes)
{
    return ring->pinned + holder_bytes <= ring->cfg.pinned_bytes;
}

// A stream's batches follow each other in memory, so a holder counts once in a write.
static void count_pinned(struct cache_ring *ring, struct ring_write *w, struct ring_mark *m,
                         const struct ring_loan *loan)
{
    uint32_t bytes = m->holder == loan->holder ? 0 : loan->holder_bytes;
    m->holder = loan->holder;
    w->pinned += bytes;
    ring->pinned += bytes;
}

void cache_ring_add(struct cache_ring *ring, struct ring_stream *s, const struct ring_entry *e,
                    const struct ring_loan *loans, uint32_t loans_n, int64_t end_offset, bool joins)
{
    uint64_t size = ring_entry_size(e->head_bytes, e->bytes);
    SL_ASSERT(fits(ring, size));
    if (!ring->current)
        ring_file_begin(ring);
    SL_POINT_IF(skipped_before(ring, size), "ring-wrapped");
    ring->head += skipped_before(ring, size);
    struct ring_write *w = open_write(ring);
    ring_buffer_add(&w->entries, e, &ring->journal->life, loans, loans_n);
    if (s->write != w->number) {
        MUST_ROOM(w->marks, w->marks_n, w->marks_cap);
        s->write = w->number;
        s->mark = w->marks_n++;
        w->marks[s->mark] = (struct ring_mark){.stream = s};
    }
    w->marks[s->mark].end_offset = end_offset;
    w->marks[s->mark].bytes += e->bytes;
    for (uint32_t i = 0; i < loans_n; i++)
        count_pinned(ring, w, &w->marks[s->mark], &loans[i]);
    hold(ring, s, end_offset, joins);
    ring->head += size;
    ring->queued_bytes += size;
    report_use(ring);
}

// ---- writing ------------------------------------------------------------------------------------------------------------
static void write_free(struct ring_write *w)
{
    ring_buffer_free(&w->entries);
    free(w->marks);
    free(w);
}

// Two spares are enough for writes that take turns. The owner's callbacks may add entries, and forget streams.
static void write_end(struct cache_ring *ring, bool written)
{
    struct ring_write *w = write_of(list_first(&ring->writes));
    for (uint32_t i = 0; i < w->marks_n; i++) {
        const struct ring_mark m = w->marks[i];
        if (m.stream && written) {
            m.stream->written = m.end_offset;
            ring->owner.written(ring->owner.ctx, m.stream, m.bytes);
        } else if (m.stream) {
            ring->owner.lost(ring->owner.ctx, m.stream);
        }
    }
    list_remove(&w->node);
    ring->waits_since = reactor_now(ring->r);
    ring->stalled = false;
    ring->queued_bytes -= w->entries.bytes;
    ring->pinned -= w->pinned;
    w->file->writes--;
    ring_buffer_clear(&w->entries, &ring->owner);
    w->pinned = w->done = w->marks_n = 0;
    if (list_first(&ring->spare_writes) == list_last(&ring->spare_writes))
        list_push_back(&ring->spare_writes, &w->node);
    else
        write_free(w);
    note_freed(ring);
}

static void on_stall(struct timer *t)
{
    struct cache_ring *ring = SL_CONTAINER_OF(t, struct cache_ring, stall);
    if (list_empty(&ring->writes) || ring->closing)
        return;
    if (reactor_now(ring->r) < ring->waits_since + STALL_MS * MS) {
        timer_set(ring->r, t, ring->waits_since + STALL_MS * MS);
        return;
    }
    ring->stalled = true;
    list_foreach(n, &ring->writes)
    {
        const struct ring_write *w = write_of(n);
        for (uint32_t i = 0; i < w->marks_n; i++)
            if (w->marks[i].stream)
                ring->owner.stalled(ring->owner.ctx, w->marks[i].stream);
    }
    ready_push(ring->r, &ring->notify);
}

void cache_ring_break(struct ring_file *f, int err)
{
    struct cache_ring *ring = f->ring;
    SL_POINT("ring-broken");
    f->broken = true;
    ring->rests_until = io_is_shortage(err) ? reactor_now(ring->r) + ring->cfg.file_ms * MS : UINT64_MAX;
    ring_file_switch(ring, NULL);
    if (!io_is_shortage(err)) {
        ring->owner.failed(ring->owner.ctx, err);
        return;
    }
    SL_LOG_EVERY(
        60000, SL_WARN, "journal",
        "the cache ring cannot be written, so topics with write.caching sync for a while dir=%s error=%s",
        ring->journal->dir, strerror(-err));
}

static void on_written(struct io_op *op, int32_t res)
{
    struct cache_ring *ring = SL_CONTAINER_OF(op, struct cache_ring, op);
    struct ring_write *w = write_of(list_first(&ring->writes));
    if (res > 0) {
        w->done += (size_t)res;
        SL_POINT("ring-written");
    } else {
        cache_ring_break(w->file, res && res != -EINTR ? res : -ENOSPC);
    }
    if (w->done == w->entries.bytes) // still in flight, so that no entry is added to it
        write_end(ring, true);
    ring->flying = false;
}

bool cache_ring_flush(struct cache_ring *ring)
{
    struct ring_write *w = write_of(list_first(&ring->writes));
    if (!w || ring->flying || (w->file->handle < 0 && !w->file->broken))
        return false;
    if (w->file->broken) {
        write_end(ring, false);
        return true;
    }
    uint32_t n = ring_buffer_iov(&w->entries, w->done, ring->iov, RING_IOV_MAX);
    ring->flying = true;
    ring->op = (struct io_op){.done = on_written};
    reactor_count(ring->r, METRIC_CACHE_RING_WRITES, 1);
    // On the reactor a buffered write could wait for a frozen file system, or for its journal.
    io_writev(reactor_io(ring->r), &ring->op, w->file->handle, ring->iov, n, w->at + w->done, IO_WRITE_BUSY);
    return true;
}

// ---- life cycle ---------------------------------------------------------------------------------------------------------
struct cache_ring *cache_ring_create(struct reactor *r, const struct cache_ring_config *cfg,
                                     const struct journal_config *journal, struct store *store,
                                     const struct cache_ring_owner *owner)
{
    SL_ASSERT(cfg->bytes <= INT32_MAX);
    struct cache_ring *ring = must_calloc(1, sizeof(*ring));
    *ring = (struct cache_ring){
        .r = r, .cfg = *cfg, .journal = journal, .store = store, .owner = *owner, .notify.run = on_notify};
    ring->cfg.bytes = SL_ALIGN_DOWN(cfg->bytes, (uint64_t)RING_ALIGN);
    ring->cfg.file_ms = cfg->file_ms ? cfg->file_ms : CACHE_RING_FILE_MS;
    fiber_cond_init(&ring->changed);
    timer_init(&ring->stall, on_stall);
    list_init(&ring->holds);
    list_init(&ring->writes);
    list_init(&ring->spare_writes);
    return ring;
}

void cache_ring_free_spares(struct cache_ring *ring)
{
    struct ring_write *w;
    while ((w = write_of(list_pop_front(&ring->spare_writes))))
        write_free(w);
}

void cache_ring_destroy(struct cache_ring *ring)
{
    if (!ring)
        return;
    SL_ASSERT(list_empty(&ring->holds));
    list_foreach(n, &ring->writes) ring_buffer_clear(&write_of(n)->entries, &ring->owner);
    list_splice_back(&ring->spare_writes, &ring->writes);
    cache_ring_free_spares(ring);
    timer_cancel(ring->r, &ring->stall);
    if (ring->notify.queued)
        ready_cancel(ring->r, &ring->notify);
    fiber_cond_destroy(&ring->changed);
    free(ring);
}
