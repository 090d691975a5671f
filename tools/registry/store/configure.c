// This file changes the configuration and the mode: a subject's, a context's, or the global ones.
#include "tools/registry/store/registry_private.h"

#include "engine/base/must.h"
#include "tools/registry/store/names.h"

struct setting {
    struct registry_change change;
    const struct json *update;
    const char *mode;
    bool force, recursive;
    enum registry_slot slot;
    const char *was;
};

// `scope` is a subject or a context.
static bool is_within(const struct registry_subject *subject, const char *scope)
{
    return !strcmp(scope, subject->name) || !strcmp(scope, subject->context->prefix) ||
           !strcmp(scope, REGISTRY_GLOBAL_CONTEXT);
}

// Settings take memory too, and need no schema.
static int check_room(struct registry_call *c)
{
    int rc = registry_check_name(c, c->subject, true);
    return rc || !*c->subject ? rc : registry_check_memory(c, REGISTRY_METADATA_MAX);
}

// Repeating what is stored is allowed, as a client does that reads the configuration and writes it back.
static int check_rules(struct registry_call *c, const struct json *stored, const struct json *update)
{
    static const char *const members[] = {"defaultRuleSet", "overrideRuleSet"};
    for (size_t i = 0; i < SL_ARRAY_LEN(members) && !registry_is_importing(c); i++) {
        const char *wanted = registry_print(registry_member(update, members[i]), &c->arena);
        if (wanted &&
            !registry_same_text(wanted, registry_print(registry_member(stored, members[i]), &c->arena)))
            return registry_refuse(c, REGISTRY_INVALID_RULES,
                                   "This registry serves an imported %s, but creates none.", members[i]);
    }
    return REGISTRY_OK;
}

// The subject that the update makes the call's subject an alias of. NULL: none, or it is one already.
static const char *new_alias_target(struct registry_call *c, const struct json *update)
{
    const char *alias = registry_member_text(update, "alias");
    if (!alias || !*alias || registry_name_is_context(c->subject))
        return NULL;
    const char *target = registry_name_beside(c->subject, alias, &c->arena);
    return strcmp(target, registry_resolve_alias(&c->registry->store, c->subject, &c->arena)) != 0 ? target
                                                                                                   : NULL;
}

static bool take_referrer(void *out, const struct registry_version *referrer, int32_t number)
{
    *(const struct registry_version **)out = referrer;
    return false;
}

// An alias hides the subject's own versions, and clients fetch a reference by its subject (R16).
static int check_alias(struct registry_call *c, const struct json *update)
{
    const char *target = new_alias_target(c, update);
    const struct registry_version *referrer = NULL;
    if (!target || registry_is_importing(c))
        return REGISTRY_OK;
    registry_each_referrer(&c->registry->store, c->subject, take_referrer, &referrer);
    if (referrer)
        return registry_refuse(
            c, REGISTRY_REFERENCED,
            "Subject '%s' cannot become an alias while version %d of subject '%s' references it.", c->subject,
            referrer->number, referrer->subject->name);
    return registry_check_name(c, target, false);
}

// The stored configuration, which may be NULL, after the update. NULL: it is empty.
static const char *updated_text(const struct json *stored, const struct json *update, struct arena *a)
{
    uint32_t n = stored ? stored->items_n : 0;
    struct json kept = {.type = JSON_OBJECT, .items = must_array(a, n, sizeof(*kept.items))};
    for (uint32_t i = 0; i < n; i++)
        if (!json_member(update, stored->items[i].name))
            kept.items[kept.items_n++] = stored->items[i];
    return registry_print(registry_merge(&kept, update, 1, a), a);
}

static int decide_config(struct registry_change *x, struct registry_batch *b)
{
    const struct setting *s = SL_CONTAINER_OF(x, struct setting, change);
    struct registry_call *c = x->call;
    const char *was = registry_own_setting(&c->registry->store, c->subject, REGISTRY_CONFIG);
    const struct json *stored = registry_parse(was, &c->arena);
    const char *text = updated_text(stored, s->update, &c->arena);
    if (was && !text)
        text = "{}";
    int rc;
    if ((rc = registry_check_mode(c)) || (rc = check_rules(c, stored, s->update)) || !text ||
        registry_same_text(text, was))
        return rc;
    if (strlen(text) > REGISTRY_METADATA_MAX)
        return registry_refuse(c, REGISTRY_INVALID_LEVEL, "A configuration is limited to %d bytes.",
                               REGISTRY_METADATA_MAX);
    if (!(rc = check_room(c)) && !(rc = check_alias(c, s->update)) && !(rc = registry_enter_context(c, b)))
        registry_record_config(b, c->subject, text);
    return rc;
}

