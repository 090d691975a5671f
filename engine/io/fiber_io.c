// I/O that suspends the running fiber: one operation, or as many as it takes.

#include "engine/io/fiber.h"
#include "engine/io/fiber_watch.h"
#include "engine/io/shortage.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/sbuf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// The most that one operation is asked for; a multiple of IO_BLOCK.
enum { FIO_CHUNK = 1 << 30 };
enum { READ_AGAIN = 5 };                                    // times
static const uint64_t READ_PAUSE_NS = 100ull * 1000 * 1000; // before the first; then twice as long each time

enum { FILL_PIECE = 256 << 10 };

struct fio {
    struct io_op op;
    struct io *io;
    struct fiber *f;
    int32_t res;
    bool done;
};

static void fio_done(struct io_op *op, int32_t res)
{
    struct fio *x = SL_CONTAINER_OF(op, struct fio, op);
    x->res = res;
    x->done = true;
    fiber_wake(x->f);
}

static struct fio fio_begin(void)
{
    struct fiber *f = fiber_current();
    SL_ASSERT(f);
    return (struct fio){.op = {.done = fio_done}, .io = reactor_io(fiber_reactor(f)), .f = f};
}

// True: it met a shortage, and is to be made again.
static bool fio_again(struct fio *x, struct shortage_wait *w)
{
    fiber_park_for_io(&x->done);
    if (SL_CANARY(SHORTAGE_IS_BROKEN) && shortage_is_awaited(x->res))
        x->res = -EIO;
    return shortage_wait(w, x->res);
}

// False: the reactor has given up, and that is the result.
static bool fio_may_start(struct fio *x)
{
    *x = fio_begin();
    x->res = shortage_given_up(fiber_reactor(x->f));
    return x->res == 0;
}

// `start` starts an operation on x; its result is x.res. It is repeated when it was interrupted: overlayfs waits interruptibly for
// another thread's copy-up, and io_uring's workers are interrupted by the ring's own notifications.
#define FIO(start)                                                                                           \
    struct fio x;                                                                                            \
    for (struct shortage_wait wait = {0}; fio_may_start(&x);) {                                              \
        start;                                                                                               \
        if (!fio_again(&x, &wait) && x.res != -EINTR)                                                        \
            break;                                                                                           \
    }

// ---- one operation -----------------------------------------------------------------------------------------------

static io_file open_once(const char *path, uint32_t flags, uint32_t mode)
{
    FIO(io_open(x.io, &x.op, path, flags, mode));
    return x.res;
}

// Where there is no O_DIRECT (ramfs, tmpfs of old kernels, some stacked file systems), the page cache does.
io_file fio_open(const char *path, uint32_t flags, uint32_t mode)
{
    io_file f = open_once(path, flags, mode);
    if (f != -EINVAL || !(flags & IO_DIRECT))
        return f;
    f = open_once(path, flags & ~(uint32_t)IO_DIRECT, mode);
    if (f >= 0)
        SL_LOG_EVERY(60000, SL_WARN, "io",
                     "no O_DIRECT here: what is written is copied through the page cache file=%s", path);
    return f;
}

// Also when the reactor has given up. A close that reports a shortage never began: the file is still open.
int fio_close(io_file f)
{
    struct shortage_wait wait = {0};
    struct fio x;
    do {
        x = fio_begin();
        io_close(x.io, &x.op, f);
    } while (fio_again(&x, &wait));
    return x.res;
}

int fio_fsync(io_file f, bool datasync)
{
    FIO(io_fsync(x.io, &x.op, f, datasync));
    return x.res;
}

int fio_syncfs(io_file f)
{
    FIO(io_syncfs(x.io, &x.op, f));
    return x.res;
}

static int allocate_once(io_file f, uint64_t pos, uint64_t len)
{
    FIO(io_fallocate(x.io, &x.op, f, pos, len));
    return x.res;
}

