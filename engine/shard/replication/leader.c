// The leader's side of replication: it tracks its followers' progress from their fetches, and derives the high watermark and ISR changes
// from that. docs/internals/replication.md has the rules.
//
// Each fetch reports a follower's log end (leader_on_fetch). The lowest end of the awaited followers goes to acks_replicated, which moves
// the high watermark and completes appends. When a follower has caught up, has lagged for replica.lag.time.max.ms or is far slower than
// the others, the leader makes a *proposal*: a new ISR that engine/repl sends to the controller. There is at most one at a time.
//
// The ISR changes only with the metadata, never with the controller's response, so that it belongs to the same image as
// min.insync.replicas. While a proposal stands, the high watermark waits for the members of both sets. A withdrawn proposal may be made
// again after 100 ms. Below min.insync.replicas the high watermark stands still.
//
// An idle partition is *parked*: the follower's fetch session skips it until this file reports a change.
#include "engine/shard/shard_private.h"

#include <stdlib.h>

// The pause after a withdrawn proposal.
static const uint64_t QUIET_NS = 100ull * 1000 * 1000;
// A follower that has not fetched for this long has stopped fetching.
static const uint64_t SILENT_NS = 2ull * 1000 * 1000 * 1000;
// How long leader_awaits_resends stays true.
static const uint64_t RESENDS_NS = 10ull * 1000 * 1000 * 1000;

static struct progress *find(const struct leading *x, int32_t id)
{
    for (uint32_t i = 0; i < x->peers_n; i++)
        if (x->peers[i].is.id == id)
            return &x->peers[i];
    return NULL;
}

static bool proposing(const struct part *p)
{
    return list_linked(&p->replica->proposing);
}

// ---- the high watermark -----------------------------------------------------------------------------------------------------
// Returns whether the follower still fetches. One whose disk is full or stalled has stopped.
static bool fetches(const struct part *p, const struct progress *f)
{
    return f->fetched_at + SILENT_NS > reactor_now(p->s->r);
}

// Returns whether the high watermark waits for this follower. A follower that keeps up is waited for even before it is in the ISR, or it
// might never reach the high watermark.
static bool awaited(const struct part *p, const struct progress *f)
{
    bool proposed = proposing(p) && f->proposed;
    if (SL_CANARY(SHRINK_UNCOMMITTED) && proposing(p))
        return proposed;
    if (f->is.in_sync || SL_CANARY(PENDING_NOT_COUNTED))
        return f->is.in_sync;
    return proposed || (f->is.eligible && !f->catches_up && f->current_until > reactor_now(p->s->r) &&
                        fetches(p, f) && !slow_is_excluded(p, f));
}

// Passes the lowest end of the awaited followers on: INT64_MAX if there are none, and -1 if the ISR is too small.
static void advance(struct part *p)
{
    struct leading *x = &p->replica->lead;
    int32_t slowest = x->slowest;
    // The followers' ends refer to this log as it is, so it must not be truncated.
    SL_ASSERT(replica_leads(p) && !part_truncates(p));
    int64_t end = x->too_few && !SL_CANARY(MOVE_BELOW_MIN_ISR) ? -1 : INT64_MAX;
    for (uint32_t i = 0; i < x->peers_n; i++) {
        if (awaited(p, &x->peers[i]) && x->peers[i].end < end) {
            end = x->peers[i].end;
            slowest = x->peers[i].is.id;
        }
    }
    // `end` may fall: the followers can be ahead of this disk, and so of the high watermark, at which another follower joins.
    if (SL_CANARY(JOIN_NOT_RECOMPUTED) && end >= 0 && p->replicated != INT64_MAX)
        end = SL_MAX(end, p->replicated);
    if (end != p->replicated)
        acks_replicated(p, end);
    // Set only now, because the appends that were just completed had waited for the previous follower.
    x->slowest = slowest;
    slow_refresh(p);
}

int32_t leader_slowest_follower(const struct part *p)
{
    return p->replica && p->replica->lead.peers_n ? p->replica->lead.slowest : -1;
}

