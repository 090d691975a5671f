// This file limits what a connection may cost before it has authenticated; see login.h.
//
// Time: sluice.login.timeout.ms. Number: STRANGERS_MAX on a listener, or a quarter of max.connections; beyond it newcomers wait in the
// listener's line, and take the places of those that dawdle. Memory: one frame at a time, of sasl.server.max.receive.size at most,
// and the large ones of all strangers together get a small part of the frame pool. Failures (failures.h): an
// address is limited as a whole only while half of those places are taken, since many applications may share it behind NAT.
#include "net/login/failures.h"
#include "net/login/login_private.h"

#include "engine/base/time_units.h"

#include <stdlib.h>

enum { STRANGERS_MAX = 1024, STRANGERS_MIN = 4, SMALL_FRAME = 16 << 10, POOL_PART = 8 };
#define QUIET_NS     (1000 * MS) // while others wait for its place, a stranger may say nothing for so long...
#define CROWDED_NS   (3000 * MS) // ...and has so long in all
#define ASK_AGAIN_NS (20 * MS)

static uint32_t strangers_max(const struct net *n)
{
    int64_t all = SL_MIN(cfg_int(net_config(n), CFG_MAX_CONNECTIONS) / 4, (int64_t)STRANGERS_MAX);
    return SL_MAX((uint32_t)all / n->cfg.placement->nets, (uint32_t)STRANGERS_MIN);
}

static void leave_place(struct login *g)
{
    g->listener->strangers_n -= list_linked(&g->stranger);
    list_remove(&g->stranger);
}

// Its time so far. What its handshake spent in our own line is not its fault.
static uint64_t age(struct login *g, uint64_t now)
{
    const struct tls *tls = g->conn->wire.tls;
    if (tls && !tls_ready(tls)) {
        if (!tls_shakes_since(tls))
            return 0;
        g->since = SL_MAX(g->since, tls_shakes_since(tls));
    }
    return now - SL_MIN(now, g->since);
}

static bool dawdles(struct login *g, uint64_t now)
{
    uint64_t spent = age(g, now);
    return !g->pending && (spent > CROWDED_NS || SL_MIN(spent, now - g->conn->last_active) > QUIET_NS);
}

bool login_room(struct listener *l, uint64_t *until)
{
    uint64_t now = reactor_now(l->net->r);
    if (l->strangers_n < STRANGERS_MIN || l->strangers_n < strangers_max(l->net))
        return true;
    // The oldest quarter keep their places until the timeout. Otherwise busy clients could displace one another for ever.
    uint32_t rank = 0, kept = strangers_max(l->net) / 4;
    list_foreach(node, &l->strangers)
    {
        struct login *g = list_entry(node, struct login, stranger);
        if (rank++ >= kept && dawdles(g, now)) {
            leave_place(g);
            conn_close(g->conn, "it did not authenticate, and other connections are waiting");
            return true;
        }
    }
    *until = now + ASK_AGAIN_NS;
    return false;
}

static void patience_over(struct timer *t)
{
    struct login *g = SL_CONTAINER_OF(t, struct login, patience);
    struct net *n = g->conn->net;
    uint64_t now = reactor_now(n->r), limit = (uint64_t)cfg_int(n->cfg.cfg, CFG_SLUICE_LOGIN_TIMEOUT_MS) * MS;
    if (g->waits) {
        g->waits = false;
        g->since = now;
        list_push_back(&g->listener->strangers, &g->stranger);
        g->listener->strangers_n++;
    }
    if (age(g, now) < limit)
        timer_set(n->r, t, now + limit - age(g, now));
    else if (g->pending)
        timer_set(n->r, t, now + QUIET_NS);
    else
        conn_close(
            g->conn,
            "it did not finish its TLS handshake or its authentication within sluice.login.timeout.ms");
}

static struct login_source address_of(const struct conn *c)
{
    return (struct login_source){.peer = c->peer, .listener = c->listener->name};
}

