// This file reads a cluster's layout. See layout.h.
#include "tools/cli/commands/layout.h"

#include <ctype.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/activity.h"
#include "proto/checkup.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/list_partition_reassignments_request.h"
#include "proto/gen/list_partition_reassignments_response.h"
#include "proto/gen/metadata_request.h"

enum { SIZES_TIMEOUT_MS = 10000, LIST_TIMEOUT_MS = 60000, RESERVE_PERCENT = 5 };
#define RESERVE_MAX   (INT64_C(1) << 30)
#define UNKNOWN_SPACE (INT64_C(1) << 50) // of a directory, before DescribeLogDirs version 4

// ---- lists of ids ---------------------------------------------------------------------------------------------------------
bool id_list_equal(struct id_list a, struct id_list b)
{
    return a.n == b.n && (a.n <= 0 || !memcmp(a.v, b.v, (size_t)a.n * sizeof(*a.v)));
}

bool id_list_parse(struct cli *c, const char *text, struct id_list *list)
{
    int32_t *v = must_array(&c->arena, (size_t)list->n + strlen(text), sizeof(*v));
    char *end = NULL;
    for (int32_t i = 0; i < list->n; i++)
        v[i] = list->v[i];
    list->v = v;
    for (const char *at = text; !end || *end; at = end + 1) {
        long long id = strtoll(at, &end, 10);
        if (!isdigit((unsigned char)*at) || id > INT32_MAX || (*end && *end != ','))
            return !cli_wrong(c, "%s: must be a node id, or several with commas between them", text);
        if (!id_list_has(*list, (int32_t)id))
            v[list->n++] = (int32_t)id;
    }
    return true;
}

bool id_list_of_arguments(struct cli *c, struct id_list *list)
{
    for (uint32_t i = 0; i < c->args->rest_n; i++)
        if (!id_list_parse(c, c->args->rest[i], list))
            return false;
    return true;
}

int32_t layout_first_named(const struct layout *l, struct id_list list)
{
    for (int32_t i = 0; i < list.n; i++)
        if (id_list_has(l->named, list.v[i]))
            return list.v[i];
    return -1;
}

// ---- brokers --------------------------------------------------------------------------------------------------------------
bool layout_ask_again(struct layout *l, int rc)
{
    bool again = rc && l->via.route == CLIENT_NODE;
    if (rc)
        l->via = (struct client_to){0};
    if (rc && !again)
        cli_lost(l->c, rc);
    return again;
}

bool layout_ask(struct layout *l, int16_t api, const void *req, void *resp)
{
    int rc;
    do
        rc = client_ask(l->c->client, l->via, api, req, resp, &l->arena);
    while (layout_ask_again(l, rc));
    return !rc;
}

struct layout_broker *layout_broker(const struct layout *l, int32_t id)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, l->brokers_n, l->brokers[i].id < id);
    return at < l->brokers_n && l->brokers[at].id == id ? &l->brokers[at] : NULL;
}

// Valid until the next call.
static struct layout_broker *add_broker(struct layout *l, int32_t id)
{
    struct layout_broker *known = layout_broker(l, id);
    if (known)
        return known;
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, l->brokers_n, l->brokers[i].id < id);
    struct layout_broker *v = must_array(&l->arena, l->brokers_n + 1, sizeof(*v));
    for (uint32_t i = 0; i < l->brokers_n; i++)
        v[i + (i >= at)] = l->brokers[i];
    v[at] = (struct layout_broker){.id = id, .rack = KP_STR_NULL};
    l->brokers = v;
    l->brokers_n++;
    return &v[at];
}

// Metadata leaves fenced brokers out, except at the end of their controlled shutdown. So does DescribeCluster before version 2.
static bool read_registrations(struct layout *l)
{
    const struct kp_describe_cluster_request req = {.endpoint_type = 1, .include_fenced_brokers = true};
    struct kp_describe_cluster_response resp;
    int version = client_version(l->c->client, l->via, KEY_DESCRIBE_CLUSTER);
    if (version == -EPROTONOSUPPORT || version == 0 || version == 1)
        return true;
    if (!layout_ask(l, KEY_DESCRIBE_CLUSTER, &req, &resp))
        return false;
    if (resp.error_code)
        return !cli_refused(l->c, "cluster", l->c->brokers, resp.error_code, resp.error_message);
    for (int32_t i = 0; i < resp.brokers_n; i++) {
        struct layout_broker *b = add_broker(l, resp.brokers[i].broker_id);
        b->fenced = resp.brokers[i].is_fenced;
        b->rack = resp.brokers[i].rack;
    }
    return true;
}

