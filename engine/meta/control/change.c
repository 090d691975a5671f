// This is the one place that elects leaders and writes PartitionChangeRecords for a cluster. A rule calls change_begin, edits what it
// wants, and calls change_settle and change_record. change_settle does this:
//
// 1. Replicas leave the ISR if their broker is fenced or shutting down, or their log directory is offline.
// 2. A reassignment completes if its new replicas are in sync.
// 3. If a planned change would replace a working leader, that leader stays for now, and is asked to *hand over*: to let its followers
//    catch up first (docs/internals/hand-over.md).
// 4. A leader that is in the ISR stays. Otherwise the first usable replica in the ISR leads or, if that is empty, the first in the ELR.
// 5. Without such a candidate a sole replica leads again. For other partitions recovery.c decides on an unclean election.
//
// In two cases a partition gets no leader although it has a candidate. One is that its last leader is restarting. The other is that a
// *silent* broker, which has sent no heartbeat lately, would become the only replica that can be elected.
//
// Invariant, without unclean elections: every member of the ISR and the ELR has every record below the high watermark, and nobody else
// leads. The ELR (eligible leader replicas, KIP-966) holds the replicas that left the ISR while it was too small for the high watermark
// to advance.
#include "engine/meta/control/control_private.h"

#include "engine/meta/node_flags.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/partition_change_record.h"

enum { MV_QUIET_SHRINK = 12 }; // 3.6-IV0: a smaller ISR no longer raises the leader epoch
static const struct ids NOBODY = {NULL, 0};

// ---- lists of brokers ---------------------------------------------------------------------------------------------------
bool ids_within(struct ids a, struct ids b)
{
    for (uint32_t i = 0; i < a.n; i++)
        if (!ids_have(b, a.v[i]))
            return false;
    return true;
}

struct ids ids_without(struct decision *d, struct ids a, struct ids b)
{
    int32_t *v = control_array(&d->rs.arena, a.n, sizeof(*v));
    uint32_t n = 0;
    for (uint32_t i = 0; i < a.n; i++)
        if (!ids_have(b, a.v[i]))
            v[n++] = a.v[i];
    return (struct ids){v, n};
}

struct ids ids_join(struct decision *d, struct ids a, struct ids b)
{
    int32_t *v = control_array(&d->rs.arena, a.n + b.n, sizeof(*v));
    uint32_t n = 0;
    for (uint32_t i = 0; i < a.n; i++)
        v[n++] = a.v[i];
    for (uint32_t i = 0; i < b.n; i++)
        if (!ids_have(a, b.v[i]))
            v[n++] = b.v[i];
    return (struct ids){v, n};
}

static struct ids only(struct decision *d, int32_t id)
{
    return ids_join(d, (struct ids){&id, 1}, NOBODY);
}

// ---- deciding -----------------------------------------------------------------------------------------------------------
void change_begin(struct change *c, struct decision *d, const struct meta_topic *t, int32_t index)
{
    const struct meta_partition *p = decision_partition(d, t, index);
    *c = (struct change){.d = d,
                         .topic = t,
                         .index = index,
                         .was = p,
                         .replicas = IDS(p, replicas),
                         .isr = IDS(p, isr),
                         .adding = IDS(p, adding),
                         .removing = IDS(p, removing),
                         .recovering = p->recovering,
                         .unclean = t->config->unclean_leader_election_enable,
                         .laggard = -1,
                         .lost = -1,
                         .moved = -1};
}

// The replica's log directory id: from this change, else from the metadata, else the default for a new replica.
static struct sl_uuid reported_directory(const struct change *c, int32_t broker)
{
    if (broker == c->moved)
        return c->dir;
    for (uint32_t i = 0; i < c->was->replicas_n; i++)
        if (c->was->replicas[i] == broker)
            return c->was->directories[i];
    return place_directory(decision_broker(c->d, broker));
}

