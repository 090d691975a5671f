// This file handles StreamsGroupHeartbeat (88), by which a member joins, stays or leaves. Each check returns
// false once it has responded with an error.
#include "engine/coord/streams/streams_private.h"

#include <stdio.h>

typedef struct kp_streams_group_heartbeat_request request;

enum { STATUS_MAX = 5 };

struct beat {
    struct groups *gs;
    struct coord_req *q;
    const request *in;
    struct arena a;
    struct streams *s;        // NULL: not yet one
    struct streams_member *m; // likewise
    bool replaces;            // m is a static member that has left, and the sender takes its place
    struct topology *offered; // by one who joins
    struct tasks owned, offsets, end_offsets;
    streams_meta meta; // as it will be
    bool meta_changed, endpoint_changed, rebalances;
    struct streams_answer *out;
};

#define REFUSE(b, ...) (req_fail((b)->gs, (b)->q, __VA_ARGS__), false)

// ---- checks ----------------------------------------------------------------------------------------------------------------
// What the protocol has fields for, and Kafka 4.4 refuses as well.
static const char *unsupported(const request *m)
{
    for (int32_t i = 0; m->topology && i < m->topology->subtopologies_n; i++)
        if (m->topology->subtopologies[i].source_topic_regex_n > 0)
            return "Regular expressions for source topics are not supported yet.";
    return NULL;
}

static const char *invalid(const request *m)
{
    bool joins = m->member_epoch == STREAMS_JOIN_EPOCH;
    int lists = (m->active_tasks_n >= 0) + (m->standby_tasks_n >= 0) + (m->warmup_tasks_n >= 0);
    const struct {
        bool broken;
        const char *text;
    } rules[] = {
        {group_text_blank(m->member_id), "MemberId can't be empty."},
        {!group_text_ok(m->member_id), "MemberId can't contain a zero byte."},
        {group_text_blank(m->group_id), "GroupId can't be empty."},
        {group_text_blank(m->instance_id), "InstanceId can't be empty."},
        {group_text_blank(m->rack_id), "RackId can't be empty."},
        {joins && m->rebalance_timeout_ms == -1, "RebalanceTimeoutMs must be provided in first request."},
        {joins && m->active_tasks_n, "ActiveTasks must be empty when (re-)joining."},
        {joins && m->standby_tasks_n, "StandbyTasks must be empty when (re-)joining."},
        {joins && m->warmup_tasks_n, "WarmupTasks must be empty when (re-)joining."},
        {joins && !m->topology, "Topology must be non-null when (re-)joining."},
        {m->member_epoch == STREAMS_STATIC_LEAVE_EPOCH && m->instance_id.n < 0, "InstanceId can't be null."},
        {lists % 3 != 0, "If one task-type is non-null, all must be non-null."},
        {!joins && m->topology, "Topology can only be provided when (re-)joining."},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(rules); i++)
        if (rules[i].broken)
            return rules[i].text;
    return NULL;
}

static bool few_enough(const struct kp_streams_group_heartbeat_request_task_ids *v, int32_t n)
{
    int64_t tasks = 0;
    for (int32_t i = 0; i < n; i++) {
        if (v[i].subtopology_id.n > STREAMS_ID_MAX)
            return false;
        tasks += v[i].partitions_n;
    }
    return tasks <= STREAMS_TASKS_MAX;
}

