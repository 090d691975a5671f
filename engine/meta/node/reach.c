// This file finds hosts that have died or are cut off, long before their sessions end; see docs/internals/health.md.
//
// Nodes hear from each other twice a second, by fetches of partitions and of the metadata. When one falls silent they connect to its
// listener. Its kernel accepts or refuses however busy the process is, so only a dead host or link lets the attempt time out.
// Attempts are timed in steps, so that a pause of this process fails none.
#include "engine/meta/node/node_private.h"
#include "engine/meta/replica_needs.h"
#include "engine/shard/isr_census.h"
#include "engine/shard/shard.h"

#include <stdlib.h>

enum {
    STEP_MS = 125,
    ATTEMPT_STEPS = 4,
    QUIET_MS = 250, // beyond the longest wait of a fetch, before the first attempt
    METADATA_WAIT_MS = 500,
    FAILURES = 2,      // in a row, for a verdict
    SILENCE_MS = 2000, // at least, for a verdict
    HAND_OVER_INTERVAL_MS = 60000,
};

struct reach_host {
    struct reach_host *next;
    int32_t id;
    struct link link;
    bool open;           // the link
    bool asked;          // whether this broker is cut off is judged by it
    uint32_t steps;      // of the attempt under way; 0: there is none
    uint32_t failures;   // since it was last heard
    uint64_t reached_at; // when an attempt last succeeded
    uint64_t beat_at;    // on the active controller: its last heartbeat
    int32_t witness;     // and a broker that cannot reach it; -1: none
};

static struct reach_host *find(const struct node *n, int32_t id)
{
    struct reach_host *h = n->reach.hosts;
    while (h && h->id != id)
        h = h->next;
    return h;
}

// An operator who has raised the session wants to ride out longer outages.
static uint64_t silence_ns(const struct node *n)
{
    return SL_MAX(SILENCE_MS * NODE_MS, node_session_ns(n) / 9 * 2);
}

// ---- attempts ---------------------------------------------------------------------------------------------------------------
static void set_failures(struct node *n, struct reach_host *h, uint32_t failures)
{
    if (!failures != !h->failures) {
        n->beat_due = true;
        fiber_cond_broadcast(&n->changed);
    }
    if (failures == FAILURES)
        sl_log(SL_WARN, "node", "host of another broker is unreachable broker=%d address=%s:%u", h->id,
               h->link.host, h->link.port);
    h->failures = failures;
}

static void end_attempt(struct reach_host *h)
{
    h->steps = 0;
    if (h->open)
        link_close(&h->link);
    h->open = h->open && !link_closed(&h->link);
}

// An error of this host, such as a lack of file descriptors, says nothing against the other.
static bool is_unanswered(const struct link *l)
{
    return !l->met || l->why == -ETIMEDOUT || l->why == -EHOSTUNREACH || l->why == -ENETUNREACH ||
           SL_CANARY(FENCE_BUSY_HOST);
}

static void attempt(struct node *n, struct reach_host *h, const struct meta_endpoint *at)
{
    if (!h->steps) {
        end_attempt(h);
        if (h->open)
            return;
        link_open(&h->link, n->m->r, "probe", at->host, at->port);
        h->open = true;
        h->steps = 1;
    } else if (!is_unanswered(&h->link)) {
        h->reached_at = reactor_now(n->m->r);
        set_failures(n, h, 0);
        end_attempt(h);
    } else if (++h->steps == ATTEMPT_STEPS) {
        set_failures(n, h, h->failures + 1);
        end_attempt(h);
    }
}

static uint64_t replicated_at(const struct node *n, int32_t broker)
{
    uint64_t fetched = n->host.health->fetched_at[health_follower(broker)],
             responded = n->host.health->responded_at[health_follower(broker)];
    return SL_MAX(fetched, responded);
}

static uint64_t heard_at(const struct node *n, const struct reach_host *h)
{
    return SL_MAX(SL_MAX(replicated_at(n, h->id), h->reached_at),
                  SL_MAX(h->beat_at, raft_fetched_at(n->raft, h->id)));
}

