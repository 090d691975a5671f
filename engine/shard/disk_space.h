// disk_watch.c has the free space measured on another thread, so disk_watch_space knows only of the last two seconds. The shard's thread.
#ifndef SLUICE_ENGINE_SHARD_DISK_SPACE_H
#define SLUICE_ENGINE_SHARD_DISK_SPACE_H

#include <stdbool.h>

struct shard;

// Whether space is short, or was so at the last measurement, however old that is. Only for what deletes nothing early.
bool disk_watch_was_short(const struct shard *s);

#endif
