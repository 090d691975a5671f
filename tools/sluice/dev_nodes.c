// This file plans the nodes of `sluice dev`. They differ from production nodes only in the settings below.
//
// The directory has node-N with the data of node N, and node-N.log with its output.
#include "tools/sluice/dev.h"

#include <ctype.h>
#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/must.h"
#include "engine/base/uuid.h"
#include "engine/io/sys/ports.h"
#include "engine/log/format/textfiles.h"

// None of these changes what an acknowledgement means.
static const char *const QUICK_AND_SMALL[] = {
    "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "sluice.journal.file.bytes=1048576",
    "sluice.reactors=1",
    "sluice.pin.cores=false",
};

// ---- the directory --------------------------------------------------------------------------------------------------------
static const char *data_dir(struct dev *d, int node)
{
    return arena_text(&d->arena, "%s/node-%d", d->dir, node + 1);
}

static const char *log_file(struct dev *d, int node)
{
    return arena_text(&d->arena, "%s.log", data_dir(d, node));
}

// Other voters, or none, cannot take over the data of a quorum.
static bool check_node_count(struct dev *d)
{
    int found = 0;
    bool has_data = false;
    for (int i = 0; i < DEV_NODES_MAX; i++) {
        bool stored = access(data_dir(d, i), F_OK) == 0;
        has_data |= stored;
        if (stored || access(log_file(d, i), F_OK) == 0) // A test may have removed a node's data.
            found = i + 1;
    }
    for (int i = d->nodes_n; !has_data && i < found; i++) // These logs would count next time.
        (void)unlink(log_file(d, i));
    return !has_data || found == d->nodes_n ||
           dev_error("%s has the data of --nodes %d: pass that, or name another directory", d->dir, found);
}

static bool make_dir(struct dev *d)
{
    const char *tmp = getenv("TMPDIR");
    const char *name =
        d->kept_dir ?: arena_text(&d->arena, "%s/sluice-dev-XXXXXX", tmp && *tmp ? tmp : "/tmp");
    char *path = must_have(arena_strndup(&d->arena, name, strlen(name)));
    if (strchr(path, ','))
        return dev_error("%s: log.dirs cannot hold a path with a comma; choose another %s", name,
                         d->kept_dir ? "--dir" : "TMPDIR");
    if (d->kept_dir ? mkdir(path, 0777) && errno != EEXIST : !mkdtemp(path))
        return dev_error("cannot create %s: %s", name, strerror(errno));
    d->dir = isspace((unsigned char)*path) ? arena_text(&d->arena, "./%s", path)
                                           : path; // log.dirs would be trimmed
    return check_node_count(d);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    return remove(path);
}

bool dev_remove_dir(struct dev *d)
{
    enum { OPEN_DIRS = 16 };
    if (d->kept_dir || !d->dir || !nftw(d->dir, remove_entry, OPEN_DIRS, FTW_DEPTH | FTW_PHYS) ||
        errno == ENOENT)
        return true;
    return dev_error("cannot remove %s: %s", d->dir, strerror(errno));
}

// ---- ports ----------------------------------------------------------------------------------------------------------------
static bool reserve(struct dev_port *port)
{
    int rc = port->wanted && !port->number ? sys_reserve_port(&port->number) : 0;
    return !rc || dev_error("cannot reserve a free port: %s", strerror(-rc));
}

static bool reserve_ports(struct dev *d)
{
    for (int i = 0; i < d->nodes_n; i++) {
        struct dev_node *n = &d->nodes[i];
        n->port = (struct dev_port){true, d->first_port ? (uint16_t)(d->first_port + i) : 0};
        n->controller_port.wanted = d->nodes_n > 1;
        if (!reserve(&n->port) || !reserve(&n->controller_port))
            return false;
        d->brokers =
            arena_text(&d->arena, "%s%s" DEV_HOST ":%u", i ? d->brokers : "", i ? "," : "", n->port.number);
    }
    return reserve(&d->registry) && reserve(&d->console);
}

// ---- settings -------------------------------------------------------------------------------------------------------------
// The index of the node's setting with the same key; settings_n if it has none.
static size_t find_key(const struct dev_node *n, const char *setting)
{
    size_t i = 0, len = strcspn(setting, "=") + 1;
    while (i < n->settings_n && strncmp(n->settings[i], setting, len) != 0)
        i++;
    return i;
}

static void set(struct dev_node *n, const char *setting)
{
    size_t i = find_key(n, setting);
    SL_ASSERT(i < DEV_SETTINGS_MAX);
    n->settings[i] = setting;
    n->settings_n = SL_MAX(n->settings_n, i + 1);
}

