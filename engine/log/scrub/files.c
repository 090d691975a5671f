// The scrubber's check of a log's small files (scrub.h): transaction indexes and their checksums, producer snapshots, partition.metadata,
// leader-epoch-checkpoint and sluice.tier. These are *auxiliary* files: they follow from the segments or from the log's memory.
//
// A struct file describes each kind by a test and a way to replace it. The file is first read whole without a lock, so that write-back
// never waits for the scrubber's turn at the disk. A file that seems damaged may just be changing, so it is read again under the lock of
// its writers. If it still fails the test, or cannot be read, it is written anew, and that is logged and counted.
//
// A failed replacement is logged, and an I/O error in it takes the log directory offline. A check is *interrupted*, and repeated later,
// by a shortage of memory or descriptors, by a shutdown, or when a truncation, a move or a deletion takes the log.
#include "engine/log/scrub/scrub_private.h"

#include "engine/base/path_sizes.h"
#include "engine/log/cut/cut.h"
#include "engine/log/format/textfiles.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 1 << 30 };

// ---- reading ------------------------------------------------------------------------------------------------------------------
static bool must_give_way(const struct log *l)
{
    return gate_is_taken(&l->gate) || l->env->stopping || l->env->failed;
}

// As scrub_read. Without `waits` the reads do not wait for the I/O scheduler, for a caller that holds a lock.
static int read_blocks(struct log *l, io_file f, uint64_t pos, uint32_t n, bool waits, uint8_t **out)
{
    uint32_t got = 0;
    if (f < 0)
        return f;
    n = SL_ALIGN_UP(n, (uint32_t)IO_BLOCK);
    *out = aligned_alloc(IO_BLOCK, n);
    int rc = *out ? 0 : -ENOMEM;
    for (uint32_t asked = 0; rc >= 0 && got < n && got == asked;) {
        uint32_t piece = SL_MIN(n - got, (uint32_t)DISK_REQUEST_BYTES);
        struct io_transfer t = (waits ? iosched_wait : iosched_begin)(&l->env->sched, IO_SCRUB, piece);
        rc = must_give_way(l) ? -ECANCELED : fio_read_once(f, *out + got, piece, pos + got);
        iosched_end(&l->env->sched, &t);
        asked += piece;
        got += (uint32_t)SL_MAX(rc, 0);
    }
    (void)fio_close(f);
    return rc < 0 ? rc : (int)got;
}

int scrub_read(struct log *l, io_file f, uint64_t pos, uint32_t n, uint8_t **out)
{
    return read_blocks(l, f, pos, n, true, out);
}

void scrub_report(struct log *l, const char *path, int rc)
{
    reactor_count(l->env->r, METRIC_SCRUB_FOUND_AUXILIARY, 1);
    if (rc)
        sl_log(SL_ERROR, "scrub", "a damaged or missing file could not be replaced file=%s error=%s", path,
               strerror(-rc));
    else
        sl_log(SL_WARN, "scrub", "a damaged or missing file was replaced; no record is affected file=%s",
               path);
}

// ---- any file -----------------------------------------------------------------------------------------------------------------
// A file to check.
struct file {
    struct log *l;
    char path[SL_PATH_BYTES];
    struct fiber_mutex *lock; // the lock that the file's writers hold
    bool optional;            // the file may be missing; otherwise a missing file is tested as an empty one
    struct segment *segment;  // the segment that the file belongs to, or NULL
    bool (*is_valid)(const struct file *f, const uint8_t *p, size_t n);
    int (*replace)(const struct file *f); // returns 0 or -errno; NULL: the file cannot be replaced
    bool replaced;                        // a result: `replace` has succeeded
};

