// Records that are older than retention.ms when they arrive are acknowledged, and deleted with their segment. The usual cause is a
// timestamp in seconds, so the operator is warned. For the shard's reactor only.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_EXPIRED_PRIVATE_H
#define SLUICE_ENGINE_SHARD_PRODUCE_EXPIRED_PRIVATE_H

#include "engine/shard/shard_private.h"

// Counts and logs such a batch, unless its topic deletes nothing by age or it has no timestamp.
void expired_report(struct part *p, const struct batch_info *b);

// Call it for each batch that a leader has appended. `now_ms` is the wall clock, or 0 for a mirror's copy, whose age
// is the source's concern.
static inline void expired_check(struct part *p, const struct batch_info *b, int64_t now_ms)
{
    // The comparison is unsigned, so that a retention of -1 is longer than any age.
    uint64_t age = (uint64_t)now_ms - (uint64_t)SL_MIN(b->max_timestamp, now_ms);
    if (sl_unlikely(age > (uint64_t)log_get_config(p->log)->retention_ms))
        expired_report(p, b);
}

#endif
