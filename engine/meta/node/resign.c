// Takes this broker out of ISRs, and so out of leaderships, where it cannot do the work and another replica can. A *resignation* is an
// AlterPartition whose new ISR is the present one without the sender. This file sends such requests in three cases:
//
// - resign_fiber: a log directory is full or stalled, storage has asked for it (a *wish*), or no follower reaches this leader. It repeats
//   the request until the metadata image shows the change. It goes by the image and not by the shards' partitions, because a full disk
//   has replicas whose logs could not be created.
// - resign_hand_over: leaders have *drained*, so that their followers have all records, for an election, a slow disk or a shutdown. For an
//   election the request keeps the ISR as it is. The response names the successors, which the reactors then see before this node's
//   metadata log has them (engine/meta/successors.h).
// - resign_coordinators: a link to another broker is dead, so the transaction and share coordinators move elsewhere.
//
// Kafka's controllers refuse a resignation as invalid. In the first case the broker then *bounces*: it has itself fenced for a moment,
// which takes it out of every ISR. It does not bounce for a disk that is only slow, or if that would cause an unclean election.
#include "engine/meta/node/node_private.h"

#include "engine/base/backoff.h"
#include "engine/base/must.h"
#include "engine/meta/successors.h"
#include "proto/gen/alter_partition_request.h"
#include "proto/gen/alter_partition_response.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

typedef struct kp_alter_partition_request_topic_data out_topic;
typedef struct kp_alter_partition_request_partition_data out_part;
typedef struct kp_alter_partition_request_broker_state out_member;
typedef struct kp_alter_partition_response_partition_data in_part;

// The most partitions in one request, and the most of them that are logged.
enum { PARTS_MAX = NODE_HAND_OVERS_MAX, LOGGED_MAX = 100 };
enum { ASK_MS = 2000, SLOW_ASK_MS = 5000, PAUSE_MIN_MS = 100, PAUSE_MAX_MS = 1000, IDLE_MS = 60000 };
// How long the resignation of a failed leader waits at most for the shards to drain.
enum { DRAIN_MS = 3500 };
// How often the pause between two bounces doubles.
enum { BOUNCES_MAX = 6 };
// How long to wait after an election for this broker's own metadata log to show it.
enum { IMAGE_MS = 50 };

static const char UNREACHABLE[] = "followers cannot reach this broker";

// A partition from which storage has asked to resign.
struct resign_wish {
    UT_hash_handle hh;
    struct node_replica key;
    const char *why; // a static string, for the log
    uint64_t since;  // when it asked, in ns on the reactor's clock
};

// ---- which partitions to leave ----------------------------------------------------------------------------------------------
static bool can_leave(const struct node *n, const struct meta_partition *p)
{
    return p->leader != NO_LEADER && p->isr_n > 1 && meta_ids_have(p->isr, p->isr_n, n->m->id.node_id);
}

static struct resign_wish *wish_find(const struct node *n, const struct sl_uuid *topic, int32_t partition)
{
    const struct node_replica key = {.topic_id = *topic, .partition = partition};
    struct resign_wish *w = NULL;
    HASH_FIND(hh, n->resign.wishes, &key, sizeof(key), w);
    return w;
}

void resign_wish(struct node *n, const struct node_resignation *r)
{
    if (wish_find(n, &r->replica.topic_id, r->replica.partition))
        return;
    struct resign_wish *w = must_calloc(1, sizeof(*w));
    *w = (struct resign_wish){.key = r->replica, .why = r->why, .since = reactor_now(n->m->r)};
    HASH_ADD(hh, n->resign.wishes, key, sizeof(w->key), w);
    fiber_cond_broadcast(&n->changed);
}

// Drops the wishes that are fulfilled or cannot be fulfilled, or all of them.
static void wishes_drop(struct node *n, bool all)
{
    for (struct resign_wish *w = n->resign.wishes, *next; w; w = next) {
        const struct meta_topic *t = meta_find_topic_id(&n->m->image->pub, &w->key.topic_id);
        next = w->hh.next;
        if (!all && t && (uint32_t)w->key.partition < t->partitions_n &&
            can_leave(n, &t->partitions[w->key.partition]))
            continue;
        HASH_DEL(n->resign.wishes, w); // NOLINT(clang-analyzer-unix.Malloc): the head of the table moves on
        free(w);
    }
}

