// Reads a standalone broker's metadata files without changing them, and decides whether they hold all that was committed (survey.h).
//
//   1. walk_snapshots finds the newest intact snapshot, and passes its batches to the caller's visitor.
//   2. The *committed end*, the offset that the log is known to have reached, is taken from the journal after a crash (ask_journal), and
//      otherwise from the other files (ask_files). The journal's entries are kept, since the segments may lack their bytes.
//   3. walk_log passes on the intact batches after the snapshot, in the order of their offsets, until one is missing.
//   4. If they end below the committed end, metadata is lost, and `refuse` says which offsets and where.
//
// A corrupt snapshot is passed over for an older one. Corrupt bytes after the committed end are a torn write, and no error. But step 3 can
// still raise that end, for an unreadable block or an intact batch after a gap. With accepts_loss the walk goes on after missing offsets,
// and only counts the gaps.
#include "engine/meta/standalone/survey.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/batch/record.h"
#include "engine/log/recover/recover.h"
#include "engine/log/recover/sizes.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/standalone/batch_search_private.h"

#include <errno.h>
#include <stdio.h>

enum { STOP = 1 }; // a positive result that ends the walk over the log without an error

struct walk {
    struct meta_survey *s;
    char dir[SL_DIR_BYTES];   // the metadata log's directory
    struct recover_dir files; // the files in it; `logs` also gets the segments that only the journal has
    int64_t from;             // the first offset that is needed of the log: the snapshot's, or 0

    struct store_log *sl;        // what the journal has of the log; NULL: nothing
    struct store_entry *entries; // the journal's entries whose bytes the snapshot does not make needless
    uint32_t entries_n, entries_cap;
    // Copies of their bytes, if the journal is streamed because it does not fit in memory.
    struct arena payloads;
    int64_t journal_end; // the offset after the journal's last batch
    // An earlier release wrote a batch straight to its segment, and no later entry confirms that it was synced. That batch may be torn,
    // so neither it nor a later batch counts as committed (S2).
    bool unconfirmed;

    // For the error message: a corrupt snapshot, and a file that could not be read.
    char bad_snapshot[SL_PATH_BYTES], unreadable[SL_PATH_BYTES];
    int64_t last_segment; // the base offset of the segment with the last visited batch; -1: none
    uint64_t last_pos;    // the byte position at which that batch ends
    int64_t resumes;      // the offset of the intact batch after a gap; 0: none
};

static void note_committed(struct walk *w, int64_t end)
{
    w->s->committed = SL_MAX(w->s->committed, end);
}

// ---- snapshots --------------------------------------------------------------------------------------------
// Reads a snapshot, and visits its batches unless `s` is NULL. Returns -EBADMSG unless intact batches follow each other from the first
// byte up to a footer, or -EIO if an unreadable block may be the cause.
static int read_snapshot(const char *path, struct meta_survey *s)
{
    struct batch_search x = {0};
    struct batch_info b;
    const uint8_t *p;
    bool whole = false;
    int rc = batch_search_open(&x, path);
    for (uint64_t pos = 0; !rc && !whole && (rc = batch_search_next(&x, &p, &b)) == 1; pos = x.pos) {
        rc = x.pos != pos + b.size ? -EBADMSG : s ? s->visit(s, p, &b, INT64_MIN) : 0;
        whole = batch_info_is_control(&b) && record_control_of(p, &b) == RECORD_CONTROL_SNAPSHOT_FOOTER;
    }
    if (!rc && !whole && !SL_CANARY(SHORT_SNAPSHOT_LOADED))
        rc = -EBADMSG;
    batch_search_close(&x);
    return rc == -EBADMSG && x.unreadable ? -EIO : rc;
}

int meta_survey_snapshot(const char *path)
{
    return read_snapshot(path, NULL);
}

