// Brings a producer's entry into the CPU's cache before an append needs it (engine/log/prefetch.h). Call the first function for the hash
// table's slot, do other work, and then call the second for the entry that the slot points to. Neither changes anything, and the producer
// need not be known. The state's own thread only.
#ifndef SLUICE_ENGINE_LOG_FORMAT_PRODUCER_PREFETCH_H
#define SLUICE_ENGINE_LOG_FORMAT_PRODUCER_PREFETCH_H

#include "engine/log/format/producer_state.h"

void producer_state_prefetch_slot(const struct producer_state *s, int64_t producer_id);
void producer_state_prefetch_entry(const struct producer_state *s, int64_t producer_id);

#endif
