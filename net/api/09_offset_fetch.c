// OffsetFetch (key 9), versions 0-10: one group, from version 8 several; all topics when none are given; topics by id from
// version 10. Version 0 reads from ZooKeeper, and gets UNSUPPORTED_VERSION as from Kafka 3.9 in KRaft mode.
//
// Unlike in Kafka, an offset beyond lost cached records is lowered (engine/coord/groups/cached_offsets.h).
#include "engine/coord/groups/cached_offsets.h"
#include "net/api/epoch_ends.h"
#include "net/api/groups.h"
#include "net/api/long_list.h"

#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"

typedef struct kp_offset_fetch_request_offset_fetch_request_group in_group;
typedef struct kp_offset_fetch_request_offset_fetch_request_topics in_topic;
typedef struct kp_offset_fetch_response_offset_fetch_response_group out_group;
typedef struct kp_offset_fetch_response_offset_fetch_response_topics out_topic;
typedef struct kp_offset_fetch_response_offset_fetch_response_partitions out_part;

enum { TOPIC_IDS_SINCE = 10, GROUPS_SINCE = 8, TOP_ERROR_SINCE = 2 };

struct state {
    struct group_asks asks;
    struct kp_offset_fetch_request m;
    in_group *groups; // what coordinators are asked: all topics have names, and exist where they came by id
    const in_group *given;
    int16_t **errors; // of each group, as resolve returns them
    uint32_t n;
    struct check { // of an offset in a topic with write caching
        const struct cached_offset *offset;
        uint32_t group;
    } * checks;
    struct shard_epoch_part *ends; // of each check
    uint32_t checks_n;
};

// ---- questions ---------------------------------------------------------------------------------------------------------
// Versions 1 to 7 in the form of the later ones.
static in_group *single_group(struct req *r, const struct kp_offset_fetch_request *m)
{
    in_group *g = req_alloc(r, sizeof(*g));
    *g = (in_group){.group_id = m->group_id,
                    .member_id = KP_STR_NULL,
                    .member_epoch = -1,
                    .topics_n = m->topics_n < 0 ? -1 : m->topics_n};
    g->topics = req_alloc_array(r, (size_t)SL_MAX(m->topics_n, 0), sizeof(*g->topics));
    for (int32_t i = 0; i < m->topics_n; i++) {
        g->topics[i].name = m->topics[i].name;
        g->topics[i].partition_indexes = m->topics[i].partition_indexes;
        g->topics[i].partition_indexes_n = m->topics[i].partition_indexes_n;
    }
    return g;
}

// Returns for each topic that was given why the coordinator is not asked for it, or KERR_NONE.
static int16_t *resolve(struct req *r, const in_group *in, in_group *out)
{
    bool by_id = r->version >= TOPIC_IDS_SINCE;
    *out = *in;
    if (in->topics_n <= 0)
        return NULL;
    int16_t *errors = req_alloc_array(r, (size_t)in->topics_n, sizeof(*errors));
    out->topics = req_alloc_array(r, (size_t)in->topics_n, sizeof(*out->topics));
    out->topics_n = 0;
    for (int32_t i = 0; i < in->topics_n; i++) {
        const struct meta_topic *t = by_id ? api_topic_by_id(r, &in->topics[i].topic_id) : NULL;
        struct kp_str name = t ? api_copy(r, t->name) : in->topics[i].name;
        errors[i] = by_id && !t ? KERR_UNKNOWN_TOPIC_ID : auth_check(r, ACL_DESCRIBE, ACL_TOPIC, name);
        if (errors[i])
            continue;
        out->topics[out->topics_n] = in->topics[i];
        out->topics[out->topics_n++].name = name;
    }
    return errors;
}

// ---- answers -------------------------------------------------------------------------------------------------------------
static void refused_topic(struct req *r, const in_topic *in, int16_t error, out_topic *o)
{
    o->name = in->name;
    o->topic_id = in->topic_id;
    o->partitions_n = SL_MAX(in->partition_indexes_n, 0);
    o->partitions = req_alloc_array(r, (size_t)o->partitions_n, sizeof(*o->partitions));
    for (int32_t k = 0; k < o->partitions_n; k++)
        o->partitions[k] = (out_part){.partition_index = in->partition_indexes[k],
                                      .committed_offset = -1,
                                      .committed_leader_epoch = -1,
                                      .metadata = KP_STR_LIT(""),
                                      .error_code = error};
}

