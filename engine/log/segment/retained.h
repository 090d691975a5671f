// An *extent* is a buffer with a piece of a segment, and the *tail* is the extents that appends have filled. *Retained* extents have left
// the tail, and stay in memory only so that fetches of recent records need no disk. By position in the segment:
//
//   0 ........ retained_start ........ mem_start ........ size
//     disk only               retained           the tail
//
// Their bytes are on disk too. They are dropped oldest first, so retained_start rises. Appends, write-back and the journal never read
// them. Two neighbours overlap in one block where the tail was loaded from the file again.
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_RETAINED_H
#define SLUICE_ENGINE_LOG_SEGMENT_RETAINED_H

#include "engine/log/segment/segment.h"

// Takes over the segment's reference to an extent that is written back, and has just left the front of the tail.
void retained_add(struct segment *s, struct extent *e);
// Drops the shard's oldest retained extent. Returns its bytes of memory, or 0 if there is none.
uint32_t retained_evict(struct log_env *env);
// Drops all retained extents of a segment.
void retained_forget(struct segment *s);

// Returns the position from which the segment is in memory.
uint32_t retained_start(const struct segment *s);
// Copies [pos, pos + n) from retained extents and the tail. Returns false if it is not all in memory.
bool retained_peek(struct segment *s, uint32_t pos, void *dst, uint32_t n);
// Describes [pos, pos + n), which must be in memory, as pieces that each hold a reference to their extent. Returns their number. If `out`
// is NULL it only counts them.
uint32_t retained_pieces(struct segment *s, uint32_t pos, uint32_t n, struct log_piece *out);

#endif
