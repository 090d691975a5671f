// The controller places the replicas of new partitions on brokers here. It places all leaders first, then all second replicas, and so
// on. Each replica goes to the best broker that does not have its partition yet. The criteria are, in this order:
//
// 1. The fewest replicas of this partition in the broker's rack.
// 2. Not fenced; for a leader, not demoted either.
// 3. Not too often the second replica behind this leader, since the second replica takes over when the leader stops.
// 4. The fewest replicas of this topic. With two replicas this comes before 3.
// 5. The fewest of those on the storage thread that would get this one.
// 6. The fewest replicas of all topics.
//
// Leaders are counted separately. So a topic is spread evenly over brokers and their threads, also when a broker stops, and a new
// broker gets what is left over until it has caught up. The controller does not know a broker's number of storage threads, which may
// change, so it counts for each power of two up to THREADS_MAX.
//
// Placement cannot fail: the caller has checked that there are enough brokers (replication_check).
#include "engine/meta/control/control_private.h"

#include "engine/base/rand.h"
#include "engine/meta/node_flags.h"
#include "engine/meta/replica_needs.h"
#include "engine/shard/shard.h"

enum { THREADS_MAX = 16 };
enum { SLACK = 1 }; // second places allowed beyond an even share, to leave the later criteria a choice

// A broker that takes new replicas.
struct candidate {
    const struct meta_broker *b;
    uint32_t rack;         // its rack, as the index of the first candidate in that rack
    uint32_t in_rack;      // only in that first candidate: this partition's replicas in the rack
    uint32_t leads, holds; // partitions of this topic in which it is the first replica, and any replica
    uint32_t all_leads, all_holds; // the same over all topics
    // By the leader's index: that leader's partitions of this topic in which this broker is the second replica.
    uint32_t *succeeds;
    uint32_t heirs; // unfenced candidates in other racks, which can be second behind it
    // Its replicas of this topic as follower [0] and as leader [1]. Entry n + i counts those on thread i of n, for each power of two.
    uint32_t on_thread[2][2 * THREADS_MAX];
    bool demoted;
};
// The replica that is being placed.
struct slot {
    bool leader;
    bool left_over;                 // it is in the last round, in which not every broker gets one
    uint32_t thread;                // its storage thread, if the broker has THREADS_MAX
    const struct candidate *behind; // the leader, if this is the second replica; else NULL
    bool last;                      // it is the last follower, so no later replica could even the counts out
};
struct placer {
    struct candidate *v;
    uint32_t n;
    struct sl_rand rand;
    unsigned needs; // the abilities that brokers must have (replica_needs.h)
};

struct sl_uuid place_directory(const struct meta_broker *b)
{
    struct sl_uuid id = {0};
    if (b && b->dirs_n == 1)
        return b->dirs[0];
    be64_store(id.b + 8, b && !b->dirs_n ? DIR_MIGRATING : DIR_UNASSIGNED);
    return id;
}

bool place_takes(const struct meta_image *img, const struct meta_broker *b)
{
    bool open = !b->dirs_n;
    for (uint32_t i = 0; i < b->dirs_n; i++)
        open |= !dirs_have(b->cordoned, b->cordoned_n, &b->dirs[i]);
    return open && (b->fenced || !b->shutting_down) && !node_flag_is_set(img, b->id, NODE_FLAG_LEAVING);
}

static bool same_rack(const struct meta_broker *a, const struct meta_broker *b)
{
    return kp_str_eq(kp_str_of(a->rack), kp_str_of(b->rack));
}

static void count_topic(struct placer *pl, const struct meta_topic *t)
{
    for (struct candidate *c = pl->v; c < pl->v + pl->n; c++) {
        c->leads = c->holds = 0;
        for (uint32_t k = 0; t && k < t->partitions_n; k++) {
            const struct meta_partition *p = &t->partitions[k];
            c->leads += p->replicas_n && p->replicas[0] == c->b->id;
            c->holds += ids_have(IDS(p, replicas), c->b->id);
        }
    }
}

// A zero topic id will do, since the real one would only renumber the threads.
static uint32_t thread_of(uint32_t partition)
{
    return shard_of(&(struct sl_uuid){0}, (int32_t)partition, THREADS_MAX);
}

static void add_to_thread(struct candidate *c, bool leader, uint32_t thread)
{
    for (uint32_t n = 2; n <= THREADS_MAX; n *= 2)
        c->on_thread[leader][n + thread % n]++;
}

// Counts the candidate's replicas of this topic that would share a storage thread with the new one.
static uint32_t sharing_thread(const struct candidate *c, const struct slot *s)
{
    uint32_t sum = 0;
    for (uint32_t n = 2; n <= THREADS_MAX && !s->left_over; n *= 2)
        sum += c->on_thread[s->leader][n + s->thread % n];
    return sum;
}

static void count_threads(struct placer *pl, const struct meta_topic *t)
{
    for (struct candidate *c = pl->v; c < pl->v + pl->n; c++) {
        memset(c->on_thread, 0, sizeof(c->on_thread));
        for (uint32_t k = 0; t && k < t->partitions_n; k++)
            if (ids_have(IDS(&t->partitions[k], replicas), c->b->id))
                add_to_thread(c, t->partitions[k].replicas[0] == c->b->id, thread_of(k));
    }
}

// Returns NULL if the broker takes no new replicas.
static struct candidate *find_candidate(const struct placer *pl, int32_t id)
{
    for (struct candidate *c = pl->v; c < pl->v + pl->n; c++)
        if (c->b->id == id)
            return c;
    return NULL;
}

