// Decides when an append gets its response, and advances the high watermark. Rule S6 requires that every response waits for an offset,
// so that nothing is acknowledged that a crash could undo.
//
// The *durable end* is what this broker's own disk holds. The high watermark is what every in-sync replica holds, this one among them.
// acks=1 waits for the first, acks=all for both, and acks=0 for nothing. An append passes through two lists of its partition:
//
//              durable                    replicated
//   waiting ───────────► replicating ─────────────────► response
//      │ acks=1, or the high watermark is there too          ▲
//      └─────────────────────────────────────────────────────┘
//
// The shard queues the appends that wait for the journal (`inflight`), and advances each partition's durable end as the journal's writes
// complete. With write caching the log's *safe end*, up to which a kill loses nothing, stands in for the durable end
// (engine/log/cached.h). Without other replicas both offsets move at the same moment, and nothing is ever `replicating`.
//
// An append whose timeout passes in `replicating` gets REQUEST_TIMED_OUT. If the shard stops or the leadership is lost, it gets
// NOT_LEADER_OR_FOLLOWER. In those cases the records are in the log, and may yet be replicated. A waiting append also fails if its
// partition is deleted or its log directory fails.
#include "engine/shard/shard_private.h"
#include "engine/shard/fetch/unstable.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"
#include "engine/shard/health/slow_brokers.h"

#include <stdlib.h>

enum { OVERDUE_LOOK_MS = 5 }; // the least time between two scans for timed-out appends
enum { SLOW_FOLLOWER_LOG_MS = 10000 };
// The reactor may *nap*: small appends do not wake it while the journal cannot start a write. An append that is large, replicated or
// cached turns that off for NO_NAPS_MS.
enum { NAP_BATCH_BYTES = 8 << 10, NO_NAPS_MS = 100 };

// Returns the i-th oldest append that waits for the journal. The ring's size is a power of two.
static struct inflight *inflight_at(const struct shard *s, uint32_t i)
{
    return &s->inflight[(s->inflight_head + i) & (s->inflight_cap - 1)];
}

static struct inflight inflight_pop(struct shard *s)
{
    struct inflight f = *inflight_at(s, 0);
    s->inflight_head = (s->inflight_head + 1) & (s->inflight_cap - 1);
    s->inflight_n--;
    return f;
}

static void inflight_add(struct shard *s, struct part *p, uint64_t sequence, int64_t end_offset)
{
    if (s->inflight_n == s->inflight_cap) {
        uint32_t cap = s->inflight_cap ? s->inflight_cap * 2 : 1024;
        struct inflight *ring = malloc(cap * sizeof(*ring));
        if (!ring)
            sl_panic("shard %u: out of memory for appends in flight", s->cfg.shard);
        for (uint32_t i = 0; i < s->inflight_n; i++)
            ring[i] = *inflight_at(s, i);
        free(s->inflight);
        s->inflight = ring;
        s->inflight_cap = cap;
        s->inflight_head = 0;
    }
    *inflight_at(s, s->inflight_n++) = (struct inflight){
        .sequence = sequence, .part = p, .end_offset = end_offset, .since = reactor_now(s->r)};
    p->refs++;
}

void acks_push(struct shard *s, struct part *p, const struct log_append *la)
{
    // Followers and cached writes do not wait for the journal, and large batches are better copied while the disk writes.
    if (la->bytes >= NAP_BATCH_BYTES || p->replicated != INT64_MAX || log_get_config(p->log)->write_caching)
        s->naps_from = reactor_now(s->r) + NO_NAPS_MS * MS;
    if (la->sequence)
        inflight_add(s, p, la->sequence, la->last_offset + 1);
    if (!p->replica)
        return;
    caching_on_append(p, la);
    slow_on_append(p, la->last_offset + 1);
    if (replica_leads(p)) // the followers write while this disk does
        watch_appended(p, la->bytes);
}

uint64_t acks_nap_ns(const struct shard *s)
{
    uint64_t ns = s->cfg.coalesce_ns;
    for (uint32_t i = 0; i < s->row->n; i++) {
        const struct shard *dir = s->row->shards[i];
        if (!dir->journal || reactor_now(s->r) < dir->naps_from)
            return 0;
        ns = SL_MIN(ns, journal_busy_for(dir->journal));
    }
    return ns;
}

