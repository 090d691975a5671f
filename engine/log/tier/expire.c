// Retention of a tiered log. The *log start* is the first offset that clients see, and the *local start* the first on this disk.
//
// Expiry (retention.ms and retention.bytes) moves the log start, and only the leader decides it (T6). tier_decide runs once in each
// *round*, the shard's periodic check of its logs, and computes the new log start from the listed objects and the local segments. work.c
// applies the result, and sweep.c deletes the objects. Expiry needs no request to the store, so it goes on during an outage.
//
// Local retention (local.retention.*) moves the local start, and each replica does that for itself (T3). tier_decide notes that segments
// are due. tier_trim then lists the store, and removes segments only as far as objects *fit*, which means that their leader epochs are
// this log's, and follow each other without a gap. In a cluster each object is first compared with the log (trust.c).
//
// The segments stay if the listing fails, if the store has another history of the partition, or if a replica's broker has no tiered
// storage. This file also rolls an idle active segment so that it can be uploaded, and updates the gauges.
#include "engine/log/tier/tier_private.h"

#include "engine/base/time_units.h"
#include "engine/io/shortage.h"
#include "engine/log/clean/repair.h"

#include <errno.h>

// ---- sizes --------------------------------------------------------------------------------------------------------------------
// Returns the bytes of the fitting objects that end in (from, upto]. An object that overlaps its predecessor counts as empty, so that no
// offset counts twice.
static uint64_t bytes_between(const struct tier *t, int64_t from, int64_t upto)
{
    struct chain c = tier_chain(t);
    uint64_t bytes = 0;
    int64_t counted = -1;
    for (uint32_t i = chain_behind(&c, from); i < c.n && c.objects[i].end <= upto; i++) {
        const struct tier_object *o = &c.objects[i];
        if (!chain_fits(&c, o))
            continue;
        if (o->base >= counted || SL_CANARY(TIER_COUNTS_TWICE)) {
            bytes += o->bytes;
            counted = o->end;
        }
    }
    return bytes;
}

static int64_t segment_end(const struct log *l, uint32_t i)
{
    return i + 1 < l->segments_n ? l->segments[i + 1]->base_offset : l->appended.offset;
}

// Returns the durable bytes of those among the first `n` segments that begin at or after offset `from`.
static uint64_t local_bytes(const struct log *l, int64_t from, uint32_t n)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n; i++)
        if (l->segments[i]->base_offset >= from)
            bytes += log_durable_position(l, l->segments[i]);
    return bytes;
}

void tier_measure(struct tier *t)
{
    static const enum metric_id GAUGES[TIER_GAUGES] = {METRIC_TIER_LAG_BYTES, METRIC_TIER_DELAYED_BYTES,
                                                       METRIC_TIER_REMOTE_BYTES, METRIC_TIER_HALTED};
    const struct log *l = t->log;
    uint64_t now[TIER_GAUGES] = {0};
    if (l) {
        t->remote_bytes = bytes_between(t, log_start_offset(l), INT64_MAX);
        bool uploads = t->leads && l->cfg.tiered && !l->cfg.copy_disabled && !t->env->host->read_only;
        if (uploads && l->segments_n) {
            int64_t end = tier_end(t);
            now[TIER_DELAYED] = local_bytes(l, SL_MAX(end, tier_delayed_from(t)), l->segments_n - 1);
            now[TIER_LAG] = local_bytes(l, end, l->segments_n - 1) - now[TIER_DELAYED];
        }
        now[TIER_BYTES] = t->leads ? t->remote_bytes : 0;
        now[TIER_HALTED] = tier_is_stopped(t);
    }
    for (int i = 0; i < TIER_GAUGES; i++) {
        reactor_count(t->env->r, GAUGES[i], now[i] - t->reported[i]);
        t->reported[i] = now[i];
    }
}

// ---- expiry -------------------------------------------------------------------------------------------------------------------
// Returns the offset at which the first `n` segments end, leaving out the active one; 0 if that leaves none.
static int64_t boundary(const struct log *l, uint32_t n)
{
    n = SL_MIN(n, l->segments_n ? l->segments_n - 1 : 0);
    return n ? l->segments[n]->base_offset : 0;
}

