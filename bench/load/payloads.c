#include "bench/load/payloads.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "bench/load/input.h"
#include "engine/base/crc32c.h"
#include "engine/base/must.h"

static int add(struct payloads *p, size_t at, size_t len, const char *path, char *err, size_t cap)
{
    if (len > PAYLOAD_MAX)
        return sl_fail(err, cap, -EFBIG, "%s: payload %u has %zu bytes, and the limit is %d MiB", path,
                       p->n + 1, len, PAYLOAD_MAX >> 20);
    if (!VEC_ROOM(p->v, p->n, p->cap))
        return sl_fail(err, cap, -ENOMEM,
                       "%s: there is no memory for more than %u payloads: use a smaller file", path, p->n);
    p->v[p->n++] = (struct payload){(uint32_t)at, (uint32_t)len};
    p->bytes += (uint32_t)len;
    p->crc = crc32c(p->crc ^ (uint32_t)len, sbuf_cstr(&p->text) + at, len);
    return 0;
}

// ---- a text file ----------------------------------------------------------------------------------------------------
// The caller frees the result. Its line ends are those of a decoded text.
static char *unescaped(const char *delimiter)
{
    char *out = must_have(strdup(delimiter)), *to = out;
    for (const char *from = delimiter; *from; from++) {
        if (strncmp(from, "\\r\\n", 4) == 0)
            from += 2;
        bool escape = from[0] == '\\' && from[1] && strchr("nrt\\", from[1]);
        from += escape;
        *to++ = (char)(!escape || *from == '\\' ? *from : *from == 't' ? '\t' : '\n');
    }
    *to = 0;
    return out;
}

static bool is_blank(const char *from, const char *to)
{
    while (from < to && isspace((unsigned char)*from))
        from++;
    return from == to;
}

// Whether the first line only opens objects or arrays.
static bool is_indented_json(const char *text)
{
    text += strspn(text, " \t\n");
    return text[strspn(text, "[{ \t")] == '\n';
}

int payloads_split(struct payloads *p, const char *path, const char *delimiter, char *err, size_t cap)
{
    const char *fault = input_decode(&p->text);
    if (fault)
        return sl_fail(err, cap, -EINVAL,
                       "%s: %s. For binary payloads, name a directory with one file for each", path, fault);
    const char *text = sbuf_cstr(&p->text), *end = text + p->text.len;
    if (!delimiter[0] && is_indented_json(text))
        return sl_fail(err, cap, -EINVAL,
                       "%s: each line is a payload, but this JSON spans lines: convert it with `jq -c .` (an "
                       "array: `jq -c '.[]'`), or set payload.delimiter",
                       path);
    char *mark = unescaped(delimiter[0] ? delimiter : "\n");
    int rc = 0;
    for (const char *from = text, *next; from < end && !rc; from = next) {
        const char *to = memmem(from, (size_t)(end - from), mark, strlen(mark));
        next = to ? to + strlen(mark) : end;
        to = to ? to : end;
        if (is_blank(from, to))
            continue;
        while (*from == '\n')
            from++;
        while (to[-1] == '\n')
            to--;
        rc = add(p, (size_t)(from - text), (size_t)(to - from), path, err, cap);
    }
    free(mark);
    return rc || p->n ? rc : sl_fail(err, cap, -EINVAL, "%s: has no payloads", path);
}

// ---- a directory ----------------------------------------------------------------------------------------------------
static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static int add_file(struct payloads *p, const char *directory, const char *name, char *err, size_t cap)
{
    struct sbuf path = {0};
    struct stat st;
    size_t at = p->text.len;
    int rc = 0;
    sbuf_printf(&path, "%s/%s", directory, name);
    if (stat(sbuf_cstr(&path), &st) || S_ISREG(st.st_mode)) {
        rc = input_read(sbuf_cstr(&path), &p->text, err, cap);
        if (rc == -EFBIG)
            snprintf(err, cap, "%s: its files exceed the limit of %d MiB", directory, INPUT_MAX >> 20);
        if (!rc)
            rc = add(p, at, p->text.len - at, sbuf_cstr(&path), err, cap);
    }
    sbuf_free(&path);
    return rc;
}

static int read_directory(struct payloads *p, const char *path, char *err, size_t cap)
{
    struct dirent **entries;
    int n = scandir(path, &entries, is_visible, versionsort), rc = 0;
    if (n < 0)
        return sl_fail(err, cap, -errno, "%s: %s", path, strerror(errno));
    for (int i = 0; i < n; i++) {
        if (!rc)
            rc = add_file(p, path, entries[i]->d_name, err, cap);
        free(entries[i]);
    }
    free(entries);
    return rc || p->n ? rc : sl_fail(err, cap, -EINVAL, "%s: has no files", path);
}

int payloads_read(struct payloads *p, const char *path, const char *delimiter, char *err, size_t cap)
{
    struct stat st;
    if (stat(path, &st))
        return sl_fail(err, cap, -errno, "%s: %s", path, strerror(errno));
    if (S_ISDIR(st.st_mode) && delimiter[0])
        return sl_fail(err, cap, -EINVAL,
                       "%s: each file of a directory is one payload: remove payload.delimiter", path);
    if (S_ISDIR(st.st_mode))
        return read_directory(p, path, err, cap);
    if (!S_ISREG(st.st_mode)) // a comparison reads it for each round
        return sl_fail(err, cap, -EINVAL, "%s: must be a regular file or a directory", path);
    int rc = input_read(path, &p->text, err, cap);
    return rc ? rc : payloads_split(p, path, delimiter, err, cap);
}

void payloads_free(struct payloads *p)
{
    sbuf_free(&p->text);
    free(p->v);
}
