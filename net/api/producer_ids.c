// Each net service gets producer ids from the controller in blocks of 1,000 (ProducerIdsRecord), so that none
// is ever given out twice.
#include "net/api/groups.h"

static void blocks_ask(struct net *n);

static void block_arrived(struct call *c)
{
    struct net *n = c->net;
    struct pid_wait *asker = SL_CONTAINER_OF(c, struct pid_wait, call), *w;
    int16_t error =
        asker->ask.error ? KERR_COORDINATOR_LOAD_IN_PROGRESS : KERR_NONE; // as upstream: come again
    list_remove(&asker->node); // answered last: the others' answers do not need it, it holds the call
    n->pids.asking = false;
    if (!error) {
        n->pids.next = asker->ask.first;
        n->pids.end = asker->ask.first + asker->ask.count;
    }
    int32_t controller = net_image(n) ? net_image(n)->controller_id : -1;
    int64_t own = error ? -1 : n->pids.next++;
    while (!list_empty(&n->pids.waiting) && (error || n->pids.next < n->pids.end)) {
        w = list_entry(list_pop_front(&n->pids.waiting), struct pid_wait, node);
        req_waited_for(w->r, REQ_CONTROLLER, controller, c->since);
        w->then(w->r, error, error ? -1 : n->pids.next++);
    }
    blocks_ask(n);
    req_waited_for(asker->r, REQ_CONTROLLER, controller, c->since);
    asker->then(asker->r, error, own);
}

// Asks for the next block on behalf of the first that waits for it.
static void blocks_ask(struct net *n)
{
    struct list_node *first = list_first(&n->pids.waiting);
    if (!first || n->pids.asking)
        return;
    struct pid_wait *w = list_entry(first, struct pid_wait, node);
    n->pids.asking = true;
    call_send(&w->call, w->r, net_controller_reactor(n), META_ALLOC_PIDS, &w->ask, block_arrived);
}

void pids_take(struct req *r, struct pid_wait *w, void (*then)(struct req *r, int16_t error, int64_t pid))
{
    struct net *n = r->net;
    req_commit(r);
    w->r = r;
    w->then = then;
    list_init(&w->node);
    if (n->pids.next < n->pids.end) {
        then(r, KERR_NONE, n->pids.next++);
        return;
    }
    list_push_back(&n->pids.waiting, &w->node);
    blocks_ask(n);
}
