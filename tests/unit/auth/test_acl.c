// The indexed rule beside a plain reading of it, over names that upstream's class cannot be asked about (tests/clients/authcheck has
// the others): bytes below '*', NULs, bytes that are no UTF-8. And names of users that must not pass.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/auth/acl.h"
#include "engine/auth/principal.h"
#include "engine/base/rand.h"

static struct acl_text some_name(struct sl_rand *r)
{
    static const char pool[] = "!!a!*\0a\xff!!!b!aa*";
    return (struct acl_text){pool + sl_rand_below(r, sizeof(pool) - 4), 1 + (int32_t)sl_rand_below(r, 4)};
}

static bool is(struct acl_text t, const char *p, int32_t n)
{
    return t.n == n && memcmp(t.p, p, (size_t)n) == 0;
}

// Whether User:a may read the topic.
static bool model(const struct acl *acls, uint32_t n, struct acl_text name, bool open)
{
    bool allowed = false;
    for (const struct acl *a = acls; a < acls + n; a++) {
        bool fits = a->pattern == ACL_LITERAL ? is(a->name, name.p, name.n) || is(a->name, "*", 1)
                                              : a->name.n <= name.n && is(a->name, name.p, a->name.n);
        if (a->resource != ACL_TOPIC || !fits)
            continue;
        open = false;
        if ((!is(a->principal, "User:a", 6) && !is(a->principal, "User:*", 6)) || a->operation == ACL_WRITE)
            continue;
        if (a->permission == ACL_DENY)
            return false;
        allowed = true;
    }
    return allowed || open;
}

static void test_beside_the_model(void **state)
{
    static const struct acl_text principals[] = {
        {"User:a", 6}, {"User:*", 6}, {"User:a\0b", 8}, {"User:", 5}, {":", 1}};
    struct sl_rand r;
    struct acl acls[64];
    uint32_t allowed = 0;
    sl_rand_seed(&r, 1);
    for (uint32_t world = 0; world < 1000; world++) {
        uint32_t n = world % SL_ARRAY_LEN(acls);
        bool open = world % 3 == 0;
        for (uint32_t i = 0; i < n; i++)
            acls[i] = (struct acl){.resource = (int8_t)(ACL_TOPIC + sl_rand_below(&r, 2)),
                                   .pattern = (int8_t)(ACL_LITERAL + sl_rand_below(&r, 2)),
                                   .operation = (int8_t)(ACL_ALL + sl_rand_below(&r, 3)),
                                   .permission = sl_rand_below(&r, 3) ? ACL_ALLOW : ACL_DENY,
                                   .name = some_name(&r),
                                   .principal = principals[sl_rand_below(&r, SL_ARRAY_LEN(principals))],
                                   .host = ACL_WILDCARD};
        struct acl_set *s = acl_set_make(acls, n, &(struct acl_policy){.allow_if_none = open});
        for (uint32_t i = 0; i < n; i++)
            assert_non_null(acl_set_find(s, &acls[i]));
        for (int i = 0; i < 20; i++) {
            struct acl_text name = some_name(&r);
            bool may =
                acl_may(s, &(struct acl_who){.user = "a", .host = "h"}, ACL_READ, ACL_TOPIC, name, NULL);
            assert_int_equal(may, model(acls, n, name, open));
            allowed += may;
        }
        acl_set_free(s);
    }
    assert_in_range(allowed, 2000, 18000);
}

static void test_a_nul_does_not_end_a_name(void **state)
{
    static const char cn[] = "admin\0.example.com";
    char err[400];
    struct sbuf dn = {0}, user = {0};
    X509_NAME *name = X509_NAME_new();
    struct principal_rules *rules = principal_rules_parse("RULE:^CN=(.*)$/$1/", err, sizeof(err));
    assert_false(principal_name_ok(cn, sizeof(cn) - 1));
    assert_true(X509_NAME_add_entry_by_NID(name, NID_commonName, V_ASN1_UTF8STRING, (const uint8_t *)cn,
                                           sizeof(cn) - 1, -1, 0));
    assert_int_equal(principal_dn(name, &dn), 0);
    assert_int_equal(principal_rules_apply(rules, dn.data, &user), 0);
    assert_string_equal(user.data, "admin\\00.example.com");
    principal_rules_free(rules);
    X509_NAME_free(name);
    sbuf_free(&dn);
    sbuf_free(&user);
}

static void test_rules_that_would_mean_something_else(void **state)
{
    static const char *const bad[] = {"DEFAULT,RULE:(?!a)(.*)/$1/", "DEFAULT,RULE:([a-z&&[^b]]*)/$1/",
                                      "DEFAULT,RULE:(a)/${x}/", "DEFAULT,RULE:a/$1/", "DEFAULT,RULE:a/b\\/"};
    char err[400];
    for (size_t i = 0; i < SL_ARRAY_LEN(bad); i++) {
        assert_null(principal_rules_parse(bad[i], err, sizeof(err)));
        assert_non_null(strstr(err, "ssl.principal.mapping.rules, rule 2: "));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_beside_the_model),
                                       cmocka_unit_test(test_a_nul_does_not_end_a_name),
                                       cmocka_unit_test(test_rules_that_would_mean_something_else)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
