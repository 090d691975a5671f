// Records that are older than retention.ms when they arrive are acknowledged, and deleted with their segment. The usual cause is a
// timestamp in seconds, so the operator is warned. The shard's reactor.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_EXPIRED_PRIVATE_H
#define SLUICE_ENGINE_SHARD_PRODUCE_EXPIRED_PRIVATE_H

#include "engine/shard/shard_private.h"

void expired_report(struct part *p, const struct batch_info *b);

// For each batch that a leader has appended. `now_ms` is 0 for a mirror's copy, whose age is the source's concern.
static inline void expired_check(struct part *p, const struct batch_info *b, int64_t now_ms)
{
    // Without a sign, a retention of -1 is longer than any age.
    uint64_t age = (uint64_t)now_ms - (uint64_t)SL_MIN(b->max_timestamp, now_ms);
    if (sl_unlikely(age > (uint64_t)log_get_config(p->log)->retention_ms))
        expired_report(p, b);
}

#endif
