// A cluster node recovers every log that is on its disks, because its image is still empty.
#include "tools/broker/recover_private.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/log/keep.h"
#include "engine/log/move.h"
#include "engine/log/segment/aside.h"
#include "engine/meta/node/node.h"
#include "engine/meta/node/stored_topics.h"
#include "engine/meta/node/strays.h"

#include <errno.h>
#include <stdlib.h>

// ---- listing --------------------------------------------------------------------------------------------------------------
// Each copy has a job, which owns its topic: a name and an id.
static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct recovery *run = arg;
    size_t len;
    int32_t partition = meta_parse_partition_dir(e, &len);
    if (partition < 0)
        return 0;
    struct meta_topic *t = must_calloc(1, sizeof(*t) + len + 1);
    *t = (struct meta_topic){.name = memcpy(t + 1, e->name, len), .name_len = (uint16_t)len};
    MUST_ROOM(run->jobs, run->n, run->cap);
    run->jobs[run->n++] = (struct job){.topic = t, .partition = partition, .due = true, .linked = e->is_link};
    return 0;
}

static int on_other_file(void *arg, const struct io_dirent *e)
{
    *(bool *)arg |= strncmp(e->name, "partition.metadata", strlen("partition.metadata")) != 0;
    return 0;
}

// A crash cut its creation short. The replica may be created in another directory now, and Kafka refuses to start with both.
// After a failure the next start tries again.
static void remove_unfinished(const struct recovery *run, const struct job *j, int dir)
{
    char path[SL_PATH_BYTES];
    bool has_more = false;
    if (fio_listdir(job_path(run, j, dir, "", path), on_other_file, &has_more) || has_more)
        return;
    (void)fio_unlink(job_path(run, j, dir, "/partition.metadata", path), false);
    (void)fio_unlink(job_path(run, j, dir, "/partition.metadata.tmp", path), false);
    (void)fio_unlink(job_path(run, j, dir, "", path), true);
}

static int write_id(const struct recovery *run, const struct job *j, int dir, const struct sl_uuid *id,
                    const char *was)
{
    char path[SL_PATH_BYTES];
    struct sbuf text = {0};
    *(struct sl_uuid *)&j->topic->id = *id;
    sl_log(SL_WARN, "broker", "partition.metadata is %s, and is written again dir=%s", was,
           job_path(run, j, dir, "", path));
    int rc = partition_metadata_print(&text, id);
    rc = rc ? rc : fio_write_file(job_path(run, j, dir, "/partition.metadata", path), text.data, text.len);
    sbuf_free(&text);
    return rc;
}

// Whether the files have no records, and the journal has all of that log. Records in files could be an earlier topic's.
static bool is_all_in_journal(const struct recovery *run, const struct job *j, int dir,
                              const struct sl_uuid *id, const struct log_found *f)
{
    const struct store_log *sl = store_find_log(run->b->dirs[dir].store, id, j->partition);
    return f->exists && !f->bytes && !j->linked && sl && !sl->deleted && !sl->ckpt.end_position &&
           sl->confirmed <= 0;
}

// For a log whose id the last run did not know.
// Without a proof the log is set aside, and strays.h keeps its partition from starting empty.
static int restore_id(struct recovery *run, struct job *j, int dir, struct stored_topics *topics)
{
    char path[SL_PATH_BYTES];
    struct sl_uuid id;
    int rc = stored_topics_find(topics, run->b->meta, j->topic->name, &id);
    if (!sl_uuid_is_zero(&j->topic->id))
        return !sl_uuid_is_zero(&id) && log_id_is_garbled(&j->topic->id, &id) &&
                       !SL_CANARY(TOPIC_ID_NOT_RESTORED)
                   ? write_id(run, j, dir, &id, "damaged")
                   : 0;
    struct log_found f = log_measure_files(job_path(run, j, dir, "", path), true);
    if (is_all_in_journal(run, j, dir, &id, &f))
        return write_id(run, j, dir, &id, "missing or damaged");
    const struct meta_topic last = {.name = j->topic->name,
                                    .id = id}; // a later one of that name lacks nothing
    j->noted = f.bytes || f.end;
    if (j->noted)
        judge_note(run, &(struct job){.topic = &last, .partition = j->partition}, DOUBT_SHORT,
                   &run->b->dirs[dir].id);
    return rc;
}

