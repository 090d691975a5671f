// Long compaction holds up nothing else: neither retention, nor smaller tables, nor the removal of files. Sizes and moments are drawn.
#include "engine/log/exclusive.h"
#include "tests/rig/log_inside.h"
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"

enum { TABLE, OTHER, THIRD };
enum { RECORDS = 10, VALUE = 4000, BATCH = RECORDS * VALUE, CHECK_MS = 200 };
enum { RATE = 512 << 10 }; // the least that a throttle can enforce

// The key of a record is its offset modulo this.
static uint32_t keys[T_TOPICS];

static uint32_t drawn(struct broker *b, uint32_t least, uint32_t most)
{
    return least + (uint32_t)sl_rand_below(&b->rand, most - least + 1);
}

static struct log *log_at(struct broker *b, int topic)
{
    return t_log(b, topic, 0);
}

static struct log_ends ends_of(struct broker *b, int topic)
{
    struct log_ends e;
    log_get_ends(log_at(b, topic), &e);
    return e;
}

static uint64_t counted(struct broker *b, enum metric_id id)
{
    return metric_get(reactor_metrics(b->r), id);
}

// With a producer id only one batch can be written.
static void produce_as(struct broker *b, int topic, uint32_t bytes, int64_t producer_id)
{
    for (uint32_t written = 0; written < bytes; written += BATCH) {
        struct batch_builder builder = {0};
        struct batch_options options = BATCH_OPTIONS_DEFAULT;
        struct t_append x;
        const uint8_t *out = NULL;
        size_t n = 0;
        options.producer_id = producer_id;
        if (producer_id >= 0)
            options.base_sequence = options.producer_epoch = 0;
        for (int64_t at = ends_of(b, topic).appended_end, i = 0; i < RECORDS; i++) {
            char key[24], value[VALUE];
            (void)snprintf(key, sizeof(key), "%lld", (long long)((at + i) % keys[topic]));
            (void)snprintf(value, sizeof(value), "%0*d", VALUE - 20, 0);
            assert_int_equal(batch_builder_append(&builder, reactor_wall_ms(b->r), record_bytes_text(key),
                                                  record_bytes_text(value), NULL, 0),
                             0);
        }
        assert_int_equal(batch_builder_finish(&builder, &options, NULL, &out, &n), 0);
        uint8_t *copy = malloc(n);
        assert_non_null(copy);
        memcpy(copy, out, n);
        batch_builder_destroy(&builder);
        t_append_start(b, &x, topic, 0, copy, (uint32_t)n, RECORDS, -1);
        assert_int_equal(t_append_end(b, &x), 0);
    }
}

static void produce(struct broker *b, int topic, uint32_t bytes)
{
    produce_as(b, topic, bytes, -1);
}

static void open_log(struct broker *b, int topic, const char *name, uint32_t segment_bytes)
{
    struct log_config c = t_log_config();
    c.segment_bytes = segment_bytes;
    c.retention_ms = c.retention_bytes = -1;
    c.max_compaction_lag_ms = INT64_MAX;
    c.min_cleanable_dirty_ratio = 0.01;
    keys[topic] = drawn(b, 20, 400);
    assert_int_equal(t_open(b, topic, name, 1, &c), 0);
}

#define CONFIGURE(b, topic, ...)                                                                             \
    do {                                                                                                     \
        struct log_config *c = &(b)->topics[topic].config;                                                   \
        (void)(__VA_ARGS__);                                                                                 \
        log_set_config(log_at(b, topic), c);                                                                 \
    } while (0)

// Returns where its closed segments end.
static int64_t make_table(struct broker *b, int topic, const char *name, uint32_t bytes,
                          uint32_t segment_bytes)
{
    open_log(b, topic, name, segment_bytes);
    produce(b, topic, bytes);
    assert_int_equal(t_log_roll(log_at(b, topic)), 0);
    assert_int_equal(log_write_back(log_at(b, topic), true), 0);
    fiber_sleep(T_SECOND / 10);
    CONFIGURE(b, topic, c->compacted = true);
    return ends_of(b, topic).appended_end;
}

