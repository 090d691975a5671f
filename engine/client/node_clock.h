// The request for a node's clocks, KP_CLOCK of proto/checkup.h, and its response. No I/O; any thread.
#ifndef SLUICE_ENGINE_CLIENT_NODE_CLOCK_H
#define SLUICE_ENGINE_CLIENT_NODE_CLOCK_H

#include "proto/gen/describe_configs_request.h"
#include "proto/gen/describe_configs_response.h"

struct node_clock_query {
    char name[16];
    struct kp_str key;
    struct kp_describe_configs_request_describe_configs_resource resource;
    struct kp_describe_configs_request request; // points into this struct
    struct kp_describe_configs_response response;
};
void node_clock_query_init(struct node_clock_query *q, int32_t node);

struct node_clock {
    int64_t wall_ms, steady_ms; // 0 to STEADY_TIME_MAX
    struct kp_str state;        // in the response's memory
};
// False: the response has an error or no clocks, as that of Kafka or an older release.
bool node_clock_take(const struct kp_describe_configs_response *m, struct node_clock *out);

#endif
