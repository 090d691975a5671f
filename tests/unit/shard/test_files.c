// Few files open, many logs that are written and read (engine/log/segment/files.h).
#include "tests/rig/shard.h"

enum { MAX = 3, ROUNDS = 12 };

static void produce_all(struct broker *b, uint32_t round)
{
    for (int t = 0; t < 2; t++)
        for (int i = 0; i < T_PARTS; i++) {
            struct t_spec s = {.records = 5, .value = 100 + 97 * round};
            assert_int_equal(t_produce(b, t, i, &s, NULL), 0);
        }
}

static void rounds(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 16384;
    assert_int_equal(t_open(b, 0, "a", T_PARTS, &c), 0);
    assert_int_equal(t_open(b, 1, "b", T_PARTS, &c), 0);
    for (uint32_t i = 0; i < ROUNDS; i++) {
        produce_all(b, i);
        assert_in_range(shard_env(b->s)->files.n, 1, MAX + 4); // though none is written back: those at work
        fiber_sleep(200ull * 1000 * 1000);                     // written back, and idle
        struct t_spec s = {.records = 1, .value = 10};
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0); // one more is opened
        fiber_sleep(20ull * 1000 * 1000);
        assert_in_range(shard_env(b->s)->files.n, 1, MAX + 1);
        t_cool(b, 1, (int32_t)(i % T_PARTS));
        t_verify(b, 1, (int32_t)(i % T_PARTS), 1 << 20, false); // from the file
    }
    t_verify_all(b, false);
}

static void verify(struct broker *b)
{
    t_verify_all(b, false);
}

static void few_are_open(struct broker *b)
{
    b->cfg.files_max = MAX;
    b->cfg.writeback_age_ms = 10;
    t_boot_ok(b);
    t_run(b, rounds);
    t_crash(b, false);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}

T_BOTH(few_are_open, 5)

// ---- none is free --------------------------------------------------------------------------------------------------------
static char said[4096];

static void listen_to(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    if (level >= SL_WARN && strlen(said) + len < sizeof(said))
        strcat(said, line);
}

static int append_one(struct broker *b)
{
    struct t_spec s = {.records = 1, .value = 4000};
    return t_produce(b, 0, 0, &s, NULL);
}

// A log that cannot roll refuses, and the reason is in the log; with descriptors it goes on.
static void refused(struct broker *b)
{
    struct log_config c = t_log_config();
    int rc = 0;
    c.segment_bytes = 16384;
    assert_int_equal(t_open(b, 0, "a", 1, &c), 0);
    assert_int_equal(append_one(b), 0);
    sim_world_faults(b->w)->emfile = 1000 * 1000;
    for (int i = 0; i < 8 && !rc; i++)
        rc = append_one(b);
    assert_int_equal(rc, KERR_KAFKA_STORAGE_ERROR);
    assert_non_null(strstr(said, "a-0"));
    assert_non_null(strstr(said, strerror(EMFILE)));
    assert_non_null(strstr(said, "ulimit -n"));
    sim_world_faults(b->w)->emfile = 0;
    assert_int_equal(append_one(b), 0);
    t_verify_all(b, false);
}

static void test_no_descriptor(void **state)
{
    struct broker b;
    t_sim(&b, 7);
    sl_log_set_sink(listen_to, NULL);
    t_boot_ok(&b);
    t_run(&b, refused);
    assert_int_equal(t_stop(&b), 0);
    t_down(&b);
    sl_log_set_sink(t_sink, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {T_BOTH_ENTRIES(few_are_open), cmocka_unit_test(test_no_descriptor)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
