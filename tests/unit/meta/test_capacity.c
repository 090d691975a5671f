// A standalone broker at its limit of metadata: every kind of growth ends there, and what relieves it still works.
#include "tests/rig/meta.h"

#include "engine/meta/acls.h"
#include "engine/meta/capacity.h"
#include "engine/meta/logins.h"

#define KEY "sluice.metadata.max.bytes"
enum { LIMIT = 60000 };
static const char *const SETTINGS[] = {
    KEY, "60000", "offsets.topic.num.partitions", "3", "delegation.token.secret.key", "secret", NULL};

static uint64_t used(struct rig *r)
{
    struct arena a;
    arena_init(&a, 0);
    uint64_t bytes = capacity_count(meta_image_get(reactor_group_get(r->g, 0)), &a)->nodes->used;
    arena_free(&a);
    return bytes;
}

static int16_t set(struct rig *r, int8_t type, const char *name, const char *key, const char *value)
{
    struct meta_alter_entry e = {.key = key, .value = value, .op = value ? META_SET : META_DELETE};
    struct meta_alter_resource res = {.type = type, .name = name, .entries = &e, .entries_n = 1};
    rig_ask(r, META_ALTER_CONFIGS, &(struct meta_alter){.resources = &res, .n = 1, .incremental = true});
    return res.error;
}

// ---- kinds of growth: each adds or removes one thing of that name
static int16_t topic(struct rig *r, const char *name, bool remove)
{
    if (remove)
        return rig_delete(r, name);
    return rig_create(r, name, 1, NULL);
}

static int16_t group_config(struct rig *r, const char *name, bool remove)
{
    return set(r, META_RES_GROUP, name, "consumer.session.timeout.ms", remove ? NULL : "50000");
}

static int16_t subscription(struct rig *r, const char *name, bool remove)
{
    return set(r, META_RES_METRICS, name, "interval.ms", remove ? NULL : "1000");
}

static int16_t acl(struct rig *r, const char *name, bool remove)
{
    struct meta_acl_item item = {.acl = {.resource = ACL_TOPIC,
                                         .pattern = ACL_LITERAL,
                                         .operation = ACL_READ,
                                         .permission = ACL_ALLOW,
                                         .name = {name, (int32_t)strlen(name)},
                                         .principal = {"User:a", 6},
                                         .host = {"*", 1}}};
    struct meta_acls q = {.remove = remove, .items = &item, .n = 1};
    arena_init(&q.arena, 0);
    rig_ask(r, META_CHANGE_ACLS, &q);
    arena_free(&q.arena);
    return q.error;
}

static int16_t quota(struct rig *r, const char *name, bool remove)
{
    struct meta_quota_entry e = {.entity = &(struct meta_quota_entity){"user", name},
                                 .entity_n = 1,
                                 .ops = &(struct meta_quota_op){"producer_byte_rate", 1000, remove},
                                 .ops_n = 1};
    rig_ask(r, META_ALTER_QUOTAS, &(struct meta_alter_quotas){.entries = &e, .n = 1});
    return e.error;
}

static int16_t user(struct rig *r, const char *name, bool remove)
{
    static const uint8_t bytes[32] = {1};
    struct meta_user_change c = {.name = kp_str_of(name),
                                 .mechanism = SASL_SCRAM_256,
                                 .remove = remove,
                                 .iterations = 4096,
                                 .salt = {bytes, sizeof(bytes)},
                                 .salted = {bytes, sizeof(bytes)}};
    rig_ask(r, META_ALTER_USERS, &(struct meta_alter_users){.changes = &c, .n = 1});
    return c.error;
}

// It removes the one that was made last.
static int16_t token(struct rig *r, const char *name, bool remove)
{
    static uint8_t last[TOKEN_HMAC];
    struct meta_alter_token a = {.op = remove ? META_TOKEN_EXPIRE : META_TOKEN_CREATE,
                                 .by = "User:a",
                                 .period_ms = -1,
                                 .hmac = {last, sizeof(last)},
                                 .token.owner = "User:a"};
    rig_ask(r, META_ALTER_TOKEN, &a);
    if (!remove && !a.error)
        memcpy(last, a.new_hmac, sizeof(last));
    return a.error;
}

typedef int16_t growth_fn(struct rig *r, const char *name, bool remove);
static growth_fn *const KINDS[] = {topic, group_config, subscription, acl, quota, user, token};

static int16_t change(struct rig *r, growth_fn *kind, int number, bool remove)
{
    char name[32];
    (void)snprintf(name, sizeof(name), "n%04d", number);
    return kind(r, name, remove);
}

// Returns how many were admitted.
static int fill(struct rig *r, growth_fn *kind)
{
    int n = 0;
    int16_t error;
    while (!(error = change(r, kind, n, false)))
        assert_in_range(++n, 1, 1000);
    assert_int_equal(error, KERR_POLICY_VIOLATION);
    return n;
}

static void flood(struct rig *r, void *arg)
{
    growth_fn *kind = *(growth_fn *const *)arg;
    int n = fill(r, kind);
    uint64_t full = used(r);
    assert_in_range(n, 2, 1000);
    assert_in_range(full, LIMIT - full / (uint64_t)n + 1, LIMIT); // the check and the count agree
    assert_int_equal(change(r, kind, n - 1, true), KERR_NONE);
    assert_int_equal(change(r, kind, n, false), KERR_NONE);
    assert_int_equal(change(r, kind, n + 1, false), KERR_POLICY_VIOLATION);
    assert_int_equal(set(r, META_RES_BROKER, "", KEY, "70000"), KERR_NONE);
    assert_int_equal(change(r, kind, n + 1, false), KERR_NONE);
}

