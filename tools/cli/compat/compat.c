#include "tools/cli/compat/compat.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "engine/client/program.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/keys.h"
#include "tools/cli/profile.h"
#include "engine/base/text.h"

#define UPSTREAM "4.3.1" // whose output it is

static const struct cli_option COMMON[] = {{"help", 0, NULL, "Print usage information.", CLI_WORD},
                                           {"version", 0, NULL, "Display Kafka version.", CLI_WORD},
                                           {0}};

static const struct name NAMES[] = {
    {"kafka-topics", "This tool helps to create, delete, describe, or change a topic.", kafka_topics_options,
     kafka_topics_run, false},
    {"kafka-configs",
     "This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, "
     "client-metrics or group",
     kafka_configs_options, kafka_configs_run, false},
    {"kafka-consumer-groups",
     "This tool helps to list all consumer groups, describe a consumer group, delete consumer group info, or "
     "reset consumer group "
     "offsets.",
     kafka_groups_options, kafka_groups_run, false},
    {"kafka-acls", "Adds, removes and lists ACLs.", kafka_acls_options, kafka_acls_run, false},
    {"kafka-get-offsets", "An interactive shell for getting topic-partition offsets.",
     kafka_info_offsets_options, kafka_info_offsets, false},
    {"kafka-log-dirs", "This tool helps to query log directory usage on the specified brokers.",
     kafka_info_dirs_options, kafka_info_dirs, false},
    {"kafka-broker-api-versions", "This tool helps to retrieve broker version information.",
     kafka_info_versions_options, kafka_info_versions, false},
    {"kafka-console-producer", "This tool helps to read data from standard input and publish it to Kafka.",
     kafka_console_producer_options, kafka_console_producer, false},
    {"kafka-console-consumer",
     "This tool helps to read data from Kafka topics and outputs it to standard output.",
     kafka_console_consumer_options, kafka_console_consumer, false},
    {"kafka-cluster", "The Kafka cluster tool: cluster-id, list-endpoints or unregister.",
     kafka_cluster_options, kafka_cluster_run, false},
    {"kafka-features",
     "This tool manages feature flags: describe, upgrade, downgrade, disable, version-mapping or "
     "feature-dependencies.",
     kafka_features_options, kafka_features_run, true},
    {"kafka-metadata-quorum",
     "This tool manages the KRaft quorum: describe, add-controller or remove-controller.",
     kafka_quorum_options, kafka_quorum_run, false},
    {"kafka-reassign-partitions", "This tool helps to move topic partitions between replicas.",
     kafka_reassign_options, kafka_reassign_run, false},
    {"kafka-leader-election", "This tool attempts to elect a new leader for a set of topic partitions.",
     kafka_partitions_election_options, kafka_partitions_election, false},
    {"kafka-delete-records", "This tool helps to delete records of partitions down to the specified offset.",
     kafka_partitions_delete_options, kafka_partitions_delete, false},
    {"kafka-transactions",
     "This tool analyzes and ends transactions: list, describe, describe-producers, find-hanging, abort or "
     "forceTerminateTransaction.",
     kafka_transactions_options, kafka_transactions_run, false},
    {"kafka-share-groups", "This tool helps to list, describe, reset and delete share groups.",
     kafka_share_groups_options, kafka_share_groups_run, true},
    {"kafka-producer-perf-test", "This tool measures the throughput and latency of a producer.",
     kafka_producer_perf_options, kafka_producer_perf_run, true},
    {"kafka-consumer-perf-test", "This tool measures the throughput of a consumer.",
     kafka_consumer_perf_options, kafka_consumer_perf_run, true},
    {"kafka-storage", "random-uuid, and format, which is `sluice format`.", NULL, kafka_info_storage, true},
};

