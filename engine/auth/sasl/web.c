#include "engine/auth/sasl/web.h"

#include "engine/auth/poller.h"
#include "engine/auth/sasl/fields_private.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/base/config.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/http.h>
#include <poll.h>
#include <strings.h>
#include <unistd.h>

// ---- answers -----------------------------------------------------------------------------------------------------------
// Without its end. rest->p is NULL if the line is not whole.
static struct span line_of(struct span *rest)
{
    struct span line = span_field(rest, '\n');
    line.n -= line.n && line.p[line.n - 1] == '\r';
    return line;
}

// The number at its front; -1: none, or beyond what an answer may have.
static int64_t number_of(struct span s, int base)
{
    char text[24] = "", *end;
    if (s.n)
        memcpy(text, s.p, SL_MIN(s.n, sizeof(text) - 1));
    long long n = strtoll(text, &end, base);
    return end == text || n < 0 || n > WEB_ANSWER_MAX ? -1 : n;
}

static bool is_header(struct span name, const char *which)
{
    return name.n == strlen(which) && !strncasecmp(name.p, which, name.n);
}

// False: it is not whole, or malformed.
static bool read_chunks(struct span rest, struct sbuf *body)
{
    for (;;) {
        int64_t n = number_of(line_of(&rest), 16);
        if (!rest.p || n < 0 || (size_t)n > rest.n)
            return false;
        if (!n)
            return true;
        sbuf_append(body, rest.p, (size_t)n);
        rest = (struct span){rest.p + n, rest.n - (size_t)n};
        line_of(&rest);
    }
}

int web_parse(const char *p, size_t n, bool ended, struct sbuf *body)
{
    struct span rest = {p, n}, line = line_of(&rest);
    int lacking = ended ? -1 : 0;
    int64_t length = -1;
    bool chunked = false;
    if (!rest.p)
        return lacking;
    int status =
        span_skip(&line, "HTTP/1.1 ") || span_skip(&line, "HTTP/1.0 ") ? (int)number_of(line, 10) : -1;
    if (status <= 0)
        return -1;
    while ((line = line_of(&rest)).n) {
        struct span name = span_field(&line, ':');
        chunked |= is_header(name, "Transfer-Encoding");
        if (is_header(name, "Content-Length"))
            length = number_of(line, 10);
    }
    if (rest.p && chunked)
        return read_chunks(rest, body) ? status : lacking;
    if (!rest.p || (length < 0 ? !ended : rest.n < (size_t)length))
        return lacking;
    sbuf_append(body, rest.p, length < 0 ? rest.n : (size_t)length);
    return status;
}

// ---- the connection ----------------------------------------------------------------------------------------------------
struct call {
    char *host, *port, *path;
    char name[256]; // the host without brackets
    int secure, fd;
    int64_t deadline;
    BIO *bio;
    SSL *ssl; // the BIO's
    char *err;
    size_t cap;
};

static bool wait_for(const struct call *c, short events)
{
    int64_t left = c->deadline - poller_now_ms();
    return left > 0 && poll(&(struct pollfd){.fd = c->fd, .events = events}, 1, (int)left) > 0;
}

// 0 or an errno.
static int dial_one(struct call *c, const struct addrinfo *a)
{
    c->fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (c->fd < 0)
        return errno;
    int error = connect(c->fd, a->ai_addr, a->ai_addrlen) ? errno : 0;
    if (error == EINPROGRESS && (!wait_for(c, POLLOUT) || getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error,
                                                                     &(socklen_t){sizeof(error)})))
        error = ETIMEDOUT;
    if (error)
        close(c->fd);
    return error;
}

static int dial(struct call *c)
{
    struct addrinfo *all;
    int error = EHOSTUNREACH, bracket = *c->host == '[';
    snprintf(c->name, sizeof(c->name), "%.*s", (int)strcspn(c->host + bracket, "]"), c->host + bracket);
    int rc = getaddrinfo(c->name, c->port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);
    if (rc)
        return sasl_refuse(c->err, c->cap, "%s: %s", c->name, gai_strerror(rc));
    for (const struct addrinfo *a = all; a && error; a = a->ai_next)
        error = dial_one(c, a);
    freeaddrinfo(all);
    if (error)
        return sasl_refuse(c->err, c->cap, "%s:%s: %s", c->host, c->port, strerror(error));
    c->bio = BIO_new_socket(c->fd, BIO_CLOSE);
    SL_ASSERT(c->bio);
    return 0;
}

