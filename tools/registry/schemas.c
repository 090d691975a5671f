// This file serves /schemas: schemas by id and by GUID, and the list of all.
#include "tools/registry/server_private.h"

#include <strings.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/portable.h"

enum { SCHEMAS_PER_PAGE = 1000 }; // without a limit in the query, as in Confluent's registry

struct registry_entry registry_entry_of(const struct registry_version *v)
{
    return (struct registry_entry){v->number,       v->id,   v->schema->content,
                                   v->schema->guid, v->time, v->deleted};
}

static void put_subject(struct sbuf *out, const char *subject)
{
    json_open(out, NULL, '{');
    json_put_text(out, "subject", subject);
}

static void put_schema(struct sbuf *out, const struct registry_entry *e)
{
    char guid[REGISTRY_GUID_TEXT + 1];
    registry_guid_print(&e->guid, guid);
    json_put_text(out, "guid", guid);
    registry_content_put(out, &e->content, true);
    if (e->time >= 0)
        json_put_int(out, "ts", e->time);
    json_put_bool(out, "deleted", e->deleted);
}

void registry_put_entry(struct sbuf *out, const char *subject, const struct registry_entry *e)
{
    if (subject) {
        put_subject(out, subject);
        sbuf_printf(out, ",\"version\":%d,\"id\":%d", e->version, e->id);
    } else {
        sbuf_printf(out, "{\"id\":%d,\"version\":%d", e->id, e->version);
    }
    put_schema(out, e);
}

// A reference into the default context keeps its ":.:", without which a client would look for it beside the schema.
static void qualify_references(struct exchange *x, struct registry_content *content)
{
    *content = registry_content_copy(content, &x->call.arena);
    for (uint32_t i = 0; i < content->references_n; i++) {
        struct registry_reference *r = &content->references[i];
        if (!registry_prefix_length(r->subject))
            r->subject = registry_name_beside(x->call.subject, r->subject, &x->call.arena);
    }
}

int registry_apply_format(struct exchange *x, struct registry_content *content)
{
    const char *references = registry_query(x, "referenceFormat");
    if (references && !strcasecmp(references, "qualified"))
        qualify_references(x, content);
    *content = registry_content_portable(content, &x->call.arena);
    const char *format = registry_query(x, "format");
    bool serialized = format && !strcmp(format, "serialized") && !strcmp(content->type, "PROTOBUF");
    bool resolved =
        format && !strcmp(format, "resolved") && !strcmp(content->type, "AVRO") && content->references_n;
    if (!serialized && !resolved)
        return REGISTRY_OK;
    *content = registry_content_copy(content, &x->call.arena);
    return registry_reformat(&x->call, content, serialized ? REGISTRY_SERIALIZED : REGISTRY_RESOLVED);
}

int registry_serve_types(struct exchange *x)
{
    sbuf_puts(&x->out, "[\"JSON\",\"PROTOBUF\",\"AVRO\"]");
    return REGISTRY_OK;
}

// ---- the list --------------------------------------------------------------------------------------------------------
// A subject of the list, once for itself and once for each of its aliases.
struct listed {
    const struct registry_subject *subject;
    const char *alias; // "": itself
};

static int by_subject_and_alias(const void *x, const void *y)
{
    const struct listed *a = x, *b = y;
    return a->subject != b->subject ? strcmp(a->subject->name, b->subject->name) : strcmp(a->alias, b->alias);
}

// With `aliases`, an alias that has the prefix selects its target.
static const struct listed *select_listed(struct exchange *x, uint32_t *n)
{
    const struct registry_store *store = registry_store(x->call.registry);
    bool aliases = registry_query_flag(x, "aliases");
    uint32_t selected;
    const struct registry_subject **subjects = registry_select_subjects(x, false, &selected);
    struct listed *all = must_array(&x->call.arena, (size_t)selected * 2, sizeof(*all));
    struct arena a;
    arena_init(&a, 0);
    *n = 0;
    for (uint32_t i = 0; i < selected; i++, arena_reset(&a)) {
        const struct registry_subject *target =
            aliases ? registry_find_subject(store, registry_resolve_alias(store, subjects[i]->name, &a))
                    : NULL;
        all[(*n)++] = (struct listed){subjects[i], ""};
        if (target && target != subjects[i])
            all[(*n)++] = (struct listed){target, subjects[i]->name};
    }
    arena_free(&a);
    if (*n > selected)
        sl_sort(all, *n, sizeof(*all), by_subject_and_alias);
    return all;
}

static void put_listed(struct exchange *x, const struct registry_version *v, const struct listed *from,
                       const struct listed *end)
{
    struct registry_entry e = registry_entry_of(v);
    struct sbuf *out = &x->out;
    e.content = registry_content_portable(&e.content, &x->call.arena);
    registry_put_entry(out, v->subject->name, &e);
    from += !*from->alias;
    if (from < end)
        json_open(out, "aliases", '[');
    for (const struct listed *l = from; l < end; l++)
        json_put_text(out, NULL, l->alias);
    sbuf_puts(out, from < end ? "]}" : "}");
}