// Options that stand for another one.
static const struct {
    const char *tool, *name; // tool NULL: each that has the option
    struct cli_option means;
    bool deprecated;
} ALIASES[] = {
    {"kafka-console-producer", "broker-list", {.name = "bootstrap-server"}, false},
    {"kafka-get-offsets", "broker-list", {.name = "bootstrap-server"}, false},
    {NULL, "bootstrap-controller", {.name = "bootstrap-server"}, false},
    {"kafka-cluster", "config", {.name = "command-config"}, true},
    {"kafka-leader-election", "admin.config", {.name = "command-config"}, true},
};

// ---- words ------------------------------------------------------------------------------------------------------------
const char *compat_safe(struct cli *c, const char *text)
{
    struct sbuf b;
    sbuf_init(&b);
    text_show(&b, text, strlen(text), NULL);
    const char *copy = arena_strndup(&c->arena, sbuf_cstr(&b), b.len);
    sbuf_free(&b);
    return copy;
}

const char *compat_str(struct cli *c, struct kp_str s)
{
    return s.n < 0 ? "null" : compat_safe(c, cli_text(c, s));
}

static void print_options(const struct cli_option *o)
{
    for (; o && o->name; o++)
        fprintf(stderr, "--%s%s%s%s  %s\n", o->name, o->arg ? " <" : "", o->arg ? o->arg : "",
                o->arg ? ">" : "", o->doc);
}

int compat_usage(struct cli *c, const char *fmt, ...)
{
    char text[2048];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    fflush(stdout);
    fprintf(stderr, "%s\n", compat_safe(c, text));
    print_options(c->args->own);
    print_options(COMMON);
    return 1;
}

int compat_fail(struct cli *c, FILE *to, const char *fmt, ...)
{
    char text[2048];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    fflush(stdout);
    fprintf(to, "%s\n", compat_safe(c, text));
    return 1;
}

bool compat_is_command(const struct cli *c, const char *word)
{
    return c->args->rest_n == 1 && strcmp(c->args->rest[0], word) == 0;
}

void *compat_array(struct cli *c, size_t n, size_t size)
{
    void *p = arena_array(&c->arena, n + 1, size);
    SL_ASSERT(p);
    return memset(p, 0, (n + 1) * size);
}

bool compat_number(struct cli *c, const char *option, int64_t none, int64_t *out)
{
    const char *text = cli_option(c, option);
    char *end;
    *out = none;
    if (!text)
        return true;
    errno = 0;
    *out = strtoll(text, &end, 10);
    if (!errno && *text && !isspace((unsigned char)*text) && !*end)
        return true;
    fprintf(stderr, "Cannot parse argument '%s' of option %s\n", compat_safe(c, text), option);
    return false;
}

bool compat_range(struct cli *c, const char *option, int64_t lo, int64_t hi, int64_t none, int64_t *out)
{
    return compat_number(c, option, none, out) &&
           (!cli_flag(c, option) || (*out >= lo && *out <= hi) ||
            !compat_fail(c, stderr, "--%s %lld: must be from %lld to %lld", option, (long long)*out,
                         (long long)lo, (long long)hi));
}

static bool has_word(const char *words, const char *word)
{
    size_t n = strlen(word);
    for (const char *p = words; (p = strstr(p, word)); p++)
        if ((p == words || p[-1] == ' ') && (!p[n] || p[n] == ' '))
            return true;
    return false;
}

bool compat_takes(struct cli *c, const char *what, const char *required, const char *optional)
{
    for (const struct cli_option *o = c->args->own; o->name; o++) {
        bool needed = has_word(required, o->name);
        if (needed && !cli_flag(c, o->name))
            return !compat_usage(c, "%s: argument --%s is required", what, o->name);
        if (!needed && cli_flag(c, o->name) && !has_word(optional, o->name) &&
            !has_word("bootstrap-server bootstrap-controller command-config", o->name))
            return !compat_usage(c, "%s does not take --%s", what, o->name);
    }
    return true;
}

bool compat_lacks(struct cli *c, const char *option)
{
    const struct cli_option *o = c->args->own;
    while (strcmp(o->name, option) != 0)
        o++;
    return !cli_flag(c, option) || !compat_fail(c, stderr, "--%s: %s", option, o->doc);
}

