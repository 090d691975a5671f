// A log keeps its closed segments, its leader epochs and its aborted transactions in memory, and clients decide how many there are. This
// header limits them, for all logs of a broker together. Leader epochs count in the limit of segments.
//
// At a limit, only the logs that have more than an equal share of it are held back. So a flood does not hold back the others, and the
// total stays below about twice the limit. Nothing is dropped, and a start loads whatever there is.
#ifndef SLUICE_ENGINE_LOG_LOG_LIMITS_H
#define SLUICE_ENGINE_LOG_LOG_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

struct log;
struct segment;

enum { LOG_EPOCHS_PER_SEGMENT = 32 }; // so many take a segment's memory, with their copy in a checkpoint

struct log_limit {
    _Atomic uint64_t used;
    _Atomic uint64_t max; // any thread may set it; 0: there is no limit
};
// Zeroed is empty. It outlives the logs.
struct log_limits {
    struct log_limit segments, aborted;
    _Atomic uint64_t aborted_lowered; // aborted.max for leaders, by engine/base/state_budget.h; 0: the same
    _Atomic uint64_t logs;
};

// Any thread. A log may have too many leader epochs from this epoch on, so nobody should ask for further elections of its partition.
// 0: the broker is below its limit.
int32_t log_limits_excess_epoch(const struct log_limits *all);

// The rest runs on the log's reactor, and does not suspend.

// Brings the log's part of the totals up to date, if its log_env has limits.
void log_limits_count(struct log *l);
void log_limits_forget(struct log *l);

// The settings ask for a roll of the active segment `s` before a batch of `bytes`. True: the log has too many segments, so this one is
// stretched to Kafka's default sizes instead, and takes the batch.
bool log_limits_stretch(const struct log *l, struct segment *s, uint32_t bytes);
// The size at which the segment is full: segment.bytes, unless it was stretched.
uint32_t log_limits_segment_bytes(const struct segment *s);

// Whether the log takes new producers, and replicates transactions, beyond the limits: groups must not wait for a flood. Of the
// coordinators' logs only theirs has producers, which commit offsets in transactions. Its leader still refuses transactions.
bool log_limits_exempt(const struct log *l);

// Whether this producer must not write a transactional batch, because that would open a transaction in a log with too many aborted ones.
bool log_limits_refuse_transaction(struct log *l, int64_t producer_id);
// The same for a follower, which has to fetch the batch again later. That begins at twice the limit, which only a follower of several
// leaders, or of one with a higher limit, reaches.
bool log_limits_delay_transaction(struct log *l, int64_t producer_id);

#endif
