// No large batch holds up a small one of another partition (engine/batch/lane.h). The tests count turns.
#include "tests/rig/shard.h"

enum { TINY = 200, SMALL = 40 << 10, MEDIUM = 1000000, LARGE = 6 << 20 };
// A conversion takes a turn for each 64 KiB, and a walk one for each 256 KiB.
enum { SMALL_TURNS = 2, MEDIUM_TURNS = 18, LARGE_TURNS = 96 + 24 + 4 };

struct sent {
    struct t_append append;
    struct part *part;
    uint32_t turns; // for which its partition was held for slices
};

static void open_topic(struct broker *b, int topic, uint8_t codec, bool validates)
{
    struct log_config c = t_log_config();
    c.converts = true;
    c.codec = codec;
    c.codec_level = COMPRESS_LEVEL_DEFAULT;
    c.validate_records = validates;
    c.segment_bytes = 64 << 20;
    c.max_message_bytes = 40 << 20;
    assert_int_equal(t_open(b, topic, topic ? "second" : "first", T_PARTS, &c), 0);
}

// Partitions are numbered through the topics.
static void send_batch(struct broker *b, struct sent *x, int partition, uint32_t bytes, uint8_t codec)
{
    uint32_t n = 0;
    uint8_t *batch =
        t_batch(b, &(struct t_spec){.records = 1, .value = bytes, .codec = codec, .flat = true}, &n);
    x->part = log_user(t_log(b, partition / T_PARTS, partition % T_PARTS));
    x->turns = 0;
    t_append_start(b, &x->append, partition / T_PARTS, partition % T_PARTS, batch, n, 1, -1);
}

static void pass_turns(struct sent *all, size_t n, uint32_t turns)
{
    while (turns--) {
        fiber_yield();
        for (struct sent *x = all; x < all + n; x++)
            x->turns += x->part->hold == HOLD_SLICE;
    }
}

static void expect_responses(struct broker *b, struct sent *all, size_t n, int16_t error)
{
    for (struct sent *x = all; x < all + n; x++) {
        x->append.call.f = fiber_current();
        fiber_park_until(&x->append.call.done);
        assert_int_equal(x->append.part.error, error);
        free(x->append.part.records);
    }
    assert_int_equal(b->s->converted_bytes, 0);
}

static void overtake(struct broker *b, uint8_t codec, bool validates)
{
    static const uint32_t SIZES[] = {LARGE, LARGE, MEDIUM, MEDIUM, SMALL, TINY};
    static const uint32_t TURNS[] = {LARGE_TURNS,      2 * LARGE_TURNS, MEDIUM_TURNS,
                                     2 * MEDIUM_TURNS, SMALL_TURNS,     0};
    enum { N = SL_ARRAY_LEN(SIZES) };
    struct sent *x = calloc(N + 1, sizeof(*x));
    open_topic(b, 0, BATCH_CODEC_LZ4, validates);
    for (int i = 0; i < N; i++)
        send_batch(b, &x[i], i, SIZES[i], codec);
    send_batch(b, &x[N], 0, TINY, codec);
    pass_turns(x, N, 4 * LARGE_TURNS);
    for (int i = 0; i < N; i++)
        assert_in_range(x[i].turns, SIZES[i] >> 16, TURNS[i]);
    expect_responses(b, x, N + 1, KERR_NONE);
    assert_int_equal(x[0].append.part.base_offset, 0);
    assert_int_equal(x[N].append.part.base_offset, 1);
    assert_int_equal(t_delete(b, 0), 0);
    free(x);
}

static void smaller_batches_overtake(struct broker *b)
{
    overtake(b, BATCH_CODEC_NONE, true);
    overtake(b, BATCH_CODEC_ZSTD, true);
    overtake(b, BATCH_CODEC_NONE, false);
}

// Each lane keeps a context, and zstd's take tens of megabytes at high levels.
static void high_levels_of_zstd_have_one_large_context(struct broker *b)
{
    struct sent *x = calloc(1, sizeof(*x));
    open_topic(b, 0, BATCH_CODEC_ZSTD, true);
    struct log_config c = *log_get_config(t_log(b, 0, 0));
    for (c.codec_level = 3; c.codec_level <= 4; c.codec_level++) {
        log_set_config(t_log(b, 0, 0), &c);
        send_batch(b, x, 0, MEDIUM, BATCH_CODEC_NONE);
        pass_turns(x, 1, MEDIUM_TURNS / 2);
        assert_ptr_equal(b->s->lanes[c.codec_level == 3 ? LANE_MEDIUM : LANE_LARGE].part, x->part);
        expect_responses(b, x, 1, KERR_NONE);
    }
    free(x);
}

