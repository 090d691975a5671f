// A producer snapshot is older than compaction, which may have removed the marker of a transaction that it lists. In a state that is
// rebuilt from that snapshot, the transaction would hold back the last stable offset for ever.
//
// A marker goes only after all batches of its transaction. So one that has a batch left stays open, and the outcome of the others
// matters to no reader.
#ifndef SLUICE_ENGINE_LOG_COMPACTED_TXNS_H
#define SLUICE_ENGINE_LOG_COMPACTED_TXNS_H

#include <stdint.h>

struct log;
struct producer_state;

// Fiber; no segment may go meanwhile. `rebuilt` comes from the snapshot at offset `snapshot` and the batches below `end`. Ends the
// transactions of that snapshot which have no batch there. If `rebuilt` is not the log's own state, those that are open in that stay.
// So do those whose batches cannot be read, or may be remote. 0 or -ENOMEM.
int log_end_compacted_txns(struct log *l, struct producer_state *rebuilt, int64_t snapshot, int64_t end);

#endif
