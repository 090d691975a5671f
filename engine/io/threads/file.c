// The reactor hands file operations to threads, which make the system calls.

#include "engine/io/threads/threads_private.h"

#include "engine/io/shortage.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

// ---- by a thread -------------------------------------------------------------------------------------------------------

static int32_t ended(ssize_t rc)
{
    return rc < 0 ? -errno : (int32_t)rc;
}

static int32_t told(enum io_file_call call, int32_t res)
{
    return res < 0 ? io_file_error(call, res) : res;
}

// What is to be said of a write or a sync that ended with `res`: the kernel may have told another one of an error that is
// this one's too.
static int32_t verdict(struct th_dir *d, int32_t res)
{
    int none = 0;
    if (d->path_len == 0)
        return res;
    if (res == -EIO)
        (void)atomic_compare_exchange_strong(&d->error, &none, res);
    int error = atomic_load(&d->error);
    return res >= 0 && error ? error : res;
}

static int32_t sync_now(struct th_dir *d, struct th_file *f, int fd, enum th_kind kind)
{
    pthread_mutex_lock(&f->sync);
    int32_t res = ended(kind == TK_SYNCFS ? syncfs(fd) : kind == TK_FSYNC ? fsync(fd) : fdatasync(fd));
    res = verdict(d, told(IO_CALL_SYNC, res));
    pthread_mutex_unlock(&f->sync);
    return res;
}

static int32_t write_now(struct th_dir *d, struct th_file *f, const struct th_op *o)
{
    const struct iovec one = {(void *)(uintptr_t)o->addr, o->len};
    const struct iovec *iov = o->kind == TK_WRITE ? &one : (const struct iovec *)(uintptr_t)o->addr;
    int n = o->kind == TK_WRITE ? 1 : (int)o->len;
    // Direct writes have their errors from the drive itself; the others' come through the page cache, where one sync takes
    // them from another.
    bool alone = (o->flags & RWF_DSYNC) && !f->direct;
    if (alone)
        pthread_mutex_lock(&f->sync);
    int32_t res = ended(pwritev2(o->fd, iov, n, (off_t)o->off, (int)o->flags));
    if (o->flags && (res == -EOPNOTSUPP || res == -ENOSYS)) { // sandboxes with a kernel of their own
        res = ended(pwritev(o->fd, iov, n, (off_t)o->off));
        if (res > 0 && fdatasync(o->fd) < 0)
            res = told(IO_CALL_SYNC, -errno);
    }
    res = verdict(d, told(IO_CALL_DATA, res));
    if (alone)
        pthread_mutex_unlock(&f->sync);
    return res;
}

static int32_t open_now(struct th_dir *d, const struct th_op *o)
{
    int fd = open((const char *)(uintptr_t)o->addr, (int)o->flags, (mode_t)o->len);
    struct th_file *f = fd < 0 ? NULL : th_file_of(fd);
    if (fd < 0)
        return -errno;
    if (!f) {
        close(fd);
        return -ENFILE;
    }
    (void)atomic_load(
        &f->jobs); // pairs with close_now, by which another thread may just have freed the number
    f->dir = d;
    f->direct = o->flags & O_DIRECT;
    f->commits = o->off & IO_COMMITS;
    return fd;
}

static int32_t close_now(struct th_file *f, int fd)
{
    f->dir = NULL;
    f->direct = f->commits = false;
    atomic_store(&f->jobs, 0); // before the number can be another's
    int32_t res = ended(close(fd));
    // The descriptor is gone (close(2)): it must not look like one to close again.
    return told(shortage_is_awaited(res) ? IO_CALL_SYNC : IO_CALL_DATA, res);
}

static int32_t stat_now(const struct th_op *o)
{
    struct stat st;
    struct io_stat *out = (struct io_stat *)(uintptr_t)o->off;
    if (stat((const char *)(uintptr_t)o->addr, &st) < 0)
        return -errno;
    *out = (struct io_stat){.size = (uint64_t)st.st_size,
                            .inode = st.st_ino,
                            .device = st.st_dev,
                            .links = (uint32_t)st.st_nlink,
                            .modified_ms = st.st_mtim.tv_sec * 1000 + st.st_mtim.tv_nsec / 1000000,
                            .is_dir = S_ISDIR(st.st_mode)};
    return 0;
}