static void choose_via(struct layout *l)
{
    const struct layout_broker *now = l->via.route == CLIENT_NODE ? layout_broker(l, l->via.node) : NULL;
    if (now && now->up)
        return;
    l->via = (struct client_to){0};
    for (uint32_t i = 0; i < l->brokers_n && l->via.route != CLIENT_NODE; i++)
        if (l->brokers[i].up && !id_list_has(l->named, l->brokers[i].id))
            l->via = (struct client_to){.route = CLIENT_NODE, .node = l->brokers[i].id, .no_retry = true};
}

// ---- partitions -----------------------------------------------------------------------------------------------------------
static int compare_part(const struct layout_part *p, struct kp_str topic, int32_t index)
{
    int order = kp_str_cmp(kp_str_of(p->topic), topic);
    return order ? order : sl_compare_i32(&p->index, &index);
}

static int by_name(const void *a, const void *b)
{
    const struct layout_part *y = b;
    return compare_part(a, kp_str_of(y->topic), y->index);
}

struct layout_part *layout_part(const struct layout *l, struct kp_str topic, int32_t index)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, l->parts_n, compare_part(&l->parts[i], topic, index) < 0);
    return at < l->parts_n && !compare_part(&l->parts[at], topic, index) ? &l->parts[at] : NULL;
}

// A null topic stands for all that the user may describe.
static bool ask_metadata(struct layout *l, struct kp_str topic, struct kp_metadata_response *m)
{
    struct kp_metadata_request_metadata_request_topic one = {.name = topic};
    const struct kp_metadata_request req = {.topics = &one, .topics_n = topic.n < 0 ? -1 : 1};
    if (!layout_ask(l, KEY_METADATA, &req, m))
        return false;
    l->hidden |= m->topics_n == 1 && m->topics[0].error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
    return true;
}

static void add_topic(struct layout *l, const struct kp_metadata_response_metadata_response_topic *t)
{
    const char *name = must_have(arena_strndup(&l->arena, t->name.p, (size_t)t->name.n));
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct kp_metadata_response_metadata_response_partition *p = &t->partitions[i];
        l->parts[l->parts_n++] =
            (struct layout_part){.topic = name,
                                 .index = p->partition_index,
                                 .leader = p->leader_id,
                                 .replicas = {p->replica_nodes, p->replica_nodes_n},
                                 .isr = {p->isr_nodes, p->isr_nodes_n},
                                 .offline = {p->offline_replicas, p->offline_replicas_n}};
        for (int32_t k = 0; k < p->replica_nodes_n; k++)
            add_broker(l, p->replica_nodes[k]);
    }
}

// A broker that takes KP_ALL_TOPICS for a topic's name filters by ACLs. Its error shows whether the user may describe any name.
static bool read_partitions(struct layout *l, bool *filtered)
{
    struct kp_metadata_response m;
    size_t count = 0;
    if (!ask_metadata(l, KP_STR_LIT(KP_ALL_TOPICS), &m))
        return false;
    *filtered = m.topics_n == 1 && kp_str_eq(m.topics[0].name, KP_STR_LIT(KP_ALL_TOPICS));
    if (*filtered && !ask_metadata(l, KP_STR_NULL, &m))
        return false;
    client_nodes_take(l->c->client, &m);
    for (int32_t i = 0; i < m.brokers_n; i++) {
        struct layout_broker *b = add_broker(l, m.brokers[i].node_id);
        b->up = !b->fenced;
        b->rack = m.brokers[i].rack;
    }
    for (int32_t t = 0; t < m.topics_n; t++)
        count += (size_t)m.topics[t].partitions_n;
    l->parts = must_array(&l->arena, count, sizeof(*l->parts));
    for (int32_t t = 0; t < m.topics_n; t++)
        if (m.topics[t].name.n > 0)
            add_topic(l, &m.topics[t]);
    sl_sort(l->parts, l->parts_n, sizeof(*l->parts), by_name);
    return true;
}

