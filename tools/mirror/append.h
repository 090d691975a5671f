// One AppendAt for one partition, and its response (docs/internals/mirror.md). A fiber; see client.h.
#ifndef SLUICE_TOOLS_MIRROR_APPEND_H
#define SLUICE_TOOLS_MIRROR_APPEND_H

#include "engine/client/client.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"

struct mirror_append {
    struct sl_uuid topic_id;
    const char *mirror; // NULL: as to an ordinary topic
    int32_t leader;
    struct kp_append_at_request_partition partition;
};

// It is tried once. 0, or -errno with client_error. Without a response, `out` has REQUEST_TIMED_OUT. Its message lives in the arena.
int mirror_append_at(struct client *c, struct mirror_append what, struct kp_append_at_response_partition *out,
                     struct arena *a);

#endif
