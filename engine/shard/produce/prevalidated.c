// Lets a shard skip the validation of a batch that a network thread has already validated (prevalidated.h). Both derive their rules
// from the topic's configuration with producer_rules. The shard takes the result only if the rules and any recompression still match
// its own configuration, and the batch is not too large for it. Otherwise it validates the batch itself.
#include "engine/shard/produce/prevalidated.h"

#include "engine/base/canary.h"

#include <string.h>

struct validate_rules producer_rules(const struct log_config *c, int16_t produce_version, int64_t now_ms)
{
    return (struct validate_rules){
        .now_ms = now_ms,
        .timestamp_before_max_ms = c->timestamp_before_max_ms,
        .timestamp_after_max_ms = c->timestamp_after_max_ms,
        .max_message_bytes = c->max_message_bytes,
        .max_record_bytes = c->max_record_bytes,
        .segment_bytes = c->segment_bytes,
        .produce_version = produce_version,
        .timestamp_type = c->log_append_time ? BATCH_LOG_APPEND_TIME : BATCH_CREATE_TIME,
        .origin = VALIDATE_CLIENT,
        .compacted = c->compacted,
        .header_only = !c->validate_records,
    };
}

bool prevalidated_take(const struct prevalidated *p, const struct log_config *c,
                       const struct validate_rules *rules, uint64_t max_bytes, struct validate_result *out)
{
    SL_ASSERT(!p->result.error && !p->result.error_count);
    if (!validate_rules_equal(&p->rules, rules) && !SL_CANARY(PREVALIDATION_STALE))
        return false;
    if (p->recompressed && (!c->converts || c->codec != p->codec || c->codec_level != p->level))
        return false;
    if (p->result.info.size > max_bytes)
        return false;
    memcpy(out, &p->result, offsetof(struct validate_result, errors));
    validate_set_append_time(rules, out);
    return true;
}
