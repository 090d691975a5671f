// Files: one submission entry each; what io_uring lacks on 6.1 is made by a thread, or at once where nothing waits.

#include "engine/io/uring/uring_private.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "engine/base/log.h"
#include "engine/io/shortage.h"

// The kernel cancels an operation for which it can make no thread: nothing of it was done.
static bool had_no_worker(const struct up_op *o, int32_t err)
{
    if (err != -ECANCELED || o->ioprio == UP_CANCELLED)
        return false;
    SL_LOG_EVERY(
        10000, SL_WARN, "io",
        "the kernel can make no thread for a disk operation: a limit on tasks is reached (ulimit -u, "
        "TasksMax of systemd, --pids-limit of Docker)");
    return true;
}

int32_t up_file_error(const struct up_op *o, int32_t err)
{
    if (had_no_worker(o, err))
        return -ENOMEM;
    switch (o->opcode) {
    case IORING_OP_FSYNC:
        return io_file_error(IO_CALL_SYNC, err);
    case IORING_OP_OPENAT:
    case IORING_OP_MKDIRAT:
    case IORING_OP_RENAMEAT:
    case IORING_OP_UNLINKAT:
        return io_file_error(IO_CALL_NAME, err);
    case IORING_OP_CLOSE: // the descriptor is gone (close(2)): it must not look like one to close again
        return io_file_error(shortage_is_awaited(err) ? IO_CALL_SYNC : IO_CALL_DATA, err);
    default: // writers repeat an -EAGAIN at once, and take many in a row for a disk that does nothing
        return io_file_error(IO_CALL_DATA, err == -EAGAIN ? -ENOMEM : err);
    }
}

// The kernel first tries a read, a write or a close on the submitting thread, where it may sleep although it is asked not to: for the
// file's times while ext4's journal writes that inode, for an extent that is not cached, or to free blocks. Each such sleep takes as
// long as the disk does. So a worker of the kernel submits, not the reactor.
static void leave_to_worker(struct io_op *op)
{
    up_of(op)->sqe_flags |= IOSQE_ASYNC;
}

void up_open(struct io *io, struct io_op *op, const char *path, uint32_t flags, uint32_t mode)
{
    up_prep(op, UK_FILE, IORING_OP_OPENAT, AT_FDCWD, path, mode, 0, (uint32_t)sys_open_flags(flags));
    up_issue(up_ring(io), op);
}

void up_close(struct io *io, struct io_op *op, io_file f)
{
    SL_ASSERT(f >= 0);
    up_prep(op, UK_FILE, IORING_OP_CLOSE, f, NULL, 0, 0, 0);
    leave_to_worker(op);
    up_issue(up_ring(io), op);
}

void up_read(struct io *io, struct io_op *op, io_file f, void *buf, uint32_t len, uint64_t pos)
{
    struct uring *u = up_ring(io);
    up_prep(op, UK_FILE, IORING_OP_READ, f, buf, len, pos, 0);
    leave_to_worker(op);
    up_issue(u, op);
}

// A write that is prepared, to the kernel.
static void write_issue(struct uring *u, struct io_op *op, uint32_t fl)
{
    if (fl & IO_WRITE_BUSY)
        leave_to_worker(op);
    if (fl & IO_WRITE_DSYNC) {
        up_count(u, IO_CTR_DSYNC_WRITES);
        up_of(op)->kind = UK_SYNCED;
        op->buf_id = RWF_DSYNC;
    }
    up_issue(u, op);
}

void up_write(struct io *io, struct io_op *op, io_file f, const void *buf, uint32_t len, uint64_t pos,
              uint32_t fl)
{
    struct uring *u = up_ring(io);
    up_prep(op, UK_FILE, IORING_OP_WRITE, f, buf, len, pos, 0);
    write_issue(u, op, fl);
}

void up_writev(struct io *io, struct io_op *op, io_file f, const struct iovec *iov, uint32_t n, uint64_t pos,
               uint32_t fl)
{
    if (n == 1 && iov[0].iov_len <= INT32_MAX) {
        up_write(io, op, f, iov[0].iov_base, (uint32_t)iov[0].iov_len, pos, fl);
        return;
    }
    struct uring *u = up_ring(io);
    up_prep(op, UK_FILE, IORING_OP_WRITEV, f, iov, n, pos, 0);
    write_issue(u, op, fl);
}

