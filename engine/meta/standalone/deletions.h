// Lets a standalone broker finish, at its next start, the topic deletions that a crash has interrupted.
//
// After the record that removes a topic, the broker appends nothing to its metadata log until the topic's logs are gone, and then a
// NoOpRecord. So the unfinished deletions are those in the log's last batch. Recovery opens the logs that these topics still have, and
// the broker deletes them before it appends anything. A directory of any other topic that the metadata lacks is left alone: an operator
// may have put it there.
#ifndef SLUICE_ENGINE_META_STANDALONE_DELETIONS_H
#define SLUICE_ENGINE_META_STANDALONE_DELETIONS_H

#include "engine/meta/meta.h"

// At boot. Returns the topic of that name if its deletion is unfinished, or else NULL. The topic has its last settings, and zeroed
// partitions. It is valid until meta_begin.
const struct meta_topic *meta_unfinished_deletion(const struct meta *m, const char *name, size_t len);

#endif
