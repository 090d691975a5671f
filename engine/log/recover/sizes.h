// The rows of the file sluice.sizes, by which startup notices that a log has lost segments while the broker was stopped.
//
// A log that lacks its first segments looks like one after retention, and a log with a gap like one after compaction. So a clean shutdown
// describes each log in this file. It lies in the metadata log's directory, so it still applies when a partition's directory is moved or
// replaced.
//
// The file has the format of Kafka's offset checkpoints: each *row* is a topic, a partition and a number. A partition has nine rows,
// whose topic is its topic id with a suffix:
//   .bytes    the size of the segments                  .dirty    the first offset that is not compacted
//   .dir      a hash of the directory.id                .name     a hash of the topic's name
//   .epoch    the latest leader epoch                   .crc      a checksum of the leader epochs
//   .end      the log end offset                        .deleted  the log start, remote records included, if no segment shows it
//   .start    the first local offset
//
// A file or row that is missing proves nothing. The callers read and write the file; these functions use its table in memory.
#ifndef SLUICE_ENGINE_LOG_RECOVER_SIZES_H
#define SLUICE_ENGINE_LOG_RECOVER_SIZES_H

#include "engine/log/recover/judge.h"
#include "engine/log/recover/points.h"

// Fiber. Replaces the rows of a closed log. `dir` is a directory.id, here and below.
void log_sizes_note(struct points *sizes, struct log *l, const struct sl_uuid *dir);
// Returns the noted log end offset, or -1 if it is not known.
int64_t log_sizes_end(const struct points *sizes, const struct sl_uuid *topic, int32_t partition);
// Returns whether the partition was in the log directory `dir` at the shutdown.
bool log_sizes_was_in(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      const struct sl_uuid *dir);
// The topic id that this partition had in `dir`, or zero. It searches all rows.
struct sl_uuid log_sizes_id_of(const struct points *sizes, const char *topic, int32_t partition,
                               const struct sl_uuid *dir);
// Completes `e` from the rows. The rows are ignored if `e` already has another end offset: then a different broker has written the log
// since.
void log_sizes_expect(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      struct log_expected *e);
// The noted log start of a recovered log that lies in another directory than at the shutdown, if nobody has written it since. Else -1.
int64_t log_sizes_moved_start(const struct points *sizes, const struct log *l, const struct sl_uuid *dir);
// Call it after the log was compared with its rows. If the log is not what the shutdown left, but its first dirty offset is unchanged,
// that offset is reset, since it must never be too high (S18). Kafka does not move it while its cleaner is disabled, nor does an operator
// who restores a partition.
void log_sizes_check_first_dirty(const struct points *sizes, struct log *l);

#endif
