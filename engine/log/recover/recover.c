// Recovery of one log: what is shared, the directory's list, laying bytes, and the choice between the two ways.
#include "engine/log/recover/recover.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/io/shortage.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/old_end.h"
#include "engine/log/recover/reused.h"
#include "engine/log/segment/aside.h"
#include "engine/log/reuse_pause.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ERROR_TEXT = 900 };

// ---- the directory ------------------------------------------------------------------------------------------------------
static int push(struct offsets *o, int64_t x)
{
    if (!VEC_ROOM(o->v, o->n, o->cap))
        return -ENOMEM;
    o->v[o->n++] = x;
    return 0;
}

// Which list a name with this ending is on.
static struct offsets *list_of(struct recover_dir *d, const char *end)
{
    return !strcmp(end, ".log")          ? &d->logs
           : !strcmp(end, ".snapshot")   ? &d->snapshots
           : !strcmp(end, ".txnindex")   ? &d->txnindexes
           : !strcmp(end, ".index")      ? &d->indexes
           : !strcmp(end, ".timeindex")  ? &d->timeindexes
           : !strcmp(end, REUSED_SUFFIX) ? &d->markers
                                         : NULL;
}

static int list_entry_of_dir(void *arg, const struct io_dirent *e)
{
    struct recover_dir *d = arg;
    int64_t base = file_name_offset(e->name);
    d->tiered |= !strcmp(e->name, TIER_FILE_NAME);
    d->aborted_sums |= !strcmp(e->name, ABORTED_SUMS_FILE);
    d->aborted_copy |= !strcmp(e->name, ABORTED_COPY_FILE);
    d->has_old_end |= base < 0 && old_end_is_file(e->name);
    if (base < 0 || e->is_dir)
        return 0;
    const char *end = e->name + FILE_OFFSET_DIGITS;
    if (ahead_parse_name(e->name, &base))
        return push(&d->spares, base);
    d->transactions |= strstr(end, ".txnindex") != NULL; // a removed one, too
    d->leftovers |= recover_is_leftover(e->name);
    struct offsets *o = list_of(d, end);
    return o ? push(o, base) : 0;
}

static void sort(struct offsets *o)
{
    sl_sort(o->v, o->n, sizeof(*o->v), sl_compare_i64);
}

static bool has(const struct offsets *o, int64_t base)
{
    return o->n && bsearch(&base, o->v, o->n, sizeof(*o->v), sl_compare_i64);
}

bool recover_is_marked(const struct recover_dir *d, int64_t base)
{
    return has(&d->markers, base);
}

bool recover_has_indexes(const struct recover_dir *d, int64_t base)
{
    return has(&d->indexes, base) && has(&d->timeindexes, base);
}

int64_t recover_last_snapshot(const struct recover_dir *d)
{
    return d->snapshots.n ? d->snapshots.v[d->snapshots.n - 1] : 0;
}

bool recover_find_lone_index(const struct recover_dir *d, int64_t *base)
{
    for (uint32_t i = 0; i < d->indexes.n; i++)
        if (!has(&d->logs, *base = d->indexes.v[i]))
            return true;
    return false;
}

int recover_list(const char *dir, struct recover_dir *d)
{
    char path[SL_PATH_BYTES];
    int rc = fio_listdir(dir, list_entry_of_dir, d);
    sort(&d->logs);
    sort(&d->snapshots);
    sort(&d->txnindexes);
    sort(&d->indexes);
    sort(&d->timeindexes);
    sort(&d->markers);
    d->sizes = calloc(d->logs.n + 1, sizeof(uint64_t));
    if (!d->sizes)
        return -ENOMEM;
    for (uint32_t i = 0; i < d->logs.n && !rc; i++) {
        struct io_stat st;
        text_segment_path(path, sizeof(path), dir, d->logs.v[i], "log");
        rc = fio_stat(path, &st);
        d->sizes[i] = rc ? 0 : st.size;
    }
    return rc;
}

void recover_dir_free(struct recover_dir *d)
{
    free(d->logs.v);
    free(d->sizes);
    free(d->snapshots.v);
    free(d->txnindexes.v);
    free(d->indexes.v);
    free(d->timeindexes.v);
    free(d->spares.v);
    free(d->markers.v);
}

