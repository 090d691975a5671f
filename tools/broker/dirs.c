// The log directories of a broker: each is a store of its own, with its lock, life, journals and recovery, and a shard at
// each place. See docs/internals/dirs.md for what happens to one that fails.
#include "tools/broker/broker_private.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/config/memory_plan.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/recover.h"
#include "engine/log/recover/sizes.h"
#include "engine/meta/dir_moves.h"
#include "engine/meta/tier/foreign.h"
#include "engine/meta/node/incarnation.h"
#include "engine/shard/start.h"
#include "tools/broker/generations.h"
#include "tools/broker/quorum_check.h"
#include "engine/raft/survey.h"
#include "engine/meta/standalone/survey.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RESERVED_IDS = 100 };

bool dir_up(const struct bdir *d)
{
    return d->store && !d->given_up;
}

// ---- which they are -------------------------------------------------------------------------------------------------------
static bool same_path(const char *a, const char *b)
{
    size_t n = strlen(a), k = strlen(b);
    while (n > 1 && a[n - 1] == '/')
        n--;
    while (k > 1 && b[k - 1] == '/')
        k--;
    return n == k && !memcmp(a, b, n);
}

static int list(struct broker *b)
{
    const struct cfg_list *dirs = cfg_list(b->cfg, CFG_LOG_DIRS);
    const char *meta = cfg_str(b->cfg, CFG_METADATA_LOG_DIR);
    if (dirs->count >= SHARD_DIRS_MAX)
        return boot_fail(b, -EINVAL, "log.dirs: %zu directories given; at most %d are served", dirs->count,
                         SHARD_DIRS_MAX - 1);
    b->dirs = calloc(dirs->count + 1, sizeof(*b->dirs));
    if (!b->dirs)
        return boot_fail(b, -ENOMEM, "out of memory for the log directories");
    b->meta_dir = UINT32_MAX;
    for (size_t i = 0; i < dirs->count; i++) {
        struct bdir *d = &b->dirs[b->dirs_n];
        snprintf(d->path, sizeof(d->path), "%s", dirs->items[i]);
        d->data = true;
        d->shards_n = cfg_is_broker(b->cfg) ? b->placement.shards : 0;
        for (uint32_t k = 0; k < b->dirs_n; k++)
            if (same_path(b->dirs[k].path, d->path))
                return boot_fail(b, -EINVAL, "log.dirs: %s is given twice", d->path);
        if (same_path(meta, d->path))
            b->meta_dir = b->dirs_n;
        b->dirs_n++;
    }
    if (b->meta_dir == UINT32_MAX) {
        b->meta_dir = b->dirs_n;
        struct bdir *d = &b->dirs[b->dirs_n++];
        snprintf(d->path, sizeof(d->path), "%s", meta);
        d->shards_n = cfg_clustered(b->cfg) ? 0 : 1; // the quorum's log needs none
    }
    return 0;
}

// ---- giving one up --------------------------------------------------------------------------------------------------------
// What the disk or its mount is to blame for. Anything else (another broker's lock, a foreign or damaged directory) needs a
// decision, and the start is refused.
static bool is_disk_error(int rc)
{
    static const int codes[] = {EIO, EACCES, EPERM, EROFS, ENOTDIR, ENOENT, ELOOP, ENOSPC, EDQUOT, ENOTBLK};
    for (size_t i = 0; i < SL_ARRAY_LEN(codes); i++)
        if (rc == -codes[i])
            return true;
    return false;
}

static bool others_up(const struct broker *b, uint32_t dir)
{
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (i != dir && b->dirs[i].data && dir_up(&b->dirs[i]) && !b->dirs[i].offline)
            return true;
    return false;
}

int dir_give_up(struct broker *b, uint32_t dir, int rc, const char *why)
{
    struct bdir *d = &b->dirs[dir];
    if (!is_disk_error(rc) || dir == b->meta_dir || !others_up(b, dir))
        return boot_fail(b, rc, "%s", why);
    if (!d->given_up)
        sl_log(SL_ERROR, "broker", "dir=%s is offline, its partitions are not served: %s", d->path, why);
    d->given_up = true;
    for (uint32_t i = 0; i < d->shards_n; i++)
        if (d->shards[i])
            shard_give_up(d->shards[i], rc);
    if (b->meta)
        meta_dir_given_up(b->meta, dir);
    return 0;
}

