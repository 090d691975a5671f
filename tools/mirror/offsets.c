// This file sends OffsetFetch, OffsetCommit and DescribeGroups for many groups at once. offsets.h has the interface.
//
// Each API is a struct operation, which builds a request and reads one group's result. All share one procedure: find the coordinators
// that are not known, divide the groups into jobs by coordinator, and run the jobs concurrently. A job pipelines its requests on one
// connection, with up to 200 groups in each where the version allows that.
//
// Groups whose coordinator is down, loading or has moved are looked up and tried again until the client's deadline, unless the caller has
// set MIRROR_OFFSETS_ONCE. Any other error is final, and is stored in that group alone.
#include "tools/mirror/offsets.h"

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/admin.h"
#include "engine/client/pipeline.h"
#include "tools/mirror/admin_private.h"
#include "proto/gen/describe_groups_request.h"
#include "proto/gen/describe_groups_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/offset_fetch_request.h"

enum {
    GROUPS_PER_REQUEST = 200,
    GROUPS_PER_CONNECTION = 100, // fewer groups are not worth another connection
    // A broker takes a connection's next request only when the last commit is durable. Commits on several connections share a sync.
    COMMIT_CONNECTIONS = 8,
    STABLE_VERSION = 7,     // the first version of OffsetFetch with require_stable
    RIGHTS_VERSION = 3,     // the first of DescribeGroups with the authorized operations
    NOT_FOUND_VERSION = 6,  // from this DescribeGroups on, an unknown group is an error, without its rights
    TOPIC_IDS_VERSION = 10, // from this version on, OffsetFetch and OffsetCommit name topics by id
    // The error for a group that its response omits.
    OMITTED = KERR_UNKNOWN_SERVER_ERROR,
};

typedef struct mirror_group_offsets group;

// The requests that go over one connection.
struct job {
    struct client *client;
    const struct operation *op;
    const char *doing; // for messages
    unsigned flags;    // enum mirror_offsets_flags
    struct arena *arena;
    group **groups;
    uint32_t n;
    bool own_connection; // the job opens a connection, instead of using the client's
    int16_t version;     // of the API, as negotiated with the broker
    bool batched;        // that version can name several groups in a request
};

struct operation {
    int16_t api, below;   // API key; only versions below `below` are used, unless it is 0
    int16_t batched_from; // the first version whose request names several groups
    uint32_t connections; // to one broker, at most
    size_t response_size;
    // Builds the request for `n` groups.
    const void *(*request)(const struct job *j, group **v, uint32_t n);
    // Stores a group's result from the response. Returns the group's Kafka error, or 0.
    int16_t (*take)(const struct job *j, const void *response, group *g);
};

static struct kp_str *names_of(const struct job *j, group **v, uint32_t n)
{
    struct kp_str *names = must_array(j->arena, n, sizeof(*names));
    for (uint32_t i = 0; i < n; i++)
        names[i] = kp_str_of(v[i]->name);
    return names;
}

// ---- FindCoordinator -------------------------------------------------------------------------------------------------
static const void *find_request(const struct job *j, group **v, uint32_t n)
{
    struct kp_find_coordinator_request *req = must_array(j->arena, 1, sizeof(*req));
    if (j->batched) {
        req->coordinator_keys = names_of(j, v, n);
        req->coordinator_keys_n = (int32_t)n;
    } else {
        req->key = kp_str_of(v[0]->name);
    }
    return req;
}

static int16_t take_coordinator(group *g, int16_t error, int32_t node)
{
    g->coordinator = error ? -1 : node;
    return (int16_t)(!error && node < 0 ? KERR_COORDINATOR_NOT_AVAILABLE : error);
}

static int16_t find_take(const struct job *j, const void *response, group *g)
{
    const struct kp_find_coordinator_response *r = response;
    struct kp_str name = kp_str_of(g->name);
    if (!j->batched)
        return take_coordinator(g, r->error_code, r->node_id);
    for (int32_t i = 0; i < r->coordinators_n; i++)
        if (kp_str_eq(r->coordinators[i].key, name))
            return take_coordinator(g, r->coordinators[i].error_code, r->coordinators[i].node_id);
    return OMITTED;
}

static const struct operation FIND = {.api = KEY_FIND_COORDINATOR,
                                      .batched_from = 4,
                                      .response_size = sizeof(struct kp_find_coordinator_response),
                                      .request = find_request,
                                      .take = find_take};

