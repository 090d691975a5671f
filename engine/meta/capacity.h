// The controller refuses new metadata that a node could not hold in memory at its next start (docs/internals/resources.md).
//
// What a node holds is an estimate, and a pure function of the metadata image: all of the cluster's metadata, and the node's own
// replicas. Each object counts with its peak cost, which a start or a snapshot causes. A node's limit is sluice.metadata.max.bytes. The
// node states its own value in its registration, and a dynamic value overrides that. A node with neither, such as Kafka's, has no
// limit. While other state needs the memory (engine/base/state_budget.h), a broker *lowers* its default limit, and reports that in its
// heartbeats.
//
// All figures are bytes. Any thread, unless a function says otherwise.
#ifndef SLUICE_ENGINE_META_CAPACITY_H
#define SLUICE_ENGINE_META_CAPACITY_H

#include "engine/meta/meta.h"

struct acl;
struct delegation_token;
struct meta;
struct recs;

// The feature by which a node states its limit: the number of bytes is appended to this name. A controller that registers it also
// enforces guard_rails.h.
#define META_FEATURE_CAPACITY "sluice.capacity."
enum { CAPACITY_FEATURE_MAX = sizeof(META_FEATURE_CAPACITY) + 20 };
// The feature of a broker that can take over state for which other brokers have borrowed memory (engine/base/state_budget.h). Brokers
// up to 0.8.0 borrow only if all brokers have it.
#define META_FEATURE_BORROWS "sluice.borrows"

// The limit in force for the node that has this configuration.
uint64_t capacity_own_max(const struct config *cfg);
// That limit if it is lowered now; else 0.
uint64_t capacity_own_lowered(const struct config *cfg);
// The lowered limit in the last heartbeat of `broker`; else 0. On the active controller's reactor.
uint64_t control_lowered_capacity(const struct meta *m, int32_t broker);
// Writes the name of the feature that states the limit before any lowering, and returns `out`.
const char *capacity_feature(const struct config *cfg, char out[CAPACITY_FEATURE_MAX]);
// The limit that a registration states; 0: none.
uint64_t capacity_stated(const struct meta_broker *node);

// ---- costs that every node bears
uint64_t capacity_of_topic(size_t name_len); // without partitions and configs
// A broker, group or metrics subscription that has configs, without the configs themselves.
uint64_t capacity_of_resource(size_t name_len);
uint64_t capacity_of_config(size_t resource_name_len, const char *key, const char *value);
uint64_t capacity_of_acl(const struct acl *a);
uint64_t capacity_of_quota(const struct meta_quota *entity);
uint64_t capacity_of_user(size_t name_len, size_t salt_len);
uint64_t capacity_of_token(const struct delegation_token *t);

// ---- what the nodes hold
struct capacity_node {
    int32_t id;
    uint64_t used, max; // the estimate; the limit before any lowering, or 0 for none
    uint64_t asked;     // scratch of capacity_admit: what the growth under test adds
};
struct capacity {
    // The brokers sorted by id, then the other nodes. The image's own node is among them.
    struct capacity_node *nodes;
    uint32_t nodes_n, brokers_n;
};
// Takes one pass over the image. The result is in the arena. Panics on lack of memory.
struct capacity *capacity_count(const struct meta_image *img, struct arena *a);
const struct capacity_node *capacity_find(const struct capacity *c,
                                          int32_t node); // NULL: it is not registered

// ---- the controller's check
// What a request adds to the metadata.
struct capacity_growth {
    uint64_t shared;         // what every node bears: a sum of the costs above
    size_t topic_name_len;   // of the topic that gets partitions or replicas
    uint32_t partitions;     // how many are new; 0: `replicas` join existing partitions
    const int32_t *replicas; // the broker of each new replica
    size_t replicas_n;
    bool repairs; // the change may replace a dead replica, so lowered limits do not apply
};
// Checks that every node concerned can hold the growth, on top of m's image and of what was admitted for the records `rs` before.
// Returns KERR_NONE, and counts the growth for `rs`. Or it logs a warning and returns POLICY_VIOLATION, with a message that names the
// node and the remedy.
int16_t capacity_admit(const struct meta *m, struct recs *rs, struct capacity_growth growth, char *msg,
                       size_t cap);
// Called before the records are appended. Counts what was admitted for them in the state budget at once, so that other state cannot
// take the same memory before the next count of the image.
void capacity_take(const struct meta *m, const struct recs *rs);
// For responses whose message must be static.
#define CAPACITY_EXCEEDED                                                                                    \
    "A node cannot hold more metadata; the controller's log names it. Delete what is unused, or raise that " \
    "node's memory limit or sluice.metadata.max.bytes."

#endif
