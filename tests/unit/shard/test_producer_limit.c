// A shard at the limit of producer entries, as a leader and as a follower, in simulated time.
#include "engine/base/state_budget.h"
#include "engine/log/format/producer_budget.h"
#include "engine/shard/produce/producer_limit.h"
#include "tests/rig/shard.h"
#include "tests/unit/shard/limits_rig.h"

enum { LIMIT = 64, RESERVE = LIMIT / 16, FOLLOWED = 96, STEADY = 1000000 };

static struct producer_budget budget;

static void boot(struct broker *b)
{
    producer_budget_init(&budget, (struct producer_limits){LIMIT, FOLLOWED, 4 * LIMIT}, 0);
    b->cfg.producers = &budget;
    t_boot_ok(b);
    producer_limit_loaded(b->r, &budget);
}

static void open_topic(struct broker *b, int at, const char *name)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, at, name, b->cfg.clustered ? 1 : 2, &c), 0);
}

static int16_t send_as(struct broker *b, int32_t part, int64_t pid, int32_t sequence)
{
    const struct t_spec s = {.records = 1, .value = 8, .timestamp = 1, .pid = pid, .sequence = sequence};
    return t_produce(b, 0, part, &s, NULL);
}

static void flood(struct broker *b)
{
    open_topic(b, 0, "flooded");
    assert_int_equal(send_as(b, 0, STEADY, 0), 0);
    for (int64_t pid = 1; pid < 3 * LIMIT; pid++)
        assert_int_equal(send_as(b, 0, pid, 0), pid < LIMIT ? 0 : KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(send_as(b, 1, 1, 0), 0);
    fiber_sleep(280 * T_SECOND);
    assert_int_equal(send_as(b, 0, STEADY, 1), 0);
    assert_int_equal(send_as(b, 0, LIMIT, 0), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(metric_get(b->metrics, METRIC_PRODUCERS_EVICTED), 0);
    assert_int_equal(metric_get(b->metrics, METRIC_USED_PRODUCERS), LIMIT + 1);
    fiber_sleep(30 * T_SECOND);
    assert_in_range(metric_get(b->metrics, METRIC_PRODUCERS_EVICTED), LIMIT - 1, LIMIT);
    assert_int_equal(send_as(b, 0, STEADY, 5), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER); // it is still known
    assert_int_equal(send_as(b, 0, LIMIT, 0), 0);
    assert_int_equal(send_as(b, 0, 1, 1), 0); // an evicted producer goes on
    t_verify_all(b, false);
}

static void refuses_until_entries_are_idle(struct broker *b)
{
    boot(b);
    t_run(b, flood);
    assert_int_equal(t_stop(b), 0);
    assert_int_equal(budget.used, 0);
}
T_SIM(refuses_until_entries_are_idle, 1)

// Room appears between two batches that a producer has in flight, when the flood has displaced the note of its refusal.
static void overtake(struct broker *b)
{
    open_topic(b, 0, "flooded");
    for (int64_t pid = 1; pid <= LIMIT; pid++)
        assert_int_equal(send_as(b, 0, pid, 0), 0);
    assert_int_equal(send_as(b, 0, STEADY, 0), KERR_NOT_ENOUGH_REPLICAS);
    for (int64_t pid = 0; pid < 2 * REFUSALS_MAX; pid++)
        assert_int_equal(send_as(b, 0, 2 * LIMIT + pid, 0), KERR_NOT_ENOUGH_REPLICAS);
    producer_state_expire(log_producers(t_log(b, 0, 0)), 1, 0);
    fiber_sleep(119 * T_SECOND);
    assert_int_equal(send_as(b, 0, STEADY, 3), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(send_as(b, 0, STEADY, 1), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(send_as(b, 0, STEADY, 0), 0);
    assert_int_equal(send_as(b, 0, STEADY, 1), 0);
}

static void a_refused_batch_is_not_overtaken(struct broker *b)
{
    boot(b);
    t_run(b, overtake);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_refused_batch_is_not_overtaken, 2)

static void displace_notes(struct broker *b)
{
    for (int64_t pid = 0; pid < 2 * REFUSALS_MAX; pid++)
        assert_int_equal(send_as(b, 0, 2 * LIMIT + pid, 0), KERR_NOT_ENOUGH_REPLICAS);
}

static void come_back(struct broker *b)
{
    open_topic(b, 0, "flooded");
    for (int64_t pid = 1; pid <= LIMIT; pid++)
        assert_int_equal(send_as(b, 0, pid, 0), 0);
    displace_notes(b);
    for (int64_t pid = LIMIT + 1; pid <= LIMIT + RESERVE; pid++)
        assert_int_equal(send_as(b, 0, pid, 7), 0);
    assert_int_equal(send_as(b, 0, STEADY, 7), KERR_NOT_ENOUGH_REPLICAS); // the reserve is used up
    displace_notes(b);
    producer_state_expire(log_producers(t_log(b, 0, 0)), 1, 0);
    for (int32_t sequence = 8; sequence < 12; sequence++)
        assert_int_equal(send_as(b, 0, STEADY, sequence), KERR_NOT_ENOUGH_REPLICAS);
    for (int32_t sequence = 7; sequence < 12; sequence++)
        assert_int_equal(send_as(b, 0, STEADY, sequence), 0);
}

static void returning_producers_have_a_reserve_and_keep_their_order(struct broker *b)
{
    boot(b);
    t_run(b, come_back);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(returning_producers_have_a_reserve_and_keep_their_order, 6)

static void borrow(struct broker *b)
{
    open_topic(b, 0, "flooded");
    for (int64_t pid = 1; pid <= 2 * LIMIT; pid++)
        assert_int_equal(send_as(b, 0, pid, 0), 0);
    fiber_sleep(280 * T_SECOND);
    assert_int_equal(budget.used, 2 * LIMIT);
    fiber_sleep(40 * T_SECOND);
    assert_true(budget.used < LIMIT);
}

static void only_entries_in_use_borrow(struct broker *b)
{
    enum { PART = LIMIT * STATE_PRODUCER_BYTES };
    static struct state_budget shared;
    state_budget_init(&shared, UINT64_C(9) * PART, (uint64_t[STATE_KINDS]){[STATE_PRODUCERS] = PART});
    state_budget_lend(&shared, STATE_PRODUCERS, STATE_AT_COST);
    boot(b);
    budget.state = &shared;
    budget.is_default = true;
    t_run(b, borrow);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(only_entries_in_use_borrow, 7)

static int16_t abort_as(struct broker *b, int64_t pid)
{
    struct t_append x;
    uint32_t n;
    uint8_t *marker = t_txn_batch(pid, true, &n);
    t_append_start(b, &x, 0, 0, marker, n, 1, -1);
    x.a.internal = true;
    return t_append_end(b, &x);
}

// A marker gives an unknown producer an entry. Its coordinator sends it again.
static void mark(struct broker *b)
{
    open_topic(b, 0, "flooded");
    int64_t pid = 1;
    while (!abort_as(b, pid))
        assert_in_range(++pid, 1, FOLLOWED + 1);
    assert_int_equal(pid, FOLLOWED + 1);
    assert_int_equal(abort_as(b, pid), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(abort_as(b, 1), 0);
    fiber_sleep(310 * T_SECOND);
    assert_int_equal(abort_as(b, pid), 0);
}

static void a_new_producers_marker_waits(struct broker *b)
{
    boot(b);
    t_run(b, mark);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_new_producers_marker_waits, 4)

static bool has_snapshot(struct broker *b, int64_t offset)
{
    char path[400];
    struct io_stat st;
    (void)snprintf(path, sizeof(path), "%s/flooded-0/%020lld.snapshot", b->dir, (long long)offset);
    return !fio_stat(path, &st);
}

static void roll(struct broker *b)
{
    enum { WAITING = 1 << 20 }; // bytes of other logs' snapshots
    struct log_config c = t_log_config();
    c.segment_bytes = 100; // one batch
    assert_int_equal(t_open(b, 0, "flooded", 1, &c), 0);
    for (int64_t pid = 1; pid <= 4; pid++) {
        budget.copies += pid == 3 ? WAITING : 0;
        assert_int_equal(send_as(b, 0, pid, 0), 0);
        fiber_sleep(T_SECOND);
    }
    assert_int_equal(budget.copies, WAITING);
    assert_true(has_snapshot(b, 1) && !has_snapshot(b, 2) && !has_snapshot(b, 3));
}

static void know_all(struct broker *b)
{
    for (int64_t pid = 1; pid <= 4; pid++)
        assert_int_equal(send_as(b, 0, pid, 5), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    t_verify_all(b, false);
}

static void a_roll_without_its_snapshot_forgets_no_producer(struct broker *b)
{
    boot(b);
    t_run(b, roll);
    t_crash(b, true);
    boot(b);
    t_run(b, know_all);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_roll_without_its_snapshot_forgets_no_producer, 5)

// The batch of a new producer at the log's end. `behind`: the leader's high watermark is above it.
static int replicate(struct broker *b, int topic, int64_t timestamp, bool behind)
{
    uint32_t n;
    const struct t_spec s = {
        .records = 1, .value = 8, .timestamp = timestamp, .pid = t_follower_end(b, topic) + 1};
    uint8_t *batch = t_batch(b, &s, &n);
    return t_replicate(b, topic, batch, n, 5, behind);
}

// Only their timestamps say that these entries are idle. They stay until a new producer needs the room.
static void inherit(struct broker *b)
{
    t_own_replicas(b);
    open_topic(b, 0, "t");
    struct part *p = shard_find(b->s, &b->topics[0].id, 0);
    replica_follow(p, 5);
    for (int i = 0; i < LIMIT; i++)
        assert_int_equal(replicate(b, 0, 1, true), 0);
    fiber_sleep(3 * T_SECOND);
    assert_int_equal(budget.used, LIMIT);
    producer_budget_announce(&budget); // by another shard
    fiber_sleep(2 * T_SECOND);
    assert_in_range(budget.used, LIMIT / 2, LIMIT * 3 / 4);
    while (budget.used < LIMIT) // That demand is met.
        assert_int_equal(replicate(b, 0, 1, true), 0);
    fiber_sleep(3 * T_SECOND);
    assert_int_equal(budget.used, LIMIT);
}

static void follow(struct broker *b)
{
    t_own_replicas(b);
    open_topic(b, 0, "flooded");
    open_topic(b, 1, "__consumer_offsets");
    for (int topic = 0; topic < 2; topic++)
        replica_follow(shard_find(b->s, &b->topics[topic].id, 0), 5);
    for (int i = 0; i < 5 * LIMIT; i++) // an old backlog does not wait
        assert_int_equal(replicate(b, 0, 1, true), 0);
    assert_true(budget.used <= LIMIT + 1);
    uint32_t taken = 0;
    while (!replicate(b, 0, 1, false))
        assert_in_range(++taken, 1, FOLLOWED);
    assert_in_range(taken, FOLLOWED - 1, FOLLOWED);
    for (int i = 0; i < LIMIT; i++)
        assert_int_equal(replicate(b, 1, 1, false), 0);
    fiber_sleep(280 * T_SECOND);
    assert_int_equal(replicate(b, 0, 1, false), -ENOMEM);
    fiber_sleep(30 * T_SECOND);
    assert_int_equal(replicate(b, 0, 1, false), 0);
}

static void a_follower_waits_and_forgets_nothing_young(struct broker *b)
{
    b->cfg.clustered = b->cfg.journal.clustered = true;
    boot(b);
    t_run(b, follow);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_follower_waits_and_forgets_nothing_young, 3)

static void timestamps_decide_only_when_room_is_needed(struct broker *b)
{
    b->cfg.clustered = b->cfg.journal.clustered = true;
    boot(b);
    t_run(b, inherit);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(timestamps_decide_only_when_room_is_needed, 3)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_SIM_ENTRY(refuses_until_entries_are_idle),
        T_SIM_ENTRY(a_refused_batch_is_not_overtaken),
        T_SIM_ENTRY(returning_producers_have_a_reserve_and_keep_their_order),
        T_SIM_ENTRY(only_entries_in_use_borrow),
        T_SIM_ENTRY(a_new_producers_marker_waits),
        T_SIM_ENTRY(a_roll_without_its_snapshot_forgets_no_producer),
        T_SIM_ENTRY(a_follower_waits_and_forgets_nothing_young),
        T_SIM_ENTRY(timestamps_decide_only_when_room_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
