// A leader whose own disk is slow prepares to resign without losing a record that was acknowledged with acks=1.
// docs/internals/slow-nodes.md has the rules.
//
// A hand-over belongs to one partition epoch, and ends with it: the controller carries out no request that names an older one.
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_SHARD_HAND_OVER_H
#define SLUICE_ENGINE_SHARD_HAND_OVER_H

#include <stdbool.h>
#include <stdint.h>

struct part;
struct shard;
struct sl_uuid;

// Part of a leader's state. Times are monotonic ns.
struct hand_over {
    enum hand_over_phase {
        HAND_OVER_NONE,
        HAND_OVER_DRAINING,
        HAND_OVER_REQUESTED,
        HAND_OVER_CANCELLED
    } phase;
    int32_t partition_epoch;
    bool drains;
    uint64_t since, not_before;
};

// Of a leader. `drains`: clients write to it. Nothing happens if one is under way, or was cancelled a moment ago.
void hand_over_begin(struct part *p, bool drains);
// While this holds, acks=1 waits for the followers too, because another broker may lead already. Any partition.
bool hand_over_is_pending(const struct part *p);
bool hand_over_refuses_appends(const struct part *p);
// For a pending one. True: the caller has to send the resignation now, for *partition_epoch. A drain that takes too long is cancelled.
bool hand_over_poll(struct part *p, int32_t *partition_epoch);
// No controller will carry out a resignation for that epoch.
void hand_over_cancel(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                      int32_t partition_epoch);
// For a pending one, just before the role ends: the metadata names another leader, with these epochs and this ISR of at least
// min.insync.replicas, and no ELR. If that is exactly this resignation, what all of them have reported is acknowledged.
void hand_over_complete(struct part *p, int32_t leader_epoch, int32_t partition_epoch, const int32_t *isr,
                        uint32_t isr_n);

#endif