// A replica that may have lost cached records reports an *unsynced id* in place of its directory's id (meta.h). Returns the real id, or
// NULL if the reported one is not the unsynced id of a registered directory.
static const struct sl_uuid *unsynced_directory(const struct change *c, int32_t broker)
{
    const struct meta_broker *b = decision_broker(c->d, broker);
    struct sl_uuid reported = reported_directory(c, broker);
    for (uint32_t i = 0; b && i < b->dirs_n; i++) {
        struct sl_uuid id = meta_dir_unsynced(&b->dirs[i]);
        if (sl_uuid_eq(&id, &reported))
            return &b->dirs[i];
    }
    return NULL;
}

// The directory id to be recorded. A replica with an unsynced id gets the real one back when it wins an unclean election.
static struct sl_uuid directory_of(const struct change *c, int32_t broker)
{
    const struct sl_uuid *real =
        c->went_unclean && broker == c->leader ? unsynced_directory(c, broker) : NULL;
    return real ? *real : reported_directory(c, broker);
}

bool change_usable_but_unsynced(const struct change *c, int32_t broker)
{
    return broker_serves(decision_broker(c->d, broker)) && unsynced_directory(c, broker) &&
           !SL_CANARY_OLD_CONTROLLER;
}

bool change_usable(const struct change *c, int32_t broker)
{
    const struct meta_broker *b = decision_broker(c->d, broker);
    struct sl_uuid dir = directory_of(c, broker);
    // Mirror and schema registry topics need a Sluice broker, and this replica's broker may have been restarted as Kafka.
    if ((c->topic->config->mirror || c->topic->config->registry) && c->d->img->clustered &&
        meta_broker_lacks(b, NEEDS_APPEND_AT))
        return false;
    return broker_serves(b) && meta_dir_online(b, &dir);
}

static void drop_unusable(struct change *c)
{
    struct ids all = c->isr;
    for (uint32_t i = 0; i < all.n; i++)
        if (!change_usable(c, all.v[i]))
            c->isr = ids_without(c->d, c->isr, (struct ids){&all.v[i], 1});
}

// A reassignment is complete when the added replicas are in sync. If the partition shrinks, all that stay have to be. Leaders predict
// this result (hand_over_moves in engine/repl/roles.c).
static void complete_reassignment(struct change *c)
{
    if (!c->adding.n && !c->removing.n)
        return;
    struct ids isr = ids_without(c->d, c->isr, c->removing);
    struct ids target = ids_without(c->d, c->replicas, c->removing);
    struct ids added = ids_without(c->d, c->adding, c->removing);
    if (!isr.n || !ids_within(added.n < c->removing.n ? target : added, isr))
        return;
    c->isr = isr;
    c->replicas = target;
    c->adding = c->removing = NOBODY;
}

// Returns the new ELR. It is empty while the ISR is large enough, after an unclean election, and without the ELR feature. Otherwise it
// has the old ELR and the old ISR, except for members of the new ISR, removed replicas, and a replica that has lost records.
static struct ids eligible(const struct change *c)
{
    struct ids replicas =
        SL_CANARY(ELR_KEEPS_REMOVED) ? ids_join(c->d, c->replicas, IDS(c->was, elr)) : c->replicas;
    if (!c->d->elr || c->went_unclean || c->isr.n >= replicas.n ||
        c->isr.n >= c->topic->config->min_insync_replicas)
        return NOBODY;
    struct ids whole = ids_join(c->d, IDS(c->was, elr), IDS(c->was, isr));
    struct ids out = ids_join(c->d, ids_without(c->d, whole, replicas), (struct ids){&c->lost, 1});
    return ids_without(c->d, whole, ids_join(c->d, out, c->isr));
}

static bool is_demoted(const struct change *c, int32_t broker)
{
    return node_flag_is_set(c->d->img, broker, NODE_FLAG_DEMOTED);
}

