// Logs that follow a leader whose mind changes all the time (rule S14): they are fed, cut, begun anew and cut again, beside
// retention and compaction, in lives that end at any moment. No network: a fiber speaks for the leader
// (engine/shard/replication/replica.h).
#ifndef SLUICE_TESTS_SIM_FOLLOWER_H
#define SLUICE_TESTS_SIM_FOLLOWER_H

#include "engine/shard/replication/replica.h"
#include "tests/sim/life.h"

enum { COPY_BATCHES = 400, COPY_PRODUCERS = 5, COPY_FIRST_TXN = 3 };

struct copy_batch {
    uint8_t *bytes;
    struct batch_info info;
    bool aborts;
};

// What one log has to hold. Every key is there once, so compaction moves batches and changes none.
struct copy {
    struct run *r;
    struct life *life;
    struct mpart *of;
    struct part *part;
    struct copy_batch v[COPY_BATCHES];
    uint32_t n, sure;    // batches; those that it has reported and, with write caching, had durable
    uint32_t reported;   // all that it has reported: they outlast kills (S20)
    uint64_t power_cuts; // of the story until then
    int64_t origin;      // its end without any
    int64_t cut;         // one that may have been done or not; -1: none
    int64_t anew;        // the same of a new beginning
    bool inside;         // it was empty one offset behind the origin, and may still be
    int64_t first_dirty; // as the last run had it when it ended
    int64_t told_start, told_watermark;
    int32_t epoch, batch_epoch;
    bool stops, stopped, verified;
};

static inline int64_t copy_end(const struct copy *c, uint32_t n)
{
    return n ? batch_info_last_offset(&c->v[n - 1].info) + 1 : c->origin;
}
// follower_check.c. The log ends in one of the places where it may: the copy does so too from now on. `done`: nothing failed, so
// there is one such place.
void copy_settle(struct copy *c, bool done);
// Fiber. Bytes, times, epochs, producers and transactions are the copy's.
void copy_verify(struct copy *c);
// Fiber. Where the batch at `offset` lies, as a response would note it. False: it cannot be read now.
bool copy_find_span(struct copy *c, int64_t offset, struct log_span *out);
// Fiber, after a truncation has removed that batch: no response can be finished with its bytes (S14).
void copy_verify_gone(struct copy *c, const struct log_span *span);

// leader.c. Fiber: the log, which is empty, leads. Its followers may not lag at all.
void leader_races(void *copy);

void story_follower(struct run *r);

#endif