const char *compat_double(char out[COMPAT_DOUBLE_MAX], double v)
{
    char text[32], *e;
    int digits = 0;
    do
        snprintf(text, sizeof(text), "%.*e", ++digits, v); // the shortest that is this number
    while (digits < 17 && strtod(text, NULL) != v);
    e = strchr(text, 'e');
    if (!e)
        return isnan(v) ? "NaN" : v < 0 ? "-Infinity" : "Infinity";
    int exponent = (int)strtol(e + 1, NULL, 10);
    *e = 0;
    if (v != 0 && (v < 1e-3 || v >= 1e7))
        snprintf(out, COMPAT_DOUBLE_MAX, "%sE%d", text, exponent);
    else
        snprintf(out, COMPAT_DOUBLE_MAX, "%.*f",
                 SL_MAX(digits - (text[strlen(text) - 1] == '0') - exponent, 1), v);
    return out;
}

int compat_by_name(const void *a, const void *b)
{
    const struct kp_str *x = a, *y = b;
    int order = x->n > 0 && y->n > 0 ? memcmp(x->p, y->p, (size_t)SL_MIN(x->n, y->n)) : 0;
    return order ? order : x->n - y->n;
}

// ---- errors -----------------------------------------------------------------------------------------------------------
static const struct {
    int16_t error;
    const char *class, *text; // class NULL: as the error's name says
} ERRORS[] = {
    {KERR_UNKNOWN_TOPIC_OR_PARTITION, NULL, "This server does not host this topic-partition."},
    {KERR_OFFSET_OUT_OF_RANGE, NULL,
     "The requested offset is not within the range of offsets maintained by the server."},
    {KERR_GROUP_ID_NOT_FOUND, NULL, "The group id does not exist."},
    {KERR_NON_EMPTY_GROUP, "GroupNotEmptyException", "The group is not empty."},
    {KERR_CLUSTER_AUTHORIZATION_FAILED, "ClusterAuthorizationException", "Cluster authorization failed."},
    {KERR_TOPIC_AUTHORIZATION_FAILED, "TopicAuthorizationException", "Topic authorization failed."},
    {KERR_GROUP_AUTHORIZATION_FAILED, "GroupAuthorizationException", "Group authorization failed."},
    {KERR_INVALID_GROUP_ID, NULL, "The group id is invalid."},
    {KERR_INVALID_CONFIG, "InvalidConfigurationException", "Configuration is invalid."},
    {KERR_INVALID_TOPIC_EXCEPTION, "InvalidTopicException",
     "The request attempted to perform an operation on an invalid topic."},
    {KERR_TOPIC_ALREADY_EXISTS, "TopicExistsException", "Topic with this name already exists."},
    {KERR_GROUP_SUBSCRIBED_TO_TOPIC, "GroupSubscribedToTopicException",
     "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it."},
};

const char *compat_class(struct cli *c, int16_t error)
{
    char text[128] = "org.apache.kafka.common.errors.";
    size_t n = strlen(text);
    for (size_t i = 0; i < SL_ARRAY_LEN(ERRORS); i++)
        if (ERRORS[i].error == error && ERRORS[i].class) {
            snprintf(text + n, sizeof(text) - n, "%s", ERRORS[i].class);
            return arena_strndup(&c->arena, text, strlen(text));
        }
    bool large = true;
    for (const char *p = kerr_name(error); *p && n + 16 < sizeof(text); p++) {
        if (*p != '_')
            text[n++] = large ? *p : (char)tolower((unsigned char)*p);
        large = *p == '_';
    }
    snprintf(text + n, sizeof(text) - n, "Exception");
    return arena_strndup(&c->arena, text, strlen(text));
}

const char *compat_text(struct cli *c, int16_t error, struct kp_str message)
{
    if (message.n > 0)
        return compat_str(c, message);
    for (size_t i = 0; i < SL_ARRAY_LEN(ERRORS); i++)
        if (ERRORS[i].error == error)
            return ERRORS[i].text;
    return kerr_text(error);
}

