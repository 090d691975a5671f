// Writes the segments that `sluice tier recall` downloads, under *staged* names that no broker reads (staging.h).
//
// The batches go to a file with the suffix "part", while their offset and time indexes are built in memory. staging_end writes the
// indexes, syncs, and only then renames that file to the staged .log. staged_commit renames the .log to its real name first, except for a
// tail (see there). So a staged .log exists only together with all of its other files, and a later recall can keep it.
//
// After an error the "part" file is removed. Batches that are incomplete or fail their CRC give -EBADMSG.
#include "engine/meta/tier/staging.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/batch/legacy.h"
#include "engine/log/format/textfiles.h"

enum { INTERVAL = 4096, INDEX_BYTES = 10 << 20 }; // Kafka's index.interval.bytes and segment.index.bytes
enum { READ_BYTES = 1 << 20 };

// Prints a file's real name. A producer snapshot is named by the offset after its segment, and the other files by the base offset.
static void final_path(char out[SL_PATH_BYTES], const struct staged *s, const char *suffix)
{
    text_segment_path(out, SL_PATH_BYTES, s->dir, strcmp(suffix, "snapshot") ? s->base : s->end, suffix);
}

static void staged_path(char out[SL_PATH_BYTES], const struct staged *s, const char *suffix)
{
    snprintf(out, SL_PATH_BYTES, "%s/%020" PRId64 ".%s" STAGED_INFIX "%" PRId64 "-%d", s->dir, s->base,
             suffix, s->end, s->epoch);
}

bool staged_exists(const struct staged *s)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    staged_path(path, s, "log");
    return !fio_stat(path, &st);
}

// The file is read in windows of READ_BYTES. If the first batch of a window is larger, `need` makes the next read take all of it.
int staged_each_batch(const char *path,
                      int (*fn)(void *arg, const uint8_t *batch, const struct batch_info *b), void *arg)
{
    struct io_stat st;
    struct sbuf window = {0};
    int rc = fio_stat(path, &st);
    io_file f = rc ? rc : fio_open(path, IO_RDONLY, 0);
    rc = SL_MIN(f, 0);
    for (uint64_t pos = 0, need = 0; !rc && pos < st.size;) {
        size_t n = SL_MIN(SL_MAX(need, (uint64_t)READ_BYTES), st.size - pos), at = 0;
        struct batch_info b = {0};
        int got = sbuf_reserve(&window, n) ? -ENOMEM : fio_read(f, window.data, n, pos);
        const uint8_t *p = (const uint8_t *)window.data;
        rc = got < 0 ? got : (size_t)got < n ? -EBADMSG : 0;
        while (!rc && at < n && !(rc = stored_parse(p + at, n - at, &b))) {
            rc = fn(arg, p + at, &b);
            at += b.size;
        }
        need = at ? 0 : b.size;
        if (rc == -EAGAIN)
            rc = at || (need > n && need <= st.size - pos) ? 0 : -EBADMSG;
        pos += at;
    }
    sbuf_free(&window);
    if (f >= 0)
        (void)fio_close(f);
    return SL_MIN(rc, 0);
}

struct verifying {
    int64_t next, end; // the lowest offset that the next batch may have, and the segment's end offset
    bool exact;        // the next batch has to begin at `next`
};

static int verify_batch(void *arg, const uint8_t *batch, const struct batch_info *b)
{
    struct verifying *v = arg;
    bool placed =
        (v->exact ? b->base_offset == v->next : b->base_offset >= v->next) || SL_CANARY(TIER_RECALL_MISNAMES);
    v->next = batch_info_last_offset(b) + 1;
    v->exact = false;
    return placed && v->next <= v->end && stored_crc_ok(batch) ? 0 : -EBADMSG;
}

int staged_verify(const struct staged *s, int64_t expected)
{
    char path[SL_PATH_BYTES];
    struct verifying v = {.next = s->base, .end = s->end, .exact = s->base < expected};
    staged_path(path, s, "log");
    return staged_each_batch(path, verify_batch, &v);
}

int staging_begin(struct staging *w, const struct staged *s, int (*set_time)(const char *path, int64_t ms))
{
    char path[SL_PATH_BYTES];
    *w = (struct staging){
        .id = *s, .set_time = set_time, .newest_ms = BATCH_NO_TIMESTAMP, .newest_at = s->base};
    offset_index_init(&w->index, s->base, INDEX_BYTES);
    time_index_init(&w->times, s->base, INDEX_BYTES);
    staged_path(path, s, "part");
    w->file = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC, 0644);
    return w->file < 0 ? (int)w->file : 0;
}