// ---- OffsetFetch -----------------------------------------------------------------------------------------------------
static const void *fetch_request(const struct job *j, group **v, uint32_t n)
{
    struct kp_offset_fetch_request *req = must_array(j->arena, 1, sizeof(*req));
    req->require_stable = (j->flags & MIRROR_OFFSETS_STABLE) && j->version >= STABLE_VERSION;
    if (!j->batched) {
        req->group_id = kp_str_of(v[0]->name);
        req->topics_n = -1;
        return req;
    }
    req->groups = must_array(j->arena, n, sizeof(*req->groups));
    req->groups_n = (int32_t)n;
    for (uint32_t i = 0; i < n; i++)
        req->groups[i] = (struct kp_offset_fetch_request_offset_fetch_request_group){
            .group_id = kp_str_of(v[i]->name), .member_id = KP_STR_NULL, .member_epoch = -1, .topics_n = -1};
    return req;
}

static int compare_partitions(const void *x, const void *y)
{
    const struct mirror_offset *a = x, *b = y;
    return (a->partition > b->partition) - (a->partition < b->partition);
}

static struct mirror_topic_offsets topic_offsets(const fetched_topic *t, struct arena *a)
{
    struct mirror_topic_offsets out = {.name = must_have(arena_strndup(a, t->name.p, (size_t)t->name.n)),
                                       .v = must_array(a, (size_t)t->partitions_n, sizeof(*out.v))};
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const fetched_partition *p = &t->partitions[i];
        if (p->error_code)
            out.error = p->error_code;
        else if (p->committed_offset >= 0 && p->partition_index >= 0)
            out.v[out.n++] =
                (struct mirror_offset){.partition = p->partition_index,
                                       .epoch = p->committed_leader_epoch,
                                       .offset = p->committed_offset,
                                       .metadata = p->metadata.n > 0 ? p->metadata : KP_STR_LIT("")};
    }
    sl_sort(out.v, out.n, sizeof(*out.v), compare_partitions);
    return out;
}

static int16_t take_offsets(const struct job *j, fetched_group from, group *g)
{
    if (from.error_code)
        return (int16_t)(from.error_code == KERR_GROUP_ID_NOT_FOUND ? 0 : from.error_code);
    g->topics = must_array(j->arena, (size_t)from.topics_n, sizeof(*g->topics));
    for (int32_t i = 0; i < from.topics_n; i++) {
        struct mirror_topic_offsets t = topic_offsets(&from.topics[i], j->arena);
        if (t.error && !(j->flags & MIRROR_OFFSETS_BY_TOPIC)) {
            g->topics_n = 0;
            return t.error;
        }
        if (t.n || t.error)
            g->topics[g->topics_n++] = t;
    }
    sl_sort(g->topics, g->topics_n, sizeof(*g->topics), sl_compare_text);
    return 0;
}

static int16_t fetch_take(const struct job *j, const void *response, group *g)
{
    const struct kp_offset_fetch_response *r = response;
    struct kp_str name = kp_str_of(g->name);
    if (!j->batched)
        return take_offsets(j, client_offsets_of(r, j->arena), g);
    for (int32_t i = 0; i < r->groups_n; i++)
        if (kp_str_eq(r->groups[i].group_id, name))
            return take_offsets(j, r->groups[i], g);
    return OMITTED;
}

static const struct operation FETCH = {.api = KEY_OFFSET_FETCH,
                                       .below = TOPIC_IDS_VERSION,
                                       .batched_from = 8,
                                       .connections = 1,
                                       .response_size = sizeof(struct kp_offset_fetch_response),
                                       .request = fetch_request,
                                       .take = fetch_take};

// ---- OffsetCommit ----------------------------------------------------------------------------------------------------
static const void *commit_request(const struct job *j, group **v, uint32_t n)
{
    struct kp_offset_commit_request *req = must_array(j->arena, 1, sizeof(*req));
    SL_ASSERT(n == 1);
    kp_offset_commit_request_init(req);
    req->group_id = kp_str_of(v[0]->name);
    req->topics = must_array(j->arena, v[0]->topics_n, sizeof(*req->topics));
    for (const struct mirror_topic_offsets *t = v[0]->topics; t < v[0]->topics + v[0]->topics_n; t++) {
        struct kp_offset_commit_request_offset_commit_request_topic *out = &req->topics[req->topics_n++];
        out->name = kp_str_of(t->name);
        out->partitions = must_array(j->arena, t->n, sizeof(*out->partitions));
        out->partitions_n = (int32_t)t->n;
        for (uint32_t i = 0; i < t->n; i++)
            out->partitions[i] = (struct kp_offset_commit_request_offset_commit_request_partition){
                .partition_index = t->v[i].partition,
                .committed_offset = t->v[i].offset,
                .committed_leader_epoch = t->v[i].epoch,
                .commit_timestamp = -1,
                .committed_metadata = t->v[i].metadata};
    }
    return req;
}

