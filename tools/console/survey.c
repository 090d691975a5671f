#include "tools/console/survey.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "engine/client/admin.h"
#include "engine/client/parts.h"
#include "engine/base/lag.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/assign.h"
#include "proto/gen/consumer_group_describe_request.h"
#include "proto/gen/consumer_group_describe_response.h"
#include "proto/gen/describe_groups_request.h"
#include "proto/gen/describe_groups_response.h"
#include "proto/gen/describe_log_dirs_request.h"
#include "proto/gen/describe_share_group_offsets_request.h"
#include "proto/gen/describe_share_group_offsets_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"
#include "proto/remote_dir.h"
#include "tools/console/console_private.h"

enum { SLICE = 128 }; // partitions or groups of a request

struct taking {
    struct survey *s;
    struct client *client;
    struct arena answer; // of the last request
};

// Some partitions of one broker, by topic.
struct slice {
    struct kp_describe_log_dirs_request_describable_log_dir_topic topics[SLICE + 1]; // and KP_REMOTE_DIR
    int32_t parts[SLICE], topics_n;
    uint32_t next_topic;
    int32_t next_part;
};

static void *array(struct survey *s, int64_t n, size_t size)
{
    void *p = arena_zalloc(&s->arena, (size_t)SL_MAX(n, (int64_t)1) * size);
    SL_ASSERT(p);
    return p;
}

static struct kp_str keep(struct survey *s, struct kp_str text)
{
    int32_t n = SL_MAX(text.n, 0);
    return (struct kp_str){.p = memcpy(array(s, n + 1, 1), n ? text.p : "", (size_t)n), .n = n};
}

// Topics and groups begin with their name, nodes with their id: the shared comparators rely on that.
struct survey_topic *survey_topic(const struct survey *s, struct kp_str name)
{
    return bsearch(&name, s->topics, s->topics_n, sizeof(*s->topics), kp_str_order);
}

struct survey_group *survey_group(const struct survey *s, struct kp_str id)
{
    return s->groups_n ? bsearch(&id, s->groups, s->groups_n, sizeof(*s->groups), kp_str_order) : NULL;
}

static struct survey_part *part_of(const struct survey_topic *t, int32_t index)
{
    return t && index >= 0 && index < t->parts_n ? &t->parts[index] : NULL;
}

static bool among(const int32_t *ids, int32_t n, int32_t id)
{
    for (int32_t i = 0; i < n; i++)
        if (ids[i] == id)
            return true;
    return false;
}

// A broker that did not answer is not waited for again.
static bool responded(struct taking *k, struct survey_node *n, int rc)
{
    if (rc && rc != -EINVAL && rc != -EPROTONOSUPPORT)
        n->error = keep(k->s, kp_str_of(client_error(k->client))).p;
    return !rc;
}

static bool ask_node(struct taking *k, struct survey_node *n, int16_t api, int16_t below, const void *req,
                     void *resp)
{
    if (n->error)
        return false;
    arena_reset(&k->answer);
    struct client_to to = {.route = CLIENT_NODE, .node = n->id, .below = below};
    return responded(k, n, client_ask(k->client, to, api, req, resp, &k->answer));
}

// ---- metadata ---------------------------------------------------------------------------------------------------------
static void take_part(struct survey *s, struct survey_topic *t,
                      const struct kp_metadata_response_metadata_response_partition *m)
{
    struct survey_part *p = part_of(t, m->partition_index);
    if (!p)
        return;
    *p = (struct survey_part){.leader = m->leader_id,
                              .replicas_n = m->replica_nodes_n,
                              .begin = -1,
                              .end = -1,
                              .size = -1,
                              .remote = -1};
    p->replicas = array(s, p->replicas_n, sizeof(*p->replicas));
    t->replicas = SL_MAX(t->replicas, p->replicas_n);
    t->offline += p->leader < 0;
    p->under = p->leader >= 0 && m->isr_nodes_n < p->replicas_n;
    t->under += p->under;
    for (int32_t i = 0; i < p->replicas_n; i++) {
        p->replicas[i] = m->replica_nodes[i];
        struct survey_node *n = bsearch(&p->replicas[i], s->nodes, s->nodes_n, sizeof(*n), sl_compare_i32);
        s->size.partial |= !n;
        if (!n)
            continue;
        n->replicas++;
        n->leaders += n->id == p->leader;
        n->behind += !among(m->isr_nodes, m->isr_nodes_n, n->id);
        if (p->leader < 0 && among(m->offline_replicas, m->offline_replicas_n, n->id) &&
            !s->waiting.count++) {
            s->waiting.topic = t->name;
            s->waiting.partition = m->partition_index;
            s->waiting.node = n->id;
        }
    }
}

