// The prefault thread also watches how much memory is free, because reading /proc and /sys could block a reactor.
#ifndef SLUICE_BASE_PREFAULT_WATCH_H
#define SLUICE_BASE_PREFAULT_WATCH_H

#include "engine/base/prefault.h"

#define PREFAULT_WATCH_NS (UINT64_C(100) * 1000 * 1000)

// Returns what the thread last found (machine.ample), and has it look again if that was PREFAULT_WATCH_NS ago. False if there is
// no thread, or it does not respond in time. `now`: monotonic ns. Any thread; never waits.
bool prefault_memory_is_ample(struct prefault *f, uint64_t now);

#endif
