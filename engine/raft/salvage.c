// At startup, this file takes corrupt files out of the metadata log, so that rlog_open accepts the rest. It acts on the *survey*
// (survey.c), a read-only check that finds the newest valid snapshot and the valid log after it.
//
//   1. If votes or records are lost, that is stored first (rejoin.c), which keeps the node from voting until it has caught up.
//   2. Corrupt small files and snapshots are *set aside*: renamed to NAME.N.damaged, which nothing reads or deletes.
//   3. So are the segments after the valid part. The segment in which it ends is copied aside, and later truncated.
//   4. If there is corruption below the snapshot, the batches from the snapshot on are copied to a new first segment.
//   5. sluice.tail (the *tail*) is written with the new end. After step 4, the old segments below the snapshot are set aside.
//
// After a crash at any step, the next survey keeps the same records. The start fails on an I/O error, or if the survey refuses it, as
// when the only voter has lost records.
#include "engine/raft/survey_private.h"

#include "engine/base/path_sizes.h"
#include "engine/base/text.h"
#include "engine/log/format/textfiles.h"

#include <stdio.h>

enum { ASIDE_BYTES = SL_PATH_BYTES + 32 };

// Finds the first name PATH.N.damaged that is free.
static int aside_path(const char *path, char out[ASIDE_BYTES])
{
    struct io_stat st;
    int rc = 0;
    for (uint32_t i = 1; !rc; i++) {
        (void)snprintf(out, ASIDE_BYTES, "%s.%u.damaged", path, i);
        rc = fio_stat(out, &st);
    }
    return rc == -ENOENT ? 0 : rc;
}

// Durably sets the file s->path aside.
static int set_aside(struct survey *s)
{
    char to[ASIDE_BYTES];
    int rc = aside_path(s->path, to);
    rc = rc ? rc : fio_rename(s->path, to);
    if (!rc)
        sl_log(SL_INFO, "quorum", "metadata file set aside path=%s", to);
    return rc ? rc : fio_sync_dir(s->files.dir);
}

static int set_segments_aside(struct survey *s, uint32_t from, uint32_t to)
{
    int rc = 0;
    while (!rc && to > from) {
        rlog_segment_path(&s->files, s->files.segments[--to].base, s->path);
        rc = set_aside(s);
    }
    return rc;
}

// Atomically creates the file `to` with a segment's bytes from `pos` on.
static int copy_segment(struct rlog *l, struct survey *s, uint32_t segment, uint64_t pos, const char *to)
{
    char part[SL_PATH_BYTES];
    uint64_t size = s->files.segments[segment].size;
    rlog_path(l, "salvage.part", part);
    (void)fio_unlink(part, false);
    io_file f = fio_open(part, IO_RDWR | IO_CREATE | IO_EXCL, 0600);
    if (f < 0)
        return f;
    int rc = 0;
    for (uint64_t at = pos; !rc && at < size; at += SURVEY_STEP) {
        rc = survey_read(s, segment, at, SL_MIN((uint64_t)SURVEY_STEP, size - at));
        rc = rc ? rc : rlog_write(l, f, s->files.scratch.data, s->files.scratch.len, at - pos, 0);
    }
    rc = rc ? rc : fio_fsync(f, false);
    (void)fio_close(f);
    rc = rc ? rc : fio_rename(part, to);
    return rc ? rc : fio_sync_dir(l->dir);
}

// Step 3: sets aside what follows the valid part of the log.
static int set_end_aside(struct rlog *l, struct survey *s)
{
    char to[ASIDE_BYTES];
    int rc = set_segments_aside(s, s->keeps_log ? s->to.segment + 1 : 0, s->files.segments_n);
    if (rc || !s->keeps_log || s->to.pos == s->files.segments[s->to.segment].size)
        return rc;
    rlog_segment_path(l, s->files.segments[s->to.segment].base, s->path);
    rc = aside_path(s->path, to);
    return rc ? rc : copy_segment(l, s, s->to.segment, 0, to);
}

// Stores the end of what is kept in the tail. rlog_open truncates the segment there. But it ignores the tail of a foreign log, one that
// Kafka or a standalone broker had last, so such a log is truncated here. `split`: step 4 has made a new first segment.
static int store_end(struct rlog *l, struct survey *s, bool split)
{
    bool moved = !s->keeps_log || (split && s->to.segment == s->from.segment);
    l->tail.base = moved ? s->snapshot.end : s->files.segments[s->to.segment].base;
    l->tail.size = s->keeps_log ? s->to.pos - (moved ? s->from.pos : 0) : 0;
    l->committed = SL_MIN(s->files.tail.committed, s->result.end);
    size_t n = l->tail.size % IO_BLOCK;
    int rc = n ? survey_read(s, s->to.segment, s->to.pos - n, n) : 0;
    if (!rc && n)
        memcpy(l->tail.block, s->files.scratch.data, n);
    rc = rc ? rc : rlog_tail_create(l);
    if (!rc && s->foreign && s->keeps_log) {
        rlog_segment_path(l, l->tail.base, s->path);
        l->file = fio_open(s->path, IO_RDWR, 0);
        rc = l->file < 0 ? l->file : fio_ftruncate(l->file, l->tail.size);
        rc = rc ? rc : fio_fsync(l->file, false);
    }
    (void)rlog_close(l);
    return rc;
}

