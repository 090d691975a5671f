// What a replay makes of a recording: bodies, topics, producers and groups.
#include "recorded.h"

#include "bench/load/replay/replay.h"
#include "bench/load/replay/target.h"
#include "engine/base/crc32c.h"
#include "engine/base/sort.h"
#include "engine/batch/record.h"

static char err[1024];

// ---- bodies ---------------------------------------------------------------------------------------------------------
// Parses all records, and returns the first.
static struct record parsed(const uint8_t *bytes, size_t n, uint32_t records)
{
    struct record_iter it;
    struct record first = {0}, r;
    record_iter_init(&it, bytes, n, (int32_t)records);
    for (uint32_t i = 0; i < records; i++) {
        assert_int_equal(record_iter_next(&it, &r), 1);
        assert_int_equal(r.offset_delta, i);
        first = i ? first : r;
    }
    assert_int_equal(record_iter_next(&it, &r), 0);
    return first;
}

static void plain_bodies_have_the_recorded_size(void **state)
{
    struct body_maker m = {0};
    struct sl_rand rand;
    sl_rand_seed(&rand, 1);
    sl_rand_seed(&m.rand, 1);
    for (int i = 0; i < 3000; i++) {
        struct recording_topic topic = {
            .key_bytes = (uint32_t)sl_rand_below(&rand, 3) * (uint32_t)sl_rand_below(&rand, 100),
            .headers = (uint32_t)sl_rand_below(&rand, 3) * (uint32_t)sl_rand_below(&rand, 50),
            .header_bytes = (uint32_t)sl_rand_below(&rand, 300)};
        uint32_t records = 1 + (uint32_t)sl_rand_below(&rand, 1 + sl_rand_below(&rand, 150));
        uint32_t each = (uint32_t)sl_rand_below(&rand, i % 2 ? 80 : 1000);
        struct body_keys keys = {0};
        struct body_spec spec = {&topic, records,
                                 records * each + 1 + (uint32_t)sl_rand_below(&rand, records), 0,
                                 i % 3 ? NULL : &keys};
        struct body b = body_make(&m, &spec, 0);
        struct record first = parsed(b.bytes, b.size, records);
        if (each >= 10)
            assert_in_range(b.size, spec.bytes - 2, spec.bytes);
        if (each >= 800)
            assert_true(first.header_count == (int32_t)topic.headers &&
                        (!topic.key_bytes || first.key.len == (int32_t)topic.key_bytes));
        assert_true(!spec.keys || first.key.len > 0);
        free(b.bytes);
    }
}

static size_t unpacked(const struct body *b, unsigned codec, uint8_t *out, size_t cap)
{
    struct decompress_ctx ctx = {0};
    struct decompressor d;
    size_t n = 0;
    assert_int_equal(decompressor_init(&d, &ctx, codec, b->bytes, b->size, 0), 0);
    for (ssize_t got; (got = decompressor_next(&d, out + n, cap - n)); n += (size_t)got)
        assert_true(got > 0);
    decompressor_destroy(&d);
    decompress_ctx_destroy(&ctx);
    return n;
}

static void compressed_bodies_have_the_recorded_size_and_ratio(void **state)
{
    static const uint32_t ratios[] = {100, 150, 400, 1500};
    static uint8_t plain[1 << 20];
    struct body_maker m = {0};
    sl_rand_seed(&m.rand, 1);
    for (unsigned codec = BATCH_CODEC_GZIP; codec < BATCH_CODEC_COUNT; codec++) {
        for (size_t i = 0; i < SL_ARRAY_LEN(ratios); i++) {
            struct recording_topic topic = {.key_bytes = 10, .ratio = ratios[i]};
            struct body_spec spec = {&topic, 30, 8000, codec};
            double share = 0.7;
            struct body b = body_fit(&m, &spec, &share);
            size_t n = unpacked(&b, codec, plain, sizeof(plain));
            parsed(plain, n, 30);
            assert_near(b.size, 8000, 0.01);
            assert_near(n, 80 * ratios[i], ratios[i] == 100 ? 0.35 : 0.01);
            free(b.bytes);
        }
    }
    body_maker_destroy(&m);
}