static int take_metadata(struct taking *k)
{
    struct survey *s = k->s;
    struct kp_metadata_request q = {.topics_n = -1};
    struct kp_metadata_response m;
    int rc = client_ask(k->client, (struct client_to){0}, KEY_METADATA, &q, &m, &k->answer);
    if (rc)
        return rc;
    client_nodes_take(k->client, &m);
    s->cluster = keep(s, m.cluster_id);
    s->nodes = array(s, m.brokers_n, sizeof(*s->nodes));
    for (int32_t i = 0; i < m.brokers_n; i++)
        s->nodes[s->nodes_n++] = (struct survey_node){.id = m.brokers[i].node_id,
                                                      .port = m.brokers[i].port,
                                                      .host = keep(s, m.brokers[i].host),
                                                      .rack = keep(s, m.brokers[i].rack)};
    sl_sort(s->nodes, s->nodes_n, sizeof(*s->nodes), sl_compare_i32);
    s->topics = array(s, m.topics_n, sizeof(*s->topics));
    for (int32_t i = 0; i < m.topics_n; i++) {
        struct survey_topic *t = &s->topics[s->topics_n++];
        t->name = keep(s, m.topics[i].name);
        t->id = m.topics[i].topic_id;
        t->internal = m.topics[i].is_internal;
        t->parts_n = m.topics[i].partitions_n;
        t->parts = array(s, t->parts_n, sizeof(*t->parts));
        for (int32_t p = 0; p < t->parts_n; p++)
            take_part(s, t, &m.topics[i].partitions[p]);
    }
    sl_sort(s->topics, s->topics_n, sizeof(*s->topics), kp_str_order);
    return 0;
}

static void take_move(const struct survey *s, const struct checkup_move *move)
{
    struct survey_topic *t = survey_topic(s, move->topic);
    struct survey_part *p = part_of(t, move->partition);
    if (!p)
        return;
    t->moving++;
    t->under -= p->under && move->ordinary;
    p->under &= !move->ordinary;
}

static int32_t *keep_ids(struct survey *s, const int32_t *ids, int32_t n)
{
    int32_t *kept = array(s, n, sizeof(*kept));
    return n > 0 ? memcpy(kept, ids, (size_t)n * sizeof(*kept)) : kept;
}

// From the checkup's own metadata, so that the list agrees with the findings.
static void take_troubled(struct survey *s, const struct checkup *health)
{
    for (int32_t i = 0; i < health->metadata.topics_n; i++) {
        const struct kp_metadata_response_metadata_response_topic *t = &health->metadata.topics[i];
        struct kp_str name = {0};
        for (int32_t j = 0; j < t->partitions_n; j++) {
            const checkup_partition *p = &t->partitions[j];
            uint32_t troubles = checkup_troubles(health, i, p);
            if (!troubles)
                continue;
            name = name.p ? name : keep(s, t->name);
            MUST_ROOM(s->troubled, s->troubled_n, s->troubled_cap);
            s->troubled[s->troubled_n++] =
                (struct survey_troubled){.topic = name,
                                         .partition = p->partition_index,
                                         .leader = p->leader_id,
                                         .replicas = keep_ids(s, p->replica_nodes, p->replica_nodes_n),
                                         .replicas_n = p->replica_nodes_n,
                                         .isr = keep_ids(s, p->isr_nodes, p->isr_nodes_n),
                                         .isr_n = p->isr_nodes_n,
                                         .troubles = troubles,
                                         .internal = t->is_internal};
        }
    }
}

