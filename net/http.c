// The metrics endpoint: a few lines of HTTP/1.1 for Prometheus and for people, on a listener of its own
// (sluice.metrics.listener), served by one reactor for all.
//
//   GET /metrics        every row of engine/base/metrics_table.h, summed over reactors, text format 0.0.4
//   GET /metrics/kafka  topics and groups, by the names of kafka_exporter and the JMX exporter (http_kafka.c)
//   GET /metrics/clients  what clients have pushed (telemetry/)
//   GET /slow           the slowest requests of the last two minutes with what each stage took, one a line
//   GET /healthz        200 while the broker runs
//   GET /readyz         200 when clients are served, else 503 with the reason; the body of a 200 names lesser trouble
//
// One request a connection; a request's head has HTTP_HEAD bytes and HTTP_HEAD_NS, its answer HTTP_ANSWER_NS. With HTTP_CONNS
// connections the one that has been silent for longest makes room for the next, so that nobody can keep a health check out by
// saying nothing. Anything else is answered with 400, 404, 405 or 503.
#include "net/http_pages.h"
#include "engine/io/descriptors.h"
#include "net/telemetry/telemetry.h"
#include "proto/gen/keys.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/io/fiber.h"
#include "engine/shard/health.h"

enum { HTTP_CONNS = 8, HTTP_CLOSING = 8, HTTP_HEAD = 2048 };
#define HTTP_HEAD_NS   UINT64_C(5000000000)
#define HTTP_ANSWER_NS UINT64_C(60000000000)

struct http_conn {
    struct list_node node;
    struct http *h;
    int (*page)(struct http_conn *c, struct sbuf *body); // that a fiber makes
    io_sock sock;
    struct io_op op;
    struct timer timer;
    char in[HTTP_HEAD + 1];
    uint32_t in_len;
    struct sbuf out;
    size_t sent;
    struct iovec iov;
    bool busy, over; // busy: an operation or a fiber is under way
    bool asked;      // its request is there
    bool head_only;  // HEAD: the answer has no body
};

struct door {
    struct http *h;
    io_sock sock;
    struct io_op op;
    bool armed;
};

struct http {
    struct net *net;
    struct door doors[NET_DOORS];
    uint32_t doors_n;
    bool stopping;
    struct list_node conns;
    uint32_t conns_n;
    struct fiber_mutex looking; // at topics and groups, one page at a time
    struct overview_times times;
    struct pushed_store series;
};

static void accept_arm(struct door *d);

// ---- the end of a connection -------------------------------------------------------------------------------------------
static void closed(struct io_op *op, int32_t res)
{
    struct http_conn *c = SL_CONTAINER_OF(op, struct http_conn, op);
    struct net *n = c->h->net;
    (void)res;
    list_remove(&c->node);
    c->h->conns_n--;
    sbuf_free(&c->out);
    free(c);
    net_maybe_stopped(n);
}

static void finish(struct http_conn *c)
{
    if (!c->over) {
        c->over = true;
        timer_cancel(c->h->net->r, &c->timer);
        io_shutdown(reactor_io(c->h->net->r), c->sock);
    }
    if (c->busy)
        return;
    c->busy = true;
    c->op = (struct io_op){.done = closed};
    io_close_sock(reactor_io(c->h->net->r), &c->op, c->sock);
}

static void timed_out(struct timer *t)
{
    finish(SL_CONTAINER_OF(t, struct http_conn, timer));
}

// ---- the pages ---------------------------------------------------------------------------------------------------------
// These are no sums over reactors.
static void add_health(const struct net *n, struct metrics *sum)
{
    const struct health *h = n->cfg.health;
    metric_set(sum, METRIC_OLDEST_WRITE, health_oldest_write(h, reactor_now(n->r)) / 1000000);
    metric_set(sum, METRIC_FULL_DIRS, health_count_dirs(h, DIR_FULL));
    metric_set(sum, METRIC_STALLED_DIRS, health_count_dirs(h, DIR_STALLED));
    metric_set(sum, METRIC_SUSPENDED, health_suspended(h));
}

static int page_metrics(const struct net *n, struct sbuf *out)
{
    struct metrics *sum = metrics_create(1);
    if (!sum)
        return -ENOMEM;
    metrics_snapshot(n->cfg.metrics, n->cfg.metrics_n, sum);
    if (n->cfg.health)
        add_health(n, sum);
    metric_set(sum, METRIC_PROCESS_OPEN_FDS, descriptors_open());
    metric_set(sum, METRIC_PROCESS_MAX_FDS, descriptors_limit());
    int rc = metrics_print(sum, out);
    metrics_destroy(sum);
    return rc;
}

