// See successors.h.
#include "engine/meta/successors.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/meta/meta_private.h"

enum { VERSION_SHIFT = 40 }; // the versions of originals stay below

struct successor {
    struct sl_uuid topic_id;
    int32_t partition;
    int32_t leader, leader_epoch, partition_epoch; // with NO_LEADER: the epochs in which this broker led
    int32_t *isr;
    uint32_t isr_n;
};

struct successors {
    struct successor *v;
    uint32_t n, cap;
    uint64_t copies;
};

// Controllers before 0.4.0 leave these fields zero.
static bool names_successor(const struct meta_partition *was, const struct meta_partition *next)
{
    for (uint32_t i = 0; i < next->isr_n; i++)
        if (!meta_ids_have(was->replicas, was->replicas_n, next->isr[i]))
            return false;
    return next->leader_epoch > was->leader_epoch && next->leader != was->leader &&
           next->isr_n <= was->replicas_n && meta_ids_have(next->isr, next->isr_n, next->leader);
}

void successors_note(struct successors **s, const struct meta_topic *t, int32_t partition,
                     const struct meta_partition *next)
{
    const struct meta_partition *was = &t->partitions[partition],
                                *p = names_successor(was, next) ? next : was;
    struct successors *all = *s ? *s : must_calloc(1, sizeof(*all));
    *s = all;
    MUST_ROOM(all->v, all->n, all->cap);
    all->v[all->n++] = (struct successor){
        .topic_id = t->id,
        .partition = partition,
        .leader = p == next ? p->leader : NO_LEADER,
        .leader_epoch = p->leader_epoch,
        .partition_epoch = p->partition_epoch,
        .isr = memcpy(must_calloc(p->isr_n, sizeof(*p->isr)), p->isr, p->isr_n * sizeof(*p->isr)),
        .isr_n = p->isr_n};
}

static bool is_news(const struct successor *x, const struct meta_image *img)
{
    const struct meta_topic *t = meta_find_topic_id(img, &x->topic_id);
    if (!t)
        return false;
    const struct meta_partition *p = &t->partitions[x->partition];
    return x->leader == NO_LEADER ? p->leader_epoch <= x->leader_epoch
                                  : p->partition_epoch < x->partition_epoch;
}

static void *copy_array(struct image *copy, const void *v, size_t n, size_t size)
{
    return memcpy(must_array(&copy->arena, n, size), v, n * size);
}

static struct topic_table copy_table(struct image *copy, struct topic_table t)
{
    t.slots = copy_array(copy, t.slots, (size_t)t.mask + 1, sizeof(void *));
    return t;
}

// The topic's partitions in the copy, which shares them with the original until the first call.
static struct meta_partition *own_partitions(struct image *copy, const struct meta_topic **topics,
                                             const struct meta_topic *original)
{
    uint32_t at =
        SL_LOWER_BOUND(uint32_t, i, copy->pub.topics_n, strcmp(topics[i]->name, original->name) < 0);
    if (topics[at] == original) {
        struct meta_topic *t = copy_array(copy, original, 1, sizeof(*t));
        t->partitions = copy_array(copy, t->partitions, t->partitions_n, sizeof(*t->partitions));
        topics[at] = t;
        table_replace(&copy->names, t);
        table_replace(&copy->ids, t);
    }
    return (struct meta_partition *)topics[at]->partitions;
}

static void forget_known(struct successors *s, const struct meta_image *img)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        if (is_news(&s->v[i], img))
            s->v[kept++] = s->v[i];
        else
            free(s->v[i].isr);
    }
    s->n = kept;
}

struct image *successors_amend(struct successors *s, const struct image *img)
{
    if (s)
        forget_known(s, &img->pub);
    if (!s || !s->n)
        return NULL;
    struct image *copy = must_calloc(1, sizeof(*copy));
    arena_init(&copy->arena, 0);
    const struct meta_topic **topics = copy_array(copy, img->pub.topics, img->pub.topics_n, sizeof(void *));
    copy->names = copy_table(copy, img->names);
    copy->ids = copy_table(copy, img->ids);
    copy->pub = img->pub;
    copy->pub.topics = topics;
    copy->pub.index = copy;
    copy->pub.version += ++s->copies << VERSION_SHIFT;
    for (const struct successor *x = s->v; x < s->v + s->n; x++) {
        struct meta_partition *p =
            &own_partitions(copy, topics, meta_find_topic_id(&img->pub, &x->topic_id))[x->partition];
        SL_ASSERT(x->leader != img->pub.node_id);
        p->leader = x->leader;
        p->leader_epoch = x->leader_epoch;
        p->partition_epoch = x->partition_epoch;
        p->isr = copy_array(copy, x->isr, x->isr_n, sizeof(*x->isr));
        p->isr_n = x->isr_n;
    }
    return copy;
}

void successors_free(struct successors *s)
{
    if (!s)
        return;
    for (uint32_t i = 0; i < s->n; i++)
        free(s->v[i].isr);
    free(s->v);
    free(s);
}
