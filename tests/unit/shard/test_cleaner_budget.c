// The budget of compaction. One of its 16 shards is real, and the test plays the others.
#include "tests/rig/shard.h"

enum { SHARDS = 16, TOTAL = 128 << 10, RECORDS = 3000, MANY_KEYS = 0, FEW_KEYS = 1 };

static struct cleaner_budget budget;
static struct cleaner_share others[3];

static uint64_t counted(struct broker *b, enum metric_id id)
{
    return metric_get(reactor_metrics(b->r), id);
}

static void produce(struct broker *b, int32_t partition, uint32_t records, uint32_t keys, int64_t timestamp)
{
    struct compress_ctx ctx = {0};
    struct batch_builder builder = {0};
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    struct t_append x;
    const uint8_t *out = NULL;
    size_t n = 0;
    for (uint32_t i = 0; i < records; i++) {
        char key[16];
        snprintf(key, sizeof(key), "%u", i % keys);
        assert_int_equal(batch_builder_append(&builder, timestamp, record_bytes_text(key),
                                              record_bytes_text("v"), NULL, 0),
                         0);
    }
    assert_int_equal(batch_builder_finish(&builder, &options, &ctx, &out, &n), 0);
    uint8_t *copy = malloc(n);
    memcpy(copy, out, n);
    batch_builder_destroy(&builder);
    t_append_start(b, &x, 0, partition, copy, (uint32_t)n, records, -1);
    assert_int_equal(t_append_end(b, &x), 0);
}

// Leaves one closed segment.
static void fill_in_batches(struct broker *b, int32_t partition, uint32_t keys, uint32_t batches)
{
    struct log_config c = t_log_config();
    c.compacted = true;
    c.segment_ms = 1000;
    c.max_compaction_lag_ms = INT64_MAX;
    if (!b->topics[0].parts_n)
        assert_int_equal(t_open(b, 0, "t", 2, &c), 0);
    for (uint32_t i = 0; i < batches; i++)
        produce(b, partition, RECORDS / batches, keys, 1000);
    produce(b, partition, 1, 1, 5000);
}

static void fill(struct broker *b, int32_t partition, uint32_t keys)
{
    fill_in_batches(b, partition, keys, 1);
}

static bool is_compacted(struct broker *b, int32_t partition)
{
    return log_first_dirty(t_log(b, 0, partition)) == RECORDS;
}

static bool other_begins(struct broker *b, int i, uint64_t bytes)
{
    return cleaner_budget_begin(&budget, &others[i], TOTAL, bytes, reactor_now(b->r));
}

static void wait_behind_another(struct broker *b)
{
    assert_true(other_begins(b, 0, cleaner_budget_most(&budget, TOTAL)));
    fill(b, MANY_KEYS, RECORDS);
    fiber_sleep(2 * T_SECOND);
    assert_int_equal(counted(b, METRIC_COMPACTIONS_WAITING), 1);
    assert_int_equal(counted(b, METRIC_COMPACTIONS), 0);
}

static void in_turn(struct broker *b)
{
    wait_behind_another(b);
    fill(b, FEW_KEYS, 10);
    for (int i = 0; i < 2; i++) { // slow, but not stalled
        fiber_sleep(35 * T_SECOND);
        (void)cleaner_budget_progress(&budget, &others[0], reactor_now(b->r));
    }
    assert_true(is_compacted(b, FEW_KEYS) && !is_compacted(b, MANY_KEYS));
    // The other shard asks again whenever its pass ends, and cannot overtake.
    for (int i = 0; i < 2; i++) {
        cleaner_budget_end(&budget, &others[0], reactor_now(b->r));
        assert_false(other_begins(b, 0, cleaner_budget_most(&budget, TOTAL)));
        fiber_sleep(2 * T_SECOND);
        assert_true(other_begins(b, 0, cleaner_budget_most(&budget, TOTAL)));
    }
    assert_true(is_compacted(b, MANY_KEYS));
    assert_int_equal(counted(b, METRIC_COMPACTIONS), 2);
    assert_int_equal(counted(b, METRIC_COMPACTIONS_WAITING), 0);
    assert_int_equal(counted(b, METRIC_COMPACTION_MAP_BYTES), 0);
}

static void beside_a_frozen_shard(struct broker *b)
{
    wait_behind_another(b);
    fiber_sleep(70 * T_SECOND);
    assert_true(is_compacted(b, MANY_KEYS));
    assert_int_equal(budget.lent, others[0].loan);
}

