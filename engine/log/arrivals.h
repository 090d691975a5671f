// Records since when this process has known the offsets of a log. That gives a lower bound for a record's age which does not depend on
// the wall clock, so retention can go on while the wall clock is not trusted (log_age.c).
//
// Times are ms of the monotonic clock. A reported time may be later than the true arrival, and is never earlier, so no record seems too
// old. There is no I/O. Only the log's thread calls these functions.
#ifndef SLUICE_ENGINE_LOG_ARRIVALS_H
#define SLUICE_ENGINE_LOG_ARRIVALS_H

#include "engine/base/err.h"

// Merging notes may take up to 1 / ARRIVALS_PRECISION off an offset's age. So the number of notes grows only with the logarithm of the
// time.
enum { ARRIVALS_PRECISION = 8 };

struct arrivals {
    int64_t last_ms; // when the log last gained offsets; the log sets it
    struct arrival {
        int64_t end, ms; // all offsets below `end` were known at the time `ms`
    } * notes;           // ascending
    uint32_t n, cap;
};

// Notes that the log ended at the offset `end` at the time last_ms, and forgets the offsets below `start`. If memory is short it adds no
// note.
void arrivals_note(struct arrivals *a, int64_t start, int64_t end);
// Returns a time by which all offsets below `end` were known. `end` is at most the log end offset.
int64_t arrivals_time(const struct arrivals *a, int64_t end);
// Forgets the offsets from `end` on, because the log is truncated there and other records will get them.
void arrivals_truncate(struct arrivals *a, int64_t end);
// Frees the notes; last_ms stays.
void arrivals_clear(struct arrivals *a);

#endif