static bool check_request(struct beat *b)
{
    const request *in = b->in;
    const char *why = unsupported(in) ?: invalid(in);
    if (why)
        return REFUSE(b, KERR_INVALID_REQUEST, "%s", why);
    if (in->member_epoch < STREAMS_STATIC_LEAVE_EPOCH)
        return REFUSE(b, KERR_INVALID_REQUEST, "MemberEpoch is %d, but must be greater than or equal to -2.",
                      in->member_epoch);
    // All but the offsets becomes records, each of which must fit a batch.
    request stored = *in;
    stored.task_offsets_n = stored.task_end_offsets_n = -1;
    int64_t size = kp_streams_group_heartbeat_request_size(&stored, b->q->version);
    if (size < 0 || !coord_bytes_fit(b->gs->x, 2 * (size_t)size, "group", b->q->group))
        return REFUSE(b, KERR_INVALID_REQUEST, "A heartbeat may have %zu bytes.", b->gs->x->batch_limit / 2);
    if (!few_enough(in->active_tasks, in->active_tasks_n) ||
        !few_enough(in->standby_tasks, in->standby_tasks_n) ||
        !few_enough(in->warmup_tasks, in->warmup_tasks_n) ||
        SL_MAX(in->task_offsets_n, in->task_end_offsets_n) > STREAMS_TASKS_MAX)
        return REFUSE(b, KERR_INVALID_REQUEST, "The heartbeat names tasks that no topology can have.");
    TASKS_READ(&b->owned, TASK_ACTIVE, in->active_tasks, &b->a);
    TASKS_READ(&b->owned, TASK_STANDBY, in->standby_tasks, &b->a);
    TASKS_READ(&b->owned, TASK_WARMUP, in->warmup_tasks, &b->a);
    tasks_sort(&b->owned);
    return true;
}

// Unlike Kafka, this lets the owner of an instance id join again, as it must after it was fenced or lost the response to its join.
static bool check_instance(struct beat *b)
{
    struct kp_str member = b->in->member_id, instance = b->in->instance_id;
    bool joins = b->in->member_epoch == STREAMS_JOIN_EPOCH,
         owns = b->m && kp_str_eq(b->m->instance, instance);
    struct streams_member *owner = owns ? b->m : streams_find_instance(b->s, instance);
    if (!owner)
        return joins ||
               REFUSE(b, KERR_UNKNOWN_MEMBER_ID, "Instance id %.*s is unknown.", instance.n, instance.p);
    b->m = owner;
    b->replaces = joins && owner->at.epoch == STREAMS_STATIC_LEAVE_EPOCH;
    if (owns || b->replaces)
        return true;
    if (joins)
        return REFUSE(b, KERR_UNRELEASED_INSTANCE_ID,
                      "Static member %.*s with instance id %.*s cannot join the group because the instance "
                      "id is owned by %s member.",
                      member.n, member.p, instance.n, instance.p, owner->id.p);
    return REFUSE(b, KERR_FENCED_INSTANCE_ID,
                  "Static member %.*s with instance id %.*s was fenced by member %s.", member.n, member.p,
                  instance.n, instance.p, owner->id.p);
}

static bool find_member(struct beat *b)
{
    struct kp_str id = b->q->group, member = b->in->member_id;
    const struct group *g = groups_find(b->gs, id);
    bool joins = b->in->member_epoch == STREAMS_JOIN_EPOCH;
    b->s = streams_of(g);
    b->m = b->s ? streams_find(b->s, member) : NULL;
    if (g && !b->s && !(joins && group_kind(g) <= GROUP_CLASSIC && group_rules(g)->is_empty(g)))
        return REFUSE(b, KERR_GROUP_ID_NOT_FOUND, "Group %s is not a streams group.", g->id);
    if (!g && !joins)
        return REFUSE(b, KERR_GROUP_ID_NOT_FOUND, "%s %.*s not found.",
                      b->in->member_epoch < 0 ? "Group" : "Streams group", id.n, id.p);
    if (b->s && b->in->instance_id.n >= 0 && !check_instance(b))
        return false;
    if (!joins && (!b->m || !b->s->topology))
        return REFUSE(b, KERR_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %s.", member.n,
                      member.p, g->id);
    if (b->m)
        return true;
    int64_t most = cfg_int(groups_config(b->gs->env), CFG_GROUP_STREAMS_MAX_SIZE);
    if (b->s && HASH_COUNT(b->s->members) >= most)
        return REFUSE(b, KERR_GROUP_MAX_SIZE_REACHED,
                      "The streams group has reached its maximum capacity of %d members.", (int)most);
    if (groups_full(b->gs, g != NULL))
        return REFUSE(b, KERR_COORDINATOR_NOT_AVAILABLE, "The coordinator has reached its limit for groups.");
    return true;
}

