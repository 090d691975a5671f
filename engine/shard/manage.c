// Opening, configuring and deleting partitions: cold paths, each request in a fiber of its own.
#include "engine/shard/shard_private.h"

#include "engine/base/path_sizes.h"
#include "engine/log/segment/aside.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/keep.h"
#include "engine/log/move.h"
#include "engine/shard/background/rounds.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct open_run {
    struct shard *s;
    struct shard_open *o;
};
struct delete_run {
    struct shard *s;
    struct shard_delete *d;
};

static int16_t error_of(int rc)
{
    return rc == 0 ? KERR_NONE : KERR_KAFKA_STORAGE_ERROR;
}

// Partitions in a round beside commits (rounds.h). A new one costs a write of its own, while deletions share all their writes.
enum { CREATED_TOGETHER = 8, DELETED_TOGETHER = 16 };

struct open_all {
    struct shard *s;
    const struct shard_open *o;
    int32_t *missing; // partitions without a log; those before `next` are begun
    uint32_t missing_n, next;
    struct log **made; // those from `synced` on were made in bulk, and are not durable
    uint32_t made_n, synced;
    bool in_bulk; // of this round
    int rc;
};

// A standalone broker leads a partition once its epoch of this run is durable in the metadata.
static int lead_alone(struct part *p, int32_t epoch)
{
    int rc = log_set_leader_epoch(p->log, epoch);
    if (!rc)
        tier_lead(p->log, true);
    return rc;
}

static int open_existing(struct open_all *w)
{
    const struct shard_open *o = w->o;
    int rc = 0;
    for (uint32_t i = 0; i < o->n && !rc; i++) {
        struct part *p = shard_find(w->s, &o->topic_id, o->partitions[i]);
        if (!p) {
            w->missing[w->missing_n++] = o->partitions[i];
            continue;
        }
        part_configure(p, &o->config);
        rc = p->replica ? 0 : lead_alone(p, o->leader_epoch);
    }
    return rc;
}

static void create_next(void *arg)
{
    struct open_all *w = arg;
    const struct shard_open *o = w->o;
    int rc = 0;
    if (w->rc)
        return;
    struct log *l = log_create(&w->s->env, w->s->cfg.dir, o->topic, &o->topic_id, w->missing[w->next++],
                               w->s->cfg.clustered ? -1 : o->leader_epoch, &o->config, w->in_bulk, &rc);
    if (l)
        w->made[w->made_n++] = l;
    w->synced += l && !w->in_bulk;
    w->rc = w->rc ? w->rc : rc;
}

static void sync_next(void *arg)
{
    struct open_all *w = arg;
    char path[SL_PATH_BYTES];
    if (w->rc)
        return;
    snprintf(path, sizeof(path), "%s/%s-%d/partition.metadata", w->s->cfg.dir, w->o->topic,
             log_partition(w->made[w->synced++]));
    int rc = bulk_sync_file(path);
    w->rc = w->rc ? w->rc : rc;
}

// The logs that are new are made first and served when their names are durable: nothing is acknowledged before (S3, S9).
// One syncfs is fastest, but commits would queue behind all that it writes. So beside them each log is synced by itself, also those that
// were made before the commits began.
static int create_missing(struct open_all *w)
{
    struct shard *s = w->s;
    const struct rounds rounds = {IO_PREPARATION, CREATED_TOGETHER, reactor_now(s->r), w};
    struct bulk bulk;
    bulk_begin(&bulk, s->store, w->missing_n, s->cfg.bulk_logs);
    while (!w->rc && (w->next < w->missing_n || w->synced < w->made_n)) {
        if (rounds_meet_commits(&s->env))
            w->in_bulk = s->cfg.bulk_logs == BULK_ALWAYS && bulk_enter(&bulk, BULK_NO_PROBE);
        else
            w->in_bulk =
                (bulk.entered || w->next < w->missing_n) && shard_enter_bulk(s, &bulk, BULK_PROBE_OR_END);
        if (!w->in_bulk && w->synced < w->made_n)
            rounds_run(&rounds, &s->env, w->made_n - w->synced, sync_next);
        else if (w->next < w->missing_n)
            rounds_run(&rounds, &s->env, w->missing_n - w->next, create_next);
        else
            return bulk_end(&bulk);
    }
    bulk_drop(&bulk);
    return w->rc || !w->made_n ? w->rc : fio_sync_dir(s->cfg.dir);
}

static int open_all(struct shard *s, const struct shard_open *o, struct log **made, uint32_t *made_n)
{
    struct open_all w = {.s = s, .o = o, .made = made, .missing = malloc((o->n + 1) * sizeof(int32_t))};
    int rc = w.missing ? open_existing(&w) : -ENOMEM;
    if (!rc)
        rc = create_missing(&w);
    free(w.missing);
    *made_n = w.made_n;
    return rc;
}

