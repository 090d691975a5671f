// Tombstones carry the deletion of a topic to the remote store (T8).
//
// A broker that tiers notes every RemoveTopicRecord in a file, before the topic's logs go and before a snapshot replaces the record.
// A fiber then writes the tombstone, and deletes the topic's objects. It looks again for seven days, since an upload may land late.
// Every broker does so, each a little later than the one with the next lower id, so none depends on another's access to the store.
// Nothing is deleted of a topic that the metadata has: a backup may have brought it back, or a tombstone may name the wrong id.
// Nor of one that another cluster with the same cluster id has described (T16). While the store has another history of a
// partition, no tombstone is written and nothing is deleted (T23). The fiber stores those holds, and checks the ones without an open log.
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

// From tier_keeper_start, for a broker with a store. Without this call, or if it is read-only, deletions are only noted. 0 or -ENOMEM.
int tombstones_start(struct meta *m, const struct tier_host *h);

// The controller's fiber, once the logs of deleted topics are closed. Makes their holds durable (T23).
void tombstones_save_holds(struct meta *m);

// Pure. The key of a topic's tombstone.
void tombstone_key(char out[BUCKET_KEY_MAX], const char *cluster_id, const char *topic,
                   const struct sl_uuid *id);
// Pure. Reads NAME/TOPICID, with which the keys of both areas go on. Returns what follows; NULL: `key` does not begin so.
const char *tier_topic_parse(const char *key, char topic[TEXT_TOPIC_MAX + 1], struct sl_uuid *id);

#endif