// A crash left them. What a segment held that had no other name yet is in the journal; whether the names are gone durably does
// not matter.
static int drop_spares(struct log *l, const struct recover_dir *d)
{
    int rc = 0;
    for (uint32_t i = 0; i < d->spares.n && !rc; i++)
        rc = ahead_unlink(l, d->spares.v[i]);
    return rc;
}

struct segment *recover_add_segment(struct log *l, int64_t base, uint32_t size, int *err)
{
    struct segment *s = segment_new(&l->home, base);
    *err = s ? log_push_segment(l, s) : -ENOMEM;
    if (*err) {
        if (s)
            segment_free(s);
        return NULL;
    }
    segment_set_on_disk(s, size);
    s->allocated = size;
    s->sealed = true;
    s->index.loaded = size == 0;
    return s;
}

int recover_add_empty(struct log *l, int64_t base)
{
    int rc = recover_unlink_segment(l, base);
    struct segment *s = rc ? NULL : recover_add_segment(l, base, 0, &rc);
    rc = rc ? rc : segment_open(s, true);
    rc = rc ? rc : segment_close(s);
    return rc ? rc : fio_sync_dir(l->dir);
}

int recover_unlink(struct log *l, int64_t base, const char *suffix)
{
    char path[SL_PATH_BYTES];
    text_segment_path(path, sizeof(path), l->dir, base, suffix);
    int rc = fio_unlink(path, false);
    return rc == -ENOENT ? 0 : rc;
}

int recover_unlink_segment(struct log *l, int64_t base)
{
    static const char *const suffix[] = {"log", "index", "timeindex", "txnindex"};
    int rc = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(suffix) && !rc; i++)
        rc = recover_unlink(l, base, suffix[i]);
    return rc;
}

int recover_unlink_snapshots(struct log *l, const struct recover_dir *d, int64_t from, int64_t upto)
{
    int rc = 0;
    for (uint32_t i = 0; i < d->snapshots.n && d->snapshots.v[i] < upto && !rc; i++)
        rc = d->snapshots.v[i] < from ? 0 : recover_unlink(l, d->snapshots.v[i], "snapshot");
    return rc;
}

void recover_set_end(struct log *l, int64_t end)
{
    struct segment *s = log_active(l);
    for (uint32_t i = 0; i + 1 < l->segments_n; i++)
        l->segments[i]->finished = true;
    l->finished_n = l->segments_n ? l->segments_n - 1 : 0;
    if (s)
        s->sealed = false;
    l->appended = (struct log_mark){.offset = end, .seg = s, .pos = s ? s->size : 0};
    l->durable = l->visible = l->appended;
    producer_state_on_high_watermark(&l->producers, end); // what ended below is decided
}

// ---- laying bytes ---------------------------------------------------------------------------------------------------------
// A block as the file has it; what lies behind the end counts as zeros. One that cannot be read must not be written either: it may
// hold what the journal does not have. Returns the number of bytes that the file has of it, or -errno.
static int read_block(struct layer *y, struct segment *s, uint32_t pos, uint8_t *out)
{
    memset(out, 0, IO_BLOCK);
    int rc = segment_open(s, false); // again, if it was closed for another
    if (rc)
        return rc;
    rc = fio_read(s->file, out, IO_BLOCK, pos);
    if (rc >= 0)
        return rc;
    memset(out, 0, IO_BLOCK);
    if (rc == -EIO && store_takes_unreadable(s->log->env->store))
        return 0;
    return recover_unreadable(s, pos, rc, y->err, y->cap);
}

int recover_unreadable(const struct segment *s, uint32_t pos, int rc, char *err, size_t cap)
{
    snprintf(err, cap, "cannot read %s/%020lld.log at byte %u: %s", s->log->dir, (long long)s->base_offset,
             pos, strerror(-rc));
    return rc;
}

static int layer_write(struct layer *y, uint32_t upto)
{
    struct segment *s = y->seg;
    if (upto == y->start)
        return 0;
    int rc = segment_open(s, false);
    if (!rc)
        rc = segment_allocate(s, upto, SL_MAX(s->log->cfg.segment_bytes, upto));
    if (!rc)
        rc = fio_write(s->file, y->buf, upto - y->start, y->start, 0);
    return rc;
}