static void slow_line(struct sbuf *out, uint32_t reactor, const struct slow_request *s)
{
    const struct kp_api *api = kp_api_find((int16_t)s->api);
    sbuf_printf(out, "ended_ms=%llu reactor=%u api=%s version=%llu bytes=%llu total_us=%.1f",
                (unsigned long long)s->wall_ms, reactor, api ? api->name : "?",
                (unsigned long long)s->version, (unsigned long long)s->bytes, (double)s->total_ns / 1e3);
    for (int i = REQ_PARSED; i < REQ_STAGES; i++)
        if (s->stage_ns[i])
            sbuf_printf(out, " %s_us=%.1f", req_stage_name(s->api == KEY_FETCH, (enum req_stage)i),
                        (double)s->stage_ns[i] / 1e3);
    sbuf_puts(out, " client=");
    for (const char *p = s->client; *p; p++)
        sbuf_putc(out, *p > ' ' && *p < 127 ? *p : '_');
    sbuf_putc(out, '\n');
}

static int page_slow(const struct net *n, struct sbuf *out)
{
    struct slow_request kept[2 * SLOW_KEEP];
    for (uint32_t i = 0; i < n->cfg.metrics_n; i++) {
        uint32_t k = slow_read(&n->cfg.metrics[i].slow, kept);
        for (uint32_t j = 0; j < k; j++)
            slow_line(out, i, &kept[j]);
    }
    return sbuf_reserve(out, 0);
}

// Why clients are not served now, or NULL.
static const char *unready(const struct net *n)
{
    const struct meta_image *img = net_image(n);
    bool online = false;
    if (n->stopping)
        return "the broker is stopping";
    if (!img)
        return "the metadata is not loaded yet";
    const struct meta_broker *self = meta_find_broker(img, img->node_id);
    if (img->clustered && cfg_is_broker(n->cfg.cfg) && (!self || self->fenced))
        return "the broker is fenced";
    for (uint32_t i = 0; i < img->dirs_n; i++)
        online |= img->dirs[i].data && img->dirs[i].online;
    return online || !img->dirs_n ? NULL : "every log directory is offline";
}

// ---- answering ---------------------------------------------------------------------------------------------------------
static void answer_more(struct http_conn *c);

static void sent(struct io_op *op, int32_t res)
{
    struct http_conn *c = SL_CONTAINER_OF(op, struct http_conn, op);
    c->busy = false;
    if (res > 0)
        c->sent += (size_t)res;
    if (c->over || (res <= 0 && res != -EAGAIN && res != -EINTR) || c->sent == c->out.len)
        finish(c);
    else
        answer_more(c);
}

static void answer_more(struct http_conn *c)
{
    c->busy = true;
    c->op = (struct io_op){.done = sent};
    c->iov = (struct iovec){c->out.data + c->sent, c->out.len - c->sent};
    io_send(reactor_io(c->h->net->r), &c->op, c->sock, &c->iov, 1, 0);
}

static void answer(struct http_conn *c, const char *status, const struct sbuf *body)
{
    sbuf_printf(
        &c->out,
        "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: %zu\r\n"
        "Connection: close\r\n\r\n",
        status, body->len);
    if (!c->head_only)
        sbuf_append(&c->out, sbuf_cstr(body), body->len);
    if (c->out.failed)
        finish(c);
    else
        answer_more(c);
}

static void answer_error(struct http_conn *c, const char *status)
{
    struct sbuf body;
    sbuf_init(&body);
    sbuf_printf(&body, "%s\n", status);
    answer(c, status, &body);
    sbuf_free(&body);
}

static void breathe(void *arg)
{
    struct http_conn *c = arg;
    if (reactor_turn_spent(c->h->net->r))
        fiber_yield();
}

static int kafka_page(struct http_conn *c, struct sbuf *body)
{
    struct net *n = c->h->net;
    struct overview o;
    struct metrics *sum = metrics_create(1);
    if (!sum)
        return -ENOMEM;
    int rc = overview_gather(n, &c->h->times, &o);
    metrics_snapshot(n->cfg.metrics, n->cfg.metrics_n, sum);
    if (!rc)
        rc = http_kafka_print(&o, sum, (uint32_t)cfg_int(n->cfg.cfg, CFG_SLUICE_METRICS_PARTITIONS_MAX), body,
                              breathe, c);
    overview_free(&o);
    metrics_destroy(sum);
    return rc;
}

static int clients_page(struct http_conn *c, struct sbuf *body)
{
    pushed_print(&c->h->series, body, breathe, c);
    return body->failed ? -ENOMEM : 0;
}

