// This file opens the quorum's metadata log at startup, and recovers it after a crash. salvage.c has already set corrupt files aside.
//
//   1. Finish an interrupted repair (rewrite.c), list the segments and snapshots, and remove temporary files.
//   2. Make the segments end where sluice.tail (the *tail*) says, and restore their last block from it.
//   3. Read all segments, to check them and to build the indexes and epochs in memory.
//   4. If the log does not lead to the newest snapshot, let it begin anew at that snapshot.
//
// Kafka or a standalone broker may have had the directory last. Both write index files and know nothing of the tail, so an index file
// marks the log as *foreign*, and its tail as out of date. Without a tail, an incomplete write at the end is truncated. Any other
// invalid batch, or a gap, fails the start with -EUCLEAN and the file's name.
#include "engine/raft/log_private.h"

#include "engine/base/must.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"
#include "engine/log/format/textfiles.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { SCAN_STEP = 1 << 20 };

struct opening {
    struct rlog *l;
    bool foreign;             // the directory has index files
    char path[SL_PATH_BYTES]; // the file being worked on, for the error message
    char why[160];            // what is wrong with that file; empty: the error code says it
};

bool rlog_note_file(struct rlog *l, const char *name)
{
    struct rlog_point id;
    int64_t offset = file_name_offset(name);
    if (file_segment_base(name) >= 0) {
        MUST_ROOM(l->segments, l->segments_n, l->segments_cap);
        l->segments[l->segments_n++] = (struct rlog_segment){.base = offset};
    } else if (offset > 0 && file_parse_snapshot(name, &id.end, &id.epoch)) {
        MUST_ROOM(l->snapshots, l->snapshots_n, l->snapshots_cap);
        l->snapshots[l->snapshots_n++] = id;
    }
    return text_ends_with(name, ".index");
}

bool rlog_reset_began(const struct rlog *l, struct rlog_point snapshot)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (l->segments[i].base == snapshot.end)
            return false;
    return l->tail.base == snapshot.end && !l->tail.size;
}

// Notes segments and snapshots. Returns true for a file to remove: a temporary one, or one of Kafka's that would go out of date.
static bool sort_file(void *arg, const struct io_dirent *e)
{
    static const char *const spent[] = {
        ".timeindex", ".txnindex", ".snapshot", ".deleted", ".part", ".tmp", "leader-epoch-checkpoint"};
    struct opening *o = arg;
    o->foreign |= rlog_note_file(o->l, e->name);
    for (size_t i = 0; i < SL_ARRAY_LEN(spent); i++)
        if (text_ends_with(e->name, spent[i]))
            return !e->is_dir;
    return false;
}

static bool is_index(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return !e->is_dir && text_ends_with(e->name, ".index");
}

// Removes the files whose names are in l->scratch.
static int remove_listed(struct opening *o)
{
    struct rlog *l = o->l;
    int rc = 0;
    for (size_t at = 0; !rc && at < l->scratch.len; at += strlen(l->scratch.data + at) + 1) {
        rlog_path(l, l->scratch.data + at, o->path);
        rc = fio_unlink(o->path, false);
    }
    return rc ? rc : fio_sync_dir(l->dir); // this also makes a killed process's renames durable
}

static int list_files(struct opening *o)
{
    struct rlog *l = o->l;
    int rc = fio_mkdir(l->dir, 0700);
    rc = rc && rc != -EEXIST ? rc : fio_sync_parent(l->dir);
    rc = rc ? rc : fio_names(l->dir, sort_file, o, &l->scratch);
    sl_sort(l->segments, l->segments_n, sizeof(*l->segments), sl_compare_i64);
    sl_sort(l->snapshots, l->snapshots_n, sizeof(*l->snapshots), sl_compare_i64);
    if (!rc && o->foreign)
        rc = rlog_tail_remove(l);
    return rc ? rc : remove_listed(o);
}

int rlog_write_partition_metadata(struct rlog *l, struct sbuf *text)
{
    char path[SL_PATH_BYTES];
    struct sl_uuid id = sl_uuid_make(0, 1);
    rlog_path(l, "partition.metadata", path);
    sbuf_reset(text);
    int rc = partition_metadata_print(text, &id);
    return rc ? rc : rlog_write_file(l, path, text->data, text->len);
}

// Writes partition.metadata if it is missing.
static int name_partition(struct opening *o)
{
    struct io_stat st;
    rlog_path(o->l, "partition.metadata", o->path);
    int rc = fio_stat(o->path, &st);
    return rc == -ENOENT ? rlog_write_partition_metadata(o->l, &o->l->scratch) : rc;
}

// Makes the files end where the tail says.
static int restore_end(struct opening *o)
{
    struct rlog *l = o->l;
    const struct rlog_tail *t = &l->tail;
    rlog_segment_path(l, t->base, o->path);
    io_file f = fio_open(o->path, IO_RDWR, 0);
    if (f < 0)
        return f;
    int rc = 0;
    while (!rc && l->segments_n && l->segments[l->segments_n - 1].base > t->base)
        rc = rlog_drop_last(l);
    if (!rc && t->size % IO_BLOCK && !SL_CANARY(QUORUM_NO_PREFIX))
        rc = rlog_write(l, f, t->block, IO_BLOCK, SL_ALIGN_DOWN(t->size, IO_BLOCK), 0);
    rc = rc ? rc : fio_ftruncate(f, t->size);
    (void)fio_close(f);
    l->committed = t->committed;
    return rc;
}

