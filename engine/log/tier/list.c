// Lists a partition's keys in the remote store, and keeps the log's table of *objects* (uploaded records) and *marks* (empty objects
// which say that the records below an offset have expired). The names are all the metadata that tiered storage has.
//
// tier_list runs one listing at a time for each log:
//   1. It collects the names, and waits until the broker has verified that this is its own store (T17).
//   2. It checks their leader epochs. An epoch above the highest that this log has had shows another history: the disk was restored from a
//      backup, or a copy of the broker uses the store. Such names are left out, and the log *halts*: it uploads, removes and deletes
//      nothing until the names are gone or trust.c resumes it (T13).
//   3. It replaces the listed part of the table.
//   4. After a full listing it restores a lost log start or lost epochs (start.c).
//   5. It moves the log start as far as the marks say.
//
// A listing that fails changes nothing in the table. If the store has failed, the fibers that waited behind the listing get the same
// error.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

#include "engine/base/time_units.h"
#include "engine/log/tier/listed.h"

// The names that one listing has returned so far.
struct listing {
    struct tier *t;
    struct tier_object *objects;
    struct listed_mark *marks;
    uint32_t objects_n, objects_cap, marks_n, marks_cap;
    int32_t highest; // the highest leader epoch among them; -1: none
};

// Names that are neither objects nor marks are ignored; `sluice tier check` reports them.
static int on_name(void *arg, const char *name, uint64_t bytes)
{
    struct listing *x = arg;
    struct tier_object o;
    struct tier_mark m;
    if (tier_object_parse(name, bytes, &o)) {
        if (x->objects_n && o.end < x->objects[x->objects_n - 1].end)
            return -EPROTO;
        if (!VEC_ROOM(x->objects, x->objects_n, x->objects_cap))
            return -ENOMEM;
        x->objects[x->objects_n++] = o;
        x->highest = SL_MAX(x->highest, o.epoch);
    } else if (tier_mark_parse(name, &m)) {
        if (!VEC_ROOM(x->marks, x->marks_n, x->marks_cap))
            return -ENOMEM;
        x->marks[x->marks_n++] = (struct listed_mark){.is = m, .seen_at = reactor_now(x->t->env->r)};
        x->highest = SL_MAX(x->highest, m.epoch);
    }
    return tier_alive(x->t) ? 0 : -ECANCELED;
}

