// What a replica reports about its log for an unclean election, and what two such reports prove. log_survey.h collects the reports, and
// recovery.c elects by them. No I/O; any thread.
//
// A later leader epoch alone does not prove that a log is more complete. A leader may write records that nobody fetches, and its
// successor then commits older records at those offsets without writing any itself.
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
enum { LOG_REPORT_EPOCHS = 8 }; // the most leader epochs in one report

// How far a log reaches, by one measure or in one leader epoch.
struct log_position {
    bool known;    // false: the replica has not reported this
    int32_t epoch; // a leader epoch; -1: none
    int64_t end;   // the end offset; for BY_SIZE, bytes
};
struct log_report {
    int32_t broker;
    int64_t broker_epoch; // of the broker's registration when it was queried
    int32_t leader_epoch; // the partition's epoch at the time of the query; nobody leads in it
    bool has_end;         // by[BY_LAST_EPOCH].end is valid, even if its epoch is not
    struct log_position by[LOG_MEASURES];
    int64_t high_watermark; // may lag; 0 if it is not known
    // The log's epochs from the last one back, until one ends below the high watermark.
    struct log_position epochs[LOG_REPORT_EPOCHS];
    uint32_t epochs_n;
    int32_t next_epoch; // the epoch whose end offset is to be queried next; -1: done
};

// A replica's response to the query for one leader epoch: its largest epoch up to that one, and the offset at which that ends.
struct log_epoch_reply {
    int32_t epoch; // -1: the replica has neither the queried epoch nor a later one
    int64_t end, log_start, high_watermark;
};
// These fill in `epochs`. Call the first once `by` is filled in. Then, while `next_epoch` is not -1, query the replica for that epoch
// and pass its response to the second.
void log_report_begin_epochs(struct log_report *r);
void log_report_take_epoch(struct log_report *r, const struct log_epoch_reply *in);

// Whether `a` is proven to have every committed record that `b` has, apart from those below its log start.
bool log_report_covers(const struct log_report *a, const struct log_report *b);
// Whether `a` has the later epoch and yet lacks records that `b` saw committed, with no sign that committed records of `a` have
// replaced them.
bool log_report_lacks_committed(const struct log_report *a, const struct log_report *b);

#endif
