// Deletes the objects of a deleted topic from the remote store of tiered storage. A *tombstone* is an empty object there that marks a
// topic as deleted. Only a RemoveTopicRecord makes a broker write one, never the mere absence of a topic (T8).
//
// A tiering broker notes every RemoveTopicRecord in a file, before the topic's logs are removed and before a snapshot replaces the
// record. A fiber then writes the tombstone, and deletes the topic's objects. It checks again for seven days, since an upload may land
// late. Every broker does so, each a little later than the one with the next lower id, so none depends on another's access to the
// store.
//
// Nothing is deleted in these cases:
// - The metadata has the topic: a backup may have brought it back, or a tombstone may name the wrong id.
// - The store's catalog says that the topic belongs to another cluster with the same cluster id (T16).
// - For any partition, the store has objects of leader epochs that this broker never saw. The broker may then be a restored copy, and the
//   objects those of the original (T23). That causes a *hold*, which stops all deletions and tombstones. The fiber stores the holds, and
//   checks those without an open log.
//
// The file, TOMBSTONES_FILE beside the metadata log's directory, has a line for each topic:
//   STATE TIME TOPICID NAME     TIME: of the note, in ms since 1970; STATE: a letter, enum state in tombstones.c
#ifndef SLUICE_ENGINE_META_TOMBSTONES_H
#define SLUICE_ENGINE_META_TOMBSTONES_H

#include "engine/base/file_names.h"
#include "engine/bucket/bucket.h"
#include "engine/log/format/textfiles.h"

struct meta;
struct tier_host;

// Starts the fiber; tier_keeper_start calls this on a broker with a remote store. Without this call, or if the store is read-only,
// deletions are only noted. Returns 0 or -ENOMEM.
int tombstones_start(struct meta *m, const struct tier_host *h);

// Makes the holds durable, so that they outlast a restart (T23). For the controller's fiber, once the logs of deleted topics are
// closed.
void tombstones_save_holds(struct meta *m);

// Pure. The key of a topic's tombstone.
void tombstone_key(char out[BUCKET_KEY_MAX], const char *cluster_id, const char *topic,
                   const struct sl_uuid *id);
// Pure. Parses the NAME/TOPICID with which keys continue in the store's areas "topics" and "deleted". Returns the rest of `key`, or
// NULL if it does not begin that way.
const char *tier_topic_parse(const char *key, char topic[TEXT_TOPIC_MAX + 1], struct sl_uuid *id);

#endif
