// When a waiting read_committed fetch is read.
#include "tests/rig/log_inside.h"
#include "tests/rig/shard.h"
#include "tests/unit/shard/txn_writer.h"

// A watch of read_committed waits on while transactions are open, and brings what their ends make visible.
static void pushed_part(struct broker *b)
{
    struct log_config c = config();
    reset();
    b->fired = 0;
    assert_int_equal(t_open(b, 0, "txns", 1, &c), 0);
    for (int round = 0; round < 4; round++) {
        int64_t at = end;
        uint32_t before = b->fired;
        data(b, 0); // opens a transaction
        int64_t stable = at;
        t_watch(b, 0, 1, &at, 7, true);
        for (int i = 0; i < 5; i++)
            data(b, 0);
        fiber_sleep(5 * 1000000);
        assert_int_equal(b->fired, before);
        marker(b, 0, round & 1);
        t_until_fired(b, before + 1);
        assert_int_equal(b->pushed_n, 1);
        assert_true(b->pushed_bytes > 0 && b->pushed[0].last_stable > stable);
        assert_int_equal(b->pushed[0].aborted_n, !(round & 1));
    }
}

static void pushed(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, pushed_part);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(pushed, 64)

// Some transaction is always open. A waiting fetch is read when it has its minimum, and hardly ever before.
static void overlapping_part(struct broker *b)
{
    enum { MINIMUM = 40000, STEP_BYTES = 1000 };
    struct log_config c = config();
    struct t_call call;
    c.segment_bytes = 1 << 20;
    reset();
    b->fired = 0;
    assert_int_equal(t_open(b, 0, "txns", 1, &c), 0);
    struct shard_fetch_part p = {.topic_id = b->topics[0].id,
                                 .max_bytes = 1 << 20,
                                 .current_leader_epoch = -1,
                                 .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = &p,
                            .n = 1,
                            .max_bytes = 1 << 20,
                            .read_committed = true,
                            .watch_key = 7,
                            .watch_bytes = MINIMUM,
                            .push = true,
                            .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    for (uint32_t i = 0; !b->fired; i++) {
        if (open_txn[i % PIDS])
            marker(b, i % PIDS, true);
        data(b, i % PIDS);
        data(b, i % PIDS);
    }
    assert_in_range(b->pushed_bytes, MINIMUM, MINIMUM + STEP_BYTES);
    assert_in_range(shard_find(b->s, &p.topic_id, 0)->use.fetches, 1, 6);
}

static void overlapping(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, overlapping_part);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(overlapping, 65)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(pushed),
        T_SIM_ENTRY(overlapping),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
