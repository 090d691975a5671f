// What has to be true within a cluster's nodes between any two turns; see cluster.h.
//
// - One life of one node leads in an epoch.
// - No follower has more of an epoch than its leader.
// - Whatever lay below a high watermark, anywhere, is on the disk of every replica that could be elected. With write caching it is in
//   their memory at least, unless all of them have crashed and one has lost its page cache (caching.c).
#include "tests/sim/cluster/cluster.h"

#include <inttypes.h>
#include <stdlib.h>

#include "engine/base/hash.h"
#include "engine/shard/replication/replica.h"

struct look {
    struct cluster *c;
    struct machine *m;            // being looked at
    const struct meta_image *img; // of the reactor that is
    uint32_t n;
    struct seen {
        struct history *h;
        const struct machine *m;
        struct part *p;
        bool chosen; // the node has taken this copy for its replica
        struct log_ends ends;
    } v[CLUSTER_NODES * CLUSTER_DIRS * CLUSTER_TOPICS * CLUSTER_PARTS];
};

// Most rounds change nothing that is checked: a digest of each reactor's replicas tells.
struct inside {
    struct {
        uint64_t turns, digest;
    } of[CLUSTER_NODES][CLUSTER_REACTORS];
};

static bool runs(const struct machine *m)
{
    return (m->state == MACHINE_UP || m->state == MACHINE_STOPS) && *broker_booted(m->b);
}

static uint32_t set_of(const int32_t *ids, uint32_t n)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < n; i++)
        set |= 1u << ids[i];
    return set;
}

static void see_partition(struct history *h, const struct meta_topic *t)
{
    const struct meta_partition *p = &t->partitions[h->partition];
    uint32_t replicas = set_of(p->replicas, p->replicas_n), isr = set_of(p->isr, p->isr_n),
             elr = set_of(p->elr, p->elr_n);
    if (h->leader_epoch != p->leader_epoch || h->replicas != replicas || h->isr != isr || h->elr != elr)
        run_say(h->c->r,
                "  %s-%d: leader %d in epoch %d, replicas %#x, in sync %#x, eligible %#x; committed %" PRId64,
                h->topic, h->partition, p->leader, p->leader_epoch, replicas, isr, elr, h->committed);
    if (p->leader_epoch < h->leader_epoch || p->leader_epoch >= CLUSTER_EPOCHS || ((isr | elr) & ~replicas))
        HISTORY_FAIL(h, "the metadata has epoch %d after %d, replicas %#x of which %#x can be elected",
                     p->leader_epoch, h->leader_epoch, replicas, isr | elr);
    h->c->r->sum->elections += p->leader != h->leader && p->leader >= 0;
    h->c->r->sum->moves += (h->replicas & ~replicas) != 0;
    h->leader = p->leader;
    h->leader_epoch = p->leader_epoch;
    h->replicas = replicas;
    h->isr = isr;
    h->elr = elr;
    h->single_copy = p->isr_n + p->elr_n < 2 && (h->single_copy || t->config->min_insync_replicas < 2);
}

static uint32_t offline_set(const struct meta_image *img, const struct meta_partition *p)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < p->replicas_n; i++) {
        const struct meta_broker *b = meta_find_broker(img, p->replicas[i]);
        set |= b && meta_dir_online(b, &p->directories[i]) ? 0 : 1u << p->replicas[i];
    }
    return set;
}

static void see_image(struct cluster *c, const struct meta_image *img)
{
    if (!img || img->offset <= c->metadata_offset)
        return;
    c->metadata_offset = img->offset;
    c->controller = img->controller_id;
    cluster_each_part(h, c)
    {
        const struct meta_topic *t = meta_find_topic(img, h->topic, strlen(h->topic));
        uint32_t offline = t ? offline_set(img, &t->partitions[h->partition]) : 0;
        if (offline != h->offline)
            run_say(c->r, "  %s-%d: offline %#x", h->topic, h->partition, offline);
        h->offline = offline;
        if (t)
            caching_see_topic(h, t);
        if (t)
            see_partition(h, t);
        else if (h->replicas)
            HISTORY_FAIL(h, "the metadata of offset %" PRId64 " has lost it", img->offset);
    }
}

static void see_replica(void *arg, struct part *p)
{
    struct look *k = arg;
    const struct log *l = replica_log(p);
    const char *topic = log_topic(l);
    if (topic[0] != 't')
        return;
    struct seen *s = &k->v[k->n++];
    s->h = &k->c->parts[(topic[1] - '0') * CLUSTER_PARTS + log_partition(l)];
    s->m = k->m;
    s->p = p;
    s->chosen =
        k->img && k->img->broker_epoch >= 0 && !meta_is_withheld(k->img, log_topic_id(l), log_partition(l));
    log_get_ends(l, &s->ends);
}

