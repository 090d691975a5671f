// Doorbells between two threads.
#ifndef SLUICE_TESTS_IO_BELL_TEST_H
#define SLUICE_TESTS_IO_BELL_TEST_H

#include <pthread.h>

#include "io_test.h"

struct sleeper {
    struct io *io;
    uint64_t woke;
};

static inline void *sleeper_main(void *arg)
{
    struct sleeper *s = arg;
    io_poll(s->io, TEST_PATIENCE);
    s->woke = io_now_ns(s->io);
    return NULL;
}

// One bell: from another io or from none, to one that sleeps or to one that was never polled.
static inline void bell_case(struct io *(*make)(void), bool from_io, bool early)
{
    struct io *a = make();
    struct sleeper s = {.io = make()};
    struct timespec nap = {.tv_nsec = 50000000};
    pthread_t t;
    uint64_t t0 = io_now_ns(a);
    if (early) {
        io_doorbell(from_io ? a : NULL, s.io);
        io_poll(a, 0);
        io_poll(a, 1000000);
    }
    assert_int_equal(pthread_create(&t, NULL, sleeper_main, &s), 0);
    if (!early) {
        nanosleep(&nap, NULL);
        io_doorbell(from_io ? a : NULL, s.io);
        io_poll(a, 0);
    }
    pthread_join(t, NULL);
    assert_true(s.woke - t0 < TEST_PATIENCE);
    assert_int_equal(io_counter(a, IO_CTR_DOORBELLS), from_io);
    test_io_end(s.io);
    test_io_end(a);
}

#endif
