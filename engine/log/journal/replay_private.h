// What replay.c keeps of each log, and shares with replay_ring.c.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_REPLAY_PRIVATE_H
#define SLUICE_ENGINE_LOG_JOURNAL_REPLAY_PRIVATE_H

#include "engine/base/table.h"
#include "engine/log/journal/replay.h"

struct log_key {
    uint8_t topic_id[16];
    int32_t partition;
};
SL_STATIC_ASSERT(sizeof(struct log_key) == 20, "hashed as bytes: no padding");

// What fences leave of the entries before them.
struct fence {
    uint64_t number; // of its entry, among those of its log
    int64_t floor, end, settled;
};
// The last offsets of the first and the last batch in a row that lie in one segment.
struct span {
    int64_t segment, first, last;
};

// Where a batch ends, and the next one would begin.
struct log_tail {
    int64_t end, segment;
    uint64_t position;
};
// A batch in a cache ring.
struct ring_item {
    int64_t base_offset;
    uint64_t file; // its number
    uint32_t at;
    uint32_t size : 31;
    uint32_t taken : 1; // it continues the journal
};

struct replay_log {
    struct log_key key;
    uint32_t shard;
    struct store_log log;
    struct store_entry *entries;
    uint32_t cap;
    uint64_t begin, total;   // numbers of its entries: the first that counts, and how many there are
    uint64_t seen;           // by the pass under way,
    uint64_t due;            // which takes no more than these from where it reads now
    uint32_t from_ring;      // of `total`: the last ones
    uint32_t reset;          // the number of its last one
    struct log_tail tail;    // of its last batch
    int64_t direct_end;      // of its last direct batch
    struct ring_item *items; // that may be needed, by offset
    uint32_t items_n, items_cap;
    struct fence *fences;
    uint32_t fences_n, fences_cap, fence_next;
    struct span *spans;
    uint32_t spans_n, spans_cap;
    uint8_t *cut;      // the payload that log.ckpt points into
    uint8_t *snapshot; // what log.ckpt.producers points to, if they came from a producer file
    uint32_t producers;
    bool gone; // a fence has deleted it
    UT_hash_handle hh;
};

// The first log; `hh.next` leads to the others. Logs may be added meanwhile.
struct replay_log *replay_logs(struct replay *r);
// NULL: it is not known.
struct replay_log *replay_lookup(struct replay *r, const struct sl_uuid *topic_id, int32_t partition);
// Whether a further pass hands out its entries.
static inline bool replay_is_wanted(const struct replay_log *l)
{
    return l->log.streamed && l->log.consumer;
}

#endif
