// The console's port and its life. Memory is bounded by PEERS_MAX heads and WORKING_MAX bodies with their answers; who has no right gets
// no more than a head's worth. When all places are taken, who has been silent for longest makes room.
#include "tools/console/console_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { PEERS_MAX = 64, PEERS_CLOSING = 64, WORKING_MAX = 6, DRAIN_MAX = 4 << 20 };
#define PATIENCE (30 * SECOND) // for a whole head, a whole body, a whole answer

#define GUARDS                                                                                               \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "     \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                      \
    "require-trusted-types-for 'script'\r\n"                                                                 \
    "X-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n"                                    \
    "Cross-Origin-Resource-Policy: same-origin\r\n"

struct peer {
    struct list_node node;
    struct console *k;
    io_sock sock;
    uint64_t until; // it is waited for, so long; 0: it waits for us
    bool cut;
    char address[64];
    size_t have, used; // bytes of `in`: received, and taken by this request
    char in[WEB_HEAD_MAX];
};

// ---- a socket on a fiber ------------------------------------------------------------------------------------------------
struct awaited {
    struct io_op op;
    struct fiber *fiber;
    int32_t res;
    bool over;
};

static void awaited_done(struct io_op *op, int32_t res)
{
    struct awaited *w = SL_CONTAINER_OF(op, struct awaited, op);
    w->res = res;
    w->over = true;
    fiber_wake(w->fiber);
}

// Some of the bytes, in either direction. 0: the connection is over.
static size_t transfer(struct peer *p, bool send, char *bytes, size_t n)
{
    for (;;) {
        struct awaited w = {.op.done = awaited_done, .fiber = fiber_current()};
        struct iovec iov = {bytes, n};
        if (p->cut)
            return 0;
        if (send)
            io_send(reactor_io(p->k->r), &w.op, p->sock, &iov, 1, 0);
        else
            io_recv(reactor_io(p->k->r), &w.op, p->sock, bytes, (uint32_t)n);
        fiber_park_until(&w.over);
        if (w.res != -EAGAIN && w.res != -EINTR)
            return (size_t)SL_MAX(w.res, 0);
    }
}

static bool transfer_all(struct peer *p, bool send, char *bytes, size_t n)
{
    size_t at = 0;
    p->until = reactor_now(p->k->r) + PATIENCE;
    for (size_t k; at < n && (k = transfer(p, send, bytes + at, n - at));)
        at += k;
    p->until = 0;
    return at == n;
}

static void cut(struct peer *p)
{
    if (!p->cut)
        io_shutdown(reactor_io(p->k->r), p->sock);
    p->cut = true;
}

struct closing {
    struct io_op op;
    struct console *k;
};

static void closed(struct io_op *op, int32_t res)
{
    struct closing *c = SL_CONTAINER_OF(op, struct closing, op);
    fiber_wait_done(&c->k->running);
    free(c);
}

static void discard(struct console *k, io_sock sock)
{
    struct closing *c = malloc(sizeof(*c));
    SL_ASSERT(c);
    *c = (struct closing){.op.done = closed, .k = k};
    fiber_wait_add(&k->running, 1);
    io_close_sock(reactor_io(k->r), &c->op, sock);
}

// ---- requests -----------------------------------------------------------------------------------------------------------
// 0, a status that refuses it, or -1: none came.
static int read_head(struct peer *p, struct web_head *head)
{
    const char *end;
    memmove(p->in, p->in + p->used, p->have -= p->used);
    p->until = reactor_now(p->k->r) + PATIENCE;
    for (size_t from = 0; !(end = memmem(p->in + from, p->have - from, "\r\n\r\n", 4));) {
        if (p->have == sizeof(p->in))
            return 431;
        if (p->have && (p->in[0] < 'A' || p->in[0] > 'Z')) // TLS, or Kafka's protocol
            return 400;
        from = p->have > 3 ? p->have - 3 : 0;
        size_t n = transfer(p, false, p->in + p->have, sizeof(p->in) - p->have);
        if (!n)
            return -1;
        p->have += n;
    }
    p->until = 0;
    p->used = (size_t)(end + 4 - p->in);
    list_remove(&p->node);
    list_push_back(&p->k->peers, &p->node);
    return web_head_parse(p->in, p->used, head);
}

static const char *read_body(struct peer *p, struct exchange *x)
{
    size_t n = x->head.length, here = SL_MIN(n, p->have - p->used);
    char *body = arena_zalloc(&x->arena, n + 1);
    SL_ASSERT(body);
    memcpy(body, p->in + p->used, here);
    p->used += here;
    return transfer_all(p, false, body + here, n - here) ? body : NULL;
}

