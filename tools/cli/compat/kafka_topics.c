// kafka-topics, as upstream's TopicCommand prints it.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/gen/create_partitions_request.h"
#include "proto/gen/create_partitions_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/describe_configs_request.h"
#include "proto/gen/describe_configs_response.h"
#include "proto/gen/describe_topic_partitions_request.h"
#include "proto/gen/describe_topic_partitions_response.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/commands/topic.h"

enum { DEFAULT_CONFIG = 5, PARTITIONS_MAX = 100000 };

typedef struct kp_metadata_response_metadata_response_topic topic;
typedef struct kp_metadata_response_metadata_response_partition partition;
typedef struct kp_describe_configs_response_describe_configs_result settings;

const struct cli_option kafka_topics_options[] = {
    {"bootstrap-server", 0, "server to connect to", "REQUIRED: The Kafka server to connect to.", CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"list", 0, NULL, "List all available topics.", CLI_WORD},
    {"create", 0, NULL, "Create a new topic.", CLI_WORD},
    {"delete", 0, NULL, "Delete a topic.", CLI_WORD},
    {"alter", 0, NULL, "Alter the number of partitions.", CLI_WORD},
    {"describe", 0, NULL, "List details for the given topics.", CLI_WORD},
    {"topic", 0, "topic", "The topic; a regular expression, except with --create.", CLI_TOPIC},
    {"topic-id", 0, "topic-id", "The topic-id to describe.", CLI_WORD},
    {"config", 0, "name=value", "A setting of the topic being created (repeatable).", CLI_WORD},
    {"delete-config", 0, "name", "No longer supported.", CLI_WORD},
    {"partitions", 0, "# of partitions", "The number of partitions.", CLI_WORD},
    {"replication-factor", 0, "replication factor", "Copies of each partition.", CLI_WORD},
    {"replica-assignment", 0, "id:id,id:id,...", "Brokers of each partition.", CLI_WORD},
    {"under-replicated-partitions", 0, NULL, "Only describe partitions with replicas that are behind.",
     CLI_WORD},
    {"unavailable-partitions", 0, NULL, "Only describe partitions without a leader.", CLI_WORD},
    {"under-min-isr-partitions", 0, NULL,
     "Only describe partitions with fewer replicas in sync than configured.", CLI_WORD},
    {"at-min-isr-partitions", 0, NULL,
     "Only describe partitions with as many replicas in sync as configured.", CLI_WORD},
    {"topics-with-overrides", 0, NULL, "Only describe topics with settings of their own.", CLI_WORD},
    {"if-exists", 0, NULL, "A missing topic is no error.", CLI_WORD},
    {"if-not-exists", 0, NULL, "An existing topic is no error.", CLI_WORD},
    {"exclude-internal", 0, NULL, "Leave out internal topics.", CLI_WORD},
    {"partition-size-limit-per-response", 0, "n", "Has no effect here.", CLI_WORD},
    {"zookeeper", 0, "urls", "Gone since Kafka 3.0: use --bootstrap-server.", CLI_WORD},
    {0}};

static int failed(struct cli *c, const char *what)
{
    printf("Error while executing topic command : %s\n", what);
    (void)c;
    return 1;
}

static int refused(struct cli *c, int16_t error, struct kp_str message)
{
    return failed(c, compat_text(c, error, message));
}

// Topics that the options name. False: told. Without any, and without --if-exists, `*status` is 1 and it was told, too.
static bool find_topics(struct cli *c, struct kp_metadata_response *m, int *status)
{
    struct compat_filter f;
    const char *name = cli_option(c, "topic"), *id = cli_option(c, "topic-id");
    struct sl_uuid uuid;
    int32_t kept = 0;
    *status = 1;
    if (id && (sl_uuid_from_text(id, strlen(id), &uuid) || sl_uuid_is_zero(&uuid)))
        id = NULL;
    if (!compat_filter_make(c, &f, id ? NULL : name))
        return false;
    if (!topic_metadata(c, NULL, 0, m))
        return false;
    for (int32_t i = 0; i < m->topics_n; i++) {
        const char *one = cli_text(c, m->topics[i].name);
        bool hidden = m->topics[i].is_internal && cli_flag(c, "exclude-internal");
        if (!hidden && (id ? sl_uuid_eq(&m->topics[i].topic_id, &uuid) : compat_filter_fits(&f, one)))
            m->topics[kept++] = m->topics[i];
    }
    compat_filter_free(&f);
    m->topics_n = kept;
    *status = 0;
    if (kept || (!name && !id) || cli_flag(c, "if-exists") || cli_flag(c, "list"))
        return true;
    char text[512];
    snprintf(text, sizeof(text), "%s '%s' does not exist as expected", id ? "TopicId" : "Topic",
             compat_safe(c, id ? id : name));
    *status = failed(c, text);
    return false;
}

