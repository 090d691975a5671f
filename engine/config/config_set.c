/* This file collects settings from files, arguments and the environment, and turns them into values. Nothing
 * is looked at before all are there: of a key that is set more than once only one counts, and what it says
 * may need others (config.providers). */
#include "engine/config/config_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

void config_bring(struct config *c, const char *key, const char *value, enum cfg_from from, const char *where)
{
    SL_ASSERT(!c->finished);
    c->settings = config_grow(c->settings, c->setting_count, sizeof(*c->settings));
    c->settings[c->setting_count++] =
        (struct cfg_setting){.key = config_strndup(key, strlen(key)),
                             .value = config_strndup(value, strlen(value)),
                             .where = where ? config_strndup(where, strlen(where)) : NULL,
                             .from = from};
}

void config_settings_free(struct config *c)
{
    for (size_t i = 0; i < c->setting_count; i++) {
        free(c->settings[i].key);
        free(c->settings[i].value);
        free(c->settings[i].where);
    }
    free(c->settings);
    c->settings = NULL;
    c->setting_count = 0;
}

int config_set(struct config *c, const char *key, const char *value, enum cfg_from from, char *err,
               size_t err_len)
{
    if (!*key)
        return config_fail(err, err_len, "must be key=value");
    config_bring(c, key, value, from, NULL);
    return 0;
}

int config_set_pair(struct config *c, const char *pair, enum cfg_from from, char *err, size_t err_len)
{
    const char *eq = strchr(pair, '=');
    /* What has no = may be a secret that went astray: no more of it is shown than a key can have. */
    if (!eq)
        return config_fail(err, err_len, "%.*s: must be key=value", (int)config_key_span(pair), pair);
    char *key = config_strndup(pair, (size_t)(eq - pair));
    int rc = config_set(c, config_trim(key), eq + 1, from, err, err_len);
    free(key);
    return rc;
}

/* By key; of one key the one that counts comes last. */
static int by_weight(const void *a, const void *b)
{
    const struct cfg_setting *x = *(struct cfg_setting *const *)a, *y = *(struct cfg_setting *const *)b;
    int d = strcmp(x->key, y->key);
    if (!d)
        d = (x->from > y->from) - (x->from < y->from);
    return d ? d : (x > y) - (x < y);
}

static void mark_counting(struct config *c)
{
    struct cfg_setting **order = config_calloc(c->setting_count, sizeof(struct cfg_setting *));
    for (size_t i = 0; i < c->setting_count; i++)
        order[i] = &c->settings[i];
    qsort(order, c->setting_count, sizeof(order[0]), by_weight);
    for (size_t i = 0; i < c->setting_count; i++)
        order[i]->counts = i + 1 == c->setting_count || strcmp(order[i]->key, order[i + 1]->key) != 0;
    free(order);
}

const struct cfg_setting *config_setting(const struct config *c, const char *key)
{
    for (size_t i = 0; i < c->setting_count; i++)
        if (c->settings[i].counts && strcmp(c->settings[i].key, key) == 0)
            return &c->settings[i];
    return NULL;
}

struct cfg_setting *config_strongest(struct config *c, const char *key)
{
    struct cfg_setting *found = NULL;
    for (size_t i = 0; i < c->setting_count; i++)
        if (strcmp(c->settings[i].key, key) == 0 && (!found || c->settings[i].from >= found->from))
            found = &c->settings[i];
    return found;
}

/* Neither a properties file nor an environment file has comments after a value. */
static bool has_comment(const char *text)
{
    return strstr(text, " #") || strstr(text, "\t#");
}

#define COMMENT_IS_VALUE "a # after a value does not begin a comment: move the comment to a line of its own"

/* The quotes that people put around values, as shells want them, are part of what is set: of a path, say. */
static void look_at_quotes(struct config *c, const struct cfg_spec *s, const char *text)
{
    size_t n = strlen(text);
    if ((s->type == CFG_STRING || s->type == CFG_LIST) && config_is_quoted(text) && text[n - 1] == text[0])
        config_note(c, true, "%s: the quotes around its value are part of it", s->name);
}

static int settle_value(struct config *c, const struct cfg_setting *s, const struct cfg_spec *spec,
                        const char *text, struct cfg_value *v, char *err, size_t err_len)
{
    int rc = config_value_parse(spec, text, v, err, err_len);
    char allowed[256];
    if (rc == 0)
        look_at_quotes(c, spec, text);
    else if (strcmp(text, s->value) != 0 &&
             strstr(s->value, "${")) /* what a placeholder stands for may be a secret */
        config_fail(err, err_len, "%s=%s: the placeholder's value must be %s", s->key, s->value,
                    config_allowed(spec, allowed, sizeof(allowed)));
    if (!has_comment(s->value))
        return rc;
    size_t n = rc ? strlen(err) : 0;
    if (rc)
        snprintf(err + n, err_len - n, "; " COMMENT_IS_VALUE);
    else
        config_note(c, true, "%s%s%s: " COMMENT_IS_VALUE, s->where ? s->where : "", s->where ? ": " : "",
                    s->key);
    return rc;
}

int config_check_setting(struct config *c, const struct cfg_setting *s, int key, struct cfg_value *v,
                         char *err, size_t err_len)
{
    const struct cfg_spec *spec = &cfg_rows[key].spec;
    char *filled = config_fill(c, s, err, err_len);
    if (!filled)
        return -EINVAL;
    int rc = settle_value(c, s, spec, spec->type == CFG_PASSWORD ? filled : config_trim_text(filled), v, err,
                          err_len);
    free(filled);
    return rc;
}

/* Kafka 4 starts with any value of an optional key, and Kafka up to 4.3 does with these keys, which it does not know. */
static bool tolerates_invalid(const struct cfg_spec *spec)
{
    static const char *const parts[] = {
        "errors.deadletterqueue.", "log.remote.copy.lag.", "max.decompressed.",
        ".assignor.offload.",      ".warmup.replicas",     ".task.offset.",
        ".streams.acceptable.",    ".streams.assignors",   ".streams.rack."};
    for (size_t i = 0; i < SL_ARRAY_LEN(parts); i++)
        if (strstr(spec->name, parts[i]))
            return true;
    return spec->flags == CFG_FLAG_OPTIONAL;
}

static int resolve_one(struct config *c, const struct cfg_setting *s, char *err, size_t err_len)
{
    int i = cfg_key_find(s->key);
    if (i < 0)
        return config_unknown_key(c, s, err, err_len);
    struct cfg_value v;
    int rc = config_check_setting(c, s, i, &v, err, err_len);
    if (rc && tolerates_invalid(&cfg_rows[i].spec)) {
        config_note(c, true, "%s: invalid value, which is ignored", s->key);
        return 0;
    }
    if (rc)
        return rc;
    v.from = s->from;
    config_value_clear(&c->values[i]);
    c->values[i] = v;
    return 0;
}

int config_resolve(struct config *c, char *err, size_t err_len)
{
    int rc = 0;
    mark_counting(c);
    for (size_t i = 0; i < c->setting_count && rc == 0; i++) {
        const struct cfg_setting *s = &c->settings[i];
        char why[640];
        if (!s->counts)
            continue;
        rc = resolve_one(c, s, why, sizeof(why));
        if (rc)
            config_fail(err, err_len, "%s%s%s", s->where ? s->where : "", s->where ? ": " : "", why);
    }
    return rc;
}
