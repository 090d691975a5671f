// This file reads a mirror's properties file into a struct mirror_config, and matches names against its lists: comma-separated patterns
// in which `*` stands for any text. The file also has the source's client settings, of which a few are applied here.
//
// A missing required key, a number out of range, a pattern that looks like a regular expression, and a likely misspelling of one of the
// mirror's keys are refused with -EINVAL and a message. Other unknown keys are ignored.
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "engine/auth/sasl/jaas.h"
#include "engine/base/text.h"
#include "engine/client/security.h"
#include "tools/mirror/mirror.h"

enum { NAME_BYTES = 64, RETENTION_DELAY_MS = 86400000 };

// ---- lists -----------------------------------------------------------------------------------------------------------
// Matches `name` against the pattern from `p` to `end`. A mismatch backtracks only to the last `*`, so the time is at most the product of
// the lengths.
static bool matches(const char *p, const char *end, const char *name)
{
    const char *star = NULL, *resume = NULL;
    while (*name) {
        if (p < end && *p == '*') {
            star = ++p;
            resume = name;
        } else if (p < end && *p == *name) {
            p++;
            name++;
        } else if (star) {
            p = star;
            name = ++resume;
        } else {
            return false;
        }
    }
    while (p < end && *p == '*')
        p++;
    return p == end;
}

bool mirror_list_next(const char **list, const char **begin, const char **end)
{
    if (!*list)
        return false;
    *begin = *list + strspn(*list, ", \t");
    *end = *list = *begin + strcspn(*begin, ",");
    while (*end > *begin && isblank((unsigned char)(*end)[-1]))
        --*end;
    return *end > *begin;
}

bool mirror_list_has(const char *list, const char *name)
{
    const char *begin, *end;
    while (mirror_list_next(&list, &begin, &end))
        if (matches(begin, end, name))
            return true;
    return false;
}

static bool is_name_letter(char c)
{
    return isalnum((unsigned char)c) || c == '.' || c == '_' || c == '-';
}

// MirrorMaker's lists have regular expressions, which would silently match nothing here.
int mirror_list_check(const char *key, const char *list, bool topics, char *err, size_t cap)
{
    const char *begin, *end;
    while (mirror_list_next(&list, &begin, &end)) {
        int n = (int)(end - begin);
        if (n >= 2 && begin[0] == '.' && begin[1] == '*')
            return sl_fail(err, cap, -EINVAL,
                           "%s: %.*s: patterns are not regular expressions; * stands for any text", key, n,
                           begin);
        if (*begin == '"' || *begin == '\'')
            return sl_fail(err, cap, -EINVAL, "%s: %.*s: write the patterns without quotes", key, n, begin);
        for (const char *p = begin; topics && p < end; p++)
            if (*p != '*' && !is_name_letter(*p))
                return sl_fail(
                    err, cap, -EINVAL,
                    "%s: %.*s: a pattern has only letters, digits, . _ - and *, which stands for any "
                    "text; commas separate patterns",
                    key, n, begin);
    }
    return 0;
}

// ---- properties ------------------------------------------------------------------------------------------------------
static const char *const KEYS[] = {"bootstrap.servers",
                                   "topics",
                                   "topics.exclude",
                                   "topics.purge",
                                   "retention.delay.ms",
                                   "groups",
                                   "groups.exclude",
                                   "settings.exclude",
                                   "mirror.name",
                                   "replication.factor",
                                   "refresh.topics.interval.ms",
                                   "refresh.groups.interval.ms",
                                   "report.interval.ms"};

// A client's file has many keys that mean nothing here, so only those that look like one of ours are refused.
static int check_spelling(const char *key, char *err, size_t cap)
{
    char lower[NAME_BYTES] = "";
    const char *near = NULL;
    for (size_t i = 0; key[i] && i + 1 < sizeof(lower); i++)
        lower[i] = (char)tolower((unsigned char)key[i]);
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++) {
        if (strcmp(key, KEYS[i]) == 0)
            return 0;
        if (!near && text_distance(lower, KEYS[i], 2) <= 2)
            near = KEYS[i];
    }
    return near ? sl_fail(err, cap, -EINVAL, "%s: unknown key; did you mean %s?", key, near) : 0;
}

// Reads a number from 1 to `most`. Sets *out to 0 if the key is not set.
static int read_number(const struct link_security *s, const char *key, long most, uint32_t *out, char *err,
                       size_t cap)
{
    const char *text = link_security_get(s, key);
    char *end = NULL;
    long n = text ? strtol(text, &end, 10) : 0;
    if (text && (*end || n < 1 || n > most))
        return sl_fail(err, cap, -EINVAL, "%s=%s: must be between 1 and %ld", key, text, most);
    *out = (uint32_t)n;
    return 0;
}

