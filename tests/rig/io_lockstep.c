// See io_lockstep.h.
#include "tests/rig/io_lockstep.h"

#include <stdlib.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"

// A poll takes time too, or a fiber that yields until something happens would hold the clock.
enum { POLL_NS = 10 * 1000, FASTEST_NS = 50 * 1000, SLOWEST_NS = 300 * 1000, MS = 1000 * 1000 };

// What the kernel gets in place of the caller's operation.
struct flight {
    struct io_op op;
    struct io_op *callers;
    struct flight *next;
    uint64_t due_ns;
    int32_t res;
    bool landed;
};

static const struct io_vtable *kernel;
static struct flight *flights; // by due_ns
static struct sl_rand dice;
static uint64_t clock_ns = 1000ull * MS;
static int64_t zero_ms; // the wall clock where clock_ns is 0
static bool belled;

static void land(struct io_op *op, int32_t res)
{
    struct flight *f = SL_CONTAINER_OF(op, struct flight, op);
    f->res = res;
    f->landed = true;
}

static struct io_op *fly(struct io_op *callers)
{
    struct flight *f = malloc(sizeof(*f)), **at = &flights;
    uint64_t due_ns = clock_ns + sl_rand_range(&dice, FASTEST_NS, SLOWEST_NS);
    SL_ASSERT(f);
    while (*at && (*at)->due_ns <= due_ns)
        at = &(*at)->next;
    *f = (struct flight){.op.done = land, .callers = callers, .next = *at, .due_ns = due_ns};
    *at = f;
    return &f->op;
}

static void wait_for(struct io *io, const struct flight *f)
{
    while (!f->landed)
        if (kernel->poll(io, UINT64_MAX) < 0)
            sl_panic("lockstep: a poll failed");
}

static int step_poll(struct io *io, uint64_t wait_ns)
{
    int n = 0;
    if (belled)
        wait_ns = 0;
    belled = false;
    if (flights)
        wait_ns = SL_MIN(wait_ns, flights->due_ns - clock_ns);
    if (wait_ns == UINT64_MAX)
        sl_panic("lockstep: the test waits, and nothing is under way");
    clock_ns += SL_MAX(wait_ns, (uint64_t)POLL_NS);
    for (; flights && flights->due_ns <= clock_ns; n++) {
        wait_for(io, flights);
        struct flight f = *flights;
        free(flights);
        flights = f.next;
        f.callers->flags = f.op.flags;
        f.callers->done(f.callers, f.res);
    }
    return n;
}

static void step_doorbell(struct io *from, struct io *to)
{
    belled = true;
}

// Too late, as a cancel may always be.
static void step_cancel(struct io *io, struct io_op *op) {}

static void step_quiesce(struct io *io)
{
    for (const struct flight *f = flights; f; f = f->next)
        wait_for(io, f);
}

// What it shows must not depend on how far the kernel has come.
static int step_listdir(struct io *io, const char *path, io_dirent_fn fn, void *arg)
{
    step_quiesce(io);
    return kernel->listdir(io, path, fn, arg);
}

static void step_destroy(struct io *io)
{
    step_quiesce(io);
    for (struct flight *next; flights; flights = next) {
        next = flights->next;
        free(flights);
    }
    io->vt = kernel;
    io_destroy(io);
}

static uint64_t step_now_ns(struct io *io)
{
    return clock_ns;
}

static int64_t step_wall_ms(struct io *io)
{
    return zero_ms + (int64_t)(clock_ns / MS);
}

static void step_random(struct io *io, void *buf, size_t len)
{
    sl_rand_bytes(&dice, buf, len);
}

static void step_open(struct io *io, struct io_op *op, const char *path, uint32_t flags, uint32_t mode)
{
    kernel->open(io, fly(op), path, flags, mode);
}

static void step_close(struct io *io, struct io_op *op, io_file f)
{
    kernel->close(io, fly(op), f);
}

static void step_read(struct io *io, struct io_op *op, io_file f, void *buf, uint32_t len, uint64_t pos)
{
    kernel->read(io, fly(op), f, buf, len, pos);
}

static void step_write(struct io *io, struct io_op *op, io_file f, const void *buf, uint32_t len,
                       uint64_t pos, uint32_t fl)
{
    kernel->write(io, fly(op), f, buf, len, pos, fl);
}

static void step_writev(struct io *io, struct io_op *op, io_file f, const struct iovec *iov, uint32_t n,
                        uint64_t pos, uint32_t fl)
{
    kernel->writev(io, fly(op), f, iov, n, pos, fl);
}

static void step_fsync(struct io *io, struct io_op *op, io_file f, bool datasync)
{
    kernel->fsync(io, fly(op), f, datasync);
}

static void step_syncfs(struct io *io, struct io_op *op, io_file f)
{
    kernel->syncfs(io, fly(op), f);
}

static void step_fallocate(struct io *io, struct io_op *op, io_file f, uint64_t pos, uint64_t len)
{
    kernel->fallocate(io, fly(op), f, pos, len);
}

static void step_ftruncate(struct io *io, struct io_op *op, io_file f, uint64_t len)
{
    kernel->ftruncate(io, fly(op), f, len);
}

static void step_check_in_place(struct io *io, struct io_op *op, io_file f)
{
    kernel->check_in_place(io, fly(op), f);
}

static void step_mkdir(struct io *io, struct io_op *op, const char *path, uint32_t mode)
{
    kernel->mkdir(io, fly(op), path, mode);
}

static void step_rename(struct io *io, struct io_op *op, const char *from, const char *to)
{
    kernel->rename(io, fly(op), from, to);
}

static void step_unlink(struct io *io, struct io_op *op, const char *path, bool is_dir)
{
    kernel->unlink(io, fly(op), path, is_dir);
}

static void step_stat(struct io *io, struct io_op *op, const char *path, struct io_stat *out)
{
    kernel->stat(io, fly(op), path, out);
}

void lockstep_attach(struct io *io)
{
    static struct io_vtable vt;
    if (!kernel) {
        sl_rand_seed(&dice, 1);
        zero_ms = io_wall_ms(io) - (int64_t)(clock_ns / MS);
    }
    flights = NULL; // a test may have left its io behind
    kernel = io->vt;
    vt = *kernel;
    vt.poll = step_poll;
    vt.doorbell = step_doorbell;
    vt.cancel = step_cancel;
    vt.quiesce = step_quiesce;
    vt.listdir = step_listdir;
    vt.destroy = step_destroy;
    vt.now_ns = step_now_ns;
    vt.wall_ms = step_wall_ms;
    vt.random = step_random;
    vt.open = step_open;
    vt.close = step_close;
    vt.read = step_read;
    vt.write = step_write;
    vt.writev = step_writev;
    vt.fsync = step_fsync;
    vt.syncfs = step_syncfs;
    vt.fallocate = step_fallocate;
    vt.ftruncate = step_ftruncate;
    vt.check_in_place = step_check_in_place;
    vt.mkdir = step_mkdir;
    vt.rename = step_rename;
    vt.unlink = step_unlink;
    vt.stat = step_stat;
    io->vt = &vt;
}
