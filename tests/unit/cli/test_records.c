// The pure parts of showing and finding records: search, filters, Confluent's framing, internal topics.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/internal_json.h"
#include "tools/console/search.h"
#include "tools/schema/client/frame.h"

static const char VALUE[] =
    "{\"status\" : \"Failed\",\"id\":9223372036854775807,\"total\":\"10.50\",\"who\":\"M\\u00fcller "
    "\\ud83d\\ude00\",\n"
    "\"city\":\"ΟΔΟΣ\",\"none\":null,\"ok\":true,\"a.b\":{\"key\":1},\"lines\":[{\"n\":1},{\"n\":5}],"
    "\"long\":\"1234567890123456789012345\"}";

// -1: refused.
static int judge(const char *text, const char *filter, struct record_bytes value)
{
    static const uint8_t headers[] = "\x10Trace-Id\x06"
                                     "AbC";
    const struct record r = {.key = record_bytes_make("order-7", 7),
                             .value = value,
                             .headers = headers,
                             .headers_end = headers + sizeof(headers) - 1,
                             .header_count = 1};
    char err[256];
    struct search *s = search_new(kp_str_of(text), kp_str_of(filter), err, sizeof(err));
    if (!s)
        return -1;
    int verdict = (int)search_judge(s, &r, (struct search_undecoded){0});
    search_free(s);
    return verdict;
}

// `list` has | between its entries.
static void all(int verdict, bool as_filter, const char *list)
{
    char one[200];
    for (const char *at = list; *at; at += *at == '|') {
        size_t n = strcspn(at, "|");
        (void)snprintf(one, sizeof(one), "%.*s", (int)n, at);
        if (judge(as_filter ? NULL : one, as_filter ? one : NULL, record_bytes_make(VALUE, strlen(VALUE))) !=
            verdict)
            fail_msg("%s: expected %d", one, verdict);
        at += n;
    }
}

static void test_search(void **state)
{
    all(SEARCH_YES, false,
        "failed|ORDER-7|trace-id|abc|\"status\": \"FAILED\"|\"status\":\"failed\"|MÜLLER 😀|οδος|\"n\": 5");
    all(SEARCH_NO, false, "fa iled|paid|muller|\"status\": \"paid\"|order-7{");
}

static void test_binary_keys(void **state)
{
    static const struct {
        const char *key, *text, *filter;
        size_t n;
        enum search_verdict verdict;
    } cases[] = {
        {"\0\0\0\0\0\0\x30\x39", "12345", "key = 12345 and key > 99", 8, SEARCH_YES},
        {"\0\0\0\0\0\0\x30\x39", NULL, "key != 12345", 8, SEARCH_NO},
        {"\0\0\0\0\0\0\x30\x39", NULL, "key.id = 12345", 8, SEARCH_NO},
        {"\x80\0\0\0\0\0\0\0", "-9223372036854775808", "key < -9223372036854775807", 8, SEARCH_YES},
        {"\xff\xff\xff\xfe", "-2", "key = -2", 4, SEARCH_YES},
        {"\0abc", "abc", "key ~ abc", 4, SEARCH_YES},
        {"abcd", "1633837924", NULL, 4, SEARCH_NO}, // text is not shown as a number
        {"1234", NULL, "key > 2000", 4, SEARCH_NO},
        {"\0\0\7", "7", NULL, 3, SEARCH_NO},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        char err[256];
        const struct record r = {.key = record_bytes_make(cases[i].key, cases[i].n)};
        struct search *s = search_new(kp_str_of(cases[i].text), kp_str_of(cases[i].filter), err, sizeof(err));
        if (search_judge(s, &r, (struct search_undecoded){0}) != cases[i].verdict)
            fail_msg("case %zu", i);
        search_free(s);
    }
}

static void test_filters(void **state)
{
    all(SEARCH_YES, true,
        "status = failed|value.status==\"FAILED\"|status != paid|missing != 1|status ~ ail|id = "
        "9223372036854775807|"
        "id > 9223372036854775806|total = 10.5|total > 9|total < \"9\"|none = null|ok = "
        "true|ok|[\"a.b\"].key = 1|\"a.b\".key|"
        "lines.n = 5|lines[0].n = 1|key = Order-7|key ~ -7|header.trace-id = abc|who ~ MÜLL|  ok AND id >= 1 "
        "and  lines.n <= 1 |"
        "value ~ failed|long = 1234567890123456789012345");
    all(SEARCH_NO, true,
        "status = fail|status != failed|status > 0|id = 9223372036854775806|none|none > a|missing|missing < "
        "1|lines[0].n = 5|"
        "lines[2]|lines[99999999999999999999999]|key.x = 1|header.other|ok and missing|total = \"10.5\"|"
        "long = 1234567890123456789012346");
    all(-1, true,
        "= 1|a =|a b|a = 1 or b|a = 1 and |a.|a[1|\"a|a = \"\\x\"|a = 'x'|header = "
        "1|a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a");
    assert_int_equal(judge(NULL, "value = null", RECORD_NULL), SEARCH_YES);
    assert_int_equal(judge(NULL, "a", RECORD_NULL), SEARCH_NO);
}

