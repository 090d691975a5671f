// The metrics endpoint: pages, bad requests, slow ones, too many at once, and stage stamps of a produce.
#include "tests/rig/net.h"

#include "net/httpd/server.h"
#include "engine/io/fiber.h"
#include "engine/shard/health/health.h"
#include "net/monitoring/endpoint.h"

enum { HTTP_PORT = 19464 };
static const char *const http_cfg[] = {"sluice.metrics.listener=127.0.0.1:19464", NULL};

// The server has the second reactor, and the first makes the pages.
static struct endpoint *endpoint;
static bool fiber_ended;

static void open_fiber(void *arg)
{
    char err[256];
    SL_ASSERT(!endpoint_open(endpoint, err, sizeof(err)));
    fiber_ended = true;
}

static void close_fiber(void *arg)
{
    endpoint_close(endpoint);
    fiber_ended = true;
}

static bool has_fiber_ended(void *arg)
{
    return fiber_ended;
}

static void run_fiber(struct rig *g, fiber_fn fn)
{
    fiber_ended = false;
    assert_non_null(fiber_spawn(reactor_group_get(g->g, 1), fn, NULL, 0));
    io_doorbell(NULL, g->ios[1]);
    assert_true(sim_run(g->w, SEC, has_fiber_ended, NULL));
}

static void up_unattached(struct rig *g, const struct rig_opts *o)
{
    char err[256];
    rig_up(g, o);
    assert_int_equal(endpoint_create(g->cfg, &endpoint, err, sizeof(err)), 0);
    run_fiber(g, open_fiber);
}

static void up(struct rig *g, const struct rig_opts *o)
{
    up_unattached(g, o);
    net_attach_endpoint(g->nets[0], endpoint);
}

static void down(struct rig *g)
{
    run_fiber(g, close_fiber);
    rig_down(g);
    endpoint_destroy(endpoint);
}

static const char *text_of(struct client *c)
{
    c->in = realloc(c->in, c->in_n + 1);
    c->in[c->in_n] = 0;
    return (const char *)c->in;
}

// Sends a request and returns the whole answer.
static const char *ask(struct rig *g, const char *request)
{
    struct client *c = client_new_at(g, HTTP_PORT);
    assert_true(sim_run(g->w, SEC, client_is_up, c));
    assert_true(c->connected);
    client_send(c, request, strlen(request));
    assert_true(sim_run(g->w, 3 * SEC, has_ended, c)); // after a malformed request it lingers
    return text_of(c);
}

static void starts(const char *text, const char *what)
{
    if (strncmp(text, what, strlen(what)))
        fail_msg("\"%.60s\" does not begin with \"%s\"", text, what);
}