void up_fsync(struct io *io, struct io_op *op, io_file f, bool datasync)
{
    struct uring *u = up_ring(io);
    up_count(u, IO_CTR_FSYNCS);
    up_prep(op, UK_FILE, IORING_OP_FSYNC, f, NULL, 0, 0, datasync ? IORING_FSYNC_DATASYNC : 0);
    up_issue(u, op);
}

// ---- what io_uring has no operation for: a thread makes the call, and its word is read from a pipe ------------------------
enum call_kind { CALL_SYNCFS, CALL_FTRUNCATE, CALL_CHECK_IN_PLACE };

// The thread shares no memory with the reactor: it owns this.
struct call_job {
    enum call_kind kind;
    int fd; // the caller's
    int out;
    uint64_t len;
    size_t cpus_size;     // 0: not known
    unsigned long cpus[]; // a cpu_set_t: where there is room, not where its reactor is pinned
};

static int32_t call_now(const struct call_job *job)
{
    if (job->kind == CALL_CHECK_IN_PLACE)
        return sys_check_in_place(job->fd);
    int rc = job->kind == CALL_SYNCFS ? syncfs(job->fd) : ftruncate(job->fd, (off_t)job->len);
    return rc < 0 ? -errno : 0;
}

static void *call_thread(void *arg)
{
    struct call_job job = *(struct call_job *)arg;
    if (job.cpus_size)
        (void)sched_setaffinity(0, job.cpus_size, (const cpu_set_t *)((struct call_job *)arg)->cpus);
    free(arg);
    int32_t rc = call_now(&job);
    while (write(job.out, &rc, sizeof(rc)) < 0 && errno == EINTR)
        ;
    close(job.out);
    return NULL;
}

static int call_spawn(const struct uring *u, const struct call_job *of)
{
    size_t cpus_size = u->cpus ? u->cpus_size : 0;
    struct call_job *job = malloc(sizeof(*job) + cpus_size);
    pthread_attr_t attr;
    pthread_t t;
    int rc = job ? pthread_attr_init(&attr) : ENOMEM;
    if (rc) {
        free(job);
        return -rc;
    }
    *job = *of;
    job->cpus_size = cpus_size;
    if (cpus_size)
        memcpy(job->cpus, u->cpus, cpus_size);
    rc = pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    if (!rc)
        rc = pthread_create(&t, &attr, call_thread, job);
    if (rc)
        free(job);
    pthread_attr_destroy(&attr);
    return -rc;
}

static void call_issue(struct uring *u, struct io_op *op, enum call_kind kind, io_file f, uint64_t len)
{
    struct up_call *s = calloc(1, sizeof(*s));
    int ends[2] = {-1, -1};
    int rc = s ? 0 : -ENOMEM;
    SL_ASSERT(f >= 0);
    if (!rc && pipe2(ends, O_CLOEXEC) < 0)
        rc = -errno;
    if (!rc && (rc = call_spawn(u, &(struct call_job){kind, f, ends[1], len})) != 0) {
        close(ends[0]);
        close(ends[1]);
    }
    if (rc) {
        free(s);
        up_prep(op, UK_FILE, IORING_OP_NOP, -1, NULL, 0, 0, 0);
        up_local(u, op, rc == -EAGAIN ? -ENOMEM : rc); // no thread, as in had_no_worker
        return;
    }
    s->in = ends[0];
    s->call = kind == CALL_SYNCFS ? IO_CALL_SYNC : IO_CALL_DATA;
    struct up_op *o = up_prep(op, UK_CALL, IORING_OP_READ, s->in, &s->result, sizeof(s->result), 0, 0);
    o->aux = s;
    up_issue(u, op);
}

int32_t up_call_done(struct up_op *o, int32_t res)
{
    struct up_call *s = o->aux;
    int32_t result = res == (int32_t)sizeof(s->result) ? s->result : res < 0 ? res : -EIO;
    if (result < 0)
        result = io_file_error(s->call, result);
    close(s->in);
    free(s);
    return result;
}

void up_syncfs(struct io *io, struct io_op *op, io_file f)
{
    struct uring *u = up_ring(io);
    up_count(u, IO_CTR_FSYNCS);
    call_issue(u, op, CALL_SYNCFS, f, 0);
}

void up_ftruncate(struct io *io, struct io_op *op, io_file f, uint64_t len)
{
    struct uring *u = up_ring(io);
    if (!(u->features & UP_FTRUNCATE)) {
        call_issue(u, op, CALL_FTRUNCATE, f, len);
        return;
    }
    up_prep(op, UK_FILE, UC_OP_FTRUNCATE, f, NULL, 0, len, 0);
    up_issue(u, op);
}

