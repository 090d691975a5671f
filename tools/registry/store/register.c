// This file registers, looks up and checks schemas.
#include "tools/registry/store/review_private.h"

#include "engine/base/canary.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/portable.h"
#include "tools/registry/store/registry_private.h"

enum { OUTDATED = -2 }; // beside the registry_codes: the review has to be repeated

struct registration {
    struct registry_change change;
    struct registry_review review;
    const struct registry_content *content; // what is to be stored
    struct registry_content repeated;       // of an earlier version that becomes the latest again
    struct registry_content portable;       // of a new schema
    struct registry_entry *out;
    bool authorized[2]; // by `importing`
};

static int check_request(struct registry_call *c, const struct registry_request *q)
{
    const struct registry_content *content = &q->content;
    if (content->text_n > REGISTRY_TEXT_MAX)
        return registry_refuse(c, REGISTRY_INVALID_SCHEMA,
                               "Invalid schema: it has %zu bytes, and the limit is %d.", content->text_n,
                               REGISTRY_TEXT_MAX);
    if (content->references_n > REGISTRY_REFERENCES_MAX)
        return registry_refuse(c, REGISTRY_INVALID_SCHEMA, "Invalid schema: references are limited to %d.",
                               REGISTRY_REFERENCES_MAX);
    if ((content->metadata && strlen(content->metadata) > REGISTRY_METADATA_MAX) ||
        (content->rules && strlen(content->rules) > REGISTRY_METADATA_MAX))
        return registry_refuse(c, REGISTRY_INVALID_SCHEMA,
                               "Invalid schema: metadata and ruleSet are limited to %d bytes each.",
                               REGISTRY_METADATA_MAX);
    return REGISTRY_OK;
}

static struct registry_entry entry_of(struct registry_call *c, const struct review_version *v)
{
    const struct registry_version *stored =
        registry_find_version(registry_find_subject(&c->registry->store, c->subject), v->number, true);
    return (struct registry_entry){v->number,
                                   v->id,
                                   registry_content_copy(&v->schema->content, &c->arena),
                                   v->schema->guid,
                                   stored ? stored->time : -1,
                                   v->deleted};
}

// ---- deciding --------------------------------------------------------------------------------------------------------
// The id that this content has in the subject's context, or 0. An id that is served with another schema does not count (R9).
static int32_t known_id(const struct registry_store *s, const char *subject,
                        const struct registry_schema *schema)
{
    const struct registry_context *context = registry_find_context(s, subject);
    if (!schema)
        return 0;
    list_foreach(node, &schema->versions)
    {
        const struct registry_version *v = list_entry(node, struct registry_version, of_schema);
        if (v->subject->context == context && registry_id_schema(registry_find_id(context, v->id)) == schema)
            return v->id;
    }
    return 0;
}

static int choose_numbers(struct registration *n, const struct registry_schema *known)
{
    struct registry_call *c = n->change.call;
    const struct registry_request *q = n->review.request;
    const struct registry_store *s = &c->registry->store;
    const struct registry_version *last =
        registry_find_version(registry_find_subject(s, c->subject), REGISTRY_LATEST, true);
    int32_t id = q->id ? q->id : known_id(s, c->subject, known), highest = registry_highest_id(s, c->subject);
    if ((!id && highest == INT32_MAX) || (last && last->number == INT32_MAX))
        return registry_refuse(c, REGISTRY_NOT_PERMITTED, "No id or version is left above %d.", INT32_MAX);
    n->out->id = id ? id : highest + 1;
    n->out->version = last ? last->number + 1 : 1;
    if (q->version && q->version != n->out->version && !n->review.importing)
        return registry_refuse(c, REGISTRY_INVALID_SCHEMA,
                               "Invalid schema: the next version of subject '%s' is %d, not %d.", c->subject,
                               n->out->version, q->version);
    if (q->version)
        n->out->version = q->version;
    return REGISTRY_OK;
}

// An import replaces nothing. *present: the subject has it already.
static int check_import(struct registration *n, const struct registry_schema *known, bool *present)
{
    struct registry_call *c = n->change.call;
    const struct registry_store *s = &c->registry->store;
    const struct registry_id *id = registry_find_id(registry_find_context(s, c->subject), n->out->id);
    const struct registry_version *v =
        registry_find_version(registry_find_subject(s, c->subject), n->out->version, true);
    if (id && registry_id_schema(id) != known)
        return registry_refuse(c, REGISTRY_NOT_PERMITTED, "Id %d belongs to another schema.", n->out->id);
    if (v && v->schema != known)
        return registry_refuse(c, REGISTRY_NOT_PERMITTED, "Version %d of subject '%s' is another schema.",
                               v->number, c->subject);
    if (v && v->id != n->out->id)
        return registry_refuse(c, REGISTRY_OTHER_ID, "Version %d of subject '%s' has id %d, not %d.",
                               v->number, c->subject, v->id, n->out->id);
    *present = v && !v->deleted;
    if (*present)
        n->out->time = v->time;
    return REGISTRY_OK;
}

