// Counts the failures of the last five minutes for the broker's health report, by kind, with the cause of the latest. This is for
// failures that leave no state behind from which the report could tell that they go on, such as a refused TLS handshake. Any thread may
// call these functions; `now` is ns on the reactors' clock.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_RECENT_FAILURES_H
#define SLUICE_ENGINE_SHARD_HEALTH_RECENT_FAILURES_H

#include <pthread.h>
#include <stdint.h>

struct health;

enum recent_kind {
    RECENT_HANDSHAKES,       // failed TLS handshakes
    RECENT_MEMORY_WAITS,     // requests that waited over 2 s for memory
    RECENT_AUTHENTICATIONS,  // failed authentications
    RECENT_DROPPED_LETTERS,  // records that a share group archived without a dead letter
    RECENT_DELAYED_LETTERS,  // failed attempts to write dead letters
    RECENT_EXPIRED_RECORDS,  // records that arrived already expired
    RECENT_REJECTED_BATCHES, // produced batches that were rejected
    RECENT_COMPACTIONS,      // failed compactions; only the cause is read, since a gauge counts them
    RECENT_KINDS
};

enum { RECENT_MINUTES = 5, RECENT_CAUSE_MAX = 400 };

struct recent_failures {
    pthread_mutex_t lock;
    struct recent_counts {
        uint64_t minute;                    // the minute of the latest failure, on the reactors' clock
        uint64_t by_minute[RECENT_MINUTES]; // counts, indexed by the minute modulo RECENT_MINUTES
        char cause[RECENT_CAUSE_MAX];       // the text of the latest failure
    } kinds[RECENT_KINDS];
};

// Adds `count` failures, and copies `cause`. Whoever may describe the cluster can read that text, so it must name no user, group or
// topic. `h` may be NULL.
void recent_failures_add(struct health *h, enum recent_kind kind, uint64_t now, uint64_t count,
                         const char *cause);
// Returns the count of this minute and the RECENT_MINUTES - 1 before it, and copies the latest cause. `h` may be NULL.
uint64_t recent_failures_read(struct health *h, enum recent_kind kind, uint64_t now,
                              char cause[RECENT_CAUSE_MAX]);

#endif
