// What the HTTP server parses for the schema registry: chunked bodies, paths and queries.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/rand.h"
#include "net/httpd/chunks.h"
#include "net/httpd/head.h"
#include "net/httpd/target.h"

static void chunks_of_any_size_give_the_body(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (int round = 0; round < 300; round++) {
        char sent[600];
        size_t n = sl_rand_below(&r, sizeof(sent)), taken = 0;
        struct sbuf wire = {0}, body = {0};
        struct httpd_chunks c = {.body_max = n};
        for (size_t i = 0; i < n; i++)
            sent[i] = "\r\n0;a"[sl_rand_below(&r, 5)];
        for (size_t at = 0, size; at < n; at += size) {
            size = 1 + sl_rand_below(&r, n - at);
            sbuf_printf(&wire, sl_rand_below(&r, 2) ? "%zx\r\n" : "00%zX;name=value\r\n", size);
            sbuf_append(&wire, sent + at, size);
            sbuf_puts(&wire, "\r\n");
        }
        sbuf_puts(&wire, round % 2 ? "0\r\n\r\nNEXT" : "0\r\nChecksum: 1\r\n\r\nNEXT");
        while (!c.done && !c.status)
            taken += httpd_chunks_feed(&c, wire.data + taken, 1 + sl_rand_below(&r, wire.len - taken), &body);
        assert_int_equal(c.status, 0);
        assert_string_equal(wire.data + taken, "NEXT");
        assert_true(body.len == n && !memcmp(sbuf_cstr(&body), sent, n));
        sbuf_free(&wire);
        sbuf_free(&body);
    }
}

static int status_of_chunks(const char *wire)
{
    struct httpd_chunks c = {.body_max = 16};
    struct sbuf body = {0};
    (void)httpd_chunks_feed(&c, wire, strlen(wire), &body);
    sbuf_free(&body);
    return c.status;
}

static int status_of_fields(const char *fields)
{
    char text[256];
    struct httpd_head h;
    return httpd_head_parse_up_to(
        text, (size_t)snprintf(text, sizeof(text), "POST / HTTP/1.1\r\n%s\r\n\r\n", fields), 1 << 20, &h);
}

// A proxy in front of the server must not find the end of a request elsewhere.
static void ambiguous_framing_is_refused(void **state)
{
    static const char *const malformed[] = {"\r\n",   "1\na\r\n",   "1\r\nab\r\n", "-1\r\n",  "0x1\r\n",
                                            "1 \r\n", "1;a\nb\r\n", "0\r\n\n",     "1\r\na\n"};
    for (size_t i = 0; i < SL_ARRAY_LEN(malformed); i++)
        assert_int_equal(status_of_chunks(malformed[i]), 400);
    assert_int_equal(status_of_chunks("10000000000000001\r\n"), 413);
    assert_int_equal(status_of_chunks("9\r\n123456789\r\n8\r\n"), 413);
    assert_int_equal(status_of_fields("Transfer-Encoding: Chunked"), 0);
    assert_int_equal(status_of_fields("Transfer-Encoding: chunked\r\nContent-Length: 0"), 400);
    assert_int_equal(status_of_fields("Transfer-Encoding: gzip, chunked"), 411);
    assert_int_equal(status_of_fields("Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked"), 411);
    assert_int_equal(status_of_fields("Content-Length: 1048576"), 0);
    assert_int_equal(status_of_fields("Content-Length: 1048577"), 413);
}

static void targets_are_decoded_once(void **state)
{
    static const char *const malformed[] = {"/%",   "/%2",  "/%g0",
                                            "/%00", "/%c3", "/1/2/3/4/5/6/7/8/9/0/1/2/3/4/5/6/7"};
    struct httpd_target t;
    struct arena a;
    arena_init(&a, 0);
    assert_true(httpd_target_parse("//a%2Fb+%252F/%C3%A4/", "x=1%262+3&&flag&x=second", &a, &t));
    assert_int_equal(t.segments_n, 2);
    assert_string_equal(t.segments[0], "a/b+%2F");
    assert_string_equal(t.segments[1], "\xc3\xa4");
    assert_string_equal(httpd_target_parameter(&t, "x"), "1&2 3");
    assert_string_equal(httpd_target_parameter(&t, "flag"), "");
    assert_null(httpd_target_parameter(&t, "2"));
    for (size_t i = 0; i < SL_ARRAY_LEN(malformed); i++)
        assert_false(httpd_target_parse(malformed[i], NULL, &a, &t));
    arena_free(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(chunks_of_any_size_give_the_body),
                                       cmocka_unit_test(ambiguous_framing_is_refused),
                                       cmocka_unit_test(targets_are_decoded_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
