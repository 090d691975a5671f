// Doorbells, as io.h promises them.
#include "contract.h"
#include "bell_test.h"

static void test_bell_self(void **state)
{
    struct io *io = contract_io();
    uint64_t t0 = io_now_ns(io);
    io_doorbell(io, io);
    io_poll(io, TEST_PATIENCE);
    io_doorbell(NULL, io); // before the poll that would sleep
    io_poll(io, TEST_PATIENCE);
    assert_true(io_now_ns(io) - t0 < TEST_PATIENCE);
    contract_end(io);
}

static void test_bells(void **state)
{
    for (int i = 0; i < 4; i++)
        bell_case(contract_io, i & 1, i & 2);
}

// Two threads ring each other awake, again and again: after a bell that is lost, a poll waits for all its time.
struct player {
    struct io *io;
    struct player *other;
    uint32_t *ball; // whose turn it is
    uint32_t me, lost;
};

enum { BOUNCES = 20000 };

static void *player_main(void *arg)
{
    struct player *p = arg;
    for (uint32_t i = 0; i < BOUNCES; i++) {
        while (__atomic_load_n(p->ball, __ATOMIC_ACQUIRE) != p->me) {
            uint64_t t0 = io_now_ns(p->io);
            io_poll(p->io, TEST_PATIENCE);
            p->lost += io_now_ns(p->io) - t0 >= TEST_PATIENCE;
        }
        __atomic_store_n(p->ball, 1 - p->me, __ATOMIC_RELEASE);
        io_doorbell(i % 3 ? p->io : NULL, p->other->io);
        io_poll(p->io, 0); // the bell leaves
    }
    return NULL;
}

static void test_no_bell_is_lost(void **state)
{
    uint32_t ball = 0;
    struct player a = {.io = contract_io(), .ball = &ball, .me = 0};
    struct player b = {.io = contract_io(), .other = &a, .ball = &ball, .me = 1};
    pthread_t t[2];
    a.other = &b;
    uint64_t t0 = io_now_ns(a.io);
    assert_int_equal(pthread_create(&t[0], NULL, player_main, &a), 0);
    assert_int_equal(pthread_create(&t[1], NULL, player_main, &b), 0);
    pthread_join(t[0], NULL);
    pthread_join(t[1], NULL);
    uint64_t dt = io_now_ns(a.io) - t0;
    print_message("  %.1f us a hop\n", (double)dt / (2 * BOUNCES) / 1e3);
    assert_int_equal(a.lost + b.lost, 0);
    contract_end(a.io);
    contract_end(b.io);
}

int main(void)
{
    const struct contract_test tests[] = {
        CONTRACT_KERNEL(test_bell_self),
        CONTRACT_KERNEL(test_bells),
        CONTRACT_KERNEL(test_no_bell_is_lost),
    };
    return contract_run(tests, SL_ARRAY_LEN(tests));
}
