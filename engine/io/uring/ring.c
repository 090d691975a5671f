// The ring: set-up, submission, the poll, doorbells, cancels.
//
// Submission entries carry the op's address as user_data; the low bits tag the few entries that have no op:
enum up_tag {
    TAG_OP = 0,
    TAG_WAKE = 1,   // a peer's doorbell arrived
    TAG_BELL = 2,   // our doorbell to the peer at this address failed
    TAG_EVENT = 3,  // the eventfd was written
    TAG_IGNORE = 4, // a cancel that found nothing
    TAG_SYNCED = 5, // UP_TAG_SYNCED
    TAG_MASK = 7,
};

#include "engine/io/uring/uring_private.h"

#include "engine/base/machine.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/base/log.h"

// Completions kept free for what has no budget: doorbells, failed cancels, bursts of a multishot accept. The default
// backlog is half of it. A larger burst takes the budget of sockets that have no operation yet; beyond that the kernel ends the accept.
enum { UP_CQ_SLACK = 2048 };
enum { UP_WORKERS = 64, UP_PLUG_ENTRIES = 3 };
enum { UP_CQ_PER_ENTRY = 2, UP_LOCKED_BACK_US = 1000 * 1000 };

// ---- queues ------------------------------------------------------------------------------------------------------

struct up_aux *up_aux_get(struct uring *u)
{
    struct up_aux *a = u->aux_free;
    if (a)
        u->aux_free = a->next;
    else
        a = malloc(sizeof(*a));
    return a;
}

void up_aux_put(struct uring *u, struct up_aux *a)
{
    a->next = u->aux_free;
    u->aux_free = a;
}

// ---- submission --------------------------------------------------------------------------------------------------

static bool is_file_op(const struct up_op *o)
{
    return o->kind <= UK_STAT;
}

static struct sys_fifo *queue_of(struct uring *u, const struct up_op *o)
{
    return is_file_op(o) ? &u->file_queue : &u->sock_queue;
}

// Sockets have no limit: idle receives would use it up, and the sends that their peers wait for would never be submitted. The kernel
// keeps the completions that do not fit the queue, which only costs time.
static bool may_submit(const struct uring *u, const struct up_op *o)
{
    return !is_file_op(o) || u->file_ops < u->file_ops_max;
}

// On the owner's thread, for the workers that start from now on. Not fatal where it is refused.
static void place_workers(const struct uring *u)
{
    if (u->cpus)
        (void)io_uring_register((unsigned)u->ring.ring_fd, IORING_REGISTER_IOWQ_AFF, u->cpus,
                                (unsigned)u->cpus_size);
}

static int ring_enable(struct uring *u)
{
    // Not io_uring_enable_rings: the shared library of 2.3 declares it and does not export it.
    int rc = io_uring_register((unsigned)u->ring.ring_fd, IORING_REGISTER_ENABLE_RINGS, NULL, 0);
    if (rc < 0)
        return rc;
    u->enabled = true;
    u->owner = gettid();
    // The kernel takes a mask for the workers only from a thread that has used the ring, and this counts as a use. The descriptor does not
    // stay registered, since only this thread could undo that.
    if (io_uring_register_ring_fd(&u->ring) == 1)
        (void)io_uring_unregister_ring_fd(&u->ring);
    // Syncs block a kernel worker each, and those that run together share a commit of the file system: more at a time
    // than the kernel's default of four for each core.
    unsigned workers[2] = {UP_WORKERS, 0};
    (void)io_uring_register((unsigned)u->ring.ring_fd, IORING_REGISTER_IOWQ_MAX_WORKERS, workers, 2);
    place_workers(u);
    return 0;
}

// A submission entry, submitting what is queued to make room; NULL if the kernel takes none now.
static struct io_uring_sqe *ring_sqe(struct uring *u)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&u->ring);
    if (!sqe && u->enabled) {
        up_count(u, IO_CTR_ENTERS);
        if (io_uring_submit(&u->ring) > 0)
            sqe = io_uring_get_sqe(&u->ring);
    }
    if (sqe)
        up_count(u, IO_CTR_SQES);
    return sqe;
}

