// What replication may know of the fetches that wait at a partition (watch.c). The shard's thread.
#ifndef SLUICE_ENGINE_SHARD_WATCH_H
#define SLUICE_ENGINE_SHARD_WATCH_H

#include <stdbool.h>

struct part;

// Whether a fetch waits for more records of it. At a follower that is a consumer's.
bool watch_has_reader(const struct part *p);

#endif
