#include "engine/client/security_private.h"

#include "engine/auth/sasl/realm.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/config/config_providers.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

static const char *const PROTOCOLS[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};

struct link_security *link_security_new(void)
{
    struct link_security *s = malloc(sizeof(*s));
    SL_ASSERT(s);
    *s = (struct link_security){.key_update_bytes = TLS_KEY_UPDATE_BYTES, .lock = PTHREAD_MUTEX_INITIALIZER};
    arena_init(&s->arena, 0);
    return s;
}

void link_security_set(struct link_security *s, const char *key, const char *value)
{
    struct jaas_option *o = arena_alloc(&s->arena, sizeof(*o));
    SL_ASSERT(o && !s->finished);
    *o = (struct jaas_option){s->settings, arena_strndup(&s->arena, key, strlen(key)),
                              arena_strndup(&s->arena, value, strlen(value))};
    SL_ASSERT(o->key && o->value);
    s->settings = o;
}

// Java cuts blanks off the end of a value, and editors leave them there.
static int take(struct link_security *s, const char *key, char *text)
{
    for (size_t n = strlen(text); n && isspace((unsigned char)text[n - 1]);)
        text[--n] = 0;
    link_security_set(s, key, text);
    return 0;
}

static int take_line(void *arg, char *key, char *text, unsigned line)
{
    (void)line;
    return take(arg, key, text);
}

int link_security_load(struct link_security *s, const char *path, char *err, size_t cap)
{
    return config_each_pair(path, take_line, s, err, cap);
}

void link_security_free(struct link_security *s)
{
    if (!s)
        return;
    bearer_stop(s->bearer);
    kerberos_stop(s->kerberos);
    SSL_CTX_free(s->ctx);
    SSL_CTX_free(s->lent);
    arena_free(&s->arena);
    free(s);
}

// ---- settings ----------------------------------------------------------------------------------------------------------
// properties.c lists every key that is read.
static const char *value(const struct link_security *s, const char *key)
{
    const char *v = jaas_find(s->settings, "", key);
    return v && *v ? v : NULL;
}

const char *link_security_get(const struct link_security *s, const char *key)
{
    return value(s, key);
}

const struct jaas_option *link_security_settings(const struct link_security *s)
{
    return s->settings;
}

static const char *either(const char *a, const char *b)
{
    return a ? a : b;
}

// -1: none that there is.
static int protocol_of(const struct link_security *s)
{
    const char *name = either(value(s, "security.protocol"), PROTOCOLS[CFG_PLAINTEXT]);
    for (int i = 0; i < (int)SL_ARRAY_LEN(PROTOCOLS); i++)
        if (!strcasecmp(name, PROTOCOLS[i]))
            return i;
    return -1;
}

enum cfg_protocol link_security_protocol(const struct link_security *s)
{
    return s ? (enum cfg_protocol)SL_MAX(protocol_of(s), 0) : CFG_PLAINTEXT;
}

static int find_mechanism(const char *key, const char *name, enum sasl_mechanism *out, char *err, size_t cap)
{
    for (*out = SASL_PLAIN; name && *out < SASL_MECHANISMS; (*out)++)
        if (!strcasecmp(name, sasl_name(*out)))
            return 0;
    return sasl_refuse(err, cap, "%s: must be one of " SASL_SERVED, key);
}

static int read_options(struct link_security *s, char *err, size_t cap)
{
    static const char *const sections[] = {"KafkaClient", "KafkaClient"};
    const char *text = value(s, "sasl.jaas.config"), *path = value(s, "sluice.jaas.file");
    const char *name = either(value(s, "sasl.mechanism"), value(s, "sasl.mechanisms"));
    // The default is GSSAPI; but who says nothing of Kerberos has more likely forgotten the key.
    if (!name && (value(s, "sasl.kerberos.service.name") || value(s, "sasl.kerberos.keytab") ||
                  (text && strstr(text, sasl_module(SASL_GSSAPI)))))
        name = sasl_name(SASL_GSSAPI);
    int rc = find_mechanism("sasl.mechanism", name, &s->who.mechanism, err, cap);
    if (!rc && text)
        return sasl_text_options("sasl.jaas.config", text, s->who.mechanism, &s->arena, &s->who.options, err,
                                 cap);
    if (!rc && path && !value(s, "sasl.username"))
        return sasl_file_options(path, sections, s->who.mechanism, &s->arena, &s->who.options, err, cap);
    return rc;
}

