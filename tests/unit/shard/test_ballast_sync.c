// A sync of the ballast that fails takes the directory offline, like any other (S8).
#include "tests/rig/shard.h"

#include "engine/log/journal/store.h"

enum { ALWAYS_PPM = 1000000, MB = 1 << 20 };

static void borrow(struct broker *b)
{
    fiber_sleep(T_SECOND);
    assert_true(store_borrow_ballast(b->store, IO_BLOCK, true));
    store_repay(b->store);
    assert_int_equal(store_failed(b->store), 0);
    sim_world_faults(b->w)->eio_sync = ALWAYS_PPM;
    assert_false(store_borrow_ballast(b->store, IO_BLOCK, true));
    assert_int_equal(store_failed(b->store), -EIO);
}

static void ballast_fails_to_shrink(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, borrow);
    t_crash(b, false);
}
T_SIM(ballast_fails_to_shrink, 1)

static void claim(struct broker *b)
{
    fiber_sleep(T_SECOND);
    sim_world_faults(b->w)->enospc = ALWAYS_PPM;
    assert_int_equal(store_claim_ballast(b->store, MB, MB), 0);
    sim_world_faults(b->w)->eio_sync = ALWAYS_PPM;
    assert_int_equal(store_claim_ballast(b->store, MB, MB), -EIO);
}

// Only a nearly full disk gets its ballast at the start. The free space is that of the real path, and /proc has none.
static void ballast_fails_at_the_start(struct broker *b)
{
    (void)snprintf(b->dir, sizeof(b->dir), "/proc");
    t_boot_ok(b);
    t_run(b, claim);
    t_crash(b, false);
}
T_SIM(ballast_fails_at_the_start, 2)

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(ballast_fails_to_shrink),
                                       T_SIM_ENTRY(ballast_fails_at_the_start)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
