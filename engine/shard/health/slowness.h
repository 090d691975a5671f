// An account decides from the duration of its writes whether one replica is an outlier: far slower than the other replicas, and than it
// usually is. docs/internals/slow-nodes.md has the rules; slow_replicas.h applies them to partitions.
//
// One sample runs at a time, so an account sums wall time, however many partitions it has. Times are monotonic ns, and `now` is never 0.
// One thread; nothing here allocates, or reads a clock.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_SLOWNESS_H
#define SLUICE_ENGINE_SHARD_HEALTH_SLOWNESS_H

#include <stdbool.h>
#include <stdint.h>

enum { SLOWNESS_OTHERS = 8 };

//   normal ──declare──► outlier ──2 s without a slow sample──► on probation ──its slow time has faded──► normal
//                          ▲──────────────── declare ───────────────┘
//   any ──leave──► absent ──return──► normal          any but absent ──forget──► normal
enum slowness_state {
    SLOWNESS_NORMAL,
    SLOWNESS_OUTLIER,
    SLOWNESS_PROBATION,
    SLOWNESS_ABSENT, // its broker is fenced or stops, so it is neither sampled nor judged
};

// It begins as zeros.
struct slowness {
    // The caller sets these: the replicas to compare with, which outlive it, and how many of them would have to remain.
    struct slowness_peers {
        const struct slowness *v[SLOWNESS_OTHERS];
        uint32_t n, remaining;
    } others;
    bool admits_slow;       // the replica reports that its disk is slower than usual
    bool is_missed;         // a fetch of its broker is overdue for all observers
    uint64_t heard_at;      // its last fetch; UINT64_MAX: it is no follower
    uint64_t suspect_until; // the `clear_at` of any observer's verdict: one slow sample suffices
    uint64_t tolerated;     // a sample that is no longer than this is not slow: background work may cause it

    uint64_t since;       // of the running sample; 0: none runs. The caller clears it to cancel one
    uint64_t bytes;       // the caller adds what that sample has to move
    uint64_t reference;   // the highest time of the others during it: they may recover first
    bool partial;         // its beginning was discarded
    uint64_t exceeded_at; // when a sample was last found slow, or would have been without `tolerated`

    uint64_t last, usual;         // of finished samples: the last, and the mean of some minutes
    uint64_t sampled_at, samples; // when the last ended, and how many `usual` has
    uint64_t strain, strained_at; // of its unusually long samples, and when the last ended; it fades

    // The time for which it has been slow fades at half the speed, and is gone at `clear_at`. `counted_at`: its end.
    uint64_t clear_at, counted_at;
    enum slowness_state entered; // by the last event; slowness_state adds what time has done since
    uint64_t slow_since, slow_at,
        probation_until; // of the latest verdict; 0: none
};

enum slowness_state slowness_state(const struct slowness *a, uint64_t now); // `now` may lie ahead
// Both forget the verdict, and keep the usual time.
void slowness_leave(struct slowness *a);
void slowness_return(struct slowness *a);

// Not while it is absent, like slowness_declare.
void slowness_begin(struct slowness *a, uint64_t now);
// Counts the running sample so far. Call it every few tens of milliseconds.
void slowness_check(struct slowness *a, uint64_t now);
void slowness_end(struct slowness *a, uint64_t now);
// The observer has paused, so the running sample counts only from now on.
void slowness_discard(struct slowness *a, uint64_t now);
// Makes it an outlier.
void slowness_declare(struct slowness *a, uint64_t now);
// Ends a probation. With `usual` it also forgets how fast the replica used to be.
void slowness_forget(struct slowness *a, bool usual);

// Whether it has been an outlier within the last seconds.
bool slowness_is_outlier(const struct slowness *a, uint64_t now);
// Whether it has not been fast for long enough since.
bool slowness_on_probation(const struct slowness *a, uint64_t now);
// Whether it is no outlier, or a fast write has followed the slow ones.
bool slowness_is_fast(const struct slowness *a, uint64_t now);
// For how long an account with this `clear_at` has been slow, less what has faded.
uint64_t slowness_lasted(uint64_t clear_at, uint64_t now);
// How long its writes take now.
uint64_t slowness_time(const struct slowness *a, uint64_t now);

#endif
