// Lets a log that lacks the records in the remote store begin after them. The footer of the last object supplies the leader epochs and
// the producer state.
//
// A follower does that when its leader no longer has the records locally (T10): tier_load_history loads the footer for the shard.
//
// A leader serves nobody until tier_join has done the following, as far as it is needed (T11):
//   1. An empty log may be on a replaced disk. It lists the store, and continues where the newest history there ends.
//   2. A transaction that is open below the first local offset has lost its marker. It is aborted if the footer says so, else committed.
//   3. Records that were never uploaded are lost, but consumers may have read them. So the leader appends a filler, a batch that only
//      uses up a large gap of offsets. The file sluice.tier says `gap_due` from before step 1 moves the log until the filler is durable.
//
// If a step fails, work.c repeats tier_join after a backoff. A *mark* is an empty object which says that the records below an offset have
// expired.
#include "engine/log/tier/tier_private.h"

#include "engine/base/time_units.h"
#include "engine/log/old_end.h"

#include <errno.h>

void tier_history_free(struct log_history *h)
{
    epoch_cache_destroy(&h->epochs);
    producer_state_destroy(&h->producers);
}

// Fills `out` from the footer of `o`. The log start is the footer's, or higher if a listed mark says so.
static int load_history(struct tier *t, struct tier_object o, struct log_history *out)
{
    struct tier_footer f;
    *out = (struct log_history){.end = o.end};
    producer_state_init(&out->producers, o.end);
    int rc = tier_get_footer(t, &o, &f);
    if (rc == -ENOENT)
        return tier_failed(t, rc, "reading from the remote store", "an object that was just listed is gone");
    if (!rc && !SL_CANARY(TIER_NO_PRODUCERS))
        rc = producer_state_snapshot_load(&out->producers, f.producers, f.producers_bytes, o.end, 0,
                                          INT64_MAX);
    out->log_start = f.log_start;
    out->epochs = f.epochs;
    f.epochs = (struct epoch_cache){0};
    for (uint32_t i = 0; i < t->marks_n; i++)
        out->log_start = SL_MAX(out->log_start, SL_MIN(chain_expired(&out->epochs, &t->marks[i].is), o.end));
    tier_footer_free(&f);
    if (rc)
        tier_history_free(out);
    return rc;
}

int tier_load_history(struct log *l, int64_t log_start, int64_t end, int32_t epoch, struct log_history *out)
{
    struct tier *t = tier_of(l);
    if (!t || !t->env->port) {
        SL_LOG_EVERY(
            10000, SL_ERROR, "tier",
            "a replica cannot catch up: its leader has records in a remote store, and this broker does "
            "not tier the topic partition=%s-%d",
            l->topic, l->partition);
        return -ENOTSUP;
    }
    tier_ref(t);
    t->env->fibers++;
    int rc = tier_list(t, end);
    const struct tier_object *found = NULL;
    for (uint32_t i = 0; !rc && i < t->objects_n; i++)
        if (t->objects[i].end == end && t->objects[i].epoch == SL_MAX(epoch, 0))
            found = &t->objects[i];
    if (!rc && !found)
        rc = tier_failed(t, -ENOENT, "catching up from the remote store",
                         "it lacks the leader's last object. Do all brokers have the same sluice.tier.url?");
    if (found && !(rc = load_history(t, *found, out)))
        out->log_start = SL_MIN(SL_MAX(log_start, (int64_t)0), end);
    tier_fiber_ends(t->env);
    tier_unref(t);
    return rc;
}

// ---- a leader -----------------------------------------------------------------------------------------------------------------
void tier_confirm(struct log *l)
{
    struct tier *t = tier_of(l);
    if (!t || (t->confirmed && t->confirm_cuts == tier_cuts(t)))
        return;
    t->confirmed = true;
    t->confirm_cuts = tier_cuts(t);
    if (!l->tier->has_file)
        tier_queue(t, TIER_LOCAL);
}

// Whether the log is empty, and the store may have records of it.
static bool is_unsure(const struct tier *t)
{
    const struct log *l = t->log;
    const struct tier_file *f = &l->tier->file;
    return !l->appended.offset && ((!l->tier->has_file && l->cfg.tiered) || f->remote || f->gap_due) &&
           t->env->port && !(t->confirmed && t->confirm_cuts == tier_cuts(t)) && !SL_CANARY(TIER_EMPTY_LEADS);
}

