// This file implements kafka-reassign-partitions (KIP-455). --generate proposes the plan of `sluice spread`,
// where Kafka's tool places replicas at random. As there, errors go to standard output.
#include "tools/cli/compat/kafka_reassign.h"

#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/sort.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/list_partition_reassignments_request.h"
#include "proto/gen/list_partition_reassignments_response.h"
#include "tools/cli/commands/spread_plan.h"

typedef struct kp_metadata_response_metadata_response_broker known_broker;
typedef struct kp_alter_partition_reassignments_request_reassignable_partition move;

enum { TIMEOUT_MS = 60000 };
#define FAIL(r, ...) (compat_fail((r)->c, stdout, "Error: " __VA_ARGS__), false)

static const struct cli_option OPTIONS[] = {
    {"bootstrap-server", 0, "servers", "The brokers to connect to.", CLI_WORD},
    {"bootstrap-controller", 0, "servers", "--list: the controllers to connect to, in place of brokers.",
     CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"generate", 0, NULL, "Propose a reassignment.", CLI_WORD},
    {"execute", 0, NULL, "Start the reassignment of --reassignment-json-file.", CLI_WORD},
    {"verify", 0, NULL, "Show whether it has completed, and then remove the throttles.", CLI_WORD},
    {"cancel", 0, NULL, "Cancel it.", CLI_WORD},
    {"list", 0, NULL, "List the running reassignments.", CLI_WORD},
    {"reassignment-json-file", 0, "file",
     "{\"partitions\": [{\"topic\": \"foo\", \"partition\": 1, \"replicas\": [1, 2], \"log_dirs\": [\"any\", "
     "\"/a\"]}]}",
     CLI_FILE},
    {"topics-to-move-json-file", 0, "file", "--generate: {\"topics\": [{\"topic\": \"foo\"}]}", CLI_FILE},
    {"broker-list", 0, "ids", "--generate: the brokers to use, such as 1,2,3.", CLI_WORD},
    {"disable-rack-aware", 0, NULL, "--generate: ignore racks.", CLI_WORD},
    {"throttle", 0, "bytes/s", "--execute: limit the traffic between brokers.", CLI_WORD},
    {"replica-alter-log-dirs-throttle", 0, "bytes/s", "--execute: limit moves between log directories.",
     CLI_WORD},
    {"additional", 0, NULL, "--execute: although other reassignments are running.", CLI_WORD},
    {"disallow-replication-factor-change", 0, NULL, "--execute: keep each replication factor.", CLI_WORD},
    {"timeout", 0, "ms", "How long to wait for moves between log directories to begin.", CLI_WORD},
    {"preserve-throttles", 0, NULL, "--verify, --cancel: leave the throttles.", CLI_WORD},
    {0}};

bool reassign_has(struct broker_ids ids, int32_t id)
{
    for (int32_t i = 0; i < ids.n; i++)
        if (ids.v[i] == id)
            return true;
    return false;
}

const struct assignment *reassign_find(const struct assignments *all, const struct partition_name *name)
{
    return all->n ? bsearch(name, all->v, all->n, sizeof(*all->v), partition_name_compare) : NULL;
}

static void print_ids(const char *before, struct broker_ids ids, const char *after)
{
    fputs(before, stdout);
    for (int32_t i = 0; i < ids.n; i++)
        printf("%s%d", i ? "," : "", ids.v[i]);
    fputs(after, stdout);
}