// Zeros in whole blocks from the file's end on: what is below has its space.
static int fill_piece(io_file f, uint8_t *buf, size_t n, uint64_t at)
{
    int got = fio_read_once(f, buf, n, at);
    size_t have = got < 0 ? 0 : SL_ALIGN_UP((size_t)got, (size_t)IO_BLOCK);
    if (got < 0 || have >= n)
        return SL_MIN(got, 0);
    memset(buf, 0, n - have);
    return fio_write(f, buf, n - have, at + have, 0);
}

static int fill(io_file f, uint64_t pos, uint64_t end)
{
    uint8_t *buf = aligned_alloc(IO_BLOCK, FILL_PIECE);
    int rc = buf ? 0 : -ENOMEM;
    for (uint64_t at = SL_ALIGN_DOWN(pos, (uint64_t)IO_BLOCK); !rc && at < end; at += FILL_PIECE)
        rc = fill_piece(f, buf, (size_t)SL_MIN(end - at, (uint64_t)FILL_PIECE), at);
    free(buf);
    return rc;
}

int fio_fallocate(io_file f, uint64_t pos, uint64_t len)
{
    int rc = allocate_once(f, pos, len);
    return rc == -EOPNOTSUPP ? fill(f, pos, pos + len) : rc;
}

int fio_mkdir(const char *path, uint32_t mode)
{
    FIO(io_mkdir(x.io, &x.op, path, mode));
    return x.res;
}

int fio_rename(const char *from, const char *to)
{
    FIO(io_rename(x.io, &x.op, from, to));
    return x.res;
}

int fio_unlink(const char *path, bool is_dir)
{
    FIO(io_unlink(x.io, &x.op, path, is_dir));
    return x.res;
}

int fio_stat(const char *path, struct io_stat *out)
{
    FIO(io_stat(x.io, &x.op, path, out));
    return x.res;
}

int fio_ftruncate(io_file f, uint64_t len)
{
    FIO(io_ftruncate(x.io, &x.op, f, len));
    return x.res;
}

int fio_check_in_place(io_file f)
{
    FIO(io_check_in_place(x.io, &x.op, f));
    return x.res;
}

// ---- whole transfers ---------------------------------------------------------------------------------------------

int fio_read_once(io_file f, void *buf, size_t len, uint64_t pos)
{
    size_t got = 0;
    SL_ASSERT(len <= INT32_MAX);
    while (got < len) {
        uint32_t n = (uint32_t)SL_MIN(len - got, (size_t)FIO_CHUNK);
        FIO(io_read(x.io, &x.op, f, (uint8_t *)buf + got, n, pos + got));
        int32_t res = x.res;
        if (res == -EAGAIN)
            continue;
        // An IO_DIRECT file whose end is not on a block: the read that found it left an odd position, and asking again
        // from there is refused.
        if (res == -EINVAL && got % IO_BLOCK != 0)
            break;
        if (res < 0)
            return res;
        if (res == 0)
            break;
        got += (size_t)res;
    }
    return (int)got;
}

int fio_read(io_file f, void *buf, size_t len, uint64_t pos)
{
    int rc = fio_read_once(f, buf, len, pos);
    for (int i = 0; i < READ_AGAIN && rc == -EIO; i++) {
        fiber_sleep(READ_PAUSE_NS << i);
        rc = fio_read_once(f, buf, len, pos);
    }
    return rc;
}

// Only commits know whether the disk is fast at present (journal_write_flags). All other writes assume that it is not.
int fio_write(io_file f, const void *buf, size_t len, uint64_t pos, uint32_t flags)
{
    size_t put = 0;
    while (put < len) {
        uint32_t n = (uint32_t)SL_MIN(len - put, (size_t)FIO_CHUNK);
        FIO(io_write(x.io, &x.op, f, (const uint8_t *)buf + put, n, pos + put, flags | IO_WRITE_BUSY));
        int32_t res = x.res;
        if (res == -EAGAIN)
            continue;
        if (res < 0)
            return res;
        if (res == 0)
            return -EIO; // no progress and no reason: never loop on it
        put += (size_t)res;
    }
    return 0;
}

