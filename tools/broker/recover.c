// The loop of recovery, which takes several partitions at a time; see recover_private.h.
#include "tools/broker/recover_private.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/log/recover/log_start.h"
#include "engine/meta/tier/binding.h"
#include "engine/config/memory_plan.h"
#include "engine/log/move.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PROGRESS_NS = 1000 * 1000 * 1000 };

// ---- where it lies --------------------------------------------------------------------------------------------------------
char *job_path(const struct recovery *run, const struct job *j, int dir, const char *suffix, char *out)
{
    snprintf(out, SL_PATH_BYTES, "%s/%s-%d%s", run->b->dirs[dir].path, j->topic->name, j->partition, suffix);
    return out;
}

// Whether a move to `other` did not end, so that what its journal says of the partition is of that move.
static bool is_move_target(const struct broker *b, const struct job *j, uint32_t other)
{
    char future[SL_PATH_BYTES];
    struct io_stat st;
    log_future_path(b->dirs[other].path, j->topic->name, &j->topic->id, j->partition, future);
    return fio_stat(future, &st) == 0;
}

// A partition that was moved by hand after an unclean stop left acknowledged records behind, in a journal.
// A cluster node cannot tell a log that it has moved from an old copy. It starts, and the unused entries count as a loss.
int recover_check_journals(struct recovery *run, const struct job *j, uint32_t dir, int assigned)
{
    struct broker *b = run->b;
    const struct store_log *own = store_find_log(b->dirs[dir].store, &j->topic->id, j->partition);
    bool may_have_moved = run->mode == LOG_REPLICA && own && own->has_checkpoint && !own->deleted;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        if (i == dir || j->twins >> i & 1 || !dir_up(&b->dirs[i]))
            continue;
        struct store_log *sl = store_find_log(b->dirs[i].store, &j->topic->id, j->partition);
        bool live = sl && !sl->deleted;
        // What the new directory's journal says of an earlier stay would be applied to it.
        bool is_mistaken =
            own && (int)i == assigned && (live || own->deleted) && !SL_CANARY(EARLIER_STAY_APPLIED);
        if (live && !is_mistaken && (assigned == (int)dir || is_move_target(b, j, i)))
            sl->used = true;
        else if (is_mistaken || (live && store_log_has_entries(sl) && !may_have_moved))
            return boot_fail(
                b, -EUCLEAN,
                "%s-%d lies in %s, but the journal of %s has records of it: move it back, and move it after "
                "a clean stop",
                j->topic->name, j->partition, b->dirs[dir].path, b->dirs[i].path);
    }
    return 0;
}

// ---- one partition --------------------------------------------------------------------------------------------------------
void recover_leave_offline(struct recovery *run, const struct job *j, uint32_t dir)
{
    if (j->deleted)
        return;
    run->offline++;
    meta_found(run->b->meta, j->topic, j->partition, dir);
}

static int fail_one(struct recovery *run, const struct job *j, uint32_t dir, int rc, const char *err)
{
    char why[900];
    recover_leave_offline(run, j, dir);
    snprintf(why, sizeof(why), "recovery of %s-%d failed: %s", j->topic->name, j->partition,
             err[0] ? err : strerror(-rc));
    return dir_give_up(run->b, dir, rc, why);
}

int recover_leave_deleted(struct recovery *run, const struct job *j, uint32_t dir, int rc, const char *err)
{
    char path[SL_PATH_BYTES];
    sl_log(SL_WARN, "broker", "a directory of a deleted topic stays until you remove it path=%s: %s",
           job_path(run, j, (int)dir, "", path), err[0] ? err : strerror(-rc));
    return rc == -EIO ? fail_one(run, j, dir, rc, err) : 0;
}

// The journal describes bytes that are missing, damaged or unreadable (S2, S5).
static int refuse_one(struct recovery *run, const struct job *j, uint32_t dir, int rc, const char *err)
{
    char path[SL_PATH_BYTES];
    if (j->deleted)
        return recover_leave_deleted(run, j, dir, rc, err);
    struct log_expected e = judge_expected(run, j, (int)dir);
    if (rc == -EUCLEAN && e.by_journal)
        (void)judge_files(run, j, run->mode, &e, (int)dir, true);
    if (rc == -EUCLEAN || rc == -EIO || rc == -EBADMSG)
        sl_log(SL_ERROR, "broker", "a log cannot be recovered: to %s, run `mv %s %s.%lld-stray`",
               run->mode == LOG_REPLICA ? "rebuild it from other replicas, if any is in sync"
                                        : "give up all its records",
               job_path(run, j, (int)dir, "", path), path, (long long)reactor_wall_ms(reactor_current()));
    return fail_one(run, j, dir, rc, err);
}

static struct start_log log_in(const struct recovery *run, const struct job *j, uint32_t dir,
                               const struct log_config *lc)
{
    return (struct start_log){.shard = dir_shard(run->b, dir, &j->topic->id, j->partition),
                              .topic = j->topic->name,
                              .topic_id = &j->topic->id,
                              .partition = j->partition,
                              .config = lc,
                              .linked = j->linked >> dir & 1,
                              .keeps_mark = j->marked};
}

