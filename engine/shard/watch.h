// Lets replication ask whether a fetch is waiting at a partition. A waiting fetch registers a *watch* there (watch.c). For the shard's
// thread only.
#ifndef SLUICE_ENGINE_SHARD_WATCH_H
#define SLUICE_ENGINE_SHARD_WATCH_H

#include <stdbool.h>

struct part;

// Whether a fetch waits for more records of the partition. At a follower, such a fetch is a consumer's.
bool watch_has_reader(const struct part *p);

#endif