static bool is_in_any_dir(const struct recovery *run, const struct job *j, const struct sl_uuid *id)
{
    char path[SL_PATH_BYTES];
    struct sl_uuid found;
    for (int dir = 0; dir < (int)run->b->dirs_n; dir++)
        if (run->b->dirs[dir].data && dir_up(&run->b->dirs[dir]) &&
            !log_read_id(job_path(run, j, dir, "", path), &found) && sl_uuid_eq(&found, id))
            return true;
    return false;
}

// A log with an unknown id is in `dir`. It may be the one of its name that the last clean shutdown left there, or one that was moved.
static void note_replaced(struct recovery *run, const struct job *j, int dir)
{
    char path[SL_PATH_BYTES];
    for (int was = 0; was < (int)run->b->dirs_n; was++) {
        const struct bdir *d = &run->b->dirs[was];
        if (points_find(&run->ends[was], j->topic->name, j->partition) <= 0 ||
            (was != dir && fio_stat(job_path(run, j, was, "", path), &(struct io_stat){0}) != -ENOENT))
            continue;
        struct sl_uuid noted = log_sizes_id_of(&run->sizes, j->topic->name, j->partition, &d->id);
        if (!sl_uuid_is_zero(&noted) && (was == dir || !is_in_any_dir(run, j, &noted)))
            doubts_add(&run->noted, &(struct doubt){DOUBT_SHORT, d->id, noted, NULL, j->partition});
    }
}

// The last clean shutdown has noted the topic id. It replaces an unreadable one, and a different one may be damage.
static int identify(struct recovery *run, struct job *j, int dir, struct stored_topics *topics)
{
    const struct bdir *d = &run->b->dirs[dir];
    struct sl_uuid *id = (struct sl_uuid *)&j->topic->id;
    char path[SL_PATH_BYTES];
    int rc = log_read_id(job_path(run, j, dir, "", path), id);
    int64_t end = points_find(&run->ends[dir], j->topic->name, j->partition);
    if (!rc && !store_find_log(d->store, id, j->partition) &&
        log_sizes_end(&run->sizes, id, j->partition) < 0)
        rc = restore_id(run, j, dir, topics);
    if (!rc && sl_uuid_is_zero(id) && !j->linked && !SL_CANARY(UNFINISHED_DIR_STAYS))
        remove_unfinished(run, j, dir);
    if (log_sizes_end(&run->sizes, id, j->partition) >= 0)
        return rc;
    if (!rc)
        note_replaced(run, j, dir);
    if (rc != -EIO || end < 0)
        return rc;
    struct sl_uuid noted = log_sizes_id_of(&run->sizes, j->topic->name, j->partition, &d->id);
    if (log_sizes_end(&run->sizes, &noted, j->partition) != end)
        return rc;
    return write_id(run, j, dir, &noted, "unreadable");
}

static int list_dir(struct recovery *run, uint32_t dir, struct stored_topics *topics)
{
    int rc = fio_listdir(run->b->dirs[dir].path, on_dirent, run);
    for (; run->here < run->n; run->here++) {
        struct job *j = &run->jobs[run->here];
        j->found = 1u << dir;
        j->linked <<= dir;
        rc = rc ? rc : identify(run, j, (int)dir, topics);
    }
    return rc ? dir_give_up(run->b, dir, rc, strerror(-rc)) : 0;
}