static void count_successors(struct placer *pl, const struct meta_topic *t)
{
    for (struct candidate *c = pl->v; c < pl->v + pl->n; c++) {
        memset(c->succeeds, 0, pl->n * sizeof(*c->succeeds));
        c->heirs = 0;
        for (const struct candidate *other = pl->v; other < pl->v + pl->n; other++)
            c->heirs += other->rack != c->rack && !other->b->fenced;
    }
    for (uint32_t k = 0; t && k < t->partitions_n; k++) {
        const struct meta_partition *p = &t->partitions[k];
        struct candidate *second = p->replicas_n > 1 ? find_candidate(pl, p->replicas[1]) : NULL;
        const struct candidate *leader = second ? find_candidate(pl, p->replicas[0]) : NULL;
        if (leader)
            second->succeeds[leader - pl->v]++;
    }
}

// By how many partitions the candidate would exceed an even share of being second behind this leader.
static uint32_t excess_successions(const struct placer *pl, const struct candidate *c, const struct slot *s)
{
    if (!s->behind)
        return 0;
    uint32_t heirs = s->behind->heirs ? s->behind->heirs : pl->n - 1;
    uint32_t share = (s->behind->leads + heirs - 1) / heirs + SLACK,
             with_this = c->succeeds[s->behind - pl->v] + 1;
    return with_this - SL_MIN(with_this, share);
}

struct placer *placer_make(const struct meta_image *img, struct arena *a, uint64_t seed)
{
    struct placer *pl = control_array(a, 1, sizeof(*pl));
    pl->v = control_array(a, img->brokers_n, sizeof(*pl->v));
    sl_rand_seed(&pl->rand, seed);
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        if (!place_takes(img, &img->brokers[i]))
            continue;
        struct candidate *c = &pl->v[pl->n++];
        c->b = &img->brokers[i];
        c->succeeds = control_array(a, img->brokers_n, sizeof(*c->succeeds));
        c->demoted = node_flag_is_set(img, c->b->id, NODE_FLAG_DEMOTED);
        while (!same_rack(pl->v[c->rack].b, c->b))
            c->rack++;
    }
    for (uint32_t i = 0; i < img->topics_n; i++) {
        count_topic(pl, img->topics[i]);
        for (struct candidate *c = pl->v; c < pl->v + pl->n; c++) {
            c->all_leads += c->leads;
            c->all_holds += c->holds;
        }
    }
    return pl;
}

void placer_restrict(struct placer *pl, unsigned needs)
{
    pl->needs = needs;
}

static bool better(const struct placer *pl, const struct candidate *a, const struct candidate *b,
                   const struct slot *s)
{
    bool leader = s->leader;
    const uint32_t keys[][2] = {{pl->v[a->rack].in_rack, pl->v[b->rack].in_rack},
                                {a->b->fenced, b->b->fenced},
                                {leader && a->demoted, leader && b->demoted},
                                {s->last ? a->holds : 0, s->last ? b->holds : 0},
                                {excess_successions(pl, a, s), excess_successions(pl, b, s)},
                                {leader ? a->leads : a->holds, leader ? b->leads : b->holds},
                                {sharing_thread(a, s), sharing_thread(b, s)},
                                {leader ? a->all_leads : a->all_holds, leader ? b->all_leads : b->all_holds}};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++)
        if (keys[i][0] != keys[i][1])
            return keys[i][0] < keys[i][1];
    return false;
}

// Places the i-th replica of a partition. The search begins at a random broker, so that ties do not always pair the same brokers.
static void place_one(struct placer *pl, int32_t *replicas, uint32_t i, const struct slot *s)
{
    struct candidate *best = NULL;
    uint32_t from = (uint32_t)sl_rand_below(&pl->rand, pl->n);
    for (uint32_t k = 0; k < pl->n; k++)
        pl->v[k].in_rack = 0;
    for (uint32_t k = 0; k < pl->n; k++)
        pl->v[pl->v[k].rack].in_rack += meta_ids_have(replicas, i, pl->v[k].b->id);
    for (uint32_t k = 0; k < pl->n; k++) {
        struct candidate *c = &pl->v[(from + k) % pl->n];
        if (meta_broker_lacks(c->b, pl->needs))
            continue;
        if (!meta_ids_have(replicas, i, c->b->id) && (!best || better(pl, c, best, s)))
            best = c;
    }
    SL_ASSERT(best);
    replicas[i] = best->b->id;
    best->leads += i == 0;
    best->all_leads += i == 0;
    if (s->behind)
        best->succeeds[s->behind - pl->v]++;
    best->holds++;
    best->all_holds++;
    add_to_thread(best, s->leader, s->thread);
}

// Returns `factor` broker ids for each of `n` new partitions, in `a`. `t` is NULL for a new topic.
const int32_t *placer_place(struct placer *pl, struct arena *a, const struct meta_topic *t, uint32_t n,
                            uint32_t factor)
{
    int32_t *all = control_array(a, (int64_t)n * factor, sizeof(*all));
    uint32_t had = t ? t->partitions_n : 0;
    count_topic(pl, t);
    count_threads(pl, t);
    count_successors(pl, t);
    for (uint32_t i = 0; i < factor; i++) {
        uint64_t ranks = i ? factor : 1, left_over = ((uint64_t)had + n) * ranks % pl->n;
        for (uint32_t p = 0; p < n; p++) {
            int32_t *replicas = all + (size_t)p * factor;
            struct slot s = {i == 0, (ranks - i) * n - p <= left_over, thread_of(had + p),
                             i == 1 ? find_candidate(pl, replicas[0]) : NULL, i && i + 1 == factor};
            place_one(pl, replicas, i, &s);
        }
    }
    return all;
}