// Its round takes 80 s. It has one segment in some seeds, and so no swap before the end.
static int64_t begin_long_round(struct broker *b)
{
    int64_t end = make_table(b, TABLE, "table", 20 << 20, 327680U << drawn(b, 0, 7));
    while (!counted(b, METRIC_COMPACTION_MAP_BYTES))
        fiber_sleep(T_SECOND / 10);
    return end;
}

static bool is_compacted(struct broker *b, int topic, int64_t end)
{
    return SL_MAX(log_first_dirty(log_at(b, topic)), ends_of(b, topic).log_start) >= end;
}

static void await_compacted(struct broker *b, int topic, int64_t end, uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds * 10 && !is_compacted(b, topic, end); i++)
        fiber_sleep(T_SECOND / 10);
    assert_true(is_compacted(b, topic, end));
}

// Of the records below `end`, exactly the newest of each key are left, as far as retention has kept them.
static void check_table(struct broker *b, int topic, int64_t end)
{
    int64_t start = ends_of(b, topic).log_start, expected = SL_MAX(end - keys[topic], start);
    for (int64_t next = start; next < end;) {
        struct shard_fetch_part fp;
        struct batch_info info;
        struct record_iter it;
        struct record r;
        uint8_t *p = t_fetch(b, topic, 0, next, 2 * BATCH, 0, &fp);
        assert_int_equal(fp.error, 0);
        assert_int_equal(batch_parse(p, fp.bytes, &info), 0);
        record_iter_init(&it, p + BATCH_RECORDS, info.size - BATCH_RECORDS, info.record_count);
        while (record_iter_next(&it, &r) > 0)
            assert_int_equal(info.base_offset + r.offset_delta, expected++);
        next = batch_info_last_offset(&info) + 1;
        free(p);
    }
    assert_int_equal(expected, end);
    assert_int_equal(counted(b, METRIC_SEGMENT_READ_ERRORS) + counted(b, METRIC_SEGMENTS_DAMAGED), 0);
}

// ---- retention ------------------------------------------------------------------------------------------------------------------
static void stays_within_its_retention(struct broker *b, uint32_t seconds)
{
    enum { SEGMENT = 163840, KEPT = 4 * SEGMENT };
    open_log(b, OTHER, "events", SEGMENT);
    CONFIGURE(b, OTHER, c->deletes = true, c->retention_bytes = KEPT);
    for (uint32_t i = 0; i < seconds; i++) {
        produce(b, OTHER, 2 * SEGMENT);
        fiber_sleep(T_SECOND);
        assert_in_range(log_size_bytes(log_at(b, OTHER)), 0, KEPT + SEGMENT);
    }
}

static void retention_beside_a_round(struct broker *b)
{
    int64_t end = begin_long_round(b);
    stays_within_its_retention(b, 20);
    assert_false(is_compacted(b, TABLE, end));
}

// As a repair does, while it waits for other replicas.
static void retention_beside_a_locked_log(struct broker *b)
{
    open_log(b, TABLE, "locked", 163840);
    produce(b, TABLE, 1000000);
    fiber_lock(t_log_life_lock(log_at(b, TABLE)));
    CONFIGURE(b, TABLE, c->deletes = true, c->retention_bytes = 0);
    stays_within_its_retention(b, 10);
    fiber_unlock(t_log_life_lock(log_at(b, TABLE)));
    fiber_sleep(T_SECOND / 10); // less than the interval of the checks
    assert_in_range(log_size_bytes(log_at(b, TABLE)), 0, 163840);
}