static int16_t commit_take(const struct job *j, const void *response, group *g)
{
    const struct kp_offset_commit_response *r = response;
    for (int32_t t = 0; t < r->topics_n; t++)
        for (int32_t i = 0; i < r->topics[t].partitions_n; i++)
            if (r->topics[t].partitions[i].error_code)
                return r->topics[t].partitions[i].error_code;
    return 0;
}

static const struct operation COMMIT = {.api = KEY_OFFSET_COMMIT,
                                        .below = TOPIC_IDS_VERSION,
                                        .batched_from = INT16_MAX,
                                        .connections = COMMIT_CONNECTIONS,
                                        .response_size = sizeof(struct kp_offset_commit_response),
                                        .request = commit_request,
                                        .take = commit_take};

// ---- DescribeGroups --------------------------------------------------------------------------------------------------
static const void *describe_request(const struct job *j, group **v, uint32_t n)
{
    struct kp_describe_groups_request *req = must_array(j->arena, 1, sizeof(*req));
    *req = (struct kp_describe_groups_request){.groups = names_of(j, v, n),
                                               .groups_n = (int32_t)n,
                                               .include_authorized_operations = j->version >= RIGHTS_VERSION};
    return req;
}

static int16_t describe_take(const struct job *j, const void *response, group *g)
{
    const struct kp_describe_groups_response *r = response;
    struct kp_str name = kp_str_of(g->name);
    for (int32_t i = 0; i < r->groups_n; i++) {
        if (!kp_str_eq(r->groups[i].group_id, name))
            continue;
        g->has_members = r->groups[i].members_n > 0;
        g->rights = r->groups[i].authorized_operations;
        return r->groups[i].error_code;
    }
    return OMITTED;
}

static const struct operation DESCRIBE = {.api = KEY_DESCRIBE_GROUPS,
                                          .below = NOT_FOUND_VERSION,
                                          .connections = 1,
                                          .response_size = sizeof(struct kp_describe_groups_response),
                                          .request = describe_request,
                                          .take = describe_take};

// ---- one connection --------------------------------------------------------------------------------------------------
static void take_result(const struct job *j, group *g, const struct client_call *call, const char *failure)
{
    g->error = (int16_t)(call->rc ? 0 : j->op->take(j, call->resp, g));
    g->rc = g->error ? mirror_refused(j->client, j->doing, g->name, g->error, KP_STR_NULL) : call->rc;
    if (g->error)
        g->message = arena_text(j->arena, "%s", client_error(j->client));
    else
        g->message = g->rc ? arena_text(j->arena, "%s %s: %s", j->doing, g->name, failure) : NULL;
}

// Sends a job's requests, pipelined, and stores each group's result.
static void exchange(struct job *j, struct client *c, struct client_to to)
{
    to.below = j->op->below;
    int rc = client_version(c, to, j->op->api);
    j->version = (int16_t)rc;
    j->batched = rc >= j->op->batched_from;
    uint32_t each = j->batched ? GROUPS_PER_REQUEST : 1, n = 0;
    struct client_call *calls = must_array(j->arena, j->n / each + 1, sizeof(*calls));
    for (uint32_t at = 0; at < j->n; at += each)
        calls[n++] =
            rc < 0 ? (struct client_call){.rc = rc}
                   : (struct client_call){.req = j->op->request(j, j->groups + at, SL_MIN(each, j->n - at)),
                                          .resp = must_array(j->arena, 1, j->op->response_size)};
    if (rc >= 0)
        rc = client_ask_all(c, to, j->op->api, j->version, calls, n, j->arena);
    const char *failure = rc ? arena_text(j->arena, "%s", client_error(c)) : "";
    for (uint32_t i = 0; i < j->n; i++)
        take_result(j, j->groups[i], &calls[i / each], failure);
}

static void run_job(void *item)
{
    struct job *j = item;
    int32_t node = j->groups[0]->coordinator;
    struct client *own = j->own_connection ? client_clone_for(j->client, node) : NULL;
    exchange(j, own ? own : j->client,
             (struct client_to){.route = own ? CLIENT_ANY : CLIENT_NODE, .node = node, .no_retry = true});
    if (own)
        client_destroy(own);
}

