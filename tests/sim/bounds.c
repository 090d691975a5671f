// See bounds.h.
#include "tests/sim/bounds.h"

void bounds_plan(const struct bounds *b, struct memory_plan *plan)
{
    if (b->requests)
        plan->requests = b->requests;
    if (b->read_cache)
        plan->read_cache = b->read_cache;
    if (b->recent)
        plan->recent = b->recent;
    if (b->responses)
        plan->responses = b->responses;
    plan->pool = SL_MIN(plan->pool, SL_MIN(2 * plan->recent, 4 * plan->read_cache));
    plan->dirty = SL_MIN(plan->dirty, plan->recent / 4);
}
