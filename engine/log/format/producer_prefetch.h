// Brings a producer's entry into the CPU's cache, in two stages with other work between them (engine/log/prefetch.h).
// Neither changes anything, and the producer need not be known. The state's own thread only.
#ifndef SLUICE_ENGINE_LOG_FORMAT_PRODUCER_PREFETCH_H
#define SLUICE_ENGINE_LOG_FORMAT_PRODUCER_PREFETCH_H

#include "engine/log/format/producer_state.h"

void producer_state_prefetch_slot(const struct producer_state *s, int64_t producer_id);
void producer_state_prefetch_entry(const struct producer_state *s, int64_t producer_id);

#endif
