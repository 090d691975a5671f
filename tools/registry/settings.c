// This file serves /config, /mode and /contexts. A PUT calls the level "compatibility"; a GET and the records call it
// "compatibilityLevel".
#include "tools/registry/server_private.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"

// The members of a configuration besides its level. Others are ignored.
static const struct {
    const char *name;
    enum json_type type; // JSON_TRUE: a boolean
} MEMBERS[] = {{"alias", JSON_STRING},
               {"normalize", JSON_TRUE},
               {"validateFields", JSON_TRUE},
               {"validateRules", JSON_TRUE},
               {"compatibilityGroup", JSON_STRING},
               {"defaultMetadata", JSON_OBJECT},
               {"overrideMetadata", JSON_OBJECT},
               {"defaultRuleSet", JSON_OBJECT},
               {"overrideRuleSet", JSON_OBJECT}};

static struct json text_member(const char *name, const char *text)
{
    return (struct json){
        .type = JSON_STRING, .text = text, .text_n = strlen(text), .name = name, .name_n = strlen(name)};
}

// The known members of `from`, which may be NULL, and the level under the given name unless it is NULL.
static const struct json *make_config(const struct json *from, const char *level_name, const char *level,
                                      struct arena *a)
{
    struct json *config = must_array(a, 1, sizeof(*config));
    *config = (struct json){.type = JSON_OBJECT,
                            .items = must_array(a, SL_ARRAY_LEN(MEMBERS) + 1, sizeof(*config->items))};
    if (level)
        config->items[config->items_n++] = text_member(level_name, level);
    for (size_t i = 0; i < SL_ARRAY_LEN(MEMBERS); i++)
        if (registry_member(from, MEMBERS[i].name))
            config->items[config->items_n++] = *registry_member(from, MEMBERS[i].name);
    return config;
}

static void put_object(struct exchange *x, const struct json *object)
{
    const char *text = registry_print(object, &x->call.arena);
    sbuf_puts(&x->out, text ? text : "{}");
}

// A configuration without a level of its own shows the one in force.
static void put_config(struct exchange *x, const struct json *config)
{
    struct arena *a = &x->call.arena;
    const char *level = registry_member_text(config, "compatibilityLevel");
    if (!level)
        level = registry_member_text(registry_config_of(registry_store(x->call.registry), x->call.subject, a),
                                     "compatibilityLevel");
    put_object(x, make_config(config, "compatibilityLevel",
                              level ? level : registry_level_named(x->server->cfg.compatibility)->name, a));
}

static bool inherits(const struct exchange *x)
{
    return !*x->call.subject || registry_query_flag(x, "defaultToGlobal");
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

static int check_members(struct exchange *x)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(MEMBERS); i++) {
        const struct json *m = registry_member(x->in, MEMBERS[i].name);
        if (m && (m->type == JSON_FALSE ? JSON_TRUE : m->type) != MEMBERS[i].type)
            return X_REFUSE(x, 400, "The member \"%s\" must be %s.", MEMBERS[i].name,
                            MEMBERS[i].type == JSON_TRUE     ? "true or false"
                            : MEMBERS[i].type == JSON_STRING ? "a string"
                                                             : "an object");
    }
    return REGISTRY_OK;
}

int registry_serve_set_config(struct exchange *x)
{
    struct arena *a = &x->call.arena;
    const char *name = registry_member(x->in, "compatibility") ? "compatibility" : "compatibilityLevel";
    const struct registry_level *level = registry_level_named(registry_member_text(x->in, name));
    const struct json *update = make_config(x->in, "compatibilityLevel", level ? level->name : NULL, a);
    if (!level && (registry_member(x->in, name) || !update->items_n))
        return X_REFUSE(x, REGISTRY_INVALID_LEVEL,
                        "Invalid compatibility level. Valid levels are NONE, BACKWARD, BACKWARD_TRANSITIVE, "
                        "FORWARD, FORWARD_TRANSITIVE, "
                        "FULL and FULL_TRANSITIVE.");
    int rc = check_members(x);
    if (!rc)
        rc = registry_set_config(&x->call, update);
    put_object(x, make_config(x->in, "compatibility", level ? level->name : NULL, a));
    return rc;
}

int registry_serve_delete_config(struct exchange *x)
{
    const char *was;
    int rc = registry_unset(&x->call, REGISTRY_CONFIG, &was);
    put_config(x, registry_parse(was, &x->call.arena));
    return rc;
}

// ---- modes -----------------------------------------------------------------------------------------------------------
static int put_mode(struct exchange *x, const char *mode)
{
    registry_put_name(&x->out, '{', "mode");
    registry_put_text(&x->out, mode);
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

int registry_serve_set_mode(struct exchange *x)
{
    const char *mode = registry_member_text(x->in, "mode");
    int rc = registry_set_mode(&x->call, mode, registry_query_flag(x, "force"));
    return rc ? rc : put_mode(x, mode);
}

int registry_serve_delete_mode(struct exchange *x)
{
    const char *was;
    int rc = registry_unset(&x->call, REGISTRY_MODE, &was);
    return rc ? rc : put_mode(x, was ? was : "READWRITE");
}

// ---- contexts --------------------------------------------------------------------------------------------------------
void registry_put_context(struct sbuf *out, const struct registry_context *c)
{
    if (*c->prefix)
        text_json(out, c->prefix + 1, strlen(c->prefix) - 2);
    else
        registry_put_text(out, ".");
}

static int by_prefix(const void *x, const void *y)
{
    return strcmp((*(const struct registry_context *const *)x)->prefix,
                  (*(const struct registry_context *const *)y)->prefix);
}

int registry_serve_contexts(struct exchange *x)
{
    const struct registry_store *store = registry_store(x->call.registry);
    const struct registry_context **named =
        must_array(&x->call.arena, HASH_COUNT(store->contexts), sizeof(*named));
    uint32_t n = 0;
    for (const struct registry_context *c = store->contexts; c; c = c->hh.next)
        if (*c->prefix && registry_context_exists(c))
            named[n++] = c;
    sl_sort(named, n, sizeof(*named), by_prefix);
    struct registry_page page = registry_page_begin(x, -1);
    if (registry_page_next(&page))
        registry_put_text(&x->out, ".");
    for (uint32_t i = 0; i < n; i++)
        if (registry_page_next(&page))
            registry_put_context(&x->out, named[i]);
    return registry_page_end(&page);
}

int registry_serve_delete_context(struct exchange *x)
{
    sbuf_puts(&x->out, "{}");
    return registry_delete_context(&x->call);
}
