// The life cycle of a crowd's clients, their connections, and the oracle. See crowd.h and client.h.
#include "tests/sim/progress/client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/kerr.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"

static const uint64_t STEP_NS = 10 * MS, RETRY_NS = 20 * MS;

struct crowd *crowd_create(struct run *r, const struct crowd_target *target)
{
    struct crowd *c = calloc(1, sizeof(*c));
    struct sim_process *p = sim_process_create(r->w, NULL);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(c && g);
    sim_attach(p, g);
    *c = (struct crowd){.r = r, .target = *target, .reactor = reactor_group_get(g, 0)};
    sl_rand_seed(&c->rng, run_salted_seed(r) * 101 + 13);
    list_init(&c->workers);
    return c;
}

// ---- the oracle -------------------------------------------------------------------------------------------------------------
void crowd_advance(struct crowd_client *c)
{
    if (c->is.role->idles)
        return;
    c->advanced_at = sim_now_ns(c->crowd->r->w);
    c->last_error = 0;
    list_remove(&c->node);
    list_push_back(&c->crowd->workers, &c->node);
}

__attribute__((noreturn)) static void fail(const struct crowd_client *c, const char *what)
{
    run_fail(c->crowd->r, "%s %s: topic=%s round=%u api=%s node=%d error=%s waited_ms=%llu", c->name, what,
             c->is.topic, c->round, kp_api_find(c->asked_api)->name, c->asked_node, kerr_name(c->last_error),
             (sim_now_ns(c->crowd->r->w) - c->advanced_at) / MS);
}

void crowd_pass(struct crowd *c, uint64_t ns)
{
    for (uint64_t until = sim_now_ns(c->r->w) + ns; sim_now_ns(c->r->w) < until;) {
        c->target.pass(c->target.arg, SL_MIN(ns, STEP_NS));
        if (list_empty(&c->workers))
            continue;
        const struct crowd_client *first = list_entry(list_first(&c->workers), struct crowd_client, node);
        if (sim_now_ns(c->r->w) - first->advanced_at > c->target.patience_ms * MS)
            fail(first, "makes no progress");
    }
}

void crowd_wait(struct crowd *c)
{
    while (!list_empty(&c->workers))
        crowd_pass(c, STEP_NS);
}

bool crowd_must_retry(struct crowd_client *c, int16_t error)
{
    c->last_error = error;
    switch (error) {
    case 0:
        return false;
    case KERR_NOT_COORDINATOR:
    case KERR_COORDINATOR_NOT_AVAILABLE:
    case KERR_COORDINATOR_LOAD_IN_PROGRESS:
    case KERR_CONCURRENT_TRANSACTIONS:
    case KERR_NOT_CONTROLLER:
    case KERR_NOT_LEADER_OR_FOLLOWER:
    case KERR_NOT_ENOUGH_REPLICAS: // also stands for a transaction coordinator that is not ready
    case KERR_UNKNOWN_TOPIC_OR_PARTITION:
    case KERR_OFFSET_NOT_AVAILABLE:
        c->coordinator = 0;
        fiber_sleep(RETRY_NS);
        return true;
    default:
        fail(c, "gets an error");
    }
}

static void on_broken(struct link *l)
{
    if (l->why != -ECANCELED && l->calls_n)
        fail(l->owner, l->why == -EBADMSG ? "gets a malformed response" : "loses its connection");
}

// ---- clients ----------------------------------------------------------------------------------------------------------------
static void disconnect(struct crowd_client *c, int32_t node)
{
    if (c->links[node])
        link_end(c->links[node]);
    free(c->links[node]);
    c->links[node] = NULL;
}

static void client_fiber(void *arg)
{
    struct crowd_client *c = arg;
    arena_init(&c->arena, 0);
    for (; c->round < c->is.rounds && !c->crowd->dismissed; c->round++) {
        c->is.role->round(c);
        crowd_advance(c);
        arena_reset(&c->arena);
    }
    for (int32_t node = 1; node <= CROWD_NODES; node++)
        disconnect(c, node);
    arena_free(&c->arena);
    list_remove(&c->node);
    free(c);
}

