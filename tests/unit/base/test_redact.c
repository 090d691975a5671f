#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/redact.h"

static void urls_lose_their_credentials(void **state)
{
    static const char *const cases[][2] = {
        {"PLAINTEXT://a:1,SSL://b:2 1@c:3 why?", "PLAINTEXT://a:1,SSL://b:2 1@c:3 why?"},
        {"url=https://u:p@h/x?sig=1 next", "url=https://[redacted]@h/x?[redacted] next"},
        {"s3://u:p/\"q@r@h\nhttp://t@h", "s3://[redacted]@h\nhttp://[redacted]@h"},
        {"http://h?mail=a@b&key=1", "http://[redacted]?[redacted]"},
        {"{\"a\":\"http://u:\\\"p@h\",\"b\":\"c@d\"}", "{\"a\":\"http://[redacted]@h\",\"b\":\"c@d\"}"},
        {"://", "://"},
        {"", ""},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct sbuf out = {0};
        redact_urls(&out, cases[i][0], strlen(cases[i][0]), cases[i][0][0] == '{');
        assert_string_equal(sbuf_cstr(&out), cases[i][1]);
        sbuf_free(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(urls_lose_their_credentials)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
