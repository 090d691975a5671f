// Detects and corrects wrong leader epochs of a tiered log. The epochs are part of its objects' names, and an object *fits*, and is used,
// only if the log has the same epoch at the object's last offset (T4). But leader-epoch-checkpoint has no checksum, and is out of date if
// the journal was discarded. An object that should fit and does not is the usual sign.
//
// There are two other copies of the epochs (T19). For the local records, tier_check_epochs reads all batch headers. For the records that
// are only remote, start.c passes the epochs of an object's footer to tier_replace_epochs. A correction is logged as a warning.
//
// If the epochs in the batches fall, or are ahead of the log's leader epoch, the log's epochs stay as they are. A corrupt batch is
// reported to the shard for repair.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

bool tier_has_misfits(const struct tier *t, int64_t from, int64_t upto)
{
    const struct chain c = tier_chain(t);
    int64_t gap = chain_end(&c, from, INT64_MAX);
    for (uint32_t i = chain_behind(&c, gap); gap < upto && i < c.n; i++)
        if (c.objects[i].base <= gap && c.objects[i].end <= t->log->visible.offset)
            return true;
    return false;
}

bool tier_doubts_epochs(const struct tier *t)
{
    return !SL_CANARY(TIER_STALE_EPOCHS) && tier_has_misfits(t, log_start_offset(t->log), t->log->log_start);
}

// Appends to `dst` the epochs that `src` has for the offsets [from, upto).
static int copy_range(struct epoch_cache *dst, const struct epoch_cache *src, int64_t from, int64_t upto)
{
    int rc = 0;
    for (uint32_t i = 0; i < src->count && src->e[i].start_offset < upto && rc >= 0; i++)
        if (i + 1 == src->count || src->e[i + 1].start_offset > from)
            rc = epoch_cache_assign(dst, src->e[i].epoch, SL_MAX(src->e[i].start_offset, from));
    return SL_MIN(rc, 0);
}

// Replaces the log's epochs in [from, upto) by those of `truth`. After `upto` the log keeps only the epochs that are higher than all
// before them, since epochs never fall.
static int splice_epochs(struct tier *t, const struct epoch_cache *truth, int64_t from, int64_t upto)
{
    struct log *l = t->log;
    struct epoch_cache all = {0};
    int rc = copy_range(&all, &l->epochs, 0, from);
    rc = rc ? rc : copy_range(&all, truth, from, upto);
    for (uint32_t i = 0; i < l->epochs.count && rc >= 0; i++) {
        const struct epoch_entry *e = &l->epochs.e[i];
        bool reaches = i + 1 == l->epochs.count || e[1].start_offset > upto;
        if (reaches && e->epoch > epoch_cache_latest(&all))
            rc = epoch_cache_assign(&all, e->epoch, SL_MAX(e->start_offset, upto));
    }
    if (rc < 0) {
        epoch_cache_destroy(&all);
        return rc;
    }
    (void)epoch_cache_truncate_start(&all, log_start_offset(l));
    bool same = all.count == l->epochs.count;
    for (uint32_t i = 0; same && i < all.count; i++)
        same = all.e[i].epoch == l->epochs.e[i].epoch && all.e[i].start_offset == l->epochs.e[i].start_offset;
    if (!same)
        sl_log(SL_WARN, "tier",
               "leader-epoch-checkpoint was wrong, and is corrected partition=%s from=%lld to=%lld", t->name,
               (long long)from, (long long)upto - 1);
    epoch_cache_destroy(&l->epochs);
    l->epochs = all;
    return 0;
}

int tier_replace_epochs(struct tier *t, const struct epoch_cache *footer)
{
    return splice_epochs(t, footer, 0, t->log->log_start);
}

// ---- from the local batches ---------------------------------------------------------------------------------------------------
// The state of a scan over the local batch headers.
struct reading {
    struct epoch_cache epochs; // those found so far
    int64_t next, end; // the offset after the last batch read, and the durable end, where the scan stops
    bool plausible;    // the epochs never fall, and none is above the log's leader epoch
    int32_t ahead;     // an epoch that was found above the log's leader epoch; INT32_MAX: none
};

static int read_segment(const struct tier *t, struct segment *s, struct reading *x)
{
    const struct log *l = t->log;
    struct segment_scan scan = {.seg = s};
    struct batch_info b = {0};
    int rc = 0;
    segment_hold(s);
    for (uint32_t pos = 0; pos < s->size && x->next < x->end && x->plausible && rc >= 0; pos += b.size) {
        rc = !tier_alive(t) || gate_is_taken(&l->gate) ? -ECANCELED : segment_scan_header(&scan, pos, &b);
        if (!rc && (b.base_offset < x->next || b.base_offset >= x->end))
            rc = segment_suspect(s);
        if (rc)
            break;
        x->next = batch_info_last_offset(&b) + 1;
        int32_t epoch = b.magic < BATCH_MAGIC_V2 ? EPOCH_UNDEFINED : b.leader_epoch;
        x->plausible = epoch >= epoch_cache_latest(&x->epochs) && epoch <= l->leader_epoch;
        if (epoch > l->leader_epoch)
            x->ahead = epoch;
        if (x->plausible && epoch >= 0)
            rc = epoch_cache_assign(&x->epochs, epoch, b.base_offset);
        if (reactor_turn_spent(l->env->r))
            fiber_yield();
    }
    segment_release(s);
    free(scan.buf);
    return SL_MIN(rc, 0);
}

static int check_locked(struct tier *t)
{
    struct log *l = t->log;
    struct reading x = {.end = l->durable.offset, .plausible = true, .ahead = INT32_MAX};
    int rc = 0;
    for (uint32_t i = 0; i < l->segments_n && !rc; i++)
        rc = read_segment(t, l->segments[i], &x);
    if (!rc && x.plausible && x.epochs.count && tier_alive(t))
        rc = splice_epochs(t, &x.epochs, x.epochs.e[0].start_offset, x.next);
    epoch_cache_destroy(&x.epochs);
    t->epochs_checked = !rc;
    t->recheck_epoch = x.ahead;
    return rc;
}

// Until a log has a role, it may know its leader epoch only from the file that is in doubt. So a check that has met a batch of a higher
// epoch counts only until the log reaches that epoch.
bool tier_batches_checked(const struct tier *t)
{
    return t->epochs_checked && (t->log->leader_epoch < t->recheck_epoch || SL_CANARY(TIER_CHECKED_ONCE));
}

int tier_check_epochs(struct tier *t)
{
    struct log *l = t->log;
    if (tier_batches_checked(t) || SL_CANARY(TIER_EPOCHS_UNCHECKED))
        return 0;
    if (!tier_alive(t) || !tier_lock(t, tier_cuts(t)))
        return -ECANCELED;
    int rc = tier_batches_checked(t) ? 0 : check_locked(t);
    tier_unlock(l);
    return tier_alive(t) ? tier_local_failed(t, rc, 0, "checking the leader epochs") : -ECANCELED;
}
