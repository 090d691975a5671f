// The files that keep disk space (reserve.h). Each change opens the file, allocates or truncates it, and closes it again, so a reserve
// holds no descriptor. The size that the owner sees changes only when all of that has succeeded.
#include "engine/io/reserve.h"

#include "engine/base/err.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"

#include <stdatomic.h>
#include <stdio.h>

void reserve_init(struct reserve *r, enum reserve_kind kind, const char *dir, const char *name)
{
    int n = snprintf(r->path, sizeof(r->path), "%s/%s", dir, name);
    SL_ASSERT(n > 0 && (size_t)n < sizeof(r->path));
    r->kind = kind;
}

bool reserve_try_lock(struct reserve *r)
{
    return !atomic_exchange(&r->locked, true);
}

// The holder may be a fiber of another thread, which cannot wake this one, so the lock is polled. It is held only while a file is made,
// or on a full disk.
bool reserve_lock(struct reserve *r, uint64_t patience_ns)
{
    for (uint64_t waited_ns = 0; !reserve_try_lock(r); waited_ns += MS) {
        if (waited_ns >= patience_ns)
            return false;
        fiber_sleep(MS);
    }
    return true;
}

void reserve_unlock(struct reserve *r)
{
    SL_ASSERT(r->locked);
    r->locked = false;
}

// `size` gets the file's size. That of a lasting reserve may have been changed by an earlier run, or by an operator.
static io_file open_file(struct reserve *r, bool may_create, uint64_t *size)
{
    struct io_stat st;
    SL_ASSERT(r->locked && r->path[0]);
    io_file f = fio_open(r->path, IO_RDWR | (may_create ? IO_CREATE : 0), 0600);
    *size = r->bytes;
    if (r->kind == RESERVE_LASTING)
        *size = f >= 0 && !fio_stat(r->path, &st) ? st.size : 0;
    r->bytes = SL_MIN(*size, (uint64_t)r->bytes);
    return f;
}

// `rc` is the result of a change after which `bytes` are allocated.
static int finish_change(struct reserve *r, io_file f, int rc, uint64_t bytes)
{
    if (!rc && r->kind == RESERVE_OF_RUN)
        rc = fio_fsync(f, false);
    if (!rc)
        r->bytes = bytes;
    (void)fio_close(f);
    return rc;
}

// Only the new part is allocated, because XFS needs free space for all of a range, also for the blocks that the file already has.
int reserve_grow(struct reserve *r, uint64_t bytes)
{
    uint64_t size;
    io_file f = open_file(r, !r->bytes || r->kind == RESERVE_LASTING, &size);
    if (f < 0)
        return f;
    uint64_t from = r->bytes;
    int rc = bytes > from ? fio_fallocate(f, from, bytes - from) : 0;
    return finish_change(r, f, rc, SL_MAX(from, bytes));
}

int reserve_shrink(struct reserve *r, uint64_t bytes, uint64_t *had)
{
    uint64_t size;
    io_file f = open_file(r, false, &size);
    if (had)
        *had = size;
    if (f < 0)
        return f;
    size -= SL_MIN(bytes, size);
    return finish_change(r, f, fio_ftruncate(f, size), SL_MIN(size, (uint64_t)r->bytes));
}

void reserve_remove(struct reserve *r)
{
    SL_ASSERT(r->locked && r->path[0]);
    r->bytes = 0;
    (void)fio_unlink(r->path, false);
}