// The broker that the metadata names as the controller only forwards, and may be the one that the command is to relieve.
bool layout_ask_controller(struct layout *l, int16_t api, const void *req, void *resp, const int16_t *error)
{
    if (l->named.n && l->via.route == CLIENT_NODE &&
        !client_ask(l->c->client, l->via, api, req, resp, &l->arena) && !*error)
        return true;
    int rc =
        client_ask(l->c->client, (struct client_to){.route = CLIENT_CONTROLLER}, api, req, resp, &l->arena);
    if (rc)
        cli_lost(l->c, rc);
    return !rc;
}

static bool list_reassignments(struct layout *l, struct kp_list_partition_reassignments_response *resp)
{
    const struct kp_list_partition_reassignments_request req = {.timeout_ms = LIST_TIMEOUT_MS,
                                                                .topics_n = -1};
    if (!layout_ask_controller(l, KEY_LIST_PARTITION_REASSIGNMENTS, &req, resp, &resp->error_code))
        return false;
    if (resp->error_code)
        cli_refused(l->c, "cluster", l->c->brokers, resp->error_code, resp->error_message);
    return !resp->error_code;
}

static void add_reassignments(struct layout *l, const struct kp_list_partition_reassignments_response *all)
{
    for (int32_t t = 0; t < all->topics_n; t++) {
        for (int32_t i = 0; i < all->topics[t].partitions_n; i++) {
            const struct kp_list_partition_reassignments_response_ongoing_partition_reassignment *x =
                &all->topics[t].partitions[i];
            struct layout_part *p = layout_part(l, all->topics[t].name, x->partition_index);
            l->moving++;
            if (!p)
                continue;
            p->replicas = (struct id_list){x->replicas, x->replicas_n};
            p->adding = (struct id_list){x->adding_replicas, x->adding_replicas_n};
            p->removing = (struct id_list){x->removing_replicas, x->removing_replicas_n};
            for (int32_t k = 0; k < x->replicas_n; k++)
                add_broker(l, x->replicas[k]);
        }
    }
}

// ---- sizes ----------------------------------------------------------------------------------------------------------------
static void add_sizes(struct layout *l, int32_t broker, const log_dir_topic *t, bool filtered)
{
    struct kp_metadata_response m;
    // DescribeLogDirs ignores the ACLs of topics. One that Metadata has left out is new, deleted or denied.
    if (filtered && !l->hidden && !layout_part(l, t->name, 0) && !ask_metadata(l, t->name, &m))
        l->hidden = true;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct layout_part *p = layout_part(l, t->name, t->partitions[i].partition_index);
        if (!p || t->partitions[i].is_future_key || !id_list_has(p->replicas, broker))
            continue;
        p->bytes = SL_MAX(p->bytes, t->partitions[i].partition_size);
        if (id_list_has(p->adding, broker))
            p->copied += t->partitions[i].partition_size;
    }
}

// -1: unknown.
static int64_t device_of(const struct kp_describe_activity_response *devices, const log_dir *dir)
{
    for (int32_t i = 0; i < devices->log_dirs_n; i++)
        if (kp_str_eq(devices->log_dirs[i].path, dir->log_dir))
            return devices->log_dirs[i].device;
    return -1;
}

// Whether an earlier directory that takes partitions is on the same file system. Equal sizes do not show that: new disks have them too.
static bool is_space_counted(const struct kp_describe_activity_response *devices, const log_dir *first,
                             const log_dir *dir)
{
    int64_t device = device_of(devices, dir);
    for (const log_dir *d = first; d < dir && device != -1; d++)
        if (!d->error_code && !d->is_cordoned && device_of(devices, d) == device)
            return true;
    return false;
}

