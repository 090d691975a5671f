// Creation, clean close and deletion of a log: fibers.
#include "engine/log/log_private.h"

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/log/segment/aside.h"
#include "engine/log/format/removed_file.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/keep.h"
#include "engine/log/move.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int log_write_small(struct log *l, const char *name, const struct sbuf *b)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", l->dir, name);
    return fio_write_file(path, b->data, b->len);
}

static int put_small(struct log *l, const char *name, const struct sbuf *b, bool sync)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", l->dir, name);
    return fio_put_file(path, b->data, b->len, sync);
}

static int put_snapshot(struct log *l, const uint8_t *image, size_t n, bool sync)
{
    char path[SL_PATH_BYTES];
    text_segment_path(path, sizeof(path), l->dir, l->appended.offset, "snapshot");
    return fio_put_file(path, image, n, sync);
}

int log_read_snapshot(const struct log *l, int64_t offset, struct producer_state *out)
{
    enum { SNAPSHOT_MAX = 1 << 30 };
    char path[SL_PATH_BYTES];
    uint8_t *p = NULL;
    size_t n = 0;
    text_segment_path(path, sizeof(path), l->dir, offset, "snapshot");
    int rc = fio_read_file(path, SNAPSHOT_MAX, &p, &n);
    if (!rc)
        rc = producer_state_snapshot_load(out, p, n, offset, 0, INT64_MAX);
    free(p);
    // While the log serves, callers take -EIO for a failed write (S8).
    return rc == -EIO && l->env->suspected ? -EBADMSG : rc;
}

static int write_partition_metadata(struct log *l, bool bulk)
{
    struct sbuf b;
    sbuf_init(&b);
    int rc = partition_metadata_print(&b, &l->topic_id);
    if (!rc)
        rc = bulk ? put_small(l, "partition.metadata", &b, false)
                  : log_write_small(l, "partition.metadata", &b);
    sbuf_free(&b);
    return rc;
}

// ---- creation ---------------------------------------------------------------------------------------------------------------
// A compacted segment that has not got its name counts too: the next start would put it in the place of new segments.
static int note_segment(void *arg, const struct io_dirent *e)
{
    const char *end = strrchr(e->name, '.');
    if (end && end > e->name && (!strcmp(end, ".log") || !strcmp(end, ".swap")))
        *(bool *)arg = true;
    return 0;
}

// As log_aside_path. An earlier copy of the partition may have that name: this one then gets a random id, as all do in Kafka.
static void free_aside_path(const struct log *l, const struct sl_uuid *id, const char *what, char *out,
                            size_t cap)
{
    struct io_stat st;
    struct sl_uuid unique;
    log_aside_path(l, id, what, out, cap);
    if (fio_stat(out, &st) == -ENOENT || SL_CANARY(STRAY_NAME_REUSED))
        return;
    io_random(reactor_io(l->env->r), unique.b, sizeof(unique.b));
    log_aside_path(l, &unique, what, out, cap);
}

