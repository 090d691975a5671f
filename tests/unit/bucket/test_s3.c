// The S3 driver against a mock that misbehaves: what is repeated, what is not, and what the message says.
#include "server_test.h"

#include "engine/bucket/s3.h"

#include <sys/stat.h>

static char mock_settings[512];

// Returns the driver's state. Its timeouts are long, so that a busy machine adds no attempts.
static struct s3 *open_with(const char *more)
{
    struct store store;
    store_open(text("%s\n%s", mock_settings, more));
    bucket_port_destroy(rig.port);
    bucket_close(rig.bucket);
    assert_int_equal(s3_open(rig.cfg, &store, rig.err, sizeof(rig.err)), 0);
    rig.bucket = bucket_from_store("test", &store, 16);
    rig.port = bucket_port_create(rig.bucket, rig.r);
    struct s3 *s3 = store.state;
    s3->second_ms = 60000;
    s3->connect_ms = 600000;
    return s3;
}

static int list_all(void)
{
    struct sbuf b = {0};
    int rc = bucket_list(rig.port, "", "", note_entry, &b, &why);
    sbuf_free(&b);
    return rc;
}

static void all_fail(int expected, const char *cause)
{
    assert_fails(get("x", 0, 1), expected, cause);
    assert_fails(put("y", 1), expected, cause);
    assert_fails(list_all(), expected, cause);
    assert_fails(bucket_delete(rig.port, "x", &why), expected, cause);
}

static void test_refusals_name_their_cause(void **state)
{
    static const char *const cases[][2] = {
        {"sluice.tier.s3.access.key=other", "does not know the access key"},
        {"sluice.tier.s3.secret.key=other-s3cret", "the secret key is wrong"},
        {"sluice.tier.s3.session.token=a-s3cret", "the session token is not valid"},
        {"sluice.tier.url=s3://other", "the bucket does not exist"},
        {"sluice.tier.s3.region=eu-west-1", "set sluice.tier.s3.region=us-east-1"},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        open_with(cases[i][0]);
        all_fail(-EACCES, cases[i][1]);
        assert_fails(put("y", MIB + 1), -EACCES, cases[i][1]);
    }
    open_with("");
    tell("mock.skew = 1200");
    all_fail(-EACCES, "the clock of this machine");
    tell(
        "mock.skew = 0; mock.fail(301, 'PermanentRedirect', {'x-amz-bucket-region': 'eu-north-1'}, times=4)");
    all_fail(-EACCES, "set sluice.tier.s3.region=eu-north-1");
    tell("mock.fail(403, 'AccessDenied', times=4)");
    all_fail(-EACCES, "s3:ListBucket");
    tell("mock.fail(403, 'InvalidObjectState', times=4)");
    all_fail(-EACCES, "archive storage class");
    tell("mock.fail(400, 'ExpiredToken', times=4)");
    all_fail(-EACCES, "the session token has expired");
    tell("mock.respond(404, b'<html>Not found', times=4)");
    all_fail(-EACCES, "not that of an S3 server");
    tell("mock.respond(400, b'<Error><Code>Odd</Code><Message>Not " SECRET "</Message></Error>', times=4)");
    all_fail(-EACCES, "HTTP 400 Odd");
    tell("mock.credentials['short'] = 'Key', None, None");
    open_with("sluice.tier.s3.access.key=short\nsluice.tier.s3.secret.key=Key");
    assert_result(get("none", 0, 1), -ENOENT);
}

