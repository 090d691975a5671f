/* This file converts a text file to UTF-8, however it was saved. Java reads properties files as ISO-8859-1,
 * editors write UTF-8 today, and some of Windows' write UTF-16. */
#include "engine/base/utf8.h"
#include "engine/config/config_private.h"

#include <iconv.h>
#include <string.h>

/* Bytes that are none in UTF-8 are ISO-8859-1, one by one: files that several people wrote have both. True if there was
 * one. */
static bool read_bytes(const uint8_t *p, size_t len, char *out, size_t *out_len)
{
    bool latin = false;
    *out_len = 0;
    for (size_t i = 0, n; i < len; i += SL_MAX(n, (size_t)1)) {
        uint32_t code;
        n = sl_utf8_checked(p + i, len - i, &code);
        memcpy(out + *out_len, p + i, n);
        *out_len += n ? n : sl_utf8_put(out + *out_len, p[i]);
        latin |= n == 0;
    }
    return latin;
}

/* Returns the fault, or NULL. */
static const char *read_utf16(const uint8_t *p, size_t len, char *out, size_t *out_len)
{
    char *in = (char *)p, *end = out;
    size_t room = 2 * len;
    iconv_t to_utf8 = iconv_open("UTF-8", "UTF-16");
    if (to_utf8 == (iconv_t)-1)
        return "is UTF-16, and glibc cannot load its gconv module for that; save it as UTF-8";
    bool valid = iconv(to_utf8, &in, &len, &end, &room) != (size_t)-1;
    iconv_close(to_utf8);
    *out_len = (size_t)(end - out);
    return valid && !memchr(out, '\0', *out_len) ? NULL : "is not valid UTF-16; save it as UTF-8";
}

char *config_decode(const void *bytes, size_t len, size_t *out_len, bool *latin, const char **fault)
{
    const uint8_t *p = bytes;
    char *out = config_calloc(len + 1, 2);
    *latin = false;
    *fault = NULL;
    if (len >= 3 && memcmp(p, "\xEF\xBB\xBF", 3) == 0)
        p += 3, len -= 3;
    if (config_is_utf16(p, len))
        *fault = read_utf16(p, len, out, out_len);
    else if (memchr(p, '\0', len))
        *fault = CONFIG_NOT_TEXT;
    else
        *latin = read_bytes(p, len, out, out_len);
    return out;
}

bool config_is_utf16(const void *bytes, size_t len)
{
    return len >= 2 && (memcmp(bytes, "\xFF\xFE", 2) == 0 || memcmp(bytes, "\xFE\xFF", 2) == 0);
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
