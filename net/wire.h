// The wire is the layer between a connection and its socket: plaintext, or TLS (net/tls/tls.h). Connections
// receive, send and end by it and never call the io layer. The socket is closed by conn_discard, when nothing
// is in flight.
//
// Each call is the io layer's of the same name (engine/io/io.h): `done` runs once per result, buffers belong to the kernel
// until then, and provided buffers go back with wire_give. Own reactor. Without TLS nothing is copied and nothing is allocated.
// With it what arrives is sealed, and tls_open gives the plaintext.
#ifndef SLUICE_NET_WIRE_H
#define SLUICE_NET_WIRE_H

#include "engine/io/io.h"
#include "net/tls/tls.h"

struct wire {
    struct io *io;
    io_sock sock;
    struct tls *tls;              // NULL: plaintext
    void (*idle)(struct wire *w); // with TLS: what it had to send by itself has left, or failed
};

// Up to `len` bytes into `buf`. `all`: for who has no use for less.
static inline void wire_recv(struct wire *w, struct io_op *op, void *buf, uint32_t len, bool all)
{
    if (all)
        io_recv_all(w->io, op, w->sock, buf, len);
    else
        io_recv(w->io, op, w->sock, buf, len);
}

// Whatever arrives, into provided buffers, until it is cancelled or they run dry.
static inline void wire_recv_multi(struct wire *w, struct io_op *op)
{
    io_recv_multi(w->io, op, w->sock);
}

static inline void wire_give(struct wire *w, uint32_t buf_id)
{
    io_buf_return(w->io, buf_id);
}

static inline void wire_recv_cancel(struct wire *w, struct io_op *op)
{
    io_cancel(w->io, op);
}

// The result is how many bytes of `iov` have left. `flags`: of io_send.
static inline void wire_send(struct wire *w, struct io_op *op, const struct iovec *iov, uint32_t n,
                             uint32_t flags)
{
    if (sl_unlikely(w->tls))
        tls_send(w, op, iov, n);
    else
        io_send(w->io, op, w->sock, iov, n, flags);
}

// TLS is sending by itself: the connection has to stay.
static inline bool wire_busy(const struct wire *w)
{
    return w->tls && tls_busy(w->tls);
}

// Both directions end at once, and what is in flight completes. `reset`: what the peer has not acknowledged is dropped too.
static inline void wire_end(struct wire *w, bool reset)
{
    if (reset)
        io_abort(w->io, w->sock);
    else
        io_shutdown(w->io, w->sock);
}

#endif
