// Cleans up reused segment files after a crash (reused.h). Such a file belonged to a deleted segment, and has that segment's *old bytes*
// behind the new batches. A *marker* file beside it holds the newest old timestamp, and only batches with a later one are new (S19).
//
// In recovery, the log's segments get their markers' timestamps. Closed segments are then truncated and lose their markers. The active
// segment's deadline is set to now, so the running shard soon removes its old bytes. If its marker is damaged, it takes no more batches.
//
// A *stray*, a partition directory that was set aside, has no log. There the batches are read to find the end, at the pace of background
// I/O, and the file is truncated. A failure in a stray is only logged.
#include "engine/log/recover/reused.h"

#include "engine/base/path_sizes.h"
#include "engine/base/text.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/recover.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Sets *old_ms to the marker's timestamp, or to INT64_MIN if the marker is damaged or unreadable. Returns 0, or the -errno of a shortage
// of memory or descriptors.
static int read_marker(const char *dir, int64_t base, int64_t *old_ms)
{
    char path[SL_PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t n = 0;
    reuse_marker_path(path, sizeof(path), dir, base);
    int rc = fio_read_file(path, REUSE_MARKER_BYTES, &bytes, &n);
    *old_ms = rc ? INT64_MIN : reuse_marker_parse(bytes, n);
    free(bytes);
    return io_is_shortage(rc) ? rc : 0;
}

static struct segment *segment_of(const struct log *l, int64_t base)
{
    struct segment *s = log_segment_for(l, base, NULL);
    return s && s->base_offset == base ? s : NULL;
}

int reused_mark_segments(struct log *l, const struct recover_dir *d)
{
    int rc = 0;
    for (uint32_t i = 0; i < d->markers.n && !rc; i++) {
        struct segment *s = segment_of(l, d->markers.v[i]);
        if (!s)
            continue;
        s->reuse = (struct segment_reuse){
            .marked = true, .written = s->allocated, .deadline = io_now_ns(reactor_io(l->env->r))};
        rc = read_marker(l->dir, s->base_offset, &s->reuse.old_ms);
    }
    return rc;
}

// Returns whether a reused active segment may be appended to. It may not if its marker is damaged, since nobody knows which timestamps
// that would allow. Nor may it if a copy can share its blocks, as on XFS with reflinks: overwriting those needs space, and this run has
// reserved none (S8).
static bool takes_batches(struct segment *s)
{
    return s->reuse.old_ms != INT64_MIN && !segment_try_open(s) && !fio_check_in_place(s->file);
}

int reused_settle(struct log *l, const struct recover_dir *d)
{
    int rc = 0;
    for (uint32_t i = 0; i < d->markers.n && !rc; i++) {
        struct segment *s = segment_of(l, d->markers.v[i]);
        if (!s && d->markers.v[i] != l->torn_segment)
            rc = segment_remove_marker(l->dir, d->markers.v[i]);
        else if (s && s->reuse.marked && s != log_active(l))
            rc = segment_cut(s, true);
        else if (s && s->reuse.marked && !takes_batches(s))
            s->reuse.old_ms = INT64_MAX;
    }
    return rc;
}

// ---- files alone ----------------------------------------------------------------------------------------------------------
// A segment file that is being read to find the end of its new batches.
struct reading {
    io_file file;
    struct log_env *env; // the running shard, whose commits go first; NULL: reads are not paced
    uint64_t paced;      // the byte position up to which the I/O scheduler has allowed reads
};

static int read_all(void *arg, void *to, uint32_t n, uint64_t position)
{
    struct reading *r = arg;
    if (r->env && (r->env->stopping || r->env->failed))
        return -ECANCELED;
    struct io_transfer turn;
    // The small reads between two turns need no turn of their own, because the kernel reads ahead for them.
    bool waits = r->env && position + n > r->paced;
    if (waits) {
        turn = iosched_wait(&r->env->sched, IO_SCRUB, SL_MAX(n, (uint32_t)IOSCHED_CALM_BYTES));
        r->paced = position + turn.bytes;
    }
    int got = fio_read(r->file, to, n, position);
    if (waits)
        iosched_end(&r->env->sched, &turn);
    return got < 0 ? got : (uint32_t)got < n ? -EBADMSG : 0;
}

static int64_t end_of_new(struct reading *r, const char *dir, int64_t base, uint64_t bytes)
{
    struct reused_file f = {.base = base, .bytes = bytes, .read = read_all, .arg = r};
    int rc = read_marker(dir, base, &f.old_ms);
    return rc ? rc : reused_file_end(&f);
}

int64_t reused_measure(const char *dir, int64_t base, uint64_t bytes)
{
    char path[SL_PATH_BYTES];
    text_segment_path(path, sizeof(path), dir, base, "log");
    struct reading r = {.file = fio_open(path, IO_RDONLY, 0)};
    if (r.file < 0)
        return r.file;
    int64_t end = end_of_new(&r, dir, base, bytes);
    (void)fio_close(r.file);
    return end;
}

// Durably truncates the stray's reused segment `base` to its new batches.
static int trim_stray(struct log_env *env, const char *dir, int64_t base)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    text_segment_path(path, sizeof(path), dir, base, "log");
    int rc = fio_stat(path, &st);
    struct reading r = {.file = rc ? rc : fio_open(path, IO_RDWR, 0), .env = env};
    if (r.file < 0)
        return r.file == -ENOENT ? 0 : r.file;
    int64_t end = end_of_new(&r, dir, base, st.size);
    rc = end < 0 ? (int)end : fio_ftruncate(r.file, (uint64_t)end);
    rc = rc ? rc : fio_fsync(r.file, false);
    (void)fio_close(r.file);
    return rc;
}

