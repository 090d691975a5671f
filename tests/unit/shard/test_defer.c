// Deferred writes (engine/log/defer.h): what flushes a run, what it costs, and what an overloaded disk does to it.
#include "tests/rig/shard.h"

#include "tests/unit/base/sample.h"

static const uint64_t MS = T_SECOND / 1000, HOUR = 3600 * T_SECOND;
enum { CACHED, SYNCED };

static struct log_config deferring(uint64_t flush_ns)
{
    struct log_config c = t_log_config();
    c.write_caching = true;
    c.flush_ns = flush_ns;
    c.flush_messages = INT64_MAX;
    return c;
}

static void produce(struct broker *b, int topic, int32_t part, uint32_t bytes)
{
    const struct t_spec s = {.records = 1, .value = bytes, .timestamp = 1};
    assert_int_equal(t_produce(b, topic, part, &s, NULL), 0);
}

// A segment's first batch is never deferred.
static void open_cached(struct broker *b, int32_t parts, const struct log_config *c)
{
    assert_int_equal(t_open(b, CACHED, "cached", parts, c), 0);
    for (int32_t p = 0; p < parts; p++)
        produce(b, CACHED, p, 1);
    fiber_sleep(100 * MS);
}

// Small ones more often.
static uint32_t any_size(struct broker *b, uint32_t most)
{
    return 1 + (uint32_t)sl_rand_below(&b->rand, most >> sl_rand_below(&b->rand, 9));
}

static struct log_ends ends(struct broker *b, int32_t part)
{
    struct log_ends e;
    log_get_ends(t_log(b, CACHED, part), &e);
    return e;
}

static void verify(struct broker *b)
{
    t_verify_all(b, false);
}

static void for_seeds(unsigned n, void (*fn)(struct broker *b))
{
    for (unsigned seed = 1; seed <= n; seed++) {
        struct broker *b = malloc(sizeof(*b));
        t_sim(b, seed);
        b->cfg.direct = (struct direct_config){.min = 64 << 10, .flying = 32, .adaptive = true};
        b->cfg.tail_pool_bytes = 128 << 20;
        b->cfg.dirty_bytes = 32 << 20;
        b->cfg.ring.file_ms = HOUR / MS;
        b->cfg.writeback_age_ms = 1000;
        b->cfg.writeback_gap_ms = 20;
        b->cfg.journal.first_file_bytes = b->cfg.journal.file_bytes;
        fn(b);
        t_down(b);
        free(b);
    }
}

static void survives_a_crash(struct broker *b, void (*load)(struct broker *b), bool power)
{
    t_boot_ok(b);
    t_run(b, load);
    t_crash(b, power);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}

static void survives_a_power_failure(struct broker *b, void (*load)(struct broker *b))
{
    survives_a_crash(b, load, true);
}

// ---- the deadline -----------------------------------------------------------------------------------------------------------
static void fill_and_wait(struct broker *b)
{
    const uint64_t flush_ns = (400 + sl_rand_below(&b->rand, 2000)) * MS;
    const struct log_config c = deferring(flush_ns);
    const struct journal_stats *journal = journal_get_stats(b->s->journal);
    uint64_t bytes = 0;
    open_cached(b, T_PARTS, &c);
    for (int round = 0; round < 3; round++) {
        uint64_t began = reactor_now(b->r), entries = journal->entries, at_risk = 0;
        for (int32_t p = 0; p < T_PARTS; p++) {
            struct log *l = t_log(b, CACHED, p);
            uint64_t had = log_size_bytes(l);
            while (log_size_bytes(l) < had + 200000)
                produce(b, CACHED, p, 2000 + any_size(b, 30000));
            assert_int_equal(log_at_risk_bytes(l), log_size_bytes(l) - had);
            at_risk += log_at_risk_bytes(l);
        }
        verify(b); // consumers do not wait
        assert_true(reactor_now(b->r) < began + flush_ns / 2);
        assert_int_equal(journal->entries, entries);
        assert_int_equal(metric_get(b->metrics, METRIC_DEFERRED_BYTES), at_risk);
        fiber_sleep(flush_ns + 50 * MS);
        for (int32_t p = 0; p < T_PARTS; p++)
            assert_int_equal(log_at_risk_bytes(t_log(b, CACHED, p)), 0);
        assert_int_equal(metric_get(b->metrics, METRIC_DEFERRED_BYTES), 0);
        bytes += at_risk;
    }
    assert_in_range(journal->bytes, 1, bytes / 10);
    assert_in_range(metric_get(b->metrics, METRIC_DISK_BYTES_COMMIT) +
                        metric_get(b->metrics, METRIC_DISK_BYTES_WRITEBACK),
                    bytes, bytes * 115 / 100);
}