// The epoch before is good from a member whose last answer was lost, if it holds nothing but what it should.
static bool check_epoch(struct beat *b)
{
    int32_t epoch = b->in->member_epoch;
    if (epoch == STREAMS_JOIN_EPOCH || epoch == b->m->at.epoch)
        return true;
    const struct streams_position *at = &b->m->at;
    if (epoch < at->epoch && epoch == at->previous && b->in->active_tasks_n >= 0 &&
        tasks_common(&b->owned, &at->assigned) == b->owned.n)
        return true;
    return REFUSE(b, KERR_FENCED_MEMBER_EPOCH,
                  "The streams group member has a %s member epoch (%d) than the one known by the group "
                  "coordinator (%d). The member must abandon all its partitions and rejoin.",
                  epoch > at->epoch ? "greater" : "smaller", epoch, at->epoch);
}

static bool check_topology(struct beat *b)
{
    struct topology *t = b->s ? b->s->topology : NULL;
    struct topology *o = b->offered = b->in->topology ? topology_of_request(b->in->topology) : NULL;
    if (o && (!t || o->malformed))
        t = o;
    else if (o && o->value.epoch >= t->value.epoch &&
             (o->bytes.n != t->bytes.n || memcmp(o->bytes.p, t->bytes.p, (size_t)o->bytes.n) != 0))
        return REFUSE(b, KERR_INVALID_REQUEST, "Topology updates are not supported yet.");
    SL_ASSERT(t);
    topology_plan(t, b->gs->env);
    if (t->status == STREAMS_INVALID)
        return REFUSE(b, KERR_STREAMS_INVALID_TOPOLOGY, "%s", t->detail);
    for (uint32_t i = 0; t->status == STREAMS_READY && i < b->owned.n; i++) {
        struct kp_str id = b->owned.v[i].subtopology;
        int32_t node = topology_node_of(t, id), p = b->owned.v[i].partition;
        if (node < 0)
            return REFUSE(b, KERR_INVALID_REQUEST, "Subtopology %.*s does not exist in the topology.", id.n,
                          id.p);
        if (p < 0 || p >= t->nodes[node].tasks)
            return REFUSE(b, KERR_INVALID_REQUEST,
                          "Task %d for subtopology %.*s is invalid. Number of tasks for this subtopology: %d",
                          p, id.n, id.p, t->nodes[node].tasks);
    }
    return true;
}

// A member reports whatever its state directory holds, so these tasks need not be in the topology.
static bool read_offsets(struct beat *b, struct tasks *out,
                         const struct kp_streams_group_heartbeat_request_task_offset *v, int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        tasks_add(out,
                  (struct task){v[i].subtopology_id, v[i].partition, TASK_ACTIVE, {.offset = v[i].offset}},
                  &b->a);
    tasks_sort(out);
    bool *seen = streams_array(&b->a, out->n, sizeof(*seen));
    for (int32_t i = 0; i < n && out->n < (uint32_t)n; i++) {
        struct task t = {.subtopology = v[i].subtopology_id, .partition = v[i].partition};
        ptrdiff_t at = tasks_find(out, &t) - out->v;
        if (seen[at])
            return REFUSE(b, KERR_INVALID_REQUEST,
                          "Task offsets contain a duplicate entry for subtopology %.*s and partition %d.",
                          t.subtopology.n, t.subtopology.p, t.partition);
        seen[at] = true;
    }
    return true;
}

static bool check_offsets(struct beat *b)
{
    return read_offsets(b, &b->offsets, b->in->task_offsets, b->in->task_offsets_n) &&
           read_offsets(b, &b->end_offsets, b->in->task_end_offsets, b->in->task_end_offsets_n);
}

