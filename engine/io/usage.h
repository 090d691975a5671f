// This is what the process uses of the machine, as the kernel counts it. Any thread.
#ifndef SLUICE_ENGINE_IO_USAGE_H
#define SLUICE_ENGINE_IO_USAGE_H

#include <stdint.h>

struct process_usage {
    uint64_t cpu_ns;
    uint64_t disk_read_bytes, disk_written_bytes;
    // These are 0 without /proc.
    uint64_t resident_bytes, threads;
    uint64_t started_s; // a Unix timestamp
};

struct process_usage process_usage_now(void);
// Of any process on this machine, without the disks' bytes. All zeros if there is none.
struct process_usage process_usage_of(int pid);

#endif
