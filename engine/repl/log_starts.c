// Lets followers on a full disk learn their leaders' log start offsets. Such a follower does not fetch, and a fetch is how it would learn
// of DeleteRecords, which may be what frees that disk.
//
// So while a log directory is full, a fiber sends ListOffsets for the earliest offset to each leader in turn, with a pause of a second
// between rounds. That also makes the leaders apply their retention at once. The results go to the shard, which deletes what it can. A
// failed request, a partition's error, and a result for an outdated leader epoch are ignored; the next round asks again.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

#include <stdlib.h>
#include <string.h>

typedef struct kp_list_offsets_request_list_offsets_topic out_topic;
typedef struct kp_list_offsets_request_list_offsets_partition out_part;

enum { EVERY_MS = 1000, ASK_MS = 2000 };

// One partition of a request.
struct start {
    struct kp_str topic;
    struct sl_uuid topic_id;
    int32_t partition, leader_epoch;
};
// The partitions to ask one leader about, sorted by by_name.
struct starts {
    const struct meta_image *img; // valid only while they are collected, before the fiber suspends
    int32_t leader;               // its broker id
    struct arena arena;           // memory of the request and its response
    struct start *v;              // NULL during the first pass, which only counts
    size_t n;
};

static int by_name(const void *a, const void *b)
{
    const struct start *x = a, *y = b;
    if (x->topic.n != y->topic.n)
        return x->topic.n < y->topic.n ? -1 : 1;
    int order = memcmp(x->topic.p, y->topic.p, (size_t)x->topic.n);
    return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

// Counts or collects a partition, if s->leader leads it and its disk here is full or stalled.
static void add(void *arg, struct part *p)
{
    struct starts *s = arg;
    const struct log *l = replica_log(p);
    const struct meta_topic *t = meta_find_topic_id(s->img, log_topic_id(l));
    int32_t index = log_partition(l);
    if (replica_disk_is_healthy(p) || !t || (uint32_t)index >= t->partitions_n ||
        t->partitions[index].leader != s->leader)
        return;
    if (s->v) {
        const char *name = memcpy(must_array(&s->arena, t->name_len + 1u, 1), t->name, t->name_len);
        s->v[s->n] = (struct start){kp_str_of(name), t->id, index, t->partitions[index].leader_epoch};
    }
    s->n++;
}

// Collects the partitions and builds the request. Returns false if there are none.
static bool collect(struct replicator *x, struct starts *s, struct kp_list_offsets_request *m)
{
    replica_each(x->shard, add, s);
    if (!s->n)
        return false;
    out_part *parts = must_array(&s->arena, s->n, sizeof(*parts));
    m->topics = must_array(&s->arena, s->n, sizeof(out_topic));
    s->v = must_array(&s->arena, s->n, sizeof(*s->v));
    s->n = 0;
    replica_each(x->shard, add, s);
    sl_sort(s->v, s->n, sizeof(*s->v), by_name);
    for (size_t i = 0; i < s->n; i++) {
        parts[i] = (out_part){.partition_index = s->v[i].partition,
                              .current_leader_epoch = s->v[i].leader_epoch,
                              .timestamp = OFFSET_EARLIEST};
        if (!i || !kp_str_eq(s->v[i].topic, s->v[i - 1].topic))
            m->topics[m->topics_n++] = (out_topic){.name = s->v[i].topic, .partitions = &parts[i]};
        m->topics[m->topics_n - 1].partitions_n++;
    }
    return true;
}

// Passes a leader's log start to the shard, with what the metadata says about this replica, unless the leader epoch has changed.
static void learn(struct replicator *x, const struct start *asked, int64_t offset, int32_t epoch)
{
    const struct meta_image *img = meta_image_get(x->r);
    const struct meta_topic *t = meta_find_topic_id(img, &asked->topic_id);
    if (!t || (uint32_t)asked->partition >= t->partitions_n || offset < 0)
        return;
    const struct meta_partition *p = &t->partitions[asked->partition];
    if (p->leader_epoch != asked->leader_epoch)
        return;
    uint32_t least = SL_MIN((uint32_t)t->config->min_insync_replicas, (uint32_t)p->replicas_n);
    struct leader_start start = {.leader_epoch = asked->leader_epoch, .offset = offset, .epoch = epoch};
    start.electable =
        meta_ids_have(p->isr, p->isr_n, img->node_id) || meta_ids_have(p->elr, p->elr_n, img->node_id);
    start.spare = !start.electable && p->isr_n < least && (uint32_t)p->isr_n + p->elr_n >= least;
    replica_learn_start(x->shard, &asked->topic_id, asked->partition, &start);
}

static void take(struct replicator *x, const struct starts *s, const struct kp_list_offsets_response *m)
{
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++) {
            const struct kp_list_offsets_response_list_offsets_partition_response *in =
                &m->topics[t].partitions[i];
            const struct start key = {.topic = m->topics[t].name, .partition = in->partition_index};
            const struct start *asked = bsearch(&key, s->v, s->n, sizeof(key), by_name);
            if (asked && !in->error_code)
                learn(x, asked, in->offset, in->leader_epoch);
        }
}

static void ask(struct replicator *x, const struct meta_broker *leader)
{
    struct starts s = {.img = meta_image_get(x->r), .leader = leader->id};
    const struct meta_endpoint *at = meta_find_endpoint(leader, cfg_inter_broker(x->cfg)->name);
    struct kp_list_offsets_request request = {.replica_id = s.img->node_id};
    arena_init(&s.arena, REPL_ARENA_MAX);
    if (at && leader->id != s.img->node_id && collect(x, &s, &request)) {
        struct kp_list_offsets_response m;
        struct peer peer;
        peer_init(&peer, x->r, x->cfg, PEER_BROKER, "replica");
        if (!peer_open(&peer, leader->id, at->host, at->port, ASK_MS) &&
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
