// This file tracks which partitions of a share group have state, and the work that changes it (share.h):
// first use, new start offsets and deletion. Each piece of work has a group epoch of its own, which fences
// what is late of earlier ones.
#include "engine/coord/share/share_private.h"

#include "engine/base/log.h"
#include "proto/gen/keys.h"

// ---- sets, as scratch ------------------------------------------------------------------------------------------------
static struct cg_parts room_for(const struct sg *s, size_t n)
{
    return (struct cg_parts){must_array(sg_scratch(s), n, sizeof(struct cg_part)), 0};
}

static struct cg_parts both(struct arena *arena, struct cg_parts a, struct cg_parts b)
{
    struct cg_parts out;
    if (cg_parts_union(&a, &b, &out, arena))
        sl_panic("coordinator: out of memory for the partitions of a share group");
    return out;
}

static void add(struct sg *s, struct cg_parts *keep, struct cg_parts more)
{
    struct cg_parts all = both(sg_scratch(s), *keep, more);
    sg_keep(s, keep, &all);
}

// A set of topics has each as its partition 0.
static struct cg_parts topics_of(const struct sg *s, struct cg_parts set)
{
    struct cg_parts out = room_for(s, set.n);
    for (uint32_t from, to = 0; cg_parts_next_topic(&set, &from, &to);)
        cg_parts_push(&out, &set.v[from].topic, 0, 0);
    return out;
}

static struct cg_parts of_topics(const struct sg *s, struct cg_parts set, struct cg_parts topics, bool within)
{
    struct cg_parts out = room_for(s, set.n);
    for (uint32_t i = 0; i < set.n; i++)
        if ((cg_parts_find(&topics, &set.v[i].topic, 0) != NULL) == within)
            out.v[out.n++] = set.v[i];
    return out;
}

static void drop_topics(struct sg *s, struct cg_parts *keep, struct cg_parts topics)
{
    struct cg_parts rest = of_topics(s, *keep, topics, false);
    sg_keep(s, keep, &rest);
}

// The topics that have state, or may have.
static struct cg_parts known_topics(const struct sg *s)
{
    return topics_of(s,
                     both(sg_scratch(s), both(sg_scratch(s), s->initialized, s->initializing), s->deleting));
}

static int32_t partition_count(const struct sg *s, const struct sl_uuid *id)
{
    struct coord_topic t;
    return s->gs->env->topics->by_id(s->gs->env->r, id, &t) ? t.partitions : 0;
}

// The partitions of these topics that are not initialized.
static struct cg_parts missing(const struct sg *s, struct cg_parts topics)
{
    size_t most = 0;
    for (uint32_t i = 0; i < topics.n; i++)
        most += (size_t)partition_count(s, &topics.v[i].topic);
    struct cg_parts out = room_for(s, most);
    for (uint32_t i = 0; i < topics.n; i++)
        for (int32_t k = 0, n = partition_count(s, &topics.v[i].topic); k < n; k++)
            if (!cg_parts_find(&s->initialized, &topics.v[i].topic, k))
                cg_parts_push(&out, &topics.v[i].topic, k, 0);
    return out;
}

// Whether one record can name all of the group's partitions and these topics'. Then each assignment fits as well.
static bool fits(const struct sg *s, struct cg_parts topics)
{
    enum { TOPIC_BYTES = 24, LISTS = 2 };
    struct cg_parts all = both(sg_scratch(s), known_topics(s), topics);
    int64_t bytes = 0;
    for (uint32_t i = 0; i < all.n; i++)
        bytes += LISTS * (TOPIC_BYTES + sg_topic_name(s, &all.v[i].topic).n +
                          4 * (int64_t)partition_count(s, &all.v[i].topic));
    return sg_record_fits(s->gs, group_id(s->group), bytes);
}

// ---- giving work out -------------------------------------------------------------------------------------------------
bool sg_busy(const struct sg *s)
{
    return s->work_epoch && s->gs->x->now_ns < s->work_until;
}

// An epoch that this request has raised already was no other work's.
static struct share_work *give_out(struct sg *s, struct coord_req *q, struct cg_parts parts,
                                   int32_t old_epoch)
{
    struct share_work *w = req_zalloc(q, sizeof(*w));
    int64_t patience_ms = cfg_int(groups_config(s->gs->env), CFG_GROUP_SHARE_INITIALIZE_RETRY_INTERVAL_MS);
    if (s->epoch == old_epoch)
        sg_bump(s);
    sg_emit_partitions(s);
    s->work_until = s->gs->x->now_ns + (uint64_t)patience_ms * 1000000;
    w->epoch = s->work_epoch = s->epoch;
    w->parts = both(req_arena(q), parts, (struct cg_parts){0});
    q->work = w;
    return w;
}

// A topic is initialized as a whole, so a partition that is missing beside others was added since. It begins at 0 whatever
// share.auto.offset.reset says: else records written before the group noticed it would be skipped.
static struct share_work *give_out_starts(struct sg *s, struct coord_req *q, struct cg_parts parts,
                                          int32_t old_epoch)
{
    struct cg_parts in_use = topics_of(s, s->initialized);
    add(s, &s->initializing, parts);
    drop_topics(s, &s->deleting, topics_of(s, parts));
    struct share_work *w = give_out(s, q, parts, old_epoch);
    w->starts = must_array(req_arena(q), parts.n, sizeof(*w->starts));
    for (uint32_t i = 0; i < parts.n; i++)
        w->starts[i] = cg_parts_find(&in_use, &parts.v[i].topic, 0) ? 0 : -1;
    return w;
}

