// This file opens the registry's port, receives requests and sends responses.
//
// Of the server's memory, three quarters are for the store, and an eighth each for large requests and large responses. Small ones
// are bounded by the number of connections. A large request takes memory in two steps, and may wait for each: for its bytes as they
// arrive (net/httpd/server.h), and for its copies once it is complete. A large response that finds no room is replaced by an error,
// since waiting would not free its memory.
#include "tools/registry/server_private.h"

#include <stdio.h>
#include <strings.h>

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "tools/schema/client/checker.h"

#define IDLE_NS     (120 * SECOND) // clients keep connections for about a minute
#define TRANSFER_NS (30 * SECOND)
enum {
    BODY_MAX = 4 << 20,         // a schema of the largest size, escaped
    SMALL = HTTPD_SMALL_BODY,   // bytes of a body that is not counted
    COPIES = 4,                 // of a request's body: parsed, printed, in a batch and in the response
    PER_CONNECTION = 256 << 10, // bytes of the server's memory that allow one more
    CONNECTIONS_LEAST = 16,
    CONNECTIONS_MOST = 256,
    ACLS_MS = 5000,
};

static const char *const RIGHTS[] = {"none", "read", "write", "auto"}; // by enum anonymous

// ---- requests --------------------------------------------------------------------------------------------------------
static int refuse_http(struct exchange *x, int status)
{
    if (status == 413)
        return X_REFUSE(x, REGISTRY_INVALID_SCHEMA,
                        "Invalid schema: a request is limited to %zu KiB, and a schema to %d KiB.",
                        x->server->body_max >> 10, REGISTRY_TEXT_MAX >> 10);
    return X_REFUSE(x, status, "HTTP %d %s", status, httpd_reason(status));
}

static int parse_body(struct exchange *x, const struct sbuf *body, struct arena *a)
{
    char err[128];
    size_t mark = !strncmp(sbuf_cstr(body), "\xef\xbb\xbf", 3) ? 3 : 0;
    if (!body->len)
        return REGISTRY_OK;
    if (memchr(body->data, 0, SL_MIN(body->len, (size_t)4)))
        return X_REFUSE(x, 400, "The body must be JSON in UTF-8, and seems to be in UTF-16.");
    x->in = json_parse(body->data + mark, body->len - mark, a, err, sizeof(err));
    if (!x->in || x->in->type != JSON_OBJECT)
        return X_REFUSE(x, 400, "The body must be a JSON object%s%s.", *err ? ": " : "", err);
    return REGISTRY_OK;
}

// A registry_code, an HTTP status, or -1: the connection has ended.
static int serve_with_body(struct exchange *x, const struct registry_route *to)
{
    struct registry_server *s = x->server;
    struct sbuf body = {0};
    struct arena parsed;
    int rc = httpd_read_all(x->request, &body);
    size_t counted = !rc && body.len > SMALL ? COPIES * body.len : 0;
    (void)FIBER_AWAIT(&s->room, UINT64_MAX,
                      !counted || !s->working || s->working + counted <= s->transfer_max / 2);
    s->working += counted;
    arena_init(&parsed, registry_parse_limit(body.len));
    if (rc >= 0)
        rc = rc ? refuse_http(x, rc) : parse_body(x, &body, &parsed);
    if (!rc)
        rc = registry_route_serve(x, to);
    arena_free(&parsed);
    sbuf_free(&body);
    s->working -= counted;
    fiber_cond_broadcast(&s->room);
    return rc;
}

static int serve_request(struct exchange *x)
{
    const struct httpd_head *head = &x->request->head;
    const struct registry_route *to;
    if (x->request->malformed)
        return refuse_http(x, x->request->malformed);
    if (!httpd_target_parse(head->path, head->query, &x->call.arena, &x->target))
        return X_REFUSE(x, 400, "The path and the query must be UTF-8 with valid percent-encoding.");
    int rc = registry_route_find(x, &to);
    if (rc || to->kind == ROUTE_PROBE)
        return rc ? rc : registry_route_serve(x, to);
    rc = registry_authenticate(x);
    return rc ? rc : head->length || head->chunked ? serve_with_body(x, to) : registry_route_serve(x, to);
}

