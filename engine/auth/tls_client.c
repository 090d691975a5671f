#include "engine/auth/tls_client.h"

#include "engine/auth/keystore.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/config/config.h"
#include "engine/base/hash.h"
#include "engine/base/log.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

static const char *value(const struct jaas_option *settings, const char *key)
{
    const char *v = jaas_find(settings, "ssl.", key);
    return v && *v ? v : NULL;
}

static const char *either(const char *a, const char *b)
{
    return a ? a : b;
}

// What a store that was read has left in `err`.
static void warn(const char *err)
{
    if (*err)
        sl_log(SL_WARN, "login", "%s", err);
}

// Without any no server is trusted, and the handshake says so. An OpenSSL that came along with the program looks where Debian's
// package would have put a link.
static void trust_system(SSL_CTX *ctx)
{
    static const char *const bundles[] = {"/etc/ssl/certs/ca-certificates.crt",
                                          "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
                                          "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"};
    struct stat st;
    bool found = getenv(X509_get_default_cert_file_env()) || !stat(X509_get_default_cert_file(), &st);
    (void)SSL_CTX_set_default_verify_paths(ctx);
    for (size_t i = 0; i < SL_ARRAY_LEN(bundles) && !found; i++)
        found = SSL_CTX_load_verify_file(ctx, bundles[i]) == 1;
}

static int set_anchors(SSL_CTX *ctx, const struct jaas_option *settings, char *err, size_t cap)
{
    const char *location = value(settings, "truststore.location"), *ca = value(settings, "ca.location"),
               *text = value(settings, "truststore.certificates");
    STACK_OF(X509) *anchors = NULL;
    struct stat st;
    if (!location && !text)
        text = value(settings, "ca.pem");
    if (!location && !text && ca && strcmp(ca, "probe") != 0)
        location = ca;
    if (!location && !text) {
        trust_system(ctx);
        return 0;
    }
    if (location && location == ca && !stat(ca, &st) &&
        S_ISDIR(st.st_mode)) // with the links of `openssl rehash`
        return SSL_CTX_load_verify_dir(ctx, ca) == 1
                   ? 0
                   : sasl_refuse(err, cap, "ssl.ca.location=%s: cannot be used", ca);
    int rc = truststore_load(location, value(settings, "truststore.password"), text, &anchors, err, cap);
    if (rc)
        return rc;
    warn(err);
    for (int i = 0; i < sk_X509_num(anchors); i++)
        (void)X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), sk_X509_value(anchors, i));
    sk_X509_pop_free(anchors, X509_free);
    (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx),
                                      X509_V_FLAG_PARTIAL_CHAIN); // as Java: an anchor need not be a root
    return 0;
}

static int use_keystore(SSL_CTX *ctx, const struct keystore_source *source, char *err, size_t cap)
{
    struct keystore ks;
    int rc = keystore_load(source, &ks, err, cap);
    if (rc)
        return rc;
    warn(err);
    if (SSL_CTX_use_cert_and_key(ctx, ks.cert, ks.key, ks.chain, 1) != 1) {
        const char *why = ERR_reason_error_string(ERR_peek_last_error());
        rc = sasl_refuse(err, cap, "the keystore's certificate cannot be used: %s",
                         why ? why : "OpenSSL refuses it");
    }
    keystore_free(&ks);
    return rc;
}

static int set_certificate(SSL_CTX *ctx, const struct jaas_option *settings, char *err, size_t cap)
{
    const char *key_file = value(settings, "key.location"),
               *chain_file = value(settings, "certificate.location");
    struct keystore_source s = {.location = value(settings, "keystore.location"),
                                .password = value(settings, "keystore.password"),
                                .key_password = value(settings, "key.password"),
                                .key = either(value(settings, "keystore.key"), value(settings, "key.pem")),
                                .certificates = either(value(settings, "keystore.certificate.chain"),
                                                       value(settings, "certificate.pem"))};
    if (!key_file && !chain_file)
        return s.location || s.key || s.certificates ? use_keystore(ctx, &s, err, cap) : 0;
    if (!key_file || !chain_file)
        return sasl_refuse(err, cap, "ssl.key.location and ssl.certificate.location: each needs the other");
    char *key = config_read_text(key_file, err, cap),
         *chain = key ? config_read_text(chain_file, err, cap) : NULL;
    s.key = key;
    s.certificates = chain;
    int rc = chain ? use_keystore(ctx, &s, err, cap) : -EINVAL;
    free(key);
    free(chain);
    return rc;
}

