// The set of *holds*, which stop a broker from deleting objects in the remote store of tiered storage.
//
// If the store has another *history* of a partition, that is, objects that this broker's log did not write, then the broker may be a copy
// (such as a restored backup), and the objects the original's. It must then delete nothing in the store (T23). Shards report such
// partitions here, and all code that deletes calls tier_holds_forbid first.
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
    int32_t partition; // -1: all partitions of the topic
    int32_t epoch;     // objects whose names have a higher leader epoch are of another history
    // The store has shown such objects, so all deletions are forbidden. Otherwise the hold is *unchecked*: the topic was deleted, and
    // only its own objects wait, for a listing that checks them.
    bool shown;
    bool open; // the partition's log is open, and will end the hold itself
    char topic[TEXT_TOPIC_MAX + 1];
};

struct tier_holds;
struct tier_holds *tier_holds_create(void);
void tier_holds_destroy(struct tier_holds *h); // may be NULL

// Adds or replaces the partition's hold. An unchecked hold does not replace one that is shown.
void tier_holds_put(struct tier_holds *h, const struct tier_hold *hold);
// Removes the partition's hold, but only if its field `open` equals the argument.
void tier_holds_remove(struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition, bool open);
// Sets `open` in the partition's hold if that hold is shown. Returns whether there is such a hold.
bool tier_holds_set_open(struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition, bool open);
// All holds, in an array that the caller frees.
struct tier_hold *tier_holds_copy(struct tier_holds *h, uint32_t *n);
// Adds `change`, 1 or -1, to the number of checks that deletions wait for. Those are the leaders that have yet to look at the store since
// startup, and the watch for another broker process with the same data (T24).
void tier_holds_await(struct tier_holds *h, int change);
// Returns whether no object may be deleted now. Nor may one be marked as deleted, which would make the original broker delete it. Takes
// no lock.
bool tier_holds_forbid(const struct tier_holds *h);

// Parses one line of the file, without its line end, and overwrites `line`. Returns false if the line is damaged.
bool tier_hold_parse(char *line, struct tier_hold *out);

// Fibers, one at a time; `dir` is the metadata log's. 0 or -errno. After a failed load all deletions are forbidden, and saving loads first.
int tier_holds_load(struct tier_holds *h, const char *dir);
int tier_holds_save(struct tier_holds *h, const char *dir); // if anything has changed

#endif
