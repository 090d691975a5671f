// A log that lacks its first segments looks like one after retention, and one with a gap like one after compaction. So a clean
// shutdown describes each log in the metadata log's directory, where a copy of the partition cannot leave that behind.
//
// The file has the format of Kafka's offset checkpoints. A partition's rows have the topics TOPIC_ID.bytes, .dir (a hash of the
// directory.id), .epoch, .end, .start, .dirty, .name (a hash of the topic's name), .crc (of the leader epochs) and .deleted (the log
// start, remote records included, if no segment shows it). A file or row that is missing proves nothing. Callers read and write the file.
#ifndef SLUICE_ENGINE_LOG_RECOVER_SIZES_H
#define SLUICE_ENGINE_LOG_RECOVER_SIZES_H

#include "engine/log/recover/judge.h"
#include "engine/log/recover/points.h"

// Fiber. Replaces the rows of a closed log. `dir` is a directory.id, here and below.
void log_sizes_note(struct points *sizes, struct log *l, const struct sl_uuid *dir);
// -1: not known.
int64_t log_sizes_end(const struct points *sizes, const struct sl_uuid *topic, int32_t partition);
bool log_sizes_was_in(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      const struct sl_uuid *dir);
// The topic id that this partition had in `dir`, or zero. It searches all rows.
struct sl_uuid log_sizes_id_of(const struct points *sizes, const char *topic, int32_t partition,
                               const struct sl_uuid *dir);
// Completes `e` from the rows. They are ignored if it has another end: then a different broker has written the log since.
void log_sizes_expect(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      struct log_expected *e);
// The noted log start of a recovered log that lies in another directory than at the shutdown, if nobody has written it since. Else -1.
int64_t log_sizes_moved_start(const struct points *sizes, const struct log *l, const struct sl_uuid *dir);
// After the log was judged. If it is not what the shutdown left, its first dirty offset counts only if whoever changed the log has moved
// that too: Kafka does not while its cleaner is disabled, nor does an operator who restores a partition (S18).
void log_sizes_check_first_dirty(const struct points *sizes, struct log *l);

#endif