// ---- all coordinators ------------------------------------------------------------------------------------------------
static int compare_coordinators(const void *x, const void *y)
{
    const group *a = *(group *const *)x, *b = *(group *const *)y;
    if (a->coordinator != b->coordinator)
        return a->coordinator < b->coordinator ? -1 : 1;
    return (a > b) - (a < b);
}

// Sorts the groups by coordinator. Returns how many have none; those come first.
static uint32_t sort_by_coordinator(const struct job *all)
{
    uint32_t n = 0;
    sl_sort(all->groups, all->n, sizeof(group *), compare_coordinators);
    while (n < all->n && all->groups[n]->coordinator < 0)
        n++;
    return n;
}

// Tries each group once, with at most `connections` to each coordinator.
static void try_all(const struct job *all, uint32_t connections)
{
    struct job find = *all, *jobs = NULL;
    uint32_t n = 0, cap = 0;
    find.op = &FIND;
    find.n = sort_by_coordinator(all);
    if (find.n)
        exchange(&find, all->client, (struct client_to){.no_retry = all->flags & MIRROR_OFFSETS_ONCE});
    for (uint32_t first = sort_by_coordinator(all), end = first; first < all->n; first = end) {
        while (end < all->n && all->groups[end]->coordinator == all->groups[first]->coordinator)
            end++;
        uint32_t each =
            SL_MAX((end - first + connections - 1) / connections, (uint32_t)GROUPS_PER_CONNECTION);
        for (uint32_t at = first; at < end; at += each, n++) {
            MUST_ROOM(jobs, n, cap);
            jobs[n] = *all;
            jobs[n].groups += at;
            jobs[n].n = SL_MIN(each, end - at);
            jobs[n].own_connection = at > first;
        }
    }
    client_each_at_once(run_job, jobs, n, sizeof(*jobs));
    free(jobs);
}

// Whether a group has failed in a way that a new lookup of its coordinator may cure.
static bool lost_coordinator(const group *g)
{
    if (!g->error)
        return g->rc == -EAGAIN || client_connection_lost(g->rc);
    return g->error == KERR_NOT_COORDINATOR || g->error == KERR_COORDINATOR_NOT_AVAILABLE ||
           g->error == KERR_COORDINATOR_LOAD_IN_PROGRESS;
}

static int run(struct job all, group *v, uint32_t n)
{
    uint64_t deadline = client_deadline(all.client);
    all.groups = must_array(all.arena, n, sizeof(group *));
    for (uint32_t i = 0; i < n; i++) {
        v[i].rc = v[i].error = 0;
        if (all.op != &COMMIT || v[i].topics_n)
            all.groups[all.n++] = &v[i];
    }
    for (uint32_t tries = 0; all.n; tries++) {
        uint32_t left = 0;
        try_all(&all, tries ? 1 : all.op->connections); // the broker may have refused further connections
        for (uint32_t i = 0; i < all.n; i++) {
            if (!lost_coordinator(all.groups[i]))
                continue;
            all.groups[i]->coordinator = -1;
            all.groups[left++] = all.groups[i];
        }
        all.n = left && !(all.flags & MIRROR_OFFSETS_ONCE) && client_pause(all.client, tries, deadline) ? left
                                                                                                        : 0;
    }
    for (uint32_t i = 0; i < n; i++)
        if (v[i].rc)
            return client_fail(all.client, v[i].rc, "%s", v[i].message);
    return 0;
}

int mirror_offsets_fetch(struct client *c, group *v, uint32_t n, unsigned flags, struct arena *a)
{
    const struct job all = {
        .client = c, .op = &FETCH, .doing = "reading the offsets of group", .flags = flags, .arena = a};
    for (uint32_t i = 0; i < n; i++)
        v[i].topics_n = 0;
    return run(all, v, n);
}

int mirror_offsets_commit(struct client *c, group *v, uint32_t n, struct arena *a)
{
    const struct job all = {
        .client = c, .op = &COMMIT, .doing = "committing the offsets of group", .arena = a};
    return run(all, v, n);
}

int mirror_groups_describe(struct client *c, group *v, uint32_t n, struct arena *a)
{
    return run((struct job){.client = c, .op = &DESCRIBE, .doing = "describing group", .arena = a}, v, n);
}
