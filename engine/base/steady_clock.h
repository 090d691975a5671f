// The rules by which a node trusts its wall clock (docs/OPERATIONS.md). No I/O; one thread.
//
// The steady clock runs with the monotonic clock, and follows the wall clock only with a delay. Together with the other nodes'
// steady clocks it gives a range for the true time. Expiry uses the earliest time that may be true, and stamps the latest, so an
// error in either direction only keeps data longer.
//
// All values are ms. An *offset* is a time of day minus the monotonic time.
//
// <metadata.log.dir>/sluice.clock, big-endian:
//    0  4  CRC32C of the rest
//    4  4  format: 1
//    8  8  the steady clock's time
//   16  8  the leap that it waits for
//   24  8  how long it has waited
#ifndef SLUICE_ENGINE_BASE_STEADY_CLOCK_H
#define SLUICE_ENGINE_BASE_STEADY_CLOCK_H

#include "engine/base/err.h"

enum {
    STEADY_FILE_BYTES = 32,
    STEADY_SAVE_MS = 5 * 60 * 1000,       // between two writes of the file
    STEADY_UNCHECKED_MS = 60 * 60 * 1000, // the longest pause for want of anything to compare with
    STEADY_WAIT_DIVISOR = 10,             // a leap takes effect after this part of its size
    STEADY_PEERS_MAX = 8,
};
#define STEADY_TIME_MAX (INT64_C(1) << 50) // of times from files and other nodes, so that no sum overflows

enum clock_state {
    CLOCK_TRUSTED,
    CLOCK_UNCHECKED, // there was nothing to compare it with since the start; nothing expires
    CLOCK_RESUMED,   // it is far ahead of the last run's, as after a long downtime
    CLOCK_LEAPED,
    CLOCK_DISAGREES, // with most other nodes
};

struct clock_reading {
    int64_t monotonic, wall;
};
struct clock_peer {
    int64_t steady, wall; // offsets
};
struct clock_range {
    int64_t earliest, latest; // offsets
    int64_t tolerance;
    bool unchecked;
};

struct steady_clock {
    int64_t tolerance, max_wait; // settings; the owner may change them at any time
    int64_t offset;
    int64_t ticked_at;       // monotonic
    int64_t leap, waited;    // the wall clock has differed by at least `leap` for so long; 0: it agrees
    int64_t downtime;        // the leap at the start, until the clock is trusted
    int64_t unchecked_until; // monotonic; 0: it is checked
    struct clock_peer peers[STEADY_PEERS_MAX];
    uint32_t peers_n, asked;
    bool peers_outdated; // the last comparison had none
};

// Starts at the wall clock.
void steady_init(struct steady_clock *c, struct clock_reading now, int64_t tolerance, int64_t max_wait);
// Right after steady_init: continues from the last run's file. False, without a change: it is damaged.
bool steady_resume(struct steady_clock *c, const uint8_t *file, size_t n);
void steady_encode(const struct steady_clock *c, uint8_t file[STEADY_FILE_BYTES]); // as of the last tick
// Nothing expires until steady_compare or steady_accept, for STEADY_UNCHECKED_MS or `max_wait` at most.
void steady_await_check(struct steady_clock *c);

// About once a second.
void steady_tick(struct steady_clock *c, struct clock_reading now);
// The clocks of `n` of the `asked` other nodes. They count until the next call; if no node reports its clock then,
// until one does or until steady_accept.
void steady_compare(struct steady_clock *c, const struct clock_peer *peers, uint32_t n, uint32_t asked);
// The operator says that it is `time`. If the wall clock agrees, its leap takes effect; the other nodes still count.
void steady_accept(struct steady_clock *c, struct clock_reading now, int64_t time);

struct clock_range steady_range(const struct steady_clock *c);
enum clock_state steady_state(const struct steady_clock *c, struct clock_reading now);
int64_t steady_wait_left(const struct steady_clock *c); // until the leap takes effect; 0: there is none

// Both are the wall clock while that is within the tolerance of the whole range. The first is 0 while it is unchecked.
int64_t clock_range_expiry(struct clock_range r, struct clock_reading now);
int64_t clock_range_stamp(struct clock_range r, struct clock_reading now);
// How far the wall clock is ahead of the range's start, or (negative) behind its end. 0 within the tolerance.
int64_t clock_range_difference(struct clock_range r, struct clock_reading now);

#endif