int64_t leader_low_watermark(const struct part *p)
{
    const struct leading *x = &p->replica->lead;
    struct log_ends e;
    log_get_ends(p->log, &e);
    for (uint32_t i = 0; i < x->peers_n; i++)
        if (x->peers[i].is.alive && (x->peers[i].is.in_sync || fetches(p, &x->peers[i])))
            e.log_start = SL_MIN(e.log_start, x->peers[i].log_start);
    return e.log_start;
}

// ---- proposals --------------------------------------------------------------------------------------------------------------
static bool may_propose(const struct part *p)
{
    return !proposing(p) && reactor_now(p->s->r) >= p->replica->lead.quiet_until;
}

static void log_proposal(const struct part *p)
{
    const struct leading *x = &p->replica->lead;
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n; f++)
        if (f->proposed != f->is.in_sync && replica_may_log(p))
            sl_log(SL_INFO, "repl",
                   "proposing to %s the ISR partition=%s-%d replica=%d replica_end=%lld leader_end=%lld "
                   "partition_epoch=%d reason=\"%s\"",
                   f->proposed ? "expand" : "shrink", log_topic(p->log), p->key.partition, f->is.id,
                   (long long)f->end, (long long)leader_own_end(p), x->partition_epoch,
                   f->proposed       ? "caught up"
                   : f->slow.removed ? "down, or far slower than the other replicas"
                                     : "not caught up within replica.lag.time.max.ms");
}

static void propose(struct part *p)
{
    struct leading *x = &p->replica->lead;
    SL_ASSERT(p->replica->role == REPLICA_LEADS && !proposing(p));
    log_proposal(p);
    x->proposal = (struct leader_proposal){.topic_id = p->key.topic_id,
                                           .partition = p->key.partition,
                                           .leader_epoch = p->replica->epoch,
                                           .partition_epoch = x->partition_epoch,
                                           .peers_n = x->peers_n};
    list_push_back(&p->s->row->proposals, &p->replica->proposing);
    part_owner(p)->proposes(part_owner(p));
}

// Proposes to add a follower that has reached both the high watermark and the start of this leader epoch. A new leader's high watermark
// may still be below what the last leader acknowledged, but the start of its epoch is not.
static void maybe_expand(struct part *p, struct progress *f)
{
    struct leading *x = &p->replica->lead;
    struct log_ends e;
    if (f->is.in_sync || !f->is.eligible || f->end < 0 || f->paced || !may_propose(p) ||
        slow_is_excluded(p, f))
        return;
    log_get_ends(p->log, &e);
    if ((f->end < e.high_watermark && !SL_CANARY(GROW_BEFORE_H)) ||
        (f->end < x->epoch_start && !SL_CANARY(EXPAND_BELOW_EPOCH_START)))
        return;
    // A follower that ends exactly at this log's start may have diverged records below that. It has to drop them first.
    if (f->end == e.log_start && f->log_start < f->end)
        return;
    for (uint32_t i = 0; i < x->peers_n; i++)
        x->peers[i].proposed = x->peers[i].is.in_sync;
    f->proposed = true;
    f->proposed_epoch = f->is.broker_epoch;
    propose(p);
}

static void expand_and_advance(struct part *p)
{
    struct leading *x = &p->replica->lead;
    for (struct progress *f = x->peers; f < x->peers + x->peers_n; f++)
        if (f->current_until > reactor_now(p->s->r) && fetches(p, f))
            maybe_expand(p, f);
    advance(p);
}

int64_t leader_own_end(const struct part *p)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    return e.appended_end;
}

void leader_check_lag(struct part *p)
{
    struct leading *x = &p->replica->lead;
    bool lags = false, slow = false;
    if (!x->peers_n)
        return;
    for (uint32_t i = 0; i < x->peers_n && may_propose(p); i++) {
        struct progress *f = &x->peers[i];
        f->proposed =
            f->is.in_sync && (f->end >= leader_own_end(p) || f->current_until > reactor_now(p->s->r));
        if (f->proposed == f->is.in_sync)
            continue;
        lags = true;
        SL_LOG_EVERY(
            1000, SL_WARN, "repl",
            "%s-%d: broker %d has not caught up within replica.lag.time.max.ms (it is at %lld of %lld)",
            log_topic(p->log), p->key.partition, f->is.id, (long long)f->end, (long long)leader_own_end(p));
    }
    for (struct progress *f = x->peers; f < x->peers + x->peers_n && !lags && may_propose(p); f++)
        if (f->is.in_sync && slow_is_excluded(p, f)) {
            f->proposed = false;
            slow = f->slow.removed = true;
        }
    if (lags || slow)
        propose(p);
    expand_and_advance(p);
}

