// Calls to shards and the controller on behalf of requests, and watches.
#include "engine/coord/runtime/coord.h"
#include "net/net_private.h"
#include "net/fetch/session_ends.h"
#include "net/share/share.h"
#include "net/telemetry/telemetry.h"

// The budget for responses counts the rest.
void req_count_pipelined(struct req *r)
{
    if (r->pipelined_bytes)
        return;
    r->pipelined_bytes = (uint32_t)(sizeof(*r) + SL_MIN(r->arena.reserved, (size_t)ARENA_UNCOUNTED));
    r->net->pipelined_bytes += r->pipelined_bytes;
}

void call_send(struct call *c, struct req *r, uint32_t to, uint16_t op, void *ptr,
               void (*done)(struct call *c))
{
    req_commit(r);
    if (op == SHARD_APPEND)
        req_count_pipelined(r);
    c->req = r;
    call_begin(c, r->net, to, op, ptr, done);
}

void call_begin(struct call *c, struct net *n, uint32_t to, uint16_t op, void *ptr,
                void (*done)(struct call *c))
{
    c->net = n;
    c->to = to;
    c->op = op;
    c->ptr = ptr;
    c->done = done;
    c->since = reactor_now(n->r);
    n->calls_n++;
    HASH_ADD_PTR(n->calls, ptr, c);
    reactor_request(n->r, to, op, SVC_NET)->u[0] = (uint64_t)(uintptr_t)ptr;
}

static void call_reply(struct net *n, const struct spsc_msg *m)
{
    void *ptr = (void *)(uintptr_t)m->u[0];
    struct call *c = NULL;
    HASH_FIND_PTR(n->calls, &ptr, c);
    SL_ASSERT(c && c->op == m->op);
    HASH_DEL(n->calls, c);
    n->calls_n--;
    n->replies[c->to][MSG_KIND(c->op)]++;
    c->done(c);
    net_maybe_stopped(n);
}

static void fired(struct net *n, uint32_t from, const struct spsc_msg *m)
{
    struct shard_fired *f = (struct shard_fired *)(uintptr_t)m->u[0];
    for (uint32_t i = 0; i < f->n; i++) {
        struct net_watch *w = NULL;
        HASH_FIND(hh, n->watches, &f->keys[i].key, sizeof(f->keys[i].key), w);
        if (w)
            w->fired(w, from, &f->keys[i]);
    }
    fetch_on_changes(n, &f->changed);
    struct spsc_msg *ack = f->urgent ? reactor_send(n->r, from, SHARD_FIRED_ACK)
                                     : reactor_send_lazy(n->r, from, SHARD_FIRED_ACK);
    ack->u[0] = m->u[0];
}

void net_settle(struct net *n, uint32_t to, struct shard_pins *pins, uint64_t unwatch)
{
    shard_settle(reactor_send_lazy(n->r, to, SHARD_SETTLE), pins, unwatch);
}

static void coord_done(struct net *n, uint32_t from, const struct spsc_msg *m)
{
    struct coord_req *q = (struct coord_req *)(uintptr_t)m->u[0], *next;
    for (; q; q = next) {
        next = q->next;
        net_coord_done(n, q);
    }
    reactor_reply(n->r, from, COORD_DONE, SVC_COORD)->u[0] = m->u[0];
    net_maybe_stopped(n);
}

void net_on_msg(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct net *n = SL_CONTAINER_OF(svc, struct net, svc);
    if (m->op == SHARD_FIRED)
        fired(n, from, m);
    else if (m->op == NET_HAND_OVER)
        listeners_on_msg(n, from, m);
    else if (m->op == NET_END_SESSION)
        fetch_sessions_on_msg(n, m);
    else if (m->op == NET_USED)
        quota_on_msg(n, from, m);
    else if (m->op == NET_SHARE && !(m->flags & MSG_REPLY))
        share_on_msg(n, from, m);
    else if (m->op == NET_TELEMETRY && !(m->flags & MSG_REPLY))
        telemetry_on_msg(n, from, m);
    else if (m->op == NET_ACTIVITY && !(m->flags & MSG_REPLY))
        activity_on_msg(n, from, m);
    else if (m->op == COORD_DONE)
        coord_done(n, from, m);
    else
        call_reply(n, m);
}

void net_watch_add(struct net *n, struct net_watch *w)
{
    w->key = ++n->next_watch;
    HASH_ADD(hh, n->watches, key, sizeof(w->key), w);
}

void net_watch_remove(struct net *n, struct net_watch *w)
{
    HASH_DEL(n->watches, w);
}

uint32_t net_shards(const struct net *n)
{
    return n->cfg.placement->shards;
}

uint32_t net_shard_of(const struct net *n, const struct sl_uuid *topic_id, int32_t partition)
{
    return net_shards(n) == 1 ? 0 : shard_of(topic_id, partition, net_shards(n));
}

uint32_t net_shard_reactor(const struct net *n, uint32_t shard)
{
    return n->cfg.placement->shard_reactor[shard];
}

uint32_t net_controller_reactor(const struct net *n)
{
    return net_shard_reactor(n, net_shard_of(n, &meta_topic_uuid, 0));
}

const struct meta_image *net_image(const struct net *n)
{
    return meta_image_get(n->r);
}

const struct config *net_config(const struct net *n)
{
    const struct meta_image *img = net_image(n);
    return img && img->config ? img->config : n->cfg.cfg;
}

const struct meta_endpoint *conn_endpoint(const struct conn *c, const struct meta_broker *b)
{
    if (c->own.host && b->id == net_image(c->net)->node_id)
        return &c->own;
    for (uint32_t i = 0; i < b->endpoints_n; i++)
        if (!strcmp(b->endpoints[i].listener, c->listener->name))
            return &b->endpoints[i];
    return b->endpoints_n && !net_image(c->net)->clustered ? &b->endpoints[0] : NULL;
}
