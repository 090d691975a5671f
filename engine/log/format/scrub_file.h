// The scrubber checks all segment files in the background, in repeated passes. A log directory's file sluice.scrub says how far the
// scrubber of each shard has come, so that a restart does not begin anew. The file is only a hint, and is never synced.
// Shard i overwrites slot i, of SCRUB_SLOT bytes. A slot, big-endian, with zeros after it:
//
//    0   4  CRC-32C of bytes 4 to 135
//    4   4  version, 2. Version 1 has the same layout, but its shards had other partitions
//    8  16  topic id
//   24 112  the other fields of struct scrub_mark in their order, 8 bytes each
//
// Pure; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_SCRUB_FILE_H
#define SLUICE_ENGINE_LOG_FORMAT_SCRUB_FILE_H

#include "engine/base/uuid.h"

enum { SCRUB_SLOT = 4096 };

// A place between two batches of a log. Zeroed is the log's beginning.
struct scrub_position {
    int64_t segment;          // the segment's base offset
    int64_t pos, next_offset; // bytes into the segment; the offset that is expected there
    int64_t newest_ms;        // the largest timestamp before `pos`
    struct {
        int64_t matched; // index entries that matched so far; -1: the file is not compared any further
        int64_t value;   // the position or timestamp in the last of those entries
    } index[2];          // the offset index and the time index
    // a bit for each index that was found corrupt, and one that only asks for a rebuild
    int64_t index_damaged;
};

// The progress of one shard. A pass takes the partitions in the order of topic id and number.
struct scrub_mark {
    struct sl_uuid topic_id; // with `partition`: the log that is being checked
    int64_t partition;
    int64_t shards;           // how many shards the directory had
    int64_t began_ms;         // wall clock: when this pass began
    int64_t covered_ms;       // wall clock: when the last complete pass began, or else the first pass
    int64_t complete;         // 1: this pass has ended; else 0
    struct scrub_position at; // the place within that log
};

SL_EXTERN_C_BEGIN

// Negative if a pass takes partition `a` before partition `b`; 0 if they are the same.
int scrub_order(const struct sl_uuid *a, int64_t a_partition, const struct sl_uuid *b, int64_t b_partition);
void scrub_file_encode(const struct scrub_mark *m, uint8_t slot[SCRUB_SLOT]);
// Finds where a shard resumes, from the `n` bytes of the file. If the shards have other partitions now, that is the earliest place and time
// of all slots, so that no partition is left out. Returns false if a slot that is needed is missing or corrupt.
bool scrub_file_resume(const uint8_t *p, size_t n, uint32_t shard, uint32_t shards, struct scrub_mark *out);

SL_EXTERN_C_END

#endif
