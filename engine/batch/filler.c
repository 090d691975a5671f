// See filler.h.
#include "engine/batch/filler.h"

#include "engine/base/varint.h"
#include "engine/batch/record.h"

#include <string.h>

uint32_t filler_make(uint8_t out[FILLER_BYTES_MAX], int64_t base_offset, int32_t span, int64_t timestamp)
{
    // The key's length, version and type; the value's length, version and coordinator epoch; no headers. Lengths are zigzag varints.
    static const uint8_t TAIL[] = {8, 0, 0, 0, RECORD_CONTROL_COMMIT, 12, 0, 0, 0, 0, 0, 0, 0};
    SL_ASSERT(span > 0 && span <= BATCH_SPAN_MAX);
    memset(out, 0, FILLER_BYTES_MAX);
    uint8_t *fields = out + BATCH_RECORDS + 1;
    uint8_t *p = fields + 2; // the attributes and the timestamp delta are 0
    p += sl_varint32_put(p, span - 1);
    memcpy(p, TAIL, sizeof(TAIL));
    p += sizeof(TAIL);
    out[BATCH_RECORDS] = (uint8_t)((p - fields) << 1);
    batch_set_base_offset(out, base_offset);
    batch_set_length(out, (int32_t)(p - out) - BATCH_LOG_OVERHEAD);
    batch_set_leader_epoch(out, BATCH_NO_LEADER_EPOCH);
    batch_set_magic(out, BATCH_MAGIC_V2);
    batch_set_attributes(out, BATCH_ATTR_TRANSACTIONAL | BATCH_ATTR_CONTROL);
    batch_set_last_offset_delta(out, span - 1);
    batch_set_base_timestamp(out, timestamp);
    batch_set_max_timestamp(out, timestamp);
    batch_set_producer_id(out, FILLER_PRODUCER_ID);
    batch_set_base_sequence(out, BATCH_NO_SEQUENCE);
    batch_set_record_count(out, 1);
    batch_seal(out);
    return (uint32_t)(p - out);
}

void filler_turn_into_marker(uint8_t *filler, int64_t producer_id, int16_t epoch, bool commit)
{
    uint8_t *type = filler + BATCH_RECORDS +
                    8; // after four fields of the record, the key's length and three of its bytes
    SL_ASSERT(!batch_last_offset_delta(filler) && *type == RECORD_CONTROL_COMMIT);
    *type = commit ? RECORD_CONTROL_COMMIT : RECORD_CONTROL_ABORT;
    batch_set_producer_epoch(filler, epoch);
    batch_set_producer_id(filler, producer_id);
    batch_seal(filler);
}
