// Decides which names in the remote store a replica of a cluster relies on. After a restore from a backup the cluster gives out leader
// epochs and offsets again, while the store still has the names from before the restore. A standalone broker needs none of this, because
// it notes each epoch before it writes to the store (T13).
//
// Objects (T21). An object *fits* if the log has its leader epoch at its last offset, but it may still hold other records. So a leader
// compares the last fitting object with its log before it writes to the store (tier_match). Every replica compares each object before it
// removes segments for it (tier_compare_next). An object with other records is *foreign*, and stops tiering with an alert.
//
// Marks (T22). A mark, the empty object that announces an expiry, has no content to compare. Until a listing has shown only harmless
// marks, a mark expires local records only up to the epoch in sluice.tier, or below an object that matches. A mark that asks for more is
// *doubted*, and keeps a leader from writing to the store, with an alert.
//
// A log is *halted* if list.c has found names with higher epochs than the log has had. It resumes if such an object proves to have its
// records.
#include "engine/log/tier/tier_private.h"

#include "engine/io/shortage.h"

#include <errno.h>

static bool is_same_object(const struct tier_object *a, const struct tier_object *b)
{
    return a->end == b->end && !memcmp(a->md5, b->md5, sizeof(a->md5));
}

// Returns `end`, which is trust.matched or trust.compared, unless a truncation has made it void; and at least the first local offset.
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
// Whether the foreign object still matters: it has offsets that are local, it still fits, and it is still listed.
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

// Compares the object with the log. If it has other records, this notes it as foreign, logs that, and returns -EPERM.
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

// Returns the last fitting object, or NULL if that is known to match. No leader uploads while an object of another history fits. So if
// the last fitting object is of this history, all are.
static const struct tier_object *last_unmatched(const struct tier *t)
{
    const struct chain c = tier_chain(t);
    for (uint32_t i = c.n; i-- > 0 && c.objects[i].end > tier_matched_end(t);)
        if (chain_fits(&c, &c.objects[i]))
            return &c.objects[i];
    return NULL;
}

// Whether a halted replica has an object to compare. It ignores the objects of later epochs, but if one of them has this replica's
// records, a leader has resumed tiering, and the replica may too.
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

// Objects from before a restore were in the store at the first listing. They are compared whole, since a producer may have sent some of
// their batches again. A later object with other records can only be from a running copy of the cluster, and its last block shows that.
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

// Returns a mark that asks to expire more than it may, or NULL.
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

// Returns a doubted mark that needs the operator, or NULL. Only a leader with nothing left to compare has one: a follower that has yet to
// catch up doubts valid marks too, and a matching object may still confirm a mark.
static const struct tier_mark *blocking_mark(const struct tier *t)
{
    return t->leads && t->listed && !t->halted && !last_unmatched(t) ? doubted_mark(t) : NULL;
}

bool tier_has_unchecked_epochs(const struct tier *t)
{
    const struct log *l = t->log;
    return t->shares_log && chain_epoch_at(&l->epochs, l->appended.offset - 1) > l->tier->file.epoch;
}

// Once a listing has no doubted mark, all later marks are this cluster's. The epoch of the log's last record is then noted in
// sluice.tier, so that marks up to that epoch are trusted after a restart too.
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
    return io_is_no_space(rc) ? 0 : tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// ---- both ---------------------------------------------------------------------------------------------------------------------
bool tier_may_write(const struct tier *t)
{
    return t->leads && t->listed && !t->halted && !t->env->host->read_only && !t->log->tier->unknown &&
           !last_unmatched(t) && !has_foreign_object(t) && !doubted_mark(t);
}

// A doubted mark proves no other history: after an unclean election a leader doubts the marks of its own cluster.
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