static void test_numbers_and_text(void **state)
{
    static const char value[] =
        "{\"total\":19.96,\"zip\":\"1234\",\"code\":\"007\",\"month\":7,\"day\":\"2026-02-01\"}";
    static const struct {
        const char *filter;
        int verdict; // -1: refused
    } cases[] = {{"total > 1,000", -1},
                 {"total > $100", -1},
                 {"total > 100€", -1},
                 {"total <= -€5", -1},
                 {"total > 10k", -1},
                 {"total < eur100", SEARCH_NO},
                 {"total > \"1,000\"", SEARCH_YES},
                 {"total = 1.996e1", SEARCH_YES},
                 {"zip = 01234", SEARCH_NO},
                 {"zip != 01234", SEARCH_YES},
                 {"zip = +1234", SEARCH_NO},
                 {"zip = 1234.0", SEARCH_YES},
                 {"zip > 0999", SEARCH_YES},
                 {"code = 7", SEARCH_NO},
                 {"code = 007", SEARCH_YES},
                 {"month = 07", SEARCH_YES},
                 {"day > 2026-01-31", SEARCH_YES}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++)
        if (judge(NULL, cases[i].filter, record_bytes_text(value)) != cases[i].verdict)
            fail_msg("%s", cases[i].filter);
    assert_int_equal(judge(" 19.96\t", NULL, record_bytes_text(value)), SEARCH_YES);
}

static void test_filter_limit(void **state)
{
    struct sbuf b = {0};
    for (int i = 0; i < 400000; i++)
        sbuf_puts(&b, i ? ",1" : "[1");
    sbuf_putc(&b, ']');
    assert_int_equal(judge(NULL, "[0] = 1", record_bytes_make(b.data, b.len)), SEARCH_UNKNOWN);
    sbuf_free(&b);
}

static void test_frames(void **state)
{
    char path[FRAME_PATH_MAX];
    struct frame_indexes at;
    assert_int_equal(frame_read_id((const uint8_t *)"\0\0\0\1\2", 5, path), 5);
    assert_string_equal(path, "ids/258");
    assert_int_equal(frame_read_id((const uint8_t *)"\0\0\0\0\0\0\0\7", 8, path), 0);
    assert_int_equal(frame_read_indexes((const uint8_t *)"\4\2\6", 3, &at), 3);
    assert_true(at.n == 2 && at.at[0] == 1 && at.at[1] == 3);
    assert_int_equal(frame_read_indexes((const uint8_t *)"\4\2\6", 2, &at), 0);
    assert_int_equal(frame_read_indexes((const uint8_t *)"\2\1", 2, &at), 0);
}

static void test_internal_topics(void **state)
{
    const struct kp_bytes key = {(const uint8_t *)"\0\0\0\2tx", 6}, other = {(const uint8_t *)"\x7f\0", 2};
    struct sbuf out = {0};
    struct arena a;
    arena_init(&a, 0);
    assert_string_equal(internal_print_key(&out, "__transaction_state", other, &a), "unknown record type");
    assert_string_equal(internal_print_value(&out, "__transaction_state", key, other, &a),
                        "unknown record version");
    assert_string_equal(internal_print_value(&out, "__transaction_state", key, key, &a), "malformed record");
    assert_null(internal_print_key(&out, "__transaction_state", key, &a));
    assert_string_equal(out.data,
                        "{\"type\":0,\"name\":\"TransactionLogKey\",\"data\":{\"transactionalId\":\"tx\"}}");
    sbuf_free(&out);
    arena_free(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_search),           cmocka_unit_test(test_binary_keys),
        cmocka_unit_test(test_filters),          cmocka_unit_test(test_filter_limit),
        cmocka_unit_test(test_numbers_and_text), cmocka_unit_test(test_frames),
        cmocka_unit_test(test_internal_topics)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
