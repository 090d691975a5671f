#include "engine/base/redact.h"

#include <string.h>

static const char *url_end(const char *p, const char *end, bool json)
{
    while (p < end && (unsigned char)*p > ' ' && !(json && *p == '"'))
        p += json && *p == '\\' && p + 1 < end ? 2 : 1;
    return p;
}

// A password that is not percent-encoded may hold '/', '?' and '@'. So only what lies behind the last '@' and before the first '?' is safe.
void redact_urls(struct sbuf *out, const char *text, size_t n, bool json)
{
    const char *end = text + n;
    for (const char *mark; (mark = memmem(text, (size_t)(end - text), "://", 3));) {
        const char *rest = mark + 3, *stop = url_end(rest, end, json);
        const char *at = memrchr(rest, '@', (size_t)(stop - rest)),
                   *query = memchr(rest, '?', (size_t)(stop - rest));
        const char *from = at ? at : rest, *to = query ? query : stop;
        sbuf_append(out, text, (size_t)(rest - text));
        sbuf_puts(out, at ? "[redacted]" : "");
        if (from < to)
            sbuf_append(out, from, (size_t)(to - from));
        sbuf_puts(out, query ? "?[redacted]" : "");
        text = stop;
    }
    sbuf_append(out, text, (size_t)(end - text));
}