static void pages(void **state)
{
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 1, .cfg = http_cfg});
    metric_add(&g.metrics[0], METRIC_COMMIT_GROUPS, 3);
    metric_add(&g.metrics[1], METRIC_COMMIT_GROUPS, 4);
    const char *t = ask(&g, "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
    starts(t, "HTTP/1.1 200 OK\r\n");
    assert_non_null(strstr(t, "\nsluice_commit_groups_total 7\n"));
    const char *body = strstr(t, "\r\n\r\n") + 4, *length = strstr(t, "Content-Length: ");
    assert_int_equal(strtoul(length + 16, NULL, 10), strlen(body));
    starts(ask(&g, "GET /metrics?x=1 HTTP/1.0\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    starts(ask(&g, "GET /slow HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    starts(ask(&g, "GET /healthz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    t = ask(&g, "HEAD /readyz HTTP/1.1\r\n\r\n");
    starts(t, "HTTP/1.1 200 OK\r\n");
    assert_string_equal(strstr(t, "\r\n\r\n"), "\r\n\r\n"); // no body
    starts(ask(&g, "GET / HTTP/1.1\r\n\r\n"), "HTTP/1.1 404 ");
    starts(ask(&g, "POST /metrics HTTP/1.1\r\n\r\n"), "HTTP/1.1 405 ");
    starts(ask(&g, " \r\n\r\n"), "HTTP/1.1 400 ");
    starts(ask(&g, "\r\n\r\nGET /healthz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 ");
    down(&g);
}

// Proxies add tokens, and browsers cookies.
static void long_heads(void **state)
{
    static const struct {
        int bytes;
        const char *status;
    } cases[] = {{2100, "HTTP/1.1 200 "}, {32000, "HTTP/1.1 200 "}, {33000, "HTTP/1.1 431 "}};
    static char head[34000];
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 8, .cfg = http_cfg});
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        snprintf(head, sizeof(head), "GET /healthz HTTP/1.1\r\nCookie: %0*d\r\n\r\n", cases[i].bytes, 0);
        struct client *c = client_new_at(&g, HTTP_PORT);
        assert_true(sim_run(g.w, SEC, client_is_up, c));
        client_send(c, head, strlen(head));
        assert_true(sim_run(g.w, 3 * SEC, has_ended, c));
        starts(text_of(c), cases[i].status);
    }
    down(&g);
}

static void before_and_after_the_broker(void **state)
{
    struct rig g;
    up_unattached(&g, &(struct rig_opts){.seed = 9, .cfg = http_cfg});
    starts(ask(&g, "GET /healthz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    starts(ask(&g, "GET /readyz HTTP/1.1\r\n\r\n"),
           "HTTP/1.1 503 Service Unavailable: the broker is starting");
    starts(ask(&g, "GET /metrics HTTP/1.1\r\n\r\n"), "HTTP/1.1 503 ");
    net_attach_endpoint(g.nets[0], endpoint);
    starts(ask(&g, "GET /readyz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    http_stop(g.nets[0]);
    starts(ask(&g, "GET /healthz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    starts(ask(&g, "GET /readyz HTTP/1.1\r\n\r\n"),
           "HTTP/1.1 503 Service Unavailable: the broker is stopping");
    down(&g);
}

// The first call is never taken; the second is taken, and gets its reply too late.
static void a_stuck_reactor_is_not_healthy(void **state)
{
    static const char request[] = "GET /healthz HTTP/1.1\r\n\r\n";
    struct rig g;
    up_unattached(&g, &(struct rig_opts){.seed = 10, .cfg = http_cfg});
    endpoint_attach(endpoint, g.ios[0]);
    for (int taken = 0; taken < 2; taken++) {
        struct client *c = client_new_at(&g, HTTP_PORT);
        assert_true(sim_run(g.w, SEC, client_is_up, c));
        client_send(c, request, strlen(request));
        assert_false(sim_run(g.w, 20 * SEC, has_ended, c));
        struct endpoint_call *call = taken ? endpoint_take(endpoint) : NULL;
        assert_true(sim_run(g.w, 20 * SEC, has_ended, c));
        starts(text_of(c), "HTTP/1.1 503 Service Unavailable: the broker's reactor does not respond");
        assert_null(endpoint_take(endpoint));
        if (taken)
            endpoint_reply(endpoint, call);
    }
    down(&g);
}

static void readiness(void **state)
{
    static const struct meta_dir off[] = {{.path = "/a", .data = true}, {.path = "/m", .online = true}},
                                 on[] = {{.path = "/a", .data = true},
                                         {.path = "/b", .data = true, .online = true}};
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 6, .cfg = http_cfg});
    image.dirs = off;
    image.dirs_n = 2;
    const char *t = ask(&g, "GET /readyz HTTP/1.1\r\n\r\n");
    starts(t, "HTTP/1.1 503 ");
    assert_non_null(strstr(t, "every log directory is offline"));
    starts(ask(&g, "GET /healthz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    image.dirs = on;
    starts(ask(&g, "GET /readyz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    image.dirs_n = 0;
    down(&g);
}

static void in_sync_once_since_the_start(void **state)
{
    static const char probe[] = "GET /insyncz HTTP/1.1\r\n\r\n", ok[] = "HTTP/1.1 200 ",
                      behind[] = "HTTP/1.1 503 ";
    static const int32_t both[] = {2, 1};
    static struct health h;
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 11, .cfg = http_cfg});
    struct meta_topic *t =
        rig_meta_topic(g.meta, "copied", (struct sl_uuid){{0x40}}, &(struct rig_leader){2, 1}, 1);
    const struct meta_partition *own = t->partitions;
    struct meta_partition p = {.leader = 2, .replicas = both, .replicas_n = 2, .isr = both, .isr_n = 1};
    t->partitions = &p;
    image.clustered = true;
    g.nets[0]->cfg.health = &h;
    starts(ask(&g, "GET /readyz HTTP/1.1\r\n\r\n"), ok);
    starts(ask(&g, probe), behind);
    assert_non_null(strstr(ask(&g, probe), "replicas that are not in sync yet: 1\n"));

    p.leader = -1; // nothing to catch up with, for now
    starts(ask(&g, probe), ok);
    p.leader = 2;
    starts(ask(&g, probe), behind);

    p.isr_n = 2;
    h.membership = MEMBERSHIP_FENCED; // its image may be old
    starts(ask(&g, probe), behind);
    assert_false(h.was_in_sync);
    h.membership = MEMBERSHIP_BY_IMAGE;
    starts(ask(&g, probe), ok);
    p.isr_n = 1; // falling behind later does not take it out of service
    starts(ask(&g, probe), ok);
    h.membership = MEMBERSHIP_FENCED;
    starts(ask(&g, probe), behind);

    h = (struct health){0};
    starts(ask(&g, probe), behind);
    p.adding = &both[1];
    p.adding_n = 1;
    starts(ask(&g, probe), ok);
    image.clustered = false;
    t->partitions = own;
    down(&g);
}

// Also on a listener without a host.
static void trouble_is_reported(void **state)
{
    static const char *const cfg[] = {"sluice.metrics.listener=:19464", NULL};
    static struct health h = {.dirs = {{.path = "/a", .state = DIR_FULL}}};
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 7, .cfg = cfg});
    g.nets[0]->cfg.health = &h;
    const char *t = ask(&g, "GET /readyz HTTP/1.1\r\n\r\n");
    starts(t, "HTTP/1.1 200 OK\r\n"); // consumers and deletions need a full broker
    assert_non_null(strstr(t, "log directory /a is full"));
    h.dirs[0].state = DIR_STALLED;
    t = ask(&g, "GET /readyz HTTP/1.1\r\n\r\n");
    starts(t, "HTTP/1.1 503 ");
    assert_non_null(strstr(t, "log directory /a is stalled"));
    h.dirs[0].state = DIR_HEALTHY;
    h.membership = MEMBERSHIP_FENCED;
    t = ask(&g, "GET /readyz HTTP/1.1\r\n\r\n");
    starts(t, "HTTP/1.1 503 ");
    assert_non_null(strstr(t, "the broker is fenced"));
    starts(ask(&g, "GET /healthz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n");
    down(&g);
}

static void who_says_nothing_is_closed(void **state)
{
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 2, .cfg = http_cfg});
    struct client *all[200];
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++)
        all[i] = client_new_at(&g, HTTP_PORT);
    sim_run(g.w, SEC / 2, has_ended, all[0]);
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++)
        assert_true(all[i]->connected && !all[i]->ended);                   // its request may be on its way
    starts(ask(&g, "GET /readyz HTTP/1.1\r\n\r\n"), "HTTP/1.1 200 OK\r\n"); // nobody is kept out
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++)
        assert_true(sim_run(g.w, 7 * SEC, has_ended, all[i]));
    down(&g);
}

