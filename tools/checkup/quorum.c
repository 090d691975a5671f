// This file asks the active controller, through a broker, which nodes follow the metadata log.
#include "tools/checkup/prober_private.h"

#include "engine/base/kerr.h"
#include "engine/base/time_units.h"
#include "proto/gen/describe_quorum_request.h"

// A node that runs fetches twice a second. The last fetch of one that has died may still wait at the leader for that long.
enum { SILENT_MS = 5000, FETCH_WAIT_MS = 600, POLL_NS = 200 * 1000 * 1000 };

typedef struct kp_describe_quorum_response_partition_data quorum;
typedef struct kp_describe_quorum_response_replica_state member;

// In ms of the leader's clock.
static int64_t time_of(const quorum *q)
{
    int64_t now = -1;
    for (int32_t i = 0; i < q->current_voters_n; i++)
        now = SL_MAX(now, q->current_voters[i].last_fetch_timestamp);
    return now;
}

// Sets the quorum's state. NULL: there is no description.
static const quorum *describe(struct contact *via, struct kp_describe_quorum_response *resp)
{
    struct checkup *k = via->prober->k;
    struct kp_describe_quorum_request_partition_data part = {0};
    struct kp_describe_quorum_request_topic_data topic = {KP_STR_LIT("__cluster_metadata"), &part, 1};
    int rc = contact_ask(via, KEY_DESCRIBE_QUORUM, &(struct kp_describe_quorum_request){&topic, 1}, resp);
    const quorum *q =
        !rc && resp->topics_n > 0 && resp->topics->partitions_n > 0 ? resp->topics->partitions : NULL;
    int error = rc ? 0 : q && !resp->error_code ? q->error_code : resp->error_code;
    bool zookeeper = rc == -EPROTONOSUPPORT;
    if (zookeeper ? via->visit.cluster.controller_id >= 0 : q && !error && q->high_watermark >= 0) {
        k->quorum.state = QUORUM_ACTIVE;
        if (zookeeper)
            k->quorum.leader = via->visit.cluster.controller_id;
        return q;
    }
    bool denied = error == KERR_CLUSTER_AUTHORIZATION_FAILED;
    k->quorum.state = denied ? QUORUM_UNKNOWN : QUORUM_LOST;
    k->quorum.why = denied ? "this user may not see the controller quorum: that needs Describe on the cluster"
                           : "no active controller responds, so no leader can be elected. A majority of the "
                             "voters must run and reach each other";
    return NULL;
}

// Whether the voter is a dedicated controller, which cannot be asked directly, and has not fetched after `since`.
static bool unconfirmed(const struct kp_describe_cluster_response *cluster, const quorum *q, const member *m,
                        int64_t since)
{
    for (int32_t i = 0; i < cluster->brokers_n; i++)
        if (cluster->brokers[i].broker_id == m->replica_id)
            return false;
    return m->replica_id != q->leader_id && m->last_fetch_timestamp < since;
}

static bool is_silent(const quorum *q, const member *m)
{
    return m->replica_id != q->leader_id && time_of(q) - SILENT_MS > m->last_fetch_timestamp;
}

static bool awaits_fetch(const struct contact *via, const quorum *q, int64_t since)
{
    for (int32_t i = 0; i < q->current_voters_n; i++)
        if (!is_silent(q, &q->current_voters[i]) &&
            unconfirmed(&via->visit.cluster, q, &q->current_voters[i], since))
            return true;
    return false;
}

// A node is listed once for each disk that it has had.
static bool has_newer_disk(const quorum *q, const member *m)
{
    for (int32_t i = 0; i < q->observers_n; i++)
        if (q->observers[i].replica_id == m->replica_id &&
            q->observers[i].last_fetch_timestamp > m->last_fetch_timestamp)
            return true;
    return false;
}

static struct checkup_node *take_member(struct checkup *k, const quorum *q, const member *m)
{
    struct checkup_node *n = checkup_add_node(k, m->replica_id);
    n->lag = m->log_end_offset < 0 ? -1 : SL_MAX(q->high_watermark - m->log_end_offset, (int64_t)0);
    n->silent = is_silent(q, m);
    n->lagging = n->lag && time_of(q) - SILENT_MS > m->last_caught_up_timestamp;
    return n;
}

void prober_take_quorum(struct checkup *k, const struct kp_describe_cluster_response *cluster,
                        const struct kp_describe_quorum_response *resp, int64_t since)
{
    const quorum *q = resp->topics->partitions;
    k->quorum.leader = q->leader_id;
    k->quorum.epoch = q->leader_epoch;
    k->quorum.end = q->high_watermark;
    for (int32_t i = 0; i < q->observers_n; i++)
        if (!has_newer_disk(q, &q->observers[i]))
            take_member(k, q, &q->observers[i])->observer = true;
    for (int32_t i = 0; i < q->current_voters_n; i++) {
        const member *m = &q->current_voters[i];
        bool joining = has_newer_disk(q, m);
        struct checkup_node *n = joining ? checkup_add_node(k, m->replica_id) : take_member(k, q, m);
        n->voter = true;
        n->joining = joining;
        n->silent |= !joining && unconfirmed(cluster, q, m, since);
    }
    for (int32_t i = 0; i < resp->nodes_n; i++) {
        const struct kp_describe_quorum_response_listener *l = resp->nodes[i].listeners;
        if (resp->nodes[i].listeners_n > 0 && l->host.n > 0)
            checkup_add_node(k, resp->nodes[i].node_id)->address =
                checkup_text(k, "%.*s:%d", l->host.n, l->host.p, l->port);
    }
}

void prober_ask_quorum(struct contact *via, bool thorough)
{
    struct kp_describe_quorum_response resp;
    uint64_t deadline = client_deadline(via->client);
    const quorum *q = describe(via, &resp);
    for (uint32_t tries = 0;
         via->prober->k->quorum.state == QUORUM_LOST && client_pause(via->client, tries, deadline); tries++)
        q = describe(via, &resp); // an election may be under way
    // A controller that was stopped a moment ago is not silent yet, and must not count when the next one is to stop.
    int64_t since = q && thorough && time_of(q) >= 0 ? time_of(q) + FETCH_WAIT_MS : INT64_MIN;
    deadline = reactor_now(reactor_current()) + SILENT_MS * MS;
    while (q && awaits_fetch(via, q, since) && reactor_now(reactor_current()) < deadline) {
        fiber_sleep(POLL_NS);
        q = describe(via, &resp);
    }
    if (q)
        prober_take_quorum(via->prober->k, &via->visit.cluster, &resp, since);
}