// Reads and tests the file. Returns 0 if it is valid, -EBADMSG if it is damaged or unreadable, or the error of an interruption.
static int read_and_test(const struct file *f, bool waits)
{
    struct io_stat st = {0};
    uint8_t *p = NULL;
    int n = fio_stat(f->path, &st);
    if (!n && st.size)
        n = read_blocks(f->l, fio_open(f->path, IO_RDONLY | IO_DIRECT, 0), 0,
                        (uint32_t)SL_MIN(st.size, (uint64_t)FILE_MAX), waits, &p);
    bool valid = (n == -ENOENT && f->optional) || (f->segment && scrub_segment_left(f->segment));
    if (!valid && (n >= 0 || n == -ENOENT))
        valid = f->is_valid(f, p ? p : (const uint8_t *)"", (size_t)SL_MAX(n, 0));
    free(p);
    if (scrub_is_interrupted(n))
        return n;
    if (must_give_way(f->l))
        return -ECANCELED;
    return valid ? 0 : -EBADMSG;
}

// Checks the file, and replaces it if it is damaged. Returns 0 even if that fails, or the error of an interruption.
static int check(struct file *f)
{
    int rc = read_and_test(f, true);
    if (rc != -EBADMSG)
        return rc;
    fiber_lock(f->lock);
    rc = read_and_test(f, false);
    if (rc == -EBADMSG) {
        int written = f->replace ? f->replace(f) : -ENODATA;
        if (written == -EIO)
            log_broken(f->l, written);
        scrub_report(f->l, f->path, written);
        f->replaced = !written;
        rc = 0;
    }
    fiber_unlock(f->lock);
    return rc;
}

// ---- a segment's files ----------------------------------------------------------------------------------------------------------
static int64_t end_of_segment(const struct file *f)
{
    int64_t end = log_segment_end(f->l, f->segment);
    return end < 0 ? INT64_MAX : end;
}

static bool txnindex_is_valid(const struct file *f, const uint8_t *p, size_t n)
{
    return log_aborted_file_matches(f->l, f->segment->base_offset, end_of_segment(f), p, n);
}

static int txnindex_replace(const struct file *f)
{
    return log_aborted_restore(f->l, f->segment->base_offset, end_of_segment(f));
}

int scrub_txnindex(struct log *l, struct segment *s)
{
    struct file f = {.l = l,
                     .lock = &l->io_lock,
                     .segment = s,
                     .is_valid = txnindex_is_valid,
                     .replace = txnindex_replace};
    text_segment_path(f.path, sizeof(f.path), l->dir, s->base_offset, "txnindex");
    return check(&f);
}

static bool snapshot_is_valid(const struct file *f, const uint8_t *p, size_t n)
{
    return producer_snapshot_is_intact(p, n);
}

static int snapshot_remove(const struct file *f)
{
    int rc = fio_unlink(f->path, false);
    return rc ? rc : fio_sync_dir(f->l->dir);
}

// A damaged snapshot is removed. Readers of a missing snapshot take an earlier one and the batches since, so writing it again is
// optional, and is skipped while retention or compaction holds life_lock. The snapshot at the log's beginning describes deleted batches,
// and stays in case it becomes readable again.
int scrub_snapshot(struct log *l, int64_t offset, bool rebuild)
{
    struct file f = {.l = l, .lock = &l->io_lock, .optional = true, .is_valid = snapshot_is_valid};
    if (!offset || (l->segments_n && offset > l->segments[0]->base_offset))
        f.replace = snapshot_remove;
    text_segment_path(f.path, sizeof(f.path), l->dir, offset, "snapshot");
    int rc = check(&f);
    if (!f.replaced || !rebuild || !offset || l->life_lock.held || offset <= l->segments[0]->base_offset)
        return rc;
    fiber_lock(&l->life_lock);
    if (log_ensure_snapshot(l, offset) == -EIO)
        log_broken(l, -EIO);
    fiber_unlock(&l->life_lock);
    return 0;
}

// ---- the partition's files --------------------------------------------------------------------------------------------------------
// Writes `text` to the file, unless `rc`, the result of printing the text, is an error. Frees `text`.
static int write_text(const struct file *f, struct sbuf *text, int rc)
{
    if (!rc)
        rc = fio_write_file(f->path, text->data, text->len);
    sbuf_free(text);
    return rc;
}

