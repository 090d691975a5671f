// Writes a damaged segment anew, with other replicas' copies of its damaged batches (repair.h). log_repair runs in a fiber:
// 1. If the segment is active, it is rolled and synced first.
// 2. If offsets may be given up, a first pass that writes nothing works out which transaction markers they held (repair_markers.c).
// 3. copy_segment walks the old file (repair_check.c). It copies each valid batch, and fetches each damaged range (repair_fetch.c).
// 4. The new file replaces the old one, as in compaction (compact_swap.c).
//
// Offsets that no replica supplies are a *hole*, which pass_hole handles in one of three ways:
// - The operator has given them up (sluice.damage.give.up), or they are a gap that was accepted as lost. They get *fillers*, batches that
//   take up offsets without user records (engine/batch/filler.h).
// - They have diverged from the leader's log. They get fillers with a wrong CRC, and so stay damaged until a truncation removes them.
// - Otherwise the damaged bytes are carried over, and the result is REPAIRED_PARTLY.
//
// If no damaged range could be mended, or any step before 4 fails, the new file is dropped and the old one stays.
#include "engine/log/clean/repair_private.h"

#include "engine/base/path_sizes.h"
#include "engine/batch/filler.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// The most offsets of one filler. The leader epoch of each is looked up without yielding.
enum { FILLER_SPAN = 1 << 16 };

static bool is_given_up(const struct log *l, int64_t from, int64_t upto)
{
    const struct offset_range *g = &l->cfg.give_up;
    return g->partition == l->partition && g->from <= from && upto <= g->upto;
}

// Returns whether `r` is the missing end of the segment, and it is settled that no replica has those records.
static bool is_accepted_gap(const struct segment *s, const struct damaged_range *r)
{
    return s->damage.gap_accepted && r->position == s->size;
}

bool log_can_repair_alone(const struct segment *s, bool gives_up)
{
    const struct log *l = log_of(s->log);
    bool all = true;
    for (uint32_t i = 0; i < s->damage.ranges_n; i++) {
        const struct damaged_range *r = &s->damage.ranges[i];
        int64_t from = SL_MAX(r->from, l->log_start);
        bool in_memory = r->position < r->end && r->position >= SL_MAX(s->mem_start, s->damage.unchecked);
        if (gives_up && !s->damage.epochs_only &&
            is_given_up(l, from, r->upto)) // with epochs_only no record is lost
            return true;
        all &= from >= r->upto || in_memory || is_accepted_gap(s, r);
    }
    return all;
}

bool log_may_give_up(const struct segment *s)
{
    const struct log *l = log_of(s->log);
    const struct offset_range *g = &l->cfg.give_up;
    for (uint32_t i = 0; i < s->damage.ranges_n && g->partition == l->partition; i++)
        if (g->from < s->damage.ranges[i].upto && s->damage.ranges[i].from < g->upto)
            return true;
    return false;
}

int repair_put(struct repair *x, const uint8_t *p, const struct batch_info *b)
{
    SL_ASSERT(batch_is_within(b, x->w.next, x->w.end));
    damage_walk_pass(&x->w, b);
    return x->planning ? marker_plan_add_batch(x->plan, p, b) : compact_out_put(&x->out, p, b);
}

// The transaction index keeps its entries for offsets that stay damaged.
static int keep_aborts(struct repair *x, int64_t from, int64_t upto)
{
    const struct aborted_list *list = &x->w.l->aborted;
    int rc = 0;
    for (uint32_t i = aborted_list_from(list, from); !rc && i < list->n && list->v[i].last_offset < upto; i++)
        rc = compact_out_note_marker(&x->out, list->v[i].last_offset);
    return rc;
}

