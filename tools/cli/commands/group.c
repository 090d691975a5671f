// This file collects a group's members, their assignments and its committed offsets.
#include "tools/cli/commands/group.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/client/brokers.h"
#include "proto/gen/consumer_group_describe_request.h"
#include "proto/gen/consumer_group_describe_response.h"
#include "proto/gen/describe_groups_request.h"
#include "proto/gen/describe_groups_response.h"
#include "proto/gen/describe_share_group_offsets_request.h"
#include "proto/gen/describe_share_group_offsets_response.h"
#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"
#include "proto/gen/share_group_describe_request.h"
#include "proto/gen/share_group_describe_response.h"
#include "proto/gen/streams_group_describe_request.h"
#include "proto/gen/streams_group_describe_response.h"
#include "engine/base/lag.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/assign.h"
#include "tools/cli/commands/topic.h"

static int by_name(const void *x, const void *y)
{
    return strcmp(((const struct group_name *)x)->name, ((const struct group_name *)y)->name);
}

bool group_names(struct cli *c, struct group_name **out, uint32_t *n)
{
    if (!cli_connect(c))
        return false;
    struct kp_list_groups_request req;
    struct client_responses lists;
    kp_list_groups_request_init(&req);
    int rc = client_ask_brokers(c->client, KEY_LIST_GROUPS, &req, &lists, &c->arena);
    *out = NULL;
    *n = 0;
    if (rc) {
        cli_lost(c, rc);
        return false;
    }
    for (uint32_t i = 0; i < lists.n; i++) {
        const struct kp_list_groups_response *resp = lists.v[i].message;
        if (resp->error_code) {
            cli_refused(c, "groups", "", resp->error_code, KP_STR_NULL);
            return false;
        }
        struct group_name *all = arena_array(&c->arena, *n + (size_t)resp->groups_n, sizeof(*all));
        memcpy(all, *out ? *out : all, *n * sizeof(*all));
        *out = all;
        for (int32_t k = 0; k < resp->groups_n; k++) {
            const struct kp_list_groups_response_listed_group *g = &resp->groups[k];
            all[(*n)++] = (struct group_name){
                cli_text(c, g->group_id), g->group_state.n > 0 ? cli_text(c, g->group_state) : NULL,
                g->group_type.n > 0 ? cli_text(c, g->group_type) : NULL, cli_text(c, g->protocol_type)};
        }
    }
    if (*n)
        sl_sort(*out, *n, sizeof(**out), by_name);
    return true;
}

// ---- parts --------------------------------------------------------------------------------------------------------
static int by_part(const void *x, const void *y)
{
    const struct group_part *a = x, *b = y;
    int c = strcmp(a->topic, b->topic);
    return c ? c : (a->partition > b->partition) - (a->partition < b->partition);
}

static struct group_part *part_add(struct cli *c, struct group_state *g, const char *topic, int32_t partition)
{
    for (uint32_t i = 0; i < g->parts_n; i++)
        if (g->parts[i].partition == partition && strcmp(g->parts[i].topic, topic) == 0)
            return &g->parts[i];
    if ((g->parts_n & (g->parts_n + 1)) == 0) { // full at 0, 1, 3, 7 ...
        struct group_part *grown = arena_array(&c->arena, g->parts_n * 2ul + 1, sizeof(*grown));
        memcpy(grown, g->parts_n ? g->parts : grown, g->parts_n * sizeof(*grown));
        g->parts = grown;
    }
    struct group_part *p = &g->parts[g->parts_n++];
    *p = (struct group_part){
        .topic = topic, .partition = partition, .committed = -1, .epoch = -1, .begin = -1, .end = -1};
    return p;
}

static void part_owned(struct cli *c, struct group_state *g, struct group_member *m, const char *topic,
                       int32_t partition)
{
    struct group_part *p = part_add(c, g, topic, partition);
    p->member = m->id;
    p->client = m->client;
    p->host = m->host;
    m->parts++;
}

// ---- the classic protocol -----------------------------------------------------------------------------------------
static void take_assignment(struct cli *c, struct group_state *g, struct group_member *m, struct kp_bytes b)
{
    struct kp_consumer_protocol_assignment a;
    if (assign_read(b, &a, &c->arena))
        return;
    for (int32_t i = 0; i < a.assigned_partitions_n; i++) {
        const char *topic = cli_text(c, a.assigned_partitions[i].topic);
        for (int32_t k = 0; topic && k < a.assigned_partitions[i].partitions_n; k++)
            part_owned(c, g, m, topic, a.assigned_partitions[i].partitions[k]);
    }
}

