// This file implements `sluice topic` list, describe and size.
#include "tools/cli/commands/topic.h"

#include <stdlib.h>
#include <string.h>

#include "engine/client/brokers.h"
#include "proto/gen/describe_log_dirs_request.h"
#include "proto/remote_dir.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/base/sort.h"
#include "tools/access/lookup.h"

typedef struct kp_metadata_response_metadata_response_topic topic;
typedef struct kp_metadata_response_metadata_response_partition partition;

bool topic_responded(struct cli *c, int rc)
{
    if (rc)
        cli_lost(c, rc);
    return !rc;
}

bool topic_metadata(struct cli *c, const char *const *names, uint32_t n, struct kp_metadata_response *out)
{
    return cli_connect(c) && topic_responded(c, lookup_topics(c->client, names, n, out, &c->arena));
}

int topic_missing(struct cli *c, const char *name)
{
    struct kp_metadata_response all;
    const char *near = NULL;
    uint32_t best = 3;
    if (!topic_metadata(c, NULL, 0, &all))
        return CLI_FAILED;
    for (int32_t i = 0; i < all.topics_n; i++) {
        const char *one = cli_text(c, all.topics[i].name);
        uint32_t d = one ? text_distance(name, one, best) : best;
        if (d < best) {
            best = d;
            near = one;
        }
    }
    if (near)
        return cli_error(c, "topic %s does not exist; did you mean %s?", name, near);
    return cli_error(c, "topic %s does not exist: `sluice topic list` lists the topics", name);
}

bool topic_existing(struct cli *c, const char *const *names, uint32_t n, struct kp_metadata_response *out)
{
    int32_t kept = 0;
    if (!topic_metadata(c, names, n, out))
        return false;
    for (int32_t i = 0; i < out->topics_n; i++) {
        const topic *t = &out->topics[i];
        const char *name = cli_text(c, t->name);
        if (t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
            topic_missing(c, name);
        else if (t->error_code && t->error_code != KERR_LEADER_NOT_AVAILABLE)
            cli_refused(c, "topic", name ? name : "", t->error_code, KP_STR_NULL);
        else
            out->topics[kept++] = *t;
    }
    out->topics_n = kept;
    if (n && c->command && c->command->destroys == DESTROYS_IF_CONFIRMED)
        for (int32_t i = 0; i < kept; i++)
            cli_pin_topic(c, cli_text(c, out->topics[i].name), &out->topics[i].topic_id);
    return kept > 0 || n == 0;
}

bool topic_pin(struct cli *c, const char *name)
{
    struct kp_metadata_response m;
    if (!topic_metadata(c, &name, 1, &m))
        return false;
    if (m.topics_n == 1 && !sl_uuid_is_zero(&m.topics->topic_id))
        cli_pin_topic(c, cli_text(c, m.topics->name), &m.topics->topic_id);
    return true;
}

struct client_part *topic_parts(struct cli *c, const struct kp_metadata_response *m, uint32_t *n)
{
    size_t count = 0;
    for (int32_t i = 0; i < m->topics_n; i++)
        count += (size_t)SL_MAX(m->topics[i].partitions_n, 0);
    struct client_part *parts = arena_zalloc(&c->arena, (count + 1) * sizeof(*parts));
    SL_ASSERT(parts);
    *n = 0;
    for (int32_t i = 0; i < m->topics_n; i++) {
        const char *name = cli_text(c, m->topics[i].name);
        for (int32_t k = 0; k < m->topics[i].partitions_n; k++)
            parts[(*n)++] =
                (struct client_part){.topic = name, .partition = m->topics[i].partitions[k].partition_index};
    }
    return parts;
}

static void aim_at_ends(struct client_part *begin, struct client_part *end, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        begin[i].time = CLIENT_EARLIEST;
        end[i].time = CLIENT_LATEST;
    }
}

int topic_ends(struct client *k, struct client_part *begin, struct client_part *end, uint32_t n)
{
    aim_at_ends(begin, end, n);
    int rc = client_list_offsets(k, begin, n, false);
    return rc ? rc : client_list_offsets(k, end, n, false);
}