static void deadline(struct broker *b)
{
    survives_a_power_failure(b, fill_and_wait);
}

static void written_once_by_the_deadline(void **state)
{
    for_seeds(sample_of(3, 20), deadline);
}

// ---- what else flushes ------------------------------------------------------------------------------------------------------
enum cause { BY_BYTES, BY_RECORDS, BY_ROLL, BY_FENCE, BY_CHECKPOINT, BY_NEW_FLUSH_MS, BY_NO_CACHING, CAUSES };

static void reconfigure(struct broker *b, const struct log_config *c)
{
    assert_int_equal(t_open(b, CACHED, "cached", 1, c), 0);
}

static void provoke(struct broker *b, enum cause cause, struct log_config c)
{
    struct log *l = t_log(b, CACHED, 0);
    uint64_t before = metric_get(b->metrics, METRIC_CHECKPOINTS);
    switch (cause) {
    case BY_BYTES:
        while (log_at_risk_bytes(l) < DEFER_RUN_MAX)
            produce(b, CACHED, 0, 500000);
        break;
    case BY_RECORDS:
        while (ends(b, 0).appended_end - ends(b, 0).durable_end < (int64_t)c.flush_messages)
            produce(b, CACHED, 0, 10);
        break;
    case BY_ROLL:
        assert_int_equal(
            t_produce(b, CACHED, 0, &(struct t_spec){.records = 1, .timestamp = 2 + c.segment_ms}, NULL), 0);
        break;
    case BY_FENCE:
        assert_int_equal(t_delete_records(b, ends(b, 0).log_start + 1, NULL), 0);
        t_forget(b, CACHED, 0, ends(b, 0).log_start);
        break;
    case BY_CHECKPOINT:
        while (metric_get(b->metrics, METRIC_CHECKPOINTS) < before + 2)
            produce(b, SYNCED, 0, 60000);
        break;
    default:
        c.flush_ns += cause == BY_NEW_FLUSH_MS;
        c.write_caching = cause == BY_NEW_FLUSH_MS;
        reconfigure(b, &c);
    }
}

static void flush_by_each_cause(struct broker *b)
{
    struct log_config c = deferring(HOUR), synced = t_log_config();
    c.segment_ms = INT32_MAX;
    c.flush_messages = 40 + sl_rand_below(&b->rand, 50);
    assert_int_equal(t_open(b, SYNCED, "synced", 1, &synced), 0);
    open_cached(b, 1, &c);
    enum cause first = (enum cause)sl_rand_below(&b->rand, CAUSES);
    for (uint32_t i = 0; i < CAUSES; i++) {
        enum cause cause = (first + i) % CAUSES;
        reconfigure(b, &c);
        log_flush(t_log(b, CACHED, 0));
        fiber_sleep(3 * T_SECOND); // write-back and checkpoints come to rest
        int64_t durable = ends(b, 0).durable_end;
        for (uint64_t n = 1 + sl_rand_below(&b->rand, 20); n; n--)
            produce(b, CACHED, 0, any_size(b, 40000));
        produce(b, SYNCED, 0, 100); // another log's commit takes nothing along
        fiber_sleep(2 * T_SECOND);
        assert_int_equal(ends(b, 0).durable_end, durable);
        int64_t end = ends(b, 0).appended_end;
        provoke(b, cause, c);
        fiber_sleep(100 * MS);
        assert_true(ends(b, 0).durable_end >= end);
    }
    log_flush(t_log(b, CACHED, 0));
    fiber_sleep(100 * MS);
}

