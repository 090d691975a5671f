// The gate, over every API that is served or defined: no handler of the cluster's APIs runs for somebody without the right, and none
// that has no rule for anybody but a super user. What handlers check themselves is in tests/clients/cases/acls.py.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "net/auth/rules.h"
#include "proto/reflect.h"
#include "tests/rig/net_api.h"

static const char *const CONFIG[] = {
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root",
    "allow.everyone.if.no.acl.found=true", NULL};
static bool ran;
static uint32_t lines;
static char last_line[SL_LOG_LINE_MAX + 1];

static void handler(struct req *r)
{
    ran = true;
    req_respond_none(r);
}

static void sink(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    lines++;
    memcpy(last_line, line, len + 1);
}

// Each operation on the cluster is allowed to the user of its name.
static struct rig *guarded(void)
{
    struct rig *t = rig_new_with(64, CONFIG);
    struct acl acls[ACL_OPERATIONS];
    char names[ACL_OPERATIONS][32];
    for (int op = ACL_READ; op < ACL_OPERATIONS; op++) {
        snprintf(names[op], sizeof(names[op]), "User:%s", acl_word(ACL_KIND_OPERATION, op));
        acls[op] = (struct acl){.resource = ACL_CLUSTER,
                                .pattern = ACL_LITERAL,
                                .operation = (int8_t)op,
                                .permission = ACL_ALLOW,
                                .name = acl_text_of(ACL_CLUSTER_NAME),
                                .principal = acl_text_of(names[op]),
                                .host = ACL_WILDCARD};
    }
    t->img.acls =
        acl_set_make(acls + ACL_READ, ACL_OPERATIONS - ACL_READ, &(struct acl_policy){"User:root", true});
    auth_create(&t->n);
    return t;
}

static void guarded_free(struct rig *t)
{
    acl_set_free((struct acl_set *)t->img.acls);
    auth_destroy(&t->n);
    rig_free(t);
}

// With two elements in each array.
static void populate(struct rig *t, const struct kp_struct_info *s, uint8_t *p, int16_t version)
{
    s->init(p);
    for (const struct kp_field_info *f = s->fields; f < s->fields + s->fields_n; f++) {
        if (!f->array || version < f->min || version > f->max)
            continue;
        size_t size = f->sub ? f->sub->size : sizeof(struct sl_uuid);
        uint8_t *v = arena_zalloc(&t->arena, 2 * size);
        for (size_t i = 0; i < 2 && f->sub; i++)
            populate(t, f->sub, v + i * size, version);
        memcpy(p + f->offset, &v, sizeof(v));
        memcpy(p + f->offset_n, &(int32_t){2}, sizeof(int32_t));
    }
}

// How many errors an answer has, each of which must be the refusal.
static int refusals(const struct kp_struct_info *s, const void *message, int16_t version)
{
    int n = 0;
    for (const struct kp_field_info *f = s->fields; f < s->fields + s->fields_n; f++) {
        const void *field = (const uint8_t *)message + f->offset,
                   *count = (const uint8_t *)message + f->offset_n;
        if (strcmp(f->name, "ErrorCode") == 0 && version >= f->min && version <= f->max) {
            assert_int_equal(*(const int16_t *)field, KERR_CLUSTER_AUTHORIZATION_FAILED);
            n++;
        }
        for (int32_t i = 0; f->array && f->sub && i < *(const int32_t *)count; i++)
            n += refusals(f->sub, *(uint8_t *const *)field + (size_t)i * f->sub->size, version);
    }
    return n;
}

static bool passes(struct rig *t, int16_t key, int16_t version, const char *user)
{
    const struct kp_message *in = kp_message_find(KP_KIND_REQUEST, key),
                            *out = kp_message_find(KP_KIND_RESPONSE, key);
    struct api_handler api = {.key = key, .start = handler};
    struct conn *c = &t->conns[0];
    uint8_t *m = arena_alloc(&t->arena, SL_MAX(in->struct_size, out->struct_size));
    populate(t, kp_message_reflect(in), m, version);
    c->user = user;
    ran = false;
    rig_send(t, c, &api, version, m, in->size, in->encode);
    free(t->bodies[--t->bodies_n]);
    assert_int_equal(rig_peek(t, c, version, m, out->decode), !ran);
    // DescribeLogDirs has had an error of its own only since version 3.
    assert_true(ran || refusals(kp_message_reflect(out), m, version) > 0 || (key == 35 && version < 3));
    rig_drop(t, c);
    return ran;
}

