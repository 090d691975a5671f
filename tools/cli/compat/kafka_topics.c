// This file implements kafka-topics, with the output of Kafka's TopicCommand.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/gen/create_partitions_request.h"
#include "proto/gen/create_partitions_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/describe_topic_partitions_request.h"
#include "proto/gen/describe_topic_partitions_response.h"
#include "tools/cli/compat/kafka_reassign.h"
#include "tools/cli/commands/topic.h"

enum { DEFAULT_CONFIG = 5 };

typedef struct kp_metadata_response_metadata_response_topic topic;
typedef struct kp_metadata_response_metadata_response_partition partition;

static const struct cli_option OPTIONS[] = {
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
    {"partition-size-limit-per-response", 0, "n",
     "Partitions in each response of --describe (default: 2000).", CLI_WORD},
    {"zookeeper", 0, "urls", "Gone since Kafka 3.0: use --bootstrap-server.", CLI_WORD},
    {0}};

#define FAILED "Error while executing topic command : "

static int failed(struct cli *c, const char *what)
{
    return compat_fail(c, stdout, FAILED "%s", what);
}

static int refused(struct cli *c, int16_t error, struct kp_str message)
{
    printf(FAILED "%s\n", compat_text(c, error, message));
    return 1;
}

// The topics that the options name. False: reported.
static bool find_topics(struct cli *c, struct kp_metadata_response *m)
{
    struct pattern f;
    const char *name = cli_option(c, "topic"),
               *id = cli_flag(c, "describe") ? cli_option(c, "topic-id") : NULL;
    struct sl_uuid uuid;
    int32_t kept = 0;
    if (id && name && cli_flag(c, "if-exists"))
        puts("Only topic id will be used when both --topic and --topic-id are specified and topicId is not "
             "Uuid.ZERO_UUID");
    if (id && sl_uuid_from_text(id, strlen(id), &uuid))
        return !compat_fail(c, stdout, FAILED "--topic-id %s: must be a base64 UUID of 22 characters", id);
    if (id && sl_uuid_is_zero(&uuid))
        id = NULL;
    if (!compat_filter(c, &f, id ? NULL : name))
        return false;
    bool ok = topic_metadata(c, NULL, 0, m);
    for (int32_t i = 0; ok && i < m->topics_n; i++) {
        const char *one = cli_text(c, m->topics[i].name);
        bool hidden = m->topics[i].is_internal && cli_flag(c, "exclude-internal");
        if (!hidden && (id ? sl_uuid_eq(&m->topics[i].topic_id, &uuid) : pattern_matches(&f, one)))
            m->topics[kept++] = m->topics[i];
    }
    pattern_free(&f);
    m->topics_n = kept;
    if (!ok || kept || (!id && (!name || !*name)) || cli_flag(c, "if-exists") || cli_flag(c, "list"))
        return ok;
    return !compat_fail(c, stdout, FAILED "%s '%s' does not exist as expected", id ? "TopicId" : "Topic",
                        id ? id : name);
}

static int list(struct cli *c)
{
    struct kp_metadata_response m;
    if (!find_topics(c, &m))
        return 1;
    for (int32_t i = 0; i < m.topics_n; i++)
        puts(compat_str(c, m.topics[i].name));
    if (!m.topics_n)
        putchar('\n');
    return 0;
}

// ---- describe ---------------------------------------------------------------------------------------------------------
static const config_list *load_settings(struct cli *c, const struct kp_metadata_response *m)
{
    config_list *out = compat_array(c, (uint32_t)m->topics_n, sizeof(*out));
    for (int32_t i = 0; i < m->topics_n; i++)
        out[i].resource_name = m->topics[i].name;
    int rc =
        client_describe_topics(c->client, (struct client_to){0}, NULL, out, (uint32_t)m->topics_n, &c->arena);
    return topic_responded(c, rc) ? out : NULL;
}

// The partition's reassignment, or NULL.
static const struct assignment *moving(struct cli *c, const struct assignments *moves, const topic *t,
                                       const partition *p)
{
    return moves->n ? reassign_find(moves, &(struct partition_name){cli_text(c, t->name), p->partition_index})
                    : NULL;
}

