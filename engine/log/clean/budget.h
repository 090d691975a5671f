// The compactors (log cleaners) of all shards share one budget: the memory for their maps from keys to offsets
// (log.cleaner.dedupe.buffer.size), and their I/O rate (log.cleaner.io.max.bytes.per.second). A *pass* is one compaction of a log with
// one map.
//
// A sixteenth of the memory is for the *side compactors*, which work on small logs beside a long pass. Another eighth is divided into one
// *reserve* for each shard, so a log with few keys never waits. The rest is lent for one pass at a time, in the order of the requests. A
// single shard has all but the sixteenth as its reserve. A compactor that waits holds nothing but its place in the queue, and one that
// has a *loan* never asks for more, so there is no deadlock. The rate is divided among the passes that are running.
//
// A cleaner_share belongs to one thread. The functions that take one hold a short lock, and never suspend. Times are monotonic ns.
#ifndef SLUICE_ENGINE_LOG_CLEAN_BUDGET_H
#define SLUICE_ENGINE_LOG_CLEAN_BUDGET_H

#include "engine/base/list.h"

#include <pthread.h>

enum { CLEANER_SIDES = 2 }; // side compactors of a shard

struct cleaner_budget {
    uint32_t shards;        // the number of shards that share the budget
    pthread_mutex_t lock;   // protects the fields below, and the nodes of the queue
    struct list_node queue; // the shares that wait for a loan, oldest first
    uint64_t lent;          // the bytes of all loans
    uint64_t moved_at;      // when a compactor that the queue waits for last made progress
    uint32_t running;       // the number of passes that are running
};

// One compactor's part in the budget. It begins as zeros.
struct cleaner_share {
    struct list_node node;
    bool queued, running;  // it waits for a loan; it is in a pass
    uint64_t wanted, loan; // the bytes beyond its reserve that it has asked for, and that it has
};

enum cleaner_turn {
    CLEANER_IDLE,  // not in the queue
    CLEANER_WAITS, // in the queue, and its loan cannot be granted yet
    CLEANER_READY, // its loan would be granted now
    // Those ahead have made no progress for a minute, as on a frozen disk. The compactor goes on with its reserve.
    CLEANER_STALLED,
};

// The budget needs no destruction, and must outlive its shares.
void cleaner_budget_init(struct cleaner_budget *b, uint32_t shards);

// `total` is the whole budget in bytes, which may change at any time. These three return the largest map, in bytes: without a loan, with
// a loan, and of one side compactor.
uint64_t cleaner_budget_reserve(const struct cleaner_budget *b, uint64_t total);
uint64_t cleaner_budget_most(const struct cleaner_budget *b, uint64_t total);
uint64_t cleaner_budget_side(const struct cleaner_budget *b, uint64_t total);

// Begins a pass with a map of `bytes`. Returns false if that needs a loan which cannot be granted yet. The share has then taken or kept
// its place in the queue.
bool cleaner_budget_begin(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total, uint64_t bytes,
                          uint64_t now);
// Ends the pass, if there is one, and repays its loan.
void cleaner_budget_end(struct cleaner_budget *b, struct cleaner_share *s, uint64_t now);
// Notes that the compactor has read or written something. Returns how many compactors divide the rate, this one included.
uint32_t cleaner_budget_progress(struct cleaner_budget *b, struct cleaner_share *s, uint64_t now);
// Returns the share's standing in the queue, without changing anything. After CLEANER_READY, call cleaner_budget_begin again.
enum cleaner_turn cleaner_budget_turn(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total,
                                      uint64_t now);
// Takes the share out of the queue, if it is there.
void cleaner_budget_leave(struct cleaner_budget *b, struct cleaner_share *s);

#endif