int layer_flush(struct layer *y)
{
    if (!y->seg || y->end == y->start)
        return 0;
    uint32_t in = y->end % IO_BLOCK, upto = SL_ALIGN_UP(y->end, (uint32_t)IO_BLOCK);
    if (in) {
        SL_ASSERT(!y->paused && upto - y->start <= y->size);
        uint8_t *block = y->buf + y->size;
        int rc = read_block(y, y->seg, upto - IO_BLOCK, block);
        if (SL_CANARY(ZERO_PADDED_REPLAY))
            memset(block, 0, IO_BLOCK);
        // The rest of the block may be the head of a batch that the journal does not have (S5, direct.h).
        if (rc >= (int)in && !memcmp(block, y->buf + (y->end - y->start - in), in) &&
            !SL_CANARY(REPLAY_REWRITES_HEAD))
            upto -= IO_BLOCK;
        memcpy(y->buf + (y->end - y->start), block + in, IO_BLOCK - in);
        if (rc < 0)
            return rc;
    }
    int rc = layer_write(y, upto);
    y->start = y->end = 0;
    y->seg = NULL;
    return rc;
}

static int layer_begin(struct layer *y, struct segment *s, uint32_t pos)
{
    int rc = layer_flush(y);
    if (!rc && !y->buf && !(y->buf = aligned_alloc(IO_BLOCK, y->size + IO_BLOCK)))
        rc = -ENOMEM;
    if (!rc)
        rc = segment_open(s, true);
    if (rc)
        return rc;
    y->seg = s;
    y->start = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK);
    y->end = pos;
    rc = pos != y->start ? read_block(y, s, y->start, y->buf) : 0;
    return SL_MIN(rc, 0);
}

void layer_skip_block(struct layer *y, const struct segment *s, uint32_t pos)
{
    if (y->seg == s && y->end == pos)
        y->end = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK);
}

int layer_put(struct layer *y, struct segment *s, uint32_t pos, const uint8_t *p, uint32_t n)
{
    // The PREFIX in each journal file repeats the end of the run, and need not end it.
    if (y->seg == s && pos >= y->start && pos < y->end && n >= y->end - pos)
        y->end = pos;
    int rc = y->seg == s && y->end == pos ? 0 : layer_begin(y, s, pos);
    while (n && !rc) {
        uint32_t k = SL_MIN(n, y->size - (y->end - y->start));
        memcpy(y->buf + (y->end - y->start), p, k);
        y->end += k;
        p += k;
        n -= k;
        if (y->end - y->start == y->size) {
            rc = layer_write(y, y->end);
            y->start = y->end;
        }
    }
    return rc;
}

int layer_pause(struct layer *y)
{
    uint32_t rest = y->seg ? y->end % IO_BLOCK : 0, whole = y->end - rest;
    uint8_t *kept = rest && rest <= *y->spare ? malloc(rest) : NULL;
    if (!kept) {
        int rc = layer_flush(y);
        layer_free(y);
        return rc;
    }
    *y->spare -= rest;
    memcpy(kept, y->buf + (whole - y->start), rest);
    int rc = layer_write(y, whole);
    free(y->buf);
    y->buf = kept;
    y->start = whole;
    y->paused = true;
    return rc;
}

int layer_resume(struct layer *y)
{
    if (!y->paused)
        return 0;
    uint8_t *buf = aligned_alloc(IO_BLOCK, y->size + IO_BLOCK);
    if (!buf)
        return -ENOMEM;
    memcpy(buf, y->buf, y->end - y->start);
    free(y->buf);
    y->buf = buf;
    y->paused = false;
    *y->spare += y->end - y->start;
    return segment_open(y->seg, false);
}

void layer_free(struct layer *y)
{
    if (y->paused)
        *y->spare += y->end - y->start;
    free(y->buf);
    y->buf = NULL;
    y->seg = NULL;
    y->start = y->end = 0;
    y->paused = false;
}

static bool take_out(struct offsets *o, int64_t base)
{
    uint32_t had = o->n;
    o->n = 0;
    for (uint32_t i = 0; i < had; i++)
        if (o->v[i] != base)
            o->v[o->n++] = o->v[i];
    return o->n < had;
}