// ---- the file and the cluster -------------------------------------------------------------------------------------------
static bool read_entry(struct reassign *r, const struct partition_entry *e, struct assignment *a)
{
    const struct json *ids = json_member(e->json, "replicas"), *dirs = json_member(e->json, "log_dirs");
    const char *topic = e->name.topic;
    if (!ids || ids->type != JSON_ARRAY || !ids->items_n)
        return FAIL(r, "Partition replica list cannot be empty");
    if (ids->items_n > INT16_MAX || (dirs && (dirs->type != JSON_ARRAY || dirs->items_n != ids->items_n)))
        return FAIL(r, "%s-%d needs at most %d replicas, and as many log_dirs", topic, e->name.partition,
                    INT16_MAX);
    *a = (struct assignment){.name = e->name,
                             .replicas.v = compat_array(r->c, ids->items_n, sizeof(int32_t)),
                             .dirs = compat_array(r->c, ids->items_n, sizeof(char *))};
    for (uint32_t i = 0; i < ids->items_n; i++) {
        int64_t id;
        if (!partition_file_int(&ids->items[i], 0, INT32_MAX, &id) ||
            (dirs && dirs->items[i].type != JSON_STRING))
            return FAIL(r, "%s-%d: replicas must be broker ids, and log_dirs strings", topic,
                        e->name.partition);
        if (reassign_has(a->replicas, (int32_t)id))
            return FAIL(r,
                        "Partition replica lists may not contain duplicate entries: %s-%d contains multiple "
                        "entries for %d",
                        topic, e->name.partition, (int32_t)id);
        a->replicas.v[a->replicas.n++] = (int32_t)id;
        a->dirs[i] = dirs && strcmp(dirs->items[i].text, "any") != 0 ? dirs->items[i].text : NULL;
    }
    return true;
}

static int by_node_id(const void *a, const void *b)
{
    const known_broker *x = a, *y = b;
    return (x->node_id > y->node_id) - (x->node_id < y->node_id);
}

// `n` is at least 1.
static bool load_topics(struct reassign *r, const char *const *names, uint32_t n)
{
    size_t count = 0;
    if (!topic_metadata(r->c, names, n, &r->m))
        return false;
    sl_sort(r->m.brokers, (size_t)r->m.brokers_n, sizeof(known_broker), by_node_id);
    r->dirs = compat_array(r->c, (size_t)r->m.brokers_n, sizeof(void *));
    for (int32_t t = 0; t < r->m.topics_n; t++)
        count += (size_t)r->m.topics[t].partitions_n;
    r->current.v = compat_array(r->c, count, sizeof(struct assignment));
    for (int32_t t = 0; t < r->m.topics_n; t++) {
        const char *name = cli_text(r->c, r->m.topics[t].name);
        int16_t error = r->m.topics[t].error_code;
        if (!name || (error && error != KERR_UNKNOWN_TOPIC_OR_PARTITION))
            return FAIL(r, "%s: %s", compat_class(r->c, error), compat_text(r->c, error, KP_STR_NULL));
        for (int32_t i = 0; i < r->m.topics[t].partitions_n; i++) {
            const struct kp_metadata_response_metadata_response_partition *p = &r->m.topics[t].partitions[i];
            r->current.v[r->current.n++] = (struct assignment){
                .name = {name, p->partition_index}, .replicas = {p->replica_nodes, p->replica_nodes_n}};
        }
    }
    sl_sort(r->current.v, r->current.n, sizeof(struct assignment), partition_name_compare);
    return true;
}

int reassign_list_running(struct cli *c, struct assignments *out, struct kp_str *message)
{
    const struct kp_list_partition_reassignments_request req = {.timeout_ms = TIMEOUT_MS, .topics_n = -1};
    struct kp_list_partition_reassignments_response resp;
    size_t count = 0;
    int rc =
        client_ask(c->client, compat_controller(c), KEY_LIST_PARTITION_REASSIGNMENTS, &req, &resp, &c->arena);
    if (rc)
        return rc;
    *message = resp.error_message;
    if (resp.error_code)
        return resp.error_code;
    for (int32_t t = 0; t < resp.topics_n; t++)
        count += (size_t)resp.topics[t].partitions_n;
    out->v = compat_array(c, count, sizeof(struct assignment));
    for (int32_t t = 0; t < resp.topics_n; t++)
        for (int32_t i = 0; i < resp.topics[t].partitions_n; i++) {
            const struct kp_list_partition_reassignments_response_ongoing_partition_reassignment *p =
                &resp.topics[t].partitions[i];
            out->v[out->n++] =
                (struct assignment){.name = {compat_str(c, resp.topics[t].name), p->partition_index},
                                    .replicas = {p->replicas, p->replicas_n},
                                    .adding = {p->adding_replicas, p->adding_replicas_n},
                                    .removing = {p->removing_replicas, p->removing_replicas_n}};
        }
    sl_sort(out->v, out->n, sizeof(struct assignment), partition_name_compare);
    return 0;
}