static void retention_of_the_table_itself(struct broker *b)
{
    int64_t end = begin_long_round(b);
    uint32_t segment = b->topics[TABLE].config.segment_bytes;
    for (uint32_t i = drawn(b, 1, 4); i > 0; i--) {
        fiber_sleep(drawn(b, 0, 25000) * (T_SECOND / 1000));
        uint32_t kept = drawn(b, 0, (uint32_t)log_size_bytes(log_at(b, TABLE)));
        CONFIGURE(b, TABLE, c->deletes = true, c->retention_bytes = kept);
        fiber_sleep(T_SECOND);
        assert_in_range(log_size_bytes(log_at(b, TABLE)), 0, kept + segment);
    }
    CONFIGURE(b, TABLE, c->deletes = false);
    await_compacted(b, TABLE, end, 200);
    check_table(b, TABLE, end);
}

// A checkpoint or a write-back of the log needs the same lock, and the whole journal waits for those.
static void many_segments_expire_at_once(struct broker *b)
{
    enum { SEGMENTS = 300 };
    open_log(b, TABLE, "many", BATCH + BATCH / 2);
    produce(b, TABLE, SEGMENTS * BATCH);
    fiber_sleep(T_SECOND);
    CONFIGURE(b, TABLE, c->deletes = true, c->retention_bytes = 0);
    while (log_segment_count(log_at(b, TABLE)) >= SEGMENTS)
        fiber_sleep(100000);
    assert_int_equal(log_write_back(log_at(b, TABLE), true), 0);
    assert_true(log_segment_count(log_at(b, TABLE)) > SEGMENTS - 50);
    fiber_sleep(5 * T_SECOND);
    assert_int_equal(log_segment_count(log_at(b, TABLE)), 1);
}

// ---- other tables ---------------------------------------------------------------------------------------------------------------
static void small_beside_large(struct broker *b)
{
    int64_t large = begin_long_round(b);
    fiber_sleep(drawn(b, 0, 20) * T_SECOND);
    int64_t medium = make_table(b, OTHER, "medium", 2400000, 655360);
    fiber_sleep(T_SECOND);
    int64_t small = make_table(b, THIRD, "small", 200000, 655360);
    await_compacted(b, THIRD, small, 5);
    assert_false(is_compacted(b, OTHER, medium));
    await_compacted(b, OTHER, medium, 40);
    assert_false(is_compacted(b, TABLE, large));
    check_table(b, THIRD, small);
    check_table(b, OTHER, medium);
    for (int i = 0; i < 200 && !is_compacted(b, TABLE, large); i++) { // the small one is always due
        produce(b, THIRD, BATCH);
        assert_int_equal(t_log_roll(log_at(b, THIRD)), 0);
        fiber_sleep(T_SECOND);
    }
    check_table(b, TABLE, large);
}

// It need not be much smaller.
static void offsets_beside_large(struct broker *b)
{
    int64_t large = begin_long_round(b);
    int64_t offsets = make_table(b, OTHER, "__consumer_offsets", 6000000, 655360);
    await_compacted(b, OTHER, offsets, 80);
    assert_false(is_compacted(b, TABLE, large));
    check_table(b, OTHER, offsets);
}

// ---- progress -------------------------------------------------------------------------------------------------------------------
static int64_t table_end, table_mark;

static void count_deleted(void *arg, const char *path, uint64_t size)
{
    *(uint64_t *)arg += strstr(path, ".log.") && strstr(path, ".deleted") ? size : 0;
}

static void half_a_round(struct broker *b)
{
    uint64_t deleted = 0;
    table_end = make_table(b, TABLE, "table", 20 << 20, 655360);
    while (log_size_bytes(log_at(b, TABLE)) > 10 << 20)
        fiber_sleep(T_SECOND / 10);
    sim_disk_walk(b->host, "/data", count_deleted, &deleted);
    assert_in_range(deleted, 0, 2 * 655360); // replaced files do not wait for the round's end
    table_mark = log_first_dirty(log_at(b, TABLE));
    assert_in_range(table_mark, table_end / 3, table_end - 1);
}

static void the_other_half(struct broker *b)
{
    assert_in_range(log_first_dirty(log_at(b, TABLE)), table_mark, table_end - 1);
    await_compacted(b, TABLE, table_end, 60);
    check_table(b, TABLE, table_end);
}