static bool has_live_schemas(const struct registry_store *s, const char *scope)
{
    for (const struct registry_subject *subject = s->subjects; subject; subject = subject->hh.next)
        if (is_within(subject, scope) && registry_find_version(subject, REGISTRY_LATEST, false))
            return true;
    return false;
}

static int decide_mode(struct registry_change *x, struct registry_batch *b)
{
    const struct setting *s = SL_CONTAINER_OF(x, struct setting, change);
    struct registry_call *c = x->call;
    const struct registry_store *store = &c->registry->store;
    bool imports = !strcmp(s->mode, "IMPORT");
    if (registry_same_text(s->mode, registry_own_setting(store, c->subject, REGISTRY_MODE)))
        return REGISTRY_OK;
    if (imports && !s->force && !registry_is_importing(c) && has_live_schemas(store, c->subject))
        return registry_refuse(c, REGISTRY_NOT_PERMITTED,
                               "There are schemas already, whose ids an import may need. Set force=true to "
                               "import all the same.");
    int rc = check_room(c);
    if (!rc && !imports)
        rc = registry_enter_context(c, b);
    if (!rc)
        registry_record_mode(b, c->subject, s->mode);
    return rc;
}

static int decide_unset(struct registry_change *x, struct registry_batch *b)
{
    struct setting *s = SL_CONTAINER_OF(x, struct setting, change);
    struct registry_call *c = x->call;
    const struct registry_subject *subject = registry_find_subject(&c->registry->store, c->subject);
    const char *was = subject ? subject->slots[s->slot].text : NULL;
    s->was = was ? must_have(arena_strndup(&c->arena, was, strlen(was))) : NULL;
    if (!was && *c->subject && !s->recursive)
        return registry_refuse(c, REGISTRY_NO_SUBJECT, "Subject '%s' has no such setting of its own.",
                               c->subject);
    registry_record_tombstones(b, was ? subject->slots[s->slot].keys : NULL);
    for (const struct registry_subject *other = c->registry->store.subjects; other && s->recursive;
         other = other->hh.next)
        if (other != subject && !strcmp(other->context->prefix, c->subject))
            registry_record_tombstones(b, other->slots[s->slot].keys);
    return s->slot == REGISTRY_CONFIG ? registry_check_mode(c) : REGISTRY_OK;
}

static int commit(struct setting *s, bool importing)
{
    int rc = registry_authorize(s->change.call, importing || registry_is_importing(s->change.call));
    return rc ? rc : registry_change_commit(&s->change);
}

// An alias sends other users' registrations and deletions to its target, with their rights (R16).
static int authorize_alias(struct registry_call *c, const struct json *update)
{
    const char *subject = c->subject, *target = new_alias_target(c, update);
    if (!target || registry_is_importing(c))
        return REGISTRY_OK;
    c->subject = target;
    int rc = registry_authorize(c, false);
    c->subject = subject;
    return rc;
}

int registry_set_config(struct registry_call *c, const struct json *update)
{
    int rc = authorize_alias(c, update);
    return rc ? rc
              : commit(&(struct setting){.change = {.call = c, .decide = decide_config}, .update = update},
                       false);
}

int registry_set_mode(struct registry_call *c, const char *mode, bool force)
{
    struct setting s = {
        .change = {.call = c, .decide = decide_mode}, .mode = registry_mode_named(mode), .force = force};
    if (!s.mode)
        return registry_refuse(
            c, REGISTRY_INVALID_MODE,
            "Invalid mode. Valid modes are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT.");
    return commit(&s, !strcmp(s.mode, "IMPORT"));
}

int registry_unset(struct registry_call *c, enum registry_slot slot, bool recursive, const char **was)
{
    struct setting s = {.change = {.call = c, .decide = decide_unset},
                        .slot = slot,
                        .recursive = recursive && registry_name_is_context(c->subject)};
    int rc = commit(&s, false);
    *was = s.was;
    return rc;
}
