// See repair.h.
#include "engine/log/clean/repair_private.h"

#include "engine/batch/filler.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// A leader that finds its own copy damaged needs a moment to give way to another replica.
enum { FETCH_TRIES = 6, FETCH_PAUSE_NS = 200 * 1000 * 1000 };
enum { FILLER_SPAN = 1 << 16 }; // offsets; each is looked up, within one turn

struct repair {
    struct damage_walk
        w; // within a damaged range, w.pos is where the next batch lay if the source has the same bytes
    struct compact_out out;
    struct repair_source *from;
    struct damaged_range range;
    bool full;                // the segment takes no more of its missing records
    bool mended, diverged;    // some damage is gone; some stays, because the source has other records there
    int64_t given_up, absent; // offsets that the operator gave up; missing ones that the source lacks too
};

static bool is_given_up(const struct log *l, int64_t from, int64_t upto)
{
    const struct offset_range *g = &l->cfg.give_up;
    return g->partition == l->partition && g->from <= from && upto <= g->upto;
}

static bool is_accepted_gap(const struct segment *s, const struct damaged_range *r)
{
    return s->damage.gap_accepted && r->position == s->size;
}

bool log_can_repair_alone(const struct segment *s, bool gives_up)
{
    const struct log *l = log_of(s->log);
    gives_up &= !s->damage.epochs_only; // such batches have all their records
    for (uint32_t i = 0; i < s->damage.ranges_n; i++) {
        const struct damaged_range *r = &s->damage.ranges[i];
        int64_t from = SL_MAX(r->from, l->log_start);
        bool in_memory = r->position < r->end && r->position >= SL_MAX(s->mem_start, s->damage.unchecked);
        if (from < r->upto && !in_memory && !is_accepted_gap(s, r) &&
            !(gives_up && is_given_up(l, from, r->upto)))
            return false;
    }
    return true;
}

static int put(struct repair *x, const uint8_t *p, const struct batch_info *b)
{
    SL_ASSERT(batch_is_within(b, x->w.next, x->w.end));
    damage_walk_pass(&x->w, b);
    return compact_out_put(&x->out, p, b);
}

static int64_t first_needed(const struct repair *x)
{
    return SL_MAX(x->w.next, SL_MAX(x->w.l->log_start, x->from->log_start));
}

// ---- copies -------------------------------------------------------------------------------------------------------------------
// Whether a response's batches have as many bytes as are damaged. Then its gaps were this log's too, although the log may
// no longer know that it, or the one that it copies, was once compacted. Nothing bounds a gap at the end of the segment.
static bool replaces_all(const struct repair *x, const uint8_t *p, uint32_t n)
{
    struct batch_info b;
    int64_t pos = x->w.pos, next = x->w.next, to = x->range.upto;
    for (; !stored_parse(p, n, &b) && b.base_offset < to; p += b.size, n -= b.size) {
        pos += b.size;
        next = batch_info_last_offset(&b) + 1;
    }
    return pos == x->range.end && (next == to || to < x->w.end);
}

// Missing records may have filled many segments.
static bool is_full(const struct repair *x, const struct batch_info *b)
{
    const struct damage_walk *w = &x->w;
    return w->s->damage.lacks_end && x->range.end == w->size && w->pos >= w->size && x->out.s->size &&
           ((uint64_t)x->out.s->size + b->size > w->l->cfg.segment_bytes ||
            batch_info_last_offset(b) - w->s->base_offset > INT32_MAX);
}

// Takes batches out of one response, as long as they are valid. Equal offsets in equal epochs are the same records.
static int take_batches(struct repair *x, const uint8_t *p, uint32_t n, int64_t to)
{
    struct damage_walk *w = &x->w;
    struct batch_info b;
    bool compacted = w->l->cfg.compacted || w->l->first_dirty > 0;
    bool missing = x->range.position == x->range.end; // so a gap replaces no byte of this replica
    bool gaps = compacted || missing || replaces_all(x, p, n);
    int rc = 0;
    for (; !rc && w->next < to && !stored_parse(p, n, &b) && stored_crc_ok(p); p += b.size, n -= b.size) {
        bool skips = b.magic >= BATCH_MAGIC_V2 && b.base_offset > first_needed(x),
             beyond = b.base_offset >= to;
        if (skips && compacted) // the gap holds even if the logs diverge after it
            w->next = SL_MIN(b.base_offset, to);
        if ((skips && !gaps) ||
            (!beyond && !(batch_is_within(&b, w->next, to) && batch_epoch_matches(w->s, &b))))
            break;
        x->full = !beyond && is_full(x, &b);
        if (x->full)
            break;
        if (skips && missing && !compacted)
            x->absent += SL_MIN(b.base_offset, to) - first_needed(x);
        if (beyond)
            w->next = to;
        else
            rc = put(x, p, &b);
    }
    return rc;
}

static int ask(struct repair *x, int64_t offset, const uint8_t **p, uint32_t *n)
{
    return x->from->fetch(x->from, offset, epoch_cache_for_offset(&x->w.l->epochs, offset - 1), p, n);
}

