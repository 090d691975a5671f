// Turns each reactor's CPU time into a smoothed percentage of one core, and gives the advice of `sluice doctor` on the number of threads.
//
// The advice is to halve the shards if a disk is at its IOPS limit, since each shard writes its own journal. If no disk is at a limit and
// a storage thread is over 70 % busy, it is to add shards, or reactors if each has a shard already. Otherwise there is none.
#include "engine/shard/health/cpu_use.h"

#include <stdio.h>

#define BUSY_TEXT "a storage thread uses %u %% of a core, and the disk is not at a limit: "
enum { BUSY_PERCENT = 70, SMOOTHING_SAMPLES = 4 };

static bool has(const uint32_t *reactors, uint32_t n, uint32_t id)
{
    for (uint32_t i = 0; i < n; i++)
        if (reactors[i] == id)
            return true;
    return false;
}

void cpu_use_sample(struct cpu_use *u, const struct placement *p, uint32_t id, uint64_t now_ns,
                    uint64_t cpu_ns, struct metrics *m)
{
    if (u->at_ns && now_ns > u->at_ns) {
        double percent = 100.0 * (double)(cpu_ns - u->cpu_ns) / (double)(now_ns - u->at_ns);
        u->percent += (SL_MIN(percent, 100.0) - u->percent) / SMOOTHING_SAMPLES;
    }
    u->at_ns = now_ns;
    u->cpu_ns = cpu_ns;
    metric_set(m, METRIC_REACTOR_CPU, cpu_ns);
    if (has(p->shard_reactor, p->shards, id))
        metric_set(m, METRIC_BUSIEST_STORAGE, (uint64_t)u->percent);
    if (has(p->net_reactor, p->nets, id))
        metric_set(m, METRIC_BUSIEST_NETWORK, (uint64_t)u->percent);
}

void cpu_use_advise(const struct placement *p, const struct metrics *each, uint32_t n,
                    char out[CPU_ADVICE_MAX])
{
    uint64_t at_iops = 0, at_throughput = 0;
    unsigned percent = 0;
    for (uint32_t i = 0; i < n; i++) {
        at_iops += metric_get(&each[i], METRIC_DISK_AT_REQUESTS);
        at_throughput += metric_get(&each[i], METRIC_DISK_AT_BYTES);
        percent = SL_MAX(percent, (unsigned)metric_get(&each[i], METRIC_BUSIEST_STORAGE));
    }
    if (at_iops && p->shards > 1)
        (void)snprintf(out, CPU_ADVICE_MAX,
                       "a data volume is at its IOPS limit, and each of the %u shards writes its own "
                       "journal: restart with sluice.shards=%u",
                       p->shards, p->shards / 2);
    else if (at_iops || at_throughput || percent <= BUSY_PERCENT)
        out[0] = 0;
    else if (p->shards < p->reactors)
        (void)snprintf(out, CPU_ADVICE_MAX,
                       BUSY_TEXT "restart with sluice.shards=%u, unless one partition has most of the load",
                       percent, SL_MIN(2 * p->shards, p->reactors));
    else
        (void)snprintf(out, CPU_ADVICE_MAX,
                       BUSY_TEXT "raise sluice.reactors if the machine has cores to spare", percent);
}
