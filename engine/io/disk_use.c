// See disk_use.h.
#include "engine/io/disk_use.h"

#include "engine/base/time_units.h"

enum { SMOOTHING_SAMPLES = 4 }; // as for the threads' CPU, beside which the share is shown
// A measured limit is the rate of one second, so a volume that is at it may be somewhat faster in the next ones.
static const double OUTGROWN = 1.125;

static void follow_rates(struct disk_use *u, const struct disk *d, uint64_t now)
{
    for (enum disk_unit unit = 0; unit < DISK_UNITS; unit++) {
        uint64_t done = atomic_load_explicit(&d->done[unit], memory_order_relaxed);
        if (u->at_ns) {
            double rate = (double)(done - u->done[unit]) * (double)SECOND / (double)(now - u->at_ns);
            u->rate[unit] += (rate - u->rate[unit]) / SMOOTHING_SAMPLES;
        }
        u->done[unit] = done;
    }
    u->at_ns = now;
}

// A slow moment may have passed for the limit. A disk that then does more without a queue has a higher one, which nobody has seen.
static void forget_outgrown(const struct disk_use *u, struct disk *d, uint64_t now, enum disk_unit unit)
{
    uint64_t measured = atomic_load_explicit(&d->limit[unit], memory_order_relaxed);
    if (measured && u->rate[unit] > OUTGROWN * (double)measured && !disk_at_limit(d, now, unit))
        (void)atomic_compare_exchange_strong(&d->limit[unit], &measured, 0);
}

void disk_use_sample(struct disk_use *u, struct disk *d, uint64_t now, struct disk_share busiest[DISK_UNITS])
{
    if (now > u->at_ns)
        follow_rates(u, d, now);
    for (enum disk_unit unit = 0; unit < DISK_UNITS; unit++) {
        forget_outgrown(u, d, now, unit);
        uint64_t limit = disk_limit(d, unit);
        if (!limit)
            continue;
        double percent = 100 * u->rate[unit] / (double)limit;
        if (!busiest[unit].limit || percent > busiest[unit].percent)
            busiest[unit] = (struct disk_share){limit, percent};
    }
}
