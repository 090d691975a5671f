// The portable spelling of .proto text: what changes, and what must stay.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "tools/registry/store/portable.h"

static bool becomes(const char *type, const char *text, const char *wanted)
{
    struct arena a;
    arena_init(&a, 0);
    const struct registry_content c = {.type = type, .text = text, .text_n = strlen(text)};
    const struct registry_content got = registry_content_portable(&c, &a);
    bool same = got.text_n == strlen(wanted) && !strcmp(got.text, wanted);
    arena_free(&a);
    return same;
}

static void test_changes(void **state)
{
    static const char *const cases[][2] = {
        {"o = { a: - 5 b: [ - inf, - .5e+3 ] };", "o = { a: -5 b: [ -inf, -.5e3 ] };"},
        {"o = { a: X [ p . q ]: p . Y [ . r ] { } };", "o = { a: X [ p.q ]: p.Y [ .r ] { } };"},
        {"o = { a . b: en - GB day: 2020 - 10 - 10 };", "o = { a.b: en-GB day: 2020-10-10 };"},
        {"o = { a [ < > ] [ b ] [ ] c < d: '>' > };", "o = { a: [ { } ] [ b ]: [ ] c { d: '>' } };"},
        {"(a).b.(c).(d) = 1E+20;", "(a).b .(c).(d) = 1E20;"},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++)
        if (!becomes("PROTOBUF", cases[i][0], cases[i][1]) || !becomes("PROTOBUF", cases[i][1], cases[i][1]))
            fail_msg("%s", cases[i][0]);
}

static void test_what_stays(void **state)
{
    static const char *const cases[] = {
        "o = { a: '\\' - 5' /* 1e+5 */ b: \"< a . b >\" // - 5\n };",
        "message M { optional .p.M a = 1 [o = {}]; map<string, M> b = 2; reserved -5 to -1; }",
        "o = { a: 1 .b c: . 5 d: 0x1e+5 e: 1e + 5 f . ( g ): 1 };",
        "o = { a < };",
        "o = { a: - 5 '\\",
        "Cg/1e+20",
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++)
        if (!becomes("PROTOBUF", cases[i], cases[i]))
            fail_msg("%s", cases[i]);
    assert_true(becomes("JSON", "{\"maximum\":1e+20}", "{\"maximum\":1e+20}"));
}

// The parser refuses braces that are nested more than 64 deep.
static void test_depth(void **state)
{
    for (int depth = 2; depth < 200; depth++) {
        struct sbuf text = {0};
        sbuf_puts(&text, "o = {");
        for (int i = 2; i < 2 * depth; i++)
            sbuf_puts(&text, i <= depth ? "a: [<" : ">]");
        sbuf_puts(&text, "};");
        assert_int_equal(becomes("PROTOBUF", text.data, text.data), depth > 64);
        sbuf_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes),
        cmocka_unit_test(test_what_stays),
        cmocka_unit_test(test_depth),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
