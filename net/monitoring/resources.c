// Samples the bounded resources of a net service (engine/shard/health/resources.h).
#include "engine/shard/health/resources.h"

#include "engine/coord/runtime/coord.h"
#include "net/net_private.h"

static void sample_frames(const struct net *n, struct resource_sample *s)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(n->frames, &pool);
    s->used = pool.in_use + n->large_bytes + n->reserved_bytes;
    if (n->cfg.budget && reactor_id(n->r) == n->cfg.placement->net_reactor[0])
        s->used += n->cfg.budget->spare.limit - lender_left(&n->cfg.budget->spare);
    s->progress = n->late_progress_at;
    for (uint32_t i = 0; i < FRAME_LINES; i++) {
        const struct list_node *first = list_first(&n->mem_waiters[i]);
        if (first)
            resource_note_waiter(s, list_entry(first, struct conn, mem_wait)->mem_since);
        s->progress += n->mem_moved_at[i];
    }
}

static void sample_responses(struct net *n, struct resource_sample *s)
{
    if (n->cfg.budget && reactor_id(n->r) == n->cfg.placement->net_reactor[0])
        s->used = budget_used(&n->cfg.budget->requests);
    list_foreach(node, &n->starved)
        resource_note_waiter(s, list_entry(node, struct req, budget_node)->starved_since);
    s->excused = true; // small requests do not draw on it, and those who hold it are closed
}

static void sample_receive_buffers(struct net *n, struct resource_sample *s)
{
    list_foreach(node, &n->conns)
    {
        const struct conn *c = list_entry(node, struct conn, node);
        if (!c->held_n || c->sealed || !list_linked(&c->mem_wait))
            continue;
        s->used += c->held_n - c->held_at;
        resource_note_waiter(s, c->mem_since);
    }
    s->excused = true; // their holders wait for request memory, and the others receive without them
}

// A request that waits for another node or for the remote store says nothing about this broker.
static bool is_local(const struct net *n, const struct call *c)
{
    return c->op == SHARD_FETCH ||
           ((c->op == SHARD_APPEND || c->op == COORD_REQUEST) && !cfg_clustered(n->cfg.cfg));
}

// The table keeps the calls in the order in which they were sent. A shutdown waits for all of them.
static void sample_calls(const struct net *n, struct resource_sample *s)
{
    const struct call *c = n->calls;
    s->used = n->calls_n;
    if (c)
        resource_note_waiter(s, c->since);
    while (c && !n->stopping && !is_local(n, c))
        c = c->hh.next;
    s->excused = !c;
    s->progress = c ? c->since + n->replies[c->to][MSG_KIND(c->op)] : 0;
}

void net_sample_resources(struct net *n, struct resource_sample *out)
{
    sample_frames(n, &out[BOUNDED_REQUEST_MEMORY]);
    sample_responses(n, &out[BOUNDED_RESPONSE_MEMORY]);
    sample_receive_buffers(n, &out[BOUNDED_RECEIVE_BUFFERS]);
    sample_calls(n, &out[BOUNDED_INTERNAL_REQUESTS]);
}