// ---- fillers ------------------------------------------------------------------------------------------------------------------
// Writes one filler, which begins at the first needed offset and ends at `upto` at the latest. Without fillers there would be a gap,
// which would look like missing records. A filler lies within one leader epoch. Lost transaction markers are made anew, or else their
// producers' next markers would decide those transactions. Unless `valid`, the filler gets a wrong CRC.
static int fill_one(struct repair *x, int64_t upto, bool valid)
{
    struct log *l = x->w.l;
    uint8_t batch[FILLER_BYTES_MAX];
    struct batch_info b;
    int64_t from = repair_first_needed(x);
    const struct lost_marker *m = valid && x->plan ? marker_plan_next(x->plan, from) : NULL;
    int64_t most = SL_MIN((m ? SL_MIN(m->offset, upto) : upto) - from, (int64_t)FILLER_SPAN);
    int32_t epoch = epoch_cache_for_offset(&l->epochs, from), span = 1;
    while (span < most && epoch_cache_for_offset(&l->epochs, from + span) == epoch)
        span++;
    uint32_t n = filler_make(batch, from, span, x->out.s->max_timestamp);
    if (m && m->offset == from)
        filler_turn_into_marker(batch, m->producer_id, m->epoch, m->commit);
    batch_set_leader_epoch(batch, epoch);
    if (!valid)
        batch[BATCH_CRC] ^= 1;
    int rc = batch_parse(batch, n, &b);
    if (!rc && !valid)
        rc = keep_aborts(x, from, from + span - 1);
    if (reactor_turn_spent(l->env->r))
        fiber_yield();
    return rc ? rc : repair_put(x, batch, &b);
}

static int fill(struct repair *x, int64_t upto, bool valid)
{
    int rc = 0;
    while (!rc && repair_first_needed(x) < upto)
        rc = fill_one(x, upto, valid);
    return rc;
}

// Whether the range had damage before its diverged records. Offsets that compaction has removed do not count.
static bool had_common_damage(const struct repair *x)
{
    struct batch_info b = {0};
    return repair_first_needed(x) > x->range.from &&
           (segment_header_at(x->w.s, x->range.position, &b) || b.base_offset != repair_first_needed(x));
}

// ---- holes: offsets that no replica supplies ----------------------------------------------------------------------------------
// Returns the hole from the first needed offset to `upto`, with its bytes in the old file. The hole has no bytes if this replica's
// headers do not show where they end.
static struct damaged_range hole_until(struct repair *x, int64_t upto)
{
    uint32_t pos = SL_MIN(x->w.pos, x->range.end);
    struct damaged_range rest = {pos, x->range.end, x->w.next, x->range.upto};
    struct damaged_range hole = {pos, x->range.end, repair_first_needed(x), upto};
    if (upto == x->range.upto)
        return hole;
    for (bool skipped = true; skipped && rest.from < upto;)
        skipped = damage_walk_skip(&x->w, &rest);
    hole.end = rest.from == upto ? rest.position : pos;
    return hole;
}

// Returns whether the hole's bytes in the old file are all that is left of its offsets, and would still show the damage in the new file.
// The hole's position may be wrong, because the copies before it may have other sizes than this replica's batches had.
static bool has_own_bytes(struct repair *x, const struct damaged_range *hole)
{
    struct batch_info b;
    if (hole->position == hole->end || hole->position == x->range.position)
        return hole->position < hole->end;
    if (damage_walk_header(&x->w, hole->position, &b))
        return !log_was_compacted(x->w.l);
    return (b.base_offset == hole->from || !log_was_compacted(x->w.l)) &&
           !damage_walk_finds(&x->w, hole->position, b.base_offset);
}

static bool is_last_damage(const struct repair *x, const struct damaged_range *hole)
{
    const struct segment_damage *d = &x->w.s->damage;
    return d->ranges_n && d->ranges[d->ranges_n - 1].upto <= hole->upto;
}

