// Drives the *hand-overs* of a reactor's leaders: planned transfers of leadership, for an election, a slow or failing disk, or a shutdown.
// Before such a change a partition *drains*: it holds new appends back until the replicas have its log, so that no acknowledged record is
// lost. engine/shard/replication/hand_over.h has the states of one partition. Here a timer makes *passes* over all partitions:
//
//   1. It begins the hand-overs that the controller has asked for, or that a slow disk calls for. Appends wait during a hand-over, so only
//      as many begin as the next request can take. Those for a failure or a shutdown begin by themselves.
//   2. It advances each hand-over, also while a request is under way.
//   3. It sends one request at a time to the controller, for the partitions that have drained.
//
// A request without a definite result is repeated, and one that is refused cancels that hand-over. If a partition does not drain within
// 3 s, its hand-over is postponed, unless the cause is a failure or a shutdown. While requested hand-overs wait, a report goes to the
// controller every second, so that it does not replace this leader as unresponsive.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "engine/shard/replication/hand_over.h"
#include "engine/shard/health/health.h"
#include "engine/shard/health/slow_replicas.h"

// An election takes so many places of a request, so that 250 begin at a time. Elections are in no hurry, and each request keeps all brokers
// busy for a time that grows with its size (perf/elections).
static const uint32_t ELECTION_WEIGHT = NODE_HAND_OVERS_MAX / 250;
enum { GATHER_MS = 10 }; // partitions that drain within that time share a request
// The interval of the reports. The controller takes a leader for unresponsive after ten times as long without a request.
enum { REPORT_MS = 1000 };
// A shutdown waits so much longer than a hand-over's own limit, for a reactor that is blocked.
enum { BLOCKED_MS = 500 };
// The pause between two passes grows by so much for each partition: POLL_NS for any pass, REST_NS for passes that look at a slow disk.
enum { POLL_NS = 500, REST_NS = 20000 };

// What one pass over the partitions has found.
struct pass {
    struct replicator *x;
    uint32_t room;            // places left in the next request, for hand-overs that begin now
    uint64_t partitions, due; // partitions visited; monotonic ns at which the next pass is due
    // Whether any partition: is draining; drains for a failure or a shutdown; is ready for its request; leads on a slow disk, of which this
    // node is alerted; could not begin for lack of `room`; has a hand-over that the controller asked for.
    bool draining, failing, ready, alerts, lacks_room, asked;
};

// Schedules a pass for `when` (monotonic ns), unless an earlier one is scheduled.
static void look_at(struct replicator *x, uint64_t when)
{
    struct hand_overs *h = &x->hand_overs;
    if (x->leaving || when == UINT64_MAX || (h->timer.armed && h->due <= when))
        return;
    h->due = when;
    timer_set(x->r, &h->timer, when);
}

// ---- the request ------------------------------------------------------------------------------------------------------------
struct request {
    struct node_hand_overs q;
    struct replicator *x;
};

// Adds a partition whose request is due. One request has only hand-overs of the same kind; the others wait for the next.
static void collect(void *request, struct part *p)
{
    struct node_hand_overs *q = request;
    const struct hand_over *h = hand_over_of(p);
    const struct log *l = replica_log(p);
    bool elects = h->cause == HAND_OVER_ELECTION;
    bool stops = h->cause == HAND_OVER_STOP;
    if (q->n == NODE_HAND_OVERS_MAX || !hand_over_request_is_due(p) ||
        (q->n && (q->elects != elects || q->stops != stops)))
        return;
    hand_over_request_sent(p);
    q->elects = elects;
    q->stops = stops;
    q->v[q->n++] = (struct node_hand_over){.replica = {*log_topic_id(l), log_partition(l)},
                                           .partition_epoch = h->partition_epoch};
}

// Adds a postponed hand-over to the report, with the follower that held it up.
static void collect_postponed(void *request, struct part *p)
{
    struct node_hand_overs *q = request;
    const struct log *l = replica_log(p);
    int32_t follower = -1;
    if (q->postponed_n < NODE_HAND_OVERS_MAX && hand_over_take_postponement(p, &follower))
        q->postponed[q->postponed_n++] =
            (struct node_postponement){{*log_topic_id(l), log_partition(l)}, follower};
}

// Sends the request, and cancels the hand-overs that were refused. If the controller does not support resignations (a leader's request to
// leave the ISR), no hand-over for a slow disk begins until there is a new controller.
static void ask_fiber(void *request)
{
    struct replicator *x = ((struct request *)request)->x;
    struct node_hand_overs *q = &((struct request *)request)->q;
    node_hand_over_wait(x->r, q);
    for (const struct node_hand_over *h = q->v; h < q->v + q->n; h++)
        if (h->refused)
            hand_over_cancel(x->shard, &h->replica.topic_id, h->replica.partition, h->partition_epoch);
    if (q->unsupported_in && !SL_CANARY(HAND_OVER_INSISTS))
        x->hand_overs.resigns_from = (int64_t)q->unsupported_in + 1;
    if (q->reports)
        x->hand_overs.report_at = 0;
    x->hand_overs.asking = false;
    look_at(x, reactor_now(x->r));
    free(request);
    repl_fiber_ends(x);
}

// Starts a request. It can send the hand-overs that are ready, and report those that wait. With `alerts` this node learns of a slow disk,
// so that it resigns sooner if it is the active controller.
static void ask(struct replicator *x, bool alerts, bool sends, bool reports)
{
    struct request *r = must_calloc(1, sizeof(*r));
    r->x = x;
    r->q.disk_is_slow = alerts;
    r->q.reports = reports;
    if (reports)
        replica_each(x->shard, collect_postponed, &r->q);
    if (sends)
        replica_each(x->shard, collect, &r->q);
    x->hand_overs.asking = true;
    repl_spawn(x, ask_fiber, r);
}

