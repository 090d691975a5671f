// A search by time (engine/log/log_time.c) agrees with a list of all records, wherever they are, and reads little.
#include "engine/log/clean/compact.h"
#include "engine/log/cut/cut.h"
#include "engine/log/exclusive.h"
#include "engine/log/segment/cache.h"
#include "engine/log/segment/segment.h"
#include "engine/log/summary.h"
#include "tests/rig/log_inside.h"
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"

enum { RECORDS = 40000, KEYS = 300, VALUE_MOST = 40000, KIB = 1 << 10, MIB = 1 << 20 };

// The model, by offset.
static struct {
    int64_t time, batch; // `batch` is its base offset
    uint32_t key;
    bool compacted;
} sent[RECORDS];
static int64_t end;

static struct {
    uint32_t records, value, disorder_ms;
    uint8_t codec;
} shape;

static uint32_t below(struct broker *b, int64_t n)
{
    return (uint32_t)sl_rand_below(&b->rand, (uint64_t)n);
}

static void append(struct broker *b)
{
    static struct compress_ctx ctx;
    static uint8_t value[VALUE_MOST];
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    struct t_append x;
    const uint8_t *out;
    size_t n;
    for (int64_t i = end; i < end + shape.records; i++) {
        sent[i] = (typeof(sent[0])){1000 + i + below(b, shape.disorder_ms + 1), end, below(b, KEYS), false};
        sl_rand_bytes(&b->rand, value, shape.value);
        assert_int_equal(batch_builder_append(&bb, sent[i].time, record_bytes_make(&sent[i].key, 4),
                                              record_bytes_make(value, shape.value), NULL, 0),
                         0);
    }
    o.codec = shape.codec;
    assert_int_equal(batch_builder_finish(&bb, &o, &ctx, &out, &n), 0);
    uint8_t *batch = memcpy(malloc(n), out, n);
    batch_builder_destroy(&bb);
    t_append_start(b, &x, 0, 0, batch, (uint32_t)n, shape.records, -1);
    x.call.f = fiber_current();
    fiber_park_until(&x.call.done); // t_append_end takes an offset that comes again for a duplicate
    free(batch);
    assert_int_equal(x.part.error, 0);
    assert_int_equal(x.part.base_offset, end);
    for (uint32_t i = 0; i < shape.records; i++, end++)
        sent[end].time = b->topics[0].config.log_append_time ? x.part.log_append_time : sent[end].time;
}

static struct shard_offset_part ask(struct broker *b, int64_t time)
{
    struct t_call call;
    struct shard_offset_part o = {.topic_id = b->topics[0].id, .timestamp = time, .current_leader_epoch = -1};
    struct shard_offsets q = {.parts = &o, .n = 1, .owner = &call};
    t_ask(b, SHARD_LIST_OFFSETS, &q, &call);
    return o;
}

static void expect(struct shard_offset_part o, int64_t time)
{
    int64_t at = 0;
    while (at < end && (sent[at].compacted || sent[at].time < time))
        at++;
    assert_int_equal(o.error, 0);
    assert_int_equal(o.offset, at < end ? at : -1);
    assert_int_equal(o.found_timestamp, at < end ? sent[at].time : -1);
}

static void search(struct broker *b, int64_t time)
{
    expect(ask(b, time), time);
}

static void cool(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    t_cool(b, 0, 0);
    for (uint32_t i = 0; t_log_segment(l, i); i++)
        cache_forget(t_log_segment(l, i));
}

// ---- results --------------------------------------------------------------------------------------------------------------------
static void append_drawn(struct broker *b)
{
    shape = (typeof(shape)){1 + below(b, 16), below(b, below(b, 4) ? 300 : VALUE_MOST),
                            below(b, 2) * below(b, 500), (uint8_t)below(b, BATCH_CODEC_COUNT)};
    for (uint32_t n = 1 + below(b, shape.value > 300 ? 4 : 40); n--;)
        append(b);
}

static void truncate_some(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    int64_t to = sent[end - 1 - below(b, SL_MIN(end, INT64_C(200)))].batch;
    if (to <= log_first_dirty(l))
        return;
    assert_int_equal(log_acquire(l, LOG_OP_TRUNCATE, UINT64_MAX), 0);
    assert_int_equal(log_cut(l, end = to), 0);
    log_release(l, LOG_OP_TRUNCATE);
}