static int secure(struct call *c, const struct jaas_option *settings)
{
    SSL_CTX *ctx = tls_client_make(settings, c->err, c->cap);
    if (!ctx)
        return -EINVAL;
    c->ssl = tls_client_begin(ctx, settings, c->name);
    SSL_CTX_free(ctx);
    if (!c->ssl)
        return sasl_refuse(c->err, c->cap, "%s is no name of a host", c->name);
    BIO *above = BIO_new(BIO_f_ssl());
    SL_ASSERT(above);
    BIO_set_ssl(above, c->ssl, BIO_CLOSE);
    c->bio = BIO_push(above, c->bio);
    return 0;
}

// After a read or write that moved nothing. 0: try again.
static int stalled(const struct call *c)
{
    if (BIO_should_retry(c->bio))
        return wait_for(c, BIO_should_write(c->bio) ? POLLOUT : POLLIN)
                   ? 0
                   : sasl_refuse(c->err, c->cap, "no answer in %d s", WEB_DEADLINE_MS / 1000);
    if (!c->ssl)
        return sasl_refuse(c->err, c->cap, "the connection was closed");
    tls_client_why(c->ssl, c->err, c->cap);
    return -EINVAL;
}

static int send_request(const struct call *c, const struct web_request *q)
{
    struct sbuf out = {0};
    bool usual = !strcmp(c->port, c->secure ? "443" : "80");
    int rc = 0;
    sbuf_printf(&out,
                "%s %s HTTP/1.1\r\nHost: %s%s%s\r\nAccept: application/json, */*\r\nUser-Agent: "
                "sluice\r\nConnection: close\r\n",
                q->form ? "POST" : "GET", c->path, c->host, usual ? "" : ":", usual ? "" : c->port);
    if (q->form)
        sbuf_printf(&out,
                    "Authorization: Basic %s\r\nContent-Type: "
                    "application/x-www-form-urlencoded\r\nContent-Length: %zu\r\n",
                    q->basic, strlen(q->form));
    sbuf_printf(&out, "\r\n%s", q->form ? q->form : "");
    for (size_t at = 0; at < out.len && !rc;) {
        int n = BIO_write(c->bio, out.data + at, (int)(out.len - at));
        if (n > 0)
            at += (size_t)n;
        else
            rc = stalled(c);
    }
    sbuf_free(&out);
    return rc;
}

static int receive_answer(const struct call *c, struct sbuf *body)
{
    struct sbuf in = {0};
    char piece[16 << 10];
    int rc = 0, status = 0;
    while (!rc && !status && in.len <= WEB_ANSWER_MAX && !in.failed) {
        int n = BIO_read(c->bio, piece, sizeof(piece));
        if (n > 0) {
            sbuf_append(&in, piece, (size_t)n);
            continue;
        }
        sbuf_reset(body);
        status = in.len ? web_parse(in.data, in.len, !BIO_should_retry(c->bio), body) : 0;
        rc = status ? 0 : stalled(c);
    }
    sbuf_free(&in);
    if (rc || status == 200)
        return rc;
    if (status > 0)
        return sasl_refuse(c->err, c->cap, "it answers with HTTP status %d", status);
    return sasl_refuse(c->err, c->cap, "its answer is not HTTP, is cut short, or has more than 1 MiB");
}

// ---- requests ----------------------------------------------------------------------------------------------------------
bool web_is_file(const char *url)
{
    return !strncasecmp(url, "file:", strlen("file:"));
}

bool web_url_ok(const char *url)
{
    return web_is_file(url) ||
           (span_within((struct span){url, strlen(url)}, '!', '~') &&
            OSSL_HTTP_parse_url(url, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL) && strstr(url, "://"));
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

int web_fetch(const struct web_request *q, struct sbuf *body, char *err, size_t cap)
{
    struct call c = {.deadline = poller_now_ms() + WEB_DEADLINE_MS, .err = err, .cap = cap};
    if (web_is_file(q->url))
        return read_file(q->url, body, err, cap);
    if (!OSSL_HTTP_parse_url(q->url, &c.secure, NULL, &c.host, &c.port, NULL, &c.path, NULL, NULL))
        return sasl_refuse(err, cap, "it is no URL");
    int rc = dial(&c);
    if (!rc && c.secure)
        rc = secure(&c, q->tls);
    if (!rc)
        rc = send_request(&c, q);
    if (!rc)
        rc = receive_answer(&c, body);
    BIO_free_all(c.bio);
    OPENSSL_free(c.host);
    OPENSSL_free(c.port);
    OPENSSL_free(c.path);
    ERR_clear_error();
    return rc;
}
