#include "bench/load/record/groups.h"

#include "bench/load/record/source.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/assign.h"
#include "engine/io/fiber.h"
#include "proto/gen/consumer_group_describe_request.h"
#include "proto/gen/consumer_group_describe_response.h"
#include "proto/gen/describe_groups_request.h"
#include "proto/gen/describe_groups_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"
#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"

enum { WATCHED = 16, DESCRIBED_AT_ONCE = 100, OFFSET_FETCH_BATCHED = 8 };
enum { POLL_MIN_NS = 10 * MS, POLL_FIRST_NS = 50 * MS, POLL_MAX_NS = 500 * MS };

// A partition whose committed offset is watched.
struct watched {
    uint32_t topic, changes;
    int32_t index;
    int64_t offset; // INT64_MIN: not read yet
    uint64_t first_change, last_change;
};

struct group {
    struct kp_str id;
    int32_t coordinator;
    uint32_t members;
    bool kip848;
    bool *reads; // by topic
    struct watched watched[WATCHED];
    uint32_t watched_n;
    uint64_t poll_at, poll_ns;
};

struct groups {
    struct client *client;
    struct recording *r;
    struct arena arena, scratch; // scratch: of the last response
    struct group *v;
    uint32_t n, cap;
};

struct groups *groups_new(struct client *client, struct recording *r)
{
    struct groups *g = must_calloc(1, sizeof(*g));
    g->client = client;
    g->r = r;
    arena_init(&g->arena, 0);
    arena_init(&g->scratch, 0);
    return g;
}

void groups_free(struct groups *g)
{
    if (!g)
        return;
    arena_free(&g->arena);
    arena_free(&g->scratch);
    free(g->v);
    free(g);
}

static struct client_to to_broker(int32_t id)
{
    return (struct client_to){.route = CLIENT_NODE, .node = id, .no_retry = true};
}

// ---- finding them ---------------------------------------------------------------------------------------------------
// A group as a response describes it. It is added when one of its members turns out to read a recorded topic.
struct found {
    struct kp_str id;
    int32_t coordinator;
    bool kip848;
    struct group *group;
    uint32_t members;
};

static struct group *group_of(struct groups *g, struct kp_str id)
{
    for (uint32_t i = 0; i < g->n; i++)
        if (kp_str_eq(g->v[i].id, id))
            return &g->v[i];
    if (g->n == RECORDING_GROUPS_MAX) {
        g->r->groups_unseen = 1;
        return NULL;
    }
    MUST_ROOM(g->v, g->n, g->cap);
    g->v[g->n] =
        (struct group){.id = {.p = must_have(arena_strndup(&g->arena, id.p, (size_t)id.n)), .n = id.n},
                       .reads = must_array(&g->arena, g->r->topics_n, sizeof(bool)),
                       .poll_ns = POLL_FIRST_NS};
    return &g->v[g->n++];
}

static void watch(struct group *group, uint32_t topic, int32_t index)
{
    for (uint32_t i = 0; i < group->watched_n; i++)
        if (group->watched[i].topic == topic && group->watched[i].index == index)
            return;
    if (group->watched_n < WATCHED)
        group->watched[group->watched_n++] =
            (struct watched){.topic = topic, .index = index, .offset = INT64_MIN};
}

// Returns whether the partitions are of a recorded topic.
static bool take_assigned(struct groups *g, struct found *f, struct kp_str name, const int32_t *indexes,
                          int32_t n)
{
    int topic = n > 0 && f->id.n > 0 ? source_find(g->r, name) : -1;
    if (topic >= 0 && !f->group)
        f->group = group_of(g, f->id);
    if (topic < 0 || !f->group)
        return false;
    f->group->reads[topic] = true;
    for (int32_t i = 0; i < SL_MIN(n, 2); i++) // a few of each member, since some partitions may be idle
        watch(f->group, (uint32_t)topic, indexes[i]);
    return true;
}

static void take_group(struct groups *g, const struct found *f, int16_t error)
{
    g->r->groups_unseen |= error && error != KERR_GROUP_ID_NOT_FOUND;
    if (!f->group)
        return;
    f->group->coordinator = f->coordinator;
    f->group->kip848 = f->kip848;
    f->group->members = SL_MIN(SL_MAX(f->group->members, f->members), (uint32_t)RECORDING_MEMBERS_MAX);
}

