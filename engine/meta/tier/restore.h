// `sluice tier restore` creates the directories of a standalone broker from the remote store alone, after all disks are lost (T12). They
// get the same cluster id and topic ids, and no records. The broker creates the partitions at its start, and continues each at the end of
// its remote records (T11). Until the operator *takes over*, the broker only reads the store, and refuses producers.
//
// These files are written in this order, each durable before the next. FIRST is the first of log.dirs, and META is metadata.log.dir.
//   FIRST/sluice.tier.d/restored                        makes the broker read-only; left out with `take_over`. It has the line "1".
//                                                       Releases up to 0.9.0 left it empty. Their logs leave no gap of offsets (T11),
//                                                       so such a restore cannot be taken over
//   META/__cluster_metadata-0/00000000000000000000.log  FeatureLevel, ProducerIds, then Topic, Config and Partition of each topic
//   META/sluice.remote.store                            the name of the store (binding.h)
//   FIRST/meta.properties, META/meta.properties         of data format 5, which says that records are remote
// A broker refuses the directories until the last file is there.
#ifndef SLUICE_ENGINE_META_TIER_RESTORE_H
#define SLUICE_ENGINE_META_TIER_RESTORE_H

#include "engine/meta/tier/binding.h"
#include "engine/meta/tier/survey.h"

#define TIER_RETENTION_UNKNOWN INT64_MIN

// The result for one topic.
struct tier_restored {
    const struct survey_topic *topic;
    const char *left_out; // why the topic is not restored; NULL: it is restored
    const char *caveat;   // a warning about a restored topic; may be NULL
    int32_t partitions;
    int64_t records; // offsets between the partitions' starts and ends
    uint64_t bytes;  // of its unexpired objects
    // The values from before the restore, or TIER_RETENTION_UNKNOWN. The restore sets both settings of a tiered topic to -1.
    int64_t retention_ms, retention_bytes;
};

struct tier_restore {
    const struct config *cfg;
    struct bucket_port *port;
    const char *store; // the store's name, as tier_store_name prints it
    const char *cluster_id;
    // Whose topics to restore if several clusters have that id (T16): an OWNER of catalog.h, "unknown" or "all". With NULL the restore
    // fails if there is a choice.
    const char *owner;
    const char *const *topics; // names or ids; none: all. A deleted topic needs its id
    size_t topics_n;
    bool take_over; // otherwise the broker only reads the store, and refuses producers
    // These may be NULL. `report` is called for each topic, once all is written.
    void (*progress)(void *arg, uint64_t partitions, uint64_t of);
    void (*report)(void *arg, const struct tier_restored *topic);
    void *arg;
    char err[1500];
};

// Fiber; it accesses files only through fio_*. The directories must be empty or absent. Writes nothing to the store. Returns 0, or a
// -errno with a text in x->err.
int tier_restore(struct tier_restore *x);
// Fiber. Lets a stopped broker that was restored earlier write to the store. It needs only x->cfg. Returns 0; -ENOENT if the broker is
// not a restored one; or another -errno with a text in x->err.
int tier_take_over(struct tier_restore *x);

#endif
