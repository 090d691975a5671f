// Brokers that answer by a test's script, beside a client, in a simulated world.
#ifndef SLUICE_TESTS_UNIT_CLIENT_SCRIPT_H
#define SLUICE_TESTS_UNIT_CLIENT_SCRIPT_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/client/client.h"
#include "engine/base/bytes.h"
#include "engine/base/kerr.h"
#include "engine/base/rand.h"
#include "engine/io/fiber.h"
#include "engine/io/sim/sim.h"
#include "proto/gen/all.h"

enum { SCRIPT_BROKERS = 3, SCRIPT_PORT = 9000, SCRIPT_FRAME = 64 << 10 };
enum { SCRIPT_ANSWER, SCRIPT_HANG_UP, SCRIPT_SILENCE, SCRIPT_RAW };

struct script;

// A request that a broker got. The script fills `resp`, which is initialised, and says what to do: answer, break the
// connection, say nothing, or send `raw` as it is.
struct script_call {
    uint32_t broker; // from 0; its node id is that plus 1
    int16_t api, version;
    const void *req;
    void *resp;
    int16_t answer_version; // as `version`, to be changed
    uint8_t raw[256];
    uint32_t raw_n;
};
typedef int (*script_fn)(struct script *s, struct script_call *c);

struct script_door {
    struct io_op op;
    struct script *s;
    uint32_t broker;
    io_sock sock;
};

struct script {
    struct sim_world *w;
    struct sim_process *sp, *cp;
    struct io *sio, *cio;
    struct reactor_group *sg, *cg;
    struct script_door doors[SCRIPT_BROKERS];
    struct list_node conns;
    script_fn fn;
    void *arg;
    uint32_t asked[SCRIPT_BROKERS][128]; // by API
    int16_t max[128];                    // versions that the brokers say to serve; below 0: none
    struct client *client;
    int (*test)(struct script *s);
    int result;
    bool over;
};

struct script_conn {
    struct list_node node;
    struct script *s;
    uint32_t broker;
    io_sock sock;
    struct io_op op;
    uint8_t in[SCRIPT_FRAME], out[SCRIPT_FRAME];
    uint32_t have, out_n, out_at;
    struct iovec iov;
};

static void script_listen(struct script_conn *c);

static void script_gone(struct io_op *op, int32_t res)
{
    struct script_conn *c = SL_CONTAINER_OF(op, struct script_conn, op);
    (void)res;
    list_remove(&c->node);
    free(c);
}

static void script_hang_up(struct script_conn *c)
{
    c->op = (struct io_op){.done = script_gone};
    io_close_sock(c->s->sio, &c->op, c->sock);
}

static void script_sent(struct io_op *op, int32_t res)
{
    struct script_conn *c = SL_CONTAINER_OF(op, struct script_conn, op);
    if (res <= 0) {
        script_hang_up(c);
        return;
    }
    c->out_at += (uint32_t)res;
    if (c->out_at == c->out_n) {
        script_listen(c);
        return;
    }
    c->iov = (struct iovec){c->out + c->out_at, c->out_n - c->out_at};
    c->op = (struct io_op){.done = script_sent};
    io_send(c->s->sio, &c->op, c->sock, &c->iov, 1, 0);
}

static void script_send(struct script_conn *c)
{
    c->out_at = 0;
    c->iov = (struct iovec){c->out, c->out_n};
    c->op = (struct io_op){.done = script_sent};
    io_send(c->s->sio, &c->op, c->sock, &c->iov, 1, 0);
}

static void script_versions(const struct script *s, struct kp_api_versions_response *resp, struct arena *a)
{
    resp->api_keys = arena_zalloc(a, 128 * sizeof(*resp->api_keys));
    for (int16_t k = 0; k < 128; k++)
        if (s->max[k] >= 0)
            resp->api_keys[resp->api_keys_n++] =
                (struct kp_api_versions_response_api_version){.api_key = k, .max_version = s->max[k]};
}

static void script_answer(struct script_conn *c, uint32_t n)
{
    struct arena a;
    struct kp_request_header h;
    const uint8_t *p = c->in + 4;
    int16_t api = (int16_t)be16_load(p), version = (int16_t)be16_load(p + 2);
    arena_init(&a, 0);
    int64_t at = kp_request_header_decode(&h, p, n, kp_request_header_version(api, version), &a);
    const struct kp_message *q = kp_message_find(KP_KIND_REQUEST, api),
                            *r = kp_message_find(KP_KIND_RESPONSE, api);
    void *req = arena_alloc(&a, q->struct_size);
    struct script_call call = {
        .broker = c->broker, .api = api, .version = version, .answer_version = version};
    call.req = req;
    call.resp = arena_alloc(&a, r->struct_size);
    assert_true(at > 0);
    assert_int_equal(q->decode(req, p + at, n - (size_t)at, version, &a), n - at);
    r->init(call.resp);
    c->s->asked[c->broker][api]++;
    if (api == 18)
        script_versions(c->s, call.resp, &a);
    int what = c->s->fn ? c->s->fn(c->s, &call) : SCRIPT_ANSWER;
    struct kp_response_header rh = {.correlation_id = h.correlation_id};
    struct kp_writer w = {.buf = c->out + 4, .cap = sizeof(c->out) - 4};
    assert_int_equal(kp_response_header_encode(&rh, kp_response_header_version(api, version), &w), 0);
    assert_int_equal(r->encode(call.resp, call.answer_version, &w), 0);
    be32_store(c->out, (uint32_t)w.len);
    c->out_n = (uint32_t)w.len + 4;
    if (what == SCRIPT_RAW) {
        memcpy(c->out, call.raw, call.raw_n);
        c->out_n = call.raw_n;
    }
    arena_free(&a);
    c->have -= n + 4;
    memmove(c->in, c->in + n + 4, c->have);
    if (what == SCRIPT_HANG_UP)
        script_hang_up(c);
    else if (what == SCRIPT_SILENCE)
        script_listen(c);
    else
        script_send(c);
}

