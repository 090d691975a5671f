// The listeners that speak TLS, and the renewal of their stores. See tls.h.
#include "net/tls/tls_private.h"

#include "engine/base/hash.h"
#include "engine/base/log.h"

#include <errno.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct tls_listeners {
    struct offload *handshakes, *stores; // apart, so that a file system that hangs holds up no client
    pthread_mutex_t renewing;
    uint32_t n;
    struct tls_listener at[];
};

// ---- renewal ---------------------------------------------------------------------------------------------------------
// Changes with the settings of the stores and with their files. *regular: what they name cannot block a reader, as a pipe could.
static uint64_t fingerprint(const struct tls_settings *s, bool *regular)
{
    static const enum cfg_key KEYS[] = {CFG_SSL_KEYSTORE_LOCATION,   CFG_SSL_TRUSTSTORE_LOCATION,
                                        CFG_SSL_KEYSTORE_PASSWORD,   CFG_SSL_KEY_PASSWORD,
                                        CFG_SSL_KEYSTORE_KEY,        CFG_SSL_KEYSTORE_CERTIFICATE_CHAIN,
                                        CFG_SSL_TRUSTSTORE_PASSWORD, CFG_SSL_TRUSTSTORE_CERTIFICATES};
    uint64_t h = 0;
    *regular = true;
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++) {
        const char *v = tls_setting(s, KEYS[i]);
        struct stat st;
        h = sl_hash_pair(h, v ? sl_hash64(v, strlen(v), 0) : 0);
        if (!v || (KEYS[i] != CFG_SSL_KEYSTORE_LOCATION && KEYS[i] != CFG_SSL_TRUSTSTORE_LOCATION) ||
            stat(v, &st))
            continue;
        int64_t facts[] = {(int64_t)st.st_ino, st.st_size, st.st_mtim.tv_sec, st.st_ctim.tv_sec,
                           st.st_ctim.tv_nsec};
        h = S_ISREG(st.st_mode) ? sl_hash64(facts, sizeof(facts), h) : h;
        *regular &= S_ISREG(st.st_mode);
    }
    return h;
}

static bool keeps_names(X509 *old, X509 *next)
{
    GENERAL_NAMES *had = X509_get_ext_d2i(old, NID_subject_alt_name, NULL, NULL),
                  *has = X509_get_ext_d2i(next, NID_subject_alt_name, NULL, NULL);
    bool kept = true;
    for (int i = 0; i < sk_GENERAL_NAME_num(had) && kept; i++) {
        kept = false;
        for (int k = 0; k < sk_GENERAL_NAME_num(has) && !kept; k++)
            kept = GENERAL_NAME_cmp(sk_GENERAL_NAME_value(had, i), sk_GENERAL_NAME_value(has, k)) == 0;
    }
    GENERAL_NAMES_free(had);
    GENERAL_NAMES_free(has);
    return kept;
}

// Why clients that accept the present certificate might refuse the next one; NULL if they would not.
static const char *objection(const struct tls_settings *s, SSL_CTX *ctx)
{
    X509 *old = SSL_CTX_get0_certificate(s->of->ctx), *next = SSL_CTX_get0_certificate(ctx);
    if (X509_NAME_cmp(X509_get_subject_name(old), X509_get_subject_name(next)) != 0 &&
        strcasecmp(tls_setting(s, CFG_SSL_ALLOW_DN_CHANGES), "true") != 0)
        return "has another subject than the present one; ssl.allow.dn.changes=true allows that";
    if (!keeps_names(old, next) && strcasecmp(tls_setting(s, CFG_SSL_ALLOW_SAN_CHANGES), "true") != 0)
        return "lacks an alternative name of the present one; ssl.allow.san.changes=true allows that";
    return X509_cmp(old, next) != 0 && X509_cmp_current_time(X509_get0_notAfter(next)) < 0 ? "has expired"
                                                                                           : NULL;
}

static int renew(struct tls_listener *l, const struct tls_settings *s, enum tls_renewal how, char *err,
                 size_t cap)
{
    bool regular;
    uint64_t print = fingerprint(s, &regular);
    if (print == l->in_force || (print == l->refused && how != TLS_CHECK))
        return 0;
    snprintf(err, cap, "listener %s: the location of a store must be a regular file", l->l->name);
    SSL_CTX *ctx = regular ? tls_ctx_make(s, err, cap) : NULL;
    const char *why = ctx && how != TLS_FIRST ? objection(s, ctx) : NULL;
    int rc = ctx && !why ? 0 : -EINVAL;
    if (why)
        snprintf(err, cap, "listener %s: the new certificate %s", l->l->name, why);
    if (how == TLS_CHECK) {
        l->refused = rc ? l->refused : 0;
    } else if (rc) {
        l->refused = print;
        sl_log(SL_ERROR, "net", "%s; it goes on with the stores that it has", err);
    } else {
        SSL_CTX *old = l->ctx;
        pthread_mutex_lock(&l->lock);
        l->ctx = ctx;
        pthread_mutex_unlock(&l->lock);
        l->in_force = print;
        tls_ctx_tell(l, ctx);
        ctx = old;
    }
    SSL_CTX_free(ctx);
    return rc;
}

