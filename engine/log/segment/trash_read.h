// A segment that retention or compaction has removed waits in the *trash* for its delete delay (trash.h). These functions read its file
// meanwhile, so that a fetch response to a slow client can still be completed. The log's thread only.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_TRASH_READ_H
#define SLUICE_ENGINE_LOG_SEGMENT_TRASH_READ_H

#include <stdbool.h>
#include <stdint.h>

struct log_home;

// Whether the file of a removed segment of `l` is still there, and may be read up to the position `end`. No suspension.
bool trash_has(const struct log_home *l, uint64_t file_id, uint64_t end);
// Fiber, which has entered the log's gate (gate.h). Copies `n` bytes of such a file, for a response that began before its removal
// (reread.h). It keeps neither the file nor a descriptor beyond this call. Returns 0, -ESTALE if the file is gone, or another -errno.
int trash_read(const struct log_home *l, uint64_t file_id, uint32_t pos, uint8_t *to, uint32_t n);
// Call after a truncation. None of the files that the log has lost so far is read again, since they may hold records that the truncation
// has removed (S14). No suspension.
void trash_refuse_reads(const struct log_home *l);

#endif
