#include "engine/base/base64.h"

#include "engine/base/err.h"

void base64_put(struct sbuf *out, const void *p, size_t n)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const uint8_t *b = p;
    for (size_t i = 0; i < n; i += 3) {
        uint32_t left = (uint32_t)SL_MIN(n - i, (size_t)3);
        uint32_t v = (uint32_t)b[i] << 16 | (left > 1 ? b[i + 1] : 0u) << 8 | (left > 2 ? b[i + 2] : 0u);
        char four[4] = {digits[v >> 18], digits[v >> 12 & 63], left > 1 ? digits[v >> 6 & 63] : '=',
                        left > 2 ? digits[v & 63] : '='};
        sbuf_append(out, four, 4);
    }
}

static int digit(enum base64_kind kind, char c)
{
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    if (kind != BASE64_URL && (c == '+' || c == '/'))
        return c == '+' ? 62 : 63;
    if (kind != BASE64_PADDED && (c == '-' || c == '_'))
        return c == '-' ? 62 : 63;
    return -1;
}

ssize_t base64_get(enum base64_kind kind, const char *text, size_t n, uint8_t *out, size_t cap)
{
    uint32_t bits = 0, bits_n = 0;
    size_t got = 0;
    if (kind == BASE64_PADDED && n % 4)
        return -1;
    for (int i = 0; i < 2 && n && text[n - 1] == '='; i++)
        n--;
    if (n % 4 == 1 || n * 3 / 4 > cap)
        return -1;
    for (size_t i = 0; i < n; i++) {
        int d = digit(kind, text[i]);
        if (d < 0)
            return -1;
        bits = (bits & 0xff) << 6 | (uint32_t)d;
        bits_n += 6;
        if (bits_n >= 8) {
            bits_n -= 8;
            out[got++] = (uint8_t)(bits >> bits_n);
        }
    }
    return (ssize_t)got;
}