// ---- the timer --------------------------------------------------------------------------------------------------------------
// Returns why this partition should begin a hand-over, if it should: for a slow disk, or at the controller's request.
static enum hand_over_cause planned_cause(struct pass *s, const struct part *p)
{
    const struct replicator *x = s->x;
    if (x->owner.suspended || x->owner.handing_over)
        return HAND_OVER_NO_CAUSE;
    bool resigns =
        x->hand_overs.disk_is_slow && meta_image_get(x->r)->controller_epoch >= x->hand_overs.resigns_from;
    enum remedy remedy = resigns ? leader_disk_remedy(p) : REMEDY_NONE;
    s->alerts |= remedy != REMEDY_NONE;
    if (remedy == REMEDY_HAND_OVER)
        return HAND_OVER_SLOW_DISK;
    return hand_over_is_asked(p) ? HAND_OVER_ELECTION : HAND_OVER_NO_CAUSE;
}

static void visit(void *pass, struct part *p)
{
    struct pass *s = pass;
    const struct hand_over *h = hand_over_of(p);
    enum hand_over_cause cause = planned_cause(s, p);
    s->partitions++;
    if (!cause && !h->cause)
        return;
    if (hand_over_may_begin(p, cause) && !SL_CANARY(HAND_OVER_STAYS_QUEUED)) {
        s->lacks_room |= !s->room;
        if (s->room) {
            s->room -= SL_MIN(s->room, cause == HAND_OVER_ELECTION ? ELECTION_WEIGHT : 1u);
            hand_over_begin(p, cause);
        }
    }
    uint64_t due = hand_over_step(p);
    s->due = SL_MIN(s->due, due);
    s->draining |= h->phase == HAND_OVER_DRAINING;
    s->failing |= h->phase == HAND_OVER_DRAINING && hand_over_goes_ahead(h->cause);
    s->asked |= hand_over_is_asked(p) && !hand_over_goes_ahead(h->cause);
    s->ready |= hand_over_request_is_due(p);
}

// Publishes whether this reactor still drains for a failure or a shutdown, and when it has finished for the shutdown. The node waits for
// these two counters before it gives leaderships away.
static void publish(struct replicator *x, bool drains)
{
    struct hand_overs *h = &x->hand_overs;
    if (drains != h->drains)
        x->all->health->draining += drains ? 1 : -1;
    h->drains = drains;
    if (x->owner.handing_over && !drains && !h->drained_for_stop) {
        h->drained_for_stop = true;
        __atomic_add_fetch(&x->all->handed_over, 1, __ATOMIC_RELEASE);
    }
}

// Whether it is time to report that requested hand-overs are queued or postponed. Without such reports the controller would take this
// leader for unresponsive.
static bool report_is_due(struct hand_overs *h, struct pass *s, uint64_t now)
{
    if (!s->asked || SL_CANARY(POSTPONEMENT_UNREPORTED)) {
        h->report_at = 0;
        return false;
    }
    if (!h->report_at)
        h->report_at = now + REPORT_MS * REPL_MS;
    if (now < h->report_at)
        s->due = SL_MIN(s->due, h->report_at);
    return now >= h->report_at;
}

void hand_overs_due(struct timer *t)
{
    struct replicator *x = SL_CONTAINER_OF(t, struct replicator, hand_overs.timer);
    struct hand_overs *h = &x->hand_overs;
    uint64_t now = reactor_now(x->r);
    uint32_t room = h->asking || h->gathers_until ? 0 : NODE_HAND_OVERS_MAX;
    struct pass s = {.x = x, .room = room, .due = UINT64_MAX};
    replica_each(x->shard, visit, &s);
    publish(x, s.failing);
    if (s.room < room)
        h->gathers_until = now + GATHER_MS * REPL_MS;
    if (!s.draining || now >= h->gathers_until)
        h->gathers_until = 0;
    bool sends = s.ready && !h->gathers_until;
    bool reports = report_is_due(h, &s, now);
    if (!h->asking && (sends || s.alerts || reports))
        ask(x, s.alerts, sends, reports);
    if (h->disk_is_slow)
        h->rests_until = now + s.partitions * REST_NS;
    h->disk_is_slow &= s.lacks_room;
    look_at(x, SL_MAX(s.lacks_room && !h->asking ? now : s.due, now + REPL_MS + s.partitions * POLL_NS));
}

void hand_overs_soon(struct replica_owner *o)
{
    struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    look_at(x, reactor_now(x->r));
}

void hand_overs_for_slow_disk(struct replica_owner *o)
{
    struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    if (reactor_now(x->r) < x->hand_overs.rests_until || SL_CANARY(SLOW_DISK_LEADS))
        return;
    x->hand_overs.disk_is_slow = true;
    hand_overs_soon(o);
}

void repl_hand_over(struct repl *x, uint64_t since)
{
    struct reactor *r = reactor_current();
    uint64_t until = since + HAND_OVER_WAIT_NS + BLOCKED_MS * REPL_MS;
    SL_ASSERT(reactor_group_stopping(reactor_get_group(r)));
    for (uint32_t i = 0; i < x->n; i++)
        io_doorbell(NULL, reactor_io(x->at[i].r));
    while (__atomic_load_n(&x->handed_over, __ATOMIC_ACQUIRE) < x->n && reactor_now(r) < until)
        fiber_sleep(REPL_MS);
}