static void keys_of_a_compacted_topic_repeat_as_recorded(void **state)
{
    enum { N = 4000 };
    static int64_t seen[N];
    struct recording_topic topic = {.key_bytes = 12, .repeats = 700};
    struct body_keys keys = {0};
    struct body_maker m = {0};
    uint32_t distinct = 0;
    sl_rand_seed(&m.rand, 1);
    for (int i = 0; i < N; i++) {
        struct body b = body_make(&m, &(struct body_spec){&topic, 1, 100, 0, &keys}, 0);
        seen[i] = (int64_t)crc32c(0, parsed(b.bytes, b.size, 1).key.p, 12);
        free(b.bytes);
    }
    sl_sort(seen, N, sizeof(*seen), sl_compare_i64);
    for (int i = 0; i < N; i++)
        distinct += !i || seen[i] != seen[i - 1];
    assert_near(distinct, 0.3 * N, 0.1);
}

// With little memory the classes are wider, and with none there are no classes.
static void classes_keep_each_partitions_totals(void **state)
{
    enum { N = 1500 };
    static const uint64_t memories[] = {CLASSES_MEMORY, 400 << 10, 0};
    static const uint32_t places[] = {0, 1, UINT32_MAX};
    struct recording *r = described(1, 3, 1000);
    r->topics[0].ratio = 250;
    add_producers(r, 1, 0);
    struct recording_event *v = drawn_batches(r, N, 1);
    r = opened(written(r, v, N));
    for (size_t k = 0; k < SL_ARRAY_LEN(memories); k++) {
        struct classes *c = classes_make(r, places, memories[k], 1);
        uint64_t bytes[2][2] = {0}, records[2][2] = {0};
        for (const struct recording_event *e = v; e < v + N; e++) {
            const struct class_body *made = e->stream < 2 ? classes_find(c, e) : NULL;
            assert_int_equal(made != NULL, e->stream < 2 && e->codec && memories[k]);
            if (!made)
                continue;
            bytes[e->stream][0] += e->bytes;
            bytes[e->stream][1] += BATCH_HEADER_SIZE + made->body.size;
            records[e->stream][0] += e->records;
            records[e->stream][1] += made->records;
        }
        for (int p = 0; p < 2; p++) {
            assert_near(bytes[p][1], bytes[p][0], k ? 0.02 : 0.005);
            assert_near(records[p][1], records[p][0], k ? 0.02 : 0.005);
        }
        classes_free(c);
    }
    recording_free(r);
    free(v);
}

// ---- the plan -------------------------------------------------------------------------------------------------------
static struct plan *plan_with(const char *const *pairs)
{
    struct plan *p = plan_new();
    p->recorded = true;
    for (; *pairs; pairs++)
        assert_int_equal(plan_set_pair(p, *pairs, err, sizeof(err)), 0);
    return p;
}
#define PLAN(...) plan_with((const char *const[]){__VA_ARGS__, NULL})

// Two topics of 50 partitions, of which the second is compacted and read by 20 members. A batch of 1,000 bytes each ms, for 7 s.
static struct recording *shop(void)
{
    static struct recording_event v[7000];
    static uint32_t topics[] = {1};
    struct recording *r = described(2, 50, 7000);
    add_producers(r, 20, RECORDING_HAS_ID);
    r->producers[19] = RECORDING_SINGLE;
    r->topics[1].policy = RECORDING_COMPACT;
    r->topics[1].compression = 1 + BATCH_CODEC_ZSTD;
    r->groups = must_array(&r->arena, r->groups_n = 1, sizeof(*r->groups));
    r->groups[0] = (struct recording_group){"", 20, 1, 0, topics, 1};
    for (uint32_t i = 0; i < SL_ARRAY_LEN(v); i++)
        v[i] = (struct recording_event){
            .time_us = i * UINT64_C(1000), .stream = i % r->streams_n, .records = 1, .bytes = 1000};
    return opened(written(r, v, SL_ARRAY_LEN(v)));
}