// A rule set has a list of rules for each phase.
static bool has_rule_of_type(const struct registry_content *content, const char *type)
{
    struct arena a;
    bool found = false;
    arena_init(&a, 0);
    const struct json *set = registry_parse(content->rules, &a);
    for (uint32_t i = 0; set && i < set->items_n; i++)
        for (uint32_t k = 0; k < set->items[i].items_n; k++)
            found |= registry_same_text(registry_member_text(&set->items[i].items[k], "type"), type);
    arena_free(&a);
    return found;
}

int registry_serve_schemas(struct exchange *x)
{
    const char *rule_type = registry_query(x, "ruleType");
    bool deleted = registry_query_flag(x, "deleted"), latest_only = registry_query_flag(x, "latestOnly");
    uint32_t n;
    const struct listed *all = select_listed(x, &n);
    struct registry_page page = registry_page_begin(x, SCHEMAS_PER_PAGE);
    for (uint32_t i = 0, end = 0; i < n; i = end) {
        const struct registry_subject *subject = all[i].subject;
        const struct registry_version *latest = registry_find_version(subject, REGISTRY_LATEST, deleted);
        while (end < n && all[end].subject == subject)
            end++;
        for (uint32_t k = 0; k < subject->versions_n; k++) {
            const struct registry_version *v = subject->versions[k];
            if ((latest_only ? v == latest : deleted || !v->deleted) &&
                (!rule_type || !*rule_type || has_rule_of_type(&v->schema->content, rule_type)) &&
                registry_page_next(&page))
                put_listed(x, v, all + i, all + end);
        }
    }
    return registry_page_end(&page);
}

// ---- by id -----------------------------------------------------------------------------------------------------------
static const struct registry_version *first_version(const struct registry_id *id)
{
    return list_entry(id->versions.next, struct registry_version, of_id);
}

static const struct registry_id *id_of(const struct registry_version *v)
{
    return registry_find_id(v->subject->context, v->id);
}

// The subject's latest version with that id, a live one if there is any. NULL: it has none.
static const struct registry_version *version_in_subject(const struct registry_store *store, const char *name,
                                                         int32_t id)
{
    const struct registry_subject *subject = registry_find_subject(store, name);
    const struct registry_version *found = NULL;
    for (uint32_t i = subject ? subject->versions_n : 0; i-- && (!found || found->deleted);)
        if (subject->versions[i]->id == id && (!found || !subject->versions[i]->deleted))
            found = subject->versions[i];
    return found;
}

// The first version that has the id's schema, a live one if there is any. `id` may be NULL.
static const struct registry_version *any_version(const struct registry_id *id)
{
    if (!id)
        return NULL;
    list_foreach(node, &id->versions)
    {
        const struct registry_version *v = list_entry(node, struct registry_version, of_id);
        if (!v->deleted && v->schema == registry_id_schema(id))
            return v;
    }
    return first_version(id);
}

// Each context counts its ids from 1, and a deserializer names only its subject. That may be an alias, or be in another context.
static const struct registry_version *search_id(struct exchange *x, int32_t id, const char *named)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const struct registry_version *v = version_in_subject(store, named, id);
    // A store that lags would choose another context's schema, and the client would keep it (R4).
    if (v || (x->from_memory && !registry_name_is_context(named)))
        return v;
    uint32_t n;
    const char *subject = registry_resolve_alias(store, named, &x->call.arena);
    const char **others = registry_in_other_contexts(x, subject, &n);
    v = version_in_subject(store, subject, id);
    for (uint32_t i = 0; i < n && !v; i++)
        v = version_in_subject(store, others[i], id);
    if (!v)
        v = any_version(registry_find_id(registry_find_context(store, named), id));
    return v ? v : any_version(registry_find_id(registry_find_context(store, subject), id));
}

bool registry_id_resolves(struct exchange *x, int32_t id, const char *named)
{
    const struct registry_version *theirs = search_id(x, id, named);
    return theirs && !strcmp(theirs->subject->name, x->call.subject);
}

// Finds a version that has the schema which is served for the id (R9).
static int find_id(struct exchange *x, const struct registry_version **out)
{
    const char *subject = registry_query(x, "subject");
    int64_t number;
    *out = NULL;
    if (json_int(&(struct json){.type = JSON_STRING, .text = x->item, .text_n = strlen(x->item)}, 0,
                 INT32_MAX, &number))
        *out = search_id(x, (int32_t)number,
                         registry_name_beside(x->context, subject ? subject : "", &x->call.arena));
    if (!*out)
        return X_REFUSE(x, REGISTRY_NO_SCHEMA, "Schema %s not found.", x->item);
    if ((*out)->schema != registry_id_schema(id_of(*out)))
        *out = any_version(id_of(*out));
    return REGISTRY_OK;
}