static int describe_classic(struct groups *g, int32_t broker, struct kp_str *ids, int32_t n)
{
    struct kp_describe_groups_request request = {.groups = ids, .groups_n = n};
    struct kp_describe_groups_response response;
    int rc = client_ask(g->client, to_broker(broker), KEY_DESCRIBE_GROUPS, &request, &response, &g->scratch);
    for (int32_t i = 0; !rc && i < response.groups_n; i++) {
        const struct kp_describe_groups_response_described_group *d = &response.groups[i];
        struct found f = {.id = d->group_id, .coordinator = broker};
        for (int32_t m = 0; m < d->members_n; m++) {
            struct kp_consumer_protocol_assignment a;
            bool reads = false;
            if (assign_read(d->members[m].member_assignment, &a, &g->scratch))
                continue;
            for (int32_t t = 0; t < a.assigned_partitions_n; t++)
                reads |=
                    take_assigned(g, &f, a.assigned_partitions[t].topic, a.assigned_partitions[t].partitions,
                                  a.assigned_partitions[t].partitions_n);
            f.members += reads;
        }
        take_group(g, &f, d->error_code);
    }
    return rc;
}

static int describe_kip848(struct groups *g, int32_t broker, struct kp_str *ids, int32_t n)
{
    struct kp_consumer_group_describe_request request = {.group_ids = ids, .group_ids_n = n};
    struct kp_consumer_group_describe_response response;
    int rc = client_ask(g->client, to_broker(broker), KEY_CONSUMER_GROUP_DESCRIBE, &request, &response,
                        &g->scratch);
    for (int32_t i = 0; !rc && i < response.groups_n; i++) {
        const struct kp_consumer_group_describe_response_described_group *d = &response.groups[i];
        struct found f = {.id = d->group_id, .coordinator = broker, .kip848 = true};
        for (int32_t m = 0; m < d->members_n; m++) {
            const struct kp_consumer_group_describe_response_assignment *a = &d->members[m].target_assignment;
            bool reads = false;
            for (int32_t t = 0; t < a->topic_partitions_n; t++)
                reads |=
                    take_assigned(g, &f, a->topic_partitions[t].topic_name, a->topic_partitions[t].partitions,
                                  a->topic_partitions[t].partitions_n);
            f.members += reads;
        }
        take_group(g, &f, d->error_code);
    }
    return rc;
}

static int describe_listed(struct groups *g, int32_t broker, const struct kp_list_groups_response *listed,
                           bool kip848)
{
    struct kp_str ids[DESCRIBED_AT_ONCE];
    int rc = 0;
    for (int32_t i = 0, n = 0; i < listed->groups_n && !rc; i++) {
        const struct kp_list_groups_response_listed_group *l = &listed->groups[i];
        bool is_kip848 = kp_str_eq(l->group_type, kp_str_of("consumer"));
        if (is_kip848 == kip848 && kp_str_eq(l->protocol_type, kp_str_of("consumer")) &&
            !kp_str_eq(l->group_state, kp_str_of("Empty")))
            ids[n++] = l->group_id;
        if (n == DESCRIBED_AT_ONCE || (n && i + 1 == listed->groups_n)) {
            arena_reset(&g->scratch);
            rc = (kip848 ? describe_kip848 : describe_classic)(g, broker, ids, n);
            n = 0;
        }
    }
    return rc;
}

void groups_find(struct groups *g)
{
    struct arena a;
    arena_init(&a, 0);
    for (uint32_t i = 0; i < client_nodes_n(g->client); i++) {
        int32_t broker = client_node(g->client, i)->id;
        struct kp_list_groups_request request = {0};
        struct kp_list_groups_response listed;
        arena_reset(&a);
        if (client_ask(g->client, to_broker(broker), KEY_LIST_GROUPS, &request, &listed, &a) ||
            listed.error_code || describe_listed(g, broker, &listed, false) ||
            describe_listed(g, broker, &listed, true))
            g->r->groups_unseen = 1;
    }
    arena_free(&a);
}

