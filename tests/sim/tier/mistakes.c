// What happens to a stopped node's tiered logs before it starts: files decay or get lost, and recalls are interrupted; see tiering.h.
#include "tests/sim/tier/tiering_private.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/bucket/bucket.h"
#include "engine/io/fiber.h"
#include "engine/log/aborted.h"
#include "engine/log/format/txnindex.h"
#include "engine/meta/tier/recall.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/alarms.h"

enum { PATH_BYTES = 200, FILES_MAX = 512, TEXT_BYTES = 16384 };

// ---- files ------------------------------------------------------------------------------------------------------------------
static bool remove_file(struct tiering *t, struct sim_host *host, const char *path)
{
    char removed[PATH_BYTES];
    // On its own drive, under a name that brokers ignore.
    snprintf(removed, sizeof(removed), "%.*s/removed.%u", (int)strcspn(path + 1, "/") + 1, path,
             t->removals++);
    if (sim_disk_rename(host, path, removed))
        return false;
    alarms_allow(host, path, ALARM_AUXILIARY);
    run_say(t->r, "%s is deleted", path);
    return true;
}

static bool flip_bit(struct tiering *t, struct sim_host *host, const char *path, uint64_t pos, uint8_t mask)
{
    uint8_t byte;
    if (sim_disk_read(host, path, pos, &byte, 1) != 1)
        return false;
    byte ^= mask;
    alarms_allow(host, path, strstr(path, ".log") ? ALARM_SEGMENT : ALARM_AUXILIARY);
    run_say(t->r, "byte %" PRIu64 " of %s decays", pos, path);
    return !sim_disk_poke(host, path, pos, &byte, 1);
}

static void replace_text(struct tiering *t, struct sim_host *host, const char *path, const char *text,
                         size_t n)
{
    if (remove_file(t, host, path) && !sim_disk_create(host, path))
        (void)sim_disk_poke(host, path, 0, text, n);
}

static bool is_clean(struct sim_host *host, const char *dir)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof(path), "%s/sluice.journal.d", dir);
    if (sim_disk_size(host, path) != -ENOENT)
        return false;
    snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", dir);
    return sim_disk_size(host, path) >= 0;
}

// One replica on a disk.
struct victim {
    struct tiering *t;
    struct ledger *l;
    int32_t node;
    struct sim_host *host;
    const char *log_dir;
    char dir[PATH_BYTES / 2];
    int64_t bases[FILES_MAX];
    uint32_t n;
};

static void see_segment(void *arg, const char *path, uint64_t size)
{
    struct victim *v = arg;
    if (!strcmp(path + strlen(path) - 4, ".log") && v->n < FILES_MAX)
        v->bases[v->n++] = strtoll(strrchr(path, '/') + 1, NULL, 10);
}

static int64_t segment_file(const struct victim *v, uint32_t i, const char *suffix, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/%020" PRId64 ".%s", v->dir, v->bases[i], suffix);
    return sim_disk_size(v->host, path);
}

static bool spoil(const struct victim *v, uint32_t i, const char *suffix)
{
    struct run *r = v->t->r;
    char path[PATH_BYTES];
    int64_t size = segment_file(v, i, suffix, path);
    if (size <= 0 || run_chance(r, 1, 3))
        return remove_file(v->t, v->host, path);
    return flip_bit(v->t, v->host, path, run_below(r, (uint32_t)size), (uint8_t)(1u << run_below(r, 8)));
}

// ---- damage -----------------------------------------------------------------------------------------------------------------
// Without the file the log start is that of the marks, so it has to be there already.
static bool is_marked(const struct ledger *l)
{
    int64_t marked = 0;
    objects_each(o, &l->t->store, l->prefix)
    {
        marked = o->kind == OBJECT_MARK ? SL_MAX(marked, o->mark.offset) : marked;
    }
    return marked == l->log_start && l->permits.asked <= marked;
}

static bool is_uploaded(const struct ledger *l, int64_t offset)
{
    objects_each(o, &l->t->store, l->prefix)
    {
        if (o->kind == OBJECT_RECORDS && o->records.end > offset)
            return true;
    }
    return false;
}

static void lose_tier_file(const struct victim *v)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof(path), "%s/sluice.tier", v->dir);
    if (v->l->cfg.tiered && is_marked(v->l) && remove_file(v->t, v->host, path))
        v->l->lost_file = true;
}

// The records of one batch, of which at least two other replicas have a sound copy.
static void rot_records(const struct victim *v, uint32_t i)
{
    struct ledger *l = v->l;
    struct batch_info b;
    char path[PATH_BYTES];
    uint8_t head[BATCH_HEADER_SIZE];
    uint32_t copies = 0;
    for (int32_t node = 1; node <= TIERING_NODES; node++) {
        const struct replica_view *other = ledger_replica(l, node);
        copies += other && other->ends.high_watermark >= v->bases[i + 1];
    }
    if (copies < 2 || l->rot.host || segment_file(v, i, "log", path) <= 0 ||
        sim_disk_read(v->host, path, 0, head, sizeof(head)) != sizeof(head) ||
        batch_parse(head, sizeof(head), &b) != -EAGAIN)
        return;
    uint32_t pos = BATCH_RECORDS + run_below(v->t->r, b.size - BATCH_RECORDS);
    if (flip_bit(v->t, v->host, path, pos, 1))
        l->rot = (struct rot){v->host, strdup(path), sim_disk_id(v->host, path), pos};
}