// ---- responses -------------------------------------------------------------------------------------------------------
static const char *json_type(const struct httpd_head *head)
{
    bool plain = head->accept && strstr(head->accept, "application/json") &&
                 !strstr(head->accept, "vnd.schemaregistry");
    return plain ? "application/json" : "application/vnd.schemaregistry.v1+json";
}

static void respond(struct exchange *x, int code)
{
    struct registry_server *s = x->server;
    if (!code && x->out.len > SMALL && s->sending > s->transfer_max && !x->authorized)
        code = X_REFUSE(x, 503, "The registry is busy sending other large responses. Try again.");
    if (code) {
        sbuf_free(&x->out);
        sbuf_printf(&x->out, "{\"error_code\":%d,\"message\":", code);
        json_put_text(&x->out, NULL, sbuf_cstr(&x->call.message));
        sbuf_putc(&x->out, '}');
    }
    sbuf_free(&x->call.message);
    arena_free(&x->call.arena);
    int status = !code ? 200 : code >= 1000 ? code / 100 : code;
    size_t counted = x->out.len > SMALL ? x->out.len : 0;
    s->responses[status / 100]++;
    s->sending += counted;
    httpd_respond(
        x->request,
        &(struct httpd_response){
            .status = status,
            .type = x->type && !code ? x->type : json_type(&x->request->head),
            .allow = x->allow,
            .headers = status == 401
                           ? "WWW-Authenticate: Basic realm=\"Schema registry\", charset=\"UTF-8\"\r\n"
                           : "X-Content-Type-Options: nosniff\r\n",
            .body = &x->out});
    s->sending -= counted;
}

static void serve(void *arg, struct httpd_request *q)
{
    struct registry_server *s = arg;
    struct exchange x = {.call = {.registry = s->registry, .authorize = registry_authorize_exchange},
                         .server = s,
                         .request = q};
    arena_init(&x.call.arena, 0);
    int code = serve_request(&x);
    if (code >= 0)
        respond(&x, code);
    sbuf_free(&x.out);
    sbuf_free(&x.call.message);
    arena_free(&x.call.arena);
}

// ---- starting and stopping -------------------------------------------------------------------------------------------
static void watch_limit(struct registry_server *s)
{
    const struct limit_gauge g = limit_gauge_make(LIMIT_SCHEMAS, registry_store(s->registry)->bytes,
                                                  registry_memory_for_new(s->store_max));
    limit_gauge_warn(&g, "registry", &s->warning, reactor_now(s->r));
    if (s->cfg.report)
        s->cfg.report(&g);
}

static void tick(struct timer *t)
{
    struct registry_server *s = SL_CONTAINER_OF(t, struct registry_server, tick);
    watch_limit(s);
    checker_tick(s->checker);
    checker_tick(s->formatter);
    registry_logins_expire(&s->logins, reactor_now(s->r));
    timer_set(s->r, t, (reactor_now(s->r) / SECOND + 1) * SECOND);
}

static int check_config(struct registry_server *s, char *err, size_t cap)
{
    if (!registry_level_named(s->cfg.compatibility))
        return sl_fail(err, cap, -1,
                       "%s: the compatibility level must be NONE, or BACKWARD, FORWARD or FULL with or "
                       "without _TRANSITIVE",
                       s->cfg.compatibility);
    while (s->anonymous < SL_ARRAY_LEN(RIGHTS) && strcasecmp(s->cfg.anonymous, RIGHTS[s->anonymous]) != 0)
        s->anonymous++;
    if (s->anonymous == SL_ARRAY_LEN(RIGHTS))
        return sl_fail(err, cap, -1, "%s: anonymous access must be auto, none, read or write",
                       s->cfg.anonymous);
    if (s->anonymous == ANONYMOUS_AUTO && (s->cfg.guarded || s->cfg.no_authorizer))
        s->anonymous = s->cfg.guarded ? ANONYMOUS_NONE : ANONYMOUS_WRITE;
    return 0;
}

