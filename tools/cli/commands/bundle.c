// `sluice bundle` writes a support bundle. Each file is the output of a command, which runs in this process with its standard output
// and standard error captured. What a command complains of is listed in missing.txt.
//
// No command here fetches records or reads a local file, and brokers never return a password. URLs, which may have one, are redacted.
#include <errno.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/json.h"
#include "engine/base/must.h"
#include "engine/base/redact.h"
#include "engine/base/text.h"
#include "engine/client/activity.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/tarball.h"

enum { TIMEOUT_MS = 5000, WORDS_MAX = 6 };

struct bundle {
    struct cli *c;
    struct tarball archive;
    struct activity cluster;
    struct sbuf output, errors; // of the latest command
    struct sbuf missing;
    uint32_t files, gaps;
};

// ---- contents that no command prints ------------------------------------------------------------------------------------
static int print_about(struct cli *c)
{
    out_begin(&c->out, "sluice #time bootstrap note");
    out_text(&c->out, SLUICE_VERSION);
    out_time(&c->out, reactor_wall_ms(reactor_current()));
    out_text(&c->out, c->brokers);
    out_text(&c->out, "Topics, groups and transactions that the user may not describe are left out.");
    out_end(&c->out);
    return CLI_OK;
}

static void print_overrides(struct cli *c, const config_list *r)
{
    if (r->error_code)
        cli_refused(c, "topic", cli_text(c, r->resource_name), r->error_code, r->error_message);
    for (int32_t i = 0; i < r->configs_n; i++) {
        if (r->configs[i].config_source != SOURCE_TOPIC)
            continue;
        out_bytes(&c->out, r->resource_name.p, r->resource_name.n);
        out_bytes(&c->out, r->configs[i].name.p, r->configs[i].name.n);
        out_bytes(&c->out, r->configs[i].value.p, r->configs[i].value.n);
    }
}

static int print_topic_configs(struct cli *c)
{
    struct kp_metadata_response m;
    if (!topic_metadata(c, NULL, 0, &m))
        return CLI_FAILED;
    out_begin(&c->out, "topic key value");
    config_list *topics = must_array(&c->arena, (size_t)m.topics_n, sizeof(*topics));
    for (int32_t i = 0; i < m.topics_n; i++)
        topics[i].resource_name = m.topics[i].name;
    int rc = client_describe_topics(c->client, (struct client_to){0}, NULL, topics, (uint32_t)m.topics_n,
                                    &c->arena);
    for (int32_t i = 0; i < m.topics_n; i++)
        if (topics[i].resource_type != RESOURCE_MISSING)
            print_overrides(c, &topics[i]);
    if (rc)
        cli_lost(c, rc);
    out_end(&c->out);
    return cli_status(c);
}

// The arguments are "log" or "metrics", and a broker's id.
static int print_broker_text(struct cli *c)
{
    bool log = !strcmp(c->args->rest[0], "log");
    const struct kp_describe_activity_request req = {
        .traffic_by = TRAFFIC_NONE, .log = log, .metrics_text = !log};
    struct broker_activity b = {.id = (int32_t)strtol(c->args->rest[1], NULL, 10)};
    activity_of_broker(c->client, &req, &c->arena, &b);
    if (b.error)
        return cli_error(c, "%s", b.error);
    struct kp_bytes text = log ? b.response.log : b.response.metrics_text;
    struct sbuf shown = {0};
    for (const uint8_t *p = text.p, *end;
         text.n > 0 && (end = memchr(p, '\n', (size_t)(text.p + text.n - p))); p = end + 1) {
        text_show(&shown, p, (size_t)(end - p), NULL);
        sbuf_putc(&shown, '\n');
    }
    fputs(sbuf_cstr(&shown), stdout);
    sbuf_free(&shown);
    return CLI_OK;
}

// ---- the files ----------------------------------------------------------------------------------------------------------
struct item {
    const char *file;
    int (*run)(struct cli *c);    // NULL: `words` begin with a command's name
    const char *words[WORDS_MAX]; // for a broker's file, its id is appended
    bool judges; // beside output, its standard error has findings on the cluster, which doctor.jsonl has too
};

