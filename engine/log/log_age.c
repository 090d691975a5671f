// How old a log's records are for retention and compaction, also while the wall clock is not trusted (docs/OPERATIONS.md).
#include "engine/log/log_private.h"

#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"

// While expiry follows the wall clock, timestamps alone decide. They still do for those records after a later leap.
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
    int64_t known = (int64_t)(reactor_now(r) / MS) - arrivals_time(&l->arrivals, end);
    return SL_MAX(expiry_now_ms(r) - timestamp, SL_MIN(reactor_wall_ms(r) - timestamp, known));
}