// A directory of that name is there. An earlier attempt for this topic that was cut short is gone on with; what belongs to
// another topic (its deletion did not get that far) is put aside, never mixed with.
static int reuse_dir(struct log *l)
{
    char path[SL_PATH_BYTES], aside[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    struct sl_uuid id;
    bool segments = false;
    int rc = fio_listdir(l->dir, note_segment, &segments);
    if (rc)
        return rc;
    snprintf(path, sizeof(path), "%s/partition.metadata", l->dir);
    rc = fio_read_file(path, 4096, &text, &n);
    if (!rc)
        rc = partition_metadata_parse((const char *)text, n, &id);
    free(text);
    if (rc && rc != -ENOENT && rc != -EBADMSG && rc != -EFBIG)
        return rc;
    if (!rc && sl_uuid_eq(&id, &l->topic_id))
        return segments ? -EEXIST : 0;
    if (rc && !segments)
        return 0;
    free_aside_path(l, rc ? NULL : &id, "stray", aside, sizeof(aside));
    sl_log(SL_WARN, "log", "%s belongs to another topic: kept as %s", l->dir, aside);
    rc = aside_move(l->dir, aside);
    l->env->reuse.has_strays = true;
    return rc ? rc : fio_mkdir(l->dir, 0755);
}

struct log *log_create(struct log_env *env, const char *dir, const char *topic,
                       const struct sl_uuid *topic_id, int32_t partition, int32_t leader_epoch,
                       const struct log_config *cfg, bool bulk, int *err)
{
    struct log *l = log_alloc(env, dir, topic, topic_id, partition, cfg);
    if (!l) {
        *err = -ENOMEM;
        return NULL;
    }
    int rc = fio_mkdir(l->dir, 0755);
    if (rc == -EEXIST)
        rc = reuse_dir(l);
    if (!rc)
        rc = write_partition_metadata(l, bulk);
    if (!rc)
        rc = log_set_leader_epoch(l, leader_epoch);
    if (!rc)
        return l;
    log_destroy(l);
    *err = rc;
    return NULL;
}

// ---- closing ---------------------------------------------------------------------------------------------------------------
// Waits until the fibers inside the closed gate have left.
static void drain(struct log *l, enum log_op op)
{
    SL_ASSERT(l->gate.op == op);
    ahead_forget(l);
    log_await_idle(l, UINT64_MAX);
    ahead_forget(l); // a roll may have been among them
    list_remove(&l->confirm_node);
}

// ---- clean close --------------------------------------------------------------------------------------------------------------
// Upstream opens a directory whose logs have at least one segment file; an empty log gets an empty one.
static int ensure_segment(struct log *l)
{
    if (l->segments_n)
        return 0;
    struct segment *s = segment_new(&l->home, l->appended.offset);
    if (!s)
        return -ENOMEM;
    int rc = log_push_segment(l, s);
    return rc ? rc : segment_open(s, true);
}

static int close_segments(struct log *l, bool bulk)
{
    reuse_drop(l, l->dir);
    int rc = ensure_segment(l);
    if (!rc)
        rc = ahead_drop(l);
    if (!rc)
        rc = log_write_locked(l, !bulk, true);
    if (!rc)
        rc = log_aborted_write(l);
    struct segment *s = log_active(l);
    if (!rc)
        rc = log_hold_tail(l, s, false);
    if (!rc)
        rc = log_wait_tail(l, s);
    if (!rc)
        rc = segment_cut(s, !bulk);
    if (!rc)
        rc = segment_put_indexes(s, !bulk);
    // A truncation that was given up has removed these, and the next run would report them as missing.
    for (uint32_t i = 0; i < l->segments_n && !rc; i++)
        rc = l->segments[i]->index.removed ? segment_repair_indexes(l->segments[i]) : 0;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        int e = segment_close(l->segments[i]);
        rc = rc ? rc : e;
    }
    return rc;
}

int log_close_clean(struct log *l, bool bulk)
{
    uint8_t *snapshot = NULL;
    size_t n = 0;
    struct sbuf epochs;
    bulk &= !l->linked;
    int rc = log_acquire(l, LOG_OP_CLOSE, UINT64_MAX);
    if (rc)
        return rc;
    drain(l, LOG_OP_CLOSE);
    sbuf_init(&epochs);
    fiber_lock(&l->io_lock);
    SL_ASSERT(l->env->failed || l->appended.offset == l->durable.offset);
    rc = l->env->failed ? l->env->failed : close_segments(l, bulk);
    if (!rc)
        rc = log_encode_snapshot(l, &snapshot, &n);
    if (!rc)
        rc = put_snapshot(l, snapshot, n, !bulk);
    if (!rc)
        rc = epoch_cache_print(&l->epochs, &epochs);
    if (!rc)
        rc = put_small(l, "leader-epoch-checkpoint", &epochs, !bulk);
    if (!rc && !bulk)
        rc = fio_sync_dir(l->dir); // once for all that was put here
    fiber_unlock(&l->io_lock);
    free(snapshot);
    sbuf_free(&epochs);
    return rc;
}

// ---- deletion ---------------------------------------------------------------------------------------------------------------
// <dir>/<topic>-<partition>.<uuid>-<what>, as upstream names it; the topic is cut so that the name is a name.
static void aside_path(const char *path, const char *topic, int32_t partition, const struct sl_uuid *id,
                       const char *what, char *out, size_t cap)
{
    char parent[SL_DIR_BYTES], tail[96], uuid[32] = "unknown";
    snprintf(parent, sizeof(parent), "%s", path);
    *strrchr(parent, '/') = 0;
    if (id)
        sl_uuid_to_text(id, uuid);
    int n = snprintf(tail, sizeof(tail), "-%d.%s-%s", partition, uuid, what);
    snprintf(out, cap, "%s/%.*s%s", parent, SL_NAME_MAX - n, topic, tail);
}

