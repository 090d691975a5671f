// Limits the closed segments, leader epochs and aborted transactions of all logs of a broker together, because logs keep them in memory
// and clients decide how many there are. Leader epochs count against the limit of segments.
//
// At a limit, only the logs that have more than an equal share of it are held back: their segments grow larger before they roll, or their
// new transactions are refused. So one flooded partition does not hold back the others, and the total stays below about twice the limit.
// Nothing is dropped, and startup loads whatever there is.
#ifndef SLUICE_ENGINE_LOG_LOG_LIMITS_H
#define SLUICE_ENGINE_LOG_LOG_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

struct log;
struct segment;

// This many leader epochs, with their copy in a checkpoint, take as much memory as one segment.
enum { LOG_EPOCHS_PER_SEGMENT = 32 };

struct log_limit {
    _Atomic uint64_t used; // the sum over all logs
    _Atomic uint64_t max;  // any thread may set it; 0: there is no limit
};
// The totals of the broker. A zeroed struct is empty. It must outlive the logs.
struct log_limits {
    struct log_limit segments, aborted; // sluice.segments.max and sluice.aborted.transactions.max
    // The limit that leaders use instead of aborted.max, set by engine/base/state_budget.h. 0: they use aborted.max.
    _Atomic uint64_t aborted_lowered;
    _Atomic uint64_t logs; // the number of logs that are counted
};

// Any thread. Returns the leader epoch from which a log may have too many epochs, so that nobody should ask for further elections of its
// partition. Returns 0 if the broker is below its limit.
int32_t log_limits_excess_epoch(const struct log_limits *all);

// The rest runs on the log's reactor, and does not suspend.

// Brings the log's part of the totals up to date, if its log_env has limits.
void log_limits_count(struct log *l);
// Takes the log's part out of the totals.
void log_limits_forget(struct log *l);

// Call it when the settings ask for a roll of the active segment `s` before a batch of `bytes`. Returns true if the log has too many
// segments, and `s` takes the batch instead: the segment is *stretched* to Kafka's default sizes.
bool log_limits_stretch(const struct log *l, struct segment *s, uint32_t bytes);
// The size at which the segment is full: segment.bytes, unless it was stretched.
uint32_t log_limits_segment_bytes(const struct segment *s);

// Returns whether the log takes new producers, and replicates transactions, beyond the limits. That is __consumer_offsets alone: groups
// must not wait for a flood elsewhere, and no other coordinator's log has producers. Its leader still refuses transactions.
bool log_limits_exempt(const struct log *l);

// Whether this producer must not write a transactional batch, because that would open a transaction in a log with too many aborted ones.
bool log_limits_refuse_transaction(struct log *l, int64_t producer_id);
// The same for a follower, which has to fetch the batch again later. That begins at twice the limit, which only a follower of several
// leaders, or of one with a higher limit, reaches.
bool log_limits_delay_transaction(struct log *l, int64_t producer_id);

#endif
