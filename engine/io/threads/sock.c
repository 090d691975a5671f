// A socket has two queues of operations, for sending and for receiving. They are tried when epoll reports the
// socket ready.
//
// epoll reports edges. `in_ready` and `out_ready` remember them until a call says EAGAIN, or takes less than it asked for, which
// says the same without another call (epoll(7)). Callbacks may do anything to their socket; its state lives until they are back.

#include "engine/io/threads/threads_private.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>

// Completions of one direction of a socket in a row, before others have their turn; pieces sent in one call.
enum { BURST = 16, PIECES = 64 };

// ---- their table -------------------------------------------------------------------------------------------------------

static struct th_sock *sock_find(const struct th_io *t, int fd)
{
    return fd >= 0 && (uint32_t)fd < t->socks_n ? t->socks[fd] : NULL;
}

static void sock_forget(struct th_io *t, struct th_sock *s)
{
    t->socks[s->fd] = NULL;
    s->next = t->sock_free;
    t->sock_free = s;
}

// NULL: no memory, or the system's limit on what epoll watches.
static struct th_sock *sock_get(struct th_io *t, int fd)
{
    struct th_sock *s = sock_find(t, fd);
    SL_ASSERT(fd >= 0);
    if (s)
        return s;
    if ((uint32_t)fd >= t->socks_n) {
        uint32_t n = SL_MAX((uint32_t)fd + 1, t->socks_n * 2);
        struct th_sock **all = realloc(t->socks, n * sizeof(struct th_sock *));
        if (!all)
            return NULL;
        memset(all + t->socks_n, 0, (n - t->socks_n) * sizeof(struct th_sock *));
        t->socks = all;
        t->socks_n = n;
    }
    s = t->sock_free;
    if (s)
        t->sock_free = s->next;
    else if (!(s = malloc(sizeof(*s))))
        return NULL;
    // Room to send is likely, bytes are not: epoll says at once if there are some.
    *s = (struct th_sock){.fd = fd, .generation = ++t->generation, .out_ready = true};
    t->socks[fd] = s;
    struct epoll_event ev = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                             .data.u64 = (uint64_t)s->generation << 32 | (uint32_t)fd};
    if (epoll_ctl(t->ep, EPOLL_CTL_ADD, fd, &ev) == 0)
        return s;
    sock_forget(t, s);
    return NULL;
}

// Closes what was to be closed and has nothing in flight any more.
static void sock_close_if_idle(struct th_io *t, struct th_sock *s)
{
    if (!s->closing || s->ops || s->busy || s->queued)
        return;
    close(s->fd);
    sock_forget(t, s);
}

// Its operations are tried in the next poll.
static void sock_try(struct th_io *t, struct th_sock *s)
{
    if (s->queued || s->busy)
        return;
    s->queued = true;
    s->next = NULL;
    if (t->run_last)
        t->run_last->next = s;
    else
        t->run_first = s;
    t->run_last = s;
}

// Puts a prepared operation into its socket's queue.
static void sock_issue(struct th_io *t, struct io_op *op)
{
    struct th_op *o = th_of(op);
    struct th_sock *s = sock_get(t, o->fd);
    bool out = o->kind == TK_SEND || o->kind == TK_CONNECT;
    if (!s) {
        th_local(t, op, -ENOMEM);
        return;
    }
    o->state = TS_WAITING;
    s->ops++;
    sys_fifo_push(out ? &s->out : &s->in, op);
    if (out ? s->out_ready : s->in_ready)
        sock_try(t, s);
}

// Ends the first of a queue, from within the poll.
static void op_end(struct th_sock *s, struct sys_fifo *q, int32_t res)
{
    struct io_op *op = sys_fifo_pop(q);
    th_count(th_of(op)->io, IO_CTR_CQES);
    th_of(op)->kind = TK_NONE;
    s->ops--;
    op->flags = 0;
    op->done(op, res);
}

// One of several completions of the first of a queue. It may be gone when this returns.
static void op_more(struct io_op *op, uint32_t flags, int32_t res)
{
    th_count(th_of(op)->io, IO_CTR_CQES);
    op->flags = IO_OP_MORE | flags;
    op->done(op, res);
}

// ---- taking ------------------------------------------------------------------------------------------------------------

static bool again(int err)
{
    return err == EAGAIN || err == EWOULDBLOCK;
}

