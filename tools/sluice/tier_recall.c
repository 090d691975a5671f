// `sluice tier recall` opens the directories for engine/meta/tier/recall.h, reports the result, and removes
// the embedded store.
#include "tools/sluice/tier.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/bucket/backend.h"
#include "engine/io/fiber.h"
#include "engine/io/space.h"
#include "engine/log/journal/store.h"
#include "engine/log/recover/points.h"
#include "engine/meta/tier/recall.h"
#include "engine/meta/tier/restore.h"
#include "engine/meta/tier/runs.h"
#include "tools/cli/logfile.h"

enum { DIRS_MAX = 64, LOCK_WAIT_MS = 1000 };

struct recall {
    struct tier_tool *t;
    struct store *dirs[DIRS_MAX];
    uint32_t dirs_n;
    struct points inferred;
};

static int file_failed(struct recall *r, int rc, const char *path)
{
    return rc ? tier_fail(r->t, rc, "%s: %s", path, strerror(-rc)) : 0;
}

static int open_dir(struct recall *r, const char *path)
{
    struct tier_tool *t = r->t;
    struct io_stat st;
    int rc = file_failed(r, fio_stat(path, &st), path);
    rc = rc ? rc : tier_check_user(t, path);
    if (!rc && r->dirs_n == DIRS_MAX)
        rc = tier_fail(t, -EINVAL, "log.dirs: at most %d directories", DIRS_MAX);
    struct store *s =
        rc ? NULL : store_open(reactor_current(), path, LOCK_WAIT_MS, t->err, sizeof(t->err), &rc);
    if (!s)
        return rc;
    r->dirs[r->dirs_n++] = s;
    if (store_kind(s) == STORE_CLEAN)
        return 0;
    return tier_fail(t, -EUCLEAN, "%s is not that of a cleanly stopped broker: start the broker and stop it",
                     path);
}

static int connect_store(struct tier_recall *x)
{
    struct tier_tool *t = x->arg;
    int rc = t->port ? 0 : tier_connect(t);
    snprintf(x->err, sizeof(x->err), "%s", t->err);
    x->port = t->port;
    x->cluster_id = t->cluster_id;
    x->store_name = rc ? NULL : bucket_name(t->bucket);
    return rc;
}

static int set_time(const char *path, int64_t ms)
{
    const struct timespec at = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    return utimensat(AT_FDCWD, path, (struct timespec[]){at, at}, 0) ? -errno : 0;
}

static void on_progress(void *tool, uint64_t bytes, uint64_t of)
{
    tier_progress(tool, bytes, of, NULL);
}

static void on_recalled(void *tool, const struct tier_recalled *done)
{
    struct out *o = &((struct tier_tool *)tool)->out;
    tier_progress_end();
    out_text(o, done->partition->topic);
    out_int(o, done->partition->partition);
    out_int(o, done->partition->offset);
    out_int(o, done->records);
    out_int(o, done->segments);
    out_size(o, (int64_t)done->bytes);
}