int topic_peek_ends(struct client *k, struct client_part *begin, struct client_part *end, uint32_t n)
{
    aim_at_ends(begin, end, n);
    int rc = client_peek_offsets(k, begin, n);
    return rc ? rc : client_peek_offsets(k, end, n);
}

bool topic_has_offset(struct cli *c, const char *option, int64_t offset, const struct client_part *end,
                      uint32_t n)
{
    long long highest = 0, given = offset;
    for (uint32_t i = 0; i < n; i++)
        highest = SL_MAX(highest, (long long)end[i].offset);
    if (given <= highest || !n)
        return true;
    cli_wrong(c,
              "--%s %lld: this offset is beyond the end of every partition (the highest end offset is %lld); "
              "write @%lld for a timestamp, or `end`",
              option, given, highest, given);
    return false;
}

bool topic_known(struct cli *c, const struct client_part *p, uint32_t n)
{
    bool all = true;
    for (uint32_t i = 0; i < n; i++) {
        if (!p[i].error)
            continue;
        all = false;
        cli_error(c, "%s-%d: cannot list offsets: %s: %s", p[i].topic, p[i].partition, kerr_name(p[i].error),
                  kerr_text(p[i].error));
    }
    return all;
}

// ---- list -----------------------------------------------------------------------------------------------------------
int topic_list(struct cli *c)
{
    struct kp_metadata_response m;
    int32_t hidden = 0;
    if (!topic_expand(c, 0) || !(c->args->rest_n ? topic_existing(c, c->args->rest, c->args->rest_n, &m)
                                                 : topic_metadata(c, NULL, 0, &m)))
        return CLI_FAILED;
    out_begin(&c->out, c->quiet ? "topic" : "topic #partitions #replicas");
    for (int32_t i = 0; i < m.topics_n; i++) {
        const topic *t = &m.topics[i];
        if (t->is_internal && !cli_flag(c, "internal") && !c->args->rest_n) {
            hidden++;
            continue;
        }
        out_bytes(&c->out, t->name.p, t->name.n);
        if (c->quiet)
            continue;
        out_int(&c->out, t->partitions_n);
        out_int(&c->out, t->partitions_n > 0 ? t->partitions[0].replica_nodes_n : 0);
    }
    out_end(&c->out);
    if (m.topics_n == hidden)
        out_say(&c->out, "no topics: create one with `sluice topic create NAME`\n");
    return cli_status(c);
}

// ---- describe -------------------------------------------------------------------------------------------------------
// Settings that are the topic's own, in a line for people.
static void describe_settings(struct cli *c, const topic *t)
{
    const struct config_query q = {.type = RESOURCE_TOPIC, .name = cli_text(c, t->name)};
    config_list list;
    if (c->out.form != OUT_TABLE ||
        !topic_responded(c, client_describe_configs(c->client, q, &list, &c->arena)))
        return;
    for (int32_t i = 0; i < list.configs_n; i++) {
        const config_entry *k = &list.configs[i];
        struct sbuf b;
        if (k->config_source != SOURCE_TOPIC)
            continue;
        sbuf_init(&b);
        text_show(&b, k->name.p, (size_t)SL_MAX(k->name.n, 0), NULL);
        sbuf_putc(&b, '=');
        text_show(&b, k->value.p, (size_t)SL_MAX(k->value.n, 0), NULL);
        out_say(&c->out, "  %s\n", sbuf_cstr(&b));
        sbuf_free(&b);
    }
}

static void describe_head(struct cli *c, const topic *t)
{
    char id[SL_UUID_TEXT_LEN + 1];
    struct sbuf b;
    sbuf_init(&b);
    text_show(&b, t->name.p, (size_t)t->name.n, NULL);
    sl_uuid_to_text(&t->topic_id, id);
    out_say(&c->out, "%s  (id %s, %d partition%s, %d replica%s each)\n", sbuf_cstr(&b), id, t->partitions_n,
            t->partitions_n == 1 ? "" : "s", t->partitions_n > 0 ? t->partitions[0].replica_nodes_n : 0,
            t->partitions_n > 0 && t->partitions[0].replica_nodes_n == 1 ? "" : "s");
    sbuf_free(&b);
    describe_settings(c, t);
}

