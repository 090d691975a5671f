/* This file handles keys that are not in the table. Files that people bring have them: keys of clients, of
 * plugins, of older brokers, and mistyped ones. The start goes on without them and says so, by their names
 * and never by their values, which may be secrets. It ends where going on could leave the broker more open
 * than its settings say: at a key about security that nobody knows. */
#include "engine/config/config_private.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Of brokers before 4.4, and of clients where the name is about security. */
static const char *const foreign_keys[] = {
    "advertised.host.name",
    "advertised.port",
    "auto.include.jmx.reporter",
    "broker.id.generation.enable",
    "control.plane.listener.name",
    "controlled.shutdown.max.retries",
    "controlled.shutdown.retry.backoff.ms",
    "delegation.token.master.key",
    "eligible.leader.replicas.enable",
    "group.coordinator.new.enable",
    "group.share.enable",
    "group.share.max.groups",
    "host.name",
    "leader.imbalance.per.broker.percentage",
    "metadata.log.segment.min.bytes",
    "offsets.commit.required.acks",
    "port",
    "principal.to.local.class",
    "quota.consumer.default",
    "quota.producer.default",
    "reserved.broker.max.id",
    "sasl.mechanism",
    "sasl.oauthbearer.header.urlencode",
    "unstable.metadata.versions.enable",
};

/* Of plugins, and of ZooKeeper. */
static const char *const foreign_prefixes[] = {
    "authorizer.zookeeper.",
    "client.quota.callback.",
    "config.providers.",
    "confluent.",
    "cruise.control.",
    "kafka.rest.",
    "password.encoder.",
    "rlmm.config.",
    "rsm.config.",
    "strimzi.",
    "zookeeper.",
};

static bool has_prefix(const char *key, const char *prefix)
{
    return strncmp(key, prefix, strlen(prefix)) == 0;
}

bool config_is_foreign_key(const char *key)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(foreign_keys); i++)
        if (strcmp(key, foreign_keys[i]) == 0)
            return true;
    for (size_t i = 0; i < SL_ARRAY_LEN(foreign_prefixes); i++)
        if (has_prefix(key, foreign_prefixes[i]))
            return true;
    return false;
}

/* ---- what it is about ------------------------------------------------------------------------------------- */
/* Whether the key is about who may connect, and what he may do. */
static bool is_about_security(const char *key)
{
    static const char *const words[] = {"ssl",        "sasl",      "listener", "security",
                                        "authorizer", "principal", "super"};
    for (size_t i = 0; i < SL_ARRAY_LEN(words); i++)
        if (strcasestr(key, words[i]))
            return true;
    const char *p = strcasestr(key, "acl"); /* at the beginning of a word: not in "oracle" */
    while (p && p > key && isalpha((unsigned char)p[-1]))
        p = strcasestr(p + 1, "acl");
    return p != NULL;
}

/* Whether it turns on TLS or client certificates in other words than Kafka's. A port or a path with such a name asks for nothing. */
static bool asks_for_tls(const struct cfg_setting *s)
{
    char *word = config_strndup(s->value, strcspn(s->value, " \t"));
    bool on = config_word_in("true|yes|on|1|enable|enabled|require|required|need|mandatory|mutual", word,
                             true, NULL);
    free(word);
    return on && (strcasestr(s->key, "tls") || strcasestr(s->key, "client.auth"));
}

size_t config_key_span(const char *text)
{
    size_t n = 0;
    while (n < 100 && (isalnum((unsigned char)text[n]) || (text[n] && strchr("._-", text[n]))))
        n++;
    return n;
}

/* Whether the name can be told: a secret that goes on over several lines without a \ at their ends makes "keys", too. */
static bool is_name(const struct cfg_setting *s)
{
    size_t len = strlen(s->key), small = 0;
    while (islower((unsigned char)s->key[small]))
        small++;
    return len > 0 && config_key_span(s->key) == len && *s->value && (small == len || strpbrk(s->key, "._-"));
}

