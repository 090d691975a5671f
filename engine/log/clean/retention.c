// The front of a log moves: DeleteRecords, and retention by size and time. Fibers, but for log_fence_start.
//
// The order is rule S3's: a fence entry is made durable, then the log starts at its floor, and only then files are touched:
// renamed to *.deleted, and removed later (trash.h). A crash in between finds the fence (or a checkpoint that says as much) and the
// start removes what is left below it. The fence also says from which segment on journal entries still lay bytes: those of
// segments below it count for producers and epochs alone.
//
// Readers go on: a segment that is being read keeps its open file until its last reader is through.
#include "engine/log/log_private.h"

#include "engine/base/canary.h"
#include "engine/io/shortage.h"
#include "engine/log/journal/store.h"
#include "engine/log/log_limits.h"
#include "engine/log/reuse_pause.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Retention comes again, and finds a fence that took longer: one log does not hold up the others.
static const uint64_t RETAIN_WAIT_NS = 1000ull * 1000 * 1000;

enum { REMOVED_AT_ONCE = 16 }; // under io_lock, for which a checkpoint, and so the whole journal, may wait

// ---- the log start ------------------------------------------------------------------------------------------------------
static int advance_start(struct log *l, int64_t offset)
{
    uint64_t sequence;
    int rc = log_fence_start(l, offset, &sequence);
    return rc < 0 ? rc : log_start_fenced(l, offset, sequence, reactor_now(l->env->r) + RETAIN_WAIT_NS);
}

// ---- segments leave -----------------------------------------------------------------------------------------------------
static void detach_first(struct log *l)
{
    struct segment *s = l->segments[0], *next = l->segments[1];
    SL_ASSERT(l->segments_n > 1 && s->finished && !s->writing);
    log_move_marks(l, s, next);
    if (l->hint.seg == s)
        l->hint = (struct log_mark){0};
    l->finished_n--;
    l->segments_n--;
    memmove(l->segments, l->segments + 1, l->segments_n * sizeof(*l->segments));
    log_limits_count(l);
}

static uint32_t count_below_start(const struct log *l)
{
    uint32_t n = 0;
    (void)log_segment_for(l, l->log_start, &n);
    return n;
}

// Holds io_lock. It leaves the list first: from here on no reader finds it. Names that cannot be changed go at the next start.
static int remove_first(struct log *l)
{
    struct segment *s = l->segments[0];
    bool offers = reuse_is_wanted(l);
    int64_t end = l->segments[1]->base_offset;
    detach_first(l);
    int rc = segment_put_away(s, true);
    if (!rc && offers)
        reuse_offer(l, s, end);
    segment_retire(s);
    return rc;
}

// Nothing of one that goes may be under way to the disk. Where there is no space to write the last of them, those before go.
static int remove_some(struct log *l)
{
    int rc = 0, write_rc = 0, removed = 0;
    for (uint32_t i = 0; i < SL_MIN(count_below_start(l), (uint32_t)REMOVED_AT_ONCE); i++)
        reuse_prepare(l, i);
    fiber_lock(&l->io_lock);
    uint32_t n = SL_MIN(count_below_start(l), (uint32_t)REMOVED_AT_ONCE);
    if (n > l->finished_n)
        write_rc = log_write_locked(l, false, true);
    if (!l->finished_n && store_borrow_after(l->env->store, write_rc, 0)) { // for its transaction index
        write_rc = log_write_locked(l, false, true);
        store_repay(l->env->store);
    }
    for (n = SL_MIN(n, l->finished_n); n && !rc && write_rc != -EIO && !l->env->failed; n--) {
        rc = remove_first(l);
        removed++;
    }
    if (removed && !rc)
        rc = fio_sync_dir(l->dir);
    reactor_count(l->env->r, METRIC_SEGMENTS_REMOVED, (uint64_t)removed);
    fiber_unlock(&l->io_lock);
    rc = rc ? rc : write_rc == -EIO || !removed ? write_rc : 0;
    return rc ? rc : removed;
}

int log_remove_below_start(struct log *l)
{
    int rc, removed = 0;
    do {
        rc = remove_some(l);
        removed += SL_MAX(rc, 0);
    } while (rc == REMOVED_AT_ONCE && count_below_start(l) && !l->env->stopping);
    if (removed && !count_below_start(l))
        reuse_note_removal(l);
    return rc < 0 && (!removed || rc == -EIO) ? rc : removed;
}

// ---- retention ------------------------------------------------------------------------------------------------------------
// Where segment `i` ends: at the next one's base.
static int64_t end_of(const struct log *l, uint32_t i)
{
    return i + 1 < l->segments_n ? l->segments[i + 1]->base_offset : l->appended.offset;
}

// Only below the high watermark, so that the log start cannot pass it; an empty active segment stays.
static bool may_go(const struct log *l, uint32_t i)
{
    return i < l->segments_n && end_of(l, i) <= l->visible.offset &&
           (i + 1 < l->segments_n || l->segments[i]->size);
}

// What counts as kept is what a power cut would leave: a batch under way does not stand in for a segment that goes.
static uint32_t count_too_many(const struct log *l, const struct retention_rule *rule, uint32_t from)
{
    uint64_t size = 0, keep = (uint64_t)rule->bytes;
    if (rule->bytes < 0)
        return from;
    for (uint32_t i = from; i < l->segments_n; i++)
        size += log_durable_position(l, l->segments[i]);
    while (may_go(l, from) && size >= keep + l->segments[from]->size)
        size -= l->segments[from++]->size;
    return from;
}

