// A standalone broker recovers the partitions that its metadata has, from whichever directory holds them.
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "tools/broker/recover_private.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/log/journal/replay.h"
#include "engine/log/keep.h"
#include "engine/log/move.h"
#include "engine/meta/standalone/deletions.h"
#include "engine/meta/standalone/survey.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct survey {
    struct recovery *run;
    uint32_t dir;
    uint32_t live; // jobs of the metadata's partitions, which come first
    bool has_partitions;
    uint32_t unknown; // directories of no topic
    char first_unknown[SL_NAME_MAX + 1];
};

static void on_other_topic(struct survey *s, const struct io_dirent *e, size_t len, int32_t partition)
{
    struct recovery *run = s->run;
    const struct meta_topic *t = meta_unfinished_deletion(run->b->meta, e->name, len);
    if (!t || (uint32_t)partition >= t->partitions_n || SL_CANARY(DELETION_NOT_FINISHED)) {
        if (!s->unknown++)
            snprintf(s->first_unknown, sizeof(s->first_unknown), "%s", e->name);
        return;
    }
    MUST_ROOM(run->jobs, run->n, run->cap);
    run->jobs[run->n++] = (struct job){.topic = t,
                                       .partition = partition,
                                       .due = true,
                                       .deleted = true,
                                       .found = 1u << s->dir,
                                       .linked = (uint32_t)e->is_link << s->dir};
    run->here++;
}

static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct survey *s = arg;
    const struct meta_image *img = meta_boot_image(s->run->b->meta);
    size_t len;
    int32_t n = meta_parse_partition_dir(e, &len);
    const struct meta_topic *t = n < 0 ? NULL : meta_find_topic(img, e->name, len);
    s->has_partitions |= n >= 0;
    if (!t && n >= 0)
        on_other_topic(s, e, len, n);
    if (!t || (uint32_t)n >= t->partitions_n)
        return 0;
    // The jobs are sorted by name, like the topics.
    struct job *jobs = s->run->jobs;
    struct job *j = jobs + SL_LOWER_BOUND(uint32_t, i, s->live, strcmp(jobs[i].topic->name, t->name) < 0) + n;
    SL_ASSERT(!strcmp(j->topic->name, t->name) && j->partition == n);
    j->found |= 1u << s->dir;
    j->linked |= e->is_link ? 1u << s->dir : 0;
    return 0;
}

// A topic's record is durable before its directories (S3), so the metadata log has lost its segments.
static int refuse_without_metadata(struct broker *b, uint32_t dir)
{
    return boot_fail(b, -EUCLEAN, "%s holds partitions, but the metadata log is empty: " META_LOSS_REMEDY,
                     b->dirs[dir].path, b->dirs[b->meta_dir].path);
}

static int survey_dirs(struct recovery *run)
{
    struct broker *b = run->b;
    const uint32_t live = run->n;
    int rc = 0;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        struct survey s = {.run = run, .dir = i, .live = live};
        if (!b->dirs[i].data || !dir_up(&b->dirs[i]))
            continue;
        rc = fio_listdir(b->dirs[i].path, on_dirent, &s);
        if (rc)
            rc = dir_give_up(b, i, rc, strerror(-rc));
        else if (s.has_partitions && meta_boot_image(b->meta)->offset < 0 &&
                 !SL_CANARY(EMPTY_METADATA_SERVES))
            rc = refuse_without_metadata(b, i);
        else if (s.unknown)
            sl_log(
                SL_WARN, "broker",
                "directories belong to no topic, and stay until you remove them dir=%s count=%u example=%s",
                b->dirs[i].path, s.unknown, s.first_unknown);
    }
    return rc;
}

// A copy that cannot be read is not one of another topic: it may be the only one that is whole.
static int identify(struct recovery *run, struct job *j)
{
    char path[SL_PATH_BYTES], why[SL_PATH_BYTES + 100];
    int rc = 0;
    for (uint32_t i = 0; i < run->b->dirs_n && !rc; i++) {
        struct sl_uuid id;
        if (!(j->found >> i & 1) || !dir_up(&run->b->dirs[i]))
            continue;
        rc = log_read_id(job_path(run, j, (int)i, "", path), &id);
        j->own |= (uint32_t)sl_uuid_eq(&id, &j->topic->id) << i;
        j->unnamed |= (uint32_t)(sl_uuid_is_zero(&id) || log_id_is_garbled(&id, &j->topic->id)) << i;
        snprintf(why, sizeof(why), "%s/partition.metadata: %s", path, strerror(-rc));
        rc = rc ? dir_give_up(run->b, i, rc, why) : 0;
    }
    return rc;
}

