// See repair.h.
#include "engine/log/clean/repair.h"

#include "engine/log/clean/compact_private.h"
#include "engine/log/format/textfiles.h"

#include <errno.h>
#include <stdlib.h>

// A leader checks its own copy when it is asked for one offset a few times, and then gives way to another replica.
enum { FETCH_TRIES = 6, FETCH_PAUSE_NS = 200 * 1000 * 1000 };

// ---- sound batches ------------------------------------------------------------------------------------------------------------
// A walk over one segment, which is held.
struct walk {
    struct log *l;
    struct segment *s;
    uint32_t pos, size; // the next batch; where the walk ends
    int64_t next, end;  // the offsets that are left
    uint8_t *buf;       // [buf_pos, buf_pos + buf_n) of the segment
    size_t buf_cap;
    uint32_t buf_pos, buf_n;
};

static struct walk walk_begin(struct log *l, struct segment *s)
{
    int64_t end = log_segment_end(l, s);
    segment_hold(s);
    return (struct walk){
        .l = l, .s = s, .size = s->size, .next = s->base_offset, .end = end < 0 ? l->appended.offset : end};
}

static void walk_end(struct walk *w)
{
    free(w->buf);
    segment_release(w->s);
}

static int load(struct walk *w, uint32_t pos, uint32_t need, const uint8_t **p)
{
    const struct log *l = w->l;
    if (gate_is_taken(&l->gate) || l->env->stopping || l->env->failed)
        return -ECANCELED;
    if (pos < w->buf_pos || pos + need > w->buf_pos + w->buf_n) {
        uint32_t n = SL_MIN(SL_MAX(need, (uint32_t)SEGMENT_SCAN_WINDOW), w->size - pos);
        w->buf_n = 0;
        int rc = compactor_grow(&w->buf, &w->buf_cap, n);
        if (!rc)
            rc = segment_read_bytes(w->s, pos, w->buf, n);
        if (rc)
            return rc;
        w->buf_pos = pos;
        w->buf_n = n;
    }
    if (reactor_turn_spent(l->env->r))
        fiber_yield();
    *p = w->buf + (pos - w->buf_pos);
    return 0;
}

static int header_at(struct walk *w, uint32_t pos, struct batch_info *b)
{
    const uint8_t *p = NULL;
    uint32_t n = segment_header_bytes(w->s, pos);
    int rc = n && n <= w->size - pos ? load(w, pos, n, &p) : -EBADMSG;
    if (!rc)
        rc = segment_header_check(w->s, pos, p, b);
    return !rc && b->size > w->size - pos ? -EBADMSG : rc;
}

// Base offset and leader epoch lie outside of the CRC.
static bool fits(const struct walk *w, const struct batch_info *b, int64_t end)
{
    return b->base_offset >= w->next && b->base_offset < end && b->last_offset_delta >= 0 &&
           b->last_offset_delta < end - b->base_offset && b->leader_epoch <= w->l->leader_epoch;
}

// 0, with *p valid until the next load; -EBADMSG: there is no sound batch at `pos`; another -errno.
static int batch_at(struct walk *w, uint32_t pos, const uint8_t **p, struct batch_info *b)
{
    struct batch_info behind;
    int rc = header_at(w, pos, b);
    if (rc || !fits(w, b, w->end))
        return rc ? rc : -EBADMSG;
    // A gap may be compaction's, or a base offset that has become too high: then the next batch overlaps.
    if (b->base_offset > w->next && pos + b->size < w->size) {
        rc = header_at(w, pos + b->size, &behind);
        if (!rc && behind.base_offset <= batch_info_last_offset(b))
            return -EBADMSG;
        if (rc && rc != -EBADMSG)
            return rc;
    }
    rc = load(w, pos, b->size, p);
    return !rc && !stored_crc_ok(*p) ? -EBADMSG : rc;
}