static void op_fly(struct uring *u, struct io_op *op, struct io_uring_sqe *sqe)
{
    struct up_op *o = up_of(op);
    io_uring_prep_rw(o->opcode, sqe, o->fd, (const void *)(uintptr_t)o->addr, o->len, o->off);
    sqe->rw_flags = (int)op->buf_id;
    sqe->flags = o->sqe_flags;
    sqe->ioprio = o->ioprio;
    sqe->user_data = (uint64_t)(uintptr_t)op;
    u->writes_staged |= o->opcode == IORING_OP_WRITE || o->opcode == IORING_OP_WRITEV;
    o->state = US_FLYING;
    u->ops++;
    u->file_ops += is_file_op(o);
    if (o->kind == UK_SYNCED)
        up_synced_fly(u, op, sqe);
}

void up_issue(struct uring *u, struct io_op *op)
{
    struct up_op *o = up_of(op);
    struct sys_fifo *q = queue_of(u, o);
    struct io_uring_sqe *sqe = NULL;
    SL_DASSERT(((uintptr_t)op & TAG_MASK) == 0);
    // Behind what waits already, to stay in order.
    if (!q->first && may_submit(u, o))
        sqe = io_uring_get_sqe(&u->ring);
    if (!sqe) {
        o->state = US_QUEUED;
        sys_fifo_push(q, op);
        return;
    }
    up_count(u, IO_CTR_SQES);
    op_fly(u, op, sqe);
}

void up_local(struct uring *u, struct io_op *op, int32_t res)
{
    struct up_op *o = up_of(op);
    o->state = US_LOCAL;
    o->res = res;
    sys_fifo_push(&u->local, op);
}

static void queue_drain(struct uring *u, struct sys_fifo *q)
{
    struct io_uring_sqe *sqe;
    while (q->first && may_submit(u, up_of(q->first)) && (sqe = ring_sqe(u)))
        op_fly(u, sys_fifo_pop(q), sqe);
}

// Without an entry now, the next poll tries again.
static void event_arm(struct uring *u)
{
    struct io_uring_sqe *sqe = ring_sqe(u);
    u->event_armed = sqe != NULL;
    if (!sqe)
        return;
    io_uring_prep_read(sqe, u->efd, &u->efd_value, sizeof(u->efd_value), 0);
    sqe->user_data = TAG_EVENT;
}

// Receives that wait for a provided buffer: as many start in a poll as there are buffers, so that each can have one and a
// crowd does not try in vain again and again. Those that start and have nothing to receive leave theirs to others: true
// if some of these still wait.
static bool starved_drain(struct uring *u)
{
    uint32_t free = u->buf_n - u->buf_out;
    struct io_op *op;
    u->buf_dry = false;
    for (uint32_t i = 0; i < free && (op = sys_fifo_pop(&u->starved)); i++)
        up_issue(u, op);
    return free && u->starved.first;
}

// ---- completion --------------------------------------------------------------------------------------------------

// Frees what the op held besides itself and returns the result to hand out.
static int32_t op_finish(struct uring *u, struct io_op *op, int32_t res)
{
    struct up_op *o = up_of(op);
    switch ((enum up_kind)o->kind) {
    case UK_FILE:
    case UK_SYNCED:
    case UK_LINKED:
        return sl_likely(res >= 0) ? res : up_file_error(o, res);
    case UK_STAT:
        return up_stat_done(o, res);
    case UK_CALL:
        return up_call_done(o, res);
    case UK_CONNECT:
        return up_connect_done(u, o, res);
    case UK_SENDMSG:
    case UK_SEND_ZC:
        if (o->aux)
            up_aux_put(u, o->aux);
        return res;
    default:
        return res;
    }
}

static void op_take_buffer(struct uring *u, struct io_op *op, int32_t res, uint32_t cqe_flags)
{
    uint32_t id = cqe_flags >> IORING_CQE_BUFFER_SHIFT;
    SL_ASSERT(id < u->buf_n && u->buf_out < u->buf_n);
    u->buf_out++;
    if (res <= 0) { // some kernels hand a buffer out with the end of the stream
        up_buf_return(&u->io, id);
        return;
    }
    op->flags |= IO_OP_BUFFER;
    op->buf_id = id;
    op->buf = u->bufs + (size_t)id * u->buf_size;
}