// Replicas that a reassignment is still adding do not count.
static int32_t replication_factor(const partition *p, const struct assignment *move)
{
    for (int32_t i = 0; move && i < p->replica_nodes_n; i++)
        if (reassign_has(move->adding, p->replica_nodes[i]) ||
            reassign_has(move->removing, p->replica_nodes[i]))
            return move->replicas.n - move->adding.n;
    return p->replica_nodes_n;
}

static bool print_head(struct cli *c, const topic *t, const config_list *s, const struct assignments *moves)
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
               t->partitions_n > 0 ? replication_factor(t->partitions, moving(c, moves, t, t->partitions))
                                   : 0,
               sbuf_cstr(&own));
    sbuf_free(&own);
    return shown;
}

static void print_ids(const char *name, const int32_t *ids, int32_t n)
{
    printf("\t%s: ", name);
    for (int32_t i = 0; i < n; i++)
        printf("%s%d", i ? "," : "", ids[i]);
}

static int32_t min_isr(const config_list *s)
{
    for (int32_t i = 0; i < s->configs_n; i++)
        if (kp_str_eq(s->configs[i].name, KP_STR_LIT("min.insync.replicas")) && s->configs[i].value.n > 0)
            return (int32_t)strtol(s->configs[i].value.p, NULL, 10);
    return 1;
}

// Whether the options ask for this partition; without such an option all are.
static bool is_wanted(struct cli *c, const partition *p, const config_list *s, const struct assignment *move)
{
    bool under = cli_flag(c, "under-replicated-partitions"), away = cli_flag(c, "unavailable-partitions");
    bool below = cli_flag(c, "under-min-isr-partitions"), at = cli_flag(c, "at-min-isr-partitions");
    return (!under && !away && !below && !at) || (under && p->isr_nodes_n < replication_factor(p, move)) ||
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
        .topics = &one,
        .topics_n = 1,
        .response_partition_limit = (int32_t)compat_number(c, "partition-size-limit-per-response", 2000)};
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

