// Some failures leave no state behind from which a health report could tell that they go on, such as a refused TLS handshake.
// They are counted here for a few minutes, with the cause of the latest. Any thread; times are ns of the reactors' clock.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_RECENT_FAILURES_H
#define SLUICE_ENGINE_SHARD_HEALTH_RECENT_FAILURES_H

#include <pthread.h>
#include <stdint.h>

struct health;

enum recent_kind {
    RECENT_HANDSHAKES,
    RECENT_MEMORY_WAITS,
    RECENT_AUTHENTICATIONS,
    RECENT_DROPPED_LETTERS,
    RECENT_DELAYED_LETTERS,
    RECENT_EXPIRED_RECORDS,
    RECENT_REJECTED_BATCHES,
    RECENT_COMPACTIONS, // only the cause is read, since a gauge counts these
    RECENT_KINDS
};

enum { RECENT_MINUTES = 5, RECENT_CAUSE_MAX = 400 };

struct recent_failures {
    pthread_mutex_t lock;
    struct recent_counts {
        uint64_t minute;                    // of the latest failure
        uint64_t by_minute[RECENT_MINUTES]; // a ring
        char cause[RECENT_CAUSE_MAX];
    } kinds[RECENT_KINDS];
};

// Whoever may describe the cluster can read `cause`, so it names no user, group or topic. `h` may be NULL.
void recent_failures_add(struct health *h, enum recent_kind kind, uint64_t now, uint64_t count,
                         const char *cause);
// Returns the count of this minute and the RECENT_MINUTES - 1 before it, and copies the latest cause. `h` may be NULL.
uint64_t recent_failures_read(struct health *h, enum recent_kind kind, uint64_t now,
                              char cause[RECENT_CAUSE_MAX]);

#endif
