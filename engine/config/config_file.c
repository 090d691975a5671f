/* Java properties files, as java.util.Properties reads them, in the encodings of config_text.c. */
#include "engine/base/utf8.h"
#include "engine/config/config_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* No sane file is longer; a wrong path (a device, a log) is told apart early. */
#define CONFIG_FILE_MAX (1u << 20)

struct reader {
    const char *p, *end;
    unsigned line; /* of p, from 1 */
};

struct buffer {
    char *data; /* as long as the whole text: unescaping never makes it longer */
    size_t len;
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\f';
}

static bool is_eol(char c)
{
    return c == '\n' || c == '\r';
}

static void skip_eol(struct reader *r)
{
    if (r->p < r->end && *r->p == '\r' && r->p + 1 < r->end && r->p[1] == '\n')
        r->p++;
    if (r->p < r->end)
        r->p++;
    r->line++;
}

static void skip_blanks(struct reader *r)
{
    while (r->p < r->end && is_blank(*r->p))
        r->p++;
}

/* The text ends with a NUL. Skips empty lines and comments; false at the end of the text. */
static bool next_logical_line(struct reader *r)
{
    while (r->p < r->end) {
        for (size_t n; r->p < r->end && (n = config_blank_len(r->p));)
            r->p += n;
        if (r->p < r->end && (*r->p == '#' || *r->p == '!')) {
            while (r->p < r->end && !is_eol(*r->p))
                r->p++;
        }
        if (r->p < r->end && !is_eol(*r->p))
            return true;
        skip_eol(r);
    }
    return false;
}

static int read_hex(struct reader *r, unsigned *cp)
{
    *cp = 0;
    for (int i = 0; i < 4; i++, r->p++) {
        char digit[2] = {r->p < r->end ? *r->p : '\0', '\0'};
        char *stop;
        unsigned long v = strtoul(digit, &stop, 16);
        if (stop == digit)
            return -EINVAL;
        *cp = *cp << 4 | (unsigned)v;
    }
    return 0;
}

/* \uXXXX, p behind the u; of characters beyond 0xFFFF two of them. NUL and half of a pair make no text. */
static int read_unicode(struct reader *r, struct buffer *b)
{
    unsigned cp, low;
    if (read_hex(r, &cp) || cp == 0 || (cp >= 0xDC00 && cp <= 0xDFFF))
        return -EINVAL;
    if (cp >= 0xD800 && cp < 0xDC00) {
        if (r->end - r->p < 6 || r->p[0] != '\\' || r->p[1] != 'u')
            return -EINVAL;
        r->p += 2;
        if (read_hex(r, &low) || low < 0xDC00 || low > 0xDFFF)
            return -EINVAL;
        cp = 0x10000 + ((cp - 0xD800) << 10) + (low - 0xDC00);
    }
    b->len += sl_utf8_put(b->data + b->len, cp);
    return 0;
}

/* What follows a backslash. A line's end continues the line; blanks that lead the next line do not count. */
static int read_escape(struct reader *r, struct buffer *b)
{
    if (r->p == r->end)
        return 0;
    if (is_eol(*r->p)) {
        skip_eol(r);
        skip_blanks(r);
        return 0;
    }
    char c = *r->p++;
    if (c == 'u')
        return read_unicode(r, b);
    static const char from[] = "tnrf", to[] = "\t\n\r\f";
    const char *at = strchr(from, c);
    b->data[b->len++] = at && c ? to[at - from] : c;
    return 0;
}

static int read_key(struct reader *r, struct buffer *b)
{
    while (r->p < r->end && !is_eol(*r->p) && !is_blank(*r->p) && *r->p != '=' && *r->p != ':') {
        char c = *r->p++;
        if (c != '\\')
            b->data[b->len++] = c;
        else if (read_escape(r, b))
            return -EINVAL;
    }
    skip_blanks(r);
    if (r->p < r->end && (*r->p == '=' || *r->p == ':'))
        r->p++;
    skip_blanks(r);
    b->data[b->len] = '\0';
    return 0;
}

static int read_text(struct reader *r, struct buffer *b)
{
    while (r->p < r->end && !is_eol(*r->p)) {
        char c = *r->p++;
        if (c != '\\')
            b->data[b->len++] = c;
        else if (read_escape(r, b))
            return -EINVAL;
    }
    skip_eol(r);
    b->data[b->len] = '\0';
    return 0;
}

