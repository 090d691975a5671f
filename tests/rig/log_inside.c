#include "tests/rig/log_inside.h"

#include "engine/log/log_private.h"

int t_log_roll(struct log *l)
{
    return log_roll(l);
}

struct segment *t_log_segment(struct log *l, uint32_t i)
{
    return i < l->segments_n ? l->segments[i] : NULL;
}

void t_log_assume_retention(struct log *l, int64_t ms, int64_t bytes)
{
    l->cfg.retention_ms = ms;
    l->cfg.retention_bytes = bytes;
}

struct fiber_mutex *t_log_life_lock(struct log *l)
{
    return &l->life_lock;
}

struct segment *t_log_hold_first(struct log *l)
{
    struct segment *s = l->segments[0];
    segment_hold(s);
    int rc = segment_open(s, false);
    SL_ASSERT(!rc);
    return s;
}

void t_log_release(struct segment *s)
{
    segment_release(s);
}
