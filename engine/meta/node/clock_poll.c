// Polls the clocks of the voters and of some brokers, so that this node notices a jump of its own wall clock before data expires by it.
// engine/base/steady_clock.h compares the readings.
//
// A poll asks all targets in parallel, each in its own fiber and on a new connection, with a DescribeConfigs request. A node's *steady
// clock* follows its wall clock only with a delay, and does not jump. So one poll a minute suffices while the wall clock is trusted;
// otherwise there is one every 5 s. Kafka's nodes do not report their clocks, but if such a node is the active controller, DescribeQuorum
// shows its time.
//
// A node that fails or responds too late is left out. If that leaves no majority, the poll is discarded and repeated with a backoff.
#include "engine/meta/node/node_private.h"

#include "engine/base/backoff.h"
#include "engine/base/must.h"
#include "engine/client/node_clock.h"
#include "engine/io/expiry_clock.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"
#include "proto/gen/keys.h"

#include <stdio.h>
#include <stdlib.h>

// Whether a poll is due is checked every LOOK_MS, and every FIRST_LOOK_MS before the first poll. Polls are CALM_MS apart, or UNSURE_MS
// while the clock is not trusted or the targets have changed.
enum { LOOK_MS = 1000, FIRST_LOOK_MS = 200, UNSURE_MS = 5000, CALM_MS = 60000 };
// The timeout is also the largest error of a reading, so it is half of the smallest tolerance.
enum { TIMEOUT_MS = 2500 };

struct target {
    struct raft_node at;
    enum peer_kind kind;
};

// The request to one node, and its result.
struct clock_request {
    struct node *n;
    struct target to;
    struct peer peer;
    bool responded, has_clock; // it responded in time; the response had its clock
    struct clock_peer clock;   // its steady and wall clocks minus this node's monotonic clock, in ms
};

struct clock_poll {
    struct fiber_wait all;
    uint32_t count;
    struct clock_request requests[];
};

// Reads the clock of a Kafka controller: in DescribeQuorum, the leader's own LastCaughtUpTimestamp is its current time.
static int ask_quorum_leader(struct clock_request *q, struct arena *a, struct node_clock *out)
{
    struct kp_describe_quorum_request_partition_data part = {0};
    struct kp_describe_quorum_request_topic_data topic = {KP_STR_LIT(META_TOPIC_NAME), &part, 1};
    const struct kp_describe_quorum_request request = {.topics = &topic, .topics_n = 1};
    struct kp_describe_quorum_response m;
    int rc = peer_ask(&q->peer, KEY_DESCRIBE_QUORUM, &request, &m, a, TIMEOUT_MS);
    if (rc || m.topics_n != 1 || m.topics->partitions_n != 1)
        return rc;
    const struct kp_describe_quorum_response_partition_data *p = m.topics->partitions;
    for (int32_t i = 0; i < p->current_voters_n; i++) {
        int64_t ms = p->current_voters[i].last_caught_up_timestamp;
        if (p->current_voters[i].replica_id == q->to.at.id && ms >= 0 && ms <= STEADY_TIME_MAX) {
            out->wall_ms = out->steady_ms = ms;
            q->has_clock = true;
        }
    }
    return 0;
}

static void request_fiber(void *arg)
{
    struct clock_request *q = arg;
    struct meta *m = q->n->m;
    struct node_clock_query query;
    struct node_clock theirs = {0};
    struct arena a;
    arena_init(&a, 1 << 20);
    node_clock_query_init(&query, q->to.at.id);
    int rc = peer_open(&q->peer, q->to.at.id, q->to.at.address.host, q->to.at.address.port, TIMEOUT_MS);
    int64_t sent = expiry_clock_read(m->r).monotonic;
    if (!rc)
        rc = peer_ask(&q->peer, KEY_DESCRIBE_CONFIGS, &query.request, &query.response, &a, TIMEOUT_MS);
    q->has_clock = !rc && node_clock_take(&query.response, &theirs);
    if (rc == -EPROTONOSUPPORT)
        rc = 0;
    if (!rc && !q->has_clock && q->to.at.id == m->image->pub.controller_id)
        rc = ask_quorum_leader(q, &a, &theirs);
    int64_t now = expiry_clock_read(m->r).monotonic;
    q->responded = !rc && now - sent <= TIMEOUT_MS;
    q->clock = (struct clock_peer){theirs.steady_ms - now, theirs.wall_ms - now};
    peer_end(&q->peer);
    arena_free(&a);
    fiber_wait_done(&q->n->clock_poll->all);
}

