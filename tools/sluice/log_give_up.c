// `sluice log give-up` records the operator's decision not to wait for lost data. The broker acts on it at
// its next start.
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/client/program.h"
#include "engine/io/fiber.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/journal/store.h"
#include "engine/meta/meta.h"
#include "engine/meta/node/doubt_file.h"
#include "engine/meta/standalone/survey.h"
#include "tools/sluice/log_check.h"
#include "tools/sluice/log_command.h"

enum { LOCK_WAIT_MS = 200, NAME_BYTES = 256 };

struct give_up {
    const char *dir;
    bool journal, metadata;
    struct doubts wishes;
};

__attribute__((format(printf, 1, 2))) static int refuse(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    fputs("sluice log give-up: ", stderr);
    vfprintf(stderr, fmt, ap);
    fputc('\n', stderr);
    va_end(ap);
    return 1;
}

static bool has_file(const char *dir, const char *name)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return fio_stat(path, &st) == 0;
}

static int give_up_journal(const struct give_up *g, struct store *s)
{
    if (store_kind(s) == STORE_OURS)
        return refuse("%s has its journal: to give that up, move sluice.journal.d away first", g->dir);
    if (!store_lost_journal(s)) {
        printf("%s: no journal is missing\n", g->dir);
        return 0;
    }
    int rc = store_give_up_journal(s);
    if (rc)
        return refuse("%s: %s", g->dir, strerror(-rc));
    printf("%s: the next start continues without the records that were only in the journal\n", g->dir);
    if (!g->metadata && check_metadata_owner(s) == METADATA_STANDALONE)
        puts("If topics were created or changed just before the crash, add --metadata: it keeps their "
             "records.");
    return 0;
}

static int give_up_metadata(const struct give_up *g, struct store *s)
{
    char err[900] = "";
    struct meta_survey survey = {.store = s, .accepts_loss = true};
    if (store_read_journals(s, err, sizeof(err)) || meta_survey(&survey, err, sizeof(err)))
        return refuse("%s", err);
    if (check_metadata_owner(s) == METADATA_CLUSTER)
        return refuse("%s belongs to a node of a cluster: `sluice log check` names its remedy", g->dir);
    if (!meta_survey_may_lack(&survey)) {
        printf("%s: no metadata is missing\n", g->dir);
        return 0;
    }
    int rc = meta_give_up(g->dir);
    if (rc)
        return refuse("%s: %s", g->dir, strerror(-rc));
    printf("%s: if this is metadata.log.dir, the next start continues without the lost metadata.\n"
           "It recovers topics from their directories, and turns retention and compaction off.\n"
           "Check all settings, ACLs, users and quotas before clients return.\n",
           g->dir);
    return 0;
}

static int give_up_replicas(const struct give_up *g)
{
    struct doubts list = {0};
    if (!has_file(g->dir, META_TOPIC_NAME "-0"))
        return refuse("%s is not the broker's metadata.log.dir (by default the first of log.dirs)", g->dir);
    int rc = doubts_load(g->dir, &list);
    for (uint32_t i = 0; i < g->wishes.n; i++)
        doubts_add(&list, &g->wishes.v[i]);
    rc = rc ? rc : doubts_store(g->dir, &list);
    doubts_free(&list);
    if (rc)
        return refuse("%s/" DOUBT_FILE_NAME ": %s", g->dir, strerror(-rc));
    printf("%s: at the next start, the named replicas that still wait for a log directory continue with the "
           "copy "
           "that is left, or empty\n",
           g->dir);
    return 0;
}

static int run(void *arg)
{
    const struct give_up *g = arg;
    char err[900] = "";
    int rc = 0;
    if (!has_file(g->dir, "meta.properties")) // store_open would create the directory
        return refuse("%s is not a log directory: it has no meta.properties", g->dir);
    struct store *s = store_open(reactor_current(), g->dir, LOCK_WAIT_MS, err, sizeof(err), &rc);
    if (!s)
        return refuse("%s%s", err, rc == -EAGAIN ? "; stop it first" : "");
    int status = g->journal ? give_up_journal(g, s) : 0;
    if (!status && g->metadata)
        status = give_up_metadata(g, s);
    if (!status && g->wishes.n)
        status = give_up_replicas(g);
    store_close(s);
    return status;
}

static bool add_partition(struct give_up *g, const char *text)
{
    char name[NAME_BYTES];
    size_t topic_len;
    int32_t partition = text_parse_partition(text, &topic_len);
    if (partition < 0 || text[topic_len + 1] < '0' || text[topic_len + 1] > '9')
        return !refuse("%s is not TOPIC-PARTITION, such as orders-0", text);
    snprintf(name, sizeof(name), "%.*s", (int)topic_len, text);
    doubts_add(&g->wishes, &(struct doubt){.kind = DOUBT_GIVE_UP, .topic = name, .partition = partition});
    return true;
}

static bool add_directory(struct give_up *g, const char *text)
{
    struct doubt d = {.kind = DOUBT_GIVE_UP};
    if (sl_uuid_from_text(text, strlen(text), &d.dir) || sl_uuid_is_zero(&d.dir))
        return !refuse("--directory %s: must be a directory.id of 22 characters, as the broker's log has it",
                       text);
    doubts_add(&g->wishes, &d);
    return true;
}

// This is not getopt_long, because a topic's name may begin with a dash, and because --a must not give up all replicas.
static bool parse(struct give_up *g, int argc, char **argv)
{
    bool ok = true;
    for (int i = 1; i < argc && ok; i++) {
        if (!strcmp(argv[i], "--journal"))
            g->journal = true;
        else if (!strcmp(argv[i], "--metadata"))
            g->metadata = true;
        else if (!strcmp(argv[i], "--all"))
            doubts_add(&g->wishes, &(struct doubt){.kind = DOUBT_GIVE_UP});
        else if (!strcmp(argv[i], "--directory") && i + 1 < argc)
            ok = add_directory(g, argv[++i]);
        else if (!strncmp(argv[i], "--directory=", strlen("--directory=")))
            ok = add_directory(g, strchr(argv[i], '=') + 1);
        else if (!strncmp(argv[i], "--", 2))
            ok = !log_usage();
        else if (!g->dir)
            g->dir = argv[i];
        else
            ok = add_partition(g, argv[i]);
    }
    return ok && ((g->dir && (g->journal || g->metadata || g->wishes.n)) || !log_usage());
}

int log_command_give_up(int argc, char **argv)
{
    struct give_up g = {0};
    sl_log_set_level(SL_WARN);
    char err[400] = "";
    int status = parse(&g, argc, argv) ? client_program(run, &g, err, sizeof(err)) : 2;
    if (status < 0)
        status = refuse("%s", err);
    doubts_free(&g.wishes);
    return status;
}