void leader_each_proposal(struct shard *front,
                          void (*fn)(void *arg, struct part *p, struct leader_proposal *q), void *arg)
{
    list_foreach(n, &front->row->proposals)
    {
        struct replica *x = list_entry(n, struct replica, proposing);
        // The controller carries out a proposal at most once, because the proposal names the epochs in which it was made.
        SL_ASSERT(x->lead.proposal.leader_epoch == x->epoch &&
                  x->lead.proposal.partition_epoch == x->lead.partition_epoch);
        fn(arg, x->part, &x->lead.proposal);
    }
}

bool leader_proposed(const struct part *p, uint32_t peer, int32_t *id, int64_t *broker_epoch)
{
    SL_ASSERT(peer < p->replica->lead.peers_n);
    const struct progress *f = &p->replica->lead.peers[peer];
    *id = f->is.id;
    *broker_epoch = f->is.in_sync ? f->is.broker_epoch : f->proposed_epoch;
    return f->proposed;
}

void leader_withdraw(struct shard *front, const struct leader_proposal *q)
{
    struct part *p = shard_find(front, &q->topic_id, q->partition);
    if (!p || !proposing(p) || p->replica->epoch != q->leader_epoch ||
        p->replica->lead.partition_epoch != q->partition_epoch)
        return;
    list_remove(&p->replica->proposing);
    for (uint32_t i = 0; SL_CANARY(SHRINK_BY_ANSWER) && i < q->peers_n; i++)
        p->replica->lead.peers[i].is.in_sync = p->replica->lead.peers[i].proposed;
    p->replica->lead.quiet_until = reactor_now(front->r) + QUIET_NS;
    advance(p);
}

// ---- parked partitions: docs/internals/replication.md ---------------------------------------------------------------------------
static void unpark(struct part *p, struct progress *f)
{
    if (f->parked_session)
        watch_report_change(p, f->parked_reactor, f->parked_session);
    f->parked_session = 0;
}

void leader_unpark(struct part *p)
{
    for (uint32_t i = 0; i < p->replica->lead.peers_n; i++)
        unpark(p, &p->replica->lead.peers[i]);
}

// Fetches also drive the ISR's growth and the high watermark, so a partition is parked only if neither has anything left to do. A late
// fetch of an abandoned session can overwrite the follower's progress. The session that had parked the partition is then woken, to report
// it again.
bool leader_park(struct part *p, const struct shard_fetch *fetch, const struct shard_fetch_part *fp)
{
    struct progress *f = find(&p->replica->lead, fetch->who.broker);
    struct log_ends e;
    log_get_ends(p->log, &e);
    bool parks = fp->may_park && (f->is.in_sync || slow_stays_out(p, f)) &&
                 fp->fetch_offset == e.appended_end && fp->fetch_offset == e.high_watermark;
    if (!parks || f->parked_session != fetch->session || f->parked_reactor != fetch->from.reactor)
        unpark(p, f);
    if (parks) {
        f->parked_session = fetch->session;
        f->parked_reactor = fetch->from.reactor;
    }
    return parks;
}

// ---- metadata ---------------------------------------------------------------------------------------------------------------
void leader_end(struct part *p)
{
    leader_unpark(p);
    list_remove(&p->replica->proposing);
    list_remove(&p->replica->delayed);
    for (uint32_t i = 0; i < p->replica->lead.peers_n; i++)
        slow_detach(p, &p->replica->lead.peers[i]);
    free(p->replica->lead.peers);
    p->replica->lead = (struct leading){0};
}

// Forgets what the follower has reported.
static void forget(struct progress *f)
{
    f->end = f->log_start = -1;
    f->fetched_end = INT64_MAX;
    if (!f->is.in_sync)
        f->current_until = 0;
}

