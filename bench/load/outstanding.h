// The records that a run ends without. They count in its latencies with the time that they have waited by then, because otherwise an
// outage that never ends would look better than one that does.
// Pure, with one owner. Times are microseconds of the monotonic clock.
#ifndef SLUICE_BENCH_LOAD_OUTSTANDING_H
#define SLUICE_BENCH_LOAD_OUTSTANDING_H

#include "bench/load/at/timeline.h"

struct outstanding {
    uint64_t begin, measure; // of the warm-up and the measured time
    uint32_t readers;        // how often each record is read; 0: reads are not followed
    int64_t *reads;          // still to come, by the 100 ms in which their records were due
    size_t reads_n;
    // Producers fill these in when they end.
    struct hist unacknowledged; // the waits of the measured time's records, including the unsent ones
    uint64_t unsent;            // records that were due, and found buffer.bytes used up
};

struct outstanding *outstanding_new(uint64_t begin, uint64_t measure, uint32_t readers);
void outstanding_free(struct outstanding *o);
// Adds that of another thread of the run.
void outstanding_merge(struct outstanding *o, const struct outstanding *other);

// Each reader is to read these records.
void outstanding_expect(struct outstanding *o, uint64_t due, uint64_t records);
// A reader has these records for the first time. A stamp from before the run or after `now` is somebody else's, and is ignored.
void outstanding_read(struct outstanding *o, uint64_t due, uint64_t now, uint64_t records);
// Counts each missing read with its wait until `now`, at most 100 ms too low: in `e2e` those of the measured time, and all in `timeline`,
// which may be NULL. No record was due after `load_end`.
void outstanding_count_unread(const struct outstanding *o, uint64_t load_end, uint64_t now, struct hist *e2e,
                              struct timeline *timeline);

#endif