// A broker without replicas loses the file, or its newest entries, as when its journal is given up.
static void spoil_epochs(const struct victim *v)
{
    char path[PATH_BYTES], text[TEXT_BYTES];
    struct epoch_cache epochs = {0};
    struct sbuf older = {0};
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", v->dir);
    int64_t n = sim_disk_read(v->host, path, 0, text, sizeof(text));
    if (n <= 0 || epoch_cache_parse(&epochs, text, (size_t)n))
        return;
    uint32_t kept = run_below(v->t->r, epochs.count + 1);
    if (kept && kept < epochs.count) { // later batches then seem to have a wrong epoch
        alarms_allow(v->host, path, ALARM_SEGMENT);
        v->l->has_wrong_epochs = true;
    }
    epochs.count = kept;
    SL_ASSERT(!epoch_cache_print(&epochs, &older));
    replace_text(v->t, v->host, path, older.data, older.len);
    v->l->lost_epochs = true;
    sbuf_free(&older);
    epoch_cache_destroy(&epochs);
}

// A journal is given up when the segments have all of its records. The broker then knows nothing of a clean shutdown, nor where the
// disk's records of this partition begin. It is left the other partitions' log starts, which their readers have seen.
static void give_up_journal(const struct victim *v)
{
    const struct log_ends *e = &v->l->replicas[v->node - 1].ends;
    char path[PATH_BYTES], text[TEXT_BYTES] = "", line[64];
    snprintf(path, sizeof(path), "%s/log-start-offset-checkpoint", v->log_dir);
    snprintf(line, sizeof(line), "\n%s %d ", v->l->topic, v->l->partition);
    int64_t n = sim_disk_read(v->host, path, 0, text, sizeof(text) - 1);
    bool has_remote = e->log_start < SL_MIN(e->local_start, v->bases[0]); // a recall may have run since
    char *digit = n > 0 && has_remote ? strstr(text, line) : NULL;
    if (!digit)
        return;
    for (digit += strlen(line); *digit && *digit != '\n'; digit++)
        *digit = '0';
    replace_text(v->t, v->host, path, text, (size_t)n);
    spoil_epochs(v);
    snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", v->log_dir);
    (void)remove_file(v->t, v->host, path);
}

static void damage(const struct victim *v)
{
    struct run *r = v->t->r;
    char path[PATH_BYTES];
    uint32_t i = run_below(r, v->n - 1), what = run_below(r, 8);
    bool clustered = v->t->nodes[v->node - 1].clustered;
    if (what == 0)
        (void)spoil(v, i, "index");
    else if (what == 1 && segment_file(v, i, "timeindex", path) >= 0)
        (void)remove_file(v->t, v->host, path);
    else if (what == 2) // that of the first segment is all that is left of earlier producers
        (void)spoil(v, i + 1, "snapshot");
    else if (what >= 6 && clustered)
        rot_records(v, i);
    else if (what >= 6 && !v->t->placed)
        spoil_epochs(v);
    // A standalone broker's story reads committed records in the end, when those of such a topic are uploaded. They may
    // still be local too, so the index must be one that an upload has yet to correct.
    bool leaves = v->t->placed || (v->l->cfg.tiered && !v->t->expendable(v->l->topic));
    for (uint32_t k = 0; what >= 3 && what < 6 && leaves && k + 1 < v->n; k++)
        if (segment_file(v, (i + k) % (v->n - 1), "txnindex", path) > 0 &&
            (v->t->placed || !is_uploaded(v->l, v->bases[(i + k) % (v->n - 1)])) &&
            spoil(v, (i + k) % (v->n - 1), "txnindex")) {
            // Without checksums, as in a log that Kafka wrote, only the upload can notice.
            snprintf(path, sizeof(path), "%s/" ABORTED_SUMS_FILE, v->dir);
            (void)remove_file(v->t, v->host, path);
            v->l->misleads |= 1u << v->node;
            return;
        }
}

static bool find_victim(struct victim *v, const struct tiering_node *n)
{
    for (uint32_t i = 0; i < n->dirs_n && !v->n; i++) {
        v->log_dir = n->dirs[i];
        snprintf(v->dir, sizeof(v->dir), "%.32s/%s-%d", n->dirs[i], v->l->topic, v->l->partition);
        sim_disk_walk(v->host, v->dir, see_segment, v);
    }
    return v->n > 0;
}

void tiering_mend(struct tiering *t)
{
    for (struct ledger *l = t ? t->ledgers : NULL; l; l = l->next) {
        struct rot *x = &l->rot;
        if (x->path && sim_disk_id(x->host, x->path) == x->file)
            (void)flip_bit(t, x->host, x->path, x->position, 1);
        x->path = NULL;
    }
}