// ---- describe ---------------------------------------------------------------------------------------------------------
static const settings *load_settings(struct cli *c, const struct kp_metadata_response *m)
{
    struct kp_describe_configs_request req = {.resources_n = m->topics_n};
    struct kp_describe_configs_response resp;
    req.resources = arena_zalloc(&c->arena, ((size_t)m->topics_n + 1) * sizeof(*req.resources));
    for (int32_t i = 0; i < m->topics_n; i++)
        req.resources[i] = (struct kp_describe_configs_request_describe_configs_resource){
            .resource_type = RESOURCE_TOPIC, .resource_name = m->topics[i].name, .configuration_keys_n = -1};
    if (!compat_ask(c, (struct client_to){0}, KEY_DESCRIBE_CONFIGS, &req, &resp))
        return NULL;
    // In the order of the topics.
    settings *out = arena_zalloc(&c->arena, ((size_t)m->topics_n + 1) * sizeof(*out));
    for (int32_t i = 0; i < m->topics_n; i++)
        for (int32_t k = 0; k < resp.results_n; k++)
            if (kp_str_eq(resp.results[k].resource_name, m->topics[i].name))
                out[i] = resp.results[k];
    return out;
}

static bool print_head(struct cli *c, const topic *t, const settings *s)
{
    char id[SL_UUID_TEXT_LEN + 1];
    struct sbuf own;
    sbuf_init(&own);
    for (int32_t i = 0; i < s->configs_n; i++)
        if (s->configs[i].config_source != DEFAULT_CONFIG)
            sbuf_printf(&own, "%s%s=%s", own.len ? "," : "", compat_str(c, s->configs[i].name),
                        compat_str(c, s->configs[i].value));
    bool shown = own.len || !cli_flag(c, "topics-with-overrides");
    sl_uuid_to_text(&t->topic_id, id);
    if (shown)
        printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
               compat_str(c, t->name), id, t->partitions_n,
               t->partitions_n > 0 ? t->partitions[0].replica_nodes_n : 0, sbuf_cstr(&own));
    sbuf_free(&own);
    return shown;
}

static void print_ids(const char *name, const int32_t *ids, int32_t n)
{
    printf("\t%s: ", name);
    for (int32_t i = 0; i < n; i++)
        printf("%s%d", i ? "," : "", ids[i]);
}

static int32_t min_isr(const settings *s)
{
    for (int32_t i = 0; i < s->configs_n; i++)
        if (kp_str_eq(s->configs[i].name, KP_STR_LIT("min.insync.replicas")) && s->configs[i].value.n > 0)
            return (int32_t)strtol(s->configs[i].value.p, NULL, 10);
    return 1;
}

// Whether the options ask for this partition; without such an option all are.
static bool is_wanted(struct cli *c, const partition *p, const settings *s)
{
    bool under = cli_flag(c, "under-replicated-partitions"), away = cli_flag(c, "unavailable-partitions");
    bool below = cli_flag(c, "under-min-isr-partitions"), at = cli_flag(c, "at-min-isr-partitions");
    return (!under && !away && !below && !at) || (under && p->isr_nodes_n < p->replica_nodes_n) ||
           (away && p->leader_id < 0) || (below && (p->leader_id < 0 || p->isr_nodes_n < min_isr(s))) ||
           (at && p->isr_nodes_n == min_isr(s));
}

typedef struct kp_describe_topic_partitions_response_describe_topic_partitions_response_partition eligible;

// What only newer brokers tell of a partition (KIP-966). NULL: nothing.
static const eligible *find_eligible(struct cli *c, const topic *t, int32_t *n)
{
    struct kp_describe_topic_partitions_request_topic_request one = {.name = t->name};
    struct kp_describe_topic_partitions_request_cursor from = {.topic_name = t->name};
    struct kp_describe_topic_partitions_request req = {
        .topics = &one, .topics_n = 1, .response_partition_limit = 2000};
    struct kp_describe_topic_partitions_response resp;
    eligible *all = arena_zalloc(&c->arena, ((size_t)t->partitions_n + 1) * sizeof(*all));
    *n = 0;
    while (*n < t->partitions_n) {
        int rc = client_ask(c->client, (struct client_to){0}, KEY_DESCRIBE_TOPIC_PARTITIONS, &req, &resp,
                            &c->arena);
        if (rc || resp.topics_n != 1 || resp.topics[0].partitions_n <= 0)
            return NULL;
        for (int32_t i = 0; i < resp.topics[0].partitions_n && *n < t->partitions_n; i++)
            all[(*n)++] = resp.topics[0].partitions[i];
        from.partition_index = *n;
        req.cursor = &from;
    }
    return all;
}