static void run(const char *const *settings, void (*script)(struct rig *r, void *arg), void *arg)
{
    struct rig r;
    rig_new_with(&r, 1, settings);
    assert_int_equal(rig_start(&r), 0);
    rig_do(&r, script, arg);
    rig_stop(&r);
    rig_end(&r);
}

static void every_kind_ends_at_the_limit(void **state)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KINDS); i++)
        run(SETTINGS, flood, (void *)&KINDS[i]);
}

static int16_t grow(struct rig *r, const char *name, int32_t count, bool validate_only)
{
    struct meta_grow_topic t = {.name = name, .name_len = (int32_t)strlen(name), .count = count};
    rig_ask(r, META_CREATE_PARTITIONS,
            &(struct meta_grow){.topics = &t, .n = 1, .validate_only = validate_only});
    return t.error;
}

static void one_request(struct rig *r, void *arg)
{
    for (int validate_only = 1; validate_only >= 0; validate_only--) {
        struct meta_create_topic t[] = {
            {.name = "a", .name_len = 1, .partitions = 8, .replication_factor = 1},
            {.name = "b", .name_len = 1, .partitions = 8, .replication_factor = 1},
            {.name = "c", .name_len = 1, .partitions = 2, .replication_factor = 1}};
        rig_ask(r, META_CREATE_TOPICS,
                &(struct meta_create){.topics = t, .n = 3, .validate_only = validate_only});
        assert_true(!t[0].error && t[1].error == KERR_POLICY_VIOLATION && !t[2].error);
        assert_true(strstr(t[1].message, "Node 1 ") && strstr(t[1].message, KEY) &&
                    sl_uuid_is_zero(&t[1].id));
        assert_true(!rig_find(r, 0, "b") && (rig_find(r, 0, "c") == NULL) == validate_only);
    }
    assert_int_equal(grow(r, "c", 10, true), KERR_POLICY_VIOLATION);
    assert_int_equal(grow(r, "c", 10, false), KERR_POLICY_VIOLATION);
    assert_int_equal(grow(r, "c", 4, true), KERR_NONE);
    assert_int_equal(grow(r, "c", 4, false), KERR_NONE);
    assert_int_equal(rig_find(r, 0, "c")->partitions_n, 4);
}

static void the_topics_of_a_request_add_up(void **state)
{
    run(SETTINGS, one_request, NULL);
}

static void exceed(struct rig *r, void *arg)
{
    assert_int_equal(rig_create(r, "t", 2, NULL), KERR_NONE);
    assert_int_equal(set(r, META_RES_TOPIC, "t", "flush.ms", "1"), KERR_NONE);
    assert_int_equal(user(r, "u", false) | quota(r, "u", false) | group_config(r, "g", false), KERR_NONE);
    assert_int_equal(set(r, META_RES_BROKER, "1", KEY, "1"), KERR_NONE);
}

static void above_the_limit(struct rig *r, void *arg)
{
    struct meta_create_topic offsets = {
        .name = "__consumer_offsets", .name_len = 18, .partitions = -1, .replication_factor = -1};
    assert_int_equal(rig_find(r, 0, "t")->partitions_n, 2);
    for (size_t i = 0; i < SL_ARRAY_LEN(KINDS); i++)
        assert_int_equal(change(r, KINDS[i], 0, false), KERR_POLICY_VIOLATION);
    assert_int_equal(set(r, META_RES_TOPIC, "t", "flush.messages", "1"), KERR_POLICY_VIOLATION);
    assert_int_equal(rig_create(r, "__transaction_state", 5000, NULL), KERR_POLICY_VIOLATION);

    rig_ask(r, META_CREATE_TOPICS, &(struct meta_create){.topics = &offsets, .n = 1, .auto_create = true});
    assert_int_equal(offsets.error, KERR_NONE);
    assert_int_equal(set(r, META_RES_TOPIC, "t", "flush.ms", "1000000000"), KERR_NONE);
    assert_int_equal(set(r, META_RES_TOPIC, "t", "retention.ms", "1000"), KERR_NONE);
    assert_int_equal(set(r, META_RES_TOPIC, "t", "leader.replication.throttled.replicas", "0:1,1:1"),
                     KERR_NONE);
    assert_int_equal(set(r, META_RES_BROKER, "", "log.retention.ms", "1000"), KERR_NONE);
    assert_int_equal(user(r, "u", false) | quota(r, "u", false), KERR_NONE);
    assert_int_equal(user(r, "u", true) | quota(r, "u", true) | group_config(r, "g", true), KERR_NONE);
    assert_int_equal(quota(r, "absent", true), KERR_NONE);
    assert_int_equal(rig_delete(r, "t"), KERR_NONE);
}

static void only_growth_is_refused(void **state)
{
    struct rig r;
    rig_new_with(&r, 2, SETTINGS);
    assert_int_equal(rig_start(&r), 0);
    rig_do(&r, exceed, NULL);
    rig_kill(&r, true);
    assert_int_equal(rig_start(&r), 0);
    rig_do(&r, above_the_limit, NULL);
    rig_stop(&r);
    rig_end(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_ends_at_the_limit),
        cmocka_unit_test(the_topics_of_a_request_add_up),
        cmocka_unit_test(only_growth_is_refused),
    };
    sl_log_set_sink(rig_quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