// Of a tiered partition's leader; -1: not known. Whoever may not ask for these still gets the rest.
struct tiers {
    int64_t local_start, local_bytes, remote_bytes;
};

static bool is_tiered(struct cli *c, const topic *t)
{
    const struct config_query q = {
        .type = RESOURCE_TOPIC, .name = cli_text(c, t->name), .keys = CONFIG_KEYS("remote.storage.enable")};
    config_list list;
    return !client_describe_configs(c->client, q, &list, &c->arena) &&
           kp_str_eq(config_list_value(&list, q.keys[0]), KP_STR_LIT("true"));
}

static void sizes_of_leader(struct cli *c, const topic *t, int32_t node, struct tiers *all)
{
    int32_t *led = must_array(&c->arena, (size_t)t->partitions_n, sizeof(*led)), n = 0;
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (t->partitions[i].leader_id == node)
            led[n++] = t->partitions[i].partition_index;
    struct kp_describe_log_dirs_request_describable_log_dir_topic topics[] = {
        {.topic = t->name, .partitions = led, .partitions_n = n}, {.topic = KP_STR_LIT(KP_REMOTE_DIR)}};
    struct kp_describe_log_dirs_request req = {.topics = topics, .topics_n = 2};
    log_dirs resp;
    struct client_to to = {.route = CLIENT_LEADER, .node = node};
    if (!n || client_ask(c->client, to, KEY_DESCRIBE_LOG_DIRS, &req, &resp, &c->arena))
        return;
    for (int32_t d = 0; d < resp.results_n; d++) {
        bool remote = kp_str_eq(resp.results[d].log_dir, KP_STR_LIT(KP_REMOTE_DIR));
        for (int32_t i = 0; resp.results[d].topics_n == 1 && i < resp.results[d].topics[0].partitions_n;
             i++) {
            const log_dir_partition *p = &resp.results[d].topics[0].partitions[i];
            if (p->partition_index >= 0 && p->partition_index < t->partitions_n && !p->is_future_key)
                *(remote ? &all[p->partition_index].remote_bytes : &all[p->partition_index].local_bytes) =
                    p->partition_size;
        }
    }
}

// By partition; NULL: the topic is not tiered.
static const struct tiers *tiers_of(struct cli *c, const struct kp_metadata_response *m, const topic *t)
{
    enum { EARLIEST_LOCAL = -4 };
    uint32_t n;
    if (!is_tiered(c, t))
        return NULL;
    struct client_part *parts =
        topic_parts(c, &(struct kp_metadata_response){.topics = (topic *)t, .topics_n = 1}, &n);
    struct tiers *all = must_array(&c->arena, n, sizeof(*all));
    for (uint32_t i = 0; i < n; i++)
        parts[i].time = EARLIEST_LOCAL;
    int rc = client_peek_offsets(c->client, parts, n);
    for (uint32_t i = 0; i < n; i++)
        all[i] = (struct tiers){rc || parts[i].error ? -1 : parts[i].offset, -1, -1};
    for (int32_t i = 0; i < m->brokers_n; i++)
        sizes_of_leader(c, t, m->brokers[i].node_id, all);
    return all;
}

#define DESCRIBE_COLUMNS "topic #partition #leader replicas in_sync #start #end #records"

static void describe_rows(struct cli *c, const topic *t, const struct client_part *begin,
                          const struct client_part *end, const struct tiers *tiers)
{
    out_begin(&c->out,
              tiers ? DESCRIBE_COLUMNS " #local_start #local_bytes #remote_bytes" : DESCRIBE_COLUMNS);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const partition *p = &t->partitions[i];
        bool known = !begin[i].error && !end[i].error;
        out_bytes(&c->out, t->name.p, t->name.n);
        out_int(&c->out, p->partition_index);
        out_known(&c->out, p->leader_id, out_int);
        out_ints(&c->out, p->replica_nodes, p->replica_nodes_n);
        out_ints(&c->out, p->isr_nodes, p->isr_nodes_n);
        for (int k = 0; k < 3; k++) {
            if (!known)
                out_text(&c->out, NULL);
            else
                out_int(&c->out, k == 0   ? begin[i].offset
                                 : k == 1 ? end[i].offset
                                          : end[i].offset - begin[i].offset);
        }
        if (!tiers)
            continue;
        out_known(&c->out, tiers[i].local_start, out_int);
        out_known(&c->out, tiers[i].local_bytes, out_size);
        out_known(&c->out, tiers[i].remote_bytes, out_size);
    }
    out_end(&c->out);
}

