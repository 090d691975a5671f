// With write caching a crash can take records that a group has consumed, and new records then get their offsets. A leader epoch ends
// with every such loss. So a commit notes the epoch in which it was made, and OffsetFetch returns at most the offset at which that
// epoch ends in the leader's log (net/api/epoch_ends.h). The coordinator's thread.
#ifndef SLUICE_ENGINE_COORD_GROUPS_CACHED_OFFSETS_H
#define SLUICE_ENGINE_COORD_GROUPS_CACHED_OFFSETS_H

#include "proto/gen/offset_fetch_response.h"

struct offset_value;

// An offset in a response that is still to be compared with the leader's log.
struct cached_offset {
    struct cached_offset *next;
    struct kp_str topic;
    struct kp_offset_fetch_response_offset_fetch_response_partitions *part;
    int32_t epoch;
};

// coord_req.out of OffsetFetch.
struct fetched_offsets {
    struct kp_offset_fetch_response_offset_fetch_response_group group;
    struct cached_offset *cached;
    uint32_t cached_n;
};

enum commit_source { COMMIT_BY_MEMBER, COMMIT_BY_OTHER, COMMIT_IN_TRANSACTION };

// Sets cached_epoch and commit_epoch of a commit to a partition whose leader epoch is `current`. `before`: the commit that it replaces,
// or NULL.
void cached_offset_stamp(struct offset_value *v, const struct offset_value *before, int32_t current,
                         enum commit_source source);

#endif
