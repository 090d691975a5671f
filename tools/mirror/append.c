// This file sends a single AppendAt, Sluice's conditional append, to a partition's leader, and returns that partition's response. The
// leader waits up to 15 s for the in-sync replicas. The request is not retried: after a failure the append may or may not be in the log,
// and the caller decides what to do. append.h has the interface.
#include "tools/mirror/append.h"

#include "engine/base/kerr.h"
#include "proto/gen/keys.h"

enum { REPLICAS_WAIT_MS = 15000 };

int mirror_append_at(struct client *c, struct mirror_append what, struct kp_append_at_response_partition *out,
                     struct arena *a)
{
    struct kp_append_at_request_topic topic = {.topic_id = what.topic_id,
                                               .mirror = kp_str_of(what.mirror),
                                               .partitions = &what.partition,
                                               .partitions_n = 1};
    struct kp_append_at_request req = {.timeout_ms = REPLICAS_WAIT_MS, .topics = &topic, .topics_n = 1};
    struct kp_append_at_response resp;
    struct client_to leader = {.route = CLIENT_NODE, .node = what.leader, .no_retry = true};
    *out = (struct kp_append_at_response_partition){.error_code = KERR_REQUEST_TIMED_OUT,
                                                    .error_message = KP_STR_NULL};
    int rc = client_ask(c, leader, KEY_APPEND_AT, &req, &resp, a);
    if (!rc && resp.topics_n == 1 && resp.topics->partitions_n == 1)
        *out = *resp.topics->partitions;
    return rc;
}
