// A broker deletes nothing from the remote store while another run of its directory is alive (T24): one of the two is a copy.
//
// Once in a period each run lists the objects of its directory's runs, reads the others, and overwrites its own:
//
//   CLUSTER/writers/runs/NODE-DIRECTORYID/RUN      RUN is random and not 0, in 16 hex digits. Releases up to 0.9.0 ignore these keys
//
//     0    4  CRC-32C of the rest, big-endian like all numbers
//     4    4  its period, in ms
//     8    8  sequence
//    16  112  the last 14 runs whose objects it has seen change; zeros for none
//
// A run may delete once it has watched the others stand still for three periods, of its own or their length, by the monotonic
// clock. A change proves nothing, because a dead run's write may land late: it only begins the watch again. A run is alive if its
// object names the watcher; or after three changes, if the watcher could not write an object. If that happens in a run's first watch,
// its deletions are held until the operator ends that. A run that had finished its watch was there first, and waits only until the
// other one stands still.
//
// TIER_RUNS_FILE, beside the metadata log's directory, has one line:
//   held            the hold. Removing the file ends it
//   DIGEST MS       only during a first watch: a sum over all objects, and how long they have been watched. The next run continues
//                   from there if it finds the same objects, for one period at least, so that short runs come to delete too
#ifndef SLUICE_ENGINE_META_TIER_RUNS_H
#define SLUICE_ENGINE_META_TIER_RUNS_H

#include "engine/log/tier_host.h"

struct bucket_port;
struct meta;
struct tier_runs;

// All but the last run on the controller's reactor. At boot, before a shard may delete: forbids deletions. NULL if `h` needs no watch.
struct tier_runs *tier_runs_create(struct meta *m, struct tier_host *h);
// The others do nothing for NULL. 0 or -ENOMEM.
int tier_runs_start(struct tier_runs *x, struct bucket_port *port);
void tier_runs_wake(struct tier_runs *x); // tier_host.standing has changed
void tier_runs_stop(struct tier_runs *x); // in a fiber, once the port is cancelled
void tier_runs_destroy(struct tier_runs *x);

// Fibers; `dir` is the metadata log's. Whether its deletions are held: 1, 0 or -errno.
int tier_runs_held(const char *dir);
int tier_runs_release(const char *dir); // ends the hold, also of a running broker. 0 or -errno

#endif
