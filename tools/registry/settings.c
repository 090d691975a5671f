// This file serves /config, /mode, /sluice/settings and /contexts. A PUT calls the level "compatibility"; a GET and the records call it
// "compatibilityLevel". A setting without effect is stored and served too, and responses name it in their member "unsupported".
#include "tools/registry/server_private.h"

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"
#include "tools/registry/store/names.h"

enum { MEMBERS_MAX = 100 }; // of a request

static struct json text_member(const char *name, const char *text)
{
    return (struct json){
        .type = JSON_STRING, .text = text, .text_n = strlen(text), .name = name, .name_n = strlen(name)};
}

// The settings of `from`, which may be NULL, with the level under the given name unless it is NULL. There is room for one more member.
static struct json *make_config(const struct json *from, const char *level_name, const char *level,
                                struct arena *a)
{
    uint32_t n = from ? from->items_n : 0;
    const char *policy = registry_policy_named(registry_member_text(from, "compatibilityPolicy"));
    struct json *config = must_array(a, 1, sizeof(*config));
    *config =
        (struct json){.type = JSON_OBJECT, .items = must_array(a, (size_t)n + 2, sizeof(*config->items))};
    if (level)
        config->items[config->items_n++] = text_member(level_name, level);
    for (uint32_t i = 0; i < n; i++) {
        const struct json *m = &from->items[i];
        if (policy && !strcmp(m->name, "compatibilityPolicy"))
            config->items[config->items_n++] = text_member(m->name, policy);
        else if (registry_is_setting(m) && strcmp(m->name, "compatibility") != 0 &&
                 strcmp(m->name, "compatibilityLevel") != 0)
            config->items[config->items_n++] = *m;
    }
    return config;
}

// The member "unsupported": an array of names, which is not printed if it is empty.
static struct json list_unsupported(struct exchange *x, const struct json *config)
{
    struct json names = {.type = JSON_ARRAY,
                         .name = "unsupported",
                         .name_n = strlen("unsupported"),
                         .items = must_array(&x->call.arena, config->items_n, sizeof(*names.items))};
    for (uint32_t i = 0; i < config->items_n; i++)
        if (registry_setting_is_unsupported(x->call.subject, &config->items[i]))
            names.items[names.items_n++] = text_member("", config->items[i].name);
    return names;
}

static void put_object(struct sbuf *out, const struct json *object, struct arena *a)
{
    const char *text = registry_print(object, a);
    sbuf_puts(out, text ? text : "{}");
}

// NULL: the server's default applies.
static const char *stored_level(struct exchange *x, const char *subject)
{
    return registry_member_text(registry_config_of(registry_store(x->call.registry), subject, &x->call.arena),
                                "compatibilityLevel");
}

static const char *default_level(const struct exchange *x)
{
    return registry_level_named(x->server->cfg.compatibility)->name;
}

// A configuration without a level of its own shows the one in force.
static void put_config(struct exchange *x, const struct json *config)
{
    const char *level = registry_member_text(config, "compatibilityLevel");
    if (!level)
        level = stored_level(x, x->call.subject);
    struct json *shown =
        make_config(config, "compatibilityLevel", level ? level : default_level(x), &x->call.arena);
    struct json unsupported = list_unsupported(x, shown);
    shown->items[shown->items_n++] = unsupported;
    put_object(&x->out, shown, &x->call.arena);
}

static bool inherits(const struct exchange *x)
{
    return !*x->call.subject || !strcmp(x->call.subject, REGISTRY_GLOBAL_CONTEXT) ||
           registry_query_flag(x, "defaultToGlobal");
}

int registry_serve_config(struct exchange *x)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const char *own = registry_own_setting(store, x->call.subject, REGISTRY_CONFIG);
    if (!own && !inherits(x))
        return X_REFUSE(x, REGISTRY_NO_SUBJECT_CONFIG,
                        "Subject '%s' does not have subject-level compatibility configured.",
                        x->call.subject);
    put_config(x, inherits(x) ? registry_config_of(store, x->call.subject, &x->call.arena)
                              : registry_parse(own, &x->call.arena));
    return REGISTRY_OK;
}