static const struct item NODES = {"nodes.jsonl", NULL, {"cluster"}, true};
// Traffic comes first, before the bundle's own requests are part of it.
static const struct item OF_CLUSTER[] = {
    {"about.json", print_about, {NULL}},
    {"traffic-clients.jsonl", NULL, {"top", "--by=client"}},
    {"traffic-topics.jsonl", NULL, {"top", "--by=client,topic"}},
    {"slow-requests.jsonl", NULL, {"slow"}},
    {"status.jsonl", NULL, {"status"}, true},
    {"doctor.jsonl", NULL, {"doctor"}},
    {"metadata.json", NULL, {"api", "Metadata", "{\"topics\":null}"}},
    {"quorum.json",
     NULL,
     {"api", "DescribeQuorum", "{\"topics\":[{\"topicName\":\"__cluster_metadata\",\"partitions\":[{}]}]}"}},
    {"reassignments.json", NULL, {"api", "ListPartitionReassignments", "{\"topics\":null}"}},
    {"partitions.jsonl", NULL, {"topic", "describe"}},
    {"topic-configs.jsonl", print_topic_configs, {NULL}},
    {"groups.jsonl", NULL, {"group", "list"}},
    {"group-lag.jsonl", NULL, {"group", "lag"}},
    {"transactions.jsonl", NULL, {"transaction", "list"}},
    {"quotas.jsonl", NULL, {"quota", "list"}},
    {"acls.jsonl", NULL, {"acl", "list"}},
};
static const struct item OF_BROKER[] = {
    {"log.txt", print_broker_text, {"log"}},
    {"metrics.txt", print_broker_text, {"metrics"}},
    {"config.jsonl", NULL, {"config", "get", "broker"}},
    {"log-dirs.json", NULL, {"api", "DescribeLogDirs", "{\"topics\":null}", "--node"}},
    {"connections.json", NULL, {"api", "DescribeActivity", "{\"connections\":true}", "--node"}},
};

// ---- running a command --------------------------------------------------------------------------------------------------
// Sends a stream to a file in memory. Returns a descriptor of where it went before, or -errno.
static int capture_begin(FILE *stream)
{
    fflush(stream);
    int memory = memfd_create("bundle", MFD_CLOEXEC);
    if (memory < 0)
        return -errno;
    int before = dup(fileno(stream));
    if (before < 0)
        before = -errno;
    else
        dup2(memory, fileno(stream));
    close(memory);
    return before;
}

static void capture_end(FILE *stream, int before, struct sbuf *text)
{
    char piece[8192];
    sbuf_reset(text);
    if (before < 0)
        return;
    fflush(stream);
    for (ssize_t n; !text->failed && (n = pread(fileno(stream), piece, sizeof(piece), (off_t)text->len)) > 0;)
        sbuf_append(text, piece, (size_t)n);
    dup2(before, fileno(stream));
    close(before);
}

// Its exit status is not used: that of `status` or `doctor` is a verdict on the cluster.
static void run_item(const struct cli *parent, const struct item *item, const char *broker)
{
    const char *words[WORDS_MAX + 1];
    int n = 0, name_words = 0;
    for (; n < WORDS_MAX && item->words[n]; n++)
        words[n] = item->words[n];
    if (broker)
        words[n++] = broker;
    struct cli c = {.args = must_calloc(1, sizeof(struct args)),
                    .out = {.form = OUT_JSON, .to = stdout},
                    .client = parent->client,
                    .brokers = parent->brokers,
                    .security = parent->security,
                    .timeout_ms = parent->timeout_ms};
    int (*run)(struct cli *) = item->run;
    if (!run) {
        bool two = false;
        c.command = cli_find(item->words[0], item->words[1] ?: "", &two);
        SL_ASSERT(c.command);
        c.args->own = c.command->options;
        run = c.command->run;
        name_words = 1 + two;
    }
    c.args->common = cli_common;
    SL_ASSERT(args_read(c.args, n - name_words, (char **)words + name_words));
    arena_init(&c.arena, 0);
    (void)run(&c);
    arena_free(&c.arena);
    link_security_free(c.registry);
    free(c.args);
}

// Brokers return it, but it is half of a credential.
static void hide_access_key(struct sbuf *text)
{
    static const char before[] = ".access.key\",\"value\":\"";
    for (char *p = text->data; p && (p = strstr(p, before));)
        for (p += strlen(before); *p && strncmp(p, "\",\"", 3) != 0; p++)
            *p = '*';
}

static void add_file(struct bundle *b, const char *file, const struct sbuf *text)
{
    char name[96];
    struct sbuf clean = {0};
    snprintf(name, sizeof(name), "sluice-bundle/%s", file);
    redact_urls(&clean, sbuf_cstr(text), text->len, strstr(file, ".json"));
    hide_access_key(&clean);
    if (text->failed || clean.failed)
        b->archive.error = -ENOMEM;
    tarball_add(&b->archive, name, sbuf_cstr(&clean), clean.len);
    sbuf_free(&clean);
    b->files++;
}