static bool load_running(struct reassign *r)
{
    struct kp_str message;
    int rc = reassign_list_running(r->c, &r->running, &message);
    if (rc < 0)
        cli_lost(r->c, rc);
    if (rc > 0)
        return FAIL(r, "%s: %s", compat_class(r->c, (int16_t)rc), compat_text(r->c, (int16_t)rc, message));
    return rc == 0;
}

// The metadata is requested last: it then shows a reassignment that was no longer running as completed.
static bool load(struct reassign *r)
{
    const struct partition_entry *v =
        partition_file_read(r->c, cli_option(r->c, "reassignment-json-file"), &r->wanted.n);
    uint32_t topics_n = 0;
    if (!v)
        return false;
    if (!r->wanted.n)
        return FAIL(r, "Partition reassignment list cannot be empty");
    const char **topics = compat_array(r->c, r->wanted.n, sizeof(*topics));
    r->wanted.v = compat_array(r->c, r->wanted.n, sizeof(struct assignment));
    for (uint32_t i = 0; i < r->wanted.n; i++) {
        if (!read_entry(r, &v[i], &r->wanted.v[i]))
            return false;
        if (!i || strcmp(v[i - 1].name.topic, v[i].name.topic) != 0)
            topics[topics_n++] = v[i].name.topic;
    }
    return load_running(r) && load_topics(r, topics, topics_n);
}

static bool topics_exist(struct reassign *r)
{
    for (int32_t t = 0; t < r->m.topics_n; t++)
        if (r->m.topics[t].error_code)
            return FAIL(r, "%s: Topic %s not found.", compat_class(r->c, KERR_UNKNOWN_TOPIC_OR_PARTITION),
                        cli_text(r->c, r->m.topics[t].name));
    return true;
}

static const known_broker *find_broker(const struct reassign *r, int64_t id)
{
    for (int32_t i = 0; i < r->m.brokers_n; i++)
        if (r->m.brokers[i].node_id == id)
            return &r->m.brokers[i];
    return NULL;
}

// A reassignment file for the partitions of `which`, with the replicas of `from` and, if those are the current ones, their directories.
static bool print_file(struct reassign *r, const struct assignments *which, const struct assignments *from)
{
    struct sbuf b = {0};
    for (uint32_t i = 0; i < which->n; i++) {
        const struct assignment *a = reassign_find(from, &which->v[i].name);
        json_open(&b, NULL, '{');
        json_put_text(&b, "topic", a->name.topic);
        json_put_int(&b, "partition", a->name.partition);
        json_put_ints(&b, "replicas", a->replicas.v, a->replicas.n);
        json_open(&b, "log_dirs", '[');
        for (int32_t k = 0; k < a->replicas.n; k++) {
            const char *dir =
                from == &r->current ? reassign_dir_of(r, a->replicas.v[k], &a->name, false) : NULL;
            json_put_text(&b, NULL, dir ? dir : "any");
        }
        sbuf_puts(&b, "]}");
    }
    if (!r->c->failures)
        printf("{\"version\":1,\"partitions\":[%s]}\n", sbuf_cstr(&b));
    sbuf_free(&b);
    return !r->c->failures;
}

