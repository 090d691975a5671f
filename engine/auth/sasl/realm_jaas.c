// This file finds the JAAS options of a listener or a client; see realm.h.
#include "engine/auth/sasl/realm.h"

#include "engine/auth/sasl/credentials.h"
#include "engine/config/config_providers.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

static void lower(char *p, size_t n)
{
    for (size_t i = 0; i < n; i++)
        p[i] = (char)tolower((unsigned char)p[i]);
}

void sasl_jaas_key(const char *listener, enum sasl_mechanism m, char out[SASL_JAAS_KEY_MAX])
{
    snprintf(out, SASL_JAAS_KEY_MAX, "listener.name.%s.%s.sasl.jaas.config", listener, sasl_name(m));
    lower(out, strlen(out));
}

// The modules of PLAIN and SCRAM both hand over a name and a password, and upstream takes either for the other.
static bool will_do(const struct jaas_module *module, enum sasl_mechanism m)
{
    if (m == SASL_OAUTHBEARER || m == SASL_GSSAPI)
        return !strcmp(module->name, sasl_module(m));
    return !strcmp(module->name, sasl_module(SASL_PLAIN)) ||
           !strcmp(module->name, sasl_module(SASL_SCRAM_256));
}

int sasl_text_options(const char *key, const char *text, enum sasl_mechanism m, struct arena *a,
                      const struct jaas_option **out, char *err, size_t cap)
{
    const struct jaas_module *module;
    char why[200];
    if (jaas_parse(text, a, &module, why, sizeof(why)))
        return sasl_refuse(err, cap, "%s: %s; the form is %s required key=\"value\" ...;", key, why,
                           sasl_module(m));
    if (module->next)
        return sasl_refuse(err, cap, "%s: must have one login module, and ; only at its end", key);
    if (!will_do(module, m))
        return sasl_refuse(err, cap, "%s: the login module of %s is %s; other Java classes are not supported",
                           key, sasl_name(m), sasl_module(m));
    *out = module->options;
    return 0;
}

// Java fills ${name} in from its system properties. Left as it is, it would be a password that anybody can read in a repository.
static bool has_property(const struct jaas_option *o)
{
    for (; o; o = o->next)
        if (strstr(o->value, "${") && strchr(strstr(o->value, "${"), '}'))
            return true;
    return false;
}

int sasl_file_options(const char *path, const char *const sections[2], enum sasl_mechanism m, struct arena *a,
                      const struct jaas_option **out, char *err, size_t cap)
{
    const struct jaas_module *module = NULL;
    char why[512];
    char *text = config_read_text(path, why, sizeof(why));
    int rc = 0;
    if (!text)
        return sasl_refuse(err, cap, "the JAAS file %s", why);
    for (int i = 0; i < 2 && !module && !rc; i++)
        rc = jaas_parse_file(text, sections[i], a, &module, why, sizeof(why));
    free(text);
    if (rc)
        return sasl_refuse(err, cap, "%s: %s", path, why);
    while (module && strcmp(module->name, sasl_module(m)) != 0)
        module = module->next;
    *out = module ? module->options : NULL;
    if (has_property(*out))
        return sasl_refuse(
            err, cap,
            "%s: ${...} refers to a Java system property, which is not supported: write the value itself",
            path);
    return 0;
}

int sasl_check_resolved(const char *key, const char *text, char *err, size_t cap)
{
    if (!config_find_placeholder(text))
        return 0;
    return sasl_refuse(
        err, cap,
        "%s has an unresolved placeholder, whose text would be the password: name its provider in "
        "config.providers, as in config.providers=env,file and ${env:NAME}. A password that really "
        "has ${...} in it can come from such a provider",
        key);
}

static bool has_user(const char *users, const char *name)
{
    const struct jaas_option *options = NULL;
    struct arena a;
    char why[200];
    arena_init(&a, 0);
    bool parsed = users && !jaas_parse_options(users, &a, &options, why, sizeof(why));
    const char *password = parsed ? jaas_find(options, "", name) : NULL;
    bool found = password && *password;
    arena_free(&a);
    return found;
}

bool sasl_is_in_users(const struct config *cfg, const char *name)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    bool found = has_user(cfg_str(cfg, CFG_SLUICE_USERS), name);
    for (size_t i = 0; i < n && !found; i++)
        found = has_user(cfg_listener_str(cfg, l[i].name, CFG_SLUICE_USERS), name);
    return found;
}

bool sasl_deletion_revives(const struct config *cfg, const struct credentials *c, const char *name,
                           int mechanism)
{
    enum sasl_mechanism other = mechanism == SASL_SCRAM_256 ? SASL_SCRAM_512 : SASL_SCRAM_256;
    return sasl_is_scram(mechanism) && credentials_has(c, name) && !credentials_user(c, name, other) &&
           sasl_is_in_users(cfg, name);
}

int sasl_listener_options(const struct config *cfg, const char *listener, enum sasl_mechanism m,
                          struct arena *a, const struct jaas_option **out, char *err, size_t cap)
{
    const char *text = cfg_mechanism_str(cfg, listener, sasl_name(m), CFG_SASL_JAAS_CONFIG),
               *path = cfg_str(cfg, CFG_SLUICE_JAAS_FILE);
    char name[SASL_JAAS_KEY_MAX];
    *out = NULL;
    sasl_jaas_key(listener, m, name);
    if (text)
        return sasl_check_resolved(name, text, err, cap) ? -EINVAL
                                                         : sasl_text_options(name, text, m, a, out, err, cap);
    snprintf(name, sizeof(name), "%s.KafkaServer", listener);
    lower(name, strlen(listener));
    return *path ? sasl_file_options(path, (const char *[]){name, "KafkaServer"}, m, a, out, err, cap) : 0;
}
