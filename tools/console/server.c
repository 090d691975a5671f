// This file opens the console's port, and starts and stops the console. Memory is bounded by the heads of
// PEERS_MAX connections, BODIES_MAX, UNSENT_MAX and WORKING_MAX requests at work; a visitor without any right
// gets no more than a head's worth.
#include "tools/console/console_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { PEERS_MAX = 64, WORKING_MAX = 6, DECODED_MIB = 4, SCHEMA_BODY_MAX = 3 << 20 };
enum { BODIES_MAX = 4 << 20, UNSENT_MAX = 8 << 20 }; // bytes of all requests, and of all responses
#define PATIENCE (30 * SECOND)                       // for a whole head, a whole body, a whole response

#define GUARDS                                                                                               \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "     \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                      \
    "require-trusted-types-for 'script'\r\n"                                                                 \
    "X-Content-Type-Options: nosniff\r\nReferrer-Policy: no-referrer\r\n"                                    \
    "Cross-Origin-Resource-Policy: same-origin\r\n"

enum { OPEN_BODY_MAX = 4096 }; // bytes that anybody may send

// ---- requests -----------------------------------------------------------------------------------------------------------
static void respond(struct httpd_request *q, const struct exchange *x)
{
    struct sbuf headers = {0};
    const char *kept = !x->tag ? "no-store" : x->head.path[1] ? "max-age=31536000, immutable" : "no-cache";
    sbuf_puts(&headers, GUARDS);
    if (x->tag)
        sbuf_printf(&headers, "ETag: %s\r\n", x->tag);
    sbuf_printf(&headers, "Cache-Control: %s\r\n%s", kept,
                x->status == 401 ? "WWW-Authenticate: Bearer\r\n" : "");
    if (!headers.failed)
        httpd_respond(q, &(struct httpd_response){.status = x->status,
                                                  .type = x->type,
                                                  .allow = x->allow,
                                                  .headers = headers.data,
                                                  .body = &x->out,
                                                  .close = !x->head.host});
    sbuf_free(&headers);
}

static void refuse_head(struct exchange *x, int status)
{
    if (status == 413 || status == 431)
        x_refuse(x, status,
                 "A request is limited to %d KiB of headers and a body of %d KiB, or %d MiB with a schema.",
                 HTTPD_HEAD_MAX >> 10, HTTPD_BODY_MAX >> 10, SCHEMA_BODY_MAX >> 20);
    else
        x_refuse(
            x, status,
            "This port accepts %s with a Host header, and a body that has a Content-Length or is chunked.",
            x->k->cfg.tls.context ? "HTTP/1.1" : "plain HTTP/1.1");
}

// A request counts as working only here, where it never waits for its client.
static void work(struct exchange *x, const struct route *to, const char *body)
{
    struct console *k = x->k;
    bool works = to->needs != CONSOLE_NONE;
    while (works && (k->working == WORKING_MAX || !httpd_has_room(k->server, UNSENT_MAX)))
        fiber_sleep(5 * MS);
    k->working += works;
    route_serve(x, to, body);
    k->working -= works;
}

// As httpd_read_all, with the limit of the route. A refusal is put into `x`.
static int read_body(struct httpd_request *q, struct exchange *x, const struct route *to, struct sbuf *body)
{
    bool open = to->needs == CONSOLE_NONE;
    q->chunked_max = open ? OPEN_BODY_MAX : to->large ? SCHEMA_BODY_MAX : HTTPD_BODY_MAX;
    int status = q->head.length > q->chunked_max ? 413 : httpd_read_all(q, body);
    x->head.length = (uint32_t)body->len;
    if (status == 413 && open)
        x_refuse(x, 413, "The body of this request is limited to %d bytes.", OPEN_BODY_MAX);
    else if (status > 0)
        refuse_head(x, status);
    return status;
}

static void serve(void *arg, struct httpd_request *q)
{
    struct console *k = arg;
    struct exchange x = {.k = k, .head = q->head, .peer = q->peer, .status = 200, .type = "application/json"};
    int malformed = q->malformed ? q->malformed : q->head.host ? 0 : 400;
    arena_init(&x.arena, 0);
    if (malformed)
        refuse_head(&x, malformed);
    const struct route *to = malformed ? NULL : route_find(&x);
    struct sbuf body = {0};
    int unread = to ? read_body(q, &x, to, &body) : 0;
    if (to && !unread)
        work(&x, to, sbuf_cstr(&body));
    sbuf_free(&body);
    arena_free(&x.arena);
    view_release(x.view);
    if (unread >= 0)
        respond(q, &x);
    sbuf_free(&x.out);
}

