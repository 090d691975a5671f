// Moves the log start offset of a tiered log, and recovers it when it is lost (T5). The log start, the first offset that clients see, is
// stored in the partition's file sluice.tier. The *local start*, the first offset on this disk, may be higher. It is moved by a *fence*,
// an entry in the journal. In the code, l->log_start is the local start, and log_start_offset(l) is the log start.
//
// tier_advance first makes the new log start durable in sluice.tier, if the log has remote records. If the new start is above the local
// start, it then adds the fence, and removes the segments below. After a crash between the two, or a failure, tier_settle completes the
// move. That job also applies the leader's log start on a follower.
//
// If sluice.tier is lost, the start is *inferred* (tier_state.unknown), and the log expires nothing. leader-epoch-checkpoint may be lost
// or outdated too. tier_recover restores both after a full listing. It chooses an *anchor*, an object of this log's history, and takes
// the epochs and the log start from its footer. *Marks*, the empty objects that announce an expiry, may raise that start.
// An object *fits* if the log has the object's last epoch at the object's last offset, and so shares its history. The log *doubts* its
// epochs if the store has an offset below the local start only in objects that do not fit.
//
// Recovery fails, and is tried again with the next full listing, if the store is empty and so may be the wrong one, or if objects of two
// histories could be the anchor. The operator must resolve the second case.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

#include "engine/base/point.h"
#include "engine/base/time_units.h"
#include "engine/io/shortage.h"
#include "engine/log/recover/log_start.h"

int tier_remove_local(struct log *l, int64_t offset, uint64_t until)
{
    uint64_t sequence;
    int rc = log_fence_start(l, offset, &sequence);
    rc = rc < 0 ? rc : log_start_fenced(l, offset, sequence, until);
    if (rc)
        return rc;
    rc = log_remove_below_start(l);
    if (rc == -EIO)
        log_broken(l, rc);
    return rc == -EIO ? rc : 0; // after another error, retention removes what is left
}

// Writes `offset` to sluice.tier in place of an inferred log start. If no record is remote, the directory keeps Kafka's format.
static int record_start(struct log *l, int64_t offset)
{
    struct tier_file next = l->tier->file;
    next.log_start = offset;
    next.remote = offset < l->log_start || store_is_tiered(l->env->store);
    int rc = tier_write_state(l, next);
    l->tier->unknown = rc != 0;
    return rc;
}

// The caller holds life_lock. A log without remote records needs only the fence, which takes no disk space. Before sluice.tier is
// written, the records below `offset` must be durable, which with write caching they may not be yet.
static int advance_locked(struct log *l, int64_t offset, uint64_t until)
{
    struct tier_file next = l->tier->file;
    int rc = offset > l->visible.offset ? -ERANGE : 0;
    if (!rc && next.remote && offset > next.log_start) {
        log_flush(l);
        FIBER_AWAIT(&l->env->changed, until, l->durable.offset >= offset || l->env->failed);
        next.log_start = offset;
        if (l->durable.offset < offset)
            return l->env->failed ? l->env->failed : -ETIMEDOUT;
        if (SL_CANARY(TIER_FILE_LATE))
            l->tier->file.log_start = offset;
        else if (l->tier->unknown && offset >= l->log_start) // all records that are only remote are deleted
            rc = record_start(l, offset);
        else
            rc = tier_state_write(l, next);
        SL_POINT("remote-start-moved");
        log_trim_epochs(l);
    }
    return rc || offset <= l->log_start ? rc : tier_remove_local(l, offset, until);
}

// Whether sluice.tier has an older start than the journal. Without remote records the file only repeats the journal, but keeping it
// current spares the log an inferred start if it is moved, or loses its journal.
static bool file_lags(const struct log *l)
{
    const struct tier_file *f = &l->tier->file;
    return !f->remote && !l->start_inferred && f->log_start < l->log_start &&
           l->log_start <= l->durable.offset;
}

int tier_advance(struct tier *t, uint32_t cuts, int64_t offset, uint64_t until)
{
    struct log *l = t->log;
    if (!tier_lock(t, cuts))
        return l && l->env->failed ? l->env->failed : -ECANCELED;
    int rc = advance_locked(l, offset, until);
    tier_unlock(l);
    tier_changed(t);
    if (tier_alive(t) && t->env->port && tier_sweep_is_due(t))
        tier_queue(t, TIER_SWEEP);
    if (!rc && tier_alive(t) && file_lags(l))
        tier_queue(t, TIER_LOCAL);
    return rc;
}

