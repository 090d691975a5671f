// Finds dead network links between nodes, and tells them from dead hosts. A dead host is left to its session timeout, but a dead link
// fences nobody, so work has to move away from it. See docs/internals/health.md and slow-nodes.md.
//
// 1. Nodes hear from each other twice a second, through fetches of partitions and of the metadata.
// 2. When a broker falls silent, this node tries to connect to its listener. The kernel there accepts or refuses however busy the process
//    is, so only a dead host or link makes the attempt fail. Attempts are timed in steps, so that a pause of this process fails none.
// 3. A broker names the hosts that it cannot reach in its heartbeats, which makes it a *witness*. The response says which of those the
//    controller still hears. If attempts keep failing meanwhile, the link is dead, and the broker moves its coordinators (resign.c).
// 4. If the active controller cannot reach a broker and there is no witness, the controller's own link is dead. It then resigns, provided
//    that another controller would let writes continue.
#include "engine/base/must.h"
#include "engine/meta/control/control.h"
#include "engine/meta/node/node_private.h"
#include "engine/meta/replica_needs.h"
#include "engine/shard/replication/isr_census.h"
#include "engine/shard/shard.h"
#include "proto/gen/broker_heartbeat_request.h"
#include "proto/gen/broker_heartbeat_response.h"

enum {
    STEP_MS = 125,          // between two passes over the hosts
    ATTEMPT_STEPS = 4,      // an attempt fails at this step; it begins at step 1
    QUIET_MS = 250,         // silence beyond the longest wait of a fetch, before the first attempt
    METADATA_WAIT_MS = 500, // the longest wait of a fetch of the metadata
    FAILURES = 2,           // failed attempts in a row that make a host unreachable
    SESSION_MIN_MS = 2000,  // a shorter session timeout would expire first, so the detection is off
};

// What this node knows about reaching one other broker. Times are ns on the reactor's clock.
struct reach_host {
    struct reach_host *next;
    int32_t id;
    struct link link;    // the connection of an attempt
    bool open;           // `link` is open, or still closing
    uint32_t steps;      // steps of the attempt under way; 0: there is none
    uint32_t failures;   // failed attempts since the broker was last heard
    uint32_t alive_from; // `failures` when the controller began to report hearing it; 0: it does not
    bool link_is_dead;   // stays set until the broker is heard again
    bool is_too_old;     // the warning about its release has been logged
    uint64_t reached_at; // when an attempt last succeeded
    uint64_t beat_at;    // on the active controller: the broker's last heartbeat
    int32_t witness;     // on the active controller: a broker that cannot reach it either; -1: none
};

static struct reach_host *find(const struct node *n, int32_t id)
{
    struct reach_host *h = n->reach.hosts;
    while (h && h->id != id)
        h = h->next;
    return h;
}

