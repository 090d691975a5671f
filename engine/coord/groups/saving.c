// See saving.h.
#include "engine/coord/groups/saving.h"

#include <pthread.h>

#include "engine/base/must.h"
#include "engine/coord/groups/group.h"
#include "engine/coord/groups/groups_file.h"
#include "engine/coord/runtime/runtime.h"
#include "engine/io/fiber.h"
#include "engine/shard/space/kept_groups.h"

static pthread_mutex_t shared_lock = PTHREAD_MUTEX_INITIALIZER;

struct topic_save {
    UT_hash_handle hh;
    struct list_node node;
    struct saving *saving;
    uint32_t users;    // coordinators that are still adding, and `fresh`
    uint32_t reactors; // whose offsets it has
    struct groups_file file;
    struct kept_groups kept;
    char name[];
};

static void save_free(struct topic_save *t)
{
    sbuf_free(&t->kept.text);
    free(t->file.covered);
    free(t);
}

void saving_init(struct saving *s, struct crt *rt, struct topic_save **shared, uint32_t reactors)
{
    *s = (struct saving){.rt = rt, .shared = shared, .reactors = reactors};
    list_init(&s->ready);
}

void saving_destroy(struct saving *s)
{
    for (struct list_node *n; (n = list_pop_front(&s->ready));)
        save_free(list_entry(n, struct topic_save, node));
    struct topic_save *next = *s->shared;
    HASH_CLEAR(hh, *s->shared);
    for (struct topic_save *t; (t = next);) {
        next = t->hh.next;
        save_free(t);
    }
}

// ---- the disk -------------------------------------------------------------------------------------------------------------
static void write_ready(void *arg)
{
    struct saving *s = arg;
    while (!list_empty(&s->ready)) {
        struct topic_save *t = list_entry(list_first(&s->ready), struct topic_save, node);
        kept_groups_write(s->rt->r, &t->kept);
        list_remove(&t->node);
        save_free(t);
    }
    s->writing = false;
    crt_idle(s->rt);
}

// A stop waits for the fiber, but once it has begun the shard may be gone before a new one runs.
static void write_later(struct topic_save *t)
{
    struct saving *s = t->saving;
    groups_file_end(&t->kept.text, &t->file);
    if (!t->file.offsets_n || s->rt->stopping || t->kept.text.failed) {
        save_free(t);
        return;
    }
    list_push_back(&s->ready, &t->node);
    if (s->writing || !fiber_spawn(s->rt->r, write_ready, s, 0))
        return;
    s->writing = true;
    crt_busy(s->rt);
}

// ---- the broker's reactors ------------------------------------------------------------------------------------------------
static void absorb(struct topic_save *t, struct topic_save *other)
{
    uint32_t cap = t->file.covered_n;
    for (uint32_t i = 0; i < other->file.covered_n; i++) {
        MUST_ROOM(t->file.covered, t->file.covered_n, cap);
        t->file.covered[t->file.covered_n++] = other->file.covered[i];
    }
    if (other->kept.text.len)
        sbuf_append(&t->kept.text, other->kept.text.data, other->kept.text.len);
    t->kept.text.failed |= other->kept.text.failed;
    t->file.offsets_n += other->file.offsets_n;
    t->reactors += other->reactors;
    save_free(other);
}

// This reactor is done with the topic. Unless it is the last, `t` belongs to the next one.
static void hand_in(struct topic_save *t)
{
    struct saving *s = t->saving;
    struct topic_save *other = NULL;
    pthread_mutex_lock(&shared_lock);
    HASH_FIND(hh, *s->shared, &t->file.topic_id, sizeof(t->file.topic_id), other);
    if (other) {
        HASH_DEL(*s->shared, other);
        absorb(t, other);
    }
    bool is_last = t->reactors == s->reactors;
    if (!is_last)
        HASH_ADD(hh, *s->shared, file.topic_id, sizeof(t->file.topic_id), t);
    pthread_mutex_unlock(&shared_lock);
    if (is_last)
        write_later(t);
}

// ---- an image -------------------------------------------------------------------------------------------------------------
struct beginning {
    struct saving *s;
    int32_t coordinators;
};

// One that is loading keeps the topic's offsets, since it has never seen the topic.
static void cover(const struct crt *rt, struct groups_file *f)
{
    uint32_t cap = 0;
    for (const struct crt_part *p = rt->parts; p; p = p->hh.next) {
        if (p->ops != &groups_ops || p->state != CRT_ACTIVE || p->dropped)
            continue;
        MUST_ROOM(f->covered, f->covered_n, cap);
        f->covered[f->covered_n++] = p->key.partition;
    }
}

static void begin_topic(void *arg, const struct coord_deleted_topic *d)
{
    const struct beginning *b = arg;
    struct groups_file file = {.topic_id = d->id, .coordinators = b->coordinators};
    if (d->keeping_ms <= 0)
        return;
    cover(b->s->rt, &file);
    size_t n = strlen(d->name) + 1;
    struct topic_save *t = must_calloc(1, sizeof(*t) + n);
    *t = (struct topic_save){.saving = b->s, .users = 1, .reactors = 1, .file = file};
    t->kept = (struct kept_groups){
        .topic = memcpy(t->name, d->name, n), .topic_id = d->id, .node = d->node, .delay_ms = d->keeping_ms};
    list_init(&t->node);
    HASH_ADD(hh, b->s->fresh, file.topic_id, sizeof(d->id), t);
}

void saving_begin(struct saving *s, const struct coord_topics *topics, int32_t coordinators)
{
    if (topics->deleted)
        topics->deleted(s->rt->r, begin_topic, &(struct beginning){s, coordinators});
}

void saving_end(struct saving *s)
{
    struct topic_save *next = s->fresh;
    HASH_CLEAR(hh, s->fresh);
    for (struct topic_save *t; (t = next);) {
        next = t->hh.next;
        saving_leave(t, true);
    }
}

// ---- a coordinator --------------------------------------------------------------------------------------------------------
struct topic_save *saving_join(struct saving *s, const struct sl_uuid *id)
{
    struct topic_save *t = NULL;
    if (s)
        HASH_FIND(hh, s->fresh, id, sizeof(*id), t);
    if (t)
        t->users++;
    return t;
}

static void add_value(struct topic_save *t, struct saved_offset o, const struct offset_value *v)
{
    o.offset = v->offset;
    o.commit_ms = v->commit_ms;
    o.metadata = (struct kp_str){v->metadata ? v->metadata : "", (int32_t)v->metadata_len};
    groups_file_put(&t->kept.text, &o);
    t->file.offsets_n++;
}

void saving_add(struct topic_save *t, struct kp_str group, const struct offset_part *p)
{
    struct saved_offset o = {.group = group, .partition = p->partition};
    if (!t)
        return;
    if (p->set)
        add_value(t, o, &p->v);
    o.pending = true;
    for (const struct offset_pending *q = p->pending; q; q = q->next)
        add_value(t, o, &q->v);
}

void saving_leave(struct topic_save *t, bool complete)
{
    if (t && !complete)
        t->file.covered_n = 0;
    if (t && !--t->users)
        hand_in(t);
}
