#include "engine/base/json.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/utf8.h"

enum { DEPTH = 64 };

struct reader {
    const char *begin, *p, *end;
    struct arena *a;
    char *err;
    size_t err_cap;
    uint32_t depth, depth_max;
};

static bool value(struct reader *r, struct json *out);

static bool wrong(struct reader *r, const char *what)
{
    if (!r->err[0])
        snprintf(r->err, r->err_cap, "%s at character %zu", what, (size_t)(r->p - r->begin) + 1);
    return false;
}

static void blanks(struct reader *r)
{
    while (r->p < r->end && strchr(" \t\r\n", *r->p) && *r->p)
        r->p++;
}

static bool word(struct reader *r, const char *w, enum json_type type, struct json *out)
{
    size_t n = strlen(w);
    if ((size_t)(r->end - r->p) < n || memcmp(r->p, w, n) != 0)
        return wrong(r, "no JSON value");
    r->p += n;
    out->type = type;
    return true;
}

static bool digits(struct reader *r)
{
    const char *from = r->p;
    while (r->p < r->end && *r->p >= '0' && *r->p <= '9')
        r->p++;
    return r->p > from;
}

static bool number(struct reader *r, struct json *out)
{
    const char *from = r->p;
    r->p += *r->p == '-';
    const char *first = r->p;
    if (!digits(r) || (*first == '0' && r->p > first + 1))
        return wrong(r, "not a number");
    if (r->p < r->end && *r->p == '.') {
        r->p++;
        if (!digits(r))
            return wrong(r, "not a number");
    }
    if (r->p < r->end && (*r->p == 'e' || *r->p == 'E')) {
        r->p++;
        r->p += r->p < r->end && (*r->p == '+' || *r->p == '-');
        if (!digits(r))
            return wrong(r, "not a number");
    }
    out->type = JSON_NUMBER;
    out->text_n = (size_t)(r->p - from);
    out->text = arena_strndup(r->a, from, out->text_n);
    return out->text || wrong(r, JSON_NO_MEMORY);
}

static bool four_digits(struct reader *r, uint32_t *code)
{
    *code = 0;
    for (int i = 0; i < 4; i++, r->p++) {
        char c = r->p < r->end ? *r->p : 0;
        int v = c >= '0' && c <= '9'   ? c - '0'
                : c >= 'a' && c <= 'f' ? c - 'a' + 10
                : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                       : -1;
        if (v < 0)
            return wrong(r, "\\u needs four hexadecimal digits");
        *code = *code << 4 | (uint32_t)v;
    }
    return true;
}

static bool escape(struct reader *r, char *out, size_t *n)
{
    static const char letters[] = "\"\\/bfnrt", means[] = "\"\\/\b\f\n\r\t";
    char c = r->p < r->end ? *r->p : 0;
    const char *at = c ? strchr(letters, c) : NULL;
    if (at) {
        out[(*n)++] = means[at - letters];
        r->p++;
        return true;
    }
    uint32_t code, low;
    if (c != 'u')
        return wrong(r, "unknown escape");
    r->p++;
    if (!four_digits(r, &code))
        return false;
    if (code >= 0xd800 && code < 0xdc00) {
        if (r->end - r->p < 6 || r->p[0] != '\\' || r->p[1] != 'u')
            return wrong(r, "half a surrogate pair");
        r->p += 2;
        if (!four_digits(r, &low))
            return false;
        if (low < 0xdc00 || low > 0xdfff)
            return wrong(r, "half a surrogate pair");
        code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    } else if (code >= 0xdc00 && code < 0xe000) {
        return wrong(r, "half a surrogate pair");
    }
    *n += sl_utf8_put(out + *n, code);
    return true;
}

// ASCII and escaped quotes are nearly all of a string, also of one that holds JSON itself, such as a schema.
static size_t copy_plain(struct reader *r, const char *end, char *out)
{
    const char *p = r->p;
    size_t n = 0;
    for (; p < end && (uint8_t)*p >= 0x20 && (uint8_t)*p < 0x80; out[n++] = *p++) {
        if (*p != '\\')
            continue;
        if (p + 1 == end || p[1] != '"')
            break;
        p++;
    }
    r->p = p;
    return n;
}

// Decoding makes no string longer.
static bool string(struct reader *r, const char **text, size_t *n)
{
    const char *end = ++r->p;
    for (; end < r->end && *end != '"'; end++)
        if (*end == '\\' && end + 1 < r->end)
            end++;
    char *out = arena_alloc(r->a, (size_t)(end - r->p) + 1);
    if (!out)
        return wrong(r, JSON_NO_MEMORY);
    for (*n = copy_plain(r, end, out); r->p < end; *n += copy_plain(r, end, out + *n)) {
        uint32_t code, len = sl_utf8_checked((const uint8_t *)r->p, (size_t)(r->end - r->p), &code);
        if (!len)
            return wrong(r, "a string that is not UTF-8");
        if (code < 0x20)
            return wrong(r, "a control character in a string");
        if (code == '\\') {
            r->p++;
            if (!escape(r, out, n))
                return false;
            continue;
        }
        memcpy(out + *n, r->p, len);
        *n += len;
        r->p += len;
    }
    if (r->p == r->end)
        return wrong(r, "a string without an end");
    r->p++;
    out[*n] = 0;
    *text = out;
    return true;
}