static void print_partitions(struct cli *c, const topic *t, const settings *s)
{
    int32_t n;
    const eligible *e = find_eligible(c, t, &n);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const partition *p = &t->partitions[i];
        if (!is_wanted(c, p, s))
            continue;
        printf("\tTopic: %s\tPartition: %d\tLeader: ", compat_str(c, t->name), p->partition_index);
        if (p->leader_id < 0)
            fputs("none", stdout);
        else
            printf("%d", p->leader_id);
        print_ids("Replicas", p->replica_nodes, p->replica_nodes_n);
        print_ids("Isr", p->isr_nodes, p->isr_nodes_n);
        const eligible *k = e;
        while (k && k < e + n && k->partition_index != p->partition_index)
            k++;
        if (k && k < e + n) {
            print_ids("Elr", k->eligible_leader_replicas, k->eligible_leader_replicas_n);
            print_ids("LastKnownElr", k->last_known_elr, k->last_known_elr_n);
        } else {
            fputs("\tElr: N/A\tLastKnownElr: N/A", stdout);
        }
        putchar('\n');
    }
}

static int describe(struct cli *c, const struct kp_metadata_response *m)
{
    bool report = cli_flag(c, "under-replicated-partitions") || cli_flag(c, "unavailable-partitions") ||
                  cli_flag(c, "under-min-isr-partitions") || cli_flag(c, "at-min-isr-partitions");
    const settings *s = m->topics_n ? load_settings(c, m) : NULL;
    for (int32_t i = 0; s && i < m->topics_n; i++) {
        if (!report)
            print_head(c, &m->topics[i], &s[i]);
        if (!cli_flag(c, "topics-with-overrides"))
            print_partitions(c, &m->topics[i], &s[i]);
    }
    return s || !m->topics_n ? 0 : 1;
}

// ---- create -------------------------------------------------------------------------------------------------------------
// "0:1,1:0": the brokers of each partition. False: told.
static bool read_assignment(struct cli *c, const char *text,
                            struct kp_create_topics_request_creatable_topic *t)
{
    const char *p = text;
    t->assignments = arena_zalloc(&c->arena, (strlen(text) + 1) * sizeof(*t->assignments));
    do {
        struct kp_create_topics_request_creatable_replica_assignment *a = &t->assignments[t->assignments_n];
        a->partition_index = t->assignments_n++;
        a->broker_ids = arena_array(&c->arena, strlen(p) + 1, sizeof(*a->broker_ids));
        do {
            char *end;
            a->broker_ids[a->broker_ids_n++] = (int32_t)strtol(p, &end, 10);
            if (end == p)
                return !failed(c, "For input string: a replica assignment is broker:broker,broker:broker");
            p = end;
        } while (*p == ':' && p++);
    } while (*p == ',' && p++);
    return !*p || !failed(c, "For input string: a replica assignment is broker:broker,broker:broker");
}