static void see_registration(struct cluster *c, struct machine *m, const struct meta_image *img)
{
    if (!img || img->broker_epoch < 0)
        return;
    if (m->broker_epoch && m->broker_epoch != img->broker_epoch)
        run_fail(c->r, "node %d registers anew, though its disk did not go back", m->id);
    m->broker_epoch = img->broker_epoch;
    m->admitted = true;
}

static void look(struct cluster *c, struct look *k)
{
    k->c = c;
    k->n = 0;
    cluster_each_node(m, c)
    {
        k->m = m;
        for (uint32_t i = 0; runs(m) && i < m->reactors; i++) {
            struct reactor *r = reactor_group_get(broker_group(m->b), i);
            k->img = meta_image_get(r);
            see_image(c, meta_image_get(r));
            see_registration(c, m, meta_image_get(r));
            if (shard_on(r) && !c->standalone)
                replica_each(shard_on(r), see_replica, k);
        }
    }
}

static int32_t epoch_below(const struct seen *s, int64_t offset)
{
    return offset > s->ends.log_start ? epoch_cache_for_offset(log_epochs(replica_log(s->p)), offset - 1)
                                      : -1;
}

static void note(const struct seen *s)
{
    struct history *h = s->h;
    int32_t epoch = s->ends.leader_epoch;
    if (replica_leads(s->p) && !h->led_by[epoch])
        caching_leader_begins(h, log_epochs(replica_log(s->p)), &s->ends);
    if (s->ends.high_watermark > h->committed &&
        !caching_is_lost(h, epoch_below(s, s->ends.high_watermark), s->ends.high_watermark - 1)) {
        h->committed = s->ends.high_watermark;
        h->committed_epoch = epoch_below(s, h->committed);
    }
    if (!replica_leads(s->p))
        return;
    if (h->led_by[epoch] && h->led_by[epoch] != s->m->life)
        HISTORY_FAIL(h, "node %d leads in epoch %d, as another life did", s->m->id, epoch);
    h->led_by[epoch] = s->m->life;
}

// A node that finds two copies keeps one before it serves. That one is checked then.
static bool is_one_of_two(const struct look *k, const struct seen *s)
{
    for (const struct seen *o = k->v; o < k->v + k->n; o++)
        if (o != s && o->h == s->h && o->m == s->m)
            return !broker_serving(s->m->b) || !s->chosen;
    return false;
}

static void check(const struct look *k, const struct seen *s)
{
    struct history *h = s->h;
    uint32_t bit = 1u << s->m->id;
    for (const struct seen *o = k->v; o < k->v + k->n; o++)
        if (o->h == h && o != s && o->ends.appended_end < s->ends.appended_end && replica_leads(o->p) &&
            epoch_below(s, s->ends.appended_end) == o->ends.leader_epoch)
            HISTORY_FAIL(h, "node %d has more than its leader, node %d", s->m->id, o->m->id);
    if (h->unclean || (s->m->wiped && !replica_leads(s->p)) || !((h->isr | h->elr) & 1u << s->m->id))
        return;
    // After a mistake, or a crash with write caching, the disks may hold less. Only a copy that could be elected has to be complete.
    if ((h->c->errs || h->cache.possible) && !replica_leads(s->p) &&
        (!s->chosen || h->offline & 1u << s->m->id))
        return;
    int32_t epoch = epoch_below(s, h->committed);
    int64_t end = h->cache.possible ? s->ends.appended_end : s->ends.durable_end;
    if (end >= h->committed && (epoch == h->committed_epoch || epoch < 0 || h->committed_epoch < 0)) {
        h->cache.crashed &= ~bit;
        h->cache.harmed &= ~bit;
    } else if (!h->cache.forfeit || !(h->cache.crashed & bit)) {
        HISTORY_FAIL(h,
                     "node %d could be elected with %" PRId64 " records, epoch %d; committed are %" PRId64
                     ", epoch %d",
                     s->m->id, end, epoch, h->committed, h->committed_epoch);
    }
}

// From then on the topic is held to the rules of a synced one.
static bool has_stopped_caching(const struct look *k, const struct history *h)
{
    if (h->cache.configured || h->cache.forfeit || h->offline || h->isr != h->replicas)
        return false;
    cluster_each_node(m, h->c)
    {
        if (inside_metadata_offset(m) < h->cache.off_since || !broker_serving(m->b))
            return false;
    }
    for (const struct seen *s = k->v; s < k->v + k->n; s++)
        if (s->h == h && (!s->chosen || replica_may_have_cached(s->p)))
            return false;
    return true;
}

