// A follower on a full disk does not fetch, and a fetch is how it would learn of DeleteRecords, which may be what frees that disk.
// So it asks its leaders for their log start offsets instead.
#include "engine/repl/repl_private.h"

#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

typedef struct kp_list_offsets_request_list_offsets_topic out_topic;
typedef struct kp_list_offsets_request_list_offsets_partition out_part;

enum { EVERY_MS = 2000, ASK_MS = 2000, OFFSET_EARLIEST = -2 };

// The request to one leader. Each partition is a topic of its own there, and the response has their order.
struct starts {
    const struct meta_image *img; // while it is built
    int32_t leader;
    struct arena arena;
    out_topic *topics; // NULL: they are counted
    struct start {
        struct sl_uuid topic_id;
        out_part part;
    } * v;
    int32_t n;
};

static void add(void *arg, struct part *p)
{
    struct starts *s = arg;
    const struct log *l = replica_log(p);
    const struct meta_topic *t = meta_find_topic_id(s->img, log_topic_id(l));
    int32_t index = log_partition(l);
    if (replica_disk_is_healthy(p) || !t || (uint32_t)index >= t->partitions_n ||
        t->partitions[index].leader != s->leader)
        return;
    if (s->topics) {
        const char *name = arena_strndup(&s->arena, t->name, t->name_len);
        if (!name)
            return;
        s->v[s->n] = (struct start){t->id,
                                    {.partition_index = index,
                                     .current_leader_epoch = t->partitions[index].leader_epoch,
                                     .timestamp = OFFSET_EARLIEST}};
        s->topics[s->n] =
            (out_topic){.name = kp_str_of(name), .partitions = &s->v[s->n].part, .partitions_n = 1};
    }
    s->n++;
}

static bool collect(struct replicator *x, struct starts *s)
{
    replica_each(x->shard, add, s);
    size_t most = (size_t)s->n;
    s->n = 0;
    s->v = most ? arena_alloc(&s->arena, most * sizeof(*s->v)) : NULL;
    s->topics = s->v ? arena_alloc(&s->arena, most * sizeof(*s->topics)) : NULL;
    if (s->topics)
        replica_each(x->shard, add, s);
    return s->n > 0;
}

static void take(struct replicator *x, const struct starts *s, const struct kp_list_offsets_response *m)
{
    for (int32_t i = 0; i < SL_MIN(s->n, m->topics_n); i++) {
        const out_part *asked = &s->v[i].part;
        const struct kp_list_offsets_response_list_offsets_partition_response *in = m->topics[i].partitions;
        if (m->topics[i].partitions_n == 1 && kp_str_eq(m->topics[i].name, s->topics[i].name) &&
            in->partition_index == asked->partition_index && !in->error_code)
            replica_learn_start(x->shard, &s->v[i].topic_id, asked->partition_index,
                                asked->current_leader_epoch, in->offset);
    }
}

static void ask(struct replicator *x, const struct meta_broker *leader)
{
    struct starts s = {.img = meta_image_get(x->r), .leader = leader->id};
    const struct meta_endpoint *at = meta_find_endpoint(leader, cfg_inter_broker(x->cfg)->name);
    arena_init(&s.arena, REPL_ARENA_MAX);
    if (at && leader->id != s.img->node_id && collect(x, &s)) {
        struct kp_list_offsets_request request = {
            .replica_id = s.img->node_id, .topics = s.topics, .topics_n = s.n};
        struct kp_list_offsets_response m;
        struct peer peer;
        peer_init(&peer, x->r, x->cfg, PEER_BROKER, "replica");
        if (!peer_open(&peer, at->host, at->port, ASK_MS) &&
            !peer_ask(&peer, KEY_LIST_OFFSETS, &request, &m, &s.arena, ASK_MS))
            take(x, &s, &m);
        peer_end(&peer);
    }
    arena_free(&s.arena);
}

static void starts_fiber(void *arg)
{
    struct replicator *x = arg;
    for (uint32_t i = 0; !x->leaving && i < meta_image_get(x->r)->brokers_n; i++)
        ask(x, &meta_image_get(x->r)->brokers[i]);
    x->asking_starts = false;
    log_starts_watch(x);
    repl_fiber_ends(x);
}

void log_starts_due(struct timer *t)
{
    struct replicator *x = SL_CONTAINER_OF(t, struct replicator, starts);
    x->asking_starts = true;
    repl_spawn(x, starts_fiber, x);
}

void log_starts_watch(struct replicator *x)
{
    if (!x->leaving && !x->asking_starts && !x->starts.armed && health_count_dirs(x->all->health, DIR_FULL) &&
        !SL_CANARY(FULL_FOLLOWER_KEEPS_ALL))
        timer_set(x->r, &x->starts, reactor_now(x->r) + EVERY_MS * REPL_MS);
}
