// Sends a single AppendAt for one partition: Sluice's request that appends only if the log ends at the expected offset
// (docs/internals/mirror.md). It is for commands; the copier pipelines its own requests. It must be called in a fiber.
#ifndef SLUICE_TOOLS_MIRROR_APPEND_H
#define SLUICE_TOOLS_MIRROR_APPEND_H

#include "engine/client/client.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"

struct mirror_append {
    struct sl_uuid topic_id;
    const char *mirror; // the topic's sluice.mirror setting; NULL for an ordinary topic
    int32_t leader;     // the broker that gets the request
    struct kp_append_at_request_partition partition;
};

// Sends the request once. Returns 0 if there was a response, whose error code is in `out`; or -errno with client_error. Without a
// response for the partition, `out` has REQUEST_TIMED_OUT. The error message in `out` lives in the arena.
int mirror_append_at(struct client *c, struct mirror_append what, struct kp_append_at_response_partition *out,
                     struct arena *a);

#endif
