// Creates, replaces and removes the files of a cache ring, which keeps write.caching batches in the page cache (cache_ring.h). No space is
// allocated for a file, neither it nor its name is synced, and it is removed before the kernel would write it back. So normally no byte of
// it reaches the disk. At most two files exist at a time, and each has a fiber that does this:
//
//   1. It creates the file, and makes it the current one, which takes new entries.
//   2. After cfg.file_ms it starts a successor, or none if the ring is idle.
//   3. It waits until the file's writes have ended and nothing *holds* it, that is until its batches are durable. Then it removes it.
//
// If a successor cannot be created because of a shortage, the current file stays in use. Any other failure to create a file goes to
// cache_ring_break. A file that is still held when the ring closes, or whose directory has failed, is left for the next start.
#include "engine/log/journal/cache_ring_private.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/time_units.h"

void ring_file_switch(struct cache_ring *ring, struct ring_file *next)
{
    if (ring->current)
        ring->current->end = ring->head;
    if (next)
        next->begin = ring->head;
    ring->current = next;
    fiber_cond_broadcast(&ring->changed);
    ready_push(ring->r, &ring->notify);
}

// Whether a file that was replaced may still have batches that are not durable.
static bool is_held(const struct ring_file *f)
{
    return cache_ring_tail(f->ring) < f->end && !SL_CANARY(RING_REMOVED_EARLY);
}

// Returns when `f` is not the current file any more. Every cfg.file_ms it tries to replace `f`; an idle ring gets no successor.
static void serve(struct ring_file *f)
{
    struct cache_ring *ring = f->ring;
    while (!FIBER_AWAIT(&ring->changed, reactor_now(ring->r) + ring->cfg.file_ms * MS, ring->current != f)) {
        if (!ring_file_can_begin(ring))
            continue;
        if (list_empty(&ring->holds)) {
            ring_file_switch(ring, NULL);
            cache_ring_free_spares(ring);
        } else {
            ring_file_begin(ring);
        }
    }
}

static void file_fiber(void *arg)
{
    struct ring_file *f = arg;
    struct cache_ring *ring = f->ring;
    char path[SL_PATH_BYTES];
    ring_file_path(ring->journal->dir, &ring->journal->life, ring->journal->shard, f->number, path,
                   sizeof(path));
    io_file handle = fio_open(path, IO_RDWR | IO_CREATE | IO_EXCL | IO_COMMITS, 0600);
    f->handle = handle;
    // If a shortage only prevents a successor, the current file stays in use, and the kernel may write it back.
    if (handle < 0 && (ring->current == f || !io_is_shortage(handle)))
        cache_ring_break(f, handle);
    if (handle >= 0 && ring->current && ring->current != f && ring->current->number < f->number) {
        SL_POINT("ring-replaced");
        ring_file_switch(ring, f);
    }
    serve(f);
    FIBER_AWAIT(&ring->changed, UINT64_MAX, !f->writes && (!is_held(f) || ring->closing));
    // A file that stays is harmless, and is removed with this run's journal. Closing only after the unlink keeps the file system from
    // allocating blocks for the file.
    if (handle >= 0 && !is_held(f) && !store_failed(ring->store))
        (void)fio_unlink(path, false);
    if (handle >= 0)
        (void)fio_close(handle);
    f->ring = NULL;
    fiber_cond_broadcast(&ring->changed);
}

bool ring_file_can_begin(const struct cache_ring *ring)
{
    return !ring->files[0].ring || !ring->files[1].ring;
}

void ring_file_begin(struct cache_ring *ring)
{
    SL_ASSERT(ring_file_can_begin(ring) && !ring->closing);
    struct ring_file *f = &ring->files[ring->files[0].ring ? 1 : 0];
    *f = (struct ring_file){.ring = ring, .handle = -1, .number = ring->files_made++};
    if (!ring->current)
        ring_file_switch(ring, f);
    (void)must_have(fiber_spawn(ring->r, file_fiber, f, 0));
}

void cache_ring_close(struct cache_ring *ring)
{
    ring->closing = true;
    timer_cancel(ring->r, &ring->stall);
    ring_file_switch(ring, NULL);
    FIBER_AWAIT(&ring->changed, UINT64_MAX, !ring->files[0].ring && !ring->files[1].ring);
}