static void test_passing_failures_are_repeated(void **state)
{
    static const char *const faults[] = {
        "fail(500, 'InternalError',",    "fail(503, 'SlowDown',",
        "fail(429, 'TooManyRequests',",  "fail(307, 'TemporaryRedirect',",
        "fail(409, 'OperationAborted',", "fail(400, 'RequestTimeout',",
        "respond(502, b'<html>',",       "break_off(",
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(faults); i++) {
        tell(text("[mock.%s times=1, op=op) for op in ('get', 'put', 'list', 'delete')]", faults[i]));
        assert_result(put("y", i % 2 ? MIB + 1 : 1), 0);
        assert_result(get("y", 0, 1), 0);
        assert_result(bucket_delete(rig.port, "y", &why), 0);
        assert_string_equal(listing("", ""), "x=1000 ");
        assert_string_equal(tell("all(f.hits for f in mock.faults)"), "True");
    }
    tell("mock.requests.clear(); mock.fail(500, 'InternalError')");
    assert_fails(get("x", 0, 1), -EIO, "HTTP 500 InternalError");
    assert_int_equal(number("mock.count()"), 4);
}

static void test_a_get_goes_on_where_it_broke_off(void **state)
{
    tell("mock.break_off(after_bytes=300, times=2)");
    assert_result(get("x", 100, 800), 0);
    assert_string_equal(tell("[q.range for q in mock.requests]"),
                        "['bytes=100-899', 'bytes=400-899', 'bytes=700-899']");
}

static void test_other_bytes_than_the_range_are_an_error(void **state)
{
    static const char *const responses[] = {
        "200, b'abcd'",
        "206, b'abcd'",
        "200, b''",
        "206, b'abcd', {'Content-Range': 'bytes 0-3/1000'}",
        "206, b'ab', {'Content-Range': 'bytes 10-11/1000'}",
        "206, b'abcde', {'Content-Range': 'bytes 10-14/1000'}",
        "206, b'abcde', {'Content-Range': 'bytes 10-13/1000'}",
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(responses); i++) {
        tell(text("mock.heal(); mock.respond(%s)", responses[i]));
        assert_result(get("x", 10, 4), -EIO);
    }
}

static void test_status_200_for_a_range_that_covers_the_object(void **state)
{
    tell("mock.whole_objects = True");
    assert_result(get("x", 0, 1000), 0);
    assert_result(get("x", 0, 1001), -ERANGE);
    tell("mock.whole_objects = False; mock.respond(200, bytes(1000))");
    assert_result(get("x", 0, 999), -EIO);
    assert_result(get("x", 1, 1000), -EIO);
}

static void test_a_store_without_100_continue_is_asked_once(void **state)
{
    for (int continues = 1; continues >= 0; continues--) {
        tell(text("mock.expectations = 0; mock.continues = %d", continues));
        for (int i = 0; i < 3; i++)
            assert_result(put("y", MIB + 1), 0);
        assert_int_equal(number("mock.expectations"), continues ? 3 : 1);
    }
    tell("mock.continues = True");
}

static void test_a_put_that_breaks_off(void **state)
{
    tell("mock.break_off(after_bytes=2 << 20, times=1)");
    assert_result(put("y", 3 * MIB), -EIO);
    assert_string_equal(listing("", ""), "x=1000 ");
    tell("mock.break_off(after_bytes=100, times=1)");
    assert_result(put("y", 50000), 0);
    assert_result(get("y", 0, 50000), 0);
}

static void test_a_broken_listing_is_never_a_short_one(void **state)
{
    tell("mock.page = 1; mock.put('y', b''); mock.put('z', b''); mock.put('y\\x01', b''); mock.put('y/', "
         "b'')");
    tell("mock.break_off(skip=1, after_bytes=100, times=1)");
    assert_string_equal(listing("", ""), "x=1000 y=0 z=0 ");
    tell("mock.respond(200, b'<ListBucketResult><IsTruncated>false</IsTruncated>', skip=1)");
    assert_fails(list_all(), -EIO, "malformed or incomplete");
}

static void test_a_connection_is_kept_and_replaced(void **state)
{
    long before = number("mock.connections");
    for (int i = 0; i < 10; i++)
        assert_result(get("x", 0, 1), 0);
    assert_true(number("mock.connections") - before < 10);
    tell("mock.listener.disconnect()");
    assert_result(put("y", MIB + 1), 0);
    tell("mock.kill()");
    assert_fails(get("x", 0, 1), -EIO, "no connection to 127.0.0.1");
    tell("mock.start()");
    assert_result(get("x", 0, 1), 0);
}

