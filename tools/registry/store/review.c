// See review_private.h.
#include "tools/registry/store/review_private.h"

#include <strings.h>

#include "engine/base/must.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/portable.h"
#include "tools/registry/store/registry_private.h"

// Metadata has tags and properties, whose members are merged.
enum { METADATA_DEPTH = 2 };

// ---- the snapshot ----------------------------------------------------------------------------------------------------
static void take_versions(struct registry_review *r, const struct registry_subject *subject)
{
    r->versions_n = subject ? subject->versions_n : 0;
    r->versions = must_calloc(r->versions_n, sizeof(*r->versions));
    for (uint32_t i = 0; i < r->versions_n; i++) {
        const struct registry_version *v = subject->versions[r->versions_n - 1 - i];
        r->versions[i] =
            (struct review_version){registry_held_add(&r->held, v->schema), v->number, v->id, v->deleted};
    }
}

// A stored reference must not change its meaning when its subject gets a new version.
static void pin_references(struct registry_review *r)
{
    struct registry_call *c = r->c;
    const struct registry_content *asked = &r->request->content;
    r->content.references = must_array(&c->arena, asked->references_n, sizeof(*asked->references));
    for (uint32_t i = 0; i < asked->references_n; i++) {
        struct registry_reference *to = &r->content.references[i];
        *to = asked->references[i];
        const char *subject = registry_name_beside(c->subject, to->subject, &c->arena);
        const struct registry_version *v =
            registry_find_version(registry_find_subject(&c->registry->store, subject), to->version, false);
        if (v)
            to->version = v->number;
    }
}

// Most serializers send neither, and must not strip a subject of its metadata or rules.
static void inherit(struct registry_review *r, const struct registry_version *latest)
{
    struct arena *a = &r->c->arena;
    const char *own = r->content.metadata;
    if (!registry_unless_empty(own) && latest && latest->schema->content.metadata)
        own = latest->schema->content.metadata;
    const struct json *merged = registry_merge(registry_member(r->config, "defaultMetadata"),
                                               registry_parse(own, a), METADATA_DEPTH, a);
    r->content.metadata = registry_print(
        registry_merge(merged, registry_member(r->config, "overrideMetadata"), METADATA_DEPTH, a), a);
    if (own && !r->content.metadata)
        r->content.metadata = "{}";
    if (!registry_unless_empty(r->content.rules))
        r->content.rules = latest ? latest->schema->content.rules : NULL;
}

// An import can be repeated after an earlier build has stored it without its empty metadata or rules, or in the spelling that it served.
static void adopt_imported(struct registry_review *r)
{
    const struct registry_id *id =
        registry_find_id(registry_find_context(&r->c->registry->store, r->c->subject), r->request->id);
    if (!id)
        return;
    const struct registry_content has = registry_content_portable(&registry_id_schema(id)->content,
                                                                  &r->c->arena),
                                  asked = registry_content_portable(&r->content, &r->c->arena);
    if (registry_contents_alike(&has, &asked))
        r->content = registry_held_add(&r->held, registry_id_schema(id))->content;
}

void registry_review_begin(struct registry_review *r, struct registry_call *c,
                           const struct registry_request *q)
{
    const struct registry_store *s = &c->registry->store;
    const struct registry_subject *subject = registry_find_subject(s, c->subject);
    *r = (struct registry_review){.c = c,
                                  .request = q,
                                  .config = registry_config_of(s, c->subject, &c->arena),
                                  .importing = registry_is_importing(c),
                                  .content = q->content};
    take_versions(r, subject);
    pin_references(r);
    if (r->importing)
        adopt_imported(r);
    else
        inherit(r, registry_find_version(subject, REGISTRY_LATEST, false));
    r->unresolved = registry_source_make(c, &r->content, r->importing, &r->held, &r->source);
}

void registry_review_end(struct registry_review *r)
{
    registry_held_release(&r->held);
    free(r->versions);
}

