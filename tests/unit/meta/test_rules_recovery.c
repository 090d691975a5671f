// The controller's rules after outages and lost disks: three brokers and a partition on 1, 2, 3.
#include "tests/unit/meta/rules_rig.h"

static struct log_position logs[4]; // by broker; not known: it does not respond
static enum log_measure best_measure[4];

static void report(int32_t index, struct log_report *r)
{
    for (enum log_measure by = best_measure[r->broker]; by < LOG_MEASURES; by++)
        r->by[by] = logs[r->broker];
    r->by[BY_SIZE].epoch = -1;
}

// The first ten records of every log are of epoch 0. Broker 1 knows that all of its own are committed.
static void report_with_epochs(int32_t index, struct log_report *r)
{
    report(index, r);
    r->high_watermark = r->broker == 1 ? logs[1].end : 0;
    r->epochs[r->epochs_n++] = logs[r->broker];
    if (logs[r->broker].epoch > 0)
        r->epochs[r->epochs_n++] = (struct log_position){true, 0, 10};
}

static void set_log(int32_t id, int32_t epoch, int64_t end)
{
    logs[id] = (struct log_position){true, epoch, end};
}

static void begin(bool elr, const char *min_isr)
{
    cluster_begin(MV_LATEST, elr);
    for (int32_t id = 1; id <= 3; id++) {
        join(id, NULL);
        set_log(id, 0, 10);
        best_measure[id] = BY_LAST_EPOCH;
    }
    add_partition(LIST(1, 2, 3));
    set_min_isr(min_isr);
    log_of = report;
}

static int end(void **state)
{
    cluster_end();
    return 0;
}

static void tick(void)
{
    DECIDE_WITH_LOGS(rule_leaderless(&d));
    DECIDE(rule_restore_preferred(&d));
}

static void fail_over(void)
{
    sessions_begin(&sessions, image(), 9 * SECOND, now);
}

static void start(int32_t id, bool wiped)
{
    restart(id, !wiped);
    if (wiped)
        set_log(id, -1, 0);
    beat(id, SERVE);
    tick();
}

// ---- every order of stops and starts ------------------------------------------------------------------------------------
static const int32_t ORDERS[6][3] = {{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}};

static int64_t epoch_ends[4]; // in the history that all logs share; 0: that epoch has no record

static void report_history(int32_t index, struct log_report *r)
{
    report(index, r);
    for (int32_t epoch = logs[r->broker].epoch; epoch >= 0; epoch--)
        if (epoch_ends[epoch])
            r->epochs[r->epochs_n++] =
                (struct log_position){true, epoch, SL_MIN(epoch_ends[epoch], logs[r->broker].end)};
}

// The leader takes a record. Returns the end of what is acknowledged with acks=all.
static int64_t produce(int64_t acknowledged)
{
    const struct meta_partition *p = part(0);
    int64_t end = p->leader < 0 ? 0 : logs[p->leader].end + 1;
    epoch_ends[p->leader_epoch] = end;
    for (uint32_t i = 0; i < p->isr_n && end; i++)
        set_log(p->isr[i], p->leader_epoch, end);
    return end && p->isr_n >= image()->topics[0]->config->min_insync_replicas ? end : acknowledged;
}

// `at_once`: all are dead before the first is fenced. Else they are stopped one by one, under load.
static void outage(const int32_t *stops, const int32_t *starts, int32_t wiped, bool at_once)
{
    int64_t acknowledged = 10;
    memset(epoch_ends, 0, sizeof(epoch_ends));
    epoch_ends[0] = acknowledged;
    log_of = report_history;
    if (at_once)
        fail_over();
    for (int i = 0; i < 3; i++) {
        DECIDE(rule_fence(&d, stops[i]));
        acknowledged = at_once ? acknowledged : produce(acknowledged);
    }
    for (int i = 0; i < 3; i++) {
        start(starts[i], starts[i] == wiped);
        if (starts[i] == wiped) { // neither makes it whole
            fail_over();
            start(wiped, false);
            for (int k = 0; k < i; k++)
                beat(starts[k], SERVE);
        }
        assert_true(part(0)->leader < 0 || logs[part(0)->leader].end >= acknowledged);
    }
    assert_true(part(0)->leader > 0);
}

