// This file handles ShareGroupHeartbeat (76), by which members join, stay, change subscriptions and leave,
// and computes the target assignment.
#include "engine/coord/share/share_private.h"

#include "engine/base/log.h"
#include "engine/coord/share/assign.h"
#include "proto/gen/share_group_heartbeat_response.h"

enum { JOIN_EPOCH = 0, LEAVE_EPOCH = -1 };

typedef struct kp_share_group_heartbeat_request request;
typedef struct kp_share_group_heartbeat_response response;

// ---- leaving ---------------------------------------------------------------------------------------------------------
static void remove_member(struct sg_member *m)
{
    struct sg *s = m->sg;
    struct kp_str id = kp_str_of(must_have(arena_strndup(sg_scratch(s), m->id, strlen(m->id))));
    sg_member_free(m);
    sg_bump(s);
    sg_emit_gone(s, id);
    if (s->members)
        return;
    s->target_epoch = s->epoch; // an empty group has its target
    s->target_ms = 0;
    sg_emit_target_epoch(s);
}

static void session_over(struct coord_timer *t, void *co)
{
    struct sg_member *m = SL_CONTAINER_OF(t, struct sg_member, session);
    sl_log(SL_INFO, "coord", "share group %s: member %s is removed: no heartbeat within its session timeout",
           m->sg->group->id, m->id);
    remove_member(m);
}

void sg_session_renew(struct sg_member *m)
{
    struct groups *gs = m->sg->gs;
    m->session.fire = session_over;
    coord_timer_set(gs->x, &m->session,
                    group_setting(gs->env, m->sg->group->id, "share.session.timeout.ms",
                                  CFG_GROUP_SHARE_SESSION_TIMEOUT_MS));
}

// ---- the target ------------------------------------------------------------------------------------------------------
static struct cg_parts subscribed(const struct sg_member *m)
{
    const struct groups_env *env = m->sg->gs->env;
    const struct kp_str *names = m->meta->subscribed_topic_names;
    size_t n = (size_t)m->meta->subscribed_topic_names_n;
    struct cg_parts topics = {must_array(sg_scratch(m->sg), n, sizeof(struct cg_part)), 0};
    struct coord_topic t;
    for (size_t i = 0; i < n; i++)
        if (env->topics->by_name(env->r, names[i].p, (size_t)names[i].n, &t))
            cg_parts_push(&topics, &t.id, 0, 0);
    cg_parts_sort(&topics);
    return topics;
}

static bool target_due(const struct sg *s)
{
    int64_t age = s->gs->x->wall_ms - s->target_ms;
    if (s->target_epoch >= s->epoch || sg_busy(s))
        return false;
    return !s->target_ms || age < 0 ||
           age >= group_setting(s->gs->env, s->group->id, "share.assignment.interval.ms",
                                CFG_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS);
}

static void compute_target(struct sg *s)
{
    uint32_t n = 0;
    struct share_assignee *v = must_array(sg_scratch(s), HASH_COUNT(s->members), sizeof(*v));
    for (const struct sg_member *m = s->members; m; m = m->hh.next)
        v[n++] = (struct share_assignee){.topics = subscribed(m), .had = m->target};
    share_assign(&s->initialized, v, n, sg_scratch(s));
    for (struct sg_member *m = s->members; m; m = m->hh.next, v++) {
        if (cg_parts_same(&m->target, &v->gets))
            continue;
        sg_keep(s, &m->target, &v->gets);
        sg_emit_target(m);
    }
    s->target_epoch = s->epoch;
    s->target_ms = s->gs->x->wall_ms;
    sg_emit_target_epoch(s);
}