// Of a write that is to be durable. True: its sync has begun, or it is being made again.
static bool op_again(struct uring *u, struct io_op *op, bool by_sync, int32_t *res)
{
    struct up_op *o = up_of(op);
    if (o->kind == UK_LINKED && !by_sync && up_synced_follow(u, op, *res))
        return true;
    if (o->kind != UK_FILE)
        up_synced_took(u, o);
    if (o->kind != UK_LINKED || up_synced_linked(op, by_sync, res))
        return false;
    u->ops--;
    u->file_ops--;
    up_issue(u, op);
    return true;
}

static void op_complete(struct uring *u, struct io_op *op, int32_t res, uint32_t cqe_flags)
{
    struct up_op *o = up_of(op);
    SL_ASSERT(o->state == US_FLYING);
    op->flags = cqe_flags & IORING_CQE_F_MORE ? IO_OP_MORE : 0;
    if (cqe_flags & IORING_CQE_F_NOTIF) {
        op->flags |= IO_OP_NOTIF;
        if ((uint32_t)res & UC_NOTIF_USAGE_ZC_COPIED)
            op->flags |= IO_OP_ZC_COPIED;
        res = 0;
    }
    if (cqe_flags & IORING_CQE_F_BUFFER)
        op_take_buffer(u, op, res, cqe_flags);
    u->buf_dry |= res == -ENOBUFS && o->kind == UK_RECV_MULTI;
    if (!(cqe_flags & IORING_CQE_F_MORE)) {
        SL_ASSERT(u->ops > 0);
        u->ops--;
        u->file_ops -= is_file_op(o);
        o->state = US_IDLE;
        res = op_finish(u, op, res);
    }
    op->done(op, res);
}

// Returns how many done callbacks ran.
static int cqe_handle(struct uring *u, const struct io_uring_cqe *c)
{
    void *p = (void *)(uintptr_t)(c->user_data & ~(uint64_t)TAG_MASK);
    enum up_tag tag = (enum up_tag)(c->user_data & TAG_MASK);
    int32_t res;
    switch (tag) {
    case TAG_OP:
    case TAG_SYNCED:
        res = c->res;
        if (up_of(p)->kind <= UK_LINKED && op_again(u, p, tag == TAG_SYNCED, &res))
            return 0;
        op_complete(u, p, res, c->flags);
        return 1;
    case TAG_BELL: // its ring is not enabled yet, or takes no message: the slow bell works always
        io_doorbell(NULL, p);
        return 0;
    case TAG_EVENT:
        u->event_armed = false;
        return 0;
    default:
        return 0;
    }
}

static int local_reap(struct uring *u)
{
    struct sys_fifo q = u->local;
    int n = 0;
    u->local = (struct sys_fifo){0};
    for (struct io_op *op; (op = sys_fifo_pop(&q)); n++) {
        struct up_op *o = up_of(op);
        int32_t res = (int32_t)o->res;
        SL_ASSERT(o->state == US_LOCAL);
        o->state = US_IDLE;
        op->flags = 0;
        op->done(op, res);
    }
    return n;
}

static int ring_reap(struct uring *u)
{
    struct io_uring_cq *cq = &u->ring.cq;
    unsigned head = *cq->khead;
    unsigned tail = io_uring_smp_load_acquire(cq->ktail);
    int n = 0;
    while (head != tail) {
        struct io_uring_cqe *slot = &cq->cqes[head & cq->ring_mask];
        struct io_uring_cqe c = {.user_data = slot->user_data, .res = slot->res, .flags = slot->flags};
        // Given back before the callback runs: what it submits may complete into the slot.
        io_uring_smp_store_release(cq->khead, ++head);
        up_count(u, IO_CTR_CQES);
        n += cqe_handle(u, &c);
    }
    return n;
}

// Direct I/O that ends before its submission does is completed by the submitting thread, which for RWF_DSYNC waits for the disk's
// flush and otherwise converts unwritten extents: a third to two thirds of synced writes on a fast disk. It cannot end so soon
// while a block plug holds it back until all entries are through, and the kernel uses one for three entries or more
// (IO_PLUG_THRESHOLD in io_uring.c): so a lone write has company.
static void ring_plug(struct uring *u)
{
    if (!u->writes_staged)
        return;
    u->writes_staged = false;
    for (unsigned n = io_uring_sq_ready(&u->ring); n < UP_PLUG_ENTRIES; n++) {
        struct io_uring_sqe *sqe = io_uring_get_sqe(&u->ring);
        if (!sqe)
            return;
        io_uring_prep_nop(sqe);
        sqe->flags = IOSQE_CQE_SKIP_SUCCESS;
        sqe->user_data = TAG_IGNORE;
    }
}

