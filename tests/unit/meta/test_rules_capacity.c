// The limit of metadata in a cluster whose nodes differ, the sizes that the default limit must admit, and the limit of leader epochs.
#include "engine/base/machine.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"
#include "engine/meta/capacity.h"
#include "tests/unit/meta/rules_rig.h"

static char why[META_MESSAGE_MAX];

// `feature`: NULL for a broker that states no limit.
static void join_with(int32_t id, const char *feature)
{
    struct kp_broker_registration_request q = registration(id, -1);
    struct kp_broker_registration_request_feature all[] = {
        q.features[0], q.features[1], {.name = kp_str_of(feature), .max_supported_version = 1}};
    q.features = all;
    q.features_n += feature != NULL;
    assert_int_equal(enrol(q), 0);
    beat(id, SERVE);
}

static void set_limit(const char *node, const char *bytes)
{
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_BROKER,
                                          .resource_name = kp_str_of(node),
                                          .name = KP_STR_LIT("sluice.metadata.max.bytes"),
                                          .value = kp_str_of(bytes)});
}

static int16_t admit(struct capacity_growth growth)
{
    struct recs rs;
    recs_init(&rs);
    int16_t error = capacity_admit(m, &rs, growth, why, sizeof(why));
    recs_free(&rs);
    return error;
}

static int16_t admit_shared(uint64_t bytes)
{
    return admit((struct capacity_growth){.shared = bytes});
}

static void the_smallest_node_decides(void **state)
{
    cluster_begin(MV_LATEST, true);
    join_with(2, NULL);
    assert_int_equal(admit_shared(1 << 30), KERR_NONE);
    join_with(3, META_FEATURE_CAPACITY "2000000");
    join_with(4, META_FEATURE_CAPACITY "1000000");
    beat(4, FENCE);
    assert_int_equal(admit_shared(1000000), KERR_NONE);
    assert_int_equal(admit_shared(1000001), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(why, "Node 4 "));
    DECIDE(rule_unregister(&d, 4));
    assert_int_equal(admit_shared(1000001), KERR_NONE);

    struct kp_controller_registration_request_feature small = {
        .name = KP_STR_LIT(META_FEATURE_CAPACITY "500000"), .max_supported_version = 1};
    struct kp_controller_registration_request q = {.controller_id = 9, .features = &small, .features_n = 1};
    assert_int_equal(ask(KEY_CONTROLLER_REGISTRATION, &q, &(struct kp_controller_registration_response){0}),
                     0);
    assert_int_equal(admit_shared(1000001), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(why, "Node 9 "));

    set_limit("", "9000000");
    assert_int_equal(admit_shared(8000000), KERR_NONE);
    set_limit("2", "100000");
    assert_int_equal(admit_shared(200000), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(why, "Node 2 "));
    set_limit("2", "0");
    assert_int_equal(admit_shared(8000000), KERR_NONE);
    cluster_end();
}

static void replicas_count_on_their_brokers(void **state)
{
    cluster_begin(MV_LATEST, true);
    join_with(2, NULL);
    join_with(3, META_FEATURE_CAPACITY "20000");
    join_with(4, NULL);
    for (int i = 0; i < 10; i++)
        add_partition(LIST(2));
    int32_t moved = 0;
    while (!reassign(moved, LIST(2, 3)))
        moved++;
    assert_in_range(moved, 1, 9);
    assert_int_equal(reassign(moved, LIST(3)), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(refusal.p, "Node 3 "));
    assert_ids(part(moved), replicas, 2);

    // A broker above its limit keeps what it has, and can be relieved.
    set_limit("3", "1");
    assert_int_equal(reassign(0, LIST(3, 2)), KERR_NONE);
    assert_int_equal(reassign(0, LIST(2, 4)), KERR_NONE);
    assert_int_equal(reassign(1, CANCEL), KERR_NONE);
    cluster_end();
}

// docs/SIZING.md and tests/clients: a limit of about 256 MiB holds 20,000 topics, or the metadata of 100,000 partitions.
static void tested_sizes_are_admitted(void **state)
{
    enum { MIB = 1 << 20, TOPICS = 20000, PARTITIONS = 100000 };
    static int32_t replicas[PARTITIONS];
    cluster_begin(MV_LATEST, true);
    struct memory_plan plan = memory_plan_make(&(struct machine){.memory = UINT64_C(250) * MIB}, cfg, 1);
    memory_plan_adopt(cfg, &plan);
    for (int i = 0; i < PARTITIONS; i++)
        replicas[i] = 2;
    struct capacity_growth g = {
        .topic_name_len = 11, .partitions = PARTITIONS, .replicas = replicas, .replicas_n = PARTITIONS};
    assert_int_equal(admit(g), KERR_NONE);

    join_with(1, NULL);
    for (int i = 0; i < PARTITIONS; i++)
        replicas[i] = 1;
    assert_int_equal(admit(g), KERR_POLICY_VIOLATION);
    g.shared = TOPICS * capacity_of_topic(g.topic_name_len);
    g.replicas_n = g.partitions = TOPICS;
    assert_int_equal(admit(g), KERR_NONE);

    // Other state lowers the limit, but not for a repair or against the key.
    state_budget_set(memory_plan_state(cfg), STATE_CONNECTIONS, UINT64_C(40) * MIB);
    assert_int_equal(admit(g), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(why, "state_bytes"));
    g.repairs = true;
    assert_int_equal(admit(g), KERR_NONE);
    g.repairs = false;
    set_limit("", "200000000");
    assert_int_equal(admit(g), KERR_NONE);
    cluster_end();
}

static void report_excess(int32_t id, int32_t epoch)
{
    struct kp_broker_heartbeat_request q = heartbeat(id);
    q.excess_leader_epoch = epoch;
    send_beat(q);
}

static void only_requested_elections_are_refused(void **state)
{
    cluster_begin(MV_LATEST, true);
    for (int32_t id = 1; id <= 4; id++)
        join(id, NULL);
    add_partition(LIST(1, 2, 3));
    report_excess(3, 1);
    assert_int_equal(reassign(0, LIST(2, 1, 3)), 0);
    assert_int_equal(elect(0, false), 0);
    assert_int_equal(elect(0, false), KERR_ELECTION_NOT_NEEDED);
    assert_int_equal(reassign(0, LIST(1, 2, 3)), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(refusal.p, "Broker 3 "));

    beat(2, FENCE);
    assert_int_equal(part(0)->leader, 1);
    beat(2, SERVE);
    assert_int_equal(propose(0, LIST(1, 2, 3)), 0);
    assert_int_equal(elect(0, false), KERR_POLICY_VIOLATION);
    report_excess(3, 0);
    assert_int_equal(elect(0, false), 0);

    report_excess(3, 1);
    assert_int_equal(reassign(0, LIST(2, 1, 4)), 0); // away from it
    assert_int_equal(reassign(0, CANCEL), 0);
    beat(1, FENCE);
    assert_int_equal(reassign(0, LIST(2, 4, 3)), 0); // in place of a dead one
    cluster_end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_smallest_node_decides),
        cmocka_unit_test(replicas_count_on_their_brokers),
        cmocka_unit_test(tested_sizes_are_admitted),
        cmocka_unit_test(only_requested_elections_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
