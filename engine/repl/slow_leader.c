// The leaders of this reactor hand over when their own disk is the slow one; see docs/internals/slow-nodes.md.
//
// Each partition remembers when it was last in a request, so the next batch does not wait for an image.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "engine/meta/node/hand_overs.h"
#include "engine/shard/hand_over.h"
#include "engine/shard/slow_replicas.h"

enum { POLL_MS = 10 };
enum { REST_NS = 20000 }; // for each partition, between two looks at all of them while the disk is slow

struct batch {
    struct node_hand_overs request;
    bool pending; // some partition's hand-over is
};

static void collect(void *batch, struct part *p)
{
    struct batch *b = batch;
    const struct log *l = replica_log(p);
    int32_t epoch;
    if (!hand_over_is_pending(p))
        return;
    b->pending = true;
    if (b->request.n < NODE_HAND_OVERS_MAX && hand_over_poll(p, &epoch))
        b->request.v[b->request.n++] = (struct node_hand_over){
            .replica = {*log_topic_id(l), log_partition(l)}, .partition_epoch = epoch};
}

static void ask(struct replicator *x, struct node_hand_overs *q)
{
    node_hand_over_wait(x->r, q);
    for (const struct node_hand_over *h = q->v; h < q->v + q->n; h++)
        if (h->refused)
            hand_over_cancel(x->shard, &h->replica.topic_id, h->replica.partition, h->partition_epoch);
    if (q->unsupported_in && !SL_CANARY(HAND_OVER_INSISTS))
        x->slow_leaders.from_controller_epoch = (int64_t)q->unsupported_in + 1;
}

static void hand_over_fiber(void *replicator)
{
    struct replicator *x = replicator;
    struct batch *b = must_calloc(1, sizeof(*b));
    do {
        if (b->request.n < NODE_HAND_OVERS_MAX) // partitions that drain together share a request
            fiber_sleep(POLL_MS * REPL_MS);
        b->request.n = 0;
        b->pending = false;
        if (!x->leaving)
            replica_each(x->shard, collect, b);
        if (!x->leaving) // an empty one only alerts the quorum
            ask(x, &b->request);
    } while (b->pending);
    free(b);
    x->slow_leaders.running = false;
    repl_fiber_ends(x);
}

static void consider(void *replicator, struct part *p)
{
    struct replicator *x = replicator;
    enum remedy remedy = leader_disk_remedy(p);
    const struct meta_topic *t = meta_find_topic_id(meta_image_get(x->r), log_topic_id(replica_log(p)));
    x->slow_leaders.look_at += REST_NS;
    if (t && remedy == REMEDY_HAND_OVER) // coordinators append until they are unloaded, and with acks=all
        hand_over_begin(p, !t->internal);
    if (remedy != REMEDY_NONE && !x->slow_leaders.running) {
        x->slow_leaders.running = true;
        repl_spawn(x, hand_over_fiber, x);
    }
}

void slow_leader_hand_over(struct replica_owner *o)
{
    struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    if (x->leaving || o->suspended || o->handing_over || reactor_now(x->r) < x->slow_leaders.look_at ||
        meta_image_get(x->r)->controller_epoch < x->slow_leaders.from_controller_epoch ||
        SL_CANARY(SLOW_DISK_LEADS))
        return;
    x->slow_leaders.look_at = reactor_now(x->r);
    replica_each(x->shard, consider, x);
}