// ---- finding ------------------------------------------------------------------------------------------------------------------
static int check_segment(struct walk *w, int64_t offset, uint64_t *bytes)
{
    struct batch_info b;
    const uint8_t *p = NULL;
    int rc = offset > w->s->base_offset ? log_find_batch(w->s, offset, &w->pos, &b) : 0;
    if (rc == -EBADMSG) { // somewhere on the way there
        w->pos = 0;
        *bytes = SL_MAX(*bytes, (uint64_t)w->size);
        rc = 0;
    }
    for (bool first = true; !rc && w->pos < w->size && *bytes; first = false) {
        rc = batch_at(w, w->pos, &p, &b);
        if (rc)
            break;
        w->pos += b.size;
        w->next = batch_info_last_offset(&b) + 1;
        *bytes -= first ? 0 : SL_MIN(*bytes, (uint64_t)b.size);
    }
    return rc == -ENOENT ? 0 : rc;
}

int log_find_damage(struct log *l, int64_t offset, uint64_t bytes, struct log_damage *out)
{
    int rc = 0;
    if (!gate_enter(&l->gate))
        return -ECANCELED;
    offset = SL_MAX(offset - 1, l->log_start);
    for (struct segment *s;
         !rc && bytes && offset < l->appended.offset && (s = log_segment_for(l, offset, NULL));) {
        struct walk w = walk_begin(l, s);
        rc = check_segment(&w, offset, &bytes);
        *out = (struct log_damage){.segment = s->base_offset, .position = w.pos, .offset = w.next};
        offset = w.end;
        walk_end(&w);
    }
    gate_leave(&l->gate);
    return rc == -EBADMSG ? 1 : rc;
}

struct log_damage log_gap_at(const struct log *l, int64_t offset)
{
    const struct segment *s = log_segment_for(l, offset, NULL);
    return (struct log_damage){.segment = s->base_offset, .position = s->size, .offset = offset, .gap = true};
}

void log_damage_path(const struct log *l, const struct log_damage *d, char *out, size_t cap)
{
    text_segment_path(out, cap, l->dir, d->segment, "log");
}

// ---- repairing ----------------------------------------------------------------------------------------------------------------
struct repair {
    struct walk w;
    struct compact_out out;
    struct repair_source *from;
    int64_t lost; // bytes of the damaged stretch that are not replaced yet
};

// The first sound batch behind the damaged one at w->pos, by its length or else by the index: a search through the bytes could
// take a record's value for one. Without one, the end of the segment.
static int find_resumption(struct walk *w, uint32_t *pos, int64_t *offset)
{
    struct batch_info b;
    const uint8_t *p = NULL;
    int rc = header_at(w, w->pos, &b);
    if (!rc) {
        *pos = w->pos + b.size;
        rc = batch_at(w, *pos, &p, &b);
    }
    if (rc == -EBADMSG)
        *pos = w->pos;
    while (rc == -EBADMSG && !segment_index_next_position(w->s, pos) && *pos < w->size)
        rc = batch_at(w, *pos, &p, &b);
    *offset = rc ? w->end : b.base_offset;
    *pos = rc ? w->size : *pos;
    return rc == -EBADMSG ? 0 : rc;
}

// Equal offsets in equal epochs are the same records.
static bool is_copy(const struct walk *w, const uint8_t *p, const struct batch_info *b, int64_t to)
{
    if (!fits(w, b, to) || !stored_crc_ok(p))
        return false;
    int32_t epoch = epoch_cache_for_offset(&w->l->epochs, batch_info_last_offset(b));
    return epoch < 0 || b->magic < BATCH_MAGIC_V2 || epoch == b->leader_epoch;
}

// Whether a response's batches below `to` have as many bytes as are lost. Then its gaps were this log's too, although the log may
// no longer know that it, or the one that it copies, was once compacted. Nothing bounds a gap at the end of the segment.
static bool replaces_all(const struct repair *x, const uint8_t *p, uint32_t n, int64_t to)
{
    struct batch_info b;
    int64_t bytes = 0, next = x->w.next;
    for (; !stored_parse(p, n, &b) && b.base_offset < to; p += b.size, n -= b.size) {
        bytes += b.size;
        next = batch_info_last_offset(&b) + 1;
    }
    return bytes == x->lost && (next == to || to < x->w.end);
}

