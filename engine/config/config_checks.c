/* Checks of what keys say together. A key named here has no effect by that alone (a lint counts on it). */
#include "engine/config/config_private.h"
#include "engine/config/protected_topics.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Keys of which the first must not exceed the second. */
static const enum cfg_key ordered_keys[][2] = {
    {CFG_GROUP_MIN_SESSION_TIMEOUT_MS, CFG_GROUP_MAX_SESSION_TIMEOUT_MS},
    {CFG_GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS, CFG_GROUP_CONSUMER_SESSION_TIMEOUT_MS},
    {CFG_GROUP_CONSUMER_SESSION_TIMEOUT_MS, CFG_GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS},
    {CFG_GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS, CFG_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS},
    {CFG_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, CFG_GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS},
    {CFG_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, CFG_GROUP_CONSUMER_SESSION_TIMEOUT_MS},
    {CFG_LOG_CLEANER_MIN_COMPACTION_LAG_MS, CFG_LOG_CLEANER_MAX_COMPACTION_LAG_MS},
};

/* Retention of nothing is refused, as upstream does: -1 keeps for ever. Only the first that is set counts. */
static const enum cfg_key not_zero_keys[] = {CFG_LOG_RETENTION_MS, CFG_LOG_RETENTION_MINUTES,
                                             CFG_LOG_RETENTION_HOURS};

static int check_numbers(const struct config *c, char *err, size_t err_len)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(ordered_keys); i++) {
        enum cfg_key a = ordered_keys[i][0], b = ordered_keys[i][1];
        if (c->values[a].number > c->values[b].number)
            return config_fail(err, err_len, "%s=%s: must not exceed %s=%s", cfg_rows[a].spec.name,
                               c->values[a].text, cfg_rows[b].spec.name, c->values[b].text);
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(not_zero_keys); i++) {
        const struct cfg_value *v = &c->values[not_zero_keys[i]];
        if (v->text && v->number == 0)
            return config_fail(err, err_len, "%s=0: must be at least 1, or -1 for ever",
                               cfg_rows[not_zero_keys[i]].spec.name);
        if (v->text)
            break;
    }
    const struct cfg_value *file = &c->values[CFG_SLUICE_JOURNAL_FILE_BYTES];
    if (file->number % 4096 != 0)
        return config_fail(err, err_len, "sluice.journal.file.bytes=%s: must be a multiple of 4096",
                           file->text);
    return 0;
}

/* Kafka 4.4 refuses these, but Sluice 0.2.0 started with them. */
static void warn_of_order(struct config *c, enum cfg_key a, enum cfg_key b)
{
    if (c->values[a].number > c->values[b].number)
        config_note(c, true, "%s should not exceed %s: Kafka 4.4 does not start with that",
                    cfg_rows[a].spec.name, cfg_rows[b].spec.name);
}

/* max.connections.per.ip.overrides: host:count,... */
static int check_overrides(const struct config *c, char *err, size_t err_len)
{
    const char *text = c->values[CFG_MAX_CONNECTIONS_PER_IP_OVERRIDES].text;
    for (const char *p = text; *p;) {
        size_t len = strcspn(p, ",");
        char *item = config_strndup(p, len);
        char *colon = strrchr(item, ':'), *count = colon ? config_trim(colon + 1) : NULL;
        bool ok = colon && colon != item && *count && count[strspn(count, "0123456789")] == '\0';
        free(item);
        if (!ok)
            return config_fail(err, err_len, "max.connections.per.ip.overrides=%s: must be host:count,...",
                               text);
        p += len + (p[len] == ',');
    }
    return 0;
}

/* A principal that nobody can have, as with commas for semicolons, would lock the administrator out without a word. */
static int check_super_users(const char *text, char *err, size_t err_len)
{
    for (const char *p = text; *(p += strspn(p, "; \t\r\n"));) {
        size_t len = strcspn(p, ";");
        if (!memchr(p, ':', len) || memmem(p, len, ",User:", 6) || memmem(p, len, ", User:", 7))
            return config_fail(err, err_len, "super.users=%s: must be User:NAME;User:NAME, with semicolons",
                               text);
        p += len;
    }
    return 0;
}