// Returns the log start after the expiry of records that are only remote. Objects expire while retention.bytes or more follow them, and
// then while they are older than retention.ms.
static int64_t expire_remote(const struct tier *t, int64_t start)
{
    const struct log *l = t->log;
    const struct log_config *cfg = &l->cfg;
    struct chain c = tier_chain(t);
    int64_t local = log_local_start(l), counted = -1;
    uint64_t behind = bytes_between(t, start, local) + local_bytes(l, local, l->segments_n);
    for (uint32_t i = chain_behind(&c, start); cfg->retention_bytes >= 0 && i < c.n; i++) {
        const struct tier_object *o = &c.objects[i];
        if (o->end > local || !chain_fits(&c, o) || (o->base < counted && !SL_CANARY(TIER_COUNTS_TWICE)))
            continue;
        behind -= o->bytes;
        counted = o->end;
        if (behind < (uint64_t)cfg->retention_bytes)
            break;
        start = o->end;
    }
    while (cfg->retention_ms >= 0 && start < local) {
        const struct tier_object *o = chain_find(&c, start);
        if (o)
            log_warn_of_future(t->log, o->base, o->newest_ms);
        if (!o || log_age_ms(l, o->newest_ms, SL_MIN(o->end, local)) <= cfg->retention_ms)
            break;
        start = SL_MIN(o->end, local);
    }
    return start;
}

// Switching tiering off normally deletes the records that are only remote. With uploads disabled it is instead the last step of a recall
// (`sluice tier recall`, which downloads those records). Then it deletes nothing, because a replica that the recall has missed would
// expire the records for all replicas (T18).
static bool ends_recall(const struct log *l)
{
    return !l->cfg.tiered && l->cfg.copy_disabled && !SL_CANARY(TIER_OFF_UNASKED);
}

static void remind_of_recall(struct tier *t)
{
    const struct log *l = t->log;
    uint64_t now = reactor_now(t->env->r);
    if (!ends_recall(l) || l->tier->unknown || log_start_offset(l) >= l->log_start || now < t->remind_at)
        return;
    t->remind_at = now + 600000 * MS;
    sl_log(
        SL_WARN, "tier",
        "tiering is off, but this broker has offsets %lld to %lld only in the remote store: run `sluice tier "
        "recall` here before you delete the store, or set remote.log.copy.disable=false to delete these "
        "records partition=%s",
        (long long)log_start_offset(l), (long long)l->log_start - 1, t->name);
}

// The caller holds life_lock. Sets *start to the log start that retention asks for. Local segments expire by age only when all remote
// records before them have expired.
static int decide_expiry(struct tier *t, int64_t *start)
{
    struct log *l = t->log;
    const struct retention_rule by_size = {.ms = -1, .bytes = l->cfg.retention_bytes},
                                by_both = {.ms = l->cfg.retention_ms, .bytes = l->cfg.retention_bytes};
    uint32_t n = 0;
    *start = l->cfg.tiered || ends_recall(l) ? log_start_offset(l) : log_local_start(l);
    if (!l->cfg.deletes)
        return 0;
    *start = expire_remote(t, *start);
    if (l->cfg.retention_bytes >= 0 &&
        local_bytes(l, log_local_start(l), l->segments_n) >= (uint64_t)l->cfg.retention_bytes)
        *start = SL_MAX(*start, log_local_start(l));
    int rc = log_count_expired(l, *start >= log_local_start(l) ? &by_both : &by_size, &n);
    if (!rc && boundary(l, n) > log_local_start(l))
        *start = SL_MAX(*start, boundary(l, n));
    return rc;
}

// ---- local retention ----------------------------------------------------------------------------------------------------------
// Whether local retention applies to the log.
static bool trims(const struct tier *t)
{
    const struct log_config *c = &t->log->cfg;
    return t->env->port && c->tiered && !c->copy_disabled;
}