void resign_destroy(struct node *n)
{
    wishes_drop(n, true);
}

// Returns whether it is time to resign after a failure at `failed_at`. remedy_for waits until the shards have noticed the failure, and a
// leader also waits while they drain. The shards bound that time themselves, unless they are blocked; DRAIN_MS covers that case.
static bool must_leave(const struct node *n, const struct meta_partition *p, uint64_t failed_at)
{
    if (p->leader == n->m->id.node_id && n->host.health->draining &&
        node_since(n, failed_at) < DRAIN_MS * NODE_MS && !SL_CANARY(FAILURE_UNDRAINED))
        return false;
    return remedy_for(SYMPTOM_FAILED_REPLICA, node_since(n, failed_at), 0) == REMEDY_HAND_OVER;
}

// Returns why this broker has to leave the partition's ISR, or NULL if it stays.
static const char *reason(const struct node *n, const struct meta_topic *t, uint32_t index)
{
    const struct meta_partition *p = &t->partitions[index];
    if (!can_leave(n, p))
        return NULL;
    const struct held_part *held = reconcile_find(n, &t->id, index);
    const struct dir_health *d = held ? &n->host.health->dirs[held->dir] : NULL;
    bool concerned = p->leader == n->m->id.node_id || !SL_CANARY(SICK_FOLLOWER_STAYS);
    if (d && d->state != DIR_HEALTHY && concerned && must_leave(n, p, d->since))
        return d->state == DIR_FULL ? "the log directory is full" : "the log directory is stalled";
    const struct resign_wish *w = wish_find(n, &t->id, (int32_t)index);
    if (w && must_leave(n, p, w->since))
        return w->why;
    return monitor_all_silent(n, p) ? UNREACHABLE : NULL;
}

// ---- the request ------------------------------------------------------------------------------------------------------------
// One AlterPartition request that is being built.
struct resignations {
    struct arena arena; // holds the request's arrays and the response
    struct kp_alter_partition_request request;
    out_part *parts;         // the partitions of all topics; space for PARTS_MAX
    uint32_t n, unreachable; // the number of partitions, and of those whose followers are silent
};

static void begin(const struct node *n, struct resignations *r)
{
    *r =
        (struct resignations){.request = {.broker_id = n->m->id.node_id, .broker_epoch = n->m->broker_epoch}};
    arena_init(&r->arena, 0);
    r->parts = must_array(&r->arena, PARTS_MAX, sizeof(*r->parts));
    r->request.topics = must_array(&r->arena, PARTS_MAX, sizeof(out_topic));
}

// Adds the partition with its present ISR less the broker `leaves`. With NO_LEADER the ISR stays as it is.
static void add_without(struct resignations *r, const struct meta_topic *t, uint32_t index, int32_t leaves)
{
    struct kp_alter_partition_request *m = &r->request;
    const struct meta_partition *p = &t->partitions[index];
    out_part *o = &r->parts[r->n++];
    if (!m->topics_n || !sl_uuid_eq(&m->topics[m->topics_n - 1].topic_id, &t->id))
        m->topics[m->topics_n++] = (out_topic){.topic_id = t->id, .partitions = o};
    m->topics[m->topics_n - 1].partitions_n++;
    *o = (out_part){.partition_index = (int32_t)index,
                    .leader_epoch = p->leader_epoch,
                    .partition_epoch = p->partition_epoch,
                    .new_isr_with_epochs = must_array(&r->arena, p->isr_n, sizeof(out_member))};
    for (uint32_t i = 0; i < p->isr_n; i++)
        if (p->isr[i] != leaves)
            o->new_isr_with_epochs[o->new_isr_with_epochs_n++] =
                (out_member){.broker_id = p->isr[i], .broker_epoch = -1};
}

static void add(struct resignations *r, const struct meta_topic *t, uint32_t index)
{
    add_without(r, t, index, r->request.broker_id);
}

static void collect(struct node *n, struct resignations *r, bool log)
{
    const struct meta_image *img = &n->m->image->pub;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        for (uint32_t k = 0; k < t->partitions_n && r->n < PARTS_MAX; k++) {
            const char *why = reason(n, t, k);
            if (!why)
                continue;
            add(r, t, k);
            r->unreachable += why == UNREACHABLE;
            if (log && r->n <= LOGGED_MAX)
                sl_log(SL_INFO, "node", "%s partition=%s-%u leader_epoch=%d reason=\"%s\"",
                       t->partitions[k].leader == img->node_id ? "handing over leadership"
                                                               : "leaving the ISR",
                       t->name, k, t->partitions[k].leader_epoch, why);
        }
    }
    if (log && r->n > LOGGED_MAX)
        sl_log(SL_INFO, "node", "leaving the ISR of more partitions count=%u", r->n - LOGGED_MAX);
}