// Each of these returns 1 if a done ran, and clears in_ready or out_ready when there is nothing to do.

static int try_accept(struct th_sock *s, struct io_op *op)
{
    int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd >= 0) {
        op_more(op, 0, fd);
        return 1;
    }
    if (errno == ECONNABORTED || errno == EINTR) // that one has gone: the next
        return 0;
    if (again(errno)) {
        s->in_ready = false;
        return 0;
    }
    op_end(s, &s->in, -errno);
    return 1;
}

// After `got` of `asked` bytes.
static void note_taken(struct th_sock *s, ssize_t got, size_t asked)
{
    if (got > 0 && (size_t)got < asked && !s->ended)
        s->in_ready = false;
}

static int try_recv(struct th_sock *s, struct io_op *op)
{
    struct th_op *o = th_of(op);
    bool all = o->kind == TK_RECV_ALL;
    size_t asked = o->len - o->off;
    ssize_t n = recv(s->fd, (uint8_t *)(uintptr_t)o->addr + o->off, asked, MSG_DONTWAIT);
    int err = n < 0 ? errno : 0;
    if (again(err)) {
        s->in_ready = false;
        return 0;
    }
    note_taken(s, n, asked);
    o->off += n > 0 ? (uint64_t)n : 0;
    if (all && n > 0 && (size_t)n < asked)
        return 0;
    op_end(s, &s->in, o->off || !err ? (int32_t)o->off : -err);
    return 1;
}

static int try_recv_multi(struct th_io *t, struct th_sock *s, struct io_op *op)
{
    if (!t->free_n) {
        op_end(s, &s->in, -ENOBUFS);
        return 1;
    }
    uint32_t id = t->free_bufs[--t->free_n];
    uint8_t *buf = t->bufs + (size_t)id * t->buf_size;
    ssize_t n = recv(s->fd, buf, t->buf_size, MSG_DONTWAIT);
    int err = n < 0 ? errno : 0;
    if (n <= 0)
        t->free_n++;
    if (again(err)) {
        s->in_ready = false;
        return 0;
    }
    if (n <= 0) {
        op_end(s, &s->in, -err);
        return 1;
    }
    note_taken(s, n, t->buf_size);
    op->buf_id = id;
    op->buf = buf;
    op_more(op, IO_OP_BUFFER, (int32_t)n);
    return 1;
}

static int run_in(struct th_io *t, struct th_sock *s)
{
    int ran = 0;
    for (int i = 0; i < BURST && s->in_ready && s->in.first; i++) {
        struct io_op *op = s->in.first;
        switch ((enum th_kind)th_of(op)->kind) {
        case TK_ACCEPT:
            ran += try_accept(s, op);
            break;
        case TK_RECV_MULTI:
            ran += try_recv_multi(t, s, op);
            break;
        default:
            ran += try_recv(s, op);
            break;
        }
    }
    return ran;
}

// ---- giving ------------------------------------------------------------------------------------------------------------

// Those of o's pieces that did not go yet; *asked: their bytes.
static size_t pieces_left(const struct th_op *o, struct iovec *out, size_t *asked)
{
    const struct iovec *iov = (const struct iovec *)(uintptr_t)o->addr;
    uint64_t skip = o->off;
    size_t n = 0;
    *asked = 0;
    for (uint32_t i = 0; i < o->len && n < PIECES; i++) {
        if (skip >= iov[i].iov_len) {
            skip -= iov[i].iov_len;
            continue;
        }
        out[n] = (struct iovec){(uint8_t *)iov[i].iov_base + skip, iov[i].iov_len - skip};
        *asked += out[n++].iov_len;
        skip = 0;
    }
    return n;
}

static int try_send(struct th_sock *s, struct io_op *op)
{
    struct th_op *o = th_of(op);
    struct iovec iov[PIECES];
    size_t asked;
    struct msghdr m = {.msg_iov = iov, .msg_iovlen = pieces_left(o, iov, &asked)};
    if (m.msg_iovlen == 0) {
        op_end(s, &s->out, (int32_t)o->off);
        return 1;
    }
    ssize_t n = sendmsg(s->fd, &m, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (n < 0 && again(errno)) {
        s->out_ready = false;
        return 0;
    }
    if (n < 0) {
        op_end(s, &s->out, o->off ? (int32_t)o->off : -errno);
        return 1;
    }
    o->off += (uint64_t)n;
    if ((size_t)n < asked) {
        s->out_ready = false;
        return 0;
    }
    if (m.msg_iovlen == PIECES) // there may be more
        return 0;
    op_end(s, &s->out, (int32_t)o->off);
    return 1;
}

static int try_connect(struct th_io *t, struct th_sock *s, struct io_op *op)
{
    int err = 0, fd = s->fd;
    socklen_t len = sizeof(err);
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0)
        err = errno;
    s->closing = err != 0;
    op_end(s, &s->out, err ? -err : fd);
    return 1;
}