// Files of segments below `below` that hold nothing and are followed by others were rolls that failed: their names lie
// within the segment before them and would hide its offsets.
static int forget_empty(struct log *l, struct recover_dir *d, int64_t below)
{
    uint32_t keep = 0;
    int rc = 0;
    for (uint32_t i = 0; i < d->logs.n && !rc; i++) {
        if (i > 0 && i + 1 < d->logs.n && !d->sizes[i] && d->logs.v[i] < below) {
            sl_log(SL_WARN, "log", "%s-%d: segment %lld is empty and not the last: removed", l->topic,
                   l->partition, (long long)d->logs.v[i]);
            if (take_out(&d->indexes, d->logs.v[i])) { // left alone by a crash, it would look like a loss
                rc = recover_unlink(l, d->logs.v[i], "index");
                rc = rc ? rc : fio_sync_dir(l->dir);
            }
            rc = rc ? rc : recover_unlink_segment(l, d->logs.v[i]);
            continue;
        }
        d->logs.v[keep] = d->logs.v[i];
        d->sizes[keep++] = d->sizes[i];
    }
    d->logs.n = rc ? d->logs.n : keep;
    return rc;
}

// ---- the choice -------------------------------------------------------------------------------------------------------------
int log_read_id(const char *dir, struct sl_uuid *id)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    *id = (struct sl_uuid){0};
    snprintf(path, sizeof(path), "%s/partition.metadata", dir);
    int rc = fio_read_file(path, 4096, &text, &n);
    rc = rc ? rc : partition_metadata_parse((const char *)text, n, id);
    free(text);
    return rc == -ENOENT || rc == -EBADMSG || rc == -EFBIG ? 0 : rc;
}

static int check_identity(struct log *l, const struct recover_dir *d)
{
    struct sl_uuid id;
    bool data = false;
    for (uint32_t i = 0; i < d->logs.n; i++)
        data |= d->sizes[i] > 0 || d->logs.v[i] > 0;
    int rc = log_read_id(l->dir, &id);
    if (rc)
        return rc;
    // Without its identity a directory that has or once had records is not ours to touch; an empty one is made anew.
    if (sl_uuid_is_zero(&id))
        return data ? -ESTALE : -ENOENT;
    return sl_uuid_eq(&id, &l->topic_id) ? 0 : -ESTALE;
}

struct log_recovery {
    struct log *l;
    struct recover_dir dir;
    struct store_log *sl; // NULL: it is recovered from its files, or not at all
    struct journal_recovery journal;
    int64_t high_watermark; // that was kept; -1: it is not ours
    int rc;                 // of its windows
    char *why;              // and what they said of it
};

static void say_into(struct log_recovery *x, char *err, size_t cap)
{
    x->journal.err = x->journal.layer.err = err;
    x->journal.cap = x->journal.layer.cap = cap;
}

static int journal_failed(const struct log *l, int rc, char *err, size_t cap)
{
    if (rc && !err[0])
        snprintf(err, cap, "replaying the journal of %s-%d: %s", l->topic, l->partition, strerror(-rc));
    return rc;
}

static int survey(struct log *l, struct recover_dir *d, bool keeps_mark, int64_t replayed)
{
    int rc = drop_spares(l, d);
    bool transactions = d->transactions || d->aborted_sums;
    if (!rc && d->leftovers) {
        recover_dir_free(d);
        *d = (struct recover_dir){0};
        rc = recover_leftovers(l, keeps_mark);
        rc = rc ? rc : recover_list(l->dir, d);
    }
    if (!transactions)
        l->aborted.doubts_n = 0;
    if (!rc && d->tiered)
        rc = tier_state_load(l);
    const struct aborted_files files = {.bases = d->txnindexes.v,
                                        .n = d->txnindexes.n,
                                        .first = d->logs.n ? d->logs.v[0] : INT64_MAX,
                                        .replayed = replayed,
                                        .has_sums = d->aborted_sums,
                                        .has_copy = d->aborted_copy};
    return rc ? rc : log_aborted_load(l, &files);
}

// Where index files were missing, their entries are in memory now, and nothing writes them before the broker serves.
static void unload_rebuilt_indexes(struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (index_cache_is_crowded(&l->env->indexes) && segment_index_wants_write(l->segments[i]))
            segment_index_unload(l->segments[i]);
}

