#include "bench/load/input.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/config/config_text.h"

int input_read(const char *path, struct sbuf *out, char *err, size_t cap)
{
    char block[16 << 10];
    FILE *f = fopen(path, "re");
    int rc = f ? 0 : -errno;
    while (f && !rc && !feof(f)) {
        size_t n = fread(block, 1, sizeof(block), f);
        rc = ferror(f) ? -errno : out->len + n > INPUT_MAX ? -EFBIG : sbuf_append(out, block, n);
    }
    if (f)
        fclose(f);
    if (rc == -EFBIG)
        return sl_fail(err, cap, rc, "%s: exceeds the limit of %d MiB", path, INPUT_MAX >> 20);
    return rc ? sl_fail(err, cap, rc, "%s: %s", path, strerror(-rc)) : 0;
}

static const char *convert_utf16(struct sbuf *text)
{
    const char *fault;
    bool latin;
    size_t n;
    char *decoded = config_decode(text->data, text->len, &n, &latin, &fault);
    sbuf_reset(text);
    SL_ASSERT(fault || sbuf_append(text, decoded, n) == 0);
    free(decoded);
    return fault;
}

const char *input_decode(struct sbuf *text)
{
    const char *fault = config_is_utf16(text->data, text->len) ? convert_utf16(text) : NULL;
    if (fault || !text->len)
        return fault;
    if (memchr(text->data, 0, text->len))
        return CONFIG_NOT_TEXT;
    char *to = text->data;
    for (const char *from = text->data; *from; from++) {
        if ((to == text->data || to[-1] == '\n') && strncmp(from, "\xEF\xBB\xBF", 3) == 0)
            from += 2; // files that were concatenated have several
        else if (*from != '\r')
            *to++ = *from;
        else if (from[1] != '\n')
            *to++ = '\n';
    }
    to -= to > text->data && to[-1] == '\x1A';
    *to = 0;
    text->len = (size_t)(to - text->data);
    return NULL;
}
