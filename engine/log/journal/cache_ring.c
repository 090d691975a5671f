// The space accounting and the writes of a shard's cache ring. The ring is a circular file in the page cache with a copy of each
// write.caching batch that is not durable yet, so that a kill of the process loses no acknowledged record (S20). cache_ring.h has the
// interface, cache_ring_private.h the ring's state, and cache_ring_file.c creates and removes the files.
//
//   1. cache_ring_add puts a batch's entry at `head`, and into the last queued write. A *hold* keeps that space from being overwritten. A
//      large batch is not copied: the write *borrows* it from the log's memory (a *loan*).
//   2. cache_ring_flush starts the first queued write, as a buffered write without a sync. Only one is in flight at a time.
//   3. When the write completes, the owner (the shard) is notified for each *stream*, which is one log, and may acknowledge the batches.
//   4. Once the batches are durable in the journal or the segment, cache_ring_release drops their holds, which frees the space.
//
// If the ring is full, appends wait for owner.changed. If a write takes 250 ms, the ring counts as stalled and takes no batch until that
// write ends; the owner flushes the waiting batches to disk instead. If a file cannot be opened or written, its queued writes are reported
// as lost, so their batches count only when durable. After a shortage, such as a full disk, the ring then pauses for cfg.file_ms. Any other
// error is reported to owner.failed, which takes the log directory offline.
#include "engine/log/journal/cache_ring_private.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/point.h"
#include "engine/base/time_units.h"
#include "engine/log/journal/cache_ring_buffer.h"

#include <string.h>

// Divisors of the ring's size. An entry may take a quarter of it, and appends wait while more than a sixteenth is queued for writing.
enum { ENTRY_SHARE = 4, QUEUE_SHARE = 16 };
// If no write ends for this long, the journal is the faster way. A disk that is merely busy delays ext4's buffered writes by less.
enum { STALL_MS = 250 };

// Keeps the ring from `from` on from being overwritten, until one or more consecutive batches of a stream are durable.
struct ring_hold {
    struct list_node in_ring, in_stream; // on cache_ring.holds and ring_stream.holds
    uint64_t from;                       // ring position of the first batch's entry
    int64_t end_offset;                  // the offset after the last batch
};

// What one write contains of one stream, for the report to the owner when the write ends.
struct ring_mark {
    struct ring_stream *stream; // NULL after cache_ring_forget
    int64_t end_offset;         // the offset after the stream's last batch in this write
    uint64_t bytes;             // bytes of the stream's batches in this write
    const void *holder;         // the buffer that the stream's last loan came from
};

// One write of entries that follow each other in one file.
struct ring_write {
    struct list_node node; // on cache_ring.writes or spare_writes
    struct ring_file *file;
    uint64_t number, at;        // the write's serial number, from 1, and its start in the file, in bytes
    size_t done;                // bytes written so far; a short write is continued
    struct ring_buffer entries; // the bytes to write
    uint64_t pinned;            // this write's part of cache_ring.pinned, in bytes
    struct ring_mark *marks;    // one for each stream with a batch in this write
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

// Updates the gauge of held bytes.
static void report_use(struct cache_ring *ring)
{
    uint64_t held = ring->head - cache_ring_tail(ring);
    reactor_count(ring->r, METRIC_CACHE_RING_USED_BYTES, held - ring->reported);
    ring->reported = held;
}

// Returns where `head` lies in the current file, in bytes.
static uint64_t head_in_file(const struct cache_ring *ring)
{
    return ring->current ? (ring->head - ring->current->begin) % ring->cfg.bytes : 0;
}

// Returns the bytes to leave unused at the end of the file before an entry of `size` bytes, since an entry does not wrap around.
static uint64_t skipped_before(const struct cache_ring *ring, uint64_t size)
{
    uint64_t rest = ring->cfg.bytes - head_in_file(ring);
    return size > rest ? rest : 0;
}

// Whether an entry of `size` bytes would overwrite nothing that is held, and the queue of writes is short enough.
static bool fits(const struct cache_ring *ring, uint64_t size)
{
    uint64_t held = SL_CANARY(RING_OVERWRITES) ? 0 : ring->head - cache_ring_tail(ring);
    return held + skipped_before(ring, size) + size <= ring->cfg.bytes &&
           ring->queued_bytes <= ring->cfg.bytes / QUEUE_SHARE;
}

bool cache_ring_takes(const struct cache_ring *ring, uint32_t bytes)
{
    // While the ballast (the reserve for a full disk) has lent space, a growing file would take that space away.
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

// Wakes the fibers that wait to remove a file, and notifies the owner if the entry that waits for room now fits.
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
// Returns the write for the entry at `head`: the last queued write if it has not started and ends exactly there, or else a new one.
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

// Holds the entry at `head` until `end_offset` is released. With `joins` the stream's newest hold is extended, if there is one.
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

// Counts the memory that a loan keeps allocated. A stream's batches follow each other in memory, so a buffer counts once in a write.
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

// Ends the first queued write, and reports its batches to the owner as written or lost. The owner's callbacks may add entries and forget
// streams. Up to two writes are kept for reuse: one is filled while the other is in flight.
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

// Declares the ring stalled once the first queued write has waited for STALL_MS, and reports all waiting streams to the owner.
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
    if (w->done == w->entries.bytes) // `flying` is still set, so the callbacks add no entry to this write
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
    // IO_WRITE_BUSY keeps the write off the reactor's thread, where it could block on a frozen file system or on its journal.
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