static int64_t milliseconds(const struct link_security *s, enum cfg_key key)
{
    return strtoll(either(value(s, cfg_key_name(key)), "0"), NULL, 10);
}

// librdkafka has a list, in which a backslash escapes a comma, for what Java has as the JAAS options extension_NAME.
static void read_extensions(struct link_security *s)
{
    static const char prefix[] = "extension_";
    const char *p = either(value(s, "sasl.oauthbearer.extensions"), "");
    while (*(p += strspn(p, ", "))) {
        char *key = must_array(&s->arena, sizeof(prefix) + strlen(p), 1), *pair = stpcpy(key, prefix);
        size_t n = 0;
        for (; *p && *p != ','; p++)
            pair[n++] = *(p += *p == '\\' && p[1]);
        while (n && pair[n - 1] == ' ')
            pair[--n] = 0;
        char *equals = strchr(pair, '=');
        if (!equals || equals == pair || strchr(pair, '\1')) {
            s->bad_extension = true;
            continue;
        }
        *equals = 0;
        struct jaas_option *o = must_array(&s->arena, 1, sizeof(*o));
        *o = (struct jaas_option){s->who.options, key, equals + 1};
        if (!jaas_find(s->who.options, "", key))
            s->who.options = o;
    }
}

static uint32_t login_patience_ms;

void link_security_set_patience(uint32_t ms)
{
    login_patience_ms = ms;
}

static int64_t backoff(const struct link_security *s, enum cfg_key key, const char *otherwise)
{
    int64_t ms = strtoll(either(value(s, cfg_key_name(key)), otherwise), NULL, 10);
    return SL_MAX(SL_MIN(ms, (int64_t)INT32_MAX), (int64_t)0);
}

// Java names a class for it, and librdkafka the grant.
static bool uses_jwt_grant(const struct link_security *s)
{
    const char *retriever = value(s, cfg_key_name(CFG_SASL_OAUTHBEARER_JWT_RETRIEVER_CLASS));
    return text_ends_with(either(retriever, ""), ".JwtBearerJwtRetriever") ||
           strcmp(either(value(s, "sasl.oauthbearer.grant.type"), ""), BEARER_JWT_GRANT) == 0;
}

static int start_bearer(struct link_security *s, char *err, size_t cap)
{
    const struct jaas_option *o = s->who.options;
    struct bearer_config cfg = {
        .endpoint = {.url = value(s, cfg_key_name(CFG_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL)),
                     .tls = o,
                     .ca_location = value(s, "https.ca.location"),
                     .ca_pem = value(s, "https.ca.pem"),
                     .connect_ms = milliseconds(s, CFG_SASL_LOGIN_CONNECT_TIMEOUT_MS),
                     .read_ms = milliseconds(s, CFG_SASL_LOGIN_READ_TIMEOUT_MS)},
        .id = either(value(s, cfg_key_name(CFG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID)),
                     either(value(s, "sasl.oauthbearer.client.id"), jaas_find(o, "", "clientId"))),
        .secret =
            either(value(s, cfg_key_name(CFG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET)),
                   either(value(s, "sasl.oauthbearer.client.secret"), jaas_find(o, "", "clientSecret"))),
        .scope = either(value(s, cfg_key_name(CFG_SASL_OAUTHBEARER_SCOPE)), jaas_find(o, "", "scope")),
        .urlencode = !strcasecmp(either(value(s, "sasl.oauthbearer.header.urlencode"), ""), "true"),
        .assertion_file = value(s, cfg_key_name(CFG_SASL_OAUTHBEARER_ASSERTION_FILE)),
        .jwt_grant = uses_jwt_grant(s),
        .backoff_ms = backoff(s, CFG_SASL_LOGIN_RETRY_BACKOFF_MS, "100"),
        .backoff_max_ms = backoff(s, CFG_SASL_LOGIN_RETRY_BACKOFF_MAX_MS, "10000"),
        .patience_ms = login_patience_ms};
    read_extensions(s);
    s->bearer = bearer_start(&cfg, err, cap);
    return s->bearer ? 0 : -EINVAL;
}

