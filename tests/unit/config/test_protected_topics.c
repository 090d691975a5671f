// Which entries of sluice.protected.topics can match a topic's name.
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/err.h"
#include "engine/config/protected_topics.h"

static char text[PROTECTED_TOPICS_TEXT_MAX];

static bool useless(const char *list)
{
    return protected_topics_find_useless(list, NULL, text);
}

static void patterns_that_match_stay_allowed(void **state)
{
    static const char *const MATCHES[][2] = {
        {"*", "a"},      {"__*", "__x"}, {"a?", "a1"},   {"a[0-9]", "a1"},       {"[!_]*", "a"},
        {"[^ ]", "a"},   {"[]a]", "a"},  {"[a b]", "b"}, {"[[:digit:]]x", "1x"}, {"a\\.b", "a.b"},
        {"[\\]a]", "a"}, {".*", ".a"},   {"...", "..."}};
    for (size_t i = 0; i < SL_ARRAY_LEN(MATCHES); i++) {
        assert_int_equal(fnmatch(MATCHES[i][0], MATCHES[i][1], 0), 0);
        assert_false(useless(MATCHES[i][0]));
    }
    assert_false(useless(NULL) || useless("") || useless(" a ,\tb"));
}

static void mistakes_are_named(void **state)
{
    static const char *const WRONG[] = {
        "a b", "a;b", "^b.*", "[a,b]", "\"a\"", "'a'",         "a|b", "{a,b}", "a\\",     "\\*",
        "[",   "[]",  "[!",   "[[:",   "[ ]",   "[[:space:]]", ".",   "..",    "\xc3\xa4"};
    char name[251] = "";
    for (size_t i = 0; i < SL_ARRAY_LEN(WRONG); i++)
        assert_true(useless(WRONG[i]));
    assert_false(useless(memset(name, 'a', 249)));
    assert_true(useless(memset(name, 'a', 250)));
    assert_true(useless("good, a\nb") && strstr(text, "'a\\nb'"));
    assert_false(protected_topics_find_useless("a b,c", "d, a b", text));
    assert_true(protected_topics_find_useless("a b,c;d", "a b", text) && strstr(text, "'c;d'"));
}

static void digest_ignores_order(void **state)
{
    assert_int_equal(protected_topics_digest("123456789"), 0xe3069283); // the check value of CRC-32C
    assert_int_equal(protected_topics_digest("a,b"), protected_topics_digest(" b, a"));
    assert_int_not_equal(protected_topics_digest("a,b"), protected_topics_digest("ab"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(patterns_that_match_stay_allowed),
                                       cmocka_unit_test(mistakes_are_named),
                                       cmocka_unit_test(digest_ignores_order)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