// More than the server's own queue holds. The second crowd is still waiting at the stop.
static void a_crowd_waits_its_turn(void **state)
{
    static const char request[] = "GET /readyz HTTP/1.1\r\n\r\n";
    struct client *all[1200];
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 12, .cfg = http_cfg});
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++)
        all[i] = client_new_at(&g, HTTP_PORT);
    assert_false(sim_run(g.w, SEC / 2, has_ended, all[0]));
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++)
        client_send(all[i], request, strlen(request));
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++) {
        assert_true(sim_run(g.w, SEC, has_ended, all[i]));
        starts(text_of(all[i]), "HTTP/1.1 200 OK\r\n");
    }
    for (size_t i = 0; i < 100; i++)
        all[i] = client_new_at(&g, HTTP_PORT);
    assert_false(sim_run(g.w, SEC / 2, has_ended, all[0]));
    down(&g);
}

static void a_stop_does_not_wait(void **state)
{
    struct rig g;
    up(&g, &(struct rig_opts){.seed = 3, .cfg = http_cfg});
    struct client *c = client_new_at(&g, HTTP_PORT);
    assert_true(sim_run(g.w, SEC, client_is_up, c));
    client_send(c, "GET /met", 8);
    down(&g); // less than a second
}

// A produce passes received, parsed, answered and sent; the scripted shard stamps nothing. It is among the slowest.
static void a_produce_is_stamped(void **state)
{
    struct rig g;
    struct metrics sum;
    up(&g, &(struct rig_opts){.seed = 5, .cfg = http_cfg});
    g.delay_min = g.delay_max = 3 * MSEC;
    struct client *c = client_up(&g);
    client_produce(c, -1, 0, 1000);
    assert_true(client_wait(c, 1, SEC));
    metrics_snapshot(g.metrics, REACTORS, &sum);
    assert_int_equal(metrics_value(&sum, METRIC_PRODUCE_TOTAL), 1);
    assert_int_equal(metrics_value(&sum, METRIC_PRODUCE_PARSED), 1);
    assert_int_equal(metrics_value(&sum, METRIC_PRODUCE_ANSWERED), 1);
    assert_int_equal(metrics_value(&sum, METRIC_PRODUCE_SENT), 1);
    assert_int_equal(metrics_value(&sum, METRIC_PRODUCE_QUEUED), 0);
    assert_in_range(metrics_hist_sum(&sum, METRIC_PRODUCE_TOTAL), 3 * MSEC, SEC);
    assert_in_range(metrics_hist_sum(&sum, METRIC_PRODUCE_ANSWERED), 3 * MSEC, SEC);
    const char *t = ask(&g, "GET /slow HTTP/1.1\r\n\r\n");
    assert_non_null(strstr(t, " api=Produce "));
    assert_non_null(strstr(t, " answered_us="));
    assert_null(strstr(t, " durable_us="));
    down(&g);
}

