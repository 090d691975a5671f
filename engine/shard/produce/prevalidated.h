// The result of validating a batch on a network thread, which saves the shard that work (net/produce/prevalidate.h).
//
// Only successes are passed on, with the rules that were applied. The shard validates again if its own rules differ. In any case it
// checks the CRC and the producer's sequence, and sets the append time.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_PREVALIDATED_H
#define SLUICE_ENGINE_SHARD_PRODUCE_PREVALIDATED_H

#include "engine/batch/validate.h"
#include "engine/log/log.h"

// The sender of the append owns this, and keeps it until the shard's reply.
struct prevalidated {
    struct validate_rules rules; // those that were applied
    // The batch recompressed with `codec`, which `result` then describes; the shard may modify it. NULL: it was not recompressed.
    uint8_t *recompressed;
    int32_t level; // the compression level of `recompressed`
    uint8_t codec; // the compression in which the topic stores this batch
    struct validate_result result;
};

// Returns the rules for a batch of a Produce request. `now_ms` is the wall clock. Any thread may call it.
struct validate_rules producer_rules(const struct log_config *c, int16_t produce_version, int64_t now_ms);
// Returns true and fills *out if `p` is valid for a log with this configuration and these rules, whose shard takes batches of up to
// `max_bytes`. After false the caller has to validate the batch itself.
bool prevalidated_take(const struct prevalidated *p, const struct log_config *c,
                       const struct validate_rules *rules, uint64_t max_bytes, struct validate_result *out);

#endif
