// OpenSSL reads from and writes to memory; the socket is the reactor's.
#include "net/httpd/stream_private.h"

#include "engine/base/err.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <openssl/err.h>

enum { RECORD = 16 << 10 };

struct awaited {
    struct io_op op;
    struct httpd_stream *stream;
    struct fiber *fiber;
    int32_t res;
    bool over;
};

uint64_t httpd_stream_delay(const struct httpd_stream *s)
{
    return s->waiting ? s->waited + io_now_ns(s->io) - s->since : 0;
}

static void end_wait(struct httpd_stream *s, size_t bytes)
{
    s->waited = httpd_stream_delay(s);
    s->moved += bytes;
    if (s->moved >= RECORD || !s->heard)
        s->waited = s->moved = 0;
    s->heard |= bytes > 0;
    s->waiting = s->suspected = false;
}

static void awaited_done(struct io_op *op, int32_t res)
{
    struct awaited *w = SL_CONTAINER_OF(op, struct awaited, op);
    end_wait(w->stream, (size_t)SL_MAX(res, 0));
    w->res = res;
    w->over = true;
    fiber_wake(w->fiber);
}

static size_t transfer(struct httpd_stream *s, bool send, char *bytes, size_t n)
{
    while (!s->cut) {
        struct awaited w = {.op.done = awaited_done, .stream = s, .fiber = fiber_current()};
        struct iovec iov = {bytes, n};
        s->waiting = true;
        if (s->heard)
            s->since = io_now_ns(s->io);
        if (send)
            io_send(s->io, &w.op, s->sock, &iov, 1, 0);
        else
            io_recv(s->io, &w.op, s->sock, bytes, (uint32_t)n);
        fiber_park_until(&w.over);
        if (w.res != -EAGAIN && w.res != -EINTR)
            return (size_t)SL_MAX(w.res, 0);
    }
    return 0;
}

static bool send_records(struct httpd_stream *s)
{
    char *bytes;
    size_t at = 0, n = (size_t)BIO_get_mem_data(SSL_get_wbio(s->ssl), &bytes);
    for (size_t k; at < n && (k = transfer(s, true, bytes + at, n - at));)
        at += k;
    (void)BIO_reset(SSL_get_wbio(s->ssl));
    return at == n;
}

static bool receive_records(struct httpd_stream *s)
{
    char bytes[4096];
    int n = (int)transfer(s, false, bytes, sizeof(bytes));
    return n && BIO_write(SSL_get_rbio(s->ssl), bytes, n) == n;
}

static size_t transfer_tls(struct httpd_stream *s, bool send, char *bytes, size_t n)
{
    int most = (int)SL_MIN(n, (size_t)RECORD);
    while (!s->cut) {
        ERR_clear_error(); // the thread's fibers share its queue of errors
        int got = send ? SSL_write(s->ssl, bytes, most) : SSL_read(s->ssl, bytes, most);
        int error = SSL_get_error(s->ssl, got);
        ERR_clear_error();
        if (!send_records(s))
            break;
        if (got > 0)
            return (size_t)got;
        if (error != SSL_ERROR_WANT_READ || !receive_records(s))
            break;
    }
    httpd_stream_cut(s);
    return 0;
}

bool httpd_stream_secure(struct httpd_stream *s, SSL_CTX *ctx, const char *first, size_t n)
{
    s->ssl = SSL_new(ctx);
    if (!s->ssl)
        return false;
    SSL_set_bio(s->ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_accept_state(s->ssl);
    return SSL_get_wbio(s->ssl) && BIO_write(SSL_get_rbio(s->ssl), first, (int)n) == (int)n;
}

size_t httpd_stream_read(struct httpd_stream *s, char *bytes, size_t n)
{
    return (s->ssl ? transfer_tls : transfer)(s, false, bytes, n);
}

size_t httpd_stream_write(struct httpd_stream *s, const char *bytes, size_t n)
{
    return (s->ssl ? transfer_tls : transfer)(s, true, (char *)bytes, n);
}

void httpd_stream_cut(struct httpd_stream *s)
{
    if (!s->cut && s->resets)
        io_abort(s->io, s->sock);
    else if (!s->cut)
        io_shutdown(s->io, s->sock);
    s->cut = true;
}

void httpd_stream_end(struct httpd_stream *s)
{
    if (s->resets)
        httpd_stream_cut(s);
    if (s->ssl && !s->cut && SSL_is_init_finished(s->ssl) && SSL_shutdown(s->ssl) >= 0)
        (void)send_records(s);
    SSL_free(s->ssl);
    s->ssl = NULL;
}
