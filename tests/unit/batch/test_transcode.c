// Conversion to and from message formats 0 and 1, against message sets that Kafka's classes wrote.
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/batch/legacy.h"
#include "engine/batch/transcode.h"
#include "tests/unit/batch/golden.h"
#include "tests/unit/batch/records_sample.h"

enum { BASE = 100, COUNT = 40, LZ4_HEAD = 7 };

struct host {
    size_t most;       // bytes that were asked for
    int calls, pauses; // calls: of either kind
    int fails_at;      // the call that fails; 0: none
};

static int host_reserve(void *arg, size_t bytes)
{
    struct host *h = arg;
    h->most = SL_MAX(h->most, bytes);
    return ++h->calls == h->fails_at ? -ENOBUFS : 0;
}

static int host_pause(void *arg)
{
    struct host *h = arg;
    h->pauses++;
    return ++h->calls == h->fails_at ? -ENOBUFS : 0;
}

static struct transcoder transcoder_of(struct host *h)
{
    return (struct transcoder){.host = {.reserve = host_reserve, .pause = host_pause, .arg = h}};
}

static const struct transcode_up PLAIN = {INT32_MAX, BATCH_CODEC_NONE, COMPRESS_LEVEL_DEFAULT};
static const struct transcode_up SAME = {INT32_MAX, TRANSCODE_SAME_CODEC, COMPRESS_LEVEL_DEFAULT};

static uint8_t *golden(int magic, unsigned codec, size_t *n)
{
    char name[64];
    snprintf(name, sizeof(name), "legacy-%d-%s.bin", magic, batch_codec_name(codec));
    return golden_read(name, n);
}

// t->out, which is emptied. The caller frees it.
static uint8_t *take(struct transcoder *t)
{
    uint8_t *p = malloc(t->out.len);
    memcpy(p, t->out.p, t->out.len);
    t->out.len = 0;
    return p;
}

// The set, which is changed, has the records of Kafka's uncompressed one, byte for byte.
static void assert_golden_records(uint8_t *set, size_t n, uint8_t magic)
{
    struct host h = {0};
    struct transcoder t = transcoder_of(&h);
    size_t want_n;
    uint8_t *want = golden(magic, BATCH_CODEC_NONE, &want_n);
    assert_int_equal(transcode_up(&t, &PLAIN, set, n), 0);
    uint8_t *batch = take(&t);
    assert_true(batch_crc_ok(batch));
    batch_set_base_offset(batch, BASE);
    assert_int_equal(transcode_down(&t, &(struct transcode_down){.magic = magic, .limit = SIZE_MAX}, batch),
                     0);
    assert_int_equal(t.out.len, want_n);
    assert_memory_equal(t.out.p, want, want_n);
    assert_int_equal(t.records, 2 * COUNT);
    transcoder_destroy(&t);
    free(batch);
    free(want);
}

// Of a wrapper: offset, attributes, timestamp and the head of the compressed stream are Kafka's.
static void assert_golden_wrapper(const uint8_t *p, uint8_t magic, unsigned codec)
{
    size_t n, value = LEGACY_TIMESTAMP + (magic ? 8 : 0) + 8;
    uint8_t *want = golden(magic, codec, &n);
    assert_true(legacy_crc_ok(p));
    assert_int_equal(batch_base_offset(p), BASE + COUNT - 1);
    assert_memory_equal(p + BATCH_MAGIC, want + BATCH_MAGIC, value - 4 - BATCH_MAGIC);
    assert_memory_equal(p + value, want + value, LZ4_HEAD);
    free(want);
}

static void batches_become_what_kafka_writes(void **state)
{
    struct host h = {0};
    struct transcoder t = transcoder_of(&h);
    struct batch_builder b = {0};
    struct compress_ctx ctx = {0};
    sample_fill(&b, COUNT);
    for (unsigned i = 0; i < 2 * BATCH_CODEC_COUNT; i++) {
        struct transcode_down to = {.magic = i % 2};
        struct batch_options o = BATCH_OPTIONS_DEFAULT;
        const uint8_t *batch;
        size_t n;
        o.base_offset = BASE;
        o.codec = (uint8_t)(i / 2);
        to.limit = o.codec ? 1 : SIZE_MAX; // a first wrapper is whole whatever the limit
        assert_int_equal(batch_builder_finish(&b, &o, &ctx, &batch, &n), 0);
        t.out.len = 0;
        assert_int_equal(transcode_down(&t, &to, batch), o.codec == BATCH_CODEC_ZSTD ? -EOPNOTSUPP : 0);
        if (o.codec == BATCH_CODEC_ZSTD)
            continue;
        if (o.codec)
            assert_golden_wrapper(t.out.p, to.magic, o.codec);
        assert_golden_records(t.out.p, t.out.len, to.magic);
    }
    transcoder_destroy(&t);
    batch_builder_destroy(&b);
    compress_ctx_destroy(&ctx);
}

static void sets_of_kafka_keep_their_records(void **state)
{
    for (unsigned i = 0; i < 2 * BATCH_CODEC_ZSTD; i++) {
        size_t n;
        uint8_t *set = golden(i % 2, i / 2, &n);
        assert_golden_records(set, n, i % 2);
        free(set);
    }
}

