// Rebuilds a standalone broker's metadata after a part of it was lost, so that no topic's records are lost with it. This happens at the
// first start after `sluice log give-up --metadata`, which leaves a flag file. The lost part may have created topics and partitions,
// raised leader epochs, given out producer ids, and changed any topic's retention or cleanup policy. So give_up_complete:
//   1. lists the partition directories of all log directories, and adds the topics and partitions that the metadata lacks;
//   2. raises every leader epoch by EPOCH_GAP;
//   3. turns off retention and compaction, except for internal topics and the schema registry's, and logs the old values;
//   4. moves the next producer id far ahead.
//
// All changes are made in memory. They become durable together, with the snapshot that open_log.c writes next. Startup fails if a log
// directory is offline or a partition cannot be read, since its topics would be missed.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/config/config_tier.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/recover.h"
#include "engine/meta/standalone/survey.h"
#include "proto/internal_json.h"

#include <errno.h>
#include <stdio.h>

// New producer ids begin above the wall-clock time in ms times PIDS_PER_MS.
enum { EPOCH_GAP = 1000, PIDS_PER_MS = 1024 };
#define CENTURY_MS "3153600000000"

// ---- the operator's decision ------------------------------------------------------------------------------
static const char *flag_path(const char *dir, char out[SL_PATH_BYTES])
{
    (void)snprintf(out, SL_PATH_BYTES, "%s/" METADATA_LOST_FILE, dir);
    return out;
}

int meta_give_up(const char *dir)
{
    return fio_write_file(flag_path(dir, (char[SL_PATH_BYTES]){0}), "", 0);
}

bool meta_is_given_up(const char *dir)
{
    struct io_stat st;
    return fio_stat(flag_path(dir, (char[SL_PATH_BYTES]){0}), &st) == 0;
}

int give_up_end(const struct meta *m)
{
    int rc = fio_unlink(flag_path(m->dir, (char[SL_PATH_BYTES]){0}), false);
    return rc ? rc : fio_sync_dir(m->dir);
}

// ---- the partitions on the disks --------------------------------------------------------------------------
// A partition directory.
struct stored {
    char topic[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;        // the topic id in its partition.metadata; zero: not known
    int32_t partition, epoch; // `epoch`: the highest leader epoch that its files or the journal show
    uint32_t dir;             // the index of its log directory
    bool tiered;              // it has a file sluice.tier
};

// The partition directories of all log directories.
struct disks {
    struct stored *v;
    uint32_t n, cap;
    uint32_t dir; // the log directory that is being listed
};

static int add_stored(void *arg, const struct io_dirent *e)
{
    struct disks *all = arg;
    size_t len = 0;
    struct stored x = {.partition = meta_parse_partition_dir(e, &len), .dir = all->dir};
    if (x.partition < 0)
        return 0;
    memcpy(x.topic, e->name, len);
    MUST_ROOM(all->v, all->n, all->cap);
    all->v[all->n++] = x;
    return 0;
}

static int read_stored(const struct meta *m, struct stored *x, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    struct recover_dir files = {0};
    struct epoch_cache epochs = {0};
    log_dir_path(m->id.dirs[x->dir].path, x->topic, x->partition, path, sizeof(path));
    int rc = log_read_id(path, &x->id);
    if (!rc && !sl_uuid_is_zero(&x->id))
        rc = recover_list(path, &files);
    const struct store_log *sl = store_find_log(m->id.stores[x->dir], &x->id, x->partition);
    x->tiered = files.tiered;
    x->epoch = recover_read_epochs(path, &epochs) ? 0 : epoch_cache_latest(&epochs);
    x->epoch = SL_MAX(x->epoch, sl && sl->has_checkpoint ? sl->ckpt.leader_epoch : 0);
    epoch_cache_destroy(&epochs);
    recover_dir_free(&files);
    return rc ? sl_fail(err, cap, rc, "cannot read %s: %s", path, strerror(-rc)) : 0;
}

static int list_stored(const struct meta *m, struct disks *all, char *err, size_t cap)
{
    int rc = 0;
    for (all->dir = 0; all->dir < m->id.dirs_n; all->dir++) {
        const struct meta_dir *d = &m->id.dirs[all->dir];
        rc = !d->online ? -EIO : d->data ? fio_listdir(d->path, add_stored, all) : 0;
        if (rc)
            return sl_fail(err, cap, rc,
                           "%s is offline, and may have topics that the metadata has lost: repair it, or "
                           "remove it from log.dirs",
                           d->path);
    }
    for (uint32_t i = 0; i < all->n && !rc; i++)
        rc = read_stored(m, &all->v[i], err, cap);
    return rc;
}

static bool is_stored(const struct disks *all, const struct sl_uuid *id)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (sl_uuid_eq(&all->v[i].id, id))
            return true;
    return false;
}

// ---- topics -----------------------------------------------------------------------------------------------
static void set(struct meta *m, struct topic_state *t, const char *key, const char *value)
{
    if (state_set_config(m, t, kp_str_of(key), value ? kp_str_of(value) : KP_STR_NULL))
        sl_panic("out of memory");
}

// Returns the partition's entry in the metadata. A missing one is created, with this broker as its only replica.
static struct meta_partition *partition_of(struct meta *m, struct topic_state *t, int32_t partition)
{
    static const struct sl_uuid ANYWHERE = {.b = {[15] = DIR_UNASSIGNED}};
    struct draft_part *dp = must_have(state_part(must_have(state_draft(m, t)), partition, true));
    if (!dp->exists)
        dp->p = (struct meta_partition){.leader = m->id.node_id,
                                        .replicas = &m->id.node_id,
                                        .replicas_n = 1,
                                        .isr = &m->id.node_id,
                                        .isr_n = 1,
                                        .directories = &ANYWHERE,
                                        .directory = ANYWHERE};
    dp->exists = true;
    return &dp->p;
}

