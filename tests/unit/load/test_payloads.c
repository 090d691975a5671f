// Payload files as editors and shells save them, and their limits.
#include "recorded.h"

#include <stdio.h>

#include "bench/load/payloads.h"
#include "engine/base/must.h"

#define BYTES(text) text, sizeof(text) - 1

// `wanted` has the payloads, each in brackets, or a part of the error.
static void expect(const char *bytes, size_t n, const char *delimiter, const char *wanted)
{
    struct payloads p = {0};
    char got[512] = "";
    sbuf_append(&p.text, bytes, n);
    if (payloads_split(&p, "file", delimiter, got, sizeof(got))) {
        assert_non_null(strstr(got, wanted));
    } else {
        for (uint32_t i = 0; i < p.n; i++)
            snprintf(got + strlen(got), 20, "[%.*s]", (int)SL_MIN(p.v[i].len, 10u), p.text.data + p.v[i].at);
        assert_string_equal(got, wanted);
    }
    payloads_free(&p);
}

static void line_ends_and_encodings(void **state)
{
    expect(BYTES("x\ny"), "", "[x][y]");
    expect(BYTES("\r\nx\r\n \t\r\ny\r\n\x1A"), "", "[x][y]");
    expect(BYTES("x\ry\r"), "", "[x][y]");
    expect(BYTES("\xEF\xBB\xBFx\n\xEF\xBB\xBFy\n"), "", "[x][y]");
    expect(BYTES("\xFF\xFEx\0\r\0\n\0\xE9\0"), "", "[x][\xC3\xA9]");
    expect(BYTES("\xFE\xFF\0x\0\n\0y"), "", "[x][y]");
    expect(BYTES("\0x\0\n\0y"), "", "UTF-16 without a byte order mark");
    expect(BYTES("\xFF\xFEx"), "", "not valid UTF-16");
    expect(BYTES(" x\t\n#\xE9"), "", "[ x\t][#\xE9]");
}

static void delimiters(void **state)
{
    expect(BYTES("{\r\n}\r\n---\r\ny\r\n"), "\\n---\\n", "[{\n}][y]");
    expect(BYTES("x\n---\ny\n---\n"), "---", "[x][y]");
    expect(BYTES("x\r\n\r\ny"), "\\r\\n\\r\\n", "[x][y]");
    expect(BYTES("x\t\\y"), "\\t\\", "[x][y]");
}

static void refusals(void **state)
{
    char *large = memset(must_calloc(PAYLOAD_MAX + 1, 1), 'x', PAYLOAD_MAX + 1);
    expect(large, PAYLOAD_MAX, "", "[xxxxxxxxxx]");
    expect(large, PAYLOAD_MAX + 1, "", "16 MiB");
    free(large);
    expect(BYTES(""), "", "no payloads");
    expect(BYTES("\xFF\xFE"), "", "no payloads");
    expect(BYTES("\n \n"), "", "no payloads");
    expect(BYTES("[{\n  \"id\": 1\n}]\n"), "", "jq -c");
    expect(BYTES("\0\0\0\0\1x"), "", "directory");
    expect(BYTES("\x08\0\x12\x02xy"), "", "directory");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(line_ends_and_encodings),
        cmocka_unit_test(delimiters),
        cmocka_unit_test(refusals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
