// See detach.h.
#include "net/memory/detach.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

#include <string.h>

#define DETACH_NS (200 * MS) // a request that has waited so long gives its frame back

enum { FAILS_ONE_IN = 8, OVERWRITTEN = 0xa5 };

static void detach(struct req *r)
{
    // Nobody waits for a private frame. The forced modes take it too, since the same request could have come into the pool.
    if (!r->frame.p || (r->frame.kind == FRAME_IS_PRIVATE && !SL_CANARY_DETACH))
        return;
    if (!r->state || !r->api->detach || SL_CANARY(WAITING_KEEPS_FRAME) || !r->api->detach(r))
        return;
    struct kp_str id = req_keep_str(r, r->client_id);
    if (SL_CANARY_DETACH) // without a sanitizer, freed memory would still look right
        memset(r->frame.p, OVERWRITTEN, r->frame.cap);
    req_drop_frame(r);
    r->client_id = id;
    conn_wake(r->conn);
}

static void detach_older(struct conn *c, uint64_t now, uint64_t age_ns)
{
    list_foreach(node, &c->requests)
    {
        struct req *r = list_entry(node, struct req, node);
        if (now - r->t_received >= age_ns)
            detach(r);
    }
}

// Requests keep their frames at first: that costs no copy, and slows producers down to the pace of the followers.
void detach_waiting(struct conn *c, uint64_t now)
{
    detach_older(c, now, DETACH_NS);
}

bool detach_appends(const struct req *r, struct shard_append *appends)
{
    uint32_t shards = net_shards(r->net);
    if (!shard_appends_stored(appends, shards))
        return false;
    for (struct shard_append *a = appends; a < appends + shards; a++)
        for (uint32_t i = 0; i < a->n; i++)
            a->parts[i].records = NULL;
    return true;
}

// ---- the forced modes ----------------------------------------------------------------------------------------------------
void detach_force_all(struct net *n)
{
    list_foreach(node, &n->conns)
    {
        detach_older(list_entry(node, struct conn, node), reactor_now(n->r), 0);
    }
}

bool detach_must_fail(const struct req *r)
{
    return SL_CANARY_DETACH == SL_DETACH_AND_FAIL && !r->frame.p &&
           sl_hash_u64(r->t_received + (uint32_t)r->correlation_id) % FAILS_ONE_IN == 0;
}

// The error is the one of a leader whose followers are late: the records may be stored.
void detach_force_reply(struct call *c)
{
    struct shard_append *a = c->ptr;
    detach(c->req);
    if (a->acks != -1 || !detach_must_fail(c->req))
        return;
    for (uint32_t i = 0; i < a->n; i++)
        if (!a->parts[i].error)
            a->parts[i].error = KERR_REQUEST_TIMED_OUT;
}
