/* These functions find the cores and the memory that this process may use, by its affinity and its control
 * groups (cgroups(7)) of version 1, 2 or both, as containers and systemd set them.
 *
 * A group's limits hold for those below it, so that the smallest on the way up to the mounted root counts. Groups above that
 * are not seen from inside of a container, but version 1 reports their limit on memory.
 *
 * RLIMIT_AS and RLIMIT_DATA count what is mapped, not what is used: only a part of them is memory to plan with.
 */
#ifndef SLUICE_BASE_MACHINE_H
#define SLUICE_BASE_MACHINE_H

#include "engine/base/err.h"

enum machine_limit {
    MACHINE_PHYSICAL,
    MACHINE_MAX,          /* memory.max */
    MACHINE_HIGH,         /* memory.high: beyond it the kernel all but stops a process that has no swap */
    MACHINE_V1,           /* memory.limit_in_bytes */
    MACHINE_V1_INHERITED, /* hierarchical_memory_limit in memory.stat */
    MACHINE_ADDRESSES,    /* RLIMIT_AS */
    MACHINE_DATA,         /* RLIMIT_DATA */
};

struct machine {
    uint32_t allowed;         /* cores that the process may run on: sched_getaffinity(2); at least 1 */
    uint32_t quota;           /* cores' worth of time that it may use (cpu.max), rounded up; 0: no quota */
    uint64_t memory;          /* bytes that it may use, or that there are; 0: not known */
    enum machine_limit limit; /* what sets `memory` */
    uint64_t addresses;       /* bytes of address space that it may reserve beside that memory; 0: any */
    uint64_t physical;        /* bytes that there are; 0: not known */
    uint64_t dirty_bytes;     /* from which the kernel writes pages back; 0: by `dirty_percent` */
    uint32_t dirty_percent;   /* likewise, of the available memory; 0: not known */
    char group[4096];         /* directory of its control group for memory; "": none */
    size_t group_top;         /* length of the mount point in `group` */
};

SL_EXTERN_C_BEGIN

/* `root` stands before the names of files below /proc and /sys: "" but in tests. What cannot be read is no limit. */
void machine_read(struct machine *m, const char *root);

/* The bytes by which caches may grow now, or if negative must shrink, so that the machine and each limited group keep a margin
 * available: an eighth of their memory, at most 4 GiB. It is 0 between one margin and one and a half, so that caches settle.
 * A group's page cache is available, except for up to `kept_dirty` bytes of dirty pages, which are not meant to be written back.
 * INT64_MAX: nothing is known. Reads a few files. */
int64_t machine_memory_headroom(const struct machine *m, const char *root, uint64_t kept_dirty);

/* The bytes of dirty pages from which the kernel begins to write them back, on the machine or in the process's control group, while
 * the process holds `used` bytes. Pure. */
uint64_t machine_dirty_threshold(const struct machine *m, uint64_t used);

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

/* The name that an operator knows the limit by. Static storage. */
const char *machine_limit_name(enum machine_limit limit);
/* What that limit must be, in bytes, for `memory` to be so much. */
uint64_t machine_limit_for(enum machine_limit limit, uint64_t memory);

/* The CPUs of the calling thread, as CPU_ALLOC(3) makes such a set; the caller frees it. NULL: not known. */
void *machine_affinity(size_t *size);

SL_EXTERN_C_END

#endif
