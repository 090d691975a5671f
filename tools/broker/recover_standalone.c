// A standalone broker recovers the partitions that its metadata has, from whichever directory holds them.
#include "engine/base/sort.h"
#include "tools/broker/recover_private.h"

#include "engine/base/canary.h"
#include "engine/log/move.h"
#include "engine/shard/start.h"
#include "tools/broker/displaced.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct survey {
    struct recovery *run;
    const uint32_t *first; // of each topic: its first job
    uint32_t dir;
    bool has_partitions;
};

static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct survey *s = arg;
    const struct meta_image *img = meta_boot_image(s->run->b->meta);
    size_t len;
    int32_t n = scan_parse_name(e, &len);
    const struct meta_topic *t = n < 0 ? NULL : meta_find_topic(img, e->name, len);
    s->has_partitions |= n >= 0 && strcmp(e->name, META_TOPIC_NAME "-0") != 0;
    if (!t || (uint32_t)n >= t->partitions_n)
        return 0;
    // they are sorted by name
    uint32_t lo = SL_LOWER_BOUND(uint32_t, i, img->topics_n - 1, strcmp(img->topics[i]->name, t->name) < 0);
    struct job *j = &s->run->jobs[s->first[lo] + (uint32_t)n];
    j->found |= 1u << s->dir;
    j->linked |= e->is_link ? 1u << s->dir : 0;
    return 0;
}

// A topic's record is durable before its directories (S3), so the metadata log has lost its segments.
static int refuse_without_metadata(struct broker *b, uint32_t dir)
{
    return boot_fail(
        b, -EUCLEAN,
        "%s holds partitions, but the metadata log is empty: put the files of %s/" META_TOPIC_NAME
        "-0 back, or restore a backup of all directories",
        b->dirs[dir].path, b->dirs[b->meta_dir].path);
}

static int survey_dirs(struct recovery *run, const uint32_t *first)
{
    struct broker *b = run->b;
    int rc = 0;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        struct survey s = {.run = run, .first = first, .dir = i};
        if (!b->dirs[i].data || !dir_up(&b->dirs[i]))
            continue;
        rc = fio_listdir(b->dirs[i].path, on_dirent, &s);
        if (rc)
            rc = dir_give_up(b, i, rc, strerror(-rc));
        else if (s.has_partitions && meta_boot_image(b->meta)->offset < 0 &&
                 !SL_CANARY(EMPTY_METADATA_SERVES))
            rc = refuse_without_metadata(b, i);
    }
    return rc;
}

static bool is_its_own(struct broker *b, uint32_t dir, const struct job *j)
{
    struct sl_uuid id;
    return !scan_read_id(&b->dirs[dir], j->topic->name, j->partition, &id) && sl_uuid_eq(&id, &j->topic->id);
}

// A copy that cannot be read is not one of another topic: it may be the only one that is whole.
static int give_up_unreadable(struct broker *b, const struct job *j)
{
    int rc = 0;
    for (uint32_t i = 0; i < b->dirs_n && j->found & (j->found - 1) && !rc; i++) {
        struct sl_uuid id;
        if (!(j->found >> i & 1) || !dir_up(&b->dirs[i]))
            continue;
        int e = scan_read_id(&b->dirs[i], j->topic->name, j->partition, &id);
        if (!e || e == -ENOENT || e == -EBADMSG)
            continue;
        char why[MOVE_PATH_MAX];
        snprintf(why, sizeof(why), "%s-%d/partition.metadata: %s", j->topic->name, j->partition,
                 strerror(-e));
        rc = dir_give_up(b, i, e, why);
    }
    return rc;
}

// The directory that a standalone broker's metadata has for it; -1: none that was opened.
static int assigned_dir(const struct broker *b, const struct job *j)
{
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (dir_up(&b->dirs[i]) && sl_uuid_eq(&b->dirs[i].id, &j->topic->partitions[j->partition].directory))
            return (int)i;
    return -1;
}

// A copy that a move has marked counts only where the metadata has the partition (S15). While that directory is missing it is left
// alone. If that one is here and has no copy, this one was moved by hand since.
static int drop_marked(struct broker *b, struct job *j)
{
    char path[MOVE_PATH_MAX];
    int assigned = assigned_dir(b, j), rc = 0;
    uint32_t others = assigned < 0 ? j->found : j->found & ~(1u << assigned);
    if (!others || (assigned >= 0 && (others == j->found || !is_its_own(b, (uint32_t)assigned, j))))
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
    int assigned = assigned_dir(b, j);
    int rc = several && assigned >= 0 ? recover_refuse_unnamed(b, j, (uint32_t)assigned) : 0;
    *dir = -1;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++) {
        if (!(j->found >> i & 1) || !dir_up(&b->dirs[i]) || (several && !is_its_own(b, i, j)))
            continue;
        if (*dir >= 0)
            return refuse_two(b, j, *dir, (int)i);
        *dir = (int)i;
    }
    for (uint32_t i = 0; i < b->dirs_n && several && !rc; i++)
        if (j->found >> i & 1 && (int)i != *dir && dir_up(&b->dirs[i])) {
            struct sl_uuid id; // another topic's is no reason to wait for this directory, should it fail
            if (!scan_read_id(&b->dirs[i], j->topic->name, j->partition, &id) &&
                !sl_uuid_eq(&id, &j->topic->id) && !SL_CANARY(STRAY_KEEPS_OFFLINE))
                j->found &= ~(1u << i);
            rc = start_set_aside(b->dirs[i].path, j->topic->name, j->partition);
            rc = rc ? dir_give_up(b, i, rc, strerror(-rc)) : 0;
        }
    return rc;
}