static bool same_endpoint(const streams_meta *a, const streams_meta *b)
{
    if (!a->user_endpoint || !b->user_endpoint)
        return a->user_endpoint == b->user_endpoint;
    return a->user_endpoint->port == b->user_endpoint->port &&
           kp_str_eq(a->user_endpoint->host, b->user_endpoint->host);
}

// A static member may restart with another host, client id or endpoint, and causes no rebalance.
static bool needs_rebalance(const struct beat *b, const streams_meta *old, size_t meta_bytes)
{
    const streams_meta *v = &b->meta;
    if (!b->m || b->in->instance_id.n < 0)
        return b->meta_changed;
    if (b->replaces &&
        meta_bytes + tasks_bytes(&b->m->target) + tasks_bytes(&b->m->at.assigned) > b->gs->x->batch_limit / 2)
        return true; // the records of streams_put_successor may need several batches
    return v->topology_epoch != old->topology_epoch || !kp_str_eq(v->rack_id, old->rack_id) ||
           !kp_str_eq(v->process_id, old->process_id) || !streams_tags_equal(v, old);
}

// A heartbeat says only what has changed.
static bool merge_meta(struct beat *b)
{
    const request *in = b->in;
    streams_meta *v = &b->meta;
    streams_meta_of(b->m, v, &b->a);
    const streams_meta old = *v;
    v->instance_id = in->instance_id.n < 0 ? v->instance_id : in->instance_id;
    v->client_id = b->q->client_id.n < 0 ? KP_STR_LIT("") : b->q->client_id;
    v->client_host = b->q->client_host;
    v->rack_id = in->rack_id.n < 0 ? v->rack_id : in->rack_id;
    v->process_id = in->process_id.n < 0 ? v->process_id : in->process_id;
    v->rebalance_timeout_ms =
        in->rebalance_timeout_ms == -1 ? v->rebalance_timeout_ms : in->rebalance_timeout_ms;
    v->topology_epoch = in->topology ? in->topology->epoch : v->topology_epoch;
    if (in->client_tags_n >= 0) {
        PAIRS_COPY(v->client_tags, in->client_tags, &b->a);
        streams_sort_tags(v);
    }
    if (in->member_epoch == STREAMS_JOIN_EPOCH)
        v->user_endpoint = NULL;
    if (in->user_endpoint) {
        STREAMS_ARRAY(&b->a, v->user_endpoint, 1);
        v->user_endpoint->host = in->user_endpoint->host;
        v->user_endpoint->port = in->user_endpoint->port;
    }
    int64_t size = kp_streams_group_member_metadata_value_size(v, 0);
    struct kp_writer w = {.buf = streams_array(&b->a, size, 1), .cap = (size_t)size};
    // Decoding makes v independent of the member's old metadata, which the next record frees.
    if (size < 0 || kp_streams_group_member_metadata_value_encode(v, 0, &w) ||
        kp_streams_group_member_metadata_value_decode(v, w.buf, (size_t)size, 0, &b->a) < 0)
        return REFUSE(b, KERR_INVALID_REQUEST, "The member's metadata cannot be stored.");
    if (b->m && size > b->m->meta.n && groups_full(b->gs, true))
        return REFUSE(b, KERR_COORDINATOR_NOT_AVAILABLE,
                      "The coordinator has reached its memory limit for groups.");
    b->meta_changed = !b->m || !kp_str_eq(b->m->meta, (struct kp_str){(const char *)w.buf, (int32_t)size});
    b->endpoint_changed = !same_endpoint(v, &old);
    b->rebalances = needs_rebalance(b, &old, (size_t)size);
    return true;
}

// ---- the answer ------------------------------------------------------------------------------------------------------------
static void begin_answer(struct beat *b)
{
    b->q->out = b->out = req_zalloc(b->q, sizeof(*b->out));
    kp_streams_group_heartbeat_response_init(&b->out->response);
    STREAMS_ARRAY(req_arena(b->q), b->out->response.status, STATUS_MAX);
    b->out->response.member_id = b->in->member_id;
    b->out->response.member_epoch = b->in->member_epoch;
}

