// This measures how often the kernel stops the process at the CPU quota of a control group (cpu.stat, of version 1 or 2).
#ifndef SLUICE_ENGINE_BASE_CPU_THROTTLE_H
#define SLUICE_ENGINE_BASE_CPU_THROTTLE_H

#include <stdint.h>

enum { CPU_QUOTAS_MAX = 8, CPU_THROTTLE_EVERY_S = 5 };

// The process's own group, and the visible ones above it, as far as they have a quota.
struct cpu_quotas {
    uint32_t n;
    struct cpu_quota {
        uint32_t group; // a hash of its path
        uint64_t period_us;
        uint64_t throttled; // periods, since the group was made
    } v[CPU_QUOTAS_MAX];
};

// machine.c. `root` is as for machine_read.
void machine_read_cpu_quotas(struct cpu_quotas *out, const char *root);

// Takes a sample if one is due. `now`: monotonic ns. It reads /proc and /sys, so any thread but a reactor's.
void cpu_throttle_watch(const char *root, uint64_t now);
// The share of throttled periods in about the last 15 s, from 0 to 100; idle periods count too. Any thread.
uint32_t cpu_throttle_percent(void);

#endif
