// Reads bytes of a local segment for a second time. A fetch response to a slow client gives its memory back, and gets the rest of its
// records from here as the socket drains (engine/shard/fetch/pins.c).
//
// A log_span names the bytes by file id and position. The file id proves that they are unchanged, because a truncation, a compaction and
// a move each give the segment a new id (S13). A segment that compaction or retention has removed can be read for as long as its file
// stays (file.delete.delay.ms), but not once the log was truncated (S14). Only the log's thread calls these functions.
#ifndef SLUICE_ENGINE_LOG_REREAD_H
#define SLUICE_ENGINE_LOG_REREAD_H

#include "engine/log/log.h"

// Copies as many of the first *n bytes as are in memory, and sets *n to that number. Does not suspend. Returns 0; -EAGAIN if not even the
// first byte is in memory; -ESTALE if the file is gone.
int log_reread_memory(struct log *l, const struct log_span *span, uint8_t *to, uint32_t *n);
// Fiber. Copies all `n` bytes, bypassing the read cache. Returns 0; -EAGAIN if the caller should try again later; -ESTALE if the file is
// gone; or another -errno from the disk.
int log_reread_file(struct log *l, const struct log_span *span, uint8_t *to, uint32_t n);

#endif