// ---- attempts ---------------------------------------------------------------------------------------------------------------
// A change is sent to the controller in a heartbeat at once, unless the link is already known to be dead.
static void set_failures(struct node *n, struct reach_host *h, uint32_t failures)
{
    if (failures == h->failures)
        return;
    if (!failures) {
        h->alive_from = 0;
        h->link_is_dead = false;
    }
    if (!h->link_is_dead) {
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

// Returns whether the other host has not reacted so far. A local error, such as a lack of file descriptors, is no evidence against that
// host.
static bool has_no_response(const struct link *l)
{
    return !l->met || l->why == -ETIMEDOUT || l->why == -EHOSTUNREACH || l->why == -ENETUNREACH;
}

// Begins a connection attempt, or advances it by one step.
static void attempt(struct node *n, struct reach_host *h, const struct meta_endpoint *at)
{
    if (!h->steps) {
        end_attempt(h);
        if (h->open)
            return;
        link_open(&h->link, n->m->r, "probe", at->host, at->port);
        h->open = true;
        h->steps = 1;
    } else if (!has_no_response(&h->link)) {
        h->reached_at = reactor_now(n->m->r);
        set_failures(n, h, 0);
        end_attempt(h);
    } else if (++h->steps == ATTEMPT_STEPS) {
        set_failures(n, h, h->failures + 1);
        end_attempt(h);
    }
}

// Returns the time of the last replica fetch from that broker, or of its last response to one.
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

static bool is_quiet(const struct node *n, uint64_t since, uint64_t wait_ns)
{
    return node_past(n, since + SL_MAX(wait_ns, METADATA_WAIT_MS * NODE_MS) + QUIET_MS * NODE_MS);
}

// Returns whether replication traffic, last seen at `since`, is overdue. A broker that has stayed reachable for a session timeout without
// any fetch no longer shares a partition with this one.
static bool is_missed(const struct node *n, uint64_t since, uint64_t wait_ns)
{
    return since && is_quiet(n, since, wait_ns) && !node_past(n, since + node_session_ns(n));
}

// Returns the endpoint to probe, or NULL if the broker is fenced or unknown, or the detection is off.
static const struct meta_endpoint *address_of(const struct node *n, int32_t id)
{
    const struct meta_broker *b = meta_find_broker(&n->m->image->pub, id);
    const struct cfg_listener *among = cfg_inter_broker(n->m->cfg);
    if (!b || b->fenced || !b->endpoints_n || !n->reach.enabled)
        return NULL;
    const struct meta_endpoint *at = among ? meta_find_endpoint(b, among->name) : NULL;
    return at ? at : b->endpoints;
}

static void step_host(struct node *n, struct reach_host *h)
{
    const struct meta_endpoint *at = address_of(n, h->id);
    // Once an attempt has failed, probing goes on. A dead link may outlast the session timeout, since neither end is fenced.
    bool is_suspect = h->failures || is_missed(n, replicated_at(n, h->id),
                                               node_setting_ns(n, CFG_REPLICA_FETCH_WAIT_MAX_MS));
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
    return meta_broker_has_feature(meta_find_broker(&n->m->image->pub, id), META_FEATURE_LINKS);
}

static bool is_unreachable(const struct node *n, const struct reach_host *h)
{
    return h->failures >= FAILURES && address_of(n, h->id) && has_feature(n, h->id);
}

// Returns whether the controller hears that broker. Kafka's controller does not say, but it would have fenced a dead host within two
// session timeouts.
static bool is_alive(const struct node *n, const struct reach_host *h,
                     const struct kp_broker_heartbeat_response *m)
{
    if (SL_CANARY(DEAD_HOST_MOVES_COORDINATORS))
        return true;
    return meta_ids_have(m->heard_brokers, (uint32_t)SL_MAX(m->heard_brokers_n, 0), h->id) ||
           (n->contact.since &&
            node_past(n, SL_MAX(heard_at(n, h), n->contact.since) + 2 * node_session_ns(n)));
}

// A link counts as dead only if two more attempts fail while the controller hears that broker, since the host may just have died or come
// back.
void reach_take_response(struct node *n, const struct kp_broker_heartbeat_response *m)
{
    for (struct reach_host *h = n->reach.hosts; h; h = h->next) {
        if (!is_alive(n, h, m))
            h->alive_from = 0;
        else if (!h->alive_from)
            h->alive_from = h->failures;
        else if (h->failures >= h->alive_from + FAILURES && is_unreachable(n, h))
            h->link_is_dead |=
                remedy_for(SYMPTOM_DEAD_LINK, node_since(n, heard_at(n, h)), 0) == REMEDY_HAND_OVER;
    }
    if (reach_link_is_dead(n, REACH_ANY))
        resign_coordinators(n);
}

bool reach_link_is_dead(const struct node *n, int32_t broker)
{
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next)
        if (h->link_is_dead && (broker == REACH_ANY || broker == h->id))
            return !meta_active(n->m);
    return false;
}

// ---- on the active controller -----------------------------------------------------------------------------------------------
static bool fetches_metadata(const struct node *n, int32_t id)
{
    return id != n->m->id.node_id && !is_quiet(n, raft_fetched_at(n->raft, id), 0);
}

// Takes a broker's heartbeat on the active controller: responds with the unreachable brokers that this node still hears, and notes the
// sender as a witness for all that it names.
void reach_heartbeat(struct meta *m, struct meta_control *c)
{
    const struct kp_broker_heartbeat_request *in = c->request;
    struct kp_broker_heartbeat_response *out = c->response;
    struct node *n = m->node;
    uint32_t count = (uint32_t)SL_MIN(SL_MAX(in->unreachable_brokers_n, 0), REACH_HOSTS_MAX);
    // This node's own broker shares the controller's links, so it is no independent witness.
    if (in->broker_id == m->id.node_id)
        return;
    out->heard_brokers = count ? arena_zalloc(c->arena, count * sizeof(int32_t)) : NULL;
    for (uint32_t i = 0; i < count && out->heard_brokers; i++)
        if (in->unreachable_brokers[i] == m->id.node_id || fetches_metadata(n, in->unreachable_brokers[i]))
            out->heard_brokers[out->heard_brokers_n++] = in->unreachable_brokers[i];
    for (struct reach_host *h = n->reach.hosts; h; h = h->next) {
        if (h->id == in->broker_id) {
            h->beat_at = reactor_now(m->r);
            h->witness = -1;
        } else if (meta_ids_have(in->unreachable_brokers, count, h->id)) {
            h->witness = in->broker_id;
        } else if (h->witness == in->broker_id) {
            h->witness = -1;
            set_failures(n, h, 0); // the host may be back
        }
    }
}

// Returns whether a leader would remove that follower from the ISR (the census of isr_census.h counts who would remain). Only brokers
// that detect dead links count as syncing to disk, and two of them must remain.
static bool can_spare(const struct node *n, const struct meta_topic *t, const struct meta_partition *p,
                      int32_t follower)
{
    struct census all = {0}, rest = {0};
    if (SL_CANARY(CONTROLLER_LEAVES_IN_VAIN))
        return true;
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

// Returns whether another in-sync replica would have reported the partition's leader if it could not reach it either.
static bool has_possible_witness(const struct node *n, const struct meta_partition *p)
{
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next)
        if (meta_ids_have(p->isr, p->isr_n, h->id) && has_feature(n, h->id) &&
            h->beat_at >= n->reach.led_since && fetches_metadata(n, h->id))
            return true;
    return false;
}

static bool is_witnessed(const struct reach_host *h)
{
    if (SL_CANARY(DEAD_HOST_MOVES_CONTROLLER))
        return false;
    return h->witness >= 0;
}

// Returns whether another voter is fetching, and so could take over.
static bool has_successor(const struct node *n)
{
    struct raft_node voters[RAFT_VOTERS_MAX];
    for (uint32_t i = raft_voters(n->raft, voters); i--;)
        if (fetches_metadata(n, voters[i].id))
            return true;
    return false;
}

// Under another controller, both ends of the link would remove each other from their ISRs. Returns false if some partition does not allow
// that. Its writes would then wait for replica.lag.time.max.ms, so it is better that `broker` is fenced after its session timeout.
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
            if (!can_spare(n, img->topics[i], p, follower))
                return false;
            helps = helps || (p->leader == broker && has_possible_witness(n, p));
        }
    return helps && has_successor(n);
}

