// Reading the file of a removed segment while it waits in the trash (trash.h). The log's thread only.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_TRASH_READ_H
#define SLUICE_ENGINE_LOG_SEGMENT_TRASH_READ_H

#include <stdbool.h>
#include <stdint.h>

struct log_home;

// Whether the file of a removed segment of `l` is still there, and may be read up to the position `end`. No suspension.
bool trash_has(const struct log_home *l, uint64_t file_id, uint64_t end);
// Fiber, inside the log's gate. Copies `n` bytes of such a file, for a response that began before its removal (reread.h). That keeps
// neither the file nor a descriptor beyond this call. 0; -ESTALE: it is gone; another -errno from the disk.
int trash_read(const struct log_home *l, uint64_t file_id, uint32_t pos, uint8_t *to, uint32_t n);
// After a truncation (S14): none of the files that the log has lost so far is read again. No suspension.
void trash_refuse_reads(const struct log_home *l);

#endif
