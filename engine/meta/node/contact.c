// Finds out whether this broker has been fenced when its metadata image cannot show that, because it has lost the controller or applies
// no metadata. Such an image still names the broker as leader. Clients that believe it stall, and records that it acknowledges with
// acks=1 are lost. So the broker is *suspended*: it acts as if fenced (health.membership). That happens in three cases:
//
// 1. A heartbeat response says that it is fenced, and the image does not.
// 2. No heartbeat has succeeded for a session timeout, and a *witness*, another broker that it then asks, no longer lists it.
// 3. No heartbeat has succeeded for that long, no witness's host responds, and the voters have a majority without this node.
//
// If the witnesses still list the broker, no controller is at work, and it keeps serving. A suspension ends when the image shows the
// broker as fenced, or is known to be current. In case 3 it also ends when any witness's host responds.
#include "engine/meta/node/node_private.h"

#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_for_leader_epoch_request.h"
#include "proto/gen/offset_for_leader_epoch_response.h"

#include <stdio.h>
#include <stdlib.h>

enum { WITNESSES_MAX = 8 };

static void set_membership(struct node *n, enum membership to, const char *evidence)
{
    static const char *const TEXTS[] = {
        [MEMBERSHIP_BY_IMAGE] = "no longer suspended",
        [MEMBERSHIP_FENCED] =
            "this broker is fenced: serving no replicated partition until its metadata is current",
        [MEMBERSHIP_ISOLATED] =
            "this broker is isolated: serving no replicated partition until it reaches the cluster"};
    struct health *h = n->host.health;
    if (h->membership == to)
        return;
    sl_log(to == MEMBERSHIP_BY_IMAGE ? SL_INFO : SL_WARN, "node", "%s reason=\"%s\"", TEXTS[to], evidence);
    h->membership = to;
    health_changed(h);
    fiber_cond_broadcast(&n->changed);
}

static bool image_says_fenced(const struct node *n)
{
    const struct meta_broker *b = meta_find_broker(&n->m->image->pub, n->m->id.node_id);
    return !b || b->fenced;
}

void contact_heartbeat(struct node *n, bool responded, bool fenced)
{
    struct contact *c = &n->contact;
    if (!responded) {
        c->since = 0;
        return;
    }
    c->heard_at = reactor_now(n->m->r);
    c->fenced = fenced;
    if (!c->since)
        c->since = c->heard_at;
    if (fenced && !image_says_fenced(n))
        set_membership(n, MEMBERSHIP_FENCED, "heartbeat response");
    else if (health_suspended(n->host.health))
        fiber_cond_broadcast(&n->changed);
}

// Returns whether a session timeout has passed since the last heartbeat response.
static bool is_lost(const struct node *n)
{
    return n->contact.heard_at && node_past(n, n->contact.heard_at + node_session_ns(n));
}

bool contact_has_lasted(const struct node *n, uint64_t since)
{
    return n->contact.since && n->contact.since <= since && !is_lost(n);
}

// ---- other brokers ----------------------------------------------------------------------------------------------------------
struct witness {
    struct node *n;
    struct fiber_wait *all; // counts the witnesses that have not finished
    struct peer peer;
    struct arena arena; // holds the responses
    int32_t id;         // the witness's broker id
    struct raft_address address;
    // A partition that this broker leads and whose ISR has the witness. The topic is "" if there is none.
    char topic[256];
    int32_t partition, leader_epoch;
    bool decides; // its response counts: it has such a partition, or no witness has one
    bool dark;    // not even its host has responded
};

// Returns the timeout of each request to a witness: a quarter of the session timeout.
static uint32_t patience_ms(const struct node *n)
{
    return (uint32_t)(node_session_ns(n) / 4 / NODE_MS) + 1;
}

