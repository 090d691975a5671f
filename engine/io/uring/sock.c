// Sockets: one submission entry each.

#include "engine/io/uring/uring_private.h"

#include <errno.h>
#include <unistd.h>

// ---- listen, accept, connect -------------------------------------------------------------------------------------

void up_accept(struct io *io, struct io_op *op, io_sock s)
{
    struct up_op *o = up_prep(op, UK_ACCEPT, IORING_OP_ACCEPT, s, NULL, 0, 0, SOCK_CLOEXEC);
    o->ioprio = IORING_ACCEPT_MULTISHOT;
    up_issue(up_ring(io), op);
}

void up_connect(struct io *io, struct io_op *op, const char *host, uint16_t port)
{
    struct uring *u = up_ring(io);
    struct up_aux *aux = up_aux_get(u);
    uint32_t len = 0;
    struct up_op *o = up_prep(op, UK_CONNECT, IORING_OP_CONNECT, -1, NULL, 0, 0, 0);
    int fd = aux ? sys_connect_socket(host, port, 0, &aux->addr, &len) : -ENOMEM;
    if (fd < 0) {
        if (aux)
            up_aux_put(u, aux);
        up_local(u, op, fd);
        return;
    }
    o->fd = fd;
    o->addr = (uint64_t)(uintptr_t)&aux->addr;
    o->off = len;
    o->aux = aux;
    up_issue(u, op);
}

int32_t up_connect_done(struct uring *u, struct up_op *o, int32_t res)
{
    up_aux_put(u, o->aux);
    if (res == 0)
        return o->fd;
    close(o->fd);
    return res;
}

// ---- receive -----------------------------------------------------------------------------------------------------

void up_recv(struct io *io, struct io_op *op, io_sock s, void *buf, uint32_t len, bool all)
{
    up_prep(op, UK_SOCK, IORING_OP_RECV, s, buf, len, 0, all ? MSG_WAITALL : 0);
    up_issue(up_ring(io), op);
}

void up_recv_multi(struct io *io, struct io_op *op, io_sock s)
{
    struct uring *u = up_ring(io);
    SL_ASSERT(u->buf_n > 0);
    struct up_op *o = up_prep(op, UK_RECV_MULTI, IORING_OP_RECV, s, NULL, 0, 0, 0);
    o->ioprio = IORING_RECV_MULTISHOT;
    o->sqe_flags = IOSQE_BUFFER_SELECT;
    if (u->buf_out < u->buf_n && !u->buf_dry && !u->starved.first) {
        up_issue(u, op);
        return;
    }
    // The kernel would answer ENOBUFS at once, again and again; and who waits already comes first.
    o->state = US_STARVED;
    sys_fifo_push(&u->starved, op);
}

// ---- send --------------------------------------------------------------------------------------------------------

// MSG_EOR keeps later bytes out of the last packet of a zero-copy send, whose notification would wait for them too.
static uint32_t send_flags(bool zc)
{
    return MSG_NOSIGNAL | MSG_WAITALL | (zc ? MSG_EOR : 0);
}

// A zero-copy send ends only when the peer has acknowledged it, even after the process has died, and until then its ring keeps the
// log directories locked (rule S1). With a linger time of zero, the close at the process's death resets the connection and drops
// what is queued, also after a shutdown. That needs the descriptor, so a socket is closed only after its last notification or io_abort.
static bool set_reset_on_close(io_sock s, bool reset)
{
    const struct linger linger = {.l_onoff = reset};
    return setsockopt(s, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger)) == 0;
}

// One piece needs no msghdr.
static void send_one(struct io_op *op, io_sock s, const struct iovec *iov, bool zc)
{
    up_prep(op, zc ? UK_SEND_ZC : UK_SOCK, zc ? IORING_OP_SEND_ZC : IORING_OP_SEND, s, iov->iov_base,
            (uint32_t)SL_MIN(iov->iov_len, (size_t)INT32_MAX), 0, send_flags(zc));
}

void up_send(struct io *io, struct io_op *op, io_sock s, const struct iovec *iov, uint32_t n, uint32_t fl)
{
    struct uring *u = up_ring(io);
    bool zc = (fl & IO_SEND_ZC) && (u->features & (n == 1 ? UP_SEND_ZC : UP_SENDMSG_ZC)) &&
              set_reset_on_close(s, true);
    SL_ASSERT(n > 0);
    if (n == 1) {
        send_one(op, s, iov, zc);
    } else {
        struct up_aux *aux = up_aux_get(u);
        struct up_op *o =
            up_prep(op, zc ? UK_SEND_ZC : UK_SENDMSG, zc ? IORING_OP_SENDMSG_ZC : IORING_OP_SENDMSG, s,
                    aux ? &aux->msg : NULL, 1, 0, send_flags(zc));
        if (!aux) {
            up_local(u, op, -ENOMEM);
            return;
        }
        aux->msg = (struct msghdr){.msg_iov = (struct iovec *)(uintptr_t)iov, .msg_iovlen = n};
        o->aux = aux;
    }
    if (zc && (u->features & UP_ZC_REPORT))
        up_of(op)->ioprio |= UC_SEND_ZC_REPORT_USAGE;
    up_issue(u, op);
}

// ---- the rest ----------------------------------------------------------------------------------------------------

void up_close_sock(struct io *io, struct io_op *op, io_sock s)
{
    SL_ASSERT(s >= 0);
    (void)set_reset_on_close(s, false); // the last response may still be queued
    // Counted with the files: it always completes, however many sockets wait.
    up_prep(op, UK_FILE, IORING_OP_CLOSE, s, NULL, 0, 0, 0);
    up_issue(up_ring(io), op);
}