static void bad_addresses(void **state)
{
    static const char *const bad[] = {"x", "127.0.0.1:", "127.0.0.1:0", "127.0.0.1:65536", ":", "h:1x"};
    for (size_t i = 0; i < SL_ARRAY_LEN(bad); i++) {
        char pair[64], err[256] = "";
        const char *cfg[] = {pair, NULL};
        snprintf(pair, sizeof(pair), "sluice.metrics.listener=%s", bad[i]);
        struct config *c = rig_config(cfg);
        assert_int_equal(endpoint_create(c, &endpoint, err, sizeof(err)), -EINVAL);
        assert_non_null(strstr(err, pair));
        assert_non_null(strstr(err, "must be host:port"));
        config_free(c);
    }
}

// ---- the HTTP server, with a handler of the test's own --------------------------------------------------------------------
static struct httpd *server;

static void serve_pieces(void *arg, struct httpd_request *q)
{
    const struct sbuf piece = {.data = (char[]){"piece"}, .len = 5};
    httpd_respond(
        q, &(struct httpd_response){.status = 200, .type = "text/plain", .body = &piece, .more = true});
    if (!strcmp(q->head.path, "/late"))
        fiber_sleep(32 * SEC);
    if (strcmp(q->head.path, "/abandoned") != 0)
        (void)httpd_respond_more(q, &(struct sbuf){0});
}

static struct httpd_config server_cfg = {
    .host = "127.0.0.1", .port = HTTP_PORT, .connections = 8, .head_ns = 30 * SEC, .transfer_ns = 30 * SEC};

static void open_server(void *arg)
{
    SL_ASSERT(!httpd_open(reactor_current(), &server_cfg, &server));
    httpd_start(server);
    fiber_ended = true;
}

static void close_server(void *arg)
{
    httpd_close(server);
    fiber_ended = true;
}

static struct client *get(struct rig *g, const char *path)
{
    char request[64];
    struct client *c = client_new_at(g, HTTP_PORT);
    assert_true(sim_run(g->w, SEC, client_is_up, c));
    client_send(c, request, (size_t)snprintf(request, sizeof(request), "GET %s HTTP/1.0\r\n\r\n", path));
    return c;
}

// In HTTP/1.0, an orderly close says that the page is complete.
static void an_incomplete_page_ends_with_a_reset(void **state)
{
    static const char *const paths[] = {"/whole", "/abandoned", "/late"};
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 13});
    server_cfg.serve = serve_pieces;
    run_fiber(&g, open_server);
    for (size_t i = 0; i < SL_ARRAY_LEN(paths); i++) {
        struct client *c = get(&g, paths[i]);
        assert_true(sim_run(g.w, 40 * SEC, has_ended, c));
        assert_int_equal(c->reset, i > 0);
    }
    sim_run(g.w, 3 * SEC, NULL, NULL);
    run_fiber(&g, close_server);
    rig_down(&g);
}

static void serve_large(void *arg, struct httpd_request *q)
{
    static char bytes[8 << 20];
    const struct sbuf body = {.data = bytes, .len = strcmp(q->head.path, "/large") ? 1 : sizeof(bytes)};
    while (!httpd_has_room(server, sizeof(bytes)))
        fiber_sleep(5 * MSEC);
    httpd_respond(q, &(struct httpd_response){.status = 200, .type = "text/plain", .body = &body});
}

// The first unread response fits. After the second, others wait until the stalled clients are disconnected.
static void unread_responses_give_way(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 14});
    server_cfg.serve = serve_large;
    run_fiber(&g, open_server);
    for (int i = 0; i < 2; i++) {
        struct client *c = get(&g, "/large");
        c->reading = false;
        assert_false(sim_run(g.w, SEC, has_ended, c));
        c = get(&g, "/small");
        assert_int_equal(sim_run(g.w, SEC, has_ended, c), i == 0);
        assert_true(sim_run(g.w, 5 * SEC, has_ended, c));
        starts(text_of(c), "HTTP/1.1 200 OK\r\n");
    }
    run_fiber(&g, close_server);
    rig_down(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages),
        cmocka_unit_test(long_heads),
        cmocka_unit_test(before_and_after_the_broker),
        cmocka_unit_test(a_stuck_reactor_is_not_healthy),
        cmocka_unit_test(readiness),
        cmocka_unit_test(in_sync_once_since_the_start),
        cmocka_unit_test(trouble_is_reported),
        cmocka_unit_test(who_says_nothing_is_closed),
        cmocka_unit_test(a_crowd_waits_its_turn),
        cmocka_unit_test(a_stop_does_not_wait),
        cmocka_unit_test(a_produce_is_stamped),
        cmocka_unit_test(bad_addresses),
        cmocka_unit_test(an_incomplete_page_ends_with_a_reset),
        cmocka_unit_test(unread_responses_give_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