// ---- opening --------------------------------------------------------------------------------------------------------------
struct opening {
    struct broker *b;
    struct bdir *d;
    struct fiber_wait *wait;
    int rc;
    char err[900];
};

static void open_fiber(void *arg)
{
    struct opening *o = arg;
    const struct start_options how = {.unreadable_is_torn =
                                          cfg_bool(o->b->cfg, CFG_SLUICE_UNREADABLE_IS_TORN),
                                      .memory = memory_plan_of(o->b->cfg).recovery / o->b->dirs_n,
                                      .first = &meta_topic_uuid};
    o->rc = start_open(o->d->path, &how, &o->d->store, o->err, sizeof(o->err));
    bool has_peers = cfg_clustered(o->b->cfg);
    if (o->d->store && o->rc == -EIO && !has_peers)
        sl_log(SL_ERROR, "broker",
               "a journal cannot be read: check the disk, and start again. If that fails too after a power "
               "failure, start once with sluice.unreadable.is.torn=true dir=%s",
               o->d->path);
    else if (o->d->store && (o->rc == -EUCLEAN || o->rc == -EIO))
        sl_log(SL_ERROR, "broker",
               "a journal cannot be read: %s or, to %s, run `mv %s/" JOURNAL_DIR
               " /var/tmp/journal-%lld` and then `sluice log give-up %s --journal`",
               o->rc == -EIO ? "check the disk, and start again. If that fails too, after a power failure "
                               "start once with sluice.unreadable.is.torn=true"
                             : "put its files back",
               has_peers
                   ? "rebuild its replicas from the others, and give up the records that no other replica has"
                   : "give up the records that are only there",
               o->d->path, (long long)reactor_wall_ms(reactor_current()), o->d->path);
    fiber_wait_done(o->wait);
}

// While others are still to be opened none of them counts as gone: dir_give_up cannot tell yet.
static int opened(struct broker *b, const struct opening *all)
{
    uint32_t up = 0, bad = 0;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        const struct opening *o = &all[i];
        if (o->rc && (i == b->meta_dir || !is_disk_error(o->rc)))
            return boot_fail(b, o->rc, "%s", o->err);
        if (o->rc) {
            bad = i;
            o->d->given_up = true;
            sl_log(SL_ERROR, "broker", "dir=%s is offline, its partitions are not served: %s", o->d->path,
                   o->err);
        }
        up += o->d->data && dir_up(o->d);
    }
    return up ? 0 : boot_fail(b, all[bad].rc, "no directory of log.dirs can be opened: %s", all[bad].err);
}

// All at the same time: they are disks of their own, and reading journals is what takes long.
static int open_all(struct broker *b)
{
    struct opening *all = calloc(b->dirs_n, sizeof(*all));
    struct fiber_wait wait = {0};
    if (!all)
        return boot_fail(b, -ENOMEM, "out of memory for the log directories");
    fiber_wait_add(&wait, b->dirs_n);
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        all[i] = (struct opening){.b = b, .d = &b->dirs[i], .wait = &wait};
        if (!fiber_spawn(reactor_group_get(b->group, 0), open_fiber, &all[i], 512 << 10))
            sl_panic("out of memory for a fiber");
    }
    fiber_wait(&wait);
    int rc = opened(b, all);
    free(all);
    return rc;
}

// ---- do they belong together? ---------------------------------------------------------------------------------------------
static bool is_reserved(const struct sl_uuid *id)
{
    return sl_uuid_msb(id) == 0 && (int64_t)be64_load(id->b + 8) < RESERVED_IDS;
}

static int check_identity(struct broker *b, uint32_t dir, const struct store_identity *ref)
{
    const struct bdir *d = &b->dirs[dir];
    struct store_identity si;
    int64_t node = cfg_int(b->cfg, CFG_NODE_ID);
    if (!store_get_identity(d->store, &si))
        return boot_fail(b, -EINVAL, "%s: meta.properties is missing or unreadable", d->path);
    if (si.node_id != node)
        return boot_fail(b, -EINVAL, "node.id=%lld: %s/meta.properties was written by node.id=%d",
                         (long long)node, d->path, si.node_id);
    if (strcmp(si.cluster_id, ref->cluster_id) != 0)
        return boot_fail(b, -EINVAL, "%s/meta.properties is of cluster.id=%s, and %s is of cluster.id=%s",
                         d->path, si.cluster_id, b->dirs[b->meta_dir].path, ref->cluster_id);
    if (sl_uuid_is_zero(&si.directory_id))
        return 0;
    if (is_reserved(&si.directory_id))
        return boot_fail(b, -EINVAL, "%s/meta.properties has a reserved directory.id", d->path);
    for (uint32_t i = 0; i < dir; i++) {
        struct store_identity other;
        if (dir_up(&b->dirs[i]) && store_get_identity(b->dirs[i].store, &other) &&
            sl_uuid_eq(&other.directory_id, &si.directory_id))
            return boot_fail(b, -EINVAL, "%s and %s have the same directory.id: one is a copy of the other",
                             b->dirs[i].path, d->path);
    }
    return 0;
}