static int16_t load_classic(struct cli *c, const char *name, struct group_state *g)
{
    struct kp_str id = kp_str_of(name);
    struct kp_describe_groups_request req = {.groups = &id, .groups_n = 1};
    struct kp_describe_groups_response resp;
    struct client_to to = {.route = CLIENT_GROUP, .key = name};
    if (!cli_ask(c, to, KEY_DESCRIBE_GROUPS, &req, &resp))
        return -1;
    if (resp.groups_n != 1)
        return KERR_UNKNOWN_SERVER_ERROR;
    const struct kp_describe_groups_response_described_group *d = resp.groups;
    if (d->error_code || kp_str_eq(d->group_state, KP_STR_LIT("Dead")))
        return d->error_code ? d->error_code : KERR_GROUP_ID_NOT_FOUND;
    *g = (struct group_state){.name = name, .type = "classic", .epoch = -1, .assignment_epoch = -1};
    g->state = cli_text(c, d->group_state);
    g->assignor = d->protocol_data.n > 0 ? cli_text(c, d->protocol_data) : NULL;
    g->members = arena_zalloc(&c->arena, ((size_t)d->members_n + 1) * sizeof(*g->members));
    for (; (int32_t)g->members_n < d->members_n; g->members_n++) {
        const struct kp_describe_groups_response_described_group_member *m = &d->members[g->members_n];
        struct group_member *to_fill = &g->members[g->members_n];
        *to_fill = (struct group_member){.id = cli_text(c, m->member_id),
                                         .instance = cli_text(c, m->group_instance_id),
                                         .client = cli_text(c, m->client_id),
                                         .host = cli_text(c, m->client_host),
                                         .epoch = -1};
        if (kp_str_eq(d->protocol_type,
                      KP_STR_LIT("consumer"))) // Connect and others have formats of their own
            take_assignment(c, g, to_fill, m->member_assignment);
    }
    return 0;
}

// ---- KIP-848 ------------------------------------------------------------------------------------------------------
// 1: loaded; 0: no group of this kind; -1: told.
static int load_modern(struct cli *c, const char *name, struct group_state *g)
{
    struct kp_str id = kp_str_of(name);
    struct kp_consumer_group_describe_request req = {.group_ids = &id, .group_ids_n = 1};
    struct kp_consumer_group_describe_response resp;
    struct client_to to = {.route = CLIENT_GROUP, .key = name};
    if (!cli_connect(c))
        return -1;
    int rc = client_ask(c->client, to, KEY_CONSUMER_GROUP_DESCRIBE, &req, &resp, &c->arena);
    if (rc == -EPROTONOSUPPORT)
        return 0;
    if (rc) {
        cli_lost(c, rc);
        return -1;
    }
    if (resp.groups_n != 1 || resp.groups[0].error_code)
        return 0; // classic, or none: the other question tells
    const struct kp_consumer_group_describe_response_described_group *d = resp.groups;
    *g = (struct group_state){
        .name = name, .type = "consumer", .epoch = d->group_epoch, .assignment_epoch = d->assignment_epoch};
    g->state = cli_text(c, d->group_state);
    g->assignor = cli_text(c, d->assignor_name);
    g->members = arena_zalloc(&c->arena, ((size_t)d->members_n + 1) * sizeof(*g->members));
    for (; (int32_t)g->members_n < d->members_n; g->members_n++) {
        const struct kp_consumer_group_describe_response_member *m = &d->members[g->members_n];
        struct group_member *to_fill = &g->members[g->members_n];
        *to_fill = (struct group_member){.id = cli_text(c, m->member_id),
                                         .instance = cli_text(c, m->instance_id),
                                         .client = cli_text(c, m->client_id),
                                         .host = cli_text(c, m->client_host),
                                         .epoch = m->member_epoch};
        for (int32_t t = 0; t < m->assignment.topic_partitions_n; t++) {
            const char *topic = cli_text(c, m->assignment.topic_partitions[t].topic_name);
            for (int32_t k = 0; k < m->assignment.topic_partitions[t].partitions_n; k++)
                part_owned(c, g, to_fill, topic, m->assignment.topic_partitions[t].partitions[k]);
        }
    }
    return 1;
}

// ---- offsets ------------------------------------------------------------------------------------------------------
static int16_t load_offsets(struct cli *c, struct group_state *g)
{
    const struct client_to to = {.route = CLIENT_GROUP, .key = g->name};
    fetched_group resp;
    if (!cli_connect(c) ||
        !topic_responded(c, client_fetch_offsets(c->client, to, kp_str_of(g->name), &resp, &c->arena)))
        return -1;
    if (resp.error_code)
        return resp.error_code;
    for (int32_t t = 0; t < resp.topics_n; t++) {
        const char *topic = cli_text(c, resp.topics[t].name);
        for (int32_t i = 0; i < resp.topics[t].partitions_n; i++) {
            const fetched_partition *r = &resp.topics[t].partitions[i];
            if (r->committed_offset < 0)
                continue;
            struct group_part *p = part_add(c, g, topic, r->partition_index);
            p->committed = r->committed_offset;
            p->epoch = r->committed_leader_epoch;
        }
    }
    return 0;
}