/* Another class, of an authorizer or for principals, would allow and refuse other things than we do. */
static int check_authorizer(const struct config *c, char *err, size_t err_len)
{
    static const char *const known[] = {"org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                        "kafka.security.authorizer.AclAuthorizer",
                                        "kafka.security.auth.SimpleAclAuthorizer"};
    const char *name = c->values[CFG_AUTHORIZER_CLASS_NAME].text;
    if (!*name)
        return 0;
    for (size_t i = 0; i < c->setting_count; i++)
        if (strcmp(config_base_key(c->settings[i].key), "principal.builder.class") == 0 &&
            !strstr(c->settings[i].value, ".DefaultKafkaPrincipalBuilder"))
            return config_fail(
                err, err_len,
                "%s: Java classes do not run here; ssl.principal.mapping.rules turns certificates into names",
                c->settings[i].key);
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        if (strcmp(name, known[i]) == 0)
            return check_super_users(c->values[CFG_SUPER_USERS].text, err, err_len);
    return config_fail(err, err_len, "authorizer.class.name=%s: Java classes do not run here; %s is built in",
                       name, known[0]);
}

/* Without its policy, a controller would carry out the requests that the operator has forbidden, such as a shorter retention. */
static int check_policies(const struct config *c, char *err, size_t err_len)
{
    static const enum cfg_key keys[] = {CFG_CREATE_TOPIC_POLICY_CLASS_NAME,
                                        CFG_ALTER_CONFIG_POLICY_CLASS_NAME};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys) && cfg_is_controller(c); i++) {
        const char *name = c->values[keys[i]].text;
        if (name && *name)
            return config_fail(
                err, err_len,
                "%s=%s: Java classes do not run here, so this node would allow what the policy "
                "forbids; remove the key, and restrict topics with ACLs, "
                "sluice.min.replication.factor and sluice.max.partitions.per.topic",
                cfg_rows[keys[i]].spec.name, name);
    }
    return 0;
}

/* It is a line of meta.properties, and tools pass it on as a word. */
static int check_cluster_id(const struct config *c, char *err, size_t err_len)
{
    enum { MAX = 63 };
    const char *id = c->values[CFG_SLUICE_CLUSTER_ID].text;
    size_t n = 0;
    while (isalnum((unsigned char)id[n]) || (id[n] && strchr("-_.=+/", id[n])))
        n++;
    if (id[n] || n > MAX)
        return config_fail(err, err_len,
                           "sluice.cluster.id=%s: must be at most %d letters, digits and -_.=+/", id, MAX);
    return 0;
}

static int check_selector(const struct config *c, char *err, size_t err_len)
{
    static const char BY_RACK[] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    const char *name = c->values[CFG_REPLICA_SELECTOR_CLASS].text;
    if (!name || !*name || !strcmp(name, BY_RACK) || !cfg_clustered(c))
        return 0;
    return config_fail(err, err_len, "replica.selector.class=%s: there is no JVM here; only %s is built in",
                       name, BY_RACK);
}

int config_finish_checks(struct config *c, char *err, size_t err_len)
{
    char useless[PROTECTED_TOPICS_TEXT_MAX];
    if (protected_topics_find_useless(c->values[CFG_SLUICE_PROTECTED_TOPICS].text, NULL, useless))
        config_note(c, true, "%s", useless);
    warn_of_order(c, CFG_GROUP_STREAMS_MIN_TASK_OFFSET_INTERVAL_MS,
                  CFG_GROUP_STREAMS_TASK_OFFSET_INTERVAL_MS);
    warn_of_order(c, CFG_GROUP_STREAMS_NUM_WARMUP_REPLICAS, CFG_GROUP_STREAMS_MAX_WARMUP_REPLICAS);
    int rc = check_authorizer(c, err, err_len);
    if (rc == 0)
        rc = check_policies(c, err, err_len);
    if (rc == 0)
        rc = check_cluster_id(c, err, err_len);
    if (rc == 0)
        rc = check_numbers(c, err, err_len);
    if (rc == 0)
        rc = check_selector(c, err, err_len);
    return rc ? rc : check_overrides(c, err, err_len);
}
