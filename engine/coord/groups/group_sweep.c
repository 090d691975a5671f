// What goes by itself: offsets past their retention, groups that nothing is left of, offsets of deleted topics.
//
// A sweep goes over the groups every offsets.retention.check.interval.ms, some at a time: the next step is a timer's, at
// once, so that others get their turn. A group that goes away meanwhile hands the sweep on to its successor.
//
// The offsets of a deleted topic go at once, unless they are many: then in such steps too, and until its step a group cannot
// fetch or commit, since a new topic of that name must not get the old one's offsets.
#include "engine/coord/groups/group.h"

#include "engine/base/vec.h"
#include "engine/coord/groups/saving.h"
#include "proto/gen/offset_commit_key.h"

#include <stdlib.h>
#include <string.h>

enum { GROUPS_A_STEP = 64, RECORDS_A_STEP = 2048, LOOKUPS_A_STEP = 16384, BACKLOG_PAUSE_MS = 5 };

static void emit_tombstone(struct groups *gs, struct group *g, struct kp_str topic, int32_t partition)
{
    struct kp_offset_commit_key key = {.group = group_id(g), .topic = topic, .partition = partition};
    if (coord_emit(gs->x, &g->mark, GREC_OFFSET_COMMIT, &key, 0, NULL))
        sl_panic("coordinator: a key that cannot be encoded");
}

void groups_drop_offset(struct groups *gs, struct group *g, struct kp_str topic, int32_t partition)
{
    emit_tombstone(gs, g, topic, partition);
    offsets_remove(gs, g, topic, partition);
}

void groups_drop_offsets(struct groups *gs, struct group *g)
{
    struct offset_topic *t, *tmp;
    HASH_ITER(hh, g->offsets.topics, t, tmp)
    for (uint32_t i = 0; i < t->n; i++)
        emit_tombstone(gs, g, (struct kp_str){t->name, (int32_t)t->name_len}, t->parts[i].partition);
    offsets_free(gs, g);
}

// A group that only has offsets has no record of its own to remove, but upstream writes one too: harmless, and right if
// the group's own record has yet to be compacted away.
void groups_drop(struct groups *gs, struct group *g)
{
    coord_split(gs->x);
    groups_drop_offsets(gs, g);
    group_rules(g)->tombstones(gs, g);
    group_reset(gs, g, NULL, NULL);
    groups_collect(gs, g);
}

// ---- expiry ------------------------------------------------------------------------------------------------------------------
static bool expired(const struct groups *gs, const struct offset_value *v, enum group_expiry how,
                    int64_t since)
{
    if (v->expire_ms != -1)
        return gs->x->expiry_ms >= v->expire_ms;
    int64_t base = how == GROUP_EXPIRY_STATE && since >= 0 ? since : v->commit_ms;
    return gs->x->expiry_ms - base >= gs->env->set.keep_ms;
}

static void expire_topic(struct groups *gs, struct group *g, struct offset_topic *t, enum group_expiry how,
                         int64_t since)
{
    struct kp_str name = {t->name, (int32_t)t->name_len};
    for (uint32_t i = t->n; i-- > 0;) {
        struct offset_part *p = &t->parts[i];
        bool last = t->n == 1;
        if (!p->set || p->pending || !expired(gs, &p->v, how, since))
            continue;
        groups_drop_offset(gs, g, name, p->partition);
        if (last)
            return; // the topic went with it
    }
}

static void expire_group(struct groups *gs, struct group *g)
{
    const struct group_type *rules = group_rules(g);
    struct offset_topic *t, *tmp;
    int64_t since = -1;
    enum group_expiry how = rules->expiry(g, &since);
    if (g->offsets.topics && how == GROUP_EXPIRY_NEVER)
        return;
    HASH_ITER(hh, g->offsets.topics, t, tmp)
    {
        if (!rules->is_subscribed(g, (struct kp_str){t->name, (int32_t)t->name_len}))
            expire_topic(gs, g, t, how, since);
    }
    if (g->offsets.topics)
        return;
    if (rules->is_empty(g) && !rules->stays)
        groups_drop(gs, g);
}

static void again(struct groups *gs, struct group *next)
{
    gs->sweep_next = next;
    coord_timer_set(gs->x, &gs->sweep, next ? 1 : gs->env->set.keep_check_ms);
}

static void sweep(struct coord_timer *t, void *co)
{
    struct groups *gs = co;
    struct group *g = gs->sweep_next ? gs->sweep_next : gs->table, *next;
    SL_ASSERT(t == &gs->sweep);
    if (coord_backlogged(gs->x)) {
        coord_timer_set(gs->x, t, BACKLOG_PAUSE_MS);
        return;
    }
    gs->sweep_next = NULL;
    coord_split(gs->x);
    for (int i = 0; g && i < GROUPS_A_STEP && gs->x->sink.n < RECORDS_A_STEP; i++, g = next) {
        next = g->hh.next;
        expire_group(gs, g);
    }
    again(gs, g);
}