// A log's partition.metadata is durable before its first record (S3). So records without a readable one are damaged, and no stray:
// an empty log in their place would give their offsets out again. After a crash the journal may have them all.
static int refuse_unnamed(struct recovery *run, const struct job *j, int dir)
{
    char path[SL_PATH_BYTES], id[SL_UUID_TEXT_LEN + 1];
    if (dir < 0 || !(j->unnamed >> dir & 1) || SL_CANARY(UNNAMED_IS_STRAY))
        return 0;
    struct log_found f = log_measure_files(job_path(run, j, dir, "", path), true);
    bool in_journal =
        f.exists && judge_expected(run, j, dir).by_journal && !SL_CANARY(UNNAMED_JOURNAL_IGNORED);
    // Of an interrupted move's two copies, the other one would pass for a log that was moved by hand.
    bool moves = !SL_CANARY(UNNAMED_MOVE_IGNORED) &&
                 log_is_marked(run->b->dirs[dir].path, j->topic->name, j->partition) > 0;
    if (!in_journal && !moves && !f.bytes && (!f.end || SL_CANARY(UNNAMED_EXPIRED_IS_NEW)))
        return 0;
    sl_uuid_to_text(&j->topic->id, id);
    return boot_fail(
        run->b, -EUCLEAN,
        "%s/partition.metadata is missing or damaged: if the directory is that partition's, write "
        "the lines `version: 0` and `topic_id: %s` there; otherwise move the directory away",
        path, id);
}

// The directory that a standalone broker's metadata has for it; -1: none that was opened.
static int assigned_dir(const struct broker *b, const struct job *j)
{
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (dir_up(&b->dirs[i]) && sl_uuid_eq(&b->dirs[i].id, &j->topic->partitions[j->partition].directory))
            return (int)i;
    return -1;
}

// Returns a directory that has an entry of the job's name and has failed since it was listed, or -1.
static int failed_dir(const struct broker *b, const struct job *j)
{
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (j->found >> i & 1 && !dir_up(&b->dirs[i]))
            return (int)i;
    return -1;
}

// A copy that a move has marked counts only where the metadata has the partition (S15). While that directory is missing it is left
// alone. If that one is here and has no copy, this one was moved by hand since.
static int drop_marked(struct broker *b, struct job *j)
{
    char path[SL_PATH_BYTES];
    int assigned = assigned_dir(b, j), rc = 0;
    uint32_t others = assigned < 0 ? j->found : j->found & ~(1u << assigned);
    if (!others || (assigned >= 0 && !(j->own >> assigned & 1)))
        return 0;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        const struct bdir *d = &b->dirs[i];
        int marked = others >> i & 1 && dir_up(d) ? log_is_marked(d->path, j->topic->name, j->partition) : 0;
        if (!marked)
            continue;
        j->found &= ~(1u << i);
        snprintf(path, sizeof(path), "%s/%s-%d", d->path, j->topic->name, j->partition);
        if (marked > 0)
            sl_log(SL_INFO, "broker", "%s was left by a move, and is %s", path,
                   assigned < 0 ? "not served: the partition's own log directory is missing" : "deleted");
        rc = marked < 0 ? marked : assigned < 0 ? 0 : log_discard_copy(NULL, path);
        rc = rc ? dir_give_up(b, i, rc, strerror(-rc)) : 0;
    }
    return rc;
}

static int refuse_two(struct broker *b, const struct job *j, int one, int other)
{
    int served = assigned_dir(b, j);
    bool known = served == one || served == other;
    return boot_fail(b, -EUCLEAN, "%s-%d lies in both %s and %s: delete the one that is out of date%s%s",
                     j->topic->name, j->partition, b->dirs[one].path, b->dirs[other].path,
                     known ? "; the broker last served the one in "
                           : " (that of the directory that failed last, if one did)",
                     known ? b->dirs[served].path : "");
}

