// This file reads what several handlers take from a request's target: flags, versions, pages and prefixes.
#include "tools/registry/server_private.h"

#include <strings.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/registry/store/names.h"

const char *registry_query(const struct exchange *x, const char *name)
{
    return httpd_target_parameter(&x->target, name);
}

bool registry_query_flag(const struct exchange *x, const char *name)
{
    const char *value = registry_query(x, name);
    return value && !strcasecmp(value, "true");
}

static bool read_number(const char *text, int64_t least, int64_t *out)
{
    return text && json_int(&(struct json){.type = JSON_STRING, .text = text, .text_n = strlen(text)}, least,
                            INT32_MAX, out);
}

int registry_path_version(struct exchange *x, int32_t *out)
{
    int64_t number = REGISTRY_LATEST;
    if (strcasecmp(x->item, "latest") != 0 && (!read_number(x->item, REGISTRY_LATEST, &number) || !number))
        return X_REFUSE(x, REGISTRY_INVALID_VERSION,
                        "The version '%s' is not valid: it must be from 1 to %d, or \"latest\".", x->item,
                        INT32_MAX);
    *out = (int32_t)number;
    return REGISTRY_OK;
}

// ---- pages -----------------------------------------------------------------------------------------------------------
struct registry_page registry_page_begin(struct exchange *x, int64_t most)
{
    struct registry_page p = {.x = x};
    if (!read_number(registry_query(x, "offset"), 0, &p.skip))
        p.skip = 0;
    if (!read_number(registry_query(x, "limit"), 0, &p.left))
        p.left = most < 0 ? INT64_MAX : most;
    sbuf_putc(&x->out, '[');
    return p;
}

static bool is_overlong(const struct registry_page *p)
{
    return p->x->out.len > p->x->server->transfer_max;
}

bool registry_page_next(struct registry_page *p)
{
    if (p->skip-- > 0 || p->left-- <= 0 || is_overlong(p))
        return false;
    json_put_name(&p->x->out, NULL);
    return true;
}

int registry_page_end(struct registry_page *p)
{
    if (is_overlong(p))
        return X_REFUSE(p->x, 413,
                        "The list is longer than %zu KiB: read it in parts, with offset and limit.",
                        p->x->server->transfer_max >> 10);
    sbuf_putc(&p->x->out, ']');
    return REGISTRY_OK;
}

// ---- subjects --------------------------------------------------------------------------------------------------------
static int by_name(const void *x, const void *y)
{
    return strcmp((*(const struct registry_subject *const *)x)->name,
                  (*(const struct registry_subject *const *)y)->name);
}

const struct registry_subject **registry_select_subjects(struct exchange *x, bool everywhere, uint32_t *n)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const struct registry_subject **found =
        must_array(&x->call.arena, HASH_COUNT(store->subjects), sizeof(*found));
    const char *prefix = registry_query(x, "subjectPrefix");
    bool anywhere = prefix ? !strncmp(prefix, ":*:", 3) : everywhere;
    const char *wanted = registry_name_beside(x->context,
                                              !prefix    ? ""
                                              : anywhere ? prefix + 3
                                                         : prefix,
                                              &x->call.arena);
    const char *local = wanted + registry_prefix_length(wanted);
    const struct registry_context *context = registry_find_context(store, wanted);
    *n = 0;
    for (const struct registry_subject *s = store->subjects; s; s = s->hh.next)
        if (((anywhere && !x->names_context) || s->context == context) &&
            !strncmp(s->name + strlen(s->context->prefix), local, strlen(local)))
            found[(*n)++] = s;
    sl_sort(found, *n, sizeof(*found), by_name);
    return found;
}

const char **registry_in_other_contexts(struct exchange *x, const char *subject, uint32_t *n)
{
    const struct registry_store *store = registry_store(x->call.registry);
    struct arena *a = &x->call.arena;
    struct sbuf name = {0};
    *n = 0;
    if (!*subject || registry_prefix_length(subject))
        return NULL;
    const struct registry_subject **found = must_array(a, HASH_COUNT(store->contexts), sizeof(*found));
    for (const struct registry_context *c = store->contexts; c; c = c->hh.next) {
        sbuf_reset(&name);
        sbuf_printf(&name, "%s%s", c->prefix, subject);
        found[*n] = *c->prefix ? registry_find_subject(store, sbuf_cstr(&name)) : NULL;
        *n += found[*n] != NULL;
    }
    sbuf_free(&name);
    sl_sort(found, *n, sizeof(*found), by_name); // the table's order differs between nodes
    const char **names = must_array(a, *n, sizeof(*names));
    for (uint32_t i = 0; i < *n; i++)
        names[i] = registry_name_beside(found[i]->name, subject, a);
    return names;
}
