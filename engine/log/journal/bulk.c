#include "engine/log/journal/bulk.h"

#include "engine/base/canary.h"
#include "engine/base/point.h"
#include "engine/log/journal/store_private.h"

#include <errno.h>
#include <stdatomic.h>

void bulk_begin(struct bulk *b, struct store *store, uint32_t n, uint32_t min)
{
    *b = (struct bulk){.store = store, .dir = -1};
    if (!min || n < min)
        return;
    b->dir = fio_open(store_dir(store), IO_RDONLY | IO_DIRECTORY, 0);
    b->on = b->dir >= 0 && io_can_syncfs(reactor_io(fiber_reactor(fiber_current())), b->dir);
    if (!b->on)
        bulk_drop(b);
}

static int sync_file_system(const struct bulk *b)
{
    atomic_fetch_add(&b->store->bulk_syncs, 1);
    int rc = fio_syncfs(b->dir);
    if (rc == -EIO)
        store_fail(b->store, rc);
    atomic_fetch_sub(&b->store->bulk_syncs, 1);
    return rc;
}

int bulk_sync_file(const char *path)
{
    io_file f = fio_open(path, IO_RDWR, 0);
    if (f < 0)
        return f;
    int rc = fio_fsync(f, false), closed = fio_close(f);
    rc = rc ? rc : closed;
    return rc ? rc : fio_sync_parent(path);
}

bool bulk_is_syncing(const struct store *store)
{
    return atomic_load(&store->bulk_syncs) > 0;
}

// The syncfs may be another thread's, so this polls. There is no time limit, because only its result says whether the caller's bytes are
// durable. It waits for nothing but the disk, and beside commits no further one begins (create_missing in engine/shard/manage.c).
int bulk_await(const struct store *store)
{
    enum { POLL_MIN_NS = 500 * 1000, POLL_MAX_NS = 16 * 1000 * 1000 };
    if (SL_CANARY(SYNC_AFTER_FAILURE) || SL_CANARY(OWN_FAILURE_ONLY))
        return 0;
    for (uint64_t ns = POLL_MIN_NS; bulk_is_syncing(store); ns = SL_MIN(2 * ns, (uint64_t)POLL_MAX_NS))
        fiber_sleep(ns);
    return store_failed(store) == -EIO ? -EIO : 0;
}

int bulk_end(struct bulk *b)
{
    int rc = 0;
    if (!b->on)
        return 0;
    SL_POINT("bulk-syncing");
    if (!SL_CANARY(BULK_NOT_SYNCED))
        rc = sync_file_system(b);
    SL_POINT("bulk-synced");
    // Names that syncfs handed to the drive may be in its cache still: a sync empties that.
    if (!rc)
        rc = fio_fsync(b->dir, false);
    bulk_drop(b);
    return rc;
}

void bulk_drop(struct bulk *b)
{
    if (b->dir >= 0)
        (void)fio_close(b->dir);
    *b = (struct bulk){.dir = -1};
}