void acks_on_flushed(void *ctx, struct log *l, int64_t end_offset, uint64_t sequence)
{
    inflight_add(ctx, log_user(l), sequence, end_offset);
    background_start(ctx);
}

// Whether the append waits for the high watermark. During a leadership transfer acks=1 may have to, as well.
static bool wants_all(const struct part *p, const struct shard_append_part *ap)
{
    return ap->req->acks == -1 || (ap->req->acks == 1 && hand_over_awaits_followers(p));
}

// ---- waiting for the other replicas -----------------------------------------------------------------------------------
// Takes the append off the list, and notes in its request how long and for which follower it has waited. A slow follower is logged
// here, since the producer may have given up.
static void replicating_remove(struct part *p, struct shard_append_part *ap)
{
    struct shard_append *a = ap->req;
    uint64_t since = SL_MAX(SL_MAX(a->t_taken, a->t_appended), a->t_durable);
    list_remove(&ap->node);
    a->t_replicated = SL_MAX(reactor_now(p->s->r), since);
    a->awaited = ap;
    a->follower = leader_slowest_follower(p);
    if (sl_likely(a->t_replicated - since < SLOW_FOLLOWER_MS * MS) || a->follower < 0)
        return;
    reactor_count(p->s->r, METRIC_SLOW_FOLLOWER_WAITS, 1);
    SL_LOG_EVERY(SLOW_FOLLOWER_LOG_MS, SL_WARN, "repl",
                 "a slow follower delays acks=all writes partition=%s-%d follower=%d waited_ms=%llu",
                 log_topic(p->log), p->key.partition, a->follower,
                 (unsigned long long)((a->t_replicated - since) / MS));
}

static void release_replicated(struct part *p, int64_t high_watermark)
{
    struct list_node *n;
    while ((n = list_first(&p->replicating))) {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        if (ap->wait_offset > high_watermark)
            return;
        replicating_remove(p, ap);
        append_finish(p->s, ap, KERR_NONE, NULL);
    }
    list_remove(&p->lagging_node);
}

// Returns when the append times out, in ns on the reactor's clock. Coordinators and the metadata log wait as long as it takes.
static uint64_t deadline(const struct shard_append *a)
{
    uint64_t ms = a->timeout_ms > 0 ? (uint64_t)a->timeout_ms : 0;
    return a->internal ? UINT64_MAX : SL_MAX(a->t_taken, a->t_appended) + ms * MS;
}

// Makes the timer for timeouts fire at `when`, unless it is set for an earlier time.
static void arm_overdue(struct shard *s, uint64_t when)
{
    if (when == UINT64_MAX || (s->overdue_at && s->overdue_at <= when))
        return;
    s->overdue_at = SL_MAX(when, 1ull);
    timer_set(s->r, &s->overdue, when);
}

