// These functions detect a damaged batch in a partition's log, and do the replica's part in repairing it.
//
//   a reader asks for one offset again and again, or a read, compaction or upload fails
//      ── the batches there are checked ── reported ── the replica leaves the ISR, and so the leadership
//      ── as a follower it repairs the segment from the leader (engine/log/clean/repair.h) ── it fetches again, and rejoins
//
// Reads are never checked on their way. If the leader has no sound copy either, the replica rejoins as it is, because it has all
// other records, and tries again later. The state is in memory only. The shard's thread.
#ifndef SLUICE_ENGINE_SHARD_DAMAGE_H
#define SLUICE_ENGINE_SHARD_DAMAGE_H

#include "engine/log/clean/repair.h"

struct part;

// How often in a row one reader was sent batches from the same offset.
struct reread {
    int64_t offset;
    uint32_t count;
    uint64_t again_after; // a consumer's next read counts from then on
};

// Of a partition; NULL until something is suspected.
struct damage;

struct damage_watch {
    struct list_node parts; // struct damage
    struct timer timer;
    bool running; // its fiber
};

// Has the segment at->segment checked. With at->gap it lacks its end, and readers get an error there from now on.
void damage_report(struct part *p, const struct log_damage *at);
// The batches in about `bytes` from `offset` on are checked, in the background.
void damage_suspect(struct part *p, int64_t offset, uint64_t bytes);
// An upload found no batches in [from, upto), where a segment ends. True: it has to wait, until the replica has asked another one for
// them as in a repair.
bool damage_doubt_gap(struct part *p, int64_t from, int64_t upto);
// After a read that failed, or returned batches. `follower`: the broker that it was for; -1: a consumer.
void damage_on_read(struct part *p, int32_t follower, const struct log_read *rd);
// The log was truncated: what could not be repaired may be gone, or repairable now.
void damage_on_truncation(struct part *p);

// Now and then: a damaged replica asks to leave the ISR.
void damage_resign(struct part *p);
// Whether it has damage that it expects to repair. It must not join the ISR meanwhile.
bool damage_awaits_repair(const struct part *p);
// Whether a follower should call damage_repair now.
bool damage_repair_due(const struct part *p);
// Fiber. `p` may be gone afterwards.
void damage_repair(struct part *p, struct repair_source *leader);

#endif
