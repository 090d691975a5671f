// `sluice recover-quorum` makes a stopped controller the only voter, after a majority of the voters was lost
// for good.
#include <argp.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/client/program.h"
#include "engine/log/journal/store.h"
#include "engine/raft/recover.h"
#include "engine/raft/survey.h"
#include "tools/sluice/command.h"

enum { LOCK_WAIT_MS = 1000 };

struct recovery {
    const char *file, *dir;
    bool yes, dry_run;
    struct config *cfg;
    struct store_identity id;
    char err[SL_PATH_BYTES + 400];
};

#define REFUSE(x, ...) (snprintf((x)->err, sizeof((x)->err), __VA_ARGS__), -EINVAL)

static const struct argp_option OPTIONS[] = {
    {"config", 'c', "FILE", 0, "The surviving node's server.properties", 0},
    {"dry-run", 'n', NULL, 0, "Only show where this node's metadata log ends, and what would be done", 0},
    {"yes", 'y', NULL, 0, "Do not ask for confirmation", 0},
    {0}};

static error_t parse(int key, char *arg,
                     struct argp_state *state) // NOLINT(readability-non-const-parameter): argp's type
{
    struct recovery *x = state->input;
    switch (key) {
    case 'c':
        x->file = arg;
        return 0;
    case 'n':
        x->dry_run = true;
        return 0;
    case 'y':
        x->yes = true;
        return 0;
    case ARGP_KEY_END:
        if (!x->file)
            argp_error(state, "needs --config");
        return 0;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static void show_log(const struct recovery *x, const struct raft *q)
{
    struct raft_node voters[RAFT_VOTERS_MAX];
    uint32_t n = raft_voters(q, voters);
    printf("Node %d of cluster %s, in %s\n", x->id.node_id, x->id.cluster_id, x->dir);
    printf("  metadata log: last epoch %d, end offset %lld\n", raft_last_epoch(q),
           (long long)raft_status(q)->end);
    printf("  %s voters:", raft_status(q)->kraft_version ? "dynamic" : "static");
    for (uint32_t i = 0; i < n; i++)
        printf(" %d@%s:%u", voters[i].id, voters[i].address.host, voters[i].address.port);
    printf("\n");
}

static void show_plan(const struct recovery *x, const struct raft *q)
{
    long long end = raft_status(q)->end;
    printf(
        "\nNode %d will be the only voter. Its metadata records and its partitions are all kept.\n\n"
        "May be lost:\n"
        "  - metadata changes from offset %lld on that only other nodes have: topics, settings, ACLs, users\n"
        "  - records that only the lost disks had\n\n"
        "Do this on one node only, the one with the highest last epoch and then the highest end offset,\n"
        "and only while all other controllers are stopped. It cannot be undone.\n",
        x->id.node_id, end);
    fflush(stdout);
}

static int confirm(struct recovery *x)
{
    char reply[16] = "";
    if (x->yes)
        return 0;
    if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return REFUSE(x, "no terminal to ask for confirmation: give --yes to proceed");
    fputs("Proceed? [y/N] ", stderr);
    if (fgets(reply, sizeof(reply), stdin) && (reply[0] == 'y' || reply[0] == 'Y'))
        return 0;
    return REFUSE(x, "the quorum was not changed");
}

static int recover(struct recovery *x, struct raft *q)
{
    if (!raft_status(q)->end)
        return REFUSE(x, "%s: the metadata log is empty; run this on a node that survived", x->dir);
    show_log(x, q);
    if (!cfg_is_controller(x->cfg))
        return x->dry_run ? 0 : REFUSE(x, "only a controller can be a voter, and process.roles is broker");
    if (raft_is_only_voter(q)) {
        printf("\nNode %d is the only voter already: nothing to do.\n", x->id.node_id);
        return 0;
    }
    show_plan(x, q);
    if (x->dry_run)
        return 0;
    int rc = confirm(x);
    if (rc)
        return rc;
    rc = raft_recover(q);
    if (rc)
        return REFUSE(x, "%s: %s", x->dir, rc == -ERANGE ? "the quorum's epochs are used up" : strerror(-rc));
    printf("\nNode %d is now the only voter. Start it, then follow \"Recovering a lost quorum\" in "
           "RECOVERY.md.\n",
           x->id.node_id);
    return 0;
}

// Opening a damaged log changes it, so the confirmation comes first.
static int confirm_damage(struct recovery *x, const struct raft_survey *found)
{
    printf("Node %d of cluster %s, in %s\n  damage: %s\n  metadata log: last epoch %d, end offset %lld\n",
           x->id.node_id, x->id.cluster_id, x->dir, found->finding, found->epoch, (long long)found->end);
    if (!found->end)
        return REFUSE(x, "%s: no metadata records are left; run this on a node that survived", x->dir);
    if (x->dry_run)
        return 0;
    printf("\nDamaged files will be set aside.%s\n",
           found->lost & RAFT_LOST_RECORDS
               ? " Metadata changes from that offset on are lost, even committed ones."
               : "");
    fflush(stdout);
    return confirm(x);
}

static int open_and_recover(struct recovery *x, const struct store *s)
{
    struct raft *q = NULL;
    if (!store_get_identity(s, &x->id) || x->id.node_id != cfg_int(x->cfg, CFG_NODE_ID))
        return REFUSE(x, "%s does not belong to node %lld", x->dir, (long long)cfg_int(x->cfg, CFG_NODE_ID));
    const struct raft_options o = {.cfg = x->cfg,
                                   .dir = x->dir,
                                   .cluster_id = x->id.cluster_id,
                                   .node_id = x->id.node_id,
                                   .directory_id = x->id.directory_id,
                                   .accept_loss = true};
    struct raft_survey found;
    if (raft_survey(x->dir, x->id.node_id, RAFT_COMPANY_UNKNOWN, &found))
        return REFUSE(x, "%.600s; %s", found.finding, found.remedy);
    bool damaged = found.verdict != RAFT_START_SOUND;
    int rc = damaged ? confirm_damage(x, &found) : 0;
    if (rc || (damaged && x->dry_run))
        return rc;
    rc = raft_open(&o, &q, x->err, sizeof(x->err));
    if (rc)
        return rc;
    rc = recover(x, q);
    raft_close(q);
    return rc;
}

static int run(void *arg)
{
    struct recovery *x = arg;
    int rc = 0;
    struct store *s = store_open(reactor_current(), x->dir, LOCK_WAIT_MS, x->err, sizeof(x->err), &rc);
    if (!s)
        return 1;
    rc = open_and_recover(x, s);
    store_close(s);
    return rc != 0;
}

// Before anything is opened, which would create files.
static int check_node(struct recovery *x)
{
    char path[SL_PATH_BYTES];
    struct stat st;
    x->dir = cfg_str(x->cfg, CFG_METADATA_LOG_DIR);
    snprintf(path, sizeof(path), "%s/" KEEPER_MARK, x->dir);
    if (cfg_uses_zookeeper(x->cfg) || !stat(path, &st))
        return REFUSE(
            x, "this cluster uses ZooKeeper, which needs no majority: see With ZooKeeper in CLUSTER.md");
    if (!cfg_clustered(x->cfg))
        return REFUSE(
            x,
            "%s is the configuration of a standalone broker: give the one that the node had in its cluster",
            x->file);
    snprintf(path, sizeof(path), "%s/__cluster_metadata-0", x->dir);
    if (stat(path, &st))
        return REFUSE(x, "%s: %s; run this on a node that survived", path, strerror(errno));
    if (st.st_uid != geteuid() && !geteuid())
        return REFUSE(
            x, "%s belongs to user %u: run this as that user, or the node could not open the new files", path,
            st.st_uid);
    return 0;
}

const struct argp command_recover_quorum_argp = {
    OPTIONS,
    parse,
    NULL,
    "Makes this stopped controller the only voter of the metadata quorum, after a "
    "majority of the voters was lost for good.",
    NULL,
    NULL,
    NULL};

int command_recover_quorum(int argc, char **argv)
{
    struct recovery x = {0};
    argp_err_exit_status = 2;
    argp_parse(&command_recover_quorum_argp, argc, argv, 0, NULL, &x);
    x.cfg = config_new();
    int rc = config_load_file(x.cfg, x.file, x.err, sizeof(x.err));
    rc = rc ? rc : config_finish(x.cfg, x.err, sizeof(x.err));
    rc = rc ? rc : check_node(&x);
    rc = rc ? rc : client_program(run, &x, x.err, sizeof(x.err));
    if (rc)
        fprintf(stderr, "%s: %s\n", argv[0], x.err);
    config_free(x.cfg);
    return rc != 0;
}
