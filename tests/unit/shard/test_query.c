// Offsets by time and the special timestamps, epochs' ends, watches, fetch rules, creation and deletion.
#include "engine/log/journal/checkpoint.h"
#include "tests/rig/shard.h"

// ---- ListOffsets ----------------------------------------------------------------------------------------------------------
static struct shard_offset_part list(struct broker *b, int64_t timestamp)
{
    struct t_call call;
    struct shard_offset_part o = {
        .topic_id = b->topics[0].id, .timestamp = timestamp, .current_leader_epoch = -1};
    struct shard_offsets q = {.parts = &o, .n = 1, .owner = &call};
    t_ask(b, SHARD_LIST_OFFSETS, &q, &call);
    return o;
}

static int64_t time_at(struct broker *b, int64_t offset)
{
    struct t_call call;
    struct shard_time_part o = {.topic_id = b->topics[0].id, .offset = offset};
    struct shard_times q = {.parts = &o, .n = 1, .owner = &call};
    t_ask(b, SHARD_TIMES, &q, &call);
    return o.timestamp;
}

// The record times, by offset; every batch has rising ones, batches overlap. And those of each one's batch.
static int64_t times[4000], batch_times[4000];
static int64_t times_n;

static void fill_times(struct broker *b, int batches)
{
    static const uint8_t codecs[] = {BATCH_CODEC_NONE, BATCH_CODEC_GZIP, BATCH_CODEC_SNAPPY, BATCH_CODEC_LZ4,
                                     BATCH_CODEC_ZSTD};
    for (int i = 0; i < batches; i++) {
        struct t_spec s = {.records = 1 + (uint32_t)sl_rand_below(&b->rand, 12),
                           .value = (uint32_t)sl_rand_below(&b->rand, 3000),
                           .codec = codecs[i % 5],
                           .flat = true,
                           .timestamp = 1000 + times_n + (int64_t)sl_rand_below(&b->rand, 40)};
        int64_t offset;
        assert_int_equal(t_produce(b, 0, 0, &s, &offset), 0);
        assert_int_equal(offset, times_n);
        for (uint32_t k = 0; k < s.records; k++) {
            batch_times[times_n] = s.timestamp;
            times[times_n++] = s.timestamp + k;
        }
    }
}

static int64_t model_first_at(int64_t ts)
{
    for (int64_t i = 0; i < times_n; i++)
        if (times[i] >= ts)
            return i;
    return -1;
}

static void check_times(struct broker *b)
{
    int64_t max = 0, first_max = 0;
    for (int64_t i = 0; i < times_n; i++)
        if (times[i] > max) {
            max = times[i];
            first_max = i;
        }
    for (int k = 0; k < 60; k++) {
        int64_t ts = k < 2 ? 0 : 990 + (int64_t)sl_rand_below(&b->rand, (uint64_t)times_n + 60),
                want = model_first_at(ts);
        struct shard_offset_part o = list(b, ts);
        assert_int_equal(o.error, 0);
        assert_int_equal(o.offset, want);
        assert_int_equal(o.found_timestamp, want < 0 ? -1 : times[want]);
    }
    for (int k = 0; k < 30; k++) {
        int64_t at = k < 2 ? k * (times_n - 1) : (int64_t)sl_rand_below(&b->rand, (uint64_t)times_n);
        assert_int_equal(time_at(b, at), batch_times[at]);
    }
    assert_int_equal(time_at(b, times_n), -1);
    assert_int_equal(list(b, max + 1).offset, -1);
    struct shard_offset_part o = list(b, -3);
    assert_int_equal(o.offset, first_max);
    assert_int_equal(o.found_timestamp, max);
    assert_int_equal(list(b, -1).offset, times_n);
    assert_int_equal(list(b, -2).offset, 0);
    assert_int_equal(list(b, -4).offset, 0);
    assert_int_equal(list(b, -5).offset, -1);
    assert_int_equal(list(b, -99).error, KERR_INVALID_REQUEST);
}

static void times_live(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 10;
    c.index_interval_bytes = 512;
    times_n = 0;
    assert_int_equal(t_open(b, 0, "times", 1, &c), 0);
    struct shard_offset_part o = list(b, -3);
    assert_int_equal(o.offset, -1); // nothing there
    assert_int_equal(list(b, 5).offset, -1);
    fill_times(b, 100);
    check_times(b);
    t_cool(b, 0, 0);
    check_times(b);
    fill_times(b, 50);
    check_times(b);
}

