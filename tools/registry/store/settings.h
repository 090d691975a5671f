// These functions find the settings that apply to a subject: its own, else its context's, else those of REGISTRY_GLOBAL_CONTEXT, else
// those of the default context. Pure; results live in the store or in the arena.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_SETTINGS_H
#define SLUICE_TOOLS_REGISTRY_STORE_SETTINGS_H

#include "tools/registry/store/store.h"

enum { REGISTRY_BACKWARD = 1, REGISTRY_FORWARD = 2 };

struct registry_level {
    const char *name;
    unsigned directions; // 0: NONE
    bool transitive;
};
// In any case. NULL: there is no such level, or `name` is NULL.
const struct registry_level *registry_level_named(const char *name);

// The mode in capitals, with the same rules.
const char *registry_mode_named(const char *name);
// The same for a compatibilityPolicy.
const char *registry_policy_named(const char *name);

// The type that a member of a configuration must have; JSON_TRUE stands for a boolean. JSON_NULL: the name is not known.
enum json_type registry_setting_type(const char *name);
// False for a member that is null, or that only describes the record or the response that holds the configuration.
bool registry_is_setting(const struct json *member);
// False for a value that asks for nothing: false, or an empty string, array or object.
bool registry_setting_is_on(const struct json *member);
// Whether a member of this subject's configuration asks for something that the registry does not do. It is stored all the same.
bool registry_setting_is_unsupported(const char *subject, const struct json *member);

// What is set for exactly this subject, or NULL.
const char *registry_own_setting(const struct registry_store *s, const char *subject,
                                 enum registry_slot slot);
// The configuration in force, member by member. NULL: nothing is set anywhere.
const struct json *registry_config_of(const struct registry_store *s, const char *subject, struct arena *a);
// READWRITE unless another is set. An inherited READONLY_OVERRIDE wins over all others, and an inherited IMPORT over READWRITE.
const char *registry_mode_of(const struct registry_store *s, const char *subject, struct arena *a);
// The subject that this one is an alias of, or itself. An alias of an alias is not followed. It does not point into the store.
const char *registry_resolve_alias(const struct registry_store *s, const char *subject, struct arena *a);

#endif