// Resigns as the active controller if only this node cannot reach a broker. That broker can change no ISR, so its writes wait for this
// node's replicas. The duration leaves out one fetch wait, to give witnesses time: they may have heard the broker later than this node.
static void leave_dead_link(struct node *n)
{
    uint64_t fetch_ns = SL_MAX(node_setting_ns(n, CFG_REPLICA_FETCH_WAIT_MAX_MS), METADATA_WAIT_MS * NODE_MS);
    if (SL_CANARY(CONTROLLER_KEEPS_DEAD_LINK))
        return;
    for (const struct reach_host *h = n->reach.hosts; h; h = h->next) {
        uint64_t lasted = node_since(n, heard_at(n, h) + fetch_ns);
        if (!is_unreachable(n, h) || is_witnessed(h) ||
            !monitor_leaves_quorum(n, SYMPTOM_CONTROLLER_LINK, lasted,
                                   successor_would_help(n, h->id) ? FACT_OTHERS_SUFFICE : 0))
            continue;
        sl_log(SL_WARN, "node",
               "resigning as the active controller, because only this node cannot reach a broker broker=%d",
               h->id);
        raft_resign(n->raft, false);
        return;
    }
}

// ---- the fiber --------------------------------------------------------------------------------------------------------------
// Adds the image's new brokers to the hosts. One controller with the feature enables the detection, since any may be the next active one.
static void follow_image(struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    n->reach.image = img->version;
    n->reach.enabled = false;
    for (uint32_t i = 0; i < img->controllers_n; i++)
        n->reach.enabled |= meta_broker_has_feature(&img->controllers[i], META_FEATURE_LINKS);
    n->reach.enabled &= node_avoids_slow_nodes(n) && node_session_ns(n) > SESSION_MIN_MS * NODE_MS;
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        const struct meta_broker *b = &img->brokers[i];
        if (b->id == img->node_id || find(n, b->id))
            continue;
        struct reach_host *h = must_calloc(1, sizeof(*h));
        *h = (struct reach_host){.next = n->reach.hosts, .id = b->id, .witness = -1};
        n->reach.hosts = h;
    }
}

// Warns once about a broker whose release is too old for a rolling upgrade, but only after replicating with it. A registration alone
// proves nothing: after an upgrade of a stopped cluster it stays until its broker returns.
static void warn_if_too_old(const struct node *n, struct reach_host *h)
{
    if (h->is_too_old || !replicated_at(n, h->id))
        return;
    const struct meta_broker *b = meta_find_broker(&n->m->image->pub, h->id);
    h->is_too_old = meta_broker_has_feature(b, META_FEATURE_MIRROR) && !b->fenced &&
                    meta_broker_feature_version(b, META_FEATURE_HAND_OVER) < META_HAND_OVER_REPORTS;
    if (h->is_too_old)
        sl_log(
            SL_WARN, "node",
            "a broker is older than Sluice 0.7.0, too old for a rolling upgrade: stop all nodes and upgrade "
            "them; see \"From a version before 0.7.0\" in UPGRADING.md broker=%d",
            h->id);
}

static void step(struct node *n)
{
    if (n->reach.image != n->m->image->pub.version)
        follow_image(n);
    for (struct reach_host *h = n->reach.hosts; h; h = h->next) {
        step_host(n, h);
        warn_if_too_old(n, h);
    }
    if (!meta_active(n->m))
        n->reach.led_since = reactor_now(n->m->r);
    else if (!n->host.arbiter)
        leave_dead_link(n);
}

void reach_fiber(void *node)
{
    struct node *n = node;
    for (; !node_leaving(n); node_pause(n, STEP_MS))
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
