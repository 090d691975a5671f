// This file implements kafka-get-offsets, kafka-log-dirs and kafka-storage random-uuid.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "engine/base/json_write.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/commands/topic.h"
#include "engine/base/sort.h"

// ---- kafka-get-offsets --------------------------------------------------------------------------------------------------
static const struct cli_option OFFSETS_OPTIONS[] = {
    {"bootstrap-server", 0, "HOST1:PORT1,...", "REQUIRED. The server(s) to connect to.", CLI_WORD},
    {"broker-list", 0, "servers", "Older name of --bootstrap-server.", CLI_WORD},
    {"topic", 0, "topic", "The topic, or a regular expression; without it all are asked for.", CLI_TOPIC},
    {"partitions", 0, "partition ids", "Comma separated list of partition ids.", CLI_WORD},
    {"topic-partitions", 0, "topic1:1,topic2:0-3,...",
     "Comma separated list of topics with partitions or ranges of them.", CLI_WORD},
    {"time", 0, "timestamp",
     "<timestamp> / -1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or "
     "latest-tiered",
     CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"exclude-internal-topics", 0, NULL, "Leave out internal topics.", CLI_WORD},
    {0}};

static int stop(const char *what)
{
    fprintf(stderr, "Error occurred: %s\n", what);
    return 1;
}

static int malformed(struct cli *c, const char *time)
{
    fprintf(stderr,
            "Error occurred: Malformed time argument %s. Please use -1 or latest / -2 or earliest / -3 or "
            "max-timestamp / -4 or "
            "earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload, or a specified long "
            "format timestamp\n",
            compat_safe(c, time));
    return 1;
}

static bool read_time(const char *text, int64_t *out)
{
    static const char *const words[] = {"latest",         "earliest",      "max-timestamp",
                                        "earliest-local", "latest-tiered", "earliest-pending-upload"};
    for (size_t i = 0; i < SL_ARRAY_LEN(words); i++) {
        if (strcmp(words[i], text) == 0) {
            *out = -1 - (int64_t)i;
            return true;
        }
    }
    return java_integer(text, INT64_MAX, out);
}

// The numbers of an option, "1,2,5". An empty list stands for all.
struct numbers {
    int32_t *v;
    uint32_t n;
};

static bool read_numbers(struct cli *c, const char *option, struct numbers *out)
{
    const char *text = cli_flag(c, option) ? cli_option(c, option) : "";
    uint32_t n;
    char **words = java_split(&c->arena, text, ',', &n);
    *out = (struct numbers){compat_array(c, n, sizeof(*out->v)), 0};
    for (int64_t number; *text && *words; words++) {
        if (!java_integer(*words, INT32_MAX, &number))
            return !compat_fail(c, stderr, "--%s %s: must be numbers with commas between them", option, text);
        out->v[out->n++] = (int32_t)number;
    }
    return true;
}

static bool in_list(struct numbers list, int32_t number)
{
    for (uint32_t i = 0; i < list.n; i++)
        if (list.v[i] == number)
            return true;
    return !list.n;
}

// A rule of --topic-partitions: TOPIC, TOPIC:N, TOPIC:N-M (M exclusive), TOPIC:N-, TOPIC:-M, or the same without TOPIC.
struct selection {
    struct pattern topics;
    int64_t low, high;
};

static bool read_bound(const char *text, int64_t *out)
{
    return !text || !*text || (*text != '+' && *text != '-' && java_integer(text, INT32_MAX, out));
}

static bool read_rule(struct cli *c, const char *rule, struct selection *out)
{
    char *high = arena_strndup(&c->arena, rule, strlen(rule)), *topic = strsep(&high, ":"),
         *low = strsep(&high, "-");
    if (!read_bound(low, &out->low) || !read_bound(high, &out->high))
        return !compat_fail(c, stderr, "Error occurred: Invalid rule specification: %s", rule);
    if (low && *low && !high)
        out->high = out->low + 1;
    return compat_filter(c, &out->topics, *topic ? topic : NULL);
}

// Sets `over` of the partitions that a rule selects; NULL stands for --topic. False: reported.
static bool select_parts(struct cli *c, const char *rule, struct client_part *p, uint32_t n)
{
    struct selection s = {.high = INT32_MAX};
    if (!(rule ? read_rule(c, rule, &s) : compat_filter(c, &s.topics, cli_option(c, "topic"))))
        return false;
    for (uint32_t i = 0; i < n; i++)
        p[i].over |=
            p[i].partition >= s.low && p[i].partition < s.high && pattern_matches(&s.topics, p[i].topic);
    pattern_free(&s.topics);
    return true;
}

