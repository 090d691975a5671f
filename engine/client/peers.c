// See peers.h. Each connection has a fiber, which takes the calls that wait for its node.
#include "engine/client/peers.h"

#include <stdlib.h>

#include "engine/base/time_units.h"

enum { WATCH_MS = 100, IDLE_MS = 60000 };

struct target {
    struct list_node list;
    struct peers *of;
    int32_t node;
    struct list_node waiting; // struct peer_call
    struct list_node lines;
    uint32_t lines_n; // those that take calls
};

struct line {
    struct list_node list;
    struct target *to;
    struct peer peer;
    struct fiber *fiber;
    struct timer timer;     // busy: the next look at its node; else its end
    struct peer_call *call; // that it carries
    bool busy;
};

struct peers {
    struct reactor *r;
    const struct config *cfg;
    peers_locate_fn locate;
    struct list_node targets;
    uint32_t lines_n;
    bool stopping;
    struct ready check;
    void (*stopped)(void *arg);
    void *arg;
};

static void *want(void *p)
{
    if (!p)
        sl_panic("out of memory for a connection to another broker");
    return p;
}

// ---- one connection ---------------------------------------------------------------------------------------------------
static void line_wake(struct line *l)
{
    l->busy = true;
    fiber_wake(l->fiber);
}

static bool is_obsolete(const struct peer_call *c)
{
    return c && c->is_obsolete && c->is_obsolete(c);
}

// A broker that froze breaks no connection. Once it is fenced its partitions have other leaders, who can be asked.
static void on_timer(struct timer *t)
{
    struct line *l = SL_CONTAINER_OF(t, struct line, timer);
    struct peers *p = l->to->of;
    struct peer_address at;
    if (!l->busy)
        line_wake(l);
    else if (p->locate(p->r, l->to->node, &at) && !is_obsolete(l->call))
        timer_set(p->r, t, reactor_now(p->r) + WATCH_MS * MS);
    else
        peer_drop(&l->peer);
}

static uint32_t ms_left(const struct peers *p, const struct peer_call *c)
{
    uint64_t now = reactor_now(p->r);
    return c->deadline > now ? (uint32_t)((c->deadline - now) / MS) : 0;
}

static int carry(struct line *l, struct peer_call *c)
{
    struct peers *p = l->to->of;
    struct peer_address at;
    if (p->stopping || c->err || is_obsolete(c))
        return -ECANCELED;
    if (!p->locate(p->r, c->node, &at))
        return -EHOSTUNREACH;
    timer_set(p->r, &l->timer, reactor_now(p->r) + WATCH_MS * MS);
    int rc = ms_left(p, c) ? peer_open(&l->peer, c->node, at.host, at.port, ms_left(p, c)) : -ETIMEDOUT;
    if (rc || c->err)
        return rc ? rc : c->err;
    c->sent = true;
    return peer_ask(&l->peer, c->api, c->req, c->resp, c->arena, ms_left(p, c) + 1);
}

static void line_free(struct line *l)
{
    timer_cancel(l->to->of->r, &l->timer);
    l->to->of->lines_n--;
    list_remove(&l->list);
    free(l);
}

static void line_run(void *arg)
{
    struct line *l = arg;
    struct peers *p = l->to->of;
    struct list_node *n;
    uint64_t used = reactor_now(p->r);
    for (;;) {
        while ((n = list_pop_front(&l->to->waiting))) {
            struct peer_call *c = list_entry(n, struct peer_call, list);
            l->call = c;
            c->err = carry(l, c);
            l->call = NULL;
            c->done(c);
            used = reactor_now(p->r);
        }
        if (p->stopping || reactor_now(p->r) >= used + IDLE_MS * MS)
            break;
        l->busy = false;
        timer_set(p->r, &l->timer, used + IDLE_MS * MS);
        fiber_park_until(&l->busy);
    }
    l->to->lines_n--;
    peer_end(&l->peer);
    line_free(l);
    ready_push(p->r, &p->check);
}

static void line_start(struct target *to)
{
    struct peers *p = to->of;
    struct line *l = want(calloc(1, sizeof(*l)));
    l->to = to;
    l->busy = true;
    peer_init(&l->peer, p->r, p->cfg, PEER_BROKER, "broker");
    timer_init(&l->timer, on_timer);
    list_push_back(&to->lines, &l->list);
    to->lines_n++;
    p->lines_n++;
    l->fiber = want(fiber_spawn(p->r, line_run, l, 0));
}

// ---- the pool -----------------------------------------------------------------------------------------------------------
static struct target *target_of(struct peers *p, int32_t node)
{
    list_foreach(n, &p->targets)
    {
        if (list_entry(n, struct target, list)->node == node)
            return list_entry(n, struct target, list);
    }
    struct target *to = want(calloc(1, sizeof(*to)));
    to->of = p;
    to->node = node;
    list_init(&to->waiting);
    list_init(&to->lines);
    list_push_back(&p->targets, &to->list);
    return to;
}

void peers_send(struct peers *p, struct peer_call *c)
{
    struct target *to = target_of(p, c->node);
    c->err = 0;
    c->sent = false;
    c->deadline = reactor_now(p->r) + c->timeout_ms * MS;
    list_push_back(&to->waiting, &c->list);
    list_foreach(n, &to->lines)
    {
        struct line *l = list_entry(n, struct line, list);
        if (!l->busy) {
            line_wake(l);
            return;
        }
    }
    if (to->lines_n < PEER_LINKS)
        line_start(to);
}

void peers_withdraw(struct peer_call *c)
{
    if (!c->sent)
        c->err = -ECANCELED;
}

static void check(struct ready *w)
{
    struct peers *p = SL_CONTAINER_OF(w, struct peers, check);
    void (*stopped)(void *) = p->stopped;
    if (!stopped || p->lines_n)
        return;
    p->stopped = NULL;
    stopped(p->arg);
}

struct peers *peers_create(struct reactor *r, const struct config *cfg, peers_locate_fn locate)
{
    struct peers *p = malloc(sizeof(*p));
    if (!p)
        return NULL;
    *p = (struct peers){.r = r, .cfg = cfg, .locate = locate, .check = {.run = check}};
    list_init(&p->targets);
    list_init(&p->check.node);
    return p;
}

void peers_stop(struct peers *p, void (*stopped)(void *arg), void *arg)
{
    p->stopping = true;
    p->stopped = stopped;
    p->arg = arg;
    list_foreach(t, &p->targets)
    {
        list_foreach(n, &list_entry(t, struct target, list)->lines)
        {
            struct line *l = list_entry(n, struct line, list);
            peer_shut(&l->peer);
            if (!l->busy)
                line_wake(l);
        }
    }
    ready_push(p->r, &p->check);
}

void peers_destroy(struct peers *p)
{
    if (!p)
        return;
    ready_cancel(p->r, &p->check);
    list_foreach_safe(t, &p->targets)
    {
        struct target *to = list_entry(t, struct target, list);
        list_foreach_safe(n, &to->lines) line_free(list_entry(n, struct line, list));
        free(to);
    }
    free(p);
}