static int begin(struct log_recovery *x, const struct log_left *left, char *err, size_t cap)
{
    struct log *l = x->l;
    struct store_log *sl = left->sl;
    bool ours = left->kind == STORE_OURS && sl && (sl->has_checkpoint || store_log_has_entries(sl));
    // After an unclean end an empty file may also be one whose size was lost: what follows it does not belong to the log.
    int64_t whole = left->kind == STORE_CLEAN    ? INT64_MAX
                    : ours && sl->has_checkpoint ? sl->ckpt.segment_base
                                                 : INT64_MIN;
    if (ours)
        whole = SL_MAX(whole, sl->settled); // compaction may leave an empty segment
    x->high_watermark = left->kind == STORE_OURS ? 0 : -1;
    int64_t replayed = ours ? SL_MAX(sl->ckpt.end_offset, sl->settled) : INT64_MAX;
    int rc = recover_list(l->dir, &x->dir);
    rc = rc ? rc : check_identity(l, &x->dir);
    rc = rc ? rc : old_end_load(l, &x->dir, ours, err, cap);
    rc = rc ? rc : survey(l, &x->dir, left->keeps_mark, SL_CANARY(TXNINDEX_DROPS_SYNCED) ? 0 : replayed);
    if (!ours && !SL_CANARY(EMPTIED_SEGMENT_ENDS))
        whole = recover_keeps_holes(l) ? INT64_MAX : SL_MAX(whole, recover_last_snapshot(&x->dir));
    rc = rc ? rc : forget_empty(l, &x->dir, whole);
    if (rc)
        return rc;
    if (!ours) {
        rc = recover_from_files(l, &x->dir, left, err, cap);
        unload_rebuilt_indexes(l);
        return rc;
    }
    struct store_memory *memory = l->env->store ? store_memory(l->env->store) : NULL;
    x->sl = sl;
    x->high_watermark = SL_MAX(sl->has_checkpoint ? sl->ckpt.high_watermark : 0, sl->watermark);
    x->journal =
        (struct journal_recovery){.l = l,
                                  .dir = &x->dir,
                                  .layer = {.size = memory ? memory->write : store_memory_divide(0).write,
                                            .spare = memory ? &memory->spare : NULL}};
    say_into(x, err, cap);
    return journal_failed(l, recover_journal_begin(&x->journal, left), err, cap);
}

static void close_segments(struct log *l)
{
    for (uint32_t i = 0; i < l->segments_n; i++) {
        segment_close(l->segments[i]); // opened again by the first append or read
        l->segments[i]->allocated = SL_MAX(l->segments[i]->allocated, l->segments[i]->size);
    }
}

void log_recover_abandon(struct log_recovery *x)
{
    if (x->sl && x->sl->streamed)
        x->sl->consumer = NULL;
    if (x->l) {
        close_segments(x->l);
        log_destroy(x->l);
    }
    layer_free(&x->journal.layer);
    recover_dir_free(&x->dir);
    free(x->why);
    free(x);
}

int log_recover_begin(struct log_env *env, const char *dir, const char *topic, const struct sl_uuid *topic_id,
                      int32_t partition, const struct log_left *left, const struct log_config *cfg,
                      struct log_recovery **out, char *err, size_t cap)
{
    // A replica that left this broker, and may have come back. Never changed.
    static struct store_log nothing = {.has_checkpoint = true,
                                       .ckpt = {.segment_base = -1, .leader_epoch = -1}};
    struct io_stat st;
    char path[SL_PATH_BYTES];
    log_dir_path(dir, topic, partition, path, sizeof(path));
    err[0] = 0;
    if (left->sl)
        left->sl->used = true;
    int rc = fio_stat(path, &st);
    if (!rc && left->sl && left->sl->deleted)
        rc = aside_is_kept(path);
    if (rc)
        return rc > 0 ? -ESTALE : rc;
    struct log_recovery *x = calloc(1, sizeof(*x));
    if (!x || !(x->l = log_alloc(env, dir, topic, topic_id, partition, cfg))) {
        free(x);
        return -ENOMEM;
    }
    SL_ASSERT(!left->linked || !left->bulk);
    x->l->linked = left->linked;
    x->l->clustered = left->clustered;
    struct log_left known = *left;
    if (left->sl && left->sl->deleted)
        known.sl = &nothing;
    rc = begin(x, &known, err, cap);
    if (rc) {
        log_recover_abandon(x);
        return rc;
    }
    if (x->sl && x->sl->streamed)
        x->sl->consumer = x;
    *out = x;
    return 0;
}

