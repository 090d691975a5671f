// See disk_use.h.
#include "engine/io/disk_use.h"

#include "engine/base/time_units.h"

enum { SMOOTHING_SAMPLES = 4 }; // as for the threads' CPU, beside which the share is shown
// A disk must queue for so many samples to show a limit. One slow second reaches two of them.
enum { QUEUED_SAMPLES = 4 };
// Under a steady load, a longer slow spell shows that load as the limit. So a limit is wrong if the disk carries nearly all of it for
// so many samples without a queue, or much more at all.
enum { CARRIED_SAMPLES = 10 };
static const double NEARLY_ALL = 0.97, MUCH_MORE = 1.125;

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

static void follow_queue(struct measured_limit *m, uint64_t rate)
{
    m->queued_rate += ((double)rate - m->queued_rate) / (m->queued ? SMOOTHING_SAMPLES : 1);
    m->queued = SL_MIN(m->queued + 1, (uint32_t)QUEUED_SAMPLES);
    m->carried = 0;
    if (m->queued == QUEUED_SAMPLES)
        m->per_second = (uint64_t)m->queued_rate;
}

static void follow_calm(struct measured_limit *m, double rate)
{
    m->queued -= m->queued > 0;
    m->carried = m->per_second && rate >= NEARLY_ALL * (double)m->per_second ? m->carried + 1 : 0;
    if (m->carried >= CARRIED_SAMPLES || rate > MUCH_MORE * (double)m->per_second)
        m->per_second = 0;
}

static uint64_t measure_limit(struct disk_use *u, struct disk *d, uint64_t now, enum disk_unit unit)
{
    struct measured_limit *m = &u->measured[unit];
    uint64_t last = disk_limit(d, unit);
    if (last && disk_at_limit(d, now, unit)) {
        follow_queue(m, last);
    } else {
        follow_calm(m, u->rate[unit]);
        // If another thread has just seen a queue, its rate stays.
        (void)atomic_compare_exchange_strong(&d->limit[unit], &last, m->per_second);
    }
    return m->per_second;
}

void disk_use_sample(struct disk_use *u, struct disk *d, uint64_t now, struct disk_share busiest[DISK_UNITS])
{
    if (now > u->at_ns)
        follow_rates(u, d, now);
    for (enum disk_unit unit = 0; unit < DISK_UNITS; unit++) {
        uint64_t limit = d->configured[unit] ?: measure_limit(u, d, now, unit);
        if (!limit)
            continue;
        double percent = 100 * u->rate[unit] / (double)limit;
        if (!d->configured[unit])
            percent = SL_MIN(percent, 100.0);
        if (!busiest[unit].limit || percent > busiest[unit].percent)
            busiest[unit] = (struct disk_share){limit, percent};
    }
}