static int set_versions(SSL_CTX *ctx, const char *list, char *err, size_t cap)
{
    bool old = !list || strcasestr(list, "TLSv1.2"), new = !list || strcasestr(list, "TLSv1.3");
    if ((old || new) && SSL_CTX_set_min_proto_version(ctx, old ? TLS1_2_VERSION : TLS1_3_VERSION) == 1 &&
        SSL_CTX_set_max_proto_version(ctx, new ? TLS1_3_VERSION : TLS1_2_VERSION) == 1)
        return 0;
    return sasl_refuse(err, cap, "ssl.enabled.protocols: must have TLSv1.2 or TLSv1.3");
}

SSL_CTX *tls_client_make(const struct jaas_option *settings, char *err, size_t cap)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    if (!ctx)
        sl_panic("out of memory for TLS");
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    const char *verify = jaas_find(settings, "", "enable.ssl.certificate.verification");
    SSL_CTX_set_verify(ctx, verify && !strcasecmp(verify, "false") ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_cert_verify_callback(ctx, truststore_verify, NULL);
    int rc = set_versions(ctx, value(settings, "enabled.protocols"), err, cap);
    if (!rc)
        rc = set_anchors(ctx, settings, err, cap);
    if (!rc)
        rc = set_certificate(ctx, settings, err, cap);
    ERR_clear_error();
    if (rc)
        SSL_CTX_free(ctx);
    return rc ? NULL : ctx;
}

int tls_store_stamp(const char *path, uint64_t *stamp)
{
    struct stat st;
    if (stat(path, &st))
        return -errno;
    if (!S_ISREG(st.st_mode))
        return -ESPIPE;
    int64_t facts[] = {(int64_t)st.st_ino, st.st_size, st.st_mtim.tv_sec, st.st_ctim.tv_sec,
                       st.st_ctim.tv_nsec};
    *stamp = sl_hash64(facts, sizeof(facts), *stamp);
    return 0;
}

uint64_t tls_client_stamp(const struct jaas_option *settings)
{
    static const char *const files[] = {"keystore.location", "key.location", "certificate.location",
                                        "truststore.location"};
    const char *ca = value(settings, "ca.location");
    uint64_t stamp = 1;
    for (size_t i = 0; i < SL_ARRAY_LEN(files); i++)
        if (value(settings, files[i]) && tls_store_stamp(value(settings, files[i]), &stamp))
            return 0;
    struct stat st;
    bool is_file = ca && strcmp(ca, "probe") != 0 && (stat(ca, &st) || !S_ISDIR(st.st_mode));
    return is_file && tls_store_stamp(ca, &stamp) ? 0 : stamp;
}

SSL *tls_client_begin(SSL_CTX *ctx, const struct jaas_option *settings, const char *host)
{
    const char *how = jaas_find(settings, "", cfg_key_name(CFG_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM));
    bool checks_name = !how || (*how && strcasecmp(how, "none") != 0);
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(host);
    SSL *ssl = *host ? SSL_new(ctx) : NULL;
    bool ok = ssl && (address || SSL_set_tlsext_host_name(ssl, host) == 1) &&
              (!checks_name || SSL_set1_host(ssl, host) == 1);
    ASN1_OCTET_STRING_free(address);
    if (!ok) {
        SSL_free(ssl);
        return NULL;
    }
    SSL_set_connect_state(ssl);
    return ssl;
}

static const char *advice(int reason)
{
    switch (reason) {
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
        return "; it requires a client certificate: set ssl.keystore.location";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
        return "; ssl.keystore.location needs a client's certificate from an authority in the broker's "
               "truststore";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
        return "; renew the certificate in ssl.keystore.location";
    case SSL_R_WRONG_VERSION_NUMBER:
        return "; that port does not use TLS";
    default:
        return "";
    }
}

void tls_client_why(const SSL *ssl, char *out, size_t cap)
{
    long verdict = SSL_get_verify_mode(ssl) == SSL_VERIFY_NONE ? X509_V_OK : SSL_get_verify_result(ssl);
    unsigned long error = ERR_peek_last_error();
    const char *text = error ? ERR_reason_error_string(error) : NULL;
    if (verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH)
        snprintf(out, cap,
                 "its certificate is for other names: use one of them, or set "
                 "ssl.endpoint.identification.algorithm to nothing");
    else if (verdict == X509_V_ERR_CERT_HAS_EXPIRED || verdict == X509_V_ERR_CERT_NOT_YET_VALID)
        snprintf(out, cap, "its %s: renew it, or compare the clocks", X509_verify_cert_error_string(verdict));
    else if (verdict != X509_V_OK)
        snprintf(out, cap,
                 "its certificate is not trusted (%s): ssl.truststore.location must have its authority",
                 X509_verify_cert_error_string(verdict));
    else
        snprintf(out, cap, "TLS failed: %s%s", text ? text : "the connection was closed",
                 advice(ERR_GET_REASON(error)));
    ERR_clear_error();
}
