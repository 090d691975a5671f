// This file implements bench/micro/check_rig.h. It is here because it needs the private header of the log.
#include "bench/micro/check_rig.h"

#include "engine/base/must.h"
#include "engine/log/check.h"
#include "engine/log/log_private.h"

#include <stdlib.h>
#include <string.h>

enum { EPOCHS = 8 };

struct check_rig {
    struct log log;
    struct segment segment, *segments[1];
    uint8_t bytes[];
};

// The check does not look into records.
static void make_batch(uint8_t *p, uint32_t bytes, int64_t offset, int32_t epoch)
{
    memset(p + BATCH_RECORDS, 'r', bytes - BATCH_RECORDS);
    batch_set_base_offset(p, offset);
    batch_set_length(p, (int32_t)bytes - BATCH_LOG_OVERHEAD);
    batch_set_leader_epoch(p, epoch);
    batch_set_magic(p, BATCH_MAGIC_V2);
    batch_set_record_count(p, 1);
    batch_seal(p);
}

struct check_rig *check_rig_create(uint32_t bytes, uint32_t batch_bytes)
{
    SL_ASSERT(batch_bytes > BATCH_RECORDS && bytes % batch_bytes == 0);
    struct check_rig *rig = must_calloc(1, sizeof(*rig) + bytes);
    struct log *l = &rig->log;
    rig->segment.log = &l->home;
    rig->segment.size = bytes;
    rig->segments[0] = &rig->segment;
    l->segments = rig->segments;
    l->segments_n = 1;
    for (uint32_t pos = 0; pos < bytes; pos += batch_bytes) {
        int32_t epoch = (int32_t)((uint64_t)pos * EPOCHS / bytes);
        if (epoch != epoch_cache_latest(&l->epochs))
            (void)epoch_cache_assign(&l->epochs, epoch, l->appended.offset);
        make_batch(rig->bytes + pos, batch_bytes, l->appended.offset++, epoch);
    }
    return rig;
}

void check_rig_destroy(struct check_rig *rig)
{
    epoch_cache_destroy(&rig->log.epochs);
    free(rig);
}

void check_rig_run(const struct check_rig *rig, uint32_t piece)
{
    const struct segment *s = &rig->segment;
    struct batch_check c = batch_check_at(s, 0, 0);
    bool valid = true;
    for (uint32_t pos = 0; pos < s->size && valid; pos += piece)
        valid = batch_check_feed(&c, s, rig->bytes + pos, SL_MIN(piece, s->size - pos));
    SL_ASSERT(valid && c.pos == s->size);
}
