// `sluice group reset` moves the committed offsets of a group without members.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/reset.h"
#include "proto/gen/alter_share_group_offsets_request.h"
#include "proto/gen/alter_share_group_offsets_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/offsets_file.h"
#include "tools/cli/when.h"

// The partitions of TOPIC or TOPIC:0,1 in `text`, behind `*n` others. False: reported.
static bool add_named(struct cli *c, const char *text, struct client_part **all, uint32_t *n)
{
    const char *name = arena_strndup(&c->arena, text, strcspn(text, ":")), *colon = strchr(text, ':');
    struct kp_metadata_response m;
    uint32_t more;
    if (!topic_existing(c, &name, 1, &m) || c->failures)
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

// The partitions of the topics among the arguments, sorted and each once. False: reported.
static bool choose_named(struct cli *c, struct client_part **out, uint32_t *n)
{
    struct client_part *p = NULL;
    uint32_t all = 0;
    if (!topic_expand(c, 1))
        return false;
    for (uint32_t i = 1; i < c->args->rest_n; i++)
        if (!add_named(c, c->args->rest[i], &p, &all))
            return false;
    sl_sort(p, all, sizeof(*p), reset_compare);
    *out = p;
    *n = 0;
    for (uint32_t i = 0; i < all; i++)
        if (!*n || reset_compare(&p[*n - 1], &p[i]))
            p[(*n)++] = p[i];
    return true;
}

struct client_part *group_offsets(struct cli *c, const struct group_state *g, bool known, uint32_t *n)
{
    struct client_part *p = must_array(&c->arena, g->parts_n, sizeof(*p));
    *n = 0;
    for (uint32_t i = 0; i < g->parts_n; i++)
        if (!known || g->parts[i].committed >= 0)
            p[(*n)++] = (struct client_part){.topic = g->parts[i].topic,
                                             .partition = g->parts[i].partition,
                                             .offset = g->parts[i].committed};
    return p;
}

// The offsets of --to-file or --to-group, as far as they are in the topics that were named. False: reported.
static bool choose_given(struct cli *c, struct reset *r)
{
    const char *file = cli_option(c, "to-file"), *group = cli_option(c, "to-group");
    struct client_part *named = NULL;
    struct group_state other;
    uint32_t all = 0, named_n = 0;
    if (file)
        r->parts = offsets_file_read(c, file, c->args->rest[0], &all);
    else if (group_load(c, group, false, &other))
        r->parts = group_offsets(c, &other, true, &all);
    if (!r->parts || !choose_named(c, &named, &named_n))
        return false;
    for (uint32_t i = 0; i < all; i++)
        if (!named || bsearch(&r->parts[i], named, named_n, sizeof(*named), reset_compare))
            r->parts[r->parts_n++] = r->parts[i];
    if (!r->parts_n)
        return !cli_error(c, "%s%s has no offsets%s", file ? "" : "group ", file ? file : group,
                          named ? " for these topics" : "");
    return named || topic_keep_partitions(c, cli_option(c, "partition"), r->parts, &r->parts_n);
}

// The partitions to move. False: reported.
static bool choose(struct cli *c, struct reset *r, enum reset_kind kind)
{
    if (kind == RESET_EACH)
        return choose_given(c, r);
    if (c->args->rest_n > 1)
        return choose_named(c, &r->parts, &r->parts_n);
    if (!r->committed_n)
        return !cli_error(c, "group %s has no committed offsets: specify the topics", c->args->rest[0]);
    int rc = reset_choose(r, NULL);
    if (rc)
        cli_lost(c, rc);
    return !rc && topic_keep_partitions(c, cli_option(c, "partition"), r->parts, &r->parts_n);
}

// Sets each `offset`. False: reported.
static bool place(struct cli *c, struct reset *r, enum reset_kind kind, int64_t n)
{
    uint32_t chosen = r->parts_n;
    int rc = reset_place(r, kind, n);
    if (rc == -ERANGE && kind == RESET_OFFSET)
        cli_wrong(c, "--to %lld: %s; write @%lld for a timestamp, or `end`", (long long)n,
                  client_error(c->client), (long long)n);
    else if (rc)
        cli_lost(c, rc);
    else if (!r->parts_n)
        cli_error(c, "group %s has no committed offset to count from: give --to an offset or a time",
                  c->args->rest[0]);
    else if (r->parts_n < chosen)
        cli_warn("%u of %u partitions have no committed offset to count from, and are not reset",
                 chosen - r->parts_n, chosen);
    return !rc && r->parts_n;
}

static void print(struct cli *c, const char *group, const struct reset *r)
{
    out_begin(&c->out, "group topic #partition #before #after");
    for (const struct client_part *p = r->parts; p < r->parts + r->parts_n; p++) {
        int64_t was = reset_committed(r, p);
        out_text(&c->out, group);
        out_text(&c->out, p->topic);
        out_int(&c->out, p->partition);
        if (was >= 0)
            out_int(&c->out, was);
        else
            out_text(&c->out, NULL);
        out_int(&c->out, p->offset);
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

// False: reported.
static bool read_target(struct cli *c, enum reset_kind *kind, int64_t *n)
{
    static const enum reset_kind kinds[] = {[WHEN_START] = RESET_START,
                                            [WHEN_END] = RESET_END,
                                            [WHEN_OFFSET] = RESET_OFFSET,
                                            [WHEN_SHIFT] = RESET_SHIFT,
                                            [WHEN_TIME] = RESET_TIME};
    const char *text = cli_option(c, "to");
    int others = cli_flag(c, "to-file") + cli_flag(c, "to-group");
    struct when to;
    *kind = RESET_EACH;
    *n = 0;
    if (others + (text != NULL) > 1)
        return !cli_wrong(c, "give only one of --to, --to-file and --to-group");
    if (others)
        return true;
    if (!text || !when_place(text, reactor_wall_ms(reactor_current()), true, &to))
        return !cli_wrong(
            c, "--to %s: must be start, end, an offset, +N, -N or a time (2h ago: 2h; 2026-01-31T10:00)",
            text ? text : "is missing");
    *kind = kinds[to.kind];
    *n = to.n;
    return true;
}

// A group that nobody has used yet can be given offsets, if `may_be_new`. False: reported.
static bool load_idle(struct cli *c, const char *name, bool may_be_new, struct group_state *g)
{
    struct group_name *names;
    uint32_t n, at = 0;
    if (!group_names(c, &names, &n))
        return false;
    while (at < n && strcmp(names[at].name, name) != 0)
        at++;
    *g = (struct group_state){.name = name};
    if (at == n)
        return may_be_new || !cli_refused(c, "group", name, KERR_GROUP_ID_NOT_FOUND, KP_STR_NULL);
    return group_load(c, name, false, g) &&
           (!g->members_n || !cli_refused(c, "group", name, KERR_NON_EMPTY_GROUP, KP_STR_NULL));
}

// The offsets belong to the topics as they are now. False: reported.
static bool pin_topics(struct cli *c, const struct reset *r)
{
    for (uint32_t i = 0; i < r->parts_n; i++)
        if ((!i || strcmp(r->parts[i].topic, r->parts[i - 1].topic) != 0) && !topic_pin(c, r->parts[i].topic))
            return false;
    return true;
}

int group_reset(struct cli *c)
{
    const char *name = c->args->rest[0];
    struct group_state g;
    enum reset_kind kind;
    int64_t n;
    if (!read_target(c, &kind, &n))
        return CLI_WRONG;
    if (!load_idle(c, name, kind == RESET_EACH || c->args->rest_n > 1, &g))
        return CLI_FAILED;
    struct reset r = {.client = c->client, .arena = &c->arena};
    r.committed = group_offsets(c, &g, false, &r.committed_n);
    if (!choose(c, &r, kind))
        return CLI_FAILED;
    if (!place(c, &r, kind, n))
        return c->failures ? CLI_FAILED : CLI_WRONG;
    if (cli_flag(c, "dry-run") || !cli_flag(c, "yes"))
        print(c, name, &r);
    if (cli_flag(c, "dry-run"))
        return cli_status(c);
    if (!cli_flag(c, "yes") && c->args->rest_n == 1 && !pin_topics(c, &r))
        return CLI_FAILED;
    if (!cli_sure(c, "the offsets of group %s will be reset as shown", name) ||
        !commit(c, &g, r.parts, r.parts_n))
        return CLI_FAILED;
    if (cli_flag(c, "yes"))
        print(c, name, &r);
    return CLI_OK;
}
