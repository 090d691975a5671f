// These functions copy bytes of a local segment that were read before. The span's file id proves that they are the same: a
// truncation, a compaction and a move each give the segment a new one (S13). A segment that compaction or retention has removed is
// read for as long as its file stays (file.delete.delay.ms), but not once the log was truncated (S14). The log's thread only.
#ifndef SLUICE_ENGINE_LOG_REREAD_H
#define SLUICE_ENGINE_LOG_REREAD_H

#include "engine/log/log.h"

// Copies as many of the first *n bytes as are in memory, and sets *n. 0; -EAGAIN: not even the first is; -ESTALE: the file is gone.
int log_reread_memory(struct log *l, const struct log_span *span, uint8_t *to, uint32_t *n);
// Fiber. Copies all `n`, past the read cache. 0; -EAGAIN: not now; -ESTALE; another -errno from the disk.
int log_reread_file(struct log *l, const struct log_span *span, uint8_t *to, uint32_t n);

#endif
