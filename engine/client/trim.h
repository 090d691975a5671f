// These functions delete records up to an offset that was chosen earlier. An election may meanwhile truncate the log and give the
// same offsets to new records, and those must stay. On a fiber of the client's reactor; results as in parts.h.
#ifndef SLUICE_ENGINE_CLIENT_TRIM_H
#define SLUICE_ENGINE_CLIENT_TRIM_H

#include "engine/client/parts.h"

// What POLICY_VIOLATION means here. The response has no message.
#define CLIENT_TRIM_REFUSED                                                                                  \
    "Records can be deleted only if the topic's cleanup.policy includes delete, and never those of a "       \
    "schema registry"

struct client_trim {
    struct client_part part;
    int32_t epoch; // the leader epoch in which the offsets were chosen; -1: the broker has none
    int64_t goal;  // no record from this offset on is meant
};

// As client_list_log_offsets for CLIENT_LATEST. Out: also `epoch`.
int client_trim_list_ends(struct client *c, struct client_trim *trims, uint32_t n);

// As client_delete_records. Each attempt first asks the same leader where `epoch` ends, and lowers `goal` and the offset to that.
int client_trim_delete(struct client *c, struct client_trim *trims, uint32_t n);

#endif