// An enum displaced_action, or an error. `dir`: where it lies; -1: nowhere.
static int judge_place(struct recovery *run, const struct job *j, int dir)
{
    struct displaced_log x = {
        .topic = j->topic, .partition = j->partition, .named = assigned_dir(run->b, j), .copy = dir};
    if (dir >= 0 && dir == x.named)
        return DISPLACED_AS_USUAL;
    x.copy = dir < 0 ? recover_failed_dir(run->b, j) : dir;
    int action = displaced_judge(run->displaced, &x);
    run->offline += action == DISPLACED_OFFLINE;
    return action;
}

static int recover_absent(struct recovery *run, const struct job *j, const struct log_config *lc)
{
    struct broker *b = run->b;
    int action = judge_place(run, j, -1), dir = recover_failed_dir(b, j);
    if (action < 0 || action == DISPLACED_OFFLINE)
        return SL_MIN(action, 0);
    if (dir >= 0 && action != DISPLACED_GIVEN_UP) {
        recover_leave_offline(run, j, (uint32_t)dir);
        return 0;
    }
    dir = meta_dir_for(b->meta, &j->topic->partitions[j->partition], action == DISPLACED_GIVEN_UP);
    if (action == DISPLACED_GIVEN_UP)
        sl_log(SL_WARN, "broker", "partition was given up, and starts empty partition=%s-%d", j->topic->name,
               j->partition);
    run->offline += dir < 0;
    return dir < 0 ? 0 : recover_create_in(run, j, (uint32_t)dir, lc);
}

static int recover_one(struct recovery *run, struct job *j)
{
    struct broker *b = run->b;
    struct log_config lc;
    int dir = -1, rc = give_up_unreadable(b, j);
    bool takes_any = assigned_dir(b, j) < 0 && displaced_is_given_up(run->displaced, j->topic, j->partition);
    rc = rc || takes_any ? rc : drop_marked(b, j);
    rc = rc ? rc : locate(run, j, &dir);
    int action = rc || dir < 0 ? DISPLACED_AS_USUAL : judge_place(run, j, dir);
    if (action < 0 || action == DISPLACED_OFFLINE)
        return SL_MIN(action, 0);
    if (!rc && dir >= 0 && action != DISPLACED_GIVEN_UP)
        rc = recover_check_journals(b, j, (uint32_t)dir, assigned_dir(b, j));
    if (rc)
        return rc;
    meta_log_config(meta_boot_image(b->meta)->config, j->topic, j->partition, &lc);
    rc = dir >= 0 ? recover_in(run, j, (uint32_t)dir, &lc) : -ENOENT;
    return rc == -ENOENT ? recover_absent(run, j, &lc) : rc;
}

// There is a job for every partition of each topic in turn.
static int list_jobs(struct recovery *run)
{
    const struct meta_image *img = meta_boot_image(run->b->meta);
    uint32_t n = 0, *first = calloc(img->topics_n + 1, sizeof(*first));
    for (uint32_t i = 0; i < img->topics_n; i++)
        n += img->topics[i]->partitions_n;
    run->jobs = calloc(n + 1, sizeof(*run->jobs));
    for (uint32_t i = 0; i < img->topics_n && first && run->jobs; i++) {
        first[i] = run->n;
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            struct job *j = &run->jobs[run->n++];
            *j = (struct job){.topic = img->topics[i], .partition = (int32_t)k};
            j->here = meta_role_of(&img->topics[i]->partitions[k], img->node_id) != META_ABSENT;
            run->here += j->here;
        }
    }
    int rc = first && run->jobs ? survey_dirs(run, first)
                                : boot_fail(run->b, -ENOMEM, "out of memory for recovery");
    free(first);
    return rc;
}

int recover_standalone(struct recovery *run)
{
    struct displaced displaced = {.sizes = &run->sizes};
    run->displaced = &displaced;
    run->recover = recover_one;
    int rc = displaced_begin(&displaced, run->b);
    rc = rc ? rc : list_jobs(run);
    rc = rc ? rc : recover_all(run);
    int ended = displaced_end(&displaced, !rc);
    run->displaced = NULL;
    return rc ? rc : ended;
}