// Brings a member to its target, without the topics that it has given up since that was made. True: its partitions changed.
static bool move_on(struct sg_member *m)
{
    struct sg *s = m->sg;
    if (m->epoch == s->target_epoch && s->target_epoch == s->epoch)
        return false;
    struct cg_parts topics = subscribed(m), now = {must_array(sg_scratch(s), m->target.n, sizeof(*now.v)), 0};
    for (uint32_t i = 0; i < m->target.n; i++)
        if (cg_parts_find(&topics, &m->target.v[i].topic, 0))
            now.v[now.n++] = m->target.v[i];
    bool changed = !cg_parts_same(&now, &m->assigned);
    if (!changed && m->epoch == s->target_epoch)
        return false;
    if (m->epoch != s->target_epoch)
        m->previous_epoch = m->epoch;
    m->epoch = s->target_epoch;
    sg_keep(s, &m->assigned, &now);
    sg_emit_current(m);
    return changed;
}

// ---- what a member says ----------------------------------------------------------------------------------------------
static const char *invalid(const request *m)
{
    if (!group_text_ok(m->member_id) ||
        !group_texts_ok(m->subscribed_topic_names, m->subscribed_topic_names_n))
        return "A string in the request contains a zero byte.";
    if (group_text_blank(m->member_id))
        return "MemberId can't be empty.";
    if (group_text_blank(m->group_id))
        return "GroupId can't be empty.";
    if (group_text_blank(m->rack_id))
        return "RackId can't be empty.";
    if (m->member_epoch == JOIN_EPOCH && m->subscribed_topic_names_n <= 0)
        return "SubscribedTopicNames must be set in first request.";
    return m->member_epoch < LEAVE_EPOCH ? "MemberEpoch is invalid." : NULL;
}

// False: the request is answered. `m` is NULL for one who is no member.
static bool admit(struct sg *s, const struct sg_member *m, struct coord_req *q, const request *in)
{
    int64_t max = cfg_int(groups_config(s->gs->env), CFG_GROUP_SHARE_MAX_SIZE);
    int32_t epoch = in->member_epoch;
    if (!m && epoch != JOIN_EPOCH)
        req_fail(s->gs, q, KERR_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %s.",
                 in->member_id.n, in->member_id.p, s->group->id);
    else if (!m && HASH_COUNT(s->members) >= max)
        req_fail(s->gs, q, KERR_GROUP_MAX_SIZE_REACHED,
                 "The share group has reached its maximum capacity of %d members.", (int)max);
    else if (m && epoch > 0 && epoch != m->epoch && epoch != m->previous_epoch)
        req_fail(s->gs, q, KERR_FENCED_MEMBER_EPOCH,
                 "The member's epoch is %d, not %d. It must give up its partitions and join again.", m->epoch,
                 epoch);
    return !q->answered;
}

// What is null in a heartbeat is as before.
static sg_meta read_meta(struct sg *s, const struct sg_member *m, const struct coord_req *q,
                         const request *in)
{
    sg_meta meta = m ? *m->meta : (sg_meta){.rack_id = KP_STR_NULL};
    meta.client_id = q->client_id.n < 0 ? KP_STR_LIT("") : q->client_id;
    meta.client_host = q->client_host;
    if (in->rack_id.n >= 0)
        meta.rack_id = in->rack_id;
    if (in->subscribed_topic_names_n >= 0) {
        uint32_t n = (uint32_t)in->subscribed_topic_names_n;
        meta.subscribed_topic_names = must_array(sg_scratch(s), n, sizeof(struct kp_str));
        for (uint32_t i = 0; i < n; i++)
            meta.subscribed_topic_names[i] = in->subscribed_topic_names[i];
        meta.subscribed_topic_names_n = (int32_t)cg_str_sort(meta.subscribed_topic_names, n);
    }
    return meta;
}

static bool same_topics(const sg_meta *a, const sg_meta *b)
{
    bool same = a->subscribed_topic_names_n == b->subscribed_topic_names_n;
    for (int32_t i = 0; same && i < a->subscribed_topic_names_n; i++)
        same = kp_str_eq(a->subscribed_topic_names[i], b->subscribed_topic_names[i]);
    return same;
}