// Carries the damaged bytes over, since valid batches may hide among them. Returns -ENODATA, so that the old file stays, if a new file
// would mend nothing, or if the bytes cannot be located or read: a read error may pass.
static int keep(struct repair *x, const struct damaged_range *hole)
{
    struct segment *s = x->out.s;
    x->kept = true;
    x->kept_gap = x->w.s->damage.lacks_end && hole->upto == x->w.end;
    if ((!x->mended && is_last_damage(x, hole)) || SL_CANARY(REPAIR_ALL_OR_NOTHING))
        return -ENODATA;
    if (!(x->kept_gap && hole->position == hole->end) && !has_own_bytes(x, hole))
        return -ENODATA;
    int rc = keep_aborts(x, hole->from, hole->upto);
    for (uint32_t pos = hole->position; !rc && pos < hole->end; pos += IO_BLOCK) {
        uint8_t *p = NULL;
        uint32_t n = SL_MIN(hole->end - pos, (uint32_t)IO_BLOCK);
        rc = damage_walk_load(&x->w, pos, n, &p);
        rc = rc ? rc : compact_out_put_bytes(&x->out, p, n);
    }
    // Forces an index entry for the next batch, because no valid header leads to it.
    s->index.tables.bytes_since = s->log->cfg.index_interval_bytes + 1;
    return rc == -EBADMSG ? -ENODATA : rc;
}

// Returns whether the hole is given up now, and counts it if so. The operator's setting must cover it, every replica must lack it, and
// the outcome of each transaction that may have ended there must be known.
static bool gives_up(struct repair *x, const struct damaged_range *hole)
{
    if (!x->plan || !is_given_up(x->w.l, hole->from, hole->upto) || !repair_decides_loss(x) ||
        !marker_plan_has_hole(x->plan, hole->from, hole->upto))
        return false;
    if (marker_plan_needs_outcome(x->plan, hole->from, hole->upto)) {
        x->from->needs_outcome = true;
        return false;
    }
    x->given_up += hole->upto - hole->from;
    return true;
}

// Returns whether the hole is an accepted gap that gets fillers. Missing records that no replica has need the operator only if a
// transaction may have ended among them.
static bool fills_gap(struct repair *x, const struct damaged_range *hole)
{
    struct segment_damage *d = &x->w.s->damage;
    if (!x->plan || !is_accepted_gap(x->w.s, &x->range))
        return false;
    if (marker_plan_needs_outcome(x->plan, hole->from, hole->upto)) {
        d->gap_accepted = false;
        d->partly_held = true; // this flag keeps the shard from accepting the gap again
    }
    return d->gap_accepted;
}

// Handles the hole at the first needed offset, and moves the walk past it.
static int pass_hole(struct repair *x)
{
    bool diverged = repair_rest_has_diverged(x);
    struct damaged_range hole = hole_until(x, diverged ? x->range.upto : repair_hole_end(x));
    int rc = 0;
    if (hole.from >= hole.upto) // the log start has passed the hole
        return 0;
    if (x->planning) {
        rc = marker_plan_add_hole(x->plan, &x->w, &hole);
    } else if (diverged) {
        // These offsets stay damaged: a replica that has them may be elected before the truncation, and commit them.
        x->mended |= had_common_damage(x);
        x->diverged = true;
        rc = fill(x, hole.upto, false);
    } else if (fills_gap(x, &hole) || gives_up(x, &hole) || SL_CANARY(REPAIR_DROPS)) {
        x->mended = true;
        rc = fill(x, hole.upto, true);
    } else {
        if (hole.position == hole.end)
            hole = hole_until(x, x->range.upto);
        rc = keep(x, &hole);
    }
    x->after_hole = true;
    x->w.pos = hole.end;
    x->w.next = hole.upto;
    return rc;
}

// ---- the new segment ----------------------------------------------------------------------------------------------------------
// Fills x->range with copies, and with whatever pass_hole writes where there are none.
static int replace_range(struct repair *x)
{
    int rc = 0;
    x->after_hole = false;
    while ((rc = repair_fetch(x)) == -ENODATA && !x->w.doubts_epochs) {
        rc = pass_hole(x);
        if (rc)
            return rc;
    }
    x->mended |= !x->after_hole;
    if (rc || x->full)
        return SL_MIN(rc, 0);
    x->w.pos = x->range.end;
    x->w.next = x->range.upto;
    return 0;
}