static bool is_wanted(const struct node *n, const struct target *v, uint32_t count, int32_t id)
{
    for (uint32_t i = 0; i < count; i++)
        if (v[i].at.id == id)
            return false;
    return id != n->m->id.node_id && count < STEADY_PEERS_MAX;
}

// Chooses the voters and, on a broker, the unfenced brokers. A dedicated controller may have no credentials for the brokers' listener.
static uint32_t choose_targets(const struct node *n, struct target v[STEADY_PEERS_MAX])
{
    const struct meta_image *img = &n->m->image->pub;
    struct raft_node voters[RAFT_VOTERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0, all = raft_voters(n->raft, voters); i < all; i++)
        if (voters[i].address.port && is_wanted(n, v, count, voters[i].id))
            v[count++] = (struct target){voters[i], PEER_CONTROLLER};
    for (uint32_t i = 0; cfg_is_broker(n->m->cfg) && i < img->brokers_n; i++) {
        const struct meta_broker *b = &img->brokers[i];
        const struct meta_endpoint *at = meta_find_endpoint(b, cfg_inter_broker(n->m->cfg)->name);
        if (b->fenced || !at || !is_wanted(n, v, count, b->id))
            continue;
        struct target *t = &v[count++];
        *t = (struct target){{.id = b->id, .address.port = at->port}, PEER_BROKER};
        (void)snprintf(t->at.address.host, sizeof(t->at.address.host), "%s", at->host);
    }
    return count;
}

// Fiber. Returns whether this node and those that responded are a majority of all that took part. Only then is the result used.
static bool poll_clocks(struct node *n, const struct target *targets, uint32_t count)
{
    struct clock_poll *p = must_have(calloc(1, sizeof(*p) + count * sizeof(*p->requests)));
    struct clock_peer clocks[STEADY_PEERS_MAX] = {0};
    uint32_t responded = 0, known = 0;
    n->clock_poll = p;
    p->count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct clock_request *q = &p->requests[i];
        q->n = n;
        q->to = targets[i];
        peer_init(&q->peer, n->m->r, n->m->cfg, q->to.kind, "sluice-clock");
        fiber_wait_add(&p->all, 1);
        (void)must_have(fiber_spawn(n->m->r, request_fiber, q, 0));
    }
    fiber_wait(&p->all);
    for (const struct clock_request *q = p->requests; q < p->requests + count; q++) {
        responded += q->responded;
        if (q->responded && q->has_clock)
            clocks[known++] = q->clock;
    }
    n->clock_poll = NULL;
    free(p);
    if (2 * (responded + 1) <= count + 1)
        return false;
    steady_compare(expiry_clock_rules(n->m->r), clocks, known, count);
    expiry_clock_publish(n->m->r);
    return true;
}

void clock_poll_fiber(void *node)
{
    struct node *n = node;
    uint64_t polled_at = 0;
    uint32_t polled_count = 0;
    uint32_t retry_ms = FIRST_LOOK_MS;
    while (!node_leaving(n)) {
        struct target targets[STEADY_PEERS_MAX];
        struct raft_node voters[RAFT_VOTERS_MAX];
        uint32_t count = choose_targets(n, targets);
        bool calm = expiry_clock_status(n->m->r).state == CLOCK_TRUSTED && count == polled_count;
        bool due = !polled_at || count > polled_count ||
                   node_past(n, polled_at + (calm ? CALM_MS : UNSURE_MS) * NODE_MS);
        // Before it knows the quorum, a node might take itself for the only one.
        if (!due || n->m->image->pub.controller_id < 0 || !raft_voters(n->raft, voters)) {
            node_pause(n, polled_at ? LOOK_MS : FIRST_LOOK_MS);
        } else if (poll_clocks(n, targets, count)) {
            polled_at = node_in(n, 1);
            polled_count = count;
            retry_ms = FIRST_LOOK_MS;
        } else {
            node_pause(n, retry_ms);
            retry_ms = backoff_next(retry_ms, FIRST_LOOK_MS, UNSURE_MS);
        }
    }
    fiber_wait_done(&n->fibers);
}

void clock_poll_stop(struct node *n)
{
    for (uint32_t i = 0; n->clock_poll && i < n->clock_poll->count; i++)
        peer_shut(&n->clock_poll->requests[i].peer);
}
