// Looks up topic ids and replica sets in a cluster node's own metadata log. Recovery needs them before there is an image of the metadata,
// for example to restore a corrupt partition.metadata. The results are hints: the log may be stale, or end in uncommitted records.
#ifndef SLUICE_ENGINE_META_NODE_STORED_TOPICS_H
#define SLUICE_ENGINE_META_NODE_STORED_TOPICS_H

#include "engine/log/recover/points.h"
#include "engine/meta/meta.h"

// What was read from the log. Zero it before the first call, and release it with stored_topics_free.
struct stored_topics {
    bool loaded;          // the log has been read
    int error;            // 0, or the -errno of that read
    struct points places; // by topic name: the index in `ids`
    int32_t node_id;      // this node's
    // By topic id as text, and partition: how many other brokers each set has.
    struct points replicas, isr, elr;
    struct sl_uuid *ids; // the topic ids, in the order of their TopicRecords
    uint32_t n, cap;
};

// Fiber, at boot, one caller at a time. The first call reads the log. Sets *id to that of the last topic that was created with this name,
// or to zero. That topic may have been deleted, or never committed. Returns 0 or -errno.
int stored_topics_find(struct stored_topics *all, struct meta *m, const char *name, struct sl_uuid *id);
// Called like stored_topics_find. Returns whether the log last had this node as the partition's only replica; false if the partition is
// unknown, or after a read error.
bool stored_topics_is_sole(struct stored_topics *all, struct meta *m, const char *name, int32_t partition);
// The same, but returns whether no other replica was in the ISR or the ELR.
bool stored_topics_is_last(struct stored_topics *all, struct meta *m, const char *name, int32_t partition);
void stored_topics_free(struct stored_topics *all);

#endif