// ---- names of another history (T13) -------------------------------------------------------------------------------------------
// Begins or ends a halt. In a cluster that is also written to sluice.tier, with `epoch`, the highest that the log trusts: later elections
// would otherwise raise the log's epoch above those of the other history.
static int note_halt(struct tier *t, bool halted, int32_t epoch)
{
    if (halted && !t->halted) // logged for every partition, because the remedy needs each one's epoch
        sl_log(SL_ERROR, "tier",
               "tiering has stopped: the remote store has objects of leader epochs above %d, which this "
               "partition never had. Its disk was restored from a backup, or a copy of it writes to the same "
               "store. See \"Tiering has stopped\" in docs/TIERED.md partition=%s store=%s",
               epoch, t->name, bucket_name(t->env->host->bucket));
    t->halted = halted;
    t->trust.marks_checked &= !halted;
    if (!t->shares_log || t->log->tier->file.halted == halted)
        return 0;
    struct log *l = t->log;
    if (!tier_lock(t, tier_cuts(t)))
        return -ECANCELED;
    struct tier_file next = l->tier->file;
    next.halted = halted;
    next.epoch = halted ? epoch : 0; // after a halt the marks must be checked anew (T22)
    int rc = tier_state_write(l, next);
    tier_unlock(l);
    return tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// Whether an object of the epoch in which this log leads ends after the log does. Only this log assigns offsets in that epoch, so the
// epoch was used before, as happens when a cluster is restored from a backup.
static bool repeats_epoch(const struct tier *t, const struct listing *x)
{
    const struct log *l = t->log;
    for (uint32_t i = 0; t->leads && i < x->objects_n; i++)
        if (x->objects[i].epoch == l->leader_epoch && x->objects[i].end > l->appended.offset)
            return !SL_CANARY(TIER_FUTURE_FITS);
    return false;
}

// Step 2. Sets *trusted to the highest epoch that a name of this log may have, and halts the log if a name has a higher one. A standalone
// broker and a halted replica take that epoch from sluice.tier. Other replicas take their leader epoch. If a name has a higher one, they
// may have missed an election, so they wait for current metadata; without that this returns -EAGAIN. Only a full listing (`whole`) can end
// a halt.
static int check_listed_epochs(struct tier *t, const struct listing *x, bool whole, int32_t *trusted)
{
    int32_t highest = x->highest;
    struct tier_env *env = t->env;
    struct tier_facts now;
    bool by_file = !t->shares_log || t->log->tier->file.halted;
    *trusted = SL_CANARY(TIER_FUTURE_FITS) ? INT32_MAX
               : by_file                   ? t->log->tier->file.epoch
                                           : t->log->leader_epoch;
    if (!by_file && repeats_epoch(t, x)) {
        *trusted = t->log->leader_epoch - 1;
    } else if (highest > *trusted && !by_file) {
        bool present = env->host->await_present(env->host, env->r);
        if (!tier_alive(t))
            return -ECANCELED;
        if (!present || !env->host->facts(env->r, t->log, &now, NULL))
            return -EAGAIN;
        *trusted = now.leader_epoch;
    }
    bool halted = highest > *trusted || (!whole && (t->halted || t->log->tier->file.halted));
    return note_halt(t, halted, *trusted);
}

int tier_begin_write(struct tier *t)
{
    struct log *l = t->log;
    // A log that is not ready must not write sluice.tier: with that file an empty log would count as new, and begin at offset 0 (T11).
    if (!tier_may_write(t) || !tier_is_ready(l))
        return -EPERM;
    // Uploads wait until the broker has claimed its cluster's folder in the store (T16). A log that is no longer tiered only deletes its
    // own objects, and does not wait, because the broker may never make a claim.
    enum tier_standing standing = t->env->host->standing;
    if (l->cfg.tiered ? standing != TIER_STORE_OWNED : standing <= TIER_STORE_CHANGED)
        return standing == TIER_STORE_FOREIGN ? -EPERM : -EAGAIN;
    if (t->shares_log || (l->tier->has_file && l->tier->file.epoch >= l->leader_epoch))
        return 0;
    if (!tier_lock(t, tier_cuts(t)))
        return -ECANCELED;
    struct tier_file next = l->tier->file;
    next.epoch = l->leader_epoch;
    int rc = tier_write_state(l, next);
    tier_unlock(l);
    return !tier_alive(t) ? -ECANCELED : tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// ---- the table ----------------------------------------------------------------------------------------------------------------
// Replaces the table's objects that end at or after `from` by the listed ones whose epoch is at most `trusted`.
static int take_objects(struct tier *t, const struct listing *x, int64_t from, int32_t trusted)
{
    struct chain c = tier_chain(t);
    uint32_t n = chain_behind(&c, from - 1);
    // A follower forgets expired objects. Only the leader deletes them, and it lists everything again when it is elected.
    if (!t->leads && !SL_CANARY(TIER_FOLLOWER_REMEMBERS)) {
        uint32_t expired = SL_MIN(chain_behind(&c, log_start_offset(t->log) - 1), n);
        if (expired)
            memmove(t->objects, t->objects + expired, (t->objects_n - expired) * sizeof(*t->objects));
        t->objects_n -= expired;
        n -= expired;
    }
    struct tier_object *all = reallocarray(t->objects, (size_t)SL_MAX(n + x->objects_n, 1u), sizeof(*all));
    if (!all)
        return -ENOMEM;
    t->trust.ignored = (struct tier_object){0};
    for (const struct tier_object *o = x->objects; o < x->objects + x->objects_n; o++) {
        if (o->epoch <= trusted && o->end >= from)
            all[n++] = *o;
        else if (o->epoch > trusted && chain_fits(&c, o) && !SL_CANARY(TIER_HALT_LASTS))
            t->trust.ignored = *o;
    }
    if (!t->last_listing)
        t->trust.inherited = SL_MAX(from, x->objects_n ? x->objects[x->objects_n - 1].end : 0);
    t->objects = all;
    t->objects_n = n;
    return 0;
}

// Replaces the table's marks by the listed ones whose epoch is at most `trusted`. A known mark keeps its `seen_at` and `swept`.
static void take_marks(struct tier *t, struct listing *x, int32_t trusted)
{
    uint32_t n = 0, from = 0; // both arrays are sorted by offset
    for (uint32_t i = 0; i < x->marks_n; i++) {
        struct listed_mark m = x->marks[i];
        while (from < t->marks_n && t->marks[from].is.offset < m.is.offset)
            from++;
        for (uint32_t k = from; k < t->marks_n && t->marks[k].is.offset == m.is.offset; k++)
            if (t->marks[k].is.epoch == m.is.epoch)
                m = t->marks[k];
        if (m.is.epoch <= trusted)
            x->marks[n++] = m;
    }
    free(t->marks);
    t->marks = x->marks;
    t->marks_n = n;
    x->marks = NULL;
}

int tier_follow_marks(struct tier *t)
{
    const struct log *l = t->log;
    int64_t start = 0;
    for (uint32_t i = 0; i < t->marks_n; i++)
        start = SL_MAX(start, tier_mark_reach(t, &t->marks[i].is));
    start = SL_MIN(start, l->visible.offset);
    if (start <= log_start_offset(l) || l->tier->unknown)
        return 0;
    int rc = tier_advance(t, tier_cuts(t), start, reactor_now(t->env->r) + 1000 * MS);
    return tier_failed(t, rc, "moving the log start offset", NULL);
}

// Waits until the broker has verified its store, and fails if that has changed: another store's listing says nothing about this log
// (T17).
static int check_store(const struct tier *t, struct bucket_why *why)
{
    while (t->env->host->standing == TIER_STORE_UNCHECKED && tier_alive(t))
        fiber_sleep(10 * MS);
    if (t->env->host->standing != TIER_STORE_CHANGED)
        return 0;
    *why = (struct bucket_why){"the store has changed, and lacks this broker's remote records"};
    return -EACCES;
}

// Steps 1 to 3.
static int list_now(struct tier *t, int64_t from)
{
    struct listing x = {.t = t, .highest = -1};
    struct bucket_why why = {{0}};
    char after[TIER_NAME_MAX] = "";
    uint64_t number = ++t->listings;
    uint32_t changes = t->changes;
    int32_t trusted = -1;
    if (from > 0)
        tier_end_print(after, from);
    int rc = bucket_list(t->env->port, tier_prefix(t), after, on_name, &x, &why);
    rc = rc ? rc : check_store(t, &why);
    rc = !tier_alive(t) ? -ECANCELED : SL_CANARY(TIER_HALF_LISTING) ? 0 : rc;
    const char *cause = rc == -EPROTO ? "its keys are not in order" : why.text[0] ? why.text : NULL;
    (void)tier_failed(t, rc, "listing the remote store", cause);
    int judged = rc ? rc : check_listed_epochs(t, &x, !from, &trusted);
    if (!rc && !tier_alive(t))
        judged = -ECANCELED;
    bool usable = !rc && judged != -ECANCELED;
    if (usable && !(rc = take_objects(t, &x, from, trusted))) {
        take_marks(t, &x, trusted);
        t->trust.has_all_marks = !judged;
        t->last_listing = number;
        t->last_from = from;
        t->listed = !judged && (t->listed || (!from && t->changes == changes));
        tier_update_hold(t);
    }
    free(x.objects);
    free(x.marks);
    return rc ? rc : judged == -EAGAIN ? 0 : judged;
}

int tier_list(struct tier *t, int64_t from)
{
    uint64_t begun = t->listings;
    uint32_t failures = t->list_failure.count;
    fiber_lock(&t->listing);
    int rc = tier_alive(t) ? 0 : -ECANCELED;
    if (!rc && (t->last_listing <= begun || t->last_from > from)) {
        if (t->list_failure.count != failures)
            rc = t->list_failure.rc;
        else if ((rc = list_now(t, from)) == -EIO || rc == -EACCES)
            t->list_failure = (struct shared_failure){failures + 1, rc};
    }
    if (!rc && !from)
        rc = tier_recover(t);
    if (!rc)
        rc = tier_follow_marks(t);
    fiber_unlock(&t->listing);
    return tier_alive(t) ? rc : -ECANCELED;
}

int tier_resume(struct tier *t)
{
    fiber_lock(&t->listing);
    int rc = tier_alive(t) ? note_halt(t, false, 0) : -ECANCELED;
    t->trust.has_all_marks = t->listed = t->surveyed = false;
    fiber_unlock(&t->listing);
    if (!rc)
        sl_log(SL_INFO, "tier", "tiering resumes: a later object has this replica's records partition=%s",
               t->name);
    return rc ? rc : tier_list(t, 0);
}

uint32_t tier_count_listed(const struct log *l)
{
    return tier_of(l) ? tier_of(l)->objects_n : 0;
}