// As on a standalone broker. The journal can be put back only until a start begins a new one.
static int check_journal(struct recovery *run, const struct bdir *d, struct stored_topics *topics)
{
    int rc = 0;
    if (!d->data || !dir_up(d) || !store_lost_journal(d->store) || store_journal_is_given_up(d->store))
        return 0;
    SL_ASSERT(!run->n);
    (void)fio_listdir(d->path, on_dirent, run); // list_dir reports a failure
    while (run->n) {
        const struct job *j = &run->jobs[--run->n];
        if (!rc && stored_topics_is_sole(topics, run->b->meta, j->topic->name, j->partition))
            rc = boot_fail(run->b, -EUCLEAN,
                           "%s/sluice.journal.d is missing after an unclean shutdown, and %s-%d has no other "
                           "replica: put it back or, to start without its records, run `sluice log give-up "
                           "%s --journal`",
                           d->path, j->topic->name, j->partition, d->path);
        free((void *)j->topic);
    }
    return rc;
}

// The journal goes with this start, so its records would not wait for the operator as a stray directory does.
static int check_unnamed(struct recovery *run, const struct job *j, struct stored_topics *topics)
{
    char path[SL_PATH_BYTES], text[SL_UUID_TEXT_LEN + 1];
    struct sl_uuid id;
    struct broker *b = run->b;
    int dir = __builtin_ctz(j->found);
    if (!sl_uuid_is_zero(&j->topic->id) || !dir_up(&b->dirs[dir]) ||
        stored_topics_find(topics, b->meta, j->topic->name, &id))
        return 0;
    const struct store_log *sl = store_find_log(b->dirs[dir].store, &id, j->partition);
    if (!sl || sl->deleted || !stored_topics_is_last(topics, b->meta, j->topic->name, j->partition) ||
        !log_measure_files(job_path(run, j, dir, "", path), true).bytes)
        return 0;
    sl_uuid_to_text(&id, text);
    return boot_fail(b, -EUCLEAN,
                     "%s/partition.metadata is missing or damaged, and this may be the only copy: write the "
                     "lines `version: 0` and "
                     "`topic_id: %s` to it or, if that log is an earlier topic's, move it out of log.dirs",
                     path, text);
}

static int by_id(const void *a, const void *b)
{
    const struct job *x = a, *y = b;
    int order = sl_uuid_cmp(&x->topic->id, &y->topic->id);
    if (!order && sl_uuid_is_zero(&x->topic->id))
        order = strcmp(x->topic->name, y->topic->name);
    return order ? order : x->partition - y->partition;
}

static int find_twins(struct recovery *run)
{
    char one[SL_PATH_BYTES], other[SL_PATH_BYTES];
    qsort(run->jobs, run->n, sizeof(*run->jobs), by_id);
    for (struct job *x = run->jobs; x < run->jobs + run->n; x++) {
        for (struct job *y = x + 1; y < run->jobs + run->n && !by_id(x, y); y++) {
            if (strcmp(x->topic->name, y->topic->name) != 0) // no broker makes a copy under another name
                return boot_fail(run->b, -EUCLEAN,
                                 "%s and %s are the same partition: delete the one that is out of date",
                                 job_path(run, x, __builtin_ctz(x->found), "", one),
                                 job_path(run, y, __builtin_ctz(y->found), "", other));
            x->twins |= y->found;
            y->twins |= x->found;
        }
        // Kafka's checkpoint files have no topic ids. Where a log of this name is, they describe that one, perhaps a deleted topic's.
        for (int dir = 0; dir < (int)run->b->dirs_n; dir++)
            if (!(x->found >> dir & 1) && points_find(&run->ends[dir], x->topic->name, x->partition) >= 0 &&
                fio_stat(job_path(run, x, dir, "", other), &(struct io_stat){0}) == -ENOENT)
                x->origins |= 1U << dir;
    }
    return 0;
}

