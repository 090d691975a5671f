// See tls.h.
#include "net/tls/tls_private.h"

#include "engine/base/err.h"
#include "net/wire.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>

enum {
    RECORD = 16 << 10,    // plaintext of a full record
    RECORD_MORE = 128,    // what sealing adds to one, at most
    SEAL_MAX = 128 << 10, // plaintext that one send takes
    OUT_MAX = 512 << 10,  // sealed and not taken by a peer that goes on asking for more, such as new keys
};

// ---- what OpenSSL takes for a socket ---------------------------------------------------------------------------------------
static int bio_read(BIO *b, char *out, int n)
{
    struct tls *t = BIO_get_data(b);
    BIO_clear_retry_flags(b);
    struct tls_shake *s = t->shake;
    if (s && s->taken_at < s->taken.len) {
        size_t k = SL_MIN((size_t)SL_MAX(n, 0), s->taken.len - s->taken_at);
        memcpy(out, s->taken.data + s->taken_at, k);
        s->taken_at += k;
        return (int)k;
    }
    struct tls_in *in = t->in;
    if (!in || (!in->n && !in->next(in))) {
        BIO_set_retry_read(b);
        return -1;
    }
    uint32_t k = SL_MIN((uint32_t)SL_MAX(n, 0), in->n);
    memcpy(out, in->p, k);
    in->p += k;
    in->n -= k;
    return (int)k;
}

static void out_reserve(struct tls *t, uint32_t n)
{
    if (t->out_cap - t->out_n >= n)
        return;
    uint32_t cap = SL_MAX(t->out_cap * 2, t->out_n + n);
    uint8_t *more = realloc(t->out, cap);
    if (!more)
        sl_panic("out of memory for TLS");
    t->out = more;
    t->out_cap = cap;
}

static int bio_write(BIO *b, const char *p, int n)
{
    struct tls *t = BIO_get_data(b);
    uint32_t k = (uint32_t)SL_MAX(n, 0);
    BIO_clear_retry_flags(b);
    out_reserve(t, k);
    memcpy(t->out + t->out_n, p, k);
    t->out_n += k;
    return n;
}

static long bio_ctrl(BIO *b, int cmd, long num, void *p)
{
    (void)b, (void)num, (void)p;
    return cmd == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method(void)
{
    static BIO_METHOD *m; // made by tls_listeners_load, before there are threads
    if (!m) {
        m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "wire");
        if (!m || !BIO_meth_set_read(m, bio_read) || !BIO_meth_set_write(m, bio_write) ||
            !BIO_meth_set_ctrl(m, bio_ctrl))
            sl_panic("out of memory for TLS");
    }
    return m;
}

void tls_prepare(void)
{
    (void)method();
}

struct tls *tls_new(struct tls_listener *l, struct offload_inbox *inbox, uint64_t now)
{
    struct tls *t = calloc(1, sizeof(*t));
    if (!t)
        return NULL;
    BIO *b = BIO_new(method());
    t->shake = calloc(1, sizeof(*t->shake));
    pthread_mutex_lock(&l->lock);
    t->ssl = SSL_new(l->stores.server);
    pthread_mutex_unlock(&l->lock);
    if (!b || !t->shake || !t->ssl) {
        BIO_free(b);
        tls_free(t);
        return NULL;
    }
    BIO_set_data(b, t);
    BIO_set_init(b, 1);
    SSL_set_bio(t->ssl, b, b);
    SSL_set_accept_state(t->ssl);
    t->listener = l;
    t->key.limit = (uint64_t)cfg_int(l->cfg, CFG_SLUICE_TLS_KEY_UPDATE_BYTES);
    t->shake->inbox = inbox;
    t->shake->since = now;
    return t;
}

void tls_free(struct tls *t)
{
    if (!t)
        return;
    SSL_free(t->ssl);
    tls_shake_free(t);
    free(t->user);
    free(t->out);
    free(t->going);
    free(t);
}

// ---- sending -----------------------------------------------------------------------------------------------------------
static void sent(struct io_op *op, int32_t res);

static void send_left(struct wire *w)
{
    struct tls *t = w->tls;
    t->op = (struct io_op){.done = sent};
    t->owner = w;
    io_send(w->io, &t->op, w->sock, &t->left, 1, 0);
}

void tls_push(struct wire *w)
{
    struct tls *t = w->tls;
    if (t->sending || t->working || !t->out_n)
        return;
    t->going = t->out;
    t->left = (struct iovec){.iov_base = t->going, .iov_len = t->out_n};
    t->going_cap = t->out_cap;
    t->out = NULL;
    t->out_n = t->out_cap = 0;
    t->sending = true;
    send_left(w);
}

// All has left, or nothing will any more.
static void ended(struct wire *w, int32_t error)
{
    struct tls *t = w->tls;
    struct io_op *op = t->asked;
    if (op && t->more && !t->out) { // the next send needs as much
        t->out = t->going;
        t->out_cap = t->going_cap;
    } else {
        free(t->going);
    }
    t->going = NULL;
    t->sending = false;
    if (!error)
        tls_push(w);
    if (t->sending)
        return;
    t->asked = NULL;
    if (op) {
        op->flags = 0;
        op->done(op, error ? error : t->asked_n);
    } else {
        w->idle(w);
    }
}