static uint32_t count_errors(const struct kp_alter_partition_response *m, int16_t error)
{
    uint32_t count = 0;
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++)
            count += m->topics[t].partitions[i].error_code == error;
    return count;
}

// Fiber. Sends the request. Returns false if it has failed as a whole, so that there are no results for single partitions.
static bool call(struct node *n, struct resignations *r, uint32_t timeout_ms,
                 struct kp_alter_partition_response *m)
{
    struct meta_ask a = {.api = KEY_ALTER_PARTITION,
                         .request = &r->request,
                         .response = m,
                         .arena = &r->arena,
                         .timeout_ms = timeout_ms};
    if (channel_call(n, &a) || m->error_code)
        return false;
    if (!r->parts->hand_over)
        reactor_count(n->m->r, METRIC_RESIGNATIONS,
                      count_errors(m, KERR_NONE) + count_errors(m, KERR_NEW_LEADER_ELECTED));
    return true;
}

// ---- under a controller that takes no resignation -----------------------------------------------------------------------------
// Returns a topic that could lose records in a bounce, or NULL. A partition with no other in-sync replica gets its leader back a moment
// later, unless an unclean election comes first.
static const struct meta_topic *would_lose_records(const struct meta_image *img)
{
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        for (uint32_t k = 0; t->config->unclean_leader_election_enable && k < t->partitions_n; k++)
            if (t->partitions[k].leader == img->node_id && t->partitions[k].isr_n == 1 &&
                t->partitions[k].replicas_n > 1)
                return t;
    }
    return NULL;
}

// Has the next heartbeats ask to be fenced. A controller that takes no resignations does not check that the successors are alive. So if
// the only reason is silent followers, this first waits a session timeout, in which the controller would fence dead ones.
static void bounce(struct node *n, const struct resignations *r)
{
    struct resigning *x = &n->resign;
    uint64_t session = node_session_ns(n);
    const struct meta_topic *t = would_lose_records(&n->m->image->pub);
    if (r->unreachable == r->n && !node_past(n, n->monitor.silent_since + session))
        return;
    if (node_past(n, x->not_before + (session << BOUNCES_MAX)))
        x->bounces = 0;
    x->not_before = reactor_now(n->m->r) + (session << x->bounces);
    if (t) {
        sl_log(SL_WARN, "node", "cannot hand over: being fenced would cause an unclean election topic=%s",
               t->name);
        return;
    }
    sl_log(SL_WARN, "node", "the controller does not support hand-overs: asking to be fenced briefly");
    x->bounces = SL_MIN(x->bounces + 1, (uint32_t)BOUNCES_MAX);
    x->bounce = n->beat_due = true;
    fiber_cond_broadcast(&n->changed);
}

// ---- leaders that have drained ------------------------------------------------------------------------------------------------
// Returns the topic, or NULL if the image shows that the partition has changed since the hand-over began.
static const struct meta_topic *still_led(const struct node *n, const struct node_hand_over *h)
{
    const struct meta_topic *t = meta_find_topic_id(&n->m->image->pub, &h->replica.topic_id);
    return t && t->partitions[h->replica.partition].partition_epoch == h->partition_epoch ? t : NULL;
}

static bool leads_any(const struct node *n, const struct node_hand_overs *q)
{
    for (const struct node_hand_over *h = q->v; h < q->v + q->n; h++)
        if (still_led(n, h))
            return true;
    return false;
}

// Returns the entry for a partition of the response, or NULL. A response has the order of its request, so the search begins at the last
// match, *at.
static struct node_hand_over *find_asked(struct node_hand_overs *q, uint32_t *at, const struct sl_uuid *topic,
                                         int32_t partition)
{
    for (uint32_t tried = 0; tried < q->n; tried++, *at = (*at + 1) % q->n)
        if (q->v[*at].replica.partition == partition && sl_uuid_eq(&q->v[*at].replica.topic_id, topic))
            return &q->v[*at];
    return NULL;
}

