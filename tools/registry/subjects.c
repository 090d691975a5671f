// This file serves /subjects and /compatibility.
#include "tools/registry/server_private.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/registry/store/names.h"

// ---- reading ---------------------------------------------------------------------------------------------------------
static bool is_listed(const struct exchange *x, bool deleted)
{
    return registry_query_flag(x, "deletedOnly") ? deleted : !deleted || registry_query_flag(x, "deleted");
}

int registry_serve_subjects(struct exchange *x)
{
    uint32_t n;
    const struct registry_subject **subjects = registry_select_subjects(x, true, &n);
    struct registry_page page = registry_page_begin(x, -1);
    for (uint32_t i = 0; i < n; i++)
        if (subjects[i]->versions_n &&
            is_listed(x, !registry_find_version(subjects[i], REGISTRY_LATEST, false)) &&
            registry_page_next(&page))
            json_put_text(&x->out, NULL, subjects[i]->name);
    return registry_page_end(&page);
}

int registry_serve_versions(struct exchange *x)
{
    struct registry_version *latest;
    int rc = registry_get_version(&x->call, REGISTRY_LATEST, is_listed(x, true), &latest);
    if (rc)
        return rc;
    struct registry_page page = registry_page_begin(x, -1);
    for (uint32_t i = 0; i < latest->subject->versions_n; i++) {
        const struct registry_version *v = latest->subject->versions[i];
        if (is_listed(x, v->deleted) && registry_page_next(&page))
            sbuf_printf(&x->out, "%d",
                        v->deleted && registry_query_flag(x, "deletedAsNegative") ? -v->number : v->number);
    }
    return registry_page_end(&page);
}

static int find_version(struct exchange *x, bool deleted, struct registry_version **out)
{
    int32_t number;
    int rc = registry_path_version(x, &number);
    return rc ? rc : registry_get_version(&x->call, number, deleted, out);
}

static int put_formatted(struct exchange *x, const char *subject, struct registry_entry *e)
{
    int rc = registry_apply_format(x, &e->content);
    if (rc)
        return rc;
    registry_put_entry(&x->out, subject, e);
    sbuf_putc(&x->out, '}');
    return REGISTRY_OK;
}

static int put_version(struct exchange *x, const struct registry_version *v)
{
    struct registry_entry e = registry_entry_of(v);
    return put_formatted(x, x->call.subject, &e);
}

// A client that found an id in another context asks for its version and its references without naming that context.
static int serve_from_any_context(struct exchange *x, registry_handler serve)
{
    uint32_t n;
    const char *subject = x->call.subject;
    int missed = serve(x);
    if (missed / 100 != 404 || !x->call.current)
        return missed;
    const char *why =
        must_have(arena_strndup(&x->call.arena, sbuf_cstr(&x->call.message), x->call.message.len));
    const char **others = registry_in_other_contexts(x, subject, &n);
    x->in_other_context = true;
    for (uint32_t i = 0; i < n; i++) {
        x->call.subject = others[i];
        int rc = serve(x);
        if (!rc || rc >= REGISTRY_UNAVAILABLE)
            return rc;
    }
    return X_REFUSE(x, missed, "%s", why);
}

// Java's clients put a schema's context before a reference into the default context, and so ask for ":.NAME::.:SUBJECT".
static int find_referenced_version(struct exchange *x, struct registry_version **out)
{
    const char *local = x->call.subject + registry_prefix_length(x->call.subject);
    int rc = find_version(x, registry_query_flag(x, "deleted"), out);
    if (rc != REGISTRY_NO_SUBJECT || strncmp(local, ":.:", 3) != 0)
        return rc;
    x->call.subject = registry_name_normalize(local, &x->call.arena);
    return find_version(x, registry_query_flag(x, "deleted"), out);
}

static int serve_version(struct exchange *x)
{
    struct registry_version *v;
    int rc = find_referenced_version(x, &v);
    return rc ? rc : put_version(x, v);
}

int registry_serve_version(struct exchange *x)
{
    return serve_from_any_context(x, serve_version);
}