// Equal contents have one address as long as the store has them. A version that was deleted and made again looks changed, which only
// costs another review.
static bool same_snapshot(const struct registry_review *a, const struct registry_review *b)
{
    struct arena *arena = &b->c->arena;
    bool same = a->versions_n == b->versions_n && a->source.imports_n == b->source.imports_n &&
                a->importing == b->importing && a->unresolved == b->unresolved &&
                registry_same_references(&a->content, &b->content) &&
                registry_same_text(registry_print(a->config, arena), registry_print(b->config, arena));
    for (uint32_t i = 0; same && i < a->versions_n; i++) {
        const struct review_version *x = &a->versions[i], *y = &b->versions[i];
        same = x->schema == y->schema && x->number == y->number && x->id == y->id && x->deleted == y->deleted;
    }
    for (uint32_t i = 0; same && i < a->source.imports_n; i++)
        same = a->source.imports[i].content == b->source.imports[i].content;
    return same;
}

bool registry_review_is_current(const struct registry_review *r)
{
    // A call of its own keeps a change with many conflicts from piling up snapshots.
    struct registry_call c = {.registry = r->c->registry, .subject = r->c->subject};
    struct registry_review now;
    arena_init(&c.arena, 0);
    registry_review_begin(&now, &c, r->request);
    bool same = same_snapshot(r, &now);
    registry_review_end(&now);
    arena_free(&c.arena);
    sbuf_free(&c.message);
    return same;
}

// ---- finding ---------------------------------------------------------------------------------------------------------
static enum registry_form form_of(const struct registry_review *r)
{
    return r->request->normalize || registry_member_is_true(r->config, "normalize") ? REGISTRY_NORMALIZED
                                                                                    : REGISTRY_CANONICAL;
}

static bool has_text(const struct registry_content *c, const char *text, size_t n)
{
    return c->text_n == n && !memcmp(c->text, text, n);
}

// One pass over the versions, which compares their text in one form with the request's.
struct search {
    struct registry_review *r;
    bool deleted;      // softly deleted versions count
    uint64_t deadline; // of all passes
    enum registry_form form;
    struct registry_content wanted; // its text is in that form, and portable
    const struct review_version *found;
};

// Java's Avro serializer sends a schema with all types written out, and without references.
static bool references_match(const struct search *s, const struct registry_content *has)
{
    const struct registry_content *asked = &s->r->content;
    bool by_key = s->form == REGISTRY_KEY || s->form == REGISTRY_NORMALIZED_KEY;
    return registry_same_references(has, asked) ||
           (by_key && !asked->references_n && !strcmp(asked->type, "AVRO")) ||
           (s->form == REGISTRY_NORMALIZED_KEY && registry_same_reference_set(has, asked));
}

// A request without metadata or rules matches a version with any.
static bool is_candidate(const struct search *s, const struct review_version *v)
{
    const struct registry_content *asked = &s->r->request->content, *has = &v->schema->content;
    return (s->deleted || !v->deleted) && !strcmp(has->type, asked->type) && references_match(s, has) &&
           (!registry_unless_empty(asked->metadata) || registry_same_text(has->metadata, asked->metadata) ||
            registry_same_text(has->metadata, s->r->content.metadata)) &&
           (!registry_unless_empty(asked->rules) || registry_same_text(has->rules, asked->rules));
}

static bool has_candidate(const struct search *s)
{
    bool any = false;
    for (uint32_t i = 0; i < s->r->versions_n && !any; i++)
        any = is_candidate(s, &s->r->versions[i]);
    return any;
}

static bool find_stored_text(struct search *s, const struct registry_content *wanted)
{
    for (const struct review_version *v = s->r->versions; v < s->r->versions + s->r->versions_n && !s->found;
         v++)
        if (is_candidate(s, v) && has_text(&v->schema->content, wanted->text, wanted->text_n))
            s->found = v;
    return s->found;
}

