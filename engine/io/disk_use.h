// How much of its limits a disk uses. This is only reported: nothing that decides about I/O reads it.
//
// Plain arithmetic, without I/O or a clock of its own; times are monotonic ns.
#ifndef SLUICE_ENGINE_IO_DISK_USE_H
#define SLUICE_ENGINE_IO_DISK_USE_H

#include "engine/io/disk.h"

// What the samples have shown of a limit that is not stated.
struct measured_limit {
    uint64_t per_second; // 0: unknown
    double queued_rate;  // the disk's recent rate while it queued
    uint32_t queued;     // rises with each sample in which it did, and falls with each other one
    uint32_t carried;    // samples in a row in which it carried `per_second` without a queue
};

// One disk's history, which belongs to one thread. Zeroed at first.
struct disk_use {
    uint64_t at_ns, done[DISK_UNITS];
    double rate[DISK_UNITS]; // per second, over the last few seconds
    struct measured_limit measured[DISK_UNITS];
};

// A disk's share of one limit. Zeroed is unknown.
struct disk_share {
    uint64_t limit; // per second; 0: it is neither stated nor measured, and `percent` means nothing
    double percent; // above 100 if the disk exceeds a stated limit
};

// Call it about once a second for each disk. For each unit whose limit is known, it replaces `busiest` if that is unknown or lower.
// While the disk does not queue, it also corrects what disk_limit returns: a slow spell is no limit.
void disk_use_sample(struct disk_use *u, struct disk *d, uint64_t now, struct disk_share busiest[DISK_UNITS]);

#endif