static int serve_version_text(struct exchange *x)
{
    struct registry_version *v;
    int rc = find_referenced_version(x, &v);
    if (rc)
        return rc;
    struct registry_content content = v->schema->content;
    rc = registry_apply_format(x, &content);
    if (!rc)
        sbuf_append(&x->out, content.text, content.text_n);
    return rc;
}

int registry_serve_version_text(struct exchange *x)
{
    return serve_from_any_context(x, serve_version_text);
}

// The query has `key` and `value` any number of times, and they pair up in their order.
static bool has_properties(const struct httpd_target *t, const struct json *properties)
{
    uint32_t value = 0;
    for (uint32_t key = 0; key < t->parameters_n; key++) {
        if (strcmp(t->parameters[key].name, "key") != 0)
            continue;
        while (value < t->parameters_n && strcmp(t->parameters[value].name, "value") != 0)
            value++;
        if (value == t->parameters_n ||
            !registry_same_text(registry_member_text(properties, t->parameters[key].value),
                                t->parameters[value++].value))
            return false;
    }
    return properties;
}

int registry_serve_by_metadata(struct exchange *x)
{
    struct registry_version *latest;
    const struct registry_version *found = NULL;
    struct arena a;
    int rc = registry_get_version(&x->call, REGISTRY_LATEST, registry_query_flag(x, "deleted"), &latest);
    if (rc)
        return rc;
    arena_init(&a, 0);
    for (uint32_t i = latest->subject->versions_n; i-- && !found; arena_reset(&a)) {
        const struct registry_version *v = latest->subject->versions[i];
        if (is_listed(x, v->deleted) &&
            has_properties(&x->target,
                           registry_member(registry_parse(v->schema->content.metadata, &a), "properties")))
            found = v;
    }
    arena_free(&a);
    return found ? put_version(x, found)
                 : X_REFUSE(x, REGISTRY_NO_SCHEMA, "No version of subject '%s' has that metadata.",
                            x->call.subject);
}

struct referrers {
    int32_t number; // of the version that they refer to
    bool deleted;   // softly deleted ones count
    int64_t *ids;
    uint32_t n, cap;
};

static bool add_referrer(void *arg, const struct registry_version *referrer, int32_t number)
{
    struct referrers *r = arg;
    if (number == r->number && (r->deleted || !referrer->deleted)) {
        MUST_ROOM(r->ids, r->n, r->cap);
        r->ids[r->n++] = referrer->id;
    }
    return true;
}

int registry_serve_referrers(struct exchange *x)
{
    struct registry_version *v;
    int rc = find_version(x, true, &v);
    if (rc)
        return rc;
    struct referrers r = {.number = v->number, .deleted = registry_query_flag(x, "deleted")};
    registry_each_referrer(registry_store(x->call.registry), x->call.subject, add_referrer, &r);
    sl_sort(r.ids, r.n, sizeof(*r.ids), sl_compare_i64);
    struct registry_page page = registry_page_begin(x, -1);
    for (uint32_t i = 0; i < r.n; i++)
        if ((!i || r.ids[i] != r.ids[i - 1]) && registry_page_next(&page))
            sbuf_printf(&x->out, "%lld", (long long)r.ids[i]);
    free(r.ids);
    return registry_page_end(&page);
}

// ---- requests with a schema ------------------------------------------------------------------------------------------
// With 0 or -1 the registry chooses.
static bool read_choice(const struct json *in, const char *name, int32_t *out)
{
    bool valid = !registry_member(in, name) || registry_member_int(in, name, -1, out);
    *out = SL_MAX(*out, 0);
    return valid;
}

static int read_request(struct exchange *x, struct registry_request *q)
{
    int32_t version;
    *q = (struct registry_request){.normalize = registry_query_flag(x, "normalize")};
    const char *wrong = registry_content_read(x->in, &x->call.arena, &q->content);
    if (!wrong && (!read_choice(x->in, "id", &q->id) || !read_choice(x->in, "version", &q->version)))
        wrong = "id and version must be positive integers";
    q->as_latest = registry_member_int(x->in, "version", -1, &version) && version == REGISTRY_LATEST;
    if (!registry_guid_read(registry_member_text(x->in, "guid"), &q->guid))
        q->guid = (struct sl_uuid){0};
    return wrong ? X_REFUSE(x, REGISTRY_INVALID_SCHEMA, "Invalid schema: %s.", wrong) : REGISTRY_OK;
}

