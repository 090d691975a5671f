#include "engine/log/journal/bulk.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/point.h"
#include "engine/base/time_units.h"
#include "engine/log/journal/store_private.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>

// The lower half of store.unsynced counts the writers that have unsynced bytes, and the upper half all that ever had.
static const uint64_t WRITER_BEGINS = (UINT64_C(1) << 32) + 1;
static const uint64_t SYNCED_PATIENCE_NS = 500 * MS;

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

void bulk_note_unsynced(struct store *store)
{
    if (store)
        atomic_fetch_add(&store->unsynced, WRITER_BEGINS);
}

void bulk_note_synced(struct store *store)
{
    if (store)
        atomic_fetch_sub(&store->unsynced, 1);
}

// Other shards may be syncing theirs. Returns the last value of store.unsynced.
static uint64_t await_synced(const struct store *store)
{
    struct reactor *r = fiber_reactor(fiber_current());
    uint32_t fewest = UINT32_MAX;
    for (uint64_t until = 0;; fiber_sleep(MS)) {
        uint64_t unsynced = atomic_load(&store->unsynced);
        if ((uint32_t)unsynced < fewest) {
            fewest = (uint32_t)unsynced;
            until = reactor_now(r) + SYNCED_PATIENCE_NS;
        }
        if (!fewest || reactor_now(r) >= until)
            return unsynced;
    }
}

// `unsynced` is the value of store.unsynced at which it had no writer.
static int probe(const struct bulk *b, uint64_t unsynced)
{
    atomic_fetch_add(&b->store->bulk_syncs, 1);
    SL_POINT("bulk-probing");
    int rc = fio_syncfs(b->dir);
    if (rc == -EIO && atomic_load(&b->store->unsynced) != unsynced)
        store_fail(b->store, rc);
    atomic_fetch_sub(&b->store->bulk_syncs, 1);
    SL_POINT("bulk-probed");
    if (rc)
        sl_log(SL_WARN, "log",
               "the file system reports a failed write, which may be another program's: files are synced one "
               "by one dir=%s error=%s",
               store_dir(b->store), strerror(-rc));
    return rc;
}

// Holds store.bulk_entering. While another bulk is under way there is no probe: that one's has taken the old errors.
static bool may_enter(struct bulk *b, enum bulk_probing probing)
{
    struct store *store = b->store;
    // A descriptor also reports an error that another one has taken since it was opened.
    (void)fio_close(b->dir);
    b->dir = fio_open(store_dir(store), IO_RDONLY | IO_DIRECTORY, 0);
    if (b->dir < 0)
        return false;
    if (probing == BULK_NO_PROBE || atomic_load(&store->bulks) || SL_CANARY(BULK_NOT_PROBED))
        return true;
    if (SL_CANARY(PROBE_BESIDE_UNSYNCED))
        return !probe(b, atomic_load(&store->unsynced));
    uint64_t unsynced = await_synced(store);
    return (uint32_t)unsynced ? probing == BULK_PROBE_OR_GO : !probe(b, unsynced);
}

bool bulk_enter(struct bulk *b, enum bulk_probing probing)
{
    struct store *store = b->store;
    while (b->on && !b->entered) {
        if (atomic_exchange(&store->bulk_entering, true)) {
            fiber_sleep(MS);
            continue;
        }
        b->entered = may_enter(b, probing);
        if (b->entered)
            atomic_fetch_add(&store->bulks, 1);
        else
            bulk_drop(b);
        store->bulk_entering = false;
    }
    return b->on;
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
    if (!b->entered) {
        bulk_drop(b);
        return 0;
    }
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
    if (b->entered)
        atomic_fetch_sub(&b->store->bulks, 1);
    if (b->dir >= 0)
        (void)fio_close(b->dir);
    *b = (struct bulk){.dir = -1};
}
