// The controller's rules, case by case: four brokers, and a partition on 1, 2, 3 with min.insync.replicas=2.
#include "tests/unit/meta/rules_rig.h"

#include "engine/meta/node/incarnation.h"
#include "engine/meta/replica_needs.h"
#include "engine/meta/successors.h"

static int make(void **state)
{
    cluster_begin(MV_LATEST, true);
    for (int32_t id = 1; id <= 4; id++)
        join(id, NULL);
    add_partition(LIST(1, 2, 3));
    set_min_isr("2");
    return 0;
}

static int end(void **state)
{
    cluster_end();
    return 0;
}

#define REFUSED(error, edit)                                                                                 \
    do {                                                                                                     \
        struct kp_broker_registration_request q = registration(5, -1);                                       \
        edit;                                                                                                \
        assert_int_equal(enrol(q), error);                                                                   \
        assert_null(broker(5));                                                                              \
    } while (0)

static void test_registrations_that_are_refused(void **state)
{
    REFUSED(KERR_INCONSISTENT_CLUSTER_ID, q.cluster_id = KP_STR_LIT("theirs"));
    REFUSED(KERR_UNSUPPORTED_VERSION, q.features_n = 1);
    REFUSED(KERR_UNSUPPORTED_VERSION, q.features[0].max_supported_version = MV_LATEST - 1);
    REFUSED(KERR_INVALID_REGISTRATION, q.features_n = 0);
    REFUSED(KERR_INVALID_REGISTRATION, q.log_dirs_n = 0);
    REFUSED(KERR_INVALID_REGISTRATION, q.log_dirs[1] = q.log_dirs[0]);
    REFUSED(KERR_INVALID_REGISTRATION, q.log_dirs[1] = dir_of(2, 0));
    REFUSED(KERR_INVALID_REGISTRATION, q.log_dirs[1] = sl_uuid_make(0, DIR_LOST));
    REFUSED(KERR_INVALID_REGISTRATION, q.broker_id = -1);
    REFUSED(KERR_BROKER_ID_NOT_REGISTERED, q.is_migrating_zk_broker = true);
}