// Takes batches below `to` out of one response, as long as they are sound.
static int take_batches(struct repair *x, const uint8_t *p, uint32_t n, int64_t to)
{
    struct walk *w = &x->w;
    struct batch_info b;
    bool gaps = w->l->cfg.compacted || w->l->first_dirty > 0 || replaces_all(x, p, n, to);
    for (; w->next < to && !stored_parse(p, n, &b); p += b.size, n -= b.size) {
        if (b.base_offset > SL_MAX(w->next, w->l->log_start) && !gaps && b.magic >= BATCH_MAGIC_V2)
            break;
        if (b.base_offset >= to) { // the source has compacted the rest away
            w->next = to;
            break;
        }
        if (!is_copy(w, p, &b, to))
            break;
        int rc = compact_out_put(&x->out, p, &b);
        if (rc)
            return rc;
        x->lost -= b.size;
        w->next = batch_info_last_offset(&b) + 1;
    }
    return 0;
}

// The offsets from w->next up to `to`, but for those below the log start.
static int fetch_range(struct repair *x, int64_t to)
{
    struct walk *w = &x->w;
    for (uint32_t tries = 0; SL_MAX(w->next, w->l->log_start) < to;) {
        int64_t had = w->next, offset = SL_MAX(had, w->l->log_start);
        const uint8_t *p = NULL;
        uint32_t n = 0;
        int rc = x->from->fetch(x->from, offset, epoch_cache_for_offset(&w->l->epochs, offset - 1), &p, &n);
        if (!rc && n)
            rc = take_batches(x, p, n, to);
        if (rc && rc != -ENODATA)
            return rc;
        tries = w->next > had ? 0 : tries + 1;
        if (tries == FETCH_TRIES)
            return SL_CANARY(REPAIR_DROPS) ? 0 : -ENODATA;
        if (tries)
            fiber_sleep(FETCH_PAUSE_NS);
    }
    return 0;
}

static int copy_segment(struct repair *x, bool *damaged)
{
    struct walk *w = &x->w;
    int rc = 0;
    while (!rc && w->pos < w->size) {
        struct batch_info b;
        const uint8_t *p = NULL;
        uint32_t pos = 0;
        int64_t to = 0;
        rc = x->from->cancelled ? -ECANCELED : batch_at(w, w->pos, &p, &b);
        if (!rc) {
            rc = compact_out_put(&x->out, p, &b);
            w->pos += b.size;
            w->next = batch_info_last_offset(&b) + 1;
        } else if (rc == -EBADMSG) {
            *damaged = true;
            rc = find_resumption(w, &pos, &to);
            x->lost = (int64_t)pos - w->pos;
            if (!rc)
                rc = fetch_range(x, to);
            w->pos = pos;
        }
    }
    return rc;
}

// Only a finished segment can be swapped.
static int finish(struct log *l, struct segment *s)
{
    int rc = s == log_active(l) ? log_roll(l) : 0;
    if (rc || s->finished)
        return rc;
    fiber_lock(&l->io_lock);
    rc = log_write_locked(l, true, true);
    fiber_unlock(&l->io_lock);
    return rc;
}

static int repair_locked(struct log *l, const struct log_damage *d, struct compactor *c,
                         struct repair_source *from)
{
    struct segment *s = log_segment_for(l, d->segment, NULL);
    bool damaged = false;
    if (!s || (s->size <= d->position && !d->gap))
        return 0;
    int rc = finish(l, s);
    if (rc)
        return rc;
    struct repair x = {.w = walk_begin(l, s), .from = from};
    rc = compact_out_begin(&x.out, c, l, s->base_offset, x.w.end);
    if (!rc)
        rc = copy_segment(&x, &damaged);
    if (!rc && d->gap && SL_MAX(x.w.next, l->log_start) < x.w.end) {
        damaged = true;
        x.lost = -1;
        rc = fetch_range(&x, x.w.end);
    }
    walk_end(&x.w);
    if (!rc && damaged)
        rc = compact_out_finish(&x.out);
    if (rc || !damaged) {
        compact_out_drop(&x.out);
        return rc;
    }
    if (l->visible.seg == s) // positions may change; this one is looked up again
        l->visible = (struct log_mark){.offset = l->visible.offset};
    rc = compact_swap(&x.out);
    return rc ? rc : 1;
}

int log_repair(struct log *l, const struct log_damage *d, struct compactor *c, struct repair_source *from)
{
    if (!gate_enter(&l->gate))
        return -ECANCELED;
    fiber_lock(&l->life_lock);
    int rc = l->env->failed ? l->env->failed : repair_locked(l, d, c, from);
    fiber_unlock(&l->life_lock);
    gate_leave(&l->gate);
    return rc;
}