static int note_partition(void *arg, const struct io_dirent *e)
{
    if (e->is_dir && strcmp(e->name, JOURNAL_DIR) != 0 && strcmp(e->name, "lost+found") != 0)
        *(bool *)arg = true;
    return 0;
}

// The metadata log lies in its own directory alone, and where it is missing there are no partitions.
static int check_contents(struct broker *b, uint32_t dir, bool has_metadata)
{
    const struct bdir *d = &b->dirs[dir];
    struct io_stat st;
    char path[SL_PATH_BYTES];
    bool any = false;
    snprintf(path, sizeof(path), "%s/" META_TOPIC_NAME "-0", d->path);
    if (fio_stat(path, &st) == 0)
        return boot_fail(b, -EINVAL, "%s is not in metadata.log.dir, which is %s: correct that key", path,
                         b->dirs[b->meta_dir].path);
    int rc = has_metadata ? 0 : fio_listdir(d->path, note_partition, &any);
    if (rc)
        return dir_give_up(b, dir, rc, strerror(-rc));
    return any ? boot_fail(b, -EUCLEAN,
                           "%s holds partitions, but %s has no metadata log: set metadata.log.dir to the "
                           "directory that has " META_TOPIC_NAME "-0, " META_LOSS_REMEDY,
                           d->path, b->dirs[b->meta_dir].path, b->dirs[b->meta_dir].path)
               : 0;
}

// A cluster has other replicas to prefer (recover_node.c). A standalone broker would serve logs that lack acknowledged records.
static int check_journal(struct broker *b, const struct bdir *d)
{
    if (cfg_clustered(b->cfg) || !store_lost_journal(d->store) || SL_CANARY(JOURNAL_NOT_MISSED))
        return 0;
    if (!store_journal_is_given_up(d->store))
        return boot_fail(
            b, -EUCLEAN,
            "%s/sluice.journal.d is missing after an unclean shutdown, and acknowledged records with "
            "it: put it back or, to start without these records, run `sluice log give-up %s --journal`",
            d->path, d->path);
    sl_log(SL_WARN, "broker", "the journal was given up: records that were only there are lost dir=%s",
           d->path);
    return 0;
}

// A broker fetches the metadata again. Controllers whose metadata disks are all unmounted would form a new cluster, and set every
// partition aside, so there the operator has to say that the disk is new.
static int check_new_metadata_dir(struct broker *b, const struct bdir *other, struct store_identity *ref)
{
    const char *path = b->dirs[b->meta_dir].path, *configured = cfg_str(b->cfg, CFG_SLUICE_CLUSTER_ID);
    (void)store_get_identity(other->store, ref);
    if (!cfg_clustered(b->cfg))
        return boot_fail(
            b, -EINVAL,
            "%s is formatted, but %s, where the metadata log belongs, is empty: mount its disk, or "
            "restore a backup of all directories",
            other->path, path);
    if (!cfg_is_controller(b->cfg) && !strcmp(configured, ref->cluster_id))
        return 0;
    bool joins = cfg_is_controller(b->cfg) && !cfg_list(b->cfg, CFG_CONTROLLER_QUORUM_VOTERS)->count;
    return boot_fail(
        b, -EINVAL,
        "%s is formatted, but %s, where the metadata log belongs, is empty: mount its disk or, if that "
        "was replaced and other controllers have the metadata, run `sluice format --ignore-formatted%s "
        "--cluster-id=%s --config FILE`",
        other->path, path, joins ? " --no-initial-controllers" : "", ref->cluster_id);
}

