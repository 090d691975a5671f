// A log quota decides which of the events that clients cause get a line in the log. It bounds the lines, and shares them fairly.
//
// Equal events get one line a minute. After a burst, all others together get one line in each round of five seconds. That line goes to
// the source with the fewest recent lines, among those to the connection that has waited longest, and then by lot. How often a client
// causes an event does not count, so a flood does not hide another client.
//
// Pure, with constant memory; one thread. Times are ns of a monotonic clock.
#ifndef SLUICE_NET_MONITORING_LOG_QUOTA_H
#define SLUICE_NET_MONITORING_LOG_QUOTA_H

#include <stdbool.h>
#include <stdint.h>

enum { LOG_QUOTA_BURST = 32, LOG_QUOTA_ROUND_S = 5, LOG_QUOTA_REPEAT_S = 60 };
// A connection that has got a line counts as waiting from so much later, which is in a later round than any event before the next line.
enum { LOG_QUOTA_YIELD_S = 3 * LOG_QUOTA_ROUND_S };
enum { LOG_QUOTA_RECENT = 64 }; // more than the lines of a minute

struct log_event {
    uint64_t key;           // a hash of all that makes events equal, the source included
    uint64_t source;        // a hash of what a client cannot choose freely: its address and user
    uint64_t waiting_since; // its connection's first event, or its last line if it had one
};

// Zeroed at first.
struct log_quota {
    struct log_quota_line {
        uint64_t key, source;
        uint64_t quiet_until; // 0: unused
    } recent[LOG_QUOTA_RECENT];
    uint64_t spent_until; // each line adds a round
    uint64_t suppressed;  // events since the last line that got none
    bool has_candidate;
    struct log_event candidate;
    uint32_t candidate_lines; // of its source
};

enum log_quota_result {
    LOG_QUOTA_DROP,
    LOG_QUOTA_WRITE,
    LOG_QUOTA_KEEP, // it is the candidate for the next line now, and the caller keeps it in place of any earlier one
};
enum log_quota_result log_quota_offer(struct log_quota *q, const struct log_event *e, uint64_t now);
// Whether the caller writes the event that it has kept now. Call it about once a second.
bool log_quota_candidate_is_due(struct log_quota *q, uint64_t now);

#endif
