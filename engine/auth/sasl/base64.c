#include "engine/auth/sasl/base64.h"

#include <openssl/evp.h>

void base64_put(struct sbuf *out, const void *p, size_t n)
{
    if (!sbuf_reserve(out, (n + 2) / 3 * 4))
        out->len += (size_t)EVP_EncodeBlock((uint8_t *)out->data + out->len, p, (int)n);
}

static int digit(enum base64_kind kind, char c)
{
    const char *last = kind == BASE64_URL ? "-_" : "+/";
    if (c >= 'A' && c <= 'Z')
        return c - 'A';
    if (c >= 'a' && c <= 'z')
        return c - 'a' + 26;
    if (c >= '0' && c <= '9')
        return c - '0' + 52;
    return c == last[0] ? 62 : c == last[1] ? 63 : -1;
}

// OpenSSL's decoder passes over blanks, counts padding as bytes, and knows one alphabet.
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