static int run_out(struct th_io *t, struct th_sock *s)
{
    int ran = 0;
    for (int i = 0; i < BURST && s->out_ready && s->out.first; i++) {
        struct io_op *op = s->out.first;
        ran += th_of(op)->kind == TK_CONNECT ? try_connect(t, s, op) : try_send(s, op);
    }
    return ran;
}

// ---- the poll's part ---------------------------------------------------------------------------------------------------

static int sock_run(struct th_io *t, struct th_sock *s)
{
    s->busy = true;
    int ran = run_out(t, s);
    ran += run_in(t, s);
    s->busy = false;
    if ((s->in_ready && s->in.first) || (s->out_ready && s->out.first))
        sock_try(t, s); // others first
    sock_close_if_idle(t, s);
    return ran;
}

int th_socks_run(struct th_io *t)
{
    struct th_sock *s = t->run_first, *next;
    int ran = 0;
    t->run_first = t->run_last = NULL;
    for (; s; s = next) {
        next = s->next;
        s->queued = false;
        ran += sock_run(t, s);
    }
    return ran;
}

int th_sock_event(struct th_io *t, uint64_t data, uint32_t events)
{
    struct th_sock *s = sock_find(t, (int)(uint32_t)data);
    if (!s || s->generation != (uint32_t)(data >> 32))
        return 0;
    bool over = events & (EPOLLERR | EPOLLHUP);
    s->ended |= over || (events & EPOLLRDHUP);
    s->in_ready |= over || (events & (EPOLLIN | EPOLLRDHUP));
    s->out_ready |= over || (events & EPOLLOUT);
    return s->queued ? 0 : sock_run(t, s);
}

// ---- provided buffers --------------------------------------------------------------------------------------------------