// The partitions that the options select. NULL: reported.
static struct client_part *chosen_parts(struct cli *c, uint32_t *kept)
{
    const char *text = cli_option(c, "topic-partitions");
    struct kp_metadata_response m;
    struct numbers partitions;
    uint32_t n, rules_n = 1;
    int32_t topics_n = 0;
    char **rules = text ? java_split(&c->arena, text, ',', &rules_n) : NULL;
    if (!read_numbers(c, "partitions", &partitions) || !topic_metadata(c, NULL, 0, &m))
        return NULL;
    for (int32_t i = 0; i < m.topics_n; i++)
        if (!m.topics[i].is_internal || !cli_flag(c, "exclude-internal-topics"))
            m.topics[topics_n++] = m.topics[i];
    m.topics_n = topics_n;
    struct client_part *p = topic_parts(c, &m, &n);
    for (uint32_t i = 0; i < rules_n; i++)
        if (!select_parts(c, rules ? rules[i] : NULL, p, n))
            return NULL;
    *kept = 0;
    for (uint32_t i = 0; i < n; i++)
        if (p[i].over && in_list(partitions, p[i].partition))
            p[(*kept)++] = p[i];
    return p;
}

// As Java sorts "topic-partition": t-10 before t-2.
static int by_text(const void *x, const void *y)
{
    const struct client_part *a = x, *b = y;
    char s[300], t[300];
    snprintf(s, sizeof(s), "%s-%d", a->topic, a->partition);
    snprintf(t, sizeof(t), "%s-%d", b->topic, b->partition);
    return strcmp(s, t);
}

static int get_offsets(struct cli *c)
{
    int64_t time = CLIENT_LATEST;
    uint32_t kept;
    const char *when = cli_option(c, "time");
    if (when && !read_time(when, &time))
        return malformed(c, when);
    struct client_part *p = chosen_parts(c, &kept);
    if (!p)
        return 1;
    for (uint32_t i = 0; i < kept; i++)
        p[i].time = time;
    if (!kept)
        return stop("Could not match any topic-partitions with the specified filters");
    int rc = client_list_offsets(c->client, p, kept, false);
    if (rc) {
        cli_lost(c, rc);
        return 1;
    }
    sl_sort(p, kept, sizeof(*p), by_text);
    for (uint32_t i = 0; i < kept; i++) {
        if (p[i].error)
            fprintf(stderr, "Skip getting offsets for topic-partition %s-%d due to error: %s\n",
                    compat_safe(c, p[i].topic), p[i].partition, compat_text(c, p[i].error, KP_STR_NULL));
        else if (p[i].offset >= 0)
            printf("%s:%d:%lld\n", compat_safe(c, p[i].topic), p[i].partition, (long long)p[i].offset);
    }
    return 0;
}

static const struct script_action OFFSETS_ACTIONS[] = {{"", .run = get_offsets}, {0}};
static const struct script_rule OFFSETS_RULES[] = {
    {RULE_ALIAS, "broker-list", .others = "bootstrap-server"},
    {RULE_EXCLUDES, "topic-partitions", .others = "topic partitions"},
    {0}};

const struct script kafka_get_offsets = {"kafka-get-offsets",
                                         "An interactive shell for getting topic-partition offsets.",
                                         OFFSETS_OPTIONS, OFFSETS_ACTIONS, .rules = OFFSETS_RULES};

// ---- kafka-log-dirs -----------------------------------------------------------------------------------------------------
static const struct cli_option DIRS_OPTIONS[] = {
    {"bootstrap-server", 0, "server", "REQUIRED: the server(s) to use for bootstrapping", CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"describe", 0, NULL, "Describe the specified log directories on the specified brokers.", CLI_WORD},
    {"topic-list", 0, "Topic list", "topic1,topic2,...; without it all topics", CLI_WORD},
    {"broker-list", 0, "Broker list", "0,1,...; without it all brokers", CLI_WORD},
    {0}};

static bool names_topic(const char *list, struct kp_str topic)
{
    for (const char *p = list ? list : ""; *p;) {
        size_t n = strcspn(p, ",");
        if (kp_str_eq((struct kp_str){p, (int32_t)n}, topic))
            return true;
        p += n + (p[n] == ',');
    }
    return !list || !list[strspn(list, ",")];
}

static void print_dir(struct cli *c, struct sbuf *b, const log_dir *d)
{
    json_open(b, NULL, '{');
    json_open(b, "partitions", '[');
    for (int32_t t = 0; t < d->topics_n; t++) {
        if (!names_topic(cli_option(c, "topic-list"), d->topics[t].name))
            continue;
        for (int32_t i = 0; i < d->topics[t].partitions_n; i++) {
            const log_dir_partition *p = &d->topics[t].partitions[i];
            json_open(b, NULL, '{');
            sbuf_printf(b, "\"partition\":\"%s-%d\"", compat_str(c, d->topics[t].name), p->partition_index);
            json_put_int(b, "size", p->partition_size);
            json_put_int(b, "offsetLag", p->offset_lag);
            json_put_bool(b, "isFuture", p->is_future_key);
            sbuf_putc(b, '}');
        }
    }
    sbuf_putc(b, ']');
    json_put_text(b, "error", d->error_code ? compat_class(c, d->error_code) : NULL);
    json_put_bytes(b, "logDir", d->log_dir.p, SL_MAX(d->log_dir.n, 0));
    sbuf_putc(b, '}');
}