bool compat_ask(struct cli *c, struct client_to to, int16_t api, const void *req, void *resp)
{
    int rc = client_ask(c->client, to, api, req, resp, &c->arena);
    if (rc)
        cli_lost(c, rc);
    return rc == 0;
}

int compat_refused(struct cli *c, int16_t error, struct kp_str message)
{
    return compat_fail(c, stderr, "%s: %s", compat_class(c, error), compat_text(c, error, message));
}

// ---- connecting ---------------------------------------------------------------------------------------------------------
bool compat_describe_cluster(struct cli *c, bool fenced, struct kp_describe_cluster_response *out)
{
    const struct kp_describe_cluster_request req = {
        .endpoint_type = cli_flag(c, "bootstrap-controller") ? 2 : 1, .include_fenced_brokers = fenced};
    return compat_ask(c, (struct client_to){0}, KEY_DESCRIBE_CLUSTER, &req, out) &&
           (!out->error_code || !compat_refused(c, out->error_code, out->error_message));
}

struct client_to compat_controller(const struct cli *c)
{
    return (struct client_to){.route = cli_flag(c, "bootstrap-controller") ? CLIENT_ANY : CLIENT_CONTROLLER};
}

const char *compat_address(struct cli *c, struct kp_str host, int32_t port)
{
    char text[300];
    const char *name = compat_str(c, host);
    bool v6 = strchr(name, ':');
    snprintf(text, sizeof(text), "%s%s%s:%d", v6 ? "[" : "", name, v6 ? "]" : "", port);
    return arena_strndup(&c->arena, text, strlen(text));
}

// Controllers serve no Metadata and forward nothing, so the client starts again at the active one.
static bool go_to_active_controller(struct cli *c)
{
    struct kp_describe_cluster_response cluster;
    char err[512];
    if (!compat_describe_cluster(c, false, &cluster))
        return false;
    for (int32_t i = 0; i < cluster.brokers_n; i++) {
        if (cluster.brokers[i].broker_id != cluster.controller_id)
            continue;
        c->brokers = compat_address(c, cluster.brokers[i].host, cluster.brokers[i].port);
        const struct client_config cfg = {
            .brokers = c->brokers, .id = "sluice", .resolve = client_resolve, .security = c->security};
        client_destroy(c->client);
        c->client = client_create(reactor_current(), &cfg, err, sizeof(err));
        return c->client || !compat_fail(c, stderr, "%s", err);
    }
    return true;
}

bool compat_connect(struct cli *c)
{
    if (!cli_option(c, "bootstrap-server"))
        return !compat_usage(c, cli_flag(c, "zookeeper")
                                    ? "zookeeper is not a recognized option"
                                    : "Missing required argument \"[bootstrap-server]\"");
    return profile_brokers(c) && cli_connect(c) &&
           (!cli_flag(c, "bootstrap-controller") || go_to_active_controller(c));
}

// ---- filters ------------------------------------------------------------------------------------------------------------
// Java's pattern as POSIX has it: \d is the one that people use and POSIX lacks.
bool compat_filter_make(struct cli *c, struct compat_filter *f, const char *text)
{
    struct sbuf b;
    f->all = !text;
    if (f->all)
        return true;
    sbuf_init(&b);
    sbuf_puts(&b, "^(");
    for (const char *p = text; *p; p++) {
        if (p[0] == '\\' && p[1] == 'd') {
            sbuf_puts(&b, "[0-9]");
            p++;
        } else if (*p == ',') {
            sbuf_putc(&b, '|');
        } else if (!strchr(" \"'", *p)) {
            sbuf_putc(&b, *p);
        }
    }
    sbuf_puts(&b, ")$");
    int rc = regcomp(&f->re, sbuf_cstr(&b), REG_EXTENDED | REG_NOSUB);
    sbuf_free(&b);
    if (rc)
        fprintf(stderr, "%s is an invalid regex.\n", compat_safe(c, text));
    return rc == 0;
}

