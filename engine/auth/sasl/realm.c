#include "engine/auth/sasl/realm.h"

#include "engine/auth/principal.h"
#include "engine/auth/sasl/fields_private.h"
#include "engine/auth/sasl/kerberos.h"
#include "engine/config/config_providers.h"
#include "engine/base/log.h"

#include <errno.h>
#include <stdlib.h>
#include <strings.h>

#define UPSTREAM "org.apache.kafka.common.security."
enum { KAFKAJS_AHEAD_MS = 15000, FRAME_MIN = 1024 };

// One listener, while it is read.
struct reading {
    const struct config *cfg;
    struct sasl_realm *realm;
    const char *of_quorum; // the mechanism by which controllers log in here; "": they do not
    enum sasl_mechanism mechanism;
    char why[700];
};
#define REFUSE(x, ...) sasl_refuse((x)->why, sizeof((x)->why), __VA_ARGS__)

// Of the mechanism, else of the listener, else of the broker. NULL: empty, too.
static const char *value(const struct reading *x, enum cfg_key key)
{
    const char *v = cfg_mechanism_str(x->cfg, x->realm->listener, sasl_name(x->mechanism), key);
    v = v ? v : cfg_listener_str(x->cfg, x->realm->listener, key);
    return v && *v ? v : NULL;
}

static int64_t number(const struct reading *x, enum cfg_key key)
{
    const char *v = value(x, key);
    return v ? strtoll(v, NULL, 10) : 0;
}

// A class of somebody's own decides who comes in. To go on without it would let others in.
static int check_classes(struct reading *x)
{
    static const enum cfg_key keys[] = {CFG_SASL_SERVER_CALLBACK_HANDLER_CLASS,
                                        CFG_SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS,
                                        CFG_PRINCIPAL_BUILDER_CLASS};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++) {
        const char *name = value(x, keys[i]);
        if (name && strncmp(name, UPSTREAM, strlen(UPSTREAM)) != 0)
            return REFUSE(x,
                          "%s=%s: Java classes are not supported; without this key users come from JAAS "
                          "configurations, SCRAM credentials or an OAuth provider",
                          cfg_key_name(keys[i]), name);
    }
    return 0;
}

static int read_plain(struct reading *x, const struct jaas_option *options)
{
    char key[SASL_JAAS_KEY_MAX];
    bool any = x->realm->users;
    x->realm->plain = options;
    for (const struct jaas_option *o = options; o; o = o->next)
        any |= !strncmp(o->key, "user_", strlen("user_"));
    if (any)
        return 0;
    sasl_jaas_key(x->realm->listener, SASL_PLAIN, key);
    REFUSE(x, "PLAIN has no users: set %s=%s required user_NAME=\"PASSWORD\";%s", key,
           sasl_module(SASL_PLAIN),
           cfg_listener_str(x->cfg, x->realm->listener, CFG_SASL_JAAS_CONFIG)
               ? " (a sasl.jaas.config without listener and mechanism does not count)"
               : "");
    if (x->realm->offered_n == 1)
        return -EINVAL;
    sl_log(SL_WARN, "login", "listener %s: %s", x->realm->listener, x->why);
    return 0;
}

// Whether the settings ask for the unsigned tokens that Kafka has for development, as opposed to lacking the provider's keys by mistake.
static bool asks_for_unsigned(const struct reading *x, const struct jaas_option *options)
{
    const char *handler = value(x, CFG_SASL_SERVER_CALLBACK_HANDLER_CLASS);
    bool asks = handler && strstr(handler, ".unsecured.");
    for (const struct jaas_option *o = options; o; o = o->next)
        asks |= !strncmp(o->key, "unsecured", strlen("unsecured"));
    return asks;
}

// Without keys the mechanism is not offered. The broker starts all the same if clients have another way in, and nodes do not need it.
static int read_without_keys(struct reading *x, const struct jaas_option *options)
{
    size_t n, for_clients = 0;
    const struct cfg_listener *l = cfg_listeners(x->cfg, &n);
    const char *name = sasl_name(SASL_OAUTHBEARER),
               *of_brokers = cfg_str(x->cfg, CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL);
    for (size_t i = 0; i < n; i++)
        for_clients += !l[i].controller;
    REFUSE(x, "OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url, the provider's keys: "
              "unsigned tokens, which anybody can make, are not accepted");
    bool other_way = x->realm->offered_n > 1 || (for_clients > 1 && asks_for_unsigned(x, options));
    if (!other_way || !strcmp(name, x->of_quorum) || (of_brokers && !strcmp(name, of_brokers)))
        return -EINVAL;
    sl_log(SL_WARN, "login", "listener %s: %s, so the mechanism is not offered", x->realm->listener, x->why);
    return 0;
}

