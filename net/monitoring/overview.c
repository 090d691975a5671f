// See overview.h.
#include "net/monitoring/overview.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/coord/runtime/coord.h"
#include "engine/io/fiber.h"
#include "engine/io/space.h"

enum {
    LATE_MARGIN_MS = 5 * 60 * 1000, // Kafka's
    DESCRIBED_MAX = 256,            // partitions in one request to a shard
    SLICE_NS = 250 * 1000,
    OFFSETS_A_PARTITION = 100, // for each of sluice.metrics.partitions.max
};

// It has a slice of its own, or on a busy reactor it would take one step in each turn.
void overview_breathe(struct net *n)
{
    static _Thread_local uint64_t resumed;
    if (!reactor_turn_spent(n->r) || io_now_ns(reactor_io(n->r)) - resumed < SLICE_NS)
        return;
    fiber_yield();
    resumed = io_now_ns(reactor_io(n->r));
}

// ---- questions to other reactors --------------------------------------------------------------------------------------
static void asked_done(struct call *c)
{
    fiber_wait_done(SL_CONTAINER_OF(c, struct overview_call, call)->wait);
}

void overview_ask(struct net *n, struct overview_call *a, struct fiber_wait *wait, uint32_t to, uint16_t op,
                  void *what)
{
    *a = (struct overview_call){.wait = wait};
    fiber_wait_add(wait, 1);
    call_begin(&a->call, n, to, op, what, asked_done);
}

// ---- the metadata: one turn, since no image outlives it -----------------------------------------------------------------
static void take_parts(struct overview *o, const struct meta_topic *t, uint32_t topic)
{
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        const struct meta_partition *p = &t->partitions[i];
        o->parts[o->parts_n++] = (struct overview_part){
            .topic = topic,
            .index = (int32_t)i,
            .leader = p->leader,
            .replicas = p->replicas_n,
            .adding = p->adding_n,
            .reassigning = p->adding_n || p->removing_n,
            .in_sync = meta_ids_have(p->isr, p->isr_n, o->node_id),
            .isr = p->isr_n,
            .min_isr = (uint32_t)SL_MIN(t->config->min_insync_replicas, (int64_t)p->replicas_n),
            .preferred = p->replicas_n && p->replicas[0] == p->leader,
        };
    }
}

static int take_topics(struct overview *o, const struct meta_image *img)
{
    size_t parts = 0;
    for (uint32_t i = 0; i < img->topics_n; i++)
        parts += img->topics[i]->partitions_n;
    o->topics = arena_array(&o->arena, img->topics_n + 1, sizeof(*o->topics));
    o->parts = arena_array(&o->arena, parts + 1, sizeof(*o->parts));
    if (!o->topics || !o->parts)
        return -ENOMEM;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        struct overview_topic *out = &o->topics[o->topics_n++];
        *out = (struct overview_topic){.name = arena_strndup(&o->arena, t->name, t->name_len),
                                       .id = t->id,
                                       .internal = t->internal,
                                       .first = o->parts_n,
                                       .n = t->partitions_n};
        if (!out->name)
            return -ENOMEM;
        take_parts(o, t, i);
    }
    return 0;
}

static int take_dirs(struct overview *o, const struct meta_image *img)
{
    o->dirs = arena_array(&o->arena, img->dirs_n + 1, sizeof(*o->dirs));
    if (!o->dirs)
        return -ENOMEM;
    for (uint32_t i = 0; i < img->dirs_n; i++) {
        const struct meta_dir *d = &img->dirs[i];
        struct overview_dir *out = &o->dirs[o->dirs_n];
        o->offline_dirs += !d->online;
        if (!d->online || io_space(d->path, &out->size, &out->free))
            continue;
        out->path = arena_strndup(&o->arena, d->path, strlen(d->path));
        if (!out->path)
            return -ENOMEM;
        o->dirs_n++;
    }
    return 0;
}

