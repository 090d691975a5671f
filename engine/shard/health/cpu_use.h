// Measures how busy the reactors' threads are, and derives advice on `sluice.shards` and `sluice.reactors` from that for `sluice doctor`.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_CPU_USE_H
#define SLUICE_ENGINE_SHARD_HEALTH_CPU_USE_H

#include "engine/base/metrics.h"
#include "engine/shard/placement.h"

// One thread's history. Zeroed at first.
struct cpu_use {
    uint64_t at_ns, cpu_ns; // the monotonic clock and the thread's CPU time at the last sample
    double percent;         // the smoothed use of one core, from 0 to 100
};

// Sets the CPU metrics of reactor `id` in `m`, its own set. Its thread calls this once a second, with the monotonic clock and its CPU time.
void cpu_use_sample(struct cpu_use *u, const struct placement *p, uint32_t id, uint64_t now_ns,
                    uint64_t cpu_ns, struct metrics *m);

enum { CPU_ADVICE_MAX = 200 };
// Writes the advice of `sluice doctor`, from the metrics of `n` reactors. The text is empty if other thread settings would not help. Any
// thread.
void cpu_use_advise(const struct placement *p, const struct metrics *each, uint32_t n,
                    char out[CPU_ADVICE_MAX]);

#endif