// The caller holds life_lock. Sets *n to the number of segments, from the oldest on, that need not stay on the disk.
static int count_unwanted(struct tier *t, uint32_t *n)
{
    const struct log_config *c = &t->log->cfg;
    struct retention_rule rule = {.ms = c->retention_ms, .bytes = c->retention_bytes};
    if (trims(t))
        rule = (struct retention_rule){
            .ms = c->local_retention_ms, .bytes = c->local_retention_bytes, .local = true};
    *n = 0;
    int rc = c->deletes || trims(t) ? log_count_expired(t->log, &rule, n) : 0;
    // A corrupt segment that cannot be repaired goes early, since the store's copy replaces it. A follower learns what is uploaded only
    // in tier_trim, and the object with the corrupt records may end in its next segment, so it counts that one too.
    for (uint32_t i = 0; trims(t) && i + 1 < t->log->segments_n; i++)
        if (t->log->segments[i]->damage.no_copy && (!t->leads || segment_end(t->log, i) <= tier_end(t)))
            *n = SL_MAX(*n, i + 1 + !t->leads);
    return rc;
}

// Whether records in the active segment have waited segment.ms for their upload. Their own timestamps do not say that, so the wait counts
// from the round that first saw them, or after a restart from the file's last write.
static bool is_overdue(struct tier *t)
{
    struct log *l = t->log;
    struct segment *s = log_active(l);
    if (!trims(t) || t->env->host->read_only || !s || !s->size || SL_CANARY(TIER_IDLE_NOT_ROLLED))
        return false;
    if (t->filling_base != s->base_offset) {
        int64_t now = reactor_wall_ms(t->env->r), written = now;
        bool recovered = t->filling_base < 0;
        t->filling_base = s->base_offset;
        t->filling_since_ms = recovered && !segment_modified_ms(s, &written) ? SL_MIN(now, written) : now;
    }
    return s == log_active(l) &&
           reactor_wall_ms(t->env->r) - t->filling_since_ms >= l->cfg.segment_ms - s->jitter_ms;
}

// Rolls the active segment if it is overdue, or if retention lets all `n` segments go. As in Kafka, retention rolls only once all earlier
// records are uploaded or expired, so that an outage of the store does not make many small segments.
static int roll_if_due(struct tier *t, uint32_t n)
{
    struct log *l = t->log;
    bool unwanted = n && n == l->segments_n && tier_end(t) >= log_active(l)->base_offset;
    if (!unwanted && !is_overdue(t))
        return 0;
    int rc = log_roll(l);
    return io_is_no_space(rc) || rc == -EAGAIN ? 0 : rc;
}

// Whether to skip the log in this round. A repair may hold life_lock for hours, and the round would keep the shard's other logs waiting.
// Other holders of the lock are waited for.
static bool is_held_for_long(const struct log *l)
{
    return l->life_lock.held && (l->cfg.compacted || log_doubted_segment(l, -1));
}

// Whether tier_trim should run, and list the store, for the segments below `end`. A follower that has rolled at another offset than its
// leader waits for an object until the leader's next roll, which may be days away. So while the same segments wait, a follower lists at
// doubling intervals, unless its disk is short of space.
static bool is_trim_due(struct tier *t, int64_t end)
{
    enum { MOST_ROUNDS = 32 };
    if (end != t->unwanted_end)
        t->unwanted_rounds = 0;
    else if (!t->trim_due) // otherwise the last listing is still to come, or has failed
        t->unwanted_rounds++;
    t->unwanted_end = end;
    uint32_t rounds = t->unwanted_rounds;
    bool has_turn = (rounds & (rounds - 1)) == 0 || rounds % MOST_ROUNDS == 0;
    return end > log_local_start(t->log) &&
           (has_turn || t->trim_due || t->leads || t->env->logs->short_of_space);
}

int tier_decide(struct tier *t)
{
    struct log *l = t->log;
    uint32_t n = 0, changes = t->changes;
    int64_t start = 0;
    t->expire_to = 0;
    if (l->cfg.provisional || !tier_is_ready(l) || is_held_for_long(l) || !tier_lock(t, tier_cuts(t)))
        return 0;
    log_settle_start(l);
    remind_of_recall(t);
    int rc = count_unwanted(t, &n);
    rc = rc ? rc : roll_if_due(t, n);
    tier_check_delay(t);
    t->trim_due = is_trim_due(t, trims(t) && n ? segment_end(l, n - 1) : 0);
    if (!rc && t->leads && !l->tier->unknown && !tier_awaits_epochs(t))
        rc = decide_expiry(t, &start);
    if (!rc && start > log_start_offset(l)) {
        t->expire_to = SL_MIN(start, l->visible.offset);
        t->decided_at = changes;
    }
    tier_unlock(l);
    return rc;
}

