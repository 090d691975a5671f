#include "tools/schema/client/record_json.h"

#include <string.h>

#include "engine/base/base64.h"
#include "engine/base/json_write.h"
#include "engine/base/text.h"

// "name":"text", or "name_base64" when it is not text.
static void put_json(struct sbuf *out, const char *name, struct record_bytes b)
{
    if (b.len < 0 || text_is_utf8(b.p, (size_t)b.len)) {
        json_put_bytes(out, name, b.p, b.len);
        return;
    }
    json_put_name(out, NULL);
    sbuf_printf(out, "\"%s_base64\":\"", name);
    base64_put(out, b.p, (size_t)b.len);
    sbuf_putc(out, '"');
}

static void put_decoded(struct sbuf *out, const char *name, const struct decoded *d)
{
    if (d && d->json.len)
        sbuf_printf(out, ",\"%s_decoded\":%s", name, d->json.data);
    if (d && *d->problem) {
        sbuf_printf(out, ",\"%s_error\":", name);
        text_json(out, d->problem, strlen(d->problem));
    }
}

void record_json(struct sbuf *out, const struct reader_record *r, const struct decoded *key,
                 const struct decoded *value)
{
    const uint8_t *p = r->r.headers;
    struct record_header h;
    sbuf_putc(out, '{');
    json_put_text(out, "topic", r->part->topic);
    json_put_int(out, "partition", r->part->partition);
    json_put_int(out, "offset", r->offset);
    json_put_int(out, "timestamp", r->timestamp);
    put_json(out, "key", r->r.key);
    put_json(out, "value", r->r.value);
    put_decoded(out, "key", key);
    put_decoded(out, "value", value);
    json_open(out, "headers", '[');
    while (record_header_next(&r->r, &p, &h)) {
        json_open(out, NULL, '{');
        put_json(out, "key", h.key);
        put_json(out, "value", h.value);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}\n");
}
