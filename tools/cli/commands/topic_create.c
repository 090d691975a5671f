// This file implements `sluice topic create`, also for the topics that a container declares in KAFKA_CREATE_TOPICS.
#include "tools/cli/commands/topic.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/config/declared_topics.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/preview.h"
#include "tools/cli/when.h"

#define VARIABLE DECLARED_TOPICS_VARIABLE

enum { PARTITIONS_MAX = 1000000, DECLARED_WAIT_MS = 600000 };

struct creation {
    struct cli *c;
    struct client_to to;
    bool if_missing;
    uint64_t until; // ns: so long, too few brokers are no failure
    bool has_waited;
};

void topic_await_leaders(struct cli *c, const char *name)
{
    uint64_t deadline = client_deadline(c->client);
    for (uint32_t tries = 0;; tries++) {
        if (client_learn_topics(c->client, &name, 1))
            return;
        const struct client_topic *t = client_topic(c->client, name);
        bool all = t && !t->error;
        for (int32_t i = 0; all && i < t->parts_n; i++)
            all = t->leaders[i] >= 0;
        if (all || !client_pause(c->client, tries, deadline))
            return;
    }
}

// ---- a topic that exists --------------------------------------------------------------------------------------------------
// Brokers report values in their own spelling: 0.10 as 0.1, TRUE as true, a list without blanks.
static bool is_same_value(const char *a, const char *b)
{
    char *a_end, *b_end;
    long double x = strtold(a, &a_end), y = strtold(b, &b_end);
    if (*a && *b && !*a_end && !*b_end)
        return x == y;
    for (; *a || *b; a++, b++) {
        a += strspn(a, " ");
        b += strspn(b, " ");
        if (!*a || strncasecmp(a, b, 1) != 0)
            return !*a && !*b;
    }
    return true;
}

static void warn_of_count(const char *name, const char *what, int32_t found, int32_t wanted)
{
    if (wanted > 0 && found != wanted)
        cli_warn("topic %s exists with %s=%d, not %d, and is left as it is", name, what, found, wanted);
}

// What cannot be read is not compared: the topic exists, as was asked for.
static void warn_of_differences(struct cli *c, const new_topic *t)
{
    const char *name = cli_text(c, t->name);
    struct kp_metadata_response m;
    config_list found;
    uint32_t failures = c->failures;
    if ((t->num_partitions > 0 || t->replication_factor > 0) && topic_metadata(c, &name, 1, &m) &&
        m.topics_n == 1 && m.topics[0].partitions_n > 0) {
        warn_of_count(name, "partitions", m.topics[0].partitions_n, t->num_partitions);
        warn_of_count(name, "replicas", m.topics[0].partitions[0].replica_nodes_n, t->replication_factor);
    }
    c->failures = failures;
    if (!t->configs_n ||
        client_describe_configs(c->client, (struct config_query){.type = RESOURCE_TOPIC, .name = name},
                                &found, &c->arena) ||
        found.error_code)
        return;
    for (const new_topic_config *k = t->configs; k < t->configs + t->configs_n; k++) {
        const char *key = cli_text(c, k->name), *wanted = cli_text(c, k->value);
        const char *value = cli_text(c, config_list_value(&found, key));
        if (!value || !is_same_value(value, wanted))
            cli_warn("topic %s exists with %s=%s, not %s, and is left as it is", name, key,
                     value ? value : "(none)", wanted);
    }
}

// ---- creating -------------------------------------------------------------------------------------------------------------
// Returns whether to try the topic again.
static bool take_result(struct creation *x, const new_topic *t, const created_topic *r)
{
    struct cli *c = x->c;
    const char *name = cli_text(c, r->name);
    if (r->error_code == KERR_INVALID_REPLICATION_FACTOR && reactor_now(reactor_current()) < x->until) {
        if (!x->has_waited)
            cli_note(c, "topic %s waits for more brokers: %s", name,
                     r->error_message.n > 0 ? cli_text(c, r->error_message) : kerr_text(r->error_code));
        return true;
    }
    if (r->error_code == KERR_TOPIC_ALREADY_EXISTS && x->if_missing) {
        warn_of_differences(c, t);
    } else if (r->error_code) {
        cli_refused(c, "topic", name, r->error_code, r->error_message);
    } else {
        topic_await_leaders(c, name);
        cli_done(c, "topic", name, "created");
        for (const new_topic_config *k = t->configs; k < t->configs + t->configs_n; k++)
            if (kp_str_eq(k->name, KP_STR_LIT(WRITE_CACHING_KEY)))
                preview_write_caching(c, name, cli_text(c, k->value));
    }
    return false;
}

