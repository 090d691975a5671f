// The topic ids in a cluster node's own metadata log, for recovery, which runs before there is an image.
#ifndef SLUICE_ENGINE_META_NODE_STORED_TOPICS_H
#define SLUICE_ENGINE_META_NODE_STORED_TOPICS_H

#include "engine/log/recover/points.h"
#include "engine/meta/meta.h"

// Zeroed: the log has not been read yet.
struct stored_topics {
    bool loaded;
    int error;            // of that
    struct points places; // by name: the index in `ids`
    int32_t node_id;
    struct points replicas, isr,
        elr; // by topic id as text, and partition: how many other brokers that set has
    struct sl_uuid *ids;
    uint32_t n, cap;
};

// Fiber, at boot, one at a time. The first call reads the log. *id: of the last topic that was created with this name, or zero.
// That topic may have been deleted, or never committed. 0 or -errno.
int stored_topics_find(struct stored_topics *all, struct meta *m, const char *name, struct sl_uuid *id);
// As above. Whether that log last had this node as the partition's only replica. False after an error.
bool stored_topics_is_sole(struct stored_topics *all, struct meta *m, const char *name, int32_t partition);
// The same for: no other replica is in the ISR or the ELR.
bool stored_topics_is_last(struct stored_topics *all, struct meta *m, const char *name, int32_t partition);
void stored_topics_free(struct stored_topics *all);

#endif