static void compact(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    struct compactor *c = compactor_create(
        b->r, &(struct compactor_config){.map_bytes = MIB, .load_factor = 0.9, .bytes_per_second = 1e300});
    bool later[KEYS] = {false};
    assert_int_equal(log_write_back(l, true), 0);
    fiber_sleep(T_SECOND);
    assert_true(log_compact(l, c) >= 0);
    compactor_destroy(c);
    for (int64_t i = log_first_dirty(l); i-- > 0; later[sent[i].key] = true)
        sent[i].compacted = later[sent[i].key];
}

static void change_and_search(struct broker *b)
{
    static void (*const changes[])(struct broker *) = {append_drawn, append_drawn, truncate_some, compact,
                                                       cool};
    struct log_config c = t_log_config();
    c.segment_bytes = MIB;
    c.index_interval_bytes = 64U << below(b, 12);
    c.retention_ms = c.retention_bytes = -1;
    c.max_compaction_lag_ms = INT64_MAX;
    c.compacted = true;
    c.log_append_time = !below(b, 3);
    if (!end) {
        assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
        append_drawn(b);
    }
    for (int round = 0; round < 25; round++) {
        int64_t newest = 0;
        for (int i = 0; i < 15; i++)
            search(b, sent[below(b, end)].time + below(b, 3) - 1);
        for (int64_t i = 0; i < end; i++)
            newest = sent[i].compacted ? newest : SL_MAX(newest, sent[i].time);
        expect(ask(b, -3), newest);
        search(b, newest + 1);
        changes[below(b, SL_ARRAY_LEN(changes))](b);
    }
}

static void agrees_with_the_model(void **state)
{
    static struct broker b;
    for (uint64_t seed = 1; seed <= sample_of(6, 60); seed++) {
        t_sim(&b, seed);
        b.cfg.read_pool_bytes = seed % 2 ? MIB : 16 * MIB;
        end = 0;
        for (int run = 0; run < 2; run++) {
            t_boot_ok(&b);
            t_run(&b, change_and_search);
            assert_int_equal(t_stop(&b), 0);
        }
        t_down(&b);
    }
}

// ---- costs ----------------------------------------------------------------------------------------------------------------------
// Batches of 16 KB, as from Java's producer.
static void fill(struct broker *b, int batches)
{
    struct log_config c = t_log_config();
    shape = (typeof(shape)){.records = 16, .value = 1000};
    end = 0;
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    while (batches--)
        append(b);
    fiber_sleep(T_SECOND);
}

static void search_at_most(struct broker *b, int64_t time, uint64_t reads, uint64_t bytes)
{
    struct sim_stats before = *sim_world_stats(b->w);
    search(b, time);
    assert_in_range(sim_world_stats(b->w)->reads - before.reads, 0, reads);
    assert_in_range(sim_world_stats(b->w)->bytes_read - before.bytes_read, 0, bytes);
}

static void count_reads(struct broker *b)
{
    fill(b, 400);
    assert_true(b->s->env.retained_bytes > (uint64_t)3 * MIB);
    for (int i = 0; i < 200; i++)
        search_at_most(b, sent[below(b, end)].time, 0, 0);
    for (int i = 0; i < 50; i++) {
        int64_t time = sent[below(b, end)].time;
        cool(b);
        search_at_most(b, time, 2, UINT64_C(96) * KIB); // the second if it crosses an extent of the cache
        search_at_most(b, time, 0, 0);
    }
}

// The time index has no entry for records that are older than one before them.
static void count_a_long_walk(struct broker *b)
{
    enum { BATCHES = 400, BYTES = BATCHES * 16 * KIB };
    fill(b, 0);
    shape.disorder_ms = 100000000;
    append(b);
    for (shape.disorder_ms = 0; end < INT64_C(16) * BATCHES;)
        append(b);
    shape.disorder_ms = 2000000000;
    append(b);
    cool(b);
    search_at_most(b, 100002000, BYTES / SEGMENT_SCAN_WINDOW + 10, BYTES + BYTES / 10);
    assert_in_range(b->s->env.cache->held, 0, MIB);
}

