// Which keys count as given, and what an existing topic may differ in.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "bench/load/existing.h"

static char err[1024];

static void only_given_keys_conflict(void **state)
{
    struct plan *p = plan_new();
    (void)state;
    assert_int_equal(plan_set_mode(p, "commit", err, sizeof(err)), 0);
    plan_default(p, "replication", "2");
    assert_int_equal(existing_check_size(p, "t", 4, 3, err, sizeof(err)), 0);
    assert_int_equal(plan_set(p, "partitions", "1", err, sizeof(err)), 0);
    plan_default(p, "partitions", "4");
    struct plan *copy = plan_copy(p);
    plan_free(p);
    assert_int_equal(existing_check_size(copy, "t", 1, 3, err, sizeof(err)), 0);
    assert_int_equal(existing_check_size(copy, "t", 4, 3, err, sizeof(err)), -EINVAL);
    assert_non_null(strstr(err, "topic t exists with partitions=4, but partitions=1 was given"));
    assert_string_equal(copy->set_by_mode, "commit");
    plan_free(copy);
}

static void settings(void **state)
{
    struct kp_describe_configs_response_describe_configs_resource_result configs[] = {
        {.name = kp_str_of("ratio"), .value = kp_str_of("0.1"), .config_source = 1},
        {.name = kp_str_of("big"), .value = kp_str_of("9223372036854775807"), .config_source = 5},
        {.name = kp_str_of("secret"), .value = KP_STR_NULL, .config_source = 1},
        {.name = kp_str_of("write.caching"), .value = kp_str_of("true"), .config_source = 5}};
    const config_list found = {.configs = configs, .configs_n = SL_ARRAY_LEN(configs)};
    static const struct {
        const char *given;
        int rc;
    } cases[] = {{"", 0},
                 {"ratio=0.10,write.caching=TRUE", 0},
                 {"ratio=0.1,write.caching=false", -EINVAL},
                 {"big=9223372036854775806", -EINVAL},
                 {"secret=", -EINVAL},
                 {"other=1", -EINVAL},
                 {"ratio", -EINVAL}};
    struct plan *p = plan_new();
    struct sbuf text;
    (void)state;
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        assert_int_equal(plan_set(p, "topic.config", cases[i].given, err, sizeof(err)), 0);
        assert_int_equal(existing_check_configs(p, "t", &found, err, sizeof(err)), cases[i].rc);
    }
    sbuf_init(&text);
    existing_settings(&found, &text);
    assert_string_equal(sbuf_cstr(&text), "ratio=0.1,write.caching=true");
    sbuf_free(&text);
    plan_free(p);
}

static void built_in_workloads_are_valid(void **state)
{
    (void)state;
    assert_non_null(plan_workloads[0].name);
    for (const struct plan_workload *w = plan_workloads; w->name; w++) {
        struct plan *p = plan_new();
        if (plan_load(p, w->name, err, sizeof(err)) || plan_check(p, err, sizeof(err)))
            fail_msg("%s: %s", w->name, err);
        assert_true(plan_given(p, "topic") && !plan_given(p, "brokers"));
        plan_free(p);
    }
}

static void who_syncs(void **state)
{
    static const struct {
        const char *caching, *messages, *ms;
        enum existing_sync sync;
    } cases[] = {{NULL, "9223372036854775807", "9223372036854775807", SYNC_NO},
                 {NULL, "1", "9223372036854775807", SYNC_YES},
                 {NULL, "2", "0", SYNC_NO},
                 {"false", "9223372036854775807", "1000", SYNC_YES},
                 {"true", "10", "1000", SYNC_NO},
                 {"true", "1", "1000", SYNC_YES},
                 {"true", "10", "0", SYNC_YES},
                 {"other", "10", "0", SYNC_UNKNOWN},
                 {NULL, NULL, NULL, SYNC_UNKNOWN}};
    (void)state;
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct kp_describe_configs_response_describe_configs_resource_result configs[] = {
            {.name = kp_str_of("write.caching"), .value = kp_str_of(cases[i].caching)},
            {.name = kp_str_of("flush.messages"), .value = kp_str_of(cases[i].messages)},
            {.name = kp_str_of("flush.ms"), .value = kp_str_of(cases[i].ms)}};
        assert_int_equal(existing_sync(&(config_list){.configs = configs, .configs_n = 3}), cases[i].sync);
    }
}

static void a_side_overrides_common_settings(void **state)
{
    struct sbuf out;
    (void)state;
    sbuf_init(&out);
    existing_merge("a=1,a.b=2,c=3", "c=4,a=5", &out);
    assert_string_equal(sbuf_cstr(&out), "a.b=2,c=4,a=5");
    sbuf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_given_keys_conflict),
        cmocka_unit_test(settings),
        cmocka_unit_test(who_syncs),
        cmocka_unit_test(a_side_overrides_common_settings),
        cmocka_unit_test(built_in_workloads_are_valid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