static int read_numbers(const struct link_security *s, struct mirror_config *cfg, char *err, size_t cap)
{
    const long day_ms = 86400000;
    uint32_t replicas = 0;
    int rc = read_number(s, "replication.factor", INT16_MAX, &replicas, err, cap);
    cfg->replicas = (int16_t)replicas;
    if (!rc)
        rc = read_number(s, "refresh.topics.interval.ms", day_ms, &cfg->topics_ms, err, cap);
    if (!rc)
        rc = read_number(s, "refresh.groups.interval.ms", day_ms, &cfg->groups_ms, err, cap);
    if (!rc)
        rc = read_number(s, "report.interval.ms", 60000, &cfg->report_ms, err, cap);
    return rc;
}

static int read_deletions(const struct link_security *s, struct mirror_config *cfg, char *err, size_t cap)
{
    const char *text = link_security_get(s, "retention.delay.ms");
    char *end = NULL;
    long ms = text ? strtol(text, &end, 10) : RETENTION_DELAY_MS;
    if (text && (*end || ms < 0 || ms > INT32_MAX))
        return sl_fail(err, cap, -EINVAL, "retention.delay.ms=%s: must be between 0 and %d", text, INT32_MAX);
    cfg->retention_delay_ms = (uint32_t)ms;
    cfg->topics_purge = link_security_get(s, "topics.purge");
    return mirror_list_check("topics.purge", cfg->topics_purge, true, err, cap);
}

static int read_lists(const struct link_security *s, struct mirror_config *cfg, char *err, size_t cap)
{
    const char *groups = jaas_find(link_security_settings(s), "", "groups"); // may be empty
    cfg->topics = link_security_get(s, "topics");
    cfg->topics_exclude = link_security_get(s, "topics.exclude");
    cfg->groups = groups ? groups : "*";
    cfg->groups_exclude = link_security_get(s, "groups.exclude");
    cfg->settings_exclude = link_security_get(s, "settings.exclude");
    if (!cfg->topics)
        return sl_fail(err, cap, -EINVAL,
                       "topics is not set: list the topics to copy, as in topics=orders,logs.*");
    int rc = mirror_list_check("topics", cfg->topics, true, err, cap);
    if (!rc)
        rc = mirror_list_check("topics.exclude", cfg->topics_exclude, true, err, cap);
    if (!rc)
        rc = mirror_list_check("settings.exclude", cfg->settings_exclude, true, err, cap);
    if (!rc)
        rc = mirror_list_check("groups", cfg->groups, false, err, cap);
    if (!rc)
        rc = mirror_list_check("groups.exclude", cfg->groups_exclude, false, err, cap);
    return rc;
}

// Returns a client property's value, or 0 if it is not set or is not a positive int.
static uint32_t client_number(const struct link_security *s, const char *key)
{
    char unused[1];
    uint32_t n = 0;
    return read_number(s, key, INT32_MAX, &n, unused, sizeof(unused)) ? 0 : n;
}

// Applies `key` if it is a consumer property that the mirror supports and has a usable value. Returns whether it was applied.
static bool read_client_property(const struct link_security *s, const char *key, struct mirror_config *cfg)
{
    const char *text = link_security_get(s, key);
    const char *timeout = client_number(s, "request.timeout.ms") ? "request.timeout.ms" : "socket.timeout.ms";
    uint32_t n = client_number(s, key);
    if (n && strcmp(key, "fetch.max.bytes") == 0)
        cfg->fetch_bytes = n;
    else if (n && strcmp(key, timeout) == 0)
        cfg->source.timeout_ms = n;
    else if (text && strcmp(key, "client.rack") == 0 && strlen(text) <= INT16_MAX)
        cfg->rack = text;
    else if (text && strcmp(key, "client.id") == 0 && strlen(text) <= LINK_ID_MAX)
        cfg->source.id = text;
    else
        return text && strcmp(key, "isolation.level") == 0 && strcmp(text, "read_committed") == 0;
    return true;
}

bool mirror_config_applies(const struct link_security *properties, const char *key)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
        if (strcmp(key, KEYS[i]) == 0)
            return true;
    return read_client_property(properties, key, &(struct mirror_config){0});
}

int mirror_config_read(const struct link_security *properties, struct mirror_config *cfg, char *err,
                       size_t cap)
{
    for (const struct jaas_option *o = link_security_settings(properties); o; o = o->next)
        if (!read_client_property(properties, o->key, cfg) && check_spelling(o->key, err, cap))
            return -EINVAL;
    const char *name = link_security_get(properties, "mirror.name");
    cfg->name = name ? name : "default";
    for (size_t i = 0; cfg->name[i]; i++)
        if (i == NAME_BYTES || !is_name_letter(cfg->name[i]))
            return sl_fail(err, cap, -EINVAL,
                           "mirror.name=%s: must have at most %d letters, digits, . _ and -", cfg->name,
                           NAME_BYTES);
    cfg->source.brokers = link_security_get(properties, "bootstrap.servers");
    if (!cfg->source.brokers)
        return sl_fail(err, cap, -EINVAL, "bootstrap.servers is not set: it names the source's brokers");
    int rc = read_lists(properties, cfg, err, cap);
    if (!rc)
        rc = read_deletions(properties, cfg, err, cap);
    return rc ? rc : read_numbers(properties, cfg, err, cap);
}