// One entry into the kernel if there is a reason for one.
static int ring_enter(struct uring *u, uint64_t wait_ns)
{
    unsigned kflags = IO_URING_READ_ONCE(*u->ring.sq.kflags);
    bool ready = u->self_wake || u->local.first || io_uring_cq_ready(&u->ring) > 0;
    int rc;
    u->self_wake = false;
    ring_plug(u);
    if (kflags & IORING_SQ_CQ_OVERFLOW) {
        up_count(u, IO_CTR_CQ_OVERFLOW);
        SL_LOG_EVERY(10000, SL_ERROR, "io", "completion queue overflow cq_entries=%u",
                     u->ring.cq.ring_entries);
    }
    if (wait_ns && !ready) {
        struct __kernel_timespec ts = {.tv_sec = (long long)(wait_ns / 1000000000u),
                                       .tv_nsec = (long long)(wait_ns % 1000000000u)};
        struct io_uring_cqe *cqe;
        up_count(u, IO_CTR_ENTERS);
        // A wait for the disk is iowait, and keeps the higher clock rate that some CPU governors give for that.
        if (!u->file_ops && (u->features & UP_NO_IOWAIT))
            rc = up_submit_and_wait_idle(u, &ts);
        else
            rc = io_uring_submit_and_wait_timeout(&u->ring, &cqe, 1, &ts, NULL);
    } else if (io_uring_sq_ready(&u->ring) || (kflags & (IORING_SQ_TASKRUN | IORING_SQ_CQ_OVERFLOW))) {
        // DEFER_TASKRUN: completions appear only when we enter and ask for them.
        up_count(u, IO_CTR_ENTERS);
        rc = io_uring_submit_and_get_events(&u->ring);
    } else {
        return 0;
    }
    // EAGAIN, ENOMEM, EBUSY: the kernel is short of memory or wants completions reaped; what is staged goes next time.
    if (rc == -ETIME || rc == -EINTR || rc == -EAGAIN || rc == -ENOMEM || rc == -EBUSY)
        rc = 0;
    return rc < 0 ? rc : 0;
}

static int up_poll(struct io *io, uint64_t wait_ns)
{
    struct uring *u = up_ring(io);
    int rc;
    if (sl_unlikely(!u->enabled)) {
        rc = ring_enable(u);
        if (rc < 0)
            return rc;
    }
    if (sl_unlikely(!u->event_armed))
        event_arm(u);
    SL_DASSERT(u->owner == gettid());
    queue_drain(u, &u->file_queue);
    queue_drain(u, &u->sock_queue);
    if (sl_unlikely(u->starved.first || u->buf_dry) && starved_drain(u))
        wait_ns = 0;
    rc = ring_enter(u, wait_ns);
    if (rc < 0)
        return rc;
    int n = local_reap(u);
    return n + ring_reap(u);
}

// ---- cancel, doorbell, counters, clock ---------------------------------------------------------------------------

static void up_cancel(struct io *io, struct io_op *op)
{
    struct uring *u = up_ring(io);
    struct up_op *o = up_of(op);
    if (o->kind == UK_FILE || o->kind == UK_STAT)
        o->ioprio = UP_CANCELLED;
    switch ((enum up_state)o->state) {
    case US_QUEUED:
    case US_STARVED:
        sys_fifo_remove(o->state == US_STARVED ? &u->starved : queue_of(u, o), op);
        up_local(u, op, op_finish(u, op, -ECANCELED));
        return;
    case US_FLYING:
        break;
    default:
        return;
    }
    struct io_uring_sqe *sqe = ring_sqe(u);
    if (sqe) {
        io_uring_prep_cancel64(sqe, (uint64_t)(uintptr_t)op, 0);
        sqe->flags = IOSQE_CQE_SKIP_SUCCESS;
        sqe->user_data = TAG_IGNORE;
        return;
    }
    struct io_uring_sync_cancel_reg reg = {.addr = (uint64_t)(uintptr_t)op, .fd = -1};
    (void)io_uring_register_sync_cancel(&u->ring, &reg);
}