static void causes(struct broker *b)
{
    b->cfg.journal.file_bytes = b->cfg.journal.first_file_bytes = 2 << 20;
    survives_a_power_failure(b, flush_by_each_cause);
}

static void flushed_for_each_cause(void **state)
{
    for_seeds(sample_of(4, 40), causes);
}

// ---- the cache ring ---------------------------------------------------------------------------------------------------------
static void outlast_ring(struct broker *b)
{
    const struct log_config c = deferring(HOUR);
    open_cached(b, T_PARTS, &c);
    produce(b, CACHED, 0, 100);
    fiber_sleep((CACHE_RING_FILE_MS - 1000) * MS);
    assert_true(log_at_risk_bytes(t_log(b, CACHED, 0)) > 0);
    fiber_sleep(2 * T_SECOND);
    assert_int_equal(log_at_risk_bytes(t_log(b, CACHED, 0)), 0);

    produce(b, CACHED, 0, 100);
    for (uint64_t bytes = 0; bytes < b->cfg.ring.bytes / 2; bytes += 10000) {
        assert_true(bytes > b->cfg.ring.bytes / 3 || log_at_risk_bytes(t_log(b, CACHED, 0)) > 0);
        produce(b, CACHED, 1, 10000);
    }
    fiber_sleep(100 * MS);
    assert_int_equal(log_at_risk_bytes(t_log(b, CACHED, 0)), 0);
    log_env_flush(shard_env(b->s));
    fiber_sleep(100 * MS);
}

static void small_ring(struct broker *b)
{
    b->cfg.ring = (struct cache_ring_config){.bytes = 1 << 20};
    survives_a_power_failure(b, outlast_ring);
}

static void flushed_by_a_new_file_and_a_half_full_ring(void **state)
{
    for_seeds(sample_of(2, 10), small_ring);
}

// ---- a full disk, and the clean stop ----------------------------------------------------------------------------------------
// The synced topic fills the journal, which no checkpoint can free. What was acknowledged still finds its place there.
static void fill_the_disk(struct broker *b)
{
    const struct log_config c = deferring(HOUR), synced = t_log_config();
    assert_int_equal(t_open(b, CACHED, "cached", T_PARTS, &c), 0);
    assert_int_equal(t_open(b, SYNCED, "synced", 1, &synced), 0);
    produce(b, SYNCED, 0, 1);
    for (int i = 0; i < 100; i++)
        produce(b, CACHED, (int32_t)sl_rand_below(&b->rand, T_PARTS), any_size(b, 20000));
    fiber_sleep(T_SECOND);
    assert_true(metric_get(b->metrics, METRIC_DEFERRED_BYTES) > 0);
    sim_disk_set_capacity(b->host, sim_disk_used(b->host));
    while (!t_produce(b, SYNCED, 0, &(struct t_spec){.records = 1, .value = 1, .timestamp = 1}, NULL))
        ;
    for (int32_t p = 0; p < T_PARTS; p++)
        assert_int_equal(log_at_risk_bytes(t_log(b, CACHED, p)), 0);
    sim_disk_set_capacity(b->host, 0);
}

static void full_disk(struct broker *b)
{
    b->cfg.journal.file_bytes = b->cfg.journal.first_file_bytes = 256 << 10;
    survives_a_power_failure(b, fill_the_disk);
}

static void flushed_on_a_full_disk(void **state)
{
    for_seeds(sample_of(2, 20), full_disk);
}

static void leave_deferred(struct broker *b)
{
    const struct log_config c = deferring(HOUR);
    assert_int_equal(t_open(b, CACHED, "cached", T_PARTS, &c), 0);
    for (int i = 0; i < 100; i++)
        produce(b, CACHED, (int32_t)sl_rand_below(&b->rand, T_PARTS), any_size(b, 100000));
    assert_true(metric_get(b->metrics, METRIC_DEFERRED_BYTES) > 0);
}