static void add_segment(struct broker *b, int topic, uint32_t bytes)
{
    produce(b, topic, bytes);
    assert_int_equal(t_log_roll(log_at(b, topic)), 0);
    assert_int_equal(log_write_back(log_at(b, topic), true), 0);
}

// All segments would make one group, and each second the oldest expires.
static void retention_follows_the_round(struct broker *b)
{
    enum { KEPT = 40 };
    uint32_t segment = drawn(b, 1, 3) * BATCH;
    open_log(b, TABLE, "table", 1 << 30);
    keys[TABLE] = RECORDS;
    CONFIGURE(b, TABLE, c->deletes = true, c->retention_ms = KEPT * 1000);
    for (int i = 0; i < 2 * KEPT; i++) {
        add_segment(b, TABLE, segment);
        CONFIGURE(b, TABLE, c->compacted = i >= KEPT);
        fiber_sleep(T_SECOND);
    }
    assert_in_range(log_size_bytes(log_at(b, TABLE)), 0, KEPT * segment / 4);
}

// ---- what is written ------------------------------------------------------------------------------------------------------------
static uint64_t bytes_to_compact(struct broker *b, int topic)
{
    fiber_sleep(T_SECOND);
    uint64_t before = sim_world_stats(b->w)->bytes_written;
    CONFIGURE(b, topic, c->compacted = true);
    await_compacted(b, topic, ends_of(b, topic).appended_end, 200);
    CONFIGURE(b, topic, c->compacted = false);
    return sim_world_stats(b->w)->bytes_written - before;
}

// It starts after the first batch, whose keys the tests repeat later.
static void open_with_unique_keys(struct broker *b)
{
    open_log(b, TABLE, "table", 4 << 20);
    keys[TABLE] = UINT32_MAX;
    add_segment(b, TABLE, BATCH);
    assert_int_equal(t_delete_records(b, RECORDS, NULL), 0);
    t_forget(b, TABLE, 0, RECORDS);
}

// The second segment has room for what is left of the later ones.
static void unchanged_is_not_written(struct broker *b)
{
    open_with_unique_keys(b);
    add_segment(b, TABLE, 104 * BATCH);
    add_segment(b, TABLE, drawn(b, 30, 80) * BATCH);
    keys[TABLE] = RECORDS;
    for (int round = 0; round < 4; round++) {
        add_segment(b, TABLE, drawn(b, 3, 10) * BATCH);
        uint64_t written = bytes_to_compact(b, TABLE);
        assert_in_range(written, BATCH, 4 * BATCH);
    }
    assert_in_range(log_segment_count(log_at(b, TABLE)), 1, 5);
}

// An idle producer's last batch stays without its records.
static void emptied_batch_is_unchanged(struct broker *b)
{
    open_with_unique_keys(b);
    keys[TABLE] = RECORDS;
    produce_as(b, TABLE, BATCH, 7);
    keys[TABLE] = UINT32_MAX;
    add_segment(b, TABLE, drawn(b, 30, 80) * BATCH);
    keys[TABLE] = RECORDS;
    add_segment(b, TABLE, 100 * BATCH);
    (void)bytes_to_compact(b, TABLE);
    add_segment(b, TABLE, drawn(b, 3, 10) * BATCH);
    uint64_t written = bytes_to_compact(b, TABLE);
    assert_in_range(written, BATCH, 4 * BATCH);
}