static bool load_ends(struct cli *c, struct group_state *g)
{
    struct client_part *p = arena_zalloc(&c->arena, (g->parts_n + 1) * sizeof(*p));
    for (int end = 0; end < 2; end++) {
        for (uint32_t i = 0; i < g->parts_n; i++)
            p[i] = (struct client_part){.topic = g->parts[i].topic,
                                        .partition = g->parts[i].partition,
                                        .time = end ? CLIENT_LATEST : CLIENT_EARLIEST};
        int rc = client_peek_offsets(c->client, p, g->parts_n);
        if (rc) {
            cli_lost(c, rc);
            return false;
        }
        for (uint32_t i = 0; i < g->parts_n; i++) {
            g->parts[i].missing = p[i].error == KERR_UNKNOWN_TOPIC_OR_PARTITION;
            if (!p[i].error)
                *(end ? &g->parts[i].end : &g->parts[i].begin) = p[i].offset;
        }
    }
    return true;
}

bool group_count_rest(struct cli *c, const struct group_part *parts, uint32_t n, struct group_uncounted *out)
{
    *out = (struct group_uncounted){.records = -1};
    if (!topic_responded(c, client_learn_topics(c->client, &parts->topic, 1)))
        return false;
    const struct client_topic *t = client_topic(c->client, parts->topic);
    if (!t || t->error)
        return true;
    struct group_state rest = {.parts = must_array(&c->arena, (size_t)t->parts_n, sizeof(*parts))};
    for (int32_t i = 0; i < t->parts_n; i++) {
        const struct group_part p = {.topic = parts->topic, .partition = i, .begin = -1, .end = -1};
        if (!bsearch(&p, parts, n, sizeof(p), by_part))
            rest.parts[rest.parts_n++] = p;
    }
    if (rest.parts_n && !load_ends(c, &rest))
        return false;
    *out = (struct group_uncounted){.partitions = rest.parts_n};
    for (const struct group_part *p = rest.parts; p < rest.parts + rest.parts_n; p++)
        out->records = consumer_lag_add(out->records, consumer_lag(-1, p->begin, p->end));
    return true;
}

// ---- share groups and streams groups ------------------------------------------------------------------------------
// A broker that does not know the kind has no such group.
static int16_t ask_kind(struct cli *c, const char *name, int16_t api, const void *req, void *resp)
{
    int rc = client_ask(c->client, (struct client_to){.route = CLIENT_GROUP, .key = name}, api, req, resp,
                        &c->arena);
    if (rc && rc != -EPROTONOSUPPORT)
        cli_lost(c, rc);
    return rc == -EPROTONOSUPPORT ? KERR_GROUP_ID_NOT_FOUND : rc ? -1 : 0;
}

static int16_t kind_error(int16_t error)
{
    return error == KERR_UNSUPPORTED_VERSION ? KERR_GROUP_ID_NOT_FOUND : error;
}

static int16_t load_starts(struct cli *c, struct group_state *g)
{
    struct kp_describe_share_group_offsets_request_describe_share_group_offsets_request_group all = {
        .group_id = kp_str_of(g->name), .topics_n = -1};
    struct kp_describe_share_group_offsets_request req = {.groups = &all, .groups_n = 1};
    struct kp_describe_share_group_offsets_response resp;
    int16_t error = ask_kind(c, g->name, KEY_DESCRIBE_SHARE_GROUP_OFFSETS, &req, &resp);
    if (error || resp.groups_n != 1)
        return error ? error : KERR_UNKNOWN_SERVER_ERROR;
    for (int32_t i = 0; i < resp.groups->topics_n; i++) {
        __auto_type t = &resp.groups->topics[i];
        const char *topic = cli_text(c, t->topic_name);
        for (int32_t k = 0; k < t->partitions_n; k++)
            if (!t->partitions[k].error_code)
                part_add(c, g, topic, t->partitions[k].partition_index)->committed =
                    t->partitions[k].start_offset;
    }
    return resp.groups->error_code;
}