// ---- recovering -----------------------------------------------------------------------------------------------------------
// A cluster node has no metadata yet. A marked copy that its own journal has deleted is the one that a move has left: recovery would
// make an empty log of it. Of two copies, each keeps its mark, so that the one that loses is deleted and not set aside.
static int judge_marked(struct recovery *run, struct job *j, uint32_t dir)
{
    char path[SL_PATH_BYTES];
    const struct bdir *d = &run->b->dirs[dir];
    if (!dir_up(d))
        return 0;
    const struct store_log *sl = store_find_log(d->store, &j->topic->id, j->partition);
    bool left = sl && sl->deleted;
    if (!left && !j->twins)
        return 0;
    int rc = log_is_marked(d->path, j->topic->name, j->partition);
    j->marked = rc > 0 && !left;
    if (rc > 0 && left) {
        job_path(run, j, (int)dir, "", path);
        sl_log(SL_INFO, "broker", "%s was left by a move, and is deleted", path);
        j->found = 0;
        rc = log_discard_copy(NULL, path);
    }
    return rc < 0 ? dir_give_up(run->b, dir, rc, strerror(-rc)) : 0;
}

// Recovery would make an empty log of a deleted topic's, too, if a crash came between its fence and its new name.
static int finish_keeping(struct recovery *run, struct job *j, uint32_t dir)
{
    char path[SL_PATH_BYTES];
    const struct bdir *d = &run->b->dirs[dir];
    const struct store_log *sl =
        j->found && dir_up(d) ? store_find_log(d->store, &j->topic->id, j->partition) : NULL;
    if (!sl || !sl->deleted)
        return 0;
    // A log that is being set aside may have the note of a deletion that an operator has undone.
    int rc = aside_is_kept(job_path(run, j, (int)dir, "", path));
    if (rc > 0)
        return 0;
    rc = rc ? rc : log_finish_keeping(path, j->topic->name, &j->topic->id, j->partition);
    if (rc > 0)
        j->found = 0;
    return rc < 0 ? dir_give_up(run->b, dir, rc, strerror(-rc)) : 0;
}

static int recover_one(struct recovery *run, struct job *j)
{
    struct broker *b = run->b;
    struct log_config lc;
    uint32_t dir = (uint32_t)__builtin_ctz(j->found); // each copy has its own job
    int rc = judge_marked(run, j, dir);
    rc = rc ? rc : finish_keeping(run, j, dir);
    bool exists = j->found && dir_up(&b->dirs[dir]);
    if (!rc && exists)
        rc = recover_check_journals(run, j, dir, -1);
    if (rc)
        return rc;
    node_log_config(b->meta, &lc);
    rc = exists ? recover_in(run, j, dir, &lc) : -ENOENT;
    if (rc == -ENOENT && j->found && !dir_up(&b->dirs[dir]))
        recover_leave_offline(run, j, dir);
    return rc == -ENOENT ? 0 : rc;
}

// Of a partition that has several copies, the metadata hears of the longest last.
static void name_longest(struct recovery *run)
{
    const struct job *best = NULL;
    for (const struct job *j = run->jobs; j < run->jobs + run->n; j++) {
        if (!j->twins || !j->log ||
            (best && !by_id(best, j) && log_outline(j->log).end <= log_outline(best->log).end))
            continue;
        best = j;
        meta_found(run->b->meta, j->topic, j->partition, (uint32_t)__builtin_ctz(j->found));
    }
}

// ---- logs that may be short -----------------------------------------------------------------------------------------------
struct in_dir {
    struct recovery *run;
    uint32_t dir;
};

static void note_flagged(void *arg, const struct store_log_id *id)
{
    const struct in_dir *x = arg;
    doubts_add(&x->run->noted, &(struct doubt){DOUBT_UNSYNCED, x->run->b->dirs[x->dir].id, id->topic_id, NULL,
                                               id->partition});
}

