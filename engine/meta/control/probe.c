// The controller detects a crashed broker by opening connections to its listener; probe.h has the rules.
//
// There is one probe for each other broker, advanced by probes_step. It first tries to reach the broker once, with growing pauses,
// because refusals count only at an address that has worked. Then it rests until the broker is suspected, and makes up to SUSPECT_TRIES
// attempts. REFUSALS refused connections in a row mean that the broker is gone. A success, a timeout or any other error resets that
// count. A probe starts over when its broker is fenced or registers anew.
#include "engine/meta/control/probe.h"

#include "engine/client/link.h"
#include "engine/base/log.h"
#include "engine/base/must.h"

#include <stdlib.h>

enum {
    REFUSALS = 2,
    SUSPECT_TRIES = 8,  // a dying process closes its connections a moment before its listeners
    PATIENCE_STEPS = 8, // the timeout of one attempt, in calls of probes_step
    PAUSE_STEPS_MAX = 1 << 12,
};

struct probe {
    struct list_node node;
    int32_t id;    // the broker's id
    int64_t epoch; // its broker epoch; -1: it is not registered
    struct link link;
    bool open, judged;        // `link` is in use; its result was taken, or is to be ignored
    bool reached;             // the broker has accepted a connection in this epoch
    uint32_t age;             // steps since the last attempt began
    uint32_t pause;           // steps between attempts until the broker is first reached
    uint32_t tries, refusals; // while it is suspected: attempts left; refusals in a row
};
struct probes {
    struct reactor *r;
    struct list_node all;
};

static struct probe *find(struct probes *p, int32_t id)
{
    list_foreach(n, &p->all)
    {
        if (list_entry(n, struct probe, node)->id == id)
            return list_entry(n, struct probe, node);
    }
    return NULL;
}

// Counts the result of an attempt that has ended or timed out, and closes its connection, which may take further steps.
static void take_result(struct probe *x)
{
    if (!x->link.met && x->age < PATIENCE_STEPS)
        return;
    if (!x->judged) {
        bool refused = x->link.broken && x->link.why == -ECONNREFUSED;
        x->refusals = refused && x->reached ? x->refusals + 1 : 0;
        if (!x->reached && x->link.met && !x->link.broken) {
            x->reached = true;
            sl_log(SL_INFO, "controller", "broker %d accepts connections at %s:%u", x->id, x->link.host,
                   x->link.port);
        }
        x->judged = true;
    }
    link_close(&x->link);
    x->open = !link_closed(&x->link);
}

static const struct meta_endpoint *address_of(const struct meta_image *img, const struct meta_broker *b)
{
    const struct cfg_listener *among = cfg_inter_broker(img->config);
    const struct meta_endpoint *ep = among ? meta_find_endpoint(b, among->name) : NULL;
    return ep ? ep : b->endpoints;
}

static void step(struct probes *p, struct probe *x, const struct meta_image *img)
{
    const struct meta_broker *b = meta_find_broker(img, x->id);
    x->age++;
    if (x->open)
        take_result(x);
    if (!b || b->fenced || b->epoch != x->epoch || !b->endpoints_n) {
        x->epoch = b ? b->epoch : -1;
        x->reached = false;
        x->judged = true;
        x->tries = x->refusals = x->pause = 0;
        return;
    }
    if (x->open || (x->reached ? !x->tries : x->age < x->pause))
        return;
    x->tries -= x->tries > 0;
    x->pause = SL_MIN(x->pause * 2 + 1, (uint32_t)PAUSE_STEPS_MAX);
    x->open = true;
    x->judged = false;
    x->age = 0;
    const struct meta_endpoint *ep = address_of(img, b);
    link_open(&x->link, p->r, "probe", ep->host, ep->port);
}

void probes_step(struct probes *p, const struct meta_image *img)
{
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        if (img->brokers[i].id == img->node_id || find(p, img->brokers[i].id))
            continue;
        struct probe *x = must_calloc(1, sizeof(*x));
        x->id = img->brokers[i].id;
        list_push_back(&p->all, &x->node);
    }
    list_foreach(n, &p->all) step(p, list_entry(n, struct probe, node), img);
}

void probes_suspect(struct probes *p, int32_t broker)
{
    struct probe *x = find(p, broker);
    if (!x || !x->reached)
        return;
    x->tries = SUSPECT_TRIES;
    x->refusals = 0;
}

void probes_heard(struct probes *p, int32_t broker)
{
    struct probe *x = find(p, broker);
    if (x)
        x->tries = x->refusals = 0;
}

int32_t probes_take_gone(struct probes *p)
{
    list_foreach(n, &p->all)
    {
        struct probe *x = list_entry(n, struct probe, node);
        if (x->refusals >= REFUSALS) {
            x->tries = x->refusals = 0;
            return x->id;
        }
    }
    return -1;
}

struct probes *probes_create(struct reactor *r)
{
    struct probes *p = must_calloc(1, sizeof(*p));
    p->r = r;
    list_init(&p->all);
    return p;
}

void probes_end(struct probes *p)
{
    list_foreach(n, &p->all)
    {
        struct probe *x = list_entry(n, struct probe, node);
        if (x->open)
            link_end(&x->link);
    }
}

void probes_destroy(struct probes *p)
{
    list_foreach_safe(n, &p->all) free(list_entry(n, struct probe, node));
    free(p);
}
