#include <stdio.h>

#include "tools/cli/format.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "engine/base/text.h"
#include "tools/schema/client/record_json.h"

static const char FIELDS[] = "tpokvshTdKS%";

// The byte of an escape behind a backslash at *p, which moves on; -1: unknown.
static int escape(const char **p)
{
    static const char from[] = "ntr0\\ae", to[] = "\n\t\r\0\\\a\033";
    const char *at = **p ? strchr(from, **p) : NULL;
    if (at) {
        (*p)++;
        return (uint8_t)to[at - from];
    }
    if (**p != 'x' || !isxdigit((unsigned char)(*p)[1]) || !isxdigit((unsigned char)(*p)[2]))
        return -1;
    char hex[3] = {(*p)[1], (*p)[2], 0};
    *p += 3;
    return (int)strtol(hex, NULL, 16);
}

bool format_unescape(const char *text, char *out)
{
    for (const char *p = text; *p;) {
        int byte = *p++ == '\\' ? escape(&p) : (uint8_t)p[-1];
        if (byte <= 0)
            return false;
        *out++ = (char)byte;
    }
    *out = 0;
    return true;
}

bool format_check(const char *text, char *err, size_t err_cap)
{
    for (const char *p = text; *p;) {
        char c = *p++;
        if (c == '%' && (!*p || !strchr(FIELDS, *p))) {
            snprintf(err, err_cap, "%%%.1s: must be one of %%t %%p %%o %%k %%v %%h %%T %%d %%K %%S %%%%", p);
            return false;
        }
        p += c == '%';
        if (c == '\\' && escape(&p) < 0) {
            snprintf(err, err_cap, "\\%.1s: must be \\n, \\t, \\r, \\0, \\\\ or \\xHH", p);
            return false;
        }
    }
    return true;
}

// Bytes of users. On a terminal they do nothing but show; new lines and tabs are text.
static void put_bytes(struct sbuf *out, bool safe, struct record_bytes b)
{
    if (!safe || b.len <= 0) {
        sbuf_append(out, b.p, b.len > 0 ? (size_t)b.len : 0);
        return;
    }
    for (int32_t at = 0; at < b.len;) {
        int32_t n = at;
        while (n < b.len && b.p[n] != '\n' && b.p[n] != '\t')
            n++;
        text_show(out, b.p + at, (size_t)(n - at), NULL);
        if (n < b.len)
            sbuf_putc(out, (char)b.p[n++]);
        at = n;
    }
}

static void put_headers(struct sbuf *out, bool safe, const struct record *r)
{
    const uint8_t *p = r->headers;
    struct record_header h;
    for (bool first = true; record_header_next(r, &p, &h); first = false) {
        if (!first)
            sbuf_putc(out, ',');
        put_bytes(out, safe, h.key);
        sbuf_putc(out, '=');
        put_bytes(out, safe, h.value);
    }
}

static void put_date(struct sbuf *out, int64_t ms)
{
    time_t s = (time_t)(ms / 1000);
    struct tm tm;
    char text[40] = "-";
    if (ms >= 0 && gmtime_r(&s, &tm))
        strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
    sbuf_puts(out, text);
    if (ms >= 0)
        sbuf_printf(out, ".%03dZ", (int)(ms % 1000));
}

struct record_bytes format_shown(const struct decoded *d, struct record_bytes b)
{
    return d && d->json.len ? record_bytes_make(d->json.data, d->json.len) : b;
}

static void put_field(struct sbuf *out, char c, const struct format *f, const struct reader_record *r)
{
    bool safe = f->safe;
    switch (c) {
    case 't':
        sbuf_puts(out, r->part->topic);
        break;
    case 'p':
        sbuf_printf(out, "%d", r->part->partition);
        break;
    case 'o':
        sbuf_printf(out, "%" PRId64, r->offset);
        break;
    case 'k':
        put_bytes(out, safe, format_shown(f->key, r->r.key));
        break;
    case 'v':
    case 's':
        put_bytes(out, safe, format_shown(f->value, r->r.value));
        break;
    case 'h':
        put_headers(out, safe, &r->r);
        break;
    case 'T':
        sbuf_printf(out, "%" PRId64, r->timestamp);
        break;
    case 'd':
        put_date(out, r->timestamp);
        break;
    case 'K':
        sbuf_printf(out, "%d", r->r.key.len);
        break;
    case 'S':
        sbuf_printf(out, "%d", r->r.value.len);
        break;
    default:
        sbuf_putc(out, '%');
    }
}

void format_record(struct sbuf *out, const struct format *f, const struct reader_record *r)
{
    if (!f->text) {
        record_json(out, r, f->key, f->value);
        return;
    }
    for (const char *p = f->text; *p;) {
        char c = *p++;
        if (c == '%' && *p)
            put_field(out, *p++, f, r);
        else if (c == '\\')
            sbuf_putc(out, (char)escape(&p));
        else
            sbuf_putc(out, c);
    }
}
