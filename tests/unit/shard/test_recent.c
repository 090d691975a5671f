// Which records a shard keeps in memory (engine/log/recent.h), also when the machine is short of it.
#include "tests/rig/shard.h"

#include "engine/base/cache_budget.h"
#include "engine/log/segment/segment.h"

#define MIB (UINT64_C(1) << 20)

static struct lender tail_lender, read_lender;
static struct cache_budget budget;

static void produce_mib(struct broker *b, int n)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 5 * MIB;
    if (!b->topics[0].parts_n)
        assert_int_equal(t_open(b, 0, "recent", 2, &c), 0);
    for (int i = 0; i < 16 * n; i++)
        assert_int_equal(
            t_produce(b, 0, 0, &(struct t_spec){.records = 1, .value = 65000, .timestamp = 1}, NULL), 0);
}

// Returns the bytes that came from disk.
static uint64_t read_all(struct broker *b)
{
    uint64_t before = metric_get(b->metrics, METRIC_COLD_READ_BYTES);
    t_verify(b, 0, 0, 300000, false);
    t_verify(b, 0, 1, 3000, false);
    return metric_get(b->metrics, METRIC_COLD_READ_BYTES) - before;
}

static struct buf_pool_stats stats(const struct buf_pool *p)
{
    struct buf_pool_stats s;
    buf_pool_get_stats(p, &s);
    return s;
}

static void set_headroom_mib(int64_t mib)
{
    cache_budget_set(&budget, budget.held, mib * (int64_t)MIB);
    fiber_sleep(T_SECOND / 10);
}