static void test_incarnations(void **state)
{
    struct kp_broker_heartbeat_request old = heartbeat(1);
    struct kp_broker_heartbeat_response out;
    struct kp_broker_registration_request same = registration(1, -1);
    same.incarnation_id = broker(1)->incarnation;
    assert_int_equal(enrol(same), 0);
    assert_true(broker(1)->epoch == old.broker_epoch && !broker(1)->fenced);
    assert_int_equal(enrol(registration(1, old.broker_epoch)), KERR_DUPLICATE_BROKER_REGISTRATION); // a clone
    beat(1, FENCE);
    assert_int_equal(enrol(registration(1, -1)), KERR_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(enrol(registration(1, old.broker_epoch)), 0);
    assert_int_equal(broker(1)->epoch, m->next_offset - 1);
    assert_int_equal(ask(KEY_BROKER_HEARTBEAT, &old, &out), KERR_STALE_BROKER_EPOCH);
    old.broker_epoch = broker(1)->epoch;
    assert_true(send_beat(old).is_fenced); // it has not read its own registration
    assert_false(send_beat(heartbeat(1)).is_fenced);
}

static void test_sessions(void **state)
{
    for (int i = 0; i < 17; i++) {
        now += i == 8 ? 60 * SECOND : SECOND / 2; // the controller stands still once
        assert_int_equal(sessions_expired(&sessions, image(), now), -1);
    }
    beat(1, SERVE);
    beat(2, SERVE);
    beat(4, SERVE);
    assert_int_equal(sessions_expired(&sessions, image(), now + SECOND * 3 / 4), -1);
    assert_int_equal(sessions_expired(&sessions, image(), now + SECOND * 3 / 2), 3);
}

static void test_controlled_shutdown_waits_for_the_others(void **state)
{
    assert_true(beat(4, SHUT_DOWN)); // it leads nothing
    assert_false(beat(1, SHUT_DOWN));
    assert_int_equal(part(0)->leader, 2);
    assert_int_equal(propose(0, LIST(2, 3, 1)), KERR_INELIGIBLE_REPLICA);
    beat(2, SERVE);
    assert_false(beat(1, SHUT_DOWN));
    beat(3, SERVE);
    assert_true(beat(1, SHUT_DOWN));
    assert_int_equal(enrol(registration(1, -1)), 0);
    assert_false(broker(1)->shutting_down);
}

#define PROPOSED(error, sender, edit)                                                                        \
    do {                                                                                                     \
        struct kp_alter_partition_request_partition_data p = proposal(0, LIST(1, 2));                        \
        edit;                                                                                                \
        assert_int_equal(propose_as(sender, &p, 1), error);                                                  \
        assert_ids(part(0), isr, 1, 2, 3);                                                                   \
    } while (0)

static void test_proposals(void **state)
{
    PROPOSED(KERR_UNKNOWN_TOPIC_OR_PARTITION, 1, p.partition_index = 1);
    PROPOSED(KERR_NOT_CONTROLLER, 1, p.leader_epoch++);
    PROPOSED(KERR_NOT_CONTROLLER, 1, p.partition_epoch++);
    PROPOSED(KERR_FENCED_LEADER_EPOCH, 1, p.leader_epoch--);
    PROPOSED(KERR_INVALID_UPDATE_VERSION, 1, p.partition_epoch--);
    PROPOSED(KERR_INVALID_REQUEST, 2, (void)0);
    PROPOSED(KERR_INVALID_REQUEST, 4, p = proposal(0, LIST(1, 2, 3)));
    PROPOSED(KERR_INVALID_REQUEST, 1, p.leader_recovery_state = 1);
    PROPOSED(KERR_INVALID_REQUEST, 1, p = proposal(0, LIST(2)));
    PROPOSED(KERR_INVALID_REQUEST, 1, p = proposal(0, LIST(1, 4)));
    PROPOSED(KERR_INVALID_REQUEST, 1, p = proposal(0, LIST(1, 1)));
    PROPOSED(KERR_INELIGIBLE_REPLICA, 1, p.new_isr_with_epochs[1].broker_epoch--);
    struct kp_alter_partition_request_partition_data twice[] = {proposal(0, LIST(1, 2)),
                                                                proposal(0, LIST(1, 3))};
    assert_int_equal(propose_as(1, twice, 2), KERR_INVALID_UPDATE_VERSION);
    assert_ids(part(0), isr, 1, 2);
    assert_int_equal(part(0)->leader_epoch, 0);
}

static int16_t resign_as(int32_t sender, struct kp_alter_partition_request_partition_data p)
{
    return propose_as(sender, &p, 1);
}

static void test_resignations(void **state)
{
    struct kp_alter_partition_request_partition_data late = proposal(0, LIST(2, 3));
    assert_int_equal(resign_as(2, proposal(0, LIST(1, 3))), KERR_NONE);
    assert_int_equal(resign_as(1, late), KERR_INVALID_UPDATE_VERSION);
    assert_true(part(0)->leader == 1 && part(0)->leader_epoch == 0 && !part(0)->elr_n);
    now += 5 * SECOND;
    assert_int_equal(resign_as(1, proposal(0, LIST(3))),
                     KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE); // it may be dead
    beat(3, SERVE);
    assert_int_equal(resign_as(1, proposal(0, LIST(3))), KERR_NEW_LEADER_ELECTED);
    assert_true(part(0)->leader == 3 && part(0)->leader_epoch == 1);
    assert_ids(part(0), isr, 3);
    assert_ids(part(0), elr, 1); // below min.insync.replicas the high watermark stands
    struct kp_alter_partition_request_partition_data nobody = proposal(0, LIST(3));
    nobody.new_isr_with_epochs_n = 0;
    assert_int_equal(resign_as(3, nobody), KERR_INVALID_REQUEST);
    assert_int_equal(resign_as(3, proposal(0, LIST(1))), KERR_INVALID_REQUEST);
    assert_int_equal(part(0)->leader, 3);
}

static void test_a_refusal_voids_the_copies_of_a_proposal(void **state)
{
    assert_int_equal(propose(0, LIST(1, 2)), KERR_NONE);
    struct kp_alter_partition_request_partition_data copy = proposal(0, LIST(1, 2, 3));
    beat(3, FENCE);
    assert_int_equal(propose_as(1, &copy, 1), KERR_INELIGIBLE_REPLICA);
    beat(3, SERVE);
    assert_int_equal(propose_as(1, &copy, 1), KERR_INVALID_UPDATE_VERSION);
    assert_ids(part(0), isr, 1, 2);
    assert_int_equal(part(0)->leader_epoch, 0);
}

static void fence_all(void)
{
    for (int32_t id = 1; id <= 3; id++)
        beat(id, FENCE);
    assert_int_equal(part(0)->leader, -1);
    assert_ids(part(0), elr, 2, 3);
}

static void test_a_lower_min_isr_keeps_who_could_lead(void **state)
{
    fence_all();
    set_min_isr("1");
    beat(1, SERVE);
    assert_int_equal(part(0)->leader, -1);
    beat(2, SERVE);
    assert_true(part(0)->leader == 2 && !part(0)->recovering && !part(0)->elr_n);
}

// Two lives name the same epoch as their last, each to another controller. Broker 3's second one is not from the first one's disk.
static void test_a_late_registration_loses_nothing(void **state)
{
    fence_all();
    for (int32_t id = 2; id <= 3; id++) {
        struct kp_broker_registration_request dead = registration(id, broker(id)->epoch);
        struct kp_broker_registration_request living = registration(id, broker(id)->epoch);
        struct incarnation next = {.id = living.incarnation_id};
        incarnation_inherit(&next, &(struct incarnation){.id = dead.incarnation_id, .whole = id == 2});
        living.incarnation_id = next.id;
        assert_int_equal(enrol(dead), 0);
        sessions_begin(&sessions, image(), 9 * SECOND, now);
        assert_int_equal(enrol(living), 0);
        if (id == 2)
            assert_int_equal(enrol(dead), KERR_DUPLICATE_BROKER_REGISTRATION);
    }
    assert_ids(part(0), elr, 2);
}

static void test_the_last_leader_needs_an_unclean_election(void **state)
{
    fence_all();
    assert_int_equal(elect(0, true), KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    for (int32_t id = 1; id <= 3; id++) {
        restart(id, false);
        beat(id, SERVE);
    }
    DECIDE(rule_leaderless(&d));
    assert_int_equal(elect(0, false), KERR_PREFERRED_LEADER_NOT_AVAILABLE);
    configure("unclean.leader.election.enable", "true");
    DECIDE_WITH_LOGS(rule_leaderless(&d));
    assert_true(part(0)->leader == 1 && part(0)->recovering);
    assert_int_equal(propose(0, LIST(1)), 0);
    assert_false(part(0)->recovering);
}

static void test_a_sole_replica_leads_again(void **state)
{
    add_partition(LIST(4));
    restart(4, false);
    beat(4, SERVE);
    assert_int_equal(part(1)->leader, 4);
}

static void test_preferred_leaders(void **state)
{
    assert_int_equal(elect(0, false), KERR_ELECTION_NOT_NEEDED);
    beat(1, FENCE);
    beat(1, SERVE);
    assert_int_equal(elect(0, false), KERR_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(propose(0, LIST(2, 3, 1)), 0);
    DECIDE(rule_balance(&d));
    assert_true(part(0)->leader == 1 && part(0)->leader_epoch == 2);
}

// Partition 0 is idle, so the slow broker is in sync there at once.
static void test_no_preferred_election_of_a_slow_broker(void **state)
{
    add_partition(LIST(2, 3, 1));
    assert_int_equal(resign_as(1, proposal(0, LIST(2, 3))), KERR_NEW_LEADER_ELECTED);
    assert_int_equal(propose(0, LIST(2, 3, 1)), 0);
    assert_int_equal(propose(1, LIST(2, 3)), 0);
    now += 86400 * SECOND;
    DECIDE(rule_balance(&d));
    assert_int_equal(part(0)->leader, 2);
    assert_int_equal(propose(1, LIST(2, 3, 1)), 0);
    DECIDE(rule_balance(&d));
    assert_int_equal(part(0)->leader, 1);
}

// Partition 0 gets a successor. The response for 1 is that of an older controller, and that for 2 names no replica.
static void test_images_are_amended_until_they_have_the_successor(void **state)
{
    const struct meta_partition responses[] = {
        {.leader = 2, .leader_epoch = 1, .partition_epoch = 1, .isr = (const int32_t[]){2, 3}, .isr_n = 2},
        {0},
        {.leader = 4, .leader_epoch = 1, .partition_epoch = 1, .isr = (const int32_t[]){4}, .isr_n = 1}};
    for (int32_t i = 0; i < 3; i++) {
        add_partition(LIST(1, 2, 3));
        successors_note(&m->successors, image()->topics[0], i, &responses[i]);
    }
    for (int32_t known = 2; known >= 0; known--) {
        struct image *copy = successors_amend(m->successors, m->image);
        const struct meta_topic *t = copy->pub.topics[0];
        assert_true(meta_find_topic(&copy->pub, "t", 1) == t && meta_find_topic_id(&copy->pub, &t->id) == t);
        assert_true(copy->pub.version != image()->version && part(known)->leader == 1);
        assert_ids(&t->partitions[0], isr, 2, 3);
        for (int32_t i = 0; i < 3; i++) {
            bool named = !i || i > known;
            assert_int_equal(t->partitions[i].leader, named ? 2 : 1);
            assert_int_equal(t->partitions[i].leader_epoch, named);
        }
        assert_int_equal(t->partitions[3].leader, 1);
        image_free(copy);
        assert_int_equal(resign_as(1, proposal(known, LIST(2, 3))), KERR_NEW_LEADER_ELECTED);
    }
    assert_null(successors_amend(m->successors, m->image));
}

// The image is from between the loss of the leadership and the response. A broker that seemed eligible in the response's epoch
// would conclude from the records it lacks that its disk was rolled back.
static void test_an_amended_image_does_not_keep_the_broker_eligible(void **state)
{
    const struct meta_partition response = {
        .leader = 2, .leader_epoch = 1, .partition_epoch = 2, .isr = (const int32_t[]){2}, .isr_n = 1};
    struct kp_partition_change_record r;
    successors_note(&m->successors, image()->topics[0], 0, &response);
    kp_partition_change_record_init(&r);
    r.topic_id = image()->topics[0]->id;
    r.partition_id = 0;
    r.leader = 2;
    r.isr = (int32_t[]){2};
    r.isr_n = 1;
    r.eligible_leader_replicas = (int32_t[]){1, 3};
    r.eligible_leader_replicas_n = 2;
    put_record(REC_PARTITION_CHANGE, 2, &r);
    struct image *copy = successors_amend(m->successors, m->image);
    assert_int_equal(copy->pub.topics[0]->partitions[0].partition_epoch, 2);
    assert_ids(&copy->pub.topics[0]->partitions[0], elr, 3);
    assert_ids(part(0), elr, 1, 3);
    image_free(copy);
}

static void test_reassignment(void **state)
{
    assert_int_equal(reassign(0, CANCEL), KERR_NO_REASSIGNMENT_IN_PROGRESS);
    assert_int_equal(reassign(0, LIST(1, 9)), KERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign(0, LIST(4, 2, 3)), 0);
    assert_int_equal(reassign(0, CANCEL), 0);
    assert_ids(part(0), replicas, 2, 3, 1);
    assert_int_equal(reassign(0, LIST(4, 2, 3)), 0);
    assert_int_equal(reassign(0, LIST(4, 3, 2)), 0);
    assert_ids(part(0), replicas, 4, 3, 2, 1);
    assert_ids(part(0), adding, 4);
    assert_int_equal(propose(0, LIST(1, 2, 3, 4)), KERR_NEW_LEADER_ELECTED);
    assert_ids(part(0), replicas, 4, 3, 2);
    assert_true(part(0)->leader == 4 && !part(0)->adding_n && !part(0)->removing_n);
}

static void refused_move(int32_t index, struct ids to, int16_t error, const char *why)
{
    m->image->pub.clustered = false;
    assert_int_equal(reassign(index, to), error);
    assert_true(kp_str_eq(refusal, kp_str_of(why)));
}

static void test_a_lone_broker_moves_nothing(void **state)
{
    refused_move(0, CANCEL, KERR_NO_REASSIGNMENT_IN_PROGRESS, NULL);
    refused_move(0, (struct ids){part(0)->replicas, 0}, KERR_INVALID_REPLICA_ASSIGNMENT,
                 "The manual partition assignment includes an empty replica list.");
    refused_move(0, LIST(1, 1), KERR_INVALID_REPLICA_ASSIGNMENT,
                 "The manual partition assignment includes the broker 1 more than once.");
    refused_move(0, LIST(9), KERR_INVALID_REPLICA_ASSIGNMENT,
                 "The manual partition assignment includes broker 9, but no such broker is registered.");
    refused_move(4, LIST(1), KERR_UNKNOWN_TOPIC_OR_PARTITION, "Unable to find partition t:4.");
    refused_move(0, LIST(4), KERR_INVALID_REPLICA_ASSIGNMENT, "Replicas on other brokers are not moved.");
    put_record(REC_REMOVE_TOPIC, 0, &(struct kp_remove_topic_record){.topic_id = image()->topics[0]->id});
    refused_move(0, LIST(1), KERR_UNKNOWN_TOPIC_OR_PARTITION, "Unable to find a topic named t.");
}

static void test_elections_that_change_nothing(void **state)
{
    struct kp_elect_leaders_request all = {.topic_partitions_n = -1};
    struct kp_elect_leaders_response out;
    assert_int_equal(elect(5, false), KERR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(ask(KEY_ELECT_LEADERS, &all, &out), 0);
    assert_true(out.replica_election_results_n == 1 && !out.replica_election_results[0].partition_result_n);
    all.election_type = 5;
    assert_int_equal(ask(KEY_ELECT_LEADERS, &all, &out), KERR_INVALID_REQUEST);
}

static void test_requests_name_only_so_many_partitions(void **state)
{
    struct kp_elect_leaders_request_topic_partitions e = {.topic = KP_STR_LIT("none"),
                                                          .partitions_n = NAMED_PARTITIONS_MAX + 1};
    struct kp_alter_partition_reassignments_request_reassignable_topic r = {.name = e.topic,
                                                                            .partitions_n = e.partitions_n};
    struct kp_elect_leaders_request elections = {.topic_partitions = &e, .topic_partitions_n = 1};
    struct kp_alter_partition_reassignments_request moves = {.topics = &r, .topics_n = 1};
    struct kp_elect_leaders_response elected;
    struct kp_alter_partition_reassignments_response moved;
    e.partitions = control_array(&answers, e.partitions_n, sizeof(*e.partitions));
    r.partitions = control_array(&answers, r.partitions_n, sizeof(*r.partitions));
    assert_int_equal(ask(KEY_ELECT_LEADERS, &elections, &elected), KERR_POLICY_VIOLATION);
    assert_int_equal(ask(KEY_ALTER_PARTITION_REASSIGNMENTS, &moves, &moved), KERR_POLICY_VIOLATION);
}

static void test_directories_and_unregistering(void **state)
{
    assert_int_equal(assign(0, 4, dir_of(4, 0)), KERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(assign(0, 1, dir_of(1, 1)), 0);
    assert_int_equal(assign(0, 2, dir_of(2, 0)), 0);
    fail_dir(2, dir_of(2, 1));
    fail_dir(1, dir_of(1, 1));
    assert_ids(part(0), isr, 2, 3);
    assert_true(broker(1)->dirs_n == 1 && !broker(1)->fenced);
    fail_dir(1, dir_of(1, 0));
    assert_true(broker(1)->fenced);
    DECIDE(rule_unregister(&d, 2));
    assert_true(!broker(2) && part(0)->leader == 3 && !part(0)->elr_n);
}

static void test_cordoned_and_fenced_brokers_come_last(void **state)
{
    struct kp_broker_heartbeat_request q = heartbeat(4);
    q.cordoned_log_dirs = (struct sl_uuid[]){dir_of(4, 0), dir_of(4, 1)};
    q.cordoned_log_dirs_n = 2;
    send_beat(q);
    int64_t end = m->next_offset;
    send_beat(q);
    assert_int_equal(m->next_offset, end);
    beat(2, FENCE);
    const int32_t *all = placer_place(placer_make(image(), &answers, 1), &answers, NULL, 10, 3);
    for (size_t i = 0; i < 30; i += 3)
        assert_true(all[i] + all[i + 1] == 1 + 3 && all[i + 2] == 2);
}

static void join_with(int32_t id, const char *feature)
{
    struct kp_broker_registration_request q = registration(id, -1);
    struct kp_broker_registration_request_feature features[] = {
        q.features[0], q.features[1], {.name = kp_str_of(feature), .max_supported_version = 1}};
    q.features = features;
    q.features_n = SL_ARRAY_LEN(features);
    assert_int_equal(enrol(q), 0);
    beat(id, SERVE);
}

static void test_tiered_replicas_go_to_brokers_that_tier(void **state)
{
    char why[META_MESSAGE_MAX];
    join_with(5, META_FEATURE_TIER);
    join_with(6, META_FEATURE_TIER);
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_TOPIC,
                                          .resource_name = KP_STR_LIT("t"),
                                          .name = KP_STR_LIT("remote.storage.enable"),
                                          .value = KP_STR_LIT("true")});
    assert_int_equal(reassign(0, LIST(4, 2, 3)), KERR_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign(0, LIST(5, 2, 3)), 0); // those that have a replica may keep it
    assert_int_equal(assignment_check(m, (int32_t[]){5, 4}, 2, 2, 1, NEEDS_TIER, why, sizeof(why)),
                     KERR_INVALID_REPLICA_ASSIGNMENT);
    assert_non_null(strstr(why, "Broker 4 "));
    assert_int_equal(assignment_check(m, (int32_t[]){5, 6}, 2, 2, 1, NEEDS_TIER, why, sizeof(why)), 0);
    struct placer *pl = placer_make(image(), &answers, 1);
    placer_restrict(pl, NEEDS_TIER);
    const int32_t *all = placer_place(pl, &answers, NULL, 10, 2);
    for (size_t i = 0; i < 20; i += 2)
        assert_true(SL_MIN(all[i], all[i + 1]) == 5 && all[i] + all[i + 1] == 11);
}

static void test_mirror_replicas_need_the_feature(void **state)
{
    char why[META_MESSAGE_MAX];
    join_with(5, META_FEATURE_MIRROR);
    join_with(6, META_FEATURE_MIRROR);
    assert_int_equal(assignment_check(m, (int32_t[]){5, 4}, 2, 2, 1, NEEDS_APPEND_AT, why, sizeof(why)),
                     KERR_INVALID_REPLICA_ASSIGNMENT);
    assert_non_null(strstr(why, "Broker 4 cannot hold a replica of a mirror"));
    assert_int_equal(assignment_check(m, (int32_t[]){5, 6}, 2, 2, 1, NEEDS_APPEND_AT, why, sizeof(why)), 0);
    struct placer *pl = placer_make(image(), &answers, 1);
    placer_restrict(pl, NEEDS_APPEND_AT);
    const int32_t *all = placer_place(pl, &answers, NULL, 10, 2);
    for (size_t i = 0; i < 20; i += 2)
        assert_true(SL_MIN(all[i], all[i + 1]) == 5 && all[i] + all[i + 1] == 11);

    // Broker 2 stands for one that has come back as Kafka.
    int32_t index = (int32_t)meta_find_topic(image(), "t", 1)->partitions_n;
    add_partition(LIST(5, 2, 6));
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_TOPIC,
                                          .resource_name = KP_STR_LIT("t"),
                                          .name = KP_STR_LIT("sluice.mirror"),
                                          .value = KP_STR_LIT("old")});
    assert_int_equal(reassign(index, LIST(5, 4, 6)), KERR_INVALID_REPLICA_ASSIGNMENT);
    beat(5, FENCE);
    assert_int_equal(part(index)->leader, 6);
}

static struct log_config log_config_of(const char *topic, const char *key, const char *value)
{
    const struct meta_config_entry own[] = {{"remote.storage.enable", "true"},
                                            {"retention.ms", "9"},
                                            {"local.retention.bytes", "5"},
                                            {key, value}};
    struct topic_config resolved;
    struct log_config out;
    struct config *tiers = config_new();
    char err[256];
    assert_int_equal(
        config_set_pair(tiers, "remote.log.storage.system.enable=true", CFG_FROM_FILE, err, sizeof(err)), 0);
    assert_int_equal(config_finish(tiers, err, sizeof(err)), 0);
    meta_resolve_config(m, own, SL_ARRAY_LEN(own), topic, &resolved);
    meta_log_config(tiers, &(struct meta_topic){.partitions = part(0), .config = &resolved}, 0, &out);
    config_free(tiers);
    return out;
}

static bool caches(bool clustered, const char *policy)
{
    static const char *const node[] = {"process.roles=broker", "controller.listener.names=CONTROLLER",
                                       "controller.quorum.voters=2@b:2", "node.id=1"};
    const struct meta_config_entry own[] = {{"write.caching", "true"}, {"cleanup.policy", policy}};
    struct topic_config resolved;
    struct log_config out;
    struct config *broker = config_new();
    char err[256];
    for (size_t i = 0; clustered && i < SL_ARRAY_LEN(node); i++)
        assert_int_equal(config_set_pair(broker, node[i], CFG_FROM_FILE, err, sizeof(err)), 0);
    assert_int_equal(config_finish(broker, err, sizeof(err)), 0);
    meta_resolve_config(m, own, SL_ARRAY_LEN(own), "t", &resolved);
    meta_log_config(broker, &(struct meta_topic){.partitions = part(0), .config = &resolved}, 0, &out);
    config_free(broker);
    return out.write_caching;
}

static void test_compacted_topics_of_a_cluster_are_synced(void **state)
{
    assert_true(caches(false, "compact") && caches(true, "delete"));
    assert_false(caches(true, "compact") || caches(true, "compact,delete"));
}

static void test_stored_settings_of_tiering(void **state)
{
    struct log_config c = log_config_of("t", "cleanup.policy", "delete,compact");
    assert_true(c.tiered && c.deletes && !c.compacted && c.local_retention_ms == 9 &&
                c.local_retention_bytes == 5);
    assert_true(c.copy_lag_ms == 0 && c.copy_lag_bytes == 5 && !c.max_record_bytes);
    assert_int_equal(log_config_of("t", "remote.copy.lag.ms", "8").copy_lag_ms, 8);
    assert_int_equal(log_config_of("t", "remote.copy.lag.ms", "10").copy_lag_ms, 9);
    c = log_config_of("t", "remote.log.copy.disable", "true");
    assert_true(c.tiered && c.copy_disabled && c.local_retention_bytes == -1);
    assert_false(log_config_of("__consumer_offsets", "segment.ms", "1000").tiered);
    static const char *const keys[] = {"remote.storage.enable", "local.retention.ms",
                                       "remote.of.a.later.kafka"};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++) {
        c = log_config_of("t", keys[i], "?");
        assert_true(c.tiered && !c.deletes && c.local_retention_ms == -1 && c.local_retention_bytes == -1);
    }
}