static int start_kerberos(struct link_security *s, char *err, size_t cap)
{
    const struct jaas_option *o = s->who.options;
    const char *name = cfg_key_name(CFG_SASL_KERBEROS_SERVICE_NAME);
    const struct kerberos_config cfg = {
        .principal = either(jaas_find(o, "", "principal"), value(s, "sasl.kerberos.principal")),
        .keytab = either(jaas_find(o, "", "keyTab"), value(s, "sasl.kerberos.keytab")),
        .ticket_cache = jaas_find(o, "", "ticketCache"),
        .service = either(either(jaas_find(o, "", "serviceName"), value(s, name)), "kafka")};
    char key[SASL_JAAS_KEY_MAX];
    if (s->listener && !cfg.principal) {
        sasl_jaas_key(s->listener, SASL_GSSAPI, key);
        return sasl_refuse(
            err, cap,
            "GSSAPI (Kerberos), the default of sasl.mechanism.inter.broker.protocol and "
            "sasl.mechanism.controller.protocol, needs a principal and a keyTab in %s; or set those "
            "keys to one of " SASL_SERVED,
            key);
    }
    s->kerberos = kerberos_start(&cfg, err, cap);
    return s->kerberos ? 0 : -EINVAL;
}

static int read_identity(struct link_security *s, char *err, size_t cap)
{
    char key[SASL_JAAS_KEY_MAX] = "sasl.username and sasl.password, or sasl.jaas.config";
    int rc = s->listener ? 0 : read_options(s, err, cap);
    if (rc)
        return rc;
    if (s->who.mechanism == SASL_OAUTHBEARER)
        return start_bearer(s, err, cap);
    if (s->who.mechanism == SASL_GSSAPI)
        return start_kerberos(s, err, cap);
    s->who.user = either(value(s, "sasl.username"), jaas_find(s->who.options, "", "username"));
    s->who.password = either(value(s, "sasl.password"), jaas_find(s->who.options, "", "password"));
    if (s->who.user && s->who.password)
        return 0;
    if (s->listener)
        sasl_jaas_key(s->listener, s->who.mechanism, key);
    return sasl_refuse(err, cap,
                       "authentication with %s needs %s=%s required username=\"NAME\" password=\"PASSWORD\";",
                       sasl_name(s->who.mechanism), key, sasl_module(s->who.mechanism));
}

int link_security_resolve(struct link_security *s, char *err, size_t cap)
{
    bool wanted = !s->resolved && value(s, "config.providers");
    s->resolved = true;
    if (!wanted)
        return 0;
    const struct jaas_option *written = s->settings;
    struct config *providers = config_new();
    int rc = 0;
    for (const struct jaas_option *o = written; o; o = o->next)
        if (*o->key)
            (void)config_set(providers, o->key, jaas_find(written, "", o->key), CFG_FROM_FILE, err, cap);
    for (const struct jaas_option *o = written; o && !rc; o = o->next) {
        if (!strstr(o->value, "${") || jaas_find(written, "", o->key) != o->value)
            continue;
        char *filled = config_fill_text(providers, o->key, o->value, err, cap);
        rc = filled ? take(s, o->key, filled) : -EINVAL;
        free(filled);
    }
    config_free(providers);
    return rc;
}

