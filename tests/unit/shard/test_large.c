// Batches larger than a core's share of memory, and than a journal file, several at a time: each is taken, acknowledged when it
// is durable, and read again, also after a crash and by a shard whose memory has not grown yet.
#include "tests/rig/shard.h"

#include "engine/base/time_units.h"

enum { MB = 1 << 20, LARGE = 4 * MB };

// As one of many cores has it.
static void little(struct broker *b)
{
    b->cfg.tail_pool_bytes = b->cfg.read_pool_bytes = 2 * MB;
    b->cfg.dirty_bytes = 512 << 10;
    b->cfg.largest_batch = 8 * MB;
    b->cfg.journal.file_bytes = MB;
    b->cfg.journal.first_file_bytes = 256 << 10;
    b->cfg.journal.max_group = 64 << 10;
    b->cfg.journal.large_group = 16 << 10;
}

static struct log_config config(void)
{
    struct log_config c = t_log_config();
    c.max_message_bytes = 8 * MB;
    return c;
}

static void produce_large(struct broker *b)
{
    struct log_config c = config();
    struct t_append x[4];
    assert_int_equal(t_open(b, 0, "large", 4, &c), 0);
    for (int i = 0; i < 2; i++) {
        for (int k = 0; k < 4; k++) { // all at once, between small ones
            uint32_t n, value = k == 1 ? 100 : k == 2 ? MB + 5000 : LARGE + (uint32_t)i;
            uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = value, .timestamp = 1}, &n);
            t_append_start(b, &x[k], 0, k, batch, n, 1, -1);
        }
        for (int k = 0; k < 4; k++)
            assert_int_equal(t_append_end(b, &x[k]), 0);
    }
}

static void whole(struct broker *b)
{
    t_verify_all(b, false);
    for (int k = 0; k < 4; k++)
        t_cool(b, 0, k);
    t_verify_all(b, false);
}