static bool answer(struct peer *p, struct exchange *x, bool last)
{
    struct sbuf head;
    bool bare = x->status == 304 || (x->head.method && !strcmp(x->head.method, "HEAD"));
    const char *kept = !x->tag ? "no-store" : x->head.path[1] ? "max-age=31536000, immutable" : "no-cache";
    sbuf_init(&head);
    sbuf_printf(&head, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n" GUARDS, x->status,
                x->status < 400 ? "OK" : "Refused", x->type, x->out.len);
    if (x->tag)
        sbuf_printf(&head, "ETag: %s\r\n", x->tag);
    sbuf_printf(&head, "Cache-Control: %s\r\n%s%s\r\n", kept,
                x->status == 401 ? "WWW-Authenticate: Bearer\r\n" : "", last ? "Connection: close\r\n" : "");
    bool ok = !head.failed && !x->out.failed && transfer_all(p, true, head.data, head.len) &&
              (bare || transfer_all(p, true, x->out.data, x->out.len));
    sbuf_free(&head);
    return ok;
}

// A socket that is closed with bytes unread is reset, and its peer may lose the answer that says why.
static void drain(struct peer *p)
{
    p->until = reactor_now(p->k->r) + SECOND;
    for (size_t all = 0, n; all < DRAIN_MAX && (n = transfer(p, false, p->in, sizeof(p->in)));)
        all += n;
}

static void refuse_head(struct exchange *x, int status)
{
    if (status == 413 || status == 431)
        x_refuse(x, status, "A request is limited to %d KiB of headers and a body of %d KiB.",
                 WEB_HEAD_MAX >> 10, WEB_BODY_MAX >> 10);
    else
        x_refuse(x, status,
                 "This port accepts plain HTTP/1.1 with a Host header, and Content-Length for a body.");
}

// False: it was the connection's last.
static bool serve_one(struct peer *p)
{
    struct console *k = p->k;
    struct exchange x = {.k = k, .peer = p->address, .status = 200, .type = "application/json"};
    int status = read_head(p, &x.head);
    if (status < 0)
        return false;
    arena_init(&x.arena, 0);
    if (status)
        refuse_head(&x, status);
    const struct route *to = status ? NULL : route_find(&x);
    bool works = to && to->needs != CONSOLE_NONE, unread = !to && (status || x.head.length);
    while (works && k->working == WORKING_MAX)
        fiber_sleep(5 * MS);
    k->working += works;
    const char *body = to ? read_body(p, &x) : NULL;
    if (body)
        route_serve(&x, to, body);
    arena_free(&x.arena);
    view_release(x.view);
    bool sent = (body || !to) && answer(p, &x, unread || x.head.close);
    k->working -= works;
    sbuf_free(&x.out);
    if (sent && unread)
        drain(p);
    return sent && !unread && !x.head.close;
}

static void peer_fiber(void *arg)
{
    struct peer *p = arg;
    struct console *k = p->k;
    while (serve_one(p))
        fiber_yield();
    list_remove(&p->node);
    k->peers_n--;
    discard(k, p->sock);
    free(p);
    fiber_wait_done(&k->running);
}

// ---- the port -----------------------------------------------------------------------------------------------------------
bool console_spawn(struct console *k, fiber_fn fn, void *arg)
{
    if (!fiber_spawn(k->r, fn, arg, CONSOLE_STACK))
        return false;
    fiber_wait_add(&k->running, 1);
    return true;
}

static void make_room(struct console *k)
{
    list_foreach(node, &k->peers)
    {
        struct peer *p = list_entry(node, struct peer, node);
        if (p->until && !p->cut) {
            cut(p);
            return;
        }
    }
}

static void admit(struct console *k, io_sock sock)
{
    uint16_t port;
    if (k->peers_n >= PEERS_MAX)
        make_room(k);
    struct peer *p = !k->stopping && k->peers_n < PEERS_MAX + PEERS_CLOSING ? calloc(1, sizeof(*p)) : NULL;
    if (!p || io_sock_name(reactor_io(k->r), sock, true, p->address, sizeof(p->address), &port) ||
        !console_spawn(k, peer_fiber, p)) {
        free(p);
        discard(k, sock);
        return;
    }
    p->k = k;
    p->sock = sock;
    p->until = reactor_now(k->r) + PATIENCE;
    list_push_back(&k->peers, &p->node);
    k->peers_n++;
}

static void accept_more(struct console *k)
{
    if (k->accepting || k->stopping)
        return;
    k->accepting = true;
    fiber_wait_add(&k->running, 1);
    io_accept(reactor_io(k->r), &k->accept, k->door);
}

static void accepted(struct io_op *op, int32_t res)
{
    struct console *k = SL_CONTAINER_OF(op, struct console, accept);
    if (res >= 0)
        admit(k, res);
    if (op->flags & IO_OP_MORE)
        return;
    k->accepting = false;
    if (res >= 0) // after an error the tick does it: at once, it might fail at once
        accept_more(k);
    fiber_wait_done(&k->running);
}