// A log directory that is gone must not attract new partitions. Other errors may concern one name alone.
static bool fails_directory(const struct shard *s, int rc)
{
    struct io_stat st;
    if (rc != -ENOENT && rc != -ENOTDIR)
        return rc == -EIO;
    int found = fio_stat(s->cfg.dir, &st);
    return found ? found == -ENOENT || found == -ENOTDIR : !st.is_dir;
}

static void open_fiber(void *arg)
{
    struct open_run *run = arg;
    struct shard *s = run->s;
    struct shard_open *o = run->o;
    uint32_t n = 0;
    struct log **made = malloc((o->n + 1) * sizeof(*made));
    fiber_lock(&s->row->manage);
    int rc = s->env.failed ? s->env.failed : made ? open_all(s, o, made, &n) : -ENOMEM;
    rc = rc ? rc : shard_failure(s);
    bool fails = fails_directory(s, rc);
    for (uint32_t i = 0; i < n; i++) {
        if (rc || shard_find(s, &o->topic_id, log_partition(made[i]))) {
            log_destroy(made[i]); // refused, or named twice
            continue;
        }
        struct part *p = shard_add_part(s, made[i]);
        if (o->is_late)
            append_expect_first_batches(p);
        if (!p->replica)
            tier_lead(made[i], true);
    }
    fiber_unlock(&s->row->manage);
    free(made);
    if (fails && !s->env.failed)
        background_fail(s, "making partitions", rc);
    disk_watch_error(s, rc);
    if (rc) {
        sl_log(SL_ERROR, "shard", "opening partitions of %s failed: %s", o->topic, strerror(-rc));
        refused_writes_note_unopened(s, o, rc);
    }
    o->error = error_of(rc);
    shard_reply(s, o->from, SHARD_OPEN, o);
    shard_fiber_ends(s);
    free(run);
}

struct shard *shard_of_dir(const struct shard_row *row, uint32_t dir)
{
    for (uint32_t i = 0; i < row->n; i++)
        if (row->shards[i]->cfg.dir_no == dir)
            return row->shards[i];
    return NULL;
}

// Another shard would open a second log on the partition's files, or report a deletion that did not happen.
static void assert_owner(const struct shard_row *row, const struct sl_uuid *topic_id,
                         const int32_t *partitions, uint32_t n)
{
    for (struct shard *const *s = row->shards; s < row->shards + row->n; s++)
        for (uint32_t i = 0; i < n; i++)
            SL_ASSERT(shard_of(topic_id, partitions[i], (*s)->cfg.shards) == (*s)->cfg.shard);
}

void manage_open(struct shard *front, struct asker from, struct shard_open *o)
{
    assert_owner(front->row, &o->topic_id, o->partitions, o->n);
    struct shard *s = shard_of_dir(front->row, o->dir);
    struct open_run *run = malloc(sizeof(*run));
    o->from = from;
    if (!s) {
        free(run);
        o->error = KERR_KAFKA_STORAGE_ERROR;
        shard_reply(front, from, SHARD_OPEN, o);
        return;
    }
    if (!run)
        sl_panic("shard %u: out of memory for a request", s->cfg.shard);
    *run = (struct open_run){.s = s, .o = o};
    disk_watch_start(s);
    shard_spawn(s, open_fiber, run);
}

void manage_config(struct shard *s, struct asker from, struct shard_open *o)
{
    assert_owner(s->row, &o->topic_id, o->partitions, o->n);
    o->from = from;
    o->error = 0;
    for (uint32_t i = 0; i < o->n; i++) {
        struct part *p = shard_find(s, &o->topic_id, o->partitions[i]);
        if (!p) {
            o->error = KERR_UNKNOWN_TOPIC_OR_PARTITION;
            continue;
        }
        part_configure(p, &o->config);
        if (!p->replica)
            tier_lead(p->log, true);
    }
    shard_reply(s, from, SHARD_CONFIG, o);
}

// From here on the partition finds no request; what is in flight drains before its files are touched.
static void part_close(struct part *p)
{
    p->closing = true;
    part_resume(p, HOLD_JOURNAL);
    part_resume(p, HOLD_UNDO);
    append_fail_all(p, KERR_UNKNOWN_TOPIC_OR_PARTITION);
    acks_fail_all(p, KERR_UNKNOWN_TOPIC_OR_PARTITION);
    watch_fire_part(p);
}

static bool keeps_files(const struct part *p, const struct shard_delete *d)
{
    if (!d->topic_deleted || d->stray || !p->s->journal || p->s->env.failed || log_keeping_ms(p->log) <= 0)
        return false;
    if (disk_watch_space(p->s) != DISK_SPACE_NONE)
        return true;
    SL_LOG_EVERY(1000, SL_WARN, "shard",
                 "space is short: the files of a deleted topic go at once topic=%s dir=%s", log_topic(p->log),
                 p->s->cfg.dir);
    return false;
}

// A full disk does not keep the log from being set aside.
static void mark_stray(struct part *p)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s-%d", p->s->cfg.dir, log_topic(p->log), p->key.partition);
    if (p->s->journal && !p->s->env.failed && aside_mark_kept(path) == -EIO && !p->s->env.failed)
        background_fail(p->s, "setting a partition aside", -EIO);
}

