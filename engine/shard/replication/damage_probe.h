// When the leader cannot supply a follower's damaged records, the follower sends a *probe*: a fetch at the next offset that it has.
// A leader that lacks this offset too must not declare its own gap lost. On the partition's reactor; nothing suspends.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_PROBE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_PROBE_H

#include <stdbool.h>
#include <stdint.h>

enum { DAMAGE_PROBE_BYTES = 1 }; // the partition_max_bytes that marks a probe

struct part;
// Moves a damaged *offset to where the probe asks, and sets the epoch of the record before that. False: no record follows.
bool damage_plan_probe(const struct part *p, int64_t *offset, int32_t *last_epoch);
// A probe at `offset` met damage.
void damage_on_failed_probe(struct part *p, int64_t offset);

#endif
