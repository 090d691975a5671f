// See declared_topics.h.
#include "engine/config/declared_topics.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/base/must.h"
#include "engine/base/units.h"
#include "engine/config/config_private.h"

#define BLANKS " \t\r\n\"'"
// The image that introduced the variable pastes the policy into a command line, and compose files use that for more settings.
#define OPTION "--config"

// ---- one entry ------------------------------------------------------------------------------------------------------------
static char *trimmed(char *text)
{
    text += strspn(text, BLANKS);
    for (size_t n = strlen(text); n && strchr(BLANKS, text[n - 1]);)
        text[--n] = 0;
    return text;
}

// An empty or missing field is the broker's default, -1.
static bool read_count(char **rest, long most, long *out)
{
    char *end, *field = *rest ? trimmed(strsep(rest, ":")) : NULL;
    *out = -1;
    if (!field || !*field)
        return true;
    *out = strtol(field, &end, 10);
    return !*end && (*out == -1 || (*out >= 1 && *out <= most));
}

// As strsep, with OPTION as the separator.
static char *cut_at_option(char **rest)
{
    char *text = *rest, *option = strstr(text, OPTION);
    *rest = option ? option + strlen(OPTION) + (option[strlen(OPTION)] == '=') : NULL;
    if (option)
        *option = 0;
    return trimmed(text);
}

static void put_setting(struct declared_topic *t, const char *key, const char *value)
{
    uint32_t i = 0;
    while (i < t->settings_n && strcmp(t->settings[i].key, key) != 0)
        i++;
    t->settings[i] = (struct cfg_pair){key, value};
    t->settings_n += i == t->settings_n;
}

static bool read_settings(char *rest, struct declared_topic *t, struct arena *a)
{
    t->settings = must_array(a, strlen(rest) / strlen(OPTION) + 1, sizeof(*t->settings));
    const char *policy = cut_at_option(&rest);
    if (*policy)
        put_setting(t, "cleanup.policy", policy);
    while (rest) {
        char *value = cut_at_option(&rest);
        const char *key = trimmed(strsep(&value, "="));
        if (!*key || !value)
            return false;
        put_setting(t, key, units_setting(key, trimmed(value), a));
    }
    return true;
}

static bool read_entry(struct declared_topic *t, struct arena *a)
{
    char *rest = must_have(arena_strndup(a, t->entry, strlen(t->entry)));
    long partitions, replicas;
    t->name = trimmed(strsep(&rest, ":"));
    if (!*t->name || !read_count(&rest, DECLARED_PARTITIONS_MAX, &partitions) ||
        !read_count(&rest, INT16_MAX, &replicas))
        return false;
    t->partitions = (int32_t)partitions;
    t->replicas = (int16_t)replicas;
    return !rest || read_settings(rest, t, a);
}

// ---- the list -------------------------------------------------------------------------------------------------------------
// Compose files write a line end as $'\n'.
static const char *all_separators(const char *given, struct arena *a)
{
    given = !given || !*given ? "," : strstr(given, "\\n") ? "" : given;
    size_t cap = strlen(given) + sizeof("\r\n");
    char *all = must_array(a, cap, 1);
    (void)snprintf(all, cap, "%s\r\n", given);
    return all;
}

// `delete` is one, but `delete:1:1` and `deleted` are topics.
static bool is_policy_word(const char *text, const char *separators)
{
    text += strspn(text, " \t\"'");
    size_t n = !strncasecmp(text, "compact", 7) ? 7 : !strncasecmp(text, "delete", 6) ? 6 : 0;
    const char *after = text + n + strspn(text + n, " \t\"'");
    return n && (strchr(separators, text[n]) || strchr(separators, *after) ||
                 !strncmp(after, OPTION, strlen(OPTION)));
}

// The comma of `compact,delete` does not end an entry.
static size_t entry_length(const char *text, const char *separators)
{
    enum { COLONS_BEFORE_POLICY = 3 };
    size_t n = strcspn(text, separators), colons = 0;
    for (size_t i = 0; i < n; i++)
        colons += text[i] == ':';
    while (colons >= COLONS_BEFORE_POLICY && text[n] == ',' && text[n - 1] != ':' &&
           is_policy_word(text + n + 1, separators))
        n += 1 + strcspn(text + n + 1, separators);
    return n;
}

const struct declared_topic *declared_topics_read(const char *text, const char *separators, struct arena *a)
{
    struct declared_topic *list = NULL, **end = &list;
    if (!text)
        return NULL;
    separators = all_separators(separators, a);
    while (*(text += strspn(text, separators))) {
        size_t n = entry_length(text, separators);
        struct declared_topic *t = must_array(a, 1, sizeof(*t));
        t->entry = trimmed(must_have(arena_strndup(a, text, n)));
        text += n;
        if (!*t->entry)
            continue;
        if (!read_entry(t, a))
            t->problem =
                "must be NAME:PARTITIONS:REPLICAS, and may end in :CLEANUP_POLICY and --config KEY=VALUE";
        else if (declared_topics_find(list, t->name, strlen(t->name)))
            t->problem = "an earlier entry has this name";
        *end = t;
        end = &t->next;
    }
    return list;
}

const struct declared_topic *declared_topics_find(const struct declared_topic *list, const char *name,
                                                  size_t n)
{
    while (list && (list->problem || strlen(list->name) != n || memcmp(list->name, name, n) != 0))
        list = list->next;
    return list;
}

const struct declared_topic *declared_topics_of(const struct config *c)
{
    return (c->below ?: c)->env.topics;
}
