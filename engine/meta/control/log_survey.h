// A survey queries the replicas of leaderless partitions for their log end offsets. It uses only requests
// that Kafka defines:
//
//   request                                    measure             supported by
//   ListOffsets, replica id -2, latest         BY_LAST_EPOCH       Sluice; Kafka reports its current epoch, not its last record's
//   the same for the largest timestamp         BY_TIMESTAMP_EPOCH  Sluice and Kafka
//   DescribeLogDirs                            BY_SIZE             all, also a Sluice that refuses ListOffsets without a leader
//   Fetch beyond any end, with an epoch        epochs, watermark   Sluice from 0.4.0 and Kafka; also finds Kafka's last epoch
//
// All brokers are queried at once, for SURVEY_MS at most. The controller's reactor.
#ifndef SLUICE_ENGINE_META_CONTROL_LOG_SURVEY_H
#define SLUICE_ENGINE_META_CONTROL_LOG_SURVEY_H

#include "engine/meta/control/control_private.h"

enum { SURVEY_MS = 5000 };

struct log_surveys;
struct log_survey;
struct log_surveys *log_surveys_create(struct meta *m); // these panic on lack of memory
// Starts the queries that the decision wants, which are at least one. `done` runs once, in a later turn.
struct log_survey *log_survey_start(struct log_surveys *all, const struct decision *d,
                                    void (*done)(struct meta *m, void *owner), void *owner);
struct log_survey *log_surveys_find(struct log_surveys *all, const void *owner); // NULL: it has none
// NULL while it runs, or if `s` is NULL.
const struct log_queries *log_survey_results(const struct log_survey *s);
void log_survey_free(struct log_survey *s);    // one that is done; NULL is allowed
void log_surveys_end(struct log_surveys *all); // fiber: cuts all short, and waits until they are done
void log_surveys_destroy(struct log_surveys *all);

#endif
