// A deleted topic's files stay for a delay, so that `sluice topic restore` can read them. Fibers of the log's shard.
#ifndef SLUICE_ENGINE_LOG_KEEP_H
#define SLUICE_ENGINE_LOG_KEEP_H

#include <stdbool.h>
#include <stdint.h>

struct log;

// The delay: the longer of file.delete.delay.ms and sluice.topic.delete.delay.ms. 0: the files are not kept.
int64_t log_keeping_ms(const struct log *l);
// Writes and syncs all records, which the journal no longer restores after the fence of the deletion (S3). The caller has claimed
// LOG_OP_DELETE, and appends nothing more. It acquires the log only afterwards, because checkpoints leave it out from then on.
// A failure is logged, and does not stop the deletion.
void log_write_for_keeping(struct log *l);
// As log_delete, but the directory stays for the delay if it can. The others are as in removed_file.h.
int log_delete_keeping(struct log *l, uint32_t partitions, uint32_t replicas, bool leader);

#endif
