// This file decides which objects and marks a replica of a cluster relies on (T21, T22). The store may have those
// of a run that a restore from a backup has undone, under leader epochs that the cluster has given out again.
//
// A standalone broker notes each epoch before it writes to the store (T13), so it needs none of this.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

static bool is_same_object(const struct tier_object *a, const struct tier_object *b)
{
    return a->end == b->end && !memcmp(a->md5, b->md5, sizeof(a->md5));
}

static int64_t valid_end(const struct tier *t, int64_t end)
{
    return SL_MAX(t->trust.cuts == tier_cuts(t) ? end : 0, log_local_start(t->log));
}

static void raise_end(struct tier *t, int64_t *end, int64_t to)
{
    if (t->trust.cuts != tier_cuts(t))
        t->trust.matched = t->trust.compared = 0;
    t->trust.cuts = tier_cuts(t);
    *end = SL_MAX(*end, to);
}

// ---- objects (T21) ------------------------------------------------------------------------------------------------------------
static bool has_foreign_object(const struct tier *t)
{
    const struct chain c = tier_chain(t);
    const struct tier_object *o = &t->trust.foreign;
    if (o->end <= log_local_start(t->log) || !chain_fits(&c, o))
        return false;
    for (uint32_t i = chain_behind(&c, o->end - 1); i < c.n && c.objects[i].end == o->end; i++)
        if (is_same_object(&c.objects[i], o))
            return true;
    return false;
}

// -EPERM: it has other records.
static int check_object(struct tier *t, struct tier_object o, bool whole)
{
    char key[BUCKET_KEY_MAX];
    int rc = tier_compare(t, &o, whole);
    if (rc <= 0)
        return rc;
    t->trust.foreign = o;
    tier_object_key(t, &o, key);
    sl_log(
        SL_ERROR, "tier",
        "tiering has stopped: the remote store has objects of leader epochs above %d with other records "
        "than this partition's. The cluster was restored from a backup, or a copy of it writes to the same "
        "store. See \"Tiering has stopped\" in docs/TIERED.md partition=%s store=%s object=%s",
        o.epoch - 1, t->name, bucket_name(t->env->host->bucket), key);
    return -EPERM;
}

int64_t tier_matched_end(const struct tier *t)
{
    return !t->shares_log || SL_CANARY(TIER_LEADS_UNCOMPARED) ? INT64_MAX : valid_end(t, t->trust.matched);
}

// No leader uploads while an object of another history fits. So if the last fitting object is this history's, all are.
static const struct tier_object *last_unmatched(const struct tier *t)
{
    const struct chain c = tier_chain(t);
    for (uint32_t i = c.n; i-- > 0 && c.objects[i].end > tier_matched_end(t);)
        if (chain_fits(&c, &c.objects[i]))
            return &c.objects[i];
    return NULL;
}

// A halted replica ignores the objects of later epochs. One of them with its own records shows that a leader has resumed.
static bool may_resume(const struct tier *t)
{
    const struct chain c = tier_chain(t);
    const struct tier_object *o = &t->trust.ignored;
    return t->halted && t->shares_log && o->base >= log_local_start(t->log) && o->bytes &&
           chain_fits(&c, o) && !is_same_object(o, &t->trust.tried);
}

static int try_to_resume(struct tier *t)
{
    const struct tier_object o = t->trust.ignored;
    int rc = tier_compare(t, &o, true);
    if (rc >= 0)
        t->trust.tried = o;
    return rc ? SL_MIN(rc, 0) : tier_resume(t);
}

bool tier_match_is_due(const struct tier *t)
{
    return may_resume(t) || (t->leads && last_unmatched(t) && !has_foreign_object(t));
}

int tier_match(struct tier *t)
{
    if (may_resume(t))
        return try_to_resume(t);
    const struct tier_object o = *last_unmatched(t);
    int rc = check_object(t, o, false);
    if (!rc)
        tier_note_matched(t, o.end);
    return rc == -EPERM ? 0 : rc ? rc : tier_follow_marks(t);
}

void tier_note_matched(struct tier *t, int64_t end)
{
    raise_end(t, &t->trust.matched, end);
}

int64_t tier_compared_end(const struct tier *t)
{
    return !t->shares_log || SL_CANARY(TIER_TRIMS_UNCOMPARED) ? INT64_MAX : valid_end(t, t->trust.compared);
}