// Replaces the text of a content that has the request's references.
static int reprint(struct registry_review *r, struct registry_content *content, enum registry_form form)
{
    struct registry_call *c = r->c;
    const struct registry_parser *parser = &c->registry->cfg.parser;
    struct registry_source source = r->source;
    source.content = content;
    int rc = parser->print(parser->arg, &source, form, &c->message);
    if (!rc) {
        content->text = must_have(arena_strndup(&c->arena, sbuf_cstr(&c->message), c->message.len));
        content->text_n = c->message.len;
    }
    return rc;
}

// A text that cannot be printed in some form is equal to nothing in that form.
static int unless_invalid(int rc)
{
    return rc == REGISTRY_INVALID_SCHEMA ? REGISTRY_OK : rc;
}

static uint64_t hash_of(const char *text, size_t n)
{
    return sl_hash64(text, n, 0) | 1;
}

// Where the hash of the schema's form is kept. Ask again after a suspension.
static uint64_t *cached_hash(struct registry_schema *schema, const struct registry_held *imports,
                             enum registry_form form)
{
    uint64_t hash = 0;
    SL_ASSERT(form < SL_ARRAY_LEN(schema->printed.forms));
    for (uint32_t i = 0; i < imports->n; i++)
        hash = sl_hash64(&imports->v[i]->guid, sizeof(imports->v[i]->guid), hash);
    if (schema->printed.imports != hash)
        schema->printed = (struct registry_printed){.imports = hash};
    return &schema->printed.forms[form];
}

static int try_version(struct search *s, const struct review_version *v, uint64_t wanted_hash)
{
    struct registry_call *c = s->r->c;
    const struct registry_parser *parser = &c->registry->cfg.parser;
    struct registry_held imports = {0};
    struct registry_source source;
    struct sbuf *text = &c->message;
    int rc = registry_source_make(c, &v->schema->content, true, &imports, &source);
    uint64_t hash = *cached_hash(v->schema, &imports, s->form);
    if (!rc && (!hash || hash == wanted_hash)) {
        rc = parser->print(parser->arg, &source, s->form, text);
        struct arena a;
        arena_init(&a, 0);
        struct registry_content printed = {
            .type = s->wanted.type, .text = sbuf_cstr(text), .text_n = text->len};
        printed = registry_content_portable(&printed, &a);
        if (rc != REGISTRY_UNAVAILABLE)
            *cached_hash(v->schema, &imports, s->form) = hash_of(printed.text, rc ? 0 : printed.text_n);
        if (!rc && has_text(&s->wanted, printed.text, printed.text_n))
            s->found = v;
        arena_free(&a);
    }
    registry_held_release(&imports);
    return unless_invalid(rc);
}

static int find_printed_text(struct search *s)
{
    struct registry_review *r = s->r;
    uint64_t hash = hash_of(s->wanted.text, s->wanted.text_n);
    int rc = REGISTRY_OK;
    for (const struct review_version *v = r->versions; v < r->versions + r->versions_n && !rc && !s->found;
         v++) {
        // The hashes so far are kept, so the next request gets further.
        if (reactor_now(r->c->registry->r) > s->deadline)
            return registry_refuse(r->c, REGISTRY_TIMED_OUT,
                                   "Parsing the versions of subject '%s' took too long. Try again.",
                                   r->c->subject);
        if (is_candidate(s, v))
            rc = try_version(s, v, hash);
    }
    return rc;
}

static int find_key(struct search *s, bool stripped)
{
    s->wanted = s->r->request->content;
    int rc = stripped ? reprint(s->r, &s->wanted, REGISTRY_STRIPPED) : REGISTRY_OK;
    if (!rc)
        rc = reprint(s->r, &s->wanted, s->form);
    s->wanted = registry_content_portable(&s->wanted, &s->r->c->arena);
    return rc ? unless_invalid(rc) : find_printed_text(s);
}