// The offsets below `to`. 1: the source lacks one, but its batches have led to a valid one of this replica at w.pos.
static int fetch_range(struct repair *x, int64_t to)
{
    struct damage_walk *w = &x->w;
    for (uint32_t tries = 0; first_needed(x) < to && !x->full;) {
        int64_t offset = first_needed(x);
        const uint8_t *p = NULL;
        uint32_t n = 0;
        if (!x->from->fetch || tries == FETCH_TRIES)
            return SL_CANARY(REPAIR_DROPS) ? 0 : -ENODATA;
        if (tries)
            fiber_sleep(FETCH_PAUSE_NS);
        int rc = ask(x, offset, &p, &n);
        if (!rc && n)
            rc = take_batches(x, p, n, to);
        if (rc && rc != -ENODATA && rc != -ESTALE)
            return rc;
        tries = first_needed(x) > offset || x->full ? 0 : tries + 1;
        if (tries == 1 && w->pos > x->range.position && damage_walk_finds(w, w->pos, w->next))
            return 1;
    }
    return 0;
}

// ---- giving up ----------------------------------------------------------------------------------------------------------------
// Fillers leave no gap, which would look like missing records. One lies within a leader epoch. An abort marker is made anew, or else
// consumers would get the records of its transaction.
static int fill_one(struct repair *x, bool valid)
{
    struct log *l = x->w.l;
    uint8_t batch[FILLER_BYTES_MAX];
    struct batch_info b;
    int64_t from = first_needed(x), most = SL_MIN(x->range.upto - from, (int64_t)FILLER_SPAN);
    int32_t epoch = epoch_cache_for_offset(&l->epochs, from), span = 1;
    const struct aborted_txn *aborted = log_aborted_at(l, from);
    while (!aborted && span < most && !log_aborted_at(l, from + span) &&
           epoch_cache_for_offset(&l->epochs, from + span) == epoch)
        span++;
    uint32_t n = filler_make(batch, from, span, x->out.s->max_timestamp);
    if (aborted)
        filler_turn_into_abort(batch, aborted->producer_id);
    batch_set_leader_epoch(batch, epoch);
    if (!valid)
        batch[BATCH_CRC] ^= 1;
    int rc = batch_parse(batch, n, &b);
    if (reactor_turn_spent(l->env->r))
        fiber_yield();
    return rc ? rc : put(x, batch, &b);
}

// ---- diverged records ----------------------------------------------------------------------------------------------------------
// Whether the source's log has none of the records that are left of the range, so that a truncation will remove them. A leader that
// cannot serve the first is not asked for the next, which it would take for a sign that this replica has the first.
static bool rest_has_diverged(struct repair *x)
{
    const uint8_t *p = NULL;
    uint32_t n = 0;
    int rc = x->from->fetch ? ask(x, first_needed(x), &p, &n) : -ENODATA;
    return (rc ? rc : ask(x, first_needed(x) + 1, &p, &n)) == -ESTALE;
}

// Whether the range had damage before its diverged records. Offsets that compaction has removed do not count.
static bool had_common_damage(const struct repair *x)
{
    struct batch_info b = {0};
    if (x->w.pos > x->range.position)
        return true;
    return first_needed(x) > x->range.from &&
           (segment_header_at(x->w.s, x->range.position, &b) || b.base_offset != first_needed(x));
}

// ---- the new segment ----------------------------------------------------------------------------------------------------------
static int replace_range(struct repair *x)
{
    int64_t to = x->range.upto;
    int rc = fetch_range(x, to);
    bool may_fill = rc == -ENODATA && !x->w.doubts_epochs, diverged = may_fill && rest_has_diverged(x);
    x->mended |= !diverged || had_common_damage(x);
    x->diverged |= diverged;
    if (rc > 0 || x->full)
        return 0;
    if (diverged || (rc == -ENODATA && is_accepted_gap(x->w.s, &x->range))) {
        rc = 0;
    } else if (may_fill && is_given_up(x->w.l, first_needed(x), to)) {
        x->given_up += to - first_needed(x);
        rc = 0;
    }
    // Diverged records stay damaged: a replica that has them may be elected before the truncation, and commit them.
    while (!rc && first_needed(x) < x->range.upto)
        rc = fill_one(x, !diverged);
    x->w.pos = x->range.end;
    x->w.next = x->range.upto;
    return rc;
}

static int copy_segment(struct repair *x)
{
    int rc = 0;
    while (!rc && !x->full) {
        struct batch_info b;
        uint8_t *p = NULL;
        rc = x->from->cancelled ? -ECANCELED : damage_walk_next(&x->w, &p, &b, &x->range);
        if (!rc)
            break;
        if (rc > 0)
            rc = put(x, p, &b);
        else if (rc == -EBADMSG)
            rc = replace_range(x);
    }
    return !rc && x->diverged && !x->mended ? -ESTALE : rc;
}