/* ---- the nearest known key -------------------------------------------------------------------------------- */
/* Number of single-character edits between a and b, or anything above `limit` when there are more. */
static size_t edit_distance(const char *a, const char *b, size_t limit)
{
    size_t row[128];
    size_t la = strlen(a), lb = strlen(b);
    if (la >= SL_ARRAY_LEN(row) || lb >= SL_ARRAY_LEN(row) || (la > lb ? la - lb : lb - la) > limit)
        return limit + 1;
    for (size_t j = 0; j <= lb; j++)
        row[j] = j;
    for (size_t i = 1; i <= la; i++) {
        size_t corner = row[0];
        row[0] = i;
        for (size_t j = 1; j <= lb; j++) {
            size_t swap = corner + (a[i - 1] != b[j - 1]);
            corner = row[j];
            size_t gap = SL_MIN(row[j], row[j - 1]) + 1;
            row[j] = SL_MIN(swap, gap);
        }
    }
    return row[lb];
}

/* As keys are spelled: KAFKA_LOG_DIRS, log_dirs and Log.Dirs are log.dirs. */
static void spell(const char *key, char *out, size_t cap)
{
    if (strncasecmp(key, "kafka_", 6) == 0)
        key += strncasecmp(key, "kafka_cfg_", 10) == 0 ? 10 : 6;
    size_t n = 0;
    for (; key[n] && n + 1 < cap; n++)
        out[n] = key[n] == '_' || key[n] == '-' ? '.' : (char)tolower((unsigned char)key[n]);
    out[n] = '\0';
}

static const char *nearest(const char *key)
{
    char spelled[128];
    spell(key, spelled, sizeof(spelled));
    size_t best = SL_MIN(strlen(spelled) / 3, (size_t)3) + 1;
    const char *near = NULL;
    for (size_t i = 0; i < CFG_KEY_COUNT + SL_ARRAY_LEN(foreign_keys) && best > 0; i++) {
        const char *known = i < CFG_KEY_COUNT ? cfg_rows[i].spec.name : foreign_keys[i - CFG_KEY_COUNT];
        size_t d = edit_distance(spelled, known, best - 1);
        if (d < best) {
            best = d;
            near = known;
        }
    }
    return near;
}

/* ---- keys that restrict nothing --------------------------------------------------------------------------- */
static bool has_only_words(char *name, const char *words)
{
    char *rest = NULL;
    for (char *word = strtok_r(name, ".", &rest); word; word = strtok_r(NULL, ".", &rest))
        if (!config_word_in(words, word, false, NULL))
            return false;
    return true;
}

/* It permits open access, or turns a protection off, so the broker is no more open without it. Any other word may reverse that,
 * as in allow.ssl.only=true or plaintext.listener.enabled=false. */
static bool restricts_nothing(const struct cfg_setting *s)
{
    static const char *const permissions[] = {"allow.plaintext", "allow.plain.text", "allow.anonymous",
                                              "allow.insecure", "allow.everyone"};
    char name[128], word[16];
    const char *value = s->value + strspn(s->value, " \t\"'");
    snprintf(word, sizeof(word), "%.*s", (int)strcspn(value, " \t\"'"), value);
    spell(s->key, name, sizeof(name));
    for (size_t i = 0; i < SL_ARRAY_LEN(permissions); i++)
        if (has_prefix(name, permissions[i]))
            return config_word_in("true|yes|on|1", word, true, NULL) &&
                   has_only_words(name + strlen(permissions[i]),
                                  "listener|listeners|login|if|no|acl|acls|found");
    return config_word_in("false|no|off|0", word, true, NULL) &&
           has_only_words(name, "enable|enabled|use|require|required|ssl|tls|sasl|acl|acls|security|"
                                "authorizer|auth|authentication");
}

/* ---- keys of one listener --------------------------------------------------------------------------------- */
const char *config_skip_mechanism(const char *key)
{
    static const char *const mechanisms[] = {"gssapi.", "oauthbearer.", "plain.", "scram-sha-256.",
                                             "scram-sha-512."};
    for (size_t i = 0; i < SL_ARRAY_LEN(mechanisms); i++)
        if (has_prefix(key, mechanisms[i]))
            return key + strlen(mechanisms[i]);
    return key;
}

static bool is_of_mechanisms(const char *key)
{
    return has_prefix(key, "sluice.oauthbearer.") || has_prefix(key, "sasl.oauthbearer.") ||
           config_word_in("sasl.jaas.config|sasl.server.callback.handler.class|connections.max.reauth.ms|"
                          "sasl.login.connect.timeout.ms|sasl.login.read.timeout.ms|"
                          "sasl.login.retry.backoff.ms|sasl.login.retry.backoff.max.ms",
                          key, false, NULL);
}

