// Drains a partition before a planned change of its leader, so that no acknowledged record is lost or stored twice. hand_over.h has the
// states, and engine/repl/hand_overs.c calls the steps.
//
// 1. hand_over_begin notes the log's end. From then on clients' appends are *held*: queued, but neither stored nor refused.
// 2. hand_over_step waits until the high watermark has reached that end or, where the leader's disk is not waited for, the followers
//    have.
// 3. The partition is then ready, and the request to the controller is due.
// 4. When the metadata names the successor, hand_over_complete acknowledges what the new ISR has. The role ends, and the held appends
//    fail with NOT_LEADER_OR_FOLLOWER (replica.c).
//
// If step 2 takes 3 s, a shutdown or a failure goes ahead anyway. Other causes are postponed by 10 s, and the held appends are stored. If
// the controller does not act within 3 s, appends are no longer held either, except in a shutdown, but acks=1 keeps waiting for the
// followers. A *move* is a reassignment that removes this leader.
#include "engine/shard/replication/hand_over.h"

#include "engine/base/time_units.h"
#include "engine/shard/health/health.h"
#include "engine/shard/shard_private.h"

// The pauses after a postponed or refused hand-over, between two requests, and between two checks of a waiting partition.
static const uint64_t AFTER_CANCEL_NS = 10000 * MS, RESEND_NS = 100 * MS, POLL_NS = 50 * MS;
// A healthy hand-over has ended by then. After that a move stops waiting for the replicas that it removes, and a shutdown stops waiting
// for other partitions.
static const uint64_t USUAL_NS = 250 * MS;
// How long a demotion or a move waits for the leader's own disk alone.
static const uint64_t OWN_DISK_NS = 2000 * MS;

const struct hand_over *hand_over_of(const struct part *p)
{
    return &p->replica->hand_over;
}

bool hand_over_is_asked(const struct part *p)
{
    return p->replica->lead.hand_over_asked && p->replica->lead.peers_in_sync;
}

bool hand_over_is_pending(const struct part *p)
{
    return p->replica && p->replica->hand_over.phase != HAND_OVER_IDLE;
}

// Below min.insync.replicas the high watermark stands still, so acks=1 cannot wait for it.
bool hand_over_awaits_followers(const struct part *p)
{
    return hand_over_is_pending(p) && !p->replica->lead.too_few && !SL_CANARY(HAND_OVER_ACKS_ALONE);
}

// A producer with acks=0 would not resend a held batch after it fails. Coordinators have to append until they are unloaded.
static bool is_holdable(const struct shard_append_part *ap)
{
    return ap->req->acks && !ap->req->internal;
}

static bool stops(const struct part *p)
{
    return reactor_group_stopping(reactor_get_group(p->s->r));
}

bool hand_over_holds_back(struct part *p, struct shard_append_part *ap)
{
    if (p->replica && sl_unlikely(stops(p)) && replica_leads(p) && hand_over_of(p)->cause != HAND_OVER_STOP)
        hand_over_review(p); // replica_owner notices a shutdown only at the end of the turn
    if (!p->replica || !p->replica->hand_over.holds || !is_holdable(ap) || part_owner(p)->suspended)
        return false;
    list_push_back(&p->replica->held_back, &ap->node);
    return true;
}

static void end_hold(struct part *p)
{
    p->replica->hand_over.holds = false;
    list_splice_back(&p->held, &p->replica->held_back);
    append_resume(p);
    background_start(p->s);
}

// Also holds the appends that already wait for memory or space, since they are not stored yet. Only the first may be under way.
static void hold_queued(struct part *p)
{
    list_foreach_safe(n, &p->held)
    {
        if (n == list_first(&p->held) || !is_holdable(list_entry(n, struct shard_append_part, node)))
            continue;
        list_remove(n);
        list_push_back(&p->replica->held_back, n);
    }
}

// ---- the followers ----------------------------------------------------------------------------------------------------------
// Returns whether the follower can be elected after the hand-over.
static bool stays(const struct part *p, const struct progress *f)
{
    if (f->is.leaves && p->replica->lead.hand_over_moves && hand_over_of(p)->cause <= HAND_OVER_ELECTION)
        return false;
    return f->is.in_sync || (list_linked(&p->replica->proposing) && f->proposed);
}

// Of the followers that stay, returns the one that is furthest below `end`, or -1 if all have reached it.
static int32_t follower_below(const struct part *p, int64_t end)
{
    const struct leading *x = &p->replica->lead;
    int32_t id = -1;
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n; f++)
        if (stays(p, f) && f->end < end) {
            id = f->is.id;
            end = f->end;
        }
    return id;
}