// For pages that are long, or ask other reactors. The connection is busy meanwhile, and outlives it.
static void page_fiber(void *arg)
{
    struct http_conn *c = arg;
    struct sbuf body;
    int rc = -ECANCELED;
    sbuf_init(&body);
    fiber_lock(&c->h->looking);
    if (!c->over)
        rc = c->page(c, &body);
    fiber_unlock(&c->h->looking);
    c->busy = false;
    if (c->over)
        finish(c);
    else if (rc)
        answer_error(c, "503 Service Unavailable");
    else
        answer(c, "200 OK", &body);
    sbuf_free(&body);
}

static void serve_slowly(struct http_conn *c, int (*page)(struct http_conn *, struct sbuf *))
{
    c->page = page;
    c->busy = true;
    if (fiber_spawn(c->h->net->r, page_fiber, c, 0))
        return;
    c->busy = false;
    answer_error(c, "503 Service Unavailable");
}

static void serve_ready(struct http_conn *c)
{
    char status[128], trouble[HEALTH_TEXT_MAX];
    struct sbuf body;
    enum health_verdict verdict = health_describe(c->h->net->cfg.health, true, trouble);
    const char *why = unready(c->h->net);
    if (why)
        snprintf(status, sizeof(status), "503 Service Unavailable: %s", why);
    else
        snprintf(status, sizeof(status), verdict == HEALTH_UNREADY ? "503 Service Unavailable" : "200 OK");
    sbuf_init(&body);
    sbuf_printf(&body, "%s%s%s\n", status, trouble[0] ? ": " : "", trouble);
    answer(c, status, &body);
    sbuf_free(&body);
}

static void serve_page(struct http_conn *c, const char *path)
{
    struct sbuf body;
    bool slow = !strcmp(path, "/slow");
    sbuf_init(&body);
    if (!slow && strcmp(path, "/metrics"))
        answer_error(c, "404 Not Found: there are /metrics, /metrics/kafka, /metrics/clients, /slow, "
                        "/healthz and /readyz");
    else if (slow ? page_slow(c->h->net, &body) : page_metrics(c->h->net, &body))
        answer_error(c, "503 Service Unavailable");
    else
        answer(c, "200 OK", &body);
    sbuf_free(&body);
}

// The head is whole: GET PATH HTTP/1.x
static void serve(struct http_conn *c)
{
    char *path = strchr(c->in, ' '), *end = path ? strpbrk(path + 1, " ?\r\n") : NULL;
    c->asked = true;
    timer_set(c->h->net->r, &c->timer, reactor_now(c->h->net->r) + HTTP_ANSWER_NS);
    if (!end || !strstr(c->in, " HTTP/1.")) {
        answer_error(c, "400 Bad Request");
        return;
    }
    *end = 0;
    c->head_only = !strncmp(c->in, "HEAD ", 5);
    if (!c->head_only && strncmp(c->in, "GET ", 4))
        answer_error(c, "405 Method Not Allowed");
    else if (!strcmp(path + 1, "/metrics/kafka"))
        serve_slowly(c, kafka_page);
    else if (!strcmp(path + 1, "/metrics/clients"))
        serve_slowly(c, clients_page);
    else if (!strcmp(path + 1, "/healthz"))
        answer_error(c, "200 OK");
    else if (!strcmp(path + 1, "/readyz"))
        serve_ready(c);
    else
        serve_page(c, path + 1);
}

// ---- receiving ---------------------------------------------------------------------------------------------------------
static void receive(struct http_conn *c);

static void received(struct io_op *op, int32_t res)
{
    struct http_conn *c = SL_CONTAINER_OF(op, struct http_conn, op);
    c->busy = false;
    if (c->over || (res <= 0 && res != -EAGAIN && res != -EINTR)) {
        finish(c);
        return;
    }
    c->in_len += res > 0 ? (uint32_t)res : 0;
    c->in[c->in_len] = 0;
    if (strstr(c->in, "\r\n\r\n"))
        serve(c);
    else if (c->in_len == HTTP_HEAD)
        answer_error(c, "400 Bad Request");
    else
        receive(c);
}

static void receive(struct http_conn *c)
{
    c->busy = true;
    c->op = (struct io_op){.done = received};
    io_recv(reactor_io(c->h->net->r), &c->op, c->sock, c->in + c->in_len, HTTP_HEAD - c->in_len);
}

// Who has said nothing for longest goes.
static void make_room(struct http *h)
{
    list_foreach_safe(node, &h->conns)
    {
        struct http_conn *c = list_entry(node, struct http_conn, node);
        if (!c->asked && !c->over) {
            finish(c);
            return;
        }
    }
}