static int open_port(struct registry_server *s, char *err, size_t cap)
{
    char host[256];
    struct httpd_config cfg = {
        .host = host,
        .connections = (uint32_t)SL_MIN(SL_MAX(s->cfg.memory / PER_CONNECTION, (size_t)CONNECTIONS_LEAST),
                                        (size_t)CONNECTIONS_MOST),
        .body_max = (uint32_t)s->body_max,
        .bodies_max = s->transfer_max / 4,
        .head_ns = IDLE_NS,
        .transfer_ns = TRANSFER_NS,
        .tls = s->cfg.tls,
        .serve = serve,
        .arg = s};
    if (!httpd_address(s->cfg.listen, host, &cfg.port) || !cfg.port)
        return sl_fail(err, cap, -1, "%s: must be host:port or :port, port from 1 to 65535", s->cfg.listen);
    int rc = httpd_open(s->r, &cfg, &s->httpd);
    return rc ? sl_fail(err, cap, rc, "%s: %s", s->cfg.listen, strerror(-rc)) : 0;
}

struct registry_server *registry_server_open(struct reactor *r, const struct registry_server_config *cfg,
                                             char *err, size_t cap)
{
    struct registry_server *s = must_calloc(1, sizeof(*s));
    struct client_config acls = cfg->client;
    *s =
        (struct registry_server){.r = r,
                                 .cfg = *cfg,
                                 .checker = checker_new(),
                                 .formatter = checker_new(),
                                 .acls.authorizer = cfg->no_authorizer ? AUTHORIZER_NONE : AUTHORIZER_UNKNOWN,
                                 .store_max = cfg->memory / 4 * 3,
                                 .body_max = SL_MIN(cfg->memory / 8, (size_t)BODY_MAX),
                                 .transfer_max = cfg->memory / 8};
    fiber_cond_init(&s->logins.ended);
    fiber_mutex_init(&s->acls.lock);
    fiber_cond_init(&s->room);
    timer_init(&s->tick, tick);
    acls.timeout_ms = ACLS_MS;
    s->acls.client = client_create(r, &acls, err, cap);
    if (s->acls.client && !check_config(s, err, cap) && !open_port(s, err, cap))
        return s;
    registry_server_close(s);
    return NULL;
}

void registry_server_start(struct registry_server *s)
{
    char err[256];
    const struct registry_config cfg = {.client = s->cfg.client,
                                        .topic = s->cfg.topic,
                                        .replicas = s->cfg.replicas,
                                        .level = registry_level_named(s->cfg.compatibility),
                                        .memory = s->store_max,
                                        .parser = registry_parser_of(s)};
    s->registry = registry_start(s->r, &cfg, err, sizeof(err));
    SL_ASSERT(s->registry); // the same addresses made the client for ACLs
    tick(&s->tick);
    httpd_start(s->httpd);
    sl_log(SL_INFO, "registry", "open address=%s topic=%s anonymous=%s", s->cfg.listen, s->cfg.topic,
           RIGHTS[s->anonymous]);
}

void registry_server_close(struct registry_server *s)
{
    if (!s)
        return;
    s->stopping = true;
    timer_cancel(s->r, &s->tick);
    checker_give_up(s->checker);
    checker_give_up(s->formatter);
    if (s->registry)
        registry_give_up(s->registry);
    if (s->acls.client)
        client_give_up(s->acls.client);
    for (size_t i = 0; i < CHECKS_MAX; i++)
        if (s->logins.checks[i].client)
            client_give_up(s->logins.checks[i].client);
    httpd_close(s->httpd);
    registry_stop(s->registry);
    if (s->acls.client)
        client_destroy(s->acls.client);
    acl_set_free(s->acls.set);
    registry_logins_expire(&s->logins, UINT64_MAX);
    checker_free(s->checker);
    checker_free(s->formatter);
    fiber_cond_destroy(&s->logins.ended);
    fiber_cond_destroy(&s->room);
    free(s);
}
