// A *survey* queries the replicas of leaderless partitions for their log end offsets, so that an unclean election (recovery.c) can
// choose the most complete one. It uses only requests that Kafka defines. The measures are those of log_report.h:
//
//   request                                    measure             supported by
//   ListOffsets, replica id -2, latest         BY_LAST_EPOCH       Sluice; Kafka reports its current epoch, not its last record's
//   the same for the largest timestamp         BY_TIMESTAMP_EPOCH  Sluice and Kafka
//   DescribeLogDirs                            BY_SIZE             Sluice and Kafka
//   Fetch beyond any end, with an epoch        epochs, watermark   Sluice and Kafka; also finds Kafka's last epoch
//
// All brokers are queried at once, for SURVEY_MS at most. A survey never fails: what a broker has not reported by then stays unknown.
// Everything runs on the controller's reactor, and panics on lack of memory.
#ifndef SLUICE_ENGINE_META_CONTROL_LOG_SURVEY_H
#define SLUICE_ENGINE_META_CONTROL_LOG_SURVEY_H

#include "engine/meta/control/control_private.h"

enum { SURVEY_MS = 5000 };

struct log_surveys; // all surveys of one controller
struct log_survey;
struct log_surveys *log_surveys_create(struct meta *m);
// Starts the queries in d->wanted, which must not be empty. `done` runs once, in a later turn of the reactor.
struct log_survey *log_survey_start(struct log_surveys *all, const struct decision *d,
                                    void (*done)(struct meta *m, void *owner), void *owner);
struct log_survey *log_surveys_find(struct log_surveys *all, const void *owner); // NULL: the owner has none
// Returns the results, which the survey owns. NULL while the survey runs, or if `s` is NULL.
const struct log_queries *log_survey_results(const struct log_survey *s);
void log_survey_free(struct log_survey *s);    // the survey must be done; NULL is allowed
void log_surveys_end(struct log_surveys *all); // fiber: aborts all surveys, and waits until they are done
void log_surveys_destroy(struct log_surveys *all);

#endif
