// What a load sees around the commands of --at: latencies by the time at which records were due, pauses, and when latency is normal again.
// Pure, with one owner. Times are microseconds of the monotonic clock.
//
// The commands cut a run into windows. Window 0 lies before the first command, and window k begins with the k-th.
#ifndef SLUICE_BENCH_LOAD_AT_TIMELINE_H
#define SLUICE_BENCH_LOAD_AT_TIMELINE_H

#include "engine/base/hist.h"

enum { TIMELINE_COMMANDS_MAX = 100 };

// When the commands really started. One thread appends, and any may read.
struct timeline_starts {
    uint64_t at[TIMELINE_COMMANDS_MAX];
    _Atomic uint32_t n;
};
void timeline_start(struct timeline_starts *s, uint64_t now);
uint32_t timeline_window(const struct timeline_starts *s, uint64_t time);

struct timeline_config {
    const struct timeline_starts *starts;
    uint64_t begin, measure, end; // of the warm-up and the measured time
    uint64_t margin;              // a command can still hit the records that were due so long before it
    uint32_t readers;             // how often each record is read
};

enum timeline_kind { TIMELINE_ACK, TIMELINE_E2E, TIMELINE_KINDS };

// Zeros if there are no samples.
struct timeline_level {
    uint64_t p50, p99, max;
    bool at_least; // some of the records were abandoned
};

struct timeline;
struct timeline *timeline_new(const struct timeline_config *config);
void timeline_free(struct timeline *t);
// Adds a timeline of the same configuration.
void timeline_merge(struct timeline *t, const struct timeline *other);

// A record was acknowledged, or read for the first time. One that was not due in the run is ignored.
void timeline_record(struct timeline *t, enum timeline_kind kind, uint64_t due, uint64_t now);
// A partition had records waiting from `from` until now, and acknowledged none. That counts in full for the command that it followed, and
// from their own start for later ones. `goes_on`: it is the run that ends now, and not the wait.
void timeline_wait(struct timeline *t, uint64_t from, uint64_t now, bool goes_on);
// Records were delivered a second time.
void timeline_repeat(struct timeline *t, uint64_t now, uint64_t records);
// The run ends without the acknowledgement or the read of these records. They count with their wait until now. Their time is not normal,
// and after a missing acknowledgement no later one is.
void timeline_abandon(struct timeline *t, enum timeline_kind kind, uint64_t due, uint64_t now,
                      uint64_t records);

// Of the records that were due in an interval, whose ends are rounded to 100 ms (in runs over 1,000 s, to seconds).
struct timeline_level timeline_between(const struct timeline *t, enum timeline_kind kind, uint64_t from,
                                       uint64_t to);
// Whether any record was due before the first command. Otherwise nothing is known to be normal.
bool timeline_has_baseline(const struct timeline *t);

#define TIMELINE_NEVER UINT64_MAX
struct timeline_effect {
    struct timeline_level latency[TIMELINE_KINDS];
    uint64_t longest_pause, repeated;
    bool pause_at_least;   // a pause outlasted the run
    uint64_t normal_after; // since the command's start, or TIMELINE_NEVER; perf/METHOD.md defines it
};
// Of a window from 1 on, in a load that ended at `end`.
struct timeline_effect timeline_effect(const struct timeline *t, uint32_t window, uint64_t end);

#endif