// ---- in the background --------------------------------------------------------------------------------------------------
bool console_spawn(struct console *k, fiber_fn fn, void *arg)
{
    if (!fiber_spawn(k->r, fn, arg, CONSOLE_STACK))
        return false;
    fiber_wait_add(&k->running, 1);
    return true;
}

static void tick(struct timer *t)
{
    struct console *k = SL_CONTAINER_OF(t, struct console, tick);
    uint64_t now = reactor_now(k->r);
    access_expire(k, now);
    list_foreach(node, &k->views) view_tick(list_entry(node, struct console_view, node));
    decoder_tick(k->decoder);
    if (k->inside)
        inside_tick(k);
    timer_set(k->r, t, (now / SECOND + 1) * SECOND);
}

// ---- life ---------------------------------------------------------------------------------------------------------------
static bool choose_anonymous(struct console *k, const char *host)
{
    k->anonymous = httpd_is_loopback(host) && !k->cfg.guarded ? CONSOLE_READ : CONSOLE_NONE;
    for (enum console_right i = CONSOLE_NONE; i <= CONSOLE_WRITE; i++) {
        if (!strcasecmp(k->cfg.anonymous, console_rights[i])) {
            k->anonymous = i;
            return true;
        }
    }
    return !strcasecmp(k->cfg.anonymous, "auto");
}

static bool open_port(struct console *k, char *err, size_t cap)
{
    char host[256];
    uint16_t port;
    if (!httpd_address(k->cfg.listen, host, &port) || !port) {
        snprintf(err, cap, "%s: must be host:port or :port, port from 1 to 65535", k->cfg.listen);
        return false;
    }
    if (!choose_anonymous(k, host)) {
        snprintf(err, cap, "%s: anonymous access must be auto, none, read or write", k->cfg.anonymous);
        return false;
    }
    const struct httpd_config cfg = {.host = host,
                                     .port = port,
                                     .connections = PEERS_MAX,
                                     .body_max = SCHEMA_BODY_MAX,
                                     .bodies_max = BODIES_MAX,
                                     .head_ns = PATIENCE,
                                     .transfer_ns = PATIENCE,
                                     .tls = k->cfg.tls,
                                     .serve = serve,
                                     .arg = k};
    int rc = httpd_open(k->r, &cfg, &k->server);
    if (rc)
        snprintf(err, cap, "%s: %s", k->cfg.listen, strerror(-rc));
    return !rc;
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
    k->links.floor_ms = io_wall_ms(reactor_io(r)) - 1; // links of an earlier run may have been used
    k->inside = cfg->metrics ? inside_create() : NULL;
    list_init(&k->views);
    fiber_mutex_init(&k->reading);
    fiber_mutex_init(&k->logging_in);
    fiber_mutex_init(&k->mirroring);
    timer_init(&k->tick, tick);
    k->decoder = decoder_new(
        &(struct decoder_config){
            .url = cfg->registry, .settings = cfg->security, .json_mib = DECODED_MIB, .yields = true},
        err, cap);
    if (k->decoder && open_own(k, err, cap) && open_port(k, err, cap))
        return k;
    console_close(k);
    return NULL;
}

void console_start(struct console *k, const char *token)
{
    snprintf(k->token, sizeof(k->token), "%s", token);
    timer_set(k->r, &k->tick, io_now_ns(reactor_io(k->r)) + SECOND);
    httpd_start(k->server);
}

const char *console_anonymous(const struct console *k)
{
    return console_rights[k->own ? k->anonymous : CONSOLE_NONE];
}

void console_close(struct console *k)
{
    k->stopping = true;
    timer_cancel(k->r, &k->tick);
    list_foreach(node, &k->views)
    {
        struct console_view *v = list_entry(node, struct console_view, node);
        client_give_up(v->client);
        client_give_up(v->to_controller);
        prober_give_up(v->prober);
    }
    if (k->decoder)
        decoder_give_up(k->decoder);
    httpd_close(k->server);
    fiber_wait(&k->running);
    access_expire(k, UINT64_MAX);
    view_release(k->own);
    fiber_wait(&k->running);
    inside_destroy(k->inside);
    for (int i = 0; i < CONSOLE_HISTORIES; i++)
        inside_destroy(k->others[i]);
    decoder_free(k->decoder);
    free(k);
}