static void read_sizes(struct layout *l, struct layout_broker *b, bool filtered)
{
    const struct client_to to = {.route = CLIENT_NODE, .node = b->id, .no_retry = true};
    log_dirs resp;
    const struct kp_describe_activity_request of_dirs = {.traffic_by = TRAFFIC_NONE, .log_dirs = true};
    struct broker_activity devices = {.id = b->id};
    uint32_t timeout = client_swap_timeout(l->c->client, SIZES_TIMEOUT_MS);
    b->up = !client_describe_log_dirs(l->c->client, to, true, &resp, &l->arena) && !resp.error_code;
    if (b->up && resp.results_n > 1)
        activity_of_broker(l->c->client, &of_dirs, &l->arena, &devices);
    client_set_timeout(l->c->client, timeout);
    b->cordoned = b->up;
    for (int32_t i = 0; b->up && i < resp.results_n; i++) {
        const log_dir *dir = &resp.results[i];
        int64_t reserve = SL_MIN(dir->total_bytes / 100 * RESERVE_PERCENT, RESERVE_MAX);
        for (int32_t t = 0; t < dir->topics_n; t++)
            add_sizes(l, b->id, &dir->topics[t], filtered);
        if (dir->error_code || dir->is_cordoned || is_space_counted(&devices.response, resp.results, dir))
            continue;
        int64_t space =
            dir->total_bytes > 0 ? SL_MIN(dir->usable_bytes - reserve, UNKNOWN_SPACE) : UNKNOWN_SPACE;
        b->cordoned = false;
        b->space += SL_MAX(space, INT64_C(0));
    }
}

// ---- the whole ------------------------------------------------------------------------------------------------------------
// Reassignments are listed first: if one ended in between, its old and new replicas together would look like the assignment.
static bool read_once(struct layout *l, bool lists, bool *all_respond)
{
    struct kp_list_partition_reassignments_response reassignments = {0};
    bool filtered = false;
    arena_reset(&l->arena);
    l->brokers_n = l->parts_n = l->moving = 0;
    l->hidden = false;
    if ((lists && !list_reassignments(l, &reassignments)) || !read_registrations(l) ||
        !read_partitions(l, &filtered))
        return false;
    l->ordered = l->via.route == CLIENT_NODE;
    add_reassignments(l, &reassignments);
    bool asks_all = lists && (!l->spares_named || filtered), has_via = l->via.route == CLIENT_NODE;
    for (uint32_t i = 0; i < l->brokers_n && (asks_all || !has_via); i++) {
        bool named = id_list_has(l->named, l->brokers[i].id);
        if (!l->brokers[i].up || (named && (l->spares_named || !lists)))
            continue;
        read_sizes(l, &l->brokers[i], filtered);
        has_via |= l->brokers[i].up;
        *all_respond &= l->brokers[i].up || (named && l->has_waited);
    }
    choose_via(l);
    return true;
}

bool layout_read(struct layout *l)
{
    if (!cli_connect(l->c))
        return false;
    uint64_t deadline = client_deadline(l->c->client);
    bool all_respond = true;
    if (l->named.n && !l->brokers_n && !read_once(l, false, &all_respond)) // to choose l->via
        return false;
    for (uint32_t tries = 0;; tries++) {
        all_respond = true;
        if (!read_once(l, true, &all_respond))
            return false;
        if (all_respond || l->spares_named || !client_pause(l->c->client, tries, deadline))
            break;
    }
    l->has_waited |= !all_respond;
    return true;
}

void layout_init(struct layout *l, struct cli *c, struct id_list named)
{
    *l = (struct layout){.c = c, .named = named};
    arena_init(&l->arena, 0);
}

void layout_free(struct layout *l)
{
    arena_free(&l->arena);
}

int layout_run_on_nodes(struct cli *c, void (*run)(struct layout *l))
{
    struct layout l;
    struct id_list nodes = {0};
    if (!id_list_of_arguments(c, &nodes))
        return CLI_WRONG;
    layout_init(&l, c, nodes);
    run(&l);
    layout_free(&l);
    return cli_status(c);
}

bool layout_require_broker(const struct layout *l, int32_t id)
{
    struct sbuf all = {0};
    if (layout_broker(l, id))
        return true;
    for (uint32_t i = 0; i < l->brokers_n; i++)
        sbuf_printf(&all, "%s%d", i ? ", " : "", l->brokers[i].id);
    cli_error(l->c, "the cluster has no broker %d; its brokers are %s", id, sbuf_cstr(&all));
    sbuf_free(&all);
    return false;
}

bool layout_require_all_topics(const struct layout *l)
{
    if (l->hidden)
        cli_error(
            l->c,
            "ACLs may hide partitions from this user: an administrator must allow it Describe on all topics");
    return !l->hidden;
}
