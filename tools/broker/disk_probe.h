// The disk probe measures how many synced writes a second a disk takes. Latency alone would mislead: a volume can be quick
// and still be limited to a few thousand IOPS, or take a millisecond and allow 64,000. So many writes are in flight.
//
// A network volume may throttle after half an hour, which no probe can see. So only the rate of a *local* disk, one whose round trip
// is too short for a network, counts as measured. Any other disk counts as DISK_PROBE_VOLUME_IOPS if it reaches that, and otherwise as 0.
//
// The result is stored in the log directory as IOPS_FILE, and holds while the second line matches:
//
//     iops=16000
//     device=66305 inode=2 serial=vol0123
//
// It is a lower bound, because the disk may have been busy. While it limits the shards, each start tests for the rate that would double
// them. A slower disk fails that quickly. A file that is missing or has any other content leads to a new probe.
#ifndef SLUICE_TOOLS_BROKER_DISK_PROBE_H
#define SLUICE_TOOLS_BROKER_DISK_PROBE_H

#include "engine/base/err.h"

enum { DISK_PROBE_VOLUME_IOPS = 16000 };

// What the broker could use of a disk, in synced writes a second.
struct disk_probe_goal {
    uint32_t least; // for two shards; twice as much is for four, and so on
    uint32_t most;
};

// Both run in a fiber, with the directory locked, and return synced writes a second.
// This one returns -ENOENT if no result is stored for the directory's present device.
int disk_probe_load(const char *dir);
// Returns at least `stored`, which is from disk_probe_load, and does nothing if that meets the goal. Makes up to four attempts of at most
// a second, spread over half a second, or two if a result is stored. Uses a temporary file of 1 MiB, and stores a new result.
// After an error it returns -errno and stores nothing.
int disk_probe_run(const char *dir, int stored, struct disk_probe_goal goal);

#endif
