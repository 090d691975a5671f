// Sends this node's requests to the active controller, which is the quorum's leader. They go through the controller's listener even if it
// is on this node.
//
// Each kind of request has its own *lane*, a connection that is opened on demand, so that a heartbeat never waits behind a client's
// request. If no leader is known, the connection fails, or the response is NOT_CONTROLLER, the request is sent again with a growing
// backoff. So it may be carried out twice. The call fails with -ETIMEDOUT at its deadline, and with -ECANCELED at shutdown.
//
// The second half of the file lets other reactors call the node. Each call is an *errand*: a message to the node's own reactor
// (meta.controller), which runs it in a new fiber and then replies.
#include "engine/meta/node/node_private.h"

#include "engine/base/backoff.h"
#include "proto/gen/allocate_producer_ids_response.h"
#include "proto/gen/alter_partition_response.h"
#include "proto/gen/assign_replicas_to_dirs_response.h"
#include "proto/gen/broker_heartbeat_response.h"
#include "proto/gen/broker_registration_response.h"
#include "proto/gen/controller_registration_response.h"
#include "proto/gen/envelope_request.h"
#include "proto/gen/envelope_response.h"
#include "proto/gen/keys.h"

#include <stdatomic.h>
#include <stdlib.h>

// A forwarded request with a timeout of at most HASTY_MS uses LANE_HASTY.
enum { CONNECT_MS = 5000, HASTY_MS = 5000, BACKOFF_MIN_MS = 5, BACKOFF_MAX_MS = 200 };

// The lane of each API. Other APIs go with the clients' requests.
static const struct route {
    int16_t api;
    enum lane lane;
    size_t error_at; // the offset of the top-level error code in the response's struct
} ROUTES[] = {
    {KEY_BROKER_REGISTRATION, LANE_LIFE, offsetof(struct kp_broker_registration_response, error_code)},
    {KEY_BROKER_HEARTBEAT, LANE_LIFE, offsetof(struct kp_broker_heartbeat_response, error_code)},
    {KEY_ALTER_PARTITION, LANE_ISR, offsetof(struct kp_alter_partition_response, error_code)},
    {KEY_ALLOCATE_PRODUCER_IDS, LANE_OWN, offsetof(struct kp_allocate_producer_ids_response, error_code)},
    {KEY_ASSIGN_REPLICAS_TO_DIRS, LANE_OWN, offsetof(struct kp_assign_replicas_to_dirs_response, error_code)},
    {KEY_CONTROLLER_REGISTRATION, LANE_OWN, offsetof(struct kp_controller_registration_response, error_code)},
    {KEY_ENVELOPE, LANE_CLIENTS, offsetof(struct kp_envelope_response, error_code)},
};

static const struct route *route_of(int16_t api)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(ROUTES); i++)
        if (ROUTES[i].api == api)
            return &ROUTES[i];
    return NULL;
}

void channel_init(struct node *n)
{
    // net/cluster/scope.c recognizes forwarded requests by the name of the last three lanes.
    static const char *const purposes[LANES] = {
        "heartbeat",         "alter-partition",   "node",
        "sluice-forwarding", "sluice-forwarding", "sluice-forwarding"};
    for (int i = 0; i < LANES; i++)
        peer_init(&n->lanes[i], n->m->r, n->m->cfg, PEER_CONTROLLER, purposes[i]);
    for (int api = 0; api < PEER_KEYS; api++)
        n->controller_max[api] = INT16_MAX;
}

static const struct meta *meta_on(struct reactor *r)
{
    return SL_CONTAINER_OF(reactor_service(r, SVC_META), struct meta_agent, svc)->m;
}

// Makes the controller's API versions visible to all reactors.
static void publish_versions(struct node *n, const struct peer *controller)
{
    for (int api = 0; api < PEER_KEYS; api++) {
        atomic_store_explicit(&n->controller_min[api], controller->min[api], memory_order_relaxed);
        atomic_store_explicit(&n->controller_max[api], controller->max[api], memory_order_relaxed);
    }
}

void node_narrow_to_controller(struct reactor *r, int16_t api, int16_t *min, int16_t *max)
{
    SL_ASSERT(api >= 0 && api < PEER_KEYS);
    const struct node *n = meta_on(r)->node;
    int16_t lowest = n->controller_min[api], highest = n->controller_max[api];
    *min = SL_MAX(*min, lowest);
    *max = SL_MIN(*max, highest);
}

// Returns the active controller's address, or NULL if it is not known.
static const struct raft_address *leader(const struct node *n)
{
    return n->status->leader_id >= 0 && n->status->leader.port ? &n->status->leader : NULL;
}

void channel_follow_leader(struct node *n)
{
    const struct raft_address *to = leader(n);
    for (int i = 0; to && i < LANES; i++)
        if (n->lanes[i].link.port != to->port || strcmp(n->lanes[i].link.host, to->host) != 0)
            peer_drop(&n->lanes[i]);
}

