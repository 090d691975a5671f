// Queries the replicas of partitions without a leader for how far their logs go. It uses only requests that Kafka defines:
//
//   request                                    measure             supported by
//   ListOffsets, replica id -2, latest         BY_LAST_EPOCH       Sluice; Kafka reports its current epoch, not its last record's
//   the same for the largest timestamp         BY_TIMESTAMP_EPOCH  Sluice and Kafka
//   DescribeLogDirs                            BY_SIZE             all, also a Sluice that refuses ListOffsets without a leader
//
// All brokers are queried at once, for SURVEY_MS at most. The controller's reactor.
#ifndef SLUICE_ENGINE_META_CONTROL_LOG_SURVEY_H
#define SLUICE_ENGINE_META_CONTROL_LOG_SURVEY_H

#include "engine/meta/control/control_private.h"

enum { SURVEY_MS = 5000 };

struct surveys;
struct survey;
struct surveys *surveys_create(struct meta *m); // these panic on lack of memory
// Starts the queries that the decision wants, which are at least one. `done` runs once, in a later turn.
struct survey *survey_start(struct surveys *all, const struct decision *d,
                            void (*done)(struct meta *m, void *owner), void *owner);
struct survey *surveys_find(struct surveys *all, const void *owner); // NULL: it has none
// NULL while it runs, or if `s` is NULL.
const struct log_queries *survey_results(const struct survey *s);
void survey_free(struct survey *s);    // one that is done; NULL is allowed
void surveys_end(struct surveys *all); // fiber: cuts all short, and waits until they are done
void surveys_destroy(struct surveys *all);

#endif