static int take_image(struct overview *o, const struct meta_image *img)
{
    o->node_id = img->node_id;
    o->controller_id = img->controller_id;
    o->nodes = arena_array(&o->arena, img->brokers_n + 1, sizeof(*o->nodes));
    if (!o->nodes)
        return -ENOMEM;
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        const struct meta_broker *b = &img->brokers[i];
        o->fenced_brokers += b->fenced;
        if (b->fenced)
            continue;
        struct overview_node *out = &o->nodes[o->nodes_n++];
        out->id = b->id;
        if (b->endpoints_n)
            snprintf(out->address, sizeof(out->address), "%.255s:%u", b->endpoints[0].host,
                     b->endpoints[0].port);
    }
    int rc = take_dirs(o, img);
    return rc ? rc : take_topics(o, img);
}

// ---- this node --------------------------------------------------------------------------------------------------------
static double mean_idle(const struct net *n, const uint32_t *reactors, uint32_t count, enum metric_id percent)
{
    uint64_t busy = 0;
    for (uint32_t i = 0; i < count; i++)
        busy += reactors[i] < n->cfg.metrics_n ? metric_get(&n->cfg.metrics[reactors[i]], percent) : 0;
    return count ? (100.0 * count - (double)busy) / (100.0 * count) : 1;
}

static int take_process(const struct net *n, struct overview *o)
{
    const struct placement *p = n->cfg.placement;
    size_t count;
    const struct cfg_listener *all = cfg_listeners(n->cfg.cfg, &count);
    o->usage = process_usage_now();
    o->network_idle = mean_idle(n, p->net_reactor, p->nets, METRIC_BUSIEST_NETWORK);
    o->storage_idle = mean_idle(n, p->shard_reactor, p->shards, METRIC_BUSIEST_STORAGE);
    o->listeners = arena_array(&o->arena, count + 1, sizeof(*o->listeners));
    if (!o->listeners)
        return -ENOMEM;
    for (const struct cfg_listener *l = all; l < all + count; l++) {
        const char *name = arena_strndup(&o->arena, l->name, strlen(l->name));
        if (!name)
            return -ENOMEM;
        o->listeners[o->listeners_n++] = (struct overview_listener){name, net_limits_count(n->cfg.limits, l)};
    }
    return 0;
}

static void gather_quorum(struct net *n, struct overview *o)
{
    struct overview_call asked;
    struct fiber_wait wait = {0};
    overview_ask(n, &asked, &wait, net_controller_reactor(n), RAFT_STATS, &o->quorum);
    fiber_wait(&wait);
    o->controller_id = o->quorum.leader_id; // the image stands still while the metadata log's disk does
}

// ---- groups -----------------------------------------------------------------------------------------------------------
static int by_name(const void *key, const void *topic)
{
    const struct kp_str *s = key;
    const char *name = ((const struct overview_topic *)topic)->name;
    int c = strncmp(s->p, name, (size_t)s->n);
    return c ? c : -(name[s->n] != 0);
}

const struct overview_topic *overview_topic(const struct overview *o, struct kp_str name)
{
    return bsearch(&name, o->topics, o->topics_n, sizeof(*o->topics), by_name);
}

// Lists a partition for the last group, unless that has it already.
static void take_offset(struct overview *o, const struct overview_topic *t, int32_t partition, int64_t offset)
{
    if (!t || t->internal || partition < 0 || (uint32_t)partition >= t->n)
        return;
    uint32_t part = t->first + (uint32_t)partition;
    struct overview_group *g = &o->groups[o->groups_n - 1];
    if (o->parts[part].last_group != o->groups_n)
        g->offsets[g->n++] = (struct overview_offset){.part = part, .offset = offset, .since_ms = -1};
    o->parts[part].last_group = o->groups_n;
}

static int by_part(const void *x, const void *y)
{
    const struct overview_offset *a = x, *b = y;
    return (a->part > b->part) - (a->part < b->part);
}

