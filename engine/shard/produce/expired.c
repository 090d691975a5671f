// Warns the operator of records that are already older than retention.ms when they are appended: by a metric, a recent failure in the
// broker's health, and a log line at most once a minute. The append itself succeeds. expired_private.h has the check of the age.
#include "engine/shard/produce/expired_private.h"

#include "engine/shard/health/recent_failures.h"

void expired_report(struct part *p, const struct batch_info *b)
{
    const struct log_config *c = log_get_config(p->log);
    struct shard *s = p->s;
    if (!c->deletes || b->max_timestamp < 0) // without a timestamp, retention goes by the file's time
        return;
    reactor_count(s->r, METRIC_APPEND_EXPIRED, (uint64_t)b->record_count);
    recent_failures_add(
        s->disk.health, RECENT_EXPIRED_RECORDS, reactor_now(s->r), (uint64_t)b->record_count,
        "were older than their topic's retention.ms. Search the broker's log for `already expired`");
    SL_LOG_EVERY(60000, SL_WARN, "shard",
                 "records arrive already expired, and the next retention check may delete them: send "
                 "timestamps in milliseconds, raise "
                 "retention.ms, or set message.timestamp.type=LogAppendTime; partition=%s-%d timestamp=%lld "
                 "retention.ms=%lld",
                 log_topic(p->log), log_partition(p->log), (long long)b->max_timestamp,
                 (long long)c->retention_ms);
}
