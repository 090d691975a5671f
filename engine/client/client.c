// This file routes a request to its broker, and retries if that is the wrong one or unavailable. See
// client.h.
#include "engine/client/client_private.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/backoff.h"
#include "engine/base/kerr.h"
#include "engine/base/time_units.h"
#include "engine/client/pipeline.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"
#include "proto/reflect.h"

enum { TIMEOUT_MS = 30000, PAUSE_MS = 20, PAUSE_MAX_MS = 1000, SHUT_OUT_MAX = 4 };

// ---- life ---------------------------------------------------------------------------------------------------------
struct client *client_create(struct reactor *r, const struct client_config *cfg, char *err, size_t err_cap)
{
    struct client *c = calloc(1, sizeof(*c));
    SL_ASSERT(c);
    c->r = r;
    c->id = cfg->id;
    c->security = cfg->security;
    c->timeout_ms = cfg->timeout_ms ? cfg->timeout_ms : TIMEOUT_MS;
    c->resolve = cfg->resolve;
    c->controller = -1;
    c->home = cfg->home;
    c->waiting = cfg->waiting;
    c->bootstrap = strdup(cfg->brokers);
    SL_ASSERT(c->bootstrap);
    if (!client_nodes_bootstrap(c))
        return c;
    snprintf(err, err_cap, "%s", c->error);
    client_destroy(c);
    return NULL;
}

void client_destroy(struct client *c)
{
    for (uint32_t i = 0; i < c->nodes_n; i++)
        client_node_free(c->nodes[i]);
    client_topics_free(c);
    free(c->coordinator.key);
    free(c->bootstrap);
    free(c->nodes);
    free(c);
}

void client_give_up(struct client *c)
{
    c->given_up = true;
    for (uint32_t i = 0; i < c->nodes_n; i++)
        if (c->nodes[i]->link.r && !c->nodes[i]->link.broken)
            link_close(&c->nodes[i]->link);
}

const char *client_error(const struct client *c)
{
    return c->error;
}

int client_fail(struct client *c, int rc, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(c->error, sizeof(c->error), fmt, ap);
    va_end(ap);
    return rc;
}

// ---- time ---------------------------------------------------------------------------------------------------------
void client_set_timeout(struct client *c, uint32_t ms)
{
    c->timeout_ms = SL_MAX(ms, 1u);
}

uint64_t client_deadline(const struct client *c)
{
    return io_now_ns(reactor_io(c->r)) + c->timeout_ms * MS;
}

uint32_t client_swap_timeout(struct client *c, uint32_t ms)
{
    uint32_t was = c->timeout_ms;
    c->timeout_ms = ms;
    return was;
}

bool client_pause(struct client *c, uint32_t tries, uint64_t deadline)
{
    uint64_t pause = backoff_nth(tries, PAUSE_MS, PAUSE_MAX_MS) * MS;
    if (c->given_up || io_now_ns(reactor_io(c->r)) + pause >= deadline)
        return false;
    fiber_sleep(pause);
    return true;
}

// ---- who ----------------------------------------------------------------------------------------------------------
// While these functions wait for a broker, *out is that broker.
static int open_any(struct client *c, uint64_t deadline, struct client_node **out)
{
    int rc = -EHOSTUNREACH;
    for (uint32_t i = 0, first = c->last; i < c->nodes_n && rc; i++) {
        uint32_t at = (first + i) % c->nodes_n;
        uint64_t now = io_now_ns(reactor_io(c->r));
        // A broker that hangs must leave time for the others.
        uint64_t until = c->waiting && now < deadline ? now + (deadline - now) / (c->nodes_n - i) : deadline;
        *out = c->nodes[at];
        rc = client_node_open(*out, until);
        if (!rc)
            c->last = at;
    }
    return rc;
}

// Metadata without topics: brokers and controller.
static int learn_nodes(struct client *c, uint64_t deadline, struct client_node **out)
{
    struct kp_metadata_request req;
    struct kp_metadata_response resp;
    struct arena a;
    kp_metadata_request_init(&req);
    arena_init(&a, 0);
    int rc = open_any(c, deadline, out);
    int version = rc ? rc : client_node_version(*out, KEY_METADATA, 0);
    rc = version < 0 ? version
                     : client_node_ask(*out, KEY_METADATA, (int16_t)version, &req, &resp, &a, deadline);
    if (!rc)
        client_nodes_take(c, &resp);
    arena_free(&a);
    return rc;
}