static int create_all(struct creation *x, new_topic *topics, int32_t n)
{
    struct cli *c = x->c;
    new_topic *again = must_array(&c->arena, (size_t)n, sizeof(*again));
    for (; n; x->has_waited = true) {
        struct kp_create_topics_request req = {
            .topics = topics, .topics_n = n, .timeout_ms = CLIENT_CREATE_TIMEOUT_MS};
        struct kp_create_topics_response resp;
        int32_t left = 0;
        if (x->has_waited)
            fiber_sleep(SECOND);
        if (!cli_ask(c, x->to, KEY_CREATE_TOPICS, &req, &resp))
            return CLI_FAILED;
        for (const created_topic *r = resp.topics; r < resp.topics + resp.topics_n; r++) {
            const new_topic *t = topics;
            while (t < topics + n - 1 && !kp_str_eq(t->name, r->name))
                t++;
            if (take_result(x, t, r) && left < n)
                again[left++] = *t;
        }
        memcpy(topics, again, (size_t)left * sizeof(*again));
        n = left;
    }
    return cli_status(c);
}

// ---- the topics of the variable ---------------------------------------------------------------------------------------------
// Bad entries are reported and left out.
static new_topic *read_declared(struct cli *c, int32_t *n)
{
    const struct declared_topic *list =
        declared_topics_read(getenv(VARIABLE), getenv(VARIABLE "_SEPARATOR"), &c->arena);
    size_t entries = 0;
    for (const struct declared_topic *t = list; t; t = t->next)
        entries++;
    new_topic *topics = must_array(&c->arena, entries, sizeof(*topics));
    *n = 0;
    for (const struct declared_topic *t = list; t; t = t->next) {
        if (t->problem) {
            cli_error(c, VARIABLE ": %s: %s", t->entry, t->problem);
            continue;
        }
        struct client_setting *settings = must_array(&c->arena, t->settings_n, sizeof(*settings));
        for (uint32_t i = 0; i < t->settings_n; i++)
            settings[i] = (struct client_setting){t->settings[i].key, t->settings[i].value};
        topics[(*n)++] =
            client_new_topic(t->name, t->partitions, t->replicas, settings, t->settings_n, &c->arena);
    }
    return topics;
}

static int create_declared(struct creation *x)
{
    struct cli *c = x->c;
    int32_t n;
    if (c->args->rest_n || cli_flag(c, "partitions") || cli_flag(c, "replicas") || cli_flag(c, "config"))
        return cli_wrong(c, "--from-env takes the topics and their settings from " VARIABLE " alone");
    new_topic *topics = read_declared(c, &n);
    if (!n || !status_await_beside(c))
        return cli_status(c);
    // The addresses that brokers advertise may be reachable only outside of the container. This one forwards the request.
    x->to = (struct client_to){.route = CLIENT_ANY};
    x->if_missing = true;
    if (!x->until)
        x->until = reactor_now(reactor_current()) + DECLARED_WAIT_MS * MS;
    return create_all(x, topics, n);
}

// ---- the command ----------------------------------------------------------------------------------------------------------
static bool create_settings(struct cli *c, new_topic *t)
{
    uint32_t at = 0;
    const char *pair;
    t->configs = arena_array(&c->arena, c->args->given_n, sizeof(*t->configs));
    while ((pair = args_next(c->args, "config", &at))) {
        new_topic_config *k = &t->configs[t->configs_n];
        if (!cli_pair(c, pair, &k->name, &k->value)) {
            cli_wrong(c, "--config %s: must be KEY=VALUE, for example retention.ms=86400000", pair);
            return false;
        }
        k->value = kp_str_of(topic_plain_value(c, k->name.p, k->value.p));
        t->configs_n++;
    }
    return true;
}

int topic_create(struct cli *c)
{
    struct creation x = {.c = c, .to = {.route = CLIENT_CONTROLLER}, .if_missing = cli_flag(c, "if-missing")};
    const char *wait = cli_option(c, "wait");
    int64_t partitions, replicas, ms = 0;
    new_topic first = {0};
    if (wait && !when_duration(wait, &ms))
        return cli_wrong(c, "--wait %s: must be a duration such as 30s", wait);
    x.until = wait ? reactor_now(reactor_current()) + (uint64_t)ms * MS : 0;
    if (cli_flag(c, "from-env"))
        return create_declared(&x);
    uint32_t n = c->args->rest_n;
    if (!n)
        return cli_wrong(c, "topic create needs TOPIC...");
    if (!cli_number(c, "partitions", 1, PARTITIONS_MAX, -1, &partitions) ||
        !cli_number(c, "replicas", 1, INT16_MAX, -1, &replicas) || !create_settings(c, &first))
        return CLI_WRONG;
    new_topic *topics = must_array(&c->arena, n, sizeof(*topics));
    for (uint32_t i = 0; i < n; i++) {
        topics[i] = first;
        topics[i].name = kp_str_of(c->args->rest[i]);
        topics[i].num_partitions = (int32_t)partitions;
        topics[i].replication_factor = (int16_t)replicas;
    }
    return create_all(&x, topics, (int32_t)n);
}
