/* These functions handle UTF-8 one character at a time. */
#ifndef SLUICE_BASE_UTF8_H
#define SLUICE_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

/* The character at p, of which `left` bytes are there (at least 1), and how many it takes. A byte that begins none, or one whose
 * rest is missing, stands for itself. The bytes behind the first are not checked. */
static inline size_t sl_utf8_next(const uint8_t *p, size_t left, uint32_t *out)
{
    size_t n = p[0] >= 0xf8 ? 1 : p[0] >= 0xf0 ? 4 : p[0] >= 0xe0 ? 3 : p[0] >= 0xc0 ? 2 : 1;
    *out = p[0];
    if (n == 1 || n > left)
        return 1;
    *out = p[0] & (0x7fu >> n);
    for (size_t i = 1; i < n; i++)
        *out = *out << 6 | (p[i] & 0x3f);
    return n;
}

/* The same, checked: 0 if what stands at p is not UTF-8. */
static inline uint32_t sl_utf8_checked(const uint8_t *p, size_t n, uint32_t *code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint32_t len = p[0] < 0x80 ? 1 : p[0] >= 0xf0 ? 4 : p[0] >= 0xe0 ? 3 : p[0] >= 0xc2 ? 2 : 0;
    if (!len || len > n || p[0] > 0xf4)
        return 0;
    uint32_t c = len == 1 ? p[0] : p[0] & (0x7fu >> len);
    for (uint32_t i = 1; i < len; i++) {
        if ((p[i] & 0xc0) != 0x80)
            return 0;
        c = c << 6 | (p[i] & 0x3f);
    }
    if (c < least[len] || c > 0x10ffff || (c >= 0xd800 && c < 0xe000))
        return 0;
    *code = c;
    return len;
}

/* Writes the character c, and returns how many bytes it takes: at most 4. */
static inline size_t sl_utf8_put(char *out, uint32_t c)
{
    if (c < 0x80) {
        out[0] = (char)c;
        return 1;
    }
    size_t n = c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    for (size_t i = n - 1; i > 0; i--, c >>= 6)
        out[i] = (char)(0x80 | (c & 0x3f));
    out[0] = (char)((0xf00u >> n) | c); /* C0, E0, F0 in the lowest byte */
    return n;
}

#endif