static void flushed_by_a_clean_stop(struct broker *b)
{
    b->cfg.direct = (struct direct_config){.min = 64 << 10, .flying = 2};
    t_boot_ok(b);
    t_run(b, leave_deferred);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(flushed_by_a_clean_stop, 3)

// ---- producers that are faster than the disk --------------------------------------------------------------------------------
enum { DISK_RATE = 20 << 20, BATCH = 50000 };

static uint64_t at_risk(struct broker *b)
{
    uint64_t bytes = 0;
    for (int32_t p = 0; p < T_PARTS; p++)
        bytes += log_at_risk_bytes(t_log(b, CACHED, p));
    return bytes;
}

static bool has_flush_ms;

static void overload(struct broker *b)
{
    struct log_config c = deferring(!has_flush_ms                    ? 200 * MS
                                    : sl_rand_chance(&b->rand, 1, 2) ? HOUR
                                                                     : T_SECOND);
    const uint64_t total = 3 * (uint64_t)DISK_RATE;
    c.flush_may_wait = !has_flush_ms;
    assert_int_equal(t_open(b, CACHED, "cached", T_PARTS, &c), 0);
    uint64_t began = reactor_now(b->r);
    for (uint64_t bytes = 0; bytes < total; bytes += BATCH) {
        produce(b, CACHED, (int32_t)sl_rand_below(&b->rand, T_PARTS), BATCH);
        assert_in_range(at_risk(b), 0, b->cfg.dirty_bytes + 2 * BATCH);
    }
    log_env_flush(shard_env(b->s));
    while (at_risk(b))
        fiber_sleep(MS);
    assert_in_range(reactor_now(b->r) - began, 3 * T_SECOND, 3 * T_SECOND * 120 / 100);
}

static void use_slow_disk(struct broker *b)
{
    struct sim_config c;
    sim_world_destroy(b->w);
    sim_config_default(&c, sl_rand_u64(&b->rand));
    c.unstable_buffers = false;
    c.disk_bytes_per_s = DISK_RATE;
    b->w = sim_world_create(&c);
    b->host = sim_host_create(b->w);
}

static void slow_disk(struct broker *b)
{
    use_slow_disk(b);
    b->cfg.dirty_bytes = (2 + sl_rand_below(&b->rand, 14)) << 20;
    b->cfg.journal.file_bytes = b->cfg.journal.first_file_bytes = 1 << 20;
    survives_a_power_failure(b, overload);
}

static void bounded_when_the_disk_is_slow(void **state)
{
    has_flush_ms = true;
    for_seeds(sample_of(1, 8), slow_disk);
}

static void bounded_without_flush_ms(void **state)
{
    has_flush_ms = false;
    for_seeds(sample_of(2, 8), slow_disk);
}

static void fill_ring(struct broker *b)
{
    const struct log_config c = deferring(HOUR);
    const uint64_t size = b->cfg.ring.bytes;
    open_cached(b, T_PARTS, &c);
    assert_int_equal(metric_get(b->metrics, METRIC_CACHE_RING_BYTES), size);
    uint64_t bypassed = metric_get(b->metrics, METRIC_CACHE_RING_BYPASSED);
    produce(b, CACHED, 0, BATCH);
    assert_in_range(metric_get(b->metrics, METRIC_CACHE_RING_USED_BYTES), BATCH, BATCH + 2 * IO_BLOCK);
    assert_int_equal(metric_get(b->metrics, METRIC_CACHE_RING_WRITES), 1);
    assert_int_equal(metric_get(b->metrics, METRIC_CACHE_RING_WAITS), 0);
    for (uint64_t bytes = 0; bytes < 4 * size; bytes += BATCH) {
        produce(b, CACHED, 0, BATCH);
        assert_in_range(metric_get(b->metrics, METRIC_CACHE_RING_USED_BYTES), 0, size);
    }
    assert_true(metric_get(b->metrics, METRIC_CACHE_RING_WAITS) > 0);
    assert_true(metric_get(b->metrics, METRIC_SEGMENT_WAITS) > 0);
    assert_int_equal(metric_get(b->metrics, METRIC_CACHE_RING_BYPASSED), bypassed);
    produce(b, CACHED, 0, (uint32_t)size / 3);
    assert_int_equal(metric_get(b->metrics, METRIC_CACHE_RING_BYPASSED), bypassed + 1);
    assert_int_equal(metric_get(b->metrics, METRIC_CACHE_RING_USED_BYTES), 0);
}

static void small_ring_on_slow_disk(struct broker *b)
{
    use_slow_disk(b);
    b->cfg.ring.bytes = 1 << 20;
    survives_a_power_failure(b, fill_ring);
}

static void metrics_show_a_full_ring(void **state)
{
    for_seeds(sample_of(2, 8), small_ring_on_slow_disk);
}

// ---- appends that wait for the ring -----------------------------------------------------------------------------------------
enum { CROWD = 240 };

static void start_append(struct broker *b, struct t_append *x, int topic, int32_t part, uint32_t value)
{
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = value, .timestamp = 1}, &n);
    t_append_start(b, x, topic, part, batch, n, 1, -1);
}