static int32_t on_name_now(struct th_dir *d, const struct th_op *o)
{
    const char *path = (const char *)(uintptr_t)o->addr;
    switch ((enum th_kind)o->kind) {
    case TK_OPEN:
        return open_now(d, o);
    case TK_MKDIR:
        return ended(mkdir(path, (mode_t)o->len));
    case TK_RENAME:
        return ended(rename(path, (const char *)(uintptr_t)o->off));
    case TK_UNLINK:
        return ended(unlink(path));
    case TK_RMDIR:
        return ended(rmdir(path));
    default:
        return stat_now(o);
    }
}

static int32_t on_file_now(struct th_dir *d, struct th_file *f, const struct th_op *o)
{
    switch ((enum th_kind)o->kind) {
    case TK_READ:
        return told(IO_CALL_DATA, ended(pread(o->fd, (void *)(uintptr_t)o->addr, o->len, (off_t)o->off)));
    case TK_WRITE:
    case TK_WRITEV:
        return write_now(d, f, o);
    case TK_FALLOCATE:
        return told(IO_CALL_DATA, ended(fallocate(o->fd, 0, (off_t)o->off, (off_t)o->addr)));
    case TK_CHECK_IN_PLACE:
        return told(IO_CALL_DATA, sys_check_in_place(o->fd));
    case TK_FTRUNCATE:
        return told(IO_CALL_DATA, ended(ftruncate(o->fd, (off_t)o->off)));
    default:
        return sync_now(d, f, o->fd, (enum th_kind)o->kind);
    }
}

// An operation on the file has ended. The close that it was the last to hold up, or NULL.
static struct io_op *file_leave(struct th_file *f)
{
    return atomic_fetch_sub(&f->jobs, 1) == (TF_CLOSING | 1) ? f->closing : NULL;
}

int32_t th_run(struct io_op *op)
{
    const struct th_op *o = th_of(op);
    struct th_dir *d = ((struct th_lane *)(void *)op->buf)->dir;
    if (o->fd < 0)
        return told(IO_CALL_NAME, on_name_now(d, o));
    struct th_file *f = th_file_of(o->fd);
    int fd = o->fd;
    if (o->kind == TK_CLOSE)
        return close_now(f, fd);
    int32_t res = on_file_now(d, f, o);
    struct io_op *last = file_leave(f);
    if (last)
        th_publish(last, close_now(f, fd));
    return res;
}

// ---- the reactor's side ------------------------------------------------------------------------------------------------

static void on_path(struct io *io, struct io_op *op, enum th_kind kind, const char *path, uint32_t mode,
                    const void *second, uint32_t flags)
{
    bool reads = kind == TK_STAT || (kind == TK_OPEN && !(flags & (O_CREAT | O_TRUNC)));
    th_prep(th_io_of(io), op, kind, -1, path, mode, (uint64_t)(uintptr_t)second, flags);
    th_lane_push(&th_dir_of(path)->lanes[reads ? TL_READ : TL_WRITE], op);
}

static enum th_lane_kind lane_of(const struct th_file *f, enum th_kind kind, uint32_t flags)
{
    if (kind == TK_READ)
        return TL_READ;
    return (flags & RWF_DSYNC) && f->commits ? TL_COMMIT : TL_WRITE;
}

static void on_file(struct io *io, struct io_op *op, enum th_kind kind, int fd, const void *addr,
                    uint32_t len, uint64_t off, uint32_t flags)
{
    struct th_io *t = th_io_of(io);
    struct th_file *f = th_file_of(fd);
    th_prep(t, op, kind, fd, addr, len, off, flags);
    if (!f) {
        th_local(t, op, fd < 0 ? -EBADF : -ENOMEM);
        return;
    }
    // After its close a number means nothing, or another file.
    SL_ASSERT(!(atomic_fetch_add_explicit(&f->jobs, 1, memory_order_relaxed) & TF_CLOSING));
    struct th_dir *d = f->dir ? f->dir : th_dir_of("");
    th_lane_push(&d->lanes[lane_of(f, kind, flags)], op);
}

void th_open(struct io *io, struct io_op *op, const char *path, uint32_t flags, uint32_t mode)
{
    on_path(io, op, TK_OPEN, path, mode, (const void *)(uintptr_t)flags, (uint32_t)sys_open_flags(flags));
}

