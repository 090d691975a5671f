// A group's coordinator reports its lag. For partitions of which it has no in-sync replica, it gets the start
// and end offsets from their leaders.
#include "net/cluster/cluster.h"
#include "net/monitoring/overview.h"

#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

enum { ASK_MS = 2000, LATEST = -1, EARLIEST = -2 };

struct question {
    struct peer_call call;
    struct kp_list_offsets_request request;
    struct kp_list_offsets_response response;
    struct overview *o;
    struct fiber_wait *wait;
    int64_t time; // LATEST or EARLIEST
};

static void answered(struct peer_call *c)
{
    struct question *q = SL_CONTAINER_OF(c, struct question, call);
    for (int32_t i = 0; !c->err && i < q->response.topics_n; i++) {
        const struct overview_topic *t = overview_topic(q->o, q->response.topics[i].name);
        for (int32_t k = 0; t && k < q->response.topics[i].partitions_n; k++) {
            const struct kp_list_offsets_response_list_offsets_partition_response *a =
                &q->response.topics[i].partitions[k];
            if (a->error_code || a->offset < 0 || (uint32_t)a->partition_index >= t->n)
                continue;
            struct overview_part *p = &q->o->parts[t->first + (uint32_t)a->partition_index];
            *(q->time == LATEST ? &p->high_watermark : &p->log_start) = a->offset;
            p->end_known |= q->time == LATEST;
        }
    }
    fiber_wait_done(q->wait);
}

// Adds the wanted partitions that the broker leads; *room moves on.
static void fill(struct question *q, const bool *wanted,
                 struct kp_list_offsets_request_list_offsets_partition **room)
{
    for (const struct overview_topic *t = q->o->topics; t < q->o->topics + q->o->topics_n; t++) {
        struct kp_list_offsets_request_list_offsets_topic of = {.name = kp_str_of(t->name),
                                                                .partitions = *room};
        for (uint32_t i = 0; i < t->n; i++)
            if (wanted[t->first + i] && q->o->parts[t->first + i].leader == q->call.node)
                of.partitions[of.partitions_n++] = (struct kp_list_offsets_request_list_offsets_partition){
                    .partition_index = (int32_t)i, .current_leader_epoch = -1, .timestamp = q->time};
        *room += of.partitions_n;
        if (of.partitions_n)
            q->request.topics[q->request.topics_n++] = of;
    }
}

int overview_ends_elsewhere(struct net *n, struct overview *o)
{
    struct fiber_wait wait = {0};
    bool *wanted = arena_zalloc(&o->arena, o->parts_n);
    struct question *all = arena_array(&o->arena, (size_t)2 * o->nodes_n, sizeof(*all));
    struct kp_list_offsets_request_list_offsets_topic *topics =
        arena_array(&o->arena, (size_t)2 * o->parts_n, sizeof(*topics));
    struct kp_list_offsets_request_list_offsets_partition *parts =
        arena_array(&o->arena, (size_t)2 * o->parts_n, sizeof(*parts));
    if (!wanted || !all || !topics || !parts)
        return -ENOMEM;
    for (uint32_t i = 0; i < o->groups_n; i++) {
        const struct overview_group *g = &o->groups[i];
        for (uint32_t k = 0; k < g->n; k++) {
            const struct overview_part *p = &o->parts[g->offsets[k].part];
            wanted[g->offsets[k].part] = !p->here || !p->in_sync;
        }
        overview_breathe(n);
    }
    for (uint32_t i = 0; i < 2 * o->nodes_n && !n->stopping; i++) {
        struct question *q = &all[i];
        *q = (struct question){.request = {.replica_id = -1, .topics = topics, .timeout_ms = ASK_MS},
                               .o = o,
                               .wait = &wait,
                               .time = i % 2 ? LATEST : EARLIEST};
        q->call = (struct peer_call){.node = o->nodes[i / 2].id,
                                     .api = KEY_LIST_OFFSETS,
                                     .req = &q->request,
                                     .resp = &q->response,
                                     .arena = &o->arena,
                                     .timeout_ms = ASK_MS,
                                     .done = answered};
        fill(q, wanted, &parts);
        topics += q->request.topics_n;
        if (!q->request.topics_n)
            continue;
        fiber_wait_add(&wait, 1);
        peers_send(net_peers(n), &q->call);
    }
    fiber_wait(&wait);
    return 0;
}