// Returns false only if the witness responds to DescribeCluster and does not list this broker.
static bool lists_us(struct witness *w)
{
    const struct kp_describe_cluster_request q = {.endpoint_type = 1};
    struct kp_describe_cluster_response m;
    int rc = peer_open(&w->peer, w->id, w->address.host, w->address.port, patience_ms(w->n));
    if (!rc)
        rc = peer_ask(&w->peer, KEY_DESCRIBE_CLUSTER, &q, &m, &w->arena, patience_ms(w->n));
    w->dark = rc == -ETIMEDOUT || rc == -EHOSTUNREACH || rc == -ENETUNREACH;
    bool listed = rc || m.error_code;
    for (int32_t i = 0; !listed && i < m.brokers_n; i++)
        listed = m.brokers[i].broker_id == w->n->m->id.node_id;
    return listed;
}

// The witness may leave this broker out because its image is from before the broker was last unfenced. Returns whether it has a newer
// leader epoch for the shared partition, which rules that out.
static bool knows_successor(struct witness *w)
{
    struct kp_offset_for_leader_epoch_request_offset_for_leader_partition part = {
        .partition = w->partition, .current_leader_epoch = w->leader_epoch, .leader_epoch = w->leader_epoch};
    struct kp_offset_for_leader_epoch_request_offset_for_leader_topic topic = {
        .topic = kp_str_of(w->topic), .partitions = &part, .partitions_n = 1};
    const struct kp_offset_for_leader_epoch_request q = {
        .replica_id = w->n->m->id.node_id, .topics = &topic, .topics_n = 1};
    struct kp_offset_for_leader_epoch_response m;
    return !peer_ask(&w->peer, KEY_OFFSET_FOR_LEADER_EPOCH, &q, &m, &w->arena, patience_ms(w->n)) &&
           m.topics_n == 1 && m.topics[0].partitions_n == 1 &&
           m.topics[0].partitions[0].error_code == KERR_FENCED_LEADER_EPOCH;
}

static void witness_fiber(void *arg)
{
    struct witness *w = arg;
    struct node *n = w->n;
    bool fenced = !lists_us(w) && w->decides &&
                  (!w->topic[0] || SL_CANARY(STALE_WITNESS_BELIEVED) || knows_successor(w));
    if (fenced && is_lost(n) && !image_says_fenced(n))
        set_membership(n, MEMBERSHIP_FENCED, "no controller responds, and another broker has newer metadata");
    peer_end(&w->peer);
    arena_free(&w->arena);
    fiber_wait_done(w->all);
}

// Stores in `w` a partition that this broker leads with `broker` in its ISR. Returns false if there is none.
static bool find_shared(const struct meta_image *img, int32_t broker, struct witness *w)
{
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            const struct meta_partition *p = &img->topics[i]->partitions[k];
            if (p->leader != img->node_id || !meta_ids_have(p->isr, p->isr_n, broker))
                continue;
            snprintf(w->topic, sizeof(w->topic), "%s", img->topics[i]->name);
            w->partition = (int32_t)k;
            w->leader_epoch = p->leader_epoch;
            return true;
        }
    return false;
}

// Appends witnesses to the `count` in `v`: this broker's in-sync followers if `followers`, or else the other unfenced brokers. Returns
// the new count.
static uint32_t add_witnesses(struct node *n, struct witness *v, uint32_t count, bool followers)
{
    const struct meta_image *img = &n->m->image->pub;
    bool decides = followers || !count;
    for (uint32_t i = 0; i < img->brokers_n && count < WITNESSES_MAX; i++) {
        const struct meta_broker *b = &img->brokers[i];
        const struct meta_endpoint *at = meta_find_endpoint(b, cfg_inter_broker(n->m->cfg)->name);
        struct witness *w = &v[count];
        w->topic[0] = 0;
        if (b->id == img->node_id || b->fenced || !at || find_shared(img, b->id, w) != followers)
            continue;
        snprintf(w->address.host, sizeof(w->address.host), "%s", at->host);
        w->address.port = at->port;
        w->id = b->id;
        w->decides = decides;
        count++;
    }
    return count;
}

