#include "tools/schema/json_text.h"

#include <math.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"

// ---- reading ------------------------------------------------------------------------------------------------------------
static int compare_names(const struct json *x, const struct json *y)
{
    int order = memcmp(x->name, y->name, SL_MIN(x->name_n, y->name_n));
    return order ? order : (x->name_n > y->name_n) - (x->name_n < y->name_n);
}

static int by_name_and_place(const void *a, const void *b)
{
    const struct json *x = *(const struct json *const *)a, *y = *(const struct json *const *)b;
    int order = compare_names(x, y);
    return order ? order : (x > y) - (x < y);
}

// The caller frees the array.
static struct json **members_of(const struct json *object, bool sorted)
{
    struct json **members = must_calloc(object->items_n, sizeof(*members));
    for (uint32_t i = 0; i < object->items_n; i++)
        members[i] = &object->items[i];
    if (sorted)
        sl_sort(members, object->items_n, sizeof(*members), by_name_and_place);
    return members;
}

static void drop_repeated_members(struct json *j)
{
    for (uint32_t i = 0; i < j->items_n; i++)
        drop_repeated_members(&j->items[i]);
    if (j->type != JSON_OBJECT || j->items_n < 2)
        return;
    struct json **members = members_of(j, true);
    for (uint32_t i = j->items_n - 1; i > 0; i--) {
        if (!compare_names(members[i - 1], members[i])) {
            *members[i - 1] = *members[i];
            members[i]->name = NULL;
        }
    }
    free(members);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < j->items_n; i++)
        if (j->items[i].name)
            j->items[kept++] = j->items[i];
    j->items_n = kept;
}

const struct json *json_text_parse(struct schema_work *w, const struct schema_text *text, bool comments)
{
    char why[100];
    char *copy = must_have(arena_strndup(&w->arena, text->text, text->n));
    if (!strncmp(copy, "\xef\xbb\xbf", 3))
        memset(copy, ' ', 3);
    if (comments)
        json_blank_comments(copy);
    const struct json *j = json_parse_deep(copy, text->n, SCHEMA_JSON_DEPTH, &w->arena, why, sizeof(why));
    if (j)
        drop_repeated_members((struct json *)j);
    else if (!strncmp(why, JSON_TOO_DEEP, strlen(JSON_TOO_DEEP)))
        schema_refuse(w, SCHEMA_TOO_COSTLY, "its JSON is nested more than %d deep", SCHEMA_JSON_DEPTH);
    else if (!strncmp(why, JSON_NO_MEMORY, strlen(JSON_NO_MEMORY)))
        schema_refuse(w, SCHEMA_TOO_COSTLY, "its JSON needs too much memory");
    else
        schema_invalid(w, "it is not valid JSON: %s", why);
    return j;
}

const char *json_text_member(const struct json *object, const char *name)
{
    const struct json *j = json_member(object, name);
    return j && j->type == JSON_STRING ? j->text : NULL;
}

