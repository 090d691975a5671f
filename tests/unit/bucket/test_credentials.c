// Each source of credentials. Every bucket here has sluice.tier.s3.credentials.endpoint set to a mock on loopback.
#include "server_test.h"

#include "engine/base/log.h"

static const char *const temporary[] = {"web-identity", "container", "instance"};
static char issuer[64], warning[SL_LOG_LINE_MAX + 1];

static int try_mode(const char *mode, const char *more)
{
    return store_try(
        text("sluice.tier.url=s3://tier\nsluice.tier.s3.endpoint=%s\nsluice.tier.s3.credentials=%s\n"
             "sluice.tier.s3.credentials.endpoint=%s%s\n%s",
             server.endpoint, mode, issuer, strcmp(mode, "container") ? "/" : "/container", more),
        NULL);
}

static void write_token(const char *token)
{
    FILE *f = fopen(text("%s/token", rig.folder), "w");
    fprintf(f, "\xef\xbb\xbf%s\r\n", token);
    fclose(f);
}

static int reset(void **state)
{
    store_close();
    tell("issuer.requests = issuer.issued = 0; issuer.lifetime = 3600; issuer.response = None");
    write_token(tell("(setattr(issuer, 'token', 's3cret+of/identity='), issuer.token)[1]"));
    setenv("AWS_ROLE_ARN", tell("issuer.ROLE"), 1);
    setenv("AWS_WEB_IDENTITY_TOKEN_FILE", text("%s/token", rig.folder), 1);
    setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", text("%s/token", rig.folder), 1);
    return 0;
}

static void test_static_asks_only_the_store(void **state)
{
    assert_int_equal(try_mode("static", ""), -EINVAL);
    assert_says(rig.err, "sluice.tier.s3.access.key");
    tell("mock.credentials['from-variables'] = 'its-s3cret', 'a token', None");
    setenv("AWS_ACCESS_KEY_ID", "from-variables", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "its-s3cret\n", 1);
    setenv("AWS_SESSION_TOKEN", "a token", 1);
    assert_int_equal(try_mode("static", ""), 0);
    assert_result(put("x", 1), 0);
    tell("mock.fail(400, 'ExpiredToken', times=1)");
    assert_fails(put("x", 1), -EACCES, "expired");
    // Keys and variables are never mixed.
    assert_int_equal(try_mode("static", "sluice.tier.s3.access.key=dummykey"), -EINVAL);
    assert_int_equal(
        try_mode("static", "sluice.tier.s3.access.key=dummykey\nsluice.tier.s3.secret.key=" SECRET " "), 0);
    assert_result(put("x", 1), 0);
    assert_int_equal(try_mode("static", "sluice.tier.s3.access.key=a\\r\\nb\nsluice.tier.s3.secret.key=c"),
                     -EINVAL);
    assert_int_equal(number("issuer.requests"), 0);
}

static void put_one(void *arg)
{
    assert_result(put("x", 0), 0);
}

static void test_one_fetch_serves_all_callers(void **state)
{
    struct spawned callers[6];
    reactor_make();
    for (size_t m = 0; m < SL_ARRAY_LEN(temporary); m++) {
        reset(NULL);
        assert_int_equal(try_mode(temporary[m], ""), 0);
        assert_int_equal(number("issuer.requests"), 0);
        for (size_t i = 0; i < SL_ARRAY_LEN(callers); i++)
            spawn(&callers[i], put_one, NULL);
        for (size_t i = 0; i < SL_ARRAY_LEN(callers); i++)
            join(&callers[i]);
        assert_int_equal(number("issuer.issued"), 1);
        assert_string_equal(tell("mock.requests[-1].access_key"), "temporary1");
    }
    store_close();
    reactor_remove();
}

static void test_expired_ones_are_replaced_with_the_newest_token(void **state)
{
    for (size_t m = 0; m < SL_ARRAY_LEN(temporary); m++) {
        reset(NULL);
        assert_int_equal(try_mode(temporary[m], ""), 0);
        assert_result(put("x", 1), 0);
        tell("issuer.token = 'rotated'; mock.credentials['temporary1'] = "
             "(*mock.credentials['temporary1'][:2], 1)");
        write_token("rotated");
        assert_result(put("x", MIB + 1), 0);
        assert_int_equal(number("issuer.issued"), 2);
    }
}