// Rebuilds the list of followers, and keeps the progress of those that remain. The replicas change only with the partition epoch.
static void peers_renew(struct part *p, const struct replica_lead *lead)
{
    struct leading *x = &p->replica->lead;
    struct progress *peers = calloc(lead->peers_n + 1, sizeof(*peers));
    if (!peers)
        sl_panic("shard %u: out of memory for a partition's replicas", p->s->cfg.shard);
    leader_unpark(p);
    for (uint32_t i = 0; i < lead->peers_n; i++) {
        struct progress *was = find(x, lead->peers[i].id);
        if (!was) {
            forget(&peers[i]);
            continue;
        }
        peers[i] = *was;
        peers[i].slow.removed &= !lead->peers[i].in_sync;
        was->slow.account = NULL;
        if (was->is.in_sync != lead->peers[i].in_sync)
            reactor_count(p->s->r, was->is.in_sync ? METRIC_ISR_SHRINKS : METRIC_ISR_EXPANDS, 1);
        reactor_count(p->s->r, METRIC_SLOW_REMOVALS, was->is.in_sync && peers[i].slow.removed);
    }
    // Those that remain have had their account cleared above, so this detaches only former replicas.
    for (uint32_t i = 0; i < x->peers_n; i++)
        slow_detach(p, &x->peers[i]);
    free(x->peers);
    x->peers = peers;
    x->peers_n = lead->peers_n;
    x->partition_epoch = lead->partition_epoch;
    x->hand_over_asked = lead->hand_over_asked;
    list_remove(&p->replica->proposing); // the proposal was carried out, or is out of date
}

// Takes a follower's new metadata. Its progress is forgotten if it has left the ISR, or if its broker was fenced or has registered again,
// since it may come back with fewer records.
static void peer_update(struct part *p, struct progress *f, const struct replica_peer *is)
{
    struct replica_peer was = f->is;
    f->is = *is;
    slow_attach(p, f);
    if (is->in_sync && !was.in_sync)
        f->current_until = reactor_now(p->s->r) + part_owner(p)->lag_ns;
    if (is->broker_epoch != was.broker_epoch || (was.alive && !is->alive) || (was.in_sync && !is->in_sync)) {
        forget(f);
        unpark(p, f);
    }
}

void leader_update(struct part *p, const struct replica_lead *lead, bool begins)
{
    struct leading *x = &p->replica->lead;
    SL_ASSERT(p->replica->role == REPLICA_LEADS && p->replica->epoch == lead->leader_epoch);
    if (begins) {
        leader_end(p);
        x->epoch_start = leader_own_end(p);
        x->slowest = -1;
        x->began_at = reactor_now(p->s->r);
    }
    if (begins || lead->partition_epoch != x->partition_epoch || lead->peers_n != x->peers_n)
        peers_renew(p, lead);
    x->min_in_sync = lead->min_in_sync;
    x->hand_over_moves = lead->hand_over_moves;
    x->hand_over_demotes = lead->hand_over_demotes;
    // Slow replicas are not removed with min.insync.replicas=1: another failure would leave one disk that acknowledges, where two did.
    x->removes_slow =
        lead->removes_slow && lead->min_in_sync >= 2 && x->peers_n >= 2 && !SL_CANARY(SLOW_REPLICA_STAYS);
    x->peers_in_sync = 0;
    for (uint32_t i = 0; i < x->peers_n; i++) {
        peer_update(p, &x->peers[i], &lead->peers[i]);
        x->peers_in_sync += lead->peers[i].in_sync;
    }
    if (x->too_few || (begins && lead->leader_epoch > 0))
        x->resends_until = reactor_now(p->s->r) + RESENDS_NS;
    if (x->too_few || begins)
        append_expect_first_batches(p);
    x->too_few = x->peers_in_sync + 1 < SL_MIN(lead->min_in_sync, x->peers_n + 1);
    x->throttled = lead->throttled;
    x->followers_throttle = lead->followers_throttle;
    x->rack = lead->rack;
    expand_and_advance(p);
}

void leader_expect_resends(struct part *p)
{
    if (p->replica->role == REPLICA_LEADS)
        p->replica->lead.resends_until = reactor_now(p->s->r) + RESENDS_NS;
}

bool leader_awaits_resends(const struct part *p)
{
    return reactor_now(p->s->r) < p->replica->lead.resends_until;
}

