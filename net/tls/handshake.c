// This file runs TLS handshakes. A signature takes up to milliseconds, so each flight of the client is a job
// for another thread. The reactor copies what arrives, which keeps the receive buffers that all connections
// share free however long the line is.
#include "net/tls/tls_private.h"

#include "net/wire.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

enum {
    HANDSHAKE = 0x16, // the first byte of a client that speaks TLS
    ARRIVED_MAX = 32 << 10,
};

// ---- on the thread ---------------------------------------------------------------------------------------------------
static const char *advice(unsigned long e)
{
    switch (ERR_GET_LIB(e) == ERR_LIB_SSL ? ERR_GET_REASON(e) : 0) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        return "ssl.client.auth=required, and the client has no certificate from an issuer in our truststore";
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
        return "the client's certificate is rejected by our truststore";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return "the client does not trust the issuer of our certificate: add it to the client's "
               "ssl.truststore.location";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
        return "the client's ssl.truststore.location does not cover our certificate, or it connects by a "
               "name that the certificate lacks";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
        return "our certificate has expired, by the client's clock";
    case SSL_R_UNSUPPORTED_PROTOCOL:
        return "the client supports none of ssl.enabled.protocols";
    case SSL_R_NO_SHARED_CIPHER:
        return "the client offers no cipher suite that fits ssl.cipher.suites and our key";
    default:
        return "the handshake was interrupted";
    }
}

static int32_t failed(struct tls *t)
{
    unsigned long e = ERR_peek_last_error();
    long verdict = SSL_get_verify_result(t->ssl);
    const char *reason =
        verdict == X509_V_OK ? ERR_reason_error_string(e) : X509_verify_cert_error_string(verdict);
    snprintf(t->shake->why, sizeof(t->shake->why), "%s (%s)", advice(e), reason ? reason : "closed");
    return -EPROTO;
}

// A certificate may have an empty subject. As in upstream, that is the user without a name.
static int32_t name_user(struct tls *t, X509 *cert)
{
    struct sbuf dn, name;
    sbuf_init(&dn);
    sbuf_init(&name);
    int rc = principal_dn(X509_get_subject_name(cert), &dn);
    if (!rc && dn.len && !principal_name_ok(dn.data, dn.len))
        rc = -EINVAL;
    if (!rc)
        rc = principal_rules_apply(t->listener->rules, sbuf_cstr(&dn), &name);
    if (!rc && (!name.len || principal_name_ok(name.data, name.len)))
        t->user = strdup(sbuf_cstr(&name));
    if (!t->user) {
        t->shake->cause = rc == -ENOENT
                              ? "the client's certificate matches none of ssl.principal.mapping.rules"
                              : "the client's certificate gives no user's name: not ANONYMOUS, *, control "
                                "characters or over 1024 bytes";
        snprintf(t->shake->why, sizeof(t->shake->why), "%s; its subject is %.190s", t->shake->cause,
                 sbuf_cstr(&dn));
    }
    sbuf_free(&dn);
    sbuf_free(&name);
    return t->user ? TLS_READY : -EPROTO;
}

static void work(struct offload_job *j)
{
    struct tls_shake *s = SL_CONTAINER_OF(j, struct tls_shake, job);
    struct tls *t = s->wire->tls;
    if (__atomic_load_n(&s->gone, __ATOMIC_RELAXED))
        return;
    ERR_clear_error();
    int rc = SSL_do_handshake(t->ssl);
    X509 *cert = rc == 1 && t->listener->rules ? SSL_get0_peer_certificate(t->ssl) : NULL;
    if (rc == 1)
        s->result = cert ? name_user(t, cert) : TLS_READY;
    else if (SSL_get_error(t->ssl, rc) != SSL_ERROR_WANT_READ)
        s->result = failed(t);
}

// ---- on the reactor --------------------------------------------------------------------------------------------------
static void done(struct offload_job *j)
{
    struct tls_shake *s = SL_CONTAINER_OF(j, struct tls_shake, job);
    struct wire *w = s->wire;
    w->tls->working = false;
    s->since += io_now_ns(w->io) - s->queued;
    tls_push(w);
    w->idle(w);
}

static void append(struct sbuf *to, const void *p, size_t n)
{
    if (n && sbuf_append(to, p, n))
        sl_panic("out of memory for TLS");
}

// What arrived goes where OpenSSL reads.
static void hand_over(struct tls_shake *s)
{
    if (s->taken_at == s->taken.len) {
        sbuf_reset(&s->taken);
        s->taken_at = 0;
    }
    append(&s->taken, s->arrived.data, s->arrived.len);
    sbuf_reset(&s->arrived);
}

int32_t tls_shake(struct wire *w, struct tls_in *in)
{
    struct tls *t = w->tls;
    struct tls_shake *s = t->shake;
    if (!s->rounds && in->n && *in->p != HANDSHAKE)
        return -ENOMSG; // an alert would only confuse it
    do {
        append(&s->arrived, in->p, in->n);
        in->n = 0;
    } while (in->next(in));
    if (!t->working && !s->result && s->arrived.len) {
        hand_over(s);
        s->rounds++;
        s->wire = w;
        s->job = (struct offload_job){.work = work, .done = done};
        t->working = s->inbox != NULL;
        if (t->working) {
            s->queued = io_now_ns(w->io);
            offload_submit(t->listener->handshakes, s->inbox, &s->job);
        } else {
            work(&s->job);
            tls_push(w);
        }
    }
    if (t->working || !s->result)
        return -EAGAIN;
    hand_over(s);
    t->ready = s->result == TLS_READY;
    return s->result;
}

void tls_shake_free(struct tls *t)
{
    if (!t->shake)
        return;
    sbuf_free(&t->shake->arrived);
    sbuf_free(&t->shake->taken);
    free(t->shake);
    t->shake = NULL;
}

const char *tls_take_failure(struct tls *t)
{
    struct tls_shake *s = t->shake;
    if (t->ready || s->reported || s->result != -EPROTO)
        return NULL;
    s->reported = true;
    return s->cause ? s->cause : s->why;
}

bool tls_full(const struct tls *t)
{
    return t->working && t->shake->arrived.len > ARRIVED_MAX;
}

bool tls_ready(const struct tls *t)
{
    return t->ready;
}

const char *tls_user(const struct tls *t)
{
    return t->ready ? t->user : NULL;
}

uint64_t tls_shakes_since(const struct tls *t)
{
    return t->ready || t->working ? 0 : t->shake->since;
}
