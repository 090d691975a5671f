// The event loop uses epoll for the sockets, and an eventfd by which threads and other reactors wake it.
//
// Nobody writes to the eventfd of a reactor that is awake. Before it sleeps it says so, and looks once more at what others
// leave it; they leave it first, and then ask whether it sleeps: one of the two sees the other.

#include "engine/io/threads/threads_private.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

// For so long polls that do not wait, or had something to do, need not ask the kernel again: a reactor makes several in a turn.
enum { FRESH_NS = 20000 };
enum { EVENTS = 128 }; // taken at once
#define TAG_BELL UINT64_MAX

// ---- operations --------------------------------------------------------------------------------------------------------

struct th_op *th_prep(struct th_io *t, struct io_op *op, enum th_kind kind, int fd, const void *addr,
                      uint32_t len, uint64_t off, uint32_t flags)
{
    struct th_op *o = th_of(op);
    SL_DASSERT(op->done);
    th_count(t, IO_CTR_SQES);
    *o = (struct th_op){.io = t,
                        .addr = (uint64_t)(uintptr_t)addr,
                        .off = off,
                        .len = len,
                        .fd = fd,
                        .flags = flags,
                        .kind = (uint8_t)kind};
    return o;
}

void th_local(struct th_io *t, struct io_op *op, int32_t res)
{
    th_of(op)->kind = TK_NONE;
    th_of(op)->res = res;
    sys_fifo_push(&t->local, op);
}

// ---- bells -------------------------------------------------------------------------------------------------------------

// After what it is for was left behind.
static void ring(struct th_io *t)
{
    uint64_t one = 1;
    if (!atomic_exchange(&t->asleep, false))
        return;
    int saved = errno; // a signal handler may be calling: one write(2), and nothing else is touched
    ssize_t rc = write(t->efd, &one, sizeof(one));
    (void)rc;
    errno = saved;
}

void th_publish(struct io_op *op, int32_t res)
{
    struct th_op *o = th_of(op);
    struct th_io *t = o->io;
    struct io_op *head = atomic_load_explicit(&t->done, memory_order_relaxed);
    o->res = res;
    do {
        o->next = head;
    } while (!atomic_compare_exchange_weak(&t->done, &head, op));
    ring(t);
    atomic_fetch_sub(&t->jobs, 1); // the last touch: the io may go now
}

static void th_doorbell(struct io *from, struct io *to)
{
    struct th_io *t = th_io_of(to);
    if (from == to) {
        t->self_wake = true;
        return;
    }
    if (from)
        th_count(th_io_of(from), IO_CTR_DOORBELLS);
    atomic_store(&t->belled, true);
    ring(t);
}

// ---- the poll ----------------------------------------------------------------------------------------------------------

static int op_end(struct th_io *t, struct io_op *op)
{
    th_count(t, IO_CTR_CQES);
    th_of(op)->kind = TK_NONE;
    op->flags = 0;
    op->done(op, th_of(op)->res);
    return 1;
}

static int local_reap(struct th_io *t)
{
    struct sys_fifo q = t->local;
    int n = 0;
    t->local = (struct sys_fifo){0};
    for (struct io_op *op; (op = sys_fifo_pop(&q));)
        n += op_end(t, op);
    return n;
}

// What threads ended, in that order.
static int done_reap(struct th_io *t)
{
    if (!atomic_load_explicit(&t->done, memory_order_relaxed))
        return 0;
    struct io_op *op = atomic_exchange(&t->done, NULL);
    struct io_op *first = NULL;
    int n = 0;
    while (op) {
        struct io_op *next = th_of(op)->next;
        th_of(op)->next = first;
        first = op;
        op = next;
    }
    while ((op = first)) {
        first = th_of(op)->next;
        n += op_end(t, op);
    }
    return n;
}

// epoll_wait(2) with nanoseconds, for timers that are due sooner than in one millisecond. Where its newer form is missing, or
// a filter of system calls does not know it, ppoll(2) waits for the epoll's descriptor.
static int wait_events(struct th_io *t, struct epoll_event *ev, uint64_t wait_ns)
{
    static atomic_bool old;
    struct timespec ts = {.tv_sec = (time_t)(wait_ns / 1000000000u),
                          .tv_nsec = (long)(wait_ns % 1000000000u)};
    const struct timespec *until = wait_ns == UINT64_MAX ? NULL : &ts;
    if (wait_ns && !atomic_load_explicit(&old, memory_order_relaxed)) {
        int n =
            (int)syscall(SYS_epoll_pwait2, t->ep, ev, EVENTS, until, NULL, 0ul); // glibc has it since 2.35
        if (n >= 0 || (errno != ENOSYS && errno != EPERM))
            return n;
        atomic_store_explicit(&old, true, memory_order_relaxed);
    }
    struct pollfd p = {.fd = t->ep, .events = POLLIN};
    if (wait_ns && ppoll(&p, 1, until, NULL) <= 0)
        return 0;
    return epoll_wait(t->ep, ev, EVENTS, 0);
}