// Indexes the valid batches at the start of the file, which has `size` bytes. s->size ends up after the last of them.
static int scan_batches(struct opening *o, struct rlog_segment *s, uint64_t size)
{
    struct rlog *l = o->l;
    size_t step = SCAN_STEP;
    while (s->size < size) {
        int rc = rlog_read_file(o->path, s->size, SL_MIN(step, size - s->size), &l->scratch);
        if (rc)
            return rc;
        const uint8_t *p = (const uint8_t *)l->scratch.data;
        size_t n = rlog_sound(p, l->scratch.len, rlog_end(l), INT32_MAX);
        if (n)
            rc = rlog_note(l, s, p, n);
        else if (l->scratch.len == step && batch_size(p) > step && batch_size(p) <= RLOG_BATCH_MAX)
            step = batch_size(p);
        else
            break;
        if (rc)
            return rc;
    }
    return 0;
}

// Leaves the segment open as l->file. It is synced, since a start must sync every file that it accepts (rule S4).
static int scan_segment(struct opening *o, struct rlog_segment *s, bool may_be_torn)
{
    struct rlog *l = o->l;
    struct io_stat st = {0};
    rlog_segment_path(l, s->base, o->path);
    if (s->base != l->end) {
        snprintf(o->why, sizeof(o->why), "the segment before it ends at offset %lld", (long long)l->end);
        return -EUCLEAN;
    }
    if (l->file >= 0)
        (void)fio_close(l->file);
    l->file = fio_open(o->path, IO_RDWR, 0);
    int rc = l->file < 0 ? l->file : fio_stat(o->path, &st);
    rc = rc ? rc : scan_batches(o, s, st.size);
    if (!rc && s->size < st.size && !may_be_torn) {
        snprintf(o->why, sizeof(o->why), "no valid batch at position %llu", (unsigned long long)s->size);
        return -EUCLEAN;
    }
    if (!rc && s->size < st.size) {
        sl_log(SL_WARN, "quorum", "truncating an incomplete write path=%s position=%llu", o->path,
               (unsigned long long)s->size);
        rc = fio_ftruncate(l->file, s->size);
    }
    return rc ? rc : fio_fsync(l->file, false);
}

static int scan(struct opening *o, bool has_tail)
{
    struct rlog *l = o->l;
    int rc = 0;
    l->end = l->segments[0].base;
    if (rlog_newest_snapshot(l).end < l->end) {
        rlog_segment_path(l, l->end, o->path);
        snprintf(o->why, sizeof(o->why), "the log starts here, and no snapshot holds what was before");
        return -EUCLEAN;
    }
    while (!rc && l->snapshots_n && l->snapshots[0].end < l->end)
        rc = rlog_drop_snapshot(l);
    if (!rc && l->snapshots_n && l->snapshots[0].end == l->end)
        rc = SL_MIN(epoch_cache_assign(&l->epochs, l->snapshots[0].epoch, l->end - 1), 0);
    for (uint32_t i = 0; !rc && i < l->segments_n; i++)
        rc = scan_segment(o, &l->segments[i], !has_tail && i + 1 == l->segments_n);
    return rc;
}

static int open_files(struct opening *o)
{
    struct rlog *l = o->l;
    int rc = list_files(o);
    rc = rc ? rc : name_partition(o);
    if (rc)
        return rc;
    rlog_path(l, RLOG_TAIL, o->path);
    rc = rlog_tail_load(l);
    bool has_tail = !rc;
    if (has_tail && rlog_reset_began(l, rlog_newest_snapshot(l)))
        return rlog_reset(l);
    rc = has_tail ? restore_end(o) : rc == -ENOENT ? 0 : rc;
    if (!rc && l->segments_n)
        rc = scan(o, has_tail);
    if (rc)
        return rc;
    // A snapshot that the log does not lead to was fetched from the leader, to replace the log.
    struct rlog_point id = rlog_newest_snapshot(l);
    if (!l->segments_n || id.end > l->end ||
        (id.end && epoch_cache_for_offset(&l->epochs, id.end - 1) != id.epoch))
        return rlog_reset(l);
    l->committed = SL_MIN(SL_MAX(l->committed, id.end), l->end);
    if (has_tail)
        return 0;
    const struct rlog_segment *s = &l->segments[l->segments_n - 1];
    rc = rlog_tail_move(l, s->base, s->size);
    return rc ? rc : rlog_tail_create(l);
}

int rlog_open(struct rlog *l, char *err, size_t cap)
{
    struct opening o = {.l = l};
    l->file = l->tail_file = -1;
    rlog_path(l, "", o.path);
    int rc = rlog_finish_rewrite(l);
    rc = rc ? rc : open_files(&o);
    // The index files go only now that a tail exists: a log with neither would look as if it had lost its tail.
    if (!rc && o.foreign) {
        sbuf_reset(&l->scratch);
        rc = fio_names(l->dir, is_index, NULL, &l->scratch);
        rc = rc ? rc : remove_listed(&o);
    }
    sbuf_free(&l->scratch);
    if (rc)
        snprintf(err, cap, "%s: %s", o.path,
                 o.why[0]                 ? o.why
                 : rc == -EPROTONOSUPPORT ? "a later version wrote it"
                 : rc == -EUCLEAN         ? "it is damaged"
                                          : strerror(-rc));
    return rc;
}

int rlog_close(struct rlog *l)
{
    int a = l->file < 0 ? 0 : fio_close(l->file), b = l->tail_file < 0 ? 0 : fio_close(l->tail_file);
    l->file = l->tail_file = -1;
    return a ? a : b;
}

void rlog_destroy(struct rlog *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        free(l->segments[i].marks);
    free(l->segments);
    free(l->snapshots);
    sbuf_free(&l->unread.bytes);
    epoch_cache_destroy(&l->epochs);
    sbuf_free(&l->scratch);
}