static int recall_records(struct recall *r)
{
    struct tier_recall x = {.cfg = r->t->cfg,
                            .dirs = r->dirs,
                            .dirs_n = r->dirs_n,
                            .connect = connect_store,
                            .set_time = set_time,
                            .free_space = io_space,
                            .progress = on_progress,
                            .report = on_recalled,
                            .arg = r->t};
    int rc = tier_recall(&x);
    return rc ? tier_fail(r->t, rc, "%s", x.err) : 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static int on_segment(void *arg, const struct io_dirent *e)
{
    int64_t *first = arg, base = file_segment_base(e->name);
    if (base >= 0)
        *first = SL_MIN(*first, base);
    return 0;
}

// Leader epochs are cut at the log start, also if the broker stopped before it could mark that in the store.
static int64_t first_with_epoch(const char *dir)
{
    char path[SL_PATH_BYTES];
    struct epoch_cache epochs = {0};
    struct logfile f;
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", dir);
    bool is_read = !logfile_open(&f, path) && !epoch_cache_parse(&epochs, (const char *)f.data, f.len);
    int64_t first = is_read && epochs.count ? epochs.e[0].start_offset : 0;
    logfile_close(&f);
    epoch_cache_destroy(&epochs);
    return first;
}

// Whether the segments in `dir` reach back to every object that has not expired. `inferred`: its row in TIER_STARTS_FILE.
static bool has_records(const char *dir, const struct survey_partition *x, int64_t inferred)
{
    int64_t first = INT64_MAX;
    bool has = !fio_listdir(dir, on_segment, &first);
    int64_t start = inferred == first ? 0 : first_with_epoch(dir);
    for (uint32_t i = 0; i < x->objects_n; i++)
        has &= x->objects[i].end > first || x->objects[i].end <= start || survey_expired(x, &x->objects[i]);
    return has;
}

static bool has_partition(const struct recall *r, const struct survey_topic *topic,
                          const struct survey_partition *x)
{
    char dir[SL_DIR_BYTES], path[SL_PATH_BYTES];
    struct sl_uuid id;
    struct logfile f;
    bool has = false;
    for (uint32_t i = 0; i < r->dirs_n && !has; i++) {
        snprintf(dir, sizeof(dir), "%.1000s/%s-%d", store_dir(r->dirs[i]), topic->name, x->partition);
        snprintf(path, sizeof(path), "%s/partition.metadata", dir);
        has = !logfile_open(&f, path) && !partition_metadata_parse((const char *)f.data, f.len, &id) &&
              sl_uuid_eq(&id, &topic->id) &&
              has_records(dir, x, points_find(&r->inferred, topic->name, x->partition));
        logfile_close(&f);
    }
    return has;
}

// Whether the embedded store holds only copies now. It may not, if it is not in use, log.dirs lacks a directory, or a partition has
// lost its sluice.tier.
static bool holds_only_copies(struct recall *r)
{
    struct tier_tool *t = r->t;
    struct tier_survey s = {0};
    char path[SL_PATH_BYTES];
    bool only = !*cfg_str(t->cfg, CFG_SLUICE_TIER_URL) && tier_own_find(t->cfg, TIER_EMBEDDED, path) == 1 &&
                (t->port || !tier_connect(t)) && !tier_survey_list(t->port, t->cluster_id, NULL, &s, &t->why);
    for (const struct survey_topic *x = s.topics; x < s.topics + s.topics_n; x++)
        for (uint32_t i = 0; i < x->parts_n && !x->deleted; i++)
            only &= has_partition(r, x, &x->parts[i]);
    tier_survey_free(&s);
    return only;
}

// Kafka refuses a log directory with this one in it.
static int remove_own_dir(struct recall *r, const char *dir)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/" TIER_EMBEDDED, dir);
    if (!fio_stat(path, &st) && !holds_only_copies(r))
        return tier_fail(r->t, -EEXIST,
                         "Kafka refuses %s, which may hold records that are not local: "
                         "move it out of the log directory, and run this again",
                         path);
    snprintf(path, sizeof(path), "%s/" TIER_OWN_DIR, dir);
    if (nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) && errno != ENOENT)
        return file_failed(r, -errno, path);
    return file_failed(r, fio_sync_dir(dir), dir);
}

// The file that keeps a restored copy from writing to the original's store has to go with its directory.
static int check_not_restored(struct recall *r)
{
    char path[SL_PATH_BYTES];
    if (tier_own_find(r->t->cfg, TIER_RESTORED, path) <= 0 || cfg_bool(r->t->cfg, CFG_SLUICE_TIER_READ_ONLY))
        return 0;
    return tier_fail(r->t, -EPERM,
                     "%s is a restored copy that has not taken over, and after a recall it could "
                     "write to the original's store: set sluice.tier.read.only=true first",
                     cfg_str(r->t->cfg, CFG_METADATA_LOG_DIR));
}

static int recall(struct recall *r)
{
    const struct cfg_list *dirs = cfg_list(r->t->cfg, CFG_LOG_DIRS);
    int rc = check_not_restored(r);
    if (!rc && cfg_value_from(r->t->cfg, CFG_SLUICE_CLUSTER_ID) == CFG_FROM_COMMAND_LINE)
        rc = tier_fail(r->t, -EINVAL, "recall takes the cluster id from the log directories");
    for (size_t i = 0; i < dirs->count && !rc; i++)
        rc = open_dir(r, dirs->items[i]);
    const char *meta_dir = cfg_str(r->t->cfg, CFG_METADATA_LOG_DIR);
    if (!rc && points_load(&r->inferred, meta_dir, TIER_STARTS_FILE))
        rc = tier_fail(r->t, -EBADMSG,
                       "%s/" TIER_STARTS_FILE
                       " cannot be read: start and stop the broker, which writes it again",
                       meta_dir);
    out_begin(&r->t->out, "topic #partition #log_start #records #segments #bytes");
    rc = rc ? rc : recall_records(r);
    out_end(&r->t->out);
    points_free(&r->inferred); // the recall has dropped the rows that it settled
    if (!rc)
        rc = file_failed(r, points_load(&r->inferred, meta_dir, TIER_STARTS_FILE), meta_dir);
    for (size_t i = 0; i < dirs->count && !rc; i++)
        rc = remove_own_dir(r, dirs->items[i]);
    if (!rc && !tier_runs_held(meta_dir)) // only an unfinished watch goes: a copy stays one
        rc = file_failed(r, tier_runs_release(meta_dir), meta_dir);
    points_free(&r->inferred);
    return rc;
}

int tier_command_recall(struct tier_tool *t)
{
    struct recall r = {.t = t};
    int rc = recall(&r);
    if (!rc)
        out_say(&t->out,
                "All records are local. A broker with tiered storage removes them again, unless their "
                "topics have remote.log.copy.disable=true.");
    for (uint32_t i = 0; i < r.dirs_n; i++)
        store_close(r.dirs[i]);
    return rc ? TIER_EXIT_FAILED : 0;
}
