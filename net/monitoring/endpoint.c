#include "net/monitoring/endpoint.h"

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "net/httpd/server.h"
#include "engine/io/fiber.h"
#include "net/monitoring/http_pages.h"
#include "net/tls/https.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define STARTING "the broker is starting: it is loading and recovering its logs"
#define STOPPING "the broker is stopping"
#define TYPE     "text/plain; version=0.0.4; charset=utf-8"
enum {
    CONNECTIONS = 32,
    SCRAPES_MAX = CONNECTIONS / 2, // of /metrics/kafka; the other places are kept for probes
    SNAPSHOTS_MAX = 2,
    PIECE = 64 << 10, // bytes
};

static const struct route {
    const char *path;
    enum endpoint_page page;
    uint64_t wait_ns; // for the broker's reactor
} ROUTES[] = {{"/metrics", PAGE_METRICS, 30 * SECOND},         {"/metrics/kafka", PAGE_KAFKA, 60 * SECOND},
              {"/metrics/clients", PAGE_CLIENTS, 60 * SECOND}, {"/slow", PAGE_SLOW, 30 * SECOND},
              {"/healthz", PAGE_HEALTH, 30 * SECOND},          {"/readyz", PAGE_READY, 30 * SECOND},
              {"/insyncz", PAGE_IN_SYNC, 30 * SECOND}};

struct endpoint {
    const char *address;
    char host[256];
    uint16_t port;
    struct https *https;
    struct httpd *server;
    bool closing;
    uint32_t scrapes;
    struct fiber_mutex gathering;
    struct kafka_snapshot *snapshots[SNAPSHOTS_MAX]; // those being sent, the oldest first
    uint32_t snapshots_n;
    _Atomic bool any_waiting;
    pthread_mutex_t lock; // of what follows, and of a call's `taken` and `done`
    struct io *io;        // of the net service; NULL: there is none, and `absent` says why
    const char *absent;
    struct list_node waiting;
};

// ---- between the threads ------------------------------------------------------------------------------------------------
static void call_free(struct endpoint_call *c)
{
    kafka_snapshot_free(c->snapshot);
    sbuf_free(&c->body);
    free(c);
}

static void reply_alone(const struct endpoint *e, struct endpoint_call *c)
{
    c->status = c->page == PAGE_HEALTH ? 200 : 503;
    c->why = c->page == PAGE_HEALTH ? NULL : e->absent;
    c->done = true;
}

void endpoint_attach(struct endpoint *e, struct io *io)
{
    pthread_mutex_lock(&e->lock);
    e->io = io;
    pthread_mutex_unlock(&e->lock);
}

void endpoint_detach(struct endpoint *e)
{
    struct list_node *node;
    pthread_mutex_lock(&e->lock);
    e->io = NULL;
    e->absent = STOPPING;
    while ((node = list_pop_front(&e->waiting)))
        reply_alone(e, list_entry(node, struct endpoint_call, node));
    pthread_mutex_unlock(&e->lock);
}

struct endpoint_call *endpoint_take(struct endpoint *e)
{
    if (!e->any_waiting)
        return NULL;
    pthread_mutex_lock(&e->lock);
    struct list_node *node = list_pop_front(&e->waiting);
    struct endpoint_call *c = node ? list_entry(node, struct endpoint_call, node) : NULL;
    if (c)
        c->taken = true;
    e->any_waiting = !list_empty(&e->waiting);
    pthread_mutex_unlock(&e->lock);
    return c;
}

void endpoint_reply(struct endpoint *e, struct endpoint_call *c)
{
    pthread_mutex_lock(&e->lock);
    bool abandoned = c->abandoned;
    c->done = true;
    pthread_mutex_unlock(&e->lock);
    if (abandoned)
        call_free(c);
}

static void submit(struct endpoint *e, struct endpoint_call *c)
{
    pthread_mutex_lock(&e->lock);
    if (e->io) {
        list_push_back(&e->waiting, &c->node);
        e->any_waiting = true;
        io_doorbell(NULL, e->io);
    } else {
        reply_alone(e, c);
    }
    pthread_mutex_unlock(&e->lock);
}

