// A broker deletes nothing from the remote store while the store has another history of one of its partitions (T23): the broker may be
// a copy, and the objects the original's. Shards report such partitions here, and all code that deletes asks here first.
//
// A hold outlasts a restart and the deletion of its partition. TIER_HOLDS_FILE, beside the metadata log's directory, has a line for each:
//   STATE EPOCH TOPICID PARTITION NAME     STATE: s (shown) or u (unchecked); PARTITION: -1 for all
//
// There is one set for the process. Any thread may call these functions, which take one short lock, and panic without memory.
#ifndef SLUICE_ENGINE_LOG_TIER_HOLDS_H
#define SLUICE_ENGINE_LOG_TIER_HOLDS_H

#include "engine/base/file_names.h"
#include "engine/base/uuid.h"
#include "engine/log/format/textfiles.h"

struct tier_hold {
    struct sl_uuid topic_id;
    int32_t partition; // -1: all of the topic
    int32_t epoch;     // names in the store with a higher one are of another history
    // The store has such names. Otherwise the topic was deleted, and only its own objects wait, for a listing that checks them.
    bool shown;
    bool open; // its log is, and will end the hold
    char topic[TEXT_TOPIC_MAX + 1];
};

struct tier_holds;
struct tier_holds *tier_holds_create(void);
void tier_holds_destroy(struct tier_holds *h); // may be NULL

// Adds or replaces the partition's hold. An unchecked one does not replace one that is shown.
void tier_holds_put(struct tier_holds *h, const struct tier_hold *hold);
// Does nothing unless `open` is that of the hold.
void tier_holds_remove(struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition, bool open);
// Returns whether the partition has a hold that is shown. Only such a one is changed.
bool tier_holds_set_open(struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition, bool open);
// All holds, in an array that the caller frees.
struct tier_hold *tier_holds_copy(struct tier_holds *h, uint32_t *n);
// Counts the leaders that have yet to look at the store since the broker started, and the watch for other runs (T24). `change` is 1 or -1.
void tier_holds_await(struct tier_holds *h, int change);
// Whether nothing may be deleted now, nor marked as deleted, which would make the original delete it. It takes no lock.
bool tier_holds_forbid(const struct tier_holds *h);

// Reads one line of the file, without its end, and overwrites it. Pure. False: it is damaged.
bool tier_hold_parse(char *line, struct tier_hold *out);

// Fibers, one at a time; `dir` is the metadata log's. 0 or -errno. After a failed load all deletions are forbidden, and saving loads first.
int tier_holds_load(struct tier_holds *h, const char *dir);
int tier_holds_save(struct tier_holds *h, const char *dir); // if anything has changed

#endif
