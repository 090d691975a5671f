// This file implements `sluice topic` alter and delete.
#include "tools/cli/commands/topic.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "proto/gen/create_partitions_request.h"
#include "proto/gen/create_partitions_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "tools/access/retention.h"
#include "tools/cli/commands/preview.h"
#include "tools/cli/vetting.h"

static const struct client_to CONTROLLER = {.route = CLIENT_CONTROLLER};

// ---- alter ------------------------------------------------------------------------------------------------------------
struct client_setting *topic_changes(struct cli *c, uint32_t first, uint32_t *n)
{
    const struct args *a = c->args;
    struct client_setting *out = arena_array(&c->arena, (size_t)a->rest_n + a->given_n, sizeof(*out));
    const char *gone;
    uint32_t at = 0;
    *n = 0;
    for (uint32_t i = first; i < a->rest_n; i++) {
        struct kp_str key, value;
        if (!cli_pair(c, a->rest[i], &key, &value)) {
            cli_wrong(c, "%s: must be KEY=VALUE, for example retention.ms=86400000", a->rest[i]);
            return NULL;
        }
        out[(*n)++] = (struct client_setting){key.p, topic_plain_value(c, key.p, value.p)};
    }
    while ((gone = args_next(a, "unset", &at)))
        out[(*n)++] = (struct client_setting){gone, NULL};
    return out;
}

bool topic_configure(struct cli *c, int8_t type, const char *name, const struct client_setting *changes,
                     uint32_t n)
{
    const struct config_change change = {client_resource_route(type, name, CLIENT_CONTROLLER), type, name,
                                         changes, n};
    alter_result r;
    if (!cli_connect(c) || !topic_responded(c, client_alter_configs(c->client, change, &r, &c->arena)))
        return false;
    if (r.error_code)
        cli_refused(c, "", *name ? name : "default", r.error_code, r.error_message);
    const struct client_setting *caching = lookup_change(changes, n, WRITE_CACHING_KEY);
    if (!r.error_code && type == RESOURCE_TOPIC && caching)
        preview_write_caching(c, name, caching->value);
    return !r.error_code;
}

static bool add_partitions(struct cli *c, const char *name, int32_t count)
{
    struct kp_create_partitions_request_create_partitions_topic t = {
        .name = kp_str_of(name), .count = count, .assignments_n = -1};
    struct kp_create_partitions_request req = {.topics = &t, .topics_n = 1, .timeout_ms = 30000};
    struct kp_create_partitions_response resp;
    if (!cli_ask(c, CONTROLLER, KEY_CREATE_PARTITIONS, &req, &resp))
        return false;
    if (resp.results_n == 1 && resp.results[0].error_code) {
        cli_refused(c, "topic", name, resp.results[0].error_code, resp.results[0].error_message);
        return false;
    }
    topic_await_leaders(c, name);
    return true;
}

int topic_alter(struct cli *c)
{
    uint32_t n;
    int64_t partitions;
    const char *name = c->args->rest[0];
    if (!cli_number(c, "partitions", 1, 1000000, 0, &partitions))
        return CLI_WRONG;
    const struct client_setting *changes = topic_changes(c, 1, &n);
    if (!changes)
        return CLI_WRONG;
    if (!n && !partitions)
        return cli_wrong(c, "nothing to change: specify KEY=VALUE, --unset KEY or --partitions N");
    if (!preview_confirm(c, RESOURCE_TOPIC, name, changes, n, partitions > 0))
        return CLI_FAILED;
    if (partitions && !add_partitions(c, name, (int32_t)partitions))
        return CLI_FAILED;
    if (n && !topic_configure(c, RESOURCE_TOPIC, name, changes, n))
        return CLI_FAILED;
    cli_done(c, "topic", name, "changed");
    return CLI_OK;
}

