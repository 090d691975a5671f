// Corrects a producer state that was rebuilt from a snapshot of a compacted log, in recovery or for a truncation.
//
// The snapshot may list a transaction as open whose marker compaction has removed since. Replaying the batches would never end that
// transaction, and it would hold back the last stable offset for ever. Compaction removes a marker only after all batches of its
// transaction. So a transaction that has a batch left stays open, and any other can be ended: its outcome matters to no reader.
#ifndef SLUICE_ENGINE_LOG_COMPACTED_TXNS_H
#define SLUICE_ENGINE_LOG_COMPACTED_TXNS_H

#include <stdint.h>

struct log;
struct producer_state;

// Fiber; no segment may be removed meanwhile. `rebuilt` comes from the snapshot at the offset `snapshot` and the batches below `end`.
// Ends each transaction of that snapshot which has no batch below `end`. A transaction stays open if its batches cannot be read or may be
// in the remote store, or if `rebuilt` is not the log's own state and the log still has it open. Returns 0 or -ENOMEM.
int log_end_compacted_txns(struct log *l, struct producer_state *rebuilt, int64_t snapshot, int64_t end);

#endif