static void test_producer_ids(void **state)
{
    struct kp_allocate_producer_ids_request q = {.broker_id = 1, .broker_epoch = broker(1)->epoch};
    struct kp_allocate_producer_ids_response out;
    for (int64_t first = 0; first <= 2000; first += 1000) {
        assert_int_equal(ask(KEY_ALLOCATE_PRODUCER_IDS, &q, &out), 0);
        assert_true(out.producer_id_start == first && out.producer_id_len == 1000);
    }
    q.broker_id = 2;
    assert_int_equal(ask(KEY_ALLOCATE_PRODUCER_IDS, &q, &out), KERR_STALE_BROKER_EPOCH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_registrations_that_are_refused, make, end),
        cmocka_unit_test_setup_teardown(test_incarnations, make, end),
        cmocka_unit_test_setup_teardown(test_sessions, make, end),
        cmocka_unit_test_setup_teardown(test_controlled_shutdown_waits_for_the_others, make, end),
        cmocka_unit_test_setup_teardown(test_proposals, make, end),
        cmocka_unit_test_setup_teardown(test_resignations, make, end),
        cmocka_unit_test_setup_teardown(test_a_refusal_voids_the_copies_of_a_proposal, make, end),
        cmocka_unit_test_setup_teardown(test_a_lower_min_isr_keeps_who_could_lead, make, end),
        cmocka_unit_test_setup_teardown(test_a_late_registration_loses_nothing, make, end),
        cmocka_unit_test_setup_teardown(test_the_last_leader_needs_an_unclean_election, make, end),
        cmocka_unit_test_setup_teardown(test_a_sole_replica_leads_again, make, end),
        cmocka_unit_test_setup_teardown(test_preferred_leaders, make, end),
        cmocka_unit_test_setup_teardown(test_no_preferred_election_of_a_slow_broker, make, end),
        cmocka_unit_test_setup_teardown(test_images_are_amended_until_they_have_the_successor, make, end),
        cmocka_unit_test_setup_teardown(test_an_amended_image_does_not_keep_the_broker_eligible, make, end),
        cmocka_unit_test_setup_teardown(test_reassignment, make, end),
        cmocka_unit_test_setup_teardown(test_requests_name_only_so_many_partitions, make, end),
        cmocka_unit_test_setup_teardown(test_a_lone_broker_moves_nothing, make, end),
        cmocka_unit_test_setup_teardown(test_elections_that_change_nothing, make, end),
        cmocka_unit_test_setup_teardown(test_directories_and_unregistering, make, end),
        cmocka_unit_test_setup_teardown(test_cordoned_and_fenced_brokers_come_last, make, end),
        cmocka_unit_test_setup_teardown(test_tiered_replicas_go_to_brokers_that_tier, make, end),
        cmocka_unit_test_setup_teardown(test_mirror_replicas_need_the_feature, make, end),
        cmocka_unit_test_setup_teardown(test_stored_settings_of_tiering, make, end),
        cmocka_unit_test_setup_teardown(test_compacted_topics_of_a_cluster_are_synced, make, end),
        cmocka_unit_test_setup_teardown(test_producer_ids, make, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