static void note_successor(struct node *n, const struct meta_topic *t, const in_part *in)
{
    const struct meta_partition next = {.leader = in->leader_id,
                                        .leader_epoch = in->leader_epoch,
                                        .partition_epoch = in->partition_epoch,
                                        .isr = in->isr,
                                        .isr_n = (uint32_t)SL_MAX(in->isr_n, 0)};
    successors_note(&n->m->successors, t, in->partition_index, &next);
}

// Returns whether this request has ended the leadership. A repeated request whose first response was lost gets FENCED_LEADER_EPOCH, which
// may name the successor too.
static bool take_result(struct node *n, struct node_hand_over *h, const in_part *in)
{
    const struct meta_topic *t = still_led(n, h);
    bool fenced = in->error_code == KERR_FENCED_LEADER_EPOCH;
    bool leads_on = in->leader_epoch > 0 && in->leader_id == n->m->id.node_id;
    h->refused = in->error_code == KERR_INVALID_REQUEST || in->error_code == KERR_INVALID_UPDATE_VERSION ||
                 in->error_code == KERR_NONE || (fenced && leads_on);
    if (leads_on || (!fenced && in->error_code != KERR_NEW_LEADER_ELECTED))
        return false;
    if (t && !SL_CANARY(HAND_OVER_AWAITS_IMAGE))
        note_successor(n, t, in);
    return !fenced;
}

static void take_results(struct node *n, struct node_hand_overs *q,
                         const struct kp_alter_partition_response *m)
{
    uint32_t at = 0, ended = 0;
    bool slow = !q->elects && !q->stops;
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++) {
            const in_part *in = &m->topics[t].partitions[i];
            struct node_hand_over *h = find_asked(q, &at, &m->topics[t].topic_id, in->partition_index);
            ended += h && take_result(n, h, in);
        }
    if (ended)
        sl_log(slow ? SL_WARN : SL_INFO, "node", "handed over leaderships count=%u reason=\"%s\"", ended,
               slow       ? "the log directory is slow"
               : q->stops ? "the broker stops"
                          : "election or reassignment");
    reactor_count(n->m->r, METRIC_SLOW_HAND_OVERS, slow ? ended : 0);
    if ((ended || count_errors(m, KERR_FENCED_LEADER_EPOCH)) && leads_any(n, q))
        meta_distribute(n->m);
}

// Reports the hand-overs that are in progress or postponed. Controllers other than Sluice's skip these tagged fields.
static void add_report(struct resignations *r, const struct node_hand_overs *q)
{
    struct kp_alter_partition_request *m = &r->request;
    m->hands_over = q->reports || q->elects;
    m->postponed = must_array(&r->arena, q->postponed_n, sizeof(*m->postponed));
    for (const struct node_postponement *x = q->postponed; x < q->postponed + q->postponed_n; x++)
        m->postponed[m->postponed_n++] =
            (struct kp_alter_partition_request_postponement){.topic_id = x->replica.topic_id,
                                                             .partition_index = x->replica.partition,
                                                             .follower = x->follower};
}

void resign_hand_over(struct node *n, struct node_hand_overs *q)
{
    struct kp_alter_partition_response m;
    struct resignations r;
    begin(n, &r);
    q->unsupported_in = 0;
    if (q->disk_is_slow)
        monitor_found_slow_disk(n);
    for (const struct node_hand_over *h = q->v; h < q->v + q->n; h++) {
        const struct meta_topic *t = still_led(n, h);
        if (!t)
            continue;
        add_without(&r, t, (uint32_t)h->replica.partition, q->elects ? NO_LEADER : r.request.broker_id);
        r.parts[r.n - 1].hand_over = q->elects || q->stops;
    }
    add_report(&r, q);
    if ((r.n || q->reports) && call(n, &r, SLOW_ASK_MS, &m)) {
        q->unsupported_in =
            !q->elects && !q->stops && count_errors(&m, KERR_INVALID_REQUEST) ? n->status->epoch : 0;
        // Wait briefly for the metadata. Clients that are redirected before the successor knows are refused there too, and back off.
        for (uint64_t until = node_in(n, IMAGE_MS); q->elects && leads_any(n, q) && !node_past(n, until);)
            fiber_cond_wait(&n->changed, until);
        take_results(n, q, &m);
    }
    if (q->unsupported_in)
        SL_LOG_EVERY(60000, SL_WARN, "node",
                     "leaders stay on a slow log directory: the controller does not support hand-overs");
    if (q->unsupported_in && SL_CANARY(SLOW_LEADER_IS_FENCED))
        bounce(n, &r);
    arena_free(&r.arena);
}

