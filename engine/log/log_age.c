// Computes the age of a log's records for retention and compaction, and warns of timestamps in the future (docs/OPERATIONS.md).
//
// Normally the age is the wall clock minus the record's timestamp. After a clock jump the wall clock is not trusted, and the *expiry
// clock* (engine/io/expiry_clock.h) stays behind it, so that a wrong date deletes nothing. Records that are written meanwhile could then
// seem new for too long. So the log also notes when its offsets arrived, by the monotonic clock (arrivals.h), and counts that time as
// their age as far as the wall clock agrees. The contracts are in log_private.h.
#include "engine/log/log_private.h"

#include "engine/base/hash.h"
#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"

#include <string.h>

// While the expiry clock equals the wall clock, timestamps alone decide, so no notes are kept. Timestamps still decide for those records
// after a later clock jump.
void log_note_arrivals(struct log *l)
{
    if (expiry_now_ms(l->env->r) == reactor_wall_ms(l->env->r))
        arrivals_clear(&l->arrivals);
    else
        arrivals_note(&l->arrivals, log_start_offset(l), l->appended.offset);
}

int64_t log_age_ms(const struct log *l, int64_t timestamp, int64_t end)
{
    const struct reactor *r = l->env->r;
    SL_ASSERT(timestamp >= 0);
    if (timestamp >= reactor_wall_ms(r))
        return 0;
    // This process has had the records for at least this many ms.
    int64_t known = (int64_t)(reactor_now(r) / MS) - arrivals_time(&l->arrivals, end);
    return SL_MAX(expiry_now_ms(r) - timestamp, SL_MIN(reactor_wall_ms(r) - timestamp, known));
}

// Producers' clocks may be ahead, by default by up to an hour. That is worth a warning only if retention.ms is shorter than the lead.
// Partitions share LINES rate limits by a hash. A partition that has warned is quiet for an hour, so that the others get their turn.
void log_warn_of_future(struct log *l, int64_t base, int64_t timestamp)
{
    enum { MINUTE_MS = 60 * 1000, HOUR_MS = 60 * MINUTE_MS, LINES = 16, LINE_MS = 60 * 1000 };
    static struct sl_log_every lines[LINES];
    const struct reactor *r = l->env->r;
    int64_t tolerated_ms = SL_MIN(SL_MAX(l->cfg.retention_ms, (int64_t)MINUTE_MS), (int64_t)HOUR_MS);
    uint64_t suppressed;
    if (timestamp <= reactor_wall_ms(r) + tolerated_ms || reactor_now(r) < l->future_quiet_until ||
        !sl_log_every_due(&lines[sl_hash64(l->topic, strlen(l->topic), (uint64_t)l->partition) % LINES],
                          LINE_MS, &suppressed))
        return;
    l->future_quiet_until = reactor_now(r) + 60 * MINUTE;
    sl_log(SL_WARN, "log",
           "a segment has a future timestamp, so retention.ms deletes neither it nor those behind it: "
           "correct the "
           "producer's or the broker's clock, and delete the segment with `sluice topic trim --partition` or "
           "retention.bytes "
           "partition=%s-%d base_offset=%lld timestamp=%lld ahead_s=%lld suppressed=%llu",
           l->topic, l->partition, (long long)base, (long long)timestamp,
           (long long)((timestamp - reactor_wall_ms(r)) / 1000), (unsigned long long)suppressed);
}
