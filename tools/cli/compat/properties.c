#include "tools/cli/compat/properties.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/config_env.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/profile.h"

static int take(void *arg, char *key, char *value, unsigned line)
{
    struct properties *p = arg;
    (void)line;
    if (p->n == p->cap) {
        struct property *grown = arena_array(&p->c->arena, p->cap * 2ul + 16, sizeof(*grown));
        memcpy(grown, p->all ? p->all : grown, p->n * sizeof(*grown));
        p->all = grown;
        p->cap = p->cap * 2 + 16;
    }
    p->all[p->n++] = (struct property){arena_strndup(&p->c->arena, key, strlen(key)),
                                       arena_strndup(&p->c->arena, value, strlen(value)), false};
    return 0;
}

bool properties_load(struct properties *p, const char *file, const char *old_file, const char *option,
                     const char *old)
{
    struct cli *c = p->c;
    const char *path = cli_option(c, file) ? cli_option(c, file)
                       : old_file          ? cli_option(c, old_file)
                                           : NULL,
               *text;
    char err[1024];
    if (path && config_each_pair(path, take, p, err, sizeof(err))) {
        return !compat_fail(c, stderr, "%s", err);
    }
    for (int i = 0; i < 2; i++) {
        uint32_t at = 0;
        while ((text = args_next(c->args, i ? old : option, &at))) {
            const char *eq = strchr(text, '=');
            char *key = arena_strndup(&c->arena, text, eq ? (size_t)(eq - text) : strlen(text)), none[] = "";
            take(p, key, eq ? arena_strndup(&c->arena, eq + 1, strlen(eq + 1)) : none, 0);
        }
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
    return v ? strcasecmp(v + strspn(v, " "), "true") == 0 : none;
}

bool properties_number(const struct properties *p, const char *key, int64_t lo, int64_t hi, int64_t none,
                       int64_t *out)
{
    const char *text = properties_get(p, key, NULL);
    char *end = NULL;
    *out = text ? strtoll(text, &end, 10) : none;
    return !text || (end != text && !end[strspn(end, " \t")] && *out >= lo && *out <= hi) ||
           !compat_fail(p->c, stderr, "%s=%s: must be a number from %lld to %lld", key, text, (long long)lo,
                        (long long)hi);
}

void properties_warn_unused(const struct properties *p)
{
    for (uint32_t i = 0; i < p->n; i++)
        if (!p->all[i].used && !profile_is_connection_key(p->all[i].key))
            cli_warn("the property %s has no effect in this tool", p->all[i].key);
}