static void times_again(struct broker *b)
{
    check_times(b);
    fill_times(b, 30);
    check_times(b);
    t_verify_all(b, false);
}

static void offsets_by_time(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, times_live);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b); // indexes from files
    t_run(b, times_again);
    t_crash(b, true);
    t_boot_ok(b); // from what is left of them, and the journal
    t_run(b, times_again);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(offsets_by_time, 21)

// Many closed segments, whose times are on the disk only after a start.
enum { SHORT_BATCHES = 3, SHORT_SEGMENTS = 60 };
static uint32_t disorder; // one batch in so many has any time; 0: none

static void fill_short_segments(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 100};
    free(t_batch(b, &s, &c.segment_bytes));
    c.segment_bytes *= SHORT_BATCHES;
    assert_int_equal(t_open(b, 0, "times", 1, &c), 0);
    for (times_n = 0; times_n < (int64_t)SHORT_BATCHES * SHORT_SEGMENTS; times_n++) {
        bool any = disorder && sl_rand_chance(&b->rand, 1, disorder);
        s.timestamp = 1000 + (any ? (int64_t)sl_rand_below(&b->rand, (uint64_t)times_n + 30) : times_n);
        times[times_n] = batch_times[times_n] = s.timestamp;
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    }
}

static void times_in_any_order(struct broker *b)
{
    disorder = 5;
    t_boot_ok(b);
    t_run(b, fill_short_segments);
    for (int i = 0; i < 4; i++) {
        if (i % 2)
            t_crash(b, false);
        else
            assert_int_equal(t_stop(b), 0);
        t_boot_ok(b);
        t_run(b, check_times);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(times_in_any_order, 48)

static int64_t understated; // the base offset of a segment

static void find_understated(struct broker *b)
{
    assert_int_equal(list(b, times[understated + 1]).offset, understated + 1);
}

static void time_index_that_understates(struct broker *b)
{
    char path[100];
    disorder = 0;
    t_boot_ok(b);
    t_run(b, fill_short_segments);
    for (understated = 0; understated < times_n; understated += SHORT_BATCHES * INT64_C(13)) {
        assert_int_equal(t_stop(b), 0);
        snprintf(path, sizeof(path), "/data/times-0/%020lld.timeindex", (long long)understated);
        assert_int_equal(sim_disk_poke(b->host, path, 6, "\0", 1), 0);
        t_boot_ok(b);
        t_run(b, find_understated);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(time_index_that_understates, 49)

static void delete_during_lookup(struct broker *b)
{
    struct t_call call = {0};
    struct shard_offset_part o = {.topic_id = b->topics[0].id, .timestamp = -3, .current_leader_epoch = -1};
    struct shard_offsets q = {.parts = &o, .n = 1, .owner = &call};
    sim_world_config(b->w)->disk_read = (struct sim_latency){.min_ns = T_SECOND, .max_ns = T_SECOND};
    t_send(b, SHARD_LIST_OFFSETS, &q, &call);
    fiber_sleep(T_SECOND / 2);
    uint64_t began = reactor_now(b->r);
    assert_int_equal(t_delete(b, 0), 0);
    assert_in_range(reactor_now(b->r) - began, 0, 2 * T_SECOND);
    assert_true(call.done);
    assert_int_equal(o.error, KERR_NOT_LEADER_OR_FOLLOWER);
}

static void long_lookup_gives_way(struct broker *b)
{
    disorder = 0;
    t_boot_ok(b);
    t_run(b, fill_short_segments);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, delete_during_lookup);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(long_lookup_gives_way, 50)

// One recent record, and then a backfill of old ones into the same segment.
static void backfill(struct broker *b)
{
    enum { RECENT = 900000 };
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    assert_int_equal(t_open(b, 0, "times", 1, &c), 0);
    for (int i = 0; i < 100; i++) {
        struct t_spec s = {.records = 1, .value = 20000, .timestamp = i == 1 ? RECENT : 1000};
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    }
    t_cool(b, 0, 0);
    uint64_t before = sim_world_stats(b->w)->bytes_read;
    assert_int_equal(list(b, RECENT + 1).offset, -1);
    assert_int_equal(sim_world_stats(b->w)->bytes_read, before);
    assert_int_equal(t_delete_records(b, 3, NULL), 0);
    assert_int_equal(list(b, RECENT).offset, -1);
    struct shard_offset_part newest = list(b, -3); // as in Kafka
    assert_int_equal(newest.offset, 1);
    assert_int_equal(newest.found_timestamp, RECENT);
}

static void newest_record_is_early(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, backfill);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(newest_record_is_early, 51)

static void rising_then_old(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    c.index_interval_bytes = 512;
    assert_int_equal(t_open(b, 0, "times", 1, &c), 0);
    for (int i = 0; i < 100; i++) {
        struct t_spec s = {.records = 1, .value = 1000, .timestamp = i < 90 ? 1000 + i : 1};
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    }
}

static void find_beyond_index(struct broker *b)
{
    for (int i = 0; i < 2; i++) {
        assert_int_equal(list(b, 5000).offset, -1);
        assert_int_equal(list(b, 1050).offset, 50);
    }
}

static void active_time_index_is_short(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, rising_then_old);
    assert_int_equal(t_stop(b), 0);
    assert_int_equal(sim_disk_truncate(b->host, "/data/times-0/00000000000000000000.timeindex", 120), 0);
    t_boot_ok(b);
    t_run(b, find_beyond_index);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(active_time_index_is_short, 52)

// ---- epochs ---------------------------------------------------------------------------------------------------------------
static struct shard_epoch_part epoch_end(struct broker *b, int32_t epoch)
{
    struct t_call call;
    struct shard_epoch_part o = {
        .topic_id = b->topics[0].id, .leader_epoch = epoch, .current_leader_epoch = -1};
    struct shard_epochs q = {.parts = &o, .n = 1, .owner = &call};
    t_ask(b, SHARD_EPOCH_END, &q, &call);
    assert_int_equal(o.error, 0);
    return o;
}

static void three_batches(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 10, .timestamp = 1};
    assert_int_equal(t_open(b, 0, "epochs", 1, &c), 0);
    for (int i = 0; i < 3; i++)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
}

static void epoch_checks(struct broker *b)
{
    three_batches(b); // the third life's: epochs 0, 1 and 2 have three offsets each
    for (int32_t e = 0; e < 3; e++) {
        struct shard_epoch_part o = epoch_end(b, e);
        assert_int_equal(o.end_epoch, e);
        assert_int_equal(o.end_offset, 3 * (e + 1));
    }
    assert_int_equal(epoch_end(b, 9).end_epoch, -1);
    struct t_call call;
    struct shard_fetch_part fp = {.topic_id = b->topics[0].id,
                                  .fetch_offset = 7,
                                  .max_bytes = 1000,
                                  .current_leader_epoch = 1,
                                  .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = &fp, .n = 1, .max_bytes = 1000, .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(fp.error, KERR_FENCED_LEADER_EPOCH);
    fp.current_leader_epoch = -2; // only -1 asks for no check
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(fp.error, KERR_FENCED_LEADER_EPOCH);
    fp.current_leader_epoch = 3;
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(fp.error, KERR_UNKNOWN_LEADER_EPOCH);
    fp.current_leader_epoch = 2;
    fp.last_fetched_epoch = 1; // which ended at 6
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(fp.error, 0);
    assert_true(fp.diverging);
    assert_int_equal(fp.diverging_epoch, 1);
    assert_int_equal(fp.diverging_end, 6);
}

static void epochs(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, three_batches);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, three_batches);
    t_crash(b, false);
    t_boot_ok(b);
    t_run(b, epoch_checks);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(epochs, 22)

// ---- watches and fetch rules -----------------------------------------------------------------------------------------------
static void fetch_checks(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 1000, .timestamp = 1};
    struct shard_fetch_part fp;
    assert_int_equal(t_open(b, 0, "watched", 2, &c), 0);
    free(t_fetch(b, 0, 0, 0, 100000, 4711, &fp)); // nothing there: a watch
    assert_int_equal(fp.bytes, 0);
    fiber_sleep(20 * 1000000);
    assert_int_equal(b->fired, 0);
    assert_int_equal(t_produce(b, 0, 1, &s, NULL), 0); // another partition
    fiber_sleep(5 * 1000000);
    assert_int_equal(b->fired, 0);
    assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    while (!b->fired)
        fiber_yield();
    assert_int_equal(b->fired_key, 4711);
    free(t_fetch(b, 0, 0, 0, 100000, 4712, &fp)); // enough: no watch
    assert_true(fp.bytes > 1000);
    free(t_fetch(b, 0, 0, 1, 100000, 4713, &fp));
    t_settle(b, NULL, 4713);
    assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    fiber_sleep(20 * 1000000);
    assert_int_equal(b->fired, 1);
    // KIP-74: a first batch is whole whatever the limit; behind it what does not fit is left out.
    free(t_fetch(b, 0, 0, 0, 1, 0, &fp));
    assert_true(fp.bytes > 1000 && fp.bytes < 1200);
    free(t_fetch(b, 0, 0, 3, 100, 0, &fp));
    assert_int_equal(fp.error, KERR_OFFSET_OUT_OF_RANGE);
    free(t_fetch(b, 0, 0, -1, 100, 0, &fp));
    assert_int_equal(fp.error, KERR_OFFSET_OUT_OF_RANGE);
    free(t_fetch(b, 0, 7, 0, 100, 0, &fp));
    assert_int_equal(fp.error, KERR_UNKNOWN_TOPIC_OR_PARTITION);
    // A deletion wakes who waits.
    free(t_fetch(b, 0, 1, 1, 100000, 99, &fp));
    assert_int_equal(t_delete(b, 0), 0);
    while (b->fired < 2)
        fiber_yield();
    assert_int_equal(b->fired_key, 99);
}

static void fetch_rules(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, fetch_checks);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(fetch_rules, 23)

// ---- watches that bring the answer -----------------------------------------------------------------------------------------
static void ends_checks(struct broker *b, int64_t *at)
{
    struct t_spec s = {.records = 1, .value = 1000, .timestamp = 1};
    // Taken back; replaced; and dropped by a fetch under its key that finds enough.
    t_watch(b, 0, 3, at, 3, false);
    t_settle(b, NULL, 3);
    t_watch(b, 0, 3, at, 4, false);
    t_watch(b, 0, 1, at, 4, false);
    assert_int_equal(t_produce(b, 0, 1, &s, NULL), 0);
    struct shard_fetch_part fp;
    free(t_fetch(b, 0, 1, 0, 100000, 4, &fp));
    assert_true(fp.bytes > 0);
    assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    fiber_sleep(5 * 1000000);
    assert_int_equal(b->fired, 2);
    // A deletion is an answer.
    at[0] = 4;
    at[1] = 6;
    t_watch(b, 0, 3, at, 5, false);
    assert_int_equal(t_delete(b, 0), 0);
    t_until_fired(b, 3);
    assert_int_equal(b->pushed_n, 3);
    assert_int_equal(b->pushed_bytes, 0);
    assert_int_equal(b->pushed[0].error, KERR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void push_checks(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 1000, .timestamp = 1};
    int64_t at[3] = {0};
    b->fired = 0;
    assert_int_equal(t_open(b, 0, "pushed", 3, &c), 0);
    // What arrived in one part, and nothing of the others.
    t_watch(b, 0, 3, at, 1, false);
    assert_int_equal(t_produce(b, 0, 1, &s, NULL), 0);
    t_until_fired(b, 1);
    assert_int_equal(b->fired_key, 1);
    assert_int_equal(b->pushed_n, 3);
    assert_true(b->pushed_bytes > 1000 && b->pushed[1].bytes == b->pushed_bytes);
    assert_int_equal(b->pushed[0].bytes + b->pushed[2].bytes, 0);
    assert_int_equal(b->pushed[1].high_watermark, 1);
    assert_int_equal(b->pushed[0].high_watermark, 0);
    // It waits on behind that. It pushes again if a request has resumed it, and else only ends with a notice.
    assert_int_equal(b->pushed[1].next_offset, 1);
    for (uint32_t i = 0; i < 7; i++) {
        assert_int_equal(shard_fetch_is_current(&b->last_push), i <= 3);
        if (i < 3)
            shard_resume(reactor_send(b->r, 0, SHARD_SETTLE), 1);
        assert_int_equal(t_produce(b, 0, i >= 3, &s, NULL), 0);
        fiber_sleep(5 * 1000000);
        assert_int_equal(b->fired, 2 + SL_MIN(i, 3U));
        assert_true(i < 3 ? b->pushed[0].fetch_offset == i && b->pushed_bytes == b->pushed[0].bytes
                          : !b->pushed_n);
    }
    at[0] = 3;
    at[1] = 5;
    // Pins that were taken stay until they are given back.
    b->fired = 1;
    b->take_pins = true;
    t_watch(b, 0, 3, at, 2, false);
    assert_int_equal(t_produce(b, 0, 2, &s, NULL), 0);
    t_until_fired(b, 2);
    assert_non_null(b->pushed_pins);
    struct batch_info i;
    assert_int_equal(batch_parse(b->pushed[2].pieces[0].p, b->pushed[2].pieces[0].len, &i), 0);
    assert_int_equal(i.base_offset, 0);
    t_settle(b, b->pushed_pins, 2);
    b->take_pins = false;
    at[2] = 1;
    ends_checks(b, at);
}

// Many at once, more than notices are in flight, and above the limit of watches, where notices come without an answer.
static void push_crowd(struct broker *b)
{
    enum { CROWD = 24 };
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 100, .timestamp = 1};
    b->fired = 0;
    assert_int_equal(t_open(b, 1, "crowd", 1, &c), 0);
    for (int64_t round = 0; round < 20; round++) {
        for (uint64_t k = 0; k < CROWD; k++)
            t_watch(b, 1, 1, &round, 100 + 100 * round + k, false);
        assert_int_equal(t_produce(b, 1, 0, &s, NULL), 0);
        while (b->fired < CROWD)
            fiber_yield();
        assert_int_equal(b->fired, CROWD);
        for (uint64_t k = 0; k < CROWD; k++)
            t_settle(b, NULL, 100 + 100 * round + k);
        b->fired = 0;
    }
}

static void push_rules(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, push_checks);
    t_run(b, push_crowd);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(push_rules, 26)

// ---- creation and deletion ---------------------------------------------------------------------------------------------------
static void deletion_checks(struct broker *b)
{
    struct log_config c = t_log_config();
    char name[250];
    struct t_append x[30];
    c.segment_bytes = 64 << 10;
    memset(name, 'n', 249); // the longest that Kafka allows
    name[249] = 0;
    for (int round = 0; round < 3; round++) {
        assert_int_equal(t_open(b, 1, name, 3, &c), 0);
        for (int i = 0; i < 30; i++) {
            struct t_spec s = {.records = 1, .value = 5000, .timestamp = 1};
            uint32_t n;
            uint8_t *batch = t_batch(b, &s, &n);
            t_append_start(b, &x[i], 1, i % 3, batch, n, 1, -1);
            if (i == 15)
                fiber_yield();
        }
        // While all that is in flight. Each is answered once, and what comes later finds nothing.
        assert_int_equal(t_delete(b, 1), 0);
        for (int i = 0; i < 30; i++) {
            x[i].call.f = fiber_current();
            fiber_park_until(&x[i].call.done);
            assert_true(x[i].part.error == 0 || x[i].part.error == KERR_UNKNOWN_TOPIC_OR_PARTITION);
            free(x[i].part.records);
        }
    }
    assert_int_equal(t_open(b, 1, name, 3, &c), 0);
    t_verify_all(b, false);
    struct t_spec s = {.records = 1, .value = 5000, .timestamp = 1};
    int64_t offset;
    assert_int_equal(t_produce(b, 1, 2, &s, &offset), 0);
    assert_int_equal(offset, 0);
}

static void verify(struct broker *b)
{
    t_verify_all(b, false);
}

static void deletion(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, deletion_checks);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(deletion, 24)

// The metadata forgot the topic, its directory stayed: a new topic of that name starts empty, the old files are kept aside.
static void leave_files(struct broker *b)
{
    three_batches(b);
}

static void other_topic(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 10, .timestamp = 1};
    int64_t offset;
    assert_int_equal(t_open(b, 0, "epochs", 1, &c), 0);
    assert_int_equal(t_produce(b, 0, 0, &s, &offset), 0);
    assert_int_equal(offset, 0);
    t_verify_all(b, false);
}

static void same_name(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, leave_files);
    t_crash(b, true);
    b->topics[0].parts_n = 0;
    b->topics[0].parts[0].n = 0;
    t_boot_ok(b);
    t_run(b, other_topic);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(same_name, 25)

// What a deletion on a full disk can leave: no segment but a compacted one without its name.
static void create_over_swap(struct broker *b)
{
    const char *swap = "/data/t-0/00000000000000000000.00000000000000000009.swap";
    struct log_config c = t_log_config();
    struct io_stat st;
    assert_int_equal(fio_mkdir("/data/t-0", 0755), 0);
    assert_int_equal(fio_write_file(swap, "old", 3), 0);
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    assert_int_equal(fio_stat(swap, &st), -ENOENT);
}

static void swap_is_not_inherited(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, create_over_swap);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(swap_is_not_inherited, 25)

// ---- transactions ------------------------------------------------------------------------------------------------------------
struct t_txn {
    int16_t epoch;
    int32_t coordinator;
    uint64_t ticket;
    int8_t version;
    int16_t withheld;
};

static int16_t transactional_as(struct broker *b, const struct t_txn *x, int64_t pid, int32_t sequence,
                                int marker, int64_t *offset)
{
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *out;
    size_t n;
    struct t_call call;
    if (marker < 0)
        assert_int_equal(batch_builder_append(&bb, 5, RECORD_NULL, record_bytes_text("value"), NULL, 0), 0);
    else
        assert_int_equal(batch_builder_end_txn(&bb, 5, marker, x->coordinator), 0);
    o.producer_id = pid;
    o.producer_epoch = x->epoch;
    o.base_sequence = marker < 0 ? sequence : -1;
    o.transactional = true;
    o.control = marker >= 0;
    assert_int_equal(batch_builder_finish(&bb, &o, NULL, &out, &n), 0);
    uint8_t *copy = malloc(n);
    memcpy(copy, out, n);
    struct shard_append_part part = {.topic_id = b->topics[0].id,
                                     .records = copy,
                                     .bytes = (int32_t)n,
                                     .txn_ticket = x->ticket,
                                     .txn_version = x->version,
                                     .withheld = x->withheld};
    struct shard_append a = {
        .parts = &part, .n = 1, .acks = -1, .api_version = 9, .internal = marker >= 0, .owner = &call};
    t_ask(b, SHARD_APPEND, &a, &call);
    batch_builder_destroy(&bb);
    free(copy);
    *offset = part.base_offset;
    return part.error;
}

static int16_t transactional(struct broker *b, int64_t pid, int32_t sequence, int marker, int64_t *offset)
{
    return transactional_as(b, &(struct t_txn){0}, pid, sequence, marker, offset);
}

// The offset behind the last batch that a read_committed reader gets, reading from 0.
static int64_t committed_end(struct broker *b)
{
    int64_t next = 0;
    for (;;) {
        struct t_call call;
        struct shard_fetch_part fp = {.topic_id = b->topics[0].id,
                                      .fetch_offset = next,
                                      .max_bytes = 700,
                                      .current_leader_epoch = -1,
                                      .last_fetched_epoch = -1};
        struct shard_fetch f = {
            .parts = &fp, .n = 1, .max_bytes = 700, .min_one = true, .read_committed = true, .owner = &call};
        t_ask(b, SHARD_FETCH, &f, &call);
        assert_int_equal(fp.error, 0);
        uint32_t n = 0;
        uint8_t *bytes = malloc(fp.bytes + 1);
        for (uint32_t i = 0; i < fp.pieces_n; n += fp.pieces[i++].len)
            memcpy(bytes + n, fp.pieces[i].p, fp.pieces[i].len);
        for (uint32_t at = 0; n - at >= BATCH_HEADER_SIZE && batch_size(bytes + at) <= n - at;
             at += batch_size(bytes + at)) {
            assert_int_equal(batch_base_offset(bytes + at), next);
            next += batch_last_offset_delta(bytes + at) + 1;
        }
        free(bytes);
        if (f.pins) {
            shard_settle(reactor_send(b->r, 0, SHARD_SETTLE), f.pins, 0);
        }
        assert_true(next <= fp.last_stable);
        if (next == fp.last_stable)
            return next;
        assert_true(fp.bytes > 0);
    }
}

// A marker ends what it is for, and takes along what was under way; markers out of date are refused, and end nothing.
static void markers_and_late_batches(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_txn x = {.epoch = 3, .coordinator = 7, .ticket = 100}, old = x;
    struct log_ends e;
    int64_t first, offset;
    // Of five batches in flight the first was not let in: the log waits for it.
    assert_int_equal(t_open(b, 0, "markers", 1, &c), 0);
    struct t_txn no = {.epoch = 1, .ticket = 9, .withheld = KERR_NOT_ENOUGH_REPLICAS}, yes = no;
    yes.withheld = 0;
    assert_int_equal(transactional_as(b, &no, 80, 0, -1, &first), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(transactional_as(b, &yes, 80, 1, -1, &first), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(transactional_as(b, &yes, 80, 0, -1, &first), 0);
    assert_int_equal(transactional_as(b, &yes, 80, 1, -1, &first), 0);
    assert_int_equal(transactional_as(b, &yes, 80, 0, 0, &offset), 0);
    t_set_caching(&c, true); // not for these
    c.min_insync_replicas = 2;
    assert_int_equal(t_open(b, 0, "markers", 1, &c), 0);
    assert_int_equal(transactional_as(b, &x, 90, 0, -1, &first), KERR_NOT_ENOUGH_REPLICAS);
    c.min_insync_replicas = 1;
    assert_int_equal(t_open(b, 0, "markers", 1, &c), 0);
    assert_int_equal(transactional_as(b, &x, 90, 0, -1, &first), 0);
    log_get_ends(t_log(b, 0, 0), &e);
    assert_true(e.durable_end > first);
    c.min_insync_replicas = 2;
    assert_int_equal(t_open(b, 0, "markers", 1, &c), 0);
    old.epoch = 2;
    assert_int_equal(transactional_as(b, &old, 90, 0, 1, &offset), KERR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(committed_end(b), first);
    assert_int_equal(transactional_as(b, &x, 90, 0, 1, &offset), 0); // whatever min.insync.replicas says
    assert_int_equal(committed_end(b), offset + 1);
    assert_int_equal(transactional_as(b, &x, 90, 0, 1, &offset), 0); // again: nothing changes
    old = x;
    old.coordinator = 6;
    assert_int_equal(transactional_as(b, &old, 90, 0, 1, &offset), KERR_TRANSACTION_COORDINATOR_FENCED);
    c.min_insync_replicas = 1;
    assert_int_equal(t_open(b, 0, "markers", 1, &c), 0);
    assert_int_equal(transactional_as(b, &x, 90, 1, -1, &offset), KERR_INVALID_TXN_STATE); // it was under way
    x.ticket = 101;
    assert_int_equal(transactional_as(b, &x, 90, 1, -1, &first), 0);
    assert_int_equal(committed_end(b), first);
    x.version = 2; // its markers are of a higher epoch than its records
    assert_int_equal(transactional_as(b, &x, 90, 0, 0, &offset), KERR_INVALID_PRODUCER_EPOCH);
    x.epoch = 4;
    assert_int_equal(transactional_as(b, &x, 90, 0, 0, &offset), 0);
    assert_int_equal(committed_end(b), offset + 1);
}

static void open_transactions(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 300, .timestamp = 1};
    int64_t first, second, offset;
    c.segment_bytes = 8 << 10;
    c.max_message_bytes = 4 << 10;
    c.index_interval_bytes = 700;
    assert_int_equal(t_open(b, 0, "txn", 1, &c), 0);
    for (int i = 0; i < 20; i++)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    assert_int_equal(transactional(b, 90, 0, -1, &first), 0);
    for (int i = 0; i < 40; i++)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    assert_int_equal(transactional(b, 91, 0, -1, &second), 0);
    for (int i = 0; i < 40; i++)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    assert_int_equal(committed_end(b), first);
    t_cool(b, 0, 0);
    assert_int_equal(committed_end(b), first);
    assert_int_equal(transactional(b, 90, 0, 1, &offset), 0); // committed: up to the second transaction
    assert_int_equal(committed_end(b), second);
}

static void end_transactions(struct broker *b)
{
    int64_t offset;
    assert_int_equal(committed_end(b), 61);                   // what was open is open still
    assert_int_equal(transactional(b, 91, 0, 0, &offset), 0); // aborted
    assert_int_equal(committed_end(b), offset + 1);
}

static void transactions(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, open_transactions);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, end_transactions);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(transactions, 26)

static void markers(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, markers_and_late_batches);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(markers, 27)

// ---- a time index that lost its end ------------------------------------------------------------------------------------------
// The index files of a segment that appends go to are written one after the other and not synced: a crash may leave the offset
// index and only the beginning of the time index. The newest time lies in between, and what comes later is older.
static void late_part(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 4 << 20;
    c.index_interval_bytes = 1024; // an entry for each batch
    assert_int_equal(t_open(b, 0, "late", 1, &c), 0);
    for (int i = 0; i < 180; i++) {
        struct t_spec s = {
            .records = 1, .value = 3000, .flat = true, .timestamp = i == 40 ? 1000000 : 1000 + i};
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    }
}

// The index files are written, though no checkpoint takes note of it: that of the life's beginning holds. What follows is in the
// journal only.
static void late_written(struct broker *b)
{
    struct sbuf out;
    struct t_spec first = {.records = 1, .value = 3000, .flat = true, .timestamp = 1999};
    assert_int_equal(t_produce(b, 0, 0, &first, NULL), 0); // the index is in memory from here on
    sbuf_init(&out);
    assert_int_equal(ckpt_begin(&out, &b->topics[0].id, 0, 0), 0);
    assert_int_equal(log_checkpoint(t_log(b, 0, 0), UINT64_MAX, NULL, &out), 0);
    sbuf_free(&out);
    for (int i = 0; i < 20; i++) {
        struct t_spec s = {.records = 1, .value = 3000, .flat = true, .timestamp = 2000 + i};
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    }
}

struct cut_index {
    struct broker *b;
    uint32_t times, offsets;
};

static void cut_index(void *arg, const char *path, uint64_t size)
{
    struct cut_index *x = arg;
    static const uint8_t zero[8192];
    if (!strstr(path, "/late-0/"))
        return;
    if (strstr(path, ".timeindex")) {
        x->times = (uint32_t)size / 12;
        assert_true(size > 24 && size < sizeof(zero));
        assert_int_equal(sim_disk_poke(x->b->host, path, 24, zero, size - 24), 0);
    } else if (strstr(path, ".index")) {
        x->offsets = (uint32_t)size / 8;
    }
}

static void late_found(struct broker *b)
{
    struct shard_offset_part o = list(b, 500000);
    assert_int_equal(o.error, 0);
    assert_int_equal(o.offset, 40);
    assert_int_equal(o.found_timestamp, 1000000);
    o = list(b, 1050); // as upstream: the first that is as new
    assert_int_equal(o.offset, 40);
}

static void time_index_without_its_end(struct broker *b)
{
    struct cut_index x = {.b = b};
    t_boot_ok(b);
    t_run(b, late_part);
    t_crash(b, false);
    t_boot_ok(b);
    t_run(b, late_written);
    t_crash(b, false);
    sim_disk_walk(b->host, "/", cut_index, &x);
    assert_true(x.times > 3 && x.offsets > 40);
    t_boot_ok(b);
    t_run(b, late_found);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(time_index_without_its_end, 47)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(offsets_by_time),
        T_SIM_ENTRY(times_in_any_order),
        T_SIM_ENTRY(time_index_that_understates),
        T_SIM_ENTRY(long_lookup_gives_way),
        T_SIM_ENTRY(newest_record_is_early),
        T_SIM_ENTRY(active_time_index_is_short),
        T_BOTH_ENTRIES(epochs),
        T_BOTH_ENTRIES(fetch_rules),
        T_BOTH_ENTRIES(push_rules),
        T_BOTH_ENTRIES(deletion),
        T_BOTH_ENTRIES(same_name),
        T_SIM_ENTRY(swap_is_not_inherited),
        T_BOTH_ENTRIES(transactions),
        T_BOTH_ENTRIES(markers),
        T_SIM_ENTRY(time_index_without_its_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