// Whether the newest record of segment `i` is too old. Negative: -errno.
static int too_old(struct log *l, const struct retention_rule *rule, uint32_t i)
{
    struct segment *s = l->segments[i];
    int64_t newest, now = reactor_wall_ms(l->env->r);
    int rc = segment_newest_ms(s, &newest);
    if (!rc && rule->local && newest > now)
        rc = segment_modified_ms(s, &newest);
    else if (!rc && s->size)
        log_warn_of_future(l, s->base_offset, newest);
    if (rc || !s->size || newest < 0 || newest >= now)
        return rc;
    // Local retention loses no record, and a small disk could not wait for the clock.
    return (rule->local ? now - newest : log_age_ms(l, newest, end_of(l, i))) > rule->ms;
}

// The missing records after it are newer than its own.
static bool precedes_gap(const struct segment *s)
{
    return s->damage.lacks_end;
}

// One that compaction emptied is as old as what follows it: a reader that stands in front is not told that it is out of range
// while the next record is there.
static int count_too_old(struct log *l, const struct retention_rule *rule, uint32_t from, uint32_t *n)
{
    int rc = 0;
    *n = from;
    while (rule->ms >= 0 && may_go(l, *n)) {
        uint32_t i = *n;
        while ((l->segments[i]->size == 0 || precedes_gap(l->segments[i])) && may_go(l, i + 1))
            i++;
        if (rule->follows && end_of(l, i) > l->log_start)
            break;
        rc = precedes_gap(l->segments[i]) ? 0 : too_old(l, rule, i);
        if (rc <= 0)
            return rc;
        *n = i + 1;
    }
    return 0;
}

// Other fibers append meanwhile, but none removes segments (life_lock).
int log_count_expired(struct log *l, const struct retention_rule *rule, uint32_t *n)
{
    return count_too_old(l, rule, count_too_many(l, rule, count_below_start(l)), n);
}

// A tiered log expires by its leader's decision alone (T6).
static int count_expired(struct log *l, bool follows, uint32_t *n)
{
    const struct retention_rule rule = {
        .ms = l->cfg.retention_ms, .bytes = l->cfg.retention_bytes, .follows = follows};
    *n = count_below_start(l);
    // An active segment with only deleted records need not wait until it is full, if it is beyond repair or its space is needed.
    if (!l->tier && l->log_start == l->appended.offset && may_go(l, *n) &&
        (l->segments[*n]->damage.no_copy || l->env->short_of_space)) {
        ++*n;
        return 0;
    }
    return l->cfg.deletes && !l->tier ? log_count_expired(l, &rule, n) : 0;
}

// While followers are full the high watermark may stand still inside of a segment, which then cannot go. If all of it is too old,
// the log starts at the high watermark, so that they can drop their copies and fetch again.
static int expire_committed(struct log *l)
{
    const struct retention_rule rule = {.ms = l->cfg.retention_ms};
    int64_t committed = l->visible.offset;
    struct segment *s = log_segment_for(l, committed, NULL);
    if (!l->cfg.deletes || l->tier || rule.ms < 0 || committed <= l->log_start ||
        committed >= l->durable.offset || s != l->segments[0] || precedes_gap(s))
        return 0;
    int rc = too_old(l, &rule, 0);
    if (rc <= 0)
        return rc;
    sl_log(SL_INFO, "log", "%s-%d: the records below the high watermark expired, the log starts at %lld",
           l->topic, l->partition, (long long)committed);
    return advance_start(l, committed);
}

// On a full disk what can go does: the active segment stays if there is no space for the next one, and what lies below the start
// does not wait for a fence of more.
static int retain_locked(struct log *l, bool follows)
{
    uint32_t n;
    int roll_rc = 0;
    reuse_check_marker(l);
    log_settle_start(l);
    log_note_arrivals(l);
    int rc = count_expired(l, follows, &n);
    if (!rc && n && n == l->segments_n) { // the active one goes too, if nothing new came until it is rolled
        int64_t end = l->appended.offset;
        rc = log_roll(l);
        if (io_is_no_space(rc) || rc == -EAGAIN) {
            n = l->segments_n - 1;
            roll_rc = rc;
            rc = 0;
        } else if (!rc &&
                   end_of(l, n - 1) != end) { // else it is as old as before, though its file was just trimmed
            rc = count_expired(l, follows, &n);
        }
    }
    if (!rc && n && n < l->segments_n && l->segments[n]->base_offset > l->log_start) {
        sl_log(SL_INFO, "log", "%s-%d: %u segments expired, the log starts at %lld", l->topic, l->partition,
               n, (long long)l->segments[n]->base_offset);
        rc = advance_start(l, l->segments[n]->base_offset);
    }
    if (rc && rc != -ETIMEDOUT)
        return rc;
    int removed = log_remove_below_start(l);
    if (!rc && !removed && !follows && l->env->short_of_space && l->segments_n)
        rc = expire_committed(l);
    return removed ? removed : rc ? rc : roll_rc;
}

static int retain(struct log *l, bool follows)
{
    if (!gate_enter(&l->gate))
        return 0;
    fiber_lock(&l->life_lock);
    int rc = l->env->failed ? l->env->failed : retain_locked(l, follows);
    fiber_unlock(&l->life_lock);
    gate_leave(&l->gate);
    return rc;
}

int log_retain(struct log *l)
{
    return retain(l, false);
}

int log_retain_following(struct log *l)
{
    return retain(l, !SL_CANARY(FOLLOWER_EXPIRES));
}

void log_expire_producers(struct log *l, int64_t now_ms)
{
    uint32_t below = UINT32_MAX;
    while ((below = producer_state_expire_slice(&l->producers, below, now_ms, l->cfg.producer_expiration_ms)))
        fiber_yield();
}
