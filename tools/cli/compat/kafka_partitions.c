// This file implements kafka-leader-election and kafka-delete-records.
#include <string.h>
#include <strings.h>

#include "engine/base/sort.h"
#include "engine/client/parts.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"
#include "proto/gen/keys.h"
#include "tools/cli/compat/partition_file.h"

// ---- kafka-leader-election ----------------------------------------------------------------------------------------------
static const struct cli_option ELECTION_OPTIONS[] = {
    {"bootstrap-server", 0, "host:port", "REQUIRED: The server(s) to connect to.", CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"admin.config", 0, "file", "Older name of --command-config.", CLI_FILE},
    {"election-type", 0, "type", "REQUIRED: preferred or unclean.", CLI_WORD},
    {"all-topic-partitions", 0, NULL, "All partitions that need this election.", CLI_WORD},
    {"topic", 0, "topic", "The topic of --partition.", CLI_TOPIC},
    {"partition", 0, "id", "One partition.", CLI_WORD},
    {"path-to-json-file", 0, "file", "{\"partitions\": [{\"topic\": \"foo\", \"partition\": 1}]}", CLI_FILE},
    {0}};

struct outcome {
    struct partition_name name;
    int16_t error;
    struct kp_str message;
};

// The partitions of the file or of --topic. NULL: reported.
static struct partition_entry *named_partitions(struct cli *c, uint32_t *n)
{
    const char *topic = cli_option(c, "topic");
    if (!topic)
        return partition_file_read(c, cli_option(c, "path-to-json-file"), n);
    struct partition_entry *one = compat_array(c, 1, sizeof(*one));
    one->name = (struct partition_name){topic, (int32_t)compat_number(c, "partition", 0)};
    *n = 1;
    return one;
}

static bool choose_partitions(struct cli *c, struct kp_elect_leaders_request *req)
{
    uint32_t n;
    struct partition_entry *v = named_partitions(c, &n);
    if (!v)
        return false;
    int32_t *numbers = compat_array(c, n, sizeof(*numbers));
    req->topic_partitions = compat_array(c, n, sizeof(*req->topic_partitions));
    req->topic_partitions_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (!i || strcmp(v[i - 1].name.topic, v[i].name.topic) != 0)
            req->topic_partitions[req->topic_partitions_n++] =
                (struct kp_elect_leaders_request_topic_partitions){kp_str_of(v[i].name.topic), &numbers[i],
                                                                   0};
        numbers[i] = v[i].name.partition;
        req->topic_partitions[req->topic_partitions_n - 1].partitions_n++;
    }
    return true;
}

static struct outcome *outcomes_of(struct cli *c, const struct kp_elect_leaders_response *r, size_t *n)
{
    size_t count = 0;
    for (int32_t t = 0; t < r->replica_election_results_n; t++)
        count += (size_t)r->replica_election_results[t].partition_result_n;
    struct outcome *v = compat_array(c, count, sizeof(*v));
    *n = 0;
    for (int32_t t = 0; t < r->replica_election_results_n; t++) {
        const struct kp_elect_leaders_response_replica_election_result *topic =
            &r->replica_election_results[t];
        const char *name = compat_str(c, topic->topic);
        for (int32_t i = 0; i < topic->partition_result_n; i++)
            v[(*n)++] = (struct outcome){{name, topic->partition_result[i].partition_id},
                                         topic->partition_result[i].error_code,
                                         topic->partition_result[i].error_message};
    }
    sl_sort(v, *n, sizeof(*v), partition_name_compare);
    return v;
}

static void print_those(const char *lead, const struct outcome *v, size_t n, int16_t error)
{
    bool any = false;
    for (size_t i = 0; i < n; i++)
        if (v[i].error == error) {
            printf("%s%s-%d", any ? ", " : lead, v[i].name.topic, v[i].name.partition);
            any = true;
        }
    if (any)
        putchar('\n');
}