static struct kp_str *tell(struct beat *b, enum streams_status code, const char *detail)
{
    struct kp_streams_group_heartbeat_response_status *o =
        &b->out->response.status[b->out->response.status_n++];
    o->status_code = (int8_t)code;
    o->status_detail = req_str(b->q, kp_str_of(detail));
    return &o->status_detail;
}

static void list_missing(struct streams_answer *out, const struct topology *t, struct arena *a)
{
    STREAMS_ARRAY(a, out->missing, t->topics_n);
    for (uint32_t i = 0; i < t->topics_n; i++) {
        const struct topology_topic *x = &t->topics[i];
        if (!x->internal || x->found)
            continue;
        internal_topic *o = &out->missing[out->missing_n++];
        o->name = streams_str(a, x->name);
        o->partitions = x->planned;
        o->replication_factor = x->internal->replication_factor;
        PAIRS_COPY(o->topic_configs, x->internal->topic_configs, a);
    }
}

static void tell_status(struct beat *b, const char *delayed)
{
    const struct topology *t = b->s->topology;
    char text[512];
    if (b->meta.topology_epoch < t->value.epoch) {
        snprintf(text, sizeof(text),
                 "The member's topology epoch %d is behind the group's topology epoch %d.",
                 b->meta.topology_epoch, t->value.epoch);
        tell(b, STREAMS_STALE_TOPOLOGY, text);
    }
    if (delayed)
        tell(b, STREAMS_DELAYED, delayed);
    if (t->status != STREAMS_READY)
        b->out->missing_detail = tell(b, t->status, t->detail);
    if (t->status == STREAMS_MISSING_INTERNAL)
        list_missing(b->out, t, req_arena(b->q));
    if (b->s->shutdown_by) {
        snprintf(text, sizeof(text),
                 "Streams group member %.256s encountered a fatal error and requested a shutdown for the "
                 "entire application.",
                 b->s->shutdown_by);
        tell(b, STREAMS_SHUTDOWN, text);
    }
    const char *missing =
        b->q->version >= 1 ? streams_missing_tags(b->s->epoch.rack_tags, &b->meta, &b->a) : NULL;
    if (missing)
        tell(b, STREAMS_MISSING_TAGS, missing);
}

static void tell_tasks(struct beat *b, bool changed)
{
    struct kp_streams_group_heartbeat_response *o = &b->out->response;
    struct streams *s = b->s;
    const struct tasks *assigned = &b->m->at.assigned;
    bool joins = b->in->member_epoch == STREAMS_JOIN_EPOCH;
    // Who reports other tasks than it should have may have lost the answer that told them.
    bool astray = b->in->active_tasks_n >= 0 && !tasks_equal(&b->owned, assigned);
    o->member_epoch = b->m->at.epoch;
    streams_tell_settings(s, o);
    if (joins || changed || astray) {
        TASKS_WRITE(o->active_tasks, assigned, TASK_ACTIVE, req_arena(b->q));
        TASKS_WRITE(o->standby_tasks, assigned, TASK_STANDBY, req_arena(b->q));
        o->warmup_tasks_n = 0;
    }
    if (b->endpoint_changed || (changed && b->meta.user_endpoint))
        s->endpoints_epoch = s->endpoints_epoch % INT32_MAX + 1;
    // The epoch is 0 after a load, like that of a member that knows no endpoints yet.
    if (s->endpoints_epoch != b->in->endpoint_information_epoch || (joins && b->meta.user_endpoint))
        streams_tell_endpoints(s, o, req_arena(b->q));
    o->endpoint_information_epoch = s->endpoints_epoch;
}

// ---- changes ---------------------------------------------------------------------------------------------------------------
static void note_shutdown(struct beat *b)
{
    if (b->in->shutdown_application && !b->s->shutdown_by)
        b->s->shutdown_by = group_strdup(b->in->member_id);
}

