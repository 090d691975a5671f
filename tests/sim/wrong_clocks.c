#include "tests/sim/wrong_clocks.h"

#include "engine/io/expiry_clock.h"
#include "tools/broker/broker.h"

static const int64_t DAY_MS = 86400000;

// A mirror compares the times of two clusters and of its copiers.
bool wrong_clocks_on(const struct run *r)
{
    return (r->broker || r->cluster) && !r->mirror && !(r->without & WITHOUT_CLOCKS) &&
           ((r->with & WITHOUT_CLOCKS) || r->seed % 11 < 3);
}

void wrong_clocks_set(struct run *r, struct sim_host *host, int32_t node, int64_t error_ms)
{
    if (sim_host_clock_error(host, error_ms) != error_ms)
        run_say(r, "the clock of node %d is off by %lld ms", node, (long long)error_ms);
}

void wrong_clocks_draw(struct run *r, struct sim_host *host, int32_t node)
{
    int64_t ms = (int64_t)run_skewed(r, 2, 10000) * DAY_MS;
    wrong_clocks_set(r, host, node, run_chance(r, 2, 3) ? ms : -ms);
}

void wrong_clocks_check(struct run *r, struct broker *b, int32_t node)
{
    if (!wrong_clocks_on(r) || !broker_serving(b))
        return;
    const struct reactor *first = reactor_group_get(broker_group(b), 0);
    long long early = expiry_now_ms(first) - sim_wall_ms(r->w),
              old = sim_wall_ms(r->w) - expiry_stamp_ms(first);
    if (early > WRONG_CLOCKS_TOLERANCE_MS)
        run_fail(r, "node %d expires data %lld ms early", node, early);
    if (old > WRONG_CLOCKS_TOLERANCE_MS)
        run_fail(r, "node %d stamps new data as %lld ms old", node, old);
}