// The call's subject becomes the version's, in whose context its references are.
static int format_version(struct exchange *x, const struct registry_version *v, struct registry_entry *out)
{
    x->call.subject = must_have(arena_strndup(&x->call.arena, v->subject->name, strlen(v->subject->name)));
    *out = registry_entry_of(v);
    return registry_apply_format(x, &out->content);
}

static int put_formatted(struct exchange *x, const struct registry_version *v)
{
    struct registry_entry e;
    int rc = format_version(x, v, &e);
    if (rc)
        return rc;
    put_subject(&x->out, x->call.subject);
    sbuf_printf(&x->out, ",\"version\":%d", e.version);
    put_schema(&x->out, &e);
    if (registry_query_flag(x, "fetchMaxId"))
        sbuf_printf(&x->out, ",\"maxId\":%d",
                    registry_highest_id(registry_store(x->call.registry), x->call.subject));
    sbuf_putc(&x->out, '}');
    return REGISTRY_OK;
}

int registry_serve_id(struct exchange *x)
{
    const struct registry_version *v;
    int rc = find_id(x, &v);
    return v ? put_formatted(x, v) : rc;
}

int registry_serve_id_text(struct exchange *x)
{
    const struct registry_version *v;
    struct registry_entry e;
    int rc = find_id(x, &v);
    if (!v)
        return rc;
    rc = format_version(x, v, &e);
    if (!rc)
        sbuf_append(&x->out, e.content.text, e.content.text_n);
    return rc;
}

static int by_subject(const void *x, const void *y)
{
    const struct registry_version *a = *(const struct registry_version *const *)x,
                                  *b = *(const struct registry_version *const *)y;
    return a->subject != b->subject ? strcmp(a->subject->name, b->subject->name)
                                    : (a->number > b->number) - (a->number < b->number);
}

static int list_users(struct exchange *x, bool with_versions)
{
    const struct registry_version *found, **users = NULL;
    uint32_t n = 0, cap = 0;
    int rc = find_id(x, &found);
    if (!found)
        return rc;
    const struct registry_id *id = id_of(found);
    list_foreach(node, &id->versions)
    {
        MUST_ROOM(users, n, cap);
        users[n] = list_entry(node, struct registry_version, of_id);
        n += !users[n]->deleted || registry_query_flag(x, "deleted");
    }
    sl_sort(users, n, sizeof(*users), by_subject);
    struct registry_page page = registry_page_begin(x, -1);
    for (uint32_t i = 0; i < n; i++) {
        if ((!with_versions && i && users[i]->subject == users[i - 1]->subject) || !registry_page_next(&page))
            continue;
        if (with_versions)
            put_subject(&x->out, users[i]->subject->name);
        else
            json_put_text(&x->out, NULL, users[i]->subject->name);
        if (with_versions)
            sbuf_printf(&x->out, ",\"version\":%d}", users[i]->number);
    }
    free(users);
    return registry_page_end(&page);
}

int registry_serve_id_subjects(struct exchange *x)
{
    return list_users(x, false);
}

int registry_serve_id_versions(struct exchange *x)
{
    return list_users(x, true);
}

// ---- by GUID ---------------------------------------------------------------------------------------------------------
static int find_guid(struct exchange *x, const struct registry_schema **out)
{
    struct sl_uuid guid;
    *out = registry_guid_read(x->item, &guid) ? registry_find_guid(registry_store(x->call.registry), &guid)
                                              : NULL;
    if (!*out)
        return X_REFUSE(x, REGISTRY_NO_SCHEMA, "Schema %s not found.", x->item);
    return REGISTRY_OK;
}

// In another context the same references name other schemas. So that context's versions come first, and then live ones.
static const struct registry_version *version_for_context(const struct registry_schema *schema,
                                                          const char *prefix)
{
    const struct registry_version *best =
        list_entry(schema->versions.next, struct registry_version, of_schema);
    list_foreach(node, &schema->versions)
    {
        const struct registry_version *v = list_entry(node, struct registry_version, of_schema);
        bool wanted = !strcmp(v->subject->context->prefix, prefix);
        if (wanted && !v->deleted)
            return v;
        if (v->subject->context == best->subject->context ? best->deleted && !v->deleted : wanted)
            best = v;
    }
    return best;
}

int registry_serve_guid(struct exchange *x)
{
    const struct registry_schema *schema;
    int rc = find_guid(x, &schema);
    return schema ? put_formatted(x, version_for_context(schema, x->context)) : rc;
}

int registry_serve_guid_ids(struct exchange *x)
{
    const struct registry_schema *schema;
    int rc = find_guid(x, &schema);
    if (rc)
        return rc;
    struct registry_page page = registry_page_begin(x, -1);
    list_foreach(node, &schema->versions)
    {
        const struct registry_version *v = list_entry(node, struct registry_version, of_schema);
        if (first_version(id_of(v)) != v || !registry_page_next(&page))
            continue;
        sbuf_puts(&x->out, "{\"context\":");
        registry_put_context(&x->out, v->subject->context);
        sbuf_printf(&x->out, ",\"id\":%d}", v->id);
    }
    return registry_page_end(&page);
}