static void test_every_served_api_has_a_rule(void **state)
{
    uint32_t n;
    const struct api_handler *const *all = api_all(&n);
    for (uint32_t i = 0; i < n; i++)
        if (auth_rule_of(all[i]->key)->gate == GATE_SUPER)
            fail_msg("%s has no row in net/auth/rules.c", kp_api_find(all[i]->key)->name);
}

static void test_without_a_rule_only_super_users(void **state)
{
    static const struct api_handler future = {.key = 999, .start = handler};
    struct rig *t = guarded();
    t->conns[0].user = "ALTER";
    t->conns[1].user = "root";
    ran = false;
    rig_start(t, &t->conns[0], &future, 0, "", 0);
    assert_true(!ran && t->conns[0].eof && !rig_answered(&t->conns[0]));
    rig_start(t, &t->conns[1], &future, 0, "", 0);
    assert_true(ran);
    guarded_free(t);
}

static void test_the_cluster_s_apis(void **state)
{
    uint32_t n;
    const struct kp_api *all = kp_api_all(&n);
    struct rig *t = guarded();
    for (const struct kp_api *a = all; a < all + n; a++) {
        const struct auth_rule *rule = auth_rule_of(a->key);
        bool node = rule->gate == GATE_NODE;
        const char *right = acl_word(ACL_KIND_OPERATION, node ? ACL_CLUSTER_ACTION : (int)rule->cluster);
        for (int16_t v = a->min; v <= a->max && (node || rule->gate == GATE_CLUSTER); v++) {
            snprintf(t->listener.name, sizeof(t->listener.name), "PLAINTEXT");
            assert_false(passes(t, a->key, v, "stranger"));
            assert_false(passes(t, a->key, v, "CREATE"));
            assert_true(passes(t, a->key, v, right));
            snprintf(t->listener.name, sizeof(t->listener.name), "CLIENTS");
            assert_int_equal(passes(t, a->key, v, right), !node);
            assert_int_equal(passes(t, a->key, v, "root"), rule->cluster != 0);
        }
    }
    guarded_free(t);
}

// allow.everyone.if.no.acl.found does not hold before it is known which ACLs there are.
static void test_before_the_metadata_is_known(void **state)
{
    struct rig *t = guarded();
    acl_set_free((struct acl_set *)t->img.acls);
    t->img.acls = NULL;
    assert_false(passes(t, 30, 3, "ALTER"));
    assert_true(passes(t, 30, 3, "root"));
    guarded_free(t);
}

static void test_the_audit_is_bounded(void **state)
{
    struct rig *t = guarded();
    char user[16];
    lines = 0;
    for (int i = 0; i < 500; i++)
        assert_false(passes(t, 29, 3, "same"));
    assert_int_equal(lines, 1);
    t->now += 10000000000;
    rig_turns(t);
    assert_false(passes(t, 29, 3, "same"));
    assert_non_null(strstr(last_line, " repeated=499\n"));
    for (int i = 0; i < 3000; i++) {
        snprintf(user, sizeof(user), "u%d", i);
        assert_false(passes(t, 29, 3, user));
    }
    assert_int_equal(lines, 201);
    t->now += 1000000000;
    rig_turns(t);
    assert_false(passes(t, 29, 3, "next"));
    assert_non_null(strstr(last_line, " dropped=2801\n"));
    assert_int_equal(metric_get(t->m, METRIC_DENIED_REQUESTS), 3502);
    guarded_free(t);
}

static void test_a_flood_hides_no_other_user(void **state)
{
    struct rig *t = guarded();
    lines = 0;
    for (int i = 0; i < 500; i++) {
        snprintf(t->conns[0].host, sizeof(t->conns[0].host), "10.0.%d.%d", i / 256, i % 256);
        assert_false(passes(t, 29, 3, "noisy"));
    }
    assert_int_equal(lines, 110);
    assert_false(passes(t, 29, 3, "quiet"));
    assert_non_null(strstr(last_line, " principal=User:quiet "));
    assert_non_null(strstr(last_line, " dropped="));
    guarded_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_served_api_has_a_rule),
        cmocka_unit_test(test_without_a_rule_only_super_users),
        cmocka_unit_test(test_the_cluster_s_apis),
        cmocka_unit_test(test_before_the_metadata_is_known),
        cmocka_unit_test(test_the_audit_is_bounded),
        cmocka_unit_test(test_a_flood_hides_no_other_user),
    };
    sl_log_set_sink(sink, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
