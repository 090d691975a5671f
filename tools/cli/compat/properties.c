#include "tools/cli/compat/properties.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/profile.h"

static int take(void *arg, char *key, char *value, unsigned line)
{
    struct properties *p = arg;
    (void)line;
    MUST_ARENA_ROOM(&p->c->arena, p->all, p->n, p->cap);
    p->all[p->n++] = (struct property){arena_strndup(&p->c->arena, key, strlen(key)),
                                       arena_strndup(&p->c->arena, value, strlen(value)), false};
    return 0;
}

bool properties_load(struct properties *p, const char *file, const char *option)
{
    struct cli *c = p->c;
    const char *path = cli_option(c, file), *text;
    char err[1024];
    if (path && config_each_pair(path, take, p, err, sizeof(err)))
        return !compat_fail(c, stderr, "%s", err);
    for (uint32_t at = 0; (text = args_next(c->args, option, &at));) {
        char *value = arena_strndup(&c->arena, text, strlen(text)), *key = strsep(&value, "="), none[] = "";
        take(p, key, value ? value : none, 0);
    }
    return true;
}

const char *properties_get(const struct properties *p, const char *key, const char *none)
{
    for (uint32_t i = 0; i < p->n; i++) {
        if (strcmp(p->all[i].key, key) != 0)
            continue;
        p->all[i].used = true;
        none = p->all[i].value;
    }
    return none;
}

bool properties_true(const struct properties *p, const char *key, bool none)
{
    const char *v = properties_get(p, key, NULL);
    return v ? strcasecmp(java_trim(&p->c->arena, v), "true") == 0 : none;
}

bool properties_boolean(const struct properties *p, const char *key, bool none, bool *out)
{
    const char *text = properties_get(p, key, "false");
    *out = properties_true(p, key, none);
    return *out || strcasecmp(java_trim(&p->c->arena, text), "false") == 0 ||
           !compat_fail(p->c, stderr, "%s=%s: must be true or false", key, text);
}

bool properties_lack(const struct properties *p, const char *key, const char *reason)
{
    const char *text = java_trim(&p->c->arena, properties_get(p, key, ""));
    return !*text || !compat_fail(p->c, stderr, "%s=%s is not supported: %s", key, text, reason);
}

bool properties_number(const struct properties *p, const char *key, int64_t lo, int64_t hi, int64_t none,
                       int64_t *out)
{
    const char *text = properties_get(p, key, NULL);
    *out = none;
    return !text ||
           (java_integer(java_trim(&p->c->arena, text), INT64_MAX, out) && *out >= lo && *out <= hi) ||
           !compat_fail(p->c, stderr, "%s=%s: must be a number from %lld to %lld", key, text, (long long)lo,
                        (long long)hi);
}

void properties_warn_unused(const struct properties *p)
{
    static const char *const of_connect[] = {"client.id", "request.timeout.ms", "default.api.timeout.ms"};
    for (size_t i = 0; i < SL_ARRAY_LEN(of_connect); i++)
        properties_get(p, of_connect[i], NULL);
    for (uint32_t i = 0; i < p->n; i++)
        if (!p->all[i].used && !profile_is_connection_key(p->all[i].key))
            cli_warn("the property %s has no effect in this tool", p->all[i].key);
}