// Topics that were refused come back behind the others. Of all of a group's, those are left out that may not be described, and
// where ids are answered those that are gone.
static void topics_fill(struct req *r, const in_group *in, const int16_t *errors, out_group *g)
{
    bool by_id = r->version >= TOPIC_IDS_SINCE;
    int32_t room = g->topics_n + SL_MAX(in->topics_n, 0);
    out_topic *all = req_alloc_array(r, (size_t)room, sizeof(*all));
    int32_t n = 0;
    for (int32_t i = 0; i < g->topics_n; i++) {
        const struct meta_topic *t = by_id && in->topics_n < 0 ? api_topic(r, g->topics[i].name) : NULL;
        if (in->topics_n < 0 && ((by_id && !t) || !auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, g->topics[i].name)))
            continue;
        all[n] = g->topics[i];
        if (t)
            all[n].topic_id = t->id;
        if (by_id)
            all[n].name = KP_STR_LIT("");
        n++;
    }
    for (int32_t i = 0; i < in->topics_n; i++)
        if (errors[i])
            refused_topic(r, &in->topics[i], errors[i], &all[n++]);
    g->topics = all;
    g->topics_n = n;
}

static void group_fill(struct req *r, struct state *st, uint32_t i, out_group *o)
{
    const struct coord_req *q = groups_answer(r, i);
    kp_offset_fetch_response_offset_fetch_response_group_init(o);
    if (q->error) {
        o->error_code = q->error;
        o->topics_n = 0;
    } else {
        *o = ((const struct fetched_offsets *)q->out)->group;
        topics_fill(r, &st->given[i], st->errors[i], o);
    }
    o->group_id = q->group.n < 0 ? KP_STR_LIT("") : q->group;
}

// Version 1 has no error for the whole: each partition carries it.
static void error_everywhere(struct req *r, const in_group *in, struct kp_offset_fetch_response *out,
                             int16_t error)
{
    out->topics_n = SL_MAX(in->topics_n, 0);
    out->topics = req_alloc_array(r, (size_t)out->topics_n, sizeof(*out->topics));
    for (int32_t i = 0; i < out->topics_n; i++) {
        struct kp_offset_fetch_response_offset_fetch_response_topic *o = &out->topics[i];
        o->name = in->topics[i].name;
        o->partitions_n = SL_MAX(in->topics[i].partition_indexes_n, 0);
        o->partitions = req_alloc_array(r, (size_t)o->partitions_n, sizeof(*o->partitions));
        for (int32_t k = 0; k < o->partitions_n; k++) {
            kp_offset_fetch_response_offset_fetch_response_partition_init(&o->partitions[k]);
            o->partitions[k].partition_index = in->topics[i].partition_indexes[k];
            o->partitions[k].committed_offset = -1;
            o->partitions[k].metadata = KP_STR_LIT("");
            o->partitions[k].error_code = error;
        }
    }
}

static void single_fill(struct req *r, const out_group *g, struct kp_offset_fetch_response *out)
{
    out->error_code = g->error_code;
    out->topics_n = g->topics_n;
    out->topics = req_alloc_array(r, (size_t)g->topics_n, sizeof(*out->topics));
    for (int32_t i = 0; i < g->topics_n; i++) {
        struct kp_offset_fetch_response_offset_fetch_response_topic *o = &out->topics[i];
        o->name = g->topics[i].name;
        o->partitions_n = g->topics[i].partitions_n;
        o->partitions = req_alloc_array(r, (size_t)o->partitions_n, sizeof(*o->partitions));
        for (int32_t k = 0; k < o->partitions_n; k++) {
            const out_part *p = &g->topics[i].partitions[k];
            o->partitions[k] = (struct kp_offset_fetch_response_offset_fetch_response_partition){
                .partition_index = p->partition_index,
                .committed_offset = p->committed_offset,
                .committed_leader_epoch = p->committed_leader_epoch,
                .metadata = p->metadata,
                .error_code = p->error_code};
        }
    }
}

static void add_group(struct req *r, struct long_list *l, uint32_t i)
{
    out_group group;
    const struct kp_offset_fetch_response one = {.groups = &group, .groups_n = 1};
    group_fill(r, r->state, i, &group);
    LONG_LIST_ADD(l, &one, offset_fetch_response);
}

