// What socket tests share: accepted connections, pairs of connected sockets, whole transfers, a multishot receive.
#ifndef SLUICE_TESTS_IO_SOCK_TEST_H
#define SLUICE_TESTS_IO_SOCK_TEST_H

#include "io_test.h"

// Sockets in the order in which they were accepted.
struct acceptor {
    struct io_op op;
    struct io *io;
    io_sock listener;
    io_sock *socks;
    uint32_t n;
    uint32_t want;
    int32_t err;
    bool full;
};

static inline void accept_done(struct io_op *op, int32_t res)
{
    struct acceptor *a = SL_CONTAINER_OF(op, struct acceptor, op);
    if (res >= 0) {
        assert_true(a->n < a->want);
        a->socks[a->n++] = res;
        a->full = a->n == a->want;
    } else {
        a->err = res;
    }
    if (!(op->flags & IO_OP_MORE) && res >= 0)
        io_accept(a->io, op, a->listener);
}

// Listens on a port of the implementation's choice, which it returns.
static inline uint16_t acceptor_start(struct acceptor *a, struct io *io, const char *host, uint32_t want)
{
    char name[64];
    uint16_t port = 0;
    *a = (struct acceptor){.op = {.done = accept_done}, .io = io, .want = want};
    a->socks = calloc(want, sizeof(io_sock));
    a->listener = io_listen(io, host, 0, 1024);
    assert_true(a->listener >= 0);
    assert_int_equal(io_sock_name(io, a->listener, false, name, sizeof(name), &port), 0);
    assert_true(port > 0);
    io_accept(io, &a->op, a->listener);
    return port;
}

static inline void sock_close(struct io *io, io_sock s)
{
    struct test_op t;
    test_op_init(&t);
    io_close_sock(io, &t.op, s);
    assert_int_equal(test_wait(io, &t), 0);
}

static inline void acceptor_stop(struct acceptor *a)
{
    io_cancel(a->io, &a->op);
    uint64_t deadline = io_now_ns(a->io) + TEST_PATIENCE;
    while (a->err != -ECANCELED) {
        assert_true(io_now_ns(a->io) < deadline);
        io_poll(a->io, TEST_SECOND / 100);
    }
    sock_close(a->io, a->listener);
    free(a->socks);
}

static inline io_sock sock_connect(struct io *io, const char *host, uint16_t port)
{
    struct test_op t;
    test_op_init(&t);
    io_connect(io, &t.op, host, port);
    return test_wait(io, &t);
}

// Two connected sockets of one io: [0] is the client's.
static inline void sock_pair(struct io *io, io_sock s[2])
{
    struct acceptor a;
    uint16_t port = acceptor_start(&a, io, "127.0.0.1", 1);
    s[0] = sock_connect(io, "127.0.0.1", port);
    assert_true(s[0] >= 0);
    test_until(io, &a.full);
    s[1] = a.socks[0];
    acceptor_stop(&a);
}

static inline int32_t sock_send(struct io *io, io_sock s, const void *p, size_t n)
{
    struct test_op t;
    struct iovec iov = {(void *)(uintptr_t)p, n};
    test_op_init(&t);
    io_send(io, &t.op, s, &iov, 1, 0);
    return test_wait(io, &t);
}

// All of it, in as many sends as it takes.
static inline void sock_send_all(struct io *io, io_sock s, const uint8_t *p, size_t n)
{
    for (size_t put = 0; put < n;) {
        int32_t r = sock_send(io, s, p + put, n - put);
        assert_true(r > 0);
        put += (size_t)r;
    }
}

static inline int32_t sock_recv(struct io *io, io_sock s, void *p, uint32_t n)
{
    struct test_op t;
    test_op_init(&t);
    io_recv(io, &t.op, s, p, n);
    return test_wait(io, &t);
}

// Receives exactly n bytes.
static inline void sock_recv_all(struct io *io, io_sock s, uint8_t *p, uint32_t n)
{
    for (uint32_t got = 0; got < n;) {
        int32_t r = sock_recv(io, s, p + got, n - got);
        assert_true(r > 0);
        got += (uint32_t)r;
    }
}

struct stream {
    struct io_op op;
    struct io *io;
    io_sock s;
    uint64_t sum;
    uint64_t bytes;
    uint32_t enobufs;
    uint32_t held[16];
    uint32_t held_n;
    uint32_t hold; // keep this many buffers before giving them all back
    int32_t last;
    bool ended;
};

static inline void stream_release(struct stream *st)
{
    while (st->held_n > 0)
        io_buf_return(st->io, st->held[--st->held_n]);
}

static inline void stream_done(struct io_op *op, int32_t res)
{
    struct stream *st = SL_CONTAINER_OF(op, struct stream, op);
    if (res > 0) {
        assert_true(op->flags & IO_OP_BUFFER);
        for (int32_t i = 0; i < res; i++)
            st->sum += op->buf[i];
        st->bytes += (uint64_t)res;
        st->held[st->held_n++] = op->buf_id;
        if (st->held_n >= SL_MAX(st->hold, 1u))
            stream_release(st);
    } else {
        assert_false(op->flags & IO_OP_BUFFER);
    }
    if (op->flags & IO_OP_MORE)
        return;
    st->last = res;
    if (res == -ENOBUFS || res > 0) {
        st->enobufs += res == -ENOBUFS;
        io_recv_multi(st->io, op, st->s);
    } else {
        st->ended = true;
    }
}

static inline void stream_start(struct stream *st, struct io *io, io_sock s, uint32_t hold)
{
    *st = (struct stream){.op = {.done = stream_done}, .io = io, .s = s, .hold = hold};
    io_recv_multi(io, &st->op, s);
}

#endif