static void keep_warning(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    snprintf(warning, sizeof(warning), "%s", line);
}

// The store would take the old ones for ever, so only their age can cause this.
static void test_renewal_at_half_of_the_lifetime(void **state)
{
    tell("issuer.lifetime = 4");
    assert_int_equal(try_mode("container", ""), 0);
    assert_result(put("x", 1), 0);
    tell("issuer.lifetime = 3600; mock.credentials.update({k: (*v[:2], None) for k, v in "
         "mock.credentials.items()})");
    long before = number("issuer.issued");
    usleep(2010000);
    assert_result(put("x", 1), 0);
    assert_int_equal(number("issuer.issued"), before + 1);
    assert_result(put("x", 1), 0);
    assert_int_equal(number("issuer.issued"), before + 1);
}

static void test_old_ones_serve_while_renewal_fails(void **state)
{
    sl_log_set_sink(keep_warning, NULL);
    for (int lifetime = 3; !*warning; lifetime *= 2) { // a busy machine may miss the second half
        assert_true(lifetime < 100);
        tell(text("issuer.lifetime = %d; issuer.response = None", lifetime));
        assert_int_equal(try_mode("web-identity", ""), 0);
        assert_result(put("x", 1), 0);
        tell("issuer.response = 503, b''");
        usleep(lifetime * 500000 + 10000);
        if (put("x", 1))
            *warning = 0;
    }
    sl_log_set_sink(NULL, NULL);
    assert_says(warning, "renewal of credentials failed");
    assert_null(strstr(warning, "s3cret"));
}

static void test_failures_name_their_cause(void **state)
{
    static const struct {
        const char *mode, *python, *cause;
        int rc;
    } cases[] = {
        {"web-identity", "issuer.token = 'other'", "InvalidIdentityToken", -EACCES},
        {"web-identity", "issuer.response = 400, b'<Error><Message>No s3cret+of/identity=</Message></Error>'",
         "HTTP 400", -EACCES},
        {"container", "issuer.token = 'other'", "credentials=container): HTTP 401", -EACCES},
        {"container", "issuer.response = 200, b'{\"SecretAccessKey\": \"s3cret\"}'", "holds none", -EIO},
        {"container", "issuer.response = 200, b' ' * 100000", "too long", -EIO},
        {"instance", "issuer.response = 500, b''", "HTTP 500", -EIO},
        {"instance", "issuer.response = 200, b''", "no IAM role", -EACCES},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        reset(NULL);
        tell(cases[i].python);
        assert_int_equal(try_mode(cases[i].mode, ""), 0);
        assert_fails(get("x", 0, 1), cases[i].rc, cases[i].cause);
    }
    reset(NULL);
    unlink(text("%s/token", rig.folder));
    assert_int_equal(try_mode("web-identity", ""), 0);
    assert_fails(get("x", 0, 1), -EACCES, "/token");
    store_close();
    unsetenv("AWS_ROLE_ARN");
    assert_int_equal(try_mode("web-identity", ""), -EINVAL);
    assert_says(rig.err, "AWS_ROLE_ARN");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_static_asks_only_the_store, reset),
        cmocka_unit_test_setup(test_one_fetch_serves_all_callers, reset),
        cmocka_unit_test_setup(test_expired_ones_are_replaced_with_the_newest_token, reset),
        cmocka_unit_test_setup(test_renewal_at_half_of_the_lifetime, reset),
        cmocka_unit_test_setup(test_old_ones_serve_while_renewal_fails, reset),
        cmocka_unit_test_setup(test_failures_name_their_cause, reset),
    };
    scratch_make();
    server_start("lib.s3mock", NULL, NULL);
    bool tap = getenv("CMOCKA_MESSAGE_OUTPUT"); // as tools/test reads it
    clearenv();
    if (tap)
        cmocka_set_message_output(CM_OUTPUT_TAP);
    snprintf(issuer, sizeof(issuer), "%.60s", tell("issuer.endpoint"));
    if (strncmp(issuer, "http://127.0.0.1:", strlen("http://127.0.0.1:")) != 0)
        return 1; // an empty endpoint would mean the default
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    store_close();
    server_stop();
    scratch_remove();
    return failed;
}
