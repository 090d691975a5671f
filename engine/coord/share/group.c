// This file keeps a share group and its members in memory, handles ShareGroupDescribe, and implements the
// group type.
#include "engine/coord/share/share_private.h"

#include "proto/gen/share_group_describe_response.h"

// ---- members ---------------------------------------------------------------------------------------------------------
void sg_keep(struct sg *s, struct cg_parts *keep, const struct cg_parts *set)
{
    groups_account(s->gs, ((int64_t)(set ? set->n : 0) - keep->n) * (int64_t)sizeof(*keep->v));
    if (!set)
        cg_parts_free(keep);
    else if (cg_parts_keep(keep, set))
        sl_panic("coordinator: out of memory for the partitions of a share group");
}

static struct kp_str copy_text(char **at, struct kp_str s)
{
    if (s.n <= 0)
        return (struct kp_str){"", s.n};
    s.p = memcpy(*at, s.p, (size_t)s.n);
    *at += s.n;
    return s;
}

void sg_set_meta(struct sg_member *m, const sg_meta *meta)
{
    size_t n = (size_t)meta->subscribed_topic_names_n;
    size_t size =
        sizeof(*meta) + (size_t)(SL_MAX(meta->rack_id.n, 0) + meta->client_id.n + meta->client_host.n);
    for (size_t i = 0; i < n; i++)
        size += sizeof(struct kp_str) + (size_t)meta->subscribed_topic_names[i].n;
    sg_meta *own = must_calloc(size, 1);
    struct kp_str *names = (struct kp_str *)(own + 1);
    char *at = (char *)(names + n);
    own->rack_id = copy_text(&at, meta->rack_id);
    own->client_id = copy_text(&at, meta->client_id);
    own->client_host = copy_text(&at, meta->client_host);
    for (size_t i = 0; i < n; i++)
        names[i] = copy_text(&at, meta->subscribed_topic_names[i]);
    own->subscribed_topic_names = names;
    own->subscribed_topic_names_n = (int32_t)cg_str_sort(names, (uint32_t)n);
    groups_account(m->sg->gs, (int64_t)size - (int64_t)m->meta_size);
    free(m->meta);
    m->meta = own;
    m->meta_size = size;
}

struct sg_member *sg_member(struct sg *s, struct kp_str id, bool make)
{
    struct sg_member *m = NULL;
    HASH_FIND(hh, s->members, id.p, (unsigned)id.n, m);
    if (m || !make)
        return m;
    m = must_calloc(1, sizeof(*m));
    m->sg = s;
    m->id = group_strdup(id);
    m->previous_epoch = -1;
    HASH_ADD_KEYPTR(hh, s->members, m->id, (unsigned)id.n, m);
    groups_account(s->gs, sizeof(*m));
    sg_set_meta(m, &(sg_meta){.rack_id = KP_STR_NULL});
    return m;
}

void sg_member_free(struct sg_member *m)
{
    struct sg *s = m->sg;
    coord_timer_cancel(s->gs->x, &m->session);
    sg_keep(s, &m->assigned, NULL);
    sg_keep(s, &m->target, NULL);
    groups_account(s->gs, -(int64_t)(sizeof(*m) + m->meta_size));
    HASH_DEL(s->members, m);
    free(m->meta);
    free(m->id);
    free(m);
}

// ---- the group -------------------------------------------------------------------------------------------------------
struct sg *sg_new(struct groups *gs, struct group *g)
{
    struct sg *s = must_calloc(1, sizeof(*s));
    *s = (struct sg){.gs = gs, .group = g, .epoch = 1, .target_epoch = 1};
    groups_account(gs, sizeof(*s));
    group_reset(gs, g, &group_share_type, s);
    return s;
}

struct sg *sg_for(struct groups *gs, struct coord_req *q, bool make)
{
    struct group *g = groups_find(gs, q->group);
    if (sg_of(g))
        return sg_of(g);
    if (g || !make) {
        req_fail(gs, q, KERR_GROUP_ID_NOT_FOUND, "Group %.*s %s.", q->group.n, q->group.p,
                 g ? "is not a share group" : "not found");
    } else if (groups_full(gs, false)) {
        req_fail(gs, q, KERR_COORDINATOR_NOT_AVAILABLE, "The coordinator has reached its limit for groups.");
    } else if (!sg_record_fits(gs, q->group, 0)) {
        req_fail(gs, q, KERR_INVALID_GROUP_ID, "The group id is too long for message.max.bytes.");
    } else {
        struct sg *s = sg_new(gs, groups_make(gs, q->group));
        sg_emit_epoch(s);
        return s;
    }
    return NULL;
}

void sg_unmake(struct sg *s)
{
    struct groups *gs = s->gs;
    struct group *g = s->group;
    coord_emit_undo(gs->x);
    group_reset(gs, g, NULL, NULL);
    groups_collect(gs, g);
}

uint32_t sg_topics(const struct sg *s, struct kp_str **names)
{
    uint32_t n = 0;
    for (const struct sg_member *m = s->members; m; m = m->hh.next)
        n += (uint32_t)m->meta->subscribed_topic_names_n;
    *names = must_array(sg_scratch(s), n, sizeof(**names));
    n = 0;
    for (const struct sg_member *m = s->members; m; m = m->hh.next)
        for (int32_t i = 0; i < m->meta->subscribed_topic_names_n; i++)
            (*names)[n++] = m->meta->subscribed_topic_names[i];
    return cg_str_sort(*names, n);
}