// Returns the first usable replica that is in `among`, or NO_LEADER. Brokers that an operator has demoted come last.
static int32_t first_usable(const struct change *c, struct ids among)
{
    int32_t demoted = NO_LEADER;
    for (uint32_t i = 0; i < c->replicas.n; i++) {
        int32_t id = c->replicas.v[i];
        if (!ids_have(among, id) || !change_usable(c, id))
            continue;
        if (!is_demoted(c, id))
            return id;
        if (demoted == NO_LEADER)
            demoted = id;
    }
    return demoted;
}

int32_t change_preferred(const struct change *c)
{
    int32_t first = c->replicas.v[0], leader = c->was->leader;
    bool passed_over = is_demoted(c, first) || (leader != first && is_demoted(c, leader));
    int32_t next = passed_over ? first_usable(c, c->isr) : NO_LEADER;
    return next == NO_LEADER ? first : next;
}

static bool is_silent(const struct change *c, int32_t broker)
{
    return c->d->sessions && session_of(c->d->sessions, broker)->silent;
}

static struct ids heard_of(const struct change *c, struct ids all)
{
    struct ids heard = all;
    for (uint32_t i = 0; i < all.n; i++)
        if (is_silent(c, all.v[i]))
            heard = ids_without(c->d, heard, (struct ids){&all.v[i], 1});
    return heard;
}

// Returns the last leader if it is restarting and nobody is in sync, else NO_LEADER. It may have records written with acks=1 that the
// other eligible replicas lack.
static int32_t expected_leader(const struct change *c)
{
    const struct meta_partition *p = c->was;
    int32_t last = p->leader == NO_LEADER && p->last_known_elr_n == 1 ? p->last_known_elr[0] : p->leader;
    if (c->isr.n || !c->d->sessions || !ids_have(eligible(c), last))
        return NO_LEADER;
    return c->d->now < session_of(c->d->sessions, last)->expected_until ? last : NO_LEADER;
}

static bool awaits_last_leader(const struct change *c)
{
    int32_t last = expected_leader(c);
    return last != NO_LEADER && !c->forced && !broker_serves(decision_broker(c->d, last));
}

// Chooses a leader from the ISR or the ELR, or returns NO_LEADER. A partition without a leader prefers a broker that is not silent.
static int32_t elect_clean(const struct change *c)
{
    int32_t expected = expected_leader(c);
    if (expected != NO_LEADER && change_usable(c, expected))
        return expected;
    if (c->preferred && ids_have(c->isr, change_preferred(c)))
        return change_preferred(c);
    if (ids_have(c->isr, c->was->leader))
        return c->was->leader;
    struct ids among = c->isr.n ? c->isr : eligible(c);
    int32_t heard = c->was->leader == NO_LEADER ? first_usable(c, heard_of(c, among)) : NO_LEADER;
    return heard != NO_LEADER ? heard : first_usable(c, among);
}

// When a change goes ahead without a hand-over, this avoids the follower that the old leader reported as furthest behind: any other has
// more of its acks=1 records. That applies only if the old leader is demoted or removed, so that any successor will do.
static int32_t avoid_laggard(const struct change *c, int32_t elected)
{
    int32_t old = c->was->leader;
    if (c->laggard < 0 || elected != c->laggard || (ids_have(c->replicas, old) && !is_demoted(c, old)))
        return elected;
    struct ids others = c->isr;
    for (const int32_t *id = c->isr.v; id < c->isr.v + c->isr.n; id++)
        if (*id == old || *id == elected || is_demoted(c, *id) || !broker_heard_lately(c->d, *id))
            others = ids_without(c->d, others, (struct ids){id, 1});
    int32_t other = first_usable(c, others);
    return other == NO_LEADER ? elected : other;
}