static int walk_snapshots(struct walk *w)
{
    struct meta_survey *s = w->s;
    struct snapshots all;
    char path[SL_PATH_BYTES];
    int rc = snapshots_list(store_dir(s->store), &all);
    for (uint32_t i = all.n; !rc && s->snapshot < 0 && i-- > 0;) {
        note_committed(w, all.v[i].offset);
        s->epoch = SL_MAX(s->epoch, all.v[i].epoch);
        snapshot_path(store_dir(s->store), &all.v[i], path, sizeof(path));
        rc = meta_survey_snapshot(path);
        if (!rc) {
            s->snapshot = s->end = w->from = all.v[i].offset;
            rc = s->visit ? read_snapshot(path, s) : 0;
        } else if (rc == -EBADMSG || rc == -EIO) {
            memcpy(rc == -EIO ? w->unreadable : w->bad_snapshot, path, sizeof(path));
            note_committed(w, 1); // even a snapshot at offset 0 shows that there were records
            s->fell_back = true;
            rc = 0;
        }
    }
    snapshots_free(&all);
    return rc == -ENOENT ? 0 : rc;
}

// ---- the committed end ------------------------------------------------------------------------------------
// Whether the segment's file is complete without the journal. Recovery takes such a segment as it is.
static bool is_finished(const struct store_log *sl, int64_t base)
{
    return !sl || base < sl->settled || (sl->has_checkpoint && base < sl->ckpt.segment_base);
}

static void add_segment(struct walk *w, int64_t base)
{
    struct offsets *logs = &w->files.logs;
    for (uint32_t i = logs->n; i-- > 0;)
        if (logs->v[i] == base)
            return;
    MUST_ROOM(logs->v, logs->n, logs->cap);
    logs->v[logs->n++] = base;
}

// Keeps a journal entry for step 3. The distance between snapshots bounds this memory, whatever the journal's size (S4).
static void keep_entry(struct walk *w, struct store_entry se)
{
    uint32_t head, tail;
    if (w->sl->streamed && se.payload) {
        size_t n = se.e.flags & JE_INLINE                   ? se.e.bytes
                   : jentry_held_edges(&se.e, &head, &tail) ? head + tail
                                                            : 0;
        se.payload = memcpy(must_array(&w->payloads, n, 1), se.payload, n);
    }
    MUST_ROOM(w->entries, w->entries_n, w->entries_cap);
    w->entries[w->entries_n++] = se;
    add_segment(w, se.e.segment_base); // after a crash the segment may exist only in the journal (S9)
}

// Takes the journal's entries of the log, or one window of them if they are streamed, and raises the committed end.
static void take_entries(struct store_log *sl)
{
    struct walk *w = sl->consumer;
    for (uint32_t i = 0; i < sl->entries_n; i++) {
        const struct jentry *e = &sl->entries[i].e;
        bool lays = !sl->entries[i].state_only && !is_finished(sl, e->segment_base);
        if (e->type == JE_BATCH) {
            w->journal_end = SL_MAX(w->journal_end, e->last_offset + 1);
            w->unconfirmed |=
                lays && !(e->flags & JE_INLINE) && e->last_offset >= SL_MAX(sl->confirmed, w->s->committed);
            note_committed(w, w->unconfirmed ? 0 : w->journal_end);
        }
        if (lays && (e->type == JE_PREFIX || (e->type == JE_BATCH && e->last_offset >= w->from)))
            keep_entry(w, sl->entries[i]);
    }
}

static int ask_journal(struct walk *w, char *err, size_t cap)
{
    struct store_log *sl = w->sl;
    int rc = 0;
    w->journal_end = sl->has_checkpoint ? sl->ckpt.end_offset : 0;
    note_committed(w, w->journal_end);
    w->s->fell_back |= w->from < store_log_start(sl);
    sl->consumer = w;
    if (sl->streamed)
        rc = store_stream(w->s->store, take_entries, err, cap);
    else
        take_entries(sl);
    sl->consumer = NULL;
    sl_sort(w->files.logs.v, w->files.logs.n, sizeof(int64_t), sl_compare_i64);
    return rc;
}