static void sent(struct io_op *op, int32_t res)
{
    struct tls *t = SL_CONTAINER_OF(op, struct tls, op);
    struct wire *w = t->owner;
    if (res < 0 && res != -EAGAIN && res != -EINTR) {
        ended(w, res);
        return;
    }
    size_t n = res > 0 ? (size_t)res : 0;
    t->left.iov_base = (uint8_t *)t->left.iov_base + n;
    t->left.iov_len -= n;
    if (t->left.iov_len)
        send_left(w);
    else
        ended(w, 0);
}

static bool seal(struct tls *t, const void *p, size_t n)
{
    return !n || tls_keys_write(t->ssl, &t->key, p, n);
}

// In full records: small pieces are put together first. How many bytes; -EPIPE: there is no session any more.
static int32_t seal_all(struct tls *t, const struct iovec *iov, uint32_t n)
{
    uint8_t small[RECORD];
    size_t have = 0, total = 0;
    bool ok = true;
    for (uint32_t i = 0; i < n && ok && total < SEAL_MAX; i++) {
        const uint8_t *p = iov[i].iov_base;
        size_t left = SL_MIN(iov[i].iov_len, SEAL_MAX - total);
        total += left;
        while (left && ok) {
            size_t whole = have ? 0 : left - left % RECORD, k = SL_MIN(left, RECORD - have);
            if (whole) {
                ok = seal(t, p, whole);
                k = whole;
            } else {
                memcpy(small + have, p, k);
                have += k;
            }
            if (have == RECORD) {
                ok = ok && seal(t, small, have);
                have = 0;
            }
            p += k;
            left -= k;
        }
    }
    ok = ok && seal(t, small, have);
    return ok ? (int32_t)total : -EPIPE;
}

void tls_send(struct wire *w, struct io_op *op, const struct iovec *iov, uint32_t n)
{
    struct tls *t = w->tls;
    SL_ASSERT(!t->asked);
    tls_clear_errors();
    t->asked = op;
    size_t bytes = 0;
    for (uint32_t i = 0; i < n; i++)
        bytes += iov[i].iov_len;
    t->more = bytes > SEAL_MAX;
    bytes = SL_MIN(bytes, (size_t)SEAL_MAX);
    out_reserve(
        t, (uint32_t)(bytes + (bytes / RECORD + 1) * RECORD_MORE)); // growing would copy all of it once more
    t->asked_n = seal_all(t, iov, n);
    if (t->asked_n < 0) { // its send fails, and that tells the connection
        io_shutdown(w->io, w->sock);
        (void)bio_write(SSL_get_wbio(t->ssl), "", 1);
    }
    tls_push(w);
}

void tls_bye(struct wire *w)
{
    if (w->tls->working) {
        if (w->tls->shake->rounds ==
            1) // it left after its hello; behind a later flight there may be a request
            tls_drop(w->tls);
        return;
    }
    tls_clear_errors();
    if (SSL_is_init_finished(w->tls->ssl) && !(SSL_get_shutdown(w->tls->ssl) & SSL_SENT_SHUTDOWN))
        (void)SSL_shutdown(w->tls->ssl);
    tls_push(w);
}

size_t tls_unsent(const struct tls *t)
{
    return t->sending ? t->left.iov_len : 0;
}

bool tls_busy(const struct tls *t)
{
    return t->sending || t->working;
}

// ---- receiving ---------------------------------------------------------------------------------------------------------
int32_t tls_open(struct wire *w, struct tls_in *in, uint8_t *out, uint32_t cap)
{
    struct tls *t = w->tls;
    size_t got = 0;
    if (sl_unlikely(!t->ready))
        return tls_shake(w, in);
    tls_clear_errors();
    t->in = in;
    int rc = SSL_read_ex(t->ssl, out, cap, &got);
    int what = rc == 1 ? SSL_ERROR_NONE : SSL_get_error(t->ssl, rc);
    t->in = NULL;
    if (t->shake && t->shake->taken_at == t->shake->taken.len)
        tls_shake_free(t);
    tls_push(w);
    if (t->out_n > OUT_MAX)
        return -EPROTO;
    if (what == SSL_ERROR_NONE)
        return (int32_t)got;
    if (what == SSL_ERROR_WANT_READ)
        return -EAGAIN;
    t->dropped = true; // what lies behind the end is not read
    return what == SSL_ERROR_ZERO_RETURN ? 0 : -EPROTO;
}

const char *tls_why(const struct tls *t)
{
    if (!t->ready)
        return t->shake->why;
    const char *text = ERR_reason_error_string(ERR_peek_last_error());
    return text ? text : "the connection was lost";
}

bool tls_pending(const struct tls *t)
{
    if (t->dropped || t->working)
        return false;
    if (!t->ready)
        return t->shake->result || t->shake->arrived.len;
    return t->shake || SSL_pending(t->ssl) > 0;
}

void tls_drop(struct tls *t)
{
    t->dropped = true;
    if (t->shake)
        __atomic_store_n(&t->shake->gone, true, __ATOMIC_RELAXED);
}
