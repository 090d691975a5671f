// This file decides which listener supports which API, and which node handles a request. An API that is not
// named here is a broker's own.
#include "net/cluster/cluster.h"

#include "engine/meta/node/node.h"
#include "net/telemetry/telemetry.h"
#include "proto/gen/keys.h"

enum scope {
    BROKER,
    BOTH,       // each node answers for itself
    CONTROLLER, // between nodes
    FORWARDED,  // a broker passes it on unread
    SHARED,     // a broker's handler does its part, and passes the rest on
};

static const uint8_t SCOPES[] = {
    [1] = BOTH,        // Fetch
    [17] = BOTH,       // SaslHandshake
    [18] = BOTH,       // ApiVersions
    [19] = FORWARDED,  // CreateTopics
    [20] = FORWARDED,  // DeleteTopics
    [29] = BOTH,       // DescribeAcls
    [30] = FORWARDED,  // CreateAcls
    [31] = FORWARDED,  // DeleteAcls
    [32] = BOTH,       // DescribeConfigs
    [33] = SHARED,     // AlterConfigs
    [36] = BOTH,       // SaslAuthenticate
    [37] = FORWARDED,  // CreatePartitions
    [38] = SHARED,     // CreateDelegationToken
    [39] = SHARED,     // RenewDelegationToken
    [40] = SHARED,     // ExpireDelegationToken
    [41] = BOTH,       // DescribeDelegationToken
    [43] = FORWARDED,  // ElectLeaders
    [44] = SHARED,     // IncrementalAlterConfigs
    [45] = FORWARDED,  // AlterPartitionReassignments
    [46] = FORWARDED,  // ListPartitionReassignments
    [49] = FORWARDED,  // AlterClientQuotas
    [50] = BOTH,       // DescribeUserScramCredentials
    [51] = FORWARDED,  // AlterUserScramCredentials
    [52] = CONTROLLER, // Vote
    [53] = CONTROLLER, // BeginQuorumEpoch
    [54] = CONTROLLER, // EndQuorumEpoch
    [55] = FORWARDED,  // DescribeQuorum
    [56] = CONTROLLER, // AlterPartition
    [57] = FORWARDED,  // UpdateFeatures
    [58] = CONTROLLER, // Envelope
    [59] = CONTROLLER, // FetchSnapshot
    [60] = BOTH,       // DescribeCluster
    [62] = CONTROLLER, // BrokerRegistration
    [63] = CONTROLLER, // BrokerHeartbeat
    [64] = FORWARDED,  // UnregisterBroker
    [67] = CONTROLLER, // AllocateProducerIds
    [70] = CONTROLLER, // ControllerRegistration
    [73] = CONTROLLER, // AssignReplicasToDirs
    [80] = FORWARDED,  // AddRaftVoter
    [81] = FORWARDED,  // RemoveRaftVoter
    [82] = CONTROLLER, // UpdateRaftVoter
    [94] = FORWARDED,  // UnregisterController
};

static enum scope scope_of(int16_t key)
{
    return (uint16_t)key < SL_ARRAY_LEN(SCOPES) ? (enum scope)SCOPES[key] : BROKER;
}

static bool serves_controller(const struct conn *c)
{
    return c->listener->controller || c->listener->shared;
}

static bool is_telemetry(int16_t key)
{
    return key == KEY_GET_TELEMETRY_SUBSCRIPTIONS || key == KEY_PUSH_TELEMETRY;
}

bool api_served(const struct conn *c, int16_t key)
{
    enum scope s = scope_of(key);
    if (is_telemetry(key) && !telemetry_served(c->net))
        return false;
    return s == BROKER ? !c->listener->controller : s != CONTROLLER || serves_controller(c);
}

bool api_between_nodes(const struct conn *c, int16_t key)
{
    return c->listener->controller || scope_of(key) == CONTROLLER;
}

bool api_too_early(const struct conn *c, int16_t key)
{
    return c->listener->shared && !c->net->admitted && scope_of(key) == BROKER;
}

bool api_forwardable(int16_t key)
{
    return scope_of(key) >= FORWARDED;
}

static bool is_forwarded(const struct net *n, int16_t key)
{
    return api_forwardable(key) && cfg_clustered(n->cfg.cfg);
}

static bool is_java(const struct conn *c)
{
    static const char NAME[] = "apache-kafka-java ";
    return strncmp(c->seen.software, NAME, strlen(NAME)) == 0;
}

// Nodes learn a controller's versions from a shared listener too, so it must not repeat those of the previous controller.
bool api_announced(const struct conn *c, int16_t key, int16_t *min, int16_t *max)
{
    if (is_forwarded(c->net, key) && !serves_controller(c))
        node_narrow_to_controller(c->net->r, key, min, max);
    // librdkafka logs a line for an offer of telemetry. Java's clients log none, and without an offer never ask again.
    if (is_telemetry(key) && !is_java(c) && !telemetry_has_subscriptions(c->net))
        return false;
    return api_served(c, key) && *min <= *max;
}

// On a shared listener only the client id tells. A node's own request, passed on once more, would wait behind itself on that node's
// one connection. Who claims such an id gains nothing: rights are checked either way.
static bool asks_controller(const struct req *r)
{
    const struct cfg_listener *l = r->conn->listener;
    return l->controller || (l->shared && (!strncmp(r->client, "sluice-forwarding-", 18) ||
                                           !strcmp(r->client, "sluice-quorum")));
}

bool req_for_controller(const struct req *r)
{
    return is_forwarded(r->net, r->key) && !asks_controller(r) && !r->envelope;
}

bool req_passes_through(const struct req *r)
{
    return scope_of(r->key) == FORWARDED && req_for_controller(r);
}
