// This file resolves references, and finds versions. See sources_private.h.
#include "tools/registry/store/sources_private.h"

#include "engine/base/must.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/registry_private.h"

enum { DEPTH_MAX = 200 };

struct registry_schema *registry_held_add(struct registry_held *h, struct registry_schema *schema)
{
    MUST_ROOM(h->v, h->n, h->cap);
    return h->v[h->n++] = registry_schema_hold(schema);
}

void registry_held_release(struct registry_held *h)
{
    for (uint32_t i = 0; i < h->n; i++)
        registry_schema_release(h->v[i]);
    free(h->v);
    *h = (struct registry_held){0};
}

// ---- references ------------------------------------------------------------------------------------------------------
struct walk {
    struct registry_call *c;
    struct registry_held *held;
    struct registry_import *imports; // finished ones
    const char **names;              // of all that were begun
    uint32_t imports_n, imports_cap, names_n, names_cap;
};

// A name stands for one schema, so the first reference with it counts. This also ends cycles, which an import can make.
static bool is_new(struct walk *w, const char *name)
{
    for (uint32_t i = 0; i < w->names_n; i++)
        if (!strcmp(w->names[i], name))
            return false;
    MUST_ROOM(w->names, w->names_n, w->names_cap);
    w->names[w->names_n++] = name;
    return true;
}

static int walk(struct walk *w, const char *from, const struct registry_content *content, bool deleted,
                uint32_t depth)
{
    struct registry_call *c = w->c;
    for (uint32_t i = 0; i < content->references_n; i++) {
        const struct registry_reference *r = &content->references[i];
        const char *subject = registry_name_beside(from, r->subject, &c->arena);
        const struct registry_version *v =
            registry_find_version(registry_find_subject(&c->registry->store, subject), r->version, deleted);
        if (!v)
            return registry_refuse(
                c, REGISTRY_INVALID_SCHEMA,
                "Invalid schema: reference '%s' needs version %d of subject '%s', which does not exist.",
                r->name, r->version, subject);
        if (!is_new(w, r->name))
            continue;
        if (depth == DEPTH_MAX || w->names_n > REGISTRY_REFERENCES_MAX)
            return registry_refuse(c, REGISTRY_INVALID_SCHEMA,
                                   "Invalid schema: references are limited to %d in all, and to %d levels.",
                                   REGISTRY_REFERENCES_MAX, DEPTH_MAX);
        const struct registry_content *target = &registry_held_add(w->held, v->schema)->content;
        int rc = walk(w, subject, target, true, depth + 1);
        if (rc)
            return rc;
        MUST_ROOM(w->imports, w->imports_n, w->imports_cap);
        w->imports[w->imports_n++] = (struct registry_import){r->name, target};
    }
    return REGISTRY_OK;
}

int registry_source_make(struct registry_call *c, const struct registry_content *content, bool deleted,
                         struct registry_held *held, struct registry_source *out)
{
    struct walk w = {.c = c, .held = held};
    int rc = walk(&w, c->subject, content, deleted, 0);
    *out = (struct registry_source){.content = content, .imports_n = w.imports_n};
    out->imports = must_array(&c->arena, w.imports_n, sizeof(*out->imports));
    for (uint32_t i = 0; i < w.imports_n; i++)
        out->imports[i] = w.imports[i];
    free(w.imports);
    free(w.names);
    return rc;
}

int registry_reformat(struct registry_call *c, struct registry_content *content, enum registry_form form)
{
    const struct registry_parser *parser = &c->registry->cfg.parser;
    struct registry_held held = {0};
    struct registry_source source;
    int rc = registry_source_make(c, content, true, &held, &source);
    if (!rc)
        rc = parser->print(parser->arg, &source, form, &c->message);
    if (!rc) {
        content->text = must_have(arena_strndup(&c->arena, sbuf_cstr(&c->message), c->message.len));
        content->text_n = c->message.len;
    }
    registry_held_release(&held);
    return rc;
}

// ---- versions --------------------------------------------------------------------------------------------------------
int registry_get_version(struct registry_call *c, int32_t number, bool deleted, struct registry_version **out)
{
    const struct registry_subject *subject = registry_find_subject(&c->registry->store, c->subject);
    *out = registry_find_version(subject, number, deleted);
    if (*out)
        return REGISTRY_OK;
    if (!registry_find_version(subject, REGISTRY_LATEST, deleted))
        return registry_refuse(c, REGISTRY_NO_SUBJECT, "Subject '%s' not found.", c->subject);
    return registry_refuse(c, REGISTRY_NO_VERSION, "Version %d not found in subject '%s'.", number,
                           c->subject);
}
