// The guard rails on every way to create, grow or delete a topic. test_rules_guard_rails.c has reassignments.
#include "tests/rig/meta.h"

#define PROTECTED   "sluice.protected.topics"
#define PARTITIONS  "sluice.max.partitions.per.topic"
#define REPLICATION "sluice.min.replication.factor"

static void set(struct rig *r, const char *key, const char *value)
{
    struct meta_alter_entry e = {.key = key, .value = value, .op = value ? META_SET : META_DELETE};
    struct meta_alter_resource res = {.type = META_RES_BROKER, .name = "", .entries = &e, .entries_n = 1};
    rig_ask(r, META_ALTER_CONFIGS, &(struct meta_alter){.resources = &res, .n = 1, .incremental = true});
    assert_int_equal(res.error, KERR_NONE);
}

// `key`: of the guard rail that is to refuse it; NULL: none does.
static void expect(int16_t error, const char *message, const char *key)
{
    assert_int_equal(error, key ? KERR_POLICY_VIOLATION : KERR_NONE);
    assert_true(!key || strstr(message, key));
}

static void create(struct rig *r, struct meta_create_topic t, bool automatic, const char *key)
{
    t.name_len = (int32_t)strlen(t.name);
    for (int validate_only = 1; validate_only >= 0; validate_only--) {
        struct meta_create_topic x = t;
        struct meta_create c = {
            .topics = &x, .n = 1, .validate_only = validate_only, .auto_create = automatic};
        rig_ask(r, META_CREATE_TOPICS, &c);
        expect(x.error, x.message, key);
    }
    assert_true(!rig_find(r, 0, t.name) == (key != NULL));
}

static struct meta_create_topic counted(const char *name, int32_t partitions)
{
    return (struct meta_create_topic){.name = name, .partitions = partitions, .replication_factor = -1};
}

static struct meta_create_topic assigned(const char *name, uint32_t partitions)
{
    static const int32_t self = 1, *const lists[] = {&self, &self, &self, &self}, sizes[] = {1, 1, 1, 1};
    struct meta_create_topic t = counted(name, -1);
    t.assignments = lists;
    t.assignment_n = sizes;
    t.assignments_n = partitions;
    return t;
}

static void grow(struct rig *r, const char *name, int32_t count, const char *key)
{
    for (int validate_only = 1; validate_only >= 0; validate_only--) {
        struct meta_grow_topic t = {.name = name, .name_len = (int32_t)strlen(name), .count = count};
        rig_ask(r, META_CREATE_PARTITIONS,
                &(struct meta_grow){.topics = &t, .n = 1, .validate_only = validate_only});
        expect(t.error, t.message, key);
    }
    assert_true((rig_find(r, 0, name)->partitions_n == (uint32_t)count) == !key);
}

static void delete_by_id(struct rig *r, const char *name, const char *key)
{
    struct meta_delete_topic t = {.id = rig_find(r, 0, name)->id};
    rig_ask(r, META_DELETE_TOPICS, &(struct meta_delete){.topics = &t, .n = 1});
    expect(t.error, t.message, key);
    assert_true(!rig_find(r, 0, name) == !key);
}

static void script(struct rig *r, void *arg)
{
    create(r, counted("a", 4), false, PARTITIONS);
    create(r, counted("a", -1), true, PARTITIONS);
    create(r, assigned("a", 4), false, PARTITIONS);
    create(r, assigned("a", 3), false, NULL);
    create(r, counted("prod-orders", 1), false, NULL);
    grow(r, "prod-orders", 4, PARTITIONS);
    grow(r, "prod-orders", 2, NULL);

    set(r, REPLICATION, "2");
    create(r, counted("b", 1), false, REPLICATION);
    create(r, counted("b", 1), true, REPLICATION);
    create(r, assigned("b", 1), false, REPLICATION);
    grow(r, "prod-orders", 3, REPLICATION);
    create(r, counted("__consumer_offsets", 257), false, PARTITIONS);
    create(r, counted("__consumer_offsets", -1), true, NULL);
    create(r, counted("__transaction_state", 100), false, NULL); // as a broker with other settings asks
    set(r, REPLICATION, NULL);
    create(r, counted("ab", 1), false, NULL);

    set(r, PROTECTED, "a, prod-*");
    assert_int_equal(rig_delete(r, "a"), KERR_POLICY_VIOLATION);
    delete_by_id(r, "a", PROTECTED);
    delete_by_id(r, "prod-orders", PROTECTED);
    delete_by_id(r, "ab", NULL);
    set(r, PROTECTED, NULL);
    delete_by_id(r, "prod-orders", NULL);
}

static void every_way_is_guarded(void **state)
{
    static const char *const SETTINGS[] = {
        PARTITIONS, "3", "num.partitions", "4", "offsets.topic.num.partitions", "5", NULL};
    struct rig r;
    rig_new_with(&r, 1, SETTINGS);
    assert_int_equal(rig_start(&r), 0);
    rig_do(&r, script, NULL);
    rig_stop(&r);
    rig_end(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_way_is_guarded)};
    sl_log_set_sink(rig_quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
