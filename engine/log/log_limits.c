// Enforces the broker-wide limits on closed segments and aborted transactions, which logs keep in memory (log_limits.h).
//
// Each log adds its counts to atomic totals, and remembers in log.counted what it has added. While a total is below its limit, nothing is
// held back. Beyond it, a log that has reached its equal share (the limit divided by the number of logs) is held back, with a warning:
// - Too many segments: the active segment is *stretched*. It ignores segment.ms, and takes batches up to 1 GiB (or segment.bytes, if
//   larger) or until its index is full.
// - Too many aborted transactions: a leader refuses new transactions. A follower delays them, but only from twice the limit on.
#include "engine/log/log_limits.h"

#include "engine/base/limit_gauges.h"
#include "engine/log/log_private.h"

#include <string.h>

enum { STRETCHED_BYTES = 1 << 30, WARN_MS = 60000 };

// Changes a log's contribution to a total from *part to `now`.
static void set_part(struct log_limit *limit, uint32_t *part, uint32_t now)
{
    if (now != *part)
        limit->used += (uint64_t)now - *part;
    *part = now;
}

static uint32_t closed_segments(const struct log *l)
{
    return l->segments_n ? l->segments_n - 1 : 0;
}

void log_limits_count(struct log *l)
{
    if (!l->counted.in) {
        if (!l->env->limits)
            return;
        l->counted.in = l->env->limits;
        l->counted.in->logs++;
    }
    set_part(&l->counted.in->segments, &l->counted.segments,
             closed_segments(l) + l->epochs.count / LOG_EPOCHS_PER_SEGMENT);
    set_part(&l->counted.in->aborted, &l->counted.aborted, l->aborted.n);
}

void log_limits_forget(struct log *l)
{
    if (!l->counted.in)
        return;
    set_part(&l->counted.in->segments, &l->counted.segments, 0);
    set_part(&l->counted.in->aborted, &l->counted.aborted, 0);
    l->counted.in->logs--;
    l->counted.in = NULL;
}

// Returns the count from which one log is held back, or UINT64_MAX while `used` is below `times` * `max`.
static uint64_t equal_share(const struct log_limits *all, uint64_t used, uint64_t max, uint32_t times)
{
    uint64_t logs = all->logs;
    return max && logs && used >= times * max ? SL_MAX(max / logs, UINT64_C(1)) : UINT64_MAX;
}

int32_t log_limits_excess_epoch(const struct log_limits *all)
{
    uint64_t share = equal_share(all, all->segments.used, all->segments.max, 1);
    return share > INT32_MAX / LOG_EPOCHS_PER_SEGMENT ? 0 : (int32_t)share * LOG_EPOCHS_PER_SEGMENT;
}

bool log_limits_stretch(const struct log *l, struct segment *s, uint32_t bytes)
{
    const struct log_limits *all = l->counted.in;
    if (!all || closed_segments(l) < equal_share(all, all->segments.used, all->segments.max, 1))
        return false;
    if (!s->stretched)
        SL_LOG_EVERY(
            WARN_MS, SL_WARN, "log",
            "too many segments, so segment.ms and segment.bytes are overridden partition=%s-%d "
            "segments=%u: raise them for this topic, lower its retention, or raise sluice.segments.max",
            l->topic, l->partition, l->segments_n);
    s->stretched = true;
    return (uint64_t)s->size + bytes <= log_limits_segment_bytes(s) && !segment_index_is_full(s);
}

uint32_t log_limits_segment_bytes(const struct segment *s)
{
    return SL_MAX(s->log->cfg.segment_bytes, s->stretched ? (uint32_t)STRETCHED_BYTES : 0);
}

// Returns whether a transactional batch of this producer would open a new transaction in a log that is held back.
static bool opens_one_too_many(struct log *l, int64_t producer_id, bool leads)
{
    const struct log_limits *all = l->counted.in;
    if (!all)
        return false;
    uint64_t lowered = leads ? all->aborted_lowered : 0;
    limit_warn_early("log", "aborted_transactions", all->aborted.used, lowered);
    if (l->counted.aborted <
        equal_share(all, all->aborted.used, lowered ? lowered : all->aborted.max, leads ? 1 : 2))
        return false;
    const struct producer_entry *e = producer_state_find(&l->producers, producer_id);
    return !e || e->txn_first_offset < 0;
}

bool log_limits_refuse_transaction(struct log *l, int64_t producer_id)
{
    if (!opens_one_too_many(l, producer_id, true))
        return false;
    SL_LOG_EVERY(
        WARN_MS, SL_WARN, "log",
        "too many aborted transactions, so new ones are refused partition=%s-%d aborted=%u: delete its "
        "old records, or raise sluice.aborted.transactions.max",
        l->topic, l->partition, l->aborted.n);
    return true;
}

bool log_limits_exempt(const struct log *l)
{
    return !strcmp(l->topic, "__consumer_offsets");
}

bool log_limits_delay_transaction(struct log *l, int64_t producer_id)
{
    if (!opens_one_too_many(l, producer_id, false) || log_limits_exempt(l))
        return false;
    SL_LOG_EVERY(WARN_MS, SL_WARN, "log",
                 "too many aborted transactions, so replication waits partition=%s-%d aborted=%u: delete its "
                 "old records, or raise sluice.aborted.transactions.max",
                 l->topic, l->partition, l->aborted.n);
    return true;
}