static void respond(struct req *r)
{
    struct state *st = r->state;
    struct kp_offset_fetch_response out;
    out_group group;
    if (r->version >= GROUPS_SINCE) {
        long_list_respond(r, st->n, true, add_group);
        return;
    }
    kp_offset_fetch_response_init(&out);
    group_fill(r, st, 0, &group);
    if (group.error_code && r->version < TOP_ERROR_SINCE)
        error_everywhere(r, st->given, &out, group.error_code);
    else
        single_fill(r, &group, &out);
    REQ_RESPOND(r, &out, offset_fetch_response);
}

// ---- topics with write caching ---------------------------------------------------------------------------------------------
static void apply_end(struct req *r, const struct check *c, const struct shard_epoch_part *end)
{
    const struct state *st = r->state;
    out_part *p = c->offset->part;
    if (!end->error) {
        if (end->leader_epoch < end->current_leader_epoch && end->end_offset >= 0)
            p->committed_offset = SL_MIN(p->committed_offset, end->end_offset);
        return;
    }
    // Only tools ask for all topics. And a client that commits leader epochs checks its position when a leader is elected (KIP-320),
    // so an offline partition need not keep it from its others.
    if (st->given[c->group].topics_n < 0 ||
        (end->error == KERR_LEADER_NOT_AVAILABLE && p->committed_leader_epoch >= 0))
        return;
    SL_LOG_EVERY(10000, SL_WARN, "net",
                 "a group waits for the leader of a topic with write caching partition=%.*s-%d error=%s",
                 c->offset->topic.n, c->offset->topic.p, p->partition_index, kerr_name(end->error));
    p->committed_offset = -1;
    p->error_code = KERR_COORDINATOR_LOAD_IN_PROGRESS;
    if (r->version >= TOP_ERROR_SINCE) // there, clients retry this error only if the whole group has it
        groups_answer(r, c->group)->error = p->error_code;
}

static void ends_found(struct req *r)
{
    const struct state *st = r->state;
    for (uint32_t i = 0; i < st->checks_n; i++)
        apply_end(r, &st->checks[i], &st->ends[i]);
    req_attempt(r, respond, true);
}

static void add_check(struct req *r, uint32_t group, const struct cached_offset *c)
{
    struct state *st = r->state;
    const struct meta_topic *t = api_topic(r, c->topic);
    if (!t || (uint32_t)c->part->partition_index >= t->partitions_n)
        return;
    st->ends[st->checks_n] = (struct shard_epoch_part){
        .topic_id = t->id, .partition = c->part->partition_index, .leader_epoch = c->epoch};
    st->checks[st->checks_n++] = (struct check){c, group};
}

static const struct fetched_offsets *offsets_of(struct req *r, uint32_t group)
{
    static const struct fetched_offsets NONE;
    return groups_answer(r, group)->error ? &NONE : groups_answer(r, group)->out;
}

static void answered(struct req *r)
{
    struct state *st = r->state;
    size_t n = 0;
    for (uint32_t i = 0; i < st->n; i++)
        n += offsets_of(r, i)->cached_n;
    if (!n) {
        respond(r);
        return;
    }
    st->checks = req_alloc_array(r, n, sizeof(*st->checks));
    st->ends = req_alloc_array(r, n, sizeof(*st->ends));
    for (uint32_t i = 0; i < st->n; i++)
        for (const struct cached_offset *c = offsets_of(r, i)->cached; c; c = c->next)
            add_check(r, i, c);
    epoch_ends_ask(r, st->ends, st->checks_n, ends_found);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, offset_fetch_request))
        return;
    bool several = r->version >= GROUPS_SINCE;
    st->given = several ? st->m.groups : single_group(r, &st->m);
    st->n = several ? (uint32_t)SL_MAX(st->m.groups_n, 0) : 1;
    st->groups = req_alloc_array(r, st->n, sizeof(*st->groups));
    st->errors = req_alloc_array(r, st->n, sizeof(*st->errors));
    if (!groups_init(r, st->n))
        return;
    for (uint32_t i = 0; i < st->n; i++) {
        groups_ask(r, i, st->given[i].group_id, &st->groups[i]);
        if (r->version == 0 && groups_answer(r, i)->error != KERR_GROUP_AUTHORIZATION_FAILED)
            groups_answer(r, i)->error = groups_refuse_zookeeper(r);
        if (!groups_answer(r, i)->error)
            st->errors[i] = resolve(r, &st->given[i], &st->groups[i]);
        groups_answer(r, i)->require_stable = st->m.require_stable;
    }
    groups_send(r, answered);
}

const struct api_handler api_offset_fetch = {.key = 9, .min = 0, .max = 10, .start = start};
