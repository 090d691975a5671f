// A batch that a network thread has validated for a shard (net/produce/prevalidate.h).
//
// Only successes are passed on, with the rules that were applied. The shard validates again if its own rules differ. It still checks
// the CRC and the producer's sequence, and sets the append time.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_PREVALIDATED_H
#define SLUICE_ENGINE_SHARD_PRODUCE_PREVALIDATED_H

#include "engine/batch/validate.h"
#include "engine/log/log.h"

// It belongs to the sender, who keeps it until the shard's reply.
struct prevalidated {
    struct validate_rules rules;
    uint8_t *
        recompressed; // the batch in `codec`, which `result` then describes; the shard may modify it. NULL: none
    int32_t level;
    uint8_t codec; // in which the topic stores this batch
    struct validate_result result;
};

// The rules for a batch of a Produce request. Any thread.
struct validate_rules producer_rules(const struct log_config *c, int16_t produce_version, int64_t now_ms);
// Fills *out if `p` holds for a log with this configuration and these rules, whose shard takes batches of up to `max_bytes`.
bool prevalidated_take(const struct prevalidated *p, const struct log_config *c,
                       const struct validate_rules *rules, uint64_t max_bytes, struct validate_result *out);

#endif