// Returns whether an election has to wait for a *trial*: a follower that has been behind for longer than a hold lasts must first show,
// while no append is held, that it can catch up within that time.
static bool awaits_trial(const struct part *p)
{
    const struct hand_over *h = hand_over_of(p);
    const struct leading *x = &p->replica->lead;
    uint64_t now = reactor_now(p->s->r);
    if ((now < h->trial_until && follower_below(p, h->end) < 0) || SL_CANARY(HOLD_IN_VAIN))
        return false;
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n; f++)
        if (stays(p, f) && f->end < leader_own_end(p) &&
            f->current_until + HAND_OVER_WAIT_NS < now + part_owner(p)->lag_ns)
            return true;
    return false;
}

// ---- beginning and ending ---------------------------------------------------------------------------------------------------
// A leader that leaves because of its disk does not wait for that disk.
static bool awaits_own_disk(enum hand_over_cause cause)
{
    return cause == HAND_OVER_ELECTION || cause == HAND_OVER_STOP;
}

bool hand_over_may_begin(const struct part *p, enum hand_over_cause cause)
{
    const struct hand_over *h = hand_over_of(p);
    return cause > h->cause && h->phase != HAND_OVER_READY &&
           (cause > h->postponed || reactor_now(p->s->r) >= h->not_before) &&
           (cause != HAND_OVER_ELECTION || !awaits_trial(p));
}

void hand_over_begin(struct part *p, enum hand_over_cause cause)
{
    struct replica *x = p->replica;
    SL_ASSERT(replica_leads(p) && cause > x->hand_over.cause);
    x->hand_over = (struct hand_over){.phase = HAND_OVER_DRAINING,
                                      .cause = cause,
                                      .holds = !SL_CANARY(HAND_OVER_TAKES_APPENDS),
                                      .settles = awaits_own_disk(cause),
                                      .partition_epoch = x->lead.partition_epoch,
                                      .end = leader_own_end(p),
                                      .since = reactor_now(p->s->r)};
    if (cause == HAND_OVER_ELECTION && x->hand_over.holds)
        hold_queued(p);
}

// Ends the hand-over with this broker still the leader. The same or a lower cause may begin again only after `pause_ns`.
static void serve_on(struct part *p, uint64_t pause_ns)
{
    struct hand_over *h = &p->replica->hand_over;
    *h = (struct hand_over){.postponed = h->cause, .not_before = reactor_now(p->s->r) + pause_ns};
    acks_release_durable(p);
    end_hold(p);
}

// Returns the cause that arises on this broker itself, a shutdown or a failure, provided that another replica could take over.
static enum hand_over_cause own_cause(const struct part *p)
{
    if (stops(p) && (p->replica->lead.peers_in_sync || list_linked(&p->replica->proposing)))
        return HAND_OVER_STOP;
    if (!p->replica->lead.peers_in_sync)
        return HAND_OVER_NO_CAUSE;
    return p->replica->resigned_at || !replica_disk_is_healthy(p) ? HAND_OVER_FAILURE : HAND_OVER_NO_CAUSE;
}

// The failure is over, but the node's resignation may still be in flight. So the hand-over goes on as an election, whose request ends the
// partition epoch and thereby voids the resignation.
static void void_resignation(struct part *p)
{
    p->replica->hand_over.cause = HAND_OVER_ELECTION;
    p->replica->hand_over.partition_epoch = p->replica->lead.partition_epoch;
}

void hand_over_review(struct part *p)
{
    const struct hand_over *h = hand_over_of(p);
    struct replica_owner *o = part_owner(p);
    enum hand_over_cause cause = own_cause(p);
    bool is_over =
        hand_over_goes_ahead(h->cause) ? !cause : h->partition_epoch != p->replica->lead.partition_epoch;
    if (cause > h->cause)
        hand_over_begin(p, cause);
    else if (is_over && hand_over_goes_ahead(h->cause) && p->replica->lead.peers_in_sync)
        void_resignation(p);
    else if (h->cause && is_over)
        serve_on(p, 0);
    if (h->cause && p->replica->lead.too_few)
        acks_release_durable(p);
    if ((h->cause || hand_over_is_asked(p)) && o->hands_over)
        o->hands_over(o);
}