// The objects of a lost run were there at the first listing, and a producer may have sent some of their batches again. Later ones
// can only be a copy's, and their last block suffices.
int tier_compare_next(struct tier *t)
{
    const struct chain c = tier_chain(t);
    const struct tier_object *next = chain_find(&c, tier_compared_end(t));
    if (!next || has_foreign_object(t))
        return next ? -EPERM : -ECANCELED;
    const struct tier_object o = *next;
    int rc = check_object(t, o, o.end <= t->trust.inherited && !SL_CANARY(TIER_TAIL_SUFFICES));
    if (!rc)
        raise_end(t, &t->trust.compared, o.end);
    return rc;
}

// ---- marks (T22) --------------------------------------------------------------------------------------------------------------
int64_t tier_mark_reach(const struct tier *t, const struct tier_mark *m)
{
    const struct log *l = t->log;
    int64_t reach = chain_expired(&l->epochs, m);
    if (!t->shares_log || t->trust.marks_checked || SL_CANARY(TIER_ANY_MARK))
        return reach;
    const struct tier_mark checked = {m->offset, l->tier->file.halted ? -1 : l->tier->file.epoch};
    if (m->epoch <= checked.epoch || reach <= valid_end(t, t->trust.matched))
        return reach;
    int64_t older = SL_MIN(chain_expired(&l->epochs, &checked), l->appended.offset);
    return SL_MAX(older, log_local_start(l));
}

static const struct tier_mark *doubted_mark(const struct tier *t)
{
    for (const struct listed_mark *m = t->marks; m < t->marks + t->marks_n; m++)
        if (tier_mark_reach(t, &m->is) < chain_expired(&t->log->epochs, &m->is))
            return &m->is;
    return NULL;
}

static void report_mark(struct tier *t, const struct tier_mark *m)
{
    char name[TIER_NAME_MAX];
    if (t->trust.mark_reported)
        return;
    t->trust.mark_reported = true;
    tier_mark_print(name, m);
    sl_log(SL_ERROR, "tier",
           "tiering has stopped: a mark in the remote store would expire records that may be newer than it. "
           "Was the cluster restored from a backup? See \"Tiering has stopped\" in docs/TIERED.md "
           "partition=%s store=%s mark=%s%s",
           t->name, bucket_name(t->env->host->bucket), tier_prefix(t), name);
}

// A follower that has yet to catch up doubts sound marks too, and an object may yet confirm a leader's.
static const struct tier_mark *blocking_mark(const struct tier *t)
{
    return t->leads && t->listed && !t->halted && !last_unmatched(t) ? doubted_mark(t) : NULL;
}

bool tier_has_unchecked_epochs(const struct tier *t)
{
    const struct log *l = t->log;
    return t->shares_log && chain_epoch_at(&l->epochs, l->appended.offset - 1) > l->tier->file.epoch;
}

int tier_check_marks(struct tier *t)
{
    struct log *l = t->log;
    if (blocking_mark(t))
        report_mark(t, blocking_mark(t));
    if (!t->trust.has_all_marks || t->halted || l->tier->file.halted || doubted_mark(t))
        return 0;
    t->trust.marks_checked = true;
    if (!l->tier->has_file || l->tier->unknown || !tier_has_unchecked_epochs(t) ||
        !tier_lock(t, tier_cuts(t)))
        return 0;
    struct tier_file next = l->tier->file;
    next.epoch = chain_epoch_at(&l->epochs, l->appended.offset - 1);
    int rc = next.halted ? 0 : tier_state_write(l, next);
    tier_unlock(l);
    return rc == -ENOSPC ? 0 : tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// ---- both ---------------------------------------------------------------------------------------------------------------------
bool tier_may_write(const struct tier *t)
{
    return t->leads && t->listed && !t->halted && !t->env->host->read_only && !t->log->tier->unknown &&
           !last_unmatched(t) && !has_foreign_object(t) && !doubted_mark(t);
}

// A doubted mark proves nothing: after an unclean election a leader doubts those of its own cluster.
bool tier_shows_other_history(const struct tier *t, int32_t *epoch)
{
    if (t->halted)
        *epoch = t->log->tier->file.epoch;
    else if (has_foreign_object(t))
        *epoch = t->trust.foreign.epoch - 1;
    else
        return false;
    return true;
}

bool tier_shows_own_history(const struct tier *t)
{
    return (t->leads ? t->listed && !last_unmatched(t) : t->surveyed) && !t->halted &&
           !t->log->tier->file.halted && !has_foreign_object(t) && !doubted_mark(t);
}

bool tier_is_stopped(const struct tier *t)
{
    return t->halted || t->two_histories || has_foreign_object(t) || blocking_mark(t);
}

bool tier_needs_operator(const struct log *l)
{
    return tier_of(l) && tier_is_stopped(tier_of(l));
}