static int16_t load_share(struct cli *c, const char *name, struct group_state *g)
{
    struct kp_str id = kp_str_of(name);
    struct kp_share_group_describe_request req = {.group_ids = &id, .group_ids_n = 1};
    struct kp_share_group_describe_response resp;
    int16_t error = ask_kind(c, name, KEY_SHARE_GROUP_DESCRIBE, &req, &resp);
    error = error                ? error
            : resp.groups_n == 1 ? kind_error(resp.groups->error_code)
                                 : KERR_UNKNOWN_SERVER_ERROR;
    if (error)
        return error;
    const struct kp_share_group_describe_response_described_group *d = resp.groups;
    *g = (struct group_state){.name = name,
                              .type = "share",
                              .state = cli_text(c, d->group_state),
                              .epoch = d->group_epoch,
                              .assignment_epoch = d->assignment_epoch};
    g->members = arena_zalloc(&c->arena, ((size_t)d->members_n + 1) * sizeof(*g->members));
    for (; (int32_t)g->members_n < d->members_n; g->members_n++) {
        const struct kp_share_group_describe_response_member *m = &d->members[g->members_n];
        g->members[g->members_n] = (struct group_member){.id = cli_text(c, m->member_id),
                                                         .client = cli_text(c, m->client_id),
                                                         .host = cli_text(c, m->client_host),
                                                         .epoch = m->member_epoch};
        for (int32_t t = 0; t < m->assignment.topic_partitions_n; t++) {
            const char *topic = cli_text(c, m->assignment.topic_partitions[t].topic_name);
            for (int32_t k = 0; k < m->assignment.topic_partitions[t].partitions_n; k++)
                part_owned(c, g, &g->members[g->members_n], topic,
                           m->assignment.topic_partitions[t].partitions[k]);
        }
    }
    return load_starts(c, g);
}

// Its members have tasks, which are counted and not traced to partitions.
static int16_t load_streams(struct cli *c, const char *name, struct group_state *g)
{
    struct kp_str id = kp_str_of(name);
    struct kp_streams_group_describe_request req = {.group_ids = &id, .group_ids_n = 1};
    struct kp_streams_group_describe_response resp;
    int16_t error = ask_kind(c, name, KEY_STREAMS_GROUP_DESCRIBE, &req, &resp);
    error = error                ? error
            : resp.groups_n == 1 ? kind_error(resp.groups->error_code)
                                 : KERR_UNKNOWN_SERVER_ERROR;
    if (error)
        return error;
    const struct kp_streams_group_describe_response_described_group *d = resp.groups;
    *g = (struct group_state){.name = name,
                              .type = "streams",
                              .assignor = cli_text(c, d->assignor_name),
                              .state = cli_text(c, d->group_state),
                              .epoch = d->group_epoch,
                              .assignment_epoch = d->assignment_epoch};
    g->members = arena_zalloc(&c->arena, ((size_t)d->members_n + 1) * sizeof(*g->members));
    for (; (int32_t)g->members_n < d->members_n; g->members_n++) {
        const struct kp_streams_group_describe_response_member *m = &d->members[g->members_n];
        g->members[g->members_n] = (struct group_member){.id = cli_text(c, m->member_id),
                                                         .instance = cli_text(c, m->instance_id),
                                                         .client = cli_text(c, m->client_id),
                                                         .host = cli_text(c, m->client_host),
                                                         .epoch = m->member_epoch};
        for (int32_t t = 0; t < m->assignment.active_tasks_n; t++)
            g->members[g->members_n].parts += (uint32_t)m->assignment.active_tasks[t].partitions_n;
    }
    return load_offsets(c, g);
}

// ---- a group ------------------------------------------------------------------------------------------------------
static int16_t finish(struct cli *c, bool lag, struct group_state *g)
{
    sl_sort(g->parts, g->parts_n, sizeof(*g->parts), by_part);
    return lag && !load_ends(c, g) ? -1 : 0;
}

int16_t group_find(struct cli *c, const char *name, bool lag, struct group_state *out)
{
    int rc = load_modern(c, name, out);
    int16_t error = rc < 0 ? -1 : rc == 0 ? load_classic(c, name, out) : 0;
    error = error ? error : load_offsets(c, out);
    return error ? error : finish(c, lag, out);
}

bool group_load(struct cli *c, const char *name, bool lag, struct group_state *out)
{
    int16_t error = group_find(c, name, lag, out);
    if (error == KERR_GROUP_ID_NOT_FOUND) {
        error = load_share(c, name, out);
        error = error == KERR_GROUP_ID_NOT_FOUND ? load_streams(c, name, out) : error;
        error = error ? error : finish(c, lag, out);
    }
    if (error > 0)
        cli_refused(c, "group", name, error, KP_STR_NULL);
    return error == 0;
}
