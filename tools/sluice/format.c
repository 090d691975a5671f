// `sluice format` gives a node's log directories their cluster id, as Kafka's storage tool does, and may name
// the initial voters.
//
// It writes no bootstrap.checkpoint. That file would let a voter of controller.quorum.voters vote at once, also after it has lost
// its disk; without it the quorum forms when all voters are up and empty (engine/raft/join.c).
#include <argp.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/path_sizes.h"
#include "engine/config/config_env.h"
#include "engine/config/config_start.h"
#include "engine/client/program.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/store.h"
#include "engine/meta/logins.h"
#include "engine/raft/format.h"
#include "tools/sluice/command.h"
#include "tools/sluice/format_users.h"

enum { DIRS_MAX = 64, USERS_MAX = 256 };

struct format {
    const char *cluster_id, *file;
    char *controllers;
    bool standalone, no_controllers, ignore_formatted, from_env;
    struct config *cfg;
    struct raft_format quorum;
    struct sl_uuid directory;       // of the metadata log
    struct store *stores[DIRS_MAX]; // that of the metadata log first
    uint32_t stores_n;
    struct raft_record users[USERS_MAX];
    uint32_t users_n;
    struct arena arena;
    char err[SL_PATH_BYTES + 200];
};

#define REFUSE(f, ...) (snprintf((f)->err, sizeof((f)->err), __VA_ARGS__), -EINVAL)

