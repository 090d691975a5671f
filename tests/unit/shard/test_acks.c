// What an append's answer waits for while the high watermark is behind the durable end: other replicas are played here.
#include "tests/rig/shard.h"

enum { TIMEOUT_MS = 50 };

static struct part *part_of(struct broker *b)
{
    return shard_find(b->s, &b->topics[0].id, 0);
}

static struct log_ends ends_of(struct broker *b)
{
    struct log_ends e;
    log_get_ends(part_of(b)->log, &e);
    return e;
}

static void start(struct broker *b, struct t_append *x, const struct t_spec *s, int16_t acks,
                  int32_t timeout_ms)
{
    uint32_t n;
    uint8_t *batch = t_batch(b, s, &n);
    t_append_start(b, x, 0, 0, batch, n, s->records, acks);
    x->a.timeout_ms = timeout_ms; // the shard has not taken it yet
}

static void wait_durable(struct broker *b, int64_t end)
{
    while (ends_of(b).durable_end < end)
        fiber_yield();
    fiber_sleep(1000000);
}

static int64_t read_to(struct broker *b, int64_t from)
{
    struct shard_fetch_part fp;
    uint8_t *bytes = t_fetch(b, 0, 0, from, 1 << 20, 0, &fp);
    int64_t end = from;
    struct batch_info info;
    for (uint32_t at = 0; at < fp.bytes; at += info.size) {
        assert_int_equal(batch_parse(bytes + at, fp.bytes - at, &info), 0);
        end = info.base_offset + info.last_offset_delta + 1;
    }
    assert_int_equal(fp.high_watermark, ends_of(b).high_watermark);
    free(bytes);
    return end;
}

static void each_waits_for_its_own(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_append all, one, none, late, again;
    struct t_spec s = {.records = 2, .value = 100, .timestamp = 1, .pid = 7};
    assert_int_equal(t_open(b, 0, "acks", 1, &c), 0);
    acks_replicated(part_of(b), 0);
    start(b, &all, &s, -1, 60000);
    s.sequence = 2;
    start(b, &one, &s, 1, 0);
    assert_int_equal(t_append_end(b, &one), 0); // this broker's disk is enough for it
    s.sequence = 4;
    start(b, &none, &s, 0, 0);
    assert_int_equal(t_append_end(b, &none), 0);
    s.sequence = 6;
    start(b, &late, &s, -1, TIMEOUT_MS);
    wait_durable(b, 8);
    assert_false(all.call.done);
    assert_false(late.call.done);
    assert_int_equal(ends_of(b).high_watermark, 0);
    assert_int_equal(read_to(b, 0), 0);

    assert_int_equal(t_append_end(b, &late), KERR_REQUEST_TIMED_OUT);
    assert_false(late.part.refused); // it is in the log, and its producer comes again
    assert_false(all.call.done);
    acks_replicated(part_of(b), 2);
    assert_int_equal(t_append_end(b, &all), 0);
    assert_int_equal(read_to(b, 0), 2);

    start(b, &again, &s, -1, 60000); // a duplicate waits for the high watermark as its original did
    fiber_sleep(5000000);
    assert_false(again.call.done);
    acks_replicated(part_of(b), 8);
    assert_int_equal(t_append_end(b, &again), 0);
    assert_int_equal(again.part.base_offset, 6);
    assert_int_equal(read_to(b, 0), 8);
    acks_replicated(part_of(b), INT64_MAX);
}

static void by_acks(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, each_waits_for_its_own);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(by_acks, 41)