static bool value_is(const struct reading *x, enum cfg_key key, const char *word)
{
    const char *v = value(x, key);
    return v && !strcasecmp(v, word);
}

// As in Kafka, an expected audience is checked even if unverified ones are allowed.
static int read_audience(struct reading *x)
{
    struct jwt_rules *rules = &x->realm->rules;
    bool any = !rules->audiences && value_is(x, CFG_SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE, "true");
    rules->audience_optional = any || value_is(x, CFG_SLUICE_OAUTHBEARER_REQUIRE_AUDIENCE, "false");
    if (any) {
        sl_log(SL_WARN, "login",
               "listener %s: sasl.oauthbearer.allow.unverified.audience is true: the provider's tokens for "
               "every other application are accepted",
               x->realm->listener);
        return 0;
    }
    if (rules->audience_optional && !rules->issuer)
        return REFUSE(x, "sluice.oauthbearer.require.audience=false needs sasl.oauthbearer.expected.issuer: "
                         "otherwise nothing ties a token to this cluster");
    if (rules->audiences)
        return 0;
    if (!rules->audience_optional)
        return REFUSE(x, "OAUTHBEARER needs sasl.oauthbearer.expected.audience: without it the provider's "
                         "tokens for every other application would be accepted. For tokens without an "
                         "audience, set sluice.oauthbearer.require.audience=false");
    sl_log(SL_WARN, "login",
           "listener %s: sasl.oauthbearer.expected.audience is not set: only tokens without an audience are "
           "accepted, and Kafka 4.4 does not start with these settings",
           x->realm->listener);
    rules->audiences = "";
    return 0;
}

// As in Kafka, an expected issuer is checked even if unverified ones are allowed.
static int check_issuer(struct reading *x)
{
    if (x->realm->rules.issuer)
        return 0;
    if (!value_is(x, CFG_SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER, "true"))
        return REFUSE(x, "OAUTHBEARER needs sasl.oauthbearer.expected.issuer: without it all who share the "
                         "provider's keys could issue tokens. To accept any issuer, set "
                         "sasl.oauthbearer.allow.unverified.issuer=true");
    sl_log(SL_WARN, "login",
           "listener %s: sasl.oauthbearer.allow.unverified.issuer is true: all who share the provider's keys "
           "can issue tokens",
           x->realm->listener);
    return 0;
}

static int read_oauth(struct reading *x, const struct jaas_option *options)
{
    struct sasl_realm *r = x->realm;
    struct issuer_config issuer = {.endpoint = {.url = value(x, CFG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL),
                                                .tls = options,
                                                .connect_ms = number(x, CFG_SASL_LOGIN_CONNECT_TIMEOUT_MS),
                                                .read_ms = number(x, CFG_SASL_LOGIN_READ_TIMEOUT_MS)},
                                   .refresh_ms = number(x, CFG_SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS),
                                   .retry_ms = number(x, CFG_SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS),
                                   .retry_max_ms =
                                       number(x, CFG_SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS)};
    r->rules = (struct jwt_rules){.audiences = value(x, CFG_SASL_OAUTHBEARER_EXPECTED_AUDIENCE),
                                  .issuer = value(x, CFG_SASL_OAUTHBEARER_EXPECTED_ISSUER),
                                  .subject = value(x, CFG_SASL_OAUTHBEARER_SUB_CLAIM_NAME),
                                  .skew_ms = 1000 * number(x, CFG_SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS)};
    if (!issuer.endpoint.url)
        return read_without_keys(x, options);
    int rc = read_audience(x);
    rc = rc ? rc : check_issuer(x);
    if (rc)
        return rc;
    if (!r->rules.subject)
        return REFUSE(x, "sasl.oauthbearer.sub.claim.name: must name a claim");
    if (!strncmp(issuer.endpoint.url, "http:", strlen("http:")))
        sl_log(SL_WARN, "login",
               "listener %s: sasl.oauthbearer.jwks.endpoint.url has no TLS: anybody who can impersonate the "
               "provider can authenticate",
               r->listener);
    r->issuer = issuer_start(&issuer, x->why, sizeof(x->why));
    return r->issuer ? 0 : -EINVAL;
}