int link_security_finish(struct link_security *s, char *err, size_t cap)
{
    if (s->finished)
        return 0;
    if (link_security_resolve(s, err, cap))
        return -EINVAL;
    int protocol = protocol_of(s);
    if (protocol < 0)
        return sasl_refuse(err, cap, "security.protocol: must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    s->tls = protocol == CFG_SSL || protocol == CFG_SASL_SSL;
    s->sasl = cfg_protocol_sasl((enum cfg_protocol)protocol);
    if (s->tls && !s->ctx) {
        s->stamp = s->borrows || s->listener ? 0 : tls_client_stamp(s->settings);
        if (!(s->ctx = tls_client_make(s->settings, err, cap)))
            return -EINVAL;
    }
    int rc = s->sasl ? read_identity(s, err, cap) : 0;
    s->finished = !rc;
    return rc;
}

static struct link_security *stores_of(struct link_security *s)
{
    return s->base ? s->base : s;
}

static SSL_CTX *held_tls(struct link_security *s)
{
    pthread_mutex_lock(&s->lock);
    SSL_CTX *ctx = s->ctx && SSL_CTX_up_ref(s->ctx) ? s->ctx : NULL;
    pthread_mutex_unlock(&s->lock);
    return ctx;
}

static bool is_valid_now(SSL_CTX *ctx)
{
    const X509 *own = SSL_CTX_get0_certificate(ctx);
    return !own || (X509_cmp_current_time(X509_get0_notBefore(own)) < 0 &&
                    X509_cmp_current_time(X509_get0_notAfter(own)) > 0);
}

// Only when the present stores no longer work: the brokers may not accept what the files have now.
// Files that cannot be used are tried again the next time: they may be half replaced, or become valid.
static void read_stores_again(struct link_security *s)
{
    char err[600];
    uint64_t stamp = s->stamp ? tls_client_stamp(s->settings) : 0;
    if (!stamp || stamp == s->stamp)
        return;
    SSL_CTX *ctx = tls_client_make(s->settings, err, sizeof(err));
    if (ctx && is_valid_now(ctx)) {
        SSL_CTX_free(s->ctx);
        s->ctx = ctx;
        s->stamp = stamp;
        return;
    }
    SL_LOG_EVERY(60000, SL_WARN, "login",
                 "a client's stores have changed, but the previous ones stay in use: %s",
                 ctx ? "the certificate has expired, or is not valid yet" : err);
    SSL_CTX_free(ctx);
}

SSL *link_security_new_tls(struct link_security *s, const char *name)
{
    struct link_security *lender = s->lender ? s->lender : s;
    s = stores_of(s);
    pthread_mutex_lock(&s->lock);
    if (!is_valid_now(s->ctx))
        read_stores_again(s);
    pthread_mutex_unlock(&s->lock);
    pthread_mutex_lock(&lender->lock);
    SSL_CTX *lent = lender->lent && SSL_CTX_up_ref(lender->lent) ? lender->lent : NULL;
    pthread_mutex_unlock(&lender->lock);
    SSL_CTX *ctx = lent ? lent : held_tls(s);
    SSL *ssl = tls_client_begin(ctx, s->settings, name);
    SSL_CTX_free(ctx);
    return ssl;
}

bool link_security_tls_failed(struct link_security *s, const SSL *ssl)
{
    s = stores_of(s);
    pthread_mutex_lock(&s->lock);
    if (SSL_get_SSL_CTX(ssl) == s->ctx)
        read_stores_again(s);
    bool renewed = s->stamp && SSL_get_SSL_CTX(ssl) != s->ctx;
    pthread_mutex_unlock(&s->lock);
    return renewed;
}

void link_security_borrow_tls(struct link_security *s)
{
    s->borrows = true;
}

struct link_security *link_security_as(const struct link_security *base, const char *mechanism,
                                       const char *user, const char *password, char *err, size_t cap)
{
    struct link_security *s = link_security_new();
    for (const struct jaas_option *o = base->settings; o; o = o->next)
        if (!strstr(o->key, ".jaas.") && !strstr(o->key, ".oauthbearer.") &&
            !jaas_find(s->settings, "", o->key))
            link_security_set(s, o->key, o->value);
    s->resolved = base->resolved;
    if (link_security_resolve(s, err,
                              cap)) { // now, since name and password come from a stranger and are text
        link_security_free(s);
        return NULL;
    }
    if (mechanism)
        link_security_set(s, "sasl.mechanism", mechanism);
    link_security_set(s, "sasl.username", user);
    link_security_set(s, "sasl.password", password);
    if (!base->listener) {
        struct link_security *shared = (struct link_security *)(uintptr_t)base; // for its lock
        s->ctx = held_tls(shared);
        s->base = s->ctx ? shared : NULL; // one that is not finished has no context
        s->borrows = base->borrows;
        s->lender = base->borrows ? shared : NULL;
    }
    int rc = cfg_protocol_sasl(link_security_protocol(s))
                 ? link_security_finish(s, err, cap)
                 : sasl_refuse(err, cap, "security.protocol has no SASL: the password would not be checked");
    if (!rc && s->kerberos) // it would log in with this process's ticket, whatever the password
        rc = sasl_refuse(err, cap, "sasl.mechanism is GSSAPI, which checks no password");
    if (rc)
        link_security_free(s);
    return rc ? NULL : s;
}

// ---- nodes -------------------------------------------------------------------------------------------------------------
SSL_CTX *link_security_make_tls(const struct link_security *s, const struct cfg_pair *stores, size_t n,
                                char *err, size_t cap)
{
    struct jaas_option *more = calloc(n + 1, sizeof(*more));
    const struct jaas_option *settings = s->settings;
    SL_ASSERT(more);
    for (size_t i = 0; i < n; i++) {
        more[i] = (struct jaas_option){settings, stores[i].key, either(stores[i].value, "")};
        settings = &more[i];
    }
    SSL_CTX *ctx = tls_client_make(settings, err, cap);
    free(more);
    return ctx;
}

void link_security_use_tls(struct link_security *s, SSL_CTX *ctx)
{
    SSL_CTX **place = s->borrows ? &s->lent : &s->ctx;
    (void)SSL_CTX_up_ref(ctx);
    pthread_mutex_lock(&s->lock);
    SSL_CTX *old = *place;
    *place = ctx;
    pthread_mutex_unlock(&s->lock);
    SSL_CTX_free(old);
}

SSL *link_security_begin_tls(const struct link_security *s, SSL_CTX *ctx, const char *host)
{
    return tls_client_begin(ctx, s->settings, host);
}

static void take_listener_keys(struct link_security *s, const struct config *cfg)
{
    for (enum cfg_key key = 0; key < CFG_KEY_COUNT; key++) {
        const char *name = cfg_key_name(key);
        if (strncmp(name, "ssl.", strlen("ssl.")) != 0 && !strstr(name, ".oauthbearer.") &&
            !strstr(name, "sasl.login.") && key != CFG_SASL_KERBEROS_SERVICE_NAME)
            continue;
        const char *v = either(cfg_mechanism_str(cfg, s->listener, sasl_name(s->who.mechanism), key),
                               cfg_listener_str(cfg, s->listener, key));
        if (v)
            link_security_set(s, name, v);
    }
}

static int read_node(struct link_security *s, const struct config *cfg, const struct cfg_listener *l,
                     char *err, size_t cap)
{
    enum cfg_key key =
        l->controller ? CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL : CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL;
    s->listener = l->name;
    s->key_update_bytes = (uint64_t)cfg_int(cfg, CFG_SLUICE_TLS_KEY_UPDATE_BYTES);
    if (cfg_protocol_sasl(l->protocol) &&
        (find_mechanism(cfg_key_name(key), cfg_str(cfg, key), &s->who.mechanism, err, cap) ||
         sasl_listener_options(cfg, l->name, s->who.mechanism, &s->arena, &s->who.options, err, cap)))
        return -EINVAL;
    link_security_set(s, "security.protocol", PROTOCOLS[l->protocol]);
    take_listener_keys(s, cfg);
    return link_security_finish(s, err, cap);
}

int link_security_of_node(const struct config *cfg, const struct cfg_listener *listener,
                          struct link_security **out, char *err, size_t cap)
{
    char why[700];
    *out = listener->protocol == CFG_PLAINTEXT ? NULL : link_security_new();
    if (!*out || !read_node(*out, cfg, listener, why, sizeof(why)))
        return 0;
    link_security_free(*out);
    *out = NULL;
    return sasl_refuse(err, cap, "connecting to listener %s of other nodes: %s", listener->name, why);
}