bool log_recover_is_streamed(const struct log_recovery *x)
{
    return x->sl && x->sl->streamed;
}

static void feed(struct store_log *sl)
{
    struct log_recovery *x = sl->consumer;
    char err[ERROR_TEXT] = "";
    if (x->rc)
        return;
    say_into(x, err, sizeof(err));
    x->rc = recover_journal_entries(&x->journal, sl);
    x->rc = x->rc ? x->rc : recover_journal_pause(&x->journal);
    say_into(x, NULL, 0);
    if (!x->rc)
        return;
    x->why = strdup(err);
    layer_free(&x->journal.layer);
    close_segments(x->l);
}

int log_recover_stream(struct store *store, char *err, size_t cap)
{
    return store_stream(store, feed, err, cap);
}

// A full disk must not keep the log offline for this.
static int keep_producers(struct log *l)
{
    bool needed = !l->segments_n && (l->producers.count || (l->tier && l->tier->file.remote));
    int rc = needed ? log_keep_producers(l) : 0;
    return io_is_no_space(rc) ? 0 : rc;
}

// Each clean shutdown leaves a snapshot at the log's end, and only those at a segment's base go with their segment. The newest stays:
// it may be all that the files know of producers whose records are gone. Whether the others are gone durably does not matter.
static int drop_stray_snapshots(struct log *l, const struct offsets *snapshots)
{
    const int64_t *v = snapshots->v;
    int rc = 0;
    for (uint32_t i = 0; i + 1 < snapshots->n && v[i + 1] <= l->appended.offset && !rc; i++) {
        const struct segment *s = log_segment_for(l, v[i], NULL);
        if (!s || s->base_offset != v[i])
            rc = recover_unlink(l, v[i], "snapshot");
    }
    return rc;
}

int log_recover_end(struct log_recovery *x, struct log **out, char *err, size_t cap)
{
    struct log *l = x->l;
    int rc = x->rc;
    snprintf(err, cap, "%s", x->why ? x->why : "");
    if (x->sl) {
        say_into(x, err, cap);
        if (!x->sl->streamed)
            rc = recover_journal_entries(&x->journal, x->sl);
        rc = journal_failed(l, rc ? rc : recover_journal_end(&x->journal), err, cap);
    }
    if (!rc && x->sl)
        rc = reused_mark_segments(l, &x->dir);
    rc = rc ? rc : reused_settle(l, &x->dir);
    reuse_pause_after_start(l);
    if (!rc && x->sl)
        log_apply_summary(l, &x->sl->summary, store_log_start(x->sl));
    rc = rc ? rc : log_aborted_recovered(l);
    if (!rc && l->tier)
        tier_state_recovered(l);
    rc = rc ? rc : keep_producers(l);
    rc = rc ? rc : old_end_keep(l, 0);
    rc = rc ? rc : drop_stray_snapshots(l, &x->dir.snapshots);
    if (!rc) {
        SL_ASSERT((l->segments_n ? l->segments[0]->base_offset : l->appended.offset) <= l->log_start);
        SL_ASSERT(l->log_start <= l->appended.offset && log_start_offset(l) <= l->appended.offset);
        if (x->high_watermark >= 0)
            log_restore_high_watermark(l, x->high_watermark);
        close_segments(l);
        *out = l;
        x->l = NULL;
    }
    log_recover_abandon(x);
    return rc;
}

int log_recover(struct log_env *env, const char *dir, const char *topic, const struct sl_uuid *topic_id,
                int32_t partition, const struct log_left *left, const struct log_config *cfg,
                struct log **out, char *err, size_t cap)
{
    struct log_recovery *x = NULL;
    int rc = log_recover_begin(env, dir, topic, topic_id, partition, left, cfg, &x, err, cap);
    if (rc)
        return rc;
    rc = log_recover_is_streamed(x) ? log_recover_stream(env->store, err, cap) : 0;
    if (!rc)
        return log_recover_end(x, out, err, cap);
    log_recover_abandon(x);
    return rc;
}