// Only the JSON and the troubled partitions are kept, since a checkup holds a second copy of the metadata.
static int take_health(struct taking *k, struct prober *prober)
{
    struct checkup health;
    struct sbuf json = {0};
    arena_reset(&k->answer);
    int rc = prober_run(prober, false, &k->answer, &health);
    if (rc)
        return client_fail(k->client, rc, "%s", prober_error(prober));
    for (uint32_t i = 0; i < k->s->nodes_n; i++) {
        const struct checkup_node *n = checkup_node(&health, k->s->nodes[i].id);
        if (n && n->no_response)
            k->s->nodes[i].error = keep(k->s, kp_str_of(n->no_response)).p;
    }
    for (uint32_t i = 0; i < health.moves_n; i++)
        take_move(k->s, &health.moves[i]);
    take_troubled(k->s, &health);
    put_checkup(&json, &health);
    k->s->health = keep(k->s, kp_str_of(sbuf_cstr(&json)));
    sbuf_free(&json);
    return 0;
}

// ---- groups -----------------------------------------------------------------------------------------------------------
static void list_groups(struct taking *k, struct survey_node *n)
{
    struct survey *s = k->s;
    struct kp_list_groups_request q;
    struct kp_list_groups_response m;
    kp_list_groups_request_init(&q);
    bool responds = ask_node(k, n, KEY_LIST_GROUPS, 0, &q, &m);
    s->groups_missing |= !responds || m.error_code;
    if (!responds || m.groups_n <= 0)
        return;
    s->groups = reallocarray(s->groups, s->groups_n + (size_t)m.groups_n, sizeof(*s->groups));
    SL_ASSERT(s->groups);
    for (int32_t i = 0; i < m.groups_n; i++)
        s->groups[s->groups_n++] = (struct survey_group){
            .id = keep(s, m.groups[i].group_id),
            .state = keep(s, m.groups[i].group_state),
            .type = keep(s, m.groups[i].group_type),
            .share = m.groups[i].group_type.n == 5 && !strncasecmp(m.groups[i].group_type.p, "share", 5),
            .node = n->id};
}

// NULL: the group or the partition is not in the survey.
static struct survey_offset *add_offset(struct survey_group *g, struct survey_topic *t, int32_t partition,
                                        int64_t offset)
{
    if (!g || !part_of(t, partition))
        return NULL;
    MUST_ROOM(g->offsets, g->offsets_n, g->offsets_cap);
    g->offsets[g->offsets_n] =
        (struct survey_offset){.topic = t, .partition = partition, .offset = offset, .lag = -1};
    return &g->offsets[g->offsets_n++];
}

static void take_offsets(struct survey *s, const fetched_group *m)
{
    struct survey_group *g = m->error_code ? NULL : survey_group(s, m->group_id);
    if (!g)
        return;
    g->fetched = true;
    for (int32_t i = 0; i < m->topics_n; i++) {
        struct survey_topic *t = survey_topic(s, m->topics[i].name);
        for (int32_t j = 0; j < m->topics[i].partitions_n; j++) {
            const fetched_partition *p = &m->topics[i].partitions[j];
            g->lag.partial |= t && p->error_code;
            if (p->committed_offset >= 0)
                add_offset(g, t, p->partition_index, p->committed_offset);
        }
    }
}