void log_aside_path(const struct log *l, const struct sl_uuid *id, const char *what, char *out, size_t cap)
{
    aside_path(l->dir, l->topic, l->partition, id, what, out, cap);
}

static int put_aside(struct log *l, char *gone, size_t cap)
{
    free_aside_path(l, &l->topic_id, "stray", gone, cap);
    sl_log(SL_WARN, "log",
           "%s is of no topic that the cluster knows, or a copy that is not the replica: kept as %s", l->dir,
           gone);
    return aside_move(l->dir, gone);
}

static int put_in_trash(struct log *l, char *gone, size_t cap)
{
    log_aside_path(l, &l->topic_id, "delete", gone, cap);
    int rc = aside_delete(l->dir, gone);
    if (rc != -ENOTEMPTY && rc != -EEXIST)
        return rc;
    free_aside_path(l, &l->topic_id, "delete", gone, cap); // an earlier copy is still being removed
    return aside_delete(l->dir, gone);
}

static bool has_gaps(const struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++) {
        const struct segment *s = l->segments[i];
        if (s->lacks_end || s->damage.lacks_end || s->damage.gap_accepted)
            return true;
    }
    return false;
}

int64_t log_keeping_ms(const struct log *l)
{
    return SL_MAX(l->cfg.file_delete_delay_ms, l->cfg.topic_delete_delay_ms);
}

// Writes it, unless the directory has the same already.
static int write_note(struct log *l, struct log_keeping *k)
{
    char text[REMOVED_FILE_MAX], path[SL_PATH_BYTES];
    struct log_ends e;
    log_get_ends(l, &e);
    // A replica that has not led since its start has only the high watermark that was saved before a crash.
    if (k->sole && !SL_CANARY(SOLE_WATERMARK_KEPT))
        e.high_watermark = SL_MAX(e.high_watermark, e.durable_end);
    const struct removed_file f = {.delay_ms = log_keeping_ms(l),
                                   .partitions = k->partitions,
                                   .log_start = e.log_start,
                                   .local_start = e.local_start,
                                   .high_watermark = e.high_watermark,
                                   .log_end = e.appended_end,
                                   .bytes = (int64_t)log_size_bytes(l),
                                   .gaps = has_gaps(l),
                                   .leader = k->leader || k->sole,
                                   .cleanup = REMOVED_KNOWN | (l->cfg.deletes ? REMOVED_DELETES : 0) |
                                              (l->cfg.compacted ? REMOVED_COMPACTS : 0),
                                   .deleted_ms = k->is_noted ? k->note.deleted_ms
                                                             : SL_MAX(reactor_wall_ms(l->env->r), INT64_C(0)),
                                   .min_lag_ms = l->cfg.min_compaction_lag_ms,
                                   .max_lag_ms = l->cfg.max_compaction_lag_ms,
                                   .tombstone_ms = l->cfg.delete_retention_ms,
                                   .replicas = k->replicas,
                                   .min_insync = l->cfg.min_insync_replicas};
    if (k->is_noted && !memcmp(&f, &k->note, sizeof(f)))
        return 0;
    snprintf(path, sizeof(path), "%s/" DELETED_FILE, l->dir);
    size_t n = removed_file_print(&f, text);
    // An empty log is not worth two syncs.
    int rc = f.bytes ? fio_write_file(path, text, n) : fio_put_file(path, text, n, false);
    k->note = f;
    k->is_noted = !rc;
    return rc;
}

// Kafka loads these directories too, and takes the zeros of allocated space for damage.
static bool needs_cut(const struct segment *s)
{
    return s && s->name == SEG_NAMED && (s->allocated != s->size || s->reuse.marked);
}

// Truncating a file writes its last block again, which the journal can restore only until the fence (S5). This does not wait for a
// roll or for a full journal, since those may wait for the deletion's space. put_in_keeping then truncates the file.
static int cut_before_fence(struct log *l)
{
    if (l->space_lock.held || !journal_room(l->env->journal, 0) || !gate_enter(&l->gate))
        return 0;
    fiber_lock(&l->space_lock);
    fiber_lock(&l->io_lock);
    struct segment *s = log_active(l);
    int rc = l->env->failed;
    if (!rc && needs_cut(s) && s->flushed == s->size && l->durable.offset == l->appended.offset) {
        rc = log_hold_tail(l, s, true);
        rc = rc ? rc : log_fence_wait(l, s->tail_sequence, reactor_now(l->env->r) + LOG_FENCE_WAIT_NS);
        rc = rc ? rc : segment_cut(s, true);
    }
    fiber_unlock(&l->io_lock);
    fiber_unlock(&l->space_lock);
    gate_leave(&l->gate);
    return rc;
}