struct kp_str sg_topic_name(const struct sg *s, const struct sl_uuid *id)
{
    const struct groups_env *env = s->gs->env;
    struct coord_topic t;
    return env->topics->by_id(env->r, id, &t) ? (struct kp_str){t.name, (int32_t)t.name_len} : KP_STR_LIT("");
}

void sg_bump(struct sg *s)
{
    struct kp_str *names;
    uint32_t n = sg_topics(s, &names);
    s->hash = groups_hash_topics(s->gs->env, names, n);
    s->epoch = cg_next_epoch(s->epoch);
    s->image = 0;
    sg_emit_epoch(s);
}

// ---- describe --------------------------------------------------------------------------------------------------------
static const char *state_name(const struct group *g)
{
    return sg_of(g)->members ? "Stable" : "Empty";
}

static void describe_member(struct coord_req *q, const struct sg_member *m,
                            struct kp_share_group_describe_response_member *o)
{
    struct kp_share_group_describe_response_assignment *a = &o->assignment;
    int32_t known = 0;
    o->member_id = req_str(q, kp_str_of(m->id));
    o->member_epoch = m->epoch;
    o->rack_id = req_str(q, m->meta->rack_id);
    o->client_id = req_str(q, m->meta->client_id);
    o->client_host = req_str(q, m->meta->client_host);
    o->subscribed_topic_names_n = m->meta->subscribed_topic_names_n;
    o->subscribed_topic_names =
        must_array(req_arena(q), (size_t)o->subscribed_topic_names_n, sizeof(struct kp_str));
    for (int32_t i = 0; i < o->subscribed_topic_names_n; i++)
        o->subscribed_topic_names[i] = req_str(q, m->meta->subscribed_topic_names[i]);
    SG_PARTS_PUT(req_arena(q), a->topic_partitions, &m->assigned);
    for (int32_t i = 0; i < a->topic_partitions_n; i++) {
        a->topic_partitions[i].topic_name =
            req_str(q, sg_topic_name(m->sg, &a->topic_partitions[i].topic_id));
        if (a->topic_partitions[i].topic_name.n)
            a->topic_partitions[known++] = a->topic_partitions[i];
    }
    a->topic_partitions_n = known;
}

void sg_describe(struct groups *gs, struct coord_req *q)
{
    const struct sg *s = sg_for(gs, q, false);
    if (!s)
        return;
    struct kp_share_group_describe_response_described_group *out = req_zalloc(q, sizeof(*out));
    kp_share_group_describe_response_described_group_init(out);
    out->group_id = q->group;
    out->group_state = kp_str_of(state_name(s->group));
    out->group_epoch = s->epoch;
    out->assignment_epoch = s->target_epoch;
    out->assignor_name = KP_STR_LIT("simple");
    out->members = must_array(req_arena(q), HASH_COUNT(s->members), sizeof(*out->members));
    for (const struct sg_member *m = s->members; m; m = m->hh.next)
        describe_member(q, m, &out->members[out->members_n++]);
    q->out = out;
    coord_answer(gs->x, q);
}

// ---- the kind --------------------------------------------------------------------------------------------------------
static struct kp_str protocol_type(const struct group *g)
{
    return KP_STR_LIT("share");
}

static bool is_empty(const struct group *g)
{
    return !sg_of(g)->members;
}

static uint32_t size(const struct group *g)
{
    return HASH_COUNT(sg_of(g)->members);
}

static enum group_expiry expiry(const struct group *g, int64_t *since)
{
    return GROUP_EXPIRY_NEVER;
}

// It has no committed offsets.
static int16_t check_commit(struct groups *gs, struct group *g, const struct group_claim *c)
{
    return KERR_GROUP_ID_NOT_FOUND;
}

static int16_t check_fetch(struct groups *gs, struct group *g, const struct group_claim *c)
{
    return KERR_NONE;
}

static int16_t check_offset_delete(const struct group *g)
{
    return KERR_GROUP_ID_NOT_FOUND;
}

static int16_t check_delete(const struct group *g)
{
    return is_empty(g) ? KERR_NONE : KERR_NON_EMPTY_GROUP;
}

static void loaded(struct groups *gs, struct group *g)
{
    for (struct sg_member *m = sg_of(g)->members; m; m = m->hh.next)
        sg_session_renew(m);
    sg_image(gs, g);
}

static void let_go(struct groups *gs, struct group *g, int16_t error)
{
    SL_ASSERT(sg_of(g)); // nothing is ever parked at a share group
}

static void destroy(struct groups *gs, struct group *g)
{
    struct sg *s = sg_of(g);
    while (s->members)
        sg_member_free(s->members);
    sg_keep(s, &s->initializing, NULL);
    sg_keep(s, &s->initialized, NULL);
    sg_keep(s, &s->deleting, NULL);
    groups_account(gs, -(int64_t)sizeof(*s));
    free(s);
}

// Without is_subscribed and check_commit_part, which are asked only of groups whose offsets can change.
const struct group_type group_share_type = {
    .kind = GROUP_SHARE,
    .name = "share",
    .stays = true,
    .state_name = state_name,
    .protocol_type = protocol_type,
    .is_empty = is_empty,
    .size = size,
    .expiry = expiry,
    .check_commit = check_commit,
    .check_fetch = check_fetch,
    .check_offset_delete = check_offset_delete,
    .check_delete = check_delete,
    .tombstones = sg_tombstones,
    .loaded = loaded,
    .image = sg_image,
    .let_go = let_go,
    .destroy = destroy,
};