static void ask_offsets(struct taking *k, struct survey_node *n)
{
    const struct client_to to = {.route = CLIENT_NODE, .node = n->id};
    struct kp_str groups[SLICE];
    for (uint32_t at = 0; at < k->s->groups_n && !n->error;) {
        struct kp_offset_fetch_response m;
        uint32_t count = 0;
        for (; at < k->s->groups_n && count < SLICE; at++)
            if (k->s->groups[at].node == n->id && !k->s->groups[at].share)
                groups[count++] = k->s->groups[at].id;
        arena_reset(&k->answer);
        if (!count || !responded(k, n, client_fetch_groups(k->client, to, groups, count, &m, &k->answer)))
            return;
        for (int32_t i = 0; i < m.groups_n; i++)
            take_offsets(k->s, &m.groups[i]);
    }
}

static void take_share_offsets(
    struct survey *s,
    const struct kp_describe_share_group_offsets_response_describe_share_group_offsets_response_group *m)
{
    struct survey_group *g = m->error_code ? NULL : survey_group(s, m->group_id);
    if (!g)
        return;
    g->fetched = true;
    for (int32_t i = 0; i < m->topics_n; i++) {
        struct survey_topic *t = survey_topic(s, m->topics[i].topic_name);
        for (int32_t j = 0; j < m->topics[i].partitions_n; j++) {
            __auto_type p = &m->topics[i].partitions[j];
            struct survey_offset *o =
                add_offset(g, t, p->partition_index, p->error_code ? -1 : p->start_offset);
            if (!o || p->error_code)
                continue;
            o->idle = p->start_offset < 0;
            o->lag = p->lag;
        }
    }
}

typedef struct kp_describe_share_group_offsets_request_describe_share_group_offsets_request_group
    asked_shares;

// The group's partitions whose leader has just responded.
static asked_shares served_shares(const struct survey_group *g, struct arena *a)
{
    asked_shares q = {.group_id = g->id, .topics = must_array(a, g->offsets_n, sizeof(*q.topics))};
    int32_t *next = must_array(a, g->offsets_n, sizeof(*next));
    const struct survey_topic *last = NULL;
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        const struct survey_offset *o = &g->offsets[i];
        if (o->offset < 0 || o->topic->parts[o->partition].end < 0)
            continue;
        if (o->topic != last)
            q.topics[q.topics_n++] =
                (__typeof__(*q.topics)){.topic_name = o->topic->name, .partitions = next};
        last = o->topic;
        *next++ = o->partition;
        q.topics[q.topics_n - 1].partitions_n++;
    }
    return q;
}

// Version 0 lists the partitions. Version 1 adds their lags, but waits seconds for one without a leader, so it names the others.
// The coordinator asks other brokers, so a failure does not show that it is away itself.
static void ask_shares(struct taking *k, const struct survey_node *n, bool lags)
{
    const struct client_to to = {
        .route = CLIENT_NODE, .node = n->id, .below = lags ? 0 : 1, .no_retry = true};
    asked_shares groups[SLICE];
    for (uint32_t at = 0; at < k->s->groups_n && !n->error;) {
        struct kp_describe_share_group_offsets_request q = {.groups = groups};
        struct kp_describe_share_group_offsets_response m;
        arena_reset(&k->answer);
        for (; at < k->s->groups_n && q.groups_n < SLICE; at++) {
            const struct survey_group *g = &k->s->groups[at];
            if (g->node != n->id || !g->share)
                continue;
            groups[q.groups_n] =
                lags ? served_shares(g, &k->answer) : (asked_shares){.group_id = g->id, .topics_n = -1};
            q.groups_n += groups[q.groups_n].topics_n != 0;
        }
        if (!q.groups_n || client_ask(k->client, to, KEY_DESCRIBE_SHARE_GROUP_OFFSETS, &q, &m, &k->answer))
            return;
        for (int32_t i = 0; i < m.groups_n; i++)
            take_share_offsets(k->s, &m.groups[i]);
    }
}

// Once the ends are known. A coordinator would also wait for an unavailable partition of the state topic.
static void ask_share_offsets(struct taking *k)
{
    const struct survey_topic *state = survey_topic(k->s, KP_STR_LIT("__share_group_state"));
    for (int32_t i = 0; state && i < state->parts_n; i++)
        if (state->parts[i].end < 0)
            return;
    for (uint32_t i = 0; i < k->s->nodes_n; i++) {
        ask_shares(k, &k->s->nodes[i], false);
        ask_shares(k, &k->s->nodes[i], true);
    }
}