static void tick(struct timer *t)
{
    struct console *k = SL_CONTAINER_OF(t, struct console, tick);
    uint64_t now = reactor_now(k->r);
    accept_more(k);
    list_foreach(node, &k->peers)
    {
        struct peer *p = list_entry(node, struct peer, node);
        if (p->until && p->until <= now)
            cut(p);
    }
    access_expire(k, now);
    list_foreach(node, &k->views) view_tick(list_entry(node, struct console_view, node));
    if (k->inside)
        inside_tick(k);
    timer_set(k->r, t, (now / SECOND + 1) * SECOND);
}

// ---- life ---------------------------------------------------------------------------------------------------------------
static bool choose_anonymous(struct console *k, const char *host)
{
    k->anonymous = web_is_loopback(host) && !k->cfg.guarded ? CONSOLE_READ : CONSOLE_NONE;
    for (enum console_right i = CONSOLE_NONE; i <= CONSOLE_WRITE; i++) {
        if (!strcasecmp(k->cfg.anonymous, console_rights[i])) {
            k->anonymous = i;
            return true;
        }
    }
    return !strcasecmp(k->cfg.anonymous, "auto");
}

static bool open_door(struct console *k, char *err, size_t cap)
{
    char host[256];
    uint16_t port;
    if (!web_address(k->cfg.listen, host, &port) || !port) {
        snprintf(err, cap, "%s: must be host:port or :port, port from 1 to 65535", k->cfg.listen);
        return false;
    }
    if (!choose_anonymous(k, host)) {
        snprintf(err, cap, "%s: anonymous access must be auto, none, read or write", k->cfg.anonymous);
        return false;
    }
    for (int tries = 0; tries < 50; tries++) { // who ended just now may hold the port a moment longer
        k->door = io_listen(reactor_io(k->r), strcasecmp(host, "localhost") ? host : "127.0.0.1", port,
                            2 * PEERS_MAX);
        if (k->door != -EADDRINUSE)
            break;
        fiber_sleep(20 * MS);
    }
    if (k->door < 0)
        snprintf(err, cap, "%s: %s", k->cfg.listen, strerror(-k->door));
    return k->door >= 0;
}

static bool open_own(struct console *k, char *err, size_t cap)
{
    struct link_security *s = k->cfg.security;
    bool login = link_security_get(s, "sasl.username") || link_security_get(s, "sasl.jaas.config") ||
                 link_security_get(s, "sluice.jaas.file") ||
                 link_security_get(s, "sasl.oauthbearer.token.endpoint.url");
    k->cfg.guarded |= link_security_protocol(s) != CFG_PLAINTEXT;
    if (cfg_protocol_sasl(link_security_protocol(s)) && !login)
        return true;
    k->own = link_security_finish(s, err, cap) ? NULL : view_open(k, NULL, err, cap);
    return k->own;
}

struct console *console_open(struct reactor *r, const struct console_config *cfg, char *err, size_t cap)
{
    struct console *k = calloc(1, sizeof(*k));
    SL_ASSERT(k);
    k->r = r;
    k->cfg = *cfg;
    k->door = -1;
    k->accept.done = accepted;
    k->last_link_ms = io_wall_ms(reactor_io(r)) - 1; // links of an earlier life may have been used
    k->inside = cfg->metrics ? inside_create() : NULL;
    list_init(&k->views);
    list_init(&k->peers);
    fiber_mutex_init(&k->reading);
    fiber_mutex_init(&k->logging_in);
    timer_init(&k->tick, tick);
    if (open_own(k, err, cap) && open_door(k, err, cap))
        return k;
    console_close(k);
    return NULL;
}

void console_start(struct console *k, const char *token)
{
    snprintf(k->token, sizeof(k->token), "%s", token);
    timer_set(k->r, &k->tick, io_now_ns(reactor_io(k->r)) + SECOND);
    accept_more(k);
}

const char *console_anonymous(const struct console *k)
{
    return console_rights[k->own ? k->anonymous : CONSOLE_NONE];
}

void console_close(struct console *k)
{
    k->stopping = true;
    timer_cancel(k->r, &k->tick);
    if (k->accepting)
        io_cancel(reactor_io(k->r), &k->accept);
    list_foreach(node, &k->peers) cut(list_entry(node, struct peer, node));
    list_foreach(node, &k->views) client_give_up(list_entry(node, struct console_view, node)->client);
    fiber_wait(&k->running);
    access_expire(k, UINT64_MAX);
    view_release(k->own);
    if (k->door >= 0)
        discard(k, k->door);
    fiber_wait(&k->running);
    inside_destroy(k->inside);
    free(k);
}
