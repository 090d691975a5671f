// A restore creates the directories of a standalone broker from the remote store alone (T12), with the same
// cluster id and topic ids, and no records. The broker creates the partitions at its start, and continues
// each at the store's end (T11).
//
// Written in this order, each durable before the next:
//   FIRST/sluice.tier.d/restored                        unless it takes over; FIRST is the first of log.dirs. It has the
//                                                       line "1", and was empty up to 0.9.0, whose logs note no gap (T11)
//   META/__cluster_metadata-0/00000000000000000000.log  FeatureLevel, ProducerIds, then Topic, Config and Partition of each topic
//   META/sluice.remote.store                            binding.h
//   FIRST/meta.properties, META/meta.properties         of data format 5
// A broker refuses the directories until the last is there.
#ifndef SLUICE_ENGINE_META_TIER_RESTORE_H
#define SLUICE_ENGINE_META_TIER_RESTORE_H

#include "engine/meta/tier/binding.h"
#include "engine/meta/tier/survey.h"

#define TIER_RETENTION_UNKNOWN INT64_MIN

struct tier_restored {
    const struct survey_topic *topic;
    const char *left_out; // why; NULL: it is restored
    const char *caveat;   // of one that is restored; may be NULL
    int32_t partitions;
    int64_t records; // offsets between the partitions' starts and ends
    uint64_t bytes;  // of its unexpired objects
    int64_t retention_ms,
        retention_bytes; // as they were, or TIER_RETENTION_UNKNOWN; a tiered topic's are -1 now
};

struct tier_restore {
    const struct config *cfg;
    struct bucket_port *port;
    const char *store; // tier_store_name
    const char *cluster_id;
    // Whose topics, if several clusters have that id (T16): an OWNER, "unknown" or "all". NULL: it is an error if there is a choice.
    const char *owner;
    const char *const *topics; // names or ids; none: all. A deleted topic needs its id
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
// Fiber. Lets a stopped broker that was restored earlier write to the store; needs only x->cfg. 0; -ENOENT: it is
// not a restored one; another -errno with x->err.
int tier_take_over(struct tier_restore *x);

#endif
