/* What this process may use of the machine: cores and memory, by affinity and by control groups (cgroups(7)), of version 1, 2
 * or both at a time, as containers and systemd set them.
 *
 * A group's limits hold for those below it, so that the smallest on the way up to the mounted root counts. Groups above that
 * are not seen from inside of a container; their limits are known to whoever set them.
 */
#ifndef SLUICE_BASE_MACHINE_H
#define SLUICE_BASE_MACHINE_H

#include "engine/base/err.h"

struct machine {
    uint32_t allowed; /* cores that the process may run on: sched_getaffinity(2); at least 1 */
    uint32_t quota;   /* cores' worth of time that it may use (cpu.max), rounded up; 0: no quota */
    uint64_t memory;  /* bytes that it may use, or that there are; 0: not known */
    bool limited;     /* `memory` is the limit of a control group */
};

SL_EXTERN_C_BEGIN

/* `root` stands before the names of files below /proc and /sys: "" but in tests. What cannot be read is no limit. */
void machine_read(struct machine *m, const char *root);

/* Cores to make use of. */
static inline uint32_t machine_cores(const struct machine *m)
{
    return m->quota && m->quota < m->allowed ? m->quota : m->allowed;
}

/* Reactors by default: one for each core, but a machine of 2 to 4 cores keeps one free. There the kernel's workers and, mostly,
 * the clients would wait behind a reactor, which costs more than one more reactor gains. A quota leaves cores free by itself. */
static inline uint32_t machine_reactors(const struct machine *m)
{
    uint32_t cores = machine_cores(m);
    return cores == m->allowed && cores >= 2 && cores <= 4 ? cores - 1 : cores;
}

/* Memory for frames and cached records: half of what is left beside the rest of the program, 256 MiB at most, 8 at least. */
uint64_t machine_pool_bytes(const struct machine *m);

/* The CPUs of the calling thread, as CPU_ALLOC(3) makes such a set; the caller frees it. NULL: not known. */
void *machine_affinity(size_t *size);

SL_EXTERN_C_END

#endif