// ---- fetches ----------------------------------------------------------------------------------------------------------------
int16_t leader_check_follower(const struct part *p, const struct shard_reader *who, int32_t epoch)
{
    const struct progress *f = p->replica ? find(&p->replica->lead, who->broker) : NULL;
    // As in Kafka: with a matching epoch, the sender may be a new replica that this leader does not know yet.
    if (!f)
        return epoch >= 0 ? KERR_UNKNOWN_LEADER_EPOCH : KERR_NOT_LEADER_OR_FOLLOWER;
    // A fetch before version 15 has no broker epoch.
    if (who->broker_epoch < 0 || who->broker_epoch == f->is.broker_epoch)
        return KERR_NONE;
    return who->broker_epoch < f->is.broker_epoch ? KERR_NOT_LEADER_OR_FOLLOWER : KERR_UNKNOWN_LEADER_EPOCH;
}

// Returns whether a follower that has everything below `end` would go on with its catch-up fetcher (catch_up.h). Kafka's followers have
// none.
static bool stays_behind(const struct part *p, const struct progress *f, int64_t end)
{
    struct log_ends e;
    if (f->is.in_sync || !f->is.syncs)
        return false;
    log_get_ends(p->log, &e);
    return end < e.high_watermark;
}

void leader_on_fetch(struct part *p, const struct shard_reader *who, const struct shard_fetch_part *fp)
{
    struct progress *f = find(&p->replica->lead, who->broker);
    uint64_t now = reactor_now(p->s->r), lag = part_owner(p)->lag_ns;
    int64_t end = leader_own_end(p);
    SL_ASSERT(f && p->replica->role == REPLICA_LEADS);
    // Under load the log's end is always ahead. A follower that has reached the end as of its previous fetch was caught up at that time.
    if (fp->fetch_offset >= end)
        f->current_until = now + lag;
    else if (fp->fetch_offset >= f->fetched_end && !SL_CANARY(LAG_BY_APPENDED))
        f->current_until = SL_MAX(f->current_until, f->fetched_at + lag);
    f->paced =
        !f->is.in_sync && who->rack && who->rack == shard_rack(CATCH_UP_RACK, sizeof(CATCH_UP_RACK) - 1);
    f->catches_up = f->paced || stays_behind(p, f, fp->fetch_offset);
    f->fetched_at = now;
    f->fetched_end = end;
    f->end = fp->fetch_offset;
    f->log_start = fp->follower_start;
    slow_on_fetch(p, f, who->rack);
    maybe_expand(p, f);
    advance(p);
}

bool leader_holds_back(const struct part *p, const struct shard_reader *who)
{
    const struct progress *f = p->replica->lead.throttled ? find(&p->replica->lead, who->broker) : NULL;
    return f && !awaited(p, f) && throttle_until(&part_owner(p)->leader_throttle) > reactor_now(p->s->r);
}

void leader_on_sent(struct part *p, const struct shard_reader *who, const struct log_read *rd)
{
    struct progress *f = find(&p->replica->lead, who->broker);
    uint32_t bytes = rd->bytes;
    if (f && f->catches_up && !f->paced && bytes && !stays_behind(p, f, log_read_end(rd))) {
        f->catches_up = false;
        advance(p);
    }
    if (f)
        slow_on_sent(p, f, bytes);
    if (p->replica->lead.throttled)
        throttle_count(&part_owner(p)->leader_throttle, reactor_now(p->s->r), bytes);
}

void leader_on_unsent(struct part *p, uint32_t bytes)
{
    if (p->replica->role == REPLICA_LEADS && p->replica->lead.throttled)
        throttle_take_back(&part_owner(p)->leader_throttle, bytes);
}

int32_t leader_prefer(const struct part *p, uint64_t rack, int64_t offset)
{
    const struct leading *x = &p->replica->lead;
    const struct progress *best = NULL;
    if (!rack || rack == x->rack || !part_owner(p)->followers_serve)
        return -1;
    for (uint32_t i = 0; i < x->peers_n; i++) {
        const struct progress *f = &x->peers[i];
        bool has = f->is.in_sync && f->log_start <= offset && offset <= f->end;
        if (has && f->current_until > reactor_now(p->s->r) && f->is.rack == rack &&
            (!best || f->end > best->end))
            best = f;
    }
    return best ? best->is.id : -1;
}