// ---- writing ------------------------------------------------------------------------------------------------------------
void json_text_put_string(struct sbuf *out, const char *text, size_t n)
{
    static const char escaped[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
    size_t done = 0;
    sbuf_putc(out, '"');
    for (size_t i = 0; i < n; i++) {
        uint8_t c = (uint8_t)text[i];
        if (c >= ' ' && c != '"' && c != '\\')
            continue;
        const char *known = c ? strchr(escaped, c) : NULL;
        sbuf_append(out, text + done, i - done);
        if (known)
            sbuf_printf(out, "\\%c", letters[known - escaped]);
        else
            sbuf_printf(out, "\\u%04X", c);
        done = i + 1;
    }
    sbuf_append(out, text + done, n - done);
    sbuf_putc(out, '"');
}

// It has the fewest digits that identify the value, and at least one after the point.
void json_text_put_double(struct sbuf *out, double value)
{
    char text[40];
    int decimals = 1;
    if (!isfinite(value)) {
        sbuf_puts(out, isnan(value) ? "\"NaN\"" : value > 0 ? "\"Infinity\"" : "\"-Infinity\"");
        return;
    }
    while (snprintf(text, sizeof(text), "%.*e", decimals, value) && strtod(text, NULL) != value)
        decimals++;
    char *e = strchr(text, 'e');
    int exponent = (int)strtol(e + 1, NULL, 10);
    decimals -= e[-1] == '0';
    if (exponent < -3 || exponent >= 7)
        sbuf_printf(out, "%.*sE%d", (int)(e - text), text, exponent);
    else
        sbuf_printf(out, "%.*f", SL_MAX(decimals - exponent, 1), value);
}

static void put_exact(struct sbuf *out, const char *text)
{
    const char *first = text + strspn(text, "-0."), *end = text + strcspn(text, "eE"),
               *point = text + strcspn(text, ".eE");
    long long exponent = *end ? strtoll(end + 1, NULL, 10) : 0;
    if (first == end || exponent < INT32_MIN || exponent > INT32_MAX) {
        sbuf_puts(out, first == end ? "0" : text);
        return;
    }
    while (end[-1] == '0' || end[-1] == '.')
        end--;
    sbuf_puts(out, *text == '-' ? "-" : "");
    for (; first < end; first++)
        if (first != point)
            sbuf_putc(out, *first);
    sbuf_printf(out, "e%lld", exponent + (point - end) + (point < end));
}

static void put_number(struct sbuf *out, const char *text, unsigned style)
{
    if (style & JSON_TEXT_EXACT) {
        put_exact(out, text);
    } else if (!(style & (JSON_TEXT_DOUBLES | JSON_TEXT_VALUES))) {
        sbuf_puts(out, text);
    } else if (!strpbrk(text, ".eE")) {
        sbuf_puts(out, strcmp(text, "-0") ? text : "0");
    } else {
        double value = strtod(text, NULL);
        if ((style & JSON_TEXT_VALUES) && fabs(value) < 1e18 && value == trunc(value))
            sbuf_printf(out, "%lld", (long long)value);
        else
            json_text_put_double(out, value);
    }
}

static bool is_among(const struct json *member, const char *const *names)
{
    for (; names && *names; names++)
        if (strlen(*names) == member->name_n && !strcmp(*names, member->name))
            return true;
    return false;
}

static void put_members(struct sbuf *out, const struct json *object, const char *const *except, bool comma,
                        unsigned style)
{
    struct json **members = members_of(object, style & JSON_TEXT_SORTED);
    for (uint32_t i = 0; i < object->items_n; i++) {
        if (is_among(members[i], except))
            continue;
        sbuf_puts(out, comma ? "," : "");
        json_text_put_string(out, members[i]->name, members[i]->name_n);
        sbuf_putc(out, ':');
        json_text_put(out, members[i], style);
        comma = true;
    }
    free(members);
}

void json_text_put_others(struct sbuf *out, const struct json *object, const char *const *except,
                          unsigned style)
{
    put_members(out, object, except, true, style);
}

void json_text_put(struct sbuf *out, const struct json *j, unsigned style)
{
    if (j->type == JSON_OBJECT) {
        sbuf_putc(out, '{');
        put_members(out, j, NULL, false, style);
        sbuf_putc(out, '}');
    } else if (j->type == JSON_ARRAY) {
        sbuf_putc(out, '[');
        for (uint32_t i = 0; i < j->items_n; i++) {
            sbuf_puts(out, i ? "," : "");
            json_text_put(out, &j->items[i], style);
        }
        sbuf_putc(out, ']');
    } else if (j->type == JSON_STRING) {
        json_text_put_string(out, j->text, j->text_n);
    } else if (j->type == JSON_NUMBER) {
        put_number(out, j->text, style);
    } else {
        sbuf_puts(out, j->type == JSON_NULL ? "null" : j->type == JSON_TRUE ? "true" : "false");
    }
}
