// A log directory's file sluice.scrub says how far the scrubber of each shard has come. It is only a hint, and is never synced.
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
    int64_t segment; // its base offset
    int64_t pos, next_offset;
    int64_t newest_ms; // the largest timestamp before `pos`
    struct {
        int64_t matched; // entries so far; -1: the file is not compared any further
        int64_t value;   // of the last of them
    } index[2];          // the offset index and the time index
    int64_t index_damaged;
};

// A pass takes partitions in the order of topic id and number.
struct scrub_mark {
    struct sl_uuid topic_id;
    int64_t partition;
    int64_t shards;     // of the directory
    int64_t began_ms;   // wall clock: when this pass began
    int64_t covered_ms; // and the last complete one, or else the first
    int64_t complete;   // 1: this pass is
    struct scrub_position at;
};

SL_EXTERN_C_BEGIN

// Negative if a pass takes partition `a` before partition `b`; 0 if they are the same.
int scrub_order(const struct sl_uuid *a, int64_t a_partition, const struct sl_uuid *b, int64_t b_partition);
void scrub_file_encode(const struct scrub_mark *m, uint8_t slot[SCRUB_SLOT]);
// Where a shard goes on, by the `n` bytes of the file. If the shards have other partitions now, that is the earliest place and time
// of them all, so no partition is left out. False: a slot that is needed is missing or damaged.
bool scrub_file_resume(const uint8_t *p, size_t n, uint32_t shard, uint32_t shards, struct scrub_mark *out);

SL_EXTERN_C_END

#endif
