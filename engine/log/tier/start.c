// This file moves the log start offset of a tiered log (T5), and recovers it when sluice.tier or the epochs
// are lost.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

#include "engine/base/point.h"
#include "engine/base/time_units.h"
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
    return rc == -EIO ? rc : 0; // retention removes what is left
}

// Ends an inferred start. Without remote records the directory keeps Kafka's format.
static int record_start(struct log *l, int64_t offset)
{
    struct tier_file next = l->tier->file;
    next.log_start = offset;
    next.remote = offset < l->log_start || store_is_tiered(l->env->store);
    int rc = tier_write_state(l, next);
    l->tier->unknown = rc != 0;
    return rc;
}

// Without remote records the fence says it all, and needs no space. With write caching the records may not be durable yet.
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
        else if (l->tier->unknown && offset >= l->log_start) // whatever the store has is deleted
            rc = record_start(l, offset);
        else
            rc = tier_state_write(l, next);
        SL_POINT("remote-start-moved");
        log_trim_epochs(l);
    }
    return rc || offset <= l->log_start ? rc : tier_remove_local(l, offset, until);
}

// Without remote records the file only repeats the journal. It spares a log that is moved, or loses its journal, an inferred start.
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

// A file is what tells a new partition from one whose disk was replaced (T11).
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
    return rc == -ENOSPC && had_file ? 0 : tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// A crash may have come between the file and the fence, and the partition's directory may have been moved here by hand.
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
static int64_t first_with_epoch(const struct log *l)
{
    return l->epochs.count ? l->epochs.e[0].start_offset : l->appended.offset;
}

bool tier_has_epochs(const struct log *l)
{
    int64_t start = log_start_offset(l);
    return start >= l->log_start || first_with_epoch(l) <= start;
}

// An object of this log's history whose footer has the epochs before the first known one. NULL: there is none.
static const struct tier_object *find_anchor(const struct tier *t)
{
    const struct log *l = t->log;
    const struct tier_object *best = NULL;
    struct chain c = tier_chain(t);
    int64_t known = tier_doubts_epochs(t) ? SL_MAX(first_with_epoch(l), l->log_start) : first_with_epoch(l);
    // Only local batches prove an epoch, and without an anchor the local start becomes the log start.
    int64_t proven =
        l->tier->unknown && !SL_CANARY(TIER_START_BY_EPOCHS) ? SL_MAX(known, l->log_start) : known;
    int32_t highest = l->epochs.count ? chain_epoch_at(&l->epochs, proven) : INT32_MAX;
    for (uint32_t i = chain_behind(&c, known); i < c.n; i++)
        if (chain_fits(&c, &c.objects[i]))
            return &c.objects[i];
    for (uint32_t i = chain_behind(&c, l->log_start - 1); i < c.n && c.objects[i].end == l->log_start; i++)
        if (c.objects[i].epoch <= highest && (!best || c.objects[i].epoch > best->epoch))
            best = &c.objects[i];
    // A hole before the local start is reported (T9). It is no reason to expire the objects before it.
    for (uint32_t i = chain_behind(&c, l->log_start - 1); l->tier->unknown && !best && i-- > 0;)
        if (c.objects[i].epoch <= highest && c.objects[i].end > log_start_offset(l))
            best = &c.objects[i];
    return best;
}

// After an unclean election two objects can end at one offset. Only an epoch that goes on in the local records shows which is theirs.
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

// Whether the log's epochs below the local start are among the footer's: its leader-epoch-checkpoint is then merely out of date.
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

// INT64_MAX: no object has records from there up to the local start.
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

static int adopt(struct tier *t, const struct tier_footer *f)
{
    struct log *l = t->log;
    // An object with local records is of this history, as their epochs prove. One that ends at the local start may be of another.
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

// A store without any name of the cluster may be another one, and says nothing of the log start. A new one soon gets a claim (T16).
// Never 0: only a listing from after this counts.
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
    bool may_be_empty = t->env->host->embedded && !store_is_tiered(l->env->store); // it gets no claim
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

// Objects that do not fit are looked for from the log start on, so they may show only once that is known.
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
