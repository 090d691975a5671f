#include "bench/load/existing.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static int conflict(const char *topic, const char *key, const char *given, const char *found, char *err,
                    size_t cap)
{
    snprintf(err, cap,
             "topic %s exists with %s=%s, but %s=%s was given: choose another topic=NAME, or delete it "
             "(`sluice topic delete %s`)",
             topic, key, found, key, given, topic);
    return -EINVAL;
}

static int check_count(const struct plan *p, const char *topic, const char *key, int64_t given,
                       uint32_t found, char *err, size_t cap)
{
    char given_text[24], found_text[24];
    if (!plan_given(p, key) || given == found)
        return 0;
    snprintf(given_text, sizeof(given_text), "%lld", (long long)given);
    snprintf(found_text, sizeof(found_text), "%u", found);
    return conflict(topic, key, given_text, found_text, err, cap);
}

int existing_check_size(const struct plan *p, const char *topic, uint32_t partitions, uint32_t replicas,
                        char *err, size_t cap)
{
    int rc = check_count(p, topic, "partitions", p->partitions, partitions, err, cap);
    return rc ? rc : check_count(p, topic, "replication", p->replication, replicas, err, cap);
}

// Brokers report values in their own spelling: 0.10 as 0.1, TRUE as true.
static bool same_value(const char *a, const char *b)
{
    char *a_end, *b_end;
    long double x = strtold(a, &a_end), y = strtold(b, &b_end);
    return strcasecmp(a, b) == 0 || (*a && *b && !*a_end && !*b_end && x == y);
}

static int check_config(const char *topic, const char *key, const char *given, const config_list *found,
                        char *err, size_t cap)
{
    char value[2048] = "(none)";
    struct kp_str set = config_list_value(found, key);
    if (set.n >= 0)
        snprintf(value, sizeof(value), "%.*s", set.n, set.p);
    return same_value(given, value) ? 0 : conflict(topic, key, given, value, err, cap);
}

int existing_check_configs(const struct plan *p, const char *topic, const config_list *found, char *err,
                           size_t cap)
{
    char *copy = strdup(p->topic_config), *rest = NULL;
    int rc = 0;
    SL_ASSERT(copy);
    for (char *pair = strtok_r(copy, ",", &rest); pair && !rc; pair = strtok_r(NULL, ",", &rest)) {
        char *equals = strchr(pair, '=');
        if (equals) {
            *equals = 0;
            rc = check_config(topic, pair, equals + 1, found, err, cap);
        } else {
            snprintf(err, cap, "topic.config=%s: must be key=value,...", p->topic_config);
            rc = -EINVAL;
        }
    }
    free(copy);
    return rc;
}

void existing_settings(const config_list *found, struct sbuf *out)
{
    const char *comma = "";
    for (int32_t i = 0; i < found->configs_n; i++) {
        struct kp_str name = found->configs[i].name, value = found->configs[i].value;
        bool durability =
            kp_str_eq(name, kp_str_of("min.insync.replicas")) || kp_str_eq(name, kp_str_of("write.caching"));
        if (value.n < 0 || (!durability && found->configs[i].config_source != SOURCE_TOPIC))
            continue;
        sbuf_printf(out, "%s%.*s=%.*s", comma, name.n, name.p, value.n, value.p);
        comma = ",";
    }
}

static bool has_value(const config_list *found, const char *key, const char *value)
{
    struct kp_str set = config_list_value(found, key);
    return set.n >= 0 && (!value || kp_str_eq(set, kp_str_of(value)));
}

// Kafka has no write.caching. Its flush.ms=0 leaves the sync to a background task, which no acknowledgement waits for.
enum existing_sync existing_sync(const config_list *found)
{
    if (has_value(found, "flush.messages", "1") || has_value(found, "write.caching", "false"))
        return SYNC_YES;
    if (has_value(found, "write.caching", "true"))
        return has_value(found, "flush.ms", "0") ? SYNC_YES : SYNC_NO;
    return has_value(found, "flush.messages", NULL) && !has_value(found, "write.caching", NULL)
               ? SYNC_NO
               : SYNC_UNKNOWN;
}

void existing_syncs_add(struct existing_syncs *s, const char *topic, enum existing_sync sync)
{
    static const char MORE[] = "...";
    size_t n = strlen(s->which), room = sizeof(s->which) - n;
    if (!s->topics++)
        s->all = sync;
    else if (s->all != sync)
        s->all = s->all == SYNC_UNKNOWN || sync == SYNC_UNKNOWN ? SYNC_UNKNOWN : SYNC_PARTLY;
    if (sync != SYNC_YES && sync != SYNC_PARTLY)
        return;
    if ((size_t)snprintf(s->which + n, room, "%s%s%s", n ? ", " : "",
                         sync == SYNC_YES ? "" : "the transactions of ", topic) >= room)
        memcpy(s->which + sizeof(s->which) - sizeof(MORE), MORE, sizeof(MORE));
}

bool existing_may_expire(const config_list *found, int64_t age_ms)
{
    char text[24] = "0";
    struct kp_str set = config_list_value(found, "retention.ms");
    if (set.n > 0)
        snprintf(text, sizeof(text), "%.*s", set.n, set.p);
    int64_t retention_ms = strtoll(text, NULL, 10);
    return (retention_ms >= 0 && retention_ms <= age_ms) || !has_value(found, "retention.bytes", "-1") ||
           !has_value(found, "cleanup.policy", "delete");
}

bool existing_compacts(const config_list *found)
{
    struct kp_str policy = config_list_value(found, "cleanup.policy");
    return policy.n > 0 && memmem(policy.p, (size_t)policy.n, "compact", strlen("compact"));
}

bool existing_replaces_timestamps(const config_list *found)
{
    return has_value(found, "message.timestamp.type", "LogAppendTime");
}

static const char *next_setting(const char *text)
{
    text += strcspn(text, ",");
    return text + (*text == ',');
}

void existing_merge(const char *common, const char *own, struct sbuf *out)
{
    for (const char *setting = common; *setting; setting = next_setting(setting)) {
        size_t key = strcspn(setting, "=,") + 1;
        bool replaced = false;
        for (const char *other = own; *other; other = next_setting(other))
            replaced |= strncmp(setting, other, key) == 0;
        if (!replaced)
            sbuf_printf(out, "%s%.*s", out->len ? "," : "", (int)strcspn(setting, ","), setting);
    }
    sbuf_printf(out, "%s%s", out->len && *own ? "," : "", own);
}