// The member as its heartbeat has it, made if need be. NULL: the request is answered.
static struct sg_member *take_news(struct sg *s, struct sg_member *m, struct coord_req *q, const request *in)
{
    sg_meta meta = read_meta(s, m, q, in);
    bool topics = !m || !same_topics(m->meta, &meta);
    if (!topics && kp_str_eq(meta.rack_id, m->meta->rack_id) &&
        kp_str_eq(meta.client_id, m->meta->client_id) && kp_str_eq(meta.client_host, m->meta->client_host))
        return m;
    if (!sg_record_fits(s->gs, q->group, kp_share_group_member_metadata_value_size(&meta, 0)))
        req_fail(s->gs, q, KERR_INVALID_REQUEST, "The subscription is too large for message.max.bytes.");
    else if (topics && groups_full(s->gs, true))
        req_fail(s->gs, q, KERR_COORDINATOR_NOT_AVAILABLE,
                 "The coordinator has reached its limit for members.");
    if (q->answered)
        return NULL;
    if (!s->members) // nobody is disturbed by a new target
        s->target_ms = 0;
    m = sg_member(s, in->member_id, true);
    sg_set_meta(m, &meta);
    if (topics)
        sg_bump(s);
    sg_emit_member(m);
    return m;
}

// Topics come, grow and go. As in Kafka, a target that is due does not wait for the state of new partitions.
static void update_group(struct sg *s, struct coord_req *q, bool may_work, int32_t old_epoch)
{
    const struct groups_env *env = s->gs->env;
    uint64_t image = env->topics->version(env->r);
    bool look = s->image != image;
    struct kp_str *names = NULL;
    uint32_t n = look ? sg_topics(s, &names) : 0;
    if (look && groups_hash_topics(env, names, n) != s->hash)
        sg_bump(s);
    if (target_due(s))
        compute_target(s);
    if (look && sg_initialize(s, q, names, n, may_work, old_epoch))
        s->image = image;
}

// ---- the request -----------------------------------------------------------------------------------------------------
static response *respond(struct coord_req *q, const request *in, int32_t epoch)
{
    response *out = req_zalloc(q, sizeof(*out));
    kp_share_group_heartbeat_response_init(out);
    out->member_id = in->member_id;
    out->member_epoch = epoch;
    q->out = out;
    return out;
}

static void stay(struct sg_member *m, struct coord_req *q, const struct share_beat *beat, int32_t old_epoch)
{
    struct sg *s = m->sg;
    sg_session_renew(m);
    update_group(s, q, !beat->again, old_epoch);
    if (q->work)
        return;
    bool missed = beat->m.member_epoch != m->epoch; // the last answer did not arrive
    bool changed = move_on(m);
    response *out = respond(q, &beat->m, m->epoch);
    out->heartbeat_interval_ms = group_setting(s->gs->env, s->group->id, "share.heartbeat.interval.ms",
                                               CFG_GROUP_SHARE_HEARTBEAT_INTERVAL_MS);
    if (changed || missed || beat->m.subscribed_topic_names_n >= 0) {
        out->assignment = req_zalloc(q, sizeof(*out->assignment));
        SG_PARTS_PUT(req_arena(q), out->assignment->topic_partitions, &m->assigned);
    }
}

void sg_heartbeat(struct groups *gs, struct coord_req *q)
{
    const struct share_beat *beat = q->in;
    const request *in = &beat->m;
    const char *why = invalid(in);
    if (why) {
        req_fail(gs, q, KERR_INVALID_REQUEST, "%s", why);
        return;
    }
    bool is_new = !groups_find(gs, q->group);
    struct sg *s = sg_for(gs, q, in->member_epoch == JOIN_EPOCH);
    struct sg_member *m = s ? sg_member(s, in->member_id, false) : NULL;
    if (!s || !admit(s, m, q, in))
        return;
    if (in->member_epoch == LEAVE_EPOCH) {
        remove_member(m);
        respond(q, in, LEAVE_EPOCH);
    } else {
        int32_t old_epoch = s->epoch;
        m = take_news(s, m, q, in);
        if (!m && is_new)
            sg_unmake(s);
        if (!m)
            return;
        stay(m, q, beat, old_epoch);
    }
    coord_answer(gs->x, q);
}
