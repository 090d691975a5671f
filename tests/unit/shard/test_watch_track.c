// Which partitions a tracked fetch visits (engine/shard/fetch/watch_track.c), and the bytes that a transaction's end releases (unstable.c).
#include "engine/shard/fetch/unstable.h"
#include "engine/shard/watch.h"
#include "tests/rig/shard.h"

enum { KEY = 7, ALL = (1 << T_PARTS) - 1 };

static struct shard_fetch_part parts[T_PARTS];

// Returns the partitions that were visited. Both sets are bits.
static uint64_t fetch(struct broker *b, uint64_t changed, bool waits, bool full_pass)
{
    struct t_call call;
    struct shard_fetch f = {.parts = parts,
                            .n = T_PARTS,
                            .max_bytes = 1 << 20,
                            .min_one = true,
                            .watch_key = waits ? KEY : 0,
                            .track_key = KEY,
                            .visited = &changed,
                            .full_pass = full_pass,
                            .watch_bytes = 1,
                            .push = true,
                            .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    t_settle(b, f.pins, 0);
    return changed;
}

static void produce(struct broker *b, int32_t partition)
{
    assert_int_equal(
        t_produce(b, 0, partition, &(struct t_spec){.records = 1, .value = 10, .timestamp = 1}, NULL), 0);
}

static void run_fetches(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "tracked", T_PARTS, &c), 0);
    for (int32_t i = 0; i < T_PARTS; i++)
        parts[i] = (struct shard_fetch_part){.topic_id = b->topics[0].id,
                                             .partition = i,
                                             .max_bytes = 1 << 20,
                                             .current_leader_epoch = -1,
                                             .last_fetched_epoch = -1};
    const struct part *first = shard_find(b->s, &b->topics[0].id, 0);
    assert_int_equal(fetch(b, 0, false, false), ALL);
    assert_int_equal(fetch(b, 0, false, false), 0);
    assert_false(b->s->row->watches_n || watch_has_reader(first));

    produce(b, 1);
    // Further appends do not visit a paused consumer.
    assert_true(list_empty(&shard_find(b->s, &b->topics[0].id, 1)->watches) && !list_empty(&first->watches));
    for (int i = 0; i < 2; i++) { // as long as it has records
        assert_int_equal(fetch(b, 0, true, false), 1 << 1);
        assert_true(parts[1].bytes > 0);
    }
    parts[1].fetch_offset = 1;
    assert_int_equal(fetch(b, 1 << 1, true, false), 1 << 1);
    assert_int_equal(fetch(b, 0, true, false), 0);
    assert_true(b->s->row->watches_n == 1 && watch_has_reader(first));

    produce(b, 2);
    t_until_fired(b, 1);
    assert_true(b->pushed_n == 1 && b->pushed[0].partition == 2);
    assert_int_equal(fetch(b, 0, true, false), 1 << 2); // the push was discarded
    assert_true(parts[2].bytes > 0);

    parts[2].fetch_offset = 2;
    assert_int_equal(fetch(b, 1 << 2, true, false), 1 << 2);
    assert_int_equal(fetch(b, 0, true, false), 1 << 2); // as long as it has an error
    assert_int_equal(parts[2].error, KERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetch(b, 0, true, true), ALL);

    t_settle(b, NULL, KEY);
    fiber_sleep(T_SECOND);
    assert_true(!b->s->row->watches && !b->s->row->watches_n && list_empty(&first->watches));
}

static void visits_only_changes(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, run_fetches);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(visits_only_changes, 1)

// The model knows the position of every offset. The last stable offset lags by up to `lag`.
static void check_released(uint64_t lag)
{
    enum { OFFSETS = 5000 };
    static int64_t position[OFFSETS];
    struct unstable *state = NULL;
    struct log_ends ends = {0};
    int64_t counted = 0;
    for (uint64_t i = 1; i < OFFSETS; i++) {
        struct log_ends before = ends;
        uint64_t drawn = sl_hash_u64(i * lag);
        int64_t bytes = 70 + (int64_t)(drawn >> 54);
        position[i] = position[i - 1] + bytes;
        ends.high_watermark++;
        if (i == OFFSETS - 1)
            ends.last_stable = ends.high_watermark;
        else if (drawn % 5 == 0)
            ends.last_stable = SL_MAX(ends.last_stable, ends.high_watermark - (int64_t)((drawn >> 8) % lag));
        int64_t released = unstable_advance(&state, &before, &ends, bytes);
        int64_t exact = position[ends.last_stable] - position[before.last_stable];
        assert_true(exact ? released >= exact : !released);
        counted += released;
    }
    assert_in_range(counted, position[OFFSETS - 1], position[OFFSETS - 1] * 3 / 2);
    assert_null(state);
}

static void released_bytes_are_a_close_bound(void **state)
{
    for (uint64_t lag = 1; lag < 1000; lag *= 3)
        check_released(lag);
    struct unstable *after_start = NULL;
    struct log_ends before = {.high_watermark = 9, .last_stable = 2},
                    after = {.high_watermark = 10, .last_stable = 10};
    assert_true(unstable_advance(&after_start, &before, &after, 80) >= INT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(visits_only_changes),
                                       cmocka_unit_test(released_bytes_are_a_close_bound)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
