// A broker with a slow disk may learn from the controller's response that it has lost a leadership, long before its own metadata log
// has the record. This file lets it redirect clients to the *successor* meanwhile; successors.h has the contract.
//
// successors_note adds the partition's new leader, epochs and ISR to a list. successors_amend makes a shallow copy of a metadata image,
// in which only the affected topics are duplicated and patched. An entry is dropped once the real image has reached its partition
// epoch, or the topic is deleted. A response that names no plausible successor is ignored.
#include "engine/meta/successors.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/meta/meta_private.h"

enum { VERSION_SHIFT = 40 }; // copies count in the bits above this; the versions of real images stay below

struct successor {
    struct sl_uuid topic_id;
    int32_t partition;
    struct meta_partition next; // the committed new state; owns its `isr` array
};

struct successors {
    struct successor *v;
    uint32_t n, cap;
    uint64_t copies; // amended images so far, which gives each a unique version
};

// Whether `next` is a plausible later state with another leader. A controller that names no successor leaves these fields zero.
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
    if (!names_successor(&t->partitions[partition], next))
        return;
    struct successors *all = *s ? *s : must_calloc(1, sizeof(*all));
    *s = all;
    MUST_ROOM(all->v, all->n, all->cap);
    all->v[all->n] = (struct successor){t->id, partition, *next};
    all->v[all->n++].next.isr =
        memcpy(must_calloc(next->isr_n, sizeof(int32_t)), next->isr, next->isr_n * sizeof(int32_t));
}

// Whether the image still lacks this change.
static bool is_news(const struct successor *x, const struct meta_image *img)
{
    const struct meta_topic *t = meta_find_topic_id(img, &x->topic_id);
    return t && t->partitions[x->partition].partition_epoch < x->next.partition_epoch;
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

// Returns the topic's partitions in the copy, to be modified. The copy shares them with the original until the first call.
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
            free((void *)s->v[i].next.isr);
    }
    s->n = kept;
}

// Removes this broker from the eligible leader replicas (ELR). The original image may be from a time in between, when it was eligible.
// In the successor's partition epoch it is not, and may lack committed records: that must not look like a disk that was rolled back.
static void leave_elr(struct image *copy, struct meta_partition *p)
{
    if (!meta_ids_have(p->elr, p->elr_n, copy->pub.node_id))
        return;
    int32_t *others = must_array(&copy->arena, p->elr_n, sizeof(*others));
    uint32_t n = 0;
    for (uint32_t i = 0; i < p->elr_n; i++)
        if (p->elr[i] != copy->pub.node_id)
            others[n++] = p->elr[i];
    p->elr = others;
    p->elr_n = n;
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
        SL_ASSERT(x->next.leader != img->pub.node_id);
        // A response and the metadata log may both have named a successor. The later partition epoch wins.
        if (p->partition_epoch >= x->next.partition_epoch)
            continue;
        p->leader = x->next.leader;
        p->leader_epoch = x->next.leader_epoch;
        p->partition_epoch = x->next.partition_epoch;
        p->isr = copy_array(copy, x->next.isr, x->next.isr_n, sizeof(*x->next.isr));
        p->isr_n = x->next.isr_n;
        leave_elr(copy, p);
    }
    return copy;
}

void successors_free(struct successors *s)
{
    if (!s)
        return;
    for (uint32_t i = 0; i < s->n; i++)
        free((void *)s->v[i].next.isr);
    free(s->v);
    free(s);
}