int th_buffers_create(struct th_io *t, uint32_t n, uint32_t size)
{
    SL_ASSERT(size > 0 && n <= 32768);
    t->bufs = mmap(NULL, (size_t)n * size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (t->bufs == MAP_FAILED) {
        t->bufs = NULL;
        return -ENOMEM;
    }
    t->free_bufs = malloc(n * sizeof(*t->free_bufs));
    if (!t->free_bufs)
        return -ENOMEM;
    t->buf_n = t->free_n = n;
    t->buf_size = size;
    for (uint32_t i = 0; i < n; i++)
        t->free_bufs[i] = (uint16_t)(n - 1 - i);
    return 0;
}

void th_buf_return(struct io *io, uint32_t buf_id)
{
    struct th_io *t = th_io_of(io);
    SL_ASSERT(buf_id < t->buf_n && t->free_n < t->buf_n);
    t->free_bufs[t->free_n++] = (uint16_t)buf_id;
}

// As many start in a poll as there are buffers; those that have nothing to receive leave theirs to others.
bool th_starved_drain(struct th_io *t)
{
    struct io_op *op;
    for (uint32_t i = 0, free = t->free_n; i < free && (op = sys_fifo_pop(&t->starved)); i++) {
        struct th_sock *s = sock_find(t, th_of(op)->fd);
        th_of(op)->state = TS_WAITING;
        sys_fifo_push(&s->in, op);
        if (s->in_ready)
            sock_try(t, s);
    }
    return t->free_n && t->starved.first;
}

// ---- operations --------------------------------------------------------------------------------------------------------

void th_accept(struct io *io, struct io_op *op, io_sock s)
{
    struct th_io *t = th_io_of(io);
    int flags = fcntl(s, F_GETFL);
    if (flags >= 0 && !(flags & O_NONBLOCK)) // accept4 has no flag for one call
        (void)fcntl(s, F_SETFL, flags | O_NONBLOCK);
    th_prep(t, op, TK_ACCEPT, s, NULL, 0, 0, 0);
    sock_issue(t, op);
}

void th_connect(struct io *io, struct io_op *op, const char *host, uint16_t port)
{
    struct th_io *t = th_io_of(io);
    struct sockaddr_storage to;
    uint32_t len = 0;
    int fd = sys_connect_socket(host, port, SOCK_NONBLOCK, &to, &len);
    th_prep(t, op, TK_CONNECT, fd, NULL, 0, 0, 0);
    struct th_sock *s = fd < 0 ? NULL : sock_get(t, fd);
    if (!s) {
        if (fd >= 0)
            close(fd);
        th_local(t, op, fd < 0 ? fd : -ENOMEM);
        return;
    }
    if (connect(fd, (struct sockaddr *)&to, len) < 0 && errno != EINPROGRESS) {
        th_local(t, op, -errno);
        s->closing = true;
        sock_close_if_idle(t, s);
        return;
    }
    s->out_ready = false; // epoll tells when it is through
    sock_issue(t, op);
}

void th_recv(struct io *io, struct io_op *op, io_sock s, void *buf, uint32_t len, bool all)
{
    th_prep(th_io_of(io), op, all ? TK_RECV_ALL : TK_RECV, s, buf, len, 0, 0);
    sock_issue(th_io_of(io), op);
}

void th_recv_multi(struct io *io, struct io_op *op, io_sock fd)
{
    struct th_io *t = th_io_of(io);
    SL_ASSERT(t->buf_n > 0);
    th_prep(t, op, TK_RECV_MULTI, fd, NULL, 0, 0, 0);
    struct th_sock *s = sock_get(t, fd);
    if (!s || (t->free_n && !t->starved.first)) {
        sock_issue(t, op);
        return;
    }
    th_of(op)->state = TS_STARVED;
    s->ops++;
    sys_fifo_push(&t->starved, op);
}

void th_send(struct io *io, struct io_op *op, io_sock s, const struct iovec *iov, uint32_t n, uint32_t fl)
{
    SL_ASSERT(n > 0);
    th_prep(th_io_of(io), op, TK_SEND, s, iov, n, 0, 0);
    sock_issue(th_io_of(io), op);
}

void th_sock_cancel(struct th_io *t, struct io_op *op)
{
    struct th_op *o = th_of(op);
    struct th_sock *s = sock_find(t, o->fd);
    bool out = o->kind == TK_SEND || o->kind == TK_CONNECT;
    SL_ASSERT(s);
    sys_fifo_remove(o->state == TS_STARVED ? &t->starved : out ? &s->out : &s->in, op);
    s->ops--;
    s->closing |= o->kind == TK_CONNECT;
    // What went, went.
    bool part = (o->kind == TK_SEND || o->kind == TK_RECV_ALL) && o->off;
    th_local(t, op, part ? (int32_t)o->off : -ECANCELED);
    sock_close_if_idle(t, s);
}

// Whatever waits is tried once more: it ends with what the kernel says now.
static void sock_over(struct th_io *t, int fd)
{
    struct th_sock *s = sock_find(t, fd);
    if (!s || !s->ops)
        return;
    s->ended = s->in_ready = s->out_ready = true;
    sock_try(t, s);
}

void th_shutdown(struct io *io, io_sock s)
{
    sys_shutdown(io, s);
    sock_over(th_io_of(io), s);
}

void th_abort(struct io *io, io_sock s)
{
    sys_abort(io, s);
    sock_over(th_io_of(io), s);
}

void th_close_sock(struct io *io, struct io_op *op, io_sock fd)
{
    struct th_io *t = th_io_of(io);
    struct th_sock *s = sock_find(t, fd);
    SL_ASSERT(fd >= 0);
    th_prep(t, op, TK_CLOSE, fd, NULL, 0, 0, 0);
    if (s) {
        s->closing = true;
        sock_close_if_idle(t, s);
    } else {
        close(fd);
    }
    th_local(t, op, 0);
}

void th_socks_destroy(struct th_io *t)
{
    for (uint32_t i = 0; i < t->socks_n; i++) {
        struct th_sock *s = t->socks[i];
        if (s && s->closing)
            close(s->fd);
        free(s);
    }
    for (struct th_sock *s; (s = t->sock_free);) {
        t->sock_free = s->next;
        free(s);
    }
    free(t->socks);
    free(t->free_bufs);
    if (t->bufs)
        munmap(t->bufs, (size_t)t->buf_n * t->buf_size);
}