void up_check_in_place(struct io *io, struct io_op *op, io_file f)
{
    call_issue(up_ring(io), op, CALL_CHECK_IN_PLACE, f, 0);
}

void up_fallocate(struct io *io, struct io_op *op, io_file f, uint64_t pos, uint64_t len)
{
    // The length travels in the address field, the mode in the length field.
    struct up_op *o = up_prep(op, UK_FILE, IORING_OP_FALLOCATE, f, NULL, 0, pos, 0);
    o->addr = len;
    up_issue(up_ring(io), op);
}

void up_mkdir(struct io *io, struct io_op *op, const char *path, uint32_t mode)
{
    up_prep(op, UK_FILE, IORING_OP_MKDIRAT, AT_FDCWD, path, mode, 0, 0);
    up_issue(up_ring(io), op);
}

void up_rename(struct io *io, struct io_op *op, const char *from, const char *to)
{
    up_prep(op, UK_FILE, IORING_OP_RENAMEAT, AT_FDCWD, from, (uint32_t)AT_FDCWD, (uint64_t)(uintptr_t)to, 0);
    up_issue(up_ring(io), op);
}

void up_unlink(struct io *io, struct io_op *op, const char *path, bool is_dir)
{
    up_prep(op, UK_FILE, IORING_OP_UNLINKAT, AT_FDCWD, path, 0, 0, is_dir ? AT_REMOVEDIR : 0);
    up_issue(up_ring(io), op);
}

void up_statx(struct io *io, struct io_op *op, const char *path, struct io_stat *out)
{
    struct up_stat *s = calloc(1, sizeof(*s));
    struct up_op *o = up_prep(op, UK_STAT, IORING_OP_STATX, AT_FDCWD, path,
                              STATX_TYPE | STATX_SIZE | STATX_INO | STATX_NLINK | STATX_MTIME,
                              (uint64_t)(uintptr_t)(s ? &s->stx : NULL), 0);
    if (!s) {
        up_local(up_ring(io), op, -ENOMEM);
        return;
    }
    s->out = out;
    o->aux = s;
    up_issue(up_ring(io), op);
}

int32_t up_stat_done(struct up_op *o, int32_t res)
{
    struct up_stat *s = o->aux;
    if (res == 0)
        *s->out = (struct io_stat){.size = s->stx.stx_size,
                                   .inode = s->stx.stx_ino,
                                   .device = makedev(s->stx.stx_dev_major, s->stx.stx_dev_minor),
                                   .links = s->stx.stx_nlink,
                                   .modified_ms =
                                       s->stx.stx_mtime.tv_sec * 1000 + s->stx.stx_mtime.tv_nsec / 1000000,
                                   .is_dir = S_ISDIR(s->stx.stx_mode)};
    free(s);
    if (had_no_worker(o, res))
        return -ENOMEM;
    return res < 0 ? io_file_error(IO_CALL_NAME, res) : res;
}

// ---- locks: the id is the descriptor -----------------------------------------------------------------------------

static int lock_slot(const struct uring *u, int lock)
{
    for (int i = 0; i < UP_LOCK_SLOTS; i++)
        if (u->locks[i] == lock)
            return i;
    return -1;
}

// The ring's file table holds the open file description, and with it the flock, until the ring is torn down; the kernel
// does that only when the ring's last operation has ended (storage rule S1).
int up_lock_register(struct io *io, int lock)
{
    struct uring *u = up_ring(io);
    int slot = lock_slot(u, -1);
    if (!u->files_ok)
        return -EOPNOTSUPP;
    if (slot < 0)
        return -EINVAL;
    int rc = io_uring_register_files_update(&u->ring, (unsigned)slot, &lock, 1);
    if (rc < 0)
        return rc;
    u->locks[slot] = lock;
    return 0;
}

void up_lock_unregister(struct io *io, int lock)
{
    struct uring *u = up_ring(io);
    int slot = lock_slot(u, lock), none = -1;
    if (slot < 0)
        return;
    int rc = io_uring_register_files_update(&u->ring, (unsigned)slot, &none, 1);
    if (rc < 0)
        sl_log(SL_WARN, "io", "a lock stays in its ring: %s", strerror(-rc));
    else
        u->locks[slot] = -1;
}