static int create(struct cli *c)
{
    const char *name = cli_option(c, "topic"), *pair, *assignment = cli_option(c, "replica-assignment");
    struct kp_create_topics_request_creatable_topic t = {.name = kp_str_of(name)};
    struct kp_create_topics_request req = {.topics = &t, .topics_n = 1, .timeout_ms = 30000};
    struct kp_create_topics_response resp;
    int64_t partitions, replicas;
    uint32_t at = 0;
    if (strchr(name, '.') || strchr(name, '_'))
        puts("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') "
             "could collide. To avoid "
             "issues it is best to use either, but not both.");
    if (!compat_number(c, "partitions", -1, &partitions) ||
        !compat_number(c, "replication-factor", -1, &replicas))
        return 1;
    if (cli_flag(c, "replication-factor") && (replicas < 1 || replicas > INT16_MAX))
        return failed(c, "The replication factor must be between 1 and 32767 inclusive");
    if (cli_flag(c, "partitions") && (partitions < 1 || partitions > INT32_MAX))
        return failed(c, "The partitions must be greater than 0");
    t.num_partitions = (int32_t)partitions;
    t.replication_factor = (int16_t)replicas;
    if (assignment && *assignment && !read_assignment(c, assignment, &t))
        return 1;
    t.configs = arena_array(&c->arena, c->args->given_n, sizeof(*t.configs));
    while ((pair = args_next(c->args, "config", &at))) {
        struct kp_create_topics_request_creatable_topic_config *k = &t.configs[t.configs_n++];
        if (!cli_pair(c, pair, &k->name, &k->value))
            return failed(c, "requirement failed: Invalid topic config: all configs to be added must be in "
                             "the format \"key=val\".");
    }
    if (!compat_ask(c, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_CREATE_TOPICS, &req, &resp))
        return 1;
    int16_t error = resp.topics_n == 1 ? resp.topics[0].error_code : KERR_UNKNOWN_SERVER_ERROR;
    if (error == KERR_TOPIC_ALREADY_EXISTS && cli_flag(c, "if-not-exists"))
        return 0;
    if (error)
        return refused(c, error, resp.topics_n == 1 ? resp.topics[0].error_message : KP_STR_NULL);
    printf("Created topic %s.\n", compat_safe(c, name));
    return 0;
}

// ---- alter, delete ------------------------------------------------------------------------------------------------------
static int alter(struct cli *c, const struct kp_metadata_response *m)
{
    int64_t count;
    struct kp_create_partitions_request req = {.timeout_ms = 30000, .topics_n = m->topics_n};
    struct kp_create_partitions_response resp;
    if (!compat_number(c, "partitions", -1, &count))
        return 1;
    req.topics = arena_zalloc(&c->arena, ((size_t)m->topics_n + 1) * sizeof(*req.topics));
    for (int32_t i = 0; i < m->topics_n; i++)
        req.topics[i] = (struct kp_create_partitions_request_create_partitions_topic){
            .name = m->topics[i].name,
            .count = (int32_t)SL_MIN(count, (int64_t)INT32_MAX),
            .assignments_n = -1};
    if (!m->topics_n)
        return 0;
    if (!compat_ask(c, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_CREATE_PARTITIONS, &req, &resp))
        return 1;
    for (int32_t i = 0; i < resp.results_n; i++)
        if (resp.results[i].error_code)
            return refused(c, resp.results[i].error_code, resp.results[i].error_message);
    return 0;
}

static int delete (struct cli *c, const struct kp_metadata_response *m)
{
    struct kp_delete_topics_request req = {.timeout_ms = 30000, .topic_names_n = m->topics_n};
    struct kp_delete_topics_response resp;
    struct client_to to = {.route = CLIENT_CONTROLLER, .below = 6};
    req.topic_names = arena_array(&c->arena, (size_t)m->topics_n + 1, sizeof(*req.topic_names));
    for (int32_t i = 0; i < m->topics_n; i++)
        req.topic_names[i] = m->topics[i].name;
    if (!m->topics_n)
        return 0;
    if (!compat_ask(c, to, KEY_DELETE_TOPICS, &req, &resp))
        return 1;
    for (int32_t i = 0; i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            return refused(c, resp.responses[i].error_code, resp.responses[i].error_message);
    return 0;
}

int kafka_topics_run(struct cli *c)
{
    static const char *const actions[] = {"list", "describe", "create", "alter", "delete"};
    struct kp_metadata_response m;
    int chosen = 0, status;
    for (size_t i = 0; i < SL_ARRAY_LEN(actions); i++)
        chosen += cli_flag(c, actions[i]);
    if (chosen != 1)
        return compat_usage(
            c, "Command must include exactly one action: --list, --describe, --create, --alter or --delete");
    if (!cli_flag(c, "list") && !cli_flag(c, "describe") && !cli_flag(c, "topic"))
        return compat_usage(c, "Missing required argument \"[topic]\"");
    if (cli_flag(c, "alter") && !cli_flag(c, "partitions"))
        return compat_usage(c, "Missing required argument \"[partitions]\"");
    if (cli_flag(c, "create"))
        return create(c);
    if (!find_topics(c, &m, &status))
        return status;
    if (cli_flag(c, "describe"))
        return describe(c, &m);
    if (!cli_flag(c, "list"))
        return cli_flag(c, "alter") ? alter(c, &m) : delete (c, &m);
    for (int32_t i = 0; i < m.topics_n; i++)
        printf("%s\n", compat_str(c, m.topics[i].name));
    if (!m.topics_n)
        putchar('\n');
    return 0;
}