static struct t_append *start_crowd(struct broker *b, uint32_t parts, uint32_t value)
{
    struct t_append *x = calloc(CROWD, sizeof(*x));
    for (uint32_t i = 0; i < CROWD; i++)
        start_append(b, &x[i], CACHED, (int32_t)(i % parts), value);
    return x;
}

static void end_crowd(struct broker *b, struct t_append *x)
{
    for (uint32_t i = 0; i < CROWD; i++)
        assert_int_equal(t_append_end(b, &x[i]), 0);
    free(x);
}

// Each batch fills what may wait for a write of the ring, so each is admitted alone while all other partitions wait.
static void crowd_ring(struct broker *b)
{
    const struct log_config c = deferring(HOUR);
    open_cached(b, T_PARTS, &c);
    end_crowd(b, start_crowd(b, T_PARTS, (uint32_t)b->cfg.ring.bytes / 15));
    assert_in_range(metric_get(b->metrics, METRIC_CACHE_RING_WAITS), CROWD / 2, 2 * CROWD);
}

static void crowded_ring(struct broker *b)
{
    b->cfg.ring.bytes = 1 << 20;
    survives_a_crash(b, crowd_ring, false); // its newest records are only in the ring
}

static void waiting_partitions_are_not_all_tried_again(void **state)
{
    for_seeds(sample_of(2, 8), crowded_ring);
}

// Each partition has one append in flight, and the ring takes one at a time, slowly. So the queue is never empty, but it moves.
static void queue_for_long(struct broker *b)
{
    const struct log_config c = deferring(HOUR);
    const uint32_t value = (uint32_t)b->cfg.ring.bytes / 15;
    struct t_append x[T_PARTS];
    open_cached(b, T_PARTS, &c);
    for (uint32_t i = 0; i < CROWD + T_PARTS; i++) {
        sim_world_faults(b->w)->ring_waits_until = sim_now_ns(b->w) + 200 * MS;
        if (i >= T_PARTS)
            assert_int_equal(t_append_end(b, &x[i % T_PARTS]), 0);
        if (i < CROWD)
            start_append(b, &x[i % T_PARTS], CACHED, (int32_t)(i % T_PARTS), value);
    }
    assert_true(sim_now_ns(b->w) > 20 * T_SECOND);
}

static void slow_ring(struct broker *b)
{
    b->cfg.ring.bytes = 1 << 20;
    survives_a_crash(b, queue_for_long, false);
}

static void a_queue_that_moves_does_not_time_out(void **state)
{
    for_seeds(sample_of(2, 8), slow_ring);
}