// Two such batches do not fit into a window.
static void count_a_walk_over_large_batches(struct broker *b)
{
    enum { BATCHES = 60, BYTES = BATCHES * 140000 };
    fill(b, 0);
    shape.disorder_ms = 100000000;
    append(b);
    for (shape = (typeof(shape)){.records = 4, .value = 35000}; end < INT64_C(4) * BATCHES;)
        append(b);
    shape = (typeof(shape)){.records = 16, .disorder_ms = 2000000000};
    append(b);
    cool(b);
    search_at_most(b, 100002000, BATCHES / 2 + 10, BYTES + BYTES / 10);
}

static void search_beside_queued_reads(struct broker *b)
{
    static struct cache_entry *held[600];
    fill(b, 400);
    cool(b);
    struct segment *s = t_log_segment(t_log(b, 0, 0), 0);
    for (uint32_t i = 0; i < SL_ARRAY_LEN(held); i++)
        held[i] = cache_want(b->s->env.cache, s, i * IO_BLOCK, i * IO_BLOCK + 1);
    search(b, sent[end - 100].time);
    assert_int_equal(held[SL_ARRAY_LEN(held) - 1]->state, CACHE_QUEUED);
    for (uint32_t i = 0; i < SL_ARRAY_LEN(held); i++) {
        assert_int_equal(cache_wait(held[i]), 0);
        cache_unhold(held[i]);
    }
}

// A lowered timestamp must not hide its batch, and the altered bytes must not stay in the cache.
static void alter_a_timestamp(struct broker *b)
{
    static const char PATH[] = "/data/t-0/00000000000000000000.log";
    uint8_t byte;
    fill(b, 40);
    uint64_t pos = log_size_bytes(t_log(b, 0, 0)) / 2 + BATCH_MAX_TIMESTAMP + 6;
    int64_t time = sent[20 * 16 + 3].time;
    cool(b);
    assert_int_equal(sim_disk_read(b->host, PATH, pos, &byte, 1), 1);
    assert_int_equal(sim_disk_poke(b->host, PATH, pos, "\0", 1), 0);
    assert_int_equal(ask(b, time).error, KERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(sim_disk_poke(b->host, PATH, pos, &byte, 1), 0);
    fiber_sleep(60 * T_SECOND);
    assert_false(segment_is_doubted(t_log_segment(t_log(b, 0, 0), 0)));
    search(b, time);
}

// Fetches may hold all of the cache.
static void search_without_cache(struct broker *b)
{
    static struct cache_entry *held[16 * MIB / IO_BLOCK];
    uint32_t n = 0;
    fill(b, 400);
    cool(b);
    for (uint32_t pos = 0;
         (held[n] = cache_want(b->s->env.cache, t_log_segment(t_log(b, 0, 0), 0), pos, pos + 1));
         pos += IO_BLOCK)
        assert_int_equal(cache_wait(held[n++]), 0);
    for (int i = 0; i < 50; i++)
        search_at_most(b, sent[below(b, end)].time, 6, UINT64_C(128) * KIB);
    while (n)
        cache_unhold(held[--n]);
}

static void play(void **state)
{
    static struct broker b;
    t_sim(&b, 1);
    b.cfg.read_pool_bytes = UINT64_C(4) * MIB;
    b.cfg.recent_bytes = MIB;
    b.cfg.retain_bytes = UINT64_MAX;
    t_boot_ok(&b);
    t_run(&b, (void (*)(struct broker *)) * state);
    assert_int_equal(t_stop(&b), 0);
    t_down(&b);
}
#define PLAY(fn) ((struct CMUnitTest){.name = #fn, .test_func = play, .initial_state = (void *)(fn)})

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(agrees_with_the_model),
                                       PLAY(count_reads),
                                       PLAY(count_a_long_walk),
                                       PLAY(alter_a_timestamp),
                                       PLAY(search_without_cache),
                                       PLAY(count_a_walk_over_large_batches),
                                       PLAY(search_beside_queued_reads)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