static void add_assigned(struct survey *s, struct kp_str group, struct kp_str topic,
                         const int32_t *partitions, int32_t n)
{
    struct survey_group *g = survey_group(s, group);
    struct survey_topic *t = survey_topic(s, topic);
    for (int32_t i = 0; i < n; i++)
        add_offset(g, t, partitions[i], -1);
}

static void ask_classic_members(struct taking *k, struct survey_node *n, struct kp_str *ids, int32_t count)
{
    struct kp_describe_groups_request q = {.groups = ids, .groups_n = count};
    struct kp_describe_groups_response m;
    struct kp_consumer_protocol_assignment a;
    if (!ask_node(k, n, KEY_DESCRIBE_GROUPS, 0, &q, &m))
        return;
    for (int32_t i = 0; i < m.groups_n; i++) {
        const struct kp_describe_groups_response_described_group *g = &m.groups[i];
        for (int32_t j = 0; j < g->members_n && kp_str_eq(g->protocol_type, KP_STR_LIT("consumer")); j++) {
            if (assign_read(g->members[j].member_assignment, &a, &k->answer))
                continue;
            for (int32_t t = 0; t < a.assigned_partitions_n; t++)
                add_assigned(k->s, g->group_id, a.assigned_partitions[t].topic,
                             a.assigned_partitions[t].partitions, a.assigned_partitions[t].partitions_n);
        }
    }
}

static void ask_consumer_members(struct taking *k, struct survey_node *n, struct kp_str *ids, int32_t count)
{
    struct kp_consumer_group_describe_request q = {.group_ids = ids, .group_ids_n = count};
    struct kp_consumer_group_describe_response m;
    if (!ask_node(k, n, KEY_CONSUMER_GROUP_DESCRIBE, 0, &q, &m))
        return;
    for (int32_t i = 0; i < m.groups_n; i++) {
        for (int32_t j = 0; j < m.groups[i].members_n; j++) {
            const struct kp_consumer_group_describe_response_assignment *a =
                &m.groups[i].members[j].assignment;
            for (int32_t t = 0; t < a->topic_partitions_n; t++)
                add_assigned(k->s, m.groups[i].group_id, a->topic_partitions[t].topic_name,
                             a->topic_partitions[t].partitions, a->topic_partitions[t].partitions_n);
        }
    }
}

// A slow consumer has no offset yet in most of its partitions. Older brokers report no type, and have only classic groups.
static void ask_members(struct taking *k, struct survey_node *n, bool classic)
{
    struct kp_str ids[SLICE];
    for (uint32_t at = 0; at < k->s->groups_n;) {
        int32_t count = 0;
        for (; at < k->s->groups_n && count < SLICE; at++) {
            const struct survey_group *g = &k->s->groups[at];
            if (g->node == n->id && g->fetched && !kp_str_eq(g->state, KP_STR_LIT("Empty")) &&
                !strcasecmp(g->type.n ? g->type.p : "classic", classic ? "classic" : "consumer"))
                ids[count++] = g->id;
        }
        if (count)
            (classic ? ask_classic_members : ask_consumer_members)(k, n, ids, count);
    }
}

// A partition's committed offset comes before its assignment, and a share group's lag before its start offset alone.
static int by_partition(const void *x, const void *y)
{
    const struct survey_offset *a = x, *b = y;
    if (a->topic != b->topic)
        return a->topic < b->topic ? -1 : 1;
    if (a->partition != b->partition)
        return a->partition - b->partition;
    if (a->lag != b->lag)
        return a->lag > b->lag ? -1 : 1;
    return (a->offset < b->offset) - (a->offset > b->offset);
}