static void run(struct broker *b, void (*fn)(struct broker *b))
{
    tail_lender = read_lender = (struct lender){.limit = 16 * MIB};
    cache_budget_set(&budget, 0, 1024 * MIB);
    b->cfg.cache_budget = &budget;
    b->cfg.tail_lender = &tail_lender;
    b->cfg.read_lender = &read_lender;
    b->cfg.tail_pool_bytes = 8 * MIB;
    b->cfg.read_pool_bytes = 2 * MIB;
    b->cfg.recent_bytes = b->cfg.dirty_bytes = MIB;
    b->cfg.retain_bytes = UINT64_MAX;
    t_boot_ok(b);
    t_run(b, fn);
    assert_int_equal(t_stop(b), 0);
    assert_int_equal(tail_lender.lent + tail_lender.active + tail_lender.refused + budget.held, 0);
}
#define CASE(name, seed)                                                                                     \
    static void name##_case(struct broker *b)                                                                \
    {                                                                                                        \
        run(b, name);                                                                                        \
    }                                                                                                        \
    T_SIM(name##_case, seed)

// The slow partition's last block leaves the tail and is loaded again, so its retained extents overlap.
static void late_consumers_read_from_memory(struct broker *b)
{
    for (int i = 0; i < 7; i++) {
        produce_mib(b, 2);
        assert_int_equal(
            t_produce(b, 0, 1, &(struct t_spec){.records = 1, .value = 1500, .timestamp = 1}, NULL), 0);
        fiber_sleep(40 * T_SECOND);
    }
    assert_true(metric_get(b->metrics, METRIC_RETAINED_BYTES) >= 8 * MIB);
    assert_int_equal(read_all(b), 0);
    fiber_sleep(T_SECOND);
    assert_true(metric_get(b->metrics, METRIC_RETAINED_BYTES) >= 8 * MIB);
    produce_mib(b, 16);
    assert_in_range(read_all(b), 6 * MIB, 14 * MIB);
    assert_int_equal(t_delete(b, 0), 0);
    fiber_sleep(10 * T_SECOND);
    assert_int_equal(metric_get(b->metrics, METRIC_RETAINED_BYTES), 0);
    assert_true(stats(b->s->env.tail_pool).reserved <= 8 * MIB);
}
CASE(late_consumers_read_from_memory, 1)

static void reclaimed_records_come_from_disk(struct broker *b)
{
    produce_mib(b, 20);
    fiber_sleep(10 * T_SECOND);
    uint64_t before = stats(b->s->env.tail_pool).reserved;
    set_headroom_mib(-4);
    assert_int_equal(stats(b->s->env.tail_pool).reserved, before - 4 * MIB);
    // The pool keeps four slabs free, and two more may be emptied only in part.
    assert_in_range(metric_get(b->metrics, METRIC_RECLAIMED_BYTES), 4 * MIB, 16 * MIB);
    set_headroom_mib(16); // for the reader's own memory, or more records would be reclaimed while it reads
    assert_in_range(read_all(b), 4 * MIB, 16 * MIB);
    // The size settles, and grows again with the headroom.
    set_headroom_mib(0);
    uint64_t opened = 0;
    for (int i = 0; i < 80; i++) {
        opened = i <= 20 ? stats(b->s->env.tail_pool).opened_cold : opened;
        produce_mib(b, 1);
        assert_int_equal(log_write_back(t_log(b, 0, 0), false), 0);
    }
    assert_int_equal(stats(b->s->env.tail_pool).opened_cold, opened);
    assert_true(stats(b->s->env.tail_pool).reserved < before);
    set_headroom_mib(100);
    produce_mib(b, 24);
    assert_true(stats(b->s->env.tail_pool).reserved >= before);
    (void)read_all(b);
}
CASE(reclaimed_records_come_from_disk, 2)

static void groups_share_what_was_read(struct broker *b)
{
    produce_mib(b, 10);
    t_cool(b, 0, 0);
    assert_in_range(read_all(b), 9 * MIB, 11 * MIB);
    fiber_sleep(T_SECOND);
    assert_int_equal(read_all(b), 0);
    fiber_sleep(T_SECOND);
    set_headroom_mib(-100);
    assert_int_equal(b->s->env.cache->held, 0);
    assert_true(stats(b->s->env.read_pool).reserved <= 8 * MIB);
    assert_in_range(read_all(b), 9 * MIB, 11 * MIB);
}
CASE(groups_share_what_was_read, 3)

static void loans_follow_the_load(struct broker *b)
{
    struct lender_claim other = {0};
    lender_set_need(&tail_lender, &other, LENDER_ACTIVE);
    assert_true(lender_take(&tail_lender, 16 * MIB));
    produce_mib(b, 10);
    fiber_sleep(2 * T_SECOND);
    assert_int_equal(lender_allowance(&tail_lender, &other), 8 * MIB);
    lender_give(&tail_lender, 16 * MIB);
    fiber_sleep(2 * T_SECOND);
    produce_mib(b, 18);
    assert_int_equal(tail_lender.lent, 16 * MIB);
    lender_set_need(&tail_lender, &other, LENDER_REFUSED);
    fiber_sleep(2 * T_SECOND);
    assert_int_equal(tail_lender.lent, 8 * MIB);
    b->s->env.retained_at -= 600 * T_SECOND; // longer than the rig runs
    fiber_sleep(2 * T_SECOND);
    assert_int_equal(tail_lender.lent, 0);
    lender_set_need(&tail_lender, &other, LENDER_IDLE);
    (void)read_all(b);
}
CASE(loans_follow_the_load, 4)

// The prefault thread never runs.
static void appends_reuse_memory(struct broker *b)
{
    for (int i = 0; i < 24; i++) {
        produce_mib(b, 1);
        assert_int_equal(log_write_back(t_log(b, 0, 0), false), 0);
    }
    assert_in_range(stats(b->s->env.tail_pool).opened_cold, 1, 4);
}

static void no_page_faults_for_old_records(struct broker *b)
{
    b->cfg.prefault = prefault_create();
    run(b, appends_reuse_memory);
    prefault_destroy(b->cfg.prefault);
}
T_SIM(no_page_faults_for_old_records, 5)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_SIM_ENTRY(late_consumers_read_from_memory_case), T_SIM_ENTRY(reclaimed_records_come_from_disk_case),
        T_SIM_ENTRY(groups_share_what_was_read_case),      T_SIM_ENTRY(loans_follow_the_load_case),
        T_SIM_ENTRY(no_page_faults_for_old_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