// ---- delete -----------------------------------------------------------------------------------------------------------
// How many records each topic holds, for the preview. False: told.
static bool preview(struct cli *c, const struct kp_metadata_response *m)
{
    uint32_t n;
    struct client_part *begin = topic_parts(c, m, &n), *end = topic_parts(c, m, &n);
    int rc = topic_peek_ends(c->client, begin, end, n);
    if (rc)
        cli_lost(c, rc);
    for (int32_t i = 0; !rc && i < m->topics_n; i++) {
        int64_t records = 0;
        int32_t unknown = 0;
        for (int32_t k = 0; k < m->topics[i].partitions_n; k++, begin++, end++) {
            if (begin->error || end->error)
                unknown++;
            else
                records += end->offset - begin->offset;
        }
        fprintf(stderr, "  %s: %d partitions, %lld records", cli_text(c, m->topics[i].name),
                m->topics[i].partitions_n, (long long)records);
        if (unknown)
            fprintf(stderr, ", and an unknown number in %d unavailable partition%s", unknown,
                    unknown == 1 ? "" : "s");
        fputc('\n', stderr);
    }
    return rc == 0;
}

#define DELETE_DELAY "file.delete.delay.ms"
#define TIERED       "remote.storage.enable"
#define TOPIC_DELAY  "sluice.topic.delete.delay.ms"

// By topic. One that cannot be read is empty, which must not stop the deletion.
static const config_list *read_delays(struct cli *c, const struct kp_metadata_response *m)
{
    config_list *delays = must_array(&c->arena, (size_t)m->topics_n, sizeof(*delays));
    for (int32_t i = 0; i < m->topics_n; i++)
        delays[i].resource_name = m->topics[i].name;
    (void)client_describe_topics(c->client, (struct client_to){0}, CONFIG_KEYS(DELETE_DELAY, TIERED), delays,
                                 (uint32_t)m->topics_n, &c->arena);
    return delays;
}

#define SHELL_SAFE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/"

struct keeping {
    long long ms;    // of TOPIC_DELAY; -1: it cannot be read
    const char *dir; // the log directory, or a word for it if there are several
};

// Asks the broker that gets the deletion. A failure must not stop that.
static struct keeping read_keeping(struct cli *c, int32_t broker)
{
    const struct config_query q = {.to = {.route = CLIENT_NODE, .node = broker},
                                   .type = RESOURCE_BROKER,
                                   .keys = CONFIG_KEYS(TOPIC_DELAY, "log.dirs")};
    config_list list;
    if (broker < 0 || client_describe_configs(c->client, q, &list, &c->arena) || list.error_code)
        return (struct keeping){-1, "LOG_DIR"};
    const char *delay = cli_text(c, config_list_value(&list, TOPIC_DELAY)),
               *dirs = cli_text(c, config_list_value(&list, "log.dirs"));
    bool plain = dirs && *dirs == '/' && !dirs[strspn(dirs, SHELL_SAFE)];
    return (struct keeping){delay ? strtoll(delay, NULL, 10) : 0, plain ? dirs : "LOG_DIR"};
}

static void say_rescue(struct cli *c, const config_list *topic, struct keeping broker, time_t deleted)
{
    const config_entry *own = config_list_find(topic, DELETE_DELAY);
    const char *name = cli_text(c, topic->resource_name);
    long long ms = own && own->value.n > 0 ? strtoll(cli_text(c, own->value), NULL, 10) : -1;
    bool refuses = own && !ms && own->config_source == SOURCE_TOPIC, longer = broker.ms > SL_MAX(ms, 0LL);
    char span[192] = DELETE_DELAY ", a minute by default", date[64];
    struct tm tm;
    if (refuses || (!ms && !broker.ms)) {
        cli_note(c, "the files of %s cannot be rescued: it had " DELETE_DELAY "=0", name);
        return;
    }
    ms = longer ? broker.ms : ms;
    if (ms >= 0 && gmtime_r(&(time_t){deleted + ms / 1000}, &tm) &&
        strftime(date, sizeof(date), "%F %T UTC", &tm))
        snprintf(span, sizeof(span), "%.15g s, until %s (%s)%s", (double)ms / 1000, date,
                 longer ? TOPIC_DELAY : DELETE_DELAY, broker.ms < 0 ? " or for a longer " TOPIC_DELAY : "");
    // A move to another file system would copy, while the broker deletes.
    // The second pattern leaves out other topics: the first matches orders-2-0.ID-delete too, for `orders`.
    cli_note(
        c,
        "the files of %s stay for %s, unless disk space is short. To rescue them, rename them now in every "
        "log directory of every Sluice broker: `cd %s && mkdir -p " RESCUE_DIR
        " && find ./%s-[0-9]*-delete -prune ! -name '%s-*-*.*' -exec mv -t " RESCUE_DIR
        " {} +`. Repeat that a few seconds later: the groups' offsets are saved a moment after the "
        "partitions. "
        "Then run `sluice topic restore %s DIRECTORY...`, and remove " RESCUE_DIR
        "/, beside which Kafka does not start (docs/RECOVERY.md)",
        name, span, broker.dir, name, name, name);
}

