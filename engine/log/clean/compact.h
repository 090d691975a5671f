// Compaction of one log: of each key, the newest record of the closed segments stays (cleanup.policy=compact).
//
// A round, as upstream's cleaner (Kafka 4.3, KIP-534) has it:
//   1. The dirty part, from the first dirty offset up to the first segment that must not be touched (the active one, what lies
//      behind the last stable offset, what is younger than min.compaction.lag.ms), is read into a map from key to the newest
//      offset: 16 bytes of a keyed 128-bit hash, and 8 of offset. What the map cannot hold waits for the next round.
//   2. Every segment below the map's end is read again and written anew, several small ones into one: a record goes if the map
//      knows a newer one of its key, if it is a tombstone past its delete horizon, or if its transaction was aborted. A batch
//      that loses all its records goes too, unless it holds its producer's last sequence or ends the part: then it stays empty.
//      A batch with tombstones, or a marker whose transaction has no data left, gets its delete horizon (now +
//      delete.retention.ms, in the batch's base timestamp) the first time it is seen so.
//      Nothing is written before the first change, so an unchanged segment stays, unless it is merged with others.
//   3. The new file takes the old ones' place (compact_swap.c), and the first dirty offset rises to its end. So a round that is
//      interrupted keeps what it has done.
//
// A compactor works on one log at a time, in a fiber of the shard's reactor. That fiber reads, checks and writes batches. Whatever
// looks into their records is a job that only touches buffers, and may run on another thread (compact_batch.c).
//
// A round excludes retention only while it swaps. If retention removes a segment of the group that is being written, the round drops
// that output and goes on with smaller groups, so that it gets ahead. Without space for a group it goes on with single segments.
// It ends for a repair, a truncation or a move.
//
// The number of keys is not known beforehand, so step 1 begins with the map that the log's last round needed. If that fills, it begins
// again with a larger one (budget.h).
#ifndef SLUICE_ENGINE_LOG_CLEAN_COMPACT_H
#define SLUICE_ENGINE_LOG_CLEAN_COMPACT_H

#include "engine/log/clean/budget.h"
#include "engine/log/log.h"
#include "engine/log/summary.h"

struct compactor;

struct compactor_config {
    uint64_t map_bytes;      // log.cleaner.dedupe.buffer.size
    double load_factor;      // of the map: log.cleaner.io.buffer.load.factor
    double bytes_per_second; // read and written, at most: log.cleaner.io.max.bytes.per.second
    uint64_t batch_bytes;    // of a decompressed batch: a larger one ends the round with -EMSGSIZE; 0: any
    struct cleaner_budget
        *budget; // shares the map and the rate with other compactors; NULL: it has them alone
};
struct compactor *compactor_create(struct reactor *r,
                                   const struct compactor_config *cfg);      // NULL: out of memory
void compactor_set(struct compactor *c, const struct compactor_config *cfg); // from the next round on

// Without an owner a compactor runs its jobs itself. The functions are called in the fiber of the round.
struct compactor_owner {
    void *ctx;
    void (*run)(void *ctx, void (*work)(void *job), void *job); // on any thread; returns when that is done
    void (*swapped)(void *ctx);                                 // the trash has the replaced segments
    // The keys do not fit a side compactor's map. Whether to rewrite the log for some of them; if not, the round ends with -EINPROGRESS.
    bool (*may_split)(void *ctx);
    bool side; // it works beside another compactor of its shard, with little memory and without loans
};
void compactor_set_owner(struct compactor *c, const struct compactor_owner *owner); // between rounds
// From the next round on, tombstones and transaction markers at `offset` and above stay, however old: a replica may lack them.
// INT64_MAX at first.
void compactor_keep_deletes(struct compactor *c, int64_t offset);
// Where it stands in the budget's queue. A place there holds up others, so its owner polls this, and uses the place or leaves.
enum cleaner_turn compactor_turn(struct compactor *c);
void compactor_leave_queue(struct compactor *c);
void compactor_destroy(struct compactor *c);

// What there is to compact of a log.
struct compactable {
    int64_t first_dirty; // offsets below were compacted
    int64_t end;         // from here on nothing may be: a segment's base
    uint64_t clean_bytes, dirty_bytes;
    bool must; // a record of the dirty part is older than max.compaction.lag.ms
};
// 0, or -errno. dirty_bytes is 0 when there is nothing. -EBUSY: other work has the log's segments, perhaps for long.
int log_compactable(struct log *l, struct compactable *out);
// Whether the next round would need more than the reserve. No suspension.
bool log_compaction_borrows(const struct log *l, const struct compactor *c, const struct compactable *w);
// About how many bytes this compactor would rewrite: the log's, once for each time that its keys fill the map. No suspension.
double log_compaction_cost(const struct log *l, const struct compactor *c, const struct compactable *w);
// One round. 1: the first dirty offset moved, more may be left; 0: there was nothing; -errno. -EBADMSG: a batch does not hold;
// the log stays as it is. -EINPROGRESS: nothing was done, and the log waits for a larger map.
// -E2BIG: a record exceeds the log's max_record_bytes. -ECANCELED: it gave way.
int log_compact(struct log *l, struct compactor *c);
// After -ECANCELED: what the round gave way to, as static text for an operator. NULL: the log closes, or the shard stops.
const char *compactor_interruption(const struct compactor *c);
// Of the name of a file: false if it is not `<base>.<next>.<end>`, which a compaction writes (end: "cleaned", "swap").
bool compact_parse_name(const char *name, const char *end, int64_t *base, int64_t *next);

#endif
