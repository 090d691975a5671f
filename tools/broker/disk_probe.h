// The disk probe tests whether a disk takes the synced writes of several journals. Latency would mislead: a volume can be quick
// and still be limited to a few thousand IOPS, or take a millisecond and allow 64,000. So many writes are in flight.
//
// The result is stored in the log directory as IOPS_FILE, and holds while the second line matches:
//
//     iops=16000
//     device=66305 inode=2 serial=vol0123
//
// It is only a hint. A file that is missing or has any other content leads to a new probe.
#ifndef SLUICE_TOOLS_BROKER_DISK_PROBE_H
#define SLUICE_TOOLS_BROKER_DISK_PROBE_H

#include "engine/base/err.h"

// Both run in a fiber, with the directory locked, and return ROLES_PROBED_IOPS if the disk reaches that rate and 0 if it does not.
// This one returns -ENOENT if no result is stored for the directory's present device.
int disk_probe_load(const char *dir);
// Makes up to four attempts of at most a second, spread over at least half a second, in a temporary file of 1 MiB, and stores the result.
// After an error it returns -errno and stores nothing.
int disk_probe_run(const char *dir);

#endif