static int open_node(struct client *c, int32_t id, uint64_t deadline, struct client_node **out)
{
    const struct client_node *known = id < 0 ? NULL : client_node_find(c, id);
    int rc = known && !known->misrouted ? 0 : learn_nodes(c, deadline, out);
    *out = rc ? NULL : client_node_find(c, id);
    if (!rc && !*out)
        return client_fail(c, -EAGAIN, "the cluster has no broker %d now", id);
    return rc ? rc : client_node_open(*out, deadline);
}

static int open_controller(struct client *c, uint64_t deadline, struct client_node **out)
{
    int rc = c->learnt ? 0 : learn_nodes(c, deadline, out);
    if (rc)
        return rc;
    return c->controller < 0 ? open_any(c, deadline, out) : open_node(c, c->controller, deadline, out);
}

static int open_coordinator(struct client *c, struct client_to to, uint64_t deadline,
                            struct client_node **out)
{
    struct kp_find_coordinator_request req = {.key = kp_str_of(to.key), .key_type = to.route == CLIENT_TXN};
    struct kp_find_coordinator_response resp;
    struct arena a;
    if (c->coordinator.key && c->coordinator.route == to.route && strcmp(c->coordinator.key, to.key) == 0)
        return open_node(c, c->coordinator.node, deadline, out);
    arena_init(&a, 0);
    int rc = open_any(c, deadline, out);
    int version = rc ? rc : client_node_version(*out, KEY_FIND_COORDINATOR, 4);
    rc = version < 0
             ? version
             : client_node_ask(*out, KEY_FIND_COORDINATOR, (int16_t)version, &req, &resp, &a, deadline);
    int16_t error = rc ? 0 : resp.error_code;
    int32_t node = rc ? -1 : resp.node_id;
    bool denied =
        error == KERR_GROUP_AUTHORIZATION_FAILED || error == KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    arena_free(&a);
    if (error)
        return client_fail(c, kerr_retriable(error) ? -EAGAIN : -EPROTO, "the coordinator of %s: %s%s",
                           to.key, kerr_name(error),
                           denied ? ": an administrator must add an ACL that allows it" : "");
    if (rc)
        return rc;
    free(c->coordinator.key);
    c->coordinator.key = strdup(to.key);
    c->coordinator.route = to.route;
    c->coordinator.node = node;
    return open_node(c, node, deadline, out);
}

static int open_route(struct client *c, struct client_to to, uint64_t deadline, struct client_node **out)
{
    switch (to.route) {
    case CLIENT_NODE:
    case CLIENT_LEADER:
        return open_node(c, to.node, deadline, out);
    case CLIENT_CONTROLLER:
        return open_controller(c, deadline, out);
    case CLIENT_GROUP:
    case CLIENT_TXN:
        return open_coordinator(c, to, deadline, out);
    default:
        return open_any(c, deadline, out);
    }
}

// What was believed of a route was wrong.
static void forget(struct client *c, enum client_route route)
{
    if (route == CLIENT_GROUP || route == CLIENT_TXN) {
        free(c->coordinator.key);
        c->coordinator.key = NULL;
    }
    c->learnt = false;
}

// ---- answers that say "not here" ------------------------------------------------------------------------------------
static bool is_elsewhere(int16_t error)
{
    return error == KERR_NOT_COORDINATOR || error == KERR_COORDINATOR_NOT_AVAILABLE ||
           error == KERR_COORDINATOR_LOAD_IN_PROGRESS || error == KERR_NOT_CONTROLLER;
}

// The first such error in any ErrorCode of an answer, or 0.
static int16_t elsewhere_in(const struct kp_struct_info *info, const uint8_t *s)
{
    for (uint32_t i = 0; i < info->fields_n; i++) {
        const struct kp_field_info *f = &info->fields[i];
        int16_t error = 0;
        if (f->type == KP_TYPE_INT16 && !f->array && strcmp(f->name, "ErrorCode") == 0) {
            memcpy(&error, s + f->offset, sizeof(error));
            error = is_elsewhere(error) ? error : 0;
        } else if (f->type == KP_TYPE_STRUCT && f->array) {
            int32_t n;
            const uint8_t *items;
            memcpy(&n, s + f->offset_n, sizeof(n));
            memcpy(&items, s + f->offset, sizeof(items));
            for (int32_t k = 0; k < n && !error; k++)
                error = elsewhere_in(f->sub, items + (size_t)k * f->sub->size);
        }
        if (error)
            return error;
    }
    return 0;
}

