// sluice group reset: moves the offsets that a group without members has committed.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/sort.h"
#include "proto/gen/alter_share_group_offsets_request.h"
#include "proto/gen/alter_share_group_offsets_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/when.h"

int group_by_part(const void *x, const void *y)
{
    const struct client_part *a = x, *b = y;
    int c = strcmp(a->topic, b->topic);
    return c ? c : (a->partition > b->partition) - (a->partition < b->partition);
}

// The partitions of TOPIC or TOPIC:0,1 in `text`, behind `*n` others. False: reported.
static bool add_named(struct cli *c, const char *text, struct client_part **all, uint32_t *n)
{
    const char *name = arena_strndup(&c->arena, text, strcspn(text, ":")), *colon = strchr(text, ':');
    struct kp_metadata_response m;
    uint32_t more;
    if (!topic_existing(c, &name, 1, &m))
        return false;
    struct client_part *p = topic_parts(c, &m, &more);
    if (!topic_keep_partitions(c, colon ? colon + 1 : cli_option(c, "partition"), p, &more))
        return false;
    struct client_part *grown = arena_array(&c->arena, (size_t)*n + more, sizeof(*grown));
    memcpy(grown, *n ? *all : p, *n * sizeof(*p));
    memcpy(grown + *n, p, more * sizeof(*p));
    *all = grown;
    *n += more;
    return true;
}

// The partitions to move: of the topics that were named, or else those that have offsets. NULL: reported.
static struct client_part *choose(struct cli *c, const struct group_state *g, uint32_t *n)
{
    struct client_part *p = NULL;
    uint32_t all = 0;
    if (!topic_expand(c, 1))
        return NULL;
    for (uint32_t i = 1; i < c->args->rest_n; i++)
        if (!add_named(c, c->args->rest[i], &p, &all))
            return NULL;
    sl_sort(p, all, sizeof(*p), group_by_part);
    *n = 0;
    for (uint32_t i = 0; i < all; i++)
        if (!*n || group_by_part(&p[*n - 1], &p[i]))
            p[(*n)++] = p[i];
    if (p)
        return p;
    p = arena_zalloc(&c->arena, (g->parts_n + 1) * sizeof(*p));
    for (; *n < g->parts_n; (*n)++)
        p[*n] = (struct client_part){.topic = g->parts[*n].topic, .partition = g->parts[*n].partition};
    return !*n || topic_keep_partitions(c, cli_option(c, "partition"), p, n) ? p : NULL;
}

static const struct group_part *before(const struct group_state *g, const struct client_part *p)
{
    for (uint32_t i = 0; i < g->parts_n; i++)
        if (g->parts[i].partition == p->partition && strcmp(g->parts[i].topic, p->topic) == 0)
            return &g->parts[i];
    return NULL;
}

static bool ask(struct cli *c, struct client_part *p, uint32_t n, int64_t time)
{
    for (uint32_t i = 0; i < n; i++)
        p[i].time = time;
    int rc = client_list_offsets(c->client, p, n, false);
    if (rc)
        cli_lost(c, rc);
    for (uint32_t i = 0; !rc && i < n; i++)
        if (p[i].error)
            cli_refused(c, "topic", p[i].topic, p[i].error, KP_STR_NULL);
    return !rc && !c->failures;
}

// Sets each `offset` to the place, within what the partition holds. False: told.
static bool place(struct cli *c, const struct group_state *g, const struct when *to, struct client_part *p,
                  uint32_t n)
{
    struct client_part *begin = arena_array(&c->arena, n + 1, sizeof(*begin)),
                       *end = arena_array(&c->arena, n + 1, sizeof(*end));
    memcpy(begin, p, n * sizeof(*p));
    memcpy(end, p, n * sizeof(*p));
    if (!ask(c, begin, n, CLIENT_EARLIEST) || !ask(c, end, n, CLIENT_LATEST))
        return false;
    if (to->kind == WHEN_OFFSET && !topic_has_offset(c, "to", to->n, end, n))
        return false;
    if (to->kind == WHEN_TIME && !ask(c, p, n, to->n))
        return false;
    for (uint32_t i = 0; i < n; i++) {
        const struct group_part *was = before(g, &p[i]);
        int64_t at =
            to->kind == WHEN_START    ? begin[i].offset
            : to->kind == WHEN_OFFSET ? to->n
            : to->kind == WHEN_SHIFT
                ? (was && was->committed >= 0 ? was->committed : end[i].offset) + SL_MIN(to->n, end[i].offset)
            : to->kind == WHEN_TIME && p[i].offset >= 0 ? p[i].offset
                                                        : end[i].offset;
        p[i].offset = SL_MIN(SL_MAX(at, begin[i].offset), end[i].offset);
    }
    return true;
}

static void print(struct cli *c, const struct group_state *g, const struct client_part *p, uint32_t n)
{
    out_begin(&c->out, "group topic #partition #before #after");
    for (uint32_t i = 0; i < n; i++) {
        const struct group_part *was = before(g, &p[i]);
        out_text(&c->out, g->name);
        out_text(&c->out, p[i].topic);
        out_int(&c->out, p[i].partition);
        if (was && was->committed >= 0)
            out_int(&c->out, was->committed);
        else
            out_text(&c->out, NULL);
        out_int(&c->out, p[i].offset);
    }
    out_end(&c->out);
}