static void the_whole_recording(void **state)
{
    struct recording *file = shop();
    struct plan *p = PLAN("scale=2.5", "anonymous.producers=3", "topic.config=compression.type=lz4");
    struct replay *r = replay_new(file, p, err, sizeof(err));
    struct sbuf text;
    sbuf_init(&text);
    replay_default_times(r, p);
    replay_size_plan(r, p, 1);
    assert_true(p->duration_s == 301 && p->topics == 2 && p->producers == 3 * 22 && p->consumers == 20);
    assert_true(r->groups[0].commit_ms == 5000 && r->groups[0].kip848);
    assert_ptr_equal(replay_producer_of(r, 22 + 21), &r->producers[19]);
    assert_near(replay_bytes(r, p, 10), 1e6 * 10 * 3 * 2.5, 1e-9);
    assert_near(replay_partition_bytes(r, p, 10), 1e4 * 10 * 2.5, 1e-9);
    assert_string_equal(replay_unit(r, p), "today's traffic");
    r->brokers = 1;
    replay_topic_config(r, p, 1, true, &text);
    assert_string_equal(sbuf_cstr(&text),
                        "min.insync.replicas=1,cleanup.policy=compact,compression.type=lz4");
    replay_notes(r, p, &text);
    has(sbuf_cstr(&text), "acks=all, anonymous.producers=3");
    has(sbuf_cstr(&text), "the source has up to 3 replicas, and the replay only 1");
    sbuf_free(&text);
    replay_free(r);
    plan_free(p);
    recording_free(file);
}

static void a_share_of_the_partitions(void **state)
{
    struct recording *file = shop();
    struct plan *p = PLAN("share=0.2", "speed=2");
    struct replay *r = replay_new(file, p, err, sizeof(err)), *again = replay_new(file, p, err, sizeof(err));
    assert_int_equal(r->partitions_n, 20);
    assert_int_equal(r->topics[0].partitions + r->topics[1].partitions, 20);
    assert_memory_equal(r->places, again->places, 100 * sizeof(*r->places));
    assert_int_equal(r->members_n, (r->topics[1].partitions * 20 + 49) / 50);
    assert_near(replay_bytes(r, p, 1), 0.2e6 * 3 * 2, 1e-9);
    assert_string_equal(replay_unit(r, p), "the replayed traffic");
    for (uint32_t i = 0; i < file->streams_n; i++) {
        uint32_t place = r->places[file->streams[i].partition];
        assert_int_equal(r->slots[i] == UINT32_MAX
                             ? UINT32_MAX
                             : r->producers[file->streams[i].producer].places[r->slots[i]],
                         place);
    }
    replay_free(r);
    replay_free(again);
    plan_free(p);
    recording_free(file);
}

static void plans_that_are_refused(void **state)
{
    static const char *const cases[][2] = {{"scale=501", "runs up to 500"},
                                           {"anonymous.producers=9990", "at most 10000 producers"},
                                           {"consumers=2", "consumers=0"},
                                           {"rate=5", "rate has no effect"},
                                           {"group=real", "group has no effect"},
                                           {"create=0", "create has no effect"},
                                           {"duration.s=0", "above 0"}};
    struct recording *file = shop();
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct plan *p = PLAN(cases[i][0]);
        assert_true(plan_check_given(p, err, sizeof(err)) || !replay_new(file, p, err, sizeof(err)));
        has(err, cases[i][1]);
        plan_free(p);
    }
    struct plan *p = PLAN("scale=2");
    p->recorded = false;
    assert_true(plan_check_given(p, err, sizeof(err)));
    has(err, "scale needs a recording");
    plan_free(p);
    recording_free(file);
}

static void room_on_the_fullest_broker(void **state)
{
    const struct target three = {.brokers = 3, .free_bytes = 100, .dir_free_bytes = 50};
    assert_true(target_has_room(&three, 267, 1));
    assert_false(target_has_room(&three, 269, 1));
    assert_false(target_has_room(&three, 200, 40)); // a hot partition
    assert_false(target_has_room(&three, 46, 46));  // one that no directory holds
    assert_true(target_has_room(&(struct target){.brokers = 3, .free_bytes = -1}, 1e18, 1e18));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_bodies_have_the_recorded_size),
        cmocka_unit_test(compressed_bodies_have_the_recorded_size_and_ratio),
        cmocka_unit_test(keys_of_a_compacted_topic_repeat_as_recorded),
        cmocka_unit_test(classes_keep_each_partitions_totals),
        cmocka_unit_test(the_whole_recording),
        cmocka_unit_test(a_share_of_the_partitions),
        cmocka_unit_test(plans_that_are_refused),
        cmocka_unit_test(room_on_the_fullest_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