// Recovery removes the evidence for these.
static void note_dir(struct in_dir *x)
{
    struct recovery *run = x->run;
    const struct bdir *d = &run->b->dirs[x->dir];
    bool removed = store_lost_journal(d->store) && !SL_CANARY(LOST_JOURNAL_TRUSTED);
    if (removed)
        sl_log(SL_WARN, "broker", "the journal was removed after an unclean shutdown dir=%s", d->path);
    if (removed || d->went_back || run->ends_unread >> x->dir & 1 ||
        cfg_bool(run->b->cfg, CFG_SLUICE_UNREADABLE_IS_TORN))
        doubts_add(&run->noted, &(struct doubt){.kind = DOUBT_SHORT, .dir = d->id});
    int rc = store_read_caching(d->store, note_flagged, x);
    if (!rc)
        return;
    sl_log(SL_WARN, "broker",
           "the caching flags cannot be read, so every log counts as flagged dir=%s error=%s", d->path,
           strerror(-rc));
    doubts_add(&run->noted, &(struct doubt){.kind = DOUBT_UNSYNCED, .dir = d->id});
}

// The topic is known by its name or by its id.
static void judge_absent(const struct in_dir *x, struct meta_topic topic, int32_t partition)
{
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&topic.id, id);
    topic.name = topic.name ? topic.name : id;
    const struct job j = {.topic = &topic, .partition = partition};
    struct log_expected e = judge_expected(x->run, &j, (int)x->dir);
    if (judge_files(x->run, &j, LOG_REPLICA, &e, -1, false) == LOG_REPORT_LOST)
        judge_note(x->run, &j, DOUBT_SHORT, &x->run->b->dirs[x->dir].id);
}

static void judge_unused(void *in_dir, const struct store_log *l)
{
    judge_absent(in_dir, (struct meta_topic){.id = l->topic_id}, l->partition);
}

static void note_absent(struct in_dir *x)
{
    struct recovery *run = x->run;
    struct points *ends = &run->ends[x->dir];
    (void)store_logs_unused(run->b->dirs[x->dir].store, judge_unused, x);
    for (uint32_t i = 0; i < run->n && ends->n; i++)
        if (run->jobs[i].log || (run->jobs[i].noted && run->jobs[i].found >> x->dir & 1))
            points_set(ends, run->jobs[i].topic->name, run->jobs[i].partition, -1);
    for (const struct point_row *row = ends->rows; row; row = row->hh.next)
        if (row->offset > 0)
            judge_absent(x, (struct meta_topic){.name = row->topic}, row->partition);
}

static int store_notes(struct recovery *run)
{
    struct broker *b = run->b;
    int rc = node_note_doubts(b->meta, &run->noted, b->text, sizeof(b->text));
    doubts_free(&run->noted);
    return rc;
}

static int note_each_dir(struct recovery *run, void (*note)(struct in_dir *x))
{
    struct broker *b = run->b;
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].data && dir_up(&b->dirs[i]))
            note(&(struct in_dir){run, i});
    return store_notes(run);
}

static int find_strays(struct broker *b, uint32_t dir)
{
    int rc = b->dirs[dir].data && dir_up(&b->dirs[dir]) ? strays_find(b->meta, dir) : 0;
    return rc ? dir_give_up(b, dir, rc, strerror(-rc)) : 0;
}

int recover_node(struct recovery *run)
{
    struct broker *b = run->b;
    struct stored_topics topics = {0};
    run->recover = recover_one;
    MUST_ROOM(run->jobs, run->n, run->cap);
    int rc = 0;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++)
        rc = check_journal(run, &b->dirs[i], &topics);
    rc = rc ? rc : note_each_dir(run, note_dir);
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++)
        rc = b->dirs[i].data && dir_up(&b->dirs[i]) ? list_dir(run, i, &topics) : 0;
    for (uint32_t i = 0; i < run->n && !rc; i++)
        rc = check_unnamed(run, &run->jobs[i], &topics);
    stored_topics_free(&topics);
    rc = rc ? rc : store_notes(run); // before a log is set aside
    rc = rc ? rc : find_twins(run);
    rc = rc ? rc : recover_all(run);
    if (!rc)
        name_longest(run);
    rc = rc ? rc : note_each_dir(run, note_absent);
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++)
        rc = find_strays(b, i);
    for (uint32_t i = 0; i < run->n; i++)
        free((void *)run->jobs[i].topic);
    return rc ? rc : node_recovered(b->meta, b->clean_epoch, b->text, sizeof(b->text));
}