static uint64_t controller_heard_at(const struct node *n)
{
    uint64_t beat = n->reach.controller == n->m->id.node_id ? 0 : n->contact.heard_at;
    return SL_MAX(raft_contact_at(n->raft), beat);
}

static bool is_quiet(const struct node *n, uint64_t since, uint64_t wait_ns)
{
    return node_past(n, since + SL_MAX(wait_ns, METADATA_WAIT_MS * NODE_MS) + QUIET_MS * NODE_MS);
}

// After a session, fencing and suspension need no help from here.
static bool is_missed(const struct node *n, uint64_t since, uint64_t wait_ns)
{
    return since && is_quiet(n, since, wait_ns) && !node_past(n, since + node_session_ns(n));
}

// NULL: the broker is of no interest.
static const struct meta_endpoint *address_of(const struct node *n, int32_t id)
{
    const struct meta_broker *b = meta_find_broker(&n->m->image->pub, id);
    const struct cfg_listener *among = cfg_inter_broker(n->m->cfg);
    if (!b || b->fenced || !b->endpoints_n || !n->reach.enabled)
        return NULL;
    const struct meta_endpoint *at = among ? meta_find_endpoint(b, among->name) : NULL;
    return at ? at : b->endpoints;
}

static void step_host(struct node *n, struct reach_host *h, const struct meta_endpoint *at)
{
    bool is_suspect = // a dead link may outlast the session, since neither end is fenced
        h->asked || h->witness >= 0 || h->failures ||
        (SL_CANARY(FENCE_WITHOUT_WITNESS) && meta_active(n->m)) ||
        is_missed(n, replicated_at(n, h->id), node_setting_ns(n, CFG_REPLICA_FETCH_WAIT_MAX_MS));
    if (!at || !meta_active(n->m))
        h->witness = -1;
    if (at && is_suspect && is_quiet(n, heard_at(n, h), 0)) {
        attempt(n, h, at);
        return;
    }
    set_failures(n, h, 0);
    end_attempt(h);
}

// ---- on a broker ------------------------------------------------------------------------------------------------------------
int32_t reach_unreachable(const struct node *n, int32_t out[REACH_HOSTS_MAX])
{
    int32_t count = 0;
    for (const struct reach_host *h = n->reach.hosts; h && count < REACH_HOSTS_MAX; h = h->next)
        if (h->failures)
            out[count++] = h->id;
    return count;
}

static bool has_feature(const struct node *n, int32_t id)
{
    const struct meta_broker *b = meta_find_broker(&n->m->image->pub, id);
    return b && meta_broker_has_feature(b, META_FEATURE_REACH);
}

static bool is_unreachable(const struct node *n, const struct reach_host *h)
{
    return h->failures >= FAILURES && address_of(n, h->id) && has_feature(n, h->id);
}

// The controller would have fenced a dead host by now. A new one needs only its own two attempts for that.
static bool link_is_dead(const struct node *n, const struct reach_host *h)
{
    return is_unreachable(n, h) && !meta_active(n->m) &&
           node_past(n, heard_at(n, h) + silence_ns(n) / 2 * 3) &&
           node_past(n, n->reach.controlled_since + silence_ns(n) / 4 * 3);
}

bool reach_link_is_dead(const struct node *n, int32_t broker)
{
    const struct reach_host *h = find(n, broker);
    return h && link_is_dead(n, h);
}

static void watch_links(struct node *n)
{
    bool was = n->reach.dead_link;
    if (n->status->leader_id != n->reach.controller || is_quiet(n, controller_heard_at(n), 0))
        n->reach.controlled_since = reactor_now(n->m->r);
    n->reach.dead_link = false;
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next)
        n->reach.dead_link |= link_is_dead(n, h);
    if (n->reach.dead_link && !was)
        resign_coordinators(n);
}