static void up_doorbell(struct io *from, struct io *to)
{
    struct uring *t = up_ring(to);
    if (from == to) {
        t->self_wake = true;
        return;
    }
    struct io_uring_sqe *sqe = NULL;
    if (from) {
        struct uring *f = up_ring(from);
        up_count(f, IO_CTR_DOORBELLS);
        if (f->features & UP_MSG_RING)
            sqe = ring_sqe(f);
    }
    if (!sqe) {
        uint64_t one = 1;
        int saved = errno; // a signal handler may be calling: one write(2), and nothing else is touched
        ssize_t rc = write(t->efd, &one, sizeof(one));
        (void)rc;
        errno = saved;
        return;
    }
    io_uring_prep_msg_ring(sqe, t->ring.ring_fd, 0, TAG_WAKE, 0);
    sqe->flags = IOSQE_CQE_SKIP_SUCCESS;
    sqe->user_data = (uint64_t)(uintptr_t)t | TAG_BELL;
}

static uint64_t up_counter(struct io *io, uint32_t which)
{
    SL_ASSERT(which < IO_CTR_COUNT);
    return __atomic_load_n(&up_ring(io)->ctr[which], __ATOMIC_RELAXED);
}

// ---- life --------------------------------------------------------------------------------------------------------

static void up_destroy(struct io *io)
{
    struct uring *u = up_ring(io);
    io_uring_queue_exit(&u->ring);
    up_buffers_destroy(u);
    if (u->efd >= 0)
        close(u->efd);
    for (struct up_aux *a; (a = u->aux_free);) {
        u->aux_free = a->next;
        free(a);
    }
    CPU_FREE(u->cpus);
    free(u);
}

static const struct io_vtable up_vtable = {
    .name = "io_uring",
    .open = up_open,
    .close = up_close,
    .read = up_read,
    .write = up_write,
    .writev = up_writev,
    .fsync = up_fsync,
    .syncfs = up_syncfs,
    .fallocate = up_fallocate,
    .ftruncate = up_ftruncate,
    .check_in_place = up_check_in_place,
    .mkdir = up_mkdir,
    .rename = up_rename,
    .unlink = up_unlink,
    .stat = up_statx,
    .can_syncfs = sys_can_syncfs,
    .listdir = sys_listdir,
    .lock_file = sys_lock_file,
    .lock_register = up_lock_register,
    .lock_unregister = up_lock_unregister,
    .unlock = sys_unlock,
    .listen = sys_listen,
    .accept = up_accept,
    .connect = up_connect,
    .recv = up_recv,
    .recv_multi = up_recv_multi,
    .buf_return = up_buf_return,
    .send = up_send,
    .shutdown = sys_shutdown,
    .keep_alive = sys_keep_alive,
    .abort = sys_abort,
    .close_sock = up_close_sock,
    .send_window = sys_send_window,
    .sock_name = sys_sock_name,
    .cancel = up_cancel,
    .now_ns = sys_now_ns,
    .wall_ms = sys_wall_ms,
    .cpu_ns = sys_cpu_ns,
    .random = sys_random,
    .poll = up_poll,
    .doorbell = up_doorbell,
    .counter = up_counter,
    .destroy = up_destroy,
};

// From Linux 6.2 on a worker gets only those cores of the mask that its reactor is pinned to, unless there are none. So all cores
// would not do: the mask must leave that one out.
void uring_keep_workers_off(struct io *io, size_t cpu)
{
    struct uring *u = io->vt == &up_vtable ? up_ring(io) : NULL;
    if (!u || !u->cpus || CPU_COUNT_S(u->cpus_size, (cpu_set_t *)u->cpus) < 2)
        return;
    CPU_CLR_S(cpu, u->cpus_size, (cpu_set_t *)u->cpus);
    if (u->enabled)
        place_workers(u);
}

// Rings count against the limit on locked memory of the user (RLIMIT_MEMLOCK; from Linux 6.14 on again), which zero-copy sends
// need as well. If they can be so small, the completion queues of the process take half of it, and the submission queues a quarter.
static uint64_t locked_share(const struct io_config *cfg)
{
    struct rlimit rl;
    if (getrlimit(RLIMIT_MEMLOCK, &rl) || rl.rlim_cur == RLIM_INFINITY)
        return UINT64_MAX;
    return rl.rlim_cur / SL_MAX(cfg->sharing, 1u);
}