bool sg_initialize(struct sg *s, struct coord_req *q, const struct kp_str *names, uint32_t n, bool may,
                   int32_t old_epoch)
{
    const struct groups_env *env = s->gs->env;
    struct cg_parts topics = room_for(s, n);
    struct coord_topic t;
    for (uint32_t i = 0; i < n; i++)
        if (env->topics->by_name(env->r, names[i].p, (size_t)names[i].n, &t))
            cg_parts_push(&topics, &t.id, 0, 0);
    cg_parts_sort(&topics);
    struct cg_parts parts = missing(s, topics);
    if (!parts.n || !may || sg_busy(s))
        return !parts.n;
    if (fits(s, topics))
        give_out_starts(s, q, parts, old_epoch)->kind = SHARE_BEGIN;
    else
        SL_LOG_EVERY(
            10000, SL_WARN, "coord",
            "share group %s: %u partitions are not assigned: their list is too large for message.max.bytes",
            s->group->id, parts.n);
    return false;
}

// The request's group if its state may be changed now; else the request is answered.
static struct sg *idle_group(struct groups *gs, struct coord_req *q, bool make)
{
    struct sg *s = sg_for(gs, q, make);
    if (s && (s->members || sg_busy(s)))
        coord_answer_error(gs->x, q, s->members ? KERR_NON_EMPTY_GROUP : KERR_COORDINATOR_LOAD_IN_PROGRESS);
    return q->answered ? NULL : s;
}

void sg_alter_offsets(struct groups *gs, struct coord_req *q)
{
    const struct share_work *in = q->in;
    bool is_new = !groups_find(gs, q->group);
    if (is_new && !in->parts.n) { // all were refused
        coord_answer(gs->x, q);
        return;
    }
    struct sg *s = idle_group(gs, q, true);
    if (!s)
        return;
    struct cg_parts topics = topics_of(s, in->parts);
    if (!fits(s, topics)) {
        req_fail(gs, q, KERR_INVALID_REQUEST, "The list of partitions is too large for message.max.bytes.");
        if (is_new)
            sg_unmake(s);
        return;
    }
    struct share_work *w =
        give_out_starts(s, q, both(sg_scratch(s), in->parts, missing(s, topics)), s->epoch);
    w->kind = SHARE_RESET;
    for (uint32_t i = 0; i < in->parts.n; i++)
        w->starts[cg_parts_find(&w->parts, &in->parts.v[i].topic, in->parts.v[i].partition) - w->parts.v] =
            in->starts[i];
    coord_answer(gs->x, q);
}

void sg_delete(struct groups *gs, struct coord_req *q)
{
    bool whole = q->api == KEY_DELETE_GROUPS;
    struct sg *s = idle_group(gs, q, false);
    if (!s)
        return;
    struct cg_parts topics = known_topics(s);
    if (!whole)
        topics = of_topics(s, topics, *(const struct cg_parts *)q->in, true);
    drop_topics(s, &s->initializing, topics);
    drop_topics(s, &s->initialized, topics);
    add(s, &s->deleting, topics);
    give_out(s, q, missing(s, topics), s->epoch)->kind = whole ? SHARE_DELETE_GROUP : SHARE_DELETE;
    coord_answer(gs->x, q);
}

// ---- its report ------------------------------------------------------------------------------------------------------
static int16_t finish(struct sg *s, const struct share_work *w)
{
    if (w->kind == SHARE_DELETE_GROUP && !s->members) {
        groups_drop(s->gs, s->group);
        return KERR_NONE;
    }
    if (w->starts) {
        drop_topics(s, &s->initializing, topics_of(s, w->parts));
        add(s, &s->initialized, w->parts);
        s->target_ms = 0;
        if (s->target_epoch >= s->epoch) // a target was made without these partitions
            sg_bump(s);
    } else {
        drop_topics(s, &s->deleting, topics_of(s, w->parts));
    }
    sg_emit_partitions(s);
    return w->kind == SHARE_DELETE_GROUP ? KERR_NON_EMPTY_GROUP : KERR_NONE;
}

void sg_work_done(struct groups *gs, struct coord_req *q)
{
    const struct share_work *w = q->in;
    struct sg *s = sg_of(groups_find(gs, q->group));
    if (!s || s->work_epoch != w->epoch) { // given out again, or by an earlier life of the coordinator
        coord_answer_error(gs->x, q, KERR_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    s->work_epoch = 0;
    coord_answer_error(gs->x, q, w->error ? w->error : finish(s, w));
}

// ---- the rest --------------------------------------------------------------------------------------------------------
void sg_describe_offsets(struct groups *gs, struct coord_req *q)
{
    const struct sg *s = sg_of(groups_find(gs, q->group));
    struct cg_parts *out = req_zalloc(q, sizeof(*out));
    if (s)
        *out = both(req_arena(q), s->initialized, *out);
    q->out = out;
    coord_answer(gs->x, q);
}

// Their state goes at the share coordinators, which see the same.
void sg_image(struct groups *gs, struct group *g)
{
    struct sg *s = sg_of(g);
    struct cg_parts known = known_topics(s), gone = room_for(s, known.n);
    for (uint32_t i = 0; i < known.n; i++)
        if (!partition_count(s, &known.v[i].topic))
            gone.v[gone.n++] = known.v[i];
    if (!gone.n)
        return;
    drop_topics(s, &s->initializing, gone);
    drop_topics(s, &s->initialized, gone);
    drop_topics(s, &s->deleting, gone);
    sg_emit_partitions(s);
}
