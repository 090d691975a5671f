// Saves the wake-ups for messages that could only wait, such as appends while the journal cannot start a write.
#ifndef SLUICE_ENGINE_IO_NAP_H
#define SLUICE_ENGINE_IO_NAP_H

#include "engine/io/reactor.h"

// From on_flush. If this turn ends in a sleep, messages with `op` (not 0) do not end it, and it lasts `max_ns` at most. Other
// messages, completions and timers end it as usual.
void reactor_nap(struct reactor *r, uint16_t op, uint64_t max_ns);

#endif
