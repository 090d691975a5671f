// This file loads the keystore and truststore that a listener's current settings name. See tls_private.h.
#include "net/tls/tls_private.h"

#include "engine/auth/keystore.h"
#include "engine/auth/tls_client.h"
#include "engine/config/config_providers.h"
#include "engine/base/hash.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/client/security.h"

#include <ctype.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

enum kind { LOCATION, PEM, PASSWORD };
static const struct {
    enum cfg_key key;
    enum kind kind;
} KEYS[TLS_STORE_KEYS] = {
    {CFG_SSL_KEYSTORE_LOCATION, LOCATION},     {CFG_SSL_KEYSTORE_KEY, PEM},
    {CFG_SSL_KEYSTORE_CERTIFICATE_CHAIN, PEM}, {CFG_SSL_KEYSTORE_PASSWORD, PASSWORD},
    {CFG_SSL_KEY_PASSWORD, PASSWORD},          {CFG_SSL_TRUSTSTORE_LOCATION, LOCATION},
    {CFG_SSL_TRUSTSTORE_CERTIFICATES, PEM},    {CFG_SSL_TRUSTSTORE_PASSWORD, PASSWORD},
};

static const char *dynamic_value(const struct tls_listener *l, enum cfg_key key,
                                 const struct cfg_pair *dynamic, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *base = config_key_of_listener(dynamic[i].key, l->l->name);
        if (base && strcmp(base, cfg_key_name(key)) == 0)
            return dynamic[i].value;
    }
    return NULL;
}

// As the configuration does with every value.
static const char *trim(char *text)
{
    for (size_t n = strlen(text); n && isspace((unsigned char)text[n - 1]);)
        text[--n] = 0;
    return text + strspn(text, " \t\r\n");
}

// A location that a client set stays text: errors quote it, and would show the client what any placeholder stands for.
// A password whose file was removed after startup keeps its value, so that the stores beside it can still be renewed.
static const char *resolve(struct tls_settings *s, size_t i, const char *dynamic)
{
    const struct tls_listener *l = s->of;
    const char *value = dynamic ? dynamic : cfg_listener_str(l->cfg, l->l->name, KEYS[i].key);
    const char *source = l->fixed ? NULL : config_listener_source(l->cfg, l->l->name, KEYS[i].key);
    char why[500];
    if (dynamic)
        source = KEYS[i].kind != LOCATION && strstr(dynamic, "${") ? dynamic : NULL;
    if (!source)
        return value;
    s->resolved[i] = config_fill_text(l->cfg, cfg_key_name(KEYS[i].key), source, why, sizeof(why));
    if (s->resolved[i])
        return trim(s->resolved[i]);
    if (dynamic || KEYS[i].kind != PASSWORD) {
        snprintf(s->fault, sizeof(s->fault), "listener %s: %s", l->l->name, why);
        s->fingerprint = sl_hash64(why, strlen(why), s->fingerprint);
    }
    return value;
}

static void look_at_file(struct tls_settings *s, const char *path)
{
    if (tls_store_stamp(path, &s->fingerprint) == -ESPIPE) // of other faults, reading it says what is wrong
        snprintf(s->fault, sizeof(s->fault), "listener %s: the location of a store must be a regular file",
                 s->of->l->name);
}

void tls_settings_read(struct tls_settings *s, const struct tls_listener *l, const struct cfg_pair *dynamic,
                       size_t n)
{
    *s = (struct tls_settings){.of = l};
    for (size_t i = 0; i < TLS_STORE_KEYS; i++) {
        if (KEYS[i].key == CFG_SSL_TRUSTSTORE_LOCATION) // the keystore's keys come before it
            s->keystore = s->fingerprint;
        const char *v = resolve(s, i, dynamic_value(l, KEYS[i].key, dynamic, n));
        v = v && *v ? v : NULL;
        s->stores[i] = (struct cfg_pair){cfg_key_name(KEYS[i].key), v};
        s->fingerprint = sl_hash_pair(s->fingerprint, v ? sl_hash64(v, strlen(v), 0) : 0);
        if (v && KEYS[i].kind == LOCATION)
            look_at_file(s, v);
    }
    // Borrowers may use the static truststore beside a dynamic one, so its change is a renewal too.
    const char *configured = cfg_listener_str(l->cfg, l->l->name, CFG_SSL_TRUSTSTORE_LOCATION);
    if (l->borrowers && configured && dynamic_value(l, CFG_SSL_TRUSTSTORE_LOCATION, dynamic, n))
        (void)tls_store_stamp(configured, &s->fingerprint);
}

void tls_settings_free(struct tls_settings *s)
{
    for (size_t i = 0; i < TLS_STORE_KEYS; i++) {
        if (s->resolved[i])
            OPENSSL_cleanse(s->resolved[i], strlen(s->resolved[i]));
        free(s->resolved[i]);
    }
}