static int check_all(struct broker *b)
{
    const struct bdir *md = &b->dirs[b->meta_dir];
    struct store_identity ref;
    struct io_stat st;
    char path[SL_PATH_BYTES];
    bool formatted = store_get_identity(md->store, &ref);
    snprintf(path, sizeof(path), "%s/" META_TOPIC_NAME "-0", md->path);
    bool has_metadata = fio_stat(path, &st) == 0 || cfg_clustered(b->cfg); // there it is fetched again
    has_metadata = has_metadata || meta_is_given_up(md->path);
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        if (!dir_up(&b->dirs[i]) || store_kind(b->dirs[i].store) == STORE_EMPTY)
            continue;
        int rc = formatted ? 0 : check_new_metadata_dir(b, &b->dirs[i], &ref);
        rc = rc ? rc : check_identity(b, i, &ref);
        rc = rc ? rc : check_journal(b, &b->dirs[i]);
        if (!rc && i != b->meta_dir)
            rc = check_contents(b, i, has_metadata);
        if (rc)
            return rc;
    }
    return 0;
}

// Apache Kafka cannot have run on a directory since our journal was put there.
static int check_not_tiered(struct broker *b)
{
    const char *paths[SHARD_DIRS_MAX];
    size_t n = 0;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        const struct bdir *d = &b->dirs[i];
        if (dir_up(d) && d->data && d->shards_n &&
            (store_kind(d->store) == STORE_CLEAN || store_kind(d->store) == STORE_UPSTREAM))
            paths[n++] = d->path;
    }
    return tiered_check(b->dirs[b->meta_dir].path, paths, n, b->text, sizeof(b->text));
}

// ---- identities -----------------------------------------------------------------------------------------------------------
static void look_at_cluster_id(const struct broker *b, const char *stored)
{
    const char *wanted = cfg_str(b->cfg, CFG_SLUICE_CLUSTER_ID);
    if (*wanted && strcmp(wanted, stored) != 0)
        sl_log(SL_WARN, "broker", "the directory keeps its cluster.id=%s; %s is for new ones", stored,
               wanted);
}

static int identify_meta(struct broker *b, struct meta_identity *id)
{
    struct bdir *d = &b->dirs[b->meta_dir];
    struct store_identity si;
    char err[512];
    int rc = store_mark_dirty(d->store); // before anything is written or removed (S11)
    if (rc)
        return boot_fail(b, rc, "%s: %s", d->path, strerror(-rc));
    if (!store_get_identity(d->store, &si)) {
        if (cfg_clustered(b->cfg) && !*cfg_str(b->cfg, CFG_SLUICE_CLUSTER_ID))
            return boot_fail(b, -EINVAL,
                             "%s is empty, and a node has to know its cluster: set sluice.cluster.id (in a "
                             "container CLUSTER_ID) to the same id on all nodes, or run `sluice format`",
                             d->path);
        rc = meta_format(d->store, b->cfg, id, err, sizeof(err));
        d->id = id->directory_id;
        return rc ? boot_fail(b, rc, "%s", err) : 0;
    }
    id->node_id = si.node_id;
    id->directory_id = si.directory_id;
    snprintf(id->cluster_id, sizeof(id->cluster_id), "%s", si.cluster_id);
    look_at_cluster_id(b, si.cluster_id);
    if ((b->dirs_n > 1 || cfg_clustered(b->cfg)) && sl_uuid_is_zero(&id->directory_id) &&
        (rc = meta_format_more(d->store, id, &id->directory_id, err, sizeof(err))))
        return boot_fail(b, rc, "%s", err);
    d->id = id->directory_id;
    return 0;
}

static int identify_other(struct broker *b, uint32_t dir, const struct meta_identity *id)
{
    struct bdir *d = &b->dirs[dir];
    struct store_identity si = {0};
    char err[512];
    int rc = store_mark_dirty(d->store);
    if (rc)
        return dir_give_up(b, dir, rc, strerror(-rc));
    (void)store_get_identity(d->store, &si);
    d->id = si.directory_id;
    if (sl_uuid_is_zero(&d->id))
        rc = meta_format_more(d->store, id, &d->id, err, sizeof(err));
    return rc ? dir_give_up(b, dir, rc, err) : 0;
}