// Finds the committed end without a journal. None of this depends on .kafka_cleanshutdown, which a refused start has removed.
static void ask_files(struct walk *w)
{
    const struct offsets *logs = &w->files.logs;
    struct points sizes = {0};
    (void)points_load(&sizes, store_dir(w->s->store), LOG_SIZES_FILE);
    if (!SL_CANARY(METADATA_END_NOT_NOTED))
        note_committed(w, log_sizes_end(&sizes, &meta_topic_uuid, 0));
    points_free(&sizes);
    if (!SL_CANARY(METADATA_TAIL_IS_TORN))
        note_committed(w, recover_last_snapshot(&w->files));
    // After the loss of a journal only the first segment counts: later ones may be among what the operator has discarded with it.
    if (logs->n)
        note_committed(w, logs->v[store_lost_journal(w->s->store) ? 0 : logs->n - 1]);
}

// A partition directory shows that the metadata was not empty, because a topic's record is durable before its directories are made (S3).
static int note_partition(void *walk, const struct io_dirent *e)
{
    note_committed(walk, meta_parse_partition_dir(e, &(size_t){0}) >= 0);
    return 0;
}

// ---- the log ----------------------------------------------------------------------------------------------
// Whether the journal has an entry for exactly this batch. Beyond the committed end, the file may have batches of an earlier run.
static bool journal_has(const struct walk *w, const struct batch_info *b)
{
    for (uint32_t i = w->entries_n; i-- > 0;)
        if (w->entries[i].e.type == JE_BATCH && w->entries[i].e.base_offset == b->base_offset)
            return w->entries[i].e.crc == b->crc;
    return false;
}

// Visits the batch if it continues the metadata. An intact batch after a gap shows that the missing offsets were committed. There are two
// exceptions, in which a gap at the committed end only ends the walk: a journal exists, which alone says what was committed; or the
// journal is lost, and the caller has not set accepts_loss. Returns 0, STOP or -errno.
static int take_batch(struct walk *w, const struct batch_search *x, const uint8_t *p,
                      const struct batch_info *b)
{
    struct meta_survey *s = w->s;
    bool has_all = s->end >= s->committed;
    if (batch_info_last_offset(b) < s->end)
        return 0;
    if (w->sl && b->base_offset >= s->committed && (b->base_offset > s->end || !journal_has(w, b)))
        return STOP;
    if (b->base_offset > s->end) {
        if (has_all && !s->accepts_loss &&
            (store_lost_journal(s->store) || SL_CANARY(METADATA_CUT_AT_DAMAGE)))
            return STOP;
        w->resumes = b->base_offset;
        note_committed(w, w->resumes);
        if (!s->accepts_loss)
            return STOP;
        s->gaps++;
    }
    int rc = s->visit ? s->visit(s, p, b, s->end) : 0;
    s->end = batch_info_last_offset(b) + 1;
    s->epoch = SL_MAX(s->epoch, b->leader_epoch);
    w->last_segment = x->base;
    w->last_pos = x->pos;
    return rc;
}

// Moves x->pos past the batches that the snapshot holds, as far as the journal or the offset index shows, and returns the offset there.
// The index is only a hint (S10), which the batch must confirm.
static int64_t seek(const struct walk *w, struct batch_search *x)
{
    struct batch_info b;
    const uint8_t *p;
    if (w->from <= x->base)
        return x->base;
    for (uint32_t i = 0; i < w->entries_n; i++) {
        const struct jentry *e = &w->entries[i].e;
        if (e->type == JE_BATCH && e->segment_base == x->base && e->base_offset <= w->from) {
            x->pos = e->position;
            return e->base_offset;
        }
    }
    struct offset_position hit = replay_index_hint(w->dir, x->base, w->from);
    x->pos = hit.position;
    bool agrees = hit.position && batch_search_next(x, &p, &b) == 1 && x->pos - b.size == hit.position &&
                  batch_info_last_offset(&b) == hit.offset;
    x->pos = agrees ? hit.position : 0;
    return agrees ? b.base_offset : x->base;
}

