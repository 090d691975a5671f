// Listeners: accepting connections within the limits of limits.h.
//
// A connection that has to wait (max.connections, max.connection.creation.rate) is kept as a bare socket, first come,
// first served, and its listener accepts nothing behind it but what was on its way already: clients then wait in the
// kernel's backlog, as with upstream.
//
// The kernel picks the accepting thread by a hash, which spreads a few connections badly. So a new socket is handed over to the net
// service with the fewest connections, before any limit counts it and before any operation on it. While a connection waits anywhere,
// none is handed over: its acceptor has to meet the limit itself in order to stop accepting.
#include "net/login/login.h"
#include "net/net_private.h"
#include "net/tls/renew.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/config/config_env.h"
#include "engine/auth/sasl/realm.h"
#include "engine/io/fiber.h"

enum { BACKLOG = 1024, HELD_MAX = 2 * BACKLOG };
enum { IN_USE_TRIES = 50, IN_USE_NS = 20 * 1000 * 1000 };

struct arrival {
    struct list_node node; // on listener->held, or on net->turned_away
    uint64_t until;        // of one that is turned away
    io_sock sock;
    bool counted;
    char peer[NET_PEER_MAX];
};

static void listener_arm(struct listener *l)
{
    l->armed = true;
    io_accept(reactor_io(l->net->r), &l->op, l->sock);
}

static void listener_close(struct listener *l)
{
    if (l->sock >= 0)
        conn_discard(l->net, l->sock);
    l->sock = -1;
}

// ---- the limits ------------------------------------------------------------------------------------------------------------
// Makes room for a protected connection: of this service's others, the one that was quiet for longest goes.
static void shed(struct net *n)
{
    struct conn *oldest = NULL;
    list_foreach(node, &n->conns)
    {
        struct conn *c = list_entry(node, struct conn, node);
        if (c->closing || net_limits_protected(n->cfg.limits, c->listener))
            continue;
        if (!oldest || c->last_active < oldest->last_active)
            oldest = c;
    }
    if (oldest)
        conn_close(oldest, "it made room for the inter-broker listener (max.connections)");
}

static void admit_at(struct net *n, uint64_t at)
{
    if (!n->admit_set || at < n->admit_at) {
        n->admit_set = true;
        n->admit_at = at;
        timer_set(n->r, &n->admit, at);
    }
}

// For how long its address is to be turned away, ns; 0: not at all.
static uint64_t beyond_own_rate(struct net *n, const char *peer)
{
    const struct meta_image *img = net_image(n);
    const struct meta_quota *q = img && img->quotas_n ? meta_find_ip_quota(img, peer) : NULL;
    return q ? net_limits_turn_away(n->cfg.limits, peer, q->values[META_QUOTA_CONNECTIONS], reactor_now(n->r))
             : 0;
}

// It waits apart, so that others' connections do not stand behind it.
static void turn_away(struct net *n, const struct arrival *a, uint64_t wait)
{
    bool may = n->turned_away_n < HELD_MAX && net_limits_hold(n->cfg.limits);
    struct arrival *t = may ? malloc(sizeof(*t)) : NULL;
    SL_LOG_EVERY(1000, SL_WARN, "net",
                 "connections from %s are turned away: its connection_creation_rate is reached", a->peer);
    if (!t) {
        if (may)
            net_limits_unhold(n->cfg.limits);
        conn_discard(n, a->sock);
        return;
    }
    *t = *a;
    t->until = reactor_now(n->r) + wait;
    list_push_back(&n->turned_away, &t->node);
    n->turned_away_n++;
    admit_at(n, t->until);
}

// Those whose time is over by `now`.
static void close_turned_away(struct net *n, uint64_t now)
{
    list_foreach_safe(node, &n->turned_away)
    {
        struct arrival *a = list_entry(node, struct arrival, node);
        if (a->until > now) {
            admit_at(n, a->until);
            continue;
        }
        list_remove(node);
        n->turned_away_n--;
        net_limits_unhold(n->cfg.limits);
        conn_discard(n, a->sock);
        free(a);
    }
}

