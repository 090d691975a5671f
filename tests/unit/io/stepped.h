// An io for tests that count turns. A turn is bounded in time, so on a busy machine it would end at any place: this clock moves only
// while a poll waits, by no more than it was to wait, or when the test adds to it. One thread.
#ifndef SLUICE_TESTS_IO_STEPPED_H
#define SLUICE_TESTS_IO_STEPPED_H

#include "io_test.h"

static uint64_t stepped_ns = TEST_SECOND;
static const struct io_vtable *stepped_inner;

static inline uint64_t stepped_now(struct io *io)
{
    return stepped_ns;
}

static inline int stepped_poll(struct io *io, uint64_t wait_ns)
{
    uint64_t before = stepped_inner->now_ns(io);
    int n = stepped_inner->poll(io, wait_ns);
    stepped_ns += SL_MIN(stepped_inner->now_ns(io) - before, wait_ns);
    return n;
}

static inline struct io *stepped_io(void)
{
    static struct io_vtable vt;
    struct io *io = test_io();
    stepped_inner = io->vt;
    vt = *io->vt;
    vt.now_ns = stepped_now;
    vt.poll = stepped_poll;
    io->vt = &vt;
    return io;
}

#endif
