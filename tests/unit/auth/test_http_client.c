// What the HTTP client reports before it connects to anything.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/http/client.h"

static void errors_do_not_show_the_password_of_a_proxy(void **state)
{
    static const char *const proxies[] = {"http://ann:hunter2@127.0.0.1:port",
                                          "http://ann:hunter2/x@127.0.0.1:1",
                                          "htp://ann:hunter2@127.0.0.1:1"};
    unsetenv("no_proxy");
    unsetenv("NO_PROXY");
    for (size_t i = 0; i < SL_ARRAY_LEN(proxies); i++) {
        struct http_request q = {.url = "https://0.0.0.0:1/keys",
                                 .proxy = proxies[i],
                                 .response_max = 1000,
                                 .connect_ms = 60000,
                                 .total_ms = 60000};
        struct sbuf body = {0};
        char err[512] = "";
        int rc = http_send(&q, &body, err, sizeof(err));
        sbuf_free(&body);
        if (rc == -ENOPKG)
            skip();
        assert_int_equal(rc, -EIO);
        assert_null(strstr(err, "hunter2"));
        assert_non_null(strstr(err, "https_proxy"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(errors_do_not_show_the_password_of_a_proxy)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
