#include "engine/base/config_env.h"

#include "engine/base/config_private.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static const char prefix[] = "KAFKA_", bitnami_prefix[] = "KAFKA_CFG_";

/* Behind KAFKA_: what the images' scripts and Java read. A broker's key it is in none of them. */
static const char *const of_scripts[] = {
    "CLIENT_LISTENER_NAME",
    "ENABLE_KRAFT",
    "GC_LOG_OPTS",
    "HEAP_OPTS",
    "HOME",
    "JMX_HOSTNAME",
    "JMX_OPTS",
    "JMX_PORT",
    "JVM_PERFORMANCE_OPTS",
    "LOG4J_LOGGERS",
    "LOG4J_OPTS",
    "LOG4J_ROOT_LOGLEVEL",
    "OPTS",
    "SKIP_KRAFT_STORAGE_INIT",
    "TOOLS_LOG4J_LOGLEVEL",
    "VERSION",
};

/* Of Confluent's image: names of files in a directory that is mounted there, a store or the password for one. */
#define SECRETS "/etc/kafka/secrets"
static const struct {
    const char *name, *key;
    bool password;
} secrets[] = {
    {"SSL_KEYSTORE_FILENAME", "ssl.keystore.location", false},
    {"SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", true},
    {"SSL_KEY_CREDENTIALS", "ssl.key.password", true},
    {"SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", false},
    {"SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", true},
};

static const char *const of_bitnami[] = {"ALLOW_PLAINTEXT_LISTENER", "BITNAMI_DEBUG", "KAFKA_CLIENT_USERS",
                                         "KAFKA_ENABLE_KRAFT", "KAFKA_KRAFT_CLUSTER_ID"};

static const char *const cluster_ids[] = {"CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"};

static bool is_in(const char *const *names, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return false;
}

static bool ends_with(const char *s, const char *end)
{
    size_t n = strlen(s), m = strlen(end);
    return n >= m && strcmp(s + n - m, end) == 0;
}

/* What Kubernetes tells each container of every service: of one named kafka-x KAFKA_X_SERVICE_HOST, KAFKA_X_PORT=tcp://...,
 * KAFKA_X_PORT_9092_TCP_ADDR and so on. */
static bool is_of_kubernetes(const char *name, const char *value)
{
    if (ends_with(name, "_SERVICE_HOST") || ends_with(name, "_SERVICE_PORT") ||
        strstr(name, "_SERVICE_PORT_"))
        return true;
    if (ends_with(name, "_PORT") && strstr(value, "://"))
        return true;
    for (const char *p = name; (p = strstr(p, "_PORT_"));) {
        p += strlen("_PORT_");
        size_t digits = strspn(p, "0123456789");
        if (digits && (strncmp(p + digits, "_TCP", 4) == 0 || strncmp(p + digits, "_UDP", 4) == 0 ||
                       strncmp(p + digits, "_SCTP", 5) == 0))
            return true;
    }
    return false;
}

/* The key that `name`, without its prefix, stands for; `out` has room for as much as name. */
static void spell_key(const char *name, char *out)
{
    while (*name) {
        size_t n = strspn(name, "_");
        for (size_t left = n; left;) {
            size_t step = SL_MIN(left, (size_t)3);
            *out++ = "._-"[step - 1];
            left -= step;
        }
        for (name += n; *name && *name != '_'; name++)
            *out++ = (char)tolower((unsigned char)*name);
    }
    *out = '\0';
}

/* Bitnami's scripts know no __: these two names have their underscores all the same. */
static void spell_protocols(char *key)
{
    static const char *const names[] = {"sasl.ssl", "sasl.plaintext"};
    for (size_t i = 0; i < SL_ARRAY_LEN(names); i++)
        for (char *p = key; (p = strstr(p, names[i]));)
            p[strlen("sasl")] = '_';
}

/* The images write their variables into a properties file, and people write JAAS texts for that: with \ at the ends of lines, and
 * before quotes. */
static void unescape(char *text)
{
    char *out = text;
    for (const char *p = text; *p; p++) {
        if (*p == '\\' && (p[1] == '\n' || p[1] == '\r'))
            p += strspn(p + 1, " \t\r\n");
        else
            *out++ = *p == '\\' && p[1] && !isalnum((unsigned char)p[1]) ? *++p : *p;
    }
    *out = '\0';
}

static void bring_key(struct config *c, const char *variable, const char *name, const char *value)
{
    bool bitnami = name == variable + sizeof(bitnami_prefix) - 1;
    char *key = config_calloc(strlen(name) + 1, 1);
    spell_key(name, key);
    if (bitnami)
        spell_protocols(key);
    if (*key) {
        config_bring(c, key, value, CFG_FROM_ENVIRONMENT, variable);
        if (ends_with(key, "sasl.jaas.config"))
            unescape(c->settings[c->setting_count - 1].value);
        c->env.keys++;
        c->env.bitnami |= bitnami;
    }
    free(key);
}

/* A password file's first line; without a file the key is not set, and the store says that it needs one. */
static void bring_password(struct config *c, const char *variable, const char *key, const char *path)
{
    char err[512];
    size_t n = 0;
    int rc;
    char *text = config_read_file(path, &n, &rc, err, sizeof(err));
    if (text) {
        text[strcspn(text, "\r\n")] = '\0';
        config_bring(c, key, text, CFG_FROM_ENVIRONMENT, variable);
    } else {
        config_note(c, true, "%s: %s", variable, err);
    }
    free(text);
}