// The one that all directories agree on, but for new ones. Before they are marked dirty.
static int64_t clean_epoch(const struct broker *b)
{
    int64_t all = -1;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        const struct bdir *d = &b->dirs[i];
        char path[SL_PATH_BYTES];
        uint8_t *text = NULL;
        size_t n;
        int64_t epoch = -1;
        if (!d->data || !dir_up(d) || store_kind(d->store) == STORE_EMPTY)
            continue;
        snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", d->path);
        bool read =
            !fio_read_file(path, 4096, &text, &n) && !clean_shutdown_parse((const char *)text, n, &epoch);
        free(text);
        if (!read || epoch < 0 || (all >= 0 && epoch != all))
            return -1;
        all = epoch;
    }
    return all;
}

// identify_meta removes .kafka_cleanshutdown, so a cluster node keeps what follows from that file.
static int identify_node(struct broker *b, struct meta_identity *id)
{
    const char *dir = b->dirs[b->meta_dir].path;
    struct raft_survey found;
    int rc = raft_survey_foreign(dir, (int32_t)cfg_int(b->cfg, CFG_NODE_ID), &found);
    if (found.verdict == RAFT_START_REFUSED)
        return boot_fail(b, rc ? rc : -EUCLEAN, "%s; %s", found.finding, found.remedy);
    b->clean_epoch = clean_epoch(b);
    rc = quorum_check_history(b);
    rc = rc ? rc : identify_meta(b, id);
    if (rc)
        return rc;
    incarnation_keep_clean_epoch(dir, b->clean_epoch);
    rc = found.lost & RAFT_LOST_RECORDS ? raft_store_loss(dir, found.lost) : 0;
    return rc ? boot_fail(b, rc, "%s/" REJOIN_FILE ": %s", dir, strerror(-rc)) : 0;
}

int dirs_open(struct broker *b, struct meta_identity *id)
{
    int rc = list(b);
    if (!rc)
        rc = open_all(b);
    if (!rc)
        rc = quorum_check_named(b);
    if (!rc)
        rc = check_all(b);
    if (!rc)
        rc = generations_check(b);
    if (!rc)
        rc = check_not_tiered(b);
    if (!rc)
        rc = cfg_clustered(b->cfg) ? identify_node(b, id) : identify_meta(b, id);
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++)
        if (i != b->meta_dir && dir_up(&b->dirs[i]))
            rc = identify_other(b, i, id);
    id->dirs_n = b->dirs_n;
    for (uint32_t i = 0; i < b->dirs_n; i++)
        id->stores[i] = b->dirs[i].store;
    for (uint32_t i = 0; i < b->dirs_n; i++)
        id->dirs[i] = (struct meta_dir){.path = b->dirs[i].path,
                                        .id = b->dirs[i].id,
                                        .data = b->dirs[i].data,
                                        .online = dir_up(&b->dirs[i])};
    return rc;
}

// ---- shards ---------------------------------------------------------------------------------------------------------------
static uint32_t meta_place(const struct broker *b)
{
    return shard_of(&meta_topic_uuid, 0, b->placement.shards);
}

struct shard *dir_shard(const struct broker *b, uint32_t dir, const struct sl_uuid *topic, int32_t partition)
{
    const struct bdir *d = &b->dirs[dir];
    return d->shards[d->data ? shard_of(topic, partition, b->placement.shards) : 0];
}

// A directory failed while the broker ran. On the reactor of the shard that noticed. Without the metadata log's, or without
// any, there is nothing to go on with.
static void went_offline(void *arg, struct shard *s)
{
    struct broker *b = arg;
    uint32_t dir = shard_dir_no(s);
    struct bdir *d = &b->dirs[dir];
    int none = 0;
    if (atomic_exchange(&d->offline, true))
        return;
    if (dir != b->meta_dir && others_up(b, dir)) {
        meta_dir_failed(b->meta, shard_reactor(s), dir);
        return;
    }
    sl_log(SL_ERROR, "broker", "the broker ends: %s=%s is offline",
           dir == b->meta_dir ? "metadata.log.dir" : "the last of log.dirs, dir", d->path);
    int err = shard_env(s)->failed;
    atomic_compare_exchange_strong(&b->failed, &none, shortage_is_awaited(err) ? err : -EIO);
    reactor_group_stop(b->group);
}