// The directory where the partition lies; *dir -1: in none. In two, Kafka refuses to start, and so do we: which one holds
// what was acknowledged is not ours to guess.
static int locate(struct recovery *run, struct job *j, int *dir)
{
    struct broker *b = run->b;
    bool several = (j->found & (j->found - 1)) != 0;
    int rc = several ? refuse_unnamed(run, j, assigned_dir(b, j)) : 0;
    *dir = -1;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        if (!(j->found >> i & 1) || !dir_up(&b->dirs[i]) || (several && !(j->own >> i & 1)))
            continue;
        if (*dir >= 0)
            return refuse_two(b, j, *dir, (int)i);
        *dir = (int)i;
    }
    for (uint32_t i = 0; i < b->dirs_n && several && !rc; i++)
        if (j->found >> i & 1 && (int)i != *dir && dir_up(&b->dirs[i])) {
            // Another topic's is no reason to wait for this directory, should it fail.
            if (!(j->unnamed >> i & 1) && !SL_CANARY(STRAY_KEEPS_OFFLINE))
                j->found &= ~(1u << i);
            rc = start_set_aside(b->dirs[i].path, j->topic->name, j->partition);
            rc = rc ? dir_give_up(b, i, rc, strerror(-rc)) : 0;
        }
    return rc;
}

// Whether a directory may be missing that was there when `named` last had the partition.
static bool may_be_elsewhere(const struct broker *b, const struct meta_broker *last, int named)
{
    uint32_t open = 0;
    bool doubt = named < 0 || (last && !meta_dir_online(last, &b->dirs[named].id));
    for (const struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++) {
        doubt |= !dir_up(d);
        open += last && d->data && meta_dir_online(last, &d->id);
    }
    return doubt || (last && open < last->dirs_n);
}

// Whether sluice.doubt says that the partition is given up, or that an earlier start missed it and ended before the metadata had that.
static bool is_stored(const struct recovery *run, const struct job *j, enum doubt_kind kind)
{
    for (const struct doubt *w = run->stored.v; w < run->stored.v + run->stored.n; w++) {
        bool for_all = kind == DOUBT_GIVE_UP && !w->topic;
        bool of_topic =
            w->topic ? !strcmp(w->topic, j->topic->name) : sl_uuid_eq(&w->topic_id, &j->topic->id);
        if (w->kind == kind && (for_all || (of_topic && w->partition == j->partition)) &&
            (sl_uuid_is_zero(&w->dir) || sl_uuid_eq(&w->dir, &j->topic->partitions[j->partition].directory)))
            return true;
    }
    return false;
}

// `dir`: where the partition lies, which is not the `named` directory; -1: nowhere.
static enum log_verdict judge_displaced(struct recovery *run, const struct job *j,
                                        const struct meta_broker *last, int named, int dir)
{
    struct broker *b = run->b;
    const struct meta_partition *p = &j->topic->partitions[j->partition];
    struct log_expected e = judge_expected(run, j, named);
    bool unreadable = dir < 0 ? failed_dir(b, j) >= 0 : j->unnamed >> dir & 1;
    bool has_copy = dir >= 0 && j->own >> dir & 1 && !e.by_journal; // it lacks what that journal has
    // A broker's only directory may have got a new directory.id, and has the last run's journal all the same.
    if (has_copy && b->dirs_n == 1 && last && last->dirs_n == 1 &&
        sl_uuid_eq(&last->dirs[0], &p->directory) && judge_expected(run, j, dir).by_journal)
        return LOG_SERVE;
    e.existed |= has_copy || unreadable || named < 0 || is_stored(run, j, DOUBT_SHORT);
    // Every run leads in a new epoch, and going offline has raised it once more. The journal of an earlier stay would empty the copy.
    const struct store_log *own =
        has_copy ? store_find_log(b->dirs[dir].store, &j->topic->id, j->partition) : NULL;
    e.least_epoch = own && own->deleted ? INT64_MAX : SL_MAX(p->leader_epoch - (p->leader < 0), 0);
    if ((has_copy && SL_CANARY(PARTIAL_COPY_LEADS)) || (named < 0 && SL_CANARY(DIR_MADE_ANEW)) ||
        (named >= 0 && SL_CANARY(DISPLACED_IS_NEW)))
        return LOG_SERVE;
    return judge_files(run, j, LOG_DISPLACED, &e, has_copy ? dir : -1,
                       j->topic->config->cleanup_policy & CFG_CLEANUP_COMPACT);
}

