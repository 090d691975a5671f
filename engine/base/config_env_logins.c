/* Logins as the images' variables set them up, beyond keys: the JAAS file that KAFKA_OPTS names, and the users of Bitnami's image.
 * Its default users and passwords, which everybody knows, are not taken over. */
#include "engine/base/config_private.h"

#include "engine/base/config_env.h"
#include "engine/base/config_providers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *const variables[CFG_ENV_LOGINS] = {
    "KAFKA_CLIENT_USERS",          "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_USER",
    "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_USER",  "KAFKA_CONTROLLER_PASSWORD"};
enum { CLIENTS = 0, BROKERS = 2, CONTROLLERS = 4 }; /* names; their passwords follow */

char *config_java_option(const char *options, const char *name)
{
    char lead[128];
    const char *last = NULL;
    size_t n = (size_t)snprintf(lead, sizeof(lead), "-D%s=", name);
    for (const char *p = options; p && (p = strstr(p, lead)); p += n)
        last = p + n;
    if (!last)
        return NULL;
    char quote[] = {*last, 0};
    if (*last == '"' || *last == '\'')
        return config_strndup(last + 1, strcspn(last + 1, quote));
    return config_strndup(last, strcspn(last, " \t\r\n"));
}

char *config_jaas_file_of(const char *options)
{
    static const char option[] = "-Djava.security.auth.login.config=";
    const char *p = options ? strstr(options, option) : NULL;
    if (!p)
        return NULL;
    p += strlen(option);
    p += strspn(p, "=\"'");
    if (strncmp(p, "file:", strlen("file:")) == 0)
        p += strlen("file:");
    return config_strndup(p, strcspn(p, " \t\r\n\"'"));
}

bool config_env_take_login(struct config *c, const char *variable, const char *value)
{
    char *path = strcmp(variable, "KAFKA_OPTS") == 0 ? config_jaas_file_of(value) : NULL;
    if (path) {
        config_bring(c, "sluice.jaas.file", path, CFG_FROM_ENVIRONMENT, variable);
        free(path);
        return true;
    }
    if (strcmp(variable, "KAFKA_OPTS") == 0 && strstr(value, "-Djavax.net.ssl.trustStore="))
        return true; /* engine/auth/sasl/web.h reads it */
    for (size_t i = 0; i < CFG_ENV_LOGINS; i++)
        if (strcmp(variable, variables[i]) == 0) {
            free(c->env.logins[i]);
            c->env.logins[i] = *value ? config_strndup(value, strlen(value)) : NULL;
            return true;
        }
    return false;
}

static void put_quoted(struct sbuf *out, const char *before, const char *p, size_t n)
{
    sbuf_printf(out, "%s\"", before);
    config_jaas_escape(out, p, n);
    sbuf_putc(out, '"');
}

/* As sluice.users has them. */
static int put_users(const struct config *c, int which, struct sbuf *out, char *err, size_t err_len)
{
    const char *name = c->env.logins[which], *password = c->env.logins[which + 1],
               *between = which == CLIENTS ? ",; " : "";
    if (password && config_find_placeholder(password))
        return config_fail(err, err_len,
                           "%s has an unresolved placeholder: set the password itself. One that really has "
                           "${...} in it can come from a config provider, through sluice.users",
                           variables[which + 1]);
    for (name = name ? name : "", password = password ? password : ""; *name && *password;) {
        size_t name_n = strcspn(name, between), password_n = strcspn(password, between);
        put_quoted(out, " ", name, name_n);
        put_quoted(out, "=", password, password_n);
        name += name_n + strspn(name + name_n, between);
        password += password_n + strspn(password + password_n, between);
    }
    if (*name || *password)
        return config_fail(err, err_len,
                           "%s and %s: must have a password for each name, and a name for each password",
                           variables[which], variables[which + 1]);
    return 0;
}

/* As whom this node logs in at the same listener of others. */
static void set_identity(struct config *c, const char *listener, int which)
{
    static const char *const mechanisms[] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"};
    const char *name = c->env.logins[which], *password = c->env.logins[which + 1];
    struct sbuf text = {0};
    if (!name || !password || *c->values[CFG_SLUICE_JAAS_FILE].text)
        return;
    put_quoted(&text, "org.apache.kafka.common.security.plain.PlainLoginModule required username=", name,
               strlen(name));
    put_quoted(&text, " password=", password, strlen(password));
    sbuf_putc(&text, ';');
    for (size_t i = 0; i < SL_ARRAY_LEN(mechanisms); i++)
        if (strstr(config_listener_text(c, listener, CFG_SASL_ENABLED_MECHANISMS), mechanisms[i]))
            config_scope(c, listener, mechanisms[i], CFG_SASL_JAAS_CONFIG, sbuf_cstr(&text));
    sbuf_free(&text);
}

/* What was set by keys stands before this among the scoped values, and so wins. */
static int set_listener(struct config *c, const char *listener, bool controller, char *err, size_t err_len)
{
    struct sbuf users = {0};
    int rc = put_users(c, controller ? CONTROLLERS : BROKERS, &users, err, err_len);
    if (rc == 0 && !controller)
        rc = put_users(c, CLIENTS, &users, err, err_len);
    if (rc == 0 && users.len) {
        if (c->values[CFG_SASL_ENABLED_MECHANISMS].from == CFG_FROM_DEFAULT)
            config_scope(c, listener, "", CFG_SASL_ENABLED_MECHANISMS, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
        if (c->values[CFG_SLUICE_USERS].text)
            sbuf_printf(&users, " %s", c->values[CFG_SLUICE_USERS].text);
        config_scope(c, listener, "", CFG_SLUICE_USERS, sbuf_cstr(&users));
        set_identity(c, listener, controller ? CONTROLLERS : BROKERS);
    }
    sbuf_free(&users);
    return rc;
}

/* An operator who sets up users believes that clients have to authenticate. */
static void warn_of_unused_users(struct config *c)
{
    const char *users = c->values[CFG_SLUICE_USERS].text;
    const char *given = c->env.logins[CLIENTS] ? variables[CLIENTS] : users && *users ? "sluice.users" : NULL;
    bool serves_clients = false;
    for (size_t i = 0; i < c->listener_count; i++) {
        if (!c->listeners[i].controller && cfg_protocol_sasl(c->listeners[i].protocol))
            return;
        serves_clients |= !c->listeners[i].controller;
    }
    if (given && serves_clients)
        config_note(c, true,
                    "%s is set, but no client listener uses SASL, so clients connect without a password: map "
                    "a listener to "
                    "SASL_PLAINTEXT or SASL_SSL in listener.security.protocol.map",
                    given);
}

int config_env_logins(struct config *c, char *err, size_t err_len)
{
    int rc = 0;
    bool own = false; /* a broker alone has no controller listener, and logs in at the controllers' */
    for (size_t i = 0; i < c->listener_count && rc == 0; i++) {
        const struct cfg_listener *l = &c->listeners[i];
        own |= strcmp(l->name, c->controller.name) == 0;
        if (cfg_protocol_sasl(l->protocol))
            rc = set_listener(c, l->name, l->controller, err, err_len);
    }
    warn_of_unused_users(c);
    if (rc == 0 && !own && cfg_protocol_sasl(c->controller.protocol))
        rc = set_listener(c, c->controller.name, true, err, err_len);
    return rc;
}
