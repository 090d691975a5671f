// A log that lacks its first segments looks like one after retention, and one with a gap like one after compaction. So a clean
// shutdown describes each log in the metadata log's directory, where a copy of the partition cannot leave that behind.
//
// The file has the format of Kafka's offset checkpoints. A partition's rows have the topics TOPIC_ID.bytes, .dir (a hash of the
// directory.id), .epoch, .end, .start, .dirty, .name (a hash of the topic's name) and .crc (of the leader epochs).
// A file or row that is missing proves nothing. Fibers of the first reactor.
#ifndef SLUICE_TOOLS_BROKER_LOG_SIZES_H
#define SLUICE_TOOLS_BROKER_LOG_SIZES_H

#include "engine/log/recover/points.h"
#include "tools/broker/broker_private.h"

enum size_row { ROW_BYTES, ROW_DIR, ROW_EPOCH, ROW_END, ROW_START, ROW_DIRTY, ROW_NAME, ROW_CRC, SIZE_ROWS };

// -1: not known.
int64_t log_sizes_get(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      enum size_row row);
bool log_sizes_was_in(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      const struct bdir *d);
// The topic id that this partition had in `d`, or zero. It searches all rows.
struct sl_uuid log_sizes_id_of(const struct points *sizes, const char *topic, int32_t partition,
                               const struct bdir *d);
void log_sizes_remove(const struct broker *b);
// After the shards have closed their logs. It keeps the rows of other logs. A failure only leaves the sizes unknown.
void log_sizes_store(const struct broker *b);

#endif
