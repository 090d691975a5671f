// Keeps one slow disk from delaying all producers. A leader times the writes of its followers and of its own disk, in one *account* for
// each log directory. A replica that is far slower than the others is an *outlier* (slowness.h). Such a follower is removed from the ISR
// for a while, and such a leader hands its partitions over, if enough replicas remain. docs/internals/slow-nodes.md has the rules.
//
// This header has the calls for engine/repl; the shard's own are in engine/shard/replication/replica_private.h. `front` is the first
// shard of a reactor. Call these functions only on that reactor; none suspends.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_SLOW_REPLICAS_H
#define SLUICE_ENGINE_SHARD_HEALTH_SLOW_REPLICAS_H

#include "engine/shard/health/remedy.h"
#include "engine/shard/health/slow_brokers.h"

struct part;

// The RackId in the Fetch requests of a follower whose disk is an outlier. Kafka's leaders ignore a follower's RackId.
#define SLOW_DISK_RACK "sluice.slow.disk"
// Returns whether this reactor's fetchers have to send SLOW_DISK_RACK.
bool replica_reports_slow_disk(const struct shard *front);
// A fetcher waits for its appends, so log directories have separate fetchers, and a slow one does not delay the others.
// replica_disk_group returns the partition's group of fetchers, below SLOW_DISK_GROUPS. That limit bounds connections, receive buffers
// and fetch sessions.
enum { SLOW_DISK_GROUPS = 4 };
uint32_t replica_disk_group(const struct part *p);

// Applies the broker's sluice.slow.replica.removal. When it is turned off, the reactor forgets all outliers and usual write times. That
// is how an operator accepts a replica that has become slower for good. A topic's setting must not do that, because other topics share
// the accounts.
void replica_configure_removal(struct shard *front, bool on);

// Returns what a partition has to do because it leads on a slow disk, or REMEDY_NONE.
enum remedy leader_disk_remedy(const struct part *p);
// Adds the partition's followers that are out of the ISR for slowness to `sum`. Returns whether any unfenced follower is out, for whatever
// reason. Does nothing and returns false unless the partition removes slow replicas.
bool leader_add_slow_brokers(const struct part *p, struct slow_brokers *sum);

#endif