// A leader that was replaced while its metadata is stuck would acknowledge acks=1 for ever. But its followers have gone, so it proposes
// to shrink the ISR, and the controller's refusal names its successor.
void resign_if_replaced(struct node *n, const struct kp_alter_partition_response *m)
{
    bool any = false;
    for (int32_t i = 0; i < m->topics_n && node_admitted(n) && !node_leaving(n); i++) {
        const struct meta_topic *t = meta_find_topic_id(&n->m->image->pub, &m->topics[i].topic_id);
        for (int32_t k = 0; t && k < m->topics[i].partitions_n; k++) {
            const in_part *in = &m->topics[i].partitions[k];
            if (in->error_code != KERR_FENCED_LEADER_EPOCH || in->isr_n <= 0 ||
                (uint32_t)in->partition_index >= t->partitions_n ||
                t->partitions[in->partition_index].leader != n->m->id.node_id ||
                SL_CANARY(REPLACED_LEADER_ACKS))
                continue;
            note_successor(n, t, in);
            any = true;
        }
    }
    if (any)
        meta_distribute(n->m);
}

void resign_complete_moves(struct node *n, const struct meta_image *was, const struct meta_image *is)
{
    bool any = false;
    for (uint32_t i = 0; i < was->topics_n && was->broker_epoch >= 0; i++) {
        const struct meta_topic *t = was->topics[i], *now = meta_find_topic_id(is, &t->id);
        for (uint32_t k = 0; now && now != t && k < SL_MIN(t->partitions_n, now->partitions_n); k++) {
            const struct meta_partition *p = &t->partitions[k], *next = &now->partitions[k];
            if (p->leader != was->node_id || !p->hand_over || meta_role_of(next, p->leader) != META_ABSENT ||
                next->elr_n || SL_CANARY(MOVE_FAILS_APPENDS))
                continue;
            successors_note(&n->m->successors, t, (int32_t)k, next);
            any = true;
        }
    }
    if (any)
        meta_distribute(n->m);
}

// ---- coordinators beside a dead link ------------------------------------------------------------------------------------------
// The topics of the coordinators that exchange requests with the leaders of partitions.
static const char *const COORDINATORS[] = {"__transaction_state", "__share_group_state"};

// For each partition of such a topic, the first leader epoch in which this broker has led it since the link was found dead; -1: none.
struct turns {
    int32_t *v;
    uint32_t n, cap;
};

// Returns the broker that leaves the ISR next, or -1 if fewer than min.insync.replicas are reachable. Replicas behind the dead link go
// before the leader, so that none of them becomes the successor.
static int32_t next_to_leave(const struct node *n, const struct meta_topic *t, const struct meta_partition *p)
{
    int32_t leaves = p->leader;
    uint32_t reachable = 0;
    for (uint32_t i = 0; i < p->isr_n; i++) {
        if (reach_link_is_dead(n, p->isr[i]))
            leaves = p->isr[i];
        else
            reachable++;
    }
    return reachable >= (uint32_t)t->config->min_insync_replicas ? leaves : -1;
}

// Returns whether this broker may hand the partition over. A successor may have the same reason to resign and hand it back, so each
// broker does so only once. The preferred leader does so every time, because elections return the partition to it.
static bool take_turn(const struct node *n, const struct meta_partition *p, int32_t *first_epoch)
{
    if (p->leader != n->m->id.node_id)
        return false;
    if (*first_epoch < 0)
        *first_epoch = p->leader_epoch;
    if (SL_CANARY(COORDINATORS_CIRCLE))
        return true;
    if (SL_CANARY(COORDINATOR_RETURNS_TO_DEAD_LINK))
        return *first_epoch == p->leader_epoch;
    return *first_epoch == p->leader_epoch || p->replicas[0] == p->leader;
}

