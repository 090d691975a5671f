// Offsets by time: upstream's fetchOffsetByTimestamp and the special timestamp of the largest record time. Fibers.
#include "engine/log/log_private.h"

#include "engine/batch/compress.h"
#include "engine/log/check.h"
#include "engine/log/segment/cache.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { WINDOW = 8192, DECOMPRESSED_MAX = 1 << 30 };

struct found {
    int64_t offset, timestamp;
    bool or_deleted; // set by the caller: records below the log start count too
};

// ---- records of one batch, as a stream: a bomb costs a window of memory and yields between turns --------------------------
struct time_reader {
    struct decompressor d;
    uint32_t at, n;
    uint32_t max_record_bytes; // 0: no limit
    uint8_t window[WINDOW];
};

static int stream_fill(struct time_reader *st)
{
    if (reactor_turn_spent(fiber_reactor(fiber_current())))
        fiber_yield();
    ssize_t k = decompressor_next(&st->d, st->window, WINDOW);
    st->at = 0;
    st->n = k > 0 ? (uint32_t)k : 0;
    return k > 0 ? 0 : k < 0 ? (int)k : -EBADMSG;
}

static int stream_varlong(struct time_reader *st, int64_t *out, uint32_t *taken)
{
    uint64_t v = 0;
    for (uint32_t shift = 0; shift < 70; shift += 7) {
        int rc = st->at == st->n ? stream_fill(st) : 0;
        if (rc)
            return rc;
        uint8_t c = st->window[st->at++];
        ++*taken;
        v |= (uint64_t)(c & 0x7f) << SL_MIN(shift, 63u);
        if (!(c & 0x80)) {
            *out = (int64_t)(v >> 1) ^ -(int64_t)(v & 1);
            return 0;
        }
    }
    return -EBADMSG;
}

static int stream_skip(struct time_reader *st, uint64_t n)
{
    while (n) {
        int rc = st->at == st->n ? stream_fill(st) : 0;
        if (rc)
            return rc;
        uint32_t k = (uint32_t)SL_MIN(n, (uint64_t)(st->n - st->at));
        st->at += k;
        n -= k;
    }
    return 0;
}

// One record: length, attributes, timestamp delta, offset delta; the rest is passed over (record.h).
static int stream_record(struct time_reader *st, int64_t *timestamp_delta, int64_t *offset_delta)
{
    int64_t len = 0;
    uint32_t taken = 0;
    int rc = stream_varlong(st, &len, &taken);
    taken = 1;
    if (!rc && st->max_record_bytes && len > st->max_record_bytes)
        return -E2BIG;
    if (!rc)
        rc = stream_skip(st, 1);
    if (!rc)
        rc = stream_varlong(st, timestamp_delta, &taken);
    if (!rc)
        rc = stream_varlong(st, offset_delta, &taken);
    if (!rc && len < (int64_t)taken)
        rc = -EBADMSG;
    return rc ? rc : stream_skip(st, (uint64_t)(len - taken));
}

static int search_records(struct time_reader *st, const struct batch_info *b, int64_t ts, int64_t start,
                          struct found *f)
{
    for (int32_t i = 0; i < b->record_count; i++) {
        int64_t td = 0, od = 0;
        int rc = stream_record(st, &td, &od);
        if (rc)
            return rc;
        f->offset = b->base_offset + od;
        f->timestamp = b->base_timestamp + td;
        if (b->attributes & BATCH_ATTR_LOG_APPEND_TIME) // all its records have the batch's time
            f->timestamp = b->max_timestamp;
        if (f->timestamp >= ts && f->offset >= start)
            return 0;
    }
    return -ENOENT;
}

static void breathe(void *arg)
{
    if (reactor_turn_spent(fiber_reactor(fiber_current())))
        fiber_yield();
}

