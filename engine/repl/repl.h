// The replication service copies partitions between the brokers of a cluster; see
// docs/internals/replication.md.
//
// One service on every reactor that has shards. It follows the metadata image by itself: in the turn in which its reactor
// gets a new one, each partition that is open there leads, follows or rests as the image says. It fetches for those that follow,
// and asks the controller for the changes of in-sync replicas that those that lead propose. Partitions are opened and deleted
// by others (SHARD_OPEN, SHARD_DELETE), before or after the image that speaks of them.
//
// A broker without this service leads all that it has, alone.
#ifndef SLUICE_ENGINE_REPL_REPL_H
#define SLUICE_ENGINE_REPL_REPL_H

#include "engine/meta/meta.h"

struct health;
struct repl;

// Before the reactors run, when they have their shard services, made with shard_config.clustered. `cfg` and `health` outlive it.
// NULL on lack of memory. It stops with the coordinators.
struct repl *repl_start(struct reactor_group *g, const struct placement *pl, const struct config *cfg,
                        struct health *health);
// Fiber, on any reactor, before a broker that stops gives its leaderships away. Returns when all of them have drained, or have
// tried for 3 s (engine/shard/replication/hand_over.h). They begin by themselves when the stop does, at the reactor time `since`.
void repl_hand_over(struct repl *x, uint64_t since);
// After the reactors have ended, before the shards are destroyed. NULL is allowed.
void repl_destroy(struct repl *x);

struct part;
// For tests: whether the next request of a fetcher visits this replica. On its reactor's thread.
bool repl_visits(struct part *p);

#endif