static void every_outage(bool elr, const char *min_isr, bool at_once)
{
    for (int i = 0; i < 6 * 6 * 3; i++) {
        begin(elr, min_isr);
        outage(ORDERS[i % 6], ORDERS[i / 6 % 6], 1 + i / 36, at_once);
        assert_true(!part(0)->recovering || !(elr || at_once));
        cluster_end();
    }
}

static void test_one_lost_disk_loses_nothing_with_min_isr_2(void **state)
{
    for (int i = 0; i < 4; i++)
        every_outage(i & 1, "2", i & 2);
}

static void test_nor_with_min_isr_1_if_all_died_at_once(void **state)
{
    every_outage(true, "1", true);
    every_outage(false, "1", true);
}

// Broker 3 may have acknowledged records alone.
static void lose_the_last_in_sync(bool elr, const char *min_isr)
{
    begin(elr, min_isr);
    for (int32_t id = 1; id <= 3; id++)
        beat(id, FENCE);
    for (int32_t id = 3; id >= 1; id--) {
        restart(id, id != 3);
        beat(id, SERVE);
    }
    set_log(3, -1, 0);
    assert_int_equal(part(0)->leader, NO_LEADER);
}

static void test_a_possible_loss_waits_for_the_operator(void **state)
{
    for (int elr = 0; elr < 2; elr++) {
        lose_the_last_in_sync(elr, "1");
        set_log(2, 0, 11);
        tick();
        assert_int_equal(part(0)->leader, NO_LEADER);
        assert_int_equal(elect(0, true), 0);
        assert_int_equal(part(0)->leader, 2);
        cluster_end();
    }
}

static void test_recovery_without_elr_needs_proof(void **state)
{
    lose_the_last_in_sync(false, "2");
    logs[2].known = false;
    tick();
    set_log(2, -1, 0); // a second lost disk
    tick();
    set_log(2, 0, 11);
    best_measure[1] = BY_SIZE;
    tick();
    assert_int_equal(part(0)->leader, NO_LEADER);
    best_measure[1] = BY_TIMESTAMP_EPOCH; // its last record may be of any later epoch
    tick();
    assert_int_equal(part(0)->leader, NO_LEADER);
    best_measure[1] = BY_LAST_EPOCH;
    tick();
    assert_true(part(0)->leader == 2 && part(0)->recovering);
}

static void diverge(void)
{
    log_of = report_with_epochs;
    set_log(1, 0, 20);
    set_log(2, 1, 11);
    tick();
    assert_true(part(0)->leader == NO_LEADER && part(0)->leader_epoch == 3);
}

static void test_the_operator_chooses_among_diverged_logs(void **state)
{
    static const char *const WITHOUT_EFFECT[] = {"1:3:2", "0:2:2", "0:4:2", "0:3:7"};
    for (int elr = 0; elr < 2; elr++) {
        lose_the_last_in_sync(elr, elr ? "1" : "2");
        diverge();
        for (size_t i = 0; i < SL_ARRAY_LEN(WITHOUT_EFFECT); i++) {
            configure("sluice.unclean.leader", WITHOUT_EFFECT[i]);
            tick();
            assert_int_equal(part(0)->leader, NO_LEADER);
        }
        configure("sluice.unclean.leader", "0:3:2");
        tick();
        assert_true(part(0)->leader == 2 && part(0)->recovering);
        cluster_end();
    }
}

static void test_diverged_logs_wait_after_all_have_reported_a_loss(void **state)
{
    begin(true, "2");
    for (int32_t id = 1; id <= 3; id++)
        assert_int_equal(assign(0, id, dir_of(id, 0)), 0);
    for (int32_t id = 1; id <= 3; id++)
        assert_int_equal(assign(0, id, sl_uuid_make(0, DIR_LOST)), 0);
    for (int32_t id = 1; id <= 3; id++)
        assert_int_equal(assign(0, id, dir_of(id, 0)), 0);
    diverge();
    set_log(1, 0, 10);
    tick();
    assert_int_equal(part(0)->leader, 2);
}

static void test_a_silent_broker_leads_alone_after_its_heartbeat(void **state)
{
    begin(true, "1");
    beat(1, FENCE);
    session_of(&sessions, 3)->silent = true;
    beat(2, FENCE);
    assert_int_equal(part(0)->leader, NO_LEADER);
    assert_ids(part(0), elr, 2, 3);
    beat(3, SERVE);
    assert_true(part(0)->leader == 3 && !part(0)->elr_n && !part(0)->recovering);
}