// `reasons`: lines of standard error, of which the terminal gets the first.
static void note_gap(struct bundle *b, const char *file, const char *reasons)
{
    static const char prefix[] = "sluice: ";
    for (const char *line = reasons; *line;) {
        const char *why = line + (strncmp(line, prefix, strlen(prefix)) ? 0 : strlen(prefix));
        int n = (int)strcspn(why, "\n");
        if (line == reasons)
            cli_warn("missing or incomplete: %s: %.*s", file, n, why);
        sbuf_printf(&b->missing, "%s: %.*s\n", file, n, why);
        line = why + n + (why[n] != 0);
    }
    b->gaps++;
}

// `broker`: its id, or NULL for a file of the cluster.
static void collect(struct bundle *b, const struct item *item, const char *broker)
{
    char file[64];
    if (b->archive.error)
        return;
    if (broker)
        snprintf(file, sizeof(file), "node-%s/%s", broker, item->file);
    else
        snprintf(file, sizeof(file), "%s", item->file);
    int out = capture_begin(stdout), err = capture_begin(stderr);
    if (out < 0 || err < 0)
        b->archive.error = SL_MIN(out, err);
    else
        run_item(b->c, item, broker);
    capture_end(stderr, err, &b->errors);
    capture_end(stdout, out, &b->output);
    if (b->errors.len && !(item->judges && b->output.len))
        note_gap(b, file, b->errors.data);
    if (b->output.len || !b->errors.len)
        add_file(b, file, &b->output);
}

// From the output of `sluice cluster`, which also has the nodes that Metadata does not list.
static void note_unlisted_nodes(struct bundle *b)
{
    for (const char *line = sbuf_cstr(&b->output), *end; (end = strchr(line, '\n')); line = end + 1) {
        char err[128], directory[32];
        const struct json *row = json_parse(line, (size_t)(end - line), &b->c->arena, err, sizeof(err));
        const struct json *node = row ? json_member(row, "node") : NULL;
        int64_t id;
        bool listed = false;
        if (!node || !json_int(node, 0, INT32_MAX, &id))
            continue;
        for (uint32_t i = 0; i < b->cluster.n; i++)
            listed |= b->cluster.brokers[i].id == id;
        snprintf(directory, sizeof(directory), "node-%d/", (int)id);
        if (!listed)
            note_gap(b, directory,
                     "the node is down, fenced or only a controller: take its log from its host");
    }
}

static void collect_all(struct bundle *b)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(OF_CLUSTER); i++)
        collect(b, &OF_CLUSTER[i], NULL);
    collect(b, &NODES, NULL);
    note_unlisted_nodes(b);
    for (uint32_t k = 0; k < b->cluster.n; k++) {
        char id[16];
        snprintf(id, sizeof(id), "%d", b->cluster.brokers[k].id);
        for (size_t i = 0; i < SL_ARRAY_LEN(OF_BROKER); i++)
            collect(b, &OF_BROKER[i], id);
    }
    add_file(b, "missing.txt", &b->missing);
    sbuf_free(&b->missing);
    sbuf_free(&b->output);
    sbuf_free(&b->errors);
}

int bundle_write(struct cli *c)
{
    const struct kp_describe_activity_request nothing = {.traffic_by = TRAFFIC_NONE};
    struct bundle b = {.c = c};
    char dated[64];
    time_t now = time(NULL);
    strftime(dated, sizeof(dated), "sluice-bundle-%Y%m%dT%H%M%SZ.tar.gz", gmtime_r(&now, &(struct tm){0}));
    const char *path = c->args->rest_n ? c->args->rest[0] : dated;
    c->timeout_ms = c->timeout_ms ?: TIMEOUT_MS;
    if (!cli_connect(c))
        return CLI_FAILED;
    int rc = activity_of_cluster(c->client, &nothing, &c->arena, &b.cluster);
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    rc = tarball_create(&b.archive, path);
    if (rc)
        return cli_error(c, "cannot create %s: %s: name another file", path, strerror(-rc));
    collect_all(&b);
    rc = tarball_close(&b.archive);
    if (rc) {
        unlink(path);
        return cli_error(c, "cannot write %s: %s", path, strerror(-rc));
    }
    out_begin(&c->out, c->quiet ? "bundle" : "bundle #files #missing");
    out_text(&c->out, path);
    if (!c->quiet) {
        out_int(&c->out, b.files);
        out_int(&c->out, b.gaps);
    }
    out_end(&c->out);
    return CLI_OK;
}