static void replicating_add(struct part *p, struct shard_append_part *ap)
{
    struct shard *s = p->s;
    if (p->closing || s->stopping) { // the high watermark will not be reported any more
        append_unsure(s, ap, p->closing ? KERR_UNKNOWN_TOPIC_OR_PARTITION : KERR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    __atomic_store_n(&ap->stored, true, __ATOMIC_RELEASE);
    list_push_back(&p->replicating, &ap->node);
    if (!list_linked(&p->lagging_node))
        list_push_back(&s->lagging, &p->lagging_node);
    arm_overdue(s, deadline(ap->req));
}

// Fails the partition's appends whose timeout has passed. Returns the next timeout, or UINT64_MAX.
static uint64_t part_overdue(struct part *p, uint64_t now)
{
    uint64_t next = UINT64_MAX;
    list_foreach_safe(n, &p->replicating)
    {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        uint64_t due = deadline(ap->req);
        if (due > now) {
            next = SL_MIN(next, due);
            continue;
        }
        replicating_remove(p, ap);
        append_unsure(p->s, ap, KERR_REQUEST_TIMED_OUT);
    }
    if (list_empty(&p->replicating))
        list_remove(&p->lagging_node);
    return next;
}

static void overdue(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, overdue);
    uint64_t now = reactor_now(s->r), next = UINT64_MAX;
    s->overdue_at = 0;
    list_foreach_safe(n, &s->lagging)
    {
        next = SL_MIN(next, part_overdue(list_entry(n, struct part, lagging_node), now));
    }
    arm_overdue(s, next == UINT64_MAX ? next : SL_MAX(next, now + OVERDUE_LOOK_MS * MS));
}

void acks_init(struct shard *s)
{
    list_init(&s->lagging);
    timer_init(&s->overdue, overdue);
}

void acks_stop(struct shard *s)
{
    timer_cancel(s->r, &s->overdue);
}

void acks_fail_all(struct part *p, int16_t error)
{
    struct list_node *n;
    while ((n = list_first(&p->replicating))) {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        replicating_remove(p, ap);
        append_unsure(p->s, ap, error);
    }
    list_remove(&p->lagging_node);
}

// After a leadership transfer: acknowledges the clients' appends up to the offset `end`, which the followers that can lead from now on
// have, although this disk may lack them. Those with acks=all are acknowledged only if `all` is set.
void acks_handed_over(struct part *p, int64_t end, bool all)
{
    list_splice_back(&p->waiting, &p->replicating); // the caller fails those that remain
    list_foreach_safe(n, &p->waiting)
    {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        if (ap->wait_offset > end || (ap->req->acks < 0 && !all) ||
            ap->req->internal) // coordinators are unloaded, and their successors retry
            continue;
        list_remove(n);
        append_finish(p->s, ap, KERR_NONE, NULL);
    }
}

// Acknowledges the durable appends with acks=1 that no longer have to wait for the followers.
void acks_release_durable(struct part *p)
{
    list_foreach_safe(n, &p->replicating)
    {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        if (wants_all(p, ap))
            continue;
        replicating_remove(p, ap);
        append_finish(p->s, ap, KERR_NONE, NULL);
    }
    if (list_empty(&p->replicating))
        list_remove(&p->lagging_node);
}

void acks_change_shard(struct part *p)
{
    if (!list_linked(&p->lagging_node))
        return;
    list_remove(&p->lagging_node);
    list_push_back(&p->s->lagging, &p->lagging_node);
    if (!p->s->stopping)
        arm_overdue(p->s, reactor_now(p->s->r));
}

// ---- the durable end and the high watermark -----------------------------------------------------------------------------
// Returns the offset up to which this replica's own storage is good enough for a response.
static int64_t stored_end(const struct part *p, const struct log_ends *e)
{
    return log_get_config(p->log)->write_caching ? log_safe_end(p->log) : e->durable_end;
}

// Takes the appends up to the offset `stored` off `waiting`, in order. Each gets its response, or goes on to wait for the followers.
static void release_stored(struct part *p, int64_t stored, int64_t high_watermark)
{
    struct list_node *n;
    while ((n = list_first(&p->waiting))) {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        if (ap->wait_offset > stored)
            break;
        list_remove(n);
        ap->req->t_written = p->s->written_ns;
        ap->req->t_durable = p->s->durable_ns;
        if (wants_all(p, ap) && sl_unlikely(ap->wait_offset > high_watermark))
            replicating_add(p, ap);
        else
            append_finish(p->s, ap, KERR_NONE, NULL);
    }
}

// Returns this replica's limit for the high watermark. Followers may be ahead of this disk, but records that are only in this process's
// memory do not count: after a crash the leader could return without them, and make its followers truncate them.
static int64_t own_end(const struct part *p, const struct log_ends *e)
{
    return p->replica && SL_CANARY(HW_ABOVE_OWN_DISK) ? e->appended_end : log_safe_end(p->log);
}

// Raises the high watermark to the lower of this replica's end and the other in-sync replicas', wakes waiting fetches, and returns the
// high watermark. `bytes` is how many this replica has newly stored. While the high watermark lags, it is not known how many bytes lie
// below it. So the fetches are notified of all that were hidden, and wait again if they find too little.
static int64_t part_visible(struct part *p, const struct log_ends *e, uint64_t bytes)
{
    int64_t end = own_end(p, e), hw = SL_MIN(end, p->replicated);
    p->hidden += bytes;
    if (hw <= e->high_watermark)
        return e->high_watermark;
    log_set_high_watermark(p->log, hw);
    // If no bytes were counted, the records are from before the broker's start, and their size is unknown.
    int64_t shown = p->hidden ? (int64_t)SL_MIN(p->hidden, (uint64_t)INT32_MAX) : INT32_MAX;
    struct log_ends now;
    log_get_ends(p->log, &now);
    watch_arrived(p, shown, unstable_advance(&p->unstable, e, &now, shown));
    // With followers that always lag, the high watermark never reaches the end. So the older bytes are forgotten whenever it passes
    // hidden_mark, the offset below which they lie.
    if (hw == end || hw >= p->hidden_mark) {
        p->hidden = p->hidden_older = hw == end ? 0 : p->hidden - p->hidden_older;
        p->hidden_mark = e->appended_end;
    }
    return hw;
}

// This replica has stored `bytes` more: on its disk if `durable`, else in the cache ring, the page-cache files of write caching.
static void part_on_stored(struct part *p, uint64_t bytes, bool durable)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    int64_t hw = e.high_watermark;
    if (hw < own_end(p, &e))
        hw = part_visible(p, &e, bytes);
    release_stored(p, stored_end(p, &e), hw);
    if (p->replica) {
        slow_on_stored(p, bytes, durable);
        release_replicated(p, hw);
        follower_tell_idle(p);
    }
}

