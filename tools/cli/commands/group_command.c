// This file implements `sluice group` list, describe, lag and delete.
#include <errno.h>
#include <string.h>

#include "engine/base/lag.h"
#include "engine/base/text.h"
#include "proto/gen/delete_groups_request.h"
#include "proto/gen/delete_groups_response.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/commands/overrides.h"
#include "tools/cli/commands/topic.h"

#define WATCH_NS 2000000000ull

int group_list(struct cli *c)
{
    struct group_name *g;
    uint32_t n;
    if (!group_names(c, &g, &n))
        return CLI_FAILED;
    out_begin(&c->out, c->quiet ? "group" : "group state type");
    for (uint32_t i = 0; i < n; i++) {
        out_text(&c->out, g[i].name);
        if (c->quiet)
            continue;
        out_text(&c->out, g[i].state);
        out_text(&c->out, g[i].type);
    }
    out_end(&c->out);
    if (!n)
        out_say(&c->out, "no groups\n");
    return cli_status(c);
}

static int64_t lag_of(const struct group_part *p)
{
    return consumer_lag(p->committed, p->begin, p->end);
}

// As one word of a shell. A name that the message would escape, or the command take for an option, is left to the reader.
static void put_group_argument(struct sbuf *out, const char *group)
{
    struct sbuf shown = {0};
    text_show(&shown, group, strlen(group), NULL);
    bool plain = *group && *group != '-' && !strpbrk(group, "`\\") && shown.len == strlen(group);
    sbuf_free(&shown);
    if (!plain) {
        sbuf_puts(out, "GROUP");
        return;
    }
    sbuf_putc(out, '\'');
    for (; *group; group++) {
        if (*group == '\'')
            sbuf_puts(out, "'\"'\"");
        sbuf_putc(out, *group);
    }
    sbuf_putc(out, '\'');
}

const char *group_beyond_end(struct cli *c, const char *group, const struct group_part *parts, uint32_t n)
{
    struct sbuf text = {0};
    for (const struct group_part *p = parts; p < parts + n; p++) {
        if (!consumer_is_beyond_end(p->committed, p->end))
            continue;
        if (text.len) {
            sbuf_printf(&text, ",%d", p->partition);
            continue;
        }
        sbuf_puts(&text, "group ");
        text_show(&text, group, strlen(group), NULL);
        sbuf_printf(
            &text,
            " has committed offset %lld, beyond the end of %s-%d at %lld, and would skip new records. "
            "Before producers resume, run `sluice group reset ",
            (long long)p->committed, p->topic, p->partition, (long long)p->end);
        put_group_argument(&text, group);
        sbuf_printf(&text, " %s --to end -p %d", p->topic, p->partition);
    }
    if (!text.len)
        return NULL;
    sbuf_putc(&text, '`');
    const char *kept = cli_text(c, kp_str_of(sbuf_cstr(&text)));
    sbuf_free(&text);
    return kept;
}

// The number of the group's partitions from `first` on that are of one topic.
static uint32_t topic_length(const struct group_state *g, uint32_t first)
{
    uint32_t k = first;
    while (k < g->parts_n && strcmp(g->parts[k].topic, g->parts[first].topic) == 0)
        k++;
    return k - first;
}

// Warns of what the lag in one topic does not show. Returns the records in the partitions that it leaves out; -1: unknown.
static int64_t warn_of_topic(struct cli *c, const char *group, const struct group_part *parts, uint32_t n)
{
    struct group_uncounted rest;
    const char *beyond = group_beyond_end(c, group, parts, n);
    char records[40] = "the records";
    if (beyond)
        cli_warn("%s", beyond);
    if (!group_count_rest(c, parts, n, &rest) || !rest.partitions || !rest.records)
        return rest.records;
    if (rest.records > 0)
        (void)snprintf(records, sizeof(records), "%lld record%s", (long long)rest.records,
                       rest.records == 1 ? "" : "s");
    cli_warn("the lag of group %s leaves out %u partition%s of %s without a committed offset. The group will "
             "read or skip %s there, as its offset reset policy says",
             group, rest.partitions, rest.partitions == 1 ? "" : "s", parts->topic, records);
    return rest.records;
}

static void print_parts(struct cli *c, const struct group_state *g)
{
    out_begin(&c->out, "group topic #partition #committed #end #lag member client host");
    for (uint32_t i = 0; i < g->parts_n; i++) {
        const struct group_part *p = &g->parts[i];
        out_text(&c->out, g->name);
        out_text(&c->out, p->topic);
        out_int(&c->out, p->partition);
        out_known(&c->out, p->committed, out_int);
        out_known(&c->out, p->end, out_int);
        out_known(&c->out, lag_of(p), out_int);
        out_text(&c->out, p->member);
        out_text(&c->out, p->client);
        out_text(&c->out, p->host);
    }
    out_end(&c->out);
}

