// What coordinators need of the metadata image. Rooms side by side do not include each other: the composition root fills
// this in. Called on the coordinator's reactor; what is handed out is valid for this turn.
#ifndef SLUICE_ENGINE_COORD_RUNTIME_TOPICS_H
#define SLUICE_ENGINE_COORD_RUNTIME_TOPICS_H

#include "engine/auth/acl.h"
#include "engine/client/peers.h"
#include "engine/config/config.h"
#include "engine/base/uuid.h"
#include "engine/io/reactor.h"

struct coord_topic {
    struct sl_uuid id;
    const char *name;
    uint32_t name_len;
    int32_t partitions;
    uint32_t max_message_bytes; // its topic configuration
    bool caches_writes;         // a crash may take records that consumers have read
};

struct coord_deleted_topic {
    struct sl_uuid id;
    const char *name;
    int64_t keeping_ms; // how long its files stay; 0: they do not
    int32_t node;       // this broker
};
typedef void (*coord_deleted_fn)(void *arg, const struct coord_deleted_topic *t);

struct coord_topics {
    // The number of the image that this reactor has, +1 for each publication; 0: none yet.
    uint64_t (*version)(struct reactor *r);
    bool (*by_name)(struct reactor *r, const char *name, size_t len, struct coord_topic *out);
    bool (*by_id)(struct reactor *r, const struct sl_uuid *id, struct coord_topic *out);
    // The i-th topic in the order of names; false past the last.
    bool (*at)(struct reactor *r, uint32_t i, struct coord_topic *out);
    // Whether the ACLs let somebody describe a topic. Asked only with an authorizer.
    bool (*may_describe)(struct reactor *r, const struct acl_who *who, const struct coord_topic *t);
    // Whether this broker leads the partition.
    bool (*leads)(struct reactor *r, const struct sl_uuid *id, int32_t partition);
    // Its leader epoch; -1: there is no such partition. May be NULL.
    int32_t (*leader_epoch)(struct reactor *r, const struct sl_uuid *id, int32_t partition);
    // The level at which a feature is finalized; 0: it is not. May be NULL.
    int16_t (*feature)(struct reactor *r, const char *name);
    // What is set of a group under one of Kafka's keys ("consumer.session.timeout.ms"); NULL: nothing. May be NULL.
    const char *(*group_config)(struct reactor *r, const char *group, const char *key);
    // The configuration in force, dynamic settings included. May be NULL: that of the start counts.
    const struct config *(*config)(struct reactor *r);
    // Calls `fn` for each topic that the image of this turn has deleted. A second call finds none. May be NULL.
    void (*deleted)(struct reactor *r, coord_deleted_fn fn, void *arg);
    // The rest is asked only in a cluster, and only of partitions that exist.
    int32_t (*leader)(struct reactor *r, const struct sl_uuid *id, int32_t partition); // -1: none
    // Whether enough replicas are in sync for a write.
    bool (*writable)(struct reactor *r, const struct sl_uuid *id, int32_t partition);
    peers_locate_fn locate;
};

// The configuration in force, for this turn; `start` where there is no other.
static inline const struct config *coord_config(const struct coord_topics *t, struct reactor *r,
                                                const struct config *start)
{
    const struct config *now = t->config ? t->config(r) : NULL;
    return now ? now : start;
}

// The leader epoch of a partition with write caching; -1 for any other. `t` may be NULL.
static inline int32_t coord_caching_epoch(const struct coord_topics *t, struct reactor *r,
                                          const struct sl_uuid *id, int32_t partition)
{
    struct coord_topic topic;
    return t && t->leader_epoch && t->by_id(r, id, &topic) && topic.caches_writes
               ? t->leader_epoch(r, id, partition)
               : -1;
}

#endif