int log_batch_find_time(const uint8_t *raw, const struct batch_info *b, uint32_t max_record_bytes, int64_t ts,
                        int64_t start, int64_t *offset, int64_t *timestamp)
{
    struct decompress_ctx ctx = {0};
    const struct legacy_unpack how = {.ctx = &ctx, .limit = DECOMPRESSED_MAX, .pause = breathe};
    struct batch_info made;
    struct found f = {0};
    uint8_t *converted = NULL;
    size_t cap = 0;
    bool compressed = batch_attr_codec(b->attributes) != BATCH_CODEC_NONE;
    struct time_reader *st = malloc(sizeof(*st));
    int rc = st ? 0 : -ENOMEM;
    if (!rc && b->magic < BATCH_MAGIC_V2) {
        rc = legacy_to_batch(&how, raw, &converted, &cap);
        rc = rc ? rc : batch_parse(converted, batch_size(converted), &made);
        raw = converted;
        b = &made;
    }
    if (!rc)
        rc = decompressor_init(&st->d, &ctx, b->attributes & BATCH_ATTR_CODEC_MASK, raw + BATCH_RECORDS,
                               b->size - BATCH_RECORDS, DECOMPRESSED_MAX);
    if (!rc) {
        st->at = st->n = 0;
        st->max_record_bytes = compressed ? max_record_bytes : 0;
        rc = search_records(st, b, ts, start, &f);
        decompressor_destroy(&st->d);
    }
    decompress_ctx_destroy(&ctx);
    free(st);
    free(converted);
    *offset = f.offset;
    *timestamp = f.timestamp;
    return rc;
}

static int64_t first_offset(const struct segment *s, const struct found *f)
{
    return f->or_deleted ? 0 : log_local_start(log_of(s->log));
}

// The first record of the batch at or after `ts`.
static int record_at_time(struct segment *s, uint32_t pos, const struct batch_info *b, int64_t ts,
                          struct found *f)
{
    int64_t start = first_offset(s, f);
    uint32_t limit = log_of(s->log)->cfg.max_record_bytes;
    struct batch_check check = batch_check_at(s, pos, b->base_offset);
    uint8_t *raw = malloc(b->size);
    int rc = raw ? log_read_bytes(s, pos, raw, b->size) : -ENOMEM;
    if (!rc && !batch_check_feed(&check, s, raw, b->size))
        rc = segment_suspect(s);
    if (!rc && batch_check_overlap(s, check.pos, check.next, true) == -EBADMSG)
        rc = segment_suspect(s);
    if (!rc && !limit && b->magic == BATCH_MAGIC_V2 && (b->attributes & BATCH_ATTR_LOG_APPEND_TIME) &&
        b->record_count == b->last_offset_delta + 1)
        *f = (struct found){.offset = SL_MAX(b->base_offset, start), .timestamp = b->max_timestamp};
    else if (!rc)
        rc = log_batch_find_time(raw, b, limit, ts, start, &f->offset, &f->timestamp);
    free(raw);
    return rc;
}

// ---- segments -----------------------------------------------------------------------------------------------------------------
// Where to look from: the time index says before which offset nothing is that new. What it says is verified (S10).
// 1: the index confirms the timestamp of the batch at *pos.
static int time_floor(struct segment_scan *sc, int64_t ts, uint32_t *pos)
{
    struct batch_info b;
    struct timestamp_offset t;
    *pos = 0;
    int rc = segment_index_find_time(sc->seg, ts, &t);
    if (rc || t.timestamp < 0)
        return rc;
    rc = log_find_scanning(sc, t.offset, pos, &b);
    if (!rc && batch_info_holds(&b, t.offset) && b.max_timestamp == t.timestamp)
        return 1;
    *pos = 0; // it does not fit: the long way
    return rc == -ENOENT ? 0 : rc;
}

// A changed timestamp would hide the batch, so its CRC is checked, unless it is very large or has a bad sector behind its header.
// A long walk does not read a batch again for that: large ones would cost it twice the bytes.
static int pass_batch(struct segment_scan *sc, uint32_t pos, const struct batch_info *b)
{
    if (b->size > SEGMENT_SCAN_WINDOW ||
        (sc->len == SEGMENT_SCAN_WINDOW && pos + b->size > sc->pos + sc->len))
        return -ENOENT;
    int rc = segment_scan_load(sc, pos, b->size);
    if (!rc && !stored_crc_ok(sc->buf + (pos - sc->pos)))
        return segment_suspect(sc->seg);
    return !rc || rc == -EBADMSG ? -ENOENT : rc;
}