// Returns the first *orphan*, a transaction that has lost its marker, or NULL. Only decided transactions are uploaded (T1), so one that
// is open below the first local offset is an orphan. It is left alone if its producer has written since: those records may belong to the
// next transaction, which only the coordinator can end.
static const struct producer_txn *first_orphan(const struct tier *t)
{
    const struct log *l = t->log;
    const struct producer_txns *open = &l->producers.ongoing;
    if (log_start_offset(l) >= l->log_start || !t->env->port || l->tier->unknown || SL_CANARY(TIER_TXN_HANGS))
        return NULL;
    for (uint32_t i = 0; i < open->count && open->t[i].first_offset < l->log_start; i++) {
        const struct producer_entry *e = producer_state_find(&l->producers, open->t[i].producer_id);
        uint32_t last =
            (e->batch_first + e->batch_count + PRODUCER_BATCHES_KEPT - 1u) % PRODUCER_BATCHES_KEPT;
        if (!e->batch_count || e->batches[last].last_offset < l->log_start)
            return &open->t[i];
    }
    return NULL;
}

// A restored broker leaves no gap before the take-over. It accepts no records until then, and its logs end where the store's do.
static bool is_gap_due(const struct tier *t)
{
    return t->log->tier->file.gap_due && t->env->port && !t->env->host->restored;
}

// A leader with an orphan is not ready, because the producer's next transaction would merge with the orphan.
bool tier_is_ready(const struct log *l)
{
    const struct tier *t = tier_of(l);
    return !t || !t->leads || !(t->joining || is_unsure(t) || first_orphan(t) || is_gap_due(t));
}

// The job also runs for a log that has lost its log start or its epochs, which the full listing in tier_join restores.
bool tier_join_is_due(const struct tier *t)
{
    bool has_role = t->leads || (t->env->host->clustered && t->log->leader_epoch >= 0);
    bool lacks = t->log->tier->unknown || !tier_has_epochs(t->log);
    return (lacks && t->env->port && has_role) || !tier_is_ready(t->log);
}

static bool is_later(int32_t epoch, int64_t end, int32_t than_epoch, int64_t than_end)
{
    return epoch != than_epoch ? epoch > than_epoch : end > than_end;
}

// Fills *out with the end of the newest history in the store: the last object of the highest epoch, or a mark that reaches at least as
// far. The caller has zeroed *out. out->end stays 0 if the store has nothing.
static int load_last(struct tier *t, struct log_history *out)
{
    struct tier_object last = {.epoch = -1};
    struct tier_mark mark = {.epoch = -1};
    for (uint32_t i = 0; i < t->objects_n; i++)
        if (is_later(t->objects[i].epoch, t->objects[i].end, last.epoch, last.end))
            last = t->objects[i];
    for (uint32_t i = 0; i < t->marks_n; i++)
        if (t->marks[i].is.epoch >= last.epoch && t->marks[i].is.offset > mark.offset)
            mark = t->marks[i].is;
    if (last.end > mark.offset)
        return load_history(t, last, out);
    out->log_start = out->end = mark.offset;
    return 0;
}

// Writes gap_due to sluice.tier. The log's end is made durable first, so that the file never forgets a gap whose filler a crash can undo.
static int note_gap(struct tier *t, bool due)
{
    struct log *l = t->log;
    if (!tier_lock(t, tier_cuts(t)))
        return -ECANCELED;
    int64_t end = l->appended.offset;
    log_flush(l);
    FIBER_AWAIT(&l->env->changed, reactor_now(t->env->r) + 1000 * MS,
                l->durable.offset >= end || l->env->failed);
    struct tier_file next = l->tier->file;
    next.gap_due = due;
    int rc = l->durable.offset < end ? -ETIMEDOUT : tier_write_state(l, next);
    tier_unlock(l);
    return !tier_alive(t) ? -ECANCELED : tier_failed(t, rc, "writing " TIER_FILE_NAME, NULL);
}

