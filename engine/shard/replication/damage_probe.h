// Keeps a leader from declaring records lost that a follower still has. A leader with a gap in its log gives the gap up once every
// follower has asked for its first offset. But a follower may lack only the beginning of the gap. So when the leader cannot supply a
// follower's damaged records, the follower sends a *probe*: a fetch at the next offset that it does have. If that offset is in the
// leader's gap too, the leader keeps the gap open.
//
// damage.c implements both sides. Call these functions on the partition's reactor; neither suspends.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_PROBE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_PROBE_H

#include <stdbool.h>
#include <stdint.h>

enum { DAMAGE_PROBE_BYTES = 1 }; // the partition_max_bytes that marks a probe

struct part;
// On the follower. Moves *offset from within the damage to the first offset after it, and sets *last_epoch to the leader epoch of the
// record before that. Returns false if no record follows the damage.
bool damage_plan_probe(const struct part *p, int64_t *offset, int32_t *last_epoch);
// On the leader. A probe at `offset` has failed on damage.
void damage_on_failed_probe(struct part *p, int64_t offset);

#endif
