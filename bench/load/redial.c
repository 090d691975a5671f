#include "bench/load/redial.h"

#include <errno.h>

#include "bench/load/run.h"
#include "engine/base/backoff.h"
#include "engine/base/time_units.h"

enum { PAUSE_NS = 20 * MS, PAUSE_MAX_NS = 500 * MS, CLOSING_NS = 5 * MS };
// A TLS handshake or a SCRAM exchange takes milliseconds. With thousands in one turn the broker would give up waiting for each.
// So it would if their responses came back in one burst. A node that does not respond holds a place only for a short time.
enum { CONNECTS_PER_TURN = 8, CONNECTING_MAX = 64, CONNECTING_NS = 1000 * MS };

static uint64_t now_of(const struct redial *rd)
{
    return io_now_ns(reactor_io(rd->w->r));
}

static void again_in(struct redial *rd, uint64_t ns)
{
    rd->waiting = true;
    timer_set(rd->w->r, &rd->timer, now_of(rd) + ns);
}

static void connect_soon(struct redial *rd)
{
    list_remove(&rd->queued);
    if (rd->link->security)
        list_push_back(&rd->w->to_connect, &rd->queued);
    else
        link_connect(rd->link);
}

// Drops those that have authenticated or failed, or take long.
static uint32_t count_connecting(struct worker *w)
{
    uint32_t n = 0;
    list_foreach_safe(node, &w->connecting)
    {
        const struct redial *rd = list_entry(node, struct redial, queued);
        if (rd->link->met || reactor_now(w->r) > rd->connected + CONNECTING_NS)
            list_remove(node);
        else
            n++;
    }
    return n;
}

bool redial_connect_some(struct worker *w)
{
    if (list_empty(&w->to_connect))
        return false;
    uint32_t n = 0, most = SL_MIN(CONNECTING_MAX - count_connecting(w), (uint32_t)CONNECTS_PER_TURN);
    for (struct list_node *node; n < most && (node = list_pop_front(&w->to_connect)); n++) {
        struct redial *rd = list_entry(node, struct redial, queued);
        rd->connected = reactor_now(w->r);
        list_push_back(&w->connecting, node);
        link_connect(rd->link);
    }
    return n > 0;
}

static void fire(struct timer *t)
{
    struct redial *rd = SL_CONTAINER_OF(t, struct redial, timer);
    const struct node *n = view_node(rd->w->view, rd->link->node_id);
    rd->waiting = false;
    if (!rd->w->run->effects && now_of(rd) - rd->since > (uint64_t)rd->w->run->plan->timeout_ms * MS) {
        rd->lost(rd);
        return;
    }
    if (!n || (rd->link->r && !link_closed(rd->link))) {
        again_in(rd, CLOSING_NS);
        return;
    }
    rd->link->r = rd->w->r;
    link_prepare_again(rd->link, n->host, n->port);
    connect_soon(rd);
    rd->up(rd);
}

void redial_init(struct redial *rd, struct worker *w, struct link *link, void (*up)(struct redial *),
                 void (*lost)(struct redial *))
{
    *rd = (struct redial){.w = w, .link = link, .up = up, .lost = lost};
    timer_init(&rd->timer, fire);
    list_init(&rd->queued);
}

void redial_open(struct redial *rd, void *owner, void (*on_broken)(struct link *))
{
    int32_t id = rd->link->node_id;
    const struct node *n = view_node(rd->w->view, id);
    SL_ASSERT(n);
    link_prepare(rd->link, rd->w->r, LOAD_CLIENT_ID, n->host, n->port);
    link_secure(rd->link, rd->w->run->security, NULL);
    rd->link->node_id = id;
    rd->link->owner = owner;
    rd->link->on_broken = on_broken;
    connect_soon(rd);
}

void redial_start(struct redial *rd)
{
    if (rd->waiting)
        return;
    if (!rd->since)
        rd->since = now_of(rd);
    again_in(rd, backoff_nth(rd->tries, PAUSE_NS, PAUSE_MAX_NS));
    rd->tries++;
}

void redial_renew(struct redial *rd)
{
    if (!rd->since)
        return;
    rd->since = now_of(rd);
    rd->tries = 0;
    if (rd->waiting)
        again_in(rd, 0);
}

bool redial_time_out(struct link *link, uint64_t limit_ns)
{
    if (!link->r || link->broken)
        return false;
    struct list_node *oldest = list_first(list_empty(&link->parked) ? &link->calls : &link->parked);
    if (!oldest || reactor_now(link->r) < list_entry(oldest, struct link_call, node)->t_send + limit_ns)
        return false;
    link_fail(link, -ETIMEDOUT);
    return true;
}

void redial_watch(struct redial *rd, bool needed, uint64_t extra_ns)
{
    redial_time_out(rd->link, (uint64_t)rd->w->run->plan->timeout_ms * MS + extra_ns);
    if (needed && rd->since)
        view_want(rd->w->view);
}

void redial_worked(struct redial *rd)
{
    rd->since = 0;
    rd->tries = 0;
    rd->w->now.reconnects++;
}

void redial_cancel(struct redial *rd)
{
    timer_cancel(rd->w->r, &rd->timer);
    list_remove(&rd->queued);
}