static size_t most_offsets(const struct overview *o, const struct coord_group *g)
{
    size_t n = g->offsets_n;
    for (const struct coord_assigned *a = g->assigned; a; a = a->next)
        n += a->n;
    return SL_MIN(n, (size_t)o->parts_n);
}

static int take_group(struct overview *o, const struct coord_group *g)
{
    const struct overview_topic *last = NULL;
    if (!VEC_ROOM(o->groups, o->groups_n, o->groups_cap))
        return -ENOMEM;
    struct overview_group *out = &o->groups[o->groups_n++];
    *out =
        (struct overview_group){.id = arena_strndup(&o->arena, g->id.p, (size_t)g->id.n),
                                .members = g->members,
                                .offsets = arena_array(&o->arena, most_offsets(o, g), sizeof(*out->offsets))};
    if (!out->id || !out->offsets)
        return -ENOMEM;
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        if (!i || g->offsets[i].topic.p != g->offsets[i - 1].topic.p)
            last = overview_topic(o, g->offsets[i].topic);
        take_offset(o, last, g->offsets[i].partition, g->offsets[i].offset);
    }
    for (const struct coord_assigned *a = g->assigned; a; a = a->next) {
        // The name is a client's, and the search would end at a zero byte.
        const struct overview_topic *t =
            a->topic.n > 0 && !memchr(a->topic.p, 0, (size_t)a->topic.n) ? overview_topic(o, a->topic) : NULL;
        for (uint32_t i = 0; i < a->n; i++)
            take_offset(o, t, a->partitions[i], -1);
    }
    o->offsets_n += out->n;
    if (g->assigned)
        sl_sort(out->offsets, out->n, sizeof(*out->offsets), by_part);
    return 0;
}

// The groups of one partition of their topic, a few at a time.
static int take_groups(struct net *n, struct overview *o, const struct sl_uuid *topic_id, int32_t partition)
{
    uint32_t to = net_shard_reactor(n, net_shard_of(n, topic_id, partition));
    bool more = false;
    int rc = 0;
    do {
        struct overview_call asked;
        struct fiber_wait wait = {0};
        struct coord_req q = {.api = COORD_OVERVIEW,
                              .topic_id = *topic_id,
                              .partition = partition,
                              .group = KP_STR_LIT(""),
                              .in = more ? &more : NULL,
                              .fresh_pid = -1};
        arena_init(&q.arena, 0);
        overview_ask(n, &asked, &wait, to, COORD_REQUEST, &q);
        fiber_wait(&wait);
        const struct coord_groups *g = q.error ? NULL : q.out;
        for (uint32_t i = 0; g && i < g->n && !rc; i++)
            rc = take_group(o, &g->v[i]);
        more = g && g->more;
        arena_free(&q.arena);
    } while (more && !rc);
    return rc;
}

static int gather_groups(struct net *n, struct overview *o)
{
    const struct overview_topic *t = overview_topic(o, KP_STR_LIT(COORD_GROUP_TOPIC));
    int rc = 0;
    for (uint32_t i = 0; t && i < t->n && !rc; i++)
        rc = take_groups(n, o, &t->id, (int32_t)i);
    return rc;
}

// ---- partitions -------------------------------------------------------------------------------------------------------
struct shard_ask {
    struct overview_call asked;
    struct shard_describe q;
    struct shard_describe_part parts[DESCRIBED_MAX];
    uint32_t at[DESCRIBED_MAX]; // which partition of all
};

static void use_add(struct shard_use *sum, const struct shard_use *u)
{
    sum->appends += u->appends;
    sum->appends_failed += u->appends_failed;
    sum->bytes_rejected += u->bytes_rejected;
    sum->bytes_in += u->bytes_in;
    sum->records_in += u->records_in;
    sum->fetches += u->fetches;
    sum->fetches_failed += u->fetches_failed;
    sum->bytes_out += u->bytes_out;
}