static void test_a_silent_store(void **state)
{
    open_with("")->second_ms = 100;
    tell("mock.hang(after_bytes=10, times=1); mock.hang()");
    assert_fails(get("x", 0, 1000), -EIO, "no response for 800 ms");
    assert_says(why.text, "timeout at 127.0.0.1");
}

static void test_a_listing_that_times_out_names_the_setting(void **state)
{
    open_with("")->second_ms = 70;
    tell("mock.hang()");
    assert_fails(list_all(), -EIO, "raise sluice.tier.s3.list.timeout.seconds");
}

static void test_a_slow_listing_with_a_longer_timeout(void **state)
{
    open_with("sluice.tier.s3.list.timeout.seconds=600")->second_ms = 70;
    tell("mock.delay = 1.5"); // more than the third attempt gets by default
    assert_result(list_all(), 0);
    tell("mock.delay = 0");
}

static void get_cancelled(void *arg)
{
    assert_result(get("x", 0, 1), -ECANCELED);
}

static void put_cancelled(void *arg)
{
    assert_result(put("y", 3 * MIB), -ECANCELED);
}

static void test_cancel_ends_calls_that_hang(void **state)
{
    struct spawned callers[2];
    reactor_make();
    open_with("");
    tell("mock.hang(op='put', after_bytes=1000); mock.hang()");
    spawn(&callers[0], get_cancelled, NULL);
    spawn(&callers[1], put_cancelled, NULL);
    await("mock.in_flight['all'] == 2");
    bucket_port_cancel(rig.port);
    join(&callers[0]);
    join(&callers[1]);
    store_close();
    reactor_remove();
}

static void test_slow_down_halves_the_requests_in_flight(void **state)
{
    struct s3_pace p;
    struct job j = {.kind = JOB_GET}, upload = {.kind = JOB_PUT, .bytes = 1};
    int64_t entered[16];
    s3_pace_init(&p);
    for (int i = 0; i < 16; i++)
        entered[i] = s3_pace_enter(&p, &j);
    for (int i = 0; i < 8; i++)
        s3_pace_leave(&p, &j, entered[i], S3_SLOW_DOWN, false);
    assert_int_equal(p.limit, 8); // once, for requests that were in flight together
    assert_true(s3_pace_enter(&p, &upload) > 0);
    for (int i = 8; i < 16; i++)
        s3_pace_leave(&p, &j, entered[i], S3_FINAL, true);
    assert_int_equal(p.limit, 10);
    s3_pace_destroy(&p);

    struct s3 *s3 = open_with("");
    tell("mock.fail(503, times=1)");
    assert_result(get("x", 0, 1), 0);
    assert_int_equal(s3->pace.limit, 1);
}

// libcurl itself takes names below localhost for loopback.
static void test_virtual_host_style_and_proxy(void **state)
{
    const char *port = strrchr(server.endpoint, ':');
    open_with(text("sluice.tier.s3.endpoint=http://LocalHost%s/\nsluice.tier.s3.path.style=false", port));
    assert_string_equal(listing("", ""), "x=1000 ");
    assert_result(get("x", 0, 1), 0);
    assert_string_equal(tell("mock.requests[-1].host + mock.requests[-1].target"),
                        text("tier.localhost%s/x", port));

    setenv("no_proxy", "*", 1);
    open_with(text("sluice.tier.s3.proxy=%s", server.endpoint));
    assert_result(get("x", 0, 1), 0);
    assert_string_equal(tell("mock.requests[-1].target"), text("%s/tier/x", server.endpoint));
    open_with(text("sluice.tier.s3.proxy=http://user:s3cret@127.0.0.1%s0000", port));
    assert_fails(get("x", 0, 1), -EIO, "proxy");
    store_close();
    unsetenv("no_proxy");

    setenv("http_proxy", server.endpoint, 1);
    open_with("");
    assert_result(get("x", 0, 1), 0);
    assert_string_equal(tell("mock.requests[-1].target"), "/tier/x");
    store_close();
    unsetenv("http_proxy");
}