// Without normalization the spelling of Protobuf options counts, unless the request is a descriptor, which has none. Confluent's registry
// has stored a descriptor without its custom options.
static int find_by_keys(struct search *s)
{
    const struct registry_content *asked = &s->r->request->content;
    bool protobuf = !strcmp(asked->type, "PROTOBUF"), descriptor = protobuf && !strpbrk(asked->text, ";{");
    s->form = form_of(s->r) == REGISTRY_NORMALIZED ? REGISTRY_NORMALIZED_KEY : REGISTRY_KEY;
    if (protobuf && !descriptor && s->form == REGISTRY_KEY)
        s->form = REGISTRY_UNIFORM;
    if (!has_candidate(s))
        return REGISTRY_OK;
    int rc = find_key(s, false);
    return rc || s->found || !descriptor ? rc : find_key(s, true);
}

static int find_equal(struct search *s)
{
    struct registry_review *r = s->r;
    if (find_stored_text(s, &r->request->content))
        return REGISTRY_OK;
    int rc = registry_review_print(r);
    s->deadline = registry_change_deadline(r->c->registry);
    // Normalization refuses an unfit Avro default, but a stored schema that has one must still be found.
    if (rc == REGISTRY_INVALID_SCHEMA && !r->unresolved && s->form == REGISTRY_NORMALIZED &&
        !strcmp(r->content.type, "AVRO")) {
        char *reason = must_have(sbuf_steal(&r->c->message));
        rc = find_by_keys(s);
        if (!rc && !s->found)
            rc = registry_refuse(r->c, REGISTRY_INVALID_SCHEMA, "%s", reason);
        free(reason);
        return rc;
    }
    if (rc || find_stored_text(s, &r->content))
        return rc;
    s->wanted = registry_content_portable(&r->content, &r->c->arena);
    rc = find_stored_text(s, &s->wanted) ? REGISTRY_OK : find_printed_text(s);
    return rc || s->found ? rc : find_by_keys(s);
}

int registry_review_find(struct registry_review *r, bool deleted, const struct review_version **out)
{
    struct search s = {.r = r, .deleted = deleted, .form = form_of(r)};
    int rc = find_equal(&s);
    *out = s.found;
    return rc;
}

int registry_review_print(struct registry_review *r)
{
    if (r->unresolved || r->printed)
        return r->unresolved;
    int rc = reprint(r, &r->content, form_of(r));
    r->printed = !rc;
    return rc;
}

// ---- compatibility ---------------------------------------------------------------------------------------------------
// With compatibilityGroup, only versions that have the same value for that property of their metadata are compared.
static const char *group_of(struct registry_review *r, const struct registry_content *content)
{
    const char *property = registry_member_text(r->config, "compatibilityGroup");
    return property
               ? registry_member_text(
                     registry_member(registry_parse(content->metadata, &r->c->arena), "properties"), property)
               : NULL;
}

int registry_review_compare(struct registry_review *r, const struct review_version *only)
{
    struct registry_call *c = r->c;
    const struct registry_config *cfg = &c->registry->cfg;
    const struct registry_level *set =
        registry_level_named(registry_member_text(r->config, "compatibilityLevel"));
    const struct registry_level *level = set ? set : cfg->level;
    const char *policy = registry_member_text(r->config, "compatibilityPolicy");
    int rc = registry_review_print(r);
    if (!rc && registry_member_is_true(r->config, "validateNewSchemas"))
        rc = cfg->parser.print(cfg->parser.arg, &r->source, REGISTRY_VALIDATED, &c->message);
    if (rc || !level->directions)
        return rc;
    struct registry_source *earlier =
        must_array(&c->arena, level->transitive ? r->versions_n : 1, sizeof(*earlier));
    const char *group = group_of(r, &r->content);
    uint32_t n = 0;
    for (const struct review_version *v = r->versions;
         v < r->versions + r->versions_n && !rc && (level->transitive || !n); v++) {
        if (only ? v != only
                 : v->deleted || (group && !registry_same_text(group, group_of(r, &v->schema->content))))
            continue;
        rc = registry_source_make(c, &v->schema->content, true, &r->held, &earlier[n]);
        earlier[n++].version = v->number;
    }
    return rc || !n ? rc
                    : cfg->parser.compare(cfg->parser.arg, &r->source, earlier, n, level->directions,
                                          policy && !strcasecmp(policy, "LENIENT"), &c->message);
}