static void say_remote_rescue(struct cli *c, const config_list *topic, const struct sl_uuid *id)
{
    char text[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(id, text);
    if (kp_str_eq(config_list_value(topic, TIERED), KP_STR_LIT("true")))
        cli_note(c,
                 "the remote records of %s stay for the brokers' " TOPIC_DELAY
                 ", up to 7 days. Their rescue begins with "
                 "`sluice tier restore -c FILE -- %s` (docs/TIERED.md)",
                 cli_text(c, topic->resource_name), text);
}

int topic_delete(struct cli *c)
{
    struct kp_metadata_response m;
    struct kp_delete_topics_response resp;
    struct vet v = {.arena = &c->arena};
    if (!topic_expand(c, 0) || !topic_existing(c, c->args->rest, c->args->rest_n, &m) || c->failures)
        return CLI_FAILED;
    if (!cli_flag(c, "yes") && !preview(c, &m))
        return CLI_FAILED;
    for (int32_t i = 0; i < m.topics_n; i++)
        vet_topic_deletion(&v, m.topics[i].name);
    vetting_warn(c, &v);
    if (!cli_sure(c, "%s and all records will be deleted", m.topics_n == 1 ? "the topic" : "the topics"))
        return CLI_FAILED;
    // By name, which every version knows.
    struct kp_delete_topics_request req = {.timeout_ms = 30000, .topic_names_n = m.topics_n};
    req.topic_names = arena_array(&c->arena, (size_t)m.topics_n, sizeof(*req.topic_names));
    for (int32_t i = 0; i < m.topics_n; i++)
        req.topic_names[i] = m.topics[i].name;
    struct client_to to = {.route = CLIENT_CONTROLLER, .below = 6};
    const config_list *delays = read_delays(c, &m);
    // Only Sluice has that request. Kafka does not start beside the directory that the advice makes.
    bool advises =
        !cli_flag(c, "quiet") &&
        client_version(c->client, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_APPEND_AT) >= 0;
    struct keeping keeping = advises ? read_keeping(c, m.controller_id) : (struct keeping){-1, ""};
    time_t now = reactor_wall_ms(reactor_current()) / 1000;
    if (!cli_ask(c, to, KEY_DELETE_TOPICS, &req, &resp))
        return CLI_FAILED;
    for (int32_t i = 0; i < resp.responses_n; i++) {
        const char *name = cli_text(c, resp.responses[i].name);
        if (resp.responses[i].error_code)
            cli_refused(c, "topic", name, resp.responses[i].error_code, resp.responses[i].error_message);
        else
            cli_done(c, "topic", name, "deleted");
        for (int32_t k = 0; advises && k < m.topics_n && !resp.responses[i].error_code; k++) {
            if (!kp_str_eq(m.topics[k].name, resp.responses[i].name))
                continue;
            say_rescue(c, &delays[k], keeping, now);
            say_remote_rescue(c, &delays[k], &m.topics[k].topic_id);
        }
    }
    return cli_status(c);
}