bool compat_filter_fits(const struct compat_filter *f, const char *topic)
{
    return f->all || regexec(&f->re, topic, 0, NULL, 0) == 0;
}

void compat_filter_free(struct compat_filter *f)
{
    if (!f->all)
        regfree(&f->re);
}

void compat_list(FILE *to)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(NAMES); i++)
        fprintf(to, "`%s`%s", NAMES[i].name,
                i + 1 == SL_ARRAY_LEN(NAMES) ? " (random-uuid, format), `kafka-dump-log`.\n"
                : i % 4 == 3                 ? ",\n"
                                             : ", ");
}

// ---- the program ----------------------------------------------------------------------------------------------------------
struct named {
    struct cli c;
    const struct name *name;
};

static int run(void *arg)
{
    struct named *n = arg;
    int status = n->name->offline || compat_connect(&n->c) ? n->name->run(&n->c) : 1;
    if (n->c.client)
        client_destroy(n->c.client);
    return status;
}

// False: an option was given under both names, which is reported.
static bool resolve_aliases(struct cli *c, const char *tool)
{
    struct args *a = c->args;
    for (size_t i = 0; i < SL_ARRAY_LEN(ALIASES); i++) {
        const char *name = ALIASES[i].name, *means = ALIASES[i].means.name, *value = cli_option(c, name);
        if (!value || (ALIASES[i].tool && strcmp(ALIASES[i].tool, tool) != 0) || a->given_n == ARGS_MAX)
            continue;
        if (cli_flag(c, means))
            return !compat_usage(c, "--%s and --%s cannot be specified together.", name, means);
        if (ALIASES[i].deprecated)
            printf("Option --%s has been deprecated and will be removed in a future version. Use --%s "
                   "instead.\n",
                   name, means);
        a->given[a->given_n].option = &ALIASES[i].means;
        a->given[a->given_n++].value = value;
    }
    return true;
}

static int run_named(struct named *n, int argc, char **argv)
{
    struct cli *c = &n->c;
    char err[512];
    c->argc = argc;
    c->argv = argv;
    if (!args_read(c->args, argc, argv)) {
        if (c->args->unknown)
            fprintf(stderr, "%s is not a recognized option\n", compat_safe(c, c->args->unknown));
        else
            fprintf(stderr, "%s\n", compat_safe(c, c->args->err));
        return 1;
    }
    if (cli_flag(c, "version")) {
        puts(UPSTREAM);
        return 0;
    }
    if (cli_flag(c, "help") || argc == 0)
        return compat_usage(c, "%s", n->name->doc);
    int status = resolve_aliases(c, n->name->name) ? client_program(run, n, err, sizeof(err)) : 1;
    link_security_free(c->security);
    if (status < 0)
        fprintf(stderr, "%s\n", err);
    return status < 0 ? 1 : status;
}

int compat_main(int argc, char **argv, const struct name *extra)
{
    const char *slash = strrchr(argv[0], '/'), *called = slash ? slash + 1 : argv[0];
    size_t n = strlen(called);
    if (n > 3 && strcmp(called + n - 3, ".sh") == 0)
        n -= 3;
    for (size_t i = 0; i <= SL_ARRAY_LEN(NAMES); i++) {
        const struct name *tool = i < SL_ARRAY_LEN(NAMES) ? &NAMES[i] : extra;
        if (strlen(tool->name) != n || strncmp(tool->name, called, n) != 0)
            continue;
        struct args *a = calloc(1, sizeof(*a));
        struct named x = {.c = {.args = a}, .name = tool};
        SL_ASSERT(a);
        a->own = tool->options;
        a->common = COMMON;
        a->exact = true;
        x.c.out = (struct out){.form = OUT_TABS, .to = stdout};
        arena_init(&x.c.arena, 0);
        int status = run_named(&x, argc - 1, argv + 1);
        arena_free(&x.c.arena);
        free(a);
        return status;
    }
    return -1;
}
