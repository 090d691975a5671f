// The controller refuses metadata that a node could not hold at its next start (docs/internals/resources.md).
//
// What a node holds is an estimate, and a pure function of the image: all of the cluster's metadata, and the node's own replicas. Each
// cost is the peak of one thing, which a start or a snapshot causes. What a node may hold is sluice.metadata.max.bytes. It states its
// own value in its registration, and a dynamic value wins. A node with neither, such as Kafka's, limits nothing. While other state needs
// the memory (engine/base/state_budget.h), a broker's heartbeats report a lower default.
//
// All figures are bytes. Any thread.
#ifndef SLUICE_ENGINE_META_CAPACITY_H
#define SLUICE_ENGINE_META_CAPACITY_H

#include "engine/meta/meta.h"

struct acl;
struct delegation_token;
struct meta;
struct recs;

// The number of bytes follows, as in META_FEATURE_PROGRESS. A controller that registers it also enforces guard_rails.h.
#define META_FEATURE_CAPACITY "sluice.capacity."
enum { CAPACITY_FEATURE_MAX = sizeof(META_FEATURE_CAPACITY) + 20 };
// A broker that holds what others borrow (engine/base/state_budget.h). Brokers up to 0.8.0 borrow only if all have it.
#define META_FEATURE_BORROWS "sluice.borrows"

// The limit in force for the node that has this configuration.
uint64_t capacity_own_max(const struct config *cfg);
// The same if it is lowered now; else 0.
uint64_t capacity_own_lowered(const struct config *cfg);
// What the active controller has last heard of that from `broker`; else 0. On its reactor.
uint64_t control_lowered_capacity(const struct meta *m, int32_t broker);
// Writes the name of the feature that states the limit before any lowering, and returns `out`.
const char *capacity_feature(const struct config *cfg, char out[CAPACITY_FEATURE_MAX]);
// The limit that a registration states; 0: none.
uint64_t capacity_stated(const struct meta_broker *node);

// ---- costs that every node bears
uint64_t capacity_of_topic(size_t name_len); // without partitions and configs
uint64_t
capacity_of_resource(size_t name_len); // a broker, group or subscription that has configs; without them
uint64_t capacity_of_config(size_t resource_name_len, const char *key, const char *value);
uint64_t capacity_of_acl(const struct acl *a);
uint64_t capacity_of_quota(const struct meta_quota *entity);
uint64_t capacity_of_user(size_t name_len, size_t salt_len);
uint64_t capacity_of_token(const struct delegation_token *t);

// ---- what the nodes hold
struct capacity_node {
    int32_t id;
    uint64_t used, max; // before any lowering. max 0: it has no limit
    uint64_t asked;     // capacity_admit's
};
struct capacity {
    struct capacity_node
        *nodes; // the brokers by id, then the other nodes; the image's own node is among them
    uint32_t nodes_n, brokers_n;
};
// Takes one pass over the image. The result is in the arena. Panics on lack of memory.
struct capacity *capacity_count(const struct meta_image *img, struct arena *a);
const struct capacity_node *capacity_find(const struct capacity *c,
                                          int32_t node); // NULL: it is not registered

// ---- the controller's check
struct capacity_growth {
    uint64_t shared;         // a sum of the costs above
    size_t topic_name_len;   // of the topic that gets partitions or replicas
    uint32_t partitions;     // new ones, which have all of `replicas`; 0: these join partitions that exist
    const int32_t *replicas; // the broker of each new replica
    size_t replicas_n;
    bool repairs; // it may replace a dead replica, so lowered limits do not apply
};
// Whether every node that the growth concerns can hold it, on top of m's image and of what was admitted for `rs` before. KERR_NONE, and
// it counts for `rs` from now on; or POLICY_VIOLATION, with a warning in the log and a message that names node and cure.
int16_t capacity_admit(const struct meta *m, struct recs *rs, struct capacity_growth growth, char *msg,
                       size_t cap);
// The records are about to be appended. Counts what was admitted for them in the state budget, sooner than the next count of the image
// would, so that other state cannot take the same memory.
void capacity_take(const struct meta *m, const struct recs *rs);
// For responses whose message must be static.
#define CAPACITY_EXCEEDED                                                                                    \
    "A node cannot hold more metadata; the controller's log names it. Delete what is unused, or raise that " \
    "node's memory limit or sluice.metadata.max.bytes."

#endif
