// What the console reads of anybody: the head of a request with its Host, Origin and credentials. Bodies: fuzz_json.c.
#include <string.h>

#include "engine/base/sbuf.h"
#include "net/httpd/head.h"
#include "tools/console/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_head(const char *before, const uint8_t *data, size_t size, const char *after)
{
    struct sbuf b = {0};
    struct httpd_head h;
    struct console_links last = {0};
    sbuf_puts(&b, before);
    sbuf_append(&b, data, size);
    sbuf_puts(&b, after);
    if (!httpd_head_parse_up_to(b.data, b.len, 0, &h) && h.host) {
        SL_ASSERT(h.length <= HTTPD_BODY_MAX && *h.path == '/' && !strpbrk(h.host, "\r\n"));
        if (httpd_host_fits(h.host, NULL) && !strcasestr(h.host, "localhost"))
            SL_ASSERT(!h.host[strspn(h.host, "0123456789abcdefABCDEF.:[]")]);
        if (h.origin && httpd_origin_fits(&h))
            SL_ASSERT(strcasestr(h.origin, h.host));
        SL_ASSERT(!h.authorization || !console_link_spend("secret", h.authorization, 1000, &last));
    }
    sbuf_free(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_head("", data, size, "");
    read_head("GET http://", data, size, " HTTP/1.1\r\n\r\n");
    read_head("POST / HTTP/1.1\r\nHost:", data, size, "\r\n\r\n");
    read_head("POST / HTTP/1.1\r\nHost: a\r\nOrigin:", data, size, "\r\n\r\n");
    read_head("POST / HTTP/1.1\r\nHost: a\r\nAuthorization:", data, size, "\r\n\r\n");
    return 0;
}
