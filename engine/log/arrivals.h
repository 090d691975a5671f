// Since when this process has known a log's offsets. A record is at least that old, whichever wall clock is right.
//
// Times are ms of the monotonic clock. They may be too late, and are never too early. No I/O; the log's thread only.
#ifndef SLUICE_ENGINE_LOG_ARRIVALS_H
#define SLUICE_ENGINE_LOG_ARRIVALS_H

#include "engine/base/err.h"

// A noted offset may lose this part of its age, so that the notes grow only with the logarithm of the time.
enum { ARRIVALS_PRECISION = 8 };

struct arrivals {
    int64_t last_ms; // the owner sets it whenever the log gains offsets
    struct arrival {
        int64_t end, ms; // all offsets below `end` were known by then
    } * notes;           // ascending
    uint32_t n, cap;
};

// Remembers that the log ended at `end` at last_ms, and forgets the offsets below `start`. Without memory it adds nothing.
void arrivals_note(struct arrivals *a, int64_t start, int64_t end);
// By when the offsets below `end` were known. `end` is at most the log's end.
int64_t arrivals_time(const struct arrivals *a, int64_t end);
// The offsets from `end` on will be those of other records.
void arrivals_truncate(struct arrivals *a, int64_t end);
// Frees the notes; last_ms stays.
void arrivals_clear(struct arrivals *a);

#endif
