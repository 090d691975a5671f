// The commands and the console learn here what a retention would delete: after a change of settings, or of records that are about to be
// written. What the user may not read fails no check. Functions that take a client run on a fiber of its reactor; the others are pure.
#ifndef SLUICE_TOOLS_ACCESS_RETENTION_H
#define SLUICE_TOOLS_ACCESS_RETENTION_H

#include "engine/client/admin.h"
#include "tools/access/vet.h"

#define REGISTRY_DEFAULT_TOPIC "_schemas"

// ---- retention.c ----------------------------------------------------------------------------------------------------------
struct retention {
    int64_t ms, bytes; // -1: no limit
    bool compacts;
};
// From a topic's settings. Those that are hidden set no limit, and neither does a policy without `delete`.
struct retention retention_of(const config_list *settings);
// The age in ms above which a record expires as soon as it is written to the topic. -1: none does, because the topic has no such limit,
// has LogAppendTime, or its settings cannot be read. Call it once the topic exists: a missing one is waited for, for some seconds.
int64_t retention_read_age_limit(struct client *c, const char *topic, struct arena *a);
// A record without a timestamp, -1, has not.
bool retention_has_expired(int64_t limit_ms, int64_t timestamp_ms, int64_t now_ms);

// Records that are about to be copied into a topic.
struct arrival {
    const char *topic;
    const config_list *settings; // that it has, or is to be created with
    bool exists;
    const char *where;         // follows an advised command, and leads it to the topic's cluster
    const config_list *source; // the settings of the topic that they come from; NULL: this is their last copy
    int64_t now, oldest, newest; // ms of the epoch; `oldest` is -1 if the topic gets no timestamp from them
    int64_t least_bytes, most_bytes; // of the largest partition, which depends on the compression
    bool accepted;                   // the user has said beforehand that a loss is meant
};
// Finds a loss. Unless it is accepted, it is a refusal if the last copy of records would go, or nothing would last.
void vet_arrival(struct vet *v, const struct arrival *a);

// ---- settings.c -----------------------------------------------------------------------------------------------------------
// How long a silent broker is waited for, in ms. 0: the client's timeout, which is the only choice if other fibers use the client.
struct vet_patience {
    uint32_t count_ms, clock_ms;
};
// Before the configs of a topic or a broker change: finds the records that expire, and the state that an internal topic loses.
// 0, or -errno with client_error.
int vet_settings(struct vet *v, struct client *c, struct config_change change, struct vet_patience patience);
// These two find what an internal topic loses.
void vet_more_partitions(struct vet *v, struct kp_str topic);
void vet_topic_deletion(struct vet *v, struct kp_str topic);
// Refuses unless the topic still has the id with which a person was shown it. Brokers without ids report zeros, which match.
// 0, or -errno with client_error.
int vet_same_topic(struct vet *v, struct client *c, const char *topic, const struct sl_uuid *id);

#endif
