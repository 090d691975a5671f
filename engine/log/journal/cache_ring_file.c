// The files of a cache ring. Each has a fiber, which opens it, has it replaced, and removes it. See cache_ring.h.
//
// No space is allocated for a file, and neither it nor its name is synced. So the file system normally never finds blocks for it.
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

static bool is_held(const struct ring_file *f)
{
    return cache_ring_tail(f->ring) < f->end && !SL_CANARY(RING_REMOVED_EARLY);
}

// Until it is not the current file any more. One of an idle ring gets no successor.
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
    // Without a successor the current file goes on, and the kernel writes it back.
    if (handle < 0 && (ring->current == f || !io_is_shortage(handle)))
        cache_ring_break(f, handle);
    if (handle >= 0 && ring->current && ring->current != f && ring->current->number < f->number) {
        SL_POINT("ring-replaced");
        ring_file_switch(ring, f);
    }
    serve(f);
    FIBER_AWAIT(&ring->changed, UINT64_MAX, !f->writes && (!is_held(f) || ring->closing));
    // A file that stays is harmless, and goes with the run's journal. Closing after the unlink spares the file system its blocks.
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
