// Delayed uploads (KIP-1241): a closed segment is uploaded only when it is remote.copy.lag.ms old, or remote.copy.lag.bytes follow it. A
// lag of 0 in either setting turns the delay off.
//
// Finding a segment's age may read its index. So the leader decides once in each task interval, in tier_check_delay, and stores the
// offset up to which segments have waited long enough. upload.c only reads that offset, through tier_delayed_from.
#include "engine/log/tier/tier_private.h"

static bool delays(const struct log_config *c)
{
    return c->copy_lag_ms && c->copy_lag_bytes && !SL_CANARY(TIER_DELAY_IGNORED);
}

// Whether the segment is due for upload. One whose age is unknown, or whose newest record lies in the future, is due at once, so that it
// does not hold up the segments after it.
static bool has_waited(const struct log *l, struct segment *s, uint64_t bytes_after)
{
    int64_t newest, now = reactor_wall_ms(l->env->r), lag_ms = l->cfg.copy_lag_ms;
    if (l->cfg.copy_lag_bytes >= 0 && bytes_after >= (uint64_t)l->cfg.copy_lag_bytes)
        return true;
    return lag_ms >= 0 &&
           (segment_newest_ms(s, &newest) || newest < 0 || newest > now || now - newest >= lag_ms);
}

void tier_check_delay(struct tier *t)
{
    const struct log *l = t->log;
    uint32_t at = 0, n = l->segments_n;
    uint64_t bytes_after = 0;
    if (!t->leads || !delays(&l->cfg) || !log_segment_for(l, tier_end(t), &at)) {
        t->lag_reached = 0;
        return;
    }
    for (uint32_t i = at + 1; i < n; i++)
        bytes_after += l->segments[i]->size;
    // Only the last segment can grow meanwhile, and the loop ends once its size is subtracted.
    while (at + 1 < n && has_waited(l, l->segments[at], bytes_after))
        bytes_after -= l->segments[++at]->size;
    t->lag_reached = l->segments[at]->base_offset;
}

int64_t tier_delayed_from(const struct tier *t)
{
    return delays(&t->log->cfg) ? t->lag_reached : INT64_MAX;
}