static void accepted(struct io_op *op, int32_t res)
{
    struct door *d = SL_CONTAINER_OF(op, struct door, op);
    struct http *h = d->h;
    if (!(op->flags & IO_OP_MORE))
        d->armed = false;
    if (res >= 0) {
        if (h->conns_n >= HTTP_CONNS)
            make_room(h);
        bool room = h->conns_n < HTTP_CONNS + HTTP_CLOSING && !h->stopping;
        struct http_conn *c = room ? calloc(1, sizeof(*c)) : NULL;
        if (c) {
            c->h = h;
            c->sock = res;
            sbuf_init(&c->out);
            timer_init(&c->timer, timed_out);
            timer_set(h->net->r, &c->timer, reactor_now(h->net->r) + HTTP_HEAD_NS);
            list_push_back(&h->conns, &c->node);
            h->conns_n++;
            receive(c);
        } else {
            conn_discard(h->net, res);
        }
    }
    if (!d->armed && h->stopping) {
        conn_discard(h->net, d->sock);
        d->sock = -1;
    } else if (!d->armed && res >= 0) {
        accept_arm(d); // after an error the tick does it: at once, it might fail at once
    }
    net_maybe_stopped(h->net);
}

static void accept_arm(struct door *d)
{
    d->armed = true;
    d->op = (struct io_op){.done = accepted};
    io_accept(reactor_io(d->h->net->r), &d->op, d->sock);
}

// ---- life --------------------------------------------------------------------------------------------------------------
// host:port; the host may stand in brackets, and without one it is every address
static int address_parse(const char *text, char *host, size_t cap, uint16_t *port)
{
    const char *colon = strrchr(text, ':');
    char *end = NULL;
    long p = colon ? strtol(colon + 1, &end, 10) : -1;
    if (!colon || (size_t)(colon - text) >= cap || end == colon + 1 || *end || p < 1 || p > 65535)
        return -EINVAL;
    size_t len = (size_t)(colon - text), edge = len > 2 && text[0] == '[' && colon[-1] == ']';
    memcpy(host, text + edge, len - 2 * edge);
    host[len - 2 * edge] = 0;
    *port = (uint16_t)p;
    return 0;
}

int http_listen(struct net *n, char *err, size_t cap)
{
    const char *text = cfg_str(n->cfg.cfg, CFG_SLUICE_METRICS_LISTENER);
    char host[256];
    uint16_t port;
    if (reactor_id(n->r) != n->cfg.placement->net_reactor[0] || !text || !text[0])
        return 0;
    if (address_parse(text, host, sizeof(host), &port)) {
        snprintf(err, cap, "sluice.metrics.listener=%s: must be host:port or :port, port from 1 to 65535",
                 text);
        return -EINVAL;
    }
    struct http *h = calloc(1, sizeof(*h));
    if (!h)
        return -ENOMEM;
    h->net = n;
    h->series.limit = pushed_limit(n->cfg.cfg);
    list_init(&h->conns);
    fiber_mutex_init(&h->looking);
    io_sock socks[NET_DOORS];
    int got = net_listen_all(n, host, port, HTTP_CONNS, socks);
    if (got < 0) {
        snprintf(err, cap, "sluice.metrics.listener=%s: %s", text, strerror(-got));
        free(h);
        return got;
    }
    n->http = h;
    for (int i = 0; i < got; i++) {
        h->doors[h->doors_n++] = (struct door){.h = h, .sock = socks[i]};
        accept_arm(&h->doors[i]);
    }
    return 0;
}

struct pushed_store *http_series(struct net *n)
{
    return n->http ? &n->http->series : NULL;
}

void http_tick(struct net *n)
{
    if (n->http)
        pushed_expire(&n->http->series, reactor_now(n->r));
    for (uint32_t i = 0; n->http && !n->http->stopping && i < n->http->doors_n; i++)
        if (!n->http->doors[i].armed)
            accept_arm(&n->http->doors[i]);
}

void http_stop(struct net *n)
{
    struct http *h = n->http;
    if (!h || h->stopping)
        return;
    h->stopping = true;
    for (struct door *d = h->doors; d < h->doors + h->doors_n; d++) {
        if (d->armed) {
            io_cancel(reactor_io(n->r), &d->op);
        } else {
            conn_discard(n, d->sock);
            d->sock = -1;
        }
    }
    list_foreach_safe(node, &h->conns) finish(list_entry(node, struct http_conn, node));
}

bool http_stopped(const struct net *n)
{
    for (uint32_t i = 0; n->http && i < n->http->doors_n; i++)
        if (n->http->doors[i].armed || n->http->doors[i].sock >= 0)
            return false;
    return !n->http || !n->http->conns_n;
}

void http_destroy(struct net *n)
{
    struct list_node *node;
    if (!n->http)
        return;
    while ((node = list_pop_front(&n->http->conns))) {
        struct http_conn *c = list_entry(node, struct http_conn, node);
        timer_cancel(n->r, &c->timer);
        sbuf_free(&c->out);
        free(c);
    }
    pushed_expire(&n->http->series, UINT64_MAX);
    free(n->http->times.v);
    free(n->http);
    n->http = NULL;
}
