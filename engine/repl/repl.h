// The replication service copies partitions between the brokers of a cluster; see docs/internals/replication.md.
//
// There is one service on every reactor that has shards. It follows the metadata image by itself: in the turn in which its reactor gets a
// new image, each open partition there becomes a leader, a follower or idle, as the image says. The service fetches for the followers, and
// sends the leaders' ISR changes to the controller. It retries both after a failure, unless the controller has refused a change for good.
// Partitions are opened and deleted by others (SHARD_OPEN, SHARD_DELETE), before or after the image that names them.
//
// A standalone broker has no such service, and leads all of its partitions.
#ifndef SLUICE_ENGINE_REPL_REPL_H
#define SLUICE_ENGINE_REPL_REPL_H

#include "engine/meta/meta.h"

struct health;
struct repl;

// Adds the service to the reactors. Call it before they run, and after they have got their shard services, made with
// shard_config.clustered. `cfg` and `health` must outlive the service, which stops with the coordinators. Returns NULL without memory.
struct repl *repl_start(struct reactor_group *g, const struct placement *pl, const struct config *cfg,
                        struct health *health);
// Fiber, on any reactor. Call it at a shutdown, before the broker gives its leaderships away. It returns when all leaders have *drained*,
// so that their followers have all their records, or have tried for 3 s (engine/shard/replication/hand_over.h). They begin to drain by
// themselves when the shutdown begins; `since` is that time, in ns of the reactors' clock.
void repl_hand_over(struct repl *x, uint64_t since);
// Call after the reactors have ended, and before the shards are destroyed. `x` may be NULL.
void repl_destroy(struct repl *x);

struct part;
// For tests: whether a fetcher's next request looks at this replica, and does not skip it as unchanged. On the replica's reactor only.
bool repl_visits(struct part *p);

#endif