// Without its tags, a field would escape the rules that mask or encrypt it.
static int check_tag_edits(struct exchange *x)
{
    static const char *const names[] = {"schemaTagsToAdd", "schemaTagsToRemove"};
    for (size_t i = 0; i < SL_ARRAY_LEN(names); i++) {
        const struct json *edits = registry_member(x->in, names[i]);
        if (edits && registry_setting_is_on(edits))
            return X_REFUSE(x, REGISTRY_INVALID_SCHEMA,
                            "Invalid schema: %s is not supported. Edit the tags in the schema's text.",
                            names[i]);
    }
    return REGISTRY_OK;
}

int registry_serve_register(struct exchange *x)
{
    struct registry_request q;
    struct registry_entry e;
    int rc = read_request(x, &q);
    if (!rc)
        rc = check_tag_edits(x);
    if (!rc)
        rc = registry_register(&x->call, &q, &e);
    return rc ? rc : put_formatted(x, NULL, &e);
}

static int look_up(struct exchange *x)
{
    struct registry_request q;
    struct registry_entry e;
    int rc = read_request(x, &q);
    if (!rc)
        rc = registry_look_up(&x->call, &q, registry_query_flag(x, "deleted"), &e);
    // Each context counts its ids from 1, so records with another context's id could be decoded with the wrong schema.
    if (!rc && x->in_other_context && !registry_id_resolves(x, e.id, x->call.named))
        return REGISTRY_NO_SCHEMA;
    return rc ? rc : put_formatted(x, x->call.subject, &e);
}

int registry_serve_look_up(struct exchange *x)
{
    return serve_from_any_context(x, look_up);
}

static void put_lines(struct sbuf *out, const char *text)
{
    sbuf_putc(out, '[');
    while (*text) {
        size_t n = strcspn(text, "\n");
        json_put_bytes(out, NULL, text, (int64_t)n);
        text += n + (text[n] != 0);
    }
    sbuf_putc(out, ']');
}

int registry_serve_check(struct exchange *x)
{
    struct registry_request q;
    int32_t version = 0;
    int rc = x->item ? registry_path_version(x, &version) : REGISTRY_OK;
    if (!rc)
        rc = read_request(x, &q);
    if (rc)
        return rc;
    bool verbose = registry_query_flag(x, "verbose");
    rc = registry_check(&x->call, &q, version);
    if (rc && rc != REGISTRY_INCOMPATIBLE && !(verbose && rc == REGISTRY_INVALID_SCHEMA))
        return rc;
    sbuf_printf(&x->out, "{\"is_compatible\":%s", rc ? "false" : "true");
    if (verbose) {
        json_put_name(&x->out, "messages");
        put_lines(&x->out, rc ? sbuf_cstr(&x->call.message) : "");
    }
    sbuf_putc(&x->out, '}');
    return REGISTRY_OK;
}

// ---- deleting --------------------------------------------------------------------------------------------------------
// Records that were written with the schema cannot be decoded afterwards, in any topic.
static bool is_permanent(struct exchange *x)
{
    bool permanent = registry_query_flag(x, "permanent");
    if (permanent)
        x->needs = ACL_ALTER;
    return permanent;
}

int registry_serve_delete_version(struct exchange *x)
{
    int32_t number;
    int rc = registry_path_version(x, &number);
    if (!rc)
        rc = registry_delete_version(&x->call, &number, is_permanent(x));
    if (!rc)
        sbuf_printf(&x->out, "%d", number);
    return rc;
}

int registry_serve_delete_subject(struct exchange *x)
{
    int32_t *numbers;
    uint32_t n;
    int rc = registry_delete_subject(&x->call, is_permanent(x), &numbers, &n);
    json_put_ints(&x->out, NULL, numbers, n);
    return rc;
}