int group_commit(struct cli *c, const char *group, const struct client_part *p, uint32_t n)
{
    struct kp_offset_commit_response resp;
    struct kp_offset_commit_request req;
    struct kp_offset_commit_request_offset_commit_request_partition *parts =
        arena_array(&c->arena, n, sizeof(*parts));
    kp_offset_commit_request_init(&req);
    req.group_id = kp_str_of(group);
    req.topics = arena_zalloc(&c->arena, n * sizeof(*req.topics));
    for (uint32_t i = 0; i < n; i++) {
        if (!i || strcmp(p[i].topic, p[i - 1].topic) != 0) {
            req.topics[req.topics_n].name = kp_str_of(p[i].topic);
            req.topics[req.topics_n++].partitions = &parts[i];
        }
        req.topics[req.topics_n - 1].partitions_n++;
        kp_offset_commit_request_offset_commit_request_partition_init(&parts[i]);
        parts[i].partition_index = p[i].partition;
        parts[i].committed_offset = p[i].offset;
    }
    struct client_to to = {.route = CLIENT_GROUP, .key = group, .below = 10};
    int rc = client_ask(c->client, to, KEY_OFFSET_COMMIT, &req, &resp, &c->arena);
    for (int32_t t = 0; !rc && t < resp.topics_n; t++)
        for (int32_t i = 0; !rc && i < resp.topics[t].partitions_n; i++)
            rc = resp.topics[t].partitions[i].error_code;
    return rc == KERR_UNKNOWN_MEMBER_ID || rc == KERR_ILLEGAL_GENERATION ? KERR_NON_EMPTY_GROUP : rc;
}

int group_commit_share(struct cli *c, const char *group, const struct client_part *p, uint32_t n)
{
    struct kp_alter_share_group_offsets_request req = {.group_id = kp_str_of(group)};
    struct kp_alter_share_group_offsets_response resp;
    struct kp_alter_share_group_offsets_request_alter_share_group_offsets_request_partition *parts =
        arena_zalloc(&c->arena, n * sizeof(*parts));
    req.topics = arena_zalloc(&c->arena, n * sizeof(*req.topics));
    for (uint32_t i = 0; i < n; i++) {
        if (!i || strcmp(p[i].topic, p[i - 1].topic) != 0) {
            req.topics[req.topics_n].topic_name = kp_str_of(p[i].topic);
            req.topics[req.topics_n++].partitions = &parts[i];
        }
        req.topics[req.topics_n - 1].partitions_n++;
        parts[i].partition_index = p[i].partition;
        parts[i].start_offset = p[i].offset;
    }
    struct client_to to = {.route = CLIENT_GROUP, .key = group};
    int rc = client_ask(c->client, to, KEY_ALTER_SHARE_GROUP_OFFSETS, &req, &resp, &c->arena);
    rc = rc ? rc : resp.error_code;
    for (int32_t t = 0; !rc && t < resp.responses_n; t++)
        for (int32_t i = 0; !rc && i < resp.responses[t].partitions_n; i++)
            rc = resp.responses[t].partitions[i].error_code;
    return rc;
}

static bool commit(struct cli *c, const struct group_state *g, const struct client_part *p, uint32_t n)
{
    const char *group = g->name;
    bool share = g->type && strcmp(g->type, "share") == 0;
    int rc = share ? group_commit_share(c, group, p, n) : group_commit(c, group, p, n);
    if (rc < 0)
        cli_lost(c, rc);
    else if (rc)
        cli_refused(c, "group", group, (int16_t)rc, KP_STR_NULL);
    return rc == 0;
}

int group_reset(struct cli *c)
{
    const char *name = c->args->rest[0], *text = cli_option(c, "to");
    struct group_state g;
    struct when to;
    uint32_t n = 0;
    if (!text || !when_place(text, reactor_wall_ms(reactor_current()), true, &to))
        return cli_wrong(
            c, "--to %s: must be start, end, an offset, +N, -N or a time (2h ago: 2h; 2026-01-31T10:00)",
            text ? text : "is missing");
    // A group that nobody has used yet can be given offsets: then topics have to be named.
    struct group_name *names;
    uint32_t names_n, at = 0;
    if (!group_names(c, &names, &names_n))
        return CLI_FAILED;
    while (at < names_n && strcmp(names[at].name, name) != 0)
        at++;
    g = (struct group_state){.name = name};
    if (at == names_n && c->args->rest_n < 2)
        return cli_refused(c, "group", name, KERR_GROUP_ID_NOT_FOUND, KP_STR_NULL);
    if (at < names_n && !group_load(c, name, false, &g))
        return CLI_FAILED;
    if (g.members_n)
        return cli_refused(c, "group", name, KERR_NON_EMPTY_GROUP, KP_STR_NULL);
    struct client_part *p = choose(c, &g, &n);
    if (!p || !place(c, &g, &to, p, n))
        return p && !c->failures ? CLI_WRONG : CLI_FAILED;
    if (!n)
        return cli_error(c, "group %s has no committed offsets: specify the topics", name);
    if (cli_flag(c, "dry-run")) {
        print(c, &g, p, n);
        return cli_status(c);
    }
    if (!cli_flag(c, "yes"))
        print(c, &g, p, n);
    if (!cli_sure(c, "the offsets of group %s will be reset as shown", name) || !commit(c, &g, p, n))
        return CLI_FAILED;
    if (cli_flag(c, "yes"))
        print(c, &g, p, n);
    return CLI_OK;
}
