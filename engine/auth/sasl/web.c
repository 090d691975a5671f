#include "engine/auth/sasl/web.h"

#include "engine/auth/keystore.h"
#include "engine/auth/sasl/jwks_private.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/auth/tls_client.h"
#include "engine/config/config.h"
#include "engine/config/config_env.h"
#include "engine/base/log.h"
#include "engine/http/client.h"

#include <ctype.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <strings.h>
#include <sys/stat.h>

enum { CONNECT_MS = 10000, READ_MS = 20000, RESPONSE_MAX = 1 << 20, QUOTE_MAX = 300 };

// ---- TLS ---------------------------------------------------------------------------------------------------------------
// Owns the texts of a struct http_tls.
struct pem_texts {
    BIO *authorities, *identity;
};

static const char *text_of(BIO *b)
{
    char *text = NULL;
    if (!BIO_pending(b))
        return NULL;
    SL_ASSERT(BIO_write(b, "", 1) == 1);
    (void)BIO_get_mem_data(b, &text);
    return text;
}

static void write_authorities(SSL_CTX *ctx, BIO *out)
{
    STACK_OF(X509) *all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    for (int i = 0; i < sk_X509_num(all); i++)
        SL_ASSERT(PEM_write_bio_X509(out, sk_X509_value(all, i)));
    sk_X509_pop_free(all, X509_free);
}

static void write_identity(SSL_CTX *ctx, BIO *out)
{
    STACK_OF(X509) *chain = NULL;
    if (!SSL_CTX_get0_certificate(ctx))
        return;
    SL_ASSERT(PEM_write_bio_X509(out, SSL_CTX_get0_certificate(ctx)));
    (void)SSL_CTX_get0_chain_certs(ctx, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++)
        SL_ASSERT(PEM_write_bio_X509(out, sk_X509_value(chain, i)));
    SL_ASSERT(PEM_write_bio_PrivateKey(out, SSL_CTX_get0_privatekey(ctx), NULL, NULL, 0, NULL, NULL));
}

// Java would trust this store alone. Here a provider that the system trusts stays trusted, also when the store cannot be read.
static void add_java_store(const char *path, BIO *out)
{
    char why[512], *password = config_java_option(getenv("KAFKA_OPTS"), "javax.net.ssl.trustStorePassword");
    STACK_OF(X509) *anchors = NULL;
    if (truststore_load(path, password, NULL, &anchors, why, sizeof(why))) {
        SL_LOG_EVERY(60000, SL_WARN, "login", "ignoring -Djavax.net.ssl.trustStore of KAFKA_OPTS: %s", why);
    } else {
        for (int i = 0; i < sk_X509_num(anchors); i++)
            SL_ASSERT(PEM_write_bio_X509(out, sk_X509_value(anchors, i)));
        sk_X509_pop_free(anchors, X509_free);
    }
    free(password);
}

static bool is_set(const struct jaas_option *settings, const char *key)
{
    const char *value = jaas_find(settings, "ssl.", key);
    return value && *value;
}

static bool has_tls_settings(const struct jaas_option *o)
{
    while (o && strncmp(o->key, "ssl.", strlen("ssl.")) != 0)
        o = o->next;
    return o;
}

static bool is_directory(const char *path)
{
    struct stat st;
    return path && !stat(path, &st) && S_ISDIR(st.st_mode);
}

static int use_ca_location(const struct web_endpoint *e, struct pem_texts *pem, struct http_tls *out,
                           char *err, size_t cap)
{
    char why[512];
    STACK_OF(X509) *anchors = NULL;
    if (is_directory(e->ca_location)) {
        out->authorities_dir = e->ca_location;
        return 0;
    }
    if (truststore_load(e->ca_location, NULL, e->ca_pem, &anchors, why, sizeof(why)))
        return sasl_refuse(err, cap, "https.ca.%s: %s", e->ca_location ? "location" : "pem", why);
    for (int i = 0; i < sk_X509_num(anchors); i++)
        SL_ASSERT(PEM_write_bio_X509(pem->authorities, sk_X509_value(anchors, i)));
    sk_X509_pop_free(anchors, X509_free);
    return 0;
}

// The stores are read as for a broker connection, in any format, and handed on as PEM.
static int read_tls(const struct web_endpoint *e, struct pem_texts *pem, struct http_tls *out, char *err,
                    size_t cap)
{
    const char *check = jaas_find(e->tls, "ssl.", "endpoint.identification.algorithm"),
               *dir = getenv(X509_get_default_cert_dir_env());
    const char *ca = jaas_find(e->tls, "ssl.", "ca.location");
    bool own_ca = e->ca_location ? strcmp(e->ca_location, "probe") != 0 : e->ca_pem != NULL;
    bool system = !own_ca && !is_set(e->tls, "truststore.location") &&
                  !is_set(e->tls, "truststore.certificates") && !is_set(e->tls, "ca.location") &&
                  !is_set(e->tls, "ca.pem");
    char *java = system ? config_java_option(getenv("KAFKA_OPTS"), "javax.net.ssl.trustStore") : NULL;
    // Reading the system's authorities takes long, and libcurl does it again: so only where it would not find the same ones.
    bool needed =
        has_tls_settings(e->tls) || java || (system && (dir || getenv(X509_get_default_cert_file_env())));
    SSL_CTX *ctx = needed ? tls_client_make(e->tls, err, cap) : NULL;
    int rc = needed && !ctx ? -EINVAL : own_ca ? use_ca_location(e, pem, out, err, cap) : 0;
    if (!rc && ctx) {
        if (!own_ca)
            write_authorities(ctx, pem->authorities);
        if (java)
            add_java_store(java, pem->authorities);
        if (system)
            out->authorities_dir = dir ? dir : X509_get_default_cert_dir();
        else if (!own_ca && is_directory(ca)) // the context reads it only on demand
            out->authorities_dir = ca;
        write_identity(ctx, pem->identity);
        out->no_tls12 = SSL_CTX_get_min_proto_version(ctx) == TLS1_3_VERSION;
        out->no_tls13 = SSL_CTX_get_max_proto_version(ctx) == TLS1_2_VERSION;
    }
    out->any_host_name = check && (!*check || !strcasecmp(check, "none"));
    out->authorities = text_of(pem->authorities);
    out->identity = text_of(pem->identity);
    SSL_CTX_free(ctx);
    free(java);
    return rc;
}