static void large(struct broker *b)
{
    little(b);
    t_boot_ok(b);
    t_run(b, produce_large);
    t_run(b, whole);
    for (int i = 0; i < 2; i++) {
        if (i)
            assert_int_equal(t_stop(b), 0);
        else
            t_crash(b, true);
        t_boot_ok(b);
        t_run(b, whole);
        t_run(b, produce_large);
    }
    t_run(b, whole);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(large, 300)

// ---- one budget for all pools (engine/log/segment/growth.h) -----------------------------------------------------------------
static struct growth_budget budget;

// The pool of another shard. Its buffer is like records that wait for a disk.
static struct other {
    struct growth growth;
    void *buffer;
    bool hangs;
} others[2];

static void other_changed(struct growth *g) {}

static bool other_evict(struct growth *g)
{
    struct other *o = SL_CONTAINER_OF(g, struct other, growth);
    if (!o->buffer || o->hangs)
        return false;
    buf_pool_free(g->pool, o->buffer, 2 * LARGE);
    o->buffer = NULL;
    return true;
}

// Returns how long it has waited for its turn.
static uint64_t other_grows(struct broker *b, struct other *o, bool hangs)
{
    static const struct growth_owner owner = {other_changed, other_evict, NULL};
    uint64_t began = reactor_now(b->r);
    struct buf_pool_config c = {.limit = 2 * MB, .most = 16 * MB, .max_large = 16 * MB};
    *o = (struct other){.hangs = hangs};
    growth_init(&o->growth, &owner, &budget, &b->s->env, buf_pool_create(&c));
    while (!growth_admit(&o->growth, 2 * LARGE, false))
        fiber_sleep(MS);
    o->buffer = buf_pool_alloc(o->growth.pool, 2 * LARGE);
    assert_non_null(o->buffer);
    return reactor_now(b->r) - began;
}

static void other_ends(struct broker *b, struct other *o)
{
    o->hangs = false;
    (void)other_evict(&o->growth);
    timer_cancel(b->r, &o->growth.check);
    growth_destroy(&o->growth);
    buf_pool_destroy(o->growth.pool);
}

static uint64_t pools_bytes(const struct broker *b)
{
    struct buf_pool_stats tail;
    struct buf_pool_stats read;
    buf_pool_get_stats(b->s->env.tail_pool, &tail);
    buf_pool_get_stats(b->s->env.read_pool, &read);
    return tail.reserved + read.reserved;
}

static bool watches;

static void watch_budget(void *broker)
{
    for (; watches; fiber_sleep(MS / 10)) {
        assert_in_range(budget.taken, 0, budget.limit);
        assert_in_range(pools_bytes(broker), 0, 4 * MB + budget.taken);
    }
}

// Appends, reads and another shard each need all of the budget.
static void take_turns(struct broker *b)
{
    watches = true;
    assert_non_null(fiber_spawn(b->r, watch_budget, b, 0));
    assert_int_equal(other_grows(b, &others[0], false), 0);
    produce_large(b);
    assert_null(others[0].buffer);
    whole(b);
    assert_in_range(other_grows(b, &others[1], false), 1, SECOND);
    produce_large(b);
    fiber_sleep(11 * SECOND);
    assert_int_equal(budget.taken, 0);
    watches = false;
    fiber_sleep(MS);
    other_ends(b, &others[0]);
    other_ends(b, &others[1]);
}

static void with_budget(struct broker *b, void (*fn)(struct broker *b))
{
    little(b);
    growth_budget_init(&budget, 10 * MB);
    b->cfg.growth = &budget;
    t_boot_ok(b);
    t_run(b, fn);
    assert_int_equal(t_stop(b), 0);
    assert_int_equal(budget.taken + budget.waiting, 0);
}

static void pools_take_turns(struct broker *b)
{
    with_budget(b, take_turns);
}
T_SIM(pools_take_turns, 301)

static void beside_hanging_disks(struct broker *b)
{
    const struct t_spec large_one = {.records = 1, .value = LARGE, .timestamp = 1};
    const struct t_spec small_one = {.records = 1, .value = 100, .timestamp = 1};
    (void)other_grows(b, &others[0], true);
    produce_large(b);
    assert_in_range(other_grows(b, &others[1], true), GROWTH_PATIENCE_NS, GROWTH_PATIENCE_NS + SECOND);
    uint64_t began = reactor_now(b->r);
    assert_int_equal(t_produce(b, 0, 0, &large_one, NULL), 0);
    assert_true(reactor_now(b->r) - began > GROWTH_PATIENCE_NS - SECOND);
    assert_int_equal(t_produce(b, 0, 0, &small_one, NULL), 0);
    others[0].hangs = others[1].hangs = false;
    assert_int_equal(t_produce(b, 0, 0, &large_one, NULL), 0);
    other_ends(b, &others[0]);
    other_ends(b, &others[1]);
}

static void pools_exceed_the_budget_beside_hanging_ones(struct broker *b)
{
    with_budget(b, beside_hanging_disks);
}
T_SIM(pools_exceed_the_budget_beside_hanging_ones, 302)

// A duplicate has its memory reserved before it is recognized.
static void after_duplicate(struct broker *b)
{
    const struct t_spec spec = {.records = 1, .value = LARGE, .timestamp = 1, .pid = 7};
    struct log_config c = config();
    assert_int_equal(t_open(b, 0, "large", 1, &c), 0);
    const struct sl_rand same_values = b->rand;
    for (int i = 0; i < 2; i++) {
        b->rand = same_values;
        assert_int_equal(t_produce(b, 0, 0, &spec, NULL), 0);
        fiber_sleep(11 * SECOND);
        assert_int_equal(budget.taken, 0);
    }
}

static void unused_memory_returns(struct broker *b)
{
    with_budget(b, after_duplicate);
}
T_SIM(unused_memory_returns, 303)

int main(void)
{
    const struct CMUnitTest tests[] = {T_BOTH_ENTRIES(large), T_SIM_ENTRY(pools_take_turns),
                                       T_SIM_ENTRY(pools_exceed_the_budget_beside_hanging_ones),
                                       T_SIM_ENTRY(unused_memory_returns)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