// False: it waits on.
static bool admit(struct listener *l, struct arrival *a, uint64_t *until)
{
    struct net *n = l->net;
    uint64_t wait;
    if (!login_room(l, until))
        return false;
    switch (net_limits_enter(n->cfg.limits, net_config(n), a->peer, l->cfg, reactor_now(n->r), &a->counted,
                             until)) {
    case NET_WAIT:
        return false;
    case NET_REFUSE:
        SL_LOG_EVERY(1000, SL_WARN, "net", "a connection from %s was refused: max.connections.per.ip",
                     a->peer);
        conn_discard(n, a->sock);
        return true;
    case NET_ADMIT:
        if ((wait = beyond_own_rate(n, a->peer))) {
            net_limits_leave(n->cfg.limits, a->peer, l->cfg);
            turn_away(n, a, wait);
            return true;
        }
        conn_new(n, l, a->sock, a->peer);
        break;
    }
    if (net_limits_over(n->cfg.limits, net_config(n)))
        shed(n);
    return true;
}

static void unhold(struct listener *l, struct arrival *a)
{
    list_remove(&a->node);
    free(a);
    l->held_n--;
    l->net->load.held--;
    net_limits_unhold(l->net->cfg.limits);
}

static void hold(struct listener *l, const struct arrival *a, uint64_t until)
{
    bool may = l->held_n < HELD_MAX && net_limits_hold(l->net->cfg.limits);
    struct arrival *h = may ? malloc(sizeof(*h)) : NULL;
    SL_LOG_EVERY(
        1000, SL_WARN, "net",
        "connections wait: max.connections, max.connection.creation.rate or their part of the open files "
        "(ulimit -n) or of the memory is reached, or too many are logging in");
    if (!h) {
        if (may)
            net_limits_unhold(l->net->cfg.limits);
        conn_discard(l->net, a->sock);
        return;
    }
    *h = *a;
    list_push_back(&l->held, &h->node);
    l->held_n++;
    l->net->load.held++;
    admit_at(l->net, until);
    if (l->armed)
        io_cancel(reactor_io(l->net->r), &l->op);
}

static void serve_held(struct listener *l)
{
    struct list_node *node;
    uint64_t until;
    while ((node = list_first(&l->held))) {
        struct arrival *a = list_entry(node, struct arrival, node);
        if (!admit(l, a, &until)) {
            admit_at(l->net, until);
            return;
        }
        unhold(l, a);
    }
    if (!l->armed)
        listener_arm(l);
}

static void admit_due(struct timer *t)
{
    struct net *n = SL_CONTAINER_OF(t, struct net, admit);
    n->admit_set = false;
    close_turned_away(n, reactor_now(n->r));
    for (uint32_t i = 0; i < n->listeners_n; i++)
        if (n->listeners[i].held_n || (!n->listeners[i].armed && !n->stopping))
            serve_held(&n->listeners[i]);
}

void listeners_room(struct net *n)
{
    if (n->admit_set && !n->stopping)
        admit_at(n, reactor_now(n->r));
}

// ---- accepting -----------------------------------------------------------------------------------------------------------------
enum { ACCEPT_AGAIN_NS = 20 * 1000 * 1000 };

static void accept_one(struct listener *l, io_sock sock)
{
    struct net *n = l->net;
    struct arrival a = {.sock = sock};
    uint64_t until = reactor_now(n->r);
    uint16_t port;
    if (l->cfg->controller && !cfg_clustered(n->cfg.cfg)) { // see listen_for_probes
        conn_discard(n, sock);
        return;
    }
    if (n->stopping || io_sock_name(reactor_io(n->r), sock, true, a.peer, sizeof(a.peer), &port)) {
        conn_discard(n, sock); // it has gone again
        return;
    }
    if (l->held_n || !admit(l, &a, &until))
        hold(l, &a, until);
}

// The service for a new connection, which is counted there. A tie stays with the acceptor: in strict rotation, clients that each open an
// idle connection and then a busy one would load only every other thread.
static struct net *least_loaded(const struct listener *l)
{
    const struct placement *p = l->net->cfg.placement;
    struct reactor_group *g = reactor_get_group(l->net->r);
    for (;;) {
        struct net *best = l->net;
        uint32_t fewest = best->load.connections;
        for (uint32_t i = 0; i < p->nets; i++) {
            struct reactor *r = reactor_group_get(g, p->net_reactor[(reactor_id(l->net->r) + i) % p->nets]);
            struct net *other = SL_CONTAINER_OF(reactor_service(r, SVC_NET), struct net, svc);
            uint32_t has = other->load.connections;
            if (other->load.held) {
                l->net->load.connections++;
                return l->net;
            }
            // All services open their listeners in the same order.
            if (has < fewest && other->load.listeners > (uint32_t)(l - l->net->listeners)) {
                best = other;
                fewest = has;
            }
        }
        if (atomic_compare_exchange_strong(&best->load.connections, &fewest, fewest + 1))
            return best;
    }
}

