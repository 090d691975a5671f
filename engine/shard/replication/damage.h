// Decides what a replica does about corrupt or missing parts of its segments, which are called *damage* (docs/internals/replication.md).
//
// 1. Any sign of damage, such as a failed read, makes a segment suspect (segment_suspect). Its file is then checked, and damage is logged
//    and counted.
// 2. The segment is repaired at once if that needs no other replica.
// 3. Otherwise the replica leaves the ISR, and so the leadership, copies the damaged records from other replicas, and rejoins.
//
// If no replica has a valid copy, this one rejoins as it is, because it has all other records, and tries again later. The state is in
// memory only. Call these functions on the shard's reactor; none suspends unless it says so.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_H

#include "engine/log/clean/repair.h"

struct part;
struct shard;

// The state of a partition while one of its segments is suspect or damaged.
struct damage;

// One fiber visits a reactor's partitions with damage, one at a time.
struct damage_watch {
    struct list_node parts; // their struct damage, in the order of the visits
    struct timer timer;     // starts the fiber
    bool running;           // the fiber runs
};
void damage_init(struct shard *s);
// Call when recovery is over.
void damage_start(struct shard *s);
void damage_stop(struct shard *s);
// Frees the partition's state, if it has any.
void damage_forget(struct part *p);

// Has the segment that holds the offset at->segment checked. With at->gap, records are missing at that segment's end. Readers get an
// error there until the gap is repaired, or no replica turns out to have those offsets. A partition's only replica lets readers skip the
// gap.
void damage_report(struct part *p, const struct log_damage *at);
// An upload to the remote store found no batches in [from, upto), at the end of a segment. Returns true if the upload has to wait for a
// repair.
bool damage_doubt_gap(struct part *p, int64_t from, int64_t upto);
// A fetch at `offset` has failed on damage. `follower` is the broker that sent the fetch, or -1 for a consumer.
void damage_on_failed_read(struct part *p, int32_t follower, int64_t offset);
// Returns the first offset after the damage at which a read of `offset` has failed, or `offset` itself until a check has found that
// damage.
int64_t damage_end(struct part *p, int64_t offset);
// Returns whether the partition's only replica cannot repair the segment with `offset`, so that retries are in vain.
bool damage_is_final(const struct part *p, int64_t offset);
// Call after a truncation: damage that could not be repaired may be gone, or repairable now.
void damage_on_truncation(struct part *p);

// Call periodically. Makes a damaged replica ask to leave the ISR, unless it has found no copy and serves as it is, or repairs the damage
// as the leader.
void damage_resign(struct part *p);
// Returns whether the replica has damage that it expects to repair. It must not join the ISR meanwhile.
bool damage_awaits_repair(const struct part *p);
// Returns whether the caller should call damage_repair now.
bool damage_repair_due(const struct part *p);
// Fiber. Repairs one segment with records from the replicas in `from`. `p` may be gone afterwards.
void damage_repair(struct part *p, struct repair_source *from);

#endif