// One pass over the old segment. Returns 0 or -errno. If there are damaged ranges and none was mended, the result is -ENODATA for lack of
// copies, or -ESTALE because the damaged records have diverged.
static int copy_segment(struct repair *x)
{
    int rc = 0;
    for (uint32_t i = 0; i < x->from->replicas_n; i++)
        x->from->replicas[i].lacks_until = 0;
    while (!rc && !x->full) {
        struct batch_info b;
        uint8_t *p = NULL;
        rc = x->from->cancelled ? -ECANCELED : damage_walk_next(&x->w, &p, &b, &x->range);
        if (!rc)
            break;
        if (rc > 0)
            rc = repair_put(x, p, &b);
        else if (rc == -EBADMSG)
            rc = replace_range(x);
    }
    if (rc || x->mended)
        return rc;
    if (x->kept)
        return -ENODATA;
    return x->diverged ? -ESTALE : 0;
}

// Which markers a hole had depends on the batches after it too, and some of those may be on other replicas only.
static int plan_markers(struct repair *x, struct segment *s)
{
    int rc = marker_plan_begin(&x->plan, s);
    struct repair pass = {.from = x->from, .plan = x->plan, .planning = true};
    if (!rc)
        rc = damage_walk_begin(&pass.w, s);
    if (!rc)
        rc = copy_segment(&pass);
    free(pass.w.buf);
    return rc ? rc : marker_plan_finish(x->plan);
}

// Inserts an empty segment at `base`, for missing records that did not fit in the repaired one. It is flagged as damaged, so that a later
// repair fills it.
static int insert_segment(struct log *l, int64_t base)
{
    char path[SL_PATH_BYTES];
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
        log_lower_first_dirty(l, base);
    }
    fiber_unlock(&l->io_lock);
    return rc;
}

// Rolls, writes and syncs the segment if need be, because only a finished segment can be replaced.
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
    if (!rc && (log_may_give_up(s) || (s->damage.gap_accepted && s->damage.lacks_end)))
        rc = plan_markers(x, s);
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
    if (!rc && x->kept &&
        s->max_timestamp > x->out.s->max_timestamp) { // retention counts the damaged records too
        x->out.s->max_timestamp = s->max_timestamp;
        x->out.s->max_timestamp_offset = s->max_timestamp_offset;
    }
    free(x->w.buf);
    marker_plan_free(x->plan);
    return rc ? rc : compact_out_finish(&x->out);
}

// Notes whether the log has abort markers that its transaction index may lack. The note is durable, in case of a restart before
// log_restore_aborts.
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
    if (l->visible.seg == s) // byte positions may change, so the high watermark's is looked up again
        l->visible = (struct log_mark){.offset = l->visible.offset};
    x.out.s->damage.gap_accepted = !x.kept_gap && (s->damage.lacks_end || s->damage.gap_accepted);
    x.out.s->damage.lacks_end = x.kept_gap;
    x.out.s->damage.suspect = x.diverged || x.kept;
    x.out.s->damage.cause = x.kept ? s->damage.cause : NULL;
    // The copies may be less compacted, so compaction has to visit this segment again.
    log_lower_first_dirty(l, SL_CANARY(REPAIR_KEEPS_DIRTY) ? INT64_MAX : base);
    rc = compact_swap(&x.out);
    if (rc)
        return rc;
    report_losses(&x, base);
    return x.kept ? REPAIRED_PARTLY : REPAIRED;
}

int log_repair(struct log *l, int64_t base, struct compactor *c, struct repair_source *from)
{
    if (!gate_enter(&l->gate))
        return -ECANCELED;
    fiber_lock(&l->rewrite_lock);
    fiber_lock(&l->life_lock);
    int rc = l->env->failed ? l->env->failed : repair_locked(l, base, c, from);
    fiber_unlock(&l->life_lock);
    fiber_unlock(&l->rewrite_lock);
    gate_leave(&l->gate);
    return rc;
}
