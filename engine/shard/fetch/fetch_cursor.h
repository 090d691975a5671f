// A *cursor* says at which partition a connection's next fetch begins on this shard.
//
// Kafka reads partitions in the order of the request until the client's limit is reached. A shard stops earlier, at its own limit of
// bytes per fetch or when memory is short, so a client that always names its partitions in one order would get only the first ones.
// Its next fetch therefore begins at the first partition that got nothing. Fetch sessions and some clients move the partitions that
// got records to the end. Then the cursor is ignored, because it would never come back to the start of the request.
//
// A cursor exists only while its connection's fetches are cut short. For the shard's reactor only.
#ifndef SLUICE_ENGINE_SHARD_FETCH_FETCH_CURSOR_H
#define SLUICE_ENGINE_SHARD_FETCH_FETCH_CURSOR_H

#include "engine/shard/shard.h"

// Returns the index in f->parts at which to begin; 0 if no cursor applies.
uint32_t fetch_cursor_get(struct shard *s, const struct shard_fetch *f);
// Call it after a fetch that was cut short. `next` is the index of the first partition that got nothing, and `served` of
// one that got records.
void fetch_cursor_set(struct shard *s, const struct shard_fetch *f, uint32_t served, uint32_t next);
void fetch_cursor_drop(struct shard *s, const struct shard_fetch *f);
void fetch_cursors_free(struct shard *s);

#endif