static int find_in_segment(struct segment *s, int64_t ts, int64_t limit, struct found *f)
{
    struct segment_scan sc = {.seg = s, .read = log_read_bytes};
    struct batch_info b;
    uint32_t pos;
    int rc = time_floor(&sc, ts, &pos);
    bool confirmed = rc > 0, understates = false;
    rc = rc < 0 ? rc : -ENOENT;
    for (int64_t next = 0; pos < s->size && rc == -ENOENT; pos += b.size, confirmed = false) {
        int e = segment_scan_header(&sc, pos, &b);
        if (!e && !batch_is_within(&b, next, segment_end_offset(s)))
            e = segment_suspect(s);
        if (e || b.base_offset >= limit) {
            rc = e ? e : -ENOENT;
            break;
        }
        next = batch_info_last_offset(&b) + 1;
        understates |= b.max_timestamp > s->max_timestamp;
        if (b.max_timestamp >= ts && batch_info_last_offset(&b) >= first_offset(s, f))
            rc = record_at_time(s, pos, &b, ts, f);
        else if (!confirmed)
            rc = pass_batch(&sc, pos, &b);
        breathe(NULL);
    }
    s->knows_newest |= rc == -ENOENT && pos >= s->size && !understates;
    if (rc == -EBADMSG) // altered bytes do not stay cached
        cache_forget(s);
    free(sc.buf);
    return rc;
}

// ---- passing over segments ----------------------------------------------------------------------------------------------------
// After a start the closed segments' times are on the disk only. A walk reads them ahead, several at a time, and twice as far each time:
// one that ends early wastes little.
enum { AHEAD_MOST = 256, READERS_MOST = 16 }; // segments; fibers, which a shard's lookups share

struct time_walk {
    struct log *l;
    uint32_t ahead; // segments that it read ahead last
    uint32_t left;  // of those
    int64_t after;  // the base offset of the one that was begun last
    struct fiber_wait helpers;
};

static bool time_is_unread(const struct segment *s)
{
    return s->finished && !s->index.loaded;
}

// These wait for a lookup, which may have thousands of files to go.
static bool must_give_way(const struct log *l)
{
    return log_is_claimed(l, LOG_OP_TRUNCATE) || log_is_claimed(l, LOG_OP_DELETE) ||
           reactor_group_stopping(reactor_get_group(l->env->r));
}

static void read_times(struct time_walk *w)
{
    for (struct segment *s; w->left && !must_give_way(w->l) && (s = log_segment_behind(w->l, w->after));) {
        w->left--;
        w->after = s->base_offset;
        segment_hold(s);
        if (time_is_unread(s))
            (void)segment_load_index(s); // the walk meets an error again, if it comes so far
        segment_release(s);
    }
}

static void help_read_times(void *walk)
{
    struct time_walk *w = walk;
    read_times(w);
    fiber_wait_done(&w->helpers);
}

static void read_ahead(struct time_walk *w, const struct segment *from)
{
    struct log_env *env = w->l->env;
    w->left = w->ahead = SL_MIN(SL_MAX(2 * w->ahead, 2u), (uint32_t)AHEAD_MOST);
    w->after = from->base_offset - 1;
    uint32_t share = files_workers(&env->files, READERS_MOST) / SL_MAX(env->files.running[FILES_READS], 1u);
    for (uint32_t i = 1; i < SL_MIN(w->ahead, share) && fiber_spawn(env->r, help_read_times, w, 0); i++)
        fiber_wait_add(&w->helpers, 1);
    read_times(w);
    fiber_wait(&w->helpers);
}

// The walk has come to the held segment. 0 or -ECANCELED.
static int reach(struct time_walk *w, const struct segment *s)
{
    breathe(NULL);
    if (!time_is_unread(s))
        return 0;
    read_ahead(w, s);
    return must_give_way(w->l) ? -ECANCELED : 0;
}

// ---- lookups ------------------------------------------------------------------------------------------------------------------
static int search_segment(struct time_walk *w, struct segment *s, int64_t ts, int64_t limit, struct found *f)
{
    int rc = reach(w, s);
    if (!rc)
        rc = segment_load_index(s);
    if (rc)
        return rc;
    return s->size == 0 || ((s->sealed || s->knows_newest) && s->max_timestamp < ts && !s->damage.unindexed)
               ? -ENOENT
               : find_in_segment(s, ts, limit, f);
}

