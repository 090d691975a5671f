// At the limit of segments a log that floods stops rolling, whatever setting made it roll. Others roll on, and no record is refused.
// A follower counts its leader epochs, and waits at twice the limit of aborted transactions.
#include "tests/unit/shard/limits_rig.h"

#include "engine/log/log_limits.h"
#include "tests/rig/shard.h"

enum { MAX = 12, FLOODED = 0, QUIET = 1 };

static struct log_limits limits;
static struct log_config config;
static int64_t timestamp;

static void produce(struct broker *b, int32_t part, int batches)
{
    for (int i = 0; i < batches; i++) {
        struct t_spec s = {.records = 1, .value = 100 + (uint32_t)sl_rand_below(&b->rand, 3000)};
        s.timestamp = timestamp += 10;
        assert_int_equal(t_produce(b, 0, part, &s, NULL), 0);
    }
}

static uint32_t closed(struct broker *b, int32_t part)
{
    return log_segment_count(t_log(b, 0, part)) - 1;
}

static void flood(struct broker *b)
{
    assert_int_equal(t_open(b, 0, "flooded", 2, &config), 0);
    produce(b, FLOODED, 150);
    assert_int_equal(closed(b, FLOODED), MAX);
    produce(b, QUIET, 100);
    assert_int_equal(closed(b, QUIET), MAX / 2); // its share
    assert_int_equal(limits.segments.used, MAX + MAX / 2);
    t_cool(b, 0, FLOODED);
    t_verify_all(b, false);
}

static void relieve(struct broker *b)
{
    struct log_ends ends;
    int64_t low;
    assert_int_equal(limits.segments.used, MAX + MAX / 2);
    produce(b, FLOODED, 20);
    assert_int_equal(closed(b, FLOODED), MAX);
    t_verify_all(b, false);

    log_get_ends(t_log(b, 0, FLOODED), &ends);
    assert_int_equal(t_delete_records(b, ends.high_watermark - 1, &low), 0);
    assert_true(log_retain(t_log(b, 0, FLOODED)) >= 0);
    assert_int_equal(limits.segments.used, MAX / 2);
    produce(b, FLOODED, 1);
    assert_int_equal(closed(b, FLOODED), 1);
}

static void flood_and_crash(struct broker *b, struct log_config c)
{
    config = c;
    limits.segments.max = MAX;
    b->cfg.limits = &limits;
    t_boot_ok(b);
    t_run(b, flood);
    t_crash(b, true);
    limits.segments.used = limits.logs = 0; // a new process
    t_boot_ok(b);
    t_run(b, relieve);
    assert_int_equal(t_stop(b), 0);
    assert_true(!limits.segments.used && !limits.logs);
}

static void by_time(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_ms = 1;
    flood_and_crash(b, c);
}
T_SIM(by_time, 1)

static void by_size(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 4000;
    flood_and_crash(b, c);
}
T_SIM(by_size, 2)

static void by_index(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_index_bytes = 36;
    c.index_interval_bytes = 0;
    c.segment_bytes = 100000; // a stretched segment keeps its larger index
    flood_and_crash(b, c);
}
T_SIM(by_index, 3)

// ---- refused transactions --------------------------------------------------------------------------------------------------------
enum { ABORT = -1 }; // in place of a sequence

static int16_t transact(struct broker *b, int64_t pid, int32_t sequence)
{
    struct t_append x;
    uint32_t n;
    uint8_t *batch = t_txn_batch_at(pid, sequence, &n);
    t_append_start(b, &x, 0, 0, batch, n, 1, -1);
    x.a.internal = sequence == ABORT;
    x.call.f = fiber_current();
    fiber_park_until(&x.call.done);
    free(batch);
    return x.part.error;
}

static void skip_refused_sequences(struct broker *b)
{
    enum { KNOWN = 1, NEW };
    config = t_log_config();
    assert_int_equal(t_open(b, 0, "flooded", 1, &config), 0);
    assert_true(!transact(b, KNOWN, 0) && !transact(b, KNOWN, ABORT));
    assert_int_equal(transact(b, KNOWN, 2), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER); // nothing was refused yet
    for (int64_t pid = KNOWN; pid <= NEW; pid++) {
        int32_t refused = pid == KNOWN;
        limits.aborted.max = 1;
        assert_int_equal(transact(b, pid, refused), KERR_POLICY_VIOLATION);
        limits.aborted.max = MAX;
        for (int i = 0; i < 2; i++) // not without the first batch
            assert_int_equal(transact(b, pid, refused + 1), KERR_POLICY_VIOLATION);
        assert_int_equal(transact(b, pid, ABORT), 0);
        // The limit is reached again before a suspected batch is retried.
        refused++;
        assert_int_equal(transact(b, pid, refused), KERR_NOT_ENOUGH_REPLICAS);
        limits.aborted.max = 1;
        assert_int_equal(transact(b, pid, refused), KERR_POLICY_VIOLATION);
        assert_int_equal(transact(b, pid, ABORT), 0);
        limits.aborted.max = MAX;
        assert_int_equal(transact(b, pid, refused + 2),
                         KERR_NOT_ENOUGH_REPLICAS); // it has overtaken the next one
        assert_int_equal(transact(b, pid, refused + 1), KERR_NOT_ENOUGH_REPLICAS);
        assert_int_equal(transact(b, pid, refused + 2), KERR_NOT_ENOUGH_REPLICAS);
        assert_true(!transact(b, pid, refused + 1) && !transact(b, pid, refused + 2));
        assert_int_equal(transact(b, pid, refused + 4),
                         KERR_OUT_OF_ORDER_SEQUENCE_NUMBER); // within a transaction
    }
}