/* Whether it is one of the secrets. */
static bool take_secret(struct config *c, const char *variable, const char *name, const char *value)
{
    char path[1024];
    size_t i = 0;
    while (i < SL_ARRAY_LEN(secrets) && strcmp(secrets[i].name, name) != 0)
        i++;
    if (i == SL_ARRAY_LEN(secrets))
        return false;
    snprintf(path, sizeof(path), SECRETS "/%s", value);
    if (secrets[i].password)
        bring_password(c, variable, secrets[i].key, path);
    else
        config_bring(c, secrets[i].key, path, CFG_FROM_ENVIRONMENT, variable);
    return true;
}

/* Of one pass: Bitnami's variables, or the others, which win as they do there. */
static void take_variable(struct config *c, const char *variable, const char *value, bool bitnami)
{
    bool is_bitnami = strncmp(variable, bitnami_prefix, sizeof(bitnami_prefix) - 1) == 0;
    c->env.bitnami_hint |= is_in(of_bitnami, SL_ARRAY_LEN(of_bitnami), variable);
    if (is_bitnami != bitnami || config_env_take_login(c, variable, value))
        return;
    if (is_in(cluster_ids, SL_ARRAY_LEN(cluster_ids), variable)) {
        if (*value)
            config_bring(c, "sluice.cluster.id", value, CFG_FROM_ENVIRONMENT, variable);
        return;
    }
    if (strncmp(variable, prefix, sizeof(prefix) - 1) != 0 || is_of_kubernetes(variable, value))
        return;
    const char *name = variable + (bitnami ? sizeof(bitnami_prefix) : sizeof(prefix)) - 1;
    if (!bitnami && is_in(of_scripts, SL_ARRAY_LEN(of_scripts), name))
        config_note(c, false, "%s is not for this broker; it has no effect", variable);
    else if (bitnami || !take_secret(c, variable, name, value))
        bring_key(c, variable, name, value);
}

void config_load_env(struct config *c, const char *const *env)
{
    c->env.read = true;
    for (int pass = 0; pass < 2; pass++)
        for (size_t i = 0; env[i]; i++) {
            const char *eq = strchr(env[i], '=');
            if (!eq)
                continue;
            char *variable = config_strndup(env[i], (size_t)(eq - env[i]));
            take_variable(c, variable, eq + 1, pass == 0);
            free(variable);
        }
}

int config_load_container(struct config *c, const char *root, const char *const *env, char *err,
                          size_t err_len)
{
    c->env.root = root;
    int rc = config_env_load_mounted(c, err, err_len);
    config_load_env(c, env);
    return rc;
}

bool config_has_env(const struct config *c)
{
    return c->env.read;
}

/* ---- defaults --------------------------------------------------------------------------------------------- */
static bool is_set(const struct config *c, enum cfg_key key)
{
    return c->values[key].from != CFG_FROM_DEFAULT;
}

/* What cannot be taken is left as it was: the key that it comes from is checked, too, and its message is the better one. */
static void derive(struct config *c, enum cfg_key key, const char *text)
{
    char err[256];
    struct cfg_value v;
    if (config_value_parse(&cfg_rows[key].spec, text, &v, err, sizeof(err)))
        return;
    v.from = CFG_FROM_ENVIRONMENT;
    config_value_clear(&c->values[key]);
    c->values[key] = v;
}

/* NAME://host:port,... with 0.0.0.0 for each host. */
static void listen_as_advertised(struct config *c)
{
    const struct cfg_value *v = &c->values[CFG_ADVERTISED_LISTENERS];
    char *text = config_calloc(strlen(v->text) + v->list.count * sizeof(",0.0.0.0") + 1, 1), *out = text;
    for (size_t i = 0; i < v->list.count; i++) {
        const char *item = v->list.items[i], *host = strstr(item, "://"), *port = strrchr(item, ':');
        if (!host || port <= host + 2) {
            free(text);
            return;
        }
        out += sprintf(out, "%s%.*s0.0.0.0%s", i ? "," : "", (int)(host + 3 - item), item, port);
    }
    derive(c, CFG_LISTENERS, text);
    free(text);
}

static void default_listeners(struct config *c)
{
    bool told = is_set(c, CFG_ADVERTISED_LISTENERS) && c->values[CFG_ADVERTISED_LISTENERS].text;
    if (is_set(c, CFG_LISTENERS))
        return;
    if (told) {
        listen_as_advertised(c);
        return;
    }
    derive(c, CFG_LISTENERS, "PLAINTEXT://0.0.0.0:9092");
    if (c->env.keys == 0)
        derive(c, CFG_ADVERTISED_LISTENERS, "PLAINTEXT://localhost:9092");
}

int config_env_defaults(struct config *c, char *err, size_t err_len)
{
    const char *dir;
    if (!c->env.read)
        return 0;
    default_listeners(c);
    if (is_set(c, CFG_LOG_DIRS) || is_set(c, CFG_LOG_DIR))
        return 0;
    int rc = config_env_data_dir(c, &dir, err, err_len);
    if (rc == 0)
        derive(c, CFG_LOG_DIRS, dir);
    return rc;
}
