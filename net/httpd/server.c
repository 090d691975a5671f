#include "net/httpd/server.h"

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "net/httpd/chunks.h"
#include "net/httpd/stream_private.h"
#include "engine/io/descriptors.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

// While others wait for a place or for memory:
#define LOOK_NS    (20 * MS)                       // between searches for connections to close
#define IDLE_NS    SECOND                          // allowed between two requests
#define STALLED_NS (5 * SECOND)                    // allowed for 16 KiB; at most a fifth of head_ns
enum { QUEUED_MAX = 1024, DESCRIPTORS_PART = 16 }; // further ones wait in the kernel's backlog
enum { STACK = 256 << 10, SOCKETS = 2, BACKLOG = 2048, DRAIN_MAX = 4 << 20, TLS_HANDSHAKE_RECORD = 22 };
enum { JOINED_MAX = 16 << 10 }; // a body up to this size leaves with its head, in one packet or TLS record

struct peer {
    struct list_node node;
    struct httpd *server;
    struct httpd_stream stream;
    uint64_t until; // it is waited for, so long; 0: it waits for us
    struct httpd_request request;
    bool idle;      // it has had a response, and nothing of another request has come
    bool streaming; // the response has begun, and more of it is wanted
    size_t held;    // its part of the server's `bodies`
    size_t unsent;  // and of its `unsent`
    bool unread, sent,
        last;          // of this request: bytes of it may still come; its response has left; none follows
    struct sbuf chunk; // of a streamed response
    char address[64];
    size_t have, used; // bytes of `in`: received, and taken by this request
    char in[HTTPD_HEAD_MAX];
};

// A connection that waits for a place.
struct queued {
    struct list_node node;
    io_sock sock;
    uint64_t since;
};

struct listening {
    struct httpd *server;
    io_sock sock;
    struct io_op accept;
    bool accepting, cancelled;
};

struct httpd {
    struct reactor *r;
    struct httpd_config cfg;
    struct listening sockets[SOCKETS];
    uint32_t sockets_n;
    bool stopping;
    struct list_node peers; // the one that has been silent for longest is first
    uint32_t peers_n;
    struct list_node queue;
    uint32_t queued_n, queued_max;
    size_t bodies; // bytes
    struct peer *
        overdraws; // this one may exceed bodies_max, so that incomplete bodies cannot all wait for each other
    uint32_t starved_n; // bodies that wait on `room`
    struct fiber_cond room;
    size_t unsent;    // bytes of the responses that are being sent
    bool room_wanted; // httpd_has_room has said no since the last look
    struct timer tick, look;
    struct fiber_wait running;
};

// ---- memory for bodies --------------------------------------------------------------------------------------------------
static void look_soon(struct httpd *s)
{
    if (!s->look.armed && !s->stopping)
        timer_set(s->r, &s->look, reactor_now(s->r) + LOOK_NS);
}

// Counts a body that has `bytes` so far, and waits until it may grow. That time is not the client's.
static void hold_body(struct peer *p, size_t bytes)
{
    struct httpd *s = p->server;
    if (bytes <= HTTPD_SMALL_BODY)
        return;
    s->bodies += bytes - HTTPD_SMALL_BODY - p->held;
    p->held = bytes - HTTPD_SMALL_BODY;
    if (s->bodies <= s->cfg.bodies_max || s->overdraws == p)
        return;
    uint64_t until = p->until, began = reactor_now(s->r);
    p->until = 0;
    s->starved_n++;
    look_soon(s);
    (void)FIBER_AWAIT(&s->room, UINT64_MAX, !s->overdraws || s->bodies <= s->cfg.bodies_max);
    s->starved_n--;
    if (s->bodies > s->cfg.bodies_max)
        s->overdraws = p;
    p->until = until + reactor_now(s->r) - began;
}

static void release_body(struct peer *p)
{
    struct httpd *s = p->server;
    if (!p->held)
        return;
    s->bodies -= p->held;
    p->held = 0;
    if (s->overdraws == p)
        s->overdraws = NULL;
    fiber_cond_broadcast(&s->room);
}

static void count_unsent(struct peer *p, size_t bytes)
{
    p->server->unsent += bytes - p->unsent;
    p->unsent = bytes;
}

bool httpd_has_room(struct httpd *s, size_t unsent_max)
{
    if (s->unsent <= unsent_max)
        return true;
    s->room_wanted = true;
    look_soon(s);
    return false;
}