static void stored_format_1_becomes_format_0(void **state)
{
    struct host h = {0};
    struct transcoder t = transcoder_of(&h);
    for (unsigned codec = 0; codec < BATCH_CODEC_ZSTD; codec++) {
        size_t n;
        uint8_t *set = golden(1, codec, &n);
        t.out.len = 0;
        for (size_t at = 0; at < n; at += batch_size(set + at))
            assert_int_equal(transcode_down(&t, &(struct transcode_down){.limit = SIZE_MAX}, set + at), 0);
        if (codec)
            assert_golden_wrapper(t.out.p, 0, codec);
        assert_golden_records(t.out.p, t.out.len, 0);
        free(set);
    }
    transcoder_destroy(&t);
}

// `count` records of 1,000 zeros. The caller frees it.
static uint8_t *zeros(int count, unsigned codec)
{
    static const uint8_t value[1000];
    struct batch_builder b = {0};
    struct compress_ctx ctx = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *batch;
    size_t n;
    o.codec = (uint8_t)codec;
    for (int i = 0; i < count; i++)
        assert_int_equal(
            batch_builder_append(&b, 1, RECORD_NULL, record_bytes_make(value, sizeof(value)), NULL, 0), 0);
    assert_int_equal(batch_builder_finish(&b, &o, &ctx, &batch, &n), 0);
    uint8_t *copy = malloc(n);
    memcpy(copy, batch, n);
    batch_builder_destroy(&b);
    compress_ctx_destroy(&ctx);
    return copy;
}

static void a_bomb_takes_little_memory_and_many_pauses(void **state)
{
    enum { RECORDS = 8000 };
    struct host h = {0};
    struct transcoder t = transcoder_of(&h);
    uint8_t *batch = zeros(RECORDS, BATCH_CODEC_GZIP);
    assert_int_equal(transcode_down(&t, &(struct transcode_down){.magic = 1}, batch), 0);
    assert_true(h.pauses > RECORDS * 1000 / TRANSCODE_SLICE);
    uint8_t *set = take(&t);
    h.pauses = 0;
    assert_int_equal(transcode_up(&t, &SAME, set, batch_size(set)), 0);
    assert_true(h.pauses > RECORDS * 1000 / TRANSCODE_SLICE);
    assert_int_equal(batch_record_count(t.out.p), RECORDS);
    assert_int_equal(transcode_up(&t, &(struct transcode_up){.max_bytes = 200000}, set, batch_size(set)),
                     -EFBIG);
    assert_in_range(h.most, 1, 1 << 20);
    transcoder_destroy(&t);
    free(batch);
    free(set);
}

static void a_refusal_leaves_whole_messages(void **state)
{
    for (unsigned codec = 0; codec < BATCH_CODEC_ZSTD; codec++) {
        uint8_t *batch = zeros(100, codec);
        int rc = -1;
        for (int at = 1; rc; at++) {
            struct host h = {.fails_at = at};
            struct transcoder t = transcoder_of(&h);
            struct batch_info b;
            rc = transcode_down(&t, &(struct transcode_down){.magic = 1, .limit = SIZE_MAX}, batch);
            assert_int_equal(rc, h.calls < at ? 0 : -ENOBUFS);
            for (size_t k = 0; k < t.out.len; k += b.size)
                assert_true(!legacy_parse(t.out.p + k, t.out.len - k, &b) && legacy_crc_ok(t.out.p + k));
            transcoder_destroy(&t);
        }
        free(batch);
    }
}

static void offsets_limits_and_damage(void **state)
{
    struct host h = {0};
    struct transcoder t = transcoder_of(&h);
    uint8_t *plain = zeros(10, BATCH_CODEC_NONE), *packed = zeros(10, BATCH_CODEC_LZ4);
    assert_int_equal(transcode_down(&t, &(struct transcode_down){.offset = 10}, packed), 0);
    assert_int_equal(t.out.len, 0);
    assert_int_equal(transcode_down(&t, &(struct transcode_down){.offset = 4, .limit = 3000}, plain),
                     -ENOSPC);
    assert_int_equal(batch_base_offset(t.out.p), 4);
    assert_int_equal(t.out.len, 2 * 1026);
    assert_int_equal(transcode_down(&t, &(struct transcode_down){.limit = 2100}, packed), -ENOSPC);
    plain[500] ^= 1;
    assert_int_equal(transcode_down(&t, &(struct transcode_down){.limit = SIZE_MAX}, plain), -EBADMSG);
    assert_int_equal(t.out.len, 2 * 1026);
    transcoder_destroy(&t);
    free(plain);
    free(packed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(batches_become_what_kafka_writes),
                                       cmocka_unit_test(sets_of_kafka_keep_their_records),
                                       cmocka_unit_test(stored_format_1_becomes_format_0),
                                       cmocka_unit_test(a_bomb_takes_little_memory_and_many_pauses),
                                       cmocka_unit_test(a_refusal_leaves_whole_messages),
                                       cmocka_unit_test(offsets_limits_and_damage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