// After a slow commit, queued requests are decided before the sessions are checked again.
static void test_silence_counts_at_each_decision(void **state)
{
    begin(true, "1");
    beat(1, FENCE);
    now += 5 * SECOND;
    beat(2, FENCE);
    assert_int_equal(part(0)->leader, NO_LEADER);
    assert_ids(part(0), elr, 2, 3);
}

// ---- unclean elections --------------------------------------------------------------------------------------------------
#define ELECTS(winner, ...)                                                                                  \
    for (int forced = 0; forced < 2; forced++) {                                                             \
        lose_the_last_in_sync(true, "1");                                                                    \
        __VA_ARGS__;                                                                                         \
        if (forced)                                                                                          \
            assert_int_equal(elect(0, true), 0);                                                             \
        configure("unclean.leader.election.enable", "true");                                                 \
        tick();                                                                                              \
        assert_int_equal(part(0)->leader, winner);                                                           \
        cluster_end();                                                                                       \
    }

static void test_the_most_complete_replica_wins(void **state)
{
    ELECTS(1, (void)0);
    ELECTS(2, set_log(2, 0, 11));
    ELECTS(2, set_log(1, 0, 99), set_log(2, 1, 11)); // the longer one has diverged
    ELECTS(1, diverge());                            // unless it is known to be committed
    ELECTS(2, set_log(2, -1, 500));                  // all its records have expired
    ELECTS(3, set_log(3, 2, 12));                    // it lost only the tail of its log
    ELECTS(1, set_log(3, 0, 10));                    // equal, but it is known to have lost records
    ELECTS(2, set_log(1, 1, 9), set_log(2, 0, 11), best_measure[2] = BY_SIZE); // only sizes can be compared
}

static void test_replicas_that_do_not_respond(void **state)
{
    ELECTS(2, logs[1].known = false);
    ELECTS(2, logs[1].known = logs[2].known = false); // rather than the empty one; 2 registered before 1
    ELECTS(2, logs[1].known = logs[2].known = false,
           set_log(3, 0, 2)); // or one that is known to have lost records
    ELECTS(2, log_of = NULL, fail_over());
}

static void test_reports_of_an_earlier_run_do_not_count(void **state)
{
    struct log_queries queries;
    lose_the_last_in_sync(true, "1");
    configure("unclean.leader.election.enable", "true");
    DECIDE(rule_leaderless(&d), log_queries_init(&queries, &d));
    for (int32_t id = 1; id <= 3; id++)
        report(0, log_queries_report(&queries, KP_STR_LIT("t"), 0, id));
    restart(1, false);
    beat(1, SERVE);
    DECIDE(d.logs = &queries, rule_leaderless(&d), assert_true(d.wanted != NULL));
    assert_int_equal(part(0)->leader, NO_LEADER);
    log_queries_free(&queries);
}

static void test_an_empty_replica_waits_one_session_for_the_others(void **state)
{
    begin(true, "1");
    for (int32_t id = 1; id <= 3; id++)
        beat(id, FENCE);
    configure("unclean.leader.election.enable", "true");
    start(1, true);
    now += 8 * SECOND;
    tick();
    assert_int_equal(part(0)->leader, NO_LEADER);
    now += SECOND;
    tick();
    assert_int_equal(part(0)->leader, 1);
}

// ---- the last leader of a cluster that was stopped ----------------------------------------------------------------------
// No controller has heard of the stop of broker 3. Its next run asks to be fenced 3 s into the session, when the others serve.
static void restart_last_leader(const char *unclean)
{
    begin(true, "2");
    configure("unclean.leader.election.enable", unclean);
    beat(1, FENCE);
    beat(2, FENCE);
    fail_over();
    beat(1, SERVE);
    beat(2, SERVE);
    now += 3 * SECOND;
    beat(3, FENCE);
    tick();
    assert_int_equal(part(0)->leader, NO_LEADER);
    assert_ids(part(0), elr, 2, 3);
}

static void test_the_last_leader_is_awaited_and_elected(void **state)
{
    for (int i = 0; i < 2; i++) {
        restart_last_leader(i ? "true" : "false");
        assert_int_equal(enrol(registration(3, broker(3)->epoch)), 0);
        tick();
        beat(3, SERVE);
        assert_int_equal(part(0)->leader, 3);
        beat(3, FENCE); // it is not silent now
        assert_int_equal(part(0)->leader, 2);
        cluster_end();
    }
}