static bool is_deleted(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return file_name_offset(e->name) >= 0 && text_ends_with(e->name, ".log.deleted");
}

static bool is_deleted_or_marker(void *arg, const struct io_dirent *e)
{
    return is_deleted(arg, e) || (file_name_offset(e->name) >= 0 && text_ends_with(e->name, REUSED_SUFFIX));
}

// Queues a deleted segment's file for removal. For a marker, it truncates the segment and then removes the marker.
static int clean_file(struct log_env *env, const char *dir, const char *name)
{
    int64_t base = file_name_offset(name);
    if (!text_ends_with(name, REUSED_SUFFIX)) {
        trash_add_named(env, dir, name);
        return 0;
    }
    int rc = trim_stray(env, dir, base);
    return rc ? rc : segment_remove_marker(dir, base);
}

// Cleans a stray, or the directory of a deleted topic. A deleted topic's segments were truncated before its directory was kept, but a
// crash may have left files that were waiting for reuse.
static void clean_stray(struct log_env *env, const char *dir)
{
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(dir, text_ends_with(dir, "-stray") ? is_deleted_or_marker : is_deleted, NULL, &names);
    for (size_t at = 0; at < names.len && !rc && !env->failed; at += strlen(names.data + at) + 1)
        rc = clean_file(env, dir, names.data + at);
    sbuf_free(&names);
    if (rc && rc != -ENOENT && rc != -ECANCELED)
        sl_log(SL_WARN, "log",
               "deleted records cannot be removed from a stray or deleted topic dir=%s error=%s", dir,
               strerror(-rc));
}

static bool is_aside(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return e->is_dir && (text_ends_with(e->name, "-stray") || text_ends_with(e->name, "-delete"));
}

void reused_clean_strays(struct log_env *env, const char *dir)
{
    struct sbuf names;
    char path[SL_DIR_BYTES];
    sbuf_init(&names);
    int rc = fio_names(dir, is_aside, NULL, &names);
    for (size_t at = 0; at < names.len && !rc && !env->stopping; at += strlen(names.data + at) + 1) {
        (void)snprintf(path, sizeof(path), "%s/%s", dir, names.data + at);
        clean_stray(env, path);
    }
    sbuf_free(&names);
}
