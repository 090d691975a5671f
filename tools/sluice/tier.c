// `sluice tier` works on the remote store of tiered storage, without a running broker. Arguments, the
// connection to the store, and `restore`.
#include "tools/sluice/tier.h"

#include <argp.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/path_sizes.h"
#include "engine/config/config_env.h"
#include "engine/config/config_tier.h"
#include "engine/client/program.h"
#include "engine/io/fiber.h"
#include "engine/meta/tier/restore.h"
#include "tools/sluice/command.h"

void tier_out_id(struct out *o, const struct sl_uuid *id)
{
    char text[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(id, text);
    out_text(o, text);
}

// ---- progress -----------------------------------------------------------------------------------------------------------
static bool progress_shown;

void tier_progress(const struct tier_tool *t, uint64_t done, uint64_t total, const char *unit)
{
    static double began, last;
    struct timespec ts;
    clock_gettime(CLOCK_MONOTONIC, &ts);
    double now = (double)ts.tv_sec + (double)ts.tv_nsec / 1e9, scale = unit ? 1 : 1 << 20;
    if (began <= 0)
        began = last = now;
    if (now - last < 0.5 || t->quiet || !done || !isatty(STDERR_FILENO))
        return;
    last = now;
    fprintf(stderr, "\r\033[K%.0f of %.0f %s, about %.0f s left", (double)done / scale, (double)total / scale,
            unit ? unit : "MiB", (now - began) * (double)(total - SL_MIN(done, total)) / (double)done);
    progress_shown = true;
}

void tier_progress_end(void)
{
    if (progress_shown)
        fputs("\r\033[K", stderr);
    progress_shown = false;
}

// ---- the store ----------------------------------------------------------------------------------------------------------
static bool read_own_cluster(const struct tier_tool *t, struct meta_properties *m)
{
    char path[PATH_MAX];
    uint8_t *text = NULL;
    size_t n;
    snprintf(path, sizeof(path), "%s/meta.properties", cfg_str(t->cfg, CFG_METADATA_LOG_DIR));
    bool known =
        !fio_read_file(path, 64 << 10, &text, &n) && !meta_properties_parse((const char *)text, n, m);
    free(text);
    return known;
}

static int find_cluster(struct tier_tool *t)
{
    const char *named = cfg_str(t->cfg, CFG_SLUICE_CLUSTER_ID);
    struct meta_properties m;
    bool formatted = read_own_cluster(t, &m);
    if (formatted && cfg_value_from(t->cfg, CFG_SLUICE_CLUSTER_ID) != CFG_FROM_COMMAND_LINE)
        named = m.cluster_id;
    snprintf(t->cluster_id, sizeof(t->cluster_id), "%s", named);
    t->own_cluster = formatted && !strcmp(m.cluster_id, named);
    int rc = *named ? 0 : tier_survey_cluster(t->port, t->cluster_id, &t->why);
    return rc ? tier_fail(t, rc, "%s: %s", bucket_name(t->bucket), t->why.text) : 0;
}

int tier_connect(struct tier_tool *t)
{
    char embedded[SL_PATH_BYTES];
    struct io_stat st;
    tier_embedded_find(t->cfg, embedded);
    if (!*cfg_str(t->cfg, CFG_SLUICE_TIER_URL) && fio_stat(embedded, &st))
        return tier_fail(
            t, -ENOENT,
            "there is no store: sluice.tier.url is not set, and %s does not exist. Give the broker's own "
            "settings, with --config if it has a file",
            embedded);
    int rc = bucket_open(t->cfg, embedded, &t->bucket, t->err, sizeof(t->err));
    if (!rc && !(t->port = bucket_port_create(t->bucket, NULL)))
        rc = tier_fail(t, -ENOMEM, "out of memory");
    return rc ? rc : find_cluster(t);
}

int tier_check_user(struct tier_tool *t, const char *dir)
{
    struct stat st;
    if (geteuid() != 0 || stat(dir, &st) || st.st_uid == 0)
        return 0;
    return tier_fail(t, -EPERM,
                     "%s belongs to user %u, who could not write to root's files: run this as that user", dir,
                     (unsigned)st.st_uid);
}

// ---- restore ------------------------------------------------------------------------------------------------------------
static void on_progress(void *arg, uint64_t partitions, uint64_t of)
{
    tier_progress(arg, partitions, of, "partitions");
}

static void on_restored(void *arg, const struct tier_restored *r)
{
    struct out *o = &((struct tier_tool *)arg)->out;
    tier_progress_end();
    out_text(o, r->topic->name);
    tier_out_id(o, &r->topic->id);
    out_int(o, r->partitions);
    out_int(o, r->records);
    out_size(o, (int64_t)r->bytes);
    for (int i = 0; i < 2; i++) {
        int64_t retention = i ? r->retention_bytes : r->retention_ms;
        if (r->left_out || retention == TIER_RETENTION_UNKNOWN)
            out_text(o, NULL);
        else
            out_int(o, retention);
    }
    out_text(o, r->left_out ? "left out" : "restored");
    out_text(o, r->left_out ? r->left_out : r->caveat);
}

static void say(const struct tier_tool *t, const char *text)
{
    if (!t->quiet)
        fprintf(stderr, "%s\n", text);
}

static int command_restore(struct tier_tool *t)
{
    char store[TIER_STORE_NAME_MAX];
    struct tier_restore x = {.cfg = t->cfg,
                             .store = store,
                             .owner = t->owner,
                             .cluster_id = t->cluster_id,
                             .topics = t->args,
                             .topics_n = t->args_n,
                             .take_over = t->take_over,
                             .progress = on_progress,
                             .report = on_restored,
                             .arg = t};
    if (tier_check_user(t, cfg_list(t->cfg, CFG_LOG_DIRS)->items[0]))
        return TIER_EXIT_FAILED;
    int rc = t->take_over ? tier_take_over(&x) : -ENOENT;
    if (!rc)
        say(t, "Taken over: from its next start the broker accepts producers, and writes to the store.");
    if (rc != -ENOENT)
        return rc ? tier_fail(t, TIER_EXIT_FAILED, "%s", x.err) : 0;
    if (!*cfg_str(t->cfg, CFG_SLUICE_TIER_URL) || !cfg_bool(t->cfg, CFG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
        return tier_fail(t, TIER_EXIT_FAILED,
                         "the configuration needs remote.log.storage.system.enable=true and sluice.tier.url, "
                         "which names a store outside the log directories");
    if (tier_connect(t))
        return TIER_EXIT_FAILED;
    x.port = t->port;
    tier_store_name(t->cfg, t->bucket, store);
    out_begin(
        &t->out,
        "topic topic_id #partitions #records #bytes #old_retention_ms #old_retention_bytes status detail");
    rc = tier_restore(&x);
    out_end(&t->out);
    if (rc)
        return tier_fail(t, TIER_EXIT_FAILED, "%s", x.err);
    say(t, "retention.ms and retention.bytes of the tiered topics are -1 now: set them again when you have "
           "checked the records.");
    if (!t->take_over)
        say(t, "The broker will only read. Once the old cluster is stopped for good, run this again with "
               "--take-over.");
    return 0;
}

// ---- arguments ----------------------------------------------------------------------------------------------------------
enum { KEY_JSON = 0x100, KEY_QUICK, KEY_TAKE_OVER, KEY_CLUSTER, KEY_OWNER, KEY_FORCE };

static const struct subcommand {
    const char *name;
    int (*run)(struct tier_tool *t);
    size_t least, most; // arguments
} SUBCOMMANDS[] = {{"check", tier_command_check, 0, SIZE_MAX},
                   {"claim", tier_command_claim, 0, 0},
                   {"purge", tier_command_purge, 1, SIZE_MAX},
                   {"recall", tier_command_recall, 0, 0},
                   {"restore", command_restore, 0, SIZE_MAX}};

struct call {
    struct tier_tool tool;
    const struct subcommand *sub;
    const char *file, *cluster_id;
    bool from_env;
};

static const struct argp_option OPTIONS[] = {
    {"config", 'c', "FILE", 0, "The broker's server.properties", 0},
    {"from-env", 'E', NULL, 0, "In place of --config: the settings that `sluiced --from-env` reads", 0},
    {"cluster-id", KEY_CLUSTER, "ID", 0,
     "Default: that of the log directories, else the only one in the store", 0},
    {"json", KEY_JSON, NULL, 0, "Print a JSON object for each row", 0},
    {"quiet", 'q', NULL, 0, "No progress and no advice", 0},
    {"quick", KEY_QUICK, NULL, 0, "check: only the names, and one footer of each partition", 0},
    {"take-over", KEY_TAKE_OVER, NULL, 0,
     "restore: the broker may write to the store. The old cluster must never run again", 0},
    {"owner", KEY_OWNER, "OWNER", 0,
     "restore: whose topics, if several clusters with one cluster id have written to the store; or all", 0},
    {"force", KEY_FORCE, NULL, 0, "purge: also a topic that may be another cluster's", 0},
    {0}};

static void check_call(struct call *c, struct argp_state *state)
{
    const struct tier_tool *t = &c->tool;
    if (!c->sub)
        argp_error(state, "needs one of check, claim, purge, recall and restore");
    else if (!c->file == !c->from_env)
        argp_error(state, "needs either --config or --from-env");
    else if (t->args_n < c->sub->least || t->args_n > c->sub->most)
        argp_error(state, c->sub->least                        ? "purge needs a topic id"
                          : c->sub->run == tier_command_recall ? "recall takes no topics: it recalls all"
                                                               : "claim takes no arguments");
    else if ((t->quick && c->sub->run != tier_command_check) ||
             (t->take_over && c->sub->run != command_restore))
        argp_error(state, "--quick is an option of check, and --take-over of restore");
    else if ((t->force && c->sub->run != tier_command_purge) || (t->owner && c->sub->run != command_restore))
        argp_error(state, "--force is an option of purge, and --owner of restore");
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct call *c = state->input;
    c->file = key == 'c' ? arg : c->file;
    c->cluster_id = key == KEY_CLUSTER ? arg : c->cluster_id;
    c->from_env |= key == 'E';
    c->tool.quiet |= key == 'q';
    c->tool.quick |= key == KEY_QUICK;
    c->tool.take_over |= key == KEY_TAKE_OVER;
    c->tool.force |= key == KEY_FORCE;
    c->tool.owner = key == KEY_OWNER ? arg : c->tool.owner;
    if (key == KEY_JSON)
        c->tool.out.form = OUT_JSON;
    if (key == ARGP_KEY_ARGS) {
        for (size_t i = 0; i < SL_ARRAY_LEN(SUBCOMMANDS); i++)
            if (!strcmp(state->argv[state->next], SUBCOMMANDS[i].name))
                c->sub = &SUBCOMMANDS[i];
        c->tool.args = (const char *const *)state->argv + state->next + 1;
        c->tool.args_n = (size_t)(state->argc - state->next - 1);
    }
    if (key == ARGP_KEY_END)
        check_call(c, state);
    return key == ARGP_KEY_ARG ? ARGP_ERR_UNKNOWN : 0;
}

static int read_config(struct call *c, bool storage_only)
{
    struct tier_tool *t = &c->tool;
    config_free(t->cfg);
    t->cfg = config_new();
    t->err[0] = 0;
    int rc = c->from_env
                 ? config_load_container(t->cfg, "", (const char *const *)environ, t->err, sizeof(t->err))
                 : config_load_file(t->cfg, c->file, t->err, sizeof(t->err));
    if (!rc && c->cluster_id)
        rc = config_set(t->cfg, "sluice.cluster.id", c->cluster_id, CFG_FROM_COMMAND_LINE, t->err,
                        sizeof(t->err));
    if (!rc && storage_only)
        config_keep_storage_settings(t->cfg);
    return rc ? rc : config_finish(t->cfg, t->err, sizeof(t->err));
}

// A start script may give the broker its listeners and roles, as the Helm chart's does. Only a restore needs all of a broker's settings.
static int load_config(struct call *c)
{
    int rc = read_config(c, false);
    return rc && c->sub->run != command_restore ? read_config(c, true) : rc;
}

static int run(void *arg)
{
    struct call *c = arg;
    return c->sub->run(&c->tool);
}

const struct argp command_tier_argp = {
    .options = OPTIONS,
    .parser = parse,
    .args_doc = "check [TOPIC...]\nclaim\npurge TOPICID...\nrecall\nrestore [TOPIC...]",
    .doc = "Works on the remote store of tiered storage. A TOPIC is a name or an id.\v"
           "check    verifies the objects, also while brokers run. Exit status 0: sound,\n"
           "         1: records are missing or damaged, 2: it could not be checked\n"
           "claim    lets a broker use a store that it refuses: one that lacks its remote\n"
           "         records, or has the topics of another cluster with its cluster id.\n"
           "         It also lets a broker delete again that has taken itself for a copy\n"
           "purge    marks a topic that no longer exists as deleted; the brokers then\n"
           "         remove its objects\n"
           "recall   copies all remote records back into a stopped broker's directories,\n"
           "         which Kafka and older releases can open afterwards\n"
           "restore  makes a standalone broker's directories from the store alone;\n"
           "         a deleted topic is included only if it is named by its id"};

int command_tier(int argc, char **argv)
{
    struct call c = {.tool.out = {.form = isatty(STDOUT_FILENO) ? OUT_TABLE : OUT_TABS, .to = stdout}};
    struct tier_tool *t = &c.tool;
    argp_err_exit_status = TIER_EXIT_UNABLE;
    argp_parse(&command_tier_argp, argc, argv, 0, NULL, &c);
    int status = load_config(&c) ? -1 : client_program(run, &c, t->err, sizeof(t->err));
    tier_progress_end();
    if (status && t->err[0])
        fprintf(stderr, "%s: %s\n", argv[0], t->err);
    bucket_port_destroy(t->port);
    bucket_close(t->bucket);
    config_free(t->cfg);
    return status < 0 ? TIER_EXIT_UNABLE : status;
}