static uint32_t left_ms(const struct node *n, uint64_t deadline)
{
    return node_past(n, deadline) ? 1 : (uint32_t)((deadline - reactor_now(n->m->r) - 1) / 1000000) + 1;
}

static enum lane lane_of(const struct meta_ask *a, const struct route *route)
{
    if (route && route->lane != LANE_CLIENTS)
        return route->lane;
    if (a->api == KEY_ENVELOPE && !SL_CANARY(ELECTION_BLOCKS_ADMIN)) {
        struct kp_bytes inner = ((const struct kp_envelope_request *)a->request)->request_data;
        if (inner.n >= 2 && (inner.p[0] << 8 | inner.p[1]) == KEY_ELECT_LEADERS)
            return LANE_ELECTIONS;
    }
    return a->timeout_ms <= HASTY_MS ? LANE_HASTY : LANE_CLIENTS;
}

// Returns the connection for a lane, or NULL if there is none. A broker without free file descriptors, or with an expired certificate,
// cannot open one, but its heartbeats keep it a leader. So AlterPartition, which can end its leaderships, then borrows the heartbeats'
// connection.
static struct peer *open_lane(struct node *n, enum lane lane, uint64_t deadline)
{
    const struct raft_address *to = leader(n);
    struct peer *p = &n->lanes[lane], *heartbeats = &n->lanes[LANE_LIFE];
    if (!to)
        return NULL;
    if (!peer_open(p, n->status->leader_id, to->host, to->port,
                   SL_MIN(left_ms(n, deadline), (uint32_t)CONNECT_MS)))
        return p;
    return lane == LANE_ISR && peer_up(heartbeats) && !SL_CANARY(ISR_NEEDS_CONNECTION) ? heartbeats : NULL;
}

// Returns -EAGAIN if another attempt may succeed.
static int try_once(struct node *n, struct meta_ask *a, uint64_t deadline)
{
    const struct route *route = route_of(a->api);
    enum lane lane = lane_of(a, route);
    bool connects = !peer_up(&n->lanes[lane]);
    struct peer *p = open_lane(n, lane, deadline);
    int16_t error = KERR_NONE;
    if (!p)
        return -EAGAIN;
    if (connects && lane == LANE_LIFE) {
        history_note_connection(n);
        // A repeated registration has a counter that may vouch for the history of the previous connection's quorum (history.c). So the
        // caller has to build the request again.
        if (a->api == KEY_BROKER_REGISTRATION && node_admitted(n))
            return -ESTALE;
    }
    // A timeout breaks a borrowed connection too, so it must not come sooner than a heartbeat's own timeout.
    if (p != &n->lanes[lane])
        deadline = node_in(n, CONNECT_MS);
    publish_versions(n, p);
    int rc = peer_ask(p, a->api, a->request, a->response, a->arena, left_ms(n, deadline));
    if (rc)
        return rc == -EPROTONOSUPPORT || rc == -EINVAL || rc == -ENOMEM ? rc : -EAGAIN;
    if (route)
        memcpy(&error, (const char *)a->response + route->error_at, sizeof(error));
    return error == KERR_NOT_CONTROLLER ? -EAGAIN : 0;
}

int channel_call(struct node *n, struct meta_ask *a)
{
    uint64_t deadline = node_in(n, a->timeout_ms);
    for (uint32_t pause = BACKOFF_MIN_MS; n->phase != NODE_CLOSED;
         pause = backoff_next(pause, BACKOFF_MIN_MS, BACKOFF_MAX_MS)) {
        int rc = try_once(n, a, deadline);
        if (rc != -EAGAIN)
            return rc;
        if (n->phase != NODE_CLOSED)
            fiber_cond_wait(&n->changed, SL_MIN(node_in(n, pause), deadline));
        if (node_past(n, deadline))
            return -ETIMEDOUT;
    }
    return -ECANCELED;
}

int channel_ask(struct node *n, int16_t api, const void *request, void *response, int64_t timeout_ms)
{
    struct arena arena;
    arena_init(&arena, 0);
    struct meta_ask a = {.api = api,
                         .request = request,
                         .response = response,
                         .arena = &arena,
                         .timeout_ms = (uint32_t)timeout_ms};
    int rc = channel_call(n, &a);
    arena_free(&arena);
    return rc;
}

// ---- for other services -----------------------------------------------------------------------------------
enum {
    META_DOUBT = MSG_OP(SVC_META, 101),     // struct meta_ask *, whose request is a struct node_doubt
    META_RESIGN = MSG_OP(SVC_META, 102),    // the same with a struct node_resignation
    META_PRESENT = MSG_OP(SVC_META, 103),   // struct meta_ask *, without a request
    META_CAUGHT_UP = MSG_OP(SVC_META, 104), // as META_DOUBT
    META_HAND_OVER = MSG_OP(SVC_META, 105), // struct meta_ask *, whose response is a struct node_hand_overs
};