static bool quorum_can_do_without(const struct node *n)
{
    struct raft_node voters[RAFT_VOTERS_MAX];
    uint32_t all = raft_voters(n->raft, voters), others = 0;
    for (uint32_t i = 0; i < all; i++)
        others += voters[i].id != n->m->id.node_id;
    return others == all || 2 * others > all;
}

// Fiber. Asks all witnesses in parallel. A broker that reaches no host at all cannot tell whether it is isolated or the last one running.
// Isolation is far more likely, and serving on would then lose records. A refused connection shows that the network works.
static void ask_witnesses(struct node *n)
{
    struct witness *v = calloc(WITNESSES_MAX, sizeof(*v));
    struct fiber_wait all = {0};
    if (!v)
        return;
    uint32_t count = add_witnesses(n, v, add_witnesses(n, v, 0, true), false);
    fiber_wait_add(&all, count);
    for (uint32_t i = 0; i < count; i++) {
        v[i].n = n;
        v[i].all = &all;
        peer_init(&v[i].peer, n->m->r, n->m->cfg, PEER_BROKER, "membership");
        arena_init(&v[i].arena, 1 << 20);
        if (!fiber_spawn(n->m->r, witness_fiber, &v[i], 0))
            sl_panic("node: out of memory for a fiber");
    }
    n->contact.witnesses = v;
    n->contact.witnesses_n = count;
    fiber_wait(&all);
    n->contact.witnesses_n = 0;
    bool dark = count > 0 && quorum_can_do_without(n) && !SL_CANARY(ISOLATED_LEADS);
    for (uint32_t i = 0; i < count; i++)
        dark &= v[i].dark || SL_CANARY(SUSPEND_WITHOUT_QUORUM);
    free(v);
    if (is_lost(n) && !node_leaving(n) && n->host.health->membership != MEMBERSHIP_FENCED)
        set_membership(n, dark ? MEMBERSHIP_ISOLATED : MEMBERSHIP_BY_IMAGE,
                       dark ? "no controller and no broker responds" : "another host responds");
}

void contact_stop(struct node *n)
{
    for (uint32_t i = 0; i < n->contact.witnesses_n; i++)
        peer_shut(&n->contact.witnesses[i].peer);
}

// ---- the fiber --------------------------------------------------------------------------------------------------------------
// Fiber. An unfenced heartbeat response is not enough to resume: the controller unfences a broker at its first heartbeat, when the image
// may still show the old leaderships.
static bool image_is_current(struct node *n)
{
    const struct contact *c = &n->contact;
    if (!c->since || c->fenced || is_lost(n) || n->host.health->metadata_stalled)
        return false;
    return (SL_CANARY(RESUME_BY_OLD_IMAGE) || node_await_present(n)) && !c->fenced;
}

void contact_fiber(void *node)
{
    struct node *n = node;
    const struct health *h = n->host.health;
    while (!node_leaving(n)) {
        int64_t pause_ms = patience_ms(n) / 2;
        if (health_suspended(h) && (image_says_fenced(n) || image_is_current(n)))
            set_membership(n, MEMBERSHIP_BY_IMAGE, "the metadata is current");
        if (is_lost(n) && h->membership != MEMBERSHIP_FENCED && !image_says_fenced(n) &&
            !SL_CANARY(FENCED_UNAWARE)) {
            ask_witnesses(n);
            node_pause(n, pause_ms);
        } else if (n->contact.heard_at && !is_lost(n) && !health_suspended(h)) {
            fiber_cond_wait(&n->changed, n->contact.heard_at + node_session_ns(n));
        } else if (!node_leaving(n)) {
            fiber_cond_wait(&n->changed, node_in(n, pause_ms));
        }
    }
    fiber_wait_done(&n->fibers);
}
