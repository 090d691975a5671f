// Gives each partition of this reactor the role that the metadata image has for it. This runs for all partitions at each new image or
// change of the broker's health, and for a single one when its shard asks.
//
//   - A leader gets its epochs, its replicas and its settings (engine/shard/replication/replica.h). That includes whether the controller
//     has asked for a *hand-over*, a planned transfer of the leadership.
//   - A follower is added to a fetcher for its leader. It does not fetch while its disk is full or stalled.
//   - Any other replica *rests*: it is idle, and serves nobody. That is so until the broker is registered and the metadata names the
//     replica's directory, while this copy is not known to be the replica, while the partition has no leader, and for a replicated
//     partition at the end of a shutdown.
#include "engine/repl/repl_private.h"

#include "engine/meta/node_flags.h"
#include "engine/meta/replica_needs.h"
#include "engine/shard/health/fragile_topics.h"
#include "engine/shard/replication/hand_over.h"
#include "engine/shard/health/slow_replicas.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Up to so many replicas are listed on the stack.
enum { PEERS_FEW = 8 };

// ---- throttles --------------------------------------------------------------------------------------------------------------
// Returns the configured throttle in bytes a second, or 0 for no limit.
static uint64_t throttled_rate(const struct meta_image *img, enum cfg_key key)
{
    int64_t rate = cfg_int(img->config, key);
    return rate == INT64_MAX ? 0 : (uint64_t)SL_MAX(rate, INT64_C(1));
}

static bool throttles_followers(const struct meta_topic *t)
{
    for (const struct meta_config_entry *e = t->configs; e < t->configs + t->configs_n; e++)
        if (!strcmp(e->key, "follower.replication.throttled.replicas"))
            return e->value && *e->value;
    return false;
}

// ---- roles ------------------------------------------------------------------------------------------------------------------
static uint64_t rack_of(const struct meta_broker *b)
{
    return b && b->rack ? shard_rack(b->rack, strlen(b->rack)) : 0;
}

// Describes another replica to the leader. `eligible` follows the controller's rule for joining the ISR, because each proposal that the
// controller refuses for that reason costs a record in the metadata log.
static struct replica_peer peer_of(const struct meta_image *img, const struct meta_partition *mp,
                                   uint32_t index)
{
    int32_t id = mp->replicas[index];
    const struct meta_broker *b = meta_find_broker(img, id);
    return (struct replica_peer){.id = id,
                                 .broker_epoch = b ? b->epoch : -1,
                                 .rack = rack_of(b),
                                 .directory = mp->directories[index],
                                 .syncs = !meta_broker_lacks(b, NEEDS_APPEND_AT),
                                 .in_sync = meta_ids_have(mp->isr, mp->isr_n, id),
                                 .leaves = meta_ids_have(mp->removing, mp->removing_n, id),
                                 .alive = b && !b->fenced,
                                 .eligible = b && !b->fenced && !b->shutting_down &&
                                             meta_dir_online(b, &mp->directories[index])};
}

// Whether the cluster has eligible leader replicas (KIP-966). The result is cached for each image.
static bool has_elr(struct replicator *x, const struct meta_image *img)
{
    if (x->elr_version != img->version + 1)
        x->has_elr = meta_feature_level(img, "eligible.leader.replicas.version") > 0;
    x->elr_version = img->version + 1;
    return x->has_elr;
}

// Whether the hand-over completes a reassignment that removes the leader and leaves enough replicas in sync. The controller decides
// that by the same lists (complete_reassignment), since the request is void in any other partition epoch.
static bool hand_over_moves(const struct meta_partition *mp, uint32_t min_in_sync)
{
    uint32_t added = 0, in_sync = 0;
    if (!mp->hand_over || !meta_ids_have(mp->removing, mp->removing_n, mp->leader) ||
        SL_CANARY(MOVE_AWAITS_REMOVED))
        return false;
    for (const int32_t *id = mp->replicas; id < mp->replicas + mp->replicas_n; id++) {
        if (meta_ids_have(mp->removing, mp->removing_n, *id))
            continue;
        bool is_new = meta_ids_have(mp->adding, mp->adding_n, *id),
             is_in_sync = meta_ids_have(mp->isr, mp->isr_n, *id);
        if (is_new && !is_in_sync)
            return false;
        added += is_new;
        in_sync += is_in_sync;
    }
    return in_sync >= min_in_sync && (added >= mp->removing_n || in_sync + mp->removing_n == mp->replicas_n);
}

// Whether to follow the controller's request for a hand-over. An automatic return to the preferred leader is ignored for a *fragile* topic,
// whose producers can lose records at a change of leader. That is decided here, because only a leader sees who writes to a topic.
static bool hand_over_asked(struct replicator *x, const struct meta_topic *t, const struct meta_partition *mp)
{
    if (mp->hand_over == META_HAND_OVER_RETURN)
        return !fragile_topics_have(x->all->health, reactor_now(x->r), &t->id);
    return mp->hand_over != META_HAND_OVER_NONE;
}