// Directories on one file system share its limits.
static struct disk *disk_of(struct broker *b, struct bdir *d)
{
    for (struct bdir *other = b->dirs; other < d; other++)
        if (d->device && other->device == d->device)
            return &other->disk;
    disk_init(&d->disk, (uint64_t)cfg_int(b->cfg, CFG_SLUICE_DISK_BYTES_PER_SECOND),
              (uint64_t)cfg_int(b->cfg, CFG_SLUICE_DISK_REQUESTS_PER_SECOND));
    d->owns_disk = true;
    return &d->disk;
}

SL_STATIC_ASSERT(METRIC_DISK_USED_REQUESTS - METRIC_DISK_USED_BYTES == DISK_REQUESTS,
                 "a gauge for each unit");

void dirs_sample_disks(struct broker *b, struct reactor *r)
{
    struct disk_share busiest[DISK_UNITS] = {0};
    if (!reactor_metrics(r))
        return;
    for (struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++) {
        if (!d->owns_disk)
            continue;
        disk_use_sample(&d->use, &d->disk, reactor_now(r), busiest);
        (void)iosched_report(r, &d->disk); // an idle shard does not
    }
    for (enum disk_unit u = 0; u < DISK_UNITS; u++) {
        b->health.busiest_disk_limits[u] = busiest[u].limit;
        metric_set_optional(reactor_metrics(r), (enum metric_id)(METRIC_DISK_USED_BYTES + u),
                            busiest[u].limit ? (int64_t)(busiest[u].percent + 0.5) : -1);
    }
}

int dirs_make_shards(struct broker *b, const struct shard_config *common, void (*ready)(void *, int))
{
    meta_move_host(&b->moves);
    for (uint32_t k = 0; k < b->dirs_n; k++) {
        struct bdir *d = &b->dirs[k];
        struct disk *disk = dir_up(d) ? disk_of(b, d) : NULL;
        // Other file systems may write through, allocate at once, or keep dirty pages in a process that a kill can take too.
        d->uncached = dir_up(d) && d->data && !(common->ring.bytes && io_is_ext4_or_xfs(d->path));
        if (d->uncached)
            reactor_count(reactor_current(), METRIC_UNCACHED_DIRS, 1);
        for (uint32_t i = 0; i < d->shards_n && dir_up(d); i++) {
            struct shard_config sc = *common;
            sc.disk = disk;
            sc.ring.bytes = d->data && !d->uncached ? sc.ring.bytes : 0;
            uint32_t place = d->data ? i : meta_place(b);
            sc.shard = sc.journal.shard = i;
            sc.shards = d->shards_n;
            sc.dir_no = k;
            sc.offline = went_offline;
            snprintf(sc.dir, sizeof(sc.dir), "%.*s", (int)sizeof(sc.dir) - 1, d->path);
            snprintf(sc.journal.dir, sizeof(sc.journal.dir), "%.1000s/" JOURNAL_DIR, d->path);
            struct reactor *r = reactor_group_get(b->group, b->placement.shard_reactor[place]);
            d->shards[i] = shard_create(r, d->store, &sc, ready, b);
            if (!d->shards[i])
                return boot_fail(b, -ENOMEM, "out of memory for shard %u of %s", i, d->path);
            shard_watch_disk(d->shards[i], &b->health);
            if (d->data)
                shard_set_move_host(d->shards[i], &b->moves);
        }
    }
    return 0;
}

// A reactor's row: the shard of the first directory is its front. One that was given up has its place too: its partitions
// are known, and refuse.
static int place_row(struct broker *b, uint32_t place)
{
    struct shard *front = NULL;
    for (uint32_t k = 0; k < b->dirs_n; k++) {
        struct bdir *d = &b->dirs[k];
        struct shard *s = d->data ? d->shards[place] : place == meta_place(b) ? d->shards[0] : NULL;
        if (!s)
            continue;
        if (front)
            shard_join(front, s);
        front = front ? front : s;
        if (dir_up(d) && shard_start(s))
            return boot_fail(b, -ENOMEM, "out of memory for a fiber");
        b->shards_started += dir_up(d);
    }
    reactor_add_service(reactor_group_get(b->group, b->placement.shard_reactor[place]), shard_service(front));
    return 0;
}

int dirs_place_shards(struct broker *b)
{
    int rc = 0;
    for (uint32_t i = 0; i < b->placement.shards && !rc; i++)
        rc = place_row(b, i);
    return rc;
}