// ---- their commits --------------------------------------------------------------------------------------------------
static bool take_offset(struct group *group, int topic,
                        const struct kp_offset_fetch_response_offset_fetch_response_partition *p,
                        uint64_t now)
{
    for (struct watched *w = group->watched; w < group->watched + group->watched_n; w++) {
        if ((int)w->topic != topic || w->index != p->partition_index || p->error_code)
            continue;
        bool changed = w->offset != INT64_MIN && w->offset != p->committed_offset;
        w->offset = p->committed_offset;
        if (changed) {
            w->first_change = w->changes++ ? w->first_change : now;
            w->last_change = now;
        }
        return changed;
    }
    return false;
}

// Returns whether an offset has changed.
static bool poll_offsets(struct groups *g, struct group *group)
{
    struct kp_offset_fetch_request_offset_fetch_request_topic topics[WATCHED];
    struct kp_offset_fetch_request request = {
        .group_id = group->id, .topics = topics, .topics_n = (int32_t)group->watched_n};
    struct kp_offset_fetch_response response;
    struct client_to to = to_broker(group->coordinator);
    bool changed = false;
    for (uint32_t i = 0; i < group->watched_n; i++)
        topics[i] = (struct kp_offset_fetch_request_offset_fetch_request_topic){
            kp_str_of(g->r->topics[group->watched[i].topic].name), &group->watched[i].index, 1};
    to.below = OFFSET_FETCH_BATCHED;
    arena_reset(&g->scratch);
    if (client_ask(g->client, to, KEY_OFFSET_FETCH, &request, &response, &g->scratch))
        return false;
    for (int32_t t = 0; t < response.topics_n; t++)
        for (int32_t i = 0; i < response.topics[t].partitions_n; i++)
            changed |= take_offset(group, source_find(g->r, response.topics[t].name),
                                   &response.topics[t].partitions[i], reactor_now(reactor_current()));
    return changed;
}

void groups_watch(struct groups *g, uint64_t deadline)
{
    for (uint64_t now; (now = reactor_now(reactor_current())) < deadline;) {
        struct group *next = NULL;
        for (uint32_t i = 0; i < g->n; i++)
            if (!next || g->v[i].poll_at < next->poll_at)
                next = &g->v[i];
        if (!next || next->poll_at > now) {
            fiber_sleep(SL_MIN(next ? next->poll_at : deadline, deadline) - now);
            continue;
        }
        // This settles where one poll in five sees a change, so that two commits seldom fall between two polls.
        next->poll_ns = next->poll_ns * (poll_offsets(g, next) ? 7 : 11) / 10;
        next->poll_ns = SL_MIN(SL_MAX(next->poll_ns, (uint64_t)POLL_MIN_NS), (uint64_t)POLL_MAX_NS);
        next->poll_at = now + next->poll_ns;
        fiber_sleep(POLL_MIN_NS);
    }
}

// By the partition that changed most often.
static uint32_t commit_ms(const struct group *group)
{
    const struct watched *best = group->watched;
    for (uint32_t i = 1; i < group->watched_n; i++)
        if (group->watched[i].changes > best->changes)
            best = &group->watched[i];
    if (best->changes < 2)
        return 0;
    uint64_t ms = (best->last_change - best->first_change) / (best->changes - 1) / MS;
    return (uint32_t)SL_MIN(ms, (uint64_t)RECORDING_LENGTH_MAX);
}

void groups_describe(const struct groups *g)
{
    struct recording *r = g->r;
    r->groups_n = g->n;
    r->groups = must_array(&r->arena, g->n, sizeof(*r->groups));
    for (uint32_t i = 0; i < g->n; i++) {
        const struct group *group = &g->v[i];
        struct recording_group *out = &r->groups[i];
        size_t length = (size_t)SL_MIN(group->id.n, (int32_t)RECORDING_NAME_MAX);
        *out = (struct recording_group){.name = must_have(arena_strndup(&r->arena, group->id.p, length)),
                                        .members = group->members,
                                        .kip848 = group->kip848,
                                        .commit_ms = commit_ms(group),
                                        .topics = must_array(&r->arena, r->topics_n, sizeof(*out->topics))};
        for (uint32_t t = 0; t < r->topics_n; t++)
            if (group->reads[t])
                out->topics[out->topics_n++] = t;
    }
}