static void set_identity(struct dev *d, int node)
{
    struct dev_node *n = &d->nodes[node];
    const char *listeners = arena_text(&d->arena, "listeners=PLAINTEXT://" DEV_HOST ":%u", n->port.number),
               *voters = "";
    set(n, arena_text(&d->arena, "node.id=%d", node + 1));
    set(n, arena_text(&d->arena, "log.dirs=%s", data_dir(d, node)));
    set(n, listeners);
    set(n, arena_text(&d->arena, "advertised.%s", listeners));
    if (node == 0 && d->registry.wanted)
        set(n, arena_text(&d->arena, "sluice.registry.listener=" DEV_HOST ":%u", d->registry.number));
    if (node == 0 && d->console.wanted)
        set(n, arena_text(&d->arena, "sluice.console.listener=" DEV_HOST ":%u", d->console.number));
    if (d->nodes_n == 1)
        return;
    for (int i = 0; i < d->nodes_n; i++)
        voters = arena_text(&d->arena, "%s%s%d@" DEV_HOST ":%u", voters, i ? "," : "", i + 1,
                            d->nodes[i].controller_port.number);
    set(n, arena_text(&d->arena, "%s,CONTROLLER://" DEV_HOST ":%u", listeners, n->controller_port.number));
    set(n, "process.roles=broker,controller");
    set(n, "controller.listener.names=CONTROLLER");
    set(n, arena_text(&d->arena, "controller.quorum.voters=%s", voters));
}

// A node whose data a test has removed must join the cluster of the others.
static const char *find_cluster_id(struct dev *d)
{
    char text[SL_UUID_TEXT_LEN + 1], unused[256];
    struct sl_uuid id;
    for (int i = 0; i < d->nodes_n; i++) {
        struct meta_properties stored;
        char *file = config_read_text(arena_text(&d->arena, "%s/meta.properties", data_dir(d, i)), unused,
                                      sizeof(unused));
        bool found = file && !meta_properties_parse(file, strlen(file), &stored);
        free(file);
        if (found)
            return arena_text(&d->arena, "%s", stored.cluster_id);
    }
    SL_ASSERT(getrandom(&id, sizeof(id), 0) == sizeof(id));
    id.b[0] >>= 1; // Kafka's ids never begin with a dash.
    sl_uuid_to_text(&id, text);
    return arena_text(&d->arena, "%s", text);
}

static void set_replication(struct dev *d, struct dev_node *n)
{
    static const char *const factors[] = {"default.replication.factor", "offsets.topic.replication.factor",
                                          "transaction.state.log.replication.factor",
                                          "share.coordinator.state.topic.replication.factor"};
    for (size_t i = 0; i < SL_ARRAY_LEN(factors); i++)
        set(n, arena_text(&d->arena, "%s=%d", factors[i], SL_MIN(d->nodes_n, 3)));
    set(n, "min.insync.replicas=2");
}

static bool compose_settings(struct dev *d, int node, const char *cluster_id)
{
    struct dev_node *n = &d->nodes[node];
    set_identity(d, node);
    size_t fixed = n->settings_n;
    for (size_t i = 0; i < SL_ARRAY_LEN(QUICK_AND_SMALL); i++)
        set(n, QUICK_AND_SMALL[i]);
    if (d->nodes_n > 1) {
        set(n, arena_text(&d->arena, "sluice.cluster.id=%s", cluster_id));
        set_replication(d, n);
    }
    if (node == 0 && d->console.wanted) // The console gets the rights that every local client has.
        set(n, "sluice.console.anonymous=write");
    for (size_t i = 0; i < d->sets_n; i++) {
        size_t at = find_key(n, d->sets[i]);
        if (at < fixed)
            return dev_error(
                "--set %s: that key follows from --nodes, --port, --dir, --registry and --console",
                d->sets[i]);
        if (at == DEV_SETTINGS_MAX)
            return dev_error("--set %s: a node takes at most %d settings", d->sets[i], DEV_SETTINGS_MAX);
        set(n, d->sets[i]);
    }
    n->log = log_file(d, node);
    return true;
}

bool dev_plan(struct dev *d)
{
    bool ok = make_dir(d) && reserve_ports(d);
    const char *cluster_id = ok ? find_cluster_id(d) : NULL;
    for (int i = 0; ok && i < d->nodes_n; i++)
        ok = compose_settings(d, i, cluster_id);
    return ok;
}

// ---- a node's end ---------------------------------------------------------------------------------------------------------
// A temporary log is about to be removed, so its last lines are all that the user gets.
static void print_log_tail(const char *path)
{
    enum { TAIL_LINES = 8 };
    char *lines[TAIL_LINES] = {0};
    size_t caps[TAIL_LINES] = {0}, n = 0;
    FILE *log = fopen(path, "re");
    if (!log)
        return;
    while (getline(&lines[n % TAIL_LINES], &caps[n % TAIL_LINES], log) > 0)
        n++;
    // The call that found the end has used one slot.
    for (size_t i = n < TAIL_LINES ? 0 : n - TAIL_LINES + 1; i < n; i++)
        (void)fprintf(stderr, "  %s", lines[i % TAIL_LINES]);
    for (size_t i = 0; i < TAIL_LINES; i++)
        free(lines[i]);
    (void)fclose(log);
}

void dev_report_end(const struct dev *d, int node)
{
    int status = d->nodes[node].process.status;
    if (status == 0 || status == 128 + SIGKILL) {
        dev_error("node %d %s", node + 1, status ? "was killed" : "has stopped");
        return;
    }
    dev_error("node %d ended with status %d. Its log ends with:", node + 1, status);
    print_log_tail(d->nodes[node].log);
}
