// The pure parts of the console: heads of requests, names of hosts, tokens and links, values over time.
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "net/httpd/head.h"
#include "tools/console/series.h"
#include "tools/console/token.h"

#define TOKEN "0123456789abcdef0123456789abcdef"

static int parse(const char *first, const char *fields, struct httpd_head *h)
{
    static char text[512];
    return httpd_head_parse_up_to(
        text, (size_t)snprintf(text, sizeof(text), "%s\r\n%s\r\n\r\n", first, fields), 0, h);
}

static void test_heads(void **state)
{
    static const char *const ambiguous[] = {"Host: a\r\nhost: a",
                                            "Host : a",
                                            "Host: a\r\n b: c",
                                            "Host: a\nOrigin: b",
                                            "Host: a\rb",
                                            "Host: a\r\nContent-Length: +1",
                                            "Host: a\r\nContent-Length: 1, 1",
                                            "Host: a\r\nContent-Length:",
                                            "Host: a\r\nContent-Length: 1\r\nContent-Length: 2"};
    static const char *const firsts[] = {"",
                                         "GET",
                                         "GET /",
                                         "GET  / HTTP/1.1",
                                         "GET a HTTP/1.1",
                                         "GET / HTTP/2.0",
                                         "GET http:/// HTTP/1.1",
                                         "GET http://a@b/ HTTP/1.1",
                                         "GET ftp://a/ HTTP/1.1"};
    struct httpd_head h;
    assert_int_equal(parse("POST /a?b HTTP/1.1", "hOsT:\t x:1 \r\ncontent-length:262144", &h), 0);
    assert_string_equal(h.path, "/a");
    assert_string_equal(h.host, "x:1");
    assert_true(h.length == HTTPD_BODY_MAX && !h.close && !h.origin);
    assert_int_equal(parse("GET / HTTP/1.0", "Accept: a", &h), 0);
    assert_null(h.host);
    assert_int_equal(parse("GET HTTPS://[::1]:2?q HTTP/1.1", "Host: other", &h), 0);
    assert_string_equal(h.host, "[::1]:2");
    assert_string_equal(h.path, "/");
    assert_string_equal(h.query, "q");
    for (size_t i = 0; i < SL_ARRAY_LEN(ambiguous); i++)
        assert_int_equal(parse("POST / HTTP/1.1", ambiguous[i], &h), 400);
    for (size_t i = 0; i < SL_ARRAY_LEN(firsts); i++)
        assert_int_equal(parse(firsts[i], "Host: a", &h), 400);
    assert_int_equal(parse("POST / HTTP/1.1", "Host: a\r\nTransfer-Encoding: chunked", &h), 411);
    assert_int_equal(parse("POST / HTTP/1.1", "Host: a\r\nContent-Length: 18446744073709551617", &h), 413);
}

static void test_hosts(void **state)
{
    static const char *const ours[] = {"192.0.2.1", "[::1]:1", "LOCALHOST:65535", "one", "Two:80"};
    static const char *const foreign[] = {
        "", ":80", "on", "ones", "one, two", "[::1", "[::1]a", "localhost:80@a", "localhost:65536"};
    for (size_t i = 0; i < SL_ARRAY_LEN(ours); i++)
        assert_true(httpd_host_fits(ours[i], "one, two"));
    for (size_t i = 0; i < SL_ARRAY_LEN(foreign); i++)
        assert_false(httpd_host_fits(foreign[i], "one, two"));
    assert_true(httpd_is_loopback("127.8.0.1") && httpd_is_loopback("::1"));
    assert_false(httpd_is_loopback("") || httpd_is_loopback("0.0.0.0") || httpd_is_loopback("::") ||
                 httpd_is_loopback("127.example"));
}

static void test_links(void **state)
{
    char code[CONSOLE_SECRET];
    struct console_links last = {0};
    int64_t made = 1000000;
    console_link_code("", made, code);
    assert_false(console_link_spend("", code, made, &last) || console_link_spend(TOKEN, code, made, &last));
    assert_false(console_secret_is("", ""));
    console_link_code(TOKEN, made, code);
    assert_false(console_link_spend(TOKEN, code, made + CONSOLE_LINK_MS + 1, &last));
    assert_false(console_link_spend(TOKEN, code, made - 60000, &last));
    assert_true(console_link_spend(TOKEN, code, made + CONSOLE_LINK_MS, &last));
    assert_false(console_link_spend(TOKEN, code, made, &last));
    code[6] = '1'; // a later time under the same MAC
    assert_false(console_link_spend(TOKEN, code, made, &last));
    // Older links stay valid, and none works twice, also when more are used than can be remembered.
    for (int round = 0; round < 2; round++) {
        for (int64_t i = 0; i < 200; i++) {
            console_link_code(TOKEN, made - 200 + (i ^ 1), code);
            assert_int_equal(console_link_spend(TOKEN, code, made, &last), !round);
        }
    }
}

static void test_token_files(void **state)
{
    static const char *const files[] = {
        TOKEN, "\xef\xbb\xbf" TOKEN "\r\n", "", "short\n", "\xff\xfe" TOKEN, TOKEN "\n" TOKEN};
    for (size_t i = 0; i < SL_ARRAY_LEN(files); i++) {
        char path[] = "/tmp/sluice-token-XXXXXX", token[CONSOLE_SECRET], err[256];
        int f = mkstemp(path);
        assert_true(dprintf(f, "%s", files[i]) >= 0);
        close(f);
        assert_int_equal(console_token_load(path, true, token, err, sizeof(err)), i < 2);
        assert_string_equal(token, i < 2 ? TOKEN : "");
        unlink(path);
    }
}

static void shows(const struct series *s, uint64_t now, const char *values)
{
    struct sbuf b = {0};
    series_print(s, now, (const char *const[]){"v"}, &b);
    b.data[b.len - 1] = 0;
    assert_string_equal(strchr(b.data, '['), values);
    sbuf_free(&b);
}

static void test_series(void **state)
{
    struct series s;
    series_init(&s, SPAN_RECENT, 300, 1);
    series_put(&s, 0, &(float){1});
    series_put(&s, 299, &(float){3});
    shows(&s, 299, "[null,null,2]");
    series_put(&s, 600, &(float){5});
    shows(&s, 600, "[2,null,5]");
    shows(&s, 900, "[null,5,null]");
    series_put(&s, 1200, &(float){NAN});
    shows(&s, 1200, "[5,null,null]");
    series_put(&s, 900000, &(float){7});
    shows(&s, 900000, "[null,null,7]");
    series_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_heads), cmocka_unit_test(test_hosts),
                                       cmocka_unit_test(test_links), cmocka_unit_test(test_token_files),
                                       cmocka_unit_test(test_series)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