static int report_election(struct cli *c, const char *type, const struct kp_elect_leaders_response *r)
{
    char lead[128];
    size_t n, failed = 0;
    const struct outcome *v = outcomes_of(c, r, &n);
    snprintf(lead, sizeof(lead), "Successfully completed leader election (%s) for partitions ", type);
    print_those(lead, v, n, KERR_NONE);
    print_those("Valid replica already elected for partitions ", v, n, KERR_ELECTION_NOT_NEEDED);
    for (size_t i = 0; i < n; i++) {
        if (!v[i].error || v[i].error == KERR_ELECTION_NOT_NEEDED)
            continue;
        printf("Error completing leader election (%s) for partition: %s-%d: %s: %s\n", type, v[i].name.topic,
               v[i].name.partition, compat_class(c, v[i].error), compat_text(c, v[i].error, v[i].message));
        failed++;
    }
    return failed ? compat_fail(c, stderr, "%zu replica(s) could not be elected", failed) : 0;
}

static int elect(struct cli *c)
{
    struct kp_elect_leaders_request req = {.topic_partitions_n = -1, .timeout_ms = 30000};
    struct kp_elect_leaders_response resp;
    const char *type = cli_option(c, "election-type");
    bool all = cli_flag(c, "all-topic-partitions");
    req.election_type = (int8_t)(strcasecmp(type, "unclean") == 0);
    if (!req.election_type && strcasecmp(type, "preferred") != 0)
        return compat_fail(c, stderr, "Cannot parse argument '%s' of option election-type", type);
    if ((!all && !choose_partitions(c, &req)) ||
        !compat_ask(c, compat_controller(c), KEY_ELECT_LEADERS, &req, &resp))
        return 1;
    if (resp.error_code)
        return compat_refused(c, resp.error_code, KP_STR_NULL);
    return report_election(c, req.election_type ? "UNCLEAN" : "PREFERRED", &resp);
}

static const struct script_action ELECTION_ACTIONS[] = {
    {"", elect, .needs = "election-type topic|all-topic-partitions|path-to-json-file"}, {0}};

static const struct script_rule ELECTION_RULES[] = {
    COMPAT_DEPRECATED("Option", "admin.config", "has been", "command-config"),
    {RULE_NEEDS, "topic", "partition", .message = "Missing required option(s): partition"},
    {RULE_NEEDS, "partition", .others = "topic"},
    {0}};

const struct script kafka_leader_election = {
    "kafka-leader-election", "This tool attempts to elect a new leader for a set of topic partitions.",
    ELECTION_OPTIONS,        ELECTION_ACTIONS,
    ELECTION_RULES,          .ints = "partition"};

// ---- kafka-delete-records -----------------------------------------------------------------------------------------------
static const struct cli_option DELETE_OPTIONS[] = {
    {"bootstrap-server", 0, "host:port", "REQUIRED: The server(s) to connect to.", CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"offset-json-file", 0, "file",
     "REQUIRED: {\"partitions\": [{\"topic\": \"foo\", \"partition\": 1, \"offset\": 1}]}", CLI_FILE},
    {0}};

// As with Kafka's tool, a partition's error is printed and leaves the exit status 0.
static int delete_records(struct cli *c)
{
    const char *path = cli_option(c, "offset-json-file");
    uint32_t n;
    const struct partition_entry *v = partition_file_read(c, path, &n);
    if (!v)
        return 1;
    struct client_part *p = compat_array(c, n, sizeof(*p));
    for (uint32_t i = 0; i < n; i++) {
        const struct json *offset = json_member(v[i].json, "offset");
        p[i] = (struct client_part){.topic = v[i].name.topic, .partition = v[i].name.partition};
        if (!offset || !partition_file_int(offset, -1, INT64_MAX, &p[i].offset))
            return compat_fail(c, stderr, "%s: %s-%d needs an \"offset\", or -1 for all records", path,
                               p[i].topic, p[i].partition);
    }
    puts("Executing records delete operation");
    int rc = client_delete_records(c->client, p, n);
    if (rc) {
        cli_lost(c, rc);
        return 1;
    }
    puts("Records delete operation completed:");
    for (uint32_t i = 0; i < n; i++) {
        printf("partition: %s-%d\t", compat_safe(c, p[i].topic), p[i].partition);
        if (p[i].error)
            printf("error: %s: %s\n", compat_class(c, p[i].error), compat_text(c, p[i].error, KP_STR_NULL));
        else
            printf("low_watermark: %lld\n", (long long)p[i].offset);
    }
    return 0;
}

static const struct script_action DELETE_ACTIONS[] = {{"", delete_records, .needs = "offset-json-file"}, {0}};

const struct script kafka_delete_records = {
    "kafka-delete-records", "This tool helps to delete records of partitions down to the specified offset.",
    DELETE_OPTIONS, .actions = DELETE_ACTIONS};