static void deleted_while_waiting(struct broker *b)
{
    wait_behind_another(b);
    assert_int_equal(t_delete(b, 0), 0);
    assert_false(other_begins(b, 1, TOTAL / 4));
    cleaner_budget_end(&budget, &others[0], reactor_now(b->r));
    fiber_sleep(T_SECOND);
    assert_true(other_begins(b, 1, TOTAL / 4) && other_begins(b, 2, TOTAL / 2));
}

// In simulated ms.
static uint64_t time_of_pass(struct broker *b, int32_t partition)
{
    fill(b, partition, 10);
    while (!counted(b, METRIC_COMPACTION_MAP_BYTES))
        fiber_sleep(T_SECOND / 1000);
    uint64_t since = reactor_now(b->r);
    while (!is_compacted(b, partition))
        fiber_sleep(T_SECOND / 1000);
    return (reactor_now(b->r) - since) / 1000000;
}

// Each pass reads 30 KB twice and writes a block. After a pause its first read is free.
static void rate_is_shared(struct broker *b)
{
    fiber_sleep(5 * T_SECOND);
    assert_in_range(time_of_pass(b, 0), 150, 300);
    for (int i = 0; i < 3; i++)
        assert_true(other_begins(b, i, 1));
    fiber_sleep(5 * T_SECOND);
    assert_in_range(time_of_pass(b, 1), 600, 900);
}

// The simulator's clock stands still within a turn. With this one, work costs a microsecond whenever it looks at the time.
static const struct io_vtable *simulated;
static uint64_t worked_ns;

static uint64_t working_clock(struct io *io)
{
    return simulated->now_ns(io) + (worked_ns += 1000);
}

// Plays the appends, which need `busy_ns` in each turn. Returns the turns that a pass takes, and checks how long it holds up each.
static uint32_t turns_of_pass(struct broker *b, int32_t partition, uint64_t busy_ns)
{
    uint32_t turns = 0;
    fill_in_batches(b, partition, 10, 500); // the reactor works for each batch, and a job for each record
    while (!counted(b, METRIC_COMPACTION_MAP_BYTES))
        fiber_sleep(10000);
    for (; !is_compacted(b, partition); turns++) {
        uint64_t since = worked_ns;
        fiber_yield();
        assert_in_range(worked_ns - since, 0, 250000);
        worked_ns += busy_ns;
        if (busy_ns)
            sim_advance(b->w, busy_ns);
    }
    return turns;
}

static void slices_beside_appends(struct broker *b)
{
    static struct io_vtable working;
    simulated = b->io->vt;
    working = *simulated;
    working.now_ns = working_clock;
    b->io->vt = &working;
    assert_true(turns_of_pass(b, 0, 0) > 1);
    assert_in_range(turns_of_pass(b, 1, 480000), 1, 150); // appends that nearly fill a turn do not starve it
}

static void play(void (*script)(struct broker *b), double bytes_per_second)
{
    struct broker *b = malloc(sizeof(*b));
    t_sim(b, 1);
    cleaner_budget_init(&budget, SHARDS);
    memset(others, 0, sizeof(others));
    b->cfg.cleaner_backoff_ms = 500;
    b->cfg.compactor = (struct compactor_config){
        .map_bytes = TOTAL, .load_factor = 0.9, .bytes_per_second = bytes_per_second, .budget = &budget};
    t_boot_ok(b);
    t_run(b, script);
    assert_int_equal(t_stop(b), 0);
    assert_true(list_empty(&budget.queue));
    t_down(b);
    free(b);
}

#define SCRIPT(name, script, rate)                                                                           \
    static void name(void **state)                                                                           \
    {                                                                                                        \
        play(script, rate);                                                                                  \
    }
SCRIPT(test_in_turn, in_turn, 1e300)
SCRIPT(test_beside_a_frozen_shard, beside_a_frozen_shard, 1e300)
SCRIPT(test_deleted_while_waiting, deleted_while_waiting, 1e300)
SCRIPT(test_stopped_while_waiting, wait_behind_another, 1e300)
SCRIPT(test_slices_beside_appends, slices_beside_appends, 1e300)
SCRIPT(test_rate_is_shared, rate_is_shared, 200000)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_in_turn),
        cmocka_unit_test(test_beside_a_frozen_shard),
        cmocka_unit_test(test_deleted_while_waiting),
        cmocka_unit_test(test_stopped_while_waiting),
        cmocka_unit_test(test_slices_beside_appends),
        cmocka_unit_test(test_rate_is_shared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
