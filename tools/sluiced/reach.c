// See reach.h.
#include "tools/sluiced/reach.h"

#include "engine/auth/sasl/jaas.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

static const struct tls_borrower *borrowers;

static bool has_tls(const struct cfg_listener *l)
{
    return l->protocol == CFG_SSL || l->protocol == CFG_SASL_SSL;
}

static const struct cfg_listener *named(const struct cfg_listener *all, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(all[i].name, name))
            return &all[i];
    return NULL;
}

const char *reach_own_host(const char *host)
{
    return !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, "::") ? "localhost" : host;
}

// With TLS by the name that the certificate is for. Otherwise where it listens: the advertised port may be one that is mapped outside
// of a container.
static void set_address(const struct config *cfg, const struct cfg_listener *l, struct reach *out)
{
    size_t n;
    const struct cfg_listener *all = cfg_advertised(cfg, &n),
                              *advertised = has_tls(l) ? named(all, n, l->name) : NULL;
    out->address = (struct client_address){.id = (int32_t)cfg_int(cfg, CFG_NODE_ID),
                                           .port = advertised ? advertised->port : l->port};
    (void)snprintf(out->address.host, sizeof(out->address.host), "%s",
                   advertised ? advertised->host : reach_own_host(l->host));
    (void)snprintf(out->text, sizeof(out->text), "[%s]:%u", out->address.host, out->address.port);
    out->brokers = out->text;
    out->home = has_tls(l) ? NULL : &out->address;
}

void reach_trust_as(const struct config *cfg, const char *listener, const char *prefix,
                    struct link_security *to)
{
    char own[128];
    for (enum cfg_key key = 0; key < CFG_KEY_COUNT; key++) {
        const char *name = cfg_key_name(key);
        bool trust =
            strstr(name, "ssl.truststore.") == name || !strcmp(name, "ssl.endpoint.identification.algorithm");
        (void)snprintf(own, sizeof(own), "%s%s", prefix, name);
        if (trust && cfg_listener_str(cfg, listener, key))
            link_security_set(to, own, cfg_listener_str(cfg, listener, key));
    }
}

bool reach_load_file(const struct config *cfg, enum cfg_key file_key, struct link_security *to, char *err,
                     size_t cap)
{
    const char *file = cfg_str(cfg, file_key);
    return !file || !*file || !link_security_load(to, file, err, cap);
}

static void borrow(const struct cfg_listener *l, bool with_key, struct reach *out)
{
    link_security_borrow_tls(out->security);
    out->borrower = (struct tls_borrower){borrowers, l->name, out->security, with_key};
    borrowers = &out->borrower;
}

const struct tls_borrower *reach_borrowers(void)
{
    return borrowers;
}

static bool names_stores(const struct link_security *s)
{
    for (const struct jaas_option *o = link_security_settings(s); o; o = o->next)
        if (strstr(o->key, "ssl.") == o->key && strcmp(o->key, "ssl.endpoint.identification.algorithm") != 0)
            return true;
    return false;
}

bool reach_authenticates_clients(const struct config *cfg)
{
    size_t n;
    const struct cfg_listener *all = cfg_listeners(cfg, &n);
    for (const struct cfg_listener *l = all; l < all + n; l++) {
        const char *certificates =
            l->protocol == CFG_SSL ? cfg_listener_str(cfg, l->name, CFG_SSL_CLIENT_AUTH) : NULL;
        if (!l->controller &&
            (cfg_protocol_sasl(l->protocol) || (certificates && strcasecmp(certificates, "none") != 0)))
            return true;
    }
    return false;
}

static const struct cfg_listener *choose_listener(const struct config *cfg)
{
    static const enum cfg_protocol liked[] = {CFG_SASL_PLAINTEXT, CFG_SASL_SSL, CFG_PLAINTEXT, CFG_SSL};
    size_t n;
    const struct cfg_listener *all = cfg_listeners(cfg, &n);
    for (size_t i = 0; i < SL_ARRAY_LEN(liked); i++) {
        for (const struct cfg_listener *l = all; l < all + n; l++) {
            const char *mechanisms = cfg_listener_str(cfg, l->name, CFG_SASL_ENABLED_MECHANISMS);
            bool passwords = mechanisms && (strstr(mechanisms, "PLAIN") || strstr(mechanisms, "SCRAM"));
            if (l->protocol == liked[i] && !l->controller && l->port &&
                (passwords || !cfg_protocol_sasl(l->protocol)))
                return l;
        }
    }
    return NULL;
}

bool reach_for_users(const struct config *cfg, enum cfg_key file_key, struct reach *out, char *err,
                     size_t cap)
{
    static const char *const protocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    const struct cfg_listener *l = choose_listener(cfg);
    *out = (struct reach){.security = link_security_new()};
    if (!reach_load_file(cfg, file_key, out->security, err, cap))
        return false;
    out->brokers = link_security_get(out->security, "bootstrap.servers");
    if (out->brokers)
        return true;
    if (!l)
        return !sl_fail(err, cap, -1, "no listener suits it: give it bootstrap.servers in %s",
                        cfg_key_name(file_key));
    set_address(cfg, l, out);
    out->mechanisms = cfg_listener_str(cfg, l->name, CFG_SASL_ENABLED_MECHANISMS);
    link_security_set(out->security, "security.protocol", protocols[l->protocol]);
    if (has_tls(l) && !names_stores(out->security)) // so far it has only the file's settings
        borrow(l, false, out);
    if (has_tls(l))
        reach_trust_as(cfg, l->name, "", out->security);
    return reach_load_file(cfg, file_key, out->security, err, cap);
}

bool reach_as_broker(const struct config *cfg, struct reach *out, char *err, size_t cap)
{
    size_t n;
    const struct cfg_listener *all = cfg_listeners(cfg, &n), *between = cfg_inter_broker(cfg);
    // A standalone broker need not have such a listener.
    const struct cfg_listener *l = between ? named(all, n, between->name) : choose_listener(cfg);
    *out = (struct reach){0};
    if (!l || !l->port)
        return !sl_fail(err, cap, -1, "this node has no listener for brokers");
    set_address(cfg, l, out);
    if (link_security_of_node(cfg, l, &out->security, err, cap))
        return false;
    if (has_tls(l))
        borrow(l, true, out);
    return true;
}
