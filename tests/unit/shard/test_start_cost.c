// A start after a crash reads the journal and what is in doubt, however many closed segments there are (rules S17 and S18).
#include "engine/log/aborted.h"
#include "engine/log/clean/compact.h"
#include "engine/log/recover/judge.h"
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"

enum { SEGMENT = 4096, PRODUCER = 100, FEW = 12 };
enum history { PLAIN, ABORTS, DELETION, SWAP, DAMAGED_INDEX, HISTORIES };

static enum history history;
static uint32_t wanted; // segments
static int32_t sequence;
static struct aborted_txn *before;
static uint32_t before_n;
static int64_t swapped_from, swapped_upto;

static void append(struct broker *b, struct batch_builder *bb, const struct batch_options *o)
{
    struct t_append x;
    const uint8_t *out;
    size_t n;
    assert_int_equal(batch_builder_finish(bb, o, NULL, &out, &n), 0);
    t_append_start(b, &x, 0, 0, bb->buf, (uint32_t)n, 1, -1);
    x.a.internal = o->control;
    x.call.f = fiber_current();
    fiber_park_until(&x.call.done);
    assert_int_equal(x.part.error, 0);
    batch_builder_destroy(bb);
}

// Transactions reach across segments, and two of three are aborted.
static void write_some(struct broker *b)
{
    static const uint8_t value[700];
    struct batch_builder bb = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    uint64_t key = sl_rand_below(&b->rand, 1000);
    assert_int_equal(
        batch_builder_append(&bb, reactor_wall_ms(b->r), (struct record_bytes){(uint8_t *)&key, sizeof(key)},
                             (struct record_bytes){value, (int32_t)sl_rand_below(&b->rand, sizeof(value))},
                             NULL, 0),
        0);
    if (history != PLAIN) {
        o.producer_id = PRODUCER;
        o.producer_epoch = 0;
        o.base_sequence = sequence++;
        o.transactional = true;
    }
    append(b, &bb, &o);
    if (history == PLAIN || sl_rand_below(&b->rand, 2))
        return;
    bb = (struct batch_builder){0};
    o.control = true;
    o.base_sequence = -1;
    assert_int_equal(batch_builder_end_txn(&bb, reactor_wall_ms(b->r), !sl_rand_below(&b->rand, 3), 1), 0);
    append(b, &bb, &o);
}

static void grow(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = SEGMENT;
    c.retention_ms = c.retention_bytes = -1;
    c.max_compaction_lag_ms = c.delete_retention_ms = c.file_delete_delay_ms = INT32_MAX;
    c.compacted = history == SWAP;
    c.deletes = true;
    sequence = 0;
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    while (log_segment_count(t_log(b, 0, 0)) < wanted)
        write_some(b);
}

static void compact(struct broker *b)
{
    struct compactor *c = compactor_create(
        b->r,
        &(struct compactor_config){.map_bytes = 1 << 20, .load_factor = 0.9, .bytes_per_second = 1e300});
    while (log_compact(t_log(b, 0, 0), c) == 1)
        continue;
    compactor_destroy(c);
}

static void compact_fiber(void *b)
{
    compact(b);
}

static void go_on(struct broker *b)
{
    for (int i = 0; i < 20; i++)
        write_some(b);
    if (history == DELETION) {
        assert_int_equal(t_delete_records(b, 20 + (int64_t)sl_rand_below(&b->rand, 10), NULL), 0);
        assert_true(log_retain(t_log(b, 0, 0)) >= 0);
    }
    before_n = log_aborted_between(t_log(b, 0, 0), 0, INT64_MAX, &before);
}

struct search {
    struct broker *b;
    const char *ending;
    uint32_t skip;
    char found[200], last[200];
};

static void see_file(void *arg, const char *path, uint64_t size)
{
    struct search *x = arg;
    if (!strstr(path, x->ending) || !strcmp(path, x->last) || x->found[0])
        return;
    snprintf(x->last, sizeof(x->last), "%s", path);
    if (!x->skip--)
        memcpy(x->found, x->last, sizeof(x->found));
}

// Whether a file with that ending is there, after so many others.
static bool finds(void *search)
{
    struct search *x = search;
    sim_disk_walk(x->b->host, "/data/t-0", see_file, x);
    return x->found[0];
}

