// A request that makes a controller name its epoch, and changes nothing there. Any thread; no I/O.
#ifndef SLUICE_ENGINE_RAFT_PROBE_H
#define SLUICE_ENGINE_RAFT_PROBE_H

#include "proto/gen/fetch_request.h"

// It points into itself, and must not move.
struct raft_probe {
    struct kp_fetch_request request;
    struct kp_fetch_request_fetch_topic topic;
    struct kp_fetch_request_fetch_partition partition;
};

// A fetch of epoch 0, without a replica id. Every role of every version refuses it, and puts its own epoch into CurrentLeader.
// With a null `cluster_id` the controllers of any cluster respond.
void raft_probe_init(struct raft_probe *p, struct kp_str cluster_id);

#endif
