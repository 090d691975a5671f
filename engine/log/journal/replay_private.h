// What recovery knows of each log while it replays the journal at startup. replay.c builds this state, and replay_ring.c adds the batches
// that only the cache ring has (the copy of write.caching batches in the page cache). If the entries do not fit in memory, the log is
// *streamed*: a further pass reads them again. replay.h describes the passes.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_REPLAY_PRIVATE_H
#define SLUICE_ENGINE_LOG_JOURNAL_REPLAY_PRIVATE_H

#include "engine/base/table.h"
#include "engine/log/journal/replay.h"

struct log_key {
    uint8_t topic_id[16];
    int32_t partition;
};
SL_STATIC_ASSERT(sizeof(struct log_key) == 20, "hashed as bytes: no padding");

// A *fence* is a journal entry that invalidates earlier entries of its log, for example after retention or a deletion (S3).
struct fence {
    uint64_t number; // of the fence's entry, among the entries of its log
    // Offsets. The log starts at `floor` (INT64_MAX: it is deleted). Earlier batches that reach `end` are void. Segments below `settled`
    // are complete in their files, or gone.
    int64_t floor, end, settled;
};
// Consecutive batches in one segment: its base offset, and the last offsets of the first and of the last batch.
struct span {
    int64_t segment, first, last;
};

// Where a batch ends, and the next one would begin.
struct log_tail {
    int64_t end, segment; // the next offset, and the base offset of the segment
    uint64_t position;    // bytes into that segment
};
// Where a batch lies in a cache ring.
struct ring_item {
    int64_t base_offset;
    uint64_t file;      // the number of the ring's file
    uint32_t at;        // the entry's start in that file, in bytes
    uint32_t size : 31; // bytes of the entry
    uint32_t taken : 1; // the batch continues the journal, and is replayed
};

struct replay_log {
    struct log_key key;
    uint32_t shard;              // whose journal has the log
    struct store_log log;        // the result, which recovery gets
    struct store_entry *entries; // what log.entries points to
    uint32_t cap;                // capacity of `entries`
    // The log's entries are numbered from 0. Those before `begin` are void after a truncation or deletion; `total` counts all.
    uint64_t begin, total;
    uint64_t seen;      // entries that the further pass under way has seen
    uint64_t due;       // that pass stops at this count: the journal's entries first, and `total` in the ring
    uint32_t from_ring; // how many of the last entries come from the cache ring
    // the number of the log's last truncation, deletion or move among the shard's; ring entries from before it are void
    uint32_t reset;
    struct log_tail tail;    // the end of the log's last batch
    int64_t direct_end;      // the offset after the last batch that was written straight to the segment
    struct ring_item *items; // batches in the cache ring that may be needed, sorted by offset
    uint32_t items_n, items_cap;
    struct fence *fences; // in the journal's order
    // `fence_next`: the first fence not before the entry being checked
    uint32_t fences_n, fences_cap, fence_next;
    struct span *spans; // where the log's batches lie, in the journal's order
    uint32_t spans_n, spans_cap;
    uint8_t *cut;       // the payload of the last truncation entry, which log.ckpt points into; or NULL
    uint8_t *snapshot;  // what log.ckpt.producers points to, if they came from a producer file
    uint32_t producers; // number of producer entries in `snapshot`
    bool gone;          // a fence has deleted the log
    UT_hash_handle hh;
};

// Returns the first log; `hh.next` leads to the others. Logs may be added during the iteration.
struct replay_log *replay_logs(struct replay *r);
// Returns NULL if neither a checkpoint nor an entry has named the log.
struct replay_log *replay_lookup(struct replay *r, const struct sl_uuid *topic_id, int32_t partition);
// Whether a further pass has to hand out this log's entries.
static inline bool replay_is_wanted(const struct replay_log *l)
{
    return l->log.streamed && l->log.consumer;
}

#endif