// Whether the chosen leader would become the only replica known to have all records, although it is silent and may be dead. When all
// brokers fail at once they are fenced one by one, and the last one's disk alone would decide whether the partition comes back.
// `whole`: the ISR before unusable replicas were dropped.
static bool is_unproven_heir(const struct change *c, struct ids whole)
{
    if (c->leader == NO_LEADER || c->isr.n > 1 || !is_silent(c, c->leader) || SL_CANARY(SILENT_SOLE_HEIR))
        return false;
    if (c->d->elr && c->topic->config->min_insync_replicas > 1) // the others stay eligible
        return false;
    whole = ids_join(c->d, whole, IDS(c->was, elr));
    for (uint32_t i = 0; i < whole.n; i++)
        if (whole.v[i] != c->leader && whole.v[i] != c->lost && ids_have(c->replicas, whole.v[i]))
            return true;
    return false;
}

// Without the ELR feature a leaderless partition keeps its last ISR, since nothing else would tell who may lead again. Only a replica
// that has lost records leaves it.
static struct ids last_isr(const struct change *c, struct ids asked)
{
    return SL_CANARY(LOST_STAYS_IN_ISR) ? asked : ids_without(c->d, asked, (struct ids){&c->lost, 1});
}

static bool leader_has_enough_replicas(const struct change *c)
{
    uint32_t needed = SL_MIN((uint32_t)c->topic->config->min_insync_replicas, c->replicas.n);
    return ids_have(c->isr, c->was->leader) && c->isr.n >= needed;
}

// Internal topics need no hand-over: coordinators write with acks=all, and their clients retry.
bool change_can_hand_over(const struct change *c)
{
    return leader_has_enough_replicas(c) && !c->topic->internal &&
           meta_broker_has_feature(decision_broker(c->d, c->was->leader), META_FEATURE_HAND_OVER) &&
           !SL_CANARY_OLD_CONTROLLER && !SL_CANARY(ELECTION_UNDRAINED);
}

// A *return* gives a restarted preferred leader its leadership back. The present leader may ignore it, so none is made during a
// reassignment, which it would hold up.
bool change_may_return(const struct change *c)
{
    if (c->adding.n || c->removing.n || !ids_equal(c->replicas, IDS(c->was, replicas)) ||
        !leader_has_enough_replicas(c))
        return false;
    int32_t first = c->replicas.v[0];
    return first != c->was->leader && ids_have(c->isr, first) && !is_demoted(c, first) &&
           broker_heard_lately(c->d, first) && asked_leader_version(c) >= META_HAND_OVER_DECLINES;
}

// Steps 2 and 3. Completes a reassignment. If that or a preferred election would replace a leader that can hand over, this sets
// c->hand_over instead, and the leader stays until a change has c->drained: it has handed over, or is overruled.
//
// Every change derives c->hand_over anew, so a pending one (c->was->hand_over) lasts only if it is renewed here. It ages with the runs of
// rule_repeat_hand_overs (c->repeats, every 30 s), so that a lagging follower does not delay producers for ever:
//
//   pending        in such a run          in another change
//   ELECTION       becomes OLD_ELECTION   stays
//   OLD_ELECTION   is withdrawn           stays, or becomes ELECTION if the election is requested again
//   RETURN         is withdrawn           stays while change_may_return, unless an election is requested
//   MOVE           stays                  stays, as long as completing the reassignment would remove the leader
static void plan(struct change *c)
{
    bool can_hand_over = change_can_hand_over(c), is_old = c->was->hand_over == META_HAND_OVER_OLD_ELECTION;
    // The value for c->hand_over if a preferred election has to wait. Up to here c->preferred is the caller's own request.
    int8_t election =
        !c->preferred && (is_old || c->repeats) ? META_HAND_OVER_OLD_ELECTION : META_HAND_OVER_ELECTION;
    c->preferred |=
        can_hand_over && (c->was->hand_over == META_HAND_OVER_ELECTION || (is_old && !c->repeats));
    c->returns |= c->was->hand_over == META_HAND_OVER_RETURN && !c->repeats;
    c->returns = c->returns && !c->preferred && change_may_return(c);
    if (c->returns) {
        c->preferred = true;
        election = META_HAND_OVER_RETURN;
    }
    const struct change before = *c;
    complete_reassignment(c);
    if (!can_hand_over || c->drained || elect_clean(c) == c->was->leader)
        return;
    if (!ids_have(c->isr, c->was->leader))
        *c = before; // the reassignment removes the leader, so it stays in progress
    c->hand_over = (int8_t)(c->preferred ? election : META_HAND_OVER_MOVE);
    c->preferred = false; // so that change_settle keeps the leader
}