enum { STAYS_OFFLINE = 1 };

// 0: the copy in `dir` is recovered or, without one, a log is created; STAYS_OFFLINE; or an error.
static int judge_place(struct recovery *run, const struct job *j, int dir, bool *given_up)
{
    struct broker *b = run->b;
    const struct meta_image *img = meta_boot_image(b->meta);
    const struct meta_broker *last = meta_find_broker(img, img->node_id);
    const struct meta_partition *p = &j->topic->partitions[j->partition];
    const char *topic = j->topic->name, *metadata = b->dirs[b->meta_dir].path;
    int named = assigned_dir(b, j);
    bool displaced = (dir < 0 || dir != named) && meta_names_dir(p) && may_be_elsewhere(b, last, named);
    *given_up = displaced && is_stored(run, j, DOUBT_GIVE_UP);
    enum log_verdict verdict =
        displaced && !*given_up ? judge_displaced(run, j, last, named, dir) : LOG_SERVE;
    if (verdict == LOG_SERVE)
        return 0;
    if (verdict == LOG_REFUSE)
        return boot_fail(
            b, -EUCLEAN,
            "%s-%d has left its log directory after an unclean shutdown, and the journal of %s has "
            "records of it: move it back or, if it is lost, run `sluice log give-up %s %s-%d`",
            topic, j->partition, b->dirs[named].path, metadata, topic, j->partition);
    SL_ASSERT(verdict == LOG_OFFLINE);
    if (named >= 0)
        meta_lost(b->meta, j->topic, j->partition);
    if ((named >= 0 || is_stored(run, j, DOUBT_SHORT)) && !SL_CANARY(MISS_NOT_STORED))
        judge_note(run, j, DOUBT_SHORT, &p->directory);
    SL_LOG_EVERY(
        1000, SL_ERROR, "broker",
        "partition is offline until its log directory returns partition=%s-%d%s%s; to give it up, stop the "
        "broker and run `sluice log give-up %s %s-%d`",
        topic, j->partition, dir < 0 ? "" : " outdated_copy_in=", dir < 0 ? "" : b->dirs[dir].path, metadata,
        topic, j->partition);
    run->offline++;
    return STAYS_OFFLINE;
}

static int recover_absent(struct recovery *run, struct job *j, const struct log_config *lc)
{
    bool given_up;
    int rc = judge_place(run, j, -1, &given_up), dir = failed_dir(run->b, j);
    if (rc)
        return SL_MIN(rc, 0);
    if (dir >= 0 && !given_up) {
        recover_leave_offline(run, j, (uint32_t)dir);
        return 0;
    }
    dir = meta_dir_for(run->b->meta, &j->topic->partitions[j->partition], given_up);
    if (given_up)
        sl_log(SL_WARN, "broker", "partition was given up, and starts empty partition=%s-%d", j->topic->name,
               j->partition);
    run->offline += dir < 0;
    if (dir < 0)
        return 0;
    struct log_expected e = judge_expected(run, j, dir);
    // If another log fails this start, the next one would apply the journal to the new directory.
    j->due = e.by_journal && !run->last_pass;
    j->found = j->own = j->unnamed = 0;
    if (j->due)
        return 0;
    enum log_verdict verdict = judge_files(run, j, LOG_STANDALONE, &e, -1, false);
    SL_ASSERT(verdict == LOG_SERVE || verdict == LOG_WARN);
    if (e.by_journal)
        e.end = replay_log_end(store_find_log(run->b->dirs[dir].store, &j->topic->id, j->partition));
    return recover_create_in(run, j, (uint32_t)dir, lc, &e);
}