// Clients fetch a reference by its subject, and would get the schema of the alias's target (R16).
static int check_references(struct registration *n)
{
    struct registry_call *c = n->change.call;
    for (uint32_t i = 0; i < n->content->references_n; i++) {
        const char *subject = registry_name_beside(c->subject, n->content->references[i].subject, &c->arena);
        const char *target = registry_resolve_alias(&c->registry->store, subject, &c->arena);
        if (strcmp(subject, target) != 0)
            return registry_refuse(
                c, REGISTRY_INVALID_SCHEMA,
                "Invalid schema: a reference names the alias '%s', and must name its subject '%s'.", subject,
                target);
    }
    return REGISTRY_OK;
}

// New text is stored as it is served. A schema that an earlier build has stored in another subject keeps that text, and so its id and GUID.
static void choose_spelling(struct registration *n)
{
    struct registry_call *c = n->change.call;
    if (n->review.importing || n->content != &n->review.content ||
        registry_find_content(&c->registry->store, n->content))
        return;
    n->portable = registry_content_portable(n->content, &c->arena);
    n->content = &n->portable;
}

static int decide(struct registry_change *x, struct registry_batch *b)
{
    struct registration *n = SL_CONTAINER_OF(x, struct registration, change);
    struct registry_call *c = x->call;
    const struct registry_request *q = n->review.request;
    choose_spelling(n);
    const struct registry_schema *known = registry_find_content(&c->registry->store, n->content);
    bool present = false;
    if (!registry_review_is_current(&n->review) && !SL_CANARY(REGISTRY_KEEPS_VERDICT))
        return OUTDATED;
    *n->out = (struct registry_entry){.time = b->time};
    int rc = registry_check_mode(c);
    if (!rc)
        rc = choose_numbers(n, known);
    if (!rc)
        rc = n->review.importing ? check_import(n, known, &present) : check_references(n);
    n->out->guid = known ? known->guid
                   : n->review.importing && !sl_uuid_is_zero(&q->guid)
                       ? q->guid
                       : registry_new_guid(&c->registry->store, n->content);
    if (rc || present)
        return rc;
    rc = registry_enter_context(c, b);
    if (rc)
        return rc;
    registry_record_version(b, c->subject, n->out->version, n->out->id, n->content, &n->out->guid, false);
    return registry_check_memory(c, known ? 0
                                          : batch_builder_size(&b->builder)); // the store takes about as much
}

// ---- reviewing -------------------------------------------------------------------------------------------------------
static int authorize(struct registration *n)
{
    bool importing = n->review.importing;
    int rc = n->authorized[importing] ? REGISTRY_OK : registry_authorize(n->change.call, importing);
    n->authorized[importing] = !rc;
    return rc;
}

// The text is stored as it comes: the registry that it comes from has accepted it, and clients have it in that form (R7).
static int review_import(struct registration *n)
{
    struct registry_review *r = &n->review;
    if (!r->request->id)
        return registry_refuse(r->c, REGISTRY_NOT_PERMITTED,
                               "Subject '%s' is in IMPORT mode, in which a new schema needs an id. `sluice "
                               "registry take-over` ends an import.",
                               r->c->subject);
    return r->unresolved;
}

static bool adds_rules(const struct registry_review *r)
{
    bool known = !registry_unless_empty(r->request->content.rules);
    for (uint32_t i = 0; i < r->versions_n && !known; i++)
        known = registry_same_text(r->versions[i].schema->content.rules, r->content.rules);
    return !known || registry_member(r->config, "defaultRuleSet") ||
           registry_member(r->config, "overrideRuleSet");
}

static int review_new(struct registration *n)
{
    struct registry_review *r = &n->review;
    struct registry_call *c = r->c;
    const struct review_version *deleted;
    if (r->request->id)
        return registry_refuse(c, REGISTRY_NOT_PERMITTED,
                               "Subject '%s' is not in IMPORT mode, so the registry chooses the id.",
                               c->subject);
    if (adds_rules(r))
        return registry_refuse(c, REGISTRY_INVALID_RULES,
                               "This registry serves imported rule sets and passes them on to later "
                               "versions, but creates none.");
    int rc = registry_review_compare(r, NULL);
    if (rc == REGISTRY_INCOMPATIBLE)
        return registry_refuse(c, rc,
                               "The schema is incompatible with an earlier version of subject '%s': %s",
                               c->subject, sbuf_cstr(&c->message));
    if (!rc)
        rc = registry_review_find(r, true, &deleted);
    // A schema that returns after a soft deletion gets its id again. It gets no references that the request lacks: they may be deleted.
    if (!rc && deleted && registry_same_reference_set(&deleted->schema->content, &r->content) &&
        registry_same_text(deleted->schema->content.metadata, r->content.metadata) &&
        registry_same_text(deleted->schema->content.rules, r->content.rules))
        n->content = &deleted->schema->content;
    return rc;
}

