// Startup with zookeeper.connect makes these decisions before any reactor runs.
//
// A directory with the file sluice.zookeeper is of a cluster's node; the file holds what /cluster/id does (znodes.h). Any other with a
// metadata log is a lone broker's. An empty one joins the cluster that ZooKeeper names, or founds one, as a lone broker.
#include "tools/zookeeper/keeper_private.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/path_sizes.h"
#include "engine/log/format/textfiles.h"
#include "tools/zookeeper/unused.h"

enum {
    GLANCE_MS = 3000,
    PAUSE_MS = 200,
    YIELD_MS = 3000,
    EXPIRY_SLACK_MS = 4000,
    FILE_MAX = 4096,
    ARENA_BYTES = 64 << 20
};

// ---- the directory --------------------------------------------------------------------------------------------------------
static const char *path_of(const struct keeper *k, const char *name, char out[SL_PATH_BYTES])
{
    snprintf(out, SL_PATH_BYTES, "%s/%s", cfg_str(k->cfg, CFG_METADATA_LOG_DIR), name);
    return out;
}

// The first bytes, with a NUL behind them: how many, or -errno.
static int read_file(const char *path, char out[FILE_MAX])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC), n = fd < 0 ? -1 : (int)read(fd, out, FILE_MAX - 1);
    n = n < 0 ? -errno : n;
    out[SL_MAX(n, 0)] = 0;
    if (fd >= 0)
        close(fd);
    return n;
}