static uint32_t cq_allowed(const struct io_config *cfg, uint32_t cq)
{
    uint64_t bytes = locked_share(cfg) / 2;
    while (cq > UP_CQ_PER_ENTRY * cfg->entries && (uint64_t)cq * sizeof(struct io_uring_cqe) > bytes)
        cq /= 2;
    return cq;
}

// A smaller one only takes more system calls in a busy turn.
static uint32_t sq_allowed(const struct io_config *cfg)
{
    enum { SQ_MIN = 64, ENTRY_BYTES = sizeof(struct io_uring_sqe) + sizeof(uint32_t) };
    uint64_t bytes = locked_share(cfg) / 4, header = (uint64_t)getpagesize();
    uint32_t sq = cfg->entries;
    while (sq > SQ_MIN && (uint64_t)sq * ENTRY_BYTES + header > bytes)
        sq /= 2;
    return sq;
}

// Without memory a smaller queue may do; and what a process that has just ended had locked comes back a moment later
// (io_uring_queue_exit(3)).
static int setup(struct io_uring *ring, const struct io_config *cfg, uint32_t cq, uint32_t *flags)
{
    int rc = -ENOMEM;
    for (int tries = 0; rc == -ENOMEM && tries < 2; tries++) {
        if (tries)
            usleep(UP_LOCKED_BACK_US);
        for (uint32_t n = cq; rc == -ENOMEM && n >= UP_CQ_PER_ENTRY * cfg->entries; n /= 2)
            rc = up_ring_setup(ring, sq_allowed(cfg), n, flags);
    }
    return rc;
}

static int uring_init(struct uring *u, const struct io_config *cfg, char *err, size_t cap)
{
    uint32_t sockets = cfg->sockets ? cfg->sockets : cfg->entries;
    // A socket has a receive and a send in flight, which with zero-copy posts twice.
    uint32_t need = 2 * cfg->entries + 3 * sockets + cfg->recv_buffers + UP_CQ_SLACK;
    uint32_t cq = cfg->entries * 8;
    while (cq < need)
        cq *= 2;
    uint32_t flags;
    int rc = setup(&u->ring, cfg, cq_allowed(cfg, cq), &flags);
    if (rc < 0) {
        up_explain_setup_here(-rc, err, cap);
        return rc;
    }
    u->features = up_features_of(&u->ring) | (flags & IORING_SETUP_DEFER_TASKRUN ? UP_DEFER_TASKRUN : 0u);
    u->cpus = machine_affinity(&u->cpus_size);
    u->file_ops_max = SL_MIN(2 * cfg->entries, u->ring.cq.ring_entries / 4);
    u->efd = eventfd(0, EFD_CLOEXEC);
    if (u->efd < 0) {
        rc = -errno;
        snprintf(err, cap, "eventfd: %s", strerror(-rc));
        return rc;
    }
    memset(u->locks, -1, sizeof(u->locks));
    u->files_ok = io_uring_register_files_sparse(&u->ring, UP_LOCK_SLOTS) == 0;
    rc = cfg->recv_buffers ? up_buffers_create(u, cfg->recv_buffers, cfg->recv_size) : 0;
    if (rc < 0)
        snprintf(err, cap, "provided buffers for receiving (%u of %u bytes): %s", cfg->recv_buffers,
                 cfg->recv_size, strerror(-rc));
    return rc;
}

int uring_create(const struct io_config *cfg, struct io **out, char *err, size_t err_cap)
{
    SL_ASSERT(cfg->entries >= 4 && (cfg->entries & (cfg->entries - 1)) == 0);
    SL_ASSERT((cfg->recv_buffers & (cfg->recv_buffers - 1)) == 0 && cfg->recv_buffers <= 32768);
    struct uring *u = calloc(1, sizeof(*u));
    *out = NULL;
    if (!u) {
        snprintf(err, err_cap, "out of memory");
        return -ENOMEM;
    }
    u->io.vt = &up_vtable;
    u->efd = -1;
    u->ring.ring_fd = -1;
    int rc = uring_init(u, cfg, err, err_cap);
    if (!rc)
        *out = &u->io;
    else if (u->ring.ring_fd >= 0)
        up_destroy(&u->io);
    else
        free(u);
    return rc;
}
