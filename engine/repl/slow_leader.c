// The leaders of this reactor hand over when their own disk is the slow one; see docs/internals/slow-nodes.md.
//
// Each partition remembers when it was last in a request, so the next batch does not wait for an image.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "engine/shard/hand_over.h"
#include "engine/shard/slow_replicas.h"

enum { POLL_MS = 10 };
enum { REST_NS = 20000 }; // for each partition, between two looks at all of them while the disk is slow

struct batch {
    struct node_hand_overs request;
    struct replicator *x;
    uint64_t partitions;
    bool alerts, pending; // some partition's hand-over is
};

static void collect(void *batch, struct part *p)
{
    struct batch *b = batch;
    const struct log *l = replica_log(p);
    const struct meta_image *img = meta_image_get(b->x->r);
    const struct meta_topic *t = meta_find_topic_id(img, log_topic_id(l));
    bool stays =
        !t || b->x->owner.suspended || b->x->owner.handing_over || img->controller_epoch < b->x->resigns_from;
    enum remedy remedy = stays ? REMEDY_NONE : leader_disk_remedy(p);
    int32_t epoch;
    b->partitions++;
    b->alerts |= remedy != REMEDY_NONE;
    if (t && remedy == REMEDY_HAND_OVER) // coordinators append until they are unloaded, and with acks=all
        hand_over_begin(p, !t->internal);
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
        x->resigns_from = (int64_t)q->unsupported_in + 1;
}

static void hand_over_fiber(void *replicator)
{
    struct replicator *x = replicator;
    struct batch *b = must_calloc(1, sizeof(*b));
    for (b->pending = true; b->pending && !x->leaving;) {
        *b = (struct batch){.x = x};
        replica_each(x->shard, collect, b);
        if (b->request.n || b->alerts) // an empty one only alerts the quorum
            ask(x, &b->request);
        if (b->request.n < NODE_HAND_OVERS_MAX) // partitions that drain together share a request
            fiber_sleep(b->pending ? POLL_MS * REPL_MS : b->partitions * REST_NS);
    }
    free(b);
    x->resigning = false;
    repl_fiber_ends(x);
}

void slow_leader_hand_over(struct replica_owner *o)
{
    struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    if (x->leaving || x->resigning || SL_CANARY(SLOW_DISK_LEADS))
        return;
    x->resigning = true;
    repl_spawn(x, hand_over_fiber, x);
}