// A log that the deletion had not reached is recovered, so that its files get the journal's records, and meta_begin deletes it. A note
// counts only if the journal has no records: it may be from an earlier deletion. A log with a fence and no note stays, since it may be
// the only copy: 0.9.0 wrote the note after the fence.
static int recover_deleted(struct recovery *run, struct job *j)
{
    char path[SL_PATH_BYTES];
    struct broker *b = run->b;
    struct log_config lc;
    int dir = __builtin_ctz(j->found), rc = identify(run, j);
    if (rc || !j->own)
        return rc;
    SL_LOG_EVERY(1000, SL_INFO, "broker", "an interrupted deletion is finished topic=%s", j->topic->name);
    const struct store_log *sl = store_find_log(b->dirs[dir].store, &j->topic->id, j->partition);
    meta_log_config(meta_boot_image(b->meta)->config, j->topic, j->partition, &lc);
    bool keeps = SL_MAX(lc.file_delete_delay_ms, lc.topic_delete_delay_ms) > 0;
    job_path(run, j, dir, "", path);
    if (!sl || sl->deleted)
        rc = log_finish_keeping(path, j->topic->name, &j->topic->id, j->partition);
    if (!rc && keeps && sl && sl->deleted)
        return recover_leave_deleted(run, j, (uint32_t)dir, 0, "its deletion was interrupted");
    if (!rc && keeps) {
        rc = recover_in(run, j, (uint32_t)dir, &lc);
        return rc == -ENOENT ? 0 : rc;
    }
    rc = rc ? rc : log_discard_copy(NULL, path);
    return rc < 0 ? recover_leave_deleted(run, j, (uint32_t)dir, rc, "") : 0;
}

static int recover_one(struct recovery *run, struct job *j)
{
    struct broker *b = run->b;
    struct log_config lc;
    if (j->deleted)
        return recover_deleted(run, j);
    int dir = -1, rc = identify(run, j), named = assigned_dir(b, j);
    bool given_up = named < 0 && is_stored(run, j, DOUBT_GIVE_UP);
    j->origins = named < 0 ? 0 : 1u << named;
    rc = rc || given_up ? rc : drop_marked(b, j);
    rc = rc ? rc : locate(run, j, &dir);
    if (!rc && dir >= 0)
        rc = judge_place(run, j, dir, &given_up);
    if (!rc && dir >= 0 && !given_up)
        rc = recover_check_journals(run, j, (uint32_t)dir, assigned_dir(b, j));
    rc = rc ? rc : refuse_unnamed(run, j, dir);
    if (rc)
        return SL_MIN(rc, 0);
    meta_log_config(meta_boot_image(b->meta)->config, j->topic, j->partition, &lc);
    rc = dir >= 0 ? recover_in(run, j, (uint32_t)dir, &lc) : -ENOENT;
    return rc == -ENOENT ? recover_absent(run, j, &lc) : rc;
}

// There is a job for every partition of each topic in turn.
static int list_jobs(struct recovery *run)
{
    const struct meta_image *img = meta_boot_image(run->b->meta);
    uint32_t n = 0;
    for (uint32_t i = 0; i < img->topics_n; i++)
        n += img->topics[i]->partitions_n;
    run->cap = n + 1;
    run->jobs = calloc(run->cap, sizeof(*run->jobs));
    if (!run->jobs)
        return boot_fail(run->b, -ENOMEM, "out of memory for recovery");
    for (uint32_t i = 0; i < img->topics_n; i++) {
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            struct job *j = &run->jobs[run->n++];
            *j = (struct job){.topic = img->topics[i], .partition = (int32_t)k};
            j->due = meta_role_of(&img->topics[i]->partitions[k], img->node_id) != META_ABSENT;
            run->here += j->due;
        }
    }
    return survey_dirs(run);
}

int recover_standalone(struct recovery *run)
{
    const char *dir = run->b->dirs[run->b->meta_dir].path;
    run->recover = recover_one;
    int file_rc = doubts_load(dir, &run->stored);
    int rc = file_rc ? file_rc : list_jobs(run);
    rc = rc ? rc : recover_all(run);
    if (!rc && (run->stored.n || run->noted.n)) // `give-up` holds for one start
        file_rc = doubts_store(dir, &run->noted);
    return file_rc ? boot_fail(run->b, file_rc, "%s/" DOUBT_FILE_NAME ": %s", dir, strerror(-file_rc)) : rc;
}