static enum reach_state own_state(const struct node *n)
{
    bool all = true, witnessed = false;
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next) {
        all &= !h->asked || h->failures >= FAILURES;
        witnessed |= h->failures >= FAILURES && h->id != n->reach.controller;
    }
    uint64_t heard = controller_heard_at(n);
    if (!witnessed || !node_admitted(n) || !is_missed(n, heard, 0) ||
        !node_past(n, heard + silence_ns(n) - QUIET_MS * NODE_MS) || SL_CANARY(SUSPENDS_AFTER_SESSION))
        return REACH_CONNECTED;
    return all ? REACH_NOBODY : REACH_SOME;
}

// ---- on the active controller -----------------------------------------------------------------------------------------------
void reach_heartbeat(struct meta *m, int32_t broker, const int32_t *unreachable, int32_t count)
{
    struct node *n = m->node;
    if (broker == n->m->id.node_id) // it shares the controller's links
        return;
    for (struct reach_host *h = n->reach.hosts; h; h = h->next) {
        bool named = meta_ids_have(unreachable, (uint32_t)SL_MIN(SL_MAX(count, 0), REACH_HOSTS_MAX), h->id);
        if (h->id == broker) {
            h->beat_at = reactor_now(n->m->r);
            h->witness = -1;
        } else if (named && h->witness < 0) {
            h->witness = broker;
            h->failures = 0; // the report may be from an outage that has just ended
        } else if (!named && h->witness == broker) {
            h->witness = -1;
        }
    }
}

int32_t reach_dead_broker(const struct meta *m)
{
    const struct node *n = m->node;
    for (const struct reach_host *h = n->reach.hosts; h && !SL_CANARY(DEAD_HOST_KEEPS_SESSION); h = h->next) {
        bool witnessed = h->witness >= 0 || SL_CANARY(FENCE_WITHOUT_WITNESS);
        bool confirmed = h->failures >= FAILURES && node_past(n, heard_at(n, h) + silence_ns(n));
        if (witnessed && (confirmed || SL_CANARY(FENCE_ON_HEARSAY)) && address_of(n, h->id) &&
            has_feature(n, h->id))
            return h->id;
    }
    return -1;
}

// Whether a leader would remove that follower from the ISR. Only brokers that find dead links count as syncing, and two must remain.
static bool can_spare(const struct node *n, const struct meta_topic *t, const struct meta_partition *p,
                      int32_t follower)
{
    struct census all = {0}, rest = {0};
    for (const int32_t *id = p->isr; id < p->isr + p->isr_n; id++) {
        const struct meta_broker *b = meta_find_broker(&n->m->image->pub, *id);
        uint64_t rack = b && b->rack ? shard_rack(b->rack, strlen(b->rack)) : 0;
        census_add(&all, rack, has_feature(n, *id));
        if (*id != follower)
            census_add(&rest, rack, has_feature(n, *id));
    }
    uint32_t least = census_floor(p->replicas_n, (uint32_t)t->config->min_insync_replicas);
    return node_removes_slow_replicas(n, t) && rest.syncing >= CENSUS_COPIES &&
           census_suffices(&rest, &all, least);
}

static bool fetches_metadata(const struct node *n, int32_t id)
{
    return id != n->m->id.node_id && !is_quiet(n, raft_fetched_at(n->raft, id), 0);
}

// Whether another follower would have reported it if it missed their leader too.
static bool has_possible_witness(const struct node *n, const struct meta_partition *p)
{
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next)
        if (meta_ids_have(p->isr, p->isr_n, h->id) && has_feature(n, h->id) &&
            h->beat_at >= n->reach.led_since && fetches_metadata(n, h->id))
            return true;
    return false;
}

static bool has_successor(const struct node *n)
{
    struct raft_node voters[RAFT_VOTERS_MAX];
    for (uint32_t i = raft_voters(n->raft, voters); i--;)
        if (fetches_metadata(n, voters[i].id))
            return true;
    return false;
}