// One batch in the middle of a segment is replaced, so those before it have to be copied after all.
static void change_after_unchanged_batches(struct broker *b)
{
    uint32_t before = drawn(b, 1, 60), after = drawn(b, 0, 10);
    open_with_unique_keys(b);
    for (uint32_t i = 0; i < before + 2 + after; i++) {
        keys[TABLE] = i == before || i == before + 1 ? RECORDS : UINT32_MAX;
        produce(b, TABLE, BATCH);
        b->topics[TABLE].parts[0].n -= i == before;
    }
    add_segment(b, TABLE, 0);
    (void)bytes_to_compact(b, TABLE);
    const struct t_part *part = &b->topics[TABLE].parts[0];
    uint64_t bytes = 0;
    for (const struct t_claim *x = part->claims; x < part->claims + part->n; x++) {
        struct shard_fetch_part fp;
        uint8_t *p = t_fetch(b, TABLE, 0, x->offset, 2 * BATCH, 0, &fp);
        assert_int_equal(t_hash(p, x->bytes), x->hash);
        bytes += x->bytes;
        free(p);
    }
    assert_int_equal(log_size_bytes(log_at(b, TABLE)), bytes);
}

// The disk has room for any segment, but not for their group.
static void no_space_to_merge(struct broker *b)
{
    open_log(b, TABLE, "table", 1 << 30);
    keys[TABLE] = drawn(b, 600, 900);
    for (int i = 0; i < 12; i++)
        add_segment(b, TABLE, 10 * BATCH);
    fiber_sleep(T_SECOND);
    sim_disk_set_capacity(b->host, sim_disk_used(b->host) + 1500000);
    (void)bytes_to_compact(b, TABLE);
    check_table(b, TABLE, ends_of(b, TABLE).appended_end);
    sim_disk_set_capacity(b->host, 0);
}

static void use_a_small_map(struct broker *b)
{
    assert_int_equal(t_stop(b), 0);
    b->cfg.compactor.map_bytes = 64 << 10; // 57 keys in a side pass
    t_boot_ok(b);
}

static void many_keys_beside_large(struct broker *b)
{
    open_log(b, OTHER, "many", 1 << 30);
    keys[OTHER] = drawn(b, 70, 100);
    add_segment(b, OTHER, 3 * keys[OTHER] * VALUE / 2);
}

// Its keys exceed the side map. It is compacted beside the long round, but not again and again.
static void side_passes_are_bounded(struct broker *b)
{
    int64_t large = begin_long_round(b);
    CONFIGURE(b, OTHER, c->compacted = true);
    await_compacted(b, OTHER, ends_of(b, OTHER).appended_end, 30);
    assert_false(is_compacted(b, TABLE, large));
    uint64_t rounds = 0;
    for (; !is_compacted(b, TABLE, large); fiber_sleep(T_SECOND)) {
        rounds = counted(b, METRIC_COMPACTIONS);
        if (is_compacted(b, OTHER, ends_of(b, OTHER).appended_end))
            add_segment(b, OTHER, 6 * BATCH);
    }
    assert_in_range(rounds, 2, 12);
    await_compacted(b, OTHER, ends_of(b, OTHER).appended_end, 30);
    check_table(b, OTHER, ends_of(b, OTHER).appended_end);
}

static void growing_beside_large(struct broker *b)
{
    many_keys_beside_large(b);
}

// Its producers do not wait for compaction, so it must not wait for the long round.
static void growing_log_keeps_side_passes(struct broker *b)
{
    int64_t large = begin_long_round(b);
    CONFIGURE(b, OTHER, c->compacted = true);
    for (int waited = 0; waited < 25; waited++) { // until the allowance is spent
        fiber_sleep(T_SECOND);
        if (is_compacted(b, OTHER, ends_of(b, OTHER).appended_end)) {
            add_segment(b, OTHER, 6 * BATCH);
            waited = 0;
        }
    }
    int64_t end = ends_of(b, OTHER).appended_end;
    add_segment(b, OTHER, 4 * BATCH);
    await_compacted(b, OTHER, end, 20);
    assert_false(is_compacted(b, TABLE, large));
}

static bool always(void *ctx)
{
    return true;
}

