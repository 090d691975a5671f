// A leader measures its followers and its own disk, and goes on without the replica that is an outlier (slowness.h).
// docs/internals/slow-nodes.md has the rules.
//
// The shard's reactor only; no function suspends. Times are monotonic ns.
#ifndef SLUICE_ENGINE_SHARD_SLOW_REPLICAS_H
#define SLUICE_ENGINE_SHARD_SLOW_REPLICAS_H

#include <stdbool.h>
#include <stdint.h>

struct part;
struct shard;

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

// For how long there has been evidence that this leader's own disk is the outlier. 0: it is not, it does not lead, removal is off, or
// too few fast replicas would remain.
uint64_t leader_disk_slow_for(const struct part *p);

enum slow_cause {
    SLOW_DISK,   // it has reported that itself
    SLOW_ROUNDS, // its disk, its link or its CPU
    SLOW_SILENT, // it does not fetch
};
struct slow_replica {
    int32_t broker;
    enum slow_cause cause;
    uint64_t since;
    int64_t behind;       // records
    uint64_t time, usual; // of a round; `usual` is 0 if that is not known
    bool recovered;       // it is no outlier any more, and is on probation or catches up
};
// The next follower that is out of this partition's ISR for its slowness, and not fenced. *cursor begins at 0. False: there is none.
bool leader_slow_replica(const struct part *p, uint32_t *cursor, struct slow_replica *out);

#endif
