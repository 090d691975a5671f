// Retained extents are recent records that have left a segment's tail, and stay in memory for fetches only.
//
//   0 ........ retained_start ........ mem_start ........ size
//     disk only               retained           the tail
//
// They are on disk, and are dropped oldest first, so retained_start rises. Appends, write-back and the
// journal never read them. Neighbours share a block where the tail was loaded from the file again.
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_RETAINED_H
#define SLUICE_ENGINE_LOG_SEGMENT_RETAINED_H

#include "engine/log/segment/segment.h"

// Takes over the segment's reference to a clean extent that has just left the front of its tail.
void retained_add(struct segment *s, struct extent *e);
// Drops the shard's oldest extent. Returns its bytes of memory; 0: there is none.
uint32_t retained_evict(struct log_env *env);
// Drops all of a segment's.
void retained_forget(struct segment *s);

// The position from which the segment is in memory.
uint32_t retained_start(const struct segment *s);
// As segment_peek, from retained extents and the tail.
bool retained_peek(struct segment *s, uint32_t pos, void *dst, uint32_t n);
// Makes pieces, with a reference each, of a range of retained extents and the tail. Returns their number. With
// out = NULL it only counts.
uint32_t retained_pieces(struct segment *s, uint32_t pos, uint32_t n, struct log_piece *out);

#endif
