// Decides from the duration of its writes whether a replica is an *outlier*: far slower than the other replicas, and than it usually is.
// A `struct slowness` is the *account* of one log directory, and a *sample* is the duration of one write. A former outlier is on
// *probation* for a while, and stays out of the ISR. docs/internals/slow-nodes.md has the rules, and slow_replicas.h applies them to
// partitions.
//
// The caller brackets a write with slowness_begin and slowness_end, and calls slowness_check in between. One sample runs at a time, so an
// account sums elapsed time, however many partitions it has. Each storage thread is a separate *observer* with its own accounts.
//
// Times are monotonic ns, and `now` is never 0. Use an account on one thread only. Nothing here allocates, reads a clock or fails.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_SLOWNESS_H
#define SLUICE_ENGINE_SHARD_HEALTH_SLOWNESS_H

#include <stdbool.h>
#include <stdint.h>

// The most replicas with which an account is compared.
enum { SLOWNESS_OTHERS = 8 };

//   normal ──declare──► outlier ──2 s without a slow sample──► on probation ──its slow time has faded──► normal
//                          ▲──────────────── declare ───────────────┘
//   any ──leave──► absent ──return──► normal          any but absent ──forget──► normal
enum slowness_state {
    SLOWNESS_NORMAL,
    SLOWNESS_OUTLIER,
    SLOWNESS_PROBATION,
    SLOWNESS_ABSENT, // the broker is fenced or shuts down, so it is neither sampled nor judged
};

// An account begins as zeros.
struct slowness {
    // The caller sets the fields of this first group. `others` has the accounts to compare with, which must outlive this one, and how
    // many of them would have to remain in the ISR.
    struct slowness_peers {
        const struct slowness *v[SLOWNESS_OTHERS];
        uint32_t n, remaining;
    } others;
    bool admits_slow;       // the replica reports that its disk is slower than usual
    bool is_missed;         // a fetch of the replica's broker is overdue for all observers
    uint64_t heard_at;      // the time of its last fetch; UINT64_MAX: this is the leader's own disk
    uint64_t suspect_until; // until then one slow sample suffices, since an observer has found it slow
    uint64_t tolerated;     // a sample up to this duration is not slow, since background work may cause it

    uint64_t since;       // the start of the running sample; 0: none runs. The caller clears it to cancel one
    uint64_t bytes;       // the bytes that the sample has to move; the caller adds them
    uint64_t reference;   // the longest duration that the others have suggested during the sample
    bool partial;         // the sample's beginning was discarded
    uint64_t exceeded_at; // when a sample was last found slow, or would have been without `tolerated`

    uint64_t last, usual;         // durations of finished samples: the last, and the mean of some minutes
    uint64_t sampled_at, samples; // when the last sample ended, and how many samples `usual` is based on
    // *Strain* is a fading measure of the replica's unusually long samples, which keeps it from counting as fast beside a slow one. These
    // are its amount in ns, and when the last such sample ended.
    uint64_t strain, strained_at;

    // The time for which the replica has been slow fades at half speed, and is gone at `clear_at`. It is counted up to `counted_at`.
    uint64_t clear_at, counted_at;
    enum slowness_state entered; // the state after the last event; slowness_state adds the effect of time
    // When the replica became an outlier, when it was last declared one, and when its probation ends; 0: the account has been reset, or
    // was never an outlier.
    uint64_t slow_since, slow_at, probation_until;
};

// Returns the state at `now`, which may be in the future.
enum slowness_state slowness_state(const struct slowness *a, uint64_t now);
// These two begin and end an absence. Both forget that the replica was slow, and keep its usual time.
void slowness_leave(struct slowness *a);
void slowness_return(struct slowness *a);

// Begins a sample. None may be running, and the account must not be absent.
void slowness_begin(struct slowness *a, uint64_t now);
// Counts the running sample so far, which may make the account an outlier. Call it every few tens of milliseconds.
void slowness_check(struct slowness *a, uint64_t now);
// Ends the running sample, after a last check.
void slowness_end(struct slowness *a, uint64_t now);
// The observer has paused, so the running sample counts only from now on.
void slowness_discard(struct slowness *a, uint64_t now);
// Makes the account an outlier. It must not be absent.
void slowness_declare(struct slowness *a, uint64_t now);
// Makes an outlier, or an account on probation, normal again. With `usual` it also forgets how fast the replica used to be.
void slowness_forget(struct slowness *a, bool usual);

// Returns whether the account was declared an outlier within the last 2 s.
bool slowness_is_outlier(const struct slowness *a, uint64_t now);
// Returns whether it is an outlier, or has not yet been fast for long enough since.
bool slowness_on_probation(const struct slowness *a, uint64_t now);
// Returns whether it is no outlier, or a fast write has followed the slow ones.
bool slowness_is_fast(const struct slowness *a, uint64_t now);
// Returns for how long an account with this `clear_at` has been slow, less what has faded.
uint64_t slowness_lasted(uint64_t clear_at, uint64_t now);
// Returns how long the replica's writes take now: the last sample, or the running one if that is longer.
uint64_t slowness_time(const struct slowness *a, uint64_t now);

#endif