// False: the time is over, and the call is no longer the caller's. Polling is simpler than a way back, and adds an eighth at most.
static bool await_reply(struct endpoint *e, struct endpoint_call *c, uint64_t limit_ns)
{
    struct reactor *r = reactor_current();
    for (uint64_t began = reactor_now(r);;) {
        uint64_t waited = reactor_now(r) - began;
        pthread_mutex_lock(&e->lock);
        bool done = c->done, over = !done && (waited >= limit_ns || e->closing), ours = !c->taken;
        if (over && ours)
            list_remove(&c->node);
        c->abandoned = over;
        pthread_mutex_unlock(&e->lock);
        if (over && ours)
            call_free(c);
        if (done || over)
            return done;
        fiber_sleep(SL_MIN(MS / 5 + waited / 8, 50 * MS));
    }
}

// ---- requests -----------------------------------------------------------------------------------------------------------
// Without `body` the status line's text is the body.
static void respond(struct httpd_request *q, int status, const char *why, const struct sbuf *body)
{
    struct sbuf reason = {0}, line = {0};
    sbuf_printf(&reason, "%s%s%s", httpd_reason(status), why ? ": " : "", why ? why : "");
    sbuf_printf(&line, "%d %s\n", status, sbuf_cstr(&reason));
    httpd_respond(q, &(struct httpd_response){.status = status,
                                              .reason = sbuf_cstr(&reason),
                                              .type = TYPE,
                                              .allow = "GET, HEAD",
                                              .body = body ? body : &line,
                                              .close = true});
    sbuf_free(&reason);
    sbuf_free(&line);
}

// The finished call, or NULL.
static struct endpoint_call *ask_broker(struct endpoint *e, enum endpoint_page page, uint64_t limit_ns)
{
    struct endpoint_call *c = must_calloc(1, sizeof(*c));
    c->page = page;
    submit(e, c);
    return await_reply(e, c, limit_ns) ? c : NULL;
}

// Takes the result of ask_broker.
static void respond_with(struct httpd_request *q, struct endpoint_call *c)
{
    if (!c) {
        respond(q, 503, "the broker's reactor does not respond", NULL);
        return;
    }
    bool own_body = c->body.len || (c->status == 200 && c->page != PAGE_HEALTH);
    respond(q, c->status, c->why, own_body ? &c->body : NULL);
    call_free(c);
}

// Slow clients must neither hold a snapshot each nor keep others waiting, so beyond the limit the newest is shared. NULL: the
// request has had its response.
static struct kafka_snapshot *take_snapshot(struct endpoint *e, struct httpd_request *q, uint64_t limit_ns)
{
    uint64_t began = reactor_now(reactor_current());
    fiber_lock(&e->gathering);
    if (e->snapshots_n < SNAPSHOTS_MAX) {
        uint64_t waited = reactor_now(reactor_current()) - began;
        struct endpoint_call *c = waited < limit_ns ? ask_broker(e, PAGE_KAFKA, limit_ns - waited) : NULL;
        if (!c || c->status != 200) {
            fiber_unlock(&e->gathering);
            respond_with(q, c);
            return NULL;
        }
        e->snapshots[e->snapshots_n++] = c->snapshot;
        c->snapshot = NULL;
        call_free(c);
    }
    struct kafka_snapshot *s = e->snapshots[e->snapshots_n - 1];
    s->readers++;
    fiber_unlock(&e->gathering);
    return s;
}

static void release_snapshot(struct endpoint *e, struct kafka_snapshot *s)
{
    uint32_t kept = 0;
    if (--s->readers)
        return;
    for (uint32_t i = 0; i < e->snapshots_n; i++)
        if (e->snapshots[i] != s)
            e->snapshots[kept++] = e->snapshots[i];
    e->snapshots_n = kept;
    kafka_snapshot_free(s);
}

struct scrape {
    struct httpd_request *request;
    struct sbuf piece;
    bool begun;
};

static bool send_full_piece(void *arg)
{
    struct scrape *x = arg;
    if (x->piece.len < PIECE)
        return true;
    if (!x->begun)
        httpd_respond(
            x->request,
            &(struct httpd_response){
                .status = 200, .type = TYPE, .body = &(struct sbuf){0}, .more = true, .close = true});
    x->begun = true;
    bool wanted = httpd_respond_more(x->request, &x->piece);
    sbuf_reset(&x->piece);
    return wanted;
}