void th_read(struct io *io, struct io_op *op, io_file f, void *buf, uint32_t len, uint64_t pos)
{
    on_file(io, op, TK_READ, f, buf, len, pos, 0);
}

static uint32_t write_flags(struct io *io, uint32_t fl)
{
    if (!(fl & IO_WRITE_DSYNC))
        return 0;
    th_count(th_io_of(io), IO_CTR_DSYNC_WRITES);
    return RWF_DSYNC;
}

void th_write(struct io *io, struct io_op *op, io_file f, const void *buf, uint32_t len, uint64_t pos,
              uint32_t fl)
{
    on_file(io, op, TK_WRITE, f, buf, len, pos, write_flags(io, fl));
}

void th_writev(struct io *io, struct io_op *op, io_file f, const struct iovec *iov, uint32_t n, uint64_t pos,
               uint32_t fl)
{
    on_file(io, op, TK_WRITEV, f, iov, n, pos, write_flags(io, fl));
}

void th_fsync(struct io *io, struct io_op *op, io_file f, bool datasync)
{
    th_count(th_io_of(io), IO_CTR_FSYNCS);
    on_file(io, op, datasync ? TK_FDATASYNC : TK_FSYNC, f, NULL, 0, 0, 0);
}

void th_syncfs(struct io *io, struct io_op *op, io_file f)
{
    th_count(th_io_of(io), IO_CTR_FSYNCS);
    on_file(io, op, TK_SYNCFS, f, NULL, 0, 0, 0);
}

void th_fallocate(struct io *io, struct io_op *op, io_file f, uint64_t pos, uint64_t len)
{
    on_file(io, op, TK_FALLOCATE, f, (const void *)(uintptr_t)len, 0, pos, 0);
}

void th_ftruncate(struct io *io, struct io_op *op, io_file f, uint64_t len)
{
    on_file(io, op, TK_FTRUNCATE, f, NULL, 0, len, 0);
}

void th_check_in_place(struct io *io, struct io_op *op, io_file f)
{
    on_file(io, op, TK_CHECK_IN_PLACE, f, NULL, 0, 0, 0);
}

void th_mkdir(struct io *io, struct io_op *op, const char *path, uint32_t mode)
{
    on_path(io, op, TK_MKDIR, path, mode, NULL, 0);
}

void th_rename(struct io *io, struct io_op *op, const char *from, const char *to)
{
    on_path(io, op, TK_RENAME, from, 0, to, 0);
}

void th_unlink(struct io *io, struct io_op *op, const char *path, bool is_dir)
{
    on_path(io, op, is_dir ? TK_RMDIR : TK_UNLINK, path, 0, NULL, 0);
}

void th_stat(struct io *io, struct io_op *op, const char *path, struct io_stat *out)
{
    on_path(io, op, TK_STAT, path, 0, out, 0);
}

void th_close(struct io *io, struct io_op *op, io_file fd)
{
    struct th_io *t = th_io_of(io);
    struct th_file *f = th_file_of(fd);
    SL_ASSERT(f);
    th_prep(t, op, TK_CLOSE, fd, NULL, 0, 0, 0);
    struct th_dir *d = f->dir ? f->dir : th_dir_of("");
    // Ours until the last operation is seen to have ended: whoever ends it closes.
    th_of(op)->state = TS_RUNNING;
    atomic_fetch_add_explicit(&t->jobs, 1, memory_order_relaxed);
    f->closing = op;
    uint32_t before = atomic_fetch_or(&f->jobs, TF_CLOSING);
    SL_ASSERT(!(before & TF_CLOSING));
    if (before == 0) {
        atomic_fetch_sub_explicit(&t->jobs, 1, memory_order_relaxed);
        th_lane_push(&d->lanes[TL_WRITE], op);
    }
}

void th_file_cancelled(struct io_op *op)
{
    struct th_op *o = th_of(op);
    struct io_op *last = o->fd < 0 ? NULL : file_leave(th_file_of(o->fd));
    if (!last)
        return;
    // Handed over once more, as an operation of its own.
    atomic_fetch_sub_explicit(&th_of(last)->io->jobs, 1, memory_order_relaxed);
    th_lane_push((struct th_lane *)(void *)op->buf, last);
}