static void lead(struct replicator *x, struct part *p, const struct meta_topic *t, int32_t partition)
{
    const struct meta_image *img = meta_image_get(x->r);
    const struct meta_partition *mp = &t->partitions[partition];
    struct replica_peer few[PEERS_FEW];
    struct replica_peer *peers = mp->replicas_n <= PEERS_FEW ? few : calloc(mp->replicas_n, sizeof(*peers));
    if (!peers)
        sl_panic("repl: out of memory for a partition's replicas");
    struct replica_lead role = {.leader_epoch = mp->leader_epoch,
                                .partition_epoch = mp->partition_epoch,
                                .hand_over_asked = hand_over_asked(x, t, mp),
                                .min_in_sync = (uint32_t)t->config->min_insync_replicas,
                                .rack = rack_of(meta_find_broker(img, img->node_id)),
                                .peers = peers};
    role.hand_over_moves = hand_over_moves(mp, role.min_in_sync);
    role.hand_over_demotes = mp->hand_over && node_flag_is_set(img, img->node_id, NODE_FLAG_DEMOTED);
    role.removes_slow = t->config->slow_replica_removal && has_elr(x, img);
    role.followers_throttle = mp->isr_n < mp->replicas_n && throttles_followers(t);
    role.throttled = x->owner.leader_throttle.rate && mp->leader_throttled;
    for (uint32_t i = 0; i < mp->replicas_n; i++)
        if (mp->replicas[i] != img->node_id)
            peers[role.peers_n++] = peer_of(img, mp, i);
    replica_lead(p, &role);
    if (peers != few)
        free(peers);
}

// Makes the replica a follower, and updates its fetcher's entry. If it has just handed its leadership over, the waiting appends that the
// new ISR has are acknowledged first.
static void follow(struct replicator *x, struct part *p, const struct meta_topic *t, int32_t partition)
{
    const struct meta_partition *mp = &t->partitions[partition];
    int32_t self = meta_image_get(x->r)->node_id;
    SL_ASSERT(mp->leader >= 0 && mp->leader != self);
    if (hand_over_is_pending(p) && mp->isr_n >= (uint32_t)t->config->min_insync_replicas && !mp->elr_n)
        hand_over_complete(p, mp->leader_epoch, mp->partition_epoch, mp->isr, mp->isr_n);
    replica_follow(p, mp->leader_epoch);
    // On a full or stalled disk a fetch would bring the replica back into the ISR, since an idle partition catches up without a write.
    if (!replica_disk_is_healthy(p) && !SL_CANARY(SICK_DISK_REJOINS)) {
        fetcher_remove(p);
        return;
    }
    const struct followed *was = *replica_user(p);
    bool was_held_back = was && was->throttled;
    struct followed *f =
        fetcher_add(x, p, mp->leader, mp->leader_epoch, meta_ids_have(mp->isr, mp->isr_n, self));
    f->needed = mp->isr_n < SL_MIN((uint32_t)t->config->min_insync_replicas, (uint32_t)mp->replicas_n);
    bool listed = f->in_sync || meta_ids_have(mp->elr, mp->elr_n, self);
    f->electable = listed && (!meta_dir_is_lost(&mp->directory) || SL_CANARY(LOST_IS_ROLLBACK));
    f->proving = listed && !f->electable;
    f->leader_end = -1;
    f->f->proving |= f->proving;
    f->partition_epoch = mp->partition_epoch;
    fetcher_check_readers(p);
    f->throttled = x->follower_throttle.rate && mp->follower_throttled;
    if (was_held_back && !f->throttled) // its fetcher may sleep until the throttle is due
        fiber_cond_broadcast(&f->f->changed);
}

// A replica takes no records before the metadata names its directory (KIP-858). So a broker that starts without one of its disks
// knows which replicas were there.
static bool awaits_directory(const struct meta_partition *mp)
{
    const struct sl_uuid unassigned = sl_uuid_make(0, 1);
    return sl_uuid_eq(&mp->directory, &unassigned) && !SL_CANARY(UNNAMED_REPLICA_SERVES);
}

void roles_assign(struct replicator *x, struct part *p)
{
    const struct meta_image *img = meta_image_get(x->r);
    const struct log *l = replica_log(p);
    const struct meta_topic *t =
        img && img->broker_epoch >= 0 ? meta_find_topic_id(img, log_topic_id(l)) : NULL;
    int32_t partition = log_partition(l);
    const struct meta_partition *mp =
        t && (uint32_t)partition < t->partitions_n ? &t->partitions[partition] : NULL;
    bool rests = !mp || mp->leader < 0 || awaits_directory(mp) || meta_is_withheld(img, &t->id, partition) ||
                 (x->leaving && mp->replicas_n > 1);
    if (mp)
        replica_allow_caching(p,
                              meta_dir_is_real(&mp->directory) && !meta_is_withheld(img, &t->id, partition));
    enum meta_role role = rests ? META_ABSENT : meta_role_of(mp, img->node_id);
    if (role != META_LEADER || mp->replicas_n == 1)
        repair_end_leading(x, p);
    if (role == META_FOLLOWER) {
        follow(x, p, t, partition);
        return;
    }
    fetcher_remove(p);
    if (role == META_LEADER)
        lead(x, p, t, partition);
    else
        replica_rest(p);
}

static void assign(void *arg, struct part *p)
{
    roles_assign(arg, p);
}

void roles_log_rest(struct replicator *x)
{
    if (x->owner.changes > REPLICA_LOGGED_MAX)
        sl_log(SL_INFO, "repl", "more role changes and ISR proposals count=%u reactor=%u",
               x->owner.changes - REPLICA_LOGGED_MAX, reactor_id(x->r));
    x->owner.changes = 0;
}

void roles_assign_all(struct replicator *x)
{
    const struct meta_image *img = meta_image_get(x->r);
    if (!img)
        return;
    x->owner.leader_throttle.rate = throttled_rate(img, CFG_LEADER_REPLICATION_THROTTLED_RATE);
    x->follower_throttle.rate = throttled_rate(img, CFG_FOLLOWER_REPLICATION_THROTTLED_RATE);
    replica_configure_removal(x->shard, cfg_bool(img->config, CFG_SLUICE_SLOW_REPLICA_REMOVAL));
    replica_each(x->shard, assign, x);
    roles_log_rest(x);
}