// Keeps one entry for each partition.
static void merge_offsets(struct survey_group *g)
{
    uint32_t kept = 0;
    sl_sort(g->offsets, g->offsets_n, sizeof(*g->offsets), by_partition);
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        struct survey_offset o = g->offsets[i];
        bool first_of_topic = !kept || g->offsets[kept - 1].topic != o.topic;
        o.topic->groups += first_of_topic;
        if (first_of_topic || g->offsets[kept - 1].partition != o.partition)
            g->offsets[kept++] = o;
    }
    g->offsets_n = kept;
}

// ---- partitions -------------------------------------------------------------------------------------------------------
// The next that a broker leads, or has a replica of. False: there are no more.
static bool slice_next(struct slice *c, const struct survey *s, int32_t node, bool led)
{
    int32_t n = 0;
    for (c->topics_n = 0; c->next_topic < s->topics_n; c->next_topic++, c->next_part = 0) {
        const struct survey_topic *t = &s->topics[c->next_topic];
        for (int32_t first = n; c->next_part < t->parts_n; c->next_part++) {
            const struct survey_part *p = &t->parts[c->next_part];
            if (led ? p->leader != node : !among(p->replicas, p->replicas_n, node))
                continue;
            if (n == SLICE)
                return true;
            if (n == first) {
                c->topics[c->topics_n].topic = t->name;
                c->topics[c->topics_n++].partitions = &c->parts[n];
            }
            c->parts[n++] = c->next_part;
            c->topics[c->topics_n - 1].partitions_n = n - first;
        }
    }
    return n > 0;
}

static void ask_ends(struct taking *k, struct survey_node *n, const struct slice *c, int64_t which)
{
    struct kp_list_offsets_request_list_offsets_topic topics[SLICE];
    struct kp_list_offsets_request_list_offsets_partition parts[SLICE], *next = parts;
    struct kp_list_offsets_request q = {.replica_id = -1, .topics = topics, .topics_n = c->topics_n};
    struct kp_list_offsets_response m;
    for (int32_t i = 0; i < c->topics_n; i++) {
        topics[i] = (struct kp_list_offsets_request_list_offsets_topic){c->topics[i].topic, next,
                                                                        c->topics[i].partitions_n};
        for (int32_t j = 0; j < topics[i].partitions_n; j++)
            *next++ = (struct kp_list_offsets_request_list_offsets_partition){.partition_index =
                                                                                  c->topics[i].partitions[j],
                                                                              .current_leader_epoch = -1,
                                                                              .timestamp = which};
    }
    if (!ask_node(k, n, KEY_LIST_OFFSETS, 0, &q, &m))
        return;
    for (int32_t i = 0; i < m.topics_n; i++) {
        const struct survey_topic *t = survey_topic(k->s, m.topics[i].name);
        for (int32_t j = 0; j < m.topics[i].partitions_n; j++) {
            struct survey_part *p = part_of(t, m.topics[i].partitions[j].partition_index);
            if (p && !m.topics[i].partitions[j].error_code)
                *(which == CLIENT_LATEST ? &p->end : &p->begin) = m.topics[i].partitions[j].offset;
        }
    }
}

static void take_dir(struct survey *s, struct survey_node *n, const log_dir *m)
{
    struct survey_dir **d = &n->dirs;
    while (*d && !kp_str_eq((*d)->path, m->log_dir))
        d = &(*d)->next;
    if (!*d) {
        *d = array(s, 1, sizeof(**d));
        **d = (struct survey_dir){.path = keep(s, m->log_dir),
                                  .error = m->error_code,
                                  .total = m->total_bytes,
                                  .usable = m->usable_bytes};
    }
    for (int32_t i = 0; i < m->topics_n; i++) {
        const struct survey_topic *t = survey_topic(s, m->topics[i].name);
        for (int32_t j = 0; j < m->topics[i].partitions_n; j++) {
            struct survey_part *p = part_of(t, m->topics[i].partitions[j].partition_index);
            int64_t size = m->topics[i].partitions[j].partition_size;
            (*d)->size += size;
            if (p)
                p->size = SL_MAX(p->size, size);
        }
    }
}