// Nothing is printed for a user who may describe the group but not its configs.
static void print_dead_letter_topic(struct cli *c, const char *group)
{
    const struct client_to to = {.route = CLIENT_GROUP, .key = group};
    config_list list;
    struct kp_api_versions_response versions;
    if (!topic_responded(c,
                         client_describe_configs(c->client, (struct config_query){to, RESOURCE_GROUP, group},
                                                 &list, &c->arena)))
        return;
    const config_entry *topic = config_list_find(&list, "errors.deadletterqueue.topic.name");
    if (!topic || topic->value.n <= 0)
        return;
    struct sbuf name = {0};
    text_show(&name, topic->value.p, (size_t)topic->value.n, NULL);
    bool off =
        !cli_api_versions(c, to, &versions) && cli_feature_level(&versions, KP_STR_LIT("share.version")) < 2;
    out_say(&c->out, "dead-letter topic: %s%s\n", sbuf_cstr(&name),
            off ? " (not used until you run `kafka-features.sh --bootstrap-server HOST:PORT upgrade "
                  "--feature share.version=2`)"
                : "");
    sbuf_free(&name);
}

int group_describe(struct cli *c)
{
    for (uint32_t i = 0; i < c->args->rest_n; i++) {
        struct group_state g;
        if (!group_load(c, c->args->rest[i], true, &g))
            continue;
        out_say(&c->out, "%s%s: %s, %u member%s, %s protocol%s%s\n", i ? "\n" : "", g.name, g.state,
                g.members_n, g.members_n == 1 ? "" : "s", g.type,
                g.assignor && *g.assignor ? ", assignor " : "", g.assignor ? g.assignor : "");
        if (c->out.form == OUT_TABLE && strcmp(g.type, "share") == 0)
            print_dead_letter_topic(c, g.name);
        print_parts(c, &g);
        for (uint32_t k = 0; k < g.parts_n; k += topic_length(&g, k))
            (void)warn_of_topic(c, g.name, g.parts + k, topic_length(&g, k));
        uint32_t idle = 0;
        for (uint32_t k = 0; k < g.members_n; k++)
            idle += !g.members[k].parts;
        if (idle)
            out_say(&c->out, "%u members have no assigned partition\n", idle);
    }
    return cli_status(c);
}

// ---- lag --------------------------------------------------------------------------------------------------------------
static bool print_lag(struct cli *c, const char *const *names, uint32_t n)
{
    out_begin(&c->out, "group topic #partitions #lag state #members #uncounted");
    for (uint32_t i = 0; i < n; i++) {
        struct group_state g;
        if (!group_load(c, names[i], true, &g))
            continue;
        for (uint32_t first = 0, parts; first < g.parts_n; first += parts) {
            const struct group_part *p = g.parts + first;
            int64_t sum = 0;
            parts = topic_length(&g, first);
            int64_t uncounted = warn_of_topic(c, g.name, p, parts);
            for (uint32_t k = 0; k < parts; k++)
                sum = consumer_lag_add(sum, p[k].missing ? 0 : lag_of(&p[k]));
            out_text(&c->out, g.name);
            out_text(&c->out, p->topic);
            out_int(&c->out, parts);
            out_known(&c->out, sum, out_int);
            out_text(&c->out, g.state);
            out_int(&c->out, g.members_n);
            out_known(&c->out, uncounted, out_int);
        }
    }
    out_end(&c->out);
    return true;
}

int group_lag(struct cli *c)
{
    const char *const *names = c->args->rest;
    uint32_t n = c->args->rest_n;
    bool every = cli_flag(c, "watch");
    for (bool first = true; first || every; first = false) {
        struct arena kept = c->arena;
        if (!first)
            fiber_sleep(WATCH_NS);
        arena_init(&c->arena, 0); // of this look
        if (!c->args->rest_n) {
            struct group_name *all;
            if (!group_names(c, &all, &n))
                n = 0;
            const char **list = arena_array(&c->arena, n, sizeof(*list));
            for (uint32_t i = 0; i < n; i++)
                list[i] = all[i].name;
            names = list;
        }
        if (every)
            out_say(&c->out, "\x1b[H\x1b[J");
        print_lag(c, names, n);
        arena_free(&c->arena);
        c->arena = kept;
        if (c->failures || out_error())
            break;
    }
    return cli_status(c);
}

// ---- delete -------------------------------------------------------------------------------------------------------------
int group_delete(struct cli *c)
{
    uint32_t n = c->args->rest_n;
    if (!cli_sure(c, "%s%s and all committed offsets will be deleted", n == 1 ? "group " : "the groups",
                  n == 1 ? c->args->rest[0] : ""))
        return CLI_FAILED;
    for (uint32_t i = 0; i < n; i++) {
        struct kp_str name = kp_str_of(c->args->rest[i]);
        struct kp_delete_groups_request req = {.groups_names = &name, .groups_names_n = 1};
        struct kp_delete_groups_response resp;
        struct client_to to = {.route = CLIENT_GROUP, .key = c->args->rest[i]};
        if (!cli_ask(c, to, KEY_DELETE_GROUPS, &req, &resp))
            return CLI_FAILED;
        if (resp.results_n == 1 && resp.results[0].error_code)
            cli_refused(c, "group", c->args->rest[i], resp.results[0].error_code,
                        resp.results[0].error_message);
        else
            cli_done(c, "group", c->args->rest[i], "deleted");
    }
    return cli_status(c);
}
