// Keeps a search from filling a cluster's disks: it may use half of the space that was free when it began. Brokers whose disks look
// the same may be on one machine, so they divide that half. Pure; any thread.
#ifndef SLUICE_BENCH_LOAD_CAPACITY_ROOM_H
#define SLUICE_BENCH_LOAD_CAPACITY_ROOM_H

#include "bench/load/replay/target.h"

struct replay;

#define ROOM_ASSUMED_FREE 20e9 // bytes on each broker of a cluster that does not report its free space

struct room {
    struct target first; // before anything was written
    // What a rate of 1 adds in a second, at most: to all logs, and to one replica of the largest partition.
    double bytes, partition_bytes;
    double written; // as rate times seconds, since the topics were new
    double deleted; // likewise, in deleted topics whose files may still exist
    bool bounded;   // retention keeps the topics within the room at any rate (ramp.kept.bytes)
};

// `replay` may be NULL. It reads the plan's payload.file. 0, or -errno with `err`.
int room_init(struct room *r, const struct target *first, const struct plan *plan,
              const struct replay *replay, char *err, size_t cap);

// The bytes that the search may keep on one broker.
double room_broker_bytes(const struct room *r);

// The highest rate that fits for so many seconds into new topics; it may be INFINITY.
double room_highest_rate(const struct room *r, double seconds);

// Whether so many seconds at this rate fit, with the disks as they are `now`.
bool room_fits(const struct room *r, const struct target *now, double rate, double seconds);

#endif