// ---- --generate ---------------------------------------------------------------------------------------------------------
static bool read_topics(struct reassign *r)
{
    const char *path = cli_option(r->c, "topics-to-move-json-file");
    const struct json *list = partition_file_array(r->c, path, "topics");
    if (!list)
        return false;
    const char **names = compat_array(r->c, list->items_n, sizeof(*names));
    for (uint32_t i = 0; i < list->items_n; i++) {
        if (!(names[i] = partition_file_topic(&list->items[i])))
            return FAIL(r, "%s: entry %u needs a \"topic\"", path, i + 1);
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(names[k], names[i]) == 0)
                return FAIL(r, "List of topics to reassign contains duplicate entries: [%s]", names[i]);
    }
    if (!list->items_n)
        return FAIL(r, "%s names no topic", path);
    return load_topics(r, names, list->items_n) && topics_exist(r);
}

// `v` has room for all live brokers.
static bool read_brokers(struct reassign *r, struct spread_broker *v, uint32_t *n)
{
    const char *list = cli_option(r->c, "broker-list");
    bool racks = !cli_flag(r->c, "disable-rack-aware");
    uint32_t rackless = 0;
    for (const char *p = list; *p;) {
        char *end;
        int64_t id = strtoll(p, &end, 10);
        const known_broker *b = find_broker(r, id);
        uint32_t rack = 0;
        if (end == p || (*end && *end != ','))
            return FAIL(r, "--broker-list %s: must be broker ids with commas between them", list);
        p = end + (*end == ',');
        for (uint32_t i = 0; i < *n; i++)
            if (v[i].id == id)
                return FAIL(r, "Broker list contains duplicate entries: [%d]", v[i].id);
        if (!b) {
            cli_warn("broker %lld is not running, and gets no replicas", (long long)id);
            continue;
        }
        while (racks && !kp_str_eq(r->m.brokers[rack].rack, b->rack))
            rack++;
        rackless += b->rack.n < 0;
        v[(*n)++] = (struct spread_broker){.id = b->node_id, .rack = rack};
    }
    if (racks && rackless && rackless < *n)
        return FAIL(r,
                    "Not all brokers have rack information. Add --disable-rack-aware in command line to make "
                    "replica assignment without rack information.");
    return true;
}

static bool generate(struct reassign *r)
{
    uint32_t brokers_n = 0, topic = 0;
    if (!read_topics(r))
        return false;
    struct spread_broker *brokers = compat_array(r->c, (size_t)r->m.brokers_n, sizeof(*brokers));
    struct spread_part *parts = compat_array(r->c, r->current.n, sizeof(*parts));
    if (!read_brokers(r, brokers, &brokers_n))
        return false;
    r->wanted =
        (struct assignments){compat_array(r->c, r->current.n, sizeof(struct assignment)), r->current.n};
    for (uint32_t i = 0; i < r->current.n; i++) {
        const struct assignment *a = &r->current.v[i];
        uint32_t n = (uint32_t)a->replicas.n;
        if (!n || n > brokers_n)
            return FAIL(r,
                        "The target replication factor of %u cannot be reached because only %u broker(s) are "
                        "registered.",
                        n, brokers_n);
        topic += i && strcmp(a[-1].name.topic, a->name.topic) != 0;
        int32_t *ids = memcpy(compat_array(r->c, n, sizeof(*ids)), a->replicas.v, n * sizeof(*ids));
        parts[i] = (struct spread_part){ids, n, n, topic, 0};
        r->wanted.v[i] = (struct assignment){.name = a->name, .replicas = {ids, a->replicas.n}};
    }
    spread_plan(brokers, brokers_n, parts, r->current.n);
    puts("Current partition replica assignment");
    if (!print_file(r, &r->current, &r->current))
        return false;
    puts("\nProposed partition reassignment configuration");
    return print_file(r, &r->wanted, &r->wanted);
}