static void crash(struct broker *b)
{
    struct search x = {.b = b,
                       .ending = history == SWAP       ? ".swap"
                                 : history == DELETION ? "log.deleted"
                                                       : ".txnindex"};
    x.skip = history == DELETION ? 0 : 2 + (uint32_t)sl_rand_below(&b->rand, 4);
    swapped_from = swapped_upto = 0;
    if (history == SWAP) {
        assert_non_null(fiber_spawn(b->r, compact_fiber, b, 0));
    }
    assert_true(history == PLAIN || (history == SWAP ? sim_run(b->w, 60 * T_SECOND, finds, &x) : finds(&x)));
    if (history == SWAP)
        assert_true(compact_parse_name(strrchr(x.found, '/') + 1, "swap", &swapped_from, &swapped_upto));
    t_crash(b, history != SWAP && sl_rand_below(&b->rand, 2));
    if (history == DAMAGED_INDEX)
        assert_int_equal(sim_disk_truncate(b->host, x.found, 7), 0);
}

// As the broker does with each recovered log.
static void judge(struct broker *b)
{
    struct log_expected e = LOG_NOTHING_EXPECTED;
    e.by_journal = e.existed = true;
    struct log_found f = log_measure(t_log(b, 0, 0), &e);
    assert_int_equal(log_compare(&e, &f).finding, LOG_UNKNOWN);
}

// Compaction has removed the aborted records up to the end of the swap, and so may their entries be.
static void check_aborted(struct broker *b)
{
    struct aborted_txn *now;
    uint32_t n = log_aborted_between(t_log(b, 0, 0), 0, INT64_MAX, &now), k = 0;
    for (uint32_t i = 0; i < before_n; i++) {
        bool is_there = k < n && now[k].last_offset == before[i].last_offset;
        if (before[i].last_offset >= swapped_upto)
            assert_true(is_there && !memcmp(&now[k], &before[i], sizeof(*now)));
        k += is_there;
    }
    assert_int_equal(k, n);
    free(now);
    free(before);
}

static uint64_t reads_of_start(uint64_t seed, uint32_t segments)
{
    struct broker *b = malloc(sizeof(*b));
    t_sim(b, seed);
    wanted = segments;
    t_boot_ok(b);
    t_run(b, grow);
    t_crash(b, false); // so that the next journal has the same for every size
    t_boot_ok(b);
    t_run(b, go_on);
    crash(b);
    uint64_t reads = sim_world_stats(b->w)->reads;
    t_boot_ok(b);
    t_run(b, judge);
    reads = sim_world_stats(b->w)->reads - reads;
    check_aborted(b);
    assert_int_equal(t_stop(b), 0);
    t_down(b);
    free(b);
    return reads;
}

static void reads_do_not_grow(void **state)
{
    bool grows = false;
    for (history = PLAIN; history < HISTORIES; history++) {
        uint64_t seed = 1 + history;
        uint32_t n = FEW + (uint32_t)sl_hash_u64(seed) % FEW;
        int64_t few = (int64_t)reads_of_start(seed, n), many = (int64_t)reads_of_start(seed, 10 * n);
        print_message("history %d: %lld reads with %u segments, %lld with %u\n", history, (long long)few, n,
                      (long long)many, 10 * n);
        grows |= 4 * (many - few) >= 9 * (int64_t)n;
    }
    assert_false(grows);
}

static void expect_nothing_dirty(struct broker *b)
{
    struct compactable w;
    assert_int_equal(log_compactable(t_log(b, 0, 0), &w), 0);
    assert_true(w.clean_bytes > 0);
    assert_int_equal(w.dirty_bytes, 0);
}

static void compact_and_rest(struct broker *b)
{
    fiber_sleep(T_SECOND / 10);
    compact(b);
    fiber_sleep(T_SECOND / 10);
}

// First a fence has it, and then a checkpoint.
static void first_dirty_outlasts_crashes(struct broker *b)
{
    history = SWAP;
    wanted = FEW;
    t_boot_ok(b);
    t_run(b, grow);
    t_run(b, compact_and_rest);
    for (int i = 0; i < 3; i++) {
        t_crash(b, i & 1);
        t_boot_ok(b);
        t_run(b, expect_nothing_dirty);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(first_dirty_outlasts_crashes, 7)

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(reads_do_not_grow),
                                       T_SIM_ENTRY(first_dirty_outlasts_crashes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
