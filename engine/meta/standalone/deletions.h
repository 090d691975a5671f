// The deletions that a crash of a standalone broker may have cut short.
//
// The broker appends nothing to its metadata log until a topic's logs are gone, and then a NoOpRecord. So the unfinished
// ones are those of the log's last batch. Recovery opens the logs that they still have, and the start deletes those before it appends
// anything. A directory of any other topic that the metadata lacks is left alone: an operator may have put it there.
#ifndef SLUICE_ENGINE_META_STANDALONE_DELETIONS_H
#define SLUICE_ENGINE_META_STANDALONE_DELETIONS_H

#include "engine/meta/meta.h"

// Boot. The topic of that name among them, with its last settings and blank partitions; NULL: there is none. Valid until meta_begin.
const struct meta_topic *meta_unfinished_deletion(const struct meta *m, const char *name, size_t len);

#endif