// ---- recalls ----------------------------------------------------------------------------------------------------------------
struct recalling {
    struct tier_recall how;
    struct tiering_node *node;
    int rc;
    bool done;
};

static int connect_store(struct tier_recall *how)
{
    const struct access *a = &SL_CONTAINER_OF(how, struct recalling, how)->node->access;
    how->port = bucket_port_create(a->bucket, reactor_current());
    how->cluster_id = a->t->cluster_id;
    how->store_name = bucket_name(a->bucket);
    return 0;
}

static void recall_fiber(void *arg)
{
    struct recalling *x = arg;
    const struct tiering_node *n = x->node;
    struct store *dirs[TIERING_DIRS];
    struct config *cfg = config_new();
    machine_set(cfg, "log.dirs", "%s", n->dirs[0]);
    machine_set(cfg, "metadata.log.dir", "%s", n->metadata_dir);
    tiering_configure(n->access.t, n->access.node, cfg);
    SL_ASSERT(!config_finish(cfg, x->how.err, sizeof(x->how.err)));
    x->how = (struct tier_recall){.cfg = cfg, .dirs = dirs, .connect = connect_store};
    while (x->how.dirs_n < n->dirs_n && !x->rc) {
        struct store *s =
            store_open(reactor_current(), n->dirs[x->how.dirs_n], 0, x->how.err, sizeof(x->how.err), &x->rc);
        if (s)
            dirs[x->how.dirs_n++] = s;
    }
    x->rc = x->rc ? x->rc : tier_recall(&x->how);
    x->done = true;
}

static bool is_done(void *recalling)
{
    return ((struct recalling *)recalling)->done;
}

// A recall may refuse what the operator has spoilt, and fail with its disk or the store.
static bool may_lack_objects(const struct tiering *t, const struct tiering_node *n)
{
    bool may = n->access.saw_other_store;
    for (const struct ledger *l = t->ledgers; l; l = l->next)
        may |= l->lost_file || l->lost_epochs || l->deleted || l->unstable || !l->cfg.tiered;
    return may;
}

int tiering_recall(struct tiering *t, int32_t node, struct sim_host *host, uint64_t ns)
{
    struct run *r = t->r;
    struct recalling *x = calloc(1, sizeof(*x));
    struct sim_process *p = sim_process_create(r->w, host);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(x && g);
    x->node = &t->nodes[node - 1];
    x->node->access.saw_other_store = false;
    SL_ASSERT(fiber_spawn(reactor_group_get(g, 0), recall_fiber, x, 0));
    sim_attach(p, g);
    run_say(r, "node %d is recalled", node);
    (void)sim_run(r->w, ns, is_done, x);
    run_say(r, "the recall %s %s",
            !x->done ? "is interrupted"
            : x->rc  ? "fails:"
                     : "has ended",
            x->done && x->rc ? x->how.err : "");
    if (x->done && x->rc == -ENODATA && !may_lack_objects(t, x->node))
        run_fail(r, "the recall of node %d fails: %s", node, x->how.err);
    if (!t->placed && run_chance(r, 1, 2))
        sim_power_cut(host);
    else
        sim_process_kill(p);
    sim_detach(p);
    r->sum->recalls += x->done && !x->rc;
    return x->done ? x->rc : -EINTR;
}

static bool awaits_recall(const struct tiering *t, int32_t node)
{
    for (const struct ledger *l = t->ledgers; l; l = l->next) {
        const struct log_ends *e = &l->replicas[node - 1].ends;
        if (!l->deleted && l->cfg.copy_disabled && e->log_start < e->local_start)
            return true;
    }
    return false;
}

// ---- what stories call ------------------------------------------------------------------------------------------------------
bool tiering_wants_stop(struct tiering *t, int32_t node)
{
    if (!t || t->calm || t->stop_node != node)
        return false;
    t->stop_node = 0;
    return true;
}

void tiering_before_start(struct tiering *t, int32_t node, struct sim_host *host)
{
    if (!t || t->calm)
        return;
    struct run *r = t->r;
    const struct tiering_node *n = &t->nodes[node - 1];
    bool clean = t->errs && n->dirs_n;
    for (uint32_t i = 0; i < n->dirs_n; i++)
        clean &= is_clean(host, n->dirs[i]);
    for (uint32_t tries = clean ? 4 : 1; tries; tries--) {
        struct victim v = {.t = t, .l = ledger_pick(t), .node = node, .host = host};
        if (!v.l || v.l->unstable || !find_victim(&v, n))
            continue;
        if (tries == 1 && run_chance(r, 1, 4))
            lose_tier_file(&v);
        else if (clean && v.n > 1)
            damage(&v);
        if (clean && tries == 1 && !t->placed && !v.l->lost_file && run_chance(r, 1, 3)) {
            give_up_journal(&v);
            clean = is_clean(host, v.log_dir);
        }
    }
    if (!clean || !run_chance(r, awaits_recall(t, node) ? 7 : 4, 8))
        return;
    for (uint32_t runs = 1 + run_below(r, 3); runs; runs--)
        if (!tiering_recall(t, node, host, run_chance(r, 1, 2) ? 500 * MS : run_skewed(r, MS, 100 * MS)))
            break;
}
