// The least replication factor in reassignments, and the report of controllers that do not enforce guard rails.
#include "tests/unit/meta/rules_rig.h"

#include "engine/meta/capacity.h"
#include "engine/meta/guard_rails.h"

#define KEY "sluice.min.replication.factor"

static void require_three(const char *node)
{
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_BROKER,
                                          .resource_name = kp_str_of(node),
                                          .name = KP_STR_LIT(KEY),
                                          .value = KP_STR_LIT("3")});
}

static void only_lowering_is_refused(void **state)
{
    cluster_begin(MV_LATEST, true);
    for (int32_t id = 1; id <= 4; id++)
        join(id, NULL);
    add_partition(LIST(1, 2, 3, 4));
    add_partition(LIST(1));
    require_three("");
    assert_int_equal(reassign(0, LIST(1, 2)), KERR_POLICY_VIOLATION);
    assert_non_null(strstr(refusal.p, KEY "=3"));
    assert_ids(part(0), replicas, 1, 2, 3, 4);
    assert_int_equal(reassign(0, LIST(1, 2, 3)), KERR_NONE);

    assert_int_equal(reassign(1, LIST(2)), KERR_NONE);
    assert_int_equal(reassign(1, LIST(2, 3)), KERR_NONE);
    assert_int_equal(reassign(1, LIST(3)), KERR_POLICY_VIOLATION);
    assert_int_equal(reassign(1, CANCEL), KERR_NONE);
    assert_ids(part(1), replicas, 1);
    cluster_end();
}

static void add_controller(int32_t id, bool enforces)
{
    struct kp_controller_registration_request_feature f = {
        .name = KP_STR_LIT(META_FEATURE_CAPACITY "1000000"), .max_supported_version = 1};
    struct kp_controller_registration_request q = {
        .controller_id = id, .features = &f, .features_n = enforces};
    assert_int_equal(ask(KEY_CONTROLLER_REGISTRATION, &q, &(struct kp_controller_registration_response){0}),
                     0);
}

static bool gap_says(const char *words)
{
    char why[META_MESSAGE_MAX];
    m->image->pub.controller_id = 8;
    return guard_rails_have_gap(image(), why, sizeof(why)) && strstr(why, words);
}

static void gaps_are_reported(void **state)
{
    cluster_begin(MV_LATEST, true);
    assert_false(gap_says(""));
    require_three("");
    assert_true(gap_says("no controller"));
    add_controller(8, true);
    add_controller(9, false);
    assert_true(gap_says(KEY " is not enforced while controller 9"));
    add_controller(9, true);
    assert_false(gap_says(""));
    require_three("1");
    assert_true(gap_says("not a controller"));
    cluster_end();
}

static void keep_finding(void *kept, const char *text)
{
    assert_string_equal(kept, "");
    (void)snprintf(kept, META_MESSAGE_MAX, "%s", text);
}

// As 0.4.0 leaves them: an entry that is now refused, and controllers that do not state their files.
static void stored_mistake_is_reported(void **state)
{
    char found[META_MESSAGE_MAX] = "";
    cluster_begin(MV_LATEST, true);
    add_controller(8, true);
    add_controller(9, true);
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_BROKER,
                                          .resource_name = KP_STR_LIT("9"),
                                          .name = KP_STR_LIT("sluice.protected.topics"),
                                          .value = KP_STR_LIT("a,b c")});
    guard_rails_review(image(), keep_finding, found);
    assert_true(strstr(found, "controller 9") && strstr(found, "'b c'"));
    cluster_end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_lowering_is_refused),
                                       cmocka_unit_test(gaps_are_reported),
                                       cmocka_unit_test(stored_mistake_is_reported)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