// A coordinator's log needs no allowance, so only its cost keeps it from being rewritten in side passes again and again.
static void side_passes_learn_of_many_keys(struct broker *b)
{
    const struct compactor_config config = {
        .map_bytes = 16 << 10, .load_factor = 0.9, .bytes_per_second = 1e300};
    struct compactor *side = compactor_create(b->r, &config);
    struct compactable what;
    compactor_set_owner(side, &(struct compactor_owner){.may_split = always, .side = true});
    open_with_unique_keys(b);
    add_segment(b, TABLE, drawn(b, 60, 100) * BATCH);
    fiber_sleep(T_SECOND);
    for (int round = 0; round < 2; round++)
        assert_int_equal(log_compact(log_at(b, TABLE), side), 1);
    assert_int_equal(log_compactable(log_at(b, TABLE), &what), 0);
    assert_true(log_compaction_cost(log_at(b, TABLE), side, &what) > 20.0 * (double)what.dirty_bytes);
    compactor_destroy(side);
}

// ---- what the operator sees -----------------------------------------------------------------------------------------------------
static void expect_gauges(struct broker *b, uint64_t behind, uint64_t failed)
{
    assert_int_equal(counted(b, METRIC_COMPACTION_BEHIND), behind);
    assert_int_equal(counted(b, METRIC_COMPACTION_FAILED), failed);
}

// A long round is not behind until the producers have doubled its work. One that has to wait for it is.
static void two_tables(struct broker *b)
{
    table_end = make_table(b, TABLE, "table", 10 << 20, 40 << 20);
    fiber_sleep(T_SECOND);
    (void)make_table(b, OTHER, "waits", 10 << 20, 40 << 20);
    fiber_sleep(T_SECOND);
    assert_in_range(counted(b, METRIC_COMPACTION_DUE_BYTES), 20000000, 22000000);
    expect_gauges(b, 0, 0);
}

static void an_hour_later(struct broker *b)
{
    fiber_sleep(T_SECOND);
    assert_false(is_compacted(b, TABLE, table_end));
    expect_gauges(b, 1, 0);
    produce(b, TABLE, 11000000);
    assert_int_equal(t_log_roll(log_at(b, TABLE)), 0);
    fiber_sleep(2 * T_SECOND);
    expect_gauges(b, 2, 0);
    await_compacted(b, OTHER, ends_of(b, OTHER).appended_end, 200);
    await_compacted(b, TABLE, ends_of(b, TABLE).appended_end, 200);
    fiber_sleep(T_SECOND);
    expect_gauges(b, 0, 0);
    assert_int_equal(counted(b, METRIC_COMPACTION_DUE_BYTES), 0);
}

static void failing(struct broker *b)
{
    open_log(b, TABLE, "table", 655360);
    keys[TABLE] = RECORDS; // so there is something to write
    add_segment(b, TABLE, 400000);
    fiber_sleep(T_SECOND / 10);
    CONFIGURE(b, TABLE, c->compacted = true);
    int64_t end = ends_of(b, TABLE).appended_end;
    sim_world_faults(b->w)->enospc = 1000 * 1000;
    fiber_sleep(10 * T_SECOND);
    expect_gauges(b, 0, 1);
    sim_world_faults(b->w)->enospc = 0;
    await_compacted(b, TABLE, end, 10);
    fiber_sleep(T_SECOND);
    expect_gauges(b, 0, 0);
    check_table(b, TABLE, end);
}

static void count_reports(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    *(uint32_t *)ctx += memmem(line, len, "table-0", 7) && memmem(line, len, "truncat", 7);
}

static void only_cancelled(struct broker *b)
{
    static uint32_t reports;
    int64_t end = make_table(b, TABLE, "table", 4 << 20, 40 << 20);
    sl_log_set_sink(count_reports, &reports);
    for (int i = 0; i < 5; i++) {
        fiber_sleep(2 * T_SECOND);
        if (i == 1) // once is ordinary
            expect_gauges(b, 0, 0);
        assert_int_equal(log_acquire(log_at(b, TABLE), LOG_OP_TRUNCATE, UINT64_MAX), 0);
        while (counted(b, METRIC_COMPACTION_MAP_BYTES))
            fiber_sleep(T_SECOND / 100);
        log_release(log_at(b, TABLE), LOG_OP_TRUNCATE);
    }
    sl_log_set_sink(t_sink, NULL);
    expect_gauges(b, 0, 1);
    assert_true(reports > 0);
    await_compacted(b, TABLE, end, 40);
    fiber_sleep(T_SECOND);
    expect_gauges(b, 0, 0);
}