static void test_a_new_controller_awaits_its_own_broker(void **state)
{
    begin(true, "2");
    for (int32_t id = 1; id <= 3; id++)
        beat(id, FENCE);
    m->image->pub.node_id = 3;
    fail_over();
    beat(2, SERVE);
    assert_int_equal(part(0)->leader, NO_LEADER);
    beat(3, SERVE);
    assert_int_equal(part(0)->leader, 3);
}

static void test_but_only_until_its_old_session_ends(void **state)
{
    restart_last_leader("false");
    uint64_t session_ends = now + 6 * SECOND;
    now = session_ends - 1;
    beat(3, FENCE);
    DECIDE(rule_leaderless(&d), assert_int_equal(d.elects_at, session_ends));
    assert_int_equal(part(0)->leader, NO_LEADER);
    now = session_ends;
    tick();
    assert_int_equal(part(0)->leader, 2);
}

static void test_nor_after_a_loss_or_against_the_operator(void **state)
{
    restart_last_leader("false");
    assert_int_equal(elect(0, true), 0);
    assert_int_equal(part(0)->leader, 2);
    cluster_end();
    restart_last_leader("false");
    now += 6 * SECOND - 1;
    session_of(&sessions, 3)->deadline = 0;
    assert_int_equal(enrol(registration(3, -1)), 0);
    assert_int_equal(part(0)->leader, 2);
}

// ---- preferred leaders --------------------------------------------------------------------------------------------------
static void cold_start(uint64_t interval)
{
    begin(true, "2");
    sessions.balance_interval = interval;
    for (int32_t id = 1; id <= 3; id++)
        beat(id, FENCE);
    for (int32_t id = 3; id >= 1; id--)
        start(id, false);
    assert_int_equal(part(0)->leader, 3);
    assert_int_equal(propose(0, LIST(3, 2, 1)), 0);
    tick();
}

static void test_preferred_leaders_return_once_after_an_outage(void **state)
{
    cold_start(0);
    assert_int_equal(part(0)->leader, 3);
    cluster_end();
    cold_start(300 * SECOND);
    assert_int_equal(part(0)->leader, 1);
    start(1, false);
    assert_int_equal(propose(0, LIST(1, 2, 3)), 0);
    tick();
    assert_int_equal(part(0)->leader, 2);
}

// It leaves the ISR while its broker serves, and is back at once.
static void stumble(int32_t id)
{
    struct change c;
    DECIDE(change_begin(&c, &d, image()->topics[0], 0), c.isr = ids_without(&d, c.isr, LIST(id)),
           change_settle(&c), change_record(&c));
    assert_int_equal(propose(0, LIST(1, 2, 3)), 0);
}

static uint64_t seconds_until_preferred(void)
{
    uint64_t since = now;
    for (;; now += 10 * SECOND) {
        DECIDE(rule_balance(&d));
        if (part(0)->leader == 1)
            return (now - since) / SECOND;
    }
}

static void test_a_broker_that_keeps_handing_over_waits_longer(void **state)
{
    static const uint64_t WAITS[] = {300, 600, 1200, 2400, 4800, 4800};
    cold_start(300 * SECOND);
    for (size_t i = 0; i < SL_ARRAY_LEN(WAITS); i++) {
        stumble(1);
        assert_int_equal(seconds_until_preferred(), WAITS[i]);
    }
    now += 601 * SECOND;
    stumble(1);
    assert_int_equal(elect(0, false), 0); // an operator is not refused
    stumble(1);
    assert_int_equal(seconds_until_preferred(), 300);
}

static void test_a_follower_is_forgiven_its_lapses(void **state)
{
    cold_start(300 * SECOND);
    for (uint64_t lapses = 1; lapses <= 2; lapses++, now += 1000 * SECOND) {
        start(1, false);
        assert_int_equal(propose(0, LIST(1, 2, 3)), 0);
        for (uint64_t i = 0; i < lapses; i++) {
            now += 30 * SECOND;
            stumble(1);
        }
        assert_int_equal(seconds_until_preferred(), 0);
    }
}

