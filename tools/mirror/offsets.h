// These functions read and commit the offsets of many groups, in any Kafka cluster, in a few round trips. A request names many groups
// where the broker's version allows that (KIP-699, KIP-709), and all requests are pipelined.
//
// They suspend. Each group has its own result, and one group's failure does not hold the others back. They return 0, or the first
// failed group's `rc` with client_error. All results live in the arena.
#ifndef SLUICE_TOOLS_MIRROR_OFFSETS_H
#define SLUICE_TOOLS_MIRROR_OFFSETS_H

#include "tools/mirror/records.h"

// A group's committed offsets in one topic.
struct mirror_topic_offsets {
    const char *name;
    struct mirror_offset *v;
    uint32_t n;
    int16_t error; // only with MIRROR_OFFSETS_BY_TOPIC: Kafka's error for a partition that `v` lacks
};

struct mirror_group_offsets {
    const char *name;
    int32_t coordinator; // broker id, or -1; it is looked up, and corrected if it has moved
    struct mirror_topic_offsets *topics;
    uint32_t topics_n;
    bool has_members; // set by mirror_groups_describe
    int32_t rights;   // likewise: a bit for each authorized operation; INT32_MIN: not known
    // The result.
    int rc;              // 0, or -errno: -EACCES for a missing right, -EAGAIN for a retriable error
    int16_t error;       // Kafka's error for the group or one of its partitions; 0 also without a response
    const char *message; // if `rc` is set: the failure as text, with the group's name
};

enum mirror_offsets_flags {
    MIRROR_OFFSETS_STABLE = 1,   // a group fails with -EAGAIN while a transaction has offsets pending for it
    MIRROR_OFFSETS_ONCE = 2,     // a coordinator that is down, loading or has moved is not waited for
    MIRROR_OFFSETS_BY_TOPIC = 4, // a partition's error, as for pending offsets, fails only its topic
};

// Sets each group's `topics` to all in which it has offsets, sorted by name and partition. A group that does not exist has none.
int mirror_offsets_fetch(struct client *c, struct mirror_group_offsets *v, uint32_t n, unsigned flags,
                         struct arena *a);
// Commits each group's `topics` as they are, with their `epoch`, and not as a member. A group without topics costs no request. A group
// that fails may have had some of its partitions committed.
int mirror_offsets_commit(struct client *c, struct mirror_group_offsets *v, uint32_t n, struct arena *a);
// Sets each group's `has_members` and `rights`. It sees only members of the classic protocol.
int mirror_groups_describe(struct client *c, struct mirror_group_offsets *v, uint32_t n, struct arena *a);

#endif
