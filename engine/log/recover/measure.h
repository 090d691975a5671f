// What the replay of a journal needs of measure.c. The rest is in judge.h.
#ifndef SLUICE_ENGINE_LOG_RECOVER_MEASURE_H
#define SLUICE_ENGINE_LOG_RECOVER_MEASURE_H

#include <stdbool.h>
#include <stdint.h>

struct log;
// Fiber. Whether an index without a segment lies in a gap of the log. Compaction leaves none there, so its segment was removed,
// and the one before it gets `lacks_end`.
bool log_note_lone_index(struct log *l, int64_t base);

#endif