// Only the leader's listing is sure to be current.
static void take_remote(struct survey *s, const struct survey_node *n, const log_dir *m)
{
    for (int32_t i = 0; i < m->topics_n; i++) {
        const struct survey_topic *t = survey_topic(s, m->topics[i].name);
        for (int32_t j = 0; j < m->topics[i].partitions_n; j++) {
            struct survey_part *p = part_of(t, m->topics[i].partitions[j].partition_index);
            if (p && p->leader == n->id)
                p->remote = m->topics[i].partitions[j].partition_size;
        }
    }
}

static void ask_sizes(struct taking *k, struct survey_node *n)
{
    struct slice c = {0};
    slice_next(&c, k->s, n->id, false);
    do { // a broker without partitions has directories too
        struct kp_describe_log_dirs_request q = {.topics = c.topics, .topics_n = c.topics_n + 1};
        log_dirs m;
        c.topics[c.topics_n].topic = KP_STR_LIT(KP_REMOTE_DIR);
        c.topics[c.topics_n].partitions_n = 0;
        if (!ask_node(k, n, KEY_DESCRIBE_LOG_DIRS, 0, &q, &m) || m.error_code) {
            n->dirs = NULL; // their sizes would lack the other slices
            return;
        }
        for (int32_t i = 0; i < m.results_n; i++)
            if (kp_str_eq(m.results[i].log_dir, KP_STR_LIT(KP_REMOTE_DIR)))
                take_remote(k->s, n, &m.results[i]);
            else
                take_dir(k->s, n, &m.results[i]);
    } while (slice_next(&c, k->s, n->id, false));
}

// ---- sums -------------------------------------------------------------------------------------------------------------
void survey_add(struct survey_sum *sum, int64_t part)
{
    sum->partial |= part < 0;
    if (part > 0 && __builtin_add_overflow(sum->known, part, &sum->known))
        sum->known = INT64_MAX;
}

static void add_sum(struct survey_sum *sum, struct survey_sum part)
{
    survey_add(sum, part.known);
    sum->partial |= part.partial;
}

double survey_rate(const struct survey *s, struct survey_sum added)
{
    return s->since_ns ? (double)added.known * 1e9 / (double)s->since_ns : 0;
}

int64_t survey_records(const struct survey_part *p)
{
    return p->begin >= 0 && p->end >= p->begin ? p->end - p->begin : -1;
}

// A new partition began at 0.
static int64_t added_to(const struct survey_part *p, const struct survey_part *was)
{
    int64_t from = was ? was->end : 0;
    return from >= 0 && p->end >= from ? p->end - from : -1;
}

static void sum_topic(struct survey *s, struct survey_topic *t, const struct survey *before)
{
    const struct survey_topic *was = before ? survey_topic(before, t->name) : NULL;
    was = was && sl_uuid_eq(&was->id, &t->id) ? was : NULL;
    for (int32_t i = 0; i < t->parts_n; i++) {
        const struct survey_part *p = &t->parts[i];
        t->unknown += survey_records(p) < 0;
        t->tiered |= p->remote >= 0;
        survey_add(&t->remote, p->remote);
        survey_add(&t->records, survey_records(p));
        survey_add(&t->size, p->size);
        survey_add(&t->added, before ? added_to(p, part_of(was, i)) : -1);
    }
    t->written_ms = t->added.known ? s->wall_ms : was ? was->written_ms : -1;
    if (!t->internal)
        add_sum(&s->added, t->added);
}

