// Regular expressions of clients: what Kafka accepts, and what is refused before RE2 spends memory on it.
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/sbuf.h"
#include "engine/coord/modern/regex.h"
#include "engine/coord/modern/regex_scan.h"

static void topics_match(void **state)
{
    static const struct {
        const char *pattern, *matches, *misses;
    } CASES[] = {
        {"(?<x>orders).*", "orders.eu", "order"},
        {"(?P<x>a)(?<y>b)", "ab", "a"},
        {"orders\\.\\pL{1,200}", "orders.eu", "orders.1"},
        {"a\xc3\xa9?\\pL{1,200}", "ab", "a"},
        {"[a-\\x{17f}]\\PL{1,200}", "z1", "A1"},
        {"[(?<]x", "<x", "Px"},
        {"[]\\](?<]x", "]x", "Px"},
        {"[[:digit:](?<]x", "1x", "Px"},
        {"\\Q(?<\\Ex", "(?<x", "(?P<x"},
        {"\\(?<x", "<x", "P<x"},
        {"a{,2}", "a{,2}", "aa"},
        {"(?i)([a-z0-9_-]{1,60}\\.){1,10}x", "A.b.X", "x"},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        const char *why = "";
        struct cg_regex *re = cg_regex_compile_for_topics(CASES[i].pattern, strlen(CASES[i].pattern), &why);
        if (!re || !cg_regex_matches(re, CASES[i].matches, strlen(CASES[i].matches)) ||
            cg_regex_matches(re, CASES[i].misses, strlen(CASES[i].misses)))
            fail_msg("%s: %s", CASES[i].pattern, re ? "a wrong match" : why);
        cg_regex_free(re);
    }
}

static void other_texts_keep_unicode(void **state)
{
    const char *why;
    struct cg_regex *re = cg_regex_compile("(?<n>\\pL)", 9, &why);
    assert_true(cg_regex_matches(re, "\xc3\xa9", 2));
    cg_regex_free(re);
    assert_null(cg_regex_compile("\\pL{1,200}", 10, &why));
    assert_null(cg_regex_compile_for_topics("(?<=a)b", 7, &why));
}

static ssize_t scan_repeated(const char *front, const char *piece, int times)
{
    struct sbuf b = {0};
    sbuf_puts(&b, front);
    for (int i = 0; i < times; i++)
        sbuf_puts(&b, piece);
    char *out = malloc(REGEX_SCAN_GROWTH * b.len);
    ssize_t n = regex_scan(b.data, b.len, false, out);
    free(out);
    sbuf_free(&b);
    return n;
}

static void expensive_patterns_do_not_reach_re2(void **state)
{
    assert_int_equal(scan_repeated("(?i)", "\\pL", 10000), -E2BIG);
    assert_int_equal(scan_repeated("", "[\\P{Greek}]", 1000), -E2BIG);
    assert_int_equal(scan_repeated("(?i)", "[a-\\x{10ffff}]", 1000), -E2BIG);
    assert_int_equal(scan_repeated("", "a{1,999}b{1,999}", 2000), -E2BIG);
    assert_int_equal(scan_repeated("", "a{1000}b{1000}", 2000), -E2BIG);
    assert_int_equal(scan_repeated("", "a?", 30000), -E2BIG);
    assert_int_equal(scan_repeated("", "(a?b?c?d?e?f?){1000}", 2), -E2BIG);
    assert_int_equal(scan_repeated("", ".", 100000), -E2BIG);
    assert_int_equal(scan_repeated("(?i)", "\\W", 60000), -E2BIG);
    assert_int_equal(scan_repeated("", "[[:", 40000), -E2BIG);
    assert_int_equal(scan_repeated("", "(", 2000), -E2BIG);
    assert_int_equal(scan_repeated("", "a", REGEX_SCAN_BYTES_MAX + 1), -E2BIG);
    assert_true(scan_repeated("x", "|orders\\.region-[0-9]+\\..*", 1500) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(topics_match),
        cmocka_unit_test(other_texts_keep_unicode),
        cmocka_unit_test(expensive_patterns_do_not_reach_re2),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
