/* This file converts a text file to UTF-8, however it was saved. Java reads properties files as ISO-8859-1,
 * editors write UTF-8 today, and some of Windows' write UTF-16. */
#include "engine/base/utf8.h"
#include "engine/config/config_private.h"

#include <string.h>

/* Bytes of the character at p, 0 when they are none in UTF-8. */
static size_t utf8_len(const uint8_t *p, size_t left)
{
    if (p[0] < 0x80)
        return 1;
    size_t n = p[0] >= 0xF0 ? 4 : p[0] >= 0xE0 ? 3 : 2;
    if (p[0] < 0xC2 || p[0] > 0xF4 || n > left)
        return 0;
    uint32_t cp = p[0] & (0xFFu >> (n + 1));
    for (size_t i = 1; i < n; i++) {
        if ((p[i] & 0xC0) != 0x80)
            return 0;
        cp = cp << 6 | (p[i] & 0x3Fu);
    }
    bool least = cp >= (n == 4 ? 0x10000u : n == 3 ? 0x800u : 0x80u);
    return least && cp <= 0x10FFFF && (cp < 0xD800 || cp > 0xDFFF) ? n : 0;
}

/* Bytes that are none in UTF-8 are ISO-8859-1, one by one: files that several people wrote have both. True if there was
 * one. */
static bool read_bytes(const uint8_t *p, size_t len, char *out, size_t *out_len)
{
    bool latin = false;
    *out_len = 0;
    for (size_t i = 0, n; i < len; i += SL_MAX(n, (size_t)1)) {
        n = utf8_len(p + i, len - i);
        memcpy(out + *out_len, p + i, n);
        *out_len += n ? n : sl_utf8_put(out + *out_len, p[i]);
        latin |= n == 0;
    }
    return latin;
}

/* UTF-16 without its mark at the beginning. False for what is none. */
static bool read_utf16(const uint8_t *p, size_t len, bool big, char *out, size_t *out_len)
{
    size_t n = 0;
    for (size_t i = 0; i + 1 < len; i += 2) {
        uint32_t cp = (uint32_t)p[i + !big] << 8 | p[i + big];
        bool high = cp >= 0xD800 && cp < 0xDC00;
        if (high && i + 3 < len) {
            uint32_t low = (uint32_t)p[i + 2 + !big] << 8 | p[i + 2 + big];
            high = low < 0xDC00 || low > 0xDFFF;
            cp = 0x10000 + ((cp - 0xD800) << 10) + (low - 0xDC00);
            i += 2;
        }
        if (high || cp == 0 || (cp >= 0xDC00 && cp <= 0xDFFF))
            return false;
        n += sl_utf8_put(out + n, cp);
    }
    *out_len = n;
    return len % 2 == 0;
}

static const char not_text[] = "is not a text file; save it as UTF-8";

char *config_decode(const void *bytes, size_t len, size_t *out_len, bool *latin, const char **fault)
{
    const uint8_t *p = bytes;
    char *out = config_calloc(len + 1, 2);
    *latin = false;
    *fault = NULL;
    if (len >= 3 && memcmp(p, "\xEF\xBB\xBF", 3) == 0)
        p += 3, len -= 3;
    bool little = len >= 2 && p[0] == 0xFF && p[1] == 0xFE, big = len >= 2 && p[0] == 0xFE && p[1] == 0xFF;
    if (little || big) {
        if (!read_utf16(p + 2, len - 2, big, out, out_len))
            *fault = "is not valid UTF-16; save it as UTF-8";
    } else if (memchr(p, '\0',
                      len)) { /* UTF-16 without a mark begins with a letter, of which one byte is 0 */
        if (len < 2 || !p[0] == !p[1] || !read_utf16(p, len, !p[0], out, out_len))
            *fault = not_text;
    } else {
        *latin = read_bytes(p, len, out, out_len);
    }
    return out;
}

size_t config_blank_len(const char *p)
{
    static const char *const blanks[] = {" ",
                                         "\t",
                                         "\f",
                                         "\xC2\xA0",
                                         "\xE2\x80\x8B",
                                         "\xE2\x80\xAF",
                                         "\xE2\x81\xA0",
                                         "\xE3\x80\x80",
                                         "\xEF\xBB\xBF",
                                         "\xE2\x80\x89"};
    for (size_t i = 0; i < SL_ARRAY_LEN(blanks); i++)
        if (strncmp(p, blanks[i], strlen(blanks[i])) == 0)
            return strlen(blanks[i]);
    return 0;
}

char *config_trim_text(char *s)
{
    size_t n;
    char *end = s;
    while ((n = config_blank_len(s)))
        s += n;
    for (char *p = s; *p; p += n ? n : 1)
        if (!(n = config_blank_len(p)))
            end = p + 1;
    if (end > s)
        *end = '\0';
    return s;
}