static bool is_of_listeners(const char *key)
{
    return has_prefix(key, "ssl.") || is_of_mechanisms(key) ||
           config_word_in("sasl.enabled.mechanisms|sasl.server.max.receive.size|sluice.users|principal."
                          "builder.class|max.connections|max.connection.creation.rate",
                          key, false, NULL);
}

/* False: a single listener, or a single mechanism, cannot have this key. */
static bool scope(struct config *c, const char *key, const char *base, enum cfg_key k, const char *text)
{
    const char *name = key + strlen("listener.name."), *bare = config_skip_mechanism(base);
    /* A key such as ssl.keystore.type has no effect, but is described with the others of its store. */
    bool is_described = cfg_rows[k].spec.meaning == CFG_ACCEPTED && has_prefix(bare, "ssl.");
    if ((cfg_rows[k].spec.meaning != CFG_USED && !is_described) ||
        !(bare == base ? is_of_listeners(bare) : is_of_mechanisms(bare)))
        return false;
    char *listener = config_strndup(name, (size_t)(base - name) - 1),
         *mechanism = config_strndup(base, bare == base ? 0 : (size_t)(bare - base) - 1);
    config_scope(c, listener, mechanism, k, text);
    free(listener);
    free(mechanism);
    return true;
}

/* listener.name.NAME.KEY: what it says must hold as it would without the prefix. */
static int listener_key(struct config *c, const struct cfg_setting *s, char *err, size_t err_len)
{
    const char *base = config_base_key(s->key);
    int k = base == s->key ? -ENOENT : cfg_key_find(config_skip_mechanism(base));
    struct cfg_value v;
    if (k < 0) {
        config_fail(err, err_len,
                    "%.*s: must be listener.name.NAME.KEY, with NAME in lower case and a known KEY after "
                    "it%s; or remove it",
                    (int)config_key_span(s->key), s->key,
                    s->from == CFG_FROM_ENVIRONMENT ? "; a variable has __ for each _ of NAME" : "");
        return -ENOENT;
    }
    int rc = config_check_setting(c, s, k, &v, err, err_len);
    if (rc)
        return rc;
    bool kept = scope(c, s->key, base, (enum cfg_key)k, v.text);
    config_value_clear(&v);
    if (!kept && cfg_rows[k].spec.meaning == CFG_USED && is_of_listeners(config_skip_mechanism(base)))
        return config_fail(err, err_len, "%s: must be without the mechanism, for the whole listener", s->key);
    if (!kept || cfg_rows[k].spec.meaning != CFG_USED)
        config_note(c, false, "%s has no effect here", s->key);
    return 0;
}

/* ---- */
int config_unknown_key(struct config *c, const struct cfg_setting *s, char *err, size_t err_len)
{
    if (config_is_claim(s->key))
        return 0;
    if (has_prefix(s->key, "listener.name."))
        return listener_key(c, s, err, err_len);
    if (config_is_foreign_key(s->key)) {
        const char *lost = config_unsupported(s->key, s->value);
        if (lost)
            config_note(c, true, "%s: %s", s->key, lost);
        else if (!config_is_address_key(s->key))
            config_note(c, false, "%s is not a key of this broker; it has no effect", s->key);
        return 0;
    }
    const char *where = s->where ? s->where : "", *colon = s->where ? ": " : "";
    if (!is_name(s)) {
        config_note(c, true, "%s%sa line that is not a setting has no effect", where, colon);
        return 0;
    }
    const char *near = nearest(s->key);
    char hint[160] = "";
    if (near)
        snprintf(hint, sizeof(hint), "; did you mean %s?", near);
    bool security = is_about_security(s->key) || asks_for_tls(s) || (near && is_about_security(near));
    if (security && !restricts_nothing(s)) {
        config_fail(err, err_len,
                    "%s: unknown key, and without it the broker may be open to more than it should%s", s->key,
                    near ? hint : ";");
        size_t n = strlen(err);
        snprintf(err + n, err_len - n, near ? " If not, remove it" : " correct it or remove it");
        return -ENOENT;
    }
    config_note(c, true, "%s%s%s: unknown key, which has no effect%s", where, colon, s->key, hint);
    return 0;
}
