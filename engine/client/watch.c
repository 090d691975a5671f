// A broker whose machine has failed closes no connection. A short timeout cannot detect that, since a healthy
// broker may hold a request for minutes (JoinGroup). So while a request has no response, the other brokers are
// asked whether its broker is still in the cluster. That takes new connections: the client's own may be
// occupied by such requests.
#include "engine/base/time_units.h"
#include "engine/client/client_private.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

enum { SILENCE_MS = 2000, PROBE_MS = 2000, STACK = 256 << 10 };

// 1 if the broker at that address lists broker `id`, 0 if it does not, or -errno.
static int probe(struct client_watch *w, const struct client_address *at, int32_t id)
{
    struct kp_metadata_request req;
    struct kp_metadata_response resp;
    struct arena a;
    struct client *prober = w->prober = w->over ? NULL : client_clone_at(w->c, at, PROBE_MS);
    if (!prober)
        return -ECANCELED;
    kp_metadata_request_init(&req);
    arena_init(&a, 0);
    int rc = client_ask(prober, (struct client_to){.no_retry = true}, KEY_METADATA, &req, &resp, &a);
    for (int32_t i = 0; !rc && i < resp.brokers_n; i++)
        rc = resp.brokers[i].node_id == id;
    arena_free(&a);
    w->prober = NULL;
    client_destroy(prober);
    return rc;
}

static void arm(struct client_watch *w)
{
    timer_set(w->c->r, &w->timer, reactor_now(w->c->r) + SILENCE_MS * MS);
}

static void check(void *arg)
{
    struct client_watch *w = arg;
    struct client *c = w->c;
    struct client_node *silent = w->suspect;
    int32_t id = silent->at.id;
    do
        w->witness = (w->witness + 1) % c->nodes_n;
    while (c->nodes[w->witness] == silent);
    // The metadata says nothing of a bootstrap address, so that is tried again itself.
    bool gone = probe(w, &c->nodes[w->witness]->at, id) == 0 && (id >= 0 || probe(w, &silent->at, id) < 0);
    if (gone && !w->over && w->node == silent && silent->link.r && !silent->link.broken) {
        c->last = w->witness;
        link_fail(&silent->link, -ENOLINK);
    }
    if (!w->over)
        arm(w);
    fiber_wait_done(&w->checking);
}

static void on_silence(struct timer *t)
{
    struct client_watch *w = SL_CONTAINER_OF(t, struct client_watch, timer);
    w->suspect = w->node;
    if (w->node && w->c->nodes_n > 1 && fiber_spawn(w->c->r, check, w, STACK))
        fiber_wait_add(&w->checking, 1);
    else
        arm(w);
}

void client_watch_begin(struct client_watch *w, struct client *c, bool wanted)
{
    *w = (struct client_watch){.c = c};
    timer_init(&w->timer, on_silence);
    if (wanted)
        arm(w);
}

void client_watch_end(struct client_watch *w)
{
    w->over = true;
    timer_cancel(w->c->r, &w->timer);
    if (w->prober)
        client_give_up(w->prober);
    fiber_wait(&w->checking);
}
