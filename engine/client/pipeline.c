// This file pipelines requests, and limits a connection's idle time. See pipeline.h.
#include "engine/client/pipeline.h"

#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/client_private.h"

enum { IDLE_STEPS = 4, STACK = 256 << 10 };

// ---- idle time -------------------------------------------------------------------------------------------------------
static void check_idle(struct timer *t)
{
    struct idle_limit *limit = SL_CONTAINER_OF(t, struct idle_limit, timer);
    struct link *l = limit->link;
    limit->idle_steps = l->bytes_in == limit->received ? limit->idle_steps + 1 : 0;
    limit->received = l->bytes_in;
    if (limit->idle_steps == IDLE_STEPS)
        link_fail(l, -ETIMEDOUT);
    else
        timer_set(l->r, t, reactor_now(l->r) + limit->step_ns);
}

void idle_limit_begin(struct idle_limit *limit, struct link *link, uint32_t ms)
{
    *limit = (struct idle_limit){.link = link, .received = link->bytes_in, .step_ns = ms * MS / IDLE_STEPS};
    timer_init(&limit->timer, check_idle);
    timer_set(link->r, &limit->timer, reactor_now(link->r) + limit->step_ns);
}

void idle_limit_end(struct idle_limit *limit)
{
    timer_cancel(limit->link->r, &limit->timer);
}

void client_limit_idle_time(struct client *c)
{
    c->limits_idle_time = true;
}

// ---- many requests ---------------------------------------------------------------------------------------------------
struct client *client_clone_at(const struct client *c, const struct client_address *at, uint32_t timeout_ms)
{
    char address[sizeof(at->host) + 16], err[64];
    const struct client_config cfg = {.brokers = address,
                                      .id = c->id,
                                      .timeout_ms = timeout_ms,
                                      .resolve = c->resolve,
                                      .security = c->security};
    (void)snprintf(address, sizeof(address), "[%s]:%u", at->host, at->port);
    return client_create(c->r, &cfg, err, sizeof(err));
}

struct client *client_clone_for(struct client *c, int32_t node)
{
    const struct client_node *n = client_node_find(c, node);
    return n ? client_clone_at(c, &n->at, c->timeout_ms) : NULL;
}

struct pending {
    struct ask ask;
    struct client_call *call;
    struct fiber_wait *all;
};

static void on_response(struct ask *ask)
{
    struct pending *p = SL_CONTAINER_OF(ask, struct pending, ask);
    p->call->rc = ask->err;
    ask_free(ask);
    fiber_wait_done(p->all);
}

int client_ask_all(struct client *c, struct client_to to, int16_t api, int16_t version,
                   struct client_call *calls, uint32_t n, struct arena *a)
{
    struct client_node *node = to.route == CLIENT_ANY ? c->nodes[c->last] : client_node_find(c, to.node);
    struct pending *pending = must_calloc(n, sizeof(*pending));
    struct fiber_wait all = {0};
    struct client_watch watch;
    struct idle_limit limit;
    int rc = 0;
    SL_ASSERT(node && node->link.r);
    client_watch_begin(&watch, c, true);
    watch.node = node;
    idle_limit_begin(&limit, &node->link, c->timeout_ms);
    for (uint32_t i = 0; i < n; i++) {
        calls[i].rc = -EINVAL;
        if (kp_message_find(KP_KIND_REQUEST, api)->size(calls[i].req, version) < 0)
            continue;
        pending[i] = (struct pending){
            .ask = {.done = on_response, .resp = calls[i].resp, .api = api, .version = version, .into = a},
            .call = &calls[i],
            .all = &all};
        fiber_wait_add(&all, 1);
        ask_send(&node->link, &pending[i].ask, calls[i].req);
    }
    fiber_wait(&all);
    idle_limit_end(&limit);
    client_watch_end(&watch);
    free(pending);
    for (uint32_t i = 0; i < n && !rc; i++) {
        rc = calls[i].rc;
        c->served |= !rc;
    }
    return rc ? client_node_failed(node, rc) : 0;
}

bool client_connection_lost(int rc)
{
    return rc == -ECONNRESET || rc == -ECONNREFUSED || rc == -EPIPE || rc == -ECANCELED ||
           rc == -ECONNABORTED || rc == -EHOSTUNREACH || rc == -ENOLINK;
}

// ---- many brokers ----------------------------------------------------------------------------------------------------
struct tasks {
    void (*fn)(void *item);
    char *next;
    size_t size;
    struct fiber_wait all;
};

static void run_task(void *arg)
{
    struct tasks *t = arg;
    void *item = t->next;
    t->next += t->size;
    t->fn(item);
    fiber_wait_done(&t->all);
}

void client_each_at_once(void (*fn)(void *item), void *items, uint32_t n, size_t size)
{
    struct tasks t = {.fn = fn, .next = items, .size = size};
    fiber_wait_add(&t.all, n);
    for (uint32_t i = 0; i < n; i++)
        if (i + 1 == n || !fiber_spawn(reactor_current(), run_task, &t, STACK))
            run_task(&t);
    fiber_wait(&t.all);
}
