// A copy of a partition's directory that lacks its first segments looks like one after retention, and one with a
// gap like one after compaction. So a clean shutdown notes how large each log is, in the metadata log's
// directory, where a copy of the partition cannot leave it behind.
//
// The file has the format of Kafka's offset checkpoints, with four rows for each partition. Their topics are
// TOPIC_ID.bytes, TOPIC_ID.dir (a hash of the directory.id), TOPIC_ID.epoch and TOPIC_ID.end. Kafka and earlier
// releases leave the file alone while they change the logs. So the bytes count only for a log that has no later
// leader epoch, which every run of a standalone broker brings, and no later end offset.
// A file that is missing or damaged proves nothing.
//
// Fibers of the first reactor.
#ifndef SLUICE_TOOLS_BROKER_LOG_SIZES_H
#define SLUICE_TOOLS_BROKER_LOG_SIZES_H

#include "engine/log/recover/points.h"
#include "tools/broker/broker_private.h"

// The caller frees `sizes` with points_free.
void log_sizes_load(const struct broker *b, struct points *sizes);
// The bytes that the log had when `epoch` was its last; -1: not known.
int64_t log_sizes_find(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                       int64_t epoch);
// Warns if a log that was just recovered in directory `dir` is smaller than it was.
// True: it is, and it was in another directory, or has a gap although it was never compacted.
bool log_sizes_check(const struct broker *b, const struct points *sizes, const struct log *l, uint32_t dir);
// After a recovery that has acted on the sizes. They are kept if `some_offline`, because a copy may turn up later.
void log_sizes_forget(const struct broker *b, bool some_offline);
// After the shards have closed their logs. A failure only leaves the sizes unknown.
void log_sizes_store(const struct broker *b);

#endif