static void large_batch_is_not_starved(struct broker *b)
{
    enum { N = 2 * LARGE_TURNS };
    struct sent *x = calloc(N, sizeof(*x));
    open_topic(b, 0, BATCH_CODEC_LZ4, true);
    for (int i = 0; i < N - 1; i++)
        send_batch(b, &x[i], 1 + i % (T_PARTS - 1), i % 8 ? SMALL : MEDIUM, BATCH_CODEC_ZSTD);
    send_batch(b, &x[N - 1], 0, LARGE, BATCH_CODEC_ZSTD);
    pass_turns(&x[N - 1], 1, 4 * LARGE_TURNS);
    assert_in_range(x[N - 1].turns, LARGE >> 16, LARGE_TURNS);
    expect_responses(b, x, N, KERR_NONE);
    free(x);
}

// The batch is converted, and then stays in memory as if its log had no room.
static void send_and_freeze(struct broker *b, struct sent *x, int partition, uint32_t bytes)
{
    send_batch(b, x, partition, bytes, BATCH_CODEC_ZSTD);
    while (!x->turns)
        pass_turns(x, 1, 1);
    log_claim(x->part->log, LOG_OP_MOVE);
    pass_turns(x, 1, MEDIUM_TURNS + (bytes >> 15));
}

static void waiting_batches_are_bounded(struct broker *b)
{
    enum { HUGE = 33 << 20, FIT = 9, N = 2 + FIT + 1 }; // the ninth medium batch passes 8 MiB
    struct sent *x = calloc(N, sizeof(*x));
    open_topic(b, 0, BATCH_CODEC_NONE, true);
    open_topic(b, 1, BATCH_CODEC_NONE, true);
    send_and_freeze(b, &x[0], 0, HUGE);
    send_and_freeze(b, &x[1], 1, LARGE);
    for (int i = 2; i < N; i++)
        send_and_freeze(b, &x[i], i, MEDIUM);
    for (int i = 0; i < N; i++)
        assert_int_equal(x[i].part->hold, i == 1 || i == N - 1 ? HOLD_SLICE : HOLD_NONE);
    for (int i = 0; i < N; i++) {
        log_release(x[i].part->log, LOG_OP_MOVE);
        append_resume(x[i].part);
    }
    expect_responses(b, x, N, KERR_NONE);
    free(x);
}

// Two lanes have a batch of the first topic under way, and batches of both topics in their queues.
static void failed_batches_leave_their_lanes(struct broker *b)
{
    static const uint32_t SIZES[] = {LARGE, LARGE, MEDIUM, MEDIUM};
    enum { N = SL_ARRAY_LEN(SIZES) };
    struct sent *x = calloc((size_t)2 * N, sizeof(*x));
    open_topic(b, 0, BATCH_CODEC_LZ4, true);
    open_topic(b, 1, BATCH_CODEC_LZ4, true);
    for (int i = 0; i < 2 * N; i++)
        send_batch(b, &x[i], i / N * T_PARTS + i % N, SIZES[i % N], BATCH_CODEC_ZSTD);
    pass_turns(x, N, 4);
    for (int i = 0; i < N; i++)
        append_fail_all(x[i].part, KERR_NOT_LEADER_OR_FOLLOWER);
    expect_responses(b, &x[N], N, KERR_NONE);
    expect_responses(b, x, N, KERR_NOT_LEADER_OR_FOLLOWER);
    free(x);
}

static void run(void **state)
{
    void (**test)(struct broker *) = *state;
    struct broker *b = malloc(sizeof(*b));
    t_sim(b, 1);
    b->cfg.largest_batch = 40 << 20;
    t_boot_ok(b);
    t_run(b, *test);
    assert_int_equal(t_stop(b), 0);
    t_down(b);
    free(b);
}

#define ENTRY(test)                                                                                          \
    {                                                                                                        \
        .name = #test, .test_func = run, .initial_state = &(void (*)(struct broker *))                       \
        {                                                                                                    \
            test                                                                                             \
        }                                                                                                    \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        ENTRY(smaller_batches_overtake),         ENTRY(high_levels_of_zstd_have_one_large_context),
        ENTRY(large_batch_is_not_starved),       ENTRY(waiting_batches_are_bounded),
        ENTRY(failed_batches_leave_their_lanes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