int topic_describe(struct cli *c)
{
    struct kp_metadata_response m;
    uint32_t n;
    if (!topic_expand(c, 0) || !topic_existing(c, c->args->rest, c->args->rest_n, &m))
        return CLI_FAILED;
    struct client_part *begin = topic_parts(c, &m, &n), *end = topic_parts(c, &m, &n);
    int rc = topic_peek_ends(c->client, begin, end, n);
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    for (int32_t i = 0; i < m.topics_n; i++) {
        if (i)
            out_say(&c->out, "\n");
        if (!c->quiet)
            describe_head(c, &m.topics[i]);
        describe_rows(c, &m.topics[i], begin, end, tiers_of(c, &m, &m.topics[i]));
        begin += m.topics[i].partitions_n;
        end += m.topics[i].partitions_n;
    }
    return cli_status(c);
}

// ---- size -------------------------------------------------------------------------------------------------------------
struct sized {
    const char *name;
    int32_t partitions;
    int64_t bytes, largest;
};

static int by_text(const void *x, const void *y)
{
    return strcmp(((const struct sized *)x)->name, ((const struct sized *)y)->name);
}

static int by_bytes(const void *x, const void *y)
{
    const struct sized *a = x, *b = y;
    return a->bytes != b->bytes ? (a->bytes < b->bytes) - (a->bytes > b->bytes) : by_text(x, y);
}

// Adds what one broker has on its disks.
static void add_sizes(struct cli *c, const log_dirs *resp, struct sized *all, uint32_t n)
{
    for (int32_t d = 0; d < resp->results_n; d++) {
        if (resp->results[d].error_code)
            cli_refused(c, "log directory", cli_text(c, resp->results[d].log_dir),
                        resp->results[d].error_code, KP_STR_NULL);
        for (int32_t t = 0; t < resp->results[d].topics_n; t++) {
            const log_dir_topic *x = &resp->results[d].topics[t];
            struct sized key = {.name = cli_text(c, x->name)};
            struct sized *s = key.name ? bsearch(&key, all, n, sizeof(*all), by_text) : NULL;
            for (int32_t i = 0; s && i < x->partitions_n; i++) {
                s->bytes += x->partitions[i].partition_size;
                s->largest = SL_MAX(s->largest, x->partitions[i].partition_size);
            }
        }
    }
}

int topic_size(struct cli *c)
{
    struct kp_metadata_response m;
    int64_t sum = 0;
    if (!topic_expand(c, 0) || !topic_existing(c, c->args->rest, c->args->rest_n, &m))
        return CLI_FAILED;
    uint32_t n = (uint32_t)m.topics_n;
    struct sized *all = arena_zalloc(&c->arena, (n + 1) * sizeof(*all));
    for (uint32_t i = 0; i < n; i++)
        all[i] =
            (struct sized){.name = cli_text(c, m.topics[i].name), .partitions = m.topics[i].partitions_n};
    const struct kp_describe_log_dirs_request req = {.topics_n = -1};
    struct client_responses dirs;
    int rc = client_ask_brokers(c->client, KEY_DESCRIBE_LOG_DIRS, &req, &dirs, &c->arena);
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    for (uint32_t i = 0; i < dirs.n; i++)
        add_sizes(c, dirs.v[i].message, all, n);
    sl_sort(all, n, sizeof(*all), by_bytes);
    out_begin(&c->out, "topic #partitions #size #largest_partition");
    for (uint32_t i = 0; i < n; i++) {
        out_text(&c->out, all[i].name);
        out_int(&c->out, all[i].partitions);
        out_size(&c->out, all[i].bytes);
        out_size(&c->out, all[i].largest);
        sum += all[i].bytes;
    }
    out_end(&c->out);
    if (n > 1 && !c->quiet)
        out_say(&c->out, "%.1f MiB in total\n", (double)sum / (1 << 20));
    return cli_status(c);
}