// Returns the topic of a partition directory, and creates it if the metadata lacks it. Returns NULL if the directory has no topic id, if
// that id has another name, or if the name belongs to another topic that has directories too. Recovery keeps such a directory as a stray.
static struct topic_state *topic_of(struct meta *m, const struct disks *all, const struct stored *x)
{
    struct topic_state *t = state_find_name(m, x->topic, strlen(x->topic));
    if (t && sl_uuid_eq(&t->id, &x->id))
        return t;
    if (sl_uuid_is_zero(&x->id) || state_find_id(m, &x->id) || (t && is_stored(all, &t->id)))
        return NULL;
    if (t) // the topic was deleted, and created again under the same name
        state_remove_topic(m, t);
    t = must_have(state_add_topic(m, x->topic, strlen(x->topic), &x->id));
    bool compacted = internal_is_topic(t->name) && strcmp(t->name, "__share_group_state") != 0;
    set(m, t, "cleanup.policy", compacted ? "compact" : "delete");
    if (internal_is_topic(t->name)) {
        set(m, t, "retention.ms", "-1");
        set(m, t, "compression.type", "producer");
    }
    sl_log(SL_WARN, "meta", "a topic was recovered from its directories, without its settings topic=%s",
           t->name);
    return t;
}

static void adopt(struct meta *m, const struct disks *all, const struct stored *x)
{
    struct topic_state *t = topic_of(m, all, x);
    if (!t) {
        sl_log(SL_WARN, "meta", "a directory's partition.metadata fits no topic partition=%s-%d dir=%s",
               x->topic, x->partition, m->id.dirs[x->dir].path);
        return;
    }
    struct meta_partition *p = partition_of(m, t, x->partition);
    p->leader_epoch = SL_MAX(p->leader_epoch, x->epoch);
    if (x->tiered && cfg_tiers(m->cfg))
        set(m, t, "remote.storage.enable", "true");
}

// Creates the partitions that are missing below the topic's highest, which a lost batch may have had, and raises all leader epochs.
static void complete_partitions(struct meta *m, struct topic_state *t)
{
    const struct draft *d = must_have(state_draft(m, t));
    for (uint32_t i = 0; i < SL_MAX(d->parts_n, 1U); i++) {
        struct meta_partition *p = partition_of(m, t, (int32_t)i);
        if (p->leader_epoch < INT32_MAX - 2 * EPOCH_GAP)
            p->leader_epoch += EPOCH_GAP;
    }
}

// Step 3: the lost metadata may have raised the topic's retention, so nothing may be deleted by the old settings.
static void keep_records(struct meta *m, struct topic_state *t)
{
    const struct topic_config *c = t->frozen->config;
    if (internal_is_topic(t->name) || c->registry || SL_CANARY(GIVEN_UP_METADATA_EXPIRES))
        return;
    sl_log(SL_WARN, "meta",
           "retention and compaction are off until you set them again; the last known values were topic=%s "
           "retention.ms=%lld retention.bytes=%lld min.compaction.lag.ms=%lld max.compaction.lag.ms=%lld",
           t->name, (long long)c->retention_ms, (long long)c->retention_bytes,
           (long long)c->min_compaction_lag_ms, (long long)c->max_compaction_lag_ms);
    set(m, t, "retention.ms", "-1");
    set(m, t, "retention.bytes", "-1");
    if (!(c->cleanup_policy & CFG_CLEANUP_COMPACT))
        return;
    set(m, t, "min.compaction.lag.ms", CENTURY_MS);
    if (c->max_compaction_lag_ms < INT64_MAX)
        set(m, t, "max.compaction.lag.ms", CENTURY_MS);
}

// ---- the rest ---------------------------------------------------------------------------------------------
// Applies the records with which a new metadata log begins, feature levels and users, since even those were lost.
static int apply_bootstrap(struct meta *m, char *err, size_t cap)
{
    if (meta_load_bootstrap(m, err, cap))
        sl_log(SL_WARN, "meta", "bootstrap records are left out: %s", err);
    err[0] = 0;
    if (!m->has_bootstrap)
        meta_add_own_features(&m->bootstrap);
    if (m->kraft_version < 0)
        m->kraft_version = (int16_t)!m->has_bootstrap;
    int rc = m->bootstrap.rc;
    for (uint32_t i = 0; i < m->bootstrap.n && !rc; i++)
        rc = meta_apply(m, 0, m->bootstrap.v[i].p, m->bootstrap.v[i].n, err, cap);
    return rc;
}

int give_up_complete(struct meta *m, char *err, size_t cap)
{
    struct disks all = {0};
    int rc = state_feature(m, "metadata.version") ? 0 : apply_bootstrap(m, err, cap);
    rc = rc ? rc : list_stored(m, &all, err, cap);
    for (uint32_t i = 0; i < all.n && !rc && !SL_CANARY(GIVEN_UP_TOPICS_VANISH); i++)
        adopt(m, &all, &all.v[i]);
    free(all.v);
    for (struct topic_state *t = m->by_name; t && !rc; t = t->by_name.next)
        complete_partitions(m, t);
    rc = rc ? rc : meta_freeze_at_boot(m);
    for (struct topic_state *t = m->by_name; t && !rc; t = t->by_name.next)
        keep_records(m, t);
    // A producer that got a used id would have its first batches taken for duplicates. The id that follows from the clock is above all
    // ids that were given out.
    int64_t next = SL_MAX(m->next_pid, reactor_wall_ms(m->r) * PIDS_PER_MS) + (INT64_C(1) << 32);
    m->next_pid = next - next % PID_BLOCK;
    return rc;
}
