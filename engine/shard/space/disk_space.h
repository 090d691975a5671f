// disk_watch.c has the free space measured on another thread, so disk_watch_space knows only of the last two seconds. The shard's thread.
#ifndef SLUICE_ENGINE_SHARD_SPACE_DISK_SPACE_H
#define SLUICE_ENGINE_SHARD_SPACE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/err.h"

struct shard;

// Whether space is short, or was so at the last measurement, however old that is. Only for what deletes nothing early.
bool disk_watch_was_short(const struct shard *s);
// Whether an operation has found no space in the last seconds.
bool disk_watch_found_no_space(const struct shard *s);

// The free bytes below which a volume of `total` bytes is DISK_SPACE_LOW. Pure, so that commands can judge by it too.
static inline uint64_t disk_watch_low_mark(uint64_t total)
{
    return SL_MIN(total / 10, UINT64_C(4) << 30);
}

// Likewise for DISK_SPACE_NONE. A volume that was full has to have so many free again.
static inline uint64_t disk_watch_full_mark(uint64_t total)
{
    return SL_MIN(total / 20, UINT64_C(256) << 20);
}

// The free bytes below which deleted files give way that are only kept for a while.
uint64_t disk_watch_keeping_mark(uint64_t total);

// reused_files.c. Whether files wait for reuse, a segment or a stray may have old bytes, or there is a ballast for them.
bool reused_files_exist(const struct shard *s);
// Twice a second while they do, or the shard has trash: ends what has reached its deadline, and all if space is short. No suspension.
void reused_files_tick(struct shard *s);
// The bytes that waiting files, old bytes and their ballast free on this disk, while space has been short
// for too short a time for a measurement to show that. Later 0.
uint64_t reused_files_freed(const struct shard *s);

// reuse_ballast.c. After log_env_init.
void reuse_ballast_init(struct shard *s);
// The ballast grows with the journal, or is removed if it `gives_way`. No suspension.
void reuse_ballast_tick(struct shard *s, bool gives_way);

// kept_files.c. Twice a second while the shard has trash: updates the metric of deleted topics' files, and releases those that have to
// give way. Returns whether the trash has new work. No suspension.
bool kept_files_tick(struct shard *s);
// Shows the other shards when its oldest kept topic was deleted. They may take their turn before its first tick.
void kept_files_publish(struct shard *s);

#endif
