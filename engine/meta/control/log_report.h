// What a replica reports of its log for an election, and what two such reports prove. No I/O; any thread.
//
// A later leader epoch alone proves nothing. A leader may write records that nobody fetches, and its successor then commits older ones
// at those offsets without writing any itself.
#ifndef SLUICE_ENGINE_META_CONTROL_LOG_REPORT_H
#define SLUICE_ENGINE_META_CONTROL_LOG_REPORT_H

#include <stdbool.h>
#include <stdint.h>

// Ways to compare logs, the best first. Each kind of broker supports some; see log_survey.h.
enum log_measure {
    BY_LAST_EPOCH,      // leader epoch of the last record, then log end offset
    BY_TIMESTAMP_EPOCH, // leader epoch of the record with the largest timestamp, then log end offset
    BY_SIZE,            // bytes on disk
    LOG_MEASURES
};
enum { LOG_REPORT_EPOCHS = 8 };

struct log_position {
    bool known;
    int32_t epoch; // -1: none
    int64_t end;
};
struct log_report {
    int32_t broker;
    int64_t broker_epoch;
    int32_t leader_epoch; // the partition's, when it was queried; nobody leads in it
    bool has_end;         // by[BY_LAST_EPOCH].end is valid, even if its epoch is not
    struct log_position by[LOG_MEASURES];
    int64_t high_watermark; // may lag; 0 if it is not known
    // The log's epochs from the last one back, until one ends below the high watermark.
    struct log_position epochs[LOG_REPORT_EPOCHS];
    uint32_t epochs_n;
    int32_t next_epoch; // whose end is to be queried next; -1: none
};

// A replica's response for one epoch: the largest that it has up to that one, and where that ends.
struct log_epoch_reply {
    int32_t epoch; // -1: it has neither that epoch nor a later one
    int64_t end, log_start, high_watermark;
};
// These set `next_epoch`: the first once `by` is filled in, the second with the response for it.
void log_report_begin_epochs(struct log_report *r);
void log_report_take_epoch(struct log_report *r, const struct log_epoch_reply *in);

// Whether `a` is proven to have every committed record that `b` has, apart from those below its log start.
bool log_report_covers(const struct log_report *a, const struct log_report *b);
// Whether `a` has the later epoch and yet lacks records that `b` saw committed, with no sign that its own have replaced them.
bool log_report_lacks_committed(const struct log_report *a, const struct log_report *b);

#endif