// While the node has this many fibers, requests from network threads fail with -ETIMEDOUT. Each fiber takes two of the process's memory
// mappings.
enum { FORWARDED_MAX = 8192 };

struct errand {
    struct node *n;
    uint32_t from;          // the caller's reactor
    uint16_t op;            // META_ASK, META_ALLOC_PIDS, or one of the messages above
    enum service_kind kind; // the service that gets the reply
    void *req; // a struct meta_pids for META_ALLOC_PIDS, else a struct meta_ask; the caller owns it
};

static void ask_for_service(struct node *n, struct meta_ask *a)
{
    a->rc = channel_call(n, a);
    if (!a->rc && a->api == KEY_ALTER_PARTITION)
        resign_if_replaced(n, a->response);
}

static void errand_fiber(void *arg)
{
    struct errand e = *(struct errand *)arg;
    free(arg);
    if (e.op == META_ASK)
        ask_for_service(e.n, e.req);
    else if (e.op == META_DOUBT)
        rollback_settle(e.n, ((struct meta_ask *)e.req)->request);
    else if (e.op == META_CAUGHT_UP)
        identity_caught_up(e.n, ((struct meta_ask *)e.req)->request);
    else if (e.op == META_PRESENT)
        ((struct meta_ask *)e.req)->rc = node_await_present(e.n) ? 0 : -ETIMEDOUT;
    else if (e.op == META_HAND_OVER)
        resign_hand_over(e.n, ((struct meta_ask *)e.req)->response);
    else if (e.op == META_RESIGN)
        resign_wish(e.n, ((struct meta_ask *)e.req)->request);
    else
        requests_alloc_pids(e.n, e.req);
    reactor_reply(e.n->m->r, e.from, e.op, e.kind)->u[0] = (uint64_t)(uintptr_t)e.req;
    fiber_wait_done(&e.n->fibers);
}

// Starts an errand on the node's reactor, or takes its reply on the caller's reactor.
bool node_on_msg(struct meta_agent *a, uint32_t from, const struct spsc_msg *msg)
{
    void *req = (void *)(uintptr_t)msg->u[0]; // NOLINT(performance-no-int-to-ptr): messages carry pointers
    if (msg->op != META_ASK && msg->op != META_DOUBT && msg->op != META_RESIGN && msg->op != META_PRESENT &&
        msg->op != META_CAUGHT_UP && msg->op != META_HAND_OVER && msg->op != META_ALLOC_PIDS)
        return false;
    if (msg->flags & MSG_REPLY) {
        call_done(((struct meta_ask *)req)->owner);
        return true;
    }
    if ((msg->op == META_ASK || msg->op == META_PRESENT) && asker_of(from, msg).kind == SVC_NET &&
        a->m->node->fibers.n >= FORWARDED_MAX) {
        ((struct meta_ask *)req)->rc = -ETIMEDOUT;
        reactor_reply(a->r, from, msg->op, SVC_NET)->u[0] = msg->u[0];
        return true;
    }
    struct errand *e = malloc(sizeof(*e));
    if (!e)
        sl_panic("node: out of memory for a request");
    *e = (struct errand){a->m->node, from, msg->op, (enum service_kind)(msg->flags & MSG_ASKER), req};
    node_spawn(e->n, errand_fiber, e);
    return true;
}

// Fiber, on any reactor. Sends an errand to the node, and waits for the reply.
static void errand_wait(struct reactor *r, uint16_t op, struct meta_ask *a)
{
    const struct meta *m = meta_on(r);
    struct meta_wait w = {.pending = 1, .fiber = fiber_current()};
    a->owner = &w;
    reactor_request(r, m->controller, op, SVC_META)->u[0] = (uint64_t)(uintptr_t)a;
    call_wait(&w, 0);
    a->owner = NULL;
}

int meta_ask_wait(struct reactor *r, struct meta_ask *a)
{
    errand_wait(r, META_ASK, a);
    return a->rc;
}

void node_doubt_wait(struct reactor *r, const struct node_doubt *d)
{
    errand_wait(r, META_DOUBT, &(struct meta_ask){.request = d});
}

void node_caught_up_wait(struct reactor *r, const struct node_doubt *d)
{
    errand_wait(r, META_CAUGHT_UP, &(struct meta_ask){.request = d});
}

bool node_present_wait(struct reactor *r)
{
    struct meta_ask a = {0};
    errand_wait(r, META_PRESENT, &a);
    return !a.rc;
}

void node_resign_wait(struct reactor *r, const struct node_resignation *what)
{
    errand_wait(r, META_RESIGN, &(struct meta_ask){.request = what});
}

void node_hand_over_wait(struct reactor *r, struct node_hand_overs *q)
{
    errand_wait(r, META_HAND_OVER, &(struct meta_ask){.response = q});
}