// Returns the length in bytes that the segment has according to the journal.
static uint64_t journalled_size(const struct walk *w, int64_t base)
{
    uint64_t size = w->sl->has_checkpoint && w->sl->ckpt.segment_base == base ? w->sl->ckpt.end_position : 0;
    for (uint32_t i = 0; i < w->entries_n; i++) {
        const struct jentry *e = &w->entries[i].e;
        if (e->type == JE_BATCH && e->segment_base == base)
            size = SL_MAX(size, (uint64_t)e->position + e->bytes);
    }
    return size;
}

// Returns 1 if the batch just found is directly followed by its successor, or ends the file while the next segment begins at its end
// offset, `upto`. Otherwise returns 0, or -errno. It reads the batch again, so that *p and *b stay valid.
static int is_continued(struct batch_search *x, int64_t upto, const uint8_t **p, struct batch_info *b)
{
    uint64_t after = x->pos, pos = after - b->size;
    int64_t end = batch_info_last_offset(b) + 1;
    int rc = batch_search_next(x, p, b);
    bool agrees =
        rc == 1 ? b->base_offset == end && x->pos - b->size == after : upto == end && after == x->size;
    x->pos = pos;
    rc = rc < 0 ? rc : batch_search_next(x, p, b);
    return rc == 1 ? agrees : rc < 0 ? rc : -EIO;
}

// Visits the batches of one segment. `upto` is the next segment's base offset, or -1 if there is none.
static int walk_segment(struct walk *w, int64_t base, int64_t upto)
{
    struct batch_search x = {.base = base, .entries = w->entries, .entries_n = w->entries_n};
    struct batch_info b;
    const uint8_t *p;
    char path[SL_PATH_BYTES];
    text_segment_path(path, sizeof(path), w->dir, base, "log");
    int rc = batch_search_open(&x, path);
    if (!is_finished(w->sl, base))
        x.size = journalled_size(w, base);
    int64_t next = rc ? base : seek(w, &x);
    uint64_t pos = x.pos;
    for (; !rc && (rc = batch_search_next(&x, &p, &b)) == 1; pos = x.pos) {
        // No CRC covers a base offset, so a batch must have the offset that follows from counting. A higher one is believed only after
        // corrupt bytes, or if it lies within what the snapshot holds and the next batch confirms it: earlier releases dropped corrupt
        // batches below the log start.
        bool skips = b.base_offset > next && b.base_offset <= w->from && !SL_CANARY(REPAIRED_GAP_REFUSED);
        rc = x.pos != pos + b.size ? 1 : skips ? is_continued(&x, upto, &p, &b) : 0;
        if (rc < 0)
            break;
        if (rc)
            next = SL_MAX(next, b.base_offset);
        rc = b.base_offset == next ? take_batch(w, &x, p, &b) : 0;
        next += b.last_offset_delta + INT64_C(1);
    }
    if (x.unreadable)
        memcpy(w->unreadable, path, sizeof(path));
    // A block that cannot be read is not taken for a torn write, so its records count as committed (S5).
    if (x.unreadable && rc >= 0 && !store_takes_unreadable(w->s->store) && (rc == STOP || pos < x.size))
        note_committed(w, w->sl ? w->journal_end : w->s->end + 1);
    batch_search_close(&x);
    return rc;
}

// Step 3. It begins with the last segment that has batches and whose base offset is at most w->from.
static int walk_log(struct walk *w)
{
    const struct offsets *logs = &w->files.logs;
    int rc = 0;
    uint32_t first = 0;
    for (uint32_t i = 0; i < logs->n && logs->v[i] <= w->from; i++) {
        char path[SL_PATH_BYTES];
        struct io_stat st;
        text_segment_path(path, sizeof(path), w->dir, logs->v[i], "log");
        // A roll that failed leaves an empty file, whose name lies within the segment before it.
        if (is_finished(w->sl, logs->v[i]) ? !fio_stat(path, &st) && st.size
                                           : journalled_size(w, logs->v[i]) > 0)
            first = i;
    }
    for (uint32_t i = first; i < logs->n && !rc && !(w->sl && w->s->end >= w->journal_end); i++)
        rc = walk_segment(w, logs->v[i], i + 1 < logs->n ? logs->v[i + 1] : -1);
    return SL_MIN(rc, 0);
}