static void script_heard(struct io_op *op, int32_t res)
{
    struct script_conn *c = SL_CONTAINER_OF(op, struct script_conn, op);
    if (res <= 0) {
        script_hang_up(c);
        return;
    }
    c->have += (uint32_t)res;
    script_listen(c);
}

static void script_listen(struct script_conn *c)
{
    if (c->have >= 4 && c->have - 4 >= be32_load(c->in)) {
        script_answer(c, be32_load(c->in));
        return;
    }
    c->op = (struct io_op){.done = script_heard};
    io_recv(c->s->sio, &c->op, c->sock, c->in + c->have, sizeof(c->in) - c->have);
}

static void script_accepted(struct io_op *op, int32_t res)
{
    struct script_door *d = SL_CONTAINER_OF(op, struct script_door, op);
    if (!(op->flags & IO_OP_MORE) && res != -ECANCELED) {
        *op = (struct io_op){.done = script_accepted};
        io_accept(d->s->sio, op, d->sock);
    }
    if (res < 0)
        return;
    struct script_conn *c = calloc(1, sizeof(*c));
    assert_non_null(c);
    list_push_back(&d->s->conns, &c->node);
    c->s = d->s;
    c->broker = d->broker;
    c->sock = res;
    script_listen(c);
}

static void script_fiber(void *arg)
{
    struct script *s = arg;
    s->result = s->test(s);
    client_destroy(s->client);
    s->over = true;
}

static bool script_over(void *arg)
{
    return ((struct script *)arg)->over;
}

// Runs `test` on a fiber with a client of broker 0, and returns what it returned. The caller sets fn, arg and, if it wants,
// versions behind script_init. Within an hour of virtual time.
static int script_run(struct script *s, int (*test)(struct script *s), uint32_t timeout_ms)
{
    struct client_config cfg = {.brokers = "127.0.0.1:9000", .id = "test", .timeout_ms = timeout_ms};
    char err[256];
    s->test = test;
    s->client = client_create(reactor_group_get(s->cg, 0), &cfg, err, sizeof(err));
    assert_non_null(s->client);
    assert_non_null(fiber_spawn(reactor_group_get(s->cg, 0), script_fiber, s, 256 << 10));
    assert_true(sim_run(s->w, 3600ull * 1000000000, script_over, s));
    return s->result;
}

static void script_init(struct script *s, uint64_t seed)
{
    struct sim_config cfg;
    memset(s, 0, sizeof(*s));
    sim_config_default(&cfg, seed);
    cfg.faults.short_send = cfg.faults.short_recv = 200000;
    list_init(&s->conns);
    s->w = sim_world_create(&cfg);
    s->sp = sim_process_create(s->w, NULL);
    s->cp = sim_process_create(s->w, NULL);
    s->sio = sim_io_create(s->sp);
    s->cio = sim_io_create(s->cp);
    s->sg = reactor_group_create(1, &s->sio, 4, NULL);
    s->cg = reactor_group_create(1, &s->cio, 4, NULL);
    sim_attach(s->sp, s->sg);
    sim_attach(s->cp, s->cg);
    for (int16_t k = 0; k < 128; k++)
        s->max[k] = kp_api_find(k) ? kp_api_find(k)->max : -1;
    for (uint32_t i = 0; i < SCRIPT_BROKERS; i++) {
        struct script_door *d = &s->doors[i];
        *d = (struct script_door){.op = {.done = script_accepted}, .s = s, .broker = i};
        d->sock = io_listen(s->sio, "127.0.0.1", (uint16_t)(SCRIPT_PORT + i), 16);
        assert_true(d->sock >= 0);
        io_accept(s->sio, &d->op, d->sock);
    }
}

static void script_free(struct script *s)
{
    sim_detach(s->cp);
    sim_detach(s->sp);
    reactor_group_destroy(s->cg);
    reactor_group_destroy(s->sg);
    sim_world_destroy(s->w);
    struct list_node *n;
    while ((n = list_pop_front(&s->conns)))
        free(list_entry(n, struct script_conn, node));
}

// What every broker says of the cluster: three brokers, 1 the controller, and the topics asked for with three partitions, the
// leader of each is the broker behind its number.
static inline void script_metadata(const struct script_call *c)
{
    static struct kp_metadata_response_metadata_response_broker brokers[SCRIPT_BROKERS];
    static struct kp_metadata_response_metadata_response_topic topics[8];
    static struct kp_metadata_response_metadata_response_partition parts[SCRIPT_BROKERS];
    const struct kp_metadata_request *q = c->req;
    struct kp_metadata_response *m = c->resp;
    for (int32_t i = 0; i < SCRIPT_BROKERS; i++) {
        brokers[i] = (struct kp_metadata_response_metadata_response_broker){
            .node_id = i + 1, .host = KP_STR_LIT("127.0.0.1"), .port = SCRIPT_PORT + i, .rack = KP_STR_NULL};
        parts[i] = (struct kp_metadata_response_metadata_response_partition){.partition_index = i,
                                                                             .leader_id = i + 1};
    }
    for (int32_t i = 0; i < q->topics_n; i++)
        topics[i] = (struct kp_metadata_response_metadata_response_topic){
            .name = q->topics[i].name, .partitions = parts, .partitions_n = SCRIPT_BROKERS};
    m->brokers = brokers;
    m->brokers_n = SCRIPT_BROKERS;
    m->controller_id = 1;
    m->topics = topics;
    m->topics_n = SL_MAX(q->topics_n, 0);
}

#endif