void hand_over_cancel(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                      int32_t partition_epoch)
{
    struct part *p = shard_find(front, topic_id, partition);
    if (!p || !hand_over_is_pending(p) || hand_over_goes_ahead(hand_over_of(p)->cause) ||
        hand_over_of(p)->partition_epoch != partition_epoch)
        return;
    // A refused election needs no pause, since it is not tried again in this partition epoch.
    bool elects = hand_over_of(p)->cause == HAND_OVER_ELECTION;
    p->replica->lead.hand_over_asked &= !elects;
    serve_on(p, elects ? 0 : AFTER_CANCEL_NS);
}

// ---- draining ---------------------------------------------------------------------------------------------------------------
static bool has_queued_append(const struct part *p)
{
    list_foreach(n, &p->held)
    {
        if (is_holdable(list_entry(n, struct shard_append_part, node)))
            return true;
    }
    return false;
}

static bool has_lasted(const struct part *p, uint64_t ns)
{
    return reactor_now(p->s->r) >= hand_over_of(p)->since + ns;
}

// Returns whether to stop waiting for the leader's own write. Producers of a topic with write caching do not expect to wait for a disk.
static bool skips_own_cache(const struct part *p)
{
    return log_get_config(p->log)->write_caching && has_lasted(p, USUAL_NS);
}

// Appends below the high watermark have had their response. Any above it depend on hand_over_complete.
static bool is_drained(const struct part *p)
{
    const struct hand_over *h = hand_over_of(p);
    const struct leading *x = &p->replica->lead;
    bool moves = h->cause == HAND_OVER_ELECTION && x->hand_over_moves &&
                 has_lasted(p, h->settles ? OWN_DISK_NS : USUAL_NS);
    bool without_disk = moves || !awaits_own_disk(h->cause) || x->too_few || skips_own_cache(p);
    struct log_ends e;
    if (h->settles && !moves)
        return false;
    log_get_ends(p->log, &e);
    return e.high_watermark >= h->end || (without_disk && follower_below(p, h->end) < 0) ||
           SL_CANARY(HAND_OVER_UNDRAINED);
}

static bool own_disk_lags(const struct part *p)
{
    return hand_over_of(p)->settles || log_safe_end(p->log) < hand_over_of(p)->end;
}

// Returns whether an election should become a resignation: only the leader's disk holds it up, and the partition can do without this
// replica. The replica then leaves the ISR, since it lacks records that it acknowledges. Without write caching, only a demotion is worth
// the loss of an in-sync replica.
static bool resigns_instead(const struct part *p)
{
    const struct hand_over *h = hand_over_of(p);
    const struct leading *x = &p->replica->lead;
    bool is_due = (x->hand_over_demotes && has_lasted(p, OWN_DISK_NS)) ||
                  (skips_own_cache(p) && !SL_CANARY(CACHED_LEADER_STAYS));
    return h->cause == HAND_OVER_ELECTION && is_due && hand_over_is_asked(p) && !x->hand_over_moves &&
           x->peers_in_sync >= x->min_in_sync && follower_below(p, h->end) < 0 && own_disk_lags(p) &&
           !SL_CANARY(ELECTION_AWAITS_DISK);
}

static void note_obstacle(struct part *p, int32_t follower)
{
    struct hand_over *h = &p->replica->hand_over;
    bool goes_ahead = hand_over_goes_ahead(h->cause);
    SL_LOG_EVERY(1000, SL_WARN, "repl", "hand-over %s: %s partition=%s-%d follower=%d waited_ms=%llu",
                 goes_ahead ? "goes ahead and may lose records written with acks=1" : "postponed",
                 follower < 0 ? "the leader's disk is slow" : "a follower has not caught up",
                 log_topic(p->log), p->key.partition, follower, (unsigned long long)(HAND_OVER_WAIT_NS / MS));
    h->unreported = !goes_ahead;
    h->obstacle = follower;
}

// Draining has timed out: goes ahead or postpones, depending on the cause.
static void end_drain(struct part *p)
{
    struct hand_over *h = &p->replica->hand_over;
    int32_t follower = follower_below(p, h->end);
    // Neither lags, so the high watermark waits for a follower that is about to join the ISR.
    if (follower < 0 && !own_disk_lags(p))
        follower = leader_slowest_follower(p);
    if (hand_over_goes_ahead(h->cause))
        h->phase = HAND_OVER_READY;
    else
        serve_on(p, AFTER_CANCEL_NS);
    note_obstacle(p, follower);
}

