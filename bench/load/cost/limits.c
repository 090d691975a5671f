#include "bench/load/cost/limits.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/must.h"

// Once a second, a broker moves each gauge a quarter of the way to its latest sample (engine/shard/health/cpu_use.c, engine/io/disk_use.c).
static const double KEPT_EACH_SECOND = 0.75;
static const double SECONDS_MIN =
    1.9; // A shorter time may have only one sample, and that is partly of the time before.

struct limits limits_of(const struct activity *a)
{
    struct limits l = {must_calloc(a->n + 1, sizeof(*l.brokers)), a->n};
    for (uint32_t i = 0; i < a->n; i++)
        l.brokers[i] = (struct limits_broker){a->brokers[i].id, activity_headroom(&a->brokers[i])};
    return l;
}

// Takes out of a gauge what it remembers of the time before the load, or of an earlier load.
static double share_between(double from_percent, double to_percent, double seconds)
{
    double kept = pow(KEPT_EACH_SECOND, seconds);
    return fmax((to_percent - kept * from_percent) / (1 - kept), 0) / 100;
}

// Returns a value below 0 if the share is unknown. A limit may have been measured in between. If the earlier gauge was of no limit, or
// high and of the other one, the later gauge's past is unknown, and only a high value says something.
static double disk_share(const struct headroom *from, const struct headroom *to, double seconds)
{
    const int32_t IDLE_PERCENT = 5;
    if (to->disk_percent < 0 || to->disk_per_second <= 0)
        return -1;
    if (from->disk_percent >= 0 && strcmp(from->disk_limit, to->disk_limit) == 0)
        return share_between(from->disk_percent * (double)from->disk_per_second / (double)to->disk_per_second,
                             to->disk_percent, seconds);
    if (from->disk_percent >= 0 && from->disk_percent <= IDLE_PERCENT)
        return share_between(0, to->disk_percent, seconds);
    return to->disk_percent >= 100 * COST_RAN_OUT ? to->disk_percent / 100.0 : -1;
}

void limits_cost(const struct limits *from, const struct limits *to, double seconds, struct cost *out)
{
    const struct limits_broker *busiest = NULL;
    double thread = -1, disk = -1;
    bool all_disks = true;
    if (seconds < SECONDS_MIN || from->n != to->n)
        return;
    for (uint32_t i = 0; i < to->n; i++) {
        const struct headroom *a = &from->brokers[i].headroom, *b = &to->brokers[i].headroom;
        if (from->brokers[i].id != to->brokers[i].id || a->thread_percent < 0 || b->thread_percent < 0)
            return;
        double own_thread = share_between(a->thread_percent, b->thread_percent, seconds);
        double own_disk = disk_share(a, b, seconds);
        busiest = own_thread > thread ? &to->brokers[i] : busiest;
        thread = fmax(thread, own_thread);
        disk = fmax(disk, own_disk);
        all_disks &= own_disk >= 0;
    }
    if (!busiest)
        return;
    const char *role = busiest->headroom.thread_role;
    snprintf(out->thread, sizeof(out->thread), "%s on broker %d",
             strcmp(role, "both") ? role : "network and storage", busiest->id);
    cost_set(out, COST_THREAD_SHARE, fmin(thread, 1));
    // One disk at its limit is what ran out, whatever the limits of the others are.
    if (all_disks || disk >= COST_RAN_OUT)
        cost_set(out, COST_DISK_SHARE, disk);
}