static void make_group(struct beat *b)
{
    struct group *g = groups_make(b->gs, b->q->group);
    if (g->type) // an empty classic group: its offsets stay
        g->type->tombstones(b->gs, g);
    b->s = streams_new(b->gs, g);
}

// Offsets are only hints for the assignor, so at the memory limit a larger report is ignored.
static void keep_offsets(struct beat *b, struct tasks *kept, const struct tasks *reported)
{
    if (!groups_full(b->gs, true) || tasks_bytes(reported) <= tasks_bytes(kept))
        streams_set_tasks(b->gs, kept, *reported);
}

static void update_member(struct beat *b)
{
    struct kp_str id = b->in->member_id;
    if (b->replaces) {
        struct streams_member *same_id = streams_find(b->s, id);
        if (same_id && same_id != b->m)
            streams_put_gone(same_id);
        streams_put_successor(b->m, id, &b->meta, &b->a);
    } else if (b->meta_changed) {
        streams_put_meta(b->s, id, &b->meta);
    }
    b->m = streams_find(b->s, id);
    if (b->in->task_offsets_n >= 0)
        keep_offsets(b, &b->m->offsets, &b->offsets);
    if (b->in->task_end_offsets_n >= 0)
        keep_offsets(b, &b->m->end_offsets, &b->end_offsets);
}

static void go_on(struct beat *b)
{
    const struct groups_env *env = b->gs->env;
    if (!b->s)
        make_group(b);
    struct streams *s = b->s;
    if (!s->topology)
        streams_put_topology(s, b->offered);
    topology_plan(s->topology, env);
    int32_t delay_ms = group_setting(env, s->g->id, "streams.initial.rebalance.delay.ms",
                                     CFG_GROUP_STREAMS_INITIAL_REBALANCE_DELAY_MS);
    if (!s->members && !s->delay.armed && delay_ms > 0)
        coord_timer_set(b->gs->x, &s->delay, delay_ms);

    struct streams_epoch now = {
        .hash = s->topology->hash,
        .validated = s->topology->status == STREAMS_READY ? s->topology->value.epoch : -1,
        .standbys = group_setting(env, s->g->id, "streams.num.standby.replicas",
                                  CFG_GROUP_STREAMS_NUM_STANDBY_REPLICAS),
        .rack_tags = streams_rack_tags(s, &b->a),
    };
    if (b->rebalances || now.hash != s->epoch.hash || now.validated != s->epoch.validated ||
        now.standbys != s->epoch.standbys || !kp_str_eq(now.rack_tags, s->epoch.rack_tags))
        streams_put_epoch(s, now);
    update_member(b);

    const char *delayed = streams_retarget(s, &b->a);
    bool changed = streams_reconcile(b->m, b->in->active_tasks_n < 0 ? NULL : &b->owned, &b->a);
    streams_renew_session(b->m);
    note_shutdown(b);
    begin_answer(b);
    tell_tasks(b, changed);
    tell_status(b, delayed);
    coord_answer(b->gs->x, b->q);
}

static void leave(struct beat *b)
{
    note_shutdown(b);
    if (b->in->member_epoch == STREAMS_STATIC_LEAVE_EPOCH)
        streams_put_static_leave(b->m, &b->a);
    else
        streams_put_gone(b->m);
    begin_answer(b);
    coord_answer(b->gs->x, b->q);
}

void streams_heartbeat(struct groups *gs, struct coord_req *q)
{
    struct beat b = {.gs = gs, .q = q, .in = q->in};
    arena_init(&b.a, 0);
    if (check_request(&b) && find_member(&b)) {
        if (b.in->member_epoch < 0)
            leave(&b);
        else if (check_epoch(&b) && check_topology(&b) && check_offsets(&b) && merge_meta(&b))
            go_on(&b);
    }
    topology_free(b.offered);
    arena_free(&b.a);
}