// ---- requests ----------------------------------------------------------------------------------------------------------
bool web_is_file(const char *url)
{
    return !strncasecmp(url, "file:", strlen("file:"));
}

bool web_url_ok(const char *url)
{
    return web_is_file(url) || http_url_ok(url);
}

void web_form_encode(struct sbuf *out, const char *text)
{
    for (const unsigned char *p = (const unsigned char *)text; *p; p++)
        if (isalnum(*p) || strchr("-_.*", *p))
            sbuf_putc(out, (char)*p);
        else
            sbuf_printf(out, "%%%02X", *p);
}

static int read_file(const char *url, struct sbuf *body, char *err, size_t cap)
{
    const char *path = url + strlen("file:");
    char *text = config_read_text(strncmp(path, "//", 2) ? path : path + 2, err, cap);
    if (!text)
        return -EINVAL;
    sbuf_puts(body, text);
    free(text);
    return 0;
}

// The provider's words go to logs and terminals: no control characters, and not too many.
static void quote(struct sbuf *out, const char *text)
{
    sbuf_puts(out, text ? ": " : "");
    for (size_t i = 0; text && text[i] && i < QUOTE_MAX; i++)
        sbuf_putc(out, text[i] >= ' ' && text[i] <= '~' ? text[i] : ' ');
}

// These are the statuses that Kafka's clients do not retry.
static bool is_final(int status)
{
    return (status >= 400 && status <= 415 && status != 408) || status == 501 || status == 505;
}

static int describe_status(int status, const struct sbuf *body, char *err, size_t cap)
{
    struct arena a;
    struct sbuf words = {0};
    arena_init(&a, RESPONSE_MAX);
    const struct json *said = json_parse(sbuf_cstr(body), body->len, &a, err, cap);
    quote(&words, jwt_text(said, "error"));
    quote(&words, jwt_text(said, "error_description"));
    int rc = sasl_refuse(err, cap, "it responds with HTTP status %d%s", status, sbuf_cstr(&words));
    sbuf_free(&words);
    arena_free(&a);
    return is_final(status) ? rc : -EAGAIN;
}

int web_send(const struct web_endpoint *to, struct http_request *q, struct sbuf *body, char *err, size_t cap)
{
    struct pem_texts pem = {BIO_new(BIO_s_mem()), BIO_new(BIO_s_secmem())};
    SL_ASSERT(pem.authorities && pem.identity);
    q->tls = (struct http_tls){0};
    bool plain = !strncasecmp(to->url, "http:", strlen("http:"));
    // Reading the stores is slow, and a request with headers or a body is never redirected to https.
    int rc = plain && (q->headers || q->body) ? 0 : read_tls(to, &pem, &q->tls, err, cap);
    if (!rc || plain)
        rc = http_send(q, body, err, cap);
    q->tls = (struct http_tls){0};
    BIO_free(pem.authorities);
    BIO_free(pem.identity);
    ERR_clear_error();
    return rc;
}

static int send_request(const struct web_request *q, struct sbuf *body, char *err, size_t cap)
{
    char why[512];
    struct sbuf authorization = {0};
    sbuf_printf(&authorization, "Authorization: Basic %s", q->basic ?: "");
    const char *const headers[] = {"Accept: application/json, */*",
                                   q->basic ? sbuf_cstr(&authorization) : NULL, NULL};
    struct http_request request = {.url = q->to->url,
                                   .headers = q->form ? headers : NULL,
                                   .body = q->form,
                                   .body_n = q->form ? strlen(q->form) : 0,
                                   .response_max = RESPONSE_MAX,
                                   .connect_ms = q->to->connect_ms > 0 ? q->to->connect_ms : CONNECT_MS,
                                   .cancel = q->cancel};
    request.total_ms = request.connect_ms + (q->to->read_ms > 0 ? q->to->read_ms : READ_MS);
    int status = web_send(q->to, &request, body, why, sizeof(why));
    sbuf_free(&authorization);
    if (status > 0)
        return status == 200 ? 0 : describe_status(status, body, err, cap);
    if (status == -EKEYREJECTED)
        return sasl_refuse(err, cap,
                           "%s; the broker connection's truststore does not apply to the provider: put "
                           "ssl.truststore.location=\"FILE\" inside sasl.jaas.config%s",
                           why, q->form ? ", or set https.ca.location for the command line" : "");
    int rc = sasl_refuse(
        err, cap, "%s%s", why,
        status == -ETIMEDOUT ? "; see sasl.login.connect.timeout.ms and sasl.login.read.timeout.ms" : "");
    return status == -ETIMEDOUT || status == -EIO ? -EAGAIN : rc;
}

int web_fetch(const struct web_request *q, struct sbuf *body, char *err, size_t cap)
{
    return web_is_file(q->to->url) ? read_file(q->to->url, body, err, cap) : send_request(q, body, err, cap);
}