// The partitions in front of it go on waiting for the ring.
static void stop_caching_while_waiting(struct broker *b)
{
    const struct log_config c = deferring(HOUR), synced = t_log_config();
    const struct t_spec first = {.records = 1, .value = 1, .timestamp = 1};
    struct t_append other;
    open_cached(b, T_PARTS, &c);
    assert_int_equal(t_open(b, SYNCED, "changed", 1, &c), 0);
    assert_int_equal(t_produce(b, SYNCED, 0, &first, NULL), 0);
    sim_world_faults(b->w)->ring_waits_until = sim_now_ns(b->w) + 200 * MS;
    struct t_append *crowd = start_crowd(b, T_PARTS, (uint32_t)b->cfg.ring.bytes / 15);
    fiber_sleep(50 * MS);
    start_append(b, &other, SYNCED, 0, 100);
    assert_int_equal(t_open(b, SYNCED, "changed", 1, &synced), 0);
    while (log_size_bytes(t_log(b, SYNCED, 0)) < 150)
        fiber_sleep(MS / 1000);
    assert_in_range(metric_get(b->metrics, METRIC_CACHE_RING_WRITES), 1, 3);
    assert_int_equal(t_append_end(b, &other), 0);
    end_crowd(b, crowd);
}

static void caching_ends_at_a_full_ring(struct broker *b)
{
    b->cfg.ring.bytes = 1 << 20;
    survives_a_crash(b, stop_caching_while_waiting, false);
}

static void a_topic_that_stops_caching_stops_waiting_for_the_ring(void **state)
{
    for_seeds(1, caching_ends_at_a_full_ring);
}

// The journal takes over, the topic is deleted, and another one reuses its memory. The simulator fails a write whose bytes change.
static void hang_ring(struct broker *b)
{
    const struct log_config c = deferring(HOUR), synced = t_log_config();
    struct buf_pool_stats before, pinned, after;
    buf_pool_get_stats(b->s->env.tail_pool, &before);
    open_cached(b, T_PARTS, &c);
    sim_world_faults(b->w)->ring_waits_until = sim_now_ns(b->w) + 60 * T_SECOND;
    end_crowd(b, start_crowd(b, T_PARTS, 4096 + any_size(b, 60000)));
    assert_int_equal(t_delete(b, CACHED), 0);
    assert_int_equal(t_open(b, SYNCED, "synced", 1, &synced), 0);
    for (uint32_t i = 0; i < CROWD; i++)
        produce(b, SYNCED, 0, 60000);
    assert_int_equal(t_delete(b, SYNCED), 0);
    fiber_sleep(T_SECOND);
    buf_pool_get_stats(b->s->env.tail_pool, &pinned);
    assert_in_range(pinned.in_use - before.in_use, 1, b->cfg.tail_pool_bytes / 8);
    fiber_sleep(60 * T_SECOND);
    buf_pool_get_stats(b->s->env.tail_pool, &after);
    assert_int_equal(after.in_use, before.in_use);
}

static void hanging_ring(struct broker *b)
{
    b->cfg.tail_pool_bytes = (4u << 20) << sl_rand_below(&b->rand, 3);
    b->cfg.dirty_bytes = b->cfg.tail_pool_bytes / 2;
    survives_a_power_failure(b, hang_ring);
}

static void a_write_that_hangs_keeps_its_extents(void **state)
{
    for_seeds(sample_of(3, 20), hanging_ring);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(written_once_by_the_deadline),
        cmocka_unit_test(flushed_for_each_cause),
        cmocka_unit_test(flushed_on_a_full_disk),
        T_BOTH_ENTRIES(flushed_by_a_clean_stop),
        cmocka_unit_test(bounded_when_the_disk_is_slow),
        cmocka_unit_test(bounded_without_flush_ms),
        cmocka_unit_test(flushed_by_a_new_file_and_a_half_full_ring),
        cmocka_unit_test(metrics_show_a_full_ring),
        cmocka_unit_test(waiting_partitions_are_not_all_tried_again),
        cmocka_unit_test(a_queue_that_moves_does_not_time_out),
        cmocka_unit_test(a_topic_that_stops_caching_stops_waiting_for_the_ring),
        cmocka_unit_test(a_write_that_hangs_keeps_its_extents),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
