// This file drives the hand-overs of a reactor's leaders (engine/shard/replication/hand_over.h), and sends their requests.
//
// Appends wait during a hand-over, so only as many begin as the next request can take. A timer does the rest, also while a request
// is under way.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "engine/shard/replication/hand_over.h"
#include "engine/shard/health/health.h"
#include "engine/shard/health/slow_replicas.h"

// Elections are in no hurry, and each request keeps all brokers busy for a time that grows with it (perf/elections).
static const uint32_t ELECTION_WEIGHT = NODE_HAND_OVERS_MAX / 250;
enum { GATHER_MS = 10 };   // partitions that drain within that time share a request
enum { REPORT_MS = 1000 }; // the controller takes ten times that without a request for silence
enum { BLOCKED_MS = 500 }; // for which a stop waits for a reactor beyond that one's own limit
enum {
    POLL_NS = 500,
    REST_NS = 20000
}; // for each partition, between two passes: for hand-overs; for a slow disk

struct pass {
    struct replicator *x;
    uint32_t room; // so many more may begin
    uint64_t partitions, due;
    bool draining, failing, ready, alerts, lacks_room, asked;
};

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

static void collect_postponed(void *request, struct part *p)
{
    struct node_hand_overs *q = request;
    const struct log *l = replica_log(p);
    int32_t follower = -1;
    if (q->postponed_n < NODE_HAND_OVERS_MAX && hand_over_take_postponement(p, &follower))
        q->postponed[q->postponed_n++] =
            (struct node_postponement){{*log_topic_id(l), log_partition(l)}, follower};
}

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

// The node waits for these two before it gives leaderships away.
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

// Without reports the controller would take a leader whose partitions are queued or postponed for a silent one.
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