static int index_batch(struct staging *w, const struct batch_info *b, uint32_t position)
{
    int64_t last = batch_info_last_offset(b);
    if (b->max_timestamp > w->newest_ms) {
        w->newest_ms = b->max_timestamp;
        w->newest_at = last;
    }
    int rc = offset_index_on_batch(&w->index, INTERVAL, last, position, b->size);
    if (rc == 1 && w->newest_ms >= 0)
        rc = time_index_append(&w->times, w->newest_ms, w->newest_at, false);
    return SL_MIN(rc, 0);
}

int staging_add(struct staging *w, const uint8_t *p, size_t n)
{
    size_t from = 0, at = 0;
    struct batch_info b;
    for (; at < n; at += b.size) {
        if (stored_parse(p + at, n - at, &b))
            return -EBADMSG;
        if (batch_info_last_offset(&b) >= w->id.end)
            break;
        int rc = 0;
        if (batch_info_last_offset(&b) < w->id.base)
            from = at + b.size;
        else
            rc = stored_crc_ok(p + at) ? index_batch(w, &b, w->size + (uint32_t)(at - from)) : -EBADMSG;
        if (rc)
            return rc;
    }
    int rc = at > from ? fio_write(w->file, p + from, at - from, w->size, 0) : 0;
    w->size += (uint32_t)(at - from);
    return rc;
}

static int put(const struct staging *w, const char *suffix, const uint8_t *p, size_t n)
{
    char path[SL_PATH_BYTES];
    staged_path(path, &w->id, suffix);
    return fio_put_file(path, p, n, true);
}

int staging_snapshot(const struct staging *w, const uint8_t *p, size_t n)
{
    return put(w, "snapshot", p, n);
}

static int put_indexes(struct staging *w, const struct aborted_txn *aborted, uint32_t n)
{
    int rc =
        w->newest_ms >= 0 ? SL_MIN(time_index_append(&w->times, w->newest_ms, w->newest_at, true), 0) : 0;
    size_t offsets = (size_t)w->index.count * OFFSET_INDEX_ENTRY_SIZE, txns = 0;
    size_t times = (size_t)w->times.count * TIME_INDEX_ENTRY_SIZE;
    uint8_t *image = must_calloc(offsets + times + (size_t)n * TXN_INDEX_ENTRY_SIZE, 1);
    offset_index_encode(&w->index, 0, w->index.count, image);
    rc = rc ? rc : put(w, "index", image, offsets);
    time_index_encode(&w->times, 0, w->times.count, image);
    rc = rc ? rc : put(w, "timeindex", image, times);
    for (uint32_t i = 0; i < n; i++)
        if (aborted[i].last_offset >= w->id.base && aborted[i].last_offset < w->id.end) {
            aborted_txn_encode(&aborted[i], image + txns);
            txns += TXN_INDEX_ENTRY_SIZE;
        }
    if (!rc && txns)
        rc = put(w, "txnindex", image, txns);
    free(image);
    return rc;
}

int staging_end(struct staging *w, int rc, const struct aborted_txn *aborted, uint32_t n, int64_t modified_ms)
{
    char part[SL_PATH_BYTES], whole[SL_PATH_BYTES];
    staged_path(part, &w->id, "part");
    staged_path(whole, &w->id, "log");
    rc = rc ? rc : put_indexes(w, aborted, n);
    if (!rc && w->set_time)
        rc = w->set_time(part, modified_ms);
    rc = rc ? rc : fio_fsync(w->file, false);
    if (w->file >= 0)
        (void)fio_close(w->file);
    rc = rc ? rc : fio_sync_dir(w->id.dir);
    rc = rc ? rc : fio_rename(part, whole);
    if (rc)
        (void)fio_unlink(part, false);
    offset_index_destroy(&w->index);
    time_index_destroy(&w->times);
    return rc;
}

int staged_commit(const struct staged *s)
{
    static const char *const suffixes[] = {"log", "index", "timeindex", "txnindex", "snapshot"};
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    // A *tail* replaces a local segment, and is the only copy of its records that counts once its .log has the real name. So its files
    // are renamed in reverse order, with a sync before the .log.
    bool tail = s->end == INT64_MAX;
    for (size_t k = 0; k < SL_ARRAY_LEN(suffixes); k++) {
        size_t i = tail ? SL_ARRAY_LEN(suffixes) - 1 - k : k;
        staged_path(from, s, suffixes[i]);
        final_path(to, s, suffixes[i]);
        int rc = tail && !i ? fio_sync_dir(s->dir) : 0;
        rc = rc ? rc : fio_rename(from, to);
        if (rc && (rc != -ENOENT || i < 3)) // the transaction index and the snapshot are optional
            return rc;
    }
    return 0;
}
