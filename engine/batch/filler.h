// A filler takes up offsets without records: in a mirror topic (docs/internals/mirror.md), or where damaged ones were given up.
//
// It is a commit marker of a reserved producer id, with producer epoch and coordinator epoch 0. Its batch spans the offsets, and its
// one record has the last of them. Some clients stall at a batch without records, and none at a marker. Pure; any thread.
#ifndef SLUICE_ENGINE_BATCH_FILLER_H
#define SLUICE_ENGINE_BATCH_FILLER_H

#include "engine/batch/batch.h"

#define FILLER_PRODUCER_ID INT64_MAX
enum { FILLER_BYTES_MAX = 82 };

// Writes a filler for `span` offsets (1 to BATCH_SPAN_MAX) from `base_offset` on. `timestamp` is in ms, or -1. Returns its bytes.
uint32_t filler_make(uint8_t out[FILLER_BYTES_MAX], int64_t base_offset, int32_t span, int64_t timestamp);
// Makes a filler of one offset a marker of the producer.
void filler_turn_into_marker(uint8_t *filler, int64_t producer_id, int16_t epoch, bool commit);

static inline bool batch_info_is_filler(const struct batch_info *b)
{
    return b->producer_id == FILLER_PRODUCER_ID && batch_info_is_control(b);
}

#endif