int log_write_for_keeping(struct log *l, struct log_keeping *k)
{
    SL_ASSERT(log_is_claimed(l, LOG_OP_DELETE));
    log_flush(l);
    FIBER_AWAIT(&l->env->changed, reactor_now(l->env->r) + LOG_FENCE_WAIT_NS,
                l->durable.offset >= l->appended.offset || l->env->failed);
    int rc = log_write_back(l, true);
    if (l->env->failed)
        return 0;
    if (rc)
        sl_log(SL_WARN, "log", "the last records of a deleted topic are not kept partition=%s-%d error=%s",
               l->topic, l->partition, strerror(-rc));
    else if (cut_before_fence(l) == -EIO || l->env->failed)
        return -EIO;
    return !SL_CANARY(KEPT_NOTED_LATE) && write_note(l, k) == -EIO ? -EIO : 0;
}

static int put_in_keeping(struct log *l, struct log_keeping *k, char *gone, size_t cap)
{
    int rc = ahead_drop(l);
    for (uint32_t i = l->finished_n; i < l->segments_n && !rc; i++)
        if (needs_cut(l->segments[i]))
            rc = segment_cut(l->segments[i], true);
    rc = rc ? rc : write_note(l, k);
    free_aside_path(l, &l->topic_id, "delete", gone, cap);
    return rc ? rc : aside_move(l->dir, gone);
}

int log_finish_keeping(const char *path, const char *topic, const struct sl_uuid *topic_id, int32_t partition)
{
    char note[SL_PATH_BYTES], gone[SL_PATH_BYTES];
    snprintf(note, sizeof(note), "%.*s/" DELETED_FILE, SL_DIR_BYTES, path);
    int rc = fio_stat(note, &(struct io_stat){0});
    if (rc)
        return rc == -ENOENT || rc == -ENOTDIR ? 0 : rc;
    aside_path(path, topic, partition, topic_id, "delete", gone, sizeof(gone));
    rc = aside_move(path, gone);
    if (!rc)
        rc = fio_sync_parent(gone);
    else if (rc != -EIO) // an earlier copy has that name, or there is no space for it
        rc = log_discard_copy(NULL, path);
    return rc ? rc : 1;
}

enum dir_fate { DIR_GOES, DIR_WAITS, DIR_STAYS };

static int delete_log(struct log *l, enum dir_fate fate, struct log_keeping *k)
{
    char gone[SL_PATH_BYTES];
    drain(l, LOG_OP_DELETE);
    fiber_lock(&l->io_lock);
    int rc = log_fence_all(l);
    SL_POINT("deletion-fenced");
    if (!rc && fate == DIR_WAITS && (rc = put_in_keeping(l, k, gone, sizeof(gone))) && rc != -EIO) {
        sl_log(SL_WARN, "log", "the files of a deleted topic are not kept partition=%s-%d error=%s", l->topic,
               l->partition, strerror(-rc));
        fate = DIR_GOES;
        rc = l->env->failed;
    }
    if (!rc && fate == DIR_STAYS)
        rc = put_aside(l, gone, sizeof(gone));
    if (!rc && fate == DIR_GOES)
        rc = put_in_trash(l, gone, sizeof(gone));
    if (!rc)
        rc = fio_sync_parent(gone);
    for (uint32_t i = 0; i < l->segments_n; i++)
        (void)segment_close(l->segments[i]);
    (void)ahead_drop(l); // its name is gone
    reuse_drop(l, rc ? l->dir : gone);
    l->env->reuse.has_strays |= fate == DIR_STAYS;
    if (!rc && fate == DIR_GOES)
        trash_add_dir(l->env, gone);
    if (!rc && fate == DIR_WAITS)
        trash_keep_dir(l->env, gone, &k->note);
    log_mark_written(l, l->dirty.bytes);
    fiber_unlock(&l->io_lock);
    return rc;
}

int log_delete(struct log *l, bool stray)
{
    return delete_log(l, stray ? DIR_STAYS : DIR_GOES, NULL);
}

int log_delete_keeping(struct log *l, struct log_keeping *k)
{
    return delete_log(l, DIR_WAITS, k);
}