static void take_described(struct overview *o, const struct shard_ask *a)
{
    for (uint32_t i = 0; i < a->q.n; i++) {
        const struct shard_describe_part *d = &a->q.parts[i];
        struct overview_part *p = &o->parts[a->at[i]];
        if (d->error)
            continue;
        p->here = p->end_known = true;
        p->log_start = d->ends.log_start;
        p->high_watermark = d->ends.high_watermark;
        p->size = d->size;
        p->durable_end = d->ends.durable_end;
        p->last_stable = d->ends.last_stable;
        p->late = d->oldest_txn_ms > 0 && d->oldest_txn_ms < o->late_before_ms;
        p->at_risk = d->at_risk;
        p->use = d->use;
        o->max_lag = SL_MAX(o->max_lag, d->lag);
        use_add(&o->topics[p->topic].use, &d->use);
    }
}

// Asks the shards about the partitions from *next on, until one of them has enough to do for a turn.
static void describe_some(struct net *n, struct overview *o, struct shard_ask *asks, uint32_t *next)
{
    struct fiber_wait wait = {0};
    for (bool full = false; !full && *next < o->parts_n; ++*next) {
        const struct overview_part *p = &o->parts[*next];
        const struct sl_uuid *id = &o->topics[p->topic].id;
        struct shard_ask *a = &asks[net_shard_of(n, id, p->index)];
        a->at[a->q.n] = *next;
        a->parts[a->q.n++] = (struct shard_describe_part){.topic_id = *id, .partition = p->index};
        full = a->q.n == DESCRIBED_MAX;
    }
    for (uint32_t s = 0; s < net_shards(n); s++) {
        asks[s].q.parts = asks[s].parts;
        if (asks[s].q.n)
            overview_ask(n, &asks[s].asked, &wait, net_shard_reactor(n, s), SHARD_DESCRIBE, &asks[s].q);
    }
    fiber_wait(&wait);
    for (uint32_t s = 0; s < net_shards(n); s++) {
        take_described(o, &asks[s]);
        asks[s].q.n = 0;
    }
}

static int gather_parts(struct net *n, struct overview *o)
{
    struct shard_ask *asks = calloc(net_shards(n), sizeof(*asks));
    if (!asks)
        return -ENOMEM;
    for (uint32_t next = 0; next < o->parts_n;)
        describe_some(n, o, asks, &next);
    free(asks);
    return 0;
}

int overview_gather(struct net *n, struct overview_times *known, struct overview_counters *counters,
                    struct overview *o)
{
    const struct meta_image *img = net_image(n);
    *o = (struct overview){.now_ms = reactor_wall_ms(n->r), .is_broker = cfg_is_broker(n->cfg.cfg)};
    o->late_before_ms = o->now_ms - cfg_int(n->cfg.cfg, CFG_TRANSACTION_MAX_TIMEOUT_MS) - LATE_MARGIN_MS;
    arena_init(&o->arena, 0);
    int rc = img ? take_image(o, img) : -EAGAIN;
    rc = rc ? rc : take_process(n, o);
    if (!rc && cfg_clustered(n->cfg.cfg))
        gather_quorum(n, o);
    if (!o->is_broker) // it has no shards or coordinators to ask
        return rc;
    slow_brokers_read(n->cfg.health, &o->slow);
    rc = rc ? rc : gather_groups(n, o);
    o->offsets_summed =
        o->offsets_n > cfg_int(n->cfg.cfg, CFG_SLUICE_METRICS_PARTITIONS_MAX) * OFFSETS_A_PARTITION;
    rc = rc ? rc : gather_parts(n, o);
    rc = rc ? rc : overview_carry_counters(counters, o);
    if (!rc && o->quorum.state)
        rc = overview_ends_elsewhere(n, o);
    return rc ? rc : overview_gather_lag(n, known, o);
}

void overview_free(struct overview *o)
{
    free(o->groups);
    arena_free(&o->arena);
}