static void assign(struct listener *l, io_sock sock)
{
    struct net *n = l->net, *to = least_loaded(l);
    if (to == n) {
        accept_one(l, sock);
        n->load.connections--;
        return;
    }
    struct spsc_msg *m = reactor_request(n->r, reactor_id(to->r), NET_HAND_OVER, SVC_NET);
    m->u[0] = (uint64_t)sock;
    m->u[1] = (uintptr_t)l->cfg;
    n->handovers++;
}

static bool take_over(struct net *n, io_sock sock, uintptr_t listener)
{
    for (uint32_t i = 0; i < n->listeners_n && !n->stopping; i++)
        if ((uintptr_t)n->listeners[i].cfg == listener) {
            accept_one(&n->listeners[i], sock);
            return true;
        }
    return false;
}

// A service that has stopped can start no operation, so it returns the socket. The sender does not stop before the reply.
void listeners_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m)
{
    io_sock sock = (io_sock)m->u[0];
    if (m->flags & MSG_REPLY) {
        if (sock >= 0)
            conn_discard(n, sock);
        n->handovers--;
        net_maybe_stopped(n);
        return;
    }
    bool taken = take_over(n, sock, m->u[1]);
    n->load.connections--;
    reactor_reply(n->r, from, NET_HAND_OVER, SVC_NET)->u[0] = (uint64_t)(taken ? -1 : sock);
}

static void accepted(struct io_op *op, int32_t res)
{
    struct listener *l = SL_CONTAINER_OF(op, struct listener, op);
    struct net *n = l->net;
    l->armed = op->flags & IO_OP_MORE;
    if (res >= 0)
        assign(l, res);
    else if (res != -ECANCELED && res != -ECONNABORTED)
        SL_LOG_EVERY(1000, SL_WARN, "net", "accept failed: %s%s", strerror(-res),
                     res == -EMFILE ? " (raise the limit of open files, ulimit -n)" : "");
    if (!l->armed && !n->stopping && !l->held_n) {
        if (res >= 0 || res == -ECANCELED)
            listener_arm(l);
        else // at once it might fail at once; a whole tick for each error would let the queue grow
            admit_at(n, reactor_now(n->r) + ACCEPT_AGAIN_NS);
    }
    if (!l->armed && n->stopping)
        listener_close(l);
    net_maybe_stopped(n);
}

// ---- listening ---------------------------------------------------------------------------------------------------------------
static bool is_any(const char *host)
{
    return !strcmp(host, "0.0.0.0") || !strcmp(host, "::");
}

// The addresses (for io_listen) that host:port of a configuration stands for: localhost for both loopback addresses, any-address
// for both families in one socket, unless a listener has the same port for the other one. `out` points to static text or host.
static uint32_t net_addresses(const struct net *n, const char *host, uint16_t port,
                              const char *out[NET_DOORS])
{
    size_t count;
    const struct cfg_listener *all = cfg_listeners(n->cfg.cfg, &count);
    out[0] = host;
    if (!strcasecmp(host, "localhost") && port) {
        out[0] = "127.0.0.1";
        out[1] = "::1";
        return 2;
    }
    if (!is_any(host))
        return 1;
    for (size_t i = 0; i < count; i++) // one port, two listeners: one for each family (KIP-797)
        if (all[i].port == port && port && is_any(all[i].host) && strcmp(all[i].host, host))
            return 1;
    out[0] = "";
    return 1;
}

// A broker that ended just now may hold its port a moment longer: its rings are torn down behind it.
static io_sock listen_at(const struct net *n, const char *host, uint16_t port, uint32_t backlog)
{
    io_sock s = io_listen(reactor_io(n->r), host, port, backlog);
    for (int i = 0; s == -EADDRINUSE && fiber_current() && !n->stopping && i < IN_USE_TRIES; i++) {
        fiber_sleep(IN_USE_NS);
        s = io_listen(reactor_io(n->r), host, port, backlog);
    }
    return s;
}

// The number of sockets, those of addresses that this machine has; or -errno.
static int net_listen_all(struct net *n, const char *host, uint16_t port, uint32_t backlog,
                          io_sock socks[NET_DOORS])
{
    const char *at[NET_DOORS];
    uint32_t want = net_addresses(n, host, port, at);
    int got = 0, missing = -EADDRNOTAVAIL;
    for (uint32_t i = 0; i < want; i++) {
        io_sock s = listen_at(n, at[i], port, backlog);
        if (s >= 0) {
            socks[got++] = s;
        } else if (s == -EADDRNOTAVAIL || s == -EAFNOSUPPORT) { // this machine has no such family
            missing = s;
        } else {
            while (got)
                conn_discard(n, socks[--got]);
            return s;
        }
    }
    return got ? got : missing;
}