static bool answers_request(const struct registry_review *r, const struct review_version *same)
{
    const struct registry_request *q = r->request;
    for (const struct review_version *later = r->versions; later < same; later++)
        if (q->as_latest && !r->importing && !later->deleted)
            return false;
    return (!q->id || q->id == same->id) && (!q->version || q->version == same->number);
}

// It keeps its text, and so its id. Like any new version, it must not strip the subject of its metadata or rules.
static void repeat_version(struct registration *n, const struct review_version *earlier)
{
    n->repeated = earlier->schema->content;
    n->repeated.metadata = n->review.content.metadata;
    n->repeated.rules = n->review.content.rules;
    n->content = &n->repeated;
}

// `current`: the store had caught up when the review began.
static int register_reviewed(struct registration *n, bool current)
{
    struct registry_review *r = &n->review;
    struct registry_call *c = r->c;
    const struct registry_request *q = r->request;
    const struct review_version *same = NULL;
    int rc = r->importing && q->id && q->version ? REGISTRY_OK : registry_review_find(r, false, &same);
    if (same && answers_request(r, same)) {
        *n->out = entry_of(c, same);
        return REGISTRY_OK;
    }
    // Without the latest records the schema may be known after all, or its references may exist.
    if (!current && !c->registry->lost)
        return registry_refuse_unreadable(c);
    n->content = &r->content;
    if (!rc)
        rc = authorize(n);
    if (!rc)
        rc = registry_check_mode(c);
    if (!rc)
        rc = r->importing ? review_import(n) : review_new(n);
    if (!rc && same && q->as_latest && !r->importing)
        repeat_version(n, same);
    if (!rc)
        rc = registry_change_commit(&n->change);
    if (!rc)
        n->out->content = registry_content_copy(n->content, &c->arena);
    return rc;
}

int registry_register(struct registry_call *c, const struct registry_request *q, struct registry_entry *out)
{
    struct registration n = {
        .change = {.call = c, .decide = decide, .deadline = registry_change_deadline(c->registry)},
        .out = out};
    int rc = check_request(c, q);
    if (!rc)
        rc = registry_check_name(c, c->subject, false);
    if (rc)
        return rc;
    bool current = registry_call_catch_up(c);
    do {
        registry_review_begin(&n.review, c, q);
        rc = register_reviewed(&n, current);
        registry_review_end(&n.review);
    } while (rc == OUTDATED);
    return rc;
}

// ---- looking up and checking -----------------------------------------------------------------------------------------
int registry_look_up(struct registry_call *c, const struct registry_request *q, bool deleted,
                     struct registry_entry *out)
{
    struct registry_review r;
    struct registry_version *latest;
    const struct review_version *same = NULL;
    bool current = registry_call_catch_up(c);
    int rc = check_request(c, q);
    if (!rc)
        rc = registry_get_version(c, REGISTRY_LATEST, deleted, &latest);
    if (!rc) {
        registry_review_begin(&r, c, q);
        rc = registry_review_find(&r, deleted, &same);
        if (same)
            *out = entry_of(c, same);
        else if (!rc)
            rc = registry_refuse(c, REGISTRY_NO_SCHEMA, "Schema not found in subject '%s'.", c->subject);
        registry_review_end(&r);
    }
    return rc && !current ? registry_refuse_unreadable(c) : rc;
}

int registry_check(struct registry_call *c, const struct registry_request *q, int32_t version)
{
    struct registry_review r;
    struct registry_version *named = NULL;
    const struct review_version *only = NULL;
    int rc = check_request(c, q);
    if (!rc && !registry_call_catch_up(c))
        rc = registry_refuse_unreadable(c);
    // A subject without versions accepts any schema, so "latest" need not exist.
    if (!rc && version && registry_get_version(c, version, false, &named) && version != REGISTRY_LATEST)
        rc = registry_refuse(c, REGISTRY_NO_VERSION, "Version %d not found in subject '%s'.", version,
                             c->subject);
    if (rc)
        return rc;
    registry_review_begin(&r, c, q);
    for (uint32_t i = 0; named && i < r.versions_n; i++)
        if (r.versions[i].number == named->number)
            only = &r.versions[i];
    rc = registry_review_compare(&r, only);
    registry_review_end(&r);
    return rc;
}