// Whether a dynamic config is for this listener: another one's broken file is no reason to refuse a change.
static bool is_named(const struct tls_settings *s)
{
    for (size_t i = 0; i < s->dynamic_n; i++)
        if (config_key_of_listener(s->dynamic[i].key, s->of->l->name))
            return true;
    return false;
}

int tls_listeners_renew(struct tls_listeners *all, const struct cfg_pair *dynamic, size_t n,
                        enum tls_renewal how, char *err, size_t cap)
{
    int rc = 0;
    pthread_mutex_lock(&all->renewing);
    for (uint32_t i = 0; i < all->n && !rc; i++) {
        struct tls_settings s = {&all->at[i], dynamic, n};
        if (how != TLS_CHECK)
            (void)renew(&all->at[i], &s, how, err, cap); // logged
        else if (is_named(&s))
            rc = renew(&all->at[i], &s, how, err, cap);
    }
    pthread_mutex_unlock(&all->renewing);
    return rc;
}

int64_t tls_listeners_expiry(struct tls_listeners *all)
{
    int64_t first = INT64_MAX;
    for (uint32_t i = 0; i < all->n; i++) {
        pthread_mutex_lock(&all->at[i].lock);
        first = SL_MIN(first, tls_ctx_expiry(all->at[i].ctx));
        pthread_mutex_unlock(&all->at[i].lock);
    }
    return first;
}

struct offload *tls_listeners_thread(struct tls_listeners *all)
{
    return all->stores;
}

// ---- the start -------------------------------------------------------------------------------------------------------
static bool speaks_tls(const struct cfg_listener *l)
{
    return l->protocol == CFG_SSL || l->protocol == CFG_SASL_SSL;
}

static int start_threads(struct tls_listeners *all, const struct config *cfg, char *err, size_t cap)
{
    tls_prepare();
    all->handshakes = offload_create("sluice-tls", (uint32_t)cfg_int(cfg, CFG_SLUICE_TLS_THREADS));
    all->stores = all->handshakes ? offload_create("sluice-stores", 1) : NULL;
    if (!all->stores)
        snprintf(err, cap, "no threads for TLS (sluice.tls.threads): %s", strerror(errno));
    return all->stores ? 0 : -EINVAL;
}

static int add(struct tls_listeners *all, const struct config *cfg, const struct cfg_listener *cl, char *err,
               size_t cap)
{
    if (!all->n && start_threads(all, cfg, err, cap))
        return -EINVAL;
    struct tls_listener *l = &all->at[all->n++];
    struct tls_settings s = {.of = l};
    bool regular;
    *l = (struct tls_listener){
        .cfg = cfg, .l = cl, .handshakes = all->handshakes, .lock = PTHREAD_MUTEX_INITIALIZER};
    l->in_force = fingerprint(&s, &regular);
    l->ctx = tls_ctx_make(&s, err, cap);
    if (!l->ctx)
        return -EINVAL;
    tls_ctx_tell(l, l->ctx);
    if (cl->protocol != CFG_SSL || SSL_CTX_get_verify_mode(l->ctx) == SSL_VERIFY_NONE)
        return 0;
    const char *rules = tls_setting(&s, CFG_SSL_PRINCIPAL_MAPPING_RULES);
    l->rules = principal_rules_parse(rules ? rules : "", err, cap);
    return l->rules ? 0 : -EINVAL;
}

int tls_listeners_load(const struct config *cfg, struct tls_listeners **out, char *err, size_t cap)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    struct tls_listeners *all = calloc(1, sizeof(*all) + n * sizeof(all->at[0]));
    int rc = 0;
    *out = NULL;
    if (!all)
        sl_panic("out of memory for TLS");
    pthread_mutex_init(&all->renewing, NULL);
    for (size_t i = 0; i < n && !rc; i++)
        if (speaks_tls(&l[i]) && (!l[i].controller || cfg_clustered(cfg)))
            rc = add(all, cfg, &l[i], err, cap);
    if (!rc && !all->n && cfg_clustered(cfg) && speaks_tls(cfg_controller(cfg))) // as a client only
        rc = start_threads(all, cfg, err, cap);
    if (!rc && all->stores)
        *out = all;
    else
        tls_listeners_free(all);
    return rc;
}

void tls_listeners_free(struct tls_listeners *all)
{
    if (!all)
        return;
    offload_destroy(all->handshakes);
    offload_destroy(all->stores);
    for (uint32_t i = 0; i < all->n; i++) {
        SSL_CTX_free(all->at[i].ctx);
        principal_rules_free(all->at[i].rules);
    }
    free(all);
}

struct tls_listener *tls_listener(struct tls_listeners *all, const char *name)
{
    for (uint32_t i = 0; all && i < all->n; i++)
        if (strcmp(all->at[i].l->name, name) == 0)
            return &all->at[i];
    return NULL;
}
