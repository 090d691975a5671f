// When the controller replaces a leader that has not handed over.
#include "tests/unit/meta/rules_rig.h"

#include "engine/meta/replica_needs.h"

// Broker 1 leads, and broker 2 is preferred.
static void begin(int16_t version)
{
    cluster_begin(MV_LATEST, true);
    for (int32_t id = 1; id <= 3; id++) {
        struct kp_broker_registration_request q = registration(id, -1);
        struct kp_broker_registration_request_feature features[] = {
            q.features[0],
            q.features[1],
            {.name = KP_STR_LIT(META_FEATURE_HAND_OVER), .max_supported_version = version}};
        q.features = features;
        q.features_n = SL_ARRAY_LEN(features);
        assert_int_equal(enrol(q), 0);
        beat(id, SERVE);
    }
    add_partition(LIST(1, 2, 3));
    assert_int_equal(reassign(0, LIST(2, 1, 3)), 0);
}

enum { REPORTS = 1, SUCCESSOR_DEAD = 2, BEHIND = 4 };
static int32_t leader_after(int seconds, unsigned how)
{
    struct kp_alter_partition_request report = {
        .broker_id = 1, .broker_epoch = broker(1)->epoch, .hands_over = true};
    struct kp_alter_partition_response out;
    for (; seconds; seconds--, now += SECOND) {
        for (int32_t id = 1; id <= 3; id += how & SUCCESSOR_DEAD ? 2 : 1)
            beat(id, SERVE);
        struct kp_broker_heartbeat_request late = heartbeat(1);
        late.current_metadata_offset = broker(1)->registered_at;
        if (how & BEHIND)
            send_beat(late);
        if (how & REPORTS)
            assert_int_equal(ask(KEY_ALTER_PARTITION, &report, &out), 0);
        DECIDE(rule_watch_hand_overs(&d));
    }
    return part(0)->leader;
}

static int16_t force(void)
{
    struct kp_elect_leaders_request q = {.topic_partitions_n = -1, .force = true};
    struct kp_elect_leaders_response out;
    assert_int_equal(ask(KEY_ELECT_LEADERS, &q, &out), 0);
    return out.replica_election_results->partition_result->error_code;
}

static void a_queued_partition_is_not_silent(void **state)
{
    begin(META_HAND_OVER_REPORTS);
    assert_int_equal(elect(0, false), KERR_REQUEST_TIMED_OUT);
    assert_int_equal(leader_after(25, REPORTS), 1);
    int32_t epoch = part(0)->partition_epoch;
    assert_int_equal(leader_after(9, 0), 1);
    assert_int_equal(part(0)->partition_epoch, epoch + 1); // it was asked again
    assert_int_equal(leader_after(1, 0), 2);
    assert_null(sessions.asked);
    cluster_end();
}

static void queued_metadata_is_not_silence(void **state)
{
    begin(META_HAND_OVER_REPORTS);
    assert_int_equal(reassign(0, LIST(2, 3)), 0);
    assert_int_equal(leader_after(100, BEHIND), 1);
    assert_int_equal(leader_after(3, 0), 1);
    assert_int_equal(leader_after(1, 0), 2);
    cluster_end();
}

static void an_automatic_election_never_goes_ahead(void **state)
{
    begin(META_HAND_OVER_REPORTS);
    DECIDE(rule_balance(&d));
    assert_int_equal(leader_after(100, 0), 1);
    assert_int_equal(part(0)->hand_over, META_HAND_OVER_ELECTION);
    cluster_end();
}

static void a_move_goes_ahead_to_a_live_successor(void **state)
{
    begin(META_HAND_OVER_REPORTS);
    assert_int_equal(reassign(0, LIST(2, 3)), 0);
    sessions_begin(&sessions, image(), 9 * SECOND, now); // a new controller
    assert_int_equal(leader_after(20, SUCCESSOR_DEAD), 1);
    assert_int_equal(leader_after(1, 0), 2);
    assert_ids(part(0), replicas, 2, 3);
    cluster_end();
}

static void force_ends_a_move_that_waits(void **state)
{
    begin(META_HAND_OVER_REPORTS);
    assert_int_equal(reassign(0, LIST(2, 3)), 0);
    assert_int_equal(elect(0, false), KERR_REQUEST_TIMED_OUT);
    assert_int_equal(leader_after(100, REPORTS), 1);
    assert_int_equal(force(), 0);
    assert_ids(part(0), replicas, 2, 3);
    cluster_end();
}

static void force_elects_only_from_the_isr(void **state)
{
    begin(META_HAND_OVER_REPORTS);
    configure("unclean.leader.election.enable", "true");
    assert_int_equal(propose(0, LIST(1, 3)), 0);
    assert_int_equal(force(), KERR_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(part(0)->leader, 1);
    cluster_end();
}

// Of two followers that lag, an earlier release names either.
static void force_avoids_only_the_furthest(void **state)
{
    for (int version = META_HAND_OVER_REPORTS; version <= META_HAND_OVER_FURTHEST; version++) {
        begin((int16_t)version);
        assert_int_equal(reassign(0, LIST(2, 3)), 0);
        struct kp_alter_partition_request_postponement lags = {.topic_id = image()->topics[0]->id,
                                                               .follower = 2};
        struct kp_alter_partition_request report = {.broker_id = 1,
                                                    .broker_epoch = broker(1)->epoch,
                                                    .hands_over = true,
                                                    .postponed = &lags,
                                                    .postponed_n = 1};
        struct kp_alter_partition_response out;
        assert_int_equal(ask(KEY_ALTER_PARTITION, &report, &out), 0);
        assert_int_equal(force(), 0);
        assert_int_equal(part(0)->leader, version == META_HAND_OVER_FURTHEST ? 3 : 2);
        cluster_end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_queued_partition_is_not_silent),
                                       cmocka_unit_test(queued_metadata_is_not_silence),
                                       cmocka_unit_test(an_automatic_election_never_goes_ahead),
                                       cmocka_unit_test(a_move_goes_ahead_to_a_live_successor),
                                       cmocka_unit_test(force_ends_a_move_that_waits),
                                       cmocka_unit_test(force_avoids_only_the_furthest),
                                       cmocka_unit_test(force_elects_only_from_the_isr)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
