// See json_write.h.
#include "engine/base/json_write.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "engine/base/text.h"
#include "engine/base/uuid.h"

static bool is_blank(char c)
{
    return c == ' ' || c == '\n' || c == '\t' || c == '\r';
}

void json_put_name(struct sbuf *out, const char *name)
{
    size_t end = out->len;
    while (end && is_blank(out->data[end - 1]))
        end--;
    if (end && !strchr("{[:,", out->data[end - 1])) // strchr also finds the NUL
        sbuf_putc(out, ',');
    if (!name)
        return;
    text_json(out, name, strlen(name));
    sbuf_putc(out, ':');
}

void json_open(struct sbuf *out, const char *name, char bracket)
{
    SL_ASSERT(bracket == '{' || bracket == '[');
    json_put_name(out, name);
    sbuf_putc(out, bracket);
}

void json_put_raw(struct sbuf *out, const char *name, const char *json)
{
    json_put_name(out, name);
    sbuf_puts(out, json ? json : "null");
}

void json_put_bytes(struct sbuf *out, const char *name, const void *p, int64_t n)
{
    json_put_raw(out, name, n < 0 ? NULL : "");
    if (n >= 0)
        text_json(out, p, (size_t)n);
}

void json_put_text(struct sbuf *out, const char *name, const char *text)
{
    json_put_bytes(out, name, text, text ? (int64_t)strlen(text) : -1);
}

void json_put_uuid(struct sbuf *out, const char *name, const struct sl_uuid *id)
{
    char text[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(id, text);
    json_put_text(out, name, text);
}

void json_put_bool(struct sbuf *out, const char *name, bool v)
{
    json_put_raw(out, name, v ? "true" : "false");
}

void json_put_int(struct sbuf *out, const char *name, int64_t v)
{
    json_put_name(out, name);
    sbuf_printf(out, "%" PRId64, v);
}

void json_put_uint(struct sbuf *out, const char *name, uint64_t v)
{
    json_put_name(out, name);
    sbuf_printf(out, "%" PRIu64, v);
}

void json_put_ints(struct sbuf *out, const char *name, const int32_t *v, int64_t n)
{
    json_open(out, name, '[');
    for (int64_t i = 0; i < n; i++)
        json_put_int(out, NULL, v[i]);
    sbuf_putc(out, ']');
}

void json_put_real(struct sbuf *out, const char *name, double v, int digits)
{
    json_put_raw(out, name, isfinite(v) ? "" : NULL);
    if (isfinite(v))
        sbuf_printf(out, "%.*g", digits, v);
}

void json_put_fixed(struct sbuf *out, const char *name, double v, int decimals)
{
    json_put_raw(out, name, isfinite(v) ? "" : NULL);
    if (isfinite(v))
        sbuf_printf(out, "%.*f", decimals, v);
}

void json_break(struct sbuf *out, const char *blanks)
{
    json_put_raw(out, NULL, blanks);
}

void json_space(struct sbuf *out, size_t from)
{
    struct sbuf spaced = {.failed = out->failed};
    bool quoted = false, escaped = false;
    SL_ASSERT(from <= out->len);
    sbuf_append(&spaced, out->data, from);
    for (size_t i = from; i < out->len; i++) {
        char c = out->data[i];
        sbuf_putc(&spaced, c);
        quoted ^= c == '"' && !escaped;
        escaped = c == '\\' && !escaped;
        if (!quoted && (c == ',' || c == ':') && !is_blank(out->data[i + 1]))
            sbuf_putc(&spaced, ' ');
    }
    sbuf_free(out);
    *out = spaced;
}
