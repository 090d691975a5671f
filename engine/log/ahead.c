// The next segment's file, made before it is needed, so that a roll that finds this *spare* waits for nothing: its appends go
// on in the same turn. The file has space, but not its name: that follows in the background, a few logs at a time (later.h).
//
//   <base>.spare.deleted      made when the segment of `base` is half to three quarters full, by a measure of the log's own, so
//                             that logs which are filled evenly do not all make theirs at once
//        |  a roll takes it: the segment is *unnamed*, in memory only
//   <new base>.log            renamed, then the directory synced: from here on it is like any other (S9)
//
// A segment in a reused file (reuse.h) is unnamed in the same way.
//
// How an acknowledged record could be lost, and why it is not:
// - The name goes in a crash, and the file with it. All that an unnamed segment holds is in the journal, from its first byte:
//   no batch goes direct (direct_choose), and nothing leaves the journal before a checkpoint, which names first. Nor is
//   anything written back before: flush_segment names. A start finds the entries from position 0 on and lays them into a file
//   that it makes (recover_journal.c). That tells it from a segment that was there: of one that a checkpoint knows, or that
//   has direct batches, the bytes are not in the journal, and the start is refused, or the log ends, as ever.
// - The file is opened anew by a name that it does not have: it stays open until it has it (files.c).
// - A spare is taken for a segment after a crash. Its name does not end in .log; a start of ours removes it, and so does
//   upstream's with all that ends in .deleted. A clean stop leaves none.
// - An operator removes *.deleted, and the open file can no longer get a name. Nothing was written to it, so a new file takes its place.
#include "engine/log/log_private.h"

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/io/shortage.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SPARE_BYTES = 64 << 10 };
static void spare_path(const struct log *l, int64_t base, char *out, size_t cap)
{
    snprintf(out, cap, "%s/%020lld%s", l->dir, (long long)base, SPARE_SUFFIX);
}

bool ahead_parse_name(const char *name, int64_t *base)
{
    *base = file_name_offset(name);
    return *base >= 0 && !strcmp(name + FILE_OFFSET_DIGITS, SPARE_SUFFIX);
}

// ---- spares -------------------------------------------------------------------------------------------------------------
int ahead_unlink(struct log *l, int64_t base)
{
    char path[SL_PATH_BYTES];
    spare_path(l, base, path, sizeof(path));
    int rc = fio_unlink(path, false);
    return rc == -ENOENT ? 0 : rc;
}

// Who really needs the file hears of a failure.
static void spare_make(struct log *l)
{
    char path[SL_PATH_BYTES];
    int64_t base = l->ahead.asked_for;
    uint32_t n = l->direct && log_active(l) ? log_active(l)->step.limit / 2 : SPARE_BYTES;
    n = SL_ALIGN_UP(SL_MIN(n, l->cfg.segment_bytes), (uint32_t)IO_BLOCK);
    spare_path(l, base, path, sizeof(path));
    io_file f = fio_open(path, IO_RDWR | IO_DIRECT | IO_CREATE, 0644);
    if (f < 0)
        return;
    if (fio_fallocate(f, 0, n)) {
        (void)fio_close(f);
        (void)ahead_unlink(l, base);
        return;
    }
    SL_ASSERT(l->ahead.file < 0);
    l->ahead.file = f;
    l->ahead.allocated = n;
    l->ahead.base = base;
    l->env->files.spares++;
}

static void spare_run(struct later_work *w, bool go)
{
    struct log *l = log_of(w->log);
    if (go && !gate_is_closed(&l->gate) && !l->env->stopping && !l->env->failed && l->ahead.file < 0 &&
        files_allow_spare(&l->env->files)) {
        files_open_begin(l->env);
        spare_make(l);
        files_open_end(l->env);
    }
}

void ahead_later(struct log *l)
{
    l->ahead.asked_for = log_active(l)->base_offset;
    if (l->ahead.file < 0 && !gate_is_closed(&l->gate))
        later_add(&l->env->spares, &l->ahead.make, false);
}

void ahead_measure(struct log *l)
{
    uint64_t own =
        (uint8_t)(l->topic_id.b[15] + (uint32_t)l->partition * 157); // 157: neighbours are far apart
    l->ahead.at = (uint32_t)(l->cfg.segment_bytes * (512 + own) / 1024);
}

bool ahead_take(struct log *l, struct segment *s)
{
    if (l->ahead.file < 0)
        return false;
    s->file = l->ahead.file;
    s->allocated = l->ahead.allocated;
    s->spare_base = l->ahead.base;
    s->name = SEG_SPARE;
    l->ahead.file = -1;
    l->env->files.spares--;
    files_opened(s);
    return true;
}

int ahead_drop(struct log *l)
{
    io_file f = l->ahead.file;
    if (f < 0)
        return 0;
    l->ahead.file = -1;
    l->env->files.spares--;
    int rc = fio_close(f), e = ahead_unlink(l, l->ahead.base);
    return rc ? rc : e;
}

void ahead_return(struct log *l, struct segment *s)
{
    io_file f = s->file;
    files_closed(s);
    s->file = -1;
    if (l->ahead.file >= 0) { // another one was made meanwhile
        (void)fio_close(f);
        (void)ahead_unlink(l, s->spare_base);
        return;
    }
    l->ahead.file = f;
    l->ahead.allocated = s->allocated;
    l->ahead.base = s->spare_base;
    l->env->files.spares++;
}

