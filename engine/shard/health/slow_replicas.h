// A leader measures its followers and its own disk, and goes on without the replica that is an outlier (slowness.h).
// docs/internals/slow-nodes.md has the rules.
//
// The shard's reactor only; no function suspends. Times are monotonic ns.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_SLOW_REPLICAS_H
#define SLUICE_ENGINE_SHARD_HEALTH_SLOW_REPLICAS_H

#include "engine/shard/health/remedy.h"
#include "engine/shard/health/slow_brokers.h"

struct part;

// The RackId in the Fetch requests of a follower whose disk is an outlier. Kafka's leaders ignore a follower's RackId.
#define SLOW_DISK_RACK "sluice.slow.disk"
// Whether this reactor's fetchers are to send that.
bool replica_reports_slow_disk(const struct shard *front);
// A fetcher waits for its appends, so log directories have their own, and a slow one does not delay the others. This is the
// partition's group, below SLOW_DISK_GROUPS. The limit bounds connections, receive buffers and fetch sessions.
enum { SLOW_DISK_GROUPS = 4 };
uint32_t replica_disk_group(const struct part *p);

// The broker's sluice.slow.replica.removal. When it is turned off, the reactor forgets all verdicts and usual times. That is how an
// operator accepts a replica that has become slower for good. A topic's setting must not do that: the other topics share the accounts.
void replica_configure_removal(struct shard *front, bool on);

// What a partition has to do because it leads on a slow disk, if it does.
enum remedy leader_disk_remedy(const struct part *p);
// Adds the followers that are out of the ISR for their slowness. Returns whether any unfenced one is out.
bool leader_add_slow_brokers(const struct part *p, struct slow_brokers *sum);

#endif