static int check_member(struct exchange *x, const struct json *update, const struct json *m)
{
    enum json_type type = registry_setting_type(m->name);
    if (json_member(update, m->name) != m || strlen(m->name) != m->name_n ||
        (m->type == JSON_STRING && strlen(m->text) != m->text_n))
        return X_REFUSE(x, 400, "The member \"%s\" must appear once, and contain no NUL.", m->name);
    if (type != JSON_NULL && m->type != JSON_NULL && (m->type == JSON_FALSE ? JSON_TRUE : m->type) != type)
        return X_REFUSE(x, 400, "The member \"%s\" must be %s.", m->name,
                        type == JSON_TRUE     ? "true or false"
                        : type == JSON_STRING ? "a string"
                                              : "an object");
    if (!strcmp(m->name, "compatibilityPolicy") && m->text_n && !registry_policy_named(m->text))
        return X_REFUSE(x, REGISTRY_INVALID_LEVEL,
                        "Invalid compatibilityPolicy. Valid policies are STRICT and LENIENT.");
    return REGISTRY_OK;
}

// Outside an import, a request without any known setting is probably misspelled.
static int check_members(struct exchange *x, const struct json *update)
{
    const struct json *stored = registry_parse(
        registry_own_setting(registry_store(x->call.registry), x->call.subject, REGISTRY_CONFIG),
        &x->call.arena);
    bool known = false;
    if (update->items_n > MEMBERS_MAX)
        return X_REFUSE(x, 400, "A request is limited to %d settings.", MEMBERS_MAX);
    for (uint32_t i = 0; i < update->items_n; i++) {
        const struct json *m = &update->items[i];
        int rc = check_member(x, update, m);
        if (rc)
            return rc;
        known |= registry_setting_type(m->name) != JSON_NULL ||
                 (m->type == JSON_NULL && registry_member(stored, m->name));
    }
    if (known || !strcmp(registry_mode_of(registry_store(x->call.registry), x->call.subject, &x->call.arena),
                         "IMPORT"))
        return REGISTRY_OK;
    return X_REFUSE(x, REGISTRY_INVALID_LEVEL, "The setting \"%s\" is not supported.", update->items->name);
}

// The request's settings, and its null members, which remove one. `level` may be NULL.
static const struct json *make_update(struct exchange *x, const char *level)
{
    struct arena *a = &x->call.arena;
    struct json *update = make_config(x->in, "compatibilityLevel", level, a);
    for (uint32_t i = 0; x->in && i < x->in->items_n && update->items_n <= MEMBERS_MAX; i++) {
        const struct json *m = &x->in->items[i];
        if (m->type != JSON_NULL || strlen(m->name) != m->name_n)
            continue;
        const char *name = strcmp(m->name, "compatibility") != 0 ? m->name : "compatibilityLevel";
        if (!json_member(update, name))
            update->items[update->items_n++] =
                (struct json){.type = JSON_NULL, .name = name, .name_n = strlen(name)};
    }
    return update;
}

int registry_serve_set_config(struct exchange *x)
{
    struct arena *a = &x->call.arena;
    const char *name = registry_member(x->in, "compatibility") ? "compatibility" : "compatibilityLevel";
    const struct registry_level *level = registry_level_named(registry_member_text(x->in, name));
    const struct json *update = make_update(x, level ? level->name : NULL);
    if (!level && (registry_member(x->in, name) || !update->items_n))
        return X_REFUSE(x, REGISTRY_INVALID_LEVEL,
                        "Invalid compatibility level. Valid levels are NONE, BACKWARD, BACKWARD_TRANSITIVE, "
                        "FORWARD, FORWARD_TRANSITIVE, "
                        "FULL and FULL_TRANSITIVE.");
    int rc = check_members(x, update);
    if (!rc)
        rc = registry_set_config(&x->call, update);
    if (rc)
        return rc;
    struct json unsupported = list_unsupported(x, update);
    struct json *shown = make_config(update, "compatibility", level ? level->name : NULL, a);
    shown->items[shown->items_n++] = unsupported;
    put_object(&x->out, shown, a);
    if (unsupported.items_n)
        sl_log(SL_WARN, "registry", "unsupported settings have no effect subject=%s settings=%s",
               x->call.subject, registry_print(&unsupported, a));
    return REGISTRY_OK;
}

int registry_serve_delete_config(struct exchange *x)
{
    const char *was;
    int rc = registry_unset(&x->call, REGISTRY_CONFIG, false, &was);
    put_config(x, registry_parse(was, &x->call.arena));
    return rc;
}

// ---- modes -----------------------------------------------------------------------------------------------------------
static int put_mode(struct exchange *x, const char *mode)
{
    json_open(&x->out, NULL, '{');
    json_put_text(&x->out, "mode", mode);
    sbuf_putc(&x->out, '}');
    return REGISTRY_OK;
}

