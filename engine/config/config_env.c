#include "engine/config/config_env.h"

#include "engine/base/text.h"
#include "engine/config/config_env_private.h"
#include "engine/config/declared_topics.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static const char prefix[] = "KAFKA_", bitnami_prefix[] = "KAFKA_CFG_";

#define SECRETS "/etc/kafka/secrets"

static bool starts_with(const char *s, const char *start)
{
    return strncmp(s, start, strlen(start)) == 0;
}

/* What Kubernetes tells each container of every service: of one named kafka-x KAFKA_X_SERVICE_HOST, KAFKA_X_PORT=tcp://...,
 * KAFKA_X_PORT_9092_TCP_ADDR and so on. */
static bool is_of_kubernetes(const char *name, const char *value)
{
    if (text_ends_with(name, "_SERVICE_HOST") || text_ends_with(name, "_SERVICE_PORT") ||
        strstr(name, "_SERVICE_PORT_"))
        return true;
    if (text_ends_with(name, "_PORT") && strstr(value, "://"))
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

static char *key_of(const char *variable)
{
    bool bitnami = starts_with(variable, bitnami_prefix);
    char *key = config_calloc(strlen(variable) + 1, 1);
    spell_key(variable + strlen(bitnami ? bitnami_prefix : prefix), key);
    if (bitnami)
        spell_protocols(key);
    return key;
}

static void bring_key(struct config *c, const char *variable, const char *value)
{
    char *key = key_of(variable);
    if (*key) {
        config_bring(c, key, value, CFG_FROM_ENVIRONMENT, variable);
        if (text_ends_with(key, "sasl.jaas.config"))
            unescape(c->settings[c->setting_count - 1].value);
        c->env.keys++;
    }
    free(key);
}

/* ---- rows of the table ------------------------------------------------------------------------------------ */
/* Without the file the key is not set, and the store says that it needs a password. */
static void bring_secret(struct config *c, const struct env_variable *v, const char *variable,
                         const char *key, const char *name)
{
    char path[1024], err[1200];
    snprintf(path, sizeof(path), SECRETS "/%s", name);
    char *text = v->action == ENV_SECRET_TEXT ? env_read_file(c, path, err, sizeof(err)) : NULL;
    if (text)
        text[strcspn(text, "\r\n")] = '\0';
    if (text || v->action == ENV_SECRET_PATH)
        config_bring(c, key, text ? text : path, CFG_FROM_ENVIRONMENT, variable);
    else
        config_note(c, true, "%s: %s", variable, err);
    free(text);
}

/* An invalid value ranks highest, so that it is reported. */
static size_t strictness(const char *value)
{
    size_t rank = 3;
    char *word = config_strndup(value, strlen(value));
    bool valid = config_word_in("none|requested|required", config_trim_text(word), true, &rank);
    free(word);
    return valid ? rank : 3;
}

/* Versions of Bitnami's image differ in whether the variable or the key wins. */
static void bring_client_auth(struct config *c, const char *variable, const char *key, const char *value)
{
    const struct cfg_setting *other = config_strongest(c, key);
    bool weaker = other && strictness(value) < strictness(other->value);
    if (other && strictness(value) != strictness(other->value))
        config_note(c, true, "%s and %s differ, and the stricter one applies: remove the other", variable,
                    key);
    if (!weaker)
        config_bring(c, key, value, CFG_FROM_ENVIRONMENT, variable);
}

static void bring_zookeeper_protocol(struct config *c, const char *variable, const char *key,
                                     const char *value)
{
    if (config_word_in("SSL|SASL_SSL", value, true, NULL))
        config_bring(c, key, "true", CFG_FROM_ENVIRONMENT, variable);
    if (!config_word_in("PLAINTEXT", value, true, NULL))
        config_note(
            c, true,
            "%s: TLS and SASL are not supported for ZooKeeper; restrict it by the network, or use KRaft",
            variable);
}

static void bring_java_options(struct config *c, const char *variable, const char *key, const char *value)
{
    char *path = config_jaas_file_of(value);
    if (path)
        config_bring(c, key, path, CFG_FROM_ENVIRONMENT, variable);
    if (strstr(value, "-Djdk.tls.") || strstr(value, "-Djava.security.properties"))
        config_note(c, true,
                    "%s: Java's TLS options have no effect; set ssl.enabled.protocols and ssl.cipher.suites",
                    variable);
    else if (!path && !strstr(value, "-Djavax.net.ssl.trustStore=") &&
             !strstr(value, "-Djava.security.krb5.conf="))
        config_note(c, false, "%s is not for this broker; it has no effect",
                    variable); /* engine/auth reads those two */
    free(path);
}

/* The row's key, with the listener's name that the variable has for the *. Bitnami's own variables have that name as it is. */
static char *row_key(const struct env_variable *v, const char *variable)
{
    const char *star = strchr(v->text, '*');
    char *key = config_calloc(strlen(v->text) + strlen(variable) + 1, 1);
    if (!star)
        return memcpy(key, v->text, strlen(v->text));
    size_t lead = (size_t)(star - v->text), n = strlen(variable) - (strlen(v->name) - 1);
    char *name = config_strndup(variable + strcspn(v->name, "*"), n);
    memcpy(key, v->text, lead);
    for (size_t i = 0; i < n && (v->flags & ENV_BITNAMI); i++)
        key[lead + i] = (char)tolower((unsigned char)name[i]);
    if (!(v->flags & ENV_BITNAMI))
        spell_key(name, key + lead);
    memcpy(key + strlen(key), star + 1, strlen(star + 1));
    free(name);
    return key;
}

/* In a compose file's list form and in an environment file, quotes around a value are part of it. No such value has them. */
static char *without_quotes(const char *value)
{
    char *copy = config_strndup(value, strlen(value)), *p = config_trim_text(copy);
    size_t n = strlen(p);
    bool quoted = n >= 2 && (*p == '"' || *p == '\'') && p[n - 1] == *p;
    char *bare = config_strndup(p + quoted, n - (quoted ? 2 : 0));
    free(copy);
    return bare;
}

static void hold(struct config *c, enum env_slot slot, const char *value, const char *bare)
{
    bool secret = slot <= ENV_OLD_CLIENT_PASSWORDS || slot == ENV_TLS_PASSWORD; /* and names of users */
    const char *kept = secret || slot == ENV_TOPICS_SEPARATOR ? value : bare; /* a separator may be a blank */
    free(c->env.held[slot]);
    c->env.held[slot] = config_strndup(kept, strlen(kept));
}

static void take_row(struct config *c, const struct env_variable *v, const char *variable, const char *value)
{
    char *key = v->text ? row_key(v, variable) : NULL, *bare = without_quotes(value);
    c->env.keys += !(v->flags & ENV_NEUTRAL);
    switch (v->action) {
    case ENV_IGNORED:
        config_note(c, false, "%s is not for this broker; %s", variable,
                    v->text ? v->text : "it has no effect");
        break;
    case ENV_WARNED:
        config_note(c, true, "%s has no effect: %s", variable, v->text);
        break;
    case ENV_COMMAND:
        c->env.commands[strcmp(v->text, "node.id") != 0] = v;
        break;
    case ENV_KEY:
        config_bring(c, key, bare, CFG_FROM_ENVIRONMENT, variable);
        break;
    case ENV_SECRET_PATH:
    case ENV_SECRET_TEXT:
        bring_secret(c, v, variable, key, bare);
        break;
    case ENV_CLIENT_AUTH:
        bring_client_auth(c, variable, key, bare);
        break;
    case ENV_ZOOKEEPER:
        bring_zookeeper_protocol(c, variable, key, bare);
        break;
    case ENV_JAVA_OPTIONS:
        bring_java_options(c, variable, key, value);
        break;
    case ENV_HELD:
        hold(c, v->slot, value, bare);
        break;
    }
    free(key);
    free(bare);
}

/* ---- the environment -------------------------------------------------------------------------------------- */
/* What is taken later wins. KAFKA_ wins over KAFKA_CFG_, as in Bitnami's image. */
enum pass { PASS_ROWS, PASS_BITNAMI_KEYS, PASS_KEYS, PASS_CLIENT_AUTH, PASSES };

static const struct env_variable *row_of(const struct config *c, const char *variable)
{
    const struct env_variable *v = env_variable_find(variable);
    return v && (v->flags & ENV_ONLY_BITNAMI) && !c->env.bitnami && !c->env.bitnami_hint ? NULL : v;
}

static enum pass pass_of(const struct env_variable *v, const char *variable)
{
    if (!v)
        return starts_with(variable, bitnami_prefix) ? PASS_BITNAMI_KEYS : PASS_KEYS;
    return v->action == ENV_CLIENT_AUTH ? PASS_CLIENT_AUTH : v->flags & ENV_AS_KEY ? PASS_KEYS : PASS_ROWS;
}

static bool is_known(const char *variable)
{
    if (env_variable_find(variable))
        return true;
    char *key = starts_with(variable, bitnami_prefix) ? key_of(variable) : NULL;
    bool known = key && cfg_key_find(config_skip_mechanism(config_base_key(key))) >= 0;
    free(key);
    return known;
}

/* Bitnami's NAME_FILE has the path of a file with the value of NAME, and wins over NAME. Returns the length of NAME, else 0. */
static size_t file_variable_stem(const char *variable)
{
    if (!text_ends_with(variable, "_FILE") || is_known(variable))
        return 0;
    size_t n = strlen(variable) - strlen("_FILE");
    char *stem = config_strndup(variable, n);
    bool known = is_known(stem);
    free(stem);
    return known ? n : 0;
}

/* Bitnami's image goes on without a file that it cannot read, and so with its default password. */
static char *read_value(struct config *c, const char *variable, const char *path)
{
    char why[1200], refusal[1400];
    char *text = env_read_file(c, path, why, sizeof(why));
    if (text || c->env.refusal)
        return text;
    snprintf(refusal, sizeof(refusal), "%.100s_FILE: %s; mount that file, or remove the variable", variable,
             why);
    c->env.refusal = config_strndup(refusal, strlen(refusal));
    return NULL;
}

static void take_variable(struct config *c, char *variable, const char *value, enum pass pass, bool files)
{
    size_t stem = file_variable_stem(variable);
    if ((stem > 0) != files || (files && !*value))
        return;
    if (files)
        variable[stem] = '\0';
    const struct env_variable *v = row_of(c, variable);
    if (pass_of(v, variable) != pass || is_of_kubernetes(variable, value))
        return;
    char *read = files ? read_value(c, variable, value) : NULL;
    value = files ? read : value;
    if (value && v && *value)
        take_row(c, v, variable, value);
    else if (value && !v && starts_with(variable, prefix))
        bring_key(c, variable, value);
    free(read);
}

static char *name_of(const char *entry)
{
    return config_strndup(entry, strcspn(entry, "="));
}

static void recognize_bitnami(struct config *c, const char *const *env)
{
    for (size_t i = 0; env[i]; i++) {
        char *variable = name_of(env[i]);
        const struct env_variable *v = env_variable_find(variable);
        c->env.bitnami |= starts_with(variable, bitnami_prefix) && variable[strlen(bitnami_prefix)];
        c->env.bitnami_hint |= v && (v->flags & ENV_BITNAMI);
        free(variable);
    }
}

static void take_pass(struct config *c, const char *const *env, enum pass pass)
{
    for (int files = 0; files < 2; files++)
        for (size_t i = 0; env[i]; i++) {
            size_t n =
                strlen(env[i]); /* an environment file with Windows' line ends leaves a CR on each value */
            char *variable = config_strndup(env[i], n - (n && env[i][n - 1] == '\r')),
                 *eq = strchr(variable, '=');
            if (eq) {
                *eq = '\0';
                take_variable(c, variable, eq + 1, pass, files);
            }
            free(variable);
        }
}

static void declare_topics(struct config *c)
{
    size_t n = 0;
    c->env.topics =
        declared_topics_read(c->env.held[ENV_TOPICS], c->env.held[ENV_TOPICS_SEPARATOR], &c->env.arena);
    for (const struct declared_topic *t = c->env.topics; t; t = t->next)
        n += !t->problem;
    if (c->env.topics)
        config_note(c, false,
                    "topics in " DECLARED_TOPICS_VARIABLE ": %zu; the image's start script creates them with "
                    "`sluice topic create --from-env`",
                    n);
}

/* The rows come before the mounted files, since one of them says where those are. */
static int load(struct config *c, const char *const *env, char *err, size_t err_len)
{
    c->env.read = true;
    recognize_bitnami(c, env);
    take_pass(c, env, PASS_ROWS);
    declare_topics(c);
    int rc = c->env.root ? config_env_load_mounted(c, err, err_len) : 0;
    for (enum pass pass = PASS_ROWS + 1; pass < PASSES; pass++)
        take_pass(c, env, pass);
    return rc;
}

void config_load_env(struct config *c, const char *const *env)
{
    (void)load(c, env, NULL, 0);
}

int config_load_container(struct config *c, const char *root, const char *const *env, char *err,
                          size_t err_len)
{
    c->env.root = root;
    return load(c, env, err, err_len);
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
void env_derive(struct config *c, enum cfg_key key, const char *text)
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
    env_derive(c, CFG_LISTENERS, text);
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
    env_derive(c, CFG_LISTENERS, "PLAINTEXT://0.0.0.0:9092");
    if (c->env.keys == 0)
        env_derive(c, CFG_ADVERTISED_LISTENERS, "PLAINTEXT://localhost:9092");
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
        env_derive(c, CFG_LOG_DIRS, dir);
    return rc;
}
