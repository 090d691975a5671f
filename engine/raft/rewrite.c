// The file operations that repair a corrupt metadata log on a running node (repair.c decides when). The log's files are replaced by its
// newest snapshot, at offset BASE, and one segment with the batches after it, which come from memory. sluice.tail (the *tail*) records
// the log's last segment and end, and a crash at any step leaves that end intact:
//
//   1. The batches are written to BASE.log.part. A start removes that file, unless the tail names BASE.
//   2. The tail is replaced by one that names BASE. From here on a start takes the remaining steps (rlog_finish_rewrite).
//   3. All segments, and the snapshots before BASE, are removed.
//   4. BASE.log.part becomes BASE.log.
//
// An error at any step is returned, and fails the quorum. This file also notes corruption, and creates __cluster_metadata-0 again if it
// was removed.
#include "engine/raft/log_private.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/base/text.h"
#include "engine/log/format/textfiles.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define PART "log.part"

bool rlog_note_damage(struct rlog *l, int rc, const char *path)
{
    if (!raft_is_damage(rc))
        return false;
    if (!l->damaged)
        raft_report_damage(rc, path);
    l->damaged = true;
    return true;
}

bool rlog_restore_dir(struct rlog *l, int rc)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    if (rc != -ENOENT)
        return false;
    // Without meta.properties the disk is not mounted, or all of it is lost. Then nothing is created.
    (void)snprintf(path, sizeof(path), "%.*s/meta.properties", (int)(strrchr(l->dir, '/') - l->dir), l->dir);
    if (fio_stat(path, &st) || fio_mkdir(l->dir, 0700))
        return false;
    (void)rlog_note_damage(l, rc, l->dir);
    // The tail comes first: after a crash it shows that the log was not empty.
    return !fio_sync_parent(l->dir) && !rlog_tail_create(l);
}

static void part_path(const struct rlog *l, int64_t base, char out[SL_PATH_BYTES])
{
    text_segment_path(out, SL_PATH_BYTES, l->dir, base, PART);
}

static bool is_replaced(void *log, const struct io_dirent *e)
{
    const struct rlog *l = log;
    struct rlog_point id;
    if (file_parse_snapshot(e->name, &id.end, &id.epoch))
        return id.end < l->tail.base;
    return file_segment_base(e->name) >= 0;
}

// Steps 3 and 4.
static int swap_files(struct rlog *l)
{
    char path[SL_PATH_BYTES], part[SL_PATH_BYTES];
    struct sbuf names = {0};
    int rc = fio_names(l->dir, is_replaced, l, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        rlog_path(l, names.data + at, path);
        rc = fio_unlink(path, false);
        rc = rc == -ENOENT ? 0 : rc;
    }
    sbuf_free(&names);
    part_path(l, l->tail.base, part);
    rlog_segment_path(l, l->tail.base, path);
    rc = rc ? rc : fio_sync_dir(l->dir);
    if (rc)
        return rc;
    do
        rc = fio_rename(part, path);
    while (rlog_reserve_spend(l, rc, 0));
    return rc ? rc : fio_sync_dir(l->dir);
}

// Makes the state in memory describe the new files: the newest snapshot, and one segment with the `n` bytes at `p`.
static void index_anew(struct rlog *l, const uint8_t *p, size_t n)
{
    l->snapshots[0] = rlog_newest_snapshot(l);
    l->snapshots_n = 1;
    while (l->segments_n)
        free(l->segments[--l->segments_n].marks);
    struct rlog_segment *s = &l->segments[l->segments_n++];
    *s = (struct rlog_segment){.base = l->snapshots[0].end};
    while (s->size < n)
        rlog_index_batch(s, p + s->size);
    l->tail.base = s->base;
    l->tail.size = n;
    if (n)
        memcpy(l->tail.block, p + n - n % IO_BLOCK, n % IO_BLOCK);
}

bool rlog_can_rewrite(const struct rlog *l, int64_t base)
{
    size_t n = 0;
    const uint8_t *p = rlog_unread_from(l, base, &n);
    return base > 0 && base >= rlog_newest_snapshot(l).end && base == (p ? batch_base_offset(p) : l->end);
}

int rlog_rewrite(struct rlog *l)
{
    char part[SL_PATH_BYTES];
    int64_t base = rlog_newest_snapshot(l).end;
    size_t n = 0;
    SL_ASSERT(rlog_can_rewrite(l, base));
    if (SL_CANARY(QUORUM_REWRITE_DROPS_TAIL) && l->committed < l->end)
        (void)rlog_truncate(l, l->committed);
    const uint8_t *p = rlog_unread_from(l, base, &n);
    part_path(l, base, part);
    int rc = rlog_write_file(l, part, p ? p : (const uint8_t *)"", n);
    if (rc)
        return rc;
    index_anew(l, p, n);
    rc = rlog_tail_create(l);
    rc = rc ? rc : swap_files(l);
    return rc ? rc : rlog_open_last(l, 0);
}

// What a directory listing shows: a segment of step 1, and index files, which mean that another program had the log last.
struct traces {
    bool part, foreign;
};

static int find_traces(void *arg, const struct io_dirent *e)
{
    struct traces *t = arg;
    t->part |= text_ends_with(e->name, PART);
    t->foreign |= text_ends_with(e->name, ".index"); // the tail is out of date: see log_open.c
    return 0;
}

int rlog_finish_rewrite(struct rlog *l)
{
    char part[SL_PATH_BYTES];
    struct traces t = {0};
    struct io_stat st;
    int rc = fio_listdir(l->dir, find_traces, &t);
    if (!rc && t.part && !t.foreign && !SL_CANARY(QUORUM_REWRITE_UNFINISHED)) {
        rc = fio_sync_dir(l->dir); // a killed process may have renamed the tail without syncing
        rc = rc ? rc : rlog_tail_load(l);
        (void)rlog_close(l);
        part_path(l, l->tail.base, part);
        rc = rc ? rc : fio_stat(part, &st);
        rc = rc ? rc : swap_files(l);
    }
    return rc == -ENOENT || rc == -EUCLEAN ? 0 : rc; // rlog_open judges missing or corrupt files
}