// With only one valid slot in the tail, the survey has read that slot's copy of a block, and perhaps batches that were never synced.
// This makes both durable in the segment, before the tail moves beyond them.
static int settle_segment(struct rlog *l, struct survey *s, int64_t base)
{
    const struct rlog_tail *t = &s->files.tail;
    uint8_t block[IO_BLOCK];
    size_t n = base == t->base ? t->size % IO_BLOCK : 0;
    rlog_segment_path(l, base, s->path);
    io_file f = fio_open(s->path, IO_RDWR, 0);
    if (f < 0)
        return f;
    bool differs = n && (fio_read(f, block, n, t->size - n) != (int)n || memcmp(block, t->block, n) != 0);
    int rc = differs ? rlog_write(l, f, t->block, n, t->size - n, 0) : 0;
    rc = rc ? rc : fio_fsync(f, false);
    (void)fio_close(f);
    return rc;
}

static bool is_segment(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return file_name_offset(e->name) >= 0 && text_ends_with(e->name, ".log");
}

// Finishes an interrupted repair (rewrite.c). Unlike rlog_finish_rewrite it deletes nothing, because the old files may have what is
// corrupt in the new ones.
static int name_rewritten(struct survey *s)
{
    const struct rlog *l = &s->files;
    char part[SL_PATH_BYTES];
    struct sbuf names = {0};
    int rc = fio_names(l->dir, is_segment, NULL, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        rlog_path(l, names.data + at, s->path);
        rc = set_aside(s);
    }
    sbuf_free(&names);
    text_segment_path(part, sizeof(part), l->dir, l->tail.base, "log.part");
    rlog_segment_path(l, l->tail.base, s->path);
    s->rewritten = false;
    rc = rc ? rc : fio_rename(part, s->path);
    return rc ? rc : fio_sync_dir(l->dir);
}

static int salvage_log(struct rlog *l, struct survey *s)
{
    char first[SL_PATH_BYTES];
    bool split = s->drops_head && s->from.pos;
    int rc = s->drops_end ? set_end_aside(l, s) : 0;
    for (uint32_t i = 0; !rc && s->one_slot && s->keeps_log && i <= s->to.segment; i++)
        if (s->files.segments[i].base >= s->files.tail.base)
            rc = settle_segment(l, s, s->files.segments[i].base);
    rlog_segment_path(l, s->snapshot.end, first);
    if (!rc && split)
        rc = copy_segment(l, s, s->from.segment, s->from.pos, first);
    if (!rc && (s->drops_end || split || s->one_slot))
        rc = store_end(l, s, split);
    return !rc && s->drops_head ? set_segments_aside(s, 0, s->from.segment + split) : rc;
}

static int salvage(struct raft *q, struct survey *s)
{
    struct rlog *l = &q->log;
    int rc = raft_rejoin_begin(q, s->result.lost);
    rc = rc ? rc : fio_mkdir(l->dir, 0700);
    rc = rc && rc != -EEXIST ? rc : fio_sync_dir(l->dir); // for the renames of a killed process
    if (!rc && s->rewritten)
        rc = name_rewritten(s);
    if (!rc && s->state_damaged) {
        rlog_path(l, "quorum-state", s->path);
        rc = set_aside(s);
    }
    if (!rc && s->tail_damaged) {
        rlog_path(l, RLOG_TAIL, s->path);
        rc = set_aside(s);
    }
    if (!rc && s->first_snapshot_damaged) {
        rlog_snapshot_path(l, (struct rlog_point){0}, s->path);
        rc = set_aside(s);
    }
    for (uint32_t i = s->sound_snapshots; !rc && i < s->files.snapshots_n; i++) {
        rlog_snapshot_path(l, s->files.snapshots[i], s->path);
        rc = set_aside(s);
    }
    return rc ? rc : salvage_log(l, s);
}

// Returns what the configuration says on whether there are other voters.
static enum raft_company company_of(const struct raft *q)
{
    if (!q->controller || q->named.n > 1)
        return RAFT_COMPANY_OTHERS;
    return voters_by_id(&q->named, q->self.key.id) ? RAFT_COMPANY_NONE : RAFT_COMPANY_UNKNOWN;
}

int raft_salvage(struct raft *q, bool *sole_voter, char *err, size_t cap)
{
    struct survey s = {.dir = q->dir, .node_id = q->self.key.id, .company = company_of(q)};
    const struct raft_survey *r = &s.result;
    int rc = survey_run(&s);
    q->rejoin = s.stored;
    *sole_voter = s.sole_voter;
    if (rc || (r->verdict == RAFT_START_REFUSED && !q->o.accept_loss)) {
        rc = sl_fail(err, cap, rc ? rc : -EUCLEAN, "%s; %s", r->finding, r->remedy);
    } else if (r->verdict != RAFT_START_SOUND || s.one_slot) {
        if (r->verdict != RAFT_START_SOUND && !q->o.accept_loss)
            sl_log(SL_WARN, "quorum", "metadata is damaged or missing: %s; %s", r->finding, r->remedy);
        rc = salvage(q, &s);
        if (rc)
            (void)sl_fail(err, cap, rc, "%s: cannot repair the metadata log: %s", q->log.dir, strerror(-rc));
    }
    survey_destroy(&s);
    return rc;
}