struct limit_use login_unauthenticated(const struct net *n)
{
    struct limit_use u = {.max = strangers_max(n)};
    for (uint32_t i = 0; i < n->listeners_n; i++)
        u.used = SL_MAX(u.used, (uint64_t)n->listeners[i].strangers_n);
    return u;
}

void login_open(struct conn *c, struct listener *l)
{
    struct net *n = c->net;
    if (l->cfg->protocol == CFG_PLAINTEXT)
        return;
    SL_ASSERT(cfg_protocol_sasl(l->cfg->protocol) == (l->realm != NULL));
    bool crowded = l->strangers_n >= strangers_max(n) / 2;
    uint64_t now = reactor_now(n->r),
             wait = crowded ? login_failures_turn(n->cfg.failures, address_of(c), now) : 0;
    struct login *g = c->login = malloc(sizeof(*g));
    if (!g)
        sl_panic("out of memory for an authentication");
    *g = (struct login){.conn = c, .listener = l, .waits = true, .has_turn = wait && wait != LOGIN_NO_TURN};
    list_init(&g->stranger);
    timer_init(&g->patience, patience_over);
    login_sasl_init(g);
    if (!wait) {
        patience_over(&g->patience);
        return;
    }
    SL_LOG_EVERY(10000, SL_WARN, "login",
                 "connections from %s to listener %s wait or are closed: the listener is crowded, and too "
                 "many of their authentications failed "
                 "(sluice.login.failures.per.ip)",
                 c->peer, l->cfg->name);
    if (wait == LOGIN_NO_TURN) {
        conn_close(c, NULL);
        return;
    }
    conn_throttle(c, (uint32_t)(wait / MS) + 1);
    timer_set(n->r, &g->patience, now + wait);
}

void login_secured(struct conn *c)
{
    if (c->logs_in)
        c->login->since = reactor_now(c->net->r);
    else
        login_free(c);
}

static void hold_bytes(struct login *g, uint32_t bytes)
{
    struct net *n = g->conn->net;
    n->stranger_bytes = n->stranger_bytes - g->large_bytes + bytes;
    g->large_bytes = bytes;
}

bool login_may_receive(struct conn *c)
{
    struct login *g = c->login;
    const struct sasl_realm *realm = g->listener->realm;
    if (!c->logs_in)
        return true;
    uint32_t have = c->in_len - c->in_at, most = SL_MAX(have, frame_need(c)), before = g->large_bytes;
    uint32_t held = SL_MAX(most, c->in_cap);
    hold_bytes(g, held > SMALL_FRAME ? held : 0);
    if (most > realm->frame_max + 4)
        conn_end(c, "a frame before authentication is longer than sasl.server.max.receive.size", true);
    else if (g->large_bytes > before &&
             c->net->stranger_bytes > SL_MAX(c->net->cfg.frame_pool_bytes / POOL_PART, (uint64_t)held))
        conn_end(c, "large frames of unauthenticated connections take too much memory", true);
    else
        return true;
    hold_bytes(g, 0);
    return false;
}

bool login_failed(struct conn *c)
{
    struct login *g = c->login;
    if (!g || g->failed)
        return false;
    bool in_rate =
        g->has_turn || login_failures_add(c->net->cfg.failures, address_of(c), reactor_now(c->net->r));
    g->failed = true;
    g->has_turn = false;
    return in_rate;
}

void login_welcome(struct login *g)
{
    if (g->has_turn)
        login_failures_give_back(g->conn->net->cfg.failures, address_of(g->conn));
    g->has_turn = false;
    hold_bytes(g, 0);
    leave_place(g);
    timer_cancel(g->conn->net->r, &g->patience);
}

void login_free(struct conn *c)
{
    if (!c->login)
        return;
    login_welcome(c->login);
    login_sasl_free(c->login);
    free(c->login);
    c->login = NULL;
}