void crowd_add(struct crowd *c, struct crowd_clients clients)
{
    clients.count = SL_MAX(clients.count, 1U);
    clients.rounds = SL_MAX(clients.rounds, 1U);
    clients.in_flight = SL_MAX(clients.in_flight, 1U);
    clients.width = SL_MAX(clients.width, 1U);
    clients.pause_ms = clients.pause_ms ? clients.pause_ms : 3600000;
    run_say(c->r, "crowd: %u x %s", clients.count, clients.role->name);
    for (uint32_t i = 0; i < clients.count; i++) {
        struct crowd_client *client = malloc(sizeof(*client));
        SL_ASSERT(client);
        *client = (struct crowd_client){.crowd = c, .is = clients, .index = i, .asked_api = KEY_METADATA};
        client->is.offset += clients.offset_step * i;
        snprintf(client->name, sizeof(client->name), "%s-%u", clients.role->name, c->clients++);
        list_init(&client->node);
        crowd_advance(client);
        SL_ASSERT(fiber_spawn(c->reactor, client_fiber, client, 0));
    }
}

void crowd_dismiss(struct crowd *c)
{
    c->dismissed = true;
}

void *crowd_alloc(struct crowd_client *c, size_t bytes)
{
    void *p = arena_alloc(&c->arena, bytes);
    SL_ASSERT(p);
    return memset(p, 0, bytes);
}

// ---- finding brokers --------------------------------------------------------------------------------------------------------
const char *crowd_host(const struct crowd_client *c, int32_t node)
{
    static const char *const HOSTS[CROWD_NODES] = {"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4",
                                                   "10.0.0.5"};
    SL_ASSERT(node >= 1 && node <= CROWD_NODES);
    return c->crowd->target.loopback ? "127.0.0.1" : HOSTS[node - 1];
}

const struct meta_topic *crowd_topic(const struct crowd_client *c)
{
    const struct meta_image *img = c->crowd->target.image(c->crowd->target.arg);
    return img ? meta_find_topic(img, c->is.topic, strlen(c->is.topic)) : NULL;
}

uint32_t crowd_partitions(const struct crowd_client *c)
{
    for (;; fiber_sleep(RETRY_NS)) {
        const struct meta_topic *t = crowd_topic(c);
        if (t && t->partitions_n)
            return t->partitions_n;
    }
}

int32_t crowd_leader(const struct crowd_client *c, uint32_t partition)
{
    for (;; fiber_sleep(RETRY_NS)) {
        const struct meta_topic *t = crowd_topic(c);
        if (t && partition < t->partitions_n && t->partitions[partition].leader > 0)
            return t->partitions[partition].leader;
    }
}

struct link *crowd_link(struct crowd_client *c, int32_t node, int16_t api)
{
    c->asked_node = node;
    c->asked_api = api;
    while (!c->links[node] || c->links[node]->broken) {
        disconnect(c, node);
        struct link *l = c->links[node] = malloc(sizeof(*l));
        SL_ASSERT(l);
        link_open(l, c->crowd->reactor, c->name, crowd_host(c, node), c->crowd->target.port);
        l->owner = c;
        l->on_broken = on_broken;
        if (link_wait(l)) // the listener's backlog may be full
            fiber_sleep(RETRY_NS);
    }
    return c->links[node];
}

void crowd_ask(struct crowd_client *c, int32_t node, int16_t api, int16_t version, const void *request,
               void *response)
{
    struct ask a;
    if (ask_into(crowd_link(c, node, api), &a, api, version, request, response, &c->arena, 0))
        fail(c, "gets a malformed response");
    ask_free(&a);
}

int32_t crowd_coordinator(struct crowd_client *c, bool transactional)
{
    struct kp_find_coordinator_request request = {.key = kp_str_of(c->name),
                                                  .key_type = (int8_t)transactional};
    struct kp_find_coordinator_response response;
    while (!c->coordinator) {
        crowd_ask(c, crowd_leader(c, 0), KEY_FIND_COORDINATOR, 3, &request, &response);
        if (!crowd_must_retry(c, response.error_code))
            c->coordinator = response.node_id;
    }
    return c->coordinator;
}