static int listen_one(struct net *n, const struct cfg_listener *cl, char *err, size_t cap)
{
    io_sock socks[NET_DOORS];
    renew_first(n);
    // Kafka's default of 50 would drop connections when many clients return at once.
    int64_t backlog = SL_MAX(cfg_int(n->cfg.cfg, CFG_SOCKET_LISTEN_BACKLOG_SIZE), (int64_t)BACKLOG);
    int got = net_listen_all(n, cl->host, cl->port, (uint32_t)backlog, socks);
    if (got < 0) {
        snprintf(err, cap, "listeners=%s://%s:%u: %s", cl->name, cl->host, cl->port, strerror(-got));
        return got;
    }
    for (int i = 0; i < got; i++) {
        struct listener *l = &n->listeners[n->listeners_n++];
        *l = (struct listener){.net = n,
                               .cfg = cl,
                               .tls = tls_listener(n->cfg.tls, cl->name),
                               .sock = socks[i],
                               .op = {.done = accepted}};
        l->realm = sasl_realm_of(n->cfg.realms, cl->name);
        list_init(&l->strangers);
        list_init(&l->held);
        listener_arm(l);
    }
    n->load.listeners = n->listeners_n;
    return 0;
}

static int listen_kind(struct net *n, bool controller, char *err, size_t cap)
{
    size_t count;
    const struct cfg_listener *all = cfg_listeners(n->cfg.cfg, &count);
    if (!n->listeners) {
        timer_init(&n->admit, admit_due);
        n->listeners = calloc(NET_DOORS * count + 1, sizeof(*n->listeners));
    }
    if (!n->listeners)
        return -ENOMEM;
    for (size_t i = 0; i < count; i++) {
        int rc = (all[i].controller || all[i].shared) == controller ? listen_one(n, &all[i], err, cap) : 0;
        if (rc)
            return rc;
    }
    net_tick_start(n);
    return 0;
}

int net_listen_controller(struct net *n, char *err, size_t cap)
{
    return listen_kind(n, true, err, cap);
}

// Health checks written for Kafka's images connect to the controller port. A standalone broker has no quorum, and has set up
// neither TLS nor SASL for that listener, so it closes each connection at once. It does without the port if that is taken.
static void listen_for_probes(struct net *n)
{
    char err[512];
    if (!cfg_clustered(n->cfg.cfg) && config_has_env(n->cfg.cfg) && listen_kind(n, true, err, sizeof(err)))
        SL_LOG_EVERY(1000, SL_INFO, "net", "the controller port stays closed: %s", err);
}

int net_listen(struct net *n, char *err, size_t cap)
{
    n->admitted = true;
    int rc = listen_kind(n, false, err, cap);
    if (rc)
        return rc;
    http_serve(n);
    listen_for_probes(n);
    return 0;
}

// ---- now and then, and the end --------------------------------------------------------------------------------------------------
void listeners_tick(struct net *n)
{
    for (uint32_t i = 0; i < n->listeners_n; i++)
        if (!n->listeners[i].armed && !n->listeners[i].held_n)
            listener_arm(&n->listeners[i]);
    if (net_limits_over(n->cfg.limits, net_config(n)))
        shed(n);
}

static void drop_held(struct listener *l, bool discard)
{
    struct list_node *node;
    while ((node = list_first(&l->held))) {
        struct arrival *a = list_entry(node, struct arrival, node);
        if (discard)
            conn_discard(l->net, a->sock);
        unhold(l, a);
    }
}

void listeners_stop(struct net *n)
{
    close_turned_away(n, UINT64_MAX);
    timer_cancel(n->r, &n->admit);
    for (uint32_t i = 0; i < n->listeners_n; i++) {
        struct listener *l = &n->listeners[i];
        drop_held(l, true);
        if (l->armed)
            io_cancel(reactor_io(n->r), &l->op);
        else
            listener_close(l);
    }
}

bool listeners_closed(const struct net *n)
{
    for (uint32_t i = 0; i < n->listeners_n; i++)
        if (n->listeners[i].sock >= 0)
            return false;
    return !n->handovers;
}

void listeners_destroy(struct net *n)
{
    struct list_node *node;
    while ((node = list_pop_front(&n->turned_away)))
        free(list_entry(node, struct arrival, node));
    if (n->listeners)
        timer_cancel(n->r, &n->admit);
    for (uint32_t i = 0; i < n->listeners_n; i++)
        drop_held(&n->listeners[i], false);
    free(n->listeners);
}