int config_read_properties(const char *name, const char *text, size_t len, config_each *each, void *arg,
                           char *err, size_t err_len)
{
    struct reader r = {.p = text, .end = text + len, .line = 1};
    struct buffer key = {.data = config_calloc(len + 1, 1)}, value = {.data = config_calloc(len + 1, 1)};
    int rc = 0;
    while (rc == 0 && next_logical_line(&r)) {
        unsigned line = r.line;
        key.len = value.len = 0;
        rc = read_key(&r, &key);
        if (rc == 0)
            rc = read_text(&r, &value);
        if (rc)
            config_fail(err, err_len, "%s:%u: malformed \\uXXXX escape", name, line);
        else
            rc = each(arg, config_trim_text(key.data), value.data, line);
    }
    free(key.data);
    free(value.data);
    return rc;
}

struct load {
    struct config *c;
    const char *name;
    size_t known, unknown;
};

static int load_one(void *arg, char *key, char *value, unsigned line)
{
    struct load *l = arg;
    char where[512];
    snprintf(where, sizeof(where), "%.480s:%u", l->name, line);
    config_bring(l->c, key, value, CFG_FROM_FILE, where);
    bool known = cfg_key_find(key) >= 0 || config_is_foreign_key(key);
    l->known += known;
    l->unknown += !known;
    return 0;
}

int config_load_text(struct config *c, const char *name, const char *text, size_t len, char *err,
                     size_t err_len)
{
    struct load l = {.c = c, .name = name};
    bool latin;
    const char *fault;
    size_t n = 0;
    char *decoded = config_decode(text, len, &n, &latin, &fault);
    int rc = fault ? config_fail(err, err_len, "%s: %s", name, fault)
                   : config_read_properties(name, decoded, n, load_one, &l, err, err_len);
    free(decoded);
    if (latin)
        config_note(c, true, "%s is not all in UTF-8: the rest was read as ISO-8859-1; save it as UTF-8",
                    name);
    if (rc == 0 && l.unknown > 0 && l.known == 0)
        rc = config_fail(err, err_len, "%s: has no key of a broker; is it the right file?", name);
    return rc;
}

char *config_read_file(const char *path, size_t *len, int *rc, char *err, size_t err_len)
{
    char *text = config_calloc(CONFIG_FILE_MAX + 1, 1);
    FILE *f = fopen(path, "re");
    *len = f ? fread(text, 1, CONFIG_FILE_MAX + 1, f) : 0;
    *rc = 0;
    if (!f || ferror(f)) {
        *rc = -errno;
        config_fail(err, err_len, "%s: %s", path, strerror(errno));
    } else if (*len > CONFIG_FILE_MAX) {
        *rc = -EFBIG;
        config_fail(err, err_len, "%s: is longer than %u bytes", path, CONFIG_FILE_MAX);
    }
    if (f)
        fclose(f);
    if (*rc == 0)
        return text;
    free(text);
    return NULL;
}

int config_load_file(struct config *c, const char *path, char *err, size_t err_len)
{
    int rc;
    size_t len;
    char *text = config_read_file(path, &len, &rc, err, err_len);
    if (text)
        rc = config_load_text(c, path, text, len, err, err_len);
    free(text);
    return rc;
}

int config_each_pair(const char *path, config_each *each, void *arg, char *err, size_t err_len)
{
    int rc;
    size_t len, n = 0;
    bool latin;
    const char *fault = NULL;
    char *text = config_read_file(path, &len, &rc, err, err_len);
    char *decoded = text ? config_decode(text, len, &n, &latin, &fault) : NULL;
    if (fault)
        rc = config_fail(err, err_len, "%s: %s", path, fault);
    else if (text)
        rc = config_read_properties(path, decoded, n, each, arg, err, err_len);
    free(decoded);
    free(text);
    return rc;
}

char *config_read_text(const char *path, char *err, size_t err_len)
{
    int rc;
    size_t len, n = 0;
    bool latin;
    const char *fault = NULL;
    char *bytes = config_read_file(path, &len, &rc, err, err_len);
    char *decoded = bytes ? config_decode(bytes, len, &n, &latin, &fault) : NULL;
    char *text = decoded && !fault ? config_strndup(decoded, n) : NULL;
    if (fault)
        config_fail(err, err_len, "%s: %s", path, fault);
    free(decoded);
    free(bytes);
    return text;
}