static int check_route(struct client *c, struct client_to to, int16_t api, const void *resp)
{
    // Responses about records are handled by partition, as some of them may have succeeded.
    if (to.route == CLIENT_ANY || to.route == CLIENT_NODE || api == KEY_PRODUCE || api == KEY_FETCH)
        return 0;
    int16_t error = elsewhere_in(kp_message_reflect(kp_message_find(KP_KIND_RESPONSE, api)), resp);
    if (!error)
        return 0;
    return client_fail(c, -EAGAIN, "%s: %s", kp_api_find(api)->name, kerr_name(error));
}

// ---- asking ---------------------------------------------------------------------------------------------------------
// Failures that pass: nobody listens just now, a connection broke, a route was wrong.
static bool passes(struct client *c, int rc)
{
    if (rc == -EAGAIN)
        return true;
    if (!c->served && c->shut_out >= SHUT_OUT_MAX) // no restart: it wants a login
        return false;
    bool lost = client_connection_lost(rc);
    if (!lost || c->worked || !c->waiting || !c->resolved || c->given_up)
        return lost && c->worked;
    if (!c->waited)
        c->waiting(c->error);
    c->waited = true;
    return true;
}

int client_ask(struct client *c, struct client_to to, int16_t api, const void *req, void *resp,
               struct arena *a)
{
    uint64_t deadline = to.timeout_ms ? io_now_ns(reactor_io(c->r)) + to.timeout_ms * MS : client_deadline(c);
    for (uint32_t tries = 0;; tries++) {
        struct client_watch w;
        client_watch_begin(&w, c, !to.no_retry);
        int rc = open_route(c, to, deadline, &w.node);
        int version = rc ? rc : client_node_version(w.node, api, to.below);
        bool sent = version >= 0;
        rc = sent ? client_node_ask(w.node, api, (int16_t)version, req, resp, a, deadline) : version;
        client_watch_end(&w);
        if (!rc) {
            rc = check_route(c, to, api, resp);
            sent = false;
        }
        if (!rc)
            return 0;
        if (to.no_retry || !passes(c, rc) || (sent && to.once))
            return rc;
        if (to.route == CLIENT_LEADER)
            return c->given_up ? rc : -EAGAIN;
        forget(c, to.route);
        if (!client_pause(c, tries, deadline))
            return rc;
    }
}

int client_version(struct client *c, struct client_to to, int16_t api)
{
    uint64_t deadline = client_deadline(c);
    for (uint32_t tries = 0;; tries++) {
        struct client_watch w;
        client_watch_begin(&w, c, !to.no_retry);
        int rc = open_route(c, to, deadline, &w.node);
        client_watch_end(&w);
        if (!rc)
            return client_node_version(w.node, api, to.below);
        forget(c, to.route);
        if (to.no_retry || !passes(c, rc) || !client_pause(c, tries, deadline))
            return rc;
    }
}

int client_connect(struct client *c, int32_t node, int16_t api, struct link **link)
{
    struct client_node *n = node < 0 ? NULL : client_node_find(c, node);
    if (!n)
        return client_fail(c, -EAGAIN, "the cluster has no broker %d now", node);
    int rc = client_node_open(n, client_deadline(c));
    *link = &n->link;
    return rc ? rc : client_node_version(n, api, 0);
}

// ---- what is known --------------------------------------------------------------------------------------------------
int client_learn_nodes(struct client *c)
{
    uint64_t deadline = client_deadline(c);
    int rc = 0;
    for (uint32_t tries = 0; !c->learnt; tries++) {
        struct client_watch w;
        client_watch_begin(&w, c, true);
        rc = learn_nodes(c, deadline, &w.node);
        client_watch_end(&w);
        if (rc && (!passes(c, rc) || !client_pause(c, tries, deadline)))
            break;
    }
    return rc;
}

// Once the cluster told its brokers, addresses of `brokers` that are none of theirs do not count.
uint32_t client_nodes_n(const struct client *c)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->nodes_n; i++)
        n += !c->learnt || c->nodes[i]->at.id >= 0;
    return n;
}

const struct client_address *client_node(const struct client *c, uint32_t i)
{
    for (uint32_t k = 0; k < c->nodes_n; k++)
        if ((!c->learnt || c->nodes[k]->at.id >= 0) && i-- == 0)
            return &c->nodes[k]->at;
    return NULL;
}

int32_t client_controller(const struct client *c)
{
    return c->controller;
}

const struct client_address *client_coordinator(const struct client *c, const char *group)
{
    if (!c->coordinator.key || strcmp(c->coordinator.key, group) != 0)
        return NULL;
    for (uint32_t i = 0; i < c->nodes_n; i++)
        if (c->nodes[i]->at.id == c->coordinator.node)
            return &c->nodes[i]->at;
    return NULL;
}