static void serve_kafka(struct endpoint *e, struct httpd_request *q, uint64_t limit_ns)
{
    struct scrape x = {.request = q};
    e->scrapes++;
    struct kafka_snapshot *s = take_snapshot(e, q, limit_ns);
    if (s) {
        int rc = http_kafka_print(&s->overview, s->sum, s->parts_max, &x.piece, send_full_piece, &x);
        release_snapshot(e, s);
        if (!x.begun)
            respond(q, rc ? 503 : 200, NULL, rc ? NULL : &x.piece);
        else if (httpd_respond_more(q, &x.piece))
            (void)httpd_respond_more(q, &(struct sbuf){0});
    }
    sbuf_free(&x.piece);
    e->scrapes--;
}

static void serve(void *arg, struct httpd_request *q)
{
    struct endpoint *e = arg;
    if (q->malformed) {
        respond(q, q->malformed, NULL, NULL);
        return;
    }
    const struct route *to = NULL;
    for (size_t i = 0; i < SL_ARRAY_LEN(ROUTES); i++)
        if (!strcmp(ROUTES[i].path, q->head.path))
            to = &ROUTES[i];
    if (strcmp(q->head.method, "GET") != 0 && strcmp(q->head.method, "HEAD") != 0)
        respond(q, 405, NULL, NULL);
    else if (!to)
        respond(q, 404,
                "there are /metrics, /metrics/kafka, /metrics/clients, /slow, /healthz, /readyz and /insyncz",
                NULL);
    else if (to->page != PAGE_KAFKA)
        respond_with(q, ask_broker(e, to->page, to->wait_ns));
    else if (e->scrapes == SCRAPES_MAX)
        respond(q, 503, "too many scrapes at once", NULL);
    else
        serve_kafka(e, q, to->wait_ns);
}

// ---- life ---------------------------------------------------------------------------------------------------------------
// host:port; an IPv6 address needs no brackets. Like a Kafka listener, either family's wildcard stands for both.
static bool read_address(struct endpoint *e)
{
    const char *text = e->address, *colon = strrchr(text, ':');
    char *end = NULL;
    long port = colon ? strtol(colon + 1, &end, 10) : -1;
    if (!colon || (size_t)(colon - text) >= sizeof(e->host) || *end || port < 1 || port > UINT16_MAX)
        return false;
    size_t len = (size_t)(colon - text), edge = len > 2 && text[0] == '[' && colon[-1] == ']';
    memcpy(e->host, text + edge, len - 2 * edge);
    if (!strcmp(e->host, "0.0.0.0") || !strcmp(e->host, "::"))
        *e->host = 0;
    e->port = (uint16_t)port;
    return true;
}

int endpoint_create(const struct config *cfg, struct endpoint **out, char *err, size_t cap)
{
    const char *address = cfg_str(cfg, CFG_SLUICE_METRICS_LISTENER);
    char why[900];
    int rc = 0;
    *out = NULL;
    if (!address || !*address)
        return 0;
    struct endpoint *e = malloc(sizeof(*e));
    SL_ASSERT(e);
    *e = (struct endpoint){.address = address, .lock = PTHREAD_MUTEX_INITIALIZER, .absent = STARTING};
    list_init(&e->waiting);
    fiber_mutex_init(&e->gathering);
    if (!read_address(e)) {
        snprintf(err, cap, "sluice.metrics.listener=%s: must be host:port or :port, port from 1 to 65535",
                 address);
        rc = -EINVAL;
    } else if (cfg_bool(cfg, CFG_SLUICE_METRICS_SSL_ENABLE) &&
               !(e->https = https_load(cfg, "METRICS", why, sizeof(why)))) {
        snprintf(err, cap, "sluice.metrics.ssl.enable=true: %s", why);
        rc = -EINVAL;
    }
    if (rc)
        endpoint_destroy(e);
    else
        *out = e;
    return rc;
}

int endpoint_open(struct endpoint *e, char *err, size_t cap)
{
    const struct httpd_config cfg = {.host = e->host,
                                     .port = e->port,
                                     .connections = CONNECTIONS,
                                     .head_ns = 5 * SECOND,
                                     .transfer_ns = 60 * SECOND,
                                     .tls = https_source(e->https),
                                     .serve = serve,
                                     .arg = e};
    int rc = httpd_open(reactor_current(), &cfg, &e->server);
    if (rc)
        snprintf(err, cap, "sluice.metrics.listener=%s: %s", e->address, strerror(-rc));
    else
        httpd_start(e->server);
    return rc;
}

void endpoint_close(struct endpoint *e)
{
    e->closing = true;
    httpd_close(e->server);
    e->server = NULL;
}

void endpoint_destroy(struct endpoint *e)
{
    if (e)
        https_free(e->https);
    free(e);
}