static bool topic_id_is_valid(const struct file *f, const uint8_t *p, size_t n)
{
    struct sl_uuid id;
    return !partition_metadata_parse((const char *)p, n, &id) && sl_uuid_eq(&id, &f->l->topic_id);
}

static int topic_id_replace(const struct file *f)
{
    struct sbuf text;
    sbuf_init(&text);
    return write_text(f, &text, partition_metadata_print(&text, &f->l->topic_id));
}

// Only a clean shutdown writes this file, so it need not agree with memory.
static bool epochs_are_valid(const struct file *f, const uint8_t *p, size_t n)
{
    struct epoch_cache epochs = {0};
    int rc = epoch_cache_parse(&epochs, (const char *)p, n);
    epoch_cache_destroy(&epochs);
    return rc != -EBADMSG;
}

// The file must not run ahead of the durable end (S6).
static int epochs_replace(const struct file *f)
{
    struct epoch_cache epochs = f->l->epochs; // only its count changes
    struct sbuf text;
    sbuf_init(&text);
    (void)epoch_cache_truncate_end(&epochs, f->l->durable.offset);
    return write_text(f, &text, epoch_cache_print(&epochs, &text));
}

static bool sums_are_valid(const struct file *f, const uint8_t *p, size_t n)
{
    return log_aborted_sums_match(f->l, p, n);
}

static int sums_replace(const struct file *f)
{
    f->l->aborted.sums_stale = true;
    return log_aborted_write_sums(f->l);
}

static bool tier_is_valid(const struct file *f, const uint8_t *p, size_t n)
{
    struct tier_file found;
    return !tier_file_decode(p, n, &found) && found.sequence >= f->l->tier->file.sequence;
}

static int tier_replace(const struct file *f)
{
    struct tier_state *t = f->l->tier;
    t->has_file = false; // so the whole file is written, not one slot
    int rc = tier_state_write(f->l, t->file);
    t->has_file = true;
    return rc;
}

static int check_named(struct log *l, const char *name, struct file f)
{
    f.l = l;
    f.lock = f.lock ? f.lock : &l->io_lock;
    (void)snprintf(f.path, sizeof(f.path), "%s/%s", l->dir, name);
    return check(&f);
}

// Clean shutdowns leave snapshots between the segments' base offsets.
static bool is_inner_snapshot(void *log, const struct io_dirent *e)
{
    int64_t offset = file_name_offset(e->name);
    const struct segment *s = offset < 0 ? NULL : log_segment_for(log, offset, NULL);
    return s && s->base_offset != offset && !strcmp(e->name + FILE_OFFSET_DIGITS, ".snapshot");
}

static int check_inner_snapshots(struct log *l)
{
    struct sbuf names;
    sbuf_init(&names);
    int rc = fio_names(l->dir, is_inner_snapshot, l, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1)
        rc = scrub_snapshot(l, file_name_offset(names.data + at), false);
    sbuf_free(&names);
    return scrub_is_interrupted(rc) ? rc : 0;
}

int scrub_partition_files(struct log *l)
{
    int rc = check_named(l, "partition.metadata",
                         (struct file){.is_valid = topic_id_is_valid, .replace = topic_id_replace});
    if (!rc)
        rc = check_named(
            l, "leader-epoch-checkpoint",
            (struct file){.optional = true, .is_valid = epochs_are_valid, .replace = epochs_replace});
    if (!rc)
        rc = check_named(l, ABORTED_SUMS_FILE,
                         (struct file){.is_valid = sums_are_valid, .replace = sums_replace});
    if (!rc && l->tier && l->tier->has_file)
        rc = check_named(
            l, TIER_FILE_NAME,
            (struct file){.lock = &l->life_lock, .is_valid = tier_is_valid, .replace = tier_replace});
    return rc ? rc : check_inner_snapshots(l);
}