// Whether to leave a gap: consumers may have read records that were never uploaded, and would skip new records at those offsets. If the
// store has nothing, only the high leader epoch of a restore shows that the partition is not new. A mirror topic needs no gap, since it
// copies the lost records again. Nor does a log that knows its old end and continues there (engine/log/old_end.h).
static bool needs_gap(const struct log *l, const struct log_history *h)
{
    return (h->end || l->leader_epoch >= TIER_EPOCH_GAP) && !l->cfg.mirror && old_end_ahead(l) < h->end &&
           !SL_CANARY(TIER_NO_GAP);
}

// Step 3. A crash between the filler and the update of sluice.tier leads to a second gap, which does no harm.
static int leave_gap(struct tier *t)
{
    struct log *l = t->log;
    int64_t from = l->appended.offset;
    if (!t->gap_end || t->gap_end != from) {
        int rc = t->env->owner->leave_gap(l, t->env->host->gap);
        if (rc || !tier_alive(t))
            return rc ? rc : -ECANCELED;
        t->gap_end = l->appended.offset;
        sl_log(SL_WARN, "tier",
               "new records begin after a gap, because those that were not uploaded are lost partition=%s "
               "from=%lld log_end=%lld",
               t->name, (long long)from, (long long)t->gap_end);
    }
    return note_gap(t, false);
}

int tier_forget_gap(struct tier *t)
{
    const struct log *l = t->log;
    bool follows = t->shares_log && !t->leads && l->durable.offset > log_local_start(l);
    return l->tier->file.gap_due && follows ? note_gap(t, false) : 0;
}

// Step 1, after a full listing.
static int go_on_at_end(struct tier *t)
{
    struct log_history h = {0};
    uint32_t cuts = tier_cuts(t);
    if (!t->listed)
        return -EAGAIN;
    int rc = load_last(t, &h);
    if (!rc && tier_same(t, cuts) && t->leads && is_unsure(t) && needs_gap(t->log, &h))
        rc = note_gap(t, true);
    if (!rc && !(tier_same(t, cuts) && t->leads && is_unsure(t)))
        rc = -ECANCELED;
    if (!rc && h.end) {
        sl_log(
            SL_WARN, "tier",
            "the local log is empty, and continues at the end of the remote one partition=%s log_start=%lld "
            "log_end=%lld",
            t->name, (long long)h.log_start, (long long)h.end);
        t->joining = true;
        rc = tier_failed(t, t->env->owner->begin_after(t->log, &h), "continuing the remote log", NULL);
        t->joining = false;
    }
    if (!rc && t->log)
        tier_confirm(t->log);
    tier_history_free(&h);
    return rc;
}

// Step 2. The footer of the last remote object lists all aborted transactions that overlap it.
static int end_orphans(struct tier *t)
{
    struct tier_object o;
    struct tier_footer f = {0};
    uint32_t cuts = tier_cuts(t);
    int rc = tier_locate(t, t->log->log_start - 1, false, &o);
    rc = rc ? rc : tier_get_footer(t, &o, &f);
    for (const struct producer_txn *txn; !rc && tier_same(t, cuts) && t->leads && (txn = first_orphan(t));) {
        bool commit = true;
        for (uint32_t i = 0; i < f.aborted_n; i++)
            commit &= f.aborted[i].producer_id != txn->producer_id ||
                      f.aborted[i].first_offset != txn->first_offset;
        sl_log(
            SL_WARN, "tier",
            "a transaction's marker was lost, and is written again partition=%s producer_id=%lld result=%s",
            t->name, (long long)txn->producer_id, commit ? "commit" : "abort");
        rc = t->env->owner->end_transaction(t->log, txn->producer_id, commit);
    }
    tier_footer_free(&f);
    return rc;
}

int tier_join(struct tier *t)
{
    int rc = tier_join_is_due(t) ? tier_list(t, 0) : 0;
    if (!rc && t->leads && is_unsure(t))
        rc = go_on_at_end(t);
    if (!rc && tier_alive(t) && t->leads && first_orphan(t))
        rc = end_orphans(t);
    if (!rc && tier_alive(t) && t->leads && !is_unsure(t) && is_gap_due(t))
        rc = leave_gap(t);
    tier_changed(t);
    return rc;
}
