// See settings.h.
#include "tools/registry/store/settings.h"

#include <strings.h>

#include "engine/base/must.h"
#include "tools/registry/store/names.h"

const struct registry_level *registry_level_named(const char *name)
{
    static const struct registry_level levels[] = {
        {"NONE", 0, false},
        {"BACKWARD", REGISTRY_BACKWARD, false},
        {"BACKWARD_TRANSITIVE", REGISTRY_BACKWARD, true},
        {"FORWARD", REGISTRY_FORWARD, false},
        {"FORWARD_TRANSITIVE", REGISTRY_FORWARD, true},
        {"FULL", REGISTRY_BACKWARD | REGISTRY_FORWARD, false},
        {"FULL_TRANSITIVE", REGISTRY_BACKWARD | REGISTRY_FORWARD, true}};
    for (size_t i = 0; name && i < SL_ARRAY_LEN(levels); i++)
        if (!strcasecmp(name, levels[i].name))
            return &levels[i];
    return NULL;
}

static const char *one_of(const char *const *names, const char *name)
{
    while (*names && (!name || strcasecmp(name, *names) != 0))
        names++;
    return *names;
}

const char *registry_mode_named(const char *name)
{
    static const char *const modes[] = {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT", NULL};
    return one_of(modes, name);
}

const char *registry_policy_named(const char *name)
{
    static const char *const policies[] = {"STRICT", "LENIENT", NULL};
    return one_of(policies, name);
}

// ---- the members of a configuration ----------------------------------------------------------------------------------
struct known_setting {
    const char *name;
    enum json_type type;
    bool supported;
};

static struct known_setting setting_named(const char *name)
{
    static const struct known_setting known[] = {{"alias", JSON_STRING, true},
                                                 {"compatibilityGroup", JSON_STRING, true},
                                                 {"compatibilityLevel", JSON_STRING, true},
                                                 {"compatibilityPolicy", JSON_STRING, true},
                                                 {"defaultMetadata", JSON_OBJECT, true},
                                                 {"normalize", JSON_TRUE, true},
                                                 {"overrideMetadata", JSON_OBJECT, true},
                                                 {"validateNewSchemas", JSON_TRUE, true},
                                                 {"defaultRuleSet", JSON_OBJECT, false},
                                                 {"overrideRuleSet", JSON_OBJECT, false},
                                                 {"validateFields", JSON_TRUE, false},
                                                 {"validateRules", JSON_TRUE, false}};
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        if (!strcmp(name, known[i].name))
            return known[i];
    return (struct known_setting){name, JSON_NULL, false};
}

enum json_type registry_setting_type(const char *name)
{
    return setting_named(name).type;
}

bool registry_is_setting(const struct json *member)
{
    static const char *const others[] = {"subject", "offset", "ts", "unsupported", NULL};
    return member->type != JSON_NULL && !one_of(others, member->name);
}

bool registry_setting_is_on(const struct json *member)
{
    return member->type == JSON_TRUE || member->text_n || member->items_n;
}

bool registry_setting_is_unsupported(const char *subject, const struct json *member)
{
    struct known_setting known = setting_named(member->name);
    if (!registry_is_setting(member) || (known.type != JSON_NULL && !registry_setting_is_on(member)))
        return false;
    return !known.supported || member->type != known.type ||
           (!strcmp(known.name, "alias") && registry_name_is_context(subject)) ||
           (!strcmp(known.name, "compatibilityLevel") && !registry_level_named(member->text)) ||
           (!strcmp(known.name, "compatibilityPolicy") && !registry_policy_named(member->text));
}

// ---- inheritance -----------------------------------------------------------------------------------------------------
enum { SCOPES = 4 };

const char *registry_own_setting(const struct registry_store *s, const char *subject, enum registry_slot slot)
{
    const struct registry_subject *found = registry_find_subject(s, subject);
    return found ? found->slots[slot].text : NULL;
}

// The weakest comes first. NULL: nothing is set there.
static void settings_by_scope(const struct registry_store *s, const char *subject, enum registry_slot slot,
                              struct arena *a, const char *out[SCOPES])
{
    size_t n = registry_prefix_length(subject);
    bool named = n && strcmp(subject, REGISTRY_GLOBAL_CONTEXT) != 0;
    out[0] = named ? registry_own_setting(s, "", slot) : NULL;
    out[1] = registry_own_setting(s, REGISTRY_GLOBAL_CONTEXT, slot);
    out[2] = registry_own_setting(s, must_have(arena_strndup(a, subject, n)), slot);
    out[3] = subject[n] ? registry_own_setting(s, subject, slot) : NULL;
}

const struct json *registry_config_of(const struct registry_store *s, const char *subject, struct arena *a)
{
    const char *texts[SCOPES];
    const struct json *config = NULL;
    settings_by_scope(s, subject, REGISTRY_CONFIG, a, texts);
    for (size_t i = 0; i < SCOPES; i++)
        config = registry_merge(config, registry_parse(texts[i], a), 1, a);
    return config;
}

const char *registry_mode_of(const struct registry_store *s, const char *subject, struct arena *a)
{
    const char *modes[SCOPES], *mode = "READWRITE";
    bool importing = false;
    settings_by_scope(s, subject, REGISTRY_MODE, a, modes);
    for (size_t i = 0; i < SCOPES && strcmp(mode, "READONLY_OVERRIDE") != 0; i++) {
        mode = modes[i] ? modes[i] : mode;
        importing |= !strcmp(mode, "IMPORT");
    }
    // A new schema in any subject would take an id that the import may need.
    return importing && !strcmp(mode, "READWRITE") ? "IMPORT" : mode;
}

const char *registry_resolve_alias(const struct registry_store *s, const char *subject, struct arena *a)
{
    const char *alias =
        registry_member_text(registry_parse(registry_own_setting(s, subject, REGISTRY_CONFIG), a), "alias");
    return alias && *alias && !registry_name_is_context(subject) ? registry_name_beside(subject, alias, a)
                                                                 : subject;
}