static bool print_broker(struct cli *c, struct sbuf *b, int32_t id)
{
    log_dirs resp;
    struct client_to to = {.route = CLIENT_NODE, .node = id};
    if (!topic_responded(c, client_describe_log_dirs(c->client, to, true, &resp, &c->arena)))
        return false;
    json_open(b, NULL, '{');
    json_put_int(b, "broker", id);
    json_open(b, "logDirs", '[');
    for (int32_t i = 0; i < resp.results_n; i++)
        print_dir(c, b, &resp.results[i]);
    sbuf_puts(b, "]}");
    return true;
}

// "1,2" of the brokers that are asked for, or of those that there are not.
static void broker_ids(struct cli *c, struct numbers list, struct sbuf *out, bool missing)
{
    for (uint32_t k = 0; missing && k < list.n; k++) {
        int32_t id = list.v[k];
        bool there = false;
        for (uint32_t i = 0; i < client_nodes_n(c->client); i++)
            there |= client_node(c->client, i)->id == id;
        if (!there)
            sbuf_printf(out, "%s%d", out->len ? "," : "", id);
    }
    for (uint32_t i = 0; !missing && i < client_nodes_n(c->client); i++)
        if (in_list(list, client_node(c->client, i)->id))
            sbuf_printf(out, "%s%d", out->len ? "," : "", client_node(c->client, i)->id);
}

static int describe_dirs(struct cli *c)
{
    struct sbuf missing, ids, b;
    struct numbers list;
    if (!read_numbers(c, "broker-list", &list))
        return 1;
    int rc = client_learn_nodes(c->client);
    if (rc) {
        cli_lost(c, rc);
        return 1;
    }
    sbuf_init(&missing);
    sbuf_init(&ids);
    sbuf_init(&b);
    broker_ids(c, list, &missing, true);
    broker_ids(c, list, &ids, false);
    if (missing.len) {
        sbuf_reset(&ids);
        for (uint32_t i = 0; i < client_nodes_n(c->client); i++)
            sbuf_printf(&ids, "%s%d", i ? "," : "", client_node(c->client, i)->id);
        fprintf(
            stderr,
            "ERROR: The given brokers do not exist from --broker-list: %s. Current existent brokers: %s\n",
            missing.data, sbuf_cstr(&ids));
        rc = 1;
    } else {
        puts("Querying brokers for log directories information");
        sbuf_puts(&b, "{\"brokers\":[");
        for (uint32_t i = 0; !rc && i < client_nodes_n(c->client); i++) {
            int32_t id = client_node(c->client, i)->id;
            rc = in_list(list, id) && !print_broker(c, &b, id);
        }
        if (!rc)
            printf("Received log directory information from brokers %s\n%s],\"version\":1}\n",
                   sbuf_cstr(&ids), sbuf_cstr(&b));
    }
    sbuf_free(&missing);
    sbuf_free(&ids);
    sbuf_free(&b);
    return rc;
}

static const struct script_action DIRS_ACTIONS[] = {{"", describe_dirs, .needs = "describe"}, {0}};

const struct script kafka_log_dirs = {
    "kafka-log-dirs", "This tool helps to query log directory usage on the specified brokers.", DIRS_OPTIONS,
    .actions = DIRS_ACTIONS};

// ---- kafka-storage --------------------------------------------------------------------------------------------------------
static int random_uuid(struct cli *c)
{
    struct sl_uuid id;
    char text[SL_UUID_TEXT_LEN + 1];
    (void)c;
    do {
        if (getrandom(id.b, sizeof(id.b), 0) != sizeof(id.b))
            return 1;
        id.b[6] = (uint8_t)((id.b[6] & 0x0f) | 0x40); // version 4, RFC 4122
        id.b[8] = (uint8_t)((id.b[8] & 0x3f) | 0x80);
        sl_uuid_to_text(&id, text);
    } while (text[0] == '-'); // would be taken for an option
    puts(text);
    return 0;
}

// main() passes `format` on to `sluice format`, which has its own options.
static const struct script_action STORAGE_ACTIONS[] = {{"random-uuid", random_uuid, .offline = true}, {0}};

const struct script kafka_storage = {"kafka-storage", "random-uuid, and format, which is `sluice format`.",
                                     .actions = STORAGE_ACTIONS, .syntax = SCRIPT_SUBCOMMANDS};