static void test_https(void **state)
{
    tell("import pathlib; from lib import certs, s3mock");
    tell(text(
        "ca = certs.Authority(pathlib.Path('%s')); secure = s3mock.S3Mock(pem=ca.issue('store'), port=0)",
        rig.folder));
    tell("secure.start(); (ca.dir / 'saved.crt').write_bytes(b'\\xef\\xbb\\xbf' + "
         "ca.crt.read_bytes().replace(b'\\n', b'\\r\\n'))");
    char endpoint[100];
    snprintf(endpoint, sizeof(endpoint), "sluice.tier.s3.endpoint=%.60s", tell("secure.endpoint"));
    open_with(text("%s\nsluice.tier.s3.ca.file=%s/saved.crt", endpoint, rig.folder));
    assert_result(put("y", MIB + 1), 0);
    assert_result(get("y", 1, MIB), 0);
    open_with(endpoint);
    assert_fails(get("y", 0, 1), -EACCES, "its certificate is not trusted");
    assert_says(why.text, "sluice.tier.s3.ca.file");
    open_with(text("%s\nsluice.tier.s3.ca.file=%s/ca.key", endpoint, rig.folder));
    assert_fails(get("y", 0, 1), -EACCES, "sluice.tier.s3.ca.file");
    tell("secure.kill()");
}

// The loader reads LD_LIBRARY_PATH at the start of a program, so this one runs again.
static void test_missing_libraries(void **state)
{
    static const char *const cases[][2] = {{"libcurl.so.4", "package libcurl4"},
                                           {"libexpat.so.1", "package libexpat1"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        char *path = text("%s/%s", rig.folder, cases[i][0]),
             *variable = text("LD_LIBRARY_PATH=%s", rig.folder);
        int status = -1;
        close(creat(path, 0600));
        pid_t pid = fork();
        if (!pid) {
            execle("/proc/self/exe", "test_s3", mock_settings, cases[i][1], (char *)NULL,
                   (char *[]){variable, NULL});
            _exit(127);
        }
        waitpid(pid, &status, 0);
        assert_int_equal(status, 0);
        unlink(path);
    }
}

static int with_one_object(void **state)
{
    open_with("");
    tell("mock.heal(); mock.objects.clear(); mock.page = 1000");
    await("mock.in_flight['all'] == 0");
    assert_result(put("x", 1000), 0);
    tell("mock.requests.clear()");
    return 0;
}

int main(int argc, char **argv)
{
#define TEST(fn) cmocka_unit_test_setup(fn, with_one_object)
    const struct CMUnitTest tests[] = {
        TEST(test_refusals_name_their_cause),
        TEST(test_passing_failures_are_repeated),
        TEST(test_a_get_goes_on_where_it_broke_off),
        TEST(test_other_bytes_than_the_range_are_an_error),
        TEST(test_status_200_for_a_range_that_covers_the_object),
        TEST(test_a_store_without_100_continue_is_asked_once),
        TEST(test_a_put_that_breaks_off),
        TEST(test_a_broken_listing_is_never_a_short_one),
        TEST(test_a_connection_is_kept_and_replaced),
        TEST(test_a_silent_store),
        TEST(test_a_listing_that_times_out_names_the_setting),
        TEST(test_a_slow_listing_with_a_longer_timeout),
        TEST(test_cancel_ends_calls_that_hang),
        TEST(test_slow_down_halves_the_requests_in_flight),
        TEST(test_virtual_host_style_and_proxy),
        TEST(test_https),
        TEST(test_missing_libraries),
    };
    if (argc == 3) {
        store_open(argv[1]);
        all_fail(-EACCES, argv[2]);
        store_close();
        return 0;
    }
    scratch_make();
    server_start("lib.s3mock", NULL, NULL);
    snprintf(mock_settings, sizeof(mock_settings), "%.500s", server_settings());
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    store_close();
    server_stop();
    scratch_remove();
    return failed;
}