static int kernel_poll(struct th_io *t, uint64_t wait_ns)
{
    struct epoll_event ev[EVENTS];
    if (wait_ns) {
        atomic_store(&t->asleep, true);
        if (atomic_load(&t->done) || atomic_load(&t->belled))
            wait_ns = 0;
    }
    th_count(t, IO_CTR_ENTERS);
    int n = wait_events(t, ev, wait_ns);
    int err = n < 0 ? errno : 0;
    atomic_store(&t->asleep, false);
    atomic_store(&t->belled, false);
    if (err)
        return err == EINTR ? 0 : -err;
    t->asked_ns = sys_now_ns(&t->io);
    int ran = 0;
    for (int i = 0; i < n; i++)
        if (ev[i].data.u64 != TAG_BELL)
            ran += th_sock_event(t, ev[i].data.u64, ev[i].events);
    return ran;
}

static int th_poll(struct io *io, uint64_t wait_ns)
{
    struct th_io *t = th_io_of(io);
    bool hungry = th_starved_drain(t);
    int n = local_reap(t);
    n += done_reap(t);
    n += th_socks_run(t);
    if ((n || !wait_ns) && sys_now_ns(io) - t->asked_ns < FRESH_NS)
        return n;
    if (n || hungry || t->self_wake || t->local.first || t->run_first)
        wait_ns = 0;
    t->self_wake = false;
    int rc = kernel_poll(t, wait_ns);
    return rc < 0 ? rc : n + rc + done_reap(t);
}

static void th_cancel(struct io *io, struct io_op *op)
{
    struct th_op *o = th_of(op);
    if (o->kind == TK_NONE || o->kind == TK_CLOSE)
        return;
    if (o->kind >= TK_ACCEPT) {
        th_sock_cancel(th_io_of(io), op);
    } else if (th_lane_cancel(op)) {
        th_file_cancelled(op);
        th_local(th_io_of(io), op, -ECANCELED);
    }
}

// ---- life --------------------------------------------------------------------------------------------------------------

static int th_lock_register(struct io *io, int lock)
{
    return 0; // see threads.h
}

static uint64_t th_counter(struct io *io, uint32_t which)
{
    SL_ASSERT(which < IO_CTR_COUNT);
    return __atomic_load_n(&th_io_of(io)->ctr[which], __ATOMIC_RELAXED);
}

static void th_quiesce(struct io *io)
{
    while (atomic_load(&th_io_of(io)->jobs))
        usleep(100);
}

static void th_destroy(struct io *io)
{
    struct th_io *t = th_io_of(io);
    th_quiesce(io);
    th_socks_destroy(t);
    if (t->efd >= 0)
        close(t->efd);
    if (t->ep >= 0)
        close(t->ep);
    free(t);
}

static const struct io_vtable th_vtable = {
    .name = "threads",
    .open = th_open,
    .close = th_close,
    .read = th_read,
    .write = th_write,
    .writev = th_writev,
    .fsync = th_fsync,
    .syncfs = th_syncfs,
    .fallocate = th_fallocate,
    .ftruncate = th_ftruncate,
    .check_in_place = th_check_in_place,
    .mkdir = th_mkdir,
    .rename = th_rename,
    .unlink = th_unlink,
    .stat = th_stat,
    .can_syncfs = sys_can_syncfs,
    .listdir = sys_listdir,
    .lock_file = th_dir_lock,
    .lock_register = th_lock_register,
    .unlock = th_dir_unlock,
    .listen = sys_listen,
    .accept = th_accept,
    .connect = th_connect,
    .recv = th_recv,
    .recv_multi = th_recv_multi,
    .buf_return = th_buf_return,
    .send = th_send,
    .shutdown = th_shutdown,
    .keep_alive = sys_keep_alive,
    .abort = th_abort,
    .close_sock = th_close_sock,
    .sock_name = sys_sock_name,
    .cancel = th_cancel,
    .now_ns = sys_now_ns,
    .wall_ms = sys_wall_ms,
    .cpu_ns = sys_cpu_ns,
    .random = sys_random,
    .poll = th_poll,
    .doorbell = th_doorbell,
    .quiesce = th_quiesce,
    .counter = th_counter,
    .destroy = th_destroy,
};

static int loop_init(struct th_io *t, const struct io_config *cfg)
{
    struct epoll_event ev = {.events = EPOLLIN | EPOLLET, .data.u64 = TAG_BELL};
    t->ep = epoll_create1(EPOLL_CLOEXEC);
    t->efd = t->ep < 0 ? -1 : eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    // Edge-triggered: each write wakes, and nothing has to be read.
    if (t->efd < 0 || epoll_ctl(t->ep, EPOLL_CTL_ADD, t->efd, &ev) < 0)
        return -errno;
    return cfg->recv_buffers ? th_buffers_create(t, cfg->recv_buffers, cfg->recv_size) : 0;
}

int threads_create(const struct io_config *cfg, struct io **out, char *err, size_t err_cap)
{
    struct th_io *t = aligned_alloc(_Alignof(struct th_io), sizeof(*t));
    *out = NULL;
    if (!t) {
        snprintf(err, err_cap, "out of memory");
        return -ENOMEM;
    }
    memset(t, 0, sizeof(*t));
    t->io.vt = &th_vtable;
    th_pool_start();
    int rc = loop_init(t, cfg);
    if (rc) {
        snprintf(err, err_cap, "epoll: %s", strerror(-rc));
        th_destroy(&t->io);
        return rc;
    }
    *out = &t->io;
    return 0;
}
