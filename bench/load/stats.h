// What a worker counts between two reports. Latencies are in microseconds.
#ifndef SLUICE_BENCH_LOAD_STATS_H
#define SLUICE_BENCH_LOAD_STATS_H

#include "engine/base/hist.h"

struct stats {
    uint64_t t; // ns: when it was taken
    // producers
    uint64_t made, acked, acked_bytes, acked_wire, requests, batches, errors;
    uint64_t pooled;       // of `batches`, those that came from a pool (pool.h)
    uint64_t transactions; // that a replay has ended
    // a replay's postponed transactions: records that were left out, those sent after the end, and the longest delay
    uint64_t skipped, overdue, postponed_max_ns;
    // consumers, and catch-up readers apart
    uint64_t read, read_bytes, read_wire, fetches, fetches_empty;
    uint64_t catchup, catchup_bytes;
    uint64_t backlog_bytes, t_last_backlog; // read from partitions before they had caught up; ns
    uint64_t deleted;                       // records by which consumers saw log start offsets advance
    uint64_t fetch_asked,
        sessions_lost; // bytes of fetch requests; fetch sessions that the broker did not know
    // what a broker's stop or a moved leader brings; none of it is a fault
    uint64_t refused, retried, reconnects, refreshes; // answers to try again, batches sent again
    uint64_t ack_gap; // ns: the longest time from one acknowledgement of a thread to its next
    // ns beyond fetch.wait.ms: the longest that a broker has left a consumer without a response, and the longest such wait that goes on
    uint64_t fetch_gap, fetch_overdue;
    uint64_t throttled, throttle_max_ms; // responses with a throttle time, which only a quota causes
    // members of groups
    uint64_t rebalances, assigned, revoked, commits, commits_refused,
        twice;                     // twice: records that were read before
    uint64_t idle_ns, idle_max_ns; // without an assignment: of all members together, and the longest
    uint64_t commit_max_ns;        // the longest wait for the response to a commit
    uint64_t early, early_max_us;  // records that were read before their stamp's time: the clocks differ
    // what must be 0
    uint64_t gaps, lost, bad_crc, bad_order, malformed;
    uint64_t t_last_ack, t_last_read; // ns
    struct hist ack;     // from the intended time (as fast as possible: from the request) to the answer
    struct hist service; // from the request to the answer
    struct hist e2e;     // from the intended time to the consumer
    struct hist late;    // how late the generator made a record
    char error[192];     // the first one
};

// A number of struct stats, and how two of them are merged.
struct stats_counter {
    const char *name;
    size_t at;
    enum { STATS_SUM, STATS_MAX, STATS_TIME } kind; // of two times, the later one counts
    bool event;                                     // see stats_merge_events
    bool optional;                                  // the results of 0.8.0 lack it
};

SL_EXTERN_C_BEGIN

extern const struct stats_counter stats_counters[]; // all of them; a NULL name ends the list
uint64_t stats_get(const struct stats *s, const struct stats_counter *k);
void stats_set(struct stats *s, const struct stats_counter *k, uint64_t value);

void stats_init(struct stats *s);
void stats_merge(struct stats *dst, const struct stats *src);
// Only what the report says of the whole run, the warm-up included: outages, rebalances, fetch sessions.
void stats_merge_events(struct stats *dst, const struct stats *src);
// Keeps the first text; counts it either way.
__attribute__((format(printf, 2, 3))) void stats_error(struct stats *s, const char *fmt, ...);
// Takes the throttle time of a response.
void stats_throttle(struct stats *s, int32_t ms);
// A member was without an assignment for so long.
void stats_idle(struct stats *s, uint64_t ns);
// Gaps, bad CRCs and so on: everything that makes the run worthless.
uint64_t stats_faults(const struct stats *s);

SL_EXTERN_C_END

#endif