// Random appends, and replicas that come after them at random: nobody is answered early, nobody is forgotten.
static void steps(struct broker *b)
{
    enum { N = 200 };
    struct log_config c = t_log_config();
    static struct t_append x[N];
    int64_t replicated = 0;
    uint32_t ended = 0;
    c.segment_bytes = 1 << 20;
    t_set_caching(&c, sl_rand_below(&b->rand, 2));
    assert_int_equal(t_open(b, 0, "steps", 1, &c), 0);
    acks_replicated(part_of(b), 0);
    for (uint32_t i = 0; i < N; i++) {
        struct t_spec s = {.records = 1, .timestamp = 1, .value = (uint32_t)sl_rand_below(&b->rand, 20000)};
        start(b, &x[i], &s, sl_rand_chance(&b->rand, 2, 3) ? -1 : 1, 60000);
        if (sl_rand_chance(&b->rand, 1, 3))
            fiber_sleep(sl_rand_below(&b->rand, 2000000));
        if (sl_rand_chance(&b->rand, 1, 4)) {
            replicated +=
                (int64_t)sl_rand_below(&b->rand, (uint64_t)(ends_of(b).durable_end - replicated) + 1);
            acks_replicated(part_of(b), replicated);
        }
        struct log_ends e = ends_of(b);
        assert_int_equal(e.high_watermark, replicated);
        assert_int_equal(read_to(b, 0) <= replicated, true);
        for (uint32_t k = ended; k <= i; k++)
            if (x[k].call.done && x[k].a.acks == -1)
                assert_true(x[k].part.base_offset < replicated);
        while (ended < i && x[ended].call.done)
            ended++;
    }
    acks_replicated(part_of(b), INT64_MAX);
    for (uint32_t i = 0; i < N; i++)
        assert_int_equal(t_append_end(b, &x[i]), 0);
    assert_int_equal(ends_of(b).high_watermark, N);
    t_verify_all(b, false);
}

static void at_random(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, steps);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(at_random, 42)

// A reader at the high watermark is woken when that moves, not when records come.
static void reader(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 100, .timestamp = 1};
    struct t_append x;
    int64_t from = 0;
    assert_int_equal(t_open(b, 0, "reader", 1, &c), 0);
    acks_replicated(part_of(b), 0);
    t_watch(b, 0, 1, &from, 5, false);
    start(b, &x, &s, 1, 0);
    assert_int_equal(t_append_end(b, &x), 0);
    fiber_sleep(5000000);
    assert_int_equal(b->fired, 0);
    acks_replicated(part_of(b), 1);
    t_until_fired(b, 1);
    assert_int_equal(b->pushed[0].high_watermark, 1);
    acks_replicated(part_of(b), INT64_MAX);
}

// The high watermark never reaches the end. A waiting fetch is still not read for each batch.
static void lagging(struct broker *b)
{
    enum { BATCHES = 300, LAG = 2 };
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 100, .timestamp = 1};
    struct t_append x;
    struct t_call call;
    c.segment_bytes = 1 << 20;
    assert_int_equal(t_open(b, 0, "lagging", 1, &c), 0);
    acks_replicated(part_of(b), 0);
    start(b, &x, &s, 1, 0);
    assert_int_equal(t_append_end(b, &x), 0);
    struct shard_fetch_part p = {.topic_id = b->topics[0].id,
                                 .max_bytes = 1 << 20,
                                 .current_leader_epoch = -1,
                                 .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = &p,
                            .n = 1,
                            .max_bytes = 1 << 20,
                            .watch_key = 7,
                            .watch_bytes = BATCHES * (uint32_t)log_size_bytes(part_of(b)->log),
                            .push = true,
                            .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    for (int64_t end = 2; end <= BATCHES + LAG; end++) {
        start(b, &x, &s, 1, 0);
        assert_int_equal(t_append_end(b, &x), 0);
        acks_replicated(part_of(b), end - LAG);
    }
    t_until_fired(b, 1);
    assert_int_equal(b->pushed_bytes, f.watch_bytes);
    assert_in_range(part_of(b)->use.fetches, 1, BATCHES / 10);
    acks_replicated(part_of(b), INT64_MAX);
}

static void lagging_followers(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, lagging);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(lagging_followers, 44)

// Whoever waits for other replicas is answered when the partition goes, and when the broker stops.
static void ends(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 100, .timestamp = 1};
    struct t_append x;
    assert_int_equal(t_open(b, 0, "ends", 1, &c), 0);
    acks_replicated(part_of(b), 0);
    start(b, &x, &s, -1, 60000);
    wait_durable(b, 1);
    assert_int_equal(t_delete(b, 0), 0);
    assert_int_equal(t_append_end(b, &x), KERR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void readers_and_ends(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, reader);
    t_run(b, ends);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(readers_and_ends, 43)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(by_acks),
        T_BOTH_ENTRIES(at_random),
        T_BOTH_ENTRIES(readers_and_ends),
        T_SIM_ENTRY(lagging_followers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
