// This file implements a link's TLS; see link_private.h.
#include "engine/client/link_private.h"
#include "engine/client/security_private.h"

enum { BUFFER = 256 << 10, RECORD = 16 << 10, RECORD_ROOM = RECORD + 2048 };

struct link_tls {
    SSL *ssl;
    struct link_security *security;
    struct tls_key_use key;
    BIO *wire;              // the other end of OpenSSL's
    uint8_t record[RECORD]; // small pieces are put together here
    bool drained;           // OpenSSL has nothing to read, and a read that finds nothing is not free
};

struct link_tls *link_tls_new(struct link_security *s, const char *name)
{
    SSL *ssl = link_security_new_tls(s, name);
    if (!ssl)
        return NULL;
    struct link_tls *t = malloc(sizeof(*t));
    BIO *inner;
    if (!t || !BIO_new_bio_pair(&inner, BUFFER, &t->wire, BUFFER))
        sl_panic("out of memory for TLS");
    t->ssl = ssl;
    t->security = s;
    t->key = (struct tls_key_use){.limit = s->key_update_bytes};
    SSL_set_bio(ssl, inner, inner);
    t->drained = false;
    return t;
}

void link_tls_free(struct link_tls *t)
{
    if (!t)
        return;
    SSL_free(t->ssl);
    BIO_free(t->wire);
    free(t);
}

bool link_tls_ready(const struct link_tls *t)
{
    return SSL_is_init_finished(t->ssl);
}

// What is left of pieces, a record at a time.
struct pieces {
    const struct iovec *iov, *end;
    size_t at;
};

static struct iovec next_record(struct link_tls *t, struct pieces *p)
{
    struct iovec record = {t->record, 0};
    while (p->iov < p->end && record.iov_len < RECORD) {
        uint8_t *from = (uint8_t *)p->iov->iov_base + p->at;
        size_t n = SL_MIN(p->iov->iov_len - p->at, RECORD - record.iov_len);
        if (n == RECORD)
            record.iov_base = from;
        else if (n)
            memcpy(t->record + record.iov_len, from, n);
        record.iov_len += n;
        p->at += n;
        if (p->at == p->iov->iov_len)
            *p = (struct pieces){p->iov + 1, p->end, 0};
    }
    return record;
}

size_t link_tls_seal(struct link_tls *t, const struct iovec *iov, uint32_t n)
{
    struct pieces p = {iov, iov + n, 0};
    size_t total = 0;
    while (p.iov < p.end && BIO_ctrl_get_write_guarantee(SSL_get_wbio(t->ssl)) >= RECORD_ROOM) {
        struct iovec record = next_record(t, &p);
        if (!tls_keys_write(t->ssl, &t->key, record.iov_base, record.iov_len))
            break;
        total += record.iov_len;
    }
    return total;
}

struct iovec link_tls_sealed(struct link_tls *t)
{
    char *p = NULL;
    int n = BIO_nread0(t->wire, &p);
    return (struct iovec){p, (size_t)SL_MAX(n, 0)};
}

void link_tls_sent(struct link_tls *t, size_t n)
{
    char *p;
    (void)BIO_nread(t->wire, &p, (int)n);
}

struct iovec link_tls_room(struct link_tls *t)
{
    char *p = NULL;
    int n = BIO_nwrite0(t->wire, &p);
    SL_ASSERT(n > 0); // OpenSSL has taken all that there was
    return (struct iovec){p, (size_t)n};
}

void link_tls_received(struct link_tls *t, size_t n)
{
    char *p;
    (void)BIO_nwrite(t->wire, &p, (int)n);
    t->drained = false;
}

int32_t link_tls_open(struct link_tls *t, uint8_t *out, uint32_t cap, char *why, size_t why_cap)
{
    if (t->drained)
        return 0;
    size_t total = 0, got;
    tls_clear_errors();
    while (total < cap && !t->drained && SSL_read_ex(t->ssl, out + total, cap - total, &got) == 1) {
        total += got;
        t->drained = !SSL_has_pending(t->ssl) && !BIO_ctrl_pending(SSL_get_rbio(t->ssl));
    }
    if (total) // an end or an error behind them shows again at the next call
        return (int32_t)total;
    int what = SSL_get_error(t->ssl, 0);
    if (what == SSL_ERROR_WANT_READ)
        return 0;
    if (what == SSL_ERROR_ZERO_RETURN)
        return -ECONNRESET;
    tls_client_why(t->ssl, why, why_cap);
    // Callers retry after a lost connection, and not after a rejected certificate.
    return link_security_tls_failed(t->security, t->ssl) ? -ECONNRESET : -EKEYREJECTED;
}