// Under another controller both ends of the link remove each other from their ISRs. Where they could not, that broker is better fenced
// after its session: writes would wait for replica.lag.time.max.ms.
static bool successor_would_help(const struct node *n, int32_t broker)
{
    const struct meta_image *img = &n->m->image->pub;
    bool helps = false;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            const struct meta_partition *p = &img->topics[i]->partitions[k];
            int32_t follower = p->leader == broker ? img->node_id : broker;
            if ((p->leader != broker && p->leader != img->node_id) ||
                !meta_ids_have(p->isr, p->isr_n, follower))
                continue;
            if (!can_spare(n, img->topics[i], p, follower) && !SL_CANARY(CONTROLLER_LEAVES_IN_VAIN))
                return false;
            helps = helps || (p->leader == broker && has_possible_witness(n, p));
        }
    return helps && has_successor(n);
}

// A broker that cannot reach the controller changes no ISR, so its writes wait for this node's replicas. The wait is for witnesses,
// which may have had their last response later than this node.
static void leave_dead_link(struct node *n)
{
    uint64_t fetch_ns = SL_MAX(node_setting_ns(n, CFG_REPLICA_FETCH_WAIT_MAX_MS), METADATA_WAIT_MS * NODE_MS);
    if (!meta_active(n->m) || n->host.arbiter || !node_past(n, n->reach.leads_until) ||
        SL_CANARY(CONTROLLER_KEEPS_DEAD_LINK))
        return;
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next) {
        if (!is_unreachable(n, h) || h->witness >= 0 ||
            !node_past(n, heard_at(n, h) + silence_ns(n) / 4 * 3 + fetch_ns) ||
            !successor_would_help(n, h->id))
            continue;
        sl_log(SL_WARN, "node",
               "resigning as the active controller, because only this node cannot reach a broker broker=%d",
               h->id);
        n->reach.leads_until = SL_CANARY(CONTROLLER_LEAVES_OFTEN) ? 0 : node_in(n, HAND_OVER_INTERVAL_MS);
        raft_resign(n->raft, false);
        return;
    }
}

// ---- the fiber --------------------------------------------------------------------------------------------------------------
// Any controller may be the next active one.
static void follow_image(struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    n->reach.image = img->version;
    n->reach.enabled = false;
    for (uint32_t i = 0; i < img->controllers_n && node_avoids_slow_nodes(n); i++)
        n->reach.enabled |= meta_broker_has_feature(&img->controllers[i], META_FEATURE_REACH);
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        const struct meta_broker *b = &img->brokers[i];
        if (b->id == img->node_id || find(n, b->id))
            continue;
        struct reach_host *h = malloc(sizeof(*h));
        if (!h)
            sl_panic("node: out of memory for a probe");
        *h = (struct reach_host){.next = n->reach.hosts, .id = b->id, .witness = -1};
        n->reach.hosts = h;
    }
}

static void step(struct node *n)
{
    if (n->reach.image != n->m->image->pub.version)
        follow_image(n);
    watch_links(n);
    if (!meta_active(n->m))
        n->reach.led_since = reactor_now(n->m->r);
    if (n->status->leader_id >= 0)
        n->reach.controller = n->status->leader_id;
    uint32_t to_ask = node_admitted(n) && is_missed(n, controller_heard_at(n), 0) ? REACH_HOSTS_MAX : 0;
    for (struct reach_host *h = n->reach.hosts; h; h = h->next) {
        const struct meta_endpoint *at = address_of(n, h->id);
        h->asked = at && to_ask;
        to_ask -= h->asked;
        step_host(n, h, at);
    }
    leave_dead_link(n);
    enum reach_state state = own_state(n);
    if (state != n->reach.state) {
        n->reach.state = state;
        contact_reach_changed(n);
    }
}

void reach_fiber(void *node)
{
    struct node *n = node;
    for (; !node_leaving(n) && node_session_ns(n) > silence_ns(n); node_pause(n, STEP_MS))
        step(n);
    n->reach.enabled = false;
    for (struct reach_host *h = n->reach.hosts; h; h = h->next)
        if (h->open)
            link_end(&h->link);
    fiber_wait_done(&n->fibers);
}

void reach_destroy(struct node *n)
{
    for (struct reach_host *h; (h = n->reach.hosts); free(h))
        n->reach.hosts = h->next;
}
