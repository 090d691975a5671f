// A leader and its slow replicas: docs/internals/slow-nodes.md.
#include "tests/rig/shard.h"

#include "tests/unit/shard/three_replicas.h"

// Broker 2 copies a new record at once, and so does 3 if it is fast.
static void write_and_copy(struct broker *b, bool three)
{
    int64_t end = ends_of(b).appended_end;
    struct t_append x;
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 10, .timestamp = 1}, &n);
    t_append_start(b, &x, 0, 0, batch, n, 1, 1);
    assert_int_equal(t_append_end(b, &x), 0);
    for (int32_t id = 2; id <= 2 + three; id++) {
        report(b, id, end);
        report(b, id, end + 1);
    }
}

static void lead_with_history(struct broker *b)
{
    owner.lag_ns = 60 * T_SECOND;
    role.removes_slow = peers[0].syncs = peers[1].syncs = true;
    role.min_in_sync = 2;
    in_sync(b, true, true);
    for (int i = 0; i < 100; i++)
        write_and_copy(b, true);
}

static int proposal_after_stall(struct broker *b)
{
    write_and_copy(b, false);
    fiber_sleep(350ull * MS);
    return proposal(b);
}

static bool all_is_committed(struct broker *b)
{
    return ends_of(b).high_watermark == ends_of(b).appended_end;
}

static void an_outlier_leaves_and_returns(struct broker *b)
{
    struct slow_brokers slow = {0};
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    assert_false(all_is_committed(b));
    assert_int_equal(leader_disk_remedy(part_of(b)), REMEDY_NONE);
    in_sync(b, true, false);
    assert_true(all_is_committed(b) && leader_add_slow_brokers(part_of(b), &slow));
    assert_true(slow.n == 1 && slow.v->id == 3 && slow.v->behind == 1);
    assert_int_equal(metric_get(b->metrics, METRIC_SLOW_REMOVALS), 1);
    write_and_copy(b, true);
    write_and_copy(b, false);
    assert_true(all_is_committed(b) && !proposal(b));
    write_and_copy(b, true);
    fiber_sleep(2 * T_SECOND);
    write_and_copy(b, true);
    assert_int_equal(proposal(b), 123);
    in_sync(b, true, true);
    assert_false(leader_add_slow_brokers(part_of(b), &slow));
}

static void enough_replicas_remain(struct broker *b)
{
    for (int rule = 0; rule <= 7; rule++) {
        peers[1].broker_epoch++;
        in_sync(b, true, true);
        peers[1].broker_epoch--;
        lead_with_history(b);
        role.removes_slow = rule != 0;
        role.min_in_sync = rule == 1 ? 1 : rule == 2 ? 3 : 2;
        peers[0].rack = rule == 3 ? role.rack : 2;
        peers[0].syncs = rule != 4;
        peers[0].eligible = rule != 5;
        role.peers_n = rule == 6 ? 4 : 2; // two of five are no majority
        in_sync(b, rule != 5, true);
        assert_int_equal(proposal_after_stall(b), rule == 7 ? 12 : 0);
    }
}

static void probation_ends_in_an_outage(struct broker *b)
{
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    for (int lack = 0; lack < 3; lack++) { // a second rack, Sluice replica or replica
        peers[0].rack = lack == 0 ? role.rack : 2;
        peers[0].syncs = lack != 1;
        in_sync(b, lack != 2, false);
        report(b, 3, ends_of(b).appended_end);
        assert_int_equal(proposal(b), lack == 2 ? 13 : 123);
    }
}

// A killed broker keeps its epoch.
static void a_new_process_has_no_probation(struct broker *b)
{
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    for (int alive = 0; alive < 2; alive++) {
        peers[1].alive = peers[1].eligible = alive;
        in_sync(b, true, false);
    }
    report(b, 3, ends_of(b).appended_end);
    assert_int_equal(proposal(b), 123);
}

// It is sent records after it was fenced, and never reports them. Another storage thread has called it slow by then.
static void a_clean_stop_is_not_slowness(struct broker *b)
{
    static struct health health;
    health_init(&health, reactor_get_group(b->r), 9000);
    shard_watch_disk(b->s, &health);
    lead_with_history(b);
    peers[1].alive = peers[1].eligible = false;
    in_sync(b, true, false);
    int64_t end = ends_of(b).appended_end;
    write_and_copy(b, false);
    assert_true(report(b, 3, end) > 0);
    for (int i = 0; i < 50; i++, fiber_sleep(100ull * MS))
        write_and_copy(b, false);
    for (size_t i = 0; i < SL_ARRAY_LEN(health.slow_until); i++)
        assert_int_equal(health.slow_until[i], 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(health.slow_until); i++)
        health.slow_until[i] = reactor_now(b->r) + 20 * T_SECOND;
    peers[1].alive = peers[1].eligible = true;
    in_sync(b, true, false);
    report(b, 3, ends_of(b).appended_end);
    in_sync(b, true, true);
    write_and_copy(b, false);
    fiber_sleep(60ull * MS);
    report(b, 3, ends_of(b).appended_end);
    write_and_copy(b, true);
    fiber_sleep(100ull * MS);
    assert_int_equal(proposal(b), 0);
}

