// See values.h.
#include "tools/registry/store/values.h"

#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"

const struct json *registry_parse(const char *text, struct arena *a)
{
    char err[128];
    return text ? json_parse(text, strlen(text), a, err, sizeof(err)) : NULL;
}

const struct json *registry_member(const struct json *object, const char *name)
{
    const struct json *member = object ? json_member(object, name) : NULL;
    return member && member->type != JSON_NULL ? member : NULL;
}

const char *registry_member_text(const struct json *object, const char *name)
{
    const struct json *member = registry_member(object, name);
    return member && member->type == JSON_STRING && strlen(member->text) == member->text_n ? member->text
                                                                                           : NULL;
}

bool registry_member_int(const struct json *object, const char *name, int32_t least, int32_t *out)
{
    const struct json *member = registry_member(object, name);
    int64_t value;
    if (!member || !json_int(member, least, INT32_MAX, &value))
        return false;
    *out = (int32_t)value;
    return true;
}

bool registry_member_is_true(const struct json *object, const char *name)
{
    const struct json *member = registry_member(object, name);
    return member && member->type == JSON_TRUE;
}

// ---- printing --------------------------------------------------------------------------------------------------------
static int by_name(const void *x, const void *y)
{
    const struct json *a = *(const struct json *const *)x, *b = *(const struct json *const *)y;
    int order = strcmp(a->name, b->name);
    return order ? order : (a > b) - (a < b);
}

static bool is_empty(const struct json *j)
{
    return (j->type == JSON_OBJECT || j->type == JSON_ARRAY) && !j->items_n;
}

static void put_value(struct sbuf *out, const struct json *j, bool top);

static void put_items(struct sbuf *out, const struct json *j, bool top)
{
    bool object = j->type == JSON_OBJECT;
    const struct json **items = must_calloc(j->items_n, sizeof(*items));
    uint32_t n = 0;
    for (uint32_t i = 0; i < j->items_n; i++)
        if (!object || (j->items[i].type != JSON_NULL && !(top && is_empty(&j->items[i]))))
            items[n++] = &j->items[i];
    if (object)
        sl_sort(items, n, sizeof(*items), by_name);
    sbuf_putc(out, object ? '{' : '[');
    for (uint32_t i = 0; i < n; i++) {
        json_put_name(out, NULL);
        if (object) {
            text_json(out, items[i]->name, items[i]->name_n);
            sbuf_putc(out, ':');
        }
        put_value(out, items[i], false);
    }
    sbuf_putc(out, object ? '}' : ']');
    free(items);
}

static void put_value(struct sbuf *out, const struct json *j, bool top)
{
    static const char *const words[] = {[JSON_NULL] = "null", [JSON_FALSE] = "false", [JSON_TRUE] = "true"};
    if (j->type == JSON_OBJECT || j->type == JSON_ARRAY)
        put_items(out, j, top);
    else if (j->type == JSON_STRING)
        text_json(out, j->text, j->text_n);
    else
        sbuf_puts(out, j->type == JSON_NUMBER ? j->text : words[j->type]);
}

const char *registry_print(const struct json *value, struct arena *a)
{
    struct sbuf out = {0};
    if (!value)
        return NULL;
    put_value(&out, value, true);
    const char *text = strcmp(must_have(out.failed ? NULL : out.data), "{}") != 0
                           ? must_have(arena_strndup(a, out.data, out.len))
                           : NULL;
    sbuf_free(&out);
    return text;
}

// ---- merging ---------------------------------------------------------------------------------------------------------
const struct json *registry_merge(const struct json *base, const struct json *over, uint32_t depth,
                                  struct arena *a)
{
    if (!over || over->type == JSON_NULL)
        return base;
    if (!base || !depth || base->type != JSON_OBJECT || over->type != JSON_OBJECT)
        return over;
    struct json *both = must_array(a, 1, sizeof(*both));
    *both = *over;
    both->items = must_array(a, (size_t)base->items_n + over->items_n, sizeof(*both->items));
    both->items_n = 0;
    for (const struct json *m = base->items; m && m < base->items + base->items_n; m++)
        both->items[both->items_n++] = *registry_merge(m, json_member(over, m->name), depth - 1, a);
    for (const struct json *m = over->items; m && m < over->items + over->items_n; m++)
        if (!json_member(base, m->name))
            both->items[both->items_n++] = *m;
    return both;
}