// ---- names --------------------------------------------------------------------------------------------------------------
// Finished ones have their names.
static struct segment *called(const struct log *l, enum segment_name name)
{
    for (uint32_t i = l->finished_n; i < l->segments_n; i++)
        if (l->segments[i]->name == name)
            return l->segments[i];
    return NULL;
}

static int allocate_replacement(struct segment *s, io_file f)
{
    int rc = fio_fallocate(f, 0, s->allocated);
    if (io_is_no_space(rc) && !fio_ftruncate(s->file, 0)) // the lost file still has the space
        rc = fio_fallocate(f, 0, s->allocated);
    return rc;
}

// The segment's file or its marker was removed. The new file has the segment's name at once, so a later attempt cannot mistake it
// for the open one. It has no old bytes, and needs no marker (S19).
static int replace_file(struct log *l, struct segment *s, const char *path)
{
    files_open_begin(l->env);
    fiber_lock(&s->sync_lock); // against segment_allocate, the only other user of an unnamed file
    io_file f = fio_open(path, IO_RDWR | IO_DIRECT | IO_CREATE | IO_TRUNC, 0644);
    int rc = f < 0 ? f : allocate_replacement(s, f);
    io_file unused = rc ? f : s->file;
    if (!rc) {
        s->file = f;
        s->reuse.written = 0;
    }
    if (unused >= 0)
        (void)fio_close(unused);
    fiber_unlock(&s->sync_lock);
    files_open_end(l->env);
    if (rc)
        return rc;
    if (s->reuse.marked)
        trash_add_waiting(l->env, l->dir, s->spare_base, s->reuse.number, 0);
    SL_LOG_EVERY(10000, SL_INFO, "log",
                 "the file for a new segment was removed, and is created again file=%s", path);
    return 0;
}

static int rename_spare(struct log *l, struct segment *s)
{
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    if (s->reuse.marked)
        trash_path(l->dir, s->spare_base, s->reuse.number, 0, from, sizeof(from));
    else
        spare_path(l, s->spare_base, from, sizeof(from));
    segment_path(s, SEG_LOG, to, sizeof(to));
    int rc = s->reuse.marked ? reuse_sync_marker(s) : 0;
    SL_POINT_IF(s->reuse.marked, "marker-synced");
    rc = rc ? rc : fio_rename(from, to);
    SL_POINT_IF(s->reuse.marked, "reused-file-renamed");
    if (rc == -ENOENT)
        rc = replace_file(l, s, to);
    if (!rc)
        s->name = SEG_RENAMED;
    return rc;
}

// Beside whoever holds io_lock: unnamed segments leave neither the log nor memory.
int ahead_name(struct log *l)
{
    struct segment *s;
    int rc = l->env->failed;
    fiber_lock(&l->name_lock);
    while (!rc && (s = called(l, SEG_SPARE)))
        rc = rename_spare(l, s);
    SL_POINT_IF(called(l, SEG_RENAMED), "spare-renamed");
    if (!rc && called(l, SEG_RENAMED) && !SL_CANARY(NAME_NOT_SYNCED))
        rc = fio_sync_dir(l->dir);
    while (!rc && (s = called(l, SEG_RENAMED)))
        s->name = SEG_NAMED;
    fiber_unlock(&l->name_lock);
    return rc;
}

static void name_run(struct later_work *w, bool go)
{
    struct log *l = log_of(w->log);
    int rc = go && !l->env->failed ? ahead_name(l) : 0;
    l->ahead.naming = false;
    if (!rc || l->env->failed)
        return;
    sl_log(SL_ERROR, "log", "%s-%d: naming a new segment failed: %s", l->topic, l->partition, strerror(-rc));
    log_broken(l, rc); // a shortage: it is tried again by the next write-back or checkpoint
}

// Naming a reused file takes three syncs instead of one, and until then its records go to the journal and stay there. Logs that are
// filled evenly roll together, so a few at a time would let the journal fill. Side by side they share the file system's commits.
void ahead_name_later(struct log *l)
{
    enum { TIMES_REUSED = 32 };
    l->ahead.naming = true;
    if (log_active(l)->reuse.marked)
        later_add_many(&l->env->names, &l->ahead.give_name, TIMES_REUSED);
    else
        later_add(&l->env->names, &l->ahead.give_name, l->direct);
}

bool ahead_is_naming(const struct log *l)
{
    return l->ahead.naming && l->env->names.running;
}

void log_get_segments(const struct log *l, struct log_segments *out)
{
    const struct segment *s = log_active(l);
    *out = (struct log_segments){.n = l->segments_n,
                                 .finished = l->finished_n,
                                 .base = s ? s->base_offset : -1,
                                 .size = s ? s->size : 0,
                                 .allocated = s ? s->allocated : 0,
                                 .named = s && s->name == SEG_NAMED,
                                 .spare = l->ahead.file >= 0,
                                 .spare_at = l->ahead.at};
}

// ---- the log ------------------------------------------------------------------------------------------------------------
void ahead_init(struct log *l)
{
    l->ahead.file = -1;
    l->ahead.asked_for = -1;
    later_work_init(&l->ahead.make, &l->home, spare_run);
    later_work_init(&l->ahead.give_name, &l->home, name_run);
    ahead_measure(l);
}

void ahead_forget(struct log *l)
{
    later_forget(&l->env->spares, &l->home);
    later_forget(&l->env->names, &l->home);
    later_forget(&l->env->seals, &l->home);
    later_forget(&l->env->grows, &l->home);
    later_forget(&l->env->index_writes, &l->home);
}