static void judge_caching(const struct look *k, struct history *h)
{
    if (h->cache.possible && has_stopped_caching(k, h)) {
        h->cache.possible = false;
        h->cache.ended_at = sim_now_ns(h->c->r->w);
    }
    bool harmed = h->c->errs || (h->isr | h->elr) & h->cache.harmed; // the operator may have removed a ring
    bool all_crashed = h->cache.possible && harmed && !((h->isr | h->elr) & ~h->cache.crashed & ~h->offline);
    if (all_crashed) // the longest log is elected, which may be that of a replica that was out of sync
        h->cache.crashed |= h->replicas & ~(h->isr | h->elr);
    h->cache.forfeit |= all_crashed;
    if (!h->cache.possible)
        h->cache.synced = h->committed;
}

static void digest_replica(void *digest, struct part *p)
{
    uint64_t *d = digest;
    struct log_ends e;
    if (log_topic(replica_log(p))[0] != 't')
        return;
    log_get_ends(replica_log(p), &e);
    *d = sl_hash_u64(*d + (uint64_t)(e.appended_end ^ e.durable_end << 16 ^ e.high_watermark << 32) +
                     ((uint64_t)e.leader_epoch << 49) + ((uint64_t)replica_leads(p) << 48));
}

static bool changed(struct cluster *c)
{
    bool any = false;
    cluster_each_node(m, c)
    {
        for (uint32_t i = 0, n = runs(m) ? m->reactors : 0; i < n; i++) {
            typeof(c->inside->of[0][0]) *was = &c->inside->of[m->id - 1][i];
            uint64_t turns = metric_get(metrics_at(m->metrics, i), METRIC_TURNS), digest = m->life;
            if (turns == was->turns)
                continue;
            struct reactor *r = reactor_group_get(broker_group(m->b), i);
            const struct meta_image *img = meta_image_get(r);
            if (shard_on(r) && !c->standalone)
                replica_each(shard_on(r), digest_replica, &digest);
            any |= digest != was->digest || (img && img->offset > c->metadata_offset);
            was->turns = turns;
            was->digest = digest;
        }
    }
    return any;
}

const struct meta_image *cluster_image(struct cluster *c)
{
    const struct meta_image *newest = NULL;
    cluster_each_node(m, c)
    {
        const struct meta_image *img =
            runs(m) ? meta_image_get(reactor_group_get(broker_group(m->b), 0)) : NULL;
        if (img && (!newest || img->offset > newest->offset))
            newest = img;
    }
    return newest;
}

int64_t inside_metadata_offset(const struct machine *m)
{
    int64_t offset = runs(m) ? INT64_MAX : -1;
    for (uint32_t i = 0; offset >= 0 && i < m->reactors; i++) {
        const struct meta_image *img = meta_image_get(reactor_group_get(broker_group(m->b), i));
        offset = img ? SL_MIN(offset, img->offset) : -1;
    }
    return offset;
}

void inside_check(struct cluster *c)
{
    struct look k;
    if (!c->inside)
        c->inside = calloc(1, sizeof(*c->inside));
    SL_ASSERT(c->inside);
    if (!changed(c))
        return;
    look(c, &k);
    cluster_each_part(h, c)
    {
        judge_caching(&k, h);
    }
    for (uint32_t i = 0; i < k.n; i++)
        note(&k.v[i]);
    for (uint32_t i = 0; i < k.n; i++)
        if (!is_one_of_two(&k, &k.v[i]))
            check(&k, &k.v[i]);
}

bool inside_level(struct cluster *c)
{
    struct look k;
    look(c, &k);
    for (const struct seen *s = k.v; s < k.v + k.n; s++)
        for (const struct seen *o = k.v; o < k.v + k.n; o++)
            if (o->h == s->h &&
                (o->ends.appended_end != s->ends.last_stable || !(s->h->replicas & 1u << s->m->id)))
                return false;
    return true;
}

struct sought_log {
    const char *topic;
    int32_t partition;
    struct log *log;
};

static void note_log(void *sought, struct part *p)
{
    struct sought_log *x = sought;
    if (!strcmp(log_topic(replica_log(p)), x->topic) && log_partition(replica_log(p)) == x->partition)
        x->log = replica_log(p);
}

struct log *inside_log(const struct machine *m, const char *topic, int32_t partition)
{
    struct sought_log x = {.topic = topic, .partition = partition};
    for (uint32_t i = 0; i < m->reactors; i++) {
        struct shard *front = shard_on(reactor_group_get(broker_group(m->b), i));
        if (front)
            replica_each(front, note_log, &x);
    }
    return x.log;
}

struct log_ends inside_ends(const struct machine *m, const char *topic, int32_t partition)
{
    const struct log *l = inside_log(m, topic, partition);
    struct log_ends ends = {0};
    if (l)
        log_get_ends(l, &ends);
    return ends;
}