// ---- the verdict ------------------------------------------------------------------------------------------
static int refuse(const struct walk *w, char *err, size_t cap)
{
    const struct meta_survey *s = w->s;
    const char *dir = store_dir(s->store);
    char where[128] = "they are in no segment or snapshot";
    if (w->unreadable[0] && !store_takes_unreadable(s->store))
        return sl_fail(err, cap, -EIO, "cannot read %s: check the disk, and then " META_LOSS_REMEDY,
                       w->unreadable, dir);
    if (!s->end && !w->files.logs.n && !s->fell_back)
        return sl_fail(
            err, cap, -EUCLEAN,
            "%s has no metadata log: set metadata.log.dir to the directory that has " META_TOPIC_NAME
            "-0, " META_LOSS_REMEDY,
            dir, dir);
    if (w->bad_snapshot[0])
        (void)snprintf(where, sizeof(where), "%.60s is damaged", strrchr(w->bad_snapshot, '/') + 1);
    else if (w->last_segment >= 0)
        (void)snprintf(where, sizeof(where), "no sound batch at position %llu of %020lld.log",
                       (unsigned long long)w->last_pos, (long long)w->last_segment);
    else if (w->files.logs.n && w->files.logs.v[0] > s->end)
        (void)snprintf(where, sizeof(where), "the log starts at %lld, and no snapshot holds what was before",
                       (long long)w->files.logs.v[0]);
    return sl_fail(err, cap, -EUCLEAN,
                   "%s has lost committed metadata, offsets %lld to %lld (%s): " META_LOSS_REMEDY, w->dir,
                   (long long)s->end, (long long)(w->resumes ? w->resumes : s->committed) - 1, where, dir);
}

static int walk_all(struct walk *w, char *err, size_t cap)
{
    int rc = recover_list(w->dir, &w->files);
    rc = rc && rc != -ENOENT ? rc : walk_snapshots(w);
    if (!rc && w->sl)
        rc = ask_journal(w, err, cap);
    else if (!rc)
        ask_files(w);
    rc = rc ? rc : walk_log(w);
    return rc || w->s->end ? rc : fio_listdir(store_dir(w->s->store), note_partition, w);
}

int meta_survey(struct meta_survey *s, char *err, size_t cap)
{
    struct walk w = {.s = s, .sl = store_find_log(s->store, &meta_topic_uuid, 0), .last_segment = -1};
    if (w.sl && !w.sl->has_checkpoint && !store_log_has_entries(w.sl))
        w.sl = NULL;
    (void)snprintf(w.dir, sizeof(w.dir), "%s/" META_TOPIC_NAME "-0", store_dir(s->store));
    arena_init(&w.payloads, 0);
    s->snapshot = -1;
    err[0] = 0;
    int rc = walk_all(&w, err, cap);
    if (rc && !err[0])
        sl_fail(err, cap, rc, "cannot read %s: %s", w.dir, strerror(-rc));
    s->gaps += !rc && s->end < s->committed;
    if (!rc && s->gaps && !s->accepts_loss)
        rc = refuse(&w, err, cap);
    recover_dir_free(&w.files);
    arena_free(&w.payloads);
    free(w.entries);
    return rc;
}

int meta_survey_quorum(const char *dir, struct quorum_state *out, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    *out = (struct quorum_state){0};
    (void)snprintf(path, sizeof(path), "%s/" META_TOPIC_NAME "-0/quorum-state", dir);
    int rc = fio_read_file(path, 64 << 10, &text, &n);
    rc = rc ? rc : quorum_state_parse((const char *)text, n, out);
    free(text);
    if (!rc || rc == -ENOENT)
        return 0;
    return sl_fail(err, cap, rc, "%s: %s; if the broker is standalone, remove the file, which loses nothing",
                   path, strerror(-rc));
}