void change_settle(struct change *c)
{
    struct ids asked = c->isr;
    drop_unusable(c);
    plan(c);
    asked = ids_without(c->d, asked, ids_without(c->d, asked, c->replicas));
    c->leader = avoid_laggard(c, elect_clean(c));
    // Only these replicas are known to have every committed record.
    SL_ASSERT(
        c->leader == NO_LEADER || ids_have(c->isr, c->leader) ||
        (!c->isr.n && (ids_have(IDS(c->was, isr), c->leader) || ids_have(IDS(c->was, elr), c->leader))));
    if (awaits_last_leader(c)) {
        c->leader = NO_LEADER;
        uint64_t until = session_of(c->d->sessions, expected_leader(c))->expected_until;
        c->d->elects_at = c->d->elects_at ? SL_MIN(c->d->elects_at, until) : until;
    } else if (is_unproven_heir(c, asked)) { // until one of them sends a heartbeat
        c->leader = NO_LEADER;
        c->isr = NOBODY;
    } else if (c->leader == NO_LEADER) {
        // A sole replica has all that is left of its partition, whatever it has lost.
        c->leader = c->was->replicas_n == 1 ? first_usable(c, IDS(c->was, replicas)) : recovery_elect(c);
        c->went_unclean = c->leader != NO_LEADER;
        c->recovering |= c->went_unclean;
    }
    if (!c->isr.n && c->leader != NO_LEADER)
        c->isr = only(c->d, c->leader);
    else if (!c->isr.n && !c->d->elr)
        c->isr = last_isr(c, asked);
    c->elr = eligible(c);
}

// ---- the record ---------------------------------------------------------------------------------------------------------
// Returns the new LastKnownElr, which names the last leader of a leaderless partition. If that replica has reported lost records, it
// stays unelectable until another leads (engine/meta/node/verdict.h). So the field is cleared if all replicas have lost records: its
// log then has to compete too.
static struct ids last_leader(const struct change *c)
{
    if (!c->d->elr || c->leader != NO_LEADER || losses_cover_all(c))
        return NOBODY;
    return c->was->leader != NO_LEADER ? only(c->d, c->was->leader) : IDS(c->was, last_known_elr);
}

// If `to` differs from the partition's list, puts it into the partition and into the record, and returns true.
static bool set_list(struct ids to, const int32_t **have, uint32_t *have_n, int32_t **field, int32_t *field_n)
{
    if (ids_equal(to, (struct ids){*have, *have_n}))
        return false;
    *have = *field = (int32_t *)to.v;
    *have_n = to.n;
    *field_n = (int32_t)to.n;
    return true;
}
#define SET_LIST(to, list, field) set_list(to, &p.list, &p.list##_n, &r.field, &r.field##_n)

static bool set_directories(const struct change *c, struct meta_partition *p,
                            struct kp_partition_change_record *r)
{
    struct sl_uuid *dirs = control_array(&c->d->rs.arena, c->replicas.n, sizeof(*dirs));
    bool differs = r->replicas_n >= 0;
    p->directories = dirs;
    if (c->d->level < MV_DIRECTORIES)
        return false;
    for (uint32_t i = 0; i < c->replicas.n; i++) {
        dirs[i] = directory_of(c, c->replicas.v[i]);
        differs = differs || !sl_uuid_eq(&dirs[i], &c->was->directories[i]);
    }
    r->directories = dirs;
    r->directories_n = differs ? (int32_t)c->replicas.n : -1;
    return differs;
}