static int delete_one(struct part *p, const struct shard_delete *d, bool stray)
{
    if (log_is_claimed(p->log, LOG_OP_DELETE)) // it was named twice
        return 0;
    log_claim(p->log, LOG_OP_DELETE);
    bool keeps = keeps_files(p, d);
    uint32_t replicas = !p->replica || d->sole ? 1 : replica_leads(p) ? p->replica->lead.peers_n + 1 : 0;
    struct log_keeping keeping = {.partitions = d->topic_partitions,
                                  .replicas = replicas,
                                  .sole = d->sole,
                                  .leader = !p->replica || (replica_leads(p) && !part_owner(p)->suspended)};
    if (keeps && log_write_for_keeping(p->log, &keeping) && !p->s->env.failed)
        background_fail(p->s, "deleting partitions", -EIO);
    if (stray)
        mark_stray(p);
    if (log_acquire(p->log, LOG_OP_DELETE, UINT64_MAX))
        return 0;
    if (p->replica)
        replica_close(p);
    if ((p->replica || keeps) && p->s->journal)
        log_void(p->log);
    part_close(p);
    // The table has one reference, and so has every append, read and query in flight.
    FIBER_AWAIT(part_changed(p), UINT64_MAX, p->refs == 1);
    int rc = keeps ? log_delete_keeping(p->log, &keeping) : p->s->journal ? log_delete(p->log, stray) : 0;
    if (rc == -EIO && !p->s->env.failed)
        background_fail(p->s, "deleting partitions", rc);
    upkeep_trash_later(p->s);
    if (p->s->env.failed) // what is left of it belongs to no topic when its directory is back
        rc = 0;
    HASH_DEL(p->s->parts, p);
    shard_part_unref(p);
    return rc;
}

// Several at a time: their fences share commit groups, and their syncs the disk's.
struct delete_all {
    struct shard *s;
    const struct shard_delete *d;
    uint32_t next;
    int rc;
};

// A node of a cluster may have found a partition in two directories.
static int delete_copies(struct shard_row *row, const struct shard_delete *d, int32_t partition)
{
    struct part_key key = {.topic_id = d->topic_id, .partition = partition};
    struct part *marked = NULL; // the copy that stays; without a mark the two may be of different histories
    int rc = 0;
    for (uint32_t i = 0; i < row->n; i++) { // first: it may change its shard
        struct part *p = NULL;
        HASH_FIND(hh, row->shards[i]->parts, &key, sizeof(key), p);
        if (p && !(d->spared >> p->s->cfg.dir_no & 1))
            move_cancel(p);
        else if (p && p->marked)
            marked = p;
    }
    for (uint32_t i = 0; i < row->n; i++) {
        struct part *p = NULL;
        HASH_FIND(hh, row->shards[i]->parts, &key, sizeof(key), p);
        if (!p || p->closing || d->spared >> p->s->cfg.dir_no & 1) // one that is closing was named twice
            continue;
        int e = delete_one(p, d, d->stray && !(marked && p->marked));
        rc = rc ? rc : e;
    }
    if (marked && !marked->s->env.failed) {
        marked->marked = false;
        (void)log_remove_mark(marked->log); // otherwise the next start does
    }
    return rc;
}

static void delete_next(void *arg)
{
    struct delete_all *w = arg;
    int rc = delete_copies(w->s->row, w->d, w->d->partitions[w->next++]);
    w->rc = w->rc ? w->rc : rc;
}

static void delete_fiber(void *arg)
{
    struct delete_run *run = arg;
    struct shard *s = run->s;
    struct shard_delete *d = run->d;
    struct delete_all w = {.s = s, .d = d};
    fiber_lock(&s->row->manage);
    s->row->deleting = true;
    move_broadcast(s->row);
    const struct rounds rounds = {IO_DELETION, DELETED_TOGETHER, reactor_now(s->r), &w};
    while (w.next < d->n) {
        struct part *p = shard_find(s, &d->topic_id, d->partitions[w.next]);
        rounds_run(&rounds, p ? &p->s->env : &s->env, d->n - w.next, delete_next);
    }
    s->row->deleting = false;
    fiber_unlock(&s->row->manage);
    int rc = w.rc;
    if (rc)
        sl_log(SL_ERROR, "shard", "deleting partitions failed: %s", strerror(-rc));
    d->error = error_of(rc);
    shard_reply(s, d->from, SHARD_DELETE, d);
    shard_fiber_ends(s);
    free(run);
}

void manage_delete(struct shard *s, struct asker from, struct shard_delete *d)
{
    assert_owner(s->row, &d->topic_id, d->partitions, d->n);
    struct delete_run *run = malloc(sizeof(*run));
    d->from = from;
    if (!run)
        sl_panic("shard %u: out of memory for a request", s->cfg.shard);
    *run = (struct delete_run){.s = s, .d = d};
    for (uint32_t i = 0; i < s->row->n; i++)
        disk_watch_start(s->row->shards[i]);
    shard_spawn(s, delete_fiber, run);
}
