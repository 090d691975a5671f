// Tiered storage has no metadata beside the keys in the remote store (docs/internals/tiered.md). These are their formats:
//
//   CLUSTER/topics/NAME/TOPICID/PARTITION/END-BASE-EPOCH-MAXTIME-BYTES-MD5.seg   an object: the records [BASE, END)
//   CLUSTER/topics/NAME/TOPICID/PARTITION/start-OFFSET-EPOCH                     a mark: the log starts at OFFSET; empty
//   CLUSTER/deleted/NAME/TOPICID                                                 a tombstone: the topic was deleted; empty
//
// Offsets have 20 digits and a mark's epoch 10, so a partition's objects sort by END, and its marks after them, each after the marks
// that it supersedes. Other numbers are decimal without leading zeros, and MD5 is in lower-case hex.
// Pure; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_TIER_NAME_H
#define SLUICE_ENGINE_LOG_FORMAT_TIER_NAME_H

#include "engine/base/uuid.h"

enum { TIER_NAME_MAX = 136, TIER_PREFIX_MAX = 368 }; // with the NUL

// What a listing says about one object.
struct tier_object {
    int64_t base, end; // it has the offsets [base, end)
    // the newest timestamp of its records, or their segment file's time if they have none; never negative
    int64_t newest_ms;
    uint32_t bytes;        // of its batches; the footer follows them
    uint32_t footer_bytes; // from the listing, not from the name
    int32_t epoch;         // leader epoch of its last batch; 0 for batches from before there were epochs
    uint8_t md5[16];       // of the whole object
};

// A mark says that the records below `offset` are expired, if their leader epoch is `epoch` or lower.
struct tier_mark {
    int64_t offset;
    int32_t epoch;
};
// Whether the mark expires all of the object.
static inline bool tier_mark_covers(const struct tier_mark *m, const struct tier_object *o)
{
    return o->end <= m->offset && o->epoch <= m->epoch;
}

SL_EXTERN_C_BEGIN

// CLUSTER/topics/NAME/TOPICID/PARTITION/, or without the last step if `partition` is negative. Characters of the cluster id that a
// key cannot have become '_'.
void tier_prefix_print(char out[TIER_PREFIX_MAX], const char *cluster_id, const char *topic,
                       const struct sl_uuid *topic_id, int32_t partition);
// CLUSTER/AREA/, where `area` is "topics" or "deleted".
void tier_area_print(char out[TIER_PREFIX_MAX], const char *cluster_id, const char *area);

void tier_object_print(char out[TIER_NAME_MAX], const struct tier_object *o);
void tier_mark_print(char out[TIER_NAME_MAX], const struct tier_mark *m);
// Prints a name that sorts just before the objects that end at `end`, to start a listing there.
void tier_end_print(char out[TIER_NAME_MAX], int64_t end);

// `name` is the key without the partition's prefix, and `size` the object's length in bytes. Both parsers return false if the name is not
// exactly what the functions above print. An object must also have offsets, and a size that leaves a plausible footer.
bool tier_object_parse(const char *name, uint64_t size, struct tier_object *out);
bool tier_mark_parse(const char *name, struct tier_mark *out);

SL_EXTERN_C_END

#endif