static void print_partitions(struct cli *c, const topic *t, const config_list *s,
                             const struct assignments *moves)
{
    int32_t n;
    const eligible *e = find_eligible(c, t, &n);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const partition *p = &t->partitions[i];
        const struct assignment *move = moving(c, moves, t, p);
        if (!is_wanted(c, p, s, move))
            continue;
        printf("\tTopic: %s\tPartition: %d\tLeader: ", compat_str(c, t->name), p->partition_index);
        if (p->leader_id < 0)
            fputs("none", stdout);
        else
            printf("%d", p->leader_id);
        print_ids("Replicas", p->replica_nodes, p->replica_nodes_n);
        print_ids("Isr", p->isr_nodes, p->isr_nodes_n);
        if (move) {
            print_ids("Adding Replicas", move->adding.v, move->adding.n);
            print_ids("Removing Replicas", move->removing.v, move->removing.n);
        }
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

static int describe(struct cli *c)
{
    struct kp_metadata_response m;
    struct assignments moves = {0};
    struct kp_str message;
    bool report = cli_flag(c, "under-replicated-partitions") || cli_flag(c, "unavailable-partitions") ||
                  cli_flag(c, "under-min-isr-partitions") || cli_flag(c, "at-min-isr-partitions");
    if (!find_topics(c, &m))
        return 1;
    if (!m.topics_n)
        return 0;
    const config_list *s = load_settings(c, &m);
    if (!s)
        return 1;
    // An older broker, or a user without rights on the cluster, still gets the rest.
    int rc = reassign_list_running(c, &moves, &message);
    if (rc > 0 && rc != KERR_CLUSTER_AUTHORIZATION_FAILED)
        return refused(c, (int16_t)rc, message);
    if (rc < 0 && rc != -EPROTONOSUPPORT)
        return failed(c, client_error(c->client));
    for (int32_t i = 0; i < m.topics_n; i++) {
        if (!report)
            print_head(c, &m.topics[i], &s[i], &moves);
        if (!cli_flag(c, "topics-with-overrides"))
            print_partitions(c, &m.topics[i], &s[i], &moves);
    }
    return 0;
}

// ---- create -------------------------------------------------------------------------------------------------------------
// --replica-assignment 0:1,1:0: the brokers of each partition; *n is 0 without it. NULL: reported.
static struct broker_ids *read_assignment(struct cli *c, uint32_t *n)
{
    const char *text = cli_option(c, "replica-assignment");
    *n = 0;
    char **partitions = text && *text ? java_split(&c->arena, text, ',', n) : NULL;
    struct broker_ids *all = compat_array(c, *n, sizeof(*all));
    bool valid = !partitions || *n;
    for (uint32_t i = 0, count; valid && i < *n; i++) {
        char **ids = java_split(&c->arena, partitions[i], ':', &count);
        all[i].v = compat_array(c, count, sizeof(int32_t));
        for (int64_t id; *ids && java_integer(java_trim(&c->arena, *ids), INT32_MAX, &id) &&
                         !reassign_has(all[i], (int32_t)id);
             ids++)
            all[i].v[all[i].n++] = (int32_t)id;
        valid = count && !*ids && all[i].n == all[0].n;
    }
    if (!valid)
        compat_fail(c, stdout,
                    FAILED
                    "--replica-assignment %s: must be broker:broker,broker:broker, with the same number of "
                    "different brokers for each partition",
                    text);
    return valid ? all : NULL;
}

static bool read_configs(struct cli *c, new_topic *t)
{
    const char *pair;
    t->configs = compat_array(c, c->args->given_n, sizeof(*t->configs));
    for (uint32_t at = 0, n; (pair = args_next(c->args, "config", &at));) {
        char **halves = java_split(&c->arena, java_trim(&c->arena, pair), '=', &n);
        if (n != 2)
            return !failed(c, "requirement failed: Invalid topic config: all configs to be added must be in "
                              "the format \"key=val\".");
        const struct kp_str key = kp_str_of(java_trim(&c->arena, halves[0]));
        int32_t i = 0;
        while (i < t->configs_n && !kp_str_eq(t->configs[i].name, key))
            i++;
        t->configs_n += i == t->configs_n;
        t->configs[i].name = key;
        t->configs[i].value = kp_str_of(java_trim(&c->arena, halves[1]));
    }
    return true;
}

static int create(struct cli *c)
{
    const char *name = cli_option(c, "topic");
    new_topic t = {.name = kp_str_of(name)};
    created_topic r;
    int64_t partitions = compat_number(c, "partitions", -1),
            replicas = compat_number(c, "replication-factor", -1);
    uint32_t n;
    const struct broker_ids *assigned = read_assignment(c, &n);
    if (!assigned || !read_configs(c, &t))
        return 1;
    if (strchr(name, '.') || strchr(name, '_'))
        puts("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') "
             "could collide. To avoid "
             "issues it is best to use either, but not both.");
    if (cli_flag(c, "replication-factor") && (replicas < 1 || replicas > INT16_MAX))
        return failed(c, "The replication factor must be between 1 and 32767 inclusive");
    if (cli_flag(c, "partitions") && partitions < 1)
        return failed(c, "The partitions must be greater than 0");
    t.num_partitions = (int32_t)partitions;
    t.replication_factor = (int16_t)replicas;
    t.assignments = compat_array(c, n, sizeof(*t.assignments));
    for (int32_t i = 0; i < (int32_t)n; i++)
        t.assignments[t.assignments_n++] = (struct kp_create_topics_request_creatable_replica_assignment){
            .partition_index = i, .broker_ids = assigned[i].v, .broker_ids_n = assigned[i].n};
    if (!topic_responded(c,
                         client_create_topic(c->client, t, CLIENT_CREATE_TIMEOUT_MS, false, &r, &c->arena)))
        return 1;
    if (r.error_code == KERR_TOPIC_ALREADY_EXISTS && cli_flag(c, "if-not-exists"))
        return 0;
    if (r.error_code)
        return refused(c, r.error_code, r.error_message);
    printf("Created topic %s.\n", compat_safe(c, name));
    return 0;
}

// ---- alter, delete ------------------------------------------------------------------------------------------------------
static int alter(struct cli *c)
{
    struct kp_metadata_response m;
    struct kp_create_partitions_response resp;
    uint32_t n;
    const struct broker_ids *assigned = read_assignment(c, &n);
    if (!assigned || !find_topics(c, &m))
        return 1;
    struct kp_create_partitions_request req = {.timeout_ms = 30000, .topics_n = m.topics_n};
    struct kp_create_partitions_request_create_partitions_assignment *all = compat_array(c, n, sizeof(*all));
    for (uint32_t i = 0; i < n; i++) {
        all[i].broker_ids = assigned[i].v;
        all[i].broker_ids_n = assigned[i].n;
    }
    req.topics = compat_array(c, (size_t)m.topics_n, sizeof(*req.topics));
    for (int32_t i = 0; i < m.topics_n; i++) {
        int32_t existing = SL_MIN(m.topics[i].partitions_n, (int32_t)n); // the assignment lists them too
        req.topics[i] = (struct kp_create_partitions_request_create_partitions_topic){
            .name = m.topics[i].name,
            .count = (int32_t)compat_number(c, "partitions", -1),
            .assignments = all + existing,
            .assignments_n = n ? (int32_t)n - existing : -1};
    }
    if (!m.topics_n)
        return 0;
    if (!compat_ask(c, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_CREATE_PARTITIONS, &req, &resp))
        return 1;
    for (int32_t i = 0; i < resp.results_n; i++)
        if (resp.results[i].error_code)
            return refused(c, resp.results[i].error_code, resp.results[i].error_message);
    return 0;
}

static int delete_topics(struct cli *c)
{
    struct kp_metadata_response m;
    if (!find_topics(c, &m))
        return 1;
    struct kp_delete_topics_request req = {.timeout_ms = 30000, .topic_names_n = m.topics_n};
    struct kp_delete_topics_response resp;
    struct client_to to = {.route = CLIENT_CONTROLLER, .below = 6};
    req.topic_names = compat_array(c, (size_t)m.topics_n, sizeof(*req.topic_names));
    for (int32_t i = 0; i < m.topics_n; i++)
        req.topic_names[i] = m.topics[i].name;
    if (!m.topics_n)
        return 0;
    if (!compat_ask(c, to, KEY_DELETE_TOPICS, &req, &resp))
        return 1;
    for (int32_t i = 0; i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            return refused(c, resp.responses[i].error_code, resp.responses[i].error_message);
    return 0;
}

#define REPORTS                                                                                              \
    "under-replicated-partitions unavailable-partitions under-min-isr-partitions at-min-isr-partitions"
#define OF_DESCRIBE "topic-id partition-size-limit-per-response"

// Kafka's script also ignores --delete-config with --delete, and deletes the topic.
static const struct script_action ACTIONS[] = {
    {"list", list, .takes = "topic exclude-internal", .ignores = OF_DESCRIBE " delete-config"},
    {"describe", describe,
     .takes = "topic exclude-internal if-exists topics-with-overrides " OF_DESCRIBE " " REPORTS,
     .ignores = "delete-config"},
    {"create", create, .needs = "topic",
     .takes = "partitions replication-factor replica-assignment config if-not-exists",
     .ignores = OF_DESCRIBE " delete-config"},
    {"alter", alter, .needs = "topic partitions", .takes = "replica-assignment if-exists",
     .ignores = OF_DESCRIBE " delete-config"},
    {"delete", delete_topics, .needs = "topic", .takes = "if-exists", .ignores = OF_DESCRIBE},
    {0}};

static const struct script_rule RULES[] = {
    {RULE_ONE_OF, "list describe create alter delete",
     .message = "--list, --describe, --create, --alter or --delete"},
    {RULE_EXCLUDES, "replica-assignment", "partitions replication-factor", .action = "create"},
    {RULE_EXCLUDES, "topics-with-overrides", .others = REPORTS},
    {RULE_NEEDS, "if-exists", "topic topic-id", .action = "describe"},
    {0}};

const struct script kafka_topics = {"kafka-topics",
                                    "This tool helps to create, delete, describe, or change a topic.",
                                    OPTIONS,
                                    ACTIONS,
                                    RULES,
                                    .repeats = "config",
                                    .ints = "partitions replication-factor partition-size-limit-per-response",
                                    .unsupported = "zookeeper"};