// An empty segment, which lacks all its records.
static int insert_segment(struct log *l, int64_t base)
{
    char path[1500];
    uint32_t at = 0;
    struct segment *s = segment_new(&l->home, base);
    if (!s)
        return -ENOMEM;
    s->sealed = s->finished = s->damage.lacks_end = true;
    s->damage.cause = "missing records";
    s->damage.suspect = true;
    segment_path(s, SEG_LOG, path, sizeof(path));
    fiber_lock(&l->io_lock);
    int rc = fio_put_file(path, "", 0, true);
    (void)log_segment_for(l, base, &at);
    if (!rc)
        rc = log_push_segment(l, s);
    if (rc) {
        (void)fio_unlink(path, false);
        segment_free(s);
    } else {
        SL_ASSERT(at < l->finished_n && l->segments[at]->base_offset < base);
        memmove(l->segments + at + 2, l->segments + at + 1,
                (l->segments_n - at - 2) * sizeof(struct segment *));
        l->segments[at + 1] = s;
        l->finished_n++;
    }
    fiber_unlock(&l->io_lock);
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

static int write_replacement(struct repair *x, struct segment *s, struct compactor *c)
{
    struct log *l = log_of(s->log);
    int rc = finish(l, s);
    if (!rc)
        rc = damage_walk_begin(&x->w, s);
    if (!rc)
        rc = compact_out_begin(&x->out, c, l, s->base_offset, x->w.end);
    if (!rc)
        rc = copy_segment(x);
    if (!rc && x->full)
        rc = insert_segment(l, x->w.next);
    if (!rc && x->full)
        rc = compact_out_shorten(&x->out, x->w.next);
    free(x->w.buf);
    return rc ? rc : compact_out_finish(&x->out);
}

// Durably, for a restart before log_restore_aborts.
static int set_aborts_unread(struct log *l, bool unread)
{
    fiber_lock(&l->io_lock);
    l->aborts_unread = unread;
    l->aborted.sums_stale = true;
    int rc = log_aborted_write_sums(l);
    fiber_unlock(&l->io_lock);
    if (rc)
        log_broken(l, rc);
    return rc;
}

bool log_lacks_aborts(const struct log *l)
{
    return l->aborts_unread;
}

int log_restore_aborts(struct log *l)
{
    if (!gate_enter(&l->gate))
        return -ECANCELED;
    fiber_lock(&l->life_lock);
    int rc = l->segments_n ? log_aborted_verify_all(l) : 0;
    if (rc >= 0)
        rc = set_aborts_unread(l, false);
    fiber_unlock(&l->life_lock);
    gate_leave(&l->gate);
    if (rc && rc != -ECANCELED)
        sl_log(SL_WARN, "log",
               "the transaction index cannot be rebuilt yet, and read_committed consumers wait "
               "partition=%s-%d error=%s",
               l->topic, l->partition, strerror(-rc));
    return rc;
}

static void report_losses(const struct repair *x, int64_t base)
{
    const struct log *l = x->w.l;
    if (x->given_up)
        sl_log(SL_WARN, "log", "damaged records were given up partition=%s-%d segment=%lld count=%lld",
               l->topic, l->partition, (long long)base, (long long)x->given_up);
    if (x->absent)
        sl_log(SL_WARN, "log",
               "missing records are lost: the leader lacks them too partition=%s-%d segment=%lld count=%lld",
               l->topic, l->partition, (long long)base, (long long)x->absent);
}

static int repair_locked(struct log *l, int64_t base, struct compactor *c, struct repair_source *from)
{
    struct segment *s = log_segment_for(l, base, NULL);
    struct repair x = {.from = from};
    if (!s || s->base_offset != base || !s->damage.cause)
        return 0;
    SL_ASSERT(s->size || s->sealed); // or it could not roll
    segment_hold(s);                 // a removed file stays open
    int rc = write_replacement(&x, s, c);
    segment_release(s);
    if (!rc && s->damage.lacks_end && (x.out.markers_n || l->aborted.n))
        rc = set_aborts_unread(l, true);
    if (rc) {
        compact_out_drop(&x.out);
        return rc;
    }
    if (l->visible.seg == s) // positions may change; this one is looked up again
        l->visible = (struct log_mark){.offset = l->visible.offset};
    x.out.s->damage.gap_accepted = s->damage.lacks_end || s->damage.gap_accepted;
    x.out.s->damage.suspect = x.diverged;
    rc = compact_swap(&x.out);
    if (rc)
        return rc;
    report_losses(&x, base);
    return 1;
}

int log_repair(struct log *l, int64_t base, struct compactor *c, struct repair_source *from)
{
    if (!gate_enter(&l->gate))
        return -ECANCELED;
    fiber_lock(&l->life_lock);
    int rc = l->env->failed ? l->env->failed : repair_locked(l, base, c, from);
    fiber_unlock(&l->life_lock);
    gate_leave(&l->gate);
    return rc;
}