int tier_move_start(struct log *l, int64_t offset, uint64_t until)
{
    return tier_advance(tier_of(l), l->tier->cuts, offset, until);
}

void tier_follow_start(struct log *l, int64_t offset)
{
    struct tier *t = tier_of(l);
    int64_t before = t->leader_start;
    t->leader_start = SL_MIN(offset, l->visible.offset);
    t->start_cuts = tier_cuts(t);
    if (t->leader_start > log_start_offset(l) &&
        (!t->jobs[TIER_LOCAL].retry.armed || t->leader_start > before))
        tier_queue(t, TIER_LOCAL);
}

// Creates sluice.tier, or updates a lagging one. The file is what tells a new partition from one whose disk was replaced (T11), so an
// empty log gets it only once it is known to have no records in the store.
static int update_file(struct tier *t)
{
    struct log *l = t->log;
    bool has_role = t->env->host->clustered || t->leads, had_file = l->tier->has_file;
    if ((had_file && !file_lags(l)) || l->tier->unknown || !has_role || tier_join_is_due(t) ||
        (!l->appended.offset && !t->confirmed))
        return 0;
    if (!tier_lock(t, tier_cuts(t)))
        return -ECANCELED;
    struct tier_file next = l->tier->file;
    next.log_start = file_lags(l) ? l->log_start : next.log_start;
    int rc = l->tier->has_file && !file_lags(l) ? 0 : tier_state_write(l, next);
    tier_unlock(l);
    return io_is_no_space(rc) && had_file ? 0 : tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// Completes what is left to do locally. A crash may have come between the write of sluice.tier and the fence. The partition may also have
// been moved by hand into a log directory that is not yet flagged as having remote records.
int tier_settle(struct tier *t)
{
    struct log *l = t->log;
    uint32_t cuts = tier_cuts(t);
    int64_t start = SL_MAX(log_start_offset(l), t->start_cuts == cuts ? t->leader_start : 0);
    int rc = 0;
    if (gate_is_taken(&l->gate))
        return 0;
    if (start > log_start_offset(l) || start > l->log_start)
        rc = tier_advance(t, cuts, start, reactor_now(t->env->r) + 1000 * MS);
    if (!rc && tier_alive(t) && l->tier->file.remote && l->tier->has_file && !l->tier->unknown)
        rc = store_mark_tiered(l->env->store);
    if (rc || !tier_alive(t))
        return tier_failed(t, rc, "moving the log start offset", NULL);
    rc = update_file(t);
    rc = rc || !tier_alive(t) ? rc : tier_forget_gap(t);
    return rc || !tier_alive(t) ? rc : tier_check_marks(t);
}

// ---- from footers -------------------------------------------------------------------------------------------------------------
// Returns the first offset whose leader epoch is known.
static int64_t first_with_epoch(const struct log *l)
{
    return l->epochs.count ? l->epochs.e[0].start_offset : l->appended.offset;
}

bool tier_has_epochs(const struct log *l)
{
    int64_t start = log_start_offset(l);
    return start >= l->log_start || first_with_epoch(l) <= start;
}

// Returns the anchor: an object whose footer has the epochs before the first known one, or NULL. The best is the first object that fits
// and ends above `known`. Next is one that ends at the local start, in the highest epoch that is possible. Objects are sorted by their end,
// and chain_behind(&c, x) is the index of the first that ends above x.
static const struct tier_object *find_anchor(const struct tier *t)
{
    const struct log *l = t->log;
    const struct tier_object *best = NULL;
    struct chain c = tier_chain(t);
    // The log's epochs are believed from `known` on. Doubted ones count only from the local start, where batches back them.
    int64_t known = tier_doubts_epochs(t) ? SL_MAX(first_with_epoch(l), l->log_start) : first_with_epoch(l);
    // Epochs never fall, so the one at `proven` is the highest that an earlier object of this history can have. With an inferred start,
    // outdated epochs may not be doubted yet, so only a local batch proves that limit. One that is too low could rule out every anchor:
    // the local start would become the log start, and the remote records would expire.
    int64_t proven =
        l->tier->unknown && !SL_CANARY(TIER_START_BY_EPOCHS) ? SL_MAX(known, l->log_start) : known;
    int32_t highest = l->epochs.count ? chain_epoch_at(&l->epochs, proven) : INT32_MAX;
    for (uint32_t i = chain_behind(&c, known); i < c.n; i++)
        if (chain_fits(&c, &c.objects[i]))
            return &c.objects[i];
    for (uint32_t i = chain_behind(&c, l->log_start - 1); i < c.n && c.objects[i].end == l->log_start; i++)
        if (c.objects[i].epoch <= highest && (!best || c.objects[i].epoch > best->epoch))
            best = &c.objects[i];
    // For an inferred start, take the last object before a hole. Reads report the hole (T9), which is no reason to expire earlier
    // objects.
    for (uint32_t i = chain_behind(&c, l->log_start - 1); l->tier->unknown && !best && i-- > 0;)
        if (c.objects[i].epoch <= highest && c.objects[i].end > log_start_offset(l))
            best = &c.objects[i];
    return best;
}

// Returns an object of another history that could be the anchor as well, or NULL. After an unclean election two objects can end at one
// offset. The anchor is then proven right only if its epoch goes on in the log's known epochs.
static const struct tier_object *find_rival(const struct tier *t, const struct tier_object *anchor)
{
    const struct log *l = t->log;
    const struct chain c = tier_chain(t);
    bool proven = anchor->end > first_with_epoch(l)
                      ? chain_fits(&c, anchor)
                      : epoch_cache_for_offset(&l->epochs, anchor->end) == anchor->epoch;
    for (uint32_t i = chain_behind(&c, anchor->end - 1);
         !proven && i < c.n && c.objects[i].end == anchor->end; i++)
        if (c.objects[i].epoch < anchor->epoch && !SL_CANARY(TIER_HISTORY_GUESSED))
            return &c.objects[i];
    return NULL;
}

static int report_rival(struct tier *t, const struct tier_object *anchor, const struct tier_object *rival)
{
    if (tier_count_hole(t))
        sl_log(
            SL_ERROR, "tier",
            "remote records are not served: the partition has lost its leader epochs, and the store has two "
            "histories up to offset %lld, of epochs %d and %d. See \"Two histories\" in docs/TIERED.md "
            "partition=%s store=%s",
            (long long)anchor->end - 1, rival->epoch, anchor->epoch, t->name,
            bucket_name(t->env->host->bucket));
    return -EIO;
}

static int prepend_epochs(struct log *l, const struct epoch_cache *older)
{
    struct epoch_cache all = {0};
    int rc = 0;
    for (uint32_t i = 0; i < older->count && older->e[i].start_offset < first_with_epoch(l) && rc >= 0; i++)
        rc = epoch_cache_assign(&all, older->e[i].epoch, older->e[i].start_offset);
    for (uint32_t i = 0; i < l->epochs.count && rc >= 0; i++)
        rc = epoch_cache_assign(&all, l->epochs.e[i].epoch, l->epochs.e[i].start_offset);
    epoch_cache_destroy(rc < 0 ? &all : &l->epochs);
    if (rc >= 0)
        l->epochs = all;
    return SL_MIN(rc, 0);
}

// Whether the log's epochs below the local start agree with the footer's, apart from lacking later ones. leader-epoch-checkpoint is then
// merely out of date.
static bool only_lacks(const struct log *l, const struct epoch_cache *footer)
{
    for (uint32_t i = 0; i < l->epochs.count && l->epochs.e[i].start_offset < l->log_start; i++) {
        const struct epoch_entry *e = &l->epochs.e[i];
        if (footer->count && e->start_offset >= footer->e[0].start_offset &&
            epoch_cache_for_offset(footer, e->start_offset) < e->epoch)
            return false;
    }
    return true;
}

// Returns the log start according to the anchor's footer `f` and the marks. Returns INT64_MAX if `f` is NULL, or no object has records
// between that start and the local start.
static int64_t remote_start(const struct tier *t, const struct tier_footer *f)
{
    const struct log *l = t->log;
    int64_t start = f ? SL_MAX(f->log_start, log_start_offset(l)) : INT64_MAX;
    for (uint32_t i = 0; i < t->marks_n; i++)
        start = SL_MAX(start, chain_expired(&l->epochs, &t->marks[i].is));
    for (uint32_t i = 0; i < t->objects_n; i++)
        if (t->objects[i].end > start && t->objects[i].base < l->log_start)
            return start;
    return INT64_MAX;
}

// The caller holds life_lock. Takes the epochs from the anchor's footer, and ends an inferred start. `f` is NULL without an anchor.
// The footer's epochs replace doubted ones if it is safe to take them for this history's. Otherwise they only supply missing older ones.
static int adopt(struct tier *t, const struct tier_footer *f)
{
    struct log *l = t->log;
    // An object that overlaps the local records is of this history, as their epochs prove. An object that only ends at the local start
    // may be of another.
    bool replaces = f && tier_doubts_epochs(t) && f->log_start < l->log_start &&
                    (f->end > l->log_start || only_lacks(l, &f->epochs));
    int rc = replaces ? tier_replace_epochs(t, &f->epochs) : f ? prepend_epochs(l, &f->epochs) : 0;
    if (!rc && l->tier->unknown) {
        bool had_file = l->tier->has_file;
        rc = record_start(l, log_choose_remote_start(l, remote_start(t, f)));
        if (!rc)
            sl_log(SL_WARN, "tier", TIER_FILE_NAME " was %s, and is restored partition=%s log_start=%lld",
                   had_file ? "out of date" : "missing", t->name, (long long)log_start_offset(l));
    }
    log_trim_epochs(l);
    return rc;
}

static int on_any_name(void *arg, const char *name, uint64_t bytes)
{
    ((struct tier *)arg)->store_in_use = true;
    return 1;
}

// Finds out whether the store has any name of this cluster. If not, it may be the wrong store, and its lack of objects says nothing about
// the log start. A new store that is the right one soon gets the cluster's claim, which is such a name (T16).
// This never returns 0: after finding a name it returns -EAGAIN, because only a later listing of the partition counts.
static int probe_store(struct tier *t)
{
    char prefix[TIER_PREFIX_MAX];
    struct bucket_why why = {{0}};
    tier_area_print(prefix, t->env->host->cluster_id, "topics");
    strchr(prefix, '/')[1] = 0;
    int rc = bucket_list(t->env->port, prefix, "", on_any_name, t, &why);
    if (!rc && t->store_in_use)
        return -EAGAIN;
    return tier_failed(t, rc ? rc : -ENOENT, "restoring " TIER_FILE_NAME,
                       rc ? why.text : "the store is empty. Is it mounted, and sluice.tier.url as it was?");
}

// One pass of the recovery: checks the epochs against the local batches, chooses the anchor, reads its footer, and adopts it.
static int recover_once(struct tier *t)
{
    struct log *l = t->log;
    struct tier_footer f = {0};
    uint32_t cuts = tier_cuts(t);
    if (!l->tier->unknown && tier_has_epochs(l) && !tier_doubts_epochs(t))
        return 0;
    if (l->tier->unknown && t->halted)
        return -EPERM;
    int checked = tier_check_epochs(t);
    if (checked && checked != -EBADMSG)
        return checked;
    const struct tier_object *found = find_anchor(t);
    const struct tier_object *rival = found ? find_rival(t, found) : NULL;
    t->two_histories = rival != NULL;
    if (rival)
        return report_rival(t, found, rival);
    // The embedded store, which lies in a log directory, gets no claim, and so may rightly be empty.
    bool may_be_empty = t->env->host->embedded && !store_is_tiered(l->env->store);
    if (l->tier->unknown && !found && !t->marks_n && !t->store_in_use && !may_be_empty)
        return probe_store(t);
    struct tier_object anchor = found ? *found : (struct tier_object){0};
    int rc = found ? tier_get_footer(t, &anchor, &f) : 0;
    if (!rc && tier_lock(t, cuts)) {
        rc = tier_failed(t, adopt(t, found ? &f : NULL), "restoring the log start offset", NULL);
        tier_unlock(l);
        tier_changed(t);
    } else if (!rc) {
        rc = -ECANCELED;
    }
    tier_footer_free(&f);
    return tier_alive(t) ? rc : -ECANCELED;
}

// Wrong epochs show as objects that do not fit, and those are searched for from the log start on. So a log that has just got its start
// back needs a second pass.
int tier_recover(struct tier *t)
{
    bool lacks_start = t->log->tier->unknown;
    int rc = recover_once(t);
    if (!rc && lacks_start)
        rc = recover_once(t);
    t->recovered = !rc;
    t->two_histories &= rc != 0;
    return rc;
}

bool tier_awaits_epochs(const struct tier *t)
{
    return !t->recovered && !tier_has_epochs(t->log) && !SL_CANARY(TIER_EPOCHS_NOT_AWAITED);
}