static void collect_coordinators(struct node *n, struct resignations *r, const char *topic,
                                 struct turns *turns)
{
    const struct meta_topic *t = meta_find_topic(&n->m->image->pub, topic, strlen(topic));
    if (!t || !node_removes_slow_replicas(n, t))
        return;
    while (turns->n < t->partitions_n) {
        MUST_ROOM(turns->v, turns->n, turns->cap);
        turns->v[turns->n++] = -1;
    }
    for (uint32_t k = 0; k < t->partitions_n; k++) {
        const struct meta_partition *p = &t->partitions[k];
        int32_t leaves = take_turn(n, p, &turns->v[k]) ? next_to_leave(n, t, p) : -1;
        if (leaves >= 0 && r->n < PARTS_MAX)
            add_without(r, t, k, leaves);
    }
}

// Fiber. Sends one round of requests. Returns false if the controller does not support resignations.
static bool move_coordinators(struct node *n, struct turns *turns)
{
    struct kp_alter_partition_response m;
    struct resignations r;
    begin(n, &r);
    for (size_t i = 0; i < SL_ARRAY_LEN(COORDINATORS); i++)
        collect_coordinators(n, &r, COORDINATORS[i], &turns[i]);
    bool responded = r.n && call(n, &r, ASK_MS, &m);
    uint32_t moved = responded ? count_errors(&m, KERR_NEW_LEADER_ELECTED) : 0;
    bool unsupported = responded && count_errors(&m, KERR_INVALID_REQUEST);
    if (moved)
        sl_log(SL_WARN, "node", "handed over coordinators count=%u reason=\"another broker is unreachable\"",
               moved);
    arena_free(&r.arena);
    return !unsupported;
}

static void coordinators_fiber(void *node)
{
    struct node *n = node;
    struct turns turns[SL_ARRAY_LEN(COORDINATORS)] = {0};
    while (!node_leaving(n) && reach_link_is_dead(n, REACH_ANY) && move_coordinators(n, turns))
        node_pause(n, PAUSE_MIN_MS);
    for (size_t i = 0; i < SL_ARRAY_LEN(turns); i++)
        free(turns[i].v);
    n->resign.moves_coordinators = false;
    fiber_wait_done(&n->fibers);
}

// A coordinator and every leader have to reach each other, so the coordinator moves to a third broker. The successor's epoch fences
// transaction markers that are still in flight, which relaying through that broker would not.
void resign_coordinators(struct node *n)
{
    if (n->resign.moves_coordinators || !node_admitted(n) || SL_CANARY(COORDINATOR_KEEPS_DEAD_LINK))
        return;
    n->resign.moves_coordinators = true;
    node_spawn(n, coordinators_fiber, n);
}

// ---- the fiber --------------------------------------------------------------------------------------------------------------
static void ask(struct node *n, struct resignations *r)
{
    struct kp_alter_partition_response m;
    if (r->unreachable)
        monitor_found_unreachable(n);
    if (call(n, r, ASK_MS, &m) && count_errors(&m, KERR_INVALID_REQUEST) && !SL_CANARY(NO_FENCE_FALLBACK))
        bounce(n, r);
}

// Returns whether there was anything to resign from.
static bool resign_once(struct node *n, bool log)
{
    struct resignations r;
    begin(n, &r);
    collect(n, &r, log);
    if (r.n)
        ask(n, &r);
    arena_free(&r.arena);
    return r.n > 0;
}

bool resign_is_due(const struct node *n)
{
    const struct health *h = n->host.health;
    bool cause = n->resign.wishes || n->monitor.silent_since || health_count_dirs(h, DIR_FULL) ||
                 health_count_dirs(h, DIR_STALLED);
    bool image_is_current = node_admitted(n) && !h->metadata_stalled && !health_suspended(h);
    return cause && image_is_current && node_past(n, n->resign.not_before);
}

void resign_fiber(void *node)
{
    struct node *n = node;
    int64_t asked_by = -1; // the offset of the image on which the last request was based
    uint32_t pause = PAUSE_MIN_MS;
    while (!node_leaving(n)) {
        int64_t offset = n->m->image->pub.offset;
        wishes_drop(n, false);
        if (!resign_is_due(n) || !resign_once(n, offset != asked_by)) {
            // monitor.c wakes this fiber while there is a cause.
            fiber_cond_wait(&n->changed, node_in(n, IDLE_MS));
            continue;
        }
        pause = offset == asked_by ? backoff_next(pause, PAUSE_MIN_MS, PAUSE_MAX_MS) : PAUSE_MIN_MS;
        asked_by = offset;
        node_pause(n, pause);
    }
    fiber_wait_done(&n->fibers);
}
