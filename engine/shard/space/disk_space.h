// How a shard deals with low disk space: the thresholds, and the files that it deletes first. Those are the files of deleted topics
// that are *kept* for a delay (kept_files.c), deleted segment files that wait to be *reused* for new segments (reused_files.c), and the
// *ballast*, a file that reserves space for overwriting the latter (reuse_ballast.c).
//
// The free space is measured on another thread, and disk_watch_space ignores a measurement older than two seconds. Call these functions
// on the shard's thread; none of them suspends.
#ifndef SLUICE_ENGINE_SHARD_SPACE_DISK_SPACE_H
#define SLUICE_ENGINE_SHARD_SPACE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/err.h"

struct shard;

// Whether space is short, or was so at the last measurement, however old that is. Do not use this to delete anything early.
bool disk_watch_was_short(const struct shard *s);
// Whether an operation has found no space in the last seconds.
bool disk_watch_found_no_space(const struct shard *s);

// The free bytes below which a volume of `total` bytes is DISK_SPACE_LOW. Pure, so that commands can judge by it too.
static inline uint64_t disk_watch_low_mark(uint64_t total)
{
    return SL_MIN(total / 10, UINT64_C(4) << 30);
}

// The same for DISK_SPACE_NONE. A volume that was full must have this many bytes free again to count as recovered.
static inline uint64_t disk_watch_full_mark(uint64_t total)
{
    return SL_MIN(total / 20, UINT64_C(256) << 20);
}

// The free bytes below which kept files and files for reuse are deleted early.
uint64_t disk_watch_keeping_mark(uint64_t total);

// reused_files.c. Whether files wait for reuse, there is a ballast, or a segment or stray directory may have *old bytes*: what is left
// of a deleted segment in a reused file.
bool reused_files_exist(const struct shard *s);
// Call this twice a second while that holds, or the shard has trash (files that await deletion). It removes what has reached its
// deadline, and everything if space is short.
void reused_files_tick(struct shard *s);
// The bytes that removing all of that frees on this disk. Nonzero only in the first two seconds of a shortage, in which a measurement
// may not show them yet.
uint64_t reused_files_freed(const struct shard *s);

// reuse_ballast.c. Call this after log_env_init.
void reuse_ballast_init(struct shard *s);
// Grows the ballast with the journal, or removes it if `gives_way` is set.
void reuse_ballast_tick(struct shard *s, bool gives_way);

// kept_files.c. Call this twice a second while the shard has trash. It updates the metric of deleted topics' files, and has them
// deleted early if space is short. Returns whether the trash has new work.
bool kept_files_tick(struct shard *s);
// Shows the directory's other shards when this shard's oldest kept topic was deleted. They may need that before its first tick.
void kept_files_publish(struct shard *s);

#endif