const char *tls_setting(const struct tls_settings *s, enum cfg_key key)
{
    for (size_t i = 0; i < TLS_STORE_KEYS; i++)
        if (KEYS[i].key == key)
            return s->stores[i].value;
    const char *v = cfg_listener_str(s->of->cfg, s->of->l->name, key);
    return v && *v ? v : NULL;
}

// ---- what they hold --------------------------------------------------------------------------------------------------
static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm;
    return ASN1_TIME_to_tm(t, &tm) == 1 ? timegm(&tm) : 0;
}

void tls_stores_add_validity(struct tls_stores *stores, const X509 *cert)
{
    stores->not_before = SL_MAX(stores->not_before, seconds_of(X509_get0_notBefore(cert)));
    stores->not_after = SL_MIN(stores->not_after, seconds_of(X509_get0_notAfter(cert)));
}

X509 *tls_stores_certificate(const struct tls_stores *stores)
{
    return SSL_CTX_get0_certificate(stores->server ? stores->server : stores->client);
}

int tls_stores_make(const struct tls_settings *s, struct tls_stores *out, char *err, size_t cap)
{
    const struct tls_listener *l = s->of;
    char why[600];
    *out = (struct tls_stores){.not_after = INT64_MAX};
    if (l->listens && tls_ctx_make(s, out, err, cap))
        return -EINVAL;
    if (l->towards[0]) {
        out->client = link_security_make_tls(l->towards[0], s->stores, TLS_STORE_KEYS, why, sizeof(why));
        if (!out->client) {
            snprintf(err, cap, "listener %s: %s", l->l->name, why);
            return -EINVAL;
        }
    }
    if (tls_stores_certificate(out))
        tls_stores_add_validity(out, tls_stores_certificate(out));
    return 0;
}

void tls_stores_free(struct tls_stores *stores)
{
    SSL_CTX_free(stores->server);
    SSL_CTX_free(stores->client);
    *stores = (struct tls_stores){0};
}

// ---- borrowers -------------------------------------------------------------------------------------------------------
static SSL_CTX *make_for(const struct tls_settings *s, const struct tls_borrower *to, char *err, size_t cap)
{
    size_t from = 0;
    while (!to->with_key && KEYS[from].key != CFG_SSL_TRUSTSTORE_LOCATION)
        from++;
    return link_security_make_tls(to->security, s->stores + from, TLS_STORE_KEYS - from, err, cap);
}

// Whether this one authority verifies the server's certificate, at whatever time.
static bool has_issued(X509 *authority, SSL_CTX *server)
{
    X509_STORE *store = must_have(X509_STORE_new());
    X509_STORE_CTX *check = must_have(X509_STORE_CTX_new());
    STACK_OF(X509) *chain = NULL;
    (void)SSL_CTX_get0_chain_certs(server, &chain);
    bool verified = X509_STORE_add_cert(store, authority) &&
                    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME) &&
                    X509_STORE_CTX_init(check, store, SSL_CTX_get0_certificate(server), chain) &&
                    truststore_verify(check, NULL);
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    ERR_clear_error();
    return verified;
}

static bool trusts_listener(SSL_CTX *ctx, const struct tls_listener *l)
{
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    bool found = false;
    for (int i = 0; i < sk_X509_num(trusted) && !found; i++)
        found = has_issued(sk_X509_value(trusted, i), l->stores.server);
    sk_X509_pop_free(trusted, X509_free);
    return found;
}

// A dynamic truststore that does not trust the listener's own certificate is one for its clients, and a borrower could reach no broker
// by it. So the borrower also gets the truststore of the static configuration, as it is now.
static void add_static_trust(SSL_CTX *ctx, const struct tls_settings *s, const struct tls_borrower *to)
{
    char why[600];
    struct tls_settings configured;
    tls_settings_read(&configured, s->of, NULL, 0);
    bool wanted = !*configured.fault && configured.fingerprint != s->fingerprint && s->of->stores.server &&
                  !trusts_listener(ctx, s->of);
    SSL_CTX *other = wanted ? make_for(&configured, to, why, sizeof(why)) : NULL;
    if (other) { // Its store is the base, since it may look authorities up in a directory.
        X509_STORE *both = SSL_CTX_get_cert_store(other);
        STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
        for (int i = 0; i < sk_X509_num(trusted); i++)
            (void)X509_STORE_add_cert(both, sk_X509_value(trusted, i));
        sk_X509_pop_free(trusted, X509_free);
        SSL_CTX_set1_cert_store(ctx, both);
    }
    SSL_CTX_free(other);
    tls_settings_free(&configured);
}

void tls_settings_lend(const struct tls_settings *s, const struct tls_borrower *to)
{
    char why[600];
    SSL_CTX *ctx = make_for(s, to, why, sizeof(why));
    if (ctx) {
        add_static_trust(ctx, s, to);
        link_security_use_tls(to->security, ctx);
    } else {
        sl_log(SL_WARN, "net", "the console or the registry cannot use the stores of listener %s: %s",
               to->listener, why);
    }
    SSL_CTX_free(ctx);
}
