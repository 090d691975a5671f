// The compactors of all shards share one budget: the memory for their maps (log.cleaner.dedupe.buffer.size), and their rate
// (log.cleaner.io.max.bytes.per.second).
//
// A sixteenth of the memory is for the side compactors, which work on small logs beside a long pass.
// Another eighth is divided into reserves, so a log with few keys never waits. The rest is lent for one pass at a time,
// in the order of the requests. A compactor that waits holds nothing but its place in the queue, and one that has a loan
// never asks for more. The rate is divided among the passes that are running.
//
// A share belongs to one thread. Functions that take one hold a short lock, and never suspend. Times are monotonic ns.
#ifndef SLUICE_ENGINE_LOG_CLEAN_BUDGET_H
#define SLUICE_ENGINE_LOG_CLEAN_BUDGET_H

#include "engine/base/list.h"

#include <pthread.h>

enum { CLEANER_SIDES = 2 }; // side compactors of a shard

struct cleaner_budget {
    uint32_t shards;
    pthread_mutex_t lock; // for all below, and for the nodes of the queue
    struct list_node queue;
    uint64_t lent;     // bytes
    uint64_t moved_at; // when those that the queue waits for last made progress
    uint32_t running;  // passes
};

// One compactor's part in it. It begins as zeros.
struct cleaner_share {
    struct list_node node;
    bool queued, running;
    uint64_t wanted, loan; // bytes
};

enum cleaner_turn {
    CLEANER_IDLE, // not in the queue
    CLEANER_WAITS,
    CLEANER_READY, // its loan would be granted now
    CLEANER_STALLED, // those ahead made no progress for a minute, as on a frozen disk: it goes on with its reserve
};

// It needs no destruction, and outlives its shares.
void cleaner_budget_init(struct cleaner_budget *b, uint32_t shards);

// `total` is the memory in bytes, which may change at any time. A map may have the reserve without a loan, and `most` with one.
uint64_t cleaner_budget_reserve(const struct cleaner_budget *b, uint64_t total);
uint64_t cleaner_budget_most(const struct cleaner_budget *b, uint64_t total);
uint64_t cleaner_budget_side(const struct cleaner_budget *b, uint64_t total); // of one side compactor

// Begins a pass with a map of `bytes`. False: it needs a loan, and the share has taken or kept its place in the queue.
bool cleaner_budget_begin(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total, uint64_t bytes,
                          uint64_t now);
// Ends the pass, if there is one, and repays its loan.
void cleaner_budget_end(struct cleaner_budget *b, struct cleaner_share *s, uint64_t now);
// Notes that the share has read or written something. Returns how many divide the rate, itself included.
uint32_t cleaner_budget_progress(struct cleaner_budget *b, struct cleaner_share *s, uint64_t now);
enum cleaner_turn cleaner_budget_turn(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total,
                                      uint64_t now);
// Gives up its place in the queue, if it has one.
void cleaner_budget_leave(struct cleaner_budget *b, struct cleaner_share *s);

#endif