// Moves the durable end as far as both the journal and the log's direct writes, which go straight to the segment, have come.
static void part_advance_durable(struct part *p)
{
    uint64_t bytes = log_durable_to(p->log, p->journal_end);
    if (bytes)
        part_on_stored(p, bytes, true);
}

void acks_on_ring_written(void *ctx, struct ring_stream *stream, uint64_t bytes)
{
    struct shard *s = ctx;
    struct part *p = log_user(log_of_stream(stream));
    if (s->env.failed)
        return;
    s->written_ns = s->durable_ns = reactor_now(s->r);
    p->refs++;
    part_on_stored(p, bytes, false);
    shard_part_unref(p);
}

void acks_replicated(struct part *p, int64_t end)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    p->replicated = end;
    release_replicated(p, part_visible(p, &e, 0));
}

// The journal calls this when every commit group up to `sequence` is on disk.
void acks_on_durable(void *ctx, uint64_t sequence)
{
    struct shard *s = ctx;
    s->written_ns = journal_started_ns(s->journal);
    s->durable_ns = io_now_ns(reactor_io(s->r));
    while (s->inflight_n && s->inflight[s->inflight_head].sequence <= sequence) {
        struct inflight f = inflight_pop(s);
        f.part->journal_end = f.end_offset;
        part_advance_durable(f.part);
        shard_part_unref(f.part);
    }
    fiber_cond_broadcast(&s->env.changed);
    catch_up_on_durable(s, sequence);
    writeback_look(s);
}

// A direct write of the log has ended.
void acks_on_direct_done(void *ctx, struct log *l)
{
    struct part *p = log_user(l);
    (void)ctx;
    p->refs++;
    part_advance_durable(p);
    shard_part_unref(p);
}

// After a failure of the journal: drops the partition references of the appends in flight. background_fail has sent their responses.
void acks_forget(struct shard *s)
{
    while (s->inflight_n)
        shard_part_unref(inflight_pop(s).part);
}

void acks_wait(struct part *p, struct shard_append_part *ap, int64_t offset)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    ap->wait_offset = offset;
    bool own = ap->req->acks == 0 || offset <= stored_end(p, &e);
    bool early = SL_CANARY(ANSWER_BEFORE_DURABLE);
    if (!own && !early)
        list_push_back(&p->waiting, &ap->node);
    else if (!early && wants_all(p, ap) && sl_unlikely(offset > e.high_watermark))
        replicating_add(p, ap);
    else
        append_finish(p->s, ap, KERR_NONE, NULL);
}