// ---- enabling the ELR ---------------------------------------------------------------------------------------------------
static void set_broker_min_isr(const char *broker, const char *value)
{
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_BROKER,
                                          .resource_name = kp_str_of(broker),
                                          .name = KP_STR_LIT("min.insync.replicas"),
                                          .value = kp_str_of(value)});
}

// The first reassignment adds broker 3, and the second one takes it away again.
static void test_the_only_replica_returns_after_two_reassignments(void **state)
{
    begin(true, "1");
    add_partition(LIST(1));
    set_log(2, -1, 0);
    set_log(3, -1, 0);
    DECIDE(rule_fence(&d, 1));
    restart(1, false);
    assert_true(part(1)->leader < 0 && !part(1)->isr_n && !part(1)->elr_n);
    assert_int_equal(reassign(1, LIST(2, 3)), 0);
    assert_int_equal(reassign(1, LIST(2)), 0);
    beat(1, SERVE);
    tick();
    assert_int_equal(part(1)->leader, 1);
    assert_int_equal(propose(1, LIST(1, 2)), KERR_NEW_LEADER_ELECTED);
    assert_ids(part(1), replicas, 2);
}

static void test_elr_is_enabled_only_where_nobody_decided_against_it(void **state)
{
    struct recs snapshot;
    begin(false, "2");
    assert_false(features_elr_is_due(m));
    recs_init(&snapshot);
    snapshot_records(m, &snapshot);
    state_clear(m);
    apply(&snapshot);
    recs_free(&snapshot);
    assert_false(features_elr_is_due(m));
    m->elr_declined = false; // as in the log of a standalone broker, which does not name the feature
    assert_false(features_elr_is_due(m)); // nor does that of a Kafka cluster that was upgraded without it
    put_record(REC_FEATURE_LEVEL, 0,
               &(struct kp_feature_level_record){KP_STR_LIT("metadata.version"), MV_INITIAL});
    assert_false(features_elr_is_due(m)); // whatever its level
    m->was_standalone = true;
    assert_true(features_elr_is_due(m));
    m->has_bootstrap = true;
    assert_false(features_elr_is_due(m));
    m->has_bootstrap = false;
    set_broker_min_isr("2", "3");
    assert_false(features_elr_is_due(m));
    set_broker_min_isr("2", NULL);
    assert_true(features_elr_is_due(m));
    struct kp_broker_registration_request old = registration(4, -1);
    old.features_n = 1;
    assert_int_equal(enrol(old), 0);
    assert_false(features_elr_is_due(m));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_lost_disk_loses_nothing_with_min_isr_2),
        cmocka_unit_test(test_nor_with_min_isr_1_if_all_died_at_once),
        cmocka_unit_test(test_a_possible_loss_waits_for_the_operator),
        cmocka_unit_test_teardown(test_recovery_without_elr_needs_proof, end),
        cmocka_unit_test(test_the_operator_chooses_among_diverged_logs),
        cmocka_unit_test_teardown(test_diverged_logs_wait_after_all_have_reported_a_loss, end),
        cmocka_unit_test_teardown(test_silence_counts_at_each_decision, end),
        cmocka_unit_test_teardown(test_a_silent_broker_leads_alone_after_its_heartbeat, end),
        cmocka_unit_test(test_the_most_complete_replica_wins),
        cmocka_unit_test(test_replicas_that_do_not_respond),
        cmocka_unit_test_teardown(test_reports_of_an_earlier_run_do_not_count, end),
        cmocka_unit_test_teardown(test_an_empty_replica_waits_one_session_for_the_others, end),
        cmocka_unit_test(test_the_last_leader_is_awaited_and_elected),
        cmocka_unit_test_teardown(test_a_new_controller_awaits_its_own_broker, end),
        cmocka_unit_test_teardown(test_but_only_until_its_old_session_ends, end),
        cmocka_unit_test_teardown(test_nor_after_a_loss_or_against_the_operator, end),
        cmocka_unit_test_teardown(test_preferred_leaders_return_once_after_an_outage, end),
        cmocka_unit_test_teardown(test_a_broker_that_keeps_handing_over_waits_longer, end),
        cmocka_unit_test_teardown(test_a_follower_is_forgiven_its_lapses, end),
        cmocka_unit_test_teardown(test_the_only_replica_returns_after_two_reassignments, end),
        cmocka_unit_test_teardown(test_elr_is_enabled_only_where_nobody_decided_against_it, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
