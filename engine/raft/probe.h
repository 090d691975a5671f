// A *probe* is a request that makes a controller report its epoch, and changes nothing there. A voter that has lost quorum-state sends
// it, and so does a standalone broker before it first starts as a controller. Any thread may build one; there is no I/O here.
#ifndef SLUICE_ENGINE_RAFT_PROBE_H
#define SLUICE_ENGINE_RAFT_PROBE_H

#include "proto/gen/fetch_request.h"

// Send `request`. The struct points into itself, and must not move.
struct raft_probe {
    struct kp_fetch_request request;
    struct kp_fetch_request_fetch_topic topic;
    struct kp_fetch_request_fetch_partition partition;
};

// Builds a Fetch of epoch 0, without a replica id. A controller of any role and version refuses it, and puts its own epoch into
// CurrentLeader. With a null `cluster_id` the controllers of any cluster respond.
void raft_probe_init(struct raft_probe *p, struct kp_str cluster_id);

#endif
