#include "net/conversion.h"

#include "engine/io/fiber.h"
#include "proto/gen/keys.h"

#include <errno.h>
#include <stdlib.h>

enum { OUTPUT_PART = 8 }; // of what one request may have

struct conversions {
    struct net *net;
    struct list_node queue;
    struct conversion *current;
    bool working; // the fiber lives
    bool waiting; // for memory
    uint64_t resumed_at;
    struct transcoder t;
    struct arena charge; // holds nothing; it is charged for the transcoder's memory
};

// The time between two suspensions counts for the request's quota.
static void clock_start(struct conversions *x)
{
    x->resumed_at = io_now_ns(reactor_io(x->net->r));
}

static void clock_stop(struct conversions *x)
{
    x->current->r->busy_ns += io_now_ns(reactor_io(x->net->r)) - x->resumed_at;
}

static void starve(struct conversion *c)
{
    list_remove(&c->node);
    c->starved = true;
    c->done(c);
}

static int reserve_for(struct conversions *x, struct arena *a, size_t bytes)
{
    struct conversion *c = x->current;
    int rc = req_reserve(c->r, a, bytes, false);
    if (!rc || !c->wait)
        return rc;
    if (rc == -ENOBUFS && c->pins) {
        c->starved = true;
        net_budget_wanted(x->net);
        return rc;
    }
    clock_stop(x);
    x->waiting = rc == -ENOBUFS;
    list_foreach_safe(node, &x->queue)
    {
        if (x->waiting && list_entry(node, struct conversion, node)->pins)
            starve(list_entry(node, struct conversion, node));
    }
    rc = req_reserve(c->r, a, bytes, true);
    x->waiting = false;
    clock_start(x);
    return rc;
}

static int host_reserve(void *arg, size_t bytes)
{
    struct conversions *x = arg;
    return reserve_for(x, &x->charge, arena_charge_with(&x->charge, bytes));
}

static int host_pause(void *arg)
{
    struct conversions *x = arg;
    if (reactor_turn_spent(x->net->r)) {
        clock_stop(x);
        fiber_yield();
        clock_start(x);
    }
    return x->current->r->conn->closing ? -ECANCELED : 0;
}

static void convert_one(struct conversions *x, struct conversion *c)
{
    x->current = c;
    clock_start(x);
    c->run(c, &x->t);
    clock_stop(x);
    reactor_count(x->net->r, c->r->key == KEY_PRODUCE ? METRIC_PRODUCE_CONVERSIONS : METRIC_FETCH_CONVERSIONS,
                  x->t.records);
    transcoder_destroy(&x->t);
    arena_free(&x->charge);
    x->current = NULL;
    c->done(c);
}

static void work(void *arg)
{
    struct conversions *x = arg;
    struct list_node *node;
    while ((node = list_pop_front(&x->queue))) {
        convert_one(x, list_entry(node, struct conversion, node));
        if (!list_empty(&x->queue) && reactor_turn_spent(x->net->r))
            fiber_yield();
    }
    x->working = false;
}

static size_t request_max(const struct net *n)
{
    return n->cfg.budget ? (size_t)budget_holder_max(&n->cfg.budget->requests) : SIZE_MAX;
}

size_t conversion_output_max(const struct net *n)
{
    return request_max(n) / OUTPUT_PART;
}

static struct conversions *conversions_of(struct net *n)
{
    if (n->conversions)
        return n->conversions;
    struct conversions *x = n->conversions = calloc(1, sizeof(*x));
    if (!x)
        sl_panic("out of memory for a conversion");
    x->net = n;
    list_init(&x->queue);
    x->t.host = (struct transcode_host){
        .reserve = host_reserve, .pause = host_pause, .arg = x, .block_max = request_max(n)};
    arena_init(&x->charge, 0);
    x->charge.budget = n->cfg.budget ? &n->cfg.budget->requests : NULL;
    return x;
}

void conversion_submit(struct conversion *c)
{
    struct conversions *x = conversions_of(c->r->net);
    req_commit(c->r);
    list_init(&c->node);
    if (x->waiting && c->pins) {
        starve(c);
        return;
    }
    list_push_back(&x->queue, &c->node);
    if (!x->working && !fiber_spawn(x->net->r, work, x, 0))
        sl_panic("out of memory for a conversion");
    x->working = true;
}

int conversion_keep(struct conversion *c, struct transcoder *t, uint8_t **out)
{
    struct conversions *x = c->r->net->conversions;
    struct arena *a = &c->r->arena;
    size_t n = t->out.len;
    int rc = reserve_for(x, a, arena_charge_with(a, a->beside + n));
    if (rc)
        return rc;
    *out = arena_alloc(a, n);
    if (!*out)
        return -ENOMEM;
    for (size_t at = 0; at < n && !rc; at += TRANSCODE_SLICE) {
        memcpy(*out + at, t->out.p + at, SL_MIN(n - at, (size_t)TRANSCODE_SLICE));
        rc = host_pause(x);
    }
    return rc;
}

void conversions_destroy(struct net *n)
{
    if (!n->conversions)
        return;
    transcoder_destroy(&n->conversions->t);
    arena_free(&n->conversions->charge);
    free(n->conversions);
    n->conversions = NULL;
}