static int read_kerberos(struct reading *x, const struct jaas_option *options)
{
    struct sasl_realm *r = x->realm;
    const struct kerberos_config cfg = {.accepts = true,
                                        .principal = jaas_find(options, "", "principal"),
                                        .keytab = jaas_find(options, "", "keyTab")};
    const char *rules = value(x, CFG_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES);
    char key[SASL_JAAS_KEY_MAX];
    sasl_jaas_key(r->listener, SASL_GSSAPI, key);
    if (!cfg.principal || !*cfg.principal)
        return REFUSE(
            x,
            "GSSAPI (Kerberos), the default of sasl.enabled.mechanisms, needs %s=%s required useKeyTab=true "
            "storeKey=true keyTab=\"FILE\" principal=\"kafka/HOST@REALM\"; or set that key to other "
            "mechanisms: " SASL_SERVED,
            key, sasl_module(SASL_GSSAPI));
    r->kerberos_rules = kerberos_rules_parse(rules ? rules : "DEFAULT", x->why, sizeof(x->why));
    r->kerberos = r->kerberos_rules ? kerberos_start(&cfg, x->why, sizeof(x->why)) : NULL;
    return r->kerberos ? 0 : -EINVAL;
}

// Controllers log in at each other before they can read the metadata log. So whom this one logs in as there, it lets in here.
static void add_own_user(struct sasl_realm *r, const struct jaas_option *options)
{
    struct jaas_option own = {r->users, jaas_find(options, "", "username"),
                              jaas_find(options, "", "password")};
    if (!own.key || !own.value || jaas_find(r->users, "", own.key))
        return;
    struct jaas_option *kept = arena_alloc(&r->arena, sizeof(own));
    SL_ASSERT(kept);
    *kept = own;
    r->users = kept;
}

static int read_mechanism(struct reading *x, enum sasl_mechanism m)
{
    struct sasl_realm *r = x->realm;
    const struct jaas_option *options = NULL;
    x->mechanism = m;
    r->session_ms[m] = number(x, CFG_CONNECTIONS_MAX_REAUTH_MS);
    if (r->session_ms[m] > 0 && r->session_ms[m] < KAFKAJS_AHEAD_MS)
        SL_LOG_EVERY(1000, SL_WARN, "login",
                     "listener %s: connections.max.reauth.ms is below 15000: kafkajs, which re-authenticates "
                     "10 s before the session expires, does so too often and is refused",
                     r->listener);
    int rc = check_classes(x);
    if (!rc)
        rc = sasl_listener_options(x->cfg, r->listener, m, &r->arena, &options, x->why, sizeof(x->why));
    if (sasl_is_scram((int)m) && !strcmp(sasl_name(m), x->of_quorum))
        add_own_user(r, options);
    if (rc || sasl_is_scram((int)m))
        return rc;
    if (m == SASL_GSSAPI)
        return read_kerberos(x, options);
    return m == SASL_PLAIN ? read_plain(x, options) : read_oauth(x, options);
}

static int read_offered(struct reading *x)
{
    struct sasl_realm *r = x->realm;
    const char *list = cfg_listener_str(x->cfg, r->listener, CFG_SASL_ENABLED_MECHANISMS);
    for (struct span rest = {list ? list : "", list ? strlen(list) : 0}; rest.p;) {
        struct span name = span_field(&rest, ',');
        int m = sasl_find(name.p, name.n);
        if (m < 0)
            return REFUSE(
                x, "sasl.enabled.mechanisms has '%.*s': the supported ones are " SASL_SERVED ", in capitals",
                (int)name.n, name.p);
        if (!sasl_realm_offers(r, m))
            r->offered[r->offered_n++] = (enum sasl_mechanism)m;
    }
    return 0;
}

// What a provider gave may have ${...} inside by chance. At its start that is rather a template that nothing filled in.
static bool is_unresolved(const struct reading *x, enum cfg_key key, const char *secret)
{
    const char *written = config_listener_source(x->cfg, x->realm->listener, key);
    for (const char *p = secret; (p = config_find_placeholder(p)); p++)
        if (p == secret || !written || memmem(written, strlen(written), p, strcspn(p, "}") + 1))
            return true;
    return false;
}