static int recovered(struct recovery *run, struct job *j, uint32_t dir, struct log *l)
{
    if (j->deleted) // the metadata has no place for it
        return 0;
    int rc = judge_recovered(run, j, dir, l);
    if (rc)
        return fail_one(run, j, dir, rc, "");
    j->log = l;
    if (j->marked)
        shard_note_marked(l);
    meta_found(run->b->meta, j->topic, j->partition, dir);
    return 0;
}

int recover_in(struct recovery *run, struct job *j, uint32_t dir, const struct log_config *lc)
{
    struct start_log x = log_in(run, j, dir, lc);
    struct log *l = NULL;
    char err[700] = "";
    struct log_expected e = judge_expected(run, j, (int)dir);
    // Only a replica can fetch missing bytes. A standalone broker keeps its end if the files have their sizes.
    e.committed = run->mode == LOG_REPLICA &&
                  points_find(&run->dirs[dir].points.replicated, x.topic, x.partition) == e.end;
    x.repairable = run->mode == LOG_DISPLACED ? NULL : &e;
    x.tag = j;
    int rc = start_recover(&run->dirs[dir], &x, &l, err, sizeof(err));
    if (rc == START_WAITS) {
        j->waits_in = 1 + (int)dir;
        return 0;
    }
    if (rc == -ENOENT && x.linked) // a disk that is not mounted: it is not made anew
        return fail_one(run, j, dir, -ENOTDIR, "its directory is a link that leads nowhere");
    if (rc == -ENOENT)
        return rc;
    return rc ? refuse_one(run, j, dir, rc, err) : recovered(run, j, dir, l);
}

// Its record is durable, its directory is not: a crash came between.
int recover_create_in(struct recovery *run, const struct job *j, uint32_t dir, const struct log_config *lc,
                      const struct log_expected *e)
{
    struct start_log x = log_in(run, j, dir, lc);
    struct log *l = NULL;
    x.created = e->end > 0 ? &l : NULL;
    int rc = start_create(&run->dirs[dir], &x, j->topic->partitions[j->partition].leader_epoch);
    if (!rc && l)
        rc = judge_continue(l, e->end);
    if (rc)
        return fail_one(run, j, dir, rc, "");
    meta_found(run->b->meta, j->topic, j->partition, dir);
    return 0;
}

static void note_result(struct recovery *run, int rc)
{
    if (reactor_now(reactor_current()) >= run->said_ns + PROGRESS_NS) {
        run->said_ns = reactor_now(reactor_current());
        sl_log(SL_INFO, "broker", "recovering partitions=%u of=%u", run->done, run->here);
    }
    if (!rc || run->rc)
        return;
    run->rc = rc;
    memcpy(run->why, run->b->text, sizeof(run->why));
}

static void recover_fiber(void *arg)
{
    struct recovery *run = arg;
    while (run->next < run->n && !run->rc) {
        struct job *j = &run->jobs[run->next++];
        if (!j->due)
            continue;
        j->due = false;
        int rc = run->recover(run, j);
        run->done += !j->waits_in && !j->due;
        note_result(run, rc);
    }
    fiber_wait_done(&run->wait);
}

// One for each directory: they are disks of their own.
static void stream_fiber(void *arg)
{
    struct recovery *run = arg;
    uint32_t dir = run->next++;
    char err[900] = "";
    int rc = dir_up(&run->b->dirs[dir]) ? start_stream(&run->dirs[dir], err, sizeof(err)) : 0;
    note_result(run, rc ? dir_give_up(run->b, dir, rc, err) : 0);
    fiber_wait_done(&run->wait);
}

static void resume_fiber(void *arg)
{
    struct recovery *run = arg;
    for (uint32_t dir = 0; dir < run->b->dirs_n; dir++)
        while (run->dirs[dir].waiting_n && dir_up(&run->b->dirs[dir]) && !run->rc) {
            void *tag;
            struct log *l = NULL;
            char err[700] = "";
            int rc = start_resume(&run->dirs[dir], &tag, &l, err, sizeof(err));
            struct job *j = tag;
            j->waits_in = 0;
            run->done++;
            note_result(run, rc ? refuse_one(run, j, dir, rc, err) : recovered(run, j, dir, l));
        }
    fiber_wait_done(&run->wait);
}

static int dirs_finish(struct recovery *run)
{
    struct broker *b = run->b;
    int rc = run->rc ? boot_fail(b, run->rc, "%s", run->why) : 0;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        int e = start_end(&run->dirs[i], rc || !dir_up(&b->dirs[i]));
        if (e)
            rc = dir_give_up(b, i, e, "what was recovered cannot be made durable");
    }
    return rc;
}

