// How busy the reactors' threads are, and what follows for `sluice.shards`.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_CPU_USE_H
#define SLUICE_ENGINE_SHARD_HEALTH_CPU_USE_H

#include "engine/base/metrics.h"
#include "engine/shard/placement.h"

// One thread's history. Zeroed at first.
struct cpu_use {
    uint64_t at_ns, cpu_ns;
    double percent;
};

// Sets the CPU metrics of reactor `id` in `m`, its own set. Its thread calls this once a second, with the monotonic clock and its CPU time.
void cpu_use_sample(struct cpu_use *u, const struct placement *p, uint32_t id, uint64_t now_ns,
                    uint64_t cpu_ns, struct metrics *m);

enum { CPU_ADVICE_MAX = 200 };
// The advice of `sluice doctor`, from the metrics of `n` reactors. It is empty if the number of shards suits the load. Any thread.
void cpu_use_advise(const struct placement *p, const struct metrics *each, uint32_t n,
                    char out[CPU_ADVICE_MAX]);

#endif
