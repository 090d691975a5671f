// Detects a second broker that runs on a copy of this broker's log directory, such as a snapshot that was started beside its original. A
// broker deletes nothing from the remote store while that may be so (T24). A *run* is one process, from its start to its exit.
//
// Each run shows that it is alive by an object. Once in a period, which is two task intervals and at most a minute, it lists the objects
// of its directory's runs, reads those of the others, and overwrites its own:
//
//   CLUSTER/writers/runs/NODE-DIRECTORYID/RUN      RUN is random and not 0, in 16 hex digits. Releases up to 0.9.0 ignore these keys
//
//     0    4  CRC-32C of the rest, big-endian like all numbers
//     4    4  the run's period, in ms
//     8    8  sequence, which rises with each write
//    16  112  the last 14 runs whose objects this run has seen change; zeros for none
//
// A run may delete once it has *watched* the other objects stay unchanged for three periods by the monotonic clock, taking the longest
// period of any run. A change proves nothing, because a dead run's write may land late: it only begins the watch again. Another run is
// proven alive if its object names this run, or has changed three times while this run could not write an object. If that happens in this
// run's first watch, this run may be the copy, and its deletions are *held* until the operator ends that. A run that had finished its
// first watch was there first, and waits only until the other object stops changing.
//
// TIER_RUNS_FILE, beside the metadata log's directory, has one line:
//   held            deletions are held. Removing the file ends that
//   DIGEST MS       only during a first watch: a hash of all objects, and for how many ms they have been watched. If the next run finds
//                   the same objects, it continues that watch, for one period at least, so that short runs come to delete too
#ifndef SLUICE_ENGINE_META_TIER_RUNS_H
#define SLUICE_ENGINE_META_TIER_RUNS_H

#include "engine/log/tier_host.h"

struct bucket_port;
struct meta;
struct tier_runs;

// Call at boot, before a shard may delete: deletions are forbidden from then until the watch ends. Returns NULL if the broker needs no
// watch. The next four functions do nothing for NULL. The fiber, tier_runs_wake and tier_runs_stop run on the controller's reactor.
struct tier_runs *tier_runs_create(struct meta *m, struct tier_host *h);
// Starts the fiber. Returns 0 or -ENOMEM.
int tier_runs_start(struct tier_runs *x, struct bucket_port *port);
void tier_runs_wake(struct tier_runs *x); // call when tier_host.standing has changed
void tier_runs_stop(struct tier_runs *x); // in a fiber, once the port is cancelled
void tier_runs_destroy(struct tier_runs *x);

// Fibers; `dir` is the log directory with the metadata log. tier_runs_held returns 1 if deletions are held, 0 if not, or -errno.
int tier_runs_held(const char *dir);
int tier_runs_release(const char *dir); // ends the hold, also of a running broker. 0 or -errno

#endif