static const struct argp_option OPTIONS[] = {
    {"cluster-id", 't', "ID", 0, "The same on all nodes; `kafka-storage random-uuid` generates one", 0},
    {"config", 'c', "FILE", 0, "The node's server.properties", 0},
    {"from-env", 'E', NULL, 0, "In place of --config: the settings that `sluiced --from-env` reads", 0},
    {"ignore-formatted", 'g', NULL, 0, "Skip directories that are already formatted with this id", 0},
    {"standalone", 's', NULL, 0, "This controller is the first and only voter", 0},
    {"initial-controllers", 'I', "LIST", 0, "The initial voters, as id@host:port:directory-id,...", 0},
    {"no-initial-controllers", 'N', NULL, 0, "This controller joins an existing quorum", 0},
    {"add-scram", 'S', "USER", 0,
     "An initial SCRAM user, the same on all controllers: SCRAM-SHA-512=[name=NAME,password=@FILE] "
     "(repeatable)",
     0},
    {0}};

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct format *f = state->input;
    switch (key) {
    case 't':
        f->cluster_id = arg;
        return 0;
    case 'c':
        f->file = arg;
        return 0;
    case 'E':
        f->from_env = true;
        return 0;
    case 'g':
        f->ignore_formatted = true;
        return 0;
    case 's':
        f->standalone = true;
        return 0;
    case 'I':
        f->controllers = arg;
        return 0;
    case 'N':
        f->no_controllers = true;
        return 0;
    case 'S':
        if (f->users_n == USERS_MAX)
            argp_error(state, "--add-scram: at most %d", USERS_MAX);
        else if (format_user(arg, &f->arena, &f->users[f->users_n++], f->err, sizeof(f->err)))
            argp_error(state, "%s", f->err);
        return 0;
    case ARGP_KEY_END:
        if (!f->cluster_id || !*f->cluster_id || (!f->file && !f->from_env))
            argp_error(state, "needs --cluster-id and --config");
        if (f->standalone + !!f->controllers + f->no_controllers > 1)
            argp_error(state, "only one of --standalone, --initial-controllers and --no-initial-controllers");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static struct sl_uuid random_id(void)
{
    struct sl_uuid id;
    io_random(reactor_io(reactor_current()), id.b, sizeof(id.b));
    id.b[0] &= 0x7f; // its text does not begin with a dash
    id.b[6] = (uint8_t)((id.b[6] & 0x0f) | 0x40);
    id.b[8] = (uint8_t)((id.b[8] & 0x3f) | 0x80);
    return id;
}

static int read_controllers(struct format *f, int32_t own)
{
    struct raft_format *q = &f->quorum;
    bool named = false;
    for (char *rest, *item = strtok_r(f->controllers, ", ", &rest); item;
         item = strtok_r(NULL, ", ", &rest)) {
        uint32_t i = q->voters_n++;
        char *colon = strrchr(item, ':');
        if (i == RAFT_VOTERS_MAX)
            return REFUSE(f, "--initial-controllers: at most %d", RAFT_VOTERS_MAX);
        if (!colon || sl_uuid_from_text(colon + 1, strlen(colon + 1), &q->directories[i]) ||
            !sl_uuid_msb(&q->directories[i]))
            return REFUSE(f,
                          "--initial-controllers: %s must end in a colon and a directory id, as "
                          "`kafka-storage random-uuid` makes one",
                          item);
        *colon = 0;
        if (!raft_parse_node(item, &q->voters[i]) || q->voters[i].id < 0)
            return REFUSE(f, "--initial-controllers: %s is not id@host:port", item);
        for (uint32_t k = 0; k < i; k++)
            if (q->voters[k].id == q->voters[i].id)
                return REFUSE(f, "--initial-controllers: names node %d twice", q->voters[i].id);
        if (q->voters[i].id == own) {
            named = true;
            f->directory = q->directories[i];
        }
    }
    return named ? 0 : REFUSE(f, "--initial-controllers: must name this node, %d", own);
}

static int choose_voters(struct format *f)
{
    const struct cfg_listener *own = cfg_controller(f->cfg);
    int32_t id = (int32_t)cfg_int(f->cfg, CFG_NODE_ID);
    size_t named = cfg_list(f->cfg, CFG_CONTROLLER_QUORUM_VOTERS)->count;
    f->directory = random_id();
    f->quorum.listener = own->name;
    if (!f->standalone && !f->controllers) {
        if (named || f->no_controllers || !cfg_clustered(f->cfg) || !cfg_is_controller(f->cfg))
            return 0;
        return REFUSE(f, "without controller.quorum.voters a controller needs --standalone, "
                         "--initial-controllers or --no-initial-controllers");
    }
    if (!cfg_is_controller(f->cfg))
        return REFUSE(f, "only a controller has initial voters, and process.roles is broker");
    if (named > 1)
        return REFUSE(f, "controller.quorum.voters already names the initial voters");
    int rc = f->controllers ? read_controllers(f, id) : 0;
    if (!rc && !cfg_clustered(f->cfg)) { // it makes itself the voter
        if (f->quorum.voters_n > 1)
            return REFUSE(f, "controller.quorum.bootstrap.servers must name the other controllers too");
        f->quorum.voters_n = 0;
    } else if (f->standalone) {
        f->quorum.voters[0] = (struct raft_node){.id = id, .address.port = own->port};
        memcpy(f->quorum.voters[0].address.host, own->host, sizeof(own->host));
        f->quorum.directories[f->quorum.voters_n++] = f->directory;
    }
    return rc;
}

static bool is_open(const struct format *f, const char *dir)
{
    char *path = realpath(dir, NULL);
    bool found = false;
    for (uint32_t i = 0; path && i < f->stores_n; i++) {
        char *other = realpath(store_dir(f->stores[i]), NULL);
        found |= other && !strcmp(path, other);
        free(other);
    }
    free(path);
    return found;
}

static int open_dir(struct format *f, const char *dir)
{
    struct store_identity id;
    int rc = 0;
    if (is_open(f, dir))
        return 0;
    if (f->stores_n == DIRS_MAX)
        return REFUSE(f, "log.dirs: at most %d directories", DIRS_MAX);
    struct store *s = store_open(reactor_current(), dir, 1000, f->err, sizeof(f->err), &rc);
    if (!s)
        return rc;
    f->stores[f->stores_n++] = s;
    if (!store_get_identity(s, &id))
        return 0;
    if (strcmp(id.cluster_id, f->cluster_id) != 0 || id.node_id != cfg_int(f->cfg, CFG_NODE_ID))
        return REFUSE(f, "%s belongs to node %d of cluster %s", dir, id.node_id, id.cluster_id);
    return f->ignore_formatted ? 0 : REFUSE(f, "%s is formatted already; --ignore-formatted skips it", dir);
}

static int write_first_snapshot(const struct format *f, const char *dir)
{
    char path[SL_PATH_BYTES];
    struct sbuf bytes = {0};
    snprintf(path, sizeof(path), "%s/__cluster_metadata-0", dir);
    int rc = fio_mkdir(path, 0700);
    snprintf(path, sizeof(path), "%s/" RAFT_FIRST_SNAPSHOT, dir);
    rc = rc ? rc : raft_format_snapshot(&f->quorum, &bytes);
    rc = rc ? rc : fio_write_file(path, bytes.data, bytes.len);
    sbuf_free(&bytes);
    return rc;
}

static int write_users(const struct format *f, const char *dir)
{
    char path[SL_PATH_BYTES];
    struct sbuf bytes = {0};
    snprintf(path, sizeof(path), "%s/" META_FIRST_USERS, dir);
    int rc =
        raft_format_snapshot(&(struct raft_format){.records = f->users, .records_n = f->users_n}, &bytes);
    rc = rc ? rc : fio_write_file(path, bytes.data, bytes.len);
    sbuf_free(&bytes);
    return rc;
}

// meta.properties comes last: a directory that has it is whole.
static int format_dir(struct format *f, uint32_t i)
{
    const char *dir = store_dir(f->stores[i]);
    struct store_identity id = {.node_id = (int32_t)cfg_int(f->cfg, CFG_NODE_ID),
                                .directory_id = i ? random_id() : f->directory};
    bool empty = store_kind(f->stores[i]) == STORE_EMPTY;
    snprintf(id.cluster_id, sizeof(id.cluster_id), "%s", f->cluster_id);
    int rc = empty && !i && f->quorum.voters_n ? write_first_snapshot(f, dir) : 0;
    if (!rc && empty && !i && f->users_n)
        rc = write_users(f, dir);
    if (!rc && empty)
        rc = store_write_identity(f->stores[i], &id);
    if (rc)
        return REFUSE(f, "%s: %s", dir, strerror(-rc));
    printf("%s %s\n", empty ? "Formatted" : "Passed over", dir);
    return 0;
}

static int run(void *arg)
{
    struct format *f = arg;
    const struct cfg_list *dirs = cfg_list(f->cfg, CFG_LOG_DIRS);
    int rc = choose_voters(f);
    rc = rc ? rc : config_make_parents(f->cfg, f->err, sizeof(f->err));
    rc = rc ? rc : open_dir(f, cfg_str(f->cfg, CFG_METADATA_LOG_DIR));
    for (size_t i = 0; i < dirs->count && !rc; i++)
        rc = open_dir(f, dirs->items[i]);
    for (uint32_t i = 0; i < f->stores_n; i++) {
        rc = rc ? rc : format_dir(f, i);
        store_close(f->stores[i]);
    }
    return rc != 0;
}

const struct argp command_format_argp = {
    OPTIONS, parse, NULL, "Formats a node's log directories with a cluster id.", NULL, NULL, NULL};

int command_format(int argc, char **argv)
{
    struct format f = {0};
    arena_init(&f.arena, 0);
    umask(umask(0) | 027); // users' keys are among the files
    argp_err_exit_status = 2;
    argp_parse(&command_format_argp, argc, argv, 0, NULL, &f);
    f.cfg = config_new();
    int rc = f.from_env ? config_load_container(f.cfg, "", (const char *const *)environ, f.err, sizeof(f.err))
                        : config_load_file(f.cfg, f.file, f.err, sizeof(f.err));
    rc = rc ? rc
            : config_set(f.cfg, "sluice.cluster.id", f.cluster_id, CFG_FROM_COMMAND_LINE, f.err,
                         sizeof(f.err));
    rc = rc ? rc : config_finish(f.cfg, f.err, sizeof(f.err));
    if (!rc) {
        f.cluster_id = cfg_str(f.cfg, CFG_SLUICE_CLUSTER_ID);
        rc = client_program(run, &f, f.err, sizeof(f.err));
    }
    if (rc)
        fprintf(stderr, "%s: %s\n", argv[0], f.err);
    config_free(f.cfg);
    arena_free(&f.arena);
    return rc != 0;
}