static bool is_unrepairable_below(const struct log *l, int64_t offset)
{
    for (uint32_t i = 0; i < l->segments_n && l->segments[i]->base_offset < offset; i++)
        if (l->segments[i]->damage.no_copy)
            return true;
    return false;
}

// Removes the local segments that may go. The caller holds life_lock, and has just listed the store. Sets *waits if more segments could
// go once the next object has been compared with the log.
static int trim_locked(struct tier *t, bool *waits)
{
    struct log *l = t->log;
    struct tier_facts now;
    uint32_t n = 0;
    int rc = trims(t) ? count_unwanted(t, &n) : 0;
    if (rc || t->halted || l->tier->unknown || !t->env->host->facts(t->env->r, l, &now, NULL))
        return rc;
    // A move of the log start is still on its way through the journal. Once `remote` is set, it would move only the local start.
    if (!l->tier->file.remote && l->floor > l->log_start)
        return 0;
    struct chain c = tier_chain(t);
    int64_t from = log_local_start(l),
            limit = SL_MIN(boundary(l, n), SL_MIN(l->visible.offset, l->durable.offset));
    int64_t to = SL_CANARY(TIER_DROP_UNLISTED) ? limit : chain_end(&c, from, limit);
    if (SL_CANARY(TIER_DROP_INSIDE) && chain_end(&c, from, INT64_MAX) > limit)
        to = limit;
    // The store must also have the object before the local start. Otherwise it may be another store than the one used so far (T3).
    if (to <= from ||
        (from > log_start_offset(l) && !chain_find(&c, from - 1) && !SL_CANARY(TIER_OTHER_STORE)))
        return 0;
    if (!now.all_tier && !SL_CANARY(TIER_MIXED_DROPS)) {
        SL_LOG_EVERY(600000, SL_WARN, "tier",
                     "local segments are kept: a broker with a replica has no tiered storage partition=%s",
                     t->name);
        return 0;
    }
    *waits = to > tier_compared_end(t) && !SL_CANARY(TIER_DROP_UNLISTED) && !SL_CANARY(TIER_DROP_INSIDE);
    if (*waits && (to = chain_end(&c, from, tier_compared_end(t))) <= from)
        return 0;
    struct tier_file next = l->tier->file;
    next.log_start = log_start_offset(l);
    next.remote = true;
    rc = log_ensure_snapshot(l, log_segment_for(l, to, NULL)->base_offset);
    // Go on without the producer snapshot if removing segments is what frees the disk, or ends the corruption. Only a truncation would
    // miss the snapshot.
    if (io_is_no_space(rc) || (rc == -EBADMSG && is_unrepairable_below(l, to)))
        rc = 0;
    if (!rc && (!l->tier->file.remote || !l->tier->has_file))
        rc = tier_write_state(l, next);
    return rc ? rc : tier_remove_local(l, to, reactor_now(t->env->r) + 1000 * MS);
}

int tier_trim(struct tier *t)
{
    struct log *l = t->log;
    uint32_t cuts = tier_cuts(t);
    int64_t from = log_local_start(l);
    // Without the epoch before the local start no object fits there, and only a full listing restores that epoch.
    bool whole = from > log_start_offset(l) && epoch_cache_for_offset(&l->epochs, from - 1) < 0;
    int rc = tier_list(t, whole ? 0 : from);
    if (!rc && tier_has_misfits(t, from, l->visible.offset))
        rc = tier_check_epochs(t);
    for (bool waits = true; waits && !rc;) {
        if (!tier_lock(t, cuts))
            return -ECANCELED;
        waits = false;
        rc = trim_locked(t, &waits);
        t->trim_due = rc != 0 || waits || tier_upload_is_due(t);
        tier_unlock(l);
        tier_changed(t);
        rc = tier_local_failed(t, rc, from, "removing local segments");
        if (!rc && waits)
            rc = tier_alive(t) ? tier_compare_next(t) : -ECANCELED;
    }
    return rc == -EPERM ? 0 : rc;
}
