// Makes the directories of a standalone broker from the remote store alone (T12): the same cluster id and topic ids, and no records.
// The broker creates the partitions at its start, and continues each at the store's end (T11).
//
// Written in this order, each durable before the next:
//   FIRST/sluice.tier.d/restored                        unless it takes over; FIRST is the first of log.dirs
//   META/__cluster_metadata-0/00000000000000000000.log  FeatureLevel, ProducerIds, then Topic, Config and Partition of each topic
//   FIRST/meta.properties, META/meta.properties         of data format 5
// A broker refuses the directories until the last is there.
#ifndef SLUICE_ENGINE_META_TIER_RESTORE_H
#define SLUICE_ENGINE_META_TIER_RESTORE_H

#include "engine/meta/tier_survey.h"

#define TIER_OWN_DIR  "sluice.tier.d"
#define TIER_EMBEDDED TIER_OWN_DIR "/store"
#define TIER_RESTORED TIER_OWN_DIR "/restored"

struct tier_restored {
    const struct survey_topic *topic;
    const char *left_out; // why; NULL: it is restored
    int32_t partitions;
    int64_t records;                       // offsets between the partitions' starts and ends
    uint64_t bytes;                        // of its unexpired objects
    int64_t retention_ms, retention_bytes; // as they were, with this broker's defaults; they are -1 now
};

struct tier_restore {
    const struct config *cfg;
    struct bucket_port *port;
    const char *cluster_id;
    const char *const *topics; // names or ids; none: all
    size_t topics_n;
    bool take_over; // else the broker is read-only towards the store, and refuses producers
    // These may be NULL. `report` is called for each topic, once all is written.
    void (*progress)(void *arg, uint64_t partitions, uint64_t of);
    void (*report)(void *arg, const struct tier_restored *topic);
    void *arg;
    char err[1500];
};

// Fiber; files only by fio_*. The directories must be empty or absent. Writes nothing to the store. 0, or a -errno with x->err.
int tier_restore(struct tier_restore *x);
// Fiber. Lets a stopped broker that was restored earlier write to the store; needs only x->cfg. 0; -ENOENT: its first log directory is
// no such one; another -errno with x->err.
int tier_take_over(struct tier_restore *x);

#endif