static void a_refused_transaction_may_leave_a_gap(struct broker *b)
{
    limits = (struct log_limits){0};
    b->cfg.limits = &limits;
    t_boot_ok(b);
    t_run(b, skip_refused_sequences);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_refused_transaction_may_leave_a_gap, 6)

// ---- followers -------------------------------------------------------------------------------------------------------------------
enum { LAST_EPOCH = MAX * LOG_EPOCHS_PER_SEGMENT };

static int replicate(struct broker *b, int topic, int64_t pid, bool marker, int32_t epoch)
{
    uint32_t n;
    uint8_t *batch = t_txn_batch(pid, marker, &n);
    return t_replicate(b, topic, batch, n, epoch, true);
}

static void follow_two(struct broker *b)
{
    config = t_log_config();
    t_own_replicas(b);
    for (int topic = FLOODED; topic <= QUIET; topic++) {
        assert_int_equal(t_open(b, topic, topic == QUIET ? "quiet" : "flooded", 1, &config), 0);
        replica_follow(shard_find(b->s, &b->topics[topic].id, 0), LAST_EPOCH);
    }
}

static void follow_aborts(struct broker *b)
{
    enum { OPEN = 1000, LATE };
    follow_two(b);
    assert_int_equal(replicate(b, FLOODED, OPEN, false, 1), 0);
    for (int64_t pid = 1; pid <= 2 * MAX; pid++)
        assert_true(!replicate(b, FLOODED, pid, false, 1) && !replicate(b, FLOODED, pid, true, 1));
    assert_int_equal(replicate(b, FLOODED, LATE, false, 1), -ENOMEM);
    assert_int_equal(replicate(b, FLOODED, OPEN, true, 1), 0);
    assert_int_equal(replicate(b, QUIET, LATE, false, 1), 0);
    follower_follow_start(shard_find(b->s, &b->topics[FLOODED].id, 0), MAX);
    fiber_sleep(T_SECOND);
    assert_int_equal(replicate(b, FLOODED, LATE, false, 1), 0);
}

static void follow_elections(struct broker *b)
{
    follow_two(b);
    for (int32_t epoch = 1; epoch <= LAST_EPOCH; epoch++) {
        assert_int_equal(log_limits_excess_epoch(&limits), 0);
        assert_int_equal(replicate(b, FLOODED, epoch, true, epoch), 0);
    }
    assert_int_equal(limits.segments.used, MAX);
    assert_int_equal(log_limits_excess_epoch(&limits), LAST_EPOCH / 2);
    follower_follow_start(shard_find(b->s, &b->topics[FLOODED].id, 0), LAST_EPOCH - 1);
    fiber_sleep(T_SECOND);
    assert_int_equal(replicate(b, FLOODED, 1, true, LAST_EPOCH), 0);
    assert_int_equal(limits.segments.used, 0);
}

static void as_follower(struct broker *b, void (*fn)(struct broker *b))
{
    limits.segments.max = limits.aborted.max = MAX;
    limits.aborted_lowered = 1; // which is only for leaders
    b->cfg.limits = &limits;
    b->cfg.clustered = b->cfg.journal.clustered = true;
    t_boot_ok(b);
    t_run(b, fn);
    assert_int_equal(t_stop(b), 0);
}

static void aborts_make_a_follower_wait(struct broker *b)
{
    as_follower(b, follow_aborts);
}
T_SIM(aborts_make_a_follower_wait, 4)

static void epochs_count_as_segments(struct broker *b)
{
    as_follower(b, follow_elections);
}
T_SIM(epochs_count_as_segments, 5)

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(by_time),
                                       T_SIM_ENTRY(by_size),
                                       T_SIM_ENTRY(by_index),
                                       T_SIM_ENTRY(a_refused_transaction_may_leave_a_gap),
                                       T_SIM_ENTRY(aborts_make_a_follower_wait),
                                       T_SIM_ENTRY(epochs_count_as_segments)};
    sl_log_set_sink(t_sink, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