static int read_realm(struct reading *x)
{
    struct sasl_realm *r = x->realm;
    const char *users = cfg_listener_str(x->cfg, r->listener, CFG_SLUICE_USERS);
    char why[200];
    r->token_secret = value(x, CFG_DELEGATION_TOKEN_SECRET_KEY);
    r->frame_max = (uint32_t)SL_MAX(number(x, CFG_SASL_SERVER_MAX_RECEIVE_SIZE), (int64_t)FRAME_MIN);
    if (r->token_secret && is_unresolved(x, CFG_DELEGATION_TOKEN_SECRET_KEY, r->token_secret))
        return REFUSE(
            x, "delegation.token.secret.key has an unresolved placeholder, with which anybody could forge "
               "tokens: name its provider in config.providers, or set the secret itself");
    if (users && sasl_check_resolved("sluice.users", users, x->why, sizeof(x->why)))
        return -EINVAL;
    if (users && jaas_parse_options(users, &r->arena, &r->users, why, sizeof(why)))
        return REFUSE(x, "sluice.users: %s", why);
    int rc = read_offered(x);
    for (uint32_t i = 0; i < r->offered_n && !rc; i++)
        rc = read_mechanism(x, r->offered[i]);
    for (enum sasl_mechanism m = SASL_PLAIN; m < SASL_MECHANISMS && !rc; m++)
        if (!sasl_realm_offers(r, (int)m) &&
            cfg_mechanism_str(x->cfg, r->listener, sasl_name(m), CFG_SASL_JAAS_CONFIG))
            sl_log(SL_WARN, "login",
                   "listener %s has a JAAS configuration for %s, which is not in sasl.enabled.mechanisms",
                   r->listener, sasl_name(m));
    uint32_t kept = 0;
    for (uint32_t i = 0; i < r->offered_n; i++)
        if (r->offered[i] != SASL_OAUTHBEARER || r->issuer)
            r->offered[kept++] = r->offered[i];
    r->offered_n = kept;
    return rc;
}

// A name is one principal by whichever door it comes, and at some providers people choose theirs.
static void warn_of_super_users(const struct config *cfg, const struct sasl_realm *all)
{
    const char *names = cfg_str(cfg, CFG_SUPER_USERS);
    for (const struct sasl_realm *r = all; r && names && *names; r = r->next)
        if (r->issuer)
            sl_log(SL_WARN, "login",
                   "listener %s: a token whose claim %s has a name of super.users makes its bearer that "
                   "super user: the provider must give those names to nobody else",
                   r->listener, r->rules.subject);
}

static const char *quorum_mechanism(const struct config *cfg, const struct cfg_listener *l)
{
    if (l->shared)
        return cfg_str(cfg, CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL);
    return l->controller ? cfg_str(cfg, CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL) : "";
}

int sasl_realms_load(const struct config *cfg, struct sasl_realm **out, char *err, size_t cap)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    *out = NULL;
    for (size_t i = 0; i < n; i++) {
        if (!cfg_protocol_sasl(l[i].protocol) || (l[i].controller && !cfg_clustered(cfg)))
            continue;
        struct reading x = {
            .cfg = cfg, .of_quorum = quorum_mechanism(cfg, &l[i]), .realm = malloc(sizeof(*x.realm))};
        SL_ASSERT(x.realm);
        *x.realm = (struct sasl_realm){.next = *out, .listener = l[i].name};
        arena_init(&x.realm->arena, 0);
        *out = x.realm;
        if (read_realm(&x)) {
            sasl_realms_free(*out);
            *out = NULL;
            return sasl_refuse(err, cap, "listener %s: %s", l[i].name, x.why);
        }
        bool bare = l[i].protocol == CFG_SASL_PLAINTEXT &&
                    (x.realm->issuer || sasl_realm_offers(x.realm, SASL_PLAIN));
        sl_log(SL_INFO, "login", "listener %s: logins by %s%s", l[i].name,
               cfg_listener_str(cfg, l[i].name, CFG_SASL_ENABLED_MECHANISMS),
               bare ? "; without TLS the network sees passwords of PLAIN and tokens" : "");
    }
    warn_of_super_users(cfg, *out);
    return 0;
}

void sasl_realms_free(struct sasl_realm *all)
{
    while (all) {
        struct sasl_realm *r = all;
        all = r->next;
        issuer_stop(r->issuer);
        kerberos_stop(r->kerberos);
        kerberos_rules_free(r->kerberos_rules);
        arena_free(&r->arena);
        free(r);
    }
}

const struct sasl_realm *sasl_realm_of(const struct sasl_realm *all, const char *listener)
{
    while (all && strcmp(all->listener, listener) != 0)
        all = all->next;
    return all;
}

bool sasl_realm_offers(const struct sasl_realm *r, int mechanism)
{
    for (uint32_t i = 0; i < r->offered_n; i++)
        if ((int)r->offered[i] == mechanism)
            return true;
    return false;
}