// ---- --execute and --cancel ---------------------------------------------------------------------------------------------
static bool report_errors(struct reassign *r, const struct kp_alter_partition_reassignments_response *resp,
                          bool cancel)
{
    bool ok = true;
    if (resp->error_code)
        return FAIL(r, "%s: %s", compat_class(r->c, resp->error_code),
                    compat_text(r->c, resp->error_code, resp->error_message));
    for (int32_t t = 0; t < resp->responses_n; t++)
        for (int32_t i = 0; i < resp->responses[t].partitions_n; i++) {
            const struct kp_alter_partition_reassignments_response_reassignable_partition_response *p =
                &resp->responses[t].partitions[i];
            if (!p->error_code)
                continue;
            if (ok)
                puts(cancel ? "Error cancelling partition reassignment for:"
                            : "Error reassigning partition(s):");
            printf("%s-%d: %s\n", compat_str(r->c, resp->responses[t].name), p->partition_index,
                   compat_text(r->c, p->error_code, p->error_message));
            ok = false;
        }
    return ok;
}

static bool alter(struct reassign *r, const struct assignments *all, bool cancel)
{
    struct kp_alter_partition_reassignments_request req = {
        .timeout_ms = TIMEOUT_MS,
        .allow_replication_factor_change = !cli_flag(r->c, "disallow-replication-factor-change"),
        .topics = compat_array(r->c, all->n, sizeof(*req.topics))};
    struct kp_alter_partition_reassignments_response resp;
    move *moves = compat_array(r->c, all->n, sizeof(*moves));
    for (uint32_t i = 0; i < all->n; i++) {
        const struct assignment *a = &all->v[i];
        if (!i || strcmp(a[-1].name.topic, a->name.topic) != 0)
            req.topics[req.topics_n++] = (struct kp_alter_partition_reassignments_request_reassignable_topic){
                kp_str_of(a->name.topic), &moves[i], 0};
        moves[i] = (move){a->name.partition, a->replicas.v, cancel ? -1 : a->replicas.n};
        req.topics[req.topics_n - 1].partitions_n++;
    }
    if (!compat_ask(r->c, compat_controller(r->c), KEY_ALTER_PARTITION_REASSIGNMENTS, &req, &resp) ||
        !report_errors(r, &resp, cancel))
        return false;
    printf("Successfully %s partition reassignment%s for%s ", cancel ? "cancelled" : "started",
           all->n == 1 ? "" : "s", cancel ? ":" : "");
    for (uint32_t i = 0; i < all->n; i++)
        printf("%s-%d%c", compat_safe(r->c, all->v[i].name.topic), all->v[i].name.partition,
               i + 1 < all->n ? ',' : '\n');
    return true;
}

static bool names_exist(struct reassign *r)
{
    const struct assignment *end = r->wanted.v + r->wanted.n;
    for (const struct assignment *a = r->wanted.v; a < end; a++)
        for (int32_t k = 0; k < a->replicas.n; k++)
            if (!find_broker(r, a->replicas.v[k]))
                return FAIL(r, "Unknown broker id %d", a->replicas.v[k]);
    if (!topics_exist(r))
        return false;
    for (const struct assignment *a = r->wanted.v; a < end; a++)
        if (!reassign_find(&r->current, &a->name))
            return FAIL(r, "%s: Unable to find partition: %s-%d",
                        compat_class(r->c, KERR_UNKNOWN_TOPIC_OR_PARTITION), a->name.topic,
                        a->name.partition);
    return true;
}

static bool execute(struct reassign *r)
{
    int64_t between_brokers = compat_number(r->c, "throttle", -1),
            between_dirs = compat_number(r->c, "replica-alter-log-dirs-throttle", -1);
    if (!load(r))
        return false;
    if (r->running.n && !cli_flag(r->c, "additional"))
        return !compat_fail(
            r->c, stdout,
            "Cannot execute because there is an existing partition assignment.  Use --additional to "
            "override this and create a new partition assignment in addition to the existing one. The "
            "--additional flag can also be used to change the throttle by resubmitting the current "
            "reassignment.");
    if (!names_exist(r))
        return false;
    puts("Current partition replica assignment\n");
    if (!print_file(r, &r->wanted, &r->current))
        return false;
    puts("\nSave this to use as the --reassignment-json-file option during rollback");
    return reassign_throttles_set(r, between_brokers, between_dirs) && alter(r, &r->wanted, false) &&
           reassign_dirs_start(r, false);
}