static bool member(struct reader *r, struct json *out)
{
    if (r->p == r->end || *r->p != '"')
        return wrong(r, "a member's name in quotes must follow");
    if (!string(r, &out->name, &out->name_n))
        return false;
    blanks(r);
    if (r->p == r->end || *r->p != ':')
        return wrong(r, "a colon must follow");
    r->p++;
    blanks(r);
    return value(r, out);
}

static bool items(struct reader *r, struct json *out, char close)
{
    uint32_t cap = 0;
    r->p++;
    for (blanks(r); r->p < r->end && *r->p != close;) {
        if (out->items_n == cap) {
            struct json *grown = arena_array(r->a, cap ? cap * 2ul : 8, sizeof(*grown));
            if (!grown)
                return wrong(r, JSON_NO_MEMORY);
            if (cap)
                memcpy(grown, out->items, cap * sizeof(*grown));
            cap = cap ? cap * 2 : 8;
            out->items = grown;
        }
        struct json *one = &out->items[out->items_n++];
        *one = (struct json){0};
        if (!(close == '}' ? member(r, one) : value(r, one)))
            return false;
        blanks(r);
        if (r->p < r->end && *r->p == ',') {
            r->p++;
            blanks(r);
            if (r->p < r->end && *r->p == close)
                return wrong(r, "a trailing comma");
        } else if (r->p < r->end && *r->p != close) {
            return wrong(r, "a comma is missing");
        }
    }
    if (r->p == r->end)
        return wrong(r, close == '}' ? "an object without an end" : "an array without an end");
    r->p++;
    return true;
}

static bool value(struct reader *r, struct json *out)
{
    if (r->p == r->end)
        return wrong(r, "a value must follow");
    switch (*r->p) {
    case 'n':
        return word(r, "null", JSON_NULL, out);
    case 't':
        return word(r, "true", JSON_TRUE, out);
    case 'f':
        return word(r, "false", JSON_FALSE, out);
    case '"':
        out->type = JSON_STRING;
        return string(r, &out->text, &out->text_n);
    case '{':
    case '[':
        break;
    default:
        return (*r->p >= '0' && *r->p <= '9') || *r->p == '-' ? number(r, out) : wrong(r, "no JSON value");
    }
    if (++r->depth > r->depth_max)
        return wrong(r, JSON_TOO_DEEP);
    out->type = *r->p == '{' ? JSON_OBJECT : JSON_ARRAY;
    out->source = r->p;
    bool ok = items(r, out, *r->p == '{' ? '}' : ']');
    out->source_n = (size_t)(r->p - out->source);
    r->depth--;
    return ok;
}

const struct json *json_parse(const char *text, size_t n, struct arena *a, char *err, size_t err_cap)
{
    return json_parse_deep(text, n, DEPTH, a, err, err_cap);
}

const struct json *json_parse_deep(const char *text, size_t n, uint32_t depth, struct arena *a, char *err,
                                   size_t err_cap)
{
    struct reader r = {.begin = text,
                       .p = text,
                       .end = text + n,
                       .a = a,
                       .err = err,
                       .err_cap = err_cap,
                       .depth_max = depth};
    struct json *out = arena_zalloc(a, sizeof(*out));
    err[0] = 0;
    if (!out)
        return wrong(&r, JSON_NO_MEMORY) ? out : NULL;
    blanks(&r);
    if (!value(&r, out))
        return NULL;
    blanks(&r);
    if (r.p < r.end)
        return wrong(&r, "extra text after the value") ? out : NULL;
    return out;
}

void json_blank_comments(char *p)
{
    for (bool quoted = false; *p; p++) {
        if (quoted && *p == '\\' && p[1]) {
            p++;
        } else if (*p == '"') {
            quoted = !quoted;
        } else if (!quoted && p[0] == '/' && (p[1] == '/' || p[1] == '*')) {
            const char *close = p[1] == '*' ? strstr(p + 2, "*/") : p + strcspn(p, "\r\n") - 2;
            if (!close)
                return;
            memset(p, ' ', (size_t)(close + 2 - p));
        }
    }
}

const struct json *json_member(const struct json *object, const char *name)
{
    size_t n = strlen(name);
    for (uint32_t i = 0; object->type == JSON_OBJECT && i < object->items_n; i++)
        if (object->items[i].name_n == n && memcmp(object->items[i].name, name, n) == 0)
            return &object->items[i];
    return NULL;
}

bool json_int(const struct json *j, int64_t lo, int64_t hi, int64_t *out)
{
    char *end;
    if ((j->type != JSON_NUMBER && j->type != JSON_STRING) || !j->text_n || strchr(" \t\n+", j->text[0]))
        return false;
    errno = 0;
    long long v = strtoll(j->text, &end, 10);
    *out = v;
    return !errno && end == j->text + j->text_n && v >= lo && v <= hi;
}
