// What the schema registry reads beyond a request's head: any bytes as a chunked body, as a target, and as fields that announce a body.
#include <string.h>

#include "engine/base/text.h"
#include "net/httpd/chunks.h"
#include "net/httpd/head.h"
#include "net/httpd/target.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BODY_MAX = 200 };

// However the bytes arrive, the result is the same.
static void read_chunks(const char *bytes, size_t size)
{
    struct httpd_chunks whole = {.body_max = BODY_MAX}, single = whole;
    struct sbuf a = {0}, b = {0};
    size_t taken = httpd_chunks_feed(&whole, bytes, size, &a), at = 0;
    while (at < size && httpd_chunks_feed(&single, bytes + at, 1, &b))
        at++;
    SL_ASSERT(taken == at && whole.status == single.status && whole.done == single.done);
    SL_ASSERT(a.len == b.len && a.len <= BODY_MAX && !memcmp(sbuf_cstr(&a), sbuf_cstr(&b), a.len));
    SL_ASSERT(!whole.done || !memcmp(bytes + taken - 4, "\r\n\r\n", 4));
    sbuf_free(&a);
    sbuf_free(&b);
}

static void read_head(const char *before, const uint8_t *data, size_t size, const char *after)
{
    struct sbuf text = {0};
    struct httpd_head h;
    struct httpd_target t;
    struct arena a;
    arena_init(&a, 0);
    sbuf_puts(&text, before);
    sbuf_append(&text, data, size);
    sbuf_puts(&text, after);
    if (!httpd_head_parse_up_to(text.data, text.len, BODY_MAX, &h)) {
        SL_ASSERT(h.length <= BODY_MAX && !(h.chunked && h.length));
        for (uint32_t i = 0, valid = httpd_target_parse(h.path, h.query, &a, &t); valid && i < t.segments_n;
             i++)
            SL_ASSERT(*t.segments[i] && text_is_utf8(t.segments[i], strlen(t.segments[i])));
    }
    arena_free(&a);
    sbuf_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_chunks((const char *)data, size);
    read_head("GET ", data, size, " HTTP/1.1\r\n\r\n");
    read_head("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n", data, size, "\r\n\r\n");
    return 0;
}
