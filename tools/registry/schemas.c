// This file serves /schemas: schemas by id and by GUID, and the list of all.
#include "tools/registry/server_private.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/registry/names.h"

enum { SCHEMAS_PER_PAGE = 1000 }; // without a limit in the query, as in Confluent's registry

void registry_put_schema(struct sbuf *out, char before, const struct sl_uuid *guid,
                         const struct registry_content *content)
{
    char text[REGISTRY_GUID_TEXT + 1];
    registry_guid_print(guid, text);
    registry_put_name(out, before, "guid");
    registry_put_text(out, text);
    registry_content_put(out, content, true);
}

void registry_put_entry(struct sbuf *out, const char *subject, const struct registry_entry *e, bool deleted)
{
    registry_put_name(out, '{', "subject");
    registry_put_text(out, subject);
    sbuf_printf(out, ",\"version\":%d,\"id\":%d", e->version, e->id);
    registry_put_schema(out, ',', &e->guid, &e->content);
    sbuf_puts(out, deleted ? ",\"deleted\":true}" : "}");
}

int registry_apply_format(struct exchange *x, struct registry_content *content)
{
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

int registry_serve_schemas(struct exchange *x)
{
    bool deleted = registry_query_flag(x, "deleted"), latest_only = registry_query_flag(x, "latestOnly");
    uint32_t n;
    const struct registry_subject **subjects = registry_select_subjects(x, &n);
    struct registry_page page = registry_page_begin(x, SCHEMAS_PER_PAGE);
    for (uint32_t i = 0; i < n; i++) {
        const struct registry_version *latest = registry_find_version(subjects[i], REGISTRY_LATEST, deleted);
        for (uint32_t k = 0; k < subjects[i]->versions_n; k++) {
            const struct registry_version *v = subjects[i]->versions[k];
            if ((latest_only ? v == latest : deleted || !v->deleted) && registry_page_next(&page))
                registry_put_entry(
                    &x->out, subjects[i]->name,
                    &(struct registry_entry){v->number, v->id, v->schema->content, v->schema->guid},
                    v->deleted);
        }
    }
    return registry_page_end(&page);
}

// ---- by id -----------------------------------------------------------------------------------------------------------
static const struct registry_version *first_version(const struct registry_id *id)
{
    return list_entry(id->versions.next, struct registry_version, of_id);
}

static bool is_of_subject(const struct registry_id *id, const char *local_name)
{
    list_foreach(node, &id->versions)
    {
        const struct registry_subject *s = list_entry(node, struct registry_version, of_id)->subject;
        if (!strcmp(s->name + strlen(s->context->prefix), local_name))
            return true;
    }
    return false;
}

// A deserializer names its subject without a context. Its records may then be of any context that has this id in such a subject.
static const struct registry_id *search_contexts(const struct registry_store *store, int32_t number,
                                                 const char *subject)
{
    const struct registry_id *own = registry_find_id(registry_find_context(store, subject), number);
    if (!*subject || registry_prefix_length(subject) || HASH_COUNT(store->contexts) < 1u + (own != NULL) ||
        (own && is_of_subject(own, subject)))
        return own;
    for (const struct registry_context *c = store->contexts; c; c = c->hh.next) {
        const struct registry_id *id = registry_find_id(c, number);
        if (id && is_of_subject(id, subject))
            return id;
    }
    return own;
}

// The call's subject becomes the id's context, in which its references are.
static int find_id(struct exchange *x, const struct registry_id **out)
{
    const char *subject = registry_query(x, "subject");
    int64_t number;
    *out = NULL;
    if (json_int(&(struct json){.type = JSON_STRING, .text = x->item, .text_n = strlen(x->item)}, 0,
                 INT32_MAX, &number))
        *out = search_contexts(registry_store(x->call.registry), (int32_t)number,
                               registry_name_beside(x->context, subject ? subject : "", &x->call.arena));
    if (!*out)
        return X_REFUSE(x, REGISTRY_NO_SCHEMA, "Schema %s not found.", x->item);
    x->call.subject = first_version(*out)->subject->context->prefix; // contexts last as long as the store
    return REGISTRY_OK;
}

static int put_formatted(struct exchange *x, const struct registry_schema *schema)
{
    struct registry_content content = schema->content;
    struct sl_uuid guid = schema->guid;
    int rc = registry_apply_format(x, &content);
    if (rc)
        return rc;
    registry_put_schema(&x->out, '{', &guid, &content);
    if (registry_query_flag(x, "fetchMaxId"))
        sbuf_printf(&x->out, ",\"maxId\":%d",
                    registry_highest_id(registry_store(x->call.registry), x->call.subject));
    sbuf_putc(&x->out, '}');
    return REGISTRY_OK;
}

int registry_serve_id(struct exchange *x)
{
    const struct registry_id *id;
    int rc = find_id(x, &id);
    return rc ? rc : put_formatted(x, registry_id_schema(id));
}

int registry_serve_id_text(struct exchange *x)
{
    const struct registry_id *id;
    int rc = find_id(x, &id);
    if (rc)
        return rc;
    struct registry_content content = registry_id_schema(id)->content;
    rc = registry_apply_format(x, &content);
    if (!rc)
        sbuf_append(&x->out, content.text, content.text_n);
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
    const struct registry_id *id;
    const struct registry_version **users = NULL;
    uint32_t n = 0, cap = 0;
    int rc = find_id(x, &id);
    if (rc)
        return rc;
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
            registry_put_name(&x->out, '{', "subject");
        registry_put_text(&x->out, users[i]->subject->name);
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
    x->call.subject =
        list_entry((*out)->versions.next, struct registry_version, of_schema)->subject->context->prefix;
    return REGISTRY_OK;
}

int registry_serve_guid(struct exchange *x)
{
    const struct registry_schema *schema;
    int rc = find_guid(x, &schema);
    return rc ? rc : put_formatted(x, schema);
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
        if (first_version(registry_find_id(v->subject->context, v->id)) != v || !registry_page_next(&page))
            continue;
        registry_put_name(&x->out, '{', "context");
        registry_put_context(&x->out, v->subject->context);
        sbuf_printf(&x->out, ",\"id\":%d}", v->id);
    }
    return registry_page_end(&page);
}