// ---- deleted topics --------------------------------------------------------------------------------------------------------------
static struct offset_topic *offsets_of(const struct group *g, const struct deleted_topic *d)
{
    struct offset_topic *t = NULL;
    HASH_FIND(hh, g->offsets.topics, d->name, strlen(d->name), t);
    return t;
}

static bool belongs_to(const struct offset_part *p, const struct deleted_topic *d)
{
    const struct sl_uuid *id = p->set || !p->pending ? &p->v.topic_id : &p->pending->v.topic_id;
    return sl_uuid_is_zero(id) || !memcmp(id, &d->id, sizeof(d->id));
}

static void purge_group(struct groups *gs, struct group *g)
{
    for (const struct deleted_topic *d = gs->deleted; d < gs->deleted + gs->deleted_n; d++) {
        const struct offset_topic *t = offsets_of(g, d);
        for (uint32_t i = t ? t->n : 0; i-- > 0;) { // the last one takes t along, and ends the loop
            if (!belongs_to(&t->parts[i], d))
                continue;
            saving_add(d->save, group_id(g), &t->parts[i]);
            groups_drop_offset(gs, g, kp_str_of(d->name), t->parts[i].partition);
        }
    }
    groups_collect(gs, g);
}

static void purge_end(struct groups *gs, bool complete)
{
    coord_timer_cancel(gs->x, &gs->purge);
    while (gs->deleted_n) {
        const struct deleted_topic *d = &gs->deleted[--gs->deleted_n];
        saving_leave(d->save, complete);
        free(d->name);
    }
    free(gs->deleted);
    gs->deleted = NULL;
    gs->deleted_cap = 0;
    gs->purge_next = NULL;
}

static void purge_step(struct groups *gs)
{
    coord_split(gs->x);
    for (uint32_t n = 0; gs->purge_next && n < LOOKUPS_A_STEP && gs->x->sink.n < RECORDS_A_STEP;
         n += gs->deleted_n) {
        struct group *g = gs->purge_next;
        gs->purge_next = g->hh.next;
        purge_group(gs, g);
    }
    if (gs->purge_next)
        coord_timer_set(gs->x, &gs->purge, 1);
    else
        purge_end(gs, true);
}

static void purge_fired(struct coord_timer *t, void *co)
{
    struct groups *gs = co;
    if (coord_backlogged(gs->x))
        coord_timer_set(gs->x, t, BACKLOG_PAUSE_MS);
    else
        purge_step(gs);
}

bool groups_purging(struct groups *gs, struct kp_str id)
{
    const struct group *g = gs->deleted_n ? groups_find(gs, id) : NULL;
    for (uint32_t k = 0; g && k < gs->deleted_n; k++) {
        const struct offset_topic *t = offsets_of(g, &gs->deleted[k]);
        for (uint32_t i = 0; t && i < t->n; i++)
            if (belongs_to(&t->parts[i], &gs->deleted[k]))
                return true;
    }
    return false;
}

// True if a topic that groups have offsets of was deleted since the last look.
static bool note_deleted(struct groups *gs)
{
    uint32_t before = gs->deleted_n;
    for (struct topic_use *u = gs->topics; u; u = u->hh.next) {
        struct coord_topic t;
        bool there = gs->env->topics->by_name(gs->env->r, u->name, u->name_len, &t);
        if (u->known && (!there || memcmp(&t.id, &u->id, sizeof(u->id)))) {
            if (!VEC_ROOM(gs->deleted, gs->deleted_n, gs->deleted_cap))
                sl_panic("coordinator: out of memory for a deleted topic");
            gs->deleted[gs->deleted_n++] = (struct deleted_topic){group_strdup(kp_str_of(u->name)), u->id,
                                                                  saving_join(gs->env->saving, &u->id)};
        }
        u->known = there;
        if (there)
            u->id = t.id;
    }
    return gs->deleted_n > before;
}

void groups_image(void *co)
{
    struct groups *gs = co;
    coord_split(gs->x);
    if (note_deleted(gs)) {
        gs->purge_next = gs->table;
        purge_step(gs);
    }
    for (struct group *g = gs->watching ? gs->table : NULL; g; g = g->hh.next)
        if (g->type && g->type->image)
            g->type->image(gs, g);
}

// ---- life ------------------------------------------------------------------------------------------------------------------------
void groups_sweep_init(struct groups *gs)
{
    gs->sweep.fire = sweep;
    gs->purge.fire = purge_fired;
}

void groups_sweep_start(struct groups *gs)
{
    again(gs, NULL);
}

void groups_sweep_stop(struct groups *gs)
{
    coord_timer_cancel(gs->x, &gs->sweep);
    gs->sweep_next = NULL;
    purge_end(gs, false);
}