static void run_fibers(struct recovery *run, fiber_fn fn, uint32_t n)
{
    run->next = 0;
    fiber_wait_add(&run->wait, n);
    for (uint32_t i = 0; i < n; i++)
        if (!fiber_spawn(reactor_group_get(run->b->group, 0), fn, run, 0))
            sl_panic("out of memory for a fiber");
    fiber_wait(&run->wait);
}

int recover_all(struct recovery *run)
{
    struct broker *b = run->b;
    uint32_t workers = SL_MIN(store_memory_divide(memory_plan_of(b->cfg).recovery).workers, run->n);
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].data && dir_up(&b->dirs[i])) {
            start_begin(&run->dirs[i], b->dirs[i].store, run->here, BROKER_BULK_LOGS);
            run->dirs[i].points.sizes = &run->sizes;
            run->dirs[i].points.inferred = &run->inferred;
            run->dirs[i].points.inferred_unreadable = run->inferred_error != 0;
            run->dirs[i].points.dir = b->dirs[i].id;
        }
    run_fibers(run, recover_fiber, workers);
    if (!run->rc && run->done < run->here) {
        run_fibers(run, stream_fiber, b->dirs_n);
        run_fibers(run, resume_fiber, workers);
        run->last_pass = true;
        run_fibers(run, recover_fiber, workers);
    }
    for (const struct job *j = run->jobs; j < run->jobs + run->n && !run->rc; j++)
        if (j->waits_in) // its directory was given up meanwhile
            recover_leave_offline(run, j, (uint32_t)j->waits_in - 1);
    return dirs_finish(run);
}

static int note_inferred_start(void *inferred, struct log *l)
{
    log_note_inferred_start(inferred, l);
    return 0;
}

// Also while tiered storage is off, if the node has ever had a store. A full disk must not prevent the startup.
static void store_inferred_starts(struct recovery *run)
{
    const struct broker *b = run->b;
    const char *dir = b->dirs[b->meta_dir].path;
    bool had_rows = run->inferred.n || run->inferred_error, has_all_logs = !run->offline;
    struct tier_binding known;
    for (uint32_t k = 0; k < b->dirs_n; k++)
        has_all_logs &= dir_up(&b->dirs[k]);
    if (has_all_logs)
        points_free(&run->inferred);
    else if (run->inferred_error) // it goes on covering the logs that are offline
        return;
    for (uint32_t k = 0; k < b->dirs_n; k++)
        for (uint32_t i = 0; dir_up(&b->dirs[k]) && i < b->dirs[k].shards_n; i++)
            (void)shard_each_log(b->dirs[k].shards[i], note_inferred_start, &run->inferred);
    if (!had_rows && !run->inferred.n)
        return;
    tier_binding_load(b->cfg, &known);
    bool may_tier = had_rows || b->tier.bucket || *known.store;
    int rc = may_tier ? points_write(&run->inferred, dir, TIER_STARTS_FILE) : 0;
    if (rc)
        sl_log(SL_WARN, "tier", "%s/" TIER_STARTS_FILE " cannot be written: %s", dir, strerror(-rc));
}

int recover_partitions(struct broker *b, bool *used_sizes)
{
    struct recovery run = {.b = b, .mode = cfg_clustered(b->cfg) ? LOG_REPLICA : LOG_STANDALONE};
    uint64_t t0 = run.said_ns = reactor_now(reactor_current());
    (void)points_load(&run.sizes, b->dirs[b->meta_dir].path, LOG_SIZES_FILE);
    run.inferred_error = points_load(&run.inferred, b->dirs[b->meta_dir].path, TIER_STARTS_FILE);
    if (run.inferred_error)
        sl_log(SL_WARN, "tier",
               "%s/" TIER_STARTS_FILE
               " cannot be read, so the remote store has to confirm the log starts: %s",
               b->dirs[b->meta_dir].path, strerror(-run.inferred_error));
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].data && dir_up(&b->dirs[i]) &&
            (store_kind(b->dirs[i].store) != STORE_OURS || SL_CANARY(OLD_POINTS_COUNT)) &&
            points_load(&run.ends[i], b->dirs[i].path, RECOVERY_POINTS_FILE))
            run.ends_unread |= 1u << i;
    int rc = run.mode == LOG_REPLICA ? recover_node(&run) : recover_standalone(&run);
    *used_sizes = run.sizes.n && !run.offline; // otherwise a copy may turn up later
    for (uint32_t i = 0; i < b->dirs_n; i++)
        points_free(&run.ends[i]);
    points_free(&run.sizes);
    if (!rc)
        store_inferred_starts(&run);
    points_free(&run.inferred);
    doubts_free(&run.stored);
    doubts_free(&run.noted);
    sl_log(SL_INFO, "broker", "recovered partitions=%u ms=%llu", run.here - run.offline,
           (unsigned long long)((reactor_now(reactor_current()) - t0) / 1000000));
    if (run.offline && !rc)
        sl_log(SL_ERROR, "broker", "partitions=%u are offline: their log directory is not here", run.offline);
    free(run.jobs);
    return rc;
}