// ---- lives ----------------------------------------------------------------------------------------------------------------
// A full disk must not stop the start: it is how space is freed.
static int flag_journal(struct bdir *d, char *err, size_t cap)
{
    int rc = store_flag_journal(d->store);
    snprintf(err, cap, "sluice.journal.active cannot be created: %s", strerror(-rc));
    if (rc != -ENOSPC && rc != -EDQUOT)
        return rc;
    sl_log(SL_WARN, "broker", "%s; a removal of the journal would go unnoticed until the next start dir=%s",
           err, d->path);
    return 0;
}

static int raise_generations(struct broker *b)
{
    int errors[SHARD_DIRS_MAX], rc = 0;
    generations_raise(b, errors);
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++)
        if (errors[i])
            rc = dir_give_up(b, i, errors[i], GENERATIONS_FILE " cannot be written: Input/output error");
    return rc;
}

static void remove_sizes(const struct broker *b)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" LOG_SIZES_FILE, b->dirs[b->meta_dir].path);
    (void)fio_unlink(path, false);
}

int dirs_begin_life(struct broker *b, const struct journal_config *jc, bool used_sizes)
{
    char err[900];
    int rc = 0;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        struct bdir *d = &b->dirs[i];
        if (!dir_up(d) || !d->shards_n)
            continue;
        rc = shards_begin_life(d->store, d->shards, d->shards_n, jc, err, sizeof(err));
        if (!rc)
            rc = flag_journal(d, err, sizeof(err));
        if (rc)
            rc = dir_give_up(b, i, rc, err);
    }
    rc = rc ? rc : raise_generations(b);
    // Until every directory has its new journal, only that file may know where a moved log starts.
    for (uint32_t i = 0; i < b->dirs_n; i++)
        used_sizes &= dir_up(&b->dirs[i]);
    if (!rc && used_sizes)
        remove_sizes(b);
    return rc;
}

static int end_one(struct broker *b, struct bdir *d)
{
    if (d->data)
        return shards_end_life(d->store, d->shards, d->shards_n, &meta_topic_uuid,
                               meta_broker_epoch(b->meta));
    int rc = shard_stop_error(d->shards[0]); // the metadata log alone, which has no checkpoint files
    return rc ? rc : store_end_clean(d->store, -1);
}

struct listing {
    struct points sizes;
    const struct bdir *d;
};

static int list_log(void *arg, struct log *l)
{
    struct listing *x = arg;
    log_sizes_note(&x->sizes, l, &x->d->id);
    return 0;
}

// After the shards have closed their logs. It keeps the rows of other logs. A failure only leaves the sizes unknown.
static void store_sizes(const struct broker *b)
{
    struct listing x;
    if (b->dirs[b->meta_dir].offline)
        return;
    (void)points_load(&x.sizes, b->dirs[b->meta_dir].path, LOG_SIZES_FILE);
    for (x.d = b->dirs; x.d < b->dirs + b->dirs_n; x.d++)
        for (uint32_t i = 0; dir_up(x.d) && !x.d->offline && i < x.d->shards_n; i++)
            if (!shard_stop_error(x.d->shards[i]))
                (void)shard_each_log(x.d->shards[i], list_log, &x);
    if (!x.sizes.n || points_write(&x.sizes, b->dirs[b->meta_dir].path, LOG_SIZES_FILE))
        remove_sizes(b);
}

int dirs_end(struct broker *b)
{
    int errors[SHARD_DIRS_MAX], rc = 0;
    generations_raise(b, errors);
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        struct bdir *d = &b->dirs[i];
        int e = !errors[i] && dir_up(d) && d->shards_n ? end_one(b, d) : errors[i];
        if (e)
            sl_log(SL_WARN, "broker", "dir=%s was not stopped cleanly (%s): the next start recovers it",
                   d->path, strerror(-e));
        rc = rc || d->offline ? rc : e; // of one that failed while the broker ran, everybody was told then
    }
    store_sizes(b); // last, since on a full disk the journals have made space by now
    return rc;
}

// The fronts of the rows are the first ones: see shard_join.
void dirs_destroy(struct broker *b)
{
    for (uint32_t k = 0; k < b->dirs_n; k++)
        for (uint32_t i = 0; i < b->dirs[k].shards_n; i++)
            shard_destroy(b->dirs[k].shards[i]);
    for (uint32_t k = 0; k < b->dirs_n; k++)
        store_close(b->dirs[k].store);
    free(b->dirs);
}
