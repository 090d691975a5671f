// How much of its limits a disk uses. This is only reported: nothing that decides about I/O reads it.
//
// Plain arithmetic, without I/O or a clock of its own; times are monotonic ns.
#ifndef SLUICE_ENGINE_IO_DISK_USE_H
#define SLUICE_ENGINE_IO_DISK_USE_H

#include "engine/io/disk.h"

// One disk's history, which belongs to one thread. Zeroed at first.
struct disk_use {
    uint64_t at_ns, done[DISK_UNITS];
    double rate[DISK_UNITS]; // per second, over the last few seconds
};

// A disk's share of one limit. Zeroed is unknown.
struct disk_share {
    uint64_t limit; // per second; 0: it is neither stated nor measured, and `percent` means nothing
    double percent; // above 100 if the disk exceeds a stated limit
};

// Call it about once a second for each disk. It forgets a measured limit that the disk has outgrown. Then, for each unit whose limit is
// known, it replaces `busiest` if that is unknown or lower.
void disk_use_sample(struct disk_use *u, struct disk *d, uint64_t now, struct disk_share busiest[DISK_UNITS]);

#endif
