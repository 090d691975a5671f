// The requests about brokers and partitions that the network threads pass to the active controller. control.c runs them, and
// docs/internals/controller.md has the rules. A node that is not the active controller responds with NOT_CONTROLLER.
#ifndef SLUICE_ENGINE_META_CONTROL_CONTROL_H
#define SLUICE_ENGINE_META_CONTROL_CONTROL_H

#include "engine/base/arena.h"
#include "engine/meta/meta.h"

// Messages to the controller's reactor. As with those of meta.h, the sender lends the pointer until it gets the reply.
enum {
    META_CONTROL = MSG_OP(SVC_META, 110), // struct meta_control *
    // int64_t *: is set to the offset below which all metadata records are in every reactor's image. Any node replies to this.
    META_APPLIED = MSG_OP(SVC_META, 111),
    // int32_t *: a broker whose connection for heartbeats has ended.
    META_BROKER_LEFT = MSG_OP(SVC_META, 112),
};

// One ElectLeaders, AlterPartitionReassignments, AlterPartition, BrokerRegistration, BrokerHeartbeat, AllocateProducerIds,
// ControllerRegistration or AssignReplicasToDirs request. The reply comes when the resulting records are committed.
struct meta_control {
    int16_t api;         // the Kafka API key
    const void *request; // the decoded request struct of that API
    void *response;      // out: its response struct. Need not be initialized; may point into the request
    struct arena *arena; // memory for the response; must have no limit
};

#endif