// ---- names and whole files ---------------------------------------------------------------------------------------

int fio_sync_dir(const char *path)
{
    io_file d = fio_open(path, IO_RDONLY | IO_DIRECTORY, 0);
    if (d < 0)
        return d;
    int rc = fio_fsync(d, false);
    int rc2 = fio_close(d);
    return rc < 0 ? rc : rc2;
}

int fio_sync_parent(const char *path)
{
    size_t n = strlen(path);
    while (n > 1 && path[n - 1] == '/')
        n--;
    while (n && path[n - 1] != '/')
        n--;
    if (!n)
        return fio_sync_dir(".");
    char *dir = strndup(path, n > 1 ? n - 1 : 1);
    if (!dir)
        return -ENOMEM;
    int rc = fio_sync_dir(dir);
    free(dir);
    return rc;
}

struct listing {
    io_dirent_fn fn;
    void *arg;
    bool begun;
};

static int list_one(void *arg, const struct io_dirent *e)
{
    struct listing *x = arg;
    x->begun = true;
    return x->fn(x->arg, e);
}

// One that has begun is not repeated: `fn` would see names twice.
int fio_listdir(const char *path, io_dirent_fn fn, void *arg)
{
    struct reactor *r = fiber_reactor(fiber_current());
    struct listing x = {.fn = fn, .arg = arg};
    struct shortage_wait wait = {0};
    int rc = shortage_given_up(r);
    if (rc)
        return rc;
    do
        rc = io_listdir(reactor_io(r), path, list_one, &x);
    while (!x.begun && shortage_wait(&wait, rc));
    return rc;
}

struct naming {
    bool (*want)(void *arg, const struct io_dirent *e);
    void *arg;
    struct sbuf *names;
};

static int add_name(void *arg, const struct io_dirent *e)
{
    struct naming *x = arg;
    return x->want && !x->want(x->arg, e) ? 0 : sbuf_append(x->names, e->name, strlen(e->name) + 1);
}

int fio_names(const char *path, bool (*want)(void *arg, const struct io_dirent *e), void *arg,
              struct sbuf *names)
{
    struct naming x = {want, arg, names};
    return fio_listdir(path, add_name, &x);
}

static int write_whole(const char *path, const void *buf, size_t len, bool sync)
{
    io_file f = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC, 0644);
    if (f < 0)
        return f;
    int rc = fio_write(f, buf, len, 0, 0);
    if (rc == 0 && sync)
        rc = fio_fsync(f, false);
    int rc2 = fio_close(f);
    return rc < 0 ? rc : rc2;
}

int fio_put_file(const char *path, const void *buf, size_t len, bool sync)
{
    size_t cap = strlen(path) + 5;
    char *tmp = malloc(cap);
    if (!tmp)
        return -ENOMEM;
    snprintf(tmp, cap, "%s.tmp", path);
    int rc = write_whole(tmp, buf, len, sync);
    if (rc == 0)
        rc = fio_rename(tmp, path);
    if (rc < 0)
        (void)fio_unlink(tmp, false);
    free(tmp);
    return rc;
}

int fio_write_file(const char *path, const void *buf, size_t len)
{
    int rc = fio_put_file(path, buf, len, true);
    return rc < 0 ? rc : fio_sync_parent(path);
}

int fio_read_file(const char *path, size_t limit, uint8_t **buf, size_t *len)
{
    struct io_stat st = {0};
    uint8_t *p = NULL;
    io_file f = -1;
    int rc = fio_stat(path, &st);
    if (rc < 0)
        return rc;
    if (st.size > limit || st.size > INT32_MAX - 1)
        return -EFBIG;
    f = fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return f;
    p = malloc((size_t)st.size + 1);
    rc = p ? fio_read(f, p, (size_t)st.size, 0) : -ENOMEM;
    int rc2 = fio_close(f);
    if (rc < 0 || rc2 < 0) {
        free(p);
        return rc < 0 ? rc : rc2;
    }
    p[rc] = 0;
    *buf = p;
    *len = (size_t)rc;
    return 0;
}