// This thread has no history of it, and no fetch for long: its partition is parked, or a fetch waits. Another thread has called it slow.
// The last case follows a long wait, which is remembered.
static void a_suspect_that_fetches_is_not_silent(struct broker *b)
{
    static const struct {
        uint64_t own_wait_ms, fetched_ms_ago;
        int32_t wait_ms; // of that fetch
        int proposed;
    } CASES[] = {{500, 0, 500, 0},     {500, 1500, 500, 0},  {500, 2000, 500, 12}, {100, 2000, 100, 12},
                 {5000, 9000, 500, 0}, {500, 2000, 5000, 0}, {500, 9000, 500, 0}};
    static struct health health;
    health_init(&health, reactor_get_group(b->r), 9000);
    shard_watch_disk(b->s, &health);
    owner.lag_ns = 60 * T_SECOND;
    role.removes_slow = peers[0].syncs = peers[1].syncs = true;
    role.min_in_sync = 2;
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        peers[1].broker_epoch++; // this forgets the last verdict
        in_sync(b, true, true);
        peers[1].broker_epoch--;
        in_sync(b, true, true);
        report(b, 3, ends_of(b).appended_end);
        fiber_sleep(10 * T_SECOND);
        owner.fetch_wait_ns = CASES[i].own_wait_ms * MS;
        health_note_fetch(&health, 3, CASES[i].wait_ms, reactor_now(b->r) - CASES[i].fetched_ms_ago * MS);
        for (size_t k = SHARD_DIRS_MAX; k < SL_ARRAY_LEN(health.slow_until); k++)
            health.slow_until[k] = reactor_now(b->r) + 5 * T_SECOND;
        assert_int_equal(proposal_after_stall(b), CASES[i].proposed);
    }
}

static void probation_ends_when_a_member_fails(struct broker *b)
{
    struct t_append x;
    for (int stops = 0; stops < 2; stops++) {
        lead_with_history(b);
        assert_int_equal(proposal_after_stall(b), 12);
        fiber_sleep(8 * T_SECOND);
        in_sync(b, true, false);
        for (int i = 0; i < 60; i++, fiber_sleep(100ull * MS))
            write_and_copy(b, true);
        assert_int_equal(proposal(b), 0);
        owner.handing_over = stops;
        if (!stops) { // broker 2 does not fetch this one
            start(b, &x, 1);
            assert_int_equal(t_append_end(b, &x), 0);
        }
        report(b, 3, ends_of(b).appended_end);
        fiber_sleep(350ull * MS);
        assert_int_equal(proposal(b), 123);
        in_sync(b, true, true);
        fiber_sleep(100ull * MS);
        assert_int_equal(proposal(b), stops ? 0 : 13);
        report(b, 2, ends_of(b).appended_end);
        fiber_sleep(10 * T_SECOND);
    }
}

static void own_disk_is_compared_with_disks(struct broker *b)
{
    for (int syncs = 0; syncs < 2; syncs++) {
        struct t_append x;
        lead_with_history(b);
        peers[0].syncs = peers[1].syncs = syncs;
        in_sync(b, true, true);
        sim_world_faults(b->w)->writes_wait_until = sim_now_ns(b->w) + 2 * T_SECOND;
        start(b, &x, 1);
        report(b, 2, ends_of(b).appended_end);
        report(b, 3, ends_of(b).appended_end);
        assert_int_equal(t_append_end(b, &x), 0);
        assert_int_equal(replica_reports_slow_disk(b->s), syncs);
        assert_int_equal(leader_disk_remedy(part_of(b)), syncs ? REMEDY_ALERT_QUORUM : REMEDY_NONE);
    }
}

static void a_backlog_is_not_slowness(struct broker *b)
{
    lead_with_history(b);
    for (int64_t at = ends_of(b).appended_end, last = at + 200; at < last; at++) {
        write_and_copy(b, false);
        write_and_copy(b, false);
        report(b, 3, at);
        fiber_sleep(5ull * MS);
    }
    assert_int_equal(proposal(b), 0);
}

static void own_pauses_do_not_count(struct broker *b)
{
    lead_with_history(b);
    write_and_copy(b, false);
    sim_process_pause(b->p, T_SECOND);
    fiber_sleep(T_SECOND + 100ull * MS);
    assert_int_equal(proposal(b), 0);
    role.leader_epoch++;
    in_sync(b, true, true);
    assert_int_equal(proposal_after_stall(b), 0);
    fiber_sleep(3 * T_SECOND);
    assert_int_equal(proposal(b), 12);
}

// A new epoch has had no write, and shares the account with the last.
static void idle_partitions_shrink_when_written(struct broker *b)
{
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    role.leader_epoch++;
    in_sync(b, true, true);
    fiber_sleep(T_SECOND);
    assert_int_equal(proposal(b), 0);
    write_and_copy(b, false);
    fiber_sleep(55ull * MS);
    assert_int_equal(proposal(b), 12);
}

static void an_outsider_is_awaited_briefly(struct broker *b)
{
    lead_with_history(b);
    in_sync(b, true, false);
    int64_t end = ends_of(b).appended_end;
    report(b, 3, end - 1);
    write_and_copy(b, false);
    report(b, 3, end); // it keeps up, but is below the high watermark
    write_and_copy(b, false);
    assert_false(all_is_committed(b));
    fiber_sleep(350ull * MS); // as long as a member
    assert_true(all_is_committed(b) && !proposal(b));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE_LIFE(an_outlier_leaves_and_returns),       ONE_LIFE(enough_replicas_remain),
        ONE_LIFE(probation_ends_in_an_outage),         ONE_LIFE(a_new_process_has_no_probation),
        ONE_LIFE(a_clean_stop_is_not_slowness),        ONE_LIFE(a_suspect_that_fetches_is_not_silent),
        ONE_LIFE(probation_ends_when_a_member_fails),  ONE_LIFE(own_disk_is_compared_with_disks),
        ONE_LIFE(a_backlog_is_not_slowness),           ONE_LIFE(own_pauses_do_not_count),
        ONE_LIFE(idle_partitions_shrink_when_written), ONE_LIFE(an_outsider_is_awaited_briefly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