static void drain(struct part *p)
{
    struct hand_over *h = &p->replica->hand_over;
    if (h->settles) {
        h->end = leader_own_end(p);
        h->settles = has_queued_append(p);
    }
    if (resigns_instead(p)) {
        h->cause = HAND_OVER_SLOW_DISK;
        h->settles = false;
    }
    if (is_drained(p)) {
        h->phase = HAND_OVER_READY;
        if (!SL_CANARY(HOLD_INCLUDES_DRAIN))
            h->since = reactor_now(p->s->r);
    } else if (has_lasted(p, HAND_OVER_WAIT_NS)) {
        end_drain(p);
    }
}

// Begins a trial at the present log end, and reports the follower that failed the last one.
static void renew_trial(struct part *p)
{
    struct hand_over *h = &p->replica->hand_over;
    int32_t follower = h->trial_until ? follower_below(p, h->end) : -1;
    if (follower >= 0)
        note_obstacle(p, follower);
    h->end = leader_own_end(p);
    h->trial_until = reactor_now(p->s->r) + HAND_OVER_WAIT_NS;
}

uint64_t hand_over_step(struct part *p)
{
    struct hand_over *h = &p->replica->hand_over;
    uint64_t now = reactor_now(p->s->r);
    if (h->phase == HAND_OVER_DRAINING)
        drain(p);
    if (h->phase == HAND_OVER_DRAINING)
        return now;
    if (h->phase == HAND_OVER_IDLE && hand_over_is_asked(p) && awaits_trial(p)) {
        if (now >= h->trial_until)
            renew_trial(p);
        return now + POLL_NS;
    }
    uint64_t until = h->since + HAND_OVER_WAIT_NS;
    if (h->cause == HAND_OVER_STOP)
        return now < until ? now + POLL_NS : UINT64_MAX;
    // No controller has acted in time.
    if (h->holds && now >= until)
        end_hold(p);
    return SL_MIN(h->holds ? until : UINT64_MAX, now < h->not_before ? h->not_before : UINT64_MAX);
}

bool hand_over_take_postponement(struct part *p, int32_t *follower)
{
    struct hand_over *h = &p->replica->hand_over;
    bool unreported = h->unreported;
    h->unreported = false;
    *follower = h->obstacle;
    return unreported;
}

// A broker that shuts down is fenced only when its last partition has drained. Returns whether this partition resigns earlier, because it
// has drained and holds appends while other partitions still drain.
static bool leaves_before_stop(const struct part *p)
{
    const struct health *health = p->s->disk.health;
    return hand_over_of(p)->cause == HAND_OVER_STOP && has_lasted(p, USUAL_NS) &&
           !has_lasted(p, HAND_OVER_WAIT_NS) && health && health->draining &&
           !list_empty(&p->replica->held_back) && p->replica->lead.peers_in_sync &&
           !SL_CANARY(STOP_HOLDS_ALL);
}

bool hand_over_request_is_due(const struct part *p)
{
    const struct hand_over *h = hand_over_of(p);
    return h->phase == HAND_OVER_READY && (!hand_over_goes_ahead(h->cause) || leaves_before_stop(p)) &&
           reactor_now(p->s->r) >= h->not_before;
}

void hand_over_request_sent(struct part *p)
{
    struct hand_over *h = &p->replica->hand_over;
    SL_ASSERT(h->phase == HAND_OVER_READY);
    h->not_before = h->cause == HAND_OVER_STOP ? UINT64_MAX : reactor_now(p->s->r) + RESEND_NS;
}

// Every replica that can be elected from now on has these records, so failing them would only make their producers repeat them.
// A leader with write caching that stays in the ISR may not have written them to its cache yet, and would lack them after a kill. That is
// too little for acks=all, since a kill must lose no acknowledged record (S20).
void hand_over_complete(struct part *p, int32_t leader_epoch, int32_t partition_epoch, const int32_t *isr,
                        uint32_t isr_n)
{
    const struct leading *x = &p->replica->lead;
    int64_t end = INT64_MAX;
    uint32_t members = 0, expected = 0;
    if (SL_CANARY(HAND_OVER_REPEATS))
        return;
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n; f++) {
        if (!f->is.in_sync || (f->is.leaves && x->hand_over_moves))
            continue;
        expected++;
        end = SL_MIN(end, f->end);
        for (uint32_t i = 0; i < isr_n; i++)
            members += isr[i] == f->is.id;
    }
    bool remains = members + 1 == isr_n && log_get_config(p->log)->write_caching;
    if (hand_over_of(p)->phase == HAND_OVER_READY && leader_epoch == p->replica->epoch + 1 &&
        partition_epoch == x->partition_epoch + 1 && members + remains == isr_n && members == expected)
        acks_handed_over(p, SL_CANARY(HAND_OVER_ACKS_ALL) ? INT64_MAX : end, !remains);
}
