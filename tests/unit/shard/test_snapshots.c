// Producer snapshots do not pile up with restarts, nor with rolls that are sealed after their segments have gone.
#include "engine/base/text.h"
#include "tests/rig/shard.h"

enum { PID = 7, RECORD = 3000, ROLLS = 6 };

static int32_t sequence;

static void count_snapshot(void *arg, const char *path, uint64_t size)
{
    *(uint32_t *)arg += strstr(path, "/aged-0/") && text_ends_with(path, ".snapshot");
}

static uint32_t snapshots(struct broker *b)
{
    uint32_t n = 0;
    sim_disk_walk(b->host, b->dir, count_snapshot, &n);
    return n;
}

static int16_t produce(struct broker *b, int32_t first, uint32_t value)
{
    return t_produce(b, 0, 0, &(struct t_spec){.records = 1, .value = value, .pid = PID, .sequence = first},
                     NULL);
}

static void create(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = RECORD + 2000;
    sequence = 0;
    assert_int_equal(t_open(b, 0, "aged", 1, &c), 0);
}

static void roll(struct broker *b)
{
    for (int i = 0; i <= ROLLS; i++)
        assert_int_equal(produce(b, sequence++, RECORD), 0);
    fiber_sleep(T_SECOND);
}

static void append(struct broker *b)
{
    assert_int_equal(produce(b, sequence + 1, 1), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER); // the producer is known
    assert_int_equal(produce(b, sequence++, 1), 0);
}

static void a_start_keeps_one_stray_snapshot(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, create);
    t_run(b, roll);
    assert_int_equal(snapshots(b), ROLLS);
    for (int i = 0; i < 12; i++) {
        if (i && sl_rand_chance(&b->rand, 1, 3))
            t_crash(b, false);
        else
            assert_int_equal(t_stop(b), 0);
        t_boot_ok(b);
        assert_int_equal(snapshots(b), ROLLS + 1);
        t_run(b, append);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_start_keeps_one_stray_snapshot, 1)

static void seal_late(struct broker *b)
{
    struct later *seals = &b->s->env.seals;
    uint32_t most = seals->most;
    seals->most = 0;
    roll(b);
    assert_int_equal(t_delete_records(b, ROLLS, NULL), 0);
    assert_true(log_retain(t_log(b, 0, 0)) >= 0);
    assert_int_equal(log_segment_count(t_log(b, 0, 0)), 1);
    seals->most = most;
    assert_int_equal(produce(b, sequence++, RECORD), 0);
    fiber_sleep(T_SECOND);
    assert_int_equal(snapshots(b), 2);
}

static void a_late_seal_leaves_no_snapshot(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, create);
    t_run(b, seal_late);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_late_seal_leaves_no_snapshot, 2)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_SIM_ENTRY(a_start_keeps_one_stray_snapshot),
        T_SIM_ENTRY(a_late_seal_leaves_no_snapshot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