// Whether the leader epoch has to rise. It also does when a replica is removed, so that the new epoch fences that replica.
static bool needs_epoch(const struct change *c)
{
    return c->leader != c->was->leader || !ids_within(IDS(c->was, replicas), c->replicas) ||
           (c->d->level < MV_QUIET_SHRINK && !ids_within(IDS(c->was, isr), c->isr));
}

// Asserts only what change_settle establishes by itself, because the previous state may be the work of Kafka's controller.
static void assert_sound(const struct change *c, const struct meta_partition *p)
{
    const struct meta_partition *was = c->was;
    SL_ASSERT(p->leader == NO_LEADER || ids_have(IDS(p, isr), p->leader));
    SL_ASSERT(p->leader == NO_LEADER || change_usable(c, p->leader));
    SL_ASSERT(ids_within(IDS(p, isr), IDS(p, replicas)) || !ids_within(IDS(was, isr), IDS(was, replicas)));
    SL_ASSERT(ids_within(IDS(p, elr), IDS(p, replicas)) || SL_CANARY(ELR_KEEPS_REMOVED));
    for (uint32_t i = 0; i < p->elr_n; i++)
        SL_ASSERT(!ids_have(IDS(p, isr), p->elr[i]) && p->elr[i] != c->lost);
    SL_ASSERT(p->leader_epoch >= was->leader_epoch + (p->leader != was->leader));
    SL_ASSERT(p->partition_epoch > was->partition_epoch);
    SL_ASSERT(!p->hand_over || (p->leader == was->leader && p->isr_n > 1));
}

bool change_record(struct change *c)
{
    struct decision *d = c->d;
    struct meta_partition p = *c->was;
    struct kp_partition_change_record r;
    kp_partition_change_record_init(&r);
    r.topic_id = c->topic->id;
    r.partition_id = c->index;
    bool any = needs_epoch(c);
    if (any) {
        r.leader = p.leader = c->leader;
        p.leader_epoch++;
    }
    if (c->recovering != p.recovering) {
        p.recovering = c->recovering;
        r.leader_recovery_state = (int8_t)c->recovering;
        any = true;
    }
    any |= SET_LIST(c->replicas, replicas, replicas);
    any |= SET_LIST(c->isr, isr, isr);
    any |= SET_LIST(c->adding, adding, adding_replicas);
    any |= SET_LIST(c->removing, removing, removing_replicas);
    any |= SET_LIST(c->elr, elr, eligible_leader_replicas);
    any |= SET_LIST(last_leader(c), last_known_elr, last_known_elr);
    any |= set_directories(c, &p, &r);
    any |= c->hand_over != p.hand_over;
    r.hand_over = p.hand_over = c->hand_over;
    if (!any && !c->touch)
        return false;
    p.partition_epoch++;
    assert_sound(c, &p);
    balance_note(c);
    losses_note(c);
    asked_note(c);
    d->unclean_elections += c->went_unclean && c->replicas.n > 1;
    recs_add(&d->rs, REC_PARTITION_CHANGE, version_partition_at(d->level), &r);
    decision_note(d, c->topic, c->index, &p);
    return true;
}

// ---- a new min.insync.replicas --------------------------------------------------------------------------------------------
void control_clear_elr(const struct meta_topic *t, struct recs *rs)
{
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        struct kp_partition_change_record r;
        if (!t->partitions[i].elr_n || (!t->partitions[i].isr_n && !SL_CANARY(CLEAR_ELR_LEADERLESS)))
            continue;
        kp_partition_change_record_init(&r);
        r.topic_id = t->id;
        r.partition_id = (int32_t)i;
        r.eligible_leader_replicas_n = 0;
        recs_add(rs, REC_PARTITION_CHANGE, version_partition_at(MV_ELR), &r);
    }
}