static void restart(struct broker *b)
{
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
}

static void let_an_hour_pass(struct broker *b)
{
    sim_advance(b->w, 3600 * T_SECOND);
}

typedef void (*step_fn)(struct broker *b);

// `between` runs outside of the broker's fibers.
static void play(uint64_t seeds, step_fn first, step_fn between, step_fn second)
{
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct broker *b = malloc(sizeof(*b));
        assert_non_null(b);
        t_sim(b, seed);
        b->cfg.cleaner_backoff_ms = 500;
        b->cfg.retention_check_ms = CHECK_MS;
        b->cfg.compactor =
            (struct compactor_config){.map_bytes = 64 << 20, .load_factor = 0.9, .bytes_per_second = RATE};
        t_boot_ok(b);
        t_run(b, first);
        if (between) {
            between(b);
            t_run(b, second);
        }
        assert_int_equal(t_stop(b), 0);
        t_down(b);
        free(b);
    }
}

#define SCRIPTS(seeds, first, between, second)                                                               \
    static void test_##first(void **state)                                                                   \
    {                                                                                                        \
        play(seeds, first, between, second);                                                                 \
    }
#define SCRIPT(seeds, script) SCRIPTS(seeds, script, NULL, NULL)
SCRIPT(sample_of(1, 8), retention_beside_a_round)
SCRIPT(1, retention_beside_a_locked_log)
SCRIPT(sample_of(4, 60), retention_of_the_table_itself)
SCRIPT(1, many_segments_expire_at_once)
SCRIPT(sample_of(1, 12), small_beside_large)
SCRIPT(sample_of(1, 8), offsets_beside_large)
SCRIPTS(sample_of(1, 8), half_a_round, restart, the_other_half)
SCRIPTS(1, two_tables, let_an_hour_pass, an_hour_later)
SCRIPT(1, failing)
SCRIPT(sample_of(2, 20), retention_follows_the_round)
SCRIPT(sample_of(2, 20), unchanged_is_not_written)
SCRIPT(sample_of(2, 20), change_after_unchanged_batches)
SCRIPT(sample_of(1, 20), emptied_batch_is_unchanged)
SCRIPT(sample_of(2, 20), no_space_to_merge)
SCRIPTS(sample_of(1, 8), many_keys_beside_large, use_a_small_map, side_passes_are_bounded)
SCRIPTS(sample_of(1, 8), growing_beside_large, use_a_small_map, growing_log_keeps_side_passes)
SCRIPT(sample_of(1, 8), side_passes_learn_of_many_keys)
SCRIPT(1, only_cancelled)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_retention_beside_a_round),
        cmocka_unit_test(test_retention_beside_a_locked_log),
        cmocka_unit_test(test_retention_of_the_table_itself),
        cmocka_unit_test(test_many_segments_expire_at_once),
        cmocka_unit_test(test_small_beside_large),
        cmocka_unit_test(test_offsets_beside_large),
        cmocka_unit_test(test_half_a_round),
        cmocka_unit_test(test_two_tables),
        cmocka_unit_test(test_failing),
        cmocka_unit_test(test_retention_follows_the_round),
        cmocka_unit_test(test_unchanged_is_not_written),
        cmocka_unit_test(test_change_after_unchanged_batches),
        cmocka_unit_test(test_emptied_batch_is_unchanged),
        cmocka_unit_test(test_no_space_to_merge),
        cmocka_unit_test(test_many_keys_beside_large),
        cmocka_unit_test(test_growing_beside_large),
        cmocka_unit_test(test_side_passes_learn_of_many_keys),
        cmocka_unit_test(test_only_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