int registry_serve_mode(struct exchange *x)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const char *own = registry_own_setting(store, x->call.subject, REGISTRY_MODE);
    if (!own && !inherits(x))
        return X_REFUSE(x, REGISTRY_NO_SUBJECT_MODE,
                        "Subject '%s' does not have subject-level mode configured.", x->call.subject);
    return put_mode(x, inherits(x) ? registry_mode_of(store, x->call.subject, &x->call.arena) : own);
}

// Unlike a DELETE, it succeeds where no mode is set.
static int set_null_mode(struct exchange *x)
{
    const char *was;
    int rc = registry_unset(&x->call, REGISTRY_MODE, false, &was);
    sbuf_puts(&x->out, "{}");
    return rc == REGISTRY_NO_SUBJECT ? REGISTRY_OK : rc;
}

int registry_serve_set_mode(struct exchange *x)
{
    const struct json *member = x->in ? json_member(x->in, "mode") : NULL;
    if (member && member->type == JSON_NULL)
        return set_null_mode(x);
    const char *mode = registry_member_text(x->in, "mode");
    int rc = registry_set_mode(&x->call, mode, registry_query_flag(x, "force"));
    return rc ? rc : put_mode(x, mode);
}

int registry_serve_delete_mode(struct exchange *x)
{
    const char *was;
    int rc = registry_unset(&x->call, REGISTRY_MODE, registry_query_flag(x, "recursive"), &was);
    return rc ? rc : put_mode(x, was ? was : "READWRITE");
}

// ---- all settings ----------------------------------------------------------------------------------------------------
// `level` stands in for one of its own, and may be NULL.
static void put_own_settings(struct exchange *x, const char *subject, const char *level)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const char *mode = registry_own_setting(store, subject, REGISTRY_MODE);
    struct arena a;
    arena_init(&a, 0);
    const struct json *config = registry_parse(registry_own_setting(store, subject, REGISTRY_CONFIG), &a);
    json_open(&x->out, NULL, '{');
    json_put_text(&x->out, "subject", subject);
    json_put_name(&x->out, "config");
    put_object(&x->out,
               make_config(config, "compatibilityLevel",
                           level ? level : registry_member_text(config, "compatibilityLevel"), &a),
               &a);
    if (mode)
        json_put_text(&x->out, "mode", mode);
    sbuf_putc(&x->out, '}');
    arena_free(&a);
}

// An export needs this: Confluent's API lists no names without versions, and does not tell an inherited level from a subject's own.
int registry_serve_settings(struct exchange *x)
{
    uint32_t n;
    const struct registry_subject **subjects = registry_select_subjects(x, true, &n);
    struct registry_page page = registry_page_begin(x, -1);
    if (!*x->context && registry_page_next(&page))
        put_own_settings(x, "", stored_level(x, "") ? NULL : default_level(x));
    for (uint32_t i = 0; i < n; i++) {
        const struct registry_subject *s = subjects[i];
        if (*s->name && (s->slots[REGISTRY_CONFIG].text || s->slots[REGISTRY_MODE].text) &&
            registry_page_next(&page))
            put_own_settings(x, s->name, NULL);
    }
    return registry_page_end(&page);
}

// ---- contexts --------------------------------------------------------------------------------------------------------
void registry_put_context(struct sbuf *out, const struct registry_context *c)
{
    if (*c->prefix)
        text_json(out, c->prefix + 1, strlen(c->prefix) - 2);
    else
        json_put_text(out, NULL, ".");
}

int registry_serve_contexts(struct exchange *x)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const char *wanted = registry_query(x, "contextPrefix");
    const char **names = must_array(&x->call.arena, (size_t)HASH_COUNT(store->contexts) + 1, sizeof(*names));
    uint32_t n = 0;
    names[n++] = ".";
    for (const struct registry_context *c = store->contexts; c; c = c->hh.next)
        if (*c->prefix && registry_context_exists(c))
            names[n++] = must_have(arena_strndup(&x->call.arena, c->prefix + 1, strlen(c->prefix) - 2));
    sl_sort(names, n, sizeof(*names), sl_compare_text);
    struct registry_page page = registry_page_begin(x, -1);
    for (uint32_t i = 0; i < n; i++)
        if ((!wanted || !strncmp(names[i], wanted, strlen(wanted))) && registry_page_next(&page))
            json_put_text(&x->out, NULL, names[i]);
    return registry_page_end(&page);
}

int registry_serve_delete_context(struct exchange *x)
{
    sbuf_puts(&x->out, "{}");
    return registry_delete_context(&x->call);
}