static void sum_group(struct survey *s, struct survey_group *g)
{
    merge_offsets(g);
    g->lag.partial |= !g->fetched;
    s->readers_missing |= !g->fetched;
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        struct survey_offset *o = &g->offsets[i];
        const struct survey_part *p = &o->topic->parts[o->partition];
        if (!g->share || (o->lag < 0 && o->offset >= 0)) // Kafka 4.1 reports no lag of a share group
            o->lag = consumer_lag(o->offset, p->begin, p->end);
        // The offsets of a share group are newer than the ends.
        o->beyond_end = !g->share && consumer_is_beyond_end(o->offset, p->end);
        if (!o->idle)
            survey_add(&g->lag, o->lag);
    }
    add_sum(&s->lag, g->lag);
}

// A directory that comes or goes is no growth.
static void sum_node(struct survey *s, const struct survey_node *n, const struct survey *before)
{
    const struct survey_node *was =
        before ? bsearch(&n->id, before->nodes, before->nodes_n, sizeof(*was), sl_compare_i32) : NULL;
    s->size.partial |= !n->dirs;
    for (const struct survey_dir *d = n->dirs; d; d = d->next) {
        survey_add(&s->size, d->error ? -1 : d->size);
        for (const struct survey_dir *old = was ? was->dirs : NULL; old; old = old->next)
            if (kp_str_eq(old->path, d->path) && !old->error && !d->error)
                s->grown += d->size - old->size;
    }
}

static void sum_up(struct survey *s, const struct survey *before)
{
    const struct survey_topic *offsets = survey_topic(s, KP_STR_LIT("__consumer_offsets"));
    s->groups_missing |= offsets && offsets->offline;
    s->lag.partial = s->readers_missing = s->groups_missing;
    s->added.partial = !before;
    s->since_ns = before ? s->at - before->at + 1 : 0;
    s->grown = before ? before->grown : 0;
    for (uint32_t i = 0; i < s->topics_n; i++)
        sum_topic(s, &s->topics[i], before);
    for (uint32_t i = 0; i < s->groups_n; i++)
        sum_group(s, &s->groups[i]);
    for (uint32_t i = 0; i < s->nodes_n; i++)
        sum_node(s, &s->nodes[i], before);
}

// Offsets of groups first, so that none is ahead of its partition's end.
static void ask_nodes(struct taking *k)
{
    struct survey *s = k->s;
    for (uint32_t i = 0; i < s->nodes_n; i++)
        list_groups(k, &s->nodes[i]);
    sl_sort(s->groups, s->groups_n, sizeof(*s->groups), kp_str_order);
    for (uint32_t i = 0; i < s->nodes_n; i++) {
        ask_offsets(k, &s->nodes[i]);
        ask_members(k, &s->nodes[i], true);
        ask_members(k, &s->nodes[i], false);
    }
    s->at = reactor_now(reactor_current());
    s->wall_ms = reactor_wall_ms(reactor_current());
    for (uint32_t i = 0; i < s->nodes_n; i++) {
        for (struct slice c = {0}; slice_next(&c, s, s->nodes[i].id, true);) {
            ask_ends(k, &s->nodes[i], &c, CLIENT_EARLIEST);
            ask_ends(k, &s->nodes[i], &c, CLIENT_LATEST);
        }
    }
    ask_share_offsets(k);
    for (uint32_t i = 0; i < s->nodes_n; i++)
        ask_sizes(k, &s->nodes[i]);
}

struct survey *survey_take(struct client *c, struct prober *prober, const struct survey *before)
{
    struct taking k = {.s = calloc(1, sizeof(*k.s)), .client = c};
    SL_ASSERT(k.s);
    arena_init(&k.s->arena, 0);
    arena_init(&k.answer, 0);
    if (take_metadata(&k) || take_health(&k, prober)) {
        survey_free(k.s);
        k.s = NULL;
    } else {
        ask_nodes(&k);
        sum_up(k.s, before);
    }
    arena_free(&k.answer);
    return k.s;
}

void survey_free(struct survey *s)
{
    if (!s)
        return;
    arena_free(&s->arena);
    for (uint32_t i = 0; i < s->groups_n; i++)
        free(s->groups[i].offsets);
    free(s->groups);
    free(s->troubled);
    free(s);
}