// ---- responses ----------------------------------------------------------------------------------------------------------
const char *httpd_reason(int status)
{
    static const struct {
        int status;
        const char *text;
    } reasons[] = {{200, "OK"},
                   {304, "Not Modified"},
                   {400, "Bad Request"},
                   {401, "Unauthorized"},
                   {403, "Forbidden"},
                   {404, "Not Found"},
                   {405, "Method Not Allowed"},
                   {409, "Conflict"},
                   {411, "Length Required"},
                   {413, "Content Too Large"},
                   {422, "Unprocessable Content"},
                   {431, "Request Header Fields Too Large"},
                   {500, "Internal Server Error"},
                   {502, "Bad Gateway"},
                   {503, "Service Unavailable"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(reasons); i++)
        if (reasons[i].status == status)
            return reasons[i].text;
    return "Refused";
}

static void allow(struct peer *p, uint64_t ns)
{
    p->until = reactor_now(p->server->r) + ns;
}

static bool write_all(struct peer *p, const struct sbuf *b)
{
    size_t at = 0;
    for (size_t k; at < b->len && (k = httpd_stream_write(&p->stream, b->data + at, b->len - at));)
        at += k;
    return at == b->len;
}

// RFC 9110, 6.6.1. No program sets a locale, so the names are English.
static void put_date(struct sbuf *head, struct reactor *r)
{
    time_t now = reactor_wall_ms(r) / 1000;
    struct tm t;
    char line[64];
    if (gmtime_r(&now, &t) && strftime(line, sizeof(line), "Date: %a, %d %b %Y %H:%M:%S GMT\r\n", &t))
        sbuf_puts(head, line);
}

void httpd_respond(struct httpd_request *q, const struct httpd_response *a)
{
    struct peer *p = SL_CONTAINER_OF(q, struct peer, request);
    struct sbuf head = {0};
    bool bare = a->status == 304 || (q->head.method && !strcmp(q->head.method, "HEAD"));
    release_body(p);
    p->last = a->close || p->unread || q->head.close || p->server->queued_n;
    sbuf_printf(&head, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\n", a->status,
                a->reason ? a->reason : httpd_reason(a->status), a->type);
    put_date(&head, p->server->r);
    SL_ASSERT(a->status != 405 || a->allow);
    if (a->status == 405)
        sbuf_printf(&head, "Allow: %s\r\n", a->allow);
    if (!a->more)
        sbuf_printf(&head, "Content-Length: %zu\r\n", a->body->len);
    else if (!q->head.http_1_0)
        sbuf_puts(&head, "Transfer-Encoding: chunked\r\n");
    sbuf_printf(&head, "%s%s\r\n", a->headers ? a->headers : "", p->last ? "Connection: close\r\n" : "");
    bool joined = !bare && !a->more && a->body->len <= JOINED_MAX;
    if (joined)
        sbuf_append(&head, sbuf_cstr(a->body), a->body->len);
    allow(p, p->server->cfg.transfer_ns);
    p->stream.resets = a->more && !bare && q->head.http_1_0;
    count_unsent(p, a->body->len);
    bool begun = !head.failed && !a->body->failed && write_all(p, &head);
    sbuf_free(&head);
    p->streaming = begun && a->more && !bare;
    if (!p->streaming) {
        p->sent = begun && (bare || joined || write_all(p, a->body));
        p->until = 0;
    } else if (a->body->len) {
        (void)httpd_respond_more(q, a->body);
    }
    count_unsent(p, 0);
}

bool httpd_respond_more(struct httpd_request *q, const struct sbuf *piece)
{
    struct peer *p = SL_CONTAINER_OF(q, struct peer, request);
    struct sbuf *chunk = &p->chunk;
    if (!p->streaming)
        return false;
    if (!q->head.http_1_0) {
        sbuf_printf(chunk, "%zx\r\n", piece->len);
        sbuf_reserve(chunk, piece->len + 2);
        sbuf_append(chunk, sbuf_cstr(piece), piece->len);
        sbuf_puts(chunk, "\r\n");
    }
    bool written = !piece->failed && !chunk->failed && write_all(p, q->head.http_1_0 ? piece : chunk);
    sbuf_reset(chunk);
    p->sent = written && !piece->len;
    p->stream.resets &= !p->sent;
    p->streaming = written && piece->len;
    return p->streaming;
}

// ---- requests -----------------------------------------------------------------------------------------------------------
// Drops the first `used` bytes, and the empty lines that may precede a request (RFC 9112, 2.2).
static void skip_to_request(struct peer *p, size_t used)
{
    while (used < p->have && (p->in[used] == '\r' || p->in[used] == '\n'))
        used++;
    if (used)
        memmove(p->in, p->in + used, p->have -= used);
}

// 0, a status that refuses it, or -1: none came.
static int read_head(struct peer *p)
{
    const char *end;
    skip_to_request(p, p->used);
    allow(p, p->server->cfg.head_ns);
    p->stream.waited = 0;
    p->idle = p->sent && !p->have;
    for (size_t from = 0; !(end = memmem(p->in + from, p->have - from, "\r\n\r\n", 4));) {
        if (p->have == sizeof(p->in))
            return 431;
        if (p->have && (p->in[0] < 'A' || p->in[0] > 'Z')) // TLS, or Kafka's protocol
            return 400;
        from = p->have > 3 ? p->have - 3 : 0;
        size_t n = httpd_stream_read(&p->stream, p->in + p->have, sizeof(p->in) - p->have);
        if (!n)
            return -1;
        p->have += n;
        skip_to_request(p, 0);
        if (p->idle)
            p->stream.waited = 0;
        p->idle = false;
    }
    p->until = 0;
    p->used = (size_t)(end + 4 - p->in);
    list_remove(&p->node);
    list_push_back(&p->server->peers, &p->node);
    return httpd_head_parse_up_to(p->in, p->used, p->server->cfg.body_max, &p->request.head);
}

// The head stays at the beginning of `in`, and the chunks pass through the rest.
static int read_chunks(struct peer *p, struct sbuf *body)
{
    struct httpd_chunks chunks = {.body_max = p->request.chunked_max};
    size_t head = p->used;
    allow(p, p->server->cfg.transfer_ns);
    while (!chunks.done && !chunks.status && head < sizeof(p->in)) {
        if (p->used == p->have) {
            p->used = head;
            p->have = head + httpd_stream_read(&p->stream, p->in + head, sizeof(p->in) - head);
        }
        if (p->used == p->have)
            return -1;
        p->used += httpd_chunks_feed(&chunks, p->in + p->used, p->have - p->used, body);
        hold_body(p, body->len);
    }
    p->until = 0;
    p->unread = !chunks.done;
    return chunks.done || chunks.status ? chunks.status : 431;
}

static int read_counted(struct peer *p, struct sbuf *body)
{
    size_t n = p->request.head.length, first = SL_MIN(n, p->have - p->used);
    if (sbuf_append(body, p->in + p->used, first))
        return -1;
    p->used += first;
    while (body->len < n) {
        size_t most = SL_MIN(n - body->len, (size_t)HTTPD_SMALL_BODY);
        size_t got =
            sbuf_reserve(body, most) ? 0 : httpd_stream_read(&p->stream, body->data + body->len, most);
        if (!got)
            return -1;
        body->len += got;
        body->data[body->len] = 0;
        hold_body(p, body->len);
    }
    p->until = 0;
    p->unread = false;
    return 0;
}

int httpd_read_all(struct httpd_request *q, struct sbuf *body)
{
    static char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct peer *p = SL_CONTAINER_OF(q, struct peer, request);
    allow(p, p->server->cfg.transfer_ns);
    if (q->head.expects && !write_all(p, &(struct sbuf){.data = go_on, .len = strlen(go_on)}))
        return -1;
    return q->head.chunked ? read_chunks(p, body) : read_counted(p, body);
}

// A socket that is closed with bytes unread is reset, and its peer may lose the response that says why.
static void drain(struct peer *p)
{
    size_t most = DRAIN_MAX + (size_t)p->server->cfg.body_max * 16;
    allow(p, SECOND);
    for (size_t all = 0, n; all < most && (n = httpd_stream_read(&p->stream, p->in, sizeof(p->in)));)
        all += n;
}

// False: it was the connection's last.
static bool serve_one(struct peer *p)
{
    struct httpd_request *q = &p->request;
    *q = (struct httpd_request){.peer = p->address, .chunked_max = p->server->cfg.body_max};
    q->malformed = read_head(p);
    if (q->malformed < 0)
        return false;
    p->unread = q->malformed || q->head.length || q->head.chunked;
    p->sent = false;
    p->server->cfg.serve(p->server->cfg.arg, q);
    release_body(p);
    sbuf_free(&p->chunk);
    if (p->sent && (p->unread || (p->last && p->have > p->used)))
        drain(p);
    return p->sent && !p->last;
}

static void refuse_plaintext(struct peer *p)
{
    struct sbuf body = {0};
    sbuf_puts(&body, "This port requires TLS: use https://.\n");
    p->unread = true;
    httpd_respond(&p->request, &(struct httpd_response){.status = 400, .type = "text/plain", .body = &body});
    sbuf_free(&body);
    drain(p);
}

// The handshake itself is part of reading the first head.
static bool begin_tls(struct peer *p)
{
    const struct httpd_tls *tls = &p->server->cfg.tls;
    size_t n = httpd_stream_read(&p->stream, p->in, sizeof(p->in));
    if (n && p->in[0] != TLS_HANDSHAKE_RECORD)
        refuse_plaintext(p);
    SSL_CTX *ctx = n && !p->unread ? tls->context(tls->arg) : NULL;
    bool ok = ctx && httpd_stream_secure(&p->stream, ctx, p->in, n);
    SSL_CTX_free(ctx);
    if (!ok)
        httpd_stream_cut(&p->stream);
    return ok;
}

// ---- connections --------------------------------------------------------------------------------------------------------
struct closing {
    struct io_op op;
    struct httpd *server;
};

static void closed(struct io_op *op, int32_t res)
{
    struct closing *c = SL_CONTAINER_OF(op, struct closing, op);
    fiber_wait_done(&c->server->running);
    free(c);
}

static void discard(struct httpd *s, io_sock sock)
{
    struct closing *c = malloc(sizeof(*c));
    SL_ASSERT(c);
    *c = (struct closing){.op.done = closed, .server = s};
    fiber_wait_add(&s->running, 1);
    io_close_sock(reactor_io(s->r), &c->op, sock);
}

static void admit_queued(struct httpd *s);

static void peer_fiber(void *arg)
{
    struct peer *p = arg;
    struct httpd *s = p->server;
    if (!s->cfg.tls.context || begin_tls(p))
        while (serve_one(p))
            fiber_yield();
    allow(p, SECOND);
    httpd_stream_end(&p->stream);
    list_remove(&p->node);
    s->peers_n--;
    discard(s, p->stream.sock);
    free(p);
    admit_queued(s);
    fiber_wait_done(&s->running);
}

// It takes two looks at the same wait: at the first, its bytes may have arrived without this thread having seen them.
static bool cut_if_late(struct peer *p)
{
    const struct httpd_config *cfg = &p->server->cfg;
    uint64_t delay = httpd_stream_delay(&p->stream);
    bool again = p->stream.suspected;
    p->stream.suspected = delay >= (p->idle ? IDLE_NS : SL_MIN(STALLED_NS, cfg->head_ns / 5));
    if (p->stream.cut || !again || !p->stream.suspected)
        return false;
    if (!p->idle)
        SL_LOG_EVERY(
            10000, SL_WARN, "http",
            "closing a stalled connection, since others are waiting port=%u address=%s waited_ms=%llu",
            cfg->port, p->address, (unsigned long long)(delay / MS));
    httpd_stream_cut(&p->stream);
    return true;
}

static void make_room(struct timer *t)
{
    struct httpd *s = SL_CONTAINER_OF(t, struct httpd, look);
    uint32_t freed = 0;
    for (int idle = 1; idle >= 0; idle--) {
        list_foreach(node, &s->peers)
        {
            struct peer *p = list_entry(node, struct peer, node);
            if (p->idle == idle &&
                (freed < s->queued_n || (s->starved_n && p->held) || (s->room_wanted && p->unsent)))
                freed += cut_if_late(p);
        }
    }
    s->room_wanted = false;
    if (s->queued_n || s->starved_n)
        look_soon(s);
}

static void admit(struct httpd *s, io_sock sock, uint64_t since)
{
    uint16_t port;
    struct peer *p = s->stopping ? NULL : calloc(1, sizeof(*p));
    if (!p || io_sock_name(reactor_io(s->r), sock, true, p->address, sizeof(p->address), &port) ||
        !fiber_spawn(s->r, peer_fiber, p, STACK)) {
        free(p);
        discard(s, sock);
        return;
    }
    fiber_wait_add(&s->running, 1);
    p->server = s;
    p->stream = (struct httpd_stream){.io = reactor_io(s->r), .sock = sock, .since = since};
    allow(p, s->cfg.head_ns);
    list_push_back(&s->peers, &p->node);
    s->peers_n++;
}

static void accept_more(struct listening *l)
{
    if (l->accepting || l->server->stopping || l->server->queued_n >= l->server->queued_max)
        return;
    l->accepting = true;
    l->cancelled = false;
    fiber_wait_add(&l->server->running, 1);
    io_accept(reactor_io(l->server->r), &l->accept, l->sock);
}

static void admit_queued(struct httpd *s)
{
    while (s->queued_n && s->peers_n < s->cfg.connections) {
        struct queued *w = list_entry(list_pop_front(&s->queue), struct queued, node);
        s->queued_n--;
        admit(s, w->sock, w->since);
        free(w);
    }
    for (uint32_t i = 0; i < s->sockets_n; i++)
        accept_more(&s->sockets[i]);
}

static void enqueue(struct httpd *s, io_sock sock)
{
    struct queued *w = must_calloc(1, sizeof(*w));
    *w = (struct queued){.sock = sock, .since = reactor_now(s->r)};
    list_push_back(&s->queue, &w->node);
    s->queued_n++;
    admit_queued(s);
    if (!s->queued_n)
        return;
    SL_LOG_EVERY(60000, SL_INFO, "http", "connection limit reached, new connections wait port=%u limit=%u",
                 s->cfg.port, s->cfg.connections);
    look_soon(s);
}

static void accepted(struct io_op *op, int32_t res)
{
    struct listening *l = SL_CONTAINER_OF(op, struct listening, accept);
    if (res >= 0)
        enqueue(l->server, res);
    if (op->flags & IO_OP_MORE) {
        if (l->server->queued_n >= l->server->queued_max && !l->cancelled) {
            l->cancelled = true;
            io_cancel(reactor_io(l->server->r), op);
        }
        return;
    }
    l->accepting = false;
    if (res >= 0 || l->cancelled) // after an error the tick does it: at once, it might fail at once
        accept_more(l);
    fiber_wait_done(&l->server->running);
}

static void tick(struct timer *t)
{
    struct httpd *s = SL_CONTAINER_OF(t, struct httpd, tick);
    uint64_t now = reactor_now(s->r);
    for (uint32_t i = 0; i < s->sockets_n; i++)
        accept_more(&s->sockets[i]);
    list_foreach(node, &s->peers)
    {
        struct peer *p = list_entry(node, struct peer, node);
        if (p->until && p->until <= now)
            httpd_stream_cut(&p->stream);
    }
    timer_set(s->r, t, (now / SECOND + 1) * SECOND);
}

// ---- the server ---------------------------------------------------------------------------------------------------------
static int listen_at(struct httpd *s, const char *host)
{
    io_sock sock = io_listen(reactor_io(s->r), host, s->cfg.port, BACKLOG);
    for (int tries = 0; sock == -EADDRINUSE && tries < 50;
         tries++) { // a process that ended just now may still hold it
        fiber_sleep(20 * MS);
        sock = io_listen(reactor_io(s->r), host, s->cfg.port, BACKLOG);
    }
    if (sock >= 0)
        s->sockets[s->sockets_n++] = (struct listening){.server = s, .sock = sock, .accept.done = accepted};
    return SL_MIN(sock, 0);
}

static int listen_on_loopback(struct httpd *s)
{
    static const char *const hosts[SOCKETS] = {"127.0.0.1", "::1"};
    int rc = 0;
    for (int i = 0; i < SOCKETS; i++) {
        rc = listen_at(s, hosts[i]);
        if (rc && rc != -EADDRNOTAVAIL && rc != -EAFNOSUPPORT) // the machine may lack one family
            return rc;
    }
    return s->sockets_n ? 0 : rc;
}

int httpd_open(struct reactor *r, const struct httpd_config *cfg, struct httpd **out)
{
    struct httpd *s = calloc(1, sizeof(*s));
    *out = NULL;
    if (!s)
        return -ENOMEM;
    s->r = r;
    s->cfg = *cfg;
    list_init(&s->peers);
    list_init(&s->queue);
    s->queued_max = SL_MIN(descriptors_limit() / DESCRIPTORS_PART + 1, (uint32_t)QUEUED_MAX);
    fiber_cond_init(&s->room);
    timer_init(&s->tick, tick);
    timer_init(&s->look, make_room);
    int rc = strcasecmp(cfg->host, "localhost") ? listen_at(s, cfg->host) : listen_on_loopback(s);
    if (rc)
        httpd_close(s);
    else
        *out = s;
    return rc;
}

void httpd_start(struct httpd *s)
{
    tick(&s->tick);
}

void httpd_close(struct httpd *s)
{
    if (!s)
        return;
    s->stopping = true;
    timer_cancel(s->r, &s->tick);
    timer_cancel(s->r, &s->look);
    for (uint32_t i = 0; i < s->sockets_n; i++)
        if (s->sockets[i].accepting)
            io_cancel(reactor_io(s->r), &s->sockets[i].accept);
    list_foreach(node, &s->peers) httpd_stream_cut(&list_entry(node, struct peer, node)->stream);
    fiber_wait(&s->running);
    for (uint32_t i = 0; i < s->sockets_n; i++)
        discard(s, s->sockets[i].sock);
    fiber_wait(&s->running);
    SL_ASSERT(!s->queued_n && !s->bodies && !s->unsent);
    fiber_cond_destroy(&s->room);
    free(s);
}