static int write_mark(const struct keeper *k)
{
    char path[SL_PATH_BYTES];
    struct sbuf text = {0};
    znode_print_cluster(&text, &k->cluster);
    errno = ENOSPC; // what a short write means
    int dir = open(path_of(k, "", path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = dir < 0 ? -1 : openat(dir, KEEPER_MARK ".tmp", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    bool done = fd >= 0 && !text.failed && write(fd, text.data, text.len) == (ssize_t)text.len &&
                !fsync(fd) && !renameat(dir, KEEPER_MARK ".tmp", dir, KEEPER_MARK) && !fsync(dir);
    int rc = done ? 0 : -errno;
    if (fd >= 0)
        close(fd);
    if (dir >= 0)
        close(dir);
    sbuf_free(&text);
    return rc;
}

// The place; and of a lone broker what it would write into /cluster/id. False: the directory is not formatted.
static bool read_identity(struct keeper *k)
{
    char path[SL_PATH_BYTES], text[FILE_MAX];
    struct meta_properties m;
    struct stat st;
    int n = read_file(path_of(k, "meta.properties", path), text);
    if (n < 0 || stat(path, &st) || meta_properties_parse(text, (size_t)n, &m))
        return false;
    (void)read_file("/proc/sys/kernel/random/boot_id", text);
    snprintf(k->place, sizeof(k->place), "%.36s-%llx-%llx-%llx", text, (unsigned long long)st.st_dev,
             (unsigned long long)st.st_ino, (unsigned long long)sl_uuid_msb(&m.directory_id));
    if (!k->clustered) {
        memcpy(k->cluster.id, m.cluster_id, sizeof(k->cluster.id));
        sl_uuid_to_text(&m.directory_id, k->cluster.lineage);
    }
    return true;
}

static bool has_log(const struct keeper *k)
{
    char path[SL_PATH_BYTES], text[FILE_MAX];
    return read_file(path_of(k, META_TOPIC_NAME "-0/quorum-state", path), text) > 0 ||
           read_file(path_of(k, META_TOPIC_NAME "-0/00000000000000000000.log", path), text) > 0;
}

static int read_mark(struct keeper *k, char *err, size_t cap)
{
    char path[SL_PATH_BYTES], text[FILE_MAX];
    if (access(path_of(k, KEEPER_MARK, path), F_OK))
        return 0;
    int n = read_file(path, text);
    k->clustered = true;
    k->cluster = znode_read_cluster(znode_parse(text, (size_t)SL_MAX(n, 0), &k->session.arena));
    if (k->cluster.id[0] && k->cluster.lineage[0])
        return 0;
    snprintf(err, cap, "%s: %s; every broker of the cluster has the same file", path,
             n < 0 ? strerror(-n) : "it is damaged");
    return -EINVAL;
}

// ---- asking ZooKeeper -----------------------------------------------------------------------------------------------------
static bool is_denial(int rc)
{
    return rc == ZNOAUTH || rc == ZAUTHFAILED || rc == ZINVALIDACL;
}

// What an empty directory becomes: ZOK. ZNOTHING: it is too early to say. Or ZooKeeper's denial.
static int settle(struct keeper *k, bool may_found)
{
    const struct sight *s = &k->sight;
    if (keeper_vacant(k)) {
        k->cluster.lineage[0] = 0;
        int rc = may_found ? keeper_register(k) : ZNODEEXISTS;
        return is_denial(rc)                                                 ? rc
               : rc != ZNODEEXISTS && rc != ZBADVERSION && k->session.handle ? ZOK
                                                                             : ZNOTHING;
    }
    if (!s->cluster_node.exists) // it was founded in the middle of the look
        return k->session.changed ? ZNOTHING : ZOK;
    if (s->cluster.founder >= 0 && !s->cluster.lineage[0])
        return ZNOTHING;
    if (s->cluster.founder >= 0 && (!k->cluster.id[0] || !strcmp(k->cluster.id, s->cluster.id))) {
        sl_log(SL_INFO, "zookeeper", "joining cluster %s, with %u running brokers", s->cluster.id, s->others);
        k->cluster = s->cluster;
        k->clustered = true;
    }
    return ZOK;
}

// Each broker that went on would found a cluster of its own, and clients would write to all of them.
static int refuse_denied(const struct keeper *k, int rc, char *err, size_t cap)
{
    snprintf(
        err, cap,
        "zookeeper.connect=%s: ZooKeeper denies access (%s), so this new broker can neither join nor found a "
        "cluster; give it a path that needs no authentication, or remove zookeeper.connect for a standalone "
        "broker",
        k->session.connect, zerror(rc));
    return -EACCES;
}

static int consult(struct keeper *k, bool empty, char *err, size_t cap)
{
    struct zk_session *z = &k->session;
    const struct sight *s = &k->sight;
    uint64_t found_at = 0, expiry = 0;
    for (;; zk_idle(z, PAUSE_MS)) {
        k->waiting();
        int rc =
            z->handle || zk_connect(z, empty ? GLANCE_MS : GLANCE_MS / 6) ? keeper_look(k) : ZCONNECTIONLOSS;
        if (empty && is_denial(rc))
            return refuse_denied(k, rc, err, cap);
        if (rc) {
            if (!empty) // each new broker that went on would found a cluster of its own
                return 0;
            SL_LOG_EVERY(10000, SL_INFO, "zookeeper",
                         "waiting for %s, to learn whether there are other brokers; for a standalone broker, "
                         "remove zookeeper.connect",
                         z->connect);
            found_at = zk_now_ms() + YIELD_MS; // to a broker that has not waited
            zk_disconnect(z);
            continue;
        }
        if (!s->rival ||
            (empty ? s->cluster.founder < 0 : strcmp(s->cluster.lineage, k->cluster.lineage) != 0)) {
            rc = empty ? settle(k, zk_now_ms() >= found_at) : ZOK;
            if (rc != ZNOTHING)
                return rc ? refuse_denied(k, rc, err, cap) : 0;
        } else if (!expiry) {
            sl_log(SL_INFO, "zookeeper", "%s is taken; waiting for that session to expire", k->own_path);
            expiry = zk_now_ms() + (uint64_t)(z->handle ? zoo_recv_timeout(z->handle) : z->timeout_ms) +
                     EXPIRY_SLACK_MS;
        } else if (zk_now_ms() > expiry) {
            snprintf(err, cap,
                     "broker.id=%d: another running broker has this id in %s; each needs its own, and a "
                     "directory of its own",
                     k->id, z->connect);
            return -EEXIST;
        }
    }
}

// ---- keeper.h -------------------------------------------------------------------------------------------------------------
static int decide(struct keeper *k, struct config *cfg, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    snprintf(k->own_path, sizeof(k->own_path), "/brokers/ids/%d", k->id);
    snprintf(k->cluster.id, sizeof(k->cluster.id), "%s", cfg_str(cfg, CFG_SLUICE_CLUSTER_ID));
    k->imported = !access(path_of(k, "meta.properties.zookeeper", path), F_OK);
    int rc = read_mark(k, err, cap);
    if (rc || (!read_identity(k) &&
               !access(path_of(k, "meta.properties", path), F_OK))) // the boot says what is wrong with it
        return rc;
    rc = consult(k, !k->clustered && !has_log(k), err, cap);
    return rc || !k->clustered ? rc : config_join_zookeeper(cfg, k->cluster.id, err, cap);
}

int keeper_open(struct config *cfg, void (*waiting)(void), struct keeper **out, char *err, size_t cap)
{
    *out = NULL;
    if (!cfg_uses_zookeeper(cfg))
        return keeper_check_unused(cfg, err, cap);
    struct keeper *k = calloc(1, sizeof(*k));
    if (!k || !(k->bridge = bridge_create(k)))
        sl_panic("out of memory for ZooKeeper's client");
    k->cfg = cfg;
    k->waiting = waiting;
    k->id = k->cluster.founder = (int32_t)cfg_int(cfg, CFG_NODE_ID);
    k->controller_epoch = k->box.controller_epoch = -1;
    k->session.connect = cfg_str(cfg, CFG_ZOOKEEPER_CONNECT);
    k->session.timeout_ms =
        (int)SL_MIN(SL_MAX(cfg_int(cfg, CFG_ZOOKEEPER_SESSION_TIMEOUT_MS), 1000), 3600000);
    k->session.bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = k->session.bell < 0 ? -errno : 0;
    arena_init(&k->session.arena, ARENA_BYTES);
    pthread_mutex_init(&k->box.lock, NULL);
    if (rc)
        snprintf(err, cap, "no descriptor for ZooKeeper's client: %s", strerror(-rc));
    rc = rc ? rc : decide(k, cfg, err, cap);
    if (rc)
        (void)keeper_close(k, false);
    else
        *out = k;
    return rc;
}

struct raft_arbiter *keeper_arbiter(struct keeper *k)
{
    return k && k->clustered ? bridge_arbiter(k->bridge) : NULL;
}

int keeper_start(struct keeper *k, struct reactor *r, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    sigset_t all, before;
    if (!k)
        return 0;
    k->r = r;
    int rc = !read_identity(k)                                             ? -EIO
             : k->clustered && access(path_of(k, KEEPER_MARK, path), F_OK) ? write_mark(k)
                                                                           : 0;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = rc ? rc : -pthread_create(&k->thread, NULL, keeper_thread, k);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc) {
        snprintf(err, cap, "ZooKeeper's client cannot start with %s: %s", path_of(k, "", path),
                 strerror(-rc));
        return rc;
    }
    k->running = true;
    (void)pthread_setname_np(k->thread, "zookeeper");
    bridge_start(k->bridge);
    return 0;
}

// False: it is held up in the name server, or by a frozen ZooKeeper, and goes with the process.
static bool end_thread(struct keeper *k)
{
    struct timespec until;
    k->session.quit = true;
    (void)eventfd_write(k->session.bell, 1);
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec++;
    return !k->running || !pthread_timedjoin_np(k->thread, NULL, &until);
}

bool keeper_close(struct keeper *k, bool clean)
{
    if (!k)
        return false;
    bool ended = end_thread(k), grows = k->grows && clean;
    int rc = grows ? write_mark(k) : 0;
    if (rc)
        sl_log(SL_ERROR, "zookeeper", KEEPER_MARK " cannot be written: %s", strerror(-rc));
    bridge_destroy(k->bridge);
    if (ended) {
        zk_disconnect(&k->session);
        close(k->session.bell);
        arena_free(&k->session.arena);
        sbuf_free(&k->box.topics);
        for (int i = 0; i < ORDERS; i++)
            sbuf_free(&k->box.orders[i].text);
        free(k);
    }
    return grows && !rc;
}