static bool cancel(struct reassign *r)
{
    if (!load(r))
        return false;
    struct assignments active = {compat_array(r->c, r->wanted.n, sizeof(struct assignment)), 0};
    for (uint32_t i = 0; i < r->wanted.n; i++)
        if (reassign_find(&r->running, &r->wanted.v[i].name))
            active.v[active.n++] = r->wanted.v[i];
    if (!active.n)
        puts("None of the specified partition reassignments are active.");
    return (!active.n || alter(r, &active, true)) && reassign_dirs_start(r, true) &&
           (cli_flag(r->c, "preserve-throttles") || reassign_throttles_clear(r));
}

// ---- --verify and --list ------------------------------------------------------------------------------------------------
static void print_progress(struct reassign *r, const struct assignment *a)
{
    const struct assignment *current = reassign_find(&r->current, &a->name);
    struct broker_ids now = current ? current->replicas : (struct broker_ids){0};
    const char *topic = compat_safe(r->c, a->name.topic);
    if (reassign_find(&r->running, &a->name)) {
        printf("Reassignment of partition %s-%d is still in progress.\n", topic, a->name.partition);
    } else if (current && now.n == a->replicas.n &&
               !memcmp(now.v, a->replicas.v, (size_t)now.n * sizeof(*now.v))) {
        printf("Reassignment of partition %s-%d is completed.\n", topic, a->name.partition);
    } else {
        printf("There is no active reassignment of partition %s-%d", topic, a->name.partition);
        print_ids(", but replica set is ", now, "");
        print_ids(" rather than ", a->replicas, ".\n");
    }
}

static bool verify(struct reassign *r)
{
    if (!load(r))
        return false;
    puts("Status of partition reassignment:");
    for (uint32_t i = 0; i < r->wanted.n; i++)
        print_progress(r, &r->wanted.v[i]);
    bool ended = reassign_dirs_verify(r) && !r->running.n;
    return !r->c->failures && (!ended || cli_flag(r->c, "preserve-throttles") || reassign_throttles_clear(r));
}

static bool list(struct reassign *r)
{
    if (!load_running(r))
        return false;
    puts(r->running.n ? "Current partition reassignments:" : "No partition reassignments found.");
    for (const struct assignment *a = r->running.v; a < r->running.v + r->running.n; a++) {
        printf("%s-%d", a->name.topic, a->name.partition);
        print_ids(": replicas: ", a->replicas, ".");
        if (a->adding.n)
            print_ids(" adding: ", a->adding, ".");
        if (a->removing.n)
            print_ids(" removing: ", a->removing, ".");
        putchar('\n');
    }
    return true;
}

static int run(struct cli *c)
{
    struct reassign r = {.c = c};
    return !(cli_flag(c, "generate")  ? generate(&r)
             : cli_flag(c, "execute") ? execute(&r)
             : cli_flag(c, "verify")  ? verify(&r)
             : cli_flag(c, "cancel")  ? cancel(&r)
                                      : list(&r));
}

static const struct script_action ACTIONS[] = {
    {"generate", run, .needs = "topics-to-move-json-file broker-list", .takes = "disable-rack-aware"},
    {"execute", run, .needs = "reassignment-json-file",
     .takes =
         "additional throttle replica-alter-log-dirs-throttle timeout disallow-replication-factor-change"},
    {"verify", run, .needs = "reassignment-json-file", .takes = "preserve-throttles"},
    {"cancel", run, .needs = "reassignment-json-file", .takes = "preserve-throttles timeout"},
    {"list", run, .takes = "bootstrap-controller"},
    {0}};

static const struct script_rule RULES[] = {COMPAT_CONTROLLERS, {0}};

const struct script kafka_reassign_partitions = {"kafka-reassign-partitions",
                                                 "This tool helps to move topic partitions between replicas.",
                                                 OPTIONS,
                                                 ACTIONS,
                                                 RULES,
                                                 .longs = "throttle replica-alter-log-dirs-throttle timeout",
                                                 .action_word = "action"};
