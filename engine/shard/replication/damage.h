// These functions decide what a replica does about damaged segments (docs/internals/replication.md).
//
//   any sign of damage (segment_suspect) ── the segment's file is checked ── logged and counted
//      ── repaired at once, if that needs no other replica
//      ── else the replica leaves the ISR, and so the leadership ── it repairs from the other replicas ── it rejoins
//
// If none has a valid copy, the replica rejoins as it is, because it has all other records, and tries again later.
// The state is in memory only. The shard's thread; nothing suspends unless it says so.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_DAMAGE_H

#include "engine/log/clean/repair.h"

struct part;
struct shard;

// Of a partition, while one of its segments is suspected or damaged.
struct damage;

// One fiber visits a reactor's partitions with damage, one at a time.
struct damage_watch {
    struct list_node parts; // struct damage
    struct timer timer;
    bool running; // its fiber
};
void damage_init(struct shard *s);
void damage_start(struct shard *s); // recovery is over
void damage_stop(struct shard *s);
void damage_forget(struct part *p); // frees its state

// Has the segment with the offset at->segment checked. With at->gap it lacks its end: readers get an error there until it is
// repaired, or no replica turns out to have those offsets.
void damage_report(struct part *p, const struct log_damage *at);
// An upload found no batches in [from, upto), where a segment ends. True: it has to wait for a repair.
bool damage_doubt_gap(struct part *p, int64_t from, int64_t upto);
// A fetch at `offset` met damage. `follower`: the broker that it was for; -1: a consumer.
void damage_on_failed_read(struct part *p, int32_t follower, int64_t offset);
// The offset after the damage at which a read of `offset` has failed; `offset` itself until a check has found it.
int64_t damage_end(struct part *p, int64_t offset);
// Whether the only replica has found that it cannot repair the segment with `offset`, so that retries are in vain.
bool damage_is_final(const struct part *p, int64_t offset);
// The log was truncated: what could not be repaired may be gone, or repairable now.
void damage_on_truncation(struct part *p);

// Now and then: a damaged replica asks to leave the ISR.
void damage_resign(struct part *p);
// Whether it has damage that it expects to repair. It must not join the ISR meanwhile.
bool damage_awaits_repair(const struct part *p);
// Whether the replica should call damage_repair now.
bool damage_repair_due(const struct part *p);
// Fiber. Repairs one segment. `p` may be gone afterwards.
void damage_repair(struct part *p, struct repair_source *from);

#endif