static int search_log(struct log *l, int64_t ts, int64_t limit, struct found *f)
{
    struct time_walk w = {.l = l};
    int rc = -ENOENT;
    struct segment *s = l->segments_n ? l->segments[0] : NULL, *next;
    for (; s && rc == -ENOENT; s = next) {
        int64_t end = log_segment_end(l, s);
        segment_hold(s);
        rc = search_segment(&w, s, ts, limit, f);
        if (rc == -ENOENT && s->damage.lacks_end)
            rc = -EBADMSG;
        next = log_segment_next(l, s, end);
    }
    return rc;
}

static int report(const struct log *l, const struct found *f, int64_t *offset, int64_t *timestamp,
                  int32_t *epoch)
{
    *offset = f->offset;
    *timestamp = f->timestamp;
    *epoch = epoch_cache_for_offset(&l->epochs, f->offset);
    return 0;
}

int log_offset_for_time(struct log *l, int64_t ts, int64_t limit, int64_t *offset, int64_t *timestamp,
                        int32_t *epoch)
{
    struct found f = {0};
    int rc = search_log(l, ts, limit, &f);
    return rc ? rc : report(l, &f, offset, timestamp, epoch);
}

// As in Kafka, the result is a deleted record if that has its segment's largest timestamp: no index knows the largest of the others.
int log_offset_of_max_time(struct log *l, int64_t *offset, int64_t *timestamp, int32_t *epoch)
{
    struct segment *s = l->segments_n ? l->segments[0] : NULL, *next;
    struct time_walk w = {.l = l};
    int64_t best = -1;
    for (; s; s = next) {
        int64_t end = log_segment_end(l, s);
        segment_hold(s);
        int rc = reach(&w, s);
        if (!rc)
            rc = segment_load_index(s);
        if (!rc && s->size)
            best = SL_MAX(best, s->max_timestamp);
        next = log_segment_next(l, s, end);
        if (rc < 0)
            return rc;
    }
    struct found f = {0};
    int rc = best < 0 ? -ENOENT : search_log(l, best, l->visible.offset, &f);
    f.or_deleted =
        best >= 0 && log_start_offset(l) == log_local_start(l) && log_local_start(l) < l->visible.offset;
    if (rc == -ENOENT && f.or_deleted)
        rc = search_log(l, best, l->visible.offset, &f);
    return rc ? rc : report(l, &f, offset, timestamp, epoch);
}

int log_time_of(struct log *l, int64_t offset, int64_t *timestamp)
{
    uint32_t i = 0, pos;
    struct batch_info b = {0};
    int rc = -ENOENT;
    offset = SL_MAX(offset, l->log_start);
    struct segment *s = log_segment_for(l, offset, &i), *next;
    for (; s && rc == -ENOENT; s = next) {
        int64_t end = log_segment_end(l, s);
        struct segment_scan sc = {.seg = s, .read = log_read_bytes};
        segment_hold(s);
        rc = s->size ? log_find_scanning(&sc, offset, &pos, &b) : -ENOENT;
        free(sc.buf);
        next = log_segment_next(l, s, end);
    }
    if (!rc)
        *timestamp = b.base_timestamp;
    return rc;
}

int log_segment_before(struct log *l, int64_t ts, int64_t *offset)
{
    struct time_walk w = {.l = l};
    int found = -ENOENT;
    for (struct segment *s = l->segments_n ? l->segments[0] : NULL, *next; s; s = next) {
        int64_t end = log_segment_end(l, s), newest = s->created_ms;
        segment_hold(s);
        int rc = reach(&w, s);
        if (!rc && s->size)
            rc = segment_newest_ms(s, &newest);
        if (!rc && newest <= ts) {
            *offset = s->base_offset;
            found = 0;
        }
        next = log_segment_next(l, s, end);
        if (rc < 0 && rc != -ENOENT) // it may have been deleted meanwhile
            return rc;
    }
    return found;
}

uint32_t log_segment_bounds(const struct log *l, int64_t from, int64_t *out, uint32_t max)
{
    uint32_t n = 0;
    if (max)
        out[n++] = SL_MAX(from, log_start_offset(l));
    for (uint32_t i = l->segments_n; i-- > 0 && n < max;) {
        int64_t base = SL_MAX(l->segments[i]->base_offset, log_local_start(l));
        if (base < out[n - 1])
            out[n++] = base;
    }
    if (n < max &&
        log_start_offset(l) < SL_MIN(out[n - 1], l->log_start)) // remote records count as one segment
        out[n++] = log_start_offset(l);
    return n;
}
